/* node/worker/floating/floating.h - Holds the floating addresses that the managers give this node, and tells
 * them which it could hold. It runs on the loop, also in the process that a stopped daemon leaves behind. */
#ifndef NODE_WORKER_FLOATING_FLOATING_H
#define NODE_WORKER_FLOATING_FLOATING_H

#include <uv.h>

#include "node/shared/object/floating.h"

struct floating_config {
    uv_loop_t *loop;
    struct id self;
    const char *hook; /* the --address-hook program, or NULL; must outlive this module */
    mono_ns hook_limit;
    /* This node's public IP address; the string must outlive this module. If NULL, a public address
     * of an interface is used, if there is one. */
    const char *public_address;
    void *ctx;
    bool (*has_leader)(void *ctx);
    void (*on_change)(void *ctx); /* called when the result of floating_describe() changes */
};

struct floating;

NODISCARD int floating_open(const struct floating_config *cfg, struct floating **out);

/* All addresses of the cluster; copies. */
void floating_command(struct floating *f, const struct floating_address_list *all);

/* Appends owned items. Accepts NULL.  -ENOMEM */
NODISCARD int floating_describe(const struct floating *f, struct floating_status_list *out);

/* After either, no callback comes and `f` may not be used. The first gives the addresses up. After the second
 * they stay, as without a leader, until the process ends. Both accept NULL. */
void floating_close(struct floating *f);
void floating_leave(struct floating *f);

#endif /* NODE_WORKER_FLOATING_FLOATING_H */
