/* node/manager/role/manager.c - Opens and closes the parts of a manager, and answers questions about its
 * state. The work in between is in machine.c, route.c, request.c and leader.c. */
#include "node/manager/role/manager.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "node/manager/role/manager_impl.h"

#define UNREACHABLE_GRACE_NS (1 * NS_PER_S)
#define STOPPED_GRACE_NS     (30 * NS_PER_S)
#define UNKNOWN_GRACE_NS     (10 * NS_PER_S)

struct control_time manager_now(void)
{
    return (struct control_time){ .mono = uv_hrtime(), .wall = clock_wall() };
}

/* --- Events of Raft */

static void on_conf(void *ctx, const struct raft_conf *conf)
{
    struct manager *m = ctx;

    if (raft_conf_is_removed(conf, m->cfg.raft_id))
        m->cfg.on_removed(m->cfg.ctx);
    manager_wake(m);
}

/* Raft itself removes its members, and refuses those that it removed. A manager that started from an
 * outdated assignment is neither. It must not answer from now on: the leader may just be adding it, and a
 * new voter that is gone would cost a small cluster its majority. */
void manager_assigned(struct manager *m, const struct cluster_record *record)
{
    m->is_demoted = record->raft_id != m->cfg.raft_id;
    if (m->closing || m->raft == NULL || !m->is_demoted ||
        raft_conf_find(raft_driver_conf(m->raft), m->cfg.raft_id) != NULL)
        return;
    m->is_dismissed = true;
    m->cfg.on_removed(m->cfg.ctx);
}

void manager_served_by(struct manager *m, const struct id *leader)
{
    m->served_by = *leader;
}

static void on_refused(void *ctx, enum raft_refusal why)
{
    struct manager *m = ctx;

    if (why == RAFT_REFUSED_REMOVED)
        m->cfg.on_removed(m->cfg.ctx);
}

static void on_raft_failed(void *ctx, int err, const char *why)
{
    struct manager *m = ctx;

    m->cfg.on_failed(m->cfg.ctx, err, why);
}

/* --- Reading */

const struct store *manager_store(const struct manager *m)
{
    return m->store;
}

bool manager_is_leader(const struct manager *m)
{
    return m->leading;
}

const struct id *manager_leader(const struct manager *m)
{
    return id_is_none(&m->leader) ? NULL : &m->leader;
}

size_t manager_voter_count(const struct manager *m)
{
    const struct raft_conf *conf = raft_driver_conf(m->raft);
    size_t count = 0;

    for (uint32_t i = 0; !conf->joint && i < conf->member_count; i++)
        count += (conf->members[i].flags & RAFT_VOTER) != 0;
    return count;
}

enum reachability manager_reachability(const struct manager *m, const struct id *node)
{
    const struct node *n = store_node(m->store, node);

    if (id_equal(node, &m->cfg.node_id))
        return REACHABILITY_REACHABLE;
    if (n == NULL || n->manager == NULL)
        return REACHABILITY_UNKNOWN;
    if (m->leading)
        return raft_driver_is_active(m->raft, n->manager->raft_id) ? REACHABILITY_REACHABLE
                                                                   : REACHABILITY_UNREACHABLE;
    return link_is_up(m->cfg.links, node) ? REACHABILITY_REACHABLE : REACHABILITY_UNREACHABLE;
}

/* --- Life */

static void free_manager(struct manager *m)
{
    struct map_iter it = { 0 };

    while (map_next(&m->routes, &it))
        free(it.value);
    map_deinit(&m->routes);
    forward_close(m->forward);
    store_batch_free(m->gathering);
    store_disk_close(m->disk);
    store_free(m->store);
    control_free(m->control);
    dispatcher_free(m->dispatcher);
    sodium_memzero(m->cfg.data_key, sizeof(m->cfg.data_key));
    free(m);
}

static struct path store_path(const char *state_dir)
{
    return path_of("%s/store", state_dir);
}

/* A damaged store leaves the manager with an empty one in memory, and without `disk`. */
static int open_store(struct manager *m, struct errmsg *why)
{
    int rc = store_disk_open(store_path(m->cfg.state_dir).text, m->cfg.data_key, &m->disk, why);

    if (rc == 0)
        rc = store_disk_load(m->disk, m->store, why);
    if (rc != ERR_CORRUPT)
        return rc;
    log_error("manager", "the store is damaged: %s", str_or(why->text, err_text(rc)));
    store_disk_close(m->disk);
    store_free(m->store);
    m->disk = NULL;
    m->store = NULL;
    return store_new(&m->store);
}

