/* node/daemon/api/containers/buildx.c - Notices in buildx's gRPC traffic a build whose image would be
 * lost.
 *
 * Headers are compressed with a state, so the request is known by its shape: of BuildKit's messages
 * only SolveRequest has the fields below. What cannot be read passes. */
#include "node/daemon/api/containers/buildx.h"

#include <string.h>

#include "base/attr.h"
#include "base/byte_order.h"

#define PREFACE_LEN     24 /* RFC 9113, 3.4 */
#define HEADER_LEN      9  /* 4.1 */
#define TYPE_DATA       0
#define GRPC_HEADER_LEN 5 /* compressed; length */

enum { WIRE_NUMBER = 0, WIRE_BYTES = 2 };
enum {
    REF = 1,
    OLD_EXPORTER = 3,
    SESSION = 5,
    ATTRIBUTES = 7,
    CACHE = 8,
    INTERNAL = 11,
    EXPORTERS = 13
};

/* The implicit builder is called like the client's context; the node of one that a user has created is NAME0. */
bool buildx_is_implicit(const char *container, const struct str_list *argv)
{
    static const char prefix[] = "buildx_buildkit_";

    return strncmp(container, prefix, strlen(prefix)) == 0 &&
           container[strlen(container) - 1] != '0' && argv->count == 2 &&
           strcmp(argv->items[0], "buildctl") == 0 && strcmp(argv->items[1], "dial-stdio") == 0;
}

static bool take_number(struct slice *rest, uint64_t *out)
{
    *out = 0;
    for (unsigned shift = 0; shift < 64 && rest->len > 0; shift += 7) {
        uint8_t byte = rest->ptr[0];

        *rest = slice_of(rest->ptr + 1, rest->len - 1);
        *out |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return true;
    }
    return false;
}

/* Compose loads what it wants. A service that is only the context of another is built without an output. */
static bool is_of_compose(struct slice attribute)
{
    static const char key[] = "label:com.docker.compose.project";

    return attribute.len >= 2 + strlen(key) && memcmp(attribute.ptr + 2, key, strlen(key)) == 0;
}

static bool is_build_without_output(struct slice message)
{
    const uint32_t wanted = 1u << REF | 1u << SESSION | 1u << CACHE;
    uint32_t seen = 0;

    while (message.len > 0) {
        uint64_t key, value, field;

        if (!take_number(&message, &key) || !take_number(&message, &value))
            return false;
        field = key >> 3;
        if (field == OLD_EXPORTER || field == EXPORTERS || field == INTERNAL)
            return false;
        if ((key & 7) == WIRE_NUMBER)
            continue;
        if ((key & 7) != WIRE_BYTES || value > message.len)
            return false;
        if (field == ATTRIBUTES && is_of_compose(slice_of(message.ptr, value)))
            return false;
        message = slice_of(message.ptr + value, message.len - value);
        seen |= field < 32 ? 1u << field : 0;
    }
    return (seen & wanted) == wanted;
}

static bool judge_frame(const struct buildx_watch *w)
{
    const uint8_t *data = w->frame + HEADER_LEN;
    size_t len = w->len - HEADER_LEN;

    return w->frame[3] == TYPE_DATA && len >= GRPC_HEADER_LEN && len <= BUILDX_FRAME_MAX &&
           data[0] == 0 && be_get(data + 1, 4) == len - GRPC_HEADER_LEN &&
           is_build_without_output(slice_of(data + GRPC_HEADER_LEN, len - GRPC_HEADER_LEN));
}

static size_t frame_len(const struct buildx_watch *w)
{
    return HEADER_LEN + (w->len < HEADER_LEN ? 0 : be_get(w->frame, 3));
}

bool buildx_watch_input(struct buildx_watch *w, struct slice bytes)
{
    size_t at = MIN(PREFACE_LEN - w->preface_len, bytes.len);
    bool found = false;

    w->preface_len += at;
    while (at < bytes.len) {
        size_t len = MIN(frame_len(w) - w->len, bytes.len - at);

        if (w->len + len <= sizeof(w->frame))
            memcpy(w->frame + w->len, bytes.ptr + at, len);
        w->len += len;
        at += len;
        if (w->len == frame_len(w)) {
            found |= judge_frame(w);
            w->len = 0;
        }
    }
    return found;
}
