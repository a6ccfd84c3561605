/* node/daemon/member/member_parts.c - Opens the parts of the daemon that exist only in a cluster, in the
 * order of their dependencies, and closes them in reverse:
 *
 *     overlay, services <- links <- gossip, host, images <- manager
 *
 * close_next() closes one part after the other; each continues the chain when it is closed. It runs
 * when the program stops, when the node leaves the cluster, and when init or join has failed.
 * after_close() does the rest for each case. Overlay and services also serve standalone containers:
 * they leave the cluster, and are closed only when the program stops. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/state_file.h"
#include "base/text/endpoint.h"
#include "node/daemon/member/member_grants.h"
#include "node/daemon/member/member_impl.h"
#include "node/daemon/member/member_report.h"
#include "node/manager/history/history.h"
#include "node/worker/floating/floating.h"
#include "node/worker/host/description.h"
#include "node/worker/host/host_networks.h"
#include "node/worker/host/priority.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/storage/copier.h"
#include "node/worker/task_tokens/task_tokens.h"

#define SETTLE_MS (30 * 1000) /* then the start counts as complete */

/* --- Opening */

static void on_overlay_event(void *ctx, const struct overlay_event *event)
{
    struct member *m = ctx;

    if (event->kind == OVERLAY_PEER_SILENT && m->gossip != NULL)
        gossip_driver_link_lost(m->gossip, &event->subject); /* probes it now */
    else if (event->kind == OVERLAY_PEER_PATH)
        paths_learn(m, &event->subject);
    else if (event->kind == OVERLAY_NETWORK_FAILED)
        log_error("overlay", "network %s: %s", event->subject.text, event->detail);
    else if (event->detail[0] != '\0')
        log_info("overlay", "%s: %s", id_is_none(&event->subject) ? "host" : event->subject.text,
                 event->detail);
}

static int open_overlay(struct member *m, struct errmsg *why)
{
    char state[DAEMON_PATH_MAX + 64];
    struct overlay_config cfg = { .loop = m->cfg.loop,
                                  .state_dir = member_dir(m, "overlay", state),
                                  .run_dir = m->cfg.options->run_dir,
                                  .on_event = on_overlay_event,
                                  .event_ctx = m,
                                  .no_relay = m->cfg.options->no_relay,
                                  .relay_rate = m->cfg.options->relay_rate,
                                  .carry = paths_carry,
                                  .on_message = paths_on_message };
    const char *egress = m->cfg.options->egress_subnet;
    int rc = state_dir_make(state);

    if (rc == 0 && egress != NULL)
        rc = ip_prefix_parse(slice_of_str(egress), &cfg.egress4);
    return rc < 0 ? rc : overlay_open(&cfg, &m->overlay, why);
}

/* Once: they stay open until the program stops. */
static int open_networks(struct member *m, struct errmsg *why)
{
    int rc = m->overlay == NULL ? open_overlay(m, why) : 0;
    struct overlay_services_config cfg = { .loop = m->cfg.loop,
                                           .overlay = m->overlay,
                                           .run_dir = m->cfg.options->run_dir };

    if (rc == 0 && m->services == NULL)
        rc = overlay_services_open(&cfg, &m->services, why);
    return rc < 0 && why->text[0] == '\0' ? errmsg_set(why, rc, "%s", err_text(rc)) : rc;
}

int member_networks(struct member *m, struct overlay **out_overlay,
                    struct overlay_services **out_services, struct errmsg *why)
{
    bool opens_late = m->overlay == NULL && m->is_runtime_ready;
    int rc = open_networks(m, why);

    if (rc < 0)
        return rc;
    if (opens_late && m->state == MEMBER_NONE && !m->identity.is_member)
        overlay_settle(m->overlay); /* as member_start() would have */
    *out_overlay = m->overlay;
    *out_services = m->services;
    return 0;
}

