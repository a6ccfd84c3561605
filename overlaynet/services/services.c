/* The table, the sandboxes that use it, and the worker's jobs when it changes.
 *
 * A change marks the sandboxes of its network, and the host when ports may be concerned. The marked
 * ones get new rules at the end of the turn, but not sooner than FLUSH_PAUSE_MS after the last
 * time: while a hundred tasks start, each of their sandboxes is loaded a few times and not a
 * hundred times. The pause is shorter while the managers wait for a confirmation: pause_ms().
 * A target with a job in progress stays marked and follows when that is done. The resolver reads
 * the table itself and is never behind. */
#include "overlaynet/services/services_impl.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/nft_list.h"

#define RETRY_MS             2000
#define FLUSH_PAUSE_MS       200
#define PAUSE_PER_SANDBOX_MS 4 /* some fifty times what a change costs in each */

static bool is_host(const struct rule_target *target)
{
    return target == &target->services->host;
}

/* --- Changes that are not in force yet -------------------------------------------------------- */

static void set_dirty(struct rule_target *target)
{
    target->is_dirty = true;
    if (target->behind == 0)
        target->behind = target->services->changes;
}

static bool lacks(const struct rule_target *target, uint64_t change)
{
    return (target->behind != 0 && target->behind <= change) ||
           (target->loading != 0 && target->loading <= change);
}

/* A sandbox counts once it is attached, the host once it is settled. */
static bool is_applied(const struct overlay_services *s, uint64_t change)
{
    struct map_iter it = { 0 };

    while (map_next(&s->targets, &it)) {
        const struct rule_target *target = it.value;

        if (target->seat != NULL && lacks(target, change))
            return false;
    }
    return !s->is_settled || !lacks(&s->host, change);
}

static void check_applied(struct overlay_services *s)
{
    void (*done)(void *ctx) = s->on_applied;

    if (done == NULL || s->is_closing || !is_applied(s, s->awaited))
        return;
    s->on_applied = NULL;
    s->confirmed = s->awaited;
    done(s->applied_ctx);
}

/* --- Jobs of the worker ---------------------------------------------------------------------- */

static void run_op(struct work *work)
{
    struct rules_op *op = CONTAINER_OF(work, struct rules_op, work);

    if (op->rc < 0)
        return; /* rejected before; this only makes the answer asynchronous */
    if (is_host(op->target)) {
        op->rc = services_apply_host(&op->host, &op->why);
        return;
    }
    op->rc = services_apply_sandbox(&op->apply, &op->why);
}

static void on_flush(uv_timer_t *timer);

static void flush_after(struct overlay_services *s, uint64_t ms)
{
    if (!s->is_closing)
        (void)uv_timer_start(&s->flush, on_flush, ms, 0); /* cannot fail */
}

/* A task waits to stop until it has left the routing. Nobody needs one more backend at once. */
static uint64_t pause_ms(const struct overlay_services *s)
{
    if (s->on_applied == NULL)
        return FLUSH_PAUSE_MS;
    if (s->urgent > s->confirmed)
        return 0;
    return MIN(s->targets.count * PAUSE_PER_SANDBOX_MS, FLUSH_PAUSE_MS);
}

/* With this turn's other changes, unless the last flush was a moment ago. */
static void flush_soon(struct overlay_services *s)
{
    uint64_t due = s->flushed_ms + pause_ms(s), now = uv_now(s->cfg.loop);

    flush_after(s, due > now ? due - now : 0);
}

static void free_target(struct rule_target *target)
{
    nft_close(target->netlink);
    vip_plan_deinit(&target->plan);
    free(target->leads.items);
    free(target->links);
    free(target->entrance);
    free(target->allow);
    free(target->allowed.items);
    free(target);
}

static void close_netlink(struct work *work)
{
    struct rule_target *target = CONTAINER_OF(work, struct rule_target, closing);

    nft_close(target->netlink);
    target->netlink = NULL;
}

static void on_netlink_closed(struct work *work)
{
    free_target(CONTAINER_OF(work, struct rule_target, closing));
}

/* nft_close() may wait for the kernel. */
static void drop_target_if_done(struct rule_target *target)
{
    if (!target->is_gone || target->pending > 0 || is_host(target))
        return;
    if (target->services->is_closing) {
        free_target(target);
        return;
    }
    target->closing.run = close_netlink;
    target->closing.done = on_netlink_closed;
    work_submit(target->services->worker, POOL_QUICK, &target->closing);
}

