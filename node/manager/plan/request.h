/* node/manager/plan/request.h - A user's request while it is admitted, and the checks that all requests
 * share. admission/admit.h lists the errors. Pure. */
#ifndef NODE_MANAGER_PLAN_REQUEST_H
#define NODE_MANAGER_PLAN_REQUEST_H

#include "base/prng.h"
#include "node/shared/store/store.h"

/* A node's part in Raft, as the admitting manager sees it. Stored roles run ahead of that. */
enum admit_voter { VOTER_NONE, VOTER_UNREACHABLE, VOTER_REACHABLE };

struct admit {
    const struct store *store;
    struct prng *ids;
    wall_ns wall;
    struct transaction *out;
    struct errmsg *err;
    const char *author; /* for the history of services; NULL: the cluster itself */
    enum admit_voter (*voter)(void *ctx, const struct id *node); /* NULL: no node votes */
    void *voter_ctx;
    const char *id_prefix; /* NULL, or the first SLOT_ID_LEN characters of a new service's ID */
    bool sees_removed;     /* specs may use what is kept for a rollback: policy/removed.h */
    bool skips_run;        /* a service gets its spec, and starts no task until its next change */
};

/* False for objects of other kinds. */
bool object_is_removed(unsigned kind, const struct object *o);

const struct rotation *rotation_of(unsigned kind, const struct object *o);

/* By id, by name, or by an id's unambiguous prefix, as Docker accepts them.
 *   ERR_NOT_FOUND, ERR_CONFLICT (ambiguous): `err` says so in Docker's words */
NODISCARD int admit_resolve(const struct store *s, unsigned kind, const char *reference,
                            const struct object **out, struct errmsg *err);

/* Fills err and returns `code`. */
int refuse(struct admit *a, int code, const char *format, ...) PRINTF_LIKE(3, 4);

struct id admit_fresh_id(struct admit *a);

/* These two functions let a request handler call code that works on a plan (an editable view of the
 * store). The leader's reconcilers use plans, whereas a handler writes its changes into a
 * transaction.
 *
 * admit_plan_begin() starts an empty plan. admit_plan_end() appends the plan's changes to the
 * request's transaction, unless `rc` is an error. It then frees the plan, and returns `rc` or
 * -ENOMEM. */
struct plan;
void admit_plan_begin(struct admit *a, struct plan *p);
NODISCARD int admit_plan_end(struct admit *a, struct plan *p, int rc);

/* Letters, digits, '-', '_', '.', beginning and ending with a letter or digit. */
NODISCARD int check_name(struct admit *a, const char *what, const char *name);
NODISCARD int check_name_up_to(struct admit *a, const char *what, const char *name, size_t len_max);

#endif /* NODE_MANAGER_PLAN_REQUEST_H */