static int join_overlay(struct member *m)
{
    struct overlay_identity identity = { .node_id = m->identity.cert.node,
                                         .static_secret = m->identity.keys.static_secret,
                                         .static_public = m->identity.keys.static_key,
                                         .port = (uint16_t)m->data_port,
                                         .hides_addresses = !str_is_empty(m->file.data_addr) };
    struct errmsg why = { "" };
    struct endpoint_text listen;
    int rc = open_networks(m, &why);

    if (!endpoint_split(m->listen, &listen) || listen.port == NULL ||
        !endpoint_port(&listen, &identity.link_port))
        identity.link_port = 0;
    if (rc == 0)
        rc = overlay_join(m->overlay, &identity, &why);
    if (rc == 0)
        overlay_services_follow(m->services);
    else
        (void)snprintf(m->error, sizeof(m->error), "cannot start the overlay network: %.440s",
                       why.text);
    return rc;
}

static void fetch_image(void *ctx, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, agent_image_done done, void *owner)
{
    struct member *m = ctx;

    images_fetch(m->images, reference, auth, on_progress, done, owner);
}

static void report_answers(const struct member *m)
{
    if (m->cfg.on_answers != NULL)
        m->cfg.on_answers(m->cfg.ctx);
}

static const struct object *find_data(void *ctx, unsigned kind, const char *id)
{
    const struct member *m = ctx;

    return m->agent == NULL ? NULL : agent_driver_data(m->agent, kind, id);
}

void member_set_readings(struct member *m, const struct readings *readings)
{
    m->readings = readings;
}

const struct readings *member_readings(void *member)
{
    const struct member *m = member;

    return m->readings;
}

void member_set_history(struct member *m, const struct history *history)
{
    m->history = history;
}

const struct history *member_history(void *member)
{
    const struct member *m = member;

    return member_manager(m) == NULL ? NULL : m->history;
}

static int serve_history(const struct peer_call *call)
{
    const struct history *own = member_history(call->server->ctx), *asked = call->request;
    struct notice room[HISTORY_PAGE_LEN];
    struct history page;

    if (own == NULL)
        return ERR_UNAVAILABLE;
    page = history_page(own, asked->change, room);
    peer_reply(call->reply, 0, &page);
    return 0;
}

static bool has_leader(void *ctx)
{
    const struct member *m = ctx;

    return m->finder.state == FINDER_SERVED;
}

static void on_floating_changed(void *ctx)
{
    if (problems_describe(ctx))
        traffic_describe(ctx);
}

static void command_floating(struct member *m, const struct floating_address_list *all)
{
    const struct floating_config cfg = { m->cfg.loop,
                                         m->identity.cert.node,
                                         m->cfg.options->address_hook,
                                         m->cfg.options->address_hook_limit,
                                         m->cfg.options->public_address,
                                         m,
                                         has_leader,
                                         on_floating_changed };
    int rc = m->floating == NULL && all->count > 0 && m->overlay != NULL
                 ? floating_open(&cfg, &m->floating)
                 : 0;

    if (rc < 0)
        log_warn("member", "cannot hold floating addresses: %s", err_text(rc));
    if (m->floating != NULL)
        floating_command(m->floating, all);
}

static void on_cluster(void *ctx, const struct cluster_record *record)
{
    struct member *m = ctx;

    command_floating(m, &record->floating);
    volumes_commanded(m, &record->copy_commands);
    if (m->peer_server.copier != NULL)
        copier_command(m->peer_server.copier, &record->copy_commands);
    if (!str_is_empty(record->overlap) &&
        strcmp(record->overlap, str_or_empty(m->record.overlap)) != 0)
        log_warn("member", "%s", record->overlap);
    role_on_cluster(ctx, record);
    own_images_turn(m);
    observed_update(m);
    report_answers(ctx);
    join_on_contact(ctx);
}

static struct id find_leader(void *ctx)
{
    return member_leader(ctx);
}

static const struct task *find_task(void *ctx, const char *id)
{
    const struct member *m = ctx;

    return m->agent == NULL ? NULL : agent_driver_task(m->agent, id);
}

static void fetch_tokens(void *ctx, const struct id *task, agent_image_done done, void *owner)
{
    task_tokens_fetch(((struct member *)ctx)->tokens, task, done, owner);
}

static int open_tokens(struct member *m)
{
    const struct task_tokens_config cfg = { .links = m->links,
                                            .runtime = m->cfg.runtime,
                                            .self = m->identity.cert.node,
                                            .ctx = m,
                                            .leader = find_leader,
                                            .find_task = find_task };

    return task_tokens_open(&cfg, m->cfg.options->run_dir, &m->tokens);
}