static void set_names(struct rule_target *target)
{
    struct id named[OVERLAY_ATTACHMENTS_MAX];

    if (target->seat == NULL)
        return;
    resolver_seat_set_networks(target->seat, &target->id, named,
                               services_named_networks(target, named), target->has_egress);
    resolver_seat_set_links(target->seat, target->links, target->link_count);
}

static int set_servers(const struct rule_target *target, struct resolver_seat *seat)
{
    char path[OVERLAY_PATH_MAX];
    int netns;

    if (target->server_count == 0)
        return 0;
    overlay_sandbox_netns(target->services->cfg.overlay, &target->id, path);
    netns = netns_open_existing(path);
    return netns < 0
               ? netns
               : resolver_seat_set_servers(seat, target->servers, target->server_count, netns);
}

/* The sockets become the sandbox's seat. */
static int take_seat(struct rule_target *target, struct rules_op *op)
{
    struct resolver_seat *seat;
    int rc;

    if (target->is_gone || target->services->is_closing) {
        resolver_sockets_close(&op->sockets);
        return ERR_CLOSED;
    }
    rc = resolver_seat_new(target->services->resolver, &op->sockets, &seat);
    if (rc < 0)
        return rc;
    rc = set_servers(target, seat);
    if (rc < 0) {
        resolver_seat_close(seat);
        return errmsg_set(&op->why, rc, "name servers of the container: %s", err_text(rc));
    }
    resolver_seat_close(target->seat); /* of an attach that was under way too */
    target->seat = seat;
    target->ports = op->sockets;
    set_names(target);
    return 0;
}

static void note_failure(struct rule_target *target, const struct rules_op *op, uint64_t lacked)
{
    target->loaded = 0;
    if (target->is_gone || target->services->is_closing || (op->rc == -ENOENT && !is_host(target)))
        return; /* the sandbox was removed meanwhile */
    if (op->rc != ERR_UNAVAILABLE)
        log_warn_limited(target->id.text, "services", "%s%s: %s; trying again in %d ms",
                         is_host(target) ? "published ports" : "rules of sandbox ", target->id.text,
                         op->why.text[0] != '\0' ? op->why.text : err_text(op->rc), RETRY_MS);
    target->is_dirty = true;
    target->behind = lacked;
    if (uv_is_active((const uv_handle_t *)&target->services->flush) == 0)
        flush_after(target->services, RETRY_MS);
}

static void free_op(struct rules_op *op)
{
    nft_batch_deinit(&op->contents);
    buf_deinit(&op->rules);
    vip_plan_deinit(&op->plan);
    free(op->leads.items);
    buf_deinit(&op->allow_text);
    free(op->allowed.items);
    free(op->gateways);
    free(op->neighbours);
    free(op->port_targets);
    free(op);
}

static void keep_applied(struct overlay_services *s, struct rules_op *op)
{
    free(s->neighbours);
    s->neighbours = op->neighbours;
    s->neighbour_count = op->host.neighbour_count;
    op->neighbours = NULL;
    free(s->port_targets);
    s->port_targets = op->port_targets;
    s->port_target_count = op->host.port_target_count;
    op->port_targets = NULL;
}

static void on_op_done(struct work *work)
{
    struct rules_op *op = CONTAINER_OF(work, struct rules_op, work);
    struct rule_target *target = op->target;
    struct overlay_services *s = target->services;
    uint64_t lacked = target->loading;

    if (work->is_cancelled && op->rc == 0)
        op->rc = ERR_CLOSED;
    if (op->rc == 0 && op->apply.opens_sockets)
        op->rc = take_seat(target, op);
    target->pending--;
    if (target->pending == 0)
        target->loading = 0;
    if (op->rc == 0 && op->neighbours != NULL)
        keep_applied(target->services, op);
    if (op->rc == 0 && is_host(target))
        target->services->has_host_rules = op->host.network_count > 0;
    if (op->rc == 0) {
        target->loaded = op->hash;
        target->loaded_text = op->text_hash;
        vip_plan_deinit(&target->plan);
        target->plan = op->plan;
        op->plan = (struct vip_plan){ 0 };
        target->counts = op->counts;
        free(target->leads.items);
        target->leads = op->leads;
        op->leads.items = NULL;
        target->loaded_allow = op->allow_hash;
        free(target->allowed.items);
        target->allowed = op->allowed;
        op->allowed.items = NULL;
        if (target->is_dirty && uv_is_active((const uv_handle_t *)&target->services->flush) == 0)
            flush_soon(target->services);
    } else if (op->done == NULL) {
        note_failure(target, op, lacked);
    } else if (target->seat == NULL && target->pending == 0 && !target->is_gone &&
               !is_host(target)) {
        (void)map_remove(&target->services->targets, id_slice(&target->id)); /* `target` itself */
        target->is_gone = true;
    }
    drop_target_if_done(target); /* first: `done` may detach it */
    if (op->done != NULL)
        op->done(op->ctx, op->rc,
                 op->rc < 0 && op->why.text[0] == '\0' ? err_text(op->rc) : op->why.text);
    free_op(op);
    check_applied(s);
}

