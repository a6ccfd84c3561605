/* node/daemon/api/buildkit/message.h - Packs and unpacks the messages of buildkit.proto, and frames them as gRPC does. */
#ifndef NODE_DAEMON_API_BUILDKIT_MESSAGE_H
#define NODE_DAEMON_API_BUILDKIT_MESSAGE_H

#include <buildkit.pb-c.h>

#include "base/buf.h"
#include "base/unconst.h"
#include "base/units.h"

#define MESSAGE_HEAD_LEN 5
#define MESSAGE_LEN_MAX  (4 * MIB) /* of one that is received */

/* Returns owned; NULL: it is malformed, or there is no memory. */
#define MESSAGE_UNPACK(type, bytes) message_unpack(&bk__##type##__descriptor, bytes)
void *message_unpack(const ProtobufCMessageDescriptor *type, struct slice bytes);
void message_free(void *message); /* accepts NULL */

/* These append as buf_put() does. NULL is the empty message. */
void message_pack(struct buf *out, const void *message);
void message_frame(struct buf *out, const void *message);
void message_frame_head(struct buf *out, size_t len);

/* 1: it has moved the first message of `frames` to *out. 0: that is not whole yet.
 *   ERR_TOO_LARGE, ERR_UNSUPPORTED (compressed) */
NODISCARD int message_next(struct slice *frames, struct slice *out);

Bk__Time message_time(wall_ns time);
Bk__Pair message_pair(const char *key, const char *value); /* borrows */

static inline ProtobufCBinaryData message_bytes(struct slice s)
{
    return (ProtobufCBinaryData){ .len = s.len, .data = unconst(s.ptr) };
}

static inline struct slice message_slice(ProtobufCBinaryData bytes)
{
    return slice_of(bytes.data, bytes.len);
}

#endif /* NODE_DAEMON_API_BUILDKIT_MESSAGE_H */
