/* node/daemon/api/http/detach_keys.h - Finds in a client's input the key sequence that detaches from a
 * terminal without stopping its process. Pure.
 *
 * A sequence is written as Docker's clients do: "ctrl-p,ctrl-q", "a", "ctrl-@,x". Bytes that may start
 * the sequence are held until the next ones decide. */
#ifndef NODE_DAEMON_API_HTTP_DETACH_KEYS_H
#define NODE_DAEMON_API_HTTP_DETACH_KEYS_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

#define DETACH_KEYS_MAX     16
#define DETACH_KEYS_DEFAULT "ctrl-p,ctrl-q"

struct detach_keys {
    uint8_t keys[DETACH_KEYS_MAX];
    size_t count;   /* 0: nothing detaches */
    size_t matched; /* of them, at the end of the input so far */
};

/* NULL and "" are the default.  ERR_INVALID: no such key, or too many */
NODISCARD int detach_keys_parse(const char *text, struct detach_keys *out);

/* Appends to `out` what of the input is to be handed on; true when it ends with the sequence, the
 * rest is dropped then.  *rc: of buf_append */
bool detach_keys_filter(struct detach_keys *k, struct slice input, struct buf *out, int *rc);

#endif /* NODE_DAEMON_API_HTTP_DETACH_KEYS_H */