/* Raft has started from the empty store, so the log has all that the damaged one held. */
static void replace_store(struct manager *m)
{
    const struct path path = store_path(m->cfg.state_dir);
    struct errmsg why;
    int rc = state_dir_set_aside(path.text);

    if (rc == 0)
        rc = store_disk_open(path.text, m->cfg.data_key, &m->disk, &why);
    if (rc < 0) {
        errmsg_system(&why, rc, "cannot replace %s", path.text);
        m->cfg.on_failed(m->cfg.ctx, rc, why.text);
        return;
    }
    log_warn("manager", "the store is kept as %s.damaged, and made again from the log", path.text);
    machine_start_commit(m);
}

static uint64_t routed_by(void *manager, const struct id *node)
{
    const struct manager *m = manager;

    return dispatcher_routed_by(m->dispatcher, node);
}

static bool is_linked(void *manager, const struct id *node)
{
    const struct manager *m = manager;

    return dispatcher_is_connected(m->dispatcher, node);
}

static size_t queued_for(void *links, const struct id *node)
{
    return link_queued(links, node, LINK_DISPATCH);
}

static int open_parts(struct manager *m, struct errmsg *why)
{
    struct control_config control = { .node_id = m->cfg.node_id,
                                      .unreachable_grace_ns = UNREACHABLE_GRACE_NS,
                                      .stopped_grace_ns = STOPPED_GRACE_NS,
                                      .unknown_grace_ns = UNKNOWN_GRACE_NS };
    struct hash_seed seed;
    uint64_t ids;
    int rc;

    randombytes_buf(&seed, sizeof(seed));
    map_init(&m->routes, &seed, 4096);
    randombytes_buf(&ids, sizeof(ids));
    prng_init(&m->ids, ids);
    randombytes_buf(&control.seed, sizeof(control.seed));
    randombytes_buf(control.key_seed, sizeof(control.key_seed));
    rc = store_new(&m->store);
    if (rc == 0)
        rc = store_batch_new(&m->gathering);
    if (rc == 0)
        rc = control_new(&control, &m->control);
    sodium_memzero(control.key_seed, sizeof(control.key_seed));
    if (rc == 0)
        rc = dispatcher_new(&m->dispatcher);
    if (rc < 0)
        return errmsg_set(why, rc, "%s", err_text(rc));
    control_set_routed_by(m->control, routed_by, m);
    control_set_linked(m->control, is_linked);
    dispatcher_set_queues(m->dispatcher, queued_for, m->cfg.links);
    return open_store(m, why);
}

int manager_write_store(const char *state_dir, const uint8_t data_key[MANAGER_KEY_LEN],
                        const struct store *s)
{
    struct store_disk *disk = NULL;
    struct store_batch *all = NULL;
    struct errmsg why;
    int rc;

    rc = store_disk_open(store_path(state_dir).text, data_key, &disk, &why);
    if (rc == 0)
        rc = store_batch_new(&all);
    if (rc == 0)
        rc = store_batch_replace(all, s);
    if (rc == 0)
        rc = store_disk_commit(disk, all);
    store_batch_free(all);
    store_disk_close(disk);
    return rc;
}

int manager_read_store(const char *dir, const uint8_t data_key[MANAGER_KEY_LEN], struct store **out)
{
    struct store_disk *disk = NULL;
    struct errmsg why;
    int rc = store_new(out);

    if (rc == 0)
        rc = store_disk_open(dir, data_key, &disk, &why);
    if (rc == 0)
        rc = store_disk_load(disk, *out, &why);
    store_disk_close(disk);
    return rc;
}

int manager_copy_store(const char *state_dir, const uint8_t data_key[MANAGER_KEY_LEN],
                       const char *to_dir, const uint8_t to_key[MANAGER_KEY_LEN])
{
    struct store *s = NULL;
    int rc = manager_read_store(store_path(state_dir).text, data_key, &s);

    if (rc == 0)
        rc = manager_write_store(to_dir, to_key, s);
    store_free(s);
    return rc;
}

