/* overlaynet/control/overlay_op.h - Declares the operations in which the overlay's worker thread
 * configures networks and sandboxes, and what follows when each is done. Private to overlaynet.
 *
 * Operations run on the worker in the order in which they were submitted, so a network is up
 * before the sandbox that needed it. An operation carries copies; the tables change on the loop
 * only, when it is submitted and when it is done. */
#ifndef OVERLAYNET_CONTROL_OVERLAY_OP_H
#define OVERLAYNET_CONTROL_OVERLAY_OP_H

#include "overlaynet/control/overlay_impl.h"

/* A sandbox. */
struct sandbox {
    struct plumb_sandbox spec;
    struct ip_addr egress4; /* once it is up */
    unsigned pending;       /* operations under way */
    bool is_up;
    bool is_kept; /* of an earlier run; its spec is not known yet */
    bool is_gone; /* destroyed, or never came up: freed with the last operation */
};

enum op_kind {
    OP_VXLAN_SYNC,
    OP_NETWORK_UP,
    OP_NETWORK_CHECK,
    OP_NETWORK_DOWN,
    OP_SANDBOX_UP,
    OP_SANDBOX_CHECK,
    OP_SANDBOX_DOWN,
    OP_COMPLETE,
    OP_HOST_CHECK,
    OP_PURGE
};

struct op {
    struct work work;
    struct overlay *overlay;
    enum op_kind kind;
    struct plumb_network network;
    int tap_fds[OVERLAY_THREADS_MAX];
    bool has_uso;
    struct sandbox *record;
    struct plumb_sandbox sandbox;
    struct ip_addr egress4;       /* that the sandbox has got */
    struct plumb_remote *remotes; /* OP_VXLAN_SYNC */
    size_t remote_count;
    bool is_refresh;
    struct id *keep; /* OP_PURGE */
    size_t keep_count;
    int rc;
    unsigned changes;
    struct errmsg why;
    overlay_done done;
    void *ctx;
};

/* Submit op->work to the worker; it is freed when it is done. NULL: out of memory. */
struct op *overlay_op_new(struct overlay *o, enum op_kind kind);

/* overlay_net_op.c */
void overlay_net_submit(struct overlay *o, struct net *n, enum op_kind kind);
void overlay_net_done(struct overlay *o, struct op *op, bool is_cancelled);
void overlay_vxlan_sync_done(struct overlay *o, struct op *op);

/* overlay_host.c */
void overlay_host_done(struct overlay *o, struct op *op, bool is_cancelled);

/* overlay_sandbox.c */
bool overlay_sandbox_submit(struct overlay *o, struct sandbox *b, enum op_kind kind,
                            overlay_done done, void *ctx);
void overlay_sandbox_done(struct overlay *o, struct op *op, bool is_cancelled);

/* The kernel was not as it should be: says so. */
void overlay_count_drift(struct overlay *o, const struct id *subject, unsigned changes);

#endif /* OVERLAYNET_CONTROL_OVERLAY_OP_H */