static int open_agent(struct member *m)
{
    char state[DAEMON_PATH_MAX + 64];
    struct agent_driver_config cfg = {
        .loop = m->cfg.loop,
        .state_dir = member_dir(m, "agent", state),
        .node_id = m->identity.cert.node,
        .description = &m->description,
        .api_socket_dir = m->cfg.task_api_dir,
        .tokens_dir = task_tokens_dir(m->tokens),
        .runtime = m->cfg.runtime,
        .overlay = m->overlay,
        .services = m->services,
        .ctx = m,
        .send = traffic_send,
        .fetch_image = fetch_image,
        .fetch_tokens = fetch_tokens,
        .leader_heard_at = leases_leader_heard_at,
        .answered_at = leases_answered_at,
        .guard = leases_guard,
        .on_cluster = on_cluster,
        .on_peer = traffic_on_peer,
    };
    int rc = state_dir_make(state);

    member_assignment_key(m->data_key, cfg.file_key);
    if (rc == 0)
        rc = agent_driver_open(&cfg, &m->agent);
    sodium_memzero(cfg.file_key, sizeof(cfg.file_key));
    return rc;
}

static void on_manager_failed(void *ctx, UNUSED int err, const char *why)
{
    struct member *m = ctx;

    m->cfg.on_failed(m->cfg.ctx, why);
}

static void on_changed(void *ctx, const struct store_changes *changes)
{
    struct member *m = ctx;

    m->cfg.on_changed(m->cfg.ctx, changes);
    lock_follow(m);
    join_on_contact(m);
}

static void on_reset(void *ctx)
{
    lock_follow(ctx);
    join_on_contact(ctx); /* other readers query the store */
}

static void on_leader(void *ctx, const struct id *leader)
{
    struct member *m = ctx;

    if (leader != NULL && id_equal(leader, &m->identity.cert.node)) {
        init_on_leading(m);
        recover_on_leading(m);
        restore_on_leading(m);
    }
    traffic_on_leader(ctx, leader);
    join_on_contact(m);
}

int member_start_manager(struct member *m, bool bootstrap)
{
    struct manager_config cfg = {
        .loop = m->cfg.loop,
        .state_dir = m->cfg.options->state_dir,
        .cluster = m->identity.cert.cluster,
        .node_id = m->identity.cert.node,
        .raft_id = m->file.raft_id,
        .bootstrap = bootstrap,
        .force_new_cluster = m->file.recovers,
        .links = m->links,
        .ctx = m,
        .on_changed = on_changed,
        .on_reset = on_reset,
        .on_leader = on_leader,
        .send_dispatch = traffic_dispatch_to,
        .send_encoded = traffic_dispatch_encoded,
        .on_removed = role_on_removed,
        .on_failed = on_manager_failed,
    };
    struct errmsg why = { "" };
    int rc;

    memcpy(cfg.data_key, m->data_key, sizeof(cfg.data_key));
    rc = manager_open(&cfg, &m->manager, &why);
    sodium_memzero(cfg.data_key, sizeof(cfg.data_key));
    if (rc < 0)
        (void)snprintf(m->error, sizeof(m->error), "cannot start the manager: %.440s",
                       why.text[0] != '\0' ? why.text : err_text(rc));
    else
        priority_raise();
    return rc;
}

static void close_next(struct member *m);

static void reopen_manager(struct member *m)
{
    if (member_start_manager(m, /*bootstrap=*/false) == 0)
        return;
    member_finish(m, ERR_UNAVAILABLE, m->error);
    m->cfg.on_failed(m->cfg.ctx, m->error); /* the next start tries again */
}

static void on_manager_stopped(void *ctx)
{
    struct member *m = ctx;

    m->manager = NULL;
    m->closing_manager = false;
    if (m->file.recovers && m->file.raft_id != 0) {
        if (m->is_closing)
            close_next(m);
        else
            reopen_manager(m);
        return;
    }
    member_remove_dir(m, "raft");
    member_remove_dir(m, "store");
    lock_release(m); /* workers have no autolock: they are not sent new keys */
    if (m->is_closing)
        close_next(m);
    else if (m->record.raft_id != m->removed_raft_id)
        role_follow(m); /* it may have been promoted again meanwhile */
    else
        cert_check_renewal(m);
}

