/* Rules and settings of the host: checked when they change, and with every reconciliation. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/control/overlay_op.h"

/* --- Checks ---------------------------------------------------------------------------------- */

void overlay_host_check(struct overlay *o)
{
    struct op *op;

    if (o->cfg.no_egress || o->is_closing)
        return;
    o->is_host_dirty = o->is_host_checked;
    if (o->is_host_checked)
        return;
    op = overlay_op_new(o, OP_HOST_CHECK);
    if (op == NULL)
        return; /* the next reconciliation tries again */
    o->is_host_checked = true;
    worker_submit(o->worker, &op->work);
}

static void on_host_timer(uv_timer_t *timer)
{
    overlay_host_check(CONTAINER_OF(timer, struct overlay, host_timer));
}

void overlay_host_done(struct overlay *o, struct op *op, bool is_cancelled)
{
    o->is_host_checked = false;
    if (is_cancelled || o->is_closing)
        return;
    if (op->changes > 0)
        overlay_emit(o, OVERLAY_HOST_REPAIRED, &o->cfg.node_id, 0, op->changes,
                     "restored rules of this host for containers' traffic");
    if (op->rc < 0) {
        if (strcmp(op->why.text, o->host_errmsg.text) != 0) /* told once */
            overlay_emit(o, OVERLAY_HOST_FAILED, &o->cfg.node_id, op->rc, 0, op->why.text);
        (void)uv_timer_start(&o->host_timer, on_host_timer, OVERLAY_HOST_RETRY_MS, 0);
    }
    o->host_errmsg = op->why;
    if (o->is_host_dirty)
        overlay_host_check(o);
}

static void on_host_changed(void *ctx)
{
    overlay_host_check(ctx);
}

int overlay_host_watch(struct overlay *o)
{
    int rc;

    if (o->cfg.no_egress)
        return 0;
    rc = host_watch_new(o->loop, on_host_changed, o, &o->host_watch);
    overlay_host_check(o);
    return rc;
}

/* --- The egress subnet of the last start ------------------------------------------------------- */

static void egress_path(const struct overlay *o, char out[OVERLAY_PATH_MAX])
{
    (void)snprintf(out, OVERLAY_PATH_MAX, "%.200s/egress", o->state_dir);
}

struct ip_prefix overlay_last_egress4(const struct overlay *o)
{
    struct ip_prefix last = { 0 };
    char path[OVERLAY_PATH_MAX], text[IP_PREFIX_TEXT_MAX];

    egress_path(o, path);
    if (file_read_text(path, text, sizeof(text)) < 0 ||
        ip_prefix_parse(slice_of(text, strcspn(text, "\n")), &last) < 0)
        last = (struct ip_prefix){ 0 }; /* a preference only: any other subnet will do */
    return last;
}

void overlay_keep_egress4(const struct overlay *o)
{
    struct ip_prefix subnet = plumb_egress4(o->plumb), last = overlay_last_egress4(o);
    char path[OVERLAY_PATH_MAX], text[IP_PREFIX_TEXT_MAX];
    int fd;

    if (subnet.addr.len == 0 || ip_prefix_equal(&subnet, &last))
        return;
    egress_path(o, path);
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    IGNORE(dprintf(fd, "%s\n", ip_prefix_format(&subnet, text)) < 0); /* chosen again then */
    (void)close(fd);
}