static struct rules_op *new_op(struct rule_target *target, overlay_done done, void *ctx)
{
    struct rules_op *op = calloc(1, sizeof(*op));

    if (op == NULL)
        return NULL;
    buf_init(&op->rules, SERVICES_RULES_MAX);
    buf_init(&op->allow_text, SERVICES_RULES_MAX);
    op->work.run = run_op;
    op->work.done = on_op_done;
    op->work.is_patient = done == NULL;
    op->target = target;
    op->done = done;
    op->ctx = ctx;
    op->sockets = target->ports;
    op->counts = target->counts;
    op->apply.counts = op->host.counts = &op->counts;
    op->apply.netlink = op->host.netlink = &target->netlink;
    return op;
}

static void submit(struct rules_op *op)
{
    op->target->pending++;
    work_submit(op->target->services->worker, POOL_QUICK, &op->work);
}

/* --- Flush ----------------------------------------------------------------------------------- */

static void flush_target(struct rule_target *target)
{
    struct rules_op *op;
    int rc;

    if (!target->is_dirty || target->pending > 0)
        return; /* what is pending flushes again when it is done */
    target->is_dirty = false;
    target->loading = target->behind;
    target->behind = 0;
    op = new_op(target, NULL, NULL);
    rc = op == NULL        ? -ENOMEM
         : is_host(target) ? services_write_host(target, op)
                           : services_write_sandbox(target, op);
    if (rc == 0 && (op->hash != target->loaded || target->is_check_due)) {
        op->apply.is_check = op->host.is_check = op->hash == target->loaded;
        if (op->apply.is_check)
            target->is_check_due = false;
        target->is_dirty = target->is_check_due; /* the check follows the change */
        submit(op);
        return;
    }
    if (rc < 0) {
        target->behind = target->loading;
        log_warn_limited(target->id.text, "services", "rules of %s: %s; trying again in %d ms",
                         is_host(target) ? "published ports" : target->id.text, err_text(rc),
                         RETRY_MS);
        target->is_dirty = true;
        flush_after(target->services, RETRY_MS);
    }
    target->loading = 0;
    if (op != NULL)
        free_op(op);
}

static void on_flush(uv_timer_t *timer)
{
    struct overlay_services *s = CONTAINER_OF(timer, struct overlay_services, flush);
    struct map_iter it = { 0 };

    s->flushed_ms = uv_now(s->cfg.loop);
    while (map_next(&s->targets, &it)) {
        struct rule_target *target = it.value;

        if (target->seat != NULL) /* until it is attached nothing is there to change */
            flush_target(target);
    }
    if (s->is_settled)
        flush_target(&s->host);
    check_applied(s);
}

/* Another program changed the host's rules, perhaps ours too. */
static void on_host_changed(void *ctx)
{
    struct overlay_services *s = ctx;

    if (s->is_closing || s->host.pending > 0 || !s->has_host_rules ||
        !nft_has_lost_rules(INGRESS_TABLE, s->host.counts.main))
        return;
    log_info("services", "restoring the rules of published ports");
    s->host.loaded = 0;
    set_dirty(&s->host);
    flush_soon(s);
}

void services_check(struct overlay_services *s)
{
    struct map_iter it = { 0 };

    while (map_next(&s->targets, &it)) {
        struct rule_target *target = it.value;

        target->is_dirty = target->is_check_due = true;
    }
    if (s->has_host_rules)
        s->host.is_dirty = s->host.is_check_due = true;
    flush_after(s, 0);
}

void services_freeze(struct overlay_services *s)
{
    s->table.is_frozen = true;
    set_dirty(&s->host);
    flush_after(s, 0);
}

