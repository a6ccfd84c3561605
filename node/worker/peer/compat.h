/* node/worker/peer/compat.h - Encodes and decodes requests between nodes in the forms that released
 * versions send and expect; a new request has no such form. Private to requests.c. Pure. */
#ifndef NODE_WORKER_PEER_COMPAT_H
#define NODE_WORKER_PEER_COMPAT_H

#include "node/worker/peer/requests.h"

bool compat_has_form(enum peer_request kind);
NODISCARD int compat_encode_header(enum peer_request kind, const void *request, struct buf *out);
/* Into zeroed memory.  ERR_UNSUPPORTED: the header is not of this kind; -ENOMEM */
NODISCARD int compat_decode_header(enum peer_request kind, struct slice header, void *request);
int compat_refusal(enum link_channel channel); /* of a header that is of no kind */

bool compat_has_text_answer(enum peer_request kind); /* bare, not as a field table */
NODISCARD int compat_encode_text(const struct peer_text *text, struct buf *out);
NODISCARD int compat_decode_text(struct slice bytes, struct peer_text *out); /* ERR_UNSUPPORTED */

#endif /* NODE_WORKER_PEER_COMPAT_H */