static int open_raft(struct manager *m, struct errmsg *why)
{
    struct raft_driver_config cfg = {
        .loop = m->cfg.loop,
        .cluster = m->cfg.cluster,
        .id = m->cfg.raft_id,
        .force_new_cluster = m->cfg.force_new_cluster,
        .applied = store_applied(m->store),
        .needs_log = m->disk == NULL,
        .machine = machine_of(m),
        .ctx = m,
        .send = route_send,
        .round_trip = route_round_trip,
        .on_role = leader_on_role,
        .on_conf = on_conf,
        .on_refused = on_refused,
        .on_failed = on_raft_failed,
    };
    struct raft_conf conf;
    char path[4096];
    int rc;

    (void)snprintf(path, sizeof(path), "%s/raft", m->cfg.state_dir);
    cfg.dir = path;
    memcpy(cfg.key, m->cfg.data_key, sizeof(cfg.key));
    if (m->cfg.bootstrap) {
        rc = raft_conf_init(&conf, m->cfg.raft_id, id_slice(&m->cfg.node_id));
        if (rc < 0)
            return rc;
        /* After a restore, refuse previous managers: each of their epochs took a log entry. */
        conf.epoch += cfg.applied;
        cfg.bootstrap = &conf;
    }
    rc = raft_driver_open(&cfg, &m->raft, why);
    sodium_memzero(cfg.key, sizeof(cfg.key));
    if (rc == ERR_CORRUPT && m->disk == NULL)
        errmsg_set(
            why, rc,
            "%s/store is damaged, and the log cannot replace it; if no other manager has the "
            "cluster's state, move the state directory away and use `shoal restore`",
            m->cfg.state_dir);
    return rc;
}

int manager_open(const struct manager_config *cfg, struct manager **out, struct errmsg *why)
{
    struct manager *m = calloc(1, sizeof(*m));
    int rc;

    if (m == NULL)
        return -ENOMEM;
    m->cfg = *cfg;
    CHECK(uv_prepare_init(cfg->loop, &m->pump) == 0); /* cannot fail */
    CHECK(uv_timer_init(cfg->loop, &m->timer) == 0);
    CHECK(uv_timer_init(cfg->loop, &m->retry) == 0);
    m->pump.data = m;
    m->timer.data = m;
    m->retry.data = m;
    list_init(&m->leaderless);
    m->open_handles = 3;
    rc = open_parts(m, why);
    if (rc == 0)
        rc = forward_open(cfg->links, request_on_forwarded, m, &m->forward);
    if (rc == 0)
        rc = open_raft(m, why);
    if (rc < 0) {
        m->raft_stopped = true;
        manager_close(m, NULL, NULL);
        return rc;
    }
    CHECK(uv_prepare_start(&m->pump, leader_on_pump) == 0);
    links_handle(cfg->links, LINK_RAFT,
                 &(struct link_handler){ .ctx = m, .on_message = route_on_message });
    *out = m;
    if (m->disk == NULL)
        replace_store(m);
    return 0;
}

void manager_finish_close(struct manager *m)
{
    void (*on_closed)(void *ctx) = m->on_closed;
    void *ctx = m->closed_ctx;

    if (m->open_handles > 0 || m->writing || !m->raft_stopped)
        return;
    free_manager(m);
    if (on_closed != NULL)
        on_closed(ctx);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct manager *m = handle->data;

    m->open_handles--;
    manager_finish_close(m);
}

static void on_raft_stopped(void *ctx)
{
    struct manager *m = ctx;

    links_handle(m->cfg.links, LINK_RAFT, &(struct link_handler){ 0 });
    forward_close(m->forward); /* every request is answered: Raft has stopped */
    m->forward = NULL;
    m->raft_stopped = true;
    m->raft = NULL;
    manager_finish_close(m);
}

void manager_close(struct manager *m, void (*on_closed)(void *ctx), void *ctx)
{
    m->closing = true;
    m->on_closed = on_closed;
    m->closed_ctx = ctx;
    uv_close((uv_handle_t *)&m->pump, on_handle_closed);
    uv_close((uv_handle_t *)&m->timer, on_handle_closed);
    uv_close((uv_handle_t *)&m->retry, on_handle_closed);
    request_give_up(m);
    if (m->raft != NULL)
        raft_driver_stop(m->raft, on_raft_stopped, m);
}