static void on_check(uv_timer_t *timer)
{
    services_check(CONTAINER_OF(timer, struct overlay_services, check));
}

/* `network_id` NULL: all. */
static void mark_unhurried(struct overlay_services *s, const struct id *network_id)
{
    struct map_iter it = { 0 };

    s->changes++;
    while (map_next(&s->targets, &it)) {
        struct rule_target *target = it.value;

        for (size_t i = 0; i < target->network_count; i++)
            if (network_id == NULL || id_equal(&target->networks[i], network_id))
                set_dirty(target);
    }
    if (network_id == NULL || services_is_ingress(s, network_id))
        set_dirty(&s->host);
    flush_soon(s);
}

static void mark(struct overlay_services *s, const struct id *network_id)
{
    s->urgent = s->changes + 1;
    mark_unhurried(s, network_id);
}

/* --- Life ------------------------------------------------------------------------------------ */

static void on_cut(void *ctx, const struct id *node_id, bool is_cut)
{
    struct overlay_services *s = ctx;

    if (services_table_cut(&s->table, node_id, is_cut) > 0) /* without memory it stays in use */
        mark(s, NULL);
}

int overlay_services_open(const struct overlay_services_config *cfg, struct overlay_services **out,
                          struct errmsg *why)
{
    struct overlay_services *s = calloc(1, sizeof(*s));
    int rc;

    if (s == NULL)
        return -ENOMEM;
    s->cfg = *cfg;
    s->host.services = s;
    randombytes_buf(&s->seed, sizeof(s->seed));
    rc = work_pools_new(cfg->loop, &(struct work_config){ .threads[POOL_QUICK] = 1 }, &s->worker);
    if (rc < 0) {
        errmsg_system(why, rc, "cannot start the thread for names and ports");
        free(s);
        return rc;
    }
    rc = resolver_new(cfg->loop, &s->table, services_note_outside_name, s, &s->resolver);
    if (rc < 0)
        errmsg_system(why, rc, "cannot start the resolver");
    services_table_init(&s->table, &s->seed);
    map_init(&s->targets, &s->seed, OVERLAY_SANDBOXES_MAX);
    (void)uv_timer_init(cfg->loop, &s->flush);
    (void)uv_timer_init(cfg->loop, &s->check);
    (void)uv_timer_init(cfg->loop, &s->read);
    s->flush.data = s->check.data = s->read.data = s;
    (void)uv_timer_start(&s->check, on_check, OVERLAY_RECONCILE_MS, OVERLAY_RECONCILE_MS);
    if (rc == 0) {
        rc = host_watch_new(cfg->loop, on_host_changed, s, &s->watch);
        if (rc < 0)
            errmsg_system(why, rc, "cannot watch the host's rules");
    }
    if (rc < 0) {
        overlay_services_close(s, NULL, NULL);
        return rc;
    }
    cfg->overlay->on_cut = on_cut;
    cfg->overlay->cut_ctx = s;
    *out = s;
    return 0;
}

static void on_part_closed(void *ctx)
{
    struct overlay_services *s = ctx;
    struct map_iter it = { 0 };

    if (--s->open_parts > 0)
        return;
    while (map_next(&s->targets, &it))
        free_target(it.value);
    map_deinit(&s->targets);
    nft_close(s->host.netlink);
    free(s->neighbours);
    free(s->port_targets);
    services_table_deinit(&s->table);
    if (s->closed != NULL)
        s->closed(s->closed_ctx);
    free(s);
}

static void on_timer_closed(uv_handle_t *handle)
{
    on_part_closed(handle->data);
}

void overlay_services_close(struct overlay_services *s, void (*done)(void *ctx), void *ctx)
{
    s->cfg.overlay->on_cut = NULL;
    s->is_closing = true;
    s->closed = done;
    s->closed_ctx = ctx;
    s->open_parts = s->resolver == NULL ? 5 : 6;
    work_pools_cancel(s->worker, on_part_closed, s);
    host_watch_close(s->watch, on_part_closed, s);
    uv_close((uv_handle_t *)&s->flush, on_timer_closed);
    uv_close((uv_handle_t *)&s->check, on_timer_closed);
    uv_close((uv_handle_t *)&s->read, on_timer_closed);
    if (s->resolver != NULL)
        resolver_close(s->resolver, on_part_closed, s);
}

