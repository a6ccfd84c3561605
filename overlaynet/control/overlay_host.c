/* Rules and settings of the host: checked when they change, and with every reconciliation. */
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/control/overlay_op.h"
#include "overlaynet/kernel/forwarding.h"
#include "overlaynet/kernel/nft_list.h"
#include "overlaynet/rules/egress.h"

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
    work_submit(o->worker, POOL_QUICK, &op->work);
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

/* --- Packets of others that the host does not route ------------------------------------------ */

struct busiest {
    uint32_t interfaces[2];
    uint64_t packets;
};

static int keep_busiest(void *ctx, struct slice key, uint64_t packets)
{
    struct busiest *b = ctx;

    if (key.len == sizeof(b->interfaces) && packets > b->packets) {
        memcpy(b->interfaces, key.ptr, key.len);
        b->packets = packets;
    }
    return 0;
}

static void describe_drops(const char *set, char *out, size_t len)
{
    char from[IF_NAMESIZE], to[IF_NAMESIZE];
    struct busiest b = { .packets = 0 };

    if (nft_list_counted(EGRESS_TABLE, set, keep_busiest, &b) == 0 && b.packets > 0 &&
        if_indextoname(b.interfaces[0], from) != NULL &&
        if_indextoname(b.interfaces[1], to) != NULL)
        (void)snprintf(out, len, "from %s to %s", from, to);
}

struct overlay_unrouted overlay_unrouted(const struct overlay *o)
{
    struct forwarding forwarding = forwarding_read(o->run_dir);
    struct overlay_unrouted out = { "", "" };

    if (!forwarding.for_others4)
        describe_drops(EGRESS_DROPPED4, out.ip4, sizeof(out.ip4));
    if (!forwarding.for_others6)
        describe_drops(EGRESS_DROPPED6, out.ip6, sizeof(out.ip6));
    return out;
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
