/* node/manager/history/history.h - Keeps a manager's notices, and merges those of the others. Pure.
 *
 * Merging gives the same result in any order, and repeating it changes nothing: the later repeat wins, and a
 * notice stays owed only to receivers to which both sides owe it. */
#ifndef NODE_MANAGER_HISTORY_HISTORY_H
#define NODE_MANAGER_HISTORY_HISTORY_H

#include "node/shared/object/notice.h"

#define HISTORY_KEPT_NS  (INT64_C(30) * 24 * 3600 * 1000000000)
#define HISTORY_PAGE_LEN 32 /* notices of one answer */

/* Adds a copy, or updates the notice of that id. Pointers into `h` end.  -ENOMEM */
NODISCARD int history_merge(struct history *h, const struct notice *n);

void history_expire(struct history *h, wall_ns now);

/* The next changes after `after`. The result borrows from `h` and `room`. */
struct history history_page(const struct history *h, uint64_t after,
                            struct notice room[HISTORY_PAGE_LEN]);

/* The newest with that code and subject; NULL: none. */
const struct notice *history_newest(const struct history *h, const char *code,
                                    const struct id *subject);

/* The history identifies a subject by an ID. This derives one for a subject that has only a name. */
struct id notice_subject(const struct id *owner, const char *name);

bool notice_is(const struct notice *n, const char *kind);
bool notice_is_open(const struct history *h,
                    const struct notice *n); /* its finding has not ended */
bool notice_is_owed(const struct notice *n, uint64_t receiver);
void history_delivered(struct history *h, const struct id *notice, uint64_t receiver);

#endif /* NODE_MANAGER_HISTORY_HISTORY_H */