void overlay_services_settle(struct overlay_services *s)
{
    s->is_settled = true;
    s->urgent = ++s->changes;
    set_dirty(&s->host);
    flush_after(s, 0);
}

void overlay_services_follow(struct overlay_services *s)
{
    const struct overlay *o = s->cfg.overlay;
    struct map_iter it = { 0 };

    s->cfg.node_id = o->cfg.node_id;
    while (map_next(&s->targets, &it)) {
        struct id id = ((const struct rule_target *)it.value)->id;

        if (map_get(&o->sandboxes, id_slice(&id)) == NULL)
            overlay_services_detach(s, &id);
    }
    it = (struct map_iter){ 0 };
    while (map_next(&s->table.nets, &it)) {
        struct service_net *net = it.value;

        if (overlay_find_net(o, &net->id) == NULL)
            services_table_forget(&s->table, net);
    }
    map_clear(&s->table.unreachable);
    if (s->is_settled)
        mark(s, NULL);
}

void overlay_services_when_applied(struct overlay_services *s, void (*done)(void *ctx), void *ctx)
{
    s->awaited = s->changes;
    s->on_applied = done;
    s->applied_ctx = ctx;
    if (done != NULL)
        flush_soon(s);
}

/* --- Desired state --------------------------------------------------------------------------- */

int overlay_service_set(struct overlay_services *s, const struct overlay_service *service)
{
    const struct net *net = overlay_find_net(s->cfg.overlay, &service->network_id);
    int rc = net == NULL ? ERR_NOT_FOUND : services_table_set(&s->table, service);

    if (rc >= 0)
        services_table_name(&s->table, &net->spec.id, net->spec.name);
    if (rc > 0)
        mark(s, &service->network_id);
    return rc < 0 ? rc : 0;
}

void overlay_service_remove(struct overlay_services *s, const struct id *network_id,
                            const struct id *service_id)
{
    if (services_table_remove(&s->table, network_id, service_id) > 0)
        mark(s, network_id);
}

/* It is ready, and so was its service without it. A change of role is always urgent. */
static bool joins_others(const struct overlay_services *s, const struct overlay_backend *backend)
{
    const struct service_net *net = services_table_net(&s->table, &backend->network_id);
    const struct backend *b = map_get(&net->backends, id_slice(&backend->endpoint_id));

    if (!b->ready || b->gateway || b->primary || b->replica)
        return false;
    LIST_EACH (it, &b->group->backends)
        if (it != &b->link &&
            services_table_takes(&s->table, CONTAINER_OF(it, struct backend, link)))
            return true;
    return false;
}

int overlay_backend_set(struct overlay_services *s, const struct overlay_backend *backend)
{
    const struct net *net = overlay_find_net(s->cfg.overlay, &backend->network_id);
    int rc = net == NULL ? ERR_NOT_FOUND : services_table_set_backend(&s->table, backend);

    if (rc >= 0)
        services_table_name(&s->table, &net->spec.id, net->spec.name);
    if (rc > 0 && joins_others(s, backend))
        mark_unhurried(s, &backend->network_id);
    else if (rc > 0)
        mark(s, &backend->network_id);
    return rc < 0 ? rc : 0;
}

void overlay_backend_remove(struct overlay_services *s, const struct id *network_id,
                            const struct id *endpoint_id)
{
    services_note_departure(s, network_id, endpoint_id);
    if (services_table_remove_backend(&s->table, network_id, endpoint_id) > 0)
        mark(s, network_id);
}

void overlay_services_suspect(struct overlay_services *s, const struct id *node_id, bool suspect)
{
    if (services_table_suspect(&s->table, node_id, suspect) > 0) /* else it is avoided later */
        mark(s, NULL);
}

void overlay_services_reachable(struct overlay_services *s, const struct id *node_id,
                                bool reachable)
{
    int rc = services_table_reachable(&s->table, node_id, reachable);

    if (rc > 0)
        mark(s, NULL);
    if (rc < 0)
        log_warn("services", "cannot record node %s as %s: %s", node_id->text,
                 reachable ? "reachable" : "unreachable", err_text(rc));
}

/* --- Sandboxes ------------------------------------------------------------------------------- */

static int find_or_make_target(struct overlay_services *s, const struct id *id,
                               struct rule_target **out)
{
    struct rule_target *target = map_get(&s->targets, id_slice(id));
    int rc = 0;