void member_stop_manager(struct member *m)
{
    m->closing_manager = true;
    priority_restore();
    manager_close(m->manager, on_manager_stopped, m);
}

static void add_known_managers(struct member *m)
{
    for (size_t i = 0; i < m->file.managers.count && i < m->file.manager_addrs.count; i++) {
        const char *address = m->file.manager_addrs.items[i];
        struct id node;
        int rc = id_parse(slice_of_str(m->file.managers.items[i]), &node);

        if (rc == 0)
            rc = join_set_peer(
                m, &node, (struct link_peer_hint){ .addresses = &address, .address_count = 1 });
        if (rc == 0)
            finder_add(&m->finder, &node);
    }
    if (m->file.raft_id != 0)
        finder_add(&m->finder, &m->identity.cert.node);
}

static void on_settle_timer(uv_timer_t *timer)
{
    join_is_late(timer->data);
}

int member_describe(const struct member *m, struct node_description *out)
{
    int rc = description_of_machine(
        &(struct machine_addresses){ .hostname = m->cfg.options->hostname,
                                     .advertise = m->file.advertise,
                                     .listen = m->listen,
                                     .gossip = m->cfg.options->gossip,
                                     .generic = m->cfg.options->generic_resources,
                                     .allowed_devices = m->cfg.options->allowed_devices,
                                     .allows_privileged = m->cfg.options->allows_privileged,
                                     .data = m->data_addr,
                                     .data_port = m->data_port },
        out);

    out->lost_raft_id = m->file.lost_raft_id;
    if (rc == 0)
        IGNORE(host_networks_read(&out->host_networks)); /* problems_tick() tries again */
    return rc < 0 ? rc : member_describe_claims(m, out);
}

/* Reports this node's images to the managers without waiting for the next tick. The node may be
 * drained right after a service is created, and the managers must know its images by then. */
static void report_images(void *ctx)
{
    own_images_turn(ctx);
}

static bool is_listed_manager(void *ctx, const struct id *node)
{
    const struct member_list *l = &((struct member *)ctx)->members;
    enum node_role role = ROLE_MANAGER;

    return member_list_has(l, node) && member_list_admit(l, node, &role) == 0 &&
           role == ROLE_MANAGER;
}

static const char *host_name_of(void *ctx, const struct id *node)
{
    struct member *m = ctx;

    return id_equal(node, &m->identity.cert.node) ? str_or(m->description.hostname, node->text)
                                                  : member_list_name(&m->members, node);
}

/* identity, file and data_key are set, addresses resolved. */
int member_activate(struct member *m)
{
    int rc = member_describe(m, &m->description);

    memcpy(m->description.issuer, m->identity.cert.issuer, CLUSTER_KEY_LEN);
    /* List the volume data on this disk that is unknown to the managers, such as a mirror from a
     * former cluster. Do not wait for the periodic listing: a deploy may follow `shoal init` at
     * once, and must know about this data. */
    if (rc == 0)
        rc = copier_list_pending(NULL, m->cfg.options->state_dir, &m->description.volumes.pending);
    if (rc == 0)
        rc = join_overlay(m);
    if (rc == 0)
        rc = traffic_open_links(m);
    if (rc == 0)
        rc = open_tokens(m);
    if (rc == 0)
        rc = open_agent(m);
    if (rc < 0)
        return rc;
    rc = images_open(&(struct images_config){ .loop = m->cfg.loop,
                                              .links = m->links,
                                              .runtime = m->cfg.runtime,
                                              .self = m->identity.cert.node,
                                              .host_name = host_name_of,
                                              .is_manager = is_listed_manager,
                                              .on_name_asked = report_images,
                                              .on_registry_answer = own_images_on_registry_answer,
                                              .ctx = m },
                     &m->images);
    if (rc < 0)
        return rc;
    m->peer_server = (struct peer_server){ .loop = m->cfg.loop,
                                           .state_dir = m->cfg.options->state_dir,
                                           .runtime = m->cfg.runtime,
                                           .images = m->images,
                                           .ctx = m,
                                           .report = member_report,
                                           .usage = member_usage,
                                           .readings = member_readings,
                                           .ports = member_report_ports,
                                           .service_images = member_list_service_images,
                                           .volume_needs = member_list_volume_needs,
                                           .serve_last_copies = member_serve_last_copies,
                                           .serve_leave = member_serve_leave,
                                           .read_grant = member_read_grant,
                                           .serve_history = serve_history,
                                           .serve_tokens = member_serve_tokens,
                                           .serve_copy = copier_serve,
                                           .read_points = copier_read_points,
                                           .task_api = m->cfg.task_api,
                                           .serve_task_api = m->cfg.serve_task_api,
                                           .upgrade_agent = &m->upgrade_agent };
    rc = copier_open(&(struct copier_config){ .loop = m->cfg.loop,
                                              .find_needs = member_find_volume_needs,
                                              .links = m->links,
                                              .runtime = m->cfg.runtime,
                                              .state_dir = m->cfg.options->state_dir,
                                              .run_dir = m->cfg.options->run_dir,
                                              .min_free = m->cfg.options->disk,
                                              .ctx = m,
                                              .images = m->images,
                                              .node_id = m->identity.cert.node,
                                              .description = &m->description,
                                              .find_data = find_data,
                                              .send = traffic_send },
                     &m->peer_server.copier);
    if (rc < 0)
        return rc;
    peer_serve(&m->peer_server, m->links);
    add_known_managers(m);
    (void)uv_timer_start(&m->settle_timer, on_settle_timer, SETTLE_MS, 0); /* an open handle */
    return 0;
}

