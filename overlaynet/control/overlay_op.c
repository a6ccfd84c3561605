/* Carrying out operations on the worker, left-overs of an earlier run, and drift. */
#include "overlaynet/control/overlay_op.h"

#include <stdlib.h>

#include "base/err.h"

static void run_op(struct work *work)
{
    struct op *op = CONTAINER_OF(work, struct op, work);
    struct plumb *plumb = op->overlay->plumb;

    switch (op->kind) {
    case OP_VXLAN_SYNC:
        op->rc =
            plumb_vxlan_sync(plumb, &op->network.id, op->remotes, op->remote_count, op->is_refresh);
        op->remotes = NULL; /* taken */
        return;
    case OP_NETWORK_UP:
        op->rc = plumb_network_up(plumb, &op->network, op->tap_fds, &op->has_uso, &op->changes,
                                  &op->why);
        return;
    case OP_NETWORK_CHECK:
        op->rc = plumb_network_up(plumb, &op->network, NULL, NULL, &op->changes, &op->why);
        return;
    case OP_NETWORK_DOWN:
        plumb_network_down(plumb, &op->network.id);
        return;
    case OP_SANDBOX_UP:
    case OP_SANDBOX_CHECK:
        op->rc = plumb_sandbox_up(plumb, &op->sandbox, &op->changes, &op->why);
        op->egress4 = plumb_sandbox_egress(plumb, &op->sandbox.id);
        return;
    case OP_SANDBOX_DOWN:
        op->rc = plumb_sandbox_down(plumb, &op->sandbox, &op->why);
        return;
    case OP_PURGE:
        plumb_purge(plumb, op->keep, op->keep_count);
        return;
    case OP_HOST_CHECK:
        op->rc = plumb_host_check(plumb, &op->changes, &op->why);
        return;
    case OP_COMPLETE:
        return; /* decided before; this only makes the answer asynchronous */
    }
}

void overlay_count_drift(struct overlay *o, const struct id *subject, unsigned changes)
{
    if (changes == 0)
        return;
    o->drift_total += changes;
    overlay_emit(o, OVERLAY_DRIFT, subject, 0, changes, "kernel state was repaired");
}

static void on_op_done(struct work *work)
{
    struct op *op = CONTAINER_OF(work, struct op, work);
    struct overlay *o = op->overlay;
    const bool is_cancelled = work->is_cancelled;

    if (is_cancelled && op->rc == 0)
        op->rc = ERR_CLOSED;
    switch (op->kind) {
    case OP_NETWORK_UP:
    case OP_NETWORK_CHECK:
    case OP_NETWORK_DOWN:
        overlay_net_done(o, op, is_cancelled);
        break;
    case OP_VXLAN_SYNC:
        overlay_vxlan_sync_done(o, op);
        break;
    case OP_SANDBOX_UP:
    case OP_SANDBOX_CHECK:
    case OP_SANDBOX_DOWN:
        overlay_sandbox_done(o, op, is_cancelled);
        break;
    case OP_HOST_CHECK:
        overlay_host_done(o, op, is_cancelled);
        break;
    case OP_PURGE:
    case OP_COMPLETE:
        break;
    }
    if (op->done != NULL)
        op->done(op->ctx, op->rc,
                 op->rc < 0 && op->why.text[0] == '\0' ? err_text(op->rc) : op->why.text);
    free(op->sandbox.publish);
    free(op->keep);
    free(op);
}

struct op *overlay_op_new(struct overlay *o, enum op_kind kind)
{
    struct op *op = calloc(1, sizeof(*op));

    if (op == NULL)
        return NULL;
    op->overlay = o;
    op->kind = kind;
    op->work.run = run_op;
    op->work.done = on_op_done;
    return op;
}

/* --- Left-overs and drift --------------------------------------------------------------------- */

void overlay_settle(struct overlay *o)
{
    struct op *op = overlay_op_new(o, OP_PURGE);
    struct map_iter it = { 0 };

    atomic_store(&o->fabric.is_settled, true);
    if (op == NULL)
        return;
    op->keep = calloc(o->nets.count + o->sandboxes.count + 1, sizeof(*op->keep));
    if (op->keep == NULL) {
        free(op);
        return; /* left-overs stay until the next start */
    }
    while (map_next(&o->nets, &it))
        op->keep[op->keep_count++] = ((struct net *)it.value)->spec.id;
    it = (struct map_iter){ 0 };
    while (map_next(&o->sandboxes, &it))
        op->keep[op->keep_count++] = ((struct sandbox *)it.value)->spec.id;
    work_submit(o->worker, POOL_QUICK, &op->work);
}

void overlay_reconcile(struct overlay *o)
{
    struct map_iter it = { 0 };

    overlay_host_check(o);
    while (map_next(&o->nets, &it)) {
        struct net *n = it.value;

        if (n->state == NET_UP) {
            overlay_net_submit(o, n, OP_NETWORK_CHECK);
            overlay_sync_vxlan(n, /*refresh=*/true);
        } else if (n->state == NET_FAILED && n->interface_count > 0) {
            overlay_net_submit(o, n, OP_NETWORK_UP);
        }
    }
    it = (struct map_iter){ 0 };
    while (map_next(&o->sandboxes, &it)) {
        struct sandbox *b = it.value;

        if (b->pending == 0 && !b->is_kept)
            (void)overlay_sandbox_submit(o, b, OP_SANDBOX_CHECK, NULL, NULL); /* or next time */
    }
}