    if (target == NULL) {
        target = calloc(1, sizeof(*target));
        if (target == NULL)
            return -ENOMEM;
        target->services = s;
        target->id = *id;
        target->ports = (struct resolver_sockets){ .udp = -1, .tcp = -1 };
        rc = map_set(&s->targets, id_slice(id), target);
        if (rc < 0) {
            free(target);
            return rc;
        }
    }
    *out = target;
    return 0;
}

/* The resolver itself cannot be one of them: it would ask itself. */
static void keep_servers(struct rule_target *target, const struct overlay_sandbox *sandbox)
{
    char text[IP_TEXT_MAX];

    target->server_count = 0;
    for (size_t i = 0; i < sandbox->name_server_count; i++)
        if (strcmp(ip_format(&sandbox->name_servers[i], text), OVERLAY_RESOLVER_ADDRESS) != 0)
            target->servers[target->server_count++] = sandbox->name_servers[i];
}

static int keep_links(struct rule_target *target, const struct overlay_sandbox *sandbox)
{
    const size_t bytes = sandbox->link_count * sizeof(*sandbox->links);

    free(target->links);
    target->links = bytes == 0 ? NULL : malloc(bytes);
    target->link_count = target->links == NULL ? 0 : sandbox->link_count;
    if (target->links != NULL)
        memcpy(target->links, sandbox->links, bytes);
    return target->link_count == sandbox->link_count ? 0 : -ENOMEM;
}

static void set_networks(struct rule_target *target, const struct overlay_sandbox *sandbox)
{
    target->network_count = sandbox->attachment_count;
    for (size_t i = 0; i < sandbox->attachment_count; i++) {
        target->networks[i] = sandbox->attachments[i].network_id;
        target->has_ip6[i] = !ip_is_none(&sandbox->attachments[i].ip6);
        memcpy(target->ifnames[i], sandbox->attachments[i].ifname, OVERLAY_IFNAME_MAX);
    }
    target->has_egress = sandbox->egress;
    set_names(target);
}

bool overlay_services_ip6(void)
{
    return access("/proc/sys/net/ipv6", F_OK) == 0;
}

void overlay_services_attach(struct overlay_services *s, const struct overlay_sandbox *sandbox,
                             const struct overlay_allow *allow, overlay_done done, void *ctx)
{
    struct rule_target *target = &s->host; /* stands in when the sandbox is rejected */
    struct rules_op *op;
    int rc = 0;

    if (s->is_closing)
        rc = ERR_CLOSED;
    else if (sandbox->attachment_count > OVERLAY_ATTACHMENTS_MAX ||
             sandbox->name_server_count > OVERLAY_SERVERS_MAX || id_is_none(&sandbox->id))
        rc = ERR_INVALID;
    if (rc == 0)
        rc = find_or_make_target(s, &sandbox->id, &target);
    op = new_op(target, done, ctx);
    if (op == NULL) { /* the only case in which the answer comes at once */
        done(ctx, -ENOMEM, err_text(-ENOMEM));
        return;
    }
    if (rc == 0) {
        rc = keep_links(target, sandbox);
        set_networks(target, sandbox);
        keep_servers(target, sandbox);
        target->is_dirty = false;
        target->behind = 0;
        target->loading = s->changes; /* an adopted sandbox has old rules until then */
        target->loaded = 0;
        op->apply.opens_sockets = target->seat == NULL;
    }
    if (rc == 0)
        rc = services_keep_allow(target, allow);
    if (rc == 0)
        rc = services_keep_entrance(target, sandbox);
    if (rc == 0)
        rc = services_write_sandbox(target, op);
    op->rc = rc;
    submit(op);
}

int overlay_services_allow(struct overlay_services *s, const struct id *sandbox_id,
                           const struct overlay_allow *allow)
{
    struct rule_target *target = map_get(&s->targets, id_slice(sandbox_id));
    int rc;

    if (target == NULL)
        return 0;
    s->urgent = ++s->changes;
    set_dirty(target);
    flush_soon(s);
    rc = services_keep_allow(target, allow);
    set_names(target);
    return rc;
}

void overlay_services_detach(struct overlay_services *s, const struct id *sandbox_id)
{
    struct rule_target *target = map_remove(&s->targets, id_slice(sandbox_id));

    if (target == NULL)
        return;
    resolver_seat_close(target->seat);
    target->seat = NULL;
    target->is_gone = true;
    drop_target_if_done(target);
}
