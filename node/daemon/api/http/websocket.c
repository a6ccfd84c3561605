/* node/daemon/api/http/websocket.c - Implements the server's side of a WebSocket (RFC 6455), without
 * I/O. */
#include "node/daemon/api/http/websocket.h"

#include <stdio.h>
#include <string.h>

#include <openssl/sha.h>
#include <sodium.h>

#include "base/byte_order.h"
#include "base/err.h"

#define KEY_LEN    24 /* 16 bytes in base64 */
#define KEY_SUFFIX "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
#define MASK_LEN   4

/* Bits of the first two bytes of a frame. */
#define IS_FINAL  0x80
#define RESERVED  0x70
#define OPCODE    0x0f
#define IS_MASKED 0x80
#define LEN       0x7f
#define LEN_IN_2  126
#define LEN_IN_8  127

bool websocket_accept(const char *key, char out[WEBSOCKET_ACCEPT_MAX])
{
    char text[KEY_LEN + sizeof(KEY_SUFFIX)];
    uint8_t digest[SHA_DIGEST_LENGTH];

    if (strlen(key) != KEY_LEN)
        return false;
    (void)snprintf(text, sizeof(text), "%.24s" KEY_SUFFIX, key);
    if (SHA1((const uint8_t *)text, strlen(text), digest) == NULL)
        return false;
    (void)sodium_bin2base64(out, WEBSOCKET_ACCEPT_MAX, digest, sizeof(digest),
                            sodium_base64_VARIANT_ORIGINAL);
    return true;
}

/* How many further bytes have the length. */
static size_t len_bytes(uint8_t second)
{
    return (second & LEN) == LEN_IN_8 ? 8 : (second & LEN) == LEN_IN_2 ? 2 : 0;
}

size_t websocket_head(enum websocket_opcode opcode, size_t len, uint8_t out[WEBSOCKET_HEAD_MAX])
{
    size_t count;

    out[0] = (uint8_t)(IS_FINAL | opcode);
    out[1] = (uint8_t)(len < LEN_IN_2 ? len : len <= UINT16_MAX ? LEN_IN_2 : LEN_IN_8);
    count = len_bytes(out[1]);
    be_put(out + 2, len, count);
    return 2 + count;
}

static bool has_head(const struct websocket *w)
{
    return w->head_len >= 2 && w->head_len == 2 + len_bytes(w->head[1]) + MASK_LEN;
}

static bool is_data(const struct websocket *w)
{
    return (w->head[0] & OPCODE) <= WEBSOCKET_BINARY;
}

static bool is_valid_start(const struct websocket *w)
{
    int opcode = w->head[0] & OPCODE;

    if ((w->head[0] & RESERVED) != 0 || (w->head[1] & IS_MASKED) == 0)
        return false;
    return is_data(w) || (opcode >= WEBSOCKET_CLOSE && opcode <= WEBSOCKET_PONG &&
                          (w->head[0] & IS_FINAL) != 0 && len_bytes(w->head[1]) == 0);
}

static int add_to_head(struct websocket *w, uint8_t byte)
{
    w->head[w->head_len++] = byte;
    if (w->head_len == 2) {
        w->len = len_bytes(byte) == 0 ? byte & LEN : 0;
        w->received = 0;
        return is_valid_start(w) ? 0 : ERR_MALFORMED;
    }
    if (w->head_len > 2 && w->head_len <= 2 + len_bytes(w->head[1]))
        w->len = w->len << 8 | byte;
    return 0;
}

static int add_to_payload(struct websocket *w, uint8_t masked, struct buf *data)
{
    uint64_t at = w->received++;
    uint8_t byte = masked ^ w->head[w->head_len - MASK_LEN + at % MASK_LEN];

    if (is_data(w))
        return buf_append_byte(data, byte);
    w->control[at] = byte;
    return 0;
}

static int end_frame(struct websocket *w, struct buf *answers)
{
    uint8_t head[WEBSOCKET_HEAD_MAX];
    int opcode = w->head[0] & OPCODE, rc;

    w->head_len = 0;
    if (opcode != WEBSOCKET_PING)
        return opcode == WEBSOCKET_CLOSE ? ERR_CLOSED : 0;
    rc = buf_append(answers, head, websocket_head(WEBSOCKET_PONG, (size_t)w->len, head));
    return rc < 0 ? rc : buf_append(answers, w->control, (size_t)w->len);
}

int websocket_read(struct websocket *w, struct slice bytes, struct buf *data, struct buf *answers)
{
    for (size_t i = 0; i < bytes.len && w->err == 0; i++) {
        w->err = has_head(w) ? add_to_payload(w, bytes.ptr[i], data) : add_to_head(w, bytes.ptr[i]);
        if (w->err == 0 && has_head(w) && w->received == w->len)
            w->err = end_frame(w, answers);
    }
    return w->err;
}