void member_set_upgrade_agent(struct member *m, const struct peer_upgrade_agent *upgrade_agent)
{
    m->upgrade_agent = *upgrade_agent;
}

/* --- Closing */

static void on_part_closed(void *ctx)
{
    close_next(ctx);
}

/* True: one part is closing, and calls close_next() when it is closed. */
static bool close_one(struct member *m)
{
    if (m->enroll != NULL) {
        enroll_cancel(m->enroll); /* its callback calls member_enroll_is_over() */
        return true;
    }
    if (m->closing_manager)
        return true; /* on_manager_stopped() continues */
    if (m->manager != NULL) {
        struct manager *manager = m->manager;

        m->manager = NULL;
        priority_restore();
        manager_close(manager, on_part_closed, m);
        return true;
    }
    if (m->peer_server.copier != NULL) {
        struct copier *copier = m->peer_server.copier;

        m->peer_server.copier = NULL;
        copier_close(copier, on_part_closed, m);
        return true;
    }
    if (m->agent != NULL) {
        struct agent_driver *agent = m->agent;

        m->agent = NULL;
        m->serving = false;
        agent_driver_close(agent, on_part_closed, m);
        return true;
    }
    if (m->forgets && m->tokens != NULL)
        task_tokens_delete(m->tokens);
    task_tokens_free(m->tokens);
    m->tokens = NULL;
    floating_close(m->floating);
    m->floating = NULL;
    if (m->gossip != NULL) {
        struct gossip_driver *gossip = m->gossip;

        m->gossip = NULL;
        gossip_link_attach(m->gossip_link, NULL);
        gossip_driver_close(gossip, m->forgets ? GOSSIP_FAREWELL : GOSSIP_VANISH, on_part_closed,
                            m);
        return true;
    }
    if (m->forgets && m->services != NULL) {
        overlay_leave(m->overlay);
        overlay_services_follow(m->services);
    }
    return false;
}

struct overlay_services *member_take_traffic(struct member *m)
{
    struct overlay_services *services = m->services;
    struct overlay_status status;

    if (services == NULL || m->state == MEMBER_PENDING || m->state == MEMBER_LEAVING)
        return NULL;
    overlay_status(m->overlay, &status);
    if (status.local_sandboxes == 0 && (status.sandboxes == 0 || status.peers == 0))
        return NULL;
    overlay_stop_events(m->overlay);
    floating_leave(m->floating);
    m->floating = NULL;
    m->services = NULL;
    m->overlay = NULL;
    return services;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct member *m = handle->data;
    void (*on_closed)(void *ctx) = m->on_closed;
    void *ctx = m->closed_ctx;

