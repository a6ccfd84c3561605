/* node/shared/object/assignment.h - An assignment is what the managers have told one node: rows by key, and a
 * version.
 *
 * Takes the frames of an ASSIGN one by one and reports which rows were added, changed or removed. A
 * complete assignment (base 0) in several frames is collected first and takes effect with its last
 * frame, so that a lost connection in between changes nothing. Pure. */
#ifndef NODE_SHARED_OBJECT_ASSIGNMENT_H
#define NODE_SHARED_OBJECT_ASSIGNMENT_H

#include "base/collections/omap.h"
#include "node/shared/object/dispatch.h"

#define ROWS_MAX (UINT64_C(2) * 1000 * 1000)

struct rows {
    struct omap by_key; /* key -> struct assigned *, owned */
    struct omap staged; /* of a complete assignment in progress */
    uint64_t version;
    bool staging;
    uint64_t session;   /* of the last HELLO */
    uint64_t last_part; /* of the last frame, if more were to follow; else 0 */
};

/* `row` has its new content (NULL: gone) and `before` what it replaces (NULL: new). Both are
 * valid for the call; the same content twice is not reported. On an error of it the row stays as it
 * was, and is reported again with the next assignment. */
typedef int (*rows_on_change)(void *ctx, const struct assigned *before, const struct assigned *row);

void rows_init(struct rows *r);
void rows_deinit(struct rows *r);

/* What `node` says in a HELLO. From now on only the frames of that session count, and those without a
 * session, which this node makes itself. Without memory for the rows it holds nothing. The caller owns *out. */
void rows_hold(struct rows *r, const struct id *node, uint64_t session, struct holding *out);

/* One frame. Copies.
 *   -ECANCELED  it answers an earlier HELLO: nothing is done, and nothing needs to be
 *   ERR_STALE   a frame before it is missing, or the rows are not what the leader took them for
 *   ERR_FULL, -ENOMEM, or what on_change returned
 * After any error but -ECANCELED, send HELLO. The version is 0 if only a complete assignment helps. */
NODISCARD int rows_assign(struct rows *r, const struct assign *a, rows_on_change on_change,
                          void *ctx);

const struct assigned *rows_get(const struct rows *r, const char *key);

#endif /* NODE_SHARED_OBJECT_ASSIGNMENT_H */
