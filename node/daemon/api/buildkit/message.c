/* node/daemon/api/buildkit/message.c - Packs, unpacks and frames messages. */
#include "node/daemon/api/buildkit/message.h"

#include "base/byte_order.h"
#include "base/err.h"

void *message_unpack(const ProtobufCMessageDescriptor *type, struct slice bytes)
{
    return protobuf_c_message_unpack(type, NULL, bytes.len, bytes.ptr);
}

void message_free(void *message)
{
    protobuf_c_message_free_unpacked(message, NULL);
}

static size_t packed_len(const void *message)
{
    return message != NULL ? protobuf_c_message_get_packed_size(message) : 0;
}

void message_pack(struct buf *out, const void *message)
{
    size_t len = packed_len(message);
    uint8_t *room;

    if (len == 0 || out->error < 0)
        return;
    out->error = buf_extend(out, len, &room);
    if (out->error == 0)
        (void)protobuf_c_message_pack(message, room);
}

void message_frame_head(struct buf *out, size_t len)
{
    uint8_t head[MESSAGE_HEAD_LEN] = { 0 };

    be_put(head + 1, len, 4);
    buf_put(out, head, sizeof(head));
}

void message_frame(struct buf *out, const void *message)
{
    message_frame_head(out, packed_len(message));
    message_pack(out, message);
}

int message_next(struct slice *frames, struct slice *out)
{
    size_t len;

    if (frames->len < MESSAGE_HEAD_LEN)
        return 0;
    if (frames->ptr[0] != 0)
        return ERR_UNSUPPORTED;
    len = be_get32(frames->ptr + 1);
    if (len > MESSAGE_LEN_MAX)
        return ERR_TOO_LARGE;
    if (frames->len - MESSAGE_HEAD_LEN < len)
        return 0;
    *out = slice_of(frames->ptr + MESSAGE_HEAD_LEN, len);
    *frames = slice_of(out->ptr + len, frames->len - MESSAGE_HEAD_LEN - len);
    return 1;
}

Bk__Time message_time(wall_ns time)
{
    Bk__Time t = BK__TIME__INIT;

    t.seconds = time / (int64_t)NS_PER_S;
    t.nanos = (int32_t)(time % (int64_t)NS_PER_S);
    return t;
}

Bk__Pair message_pair(const char *key, const char *value)
{
    Bk__Pair p = BK__PAIR__INIT;

    p.key = unconst(key);
    p.value = unconst(value);
    return p;
}