    if (--m->open_timers > 0)
        return;
    identity_deinit(&m->identity);
    process_child_forget(&m->guard);
    member_list_deinit(&m->members);
    fields_deinit(&member_file_type, &m->file);
    fields_deinit(&node_description_type, &m->claimed);
    fields_deinit(&cluster_record_type, &m->record);
    sodium_memzero(m->data_key, sizeof(m->data_key));
    sodium_memzero(m->unlock_key, sizeof(m->unlock_key));
    free(m);
    on_closed(ctx);
}

/* The program stops. Calls itself again when a part is closed. */
static void close_rest(void *ctx)
{
    struct member *m = ctx;
    struct overlay_services *services = m->services;
    struct overlay *overlay = m->overlay;

    if (services != NULL) {
        m->services = NULL;
        overlay_services_close(services, close_rest, m);
    } else if (overlay != NULL) {
        m->overlay = NULL;
        overlay_close(overlay, close_rest, m);
    } else {
        m->open_timers = 6;
        uv_close((uv_handle_t *)&m->takeover.timer, on_timer_closed);
        uv_close((uv_handle_t *)&m->recovery.timer, on_timer_closed);
        uv_close((uv_handle_t *)&m->departure.timer, on_timer_closed);
        uv_close((uv_handle_t *)&m->timer, on_timer_closed);
        uv_close((uv_handle_t *)&m->renew_timer, on_timer_closed);
        uv_close((uv_handle_t *)&m->settle_timer, on_timer_closed);
    }
}

/* The node has left the cluster, or init or join has failed. */
static void reset_membership(struct member *m)
{
    int err = m->abandoned;
    struct errmsg warning;

    m->is_closing = m->forgets = false;
    m->abandoned = 0;
    m->state = MEMBER_NONE;
    finder_init(&m->finder);
    member_list_deinit(&m->members);
    member_list_init(&m->members);
    m->contact_count = 0;
    report_answers(m);
    copier_describe_left(m->cfg.options->state_dir, &warning);
    member_finish(m, err, err < 0 ? m->error : leave_warning(m, warning.text).text);
}

static void after_close(struct member *m)
{
    if (saver_is_busy(m)) {
        saver_then(m, after_close);
        return;
    }
    init_forget(m);
    detour_end(m, NULL);
    gossip_link_free(m->gossip_link);
    m->gossip_link = NULL;
    links_free(m->links);
    m->links = NULL;
    images_close(m->images);
    m->images = NULL;
    fields_deinit(&node_description_type, &m->description);
    if (m->forgets)
        member_wipe(m);
    if (m->on_closed == NULL) {
        reset_membership(m);
        return;
    }
    close_rest(m);
}

static void on_links_closed(void *ctx)
{
    after_close(ctx);
}

static void close_next(struct member *m)
{
    if (close_one(m))
        return;
    if (m->links != NULL)
        links_close(m->links, on_links_closed, m);
    else
        after_close(m);
}

void member_close_parts(struct member *m)
{
    if (m->is_closing)
        return;
    m->is_closing = true;
    (void)uv_timer_stop(&m->timer); /* cannot fail for an open handle */
    (void)uv_timer_stop(&m->renew_timer);
    (void)uv_timer_stop(&m->settle_timer);
    volumes_close(m);
    own_images_close(m);
    problems_close(m);
    observed_close(m);
    hand_over_close(m);
    recover_close(m);
    departure_end(m, ERR_CLOSED);
    close_next(m);
}

bool member_enroll_is_over(struct member *m)
{
    bool was_closing = m->is_closing;

    m->enroll = NULL;
    if (was_closing)
        close_next(m);
    return was_closing;
}

void member_abandon(struct member *m, int err)
{
    if (m->error[0] == '\0')
        (void)snprintf(m->error, sizeof(m->error), "%s", err_text(err));
    m->abandoned = err;
    m->forgets = true;
    member_close_parts(m);
}

void member_close(struct member *m, void (*on_closed)(void *ctx), void *ctx)
{
    m->on_closed = on_closed;
    m->closed_ctx = ctx;
    m->on_announced = NULL;
    takeover_close(m);
    member_finish(m, ERR_CLOSED, "the daemon is stopping"); /* a join, for example */
    if (m->state == MEMBER_PENDING)
        m->forgets = true; /* an incomplete init or join is undone */
    leave_on_close(m);
    member_close_parts(m);
}
