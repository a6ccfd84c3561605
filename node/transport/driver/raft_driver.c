/* node/transport/driver/raft_driver.c - Opens the driver that runs one Raft member, queues its inputs and
 * stops it. raft_pump.c handles the inputs; raft_request.c queues proposals, reads and changes. The
 * driver has these states:
 *
 *     RUNNING       --raft_driver_stop()-->                                        HANDING_OVER
 *     HANDING_OVER  --another node leads and every request is answered, or 1 s-->  FLUSHING
 *     FLUSHING      --nothing staged, no queue busy-->                             CLOSING
 *     CLOSING       --last handle closed-->                                        freed
 *
 * After a failure HANDING_OVER ends at once. */
#include "node/transport/driver/raft_driver.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/time/round_trip.h"
#include "node/transport/driver/raft_priv.h"

#define HOUSEKEEPING_MS  UINT64_C(1000)
#define HAND_OVER_NS     NS_PER_S
#define SLOW_FLUSH_NS    NS_PER_S
#define SLOW_FLUSH_TRIPS 16

/* --- Inputs. */

static void on_idle(uv_idle_t *idle)
{
    (void)idle; /* its being active is what matters */
}

void raft_driver_wake(struct raft_driver *d)
{
    if (d->state != DRIVER_CLOSING && !uv_is_active((uv_handle_t *)&d->idle))
        CHECK(uv_idle_start(&d->idle, on_idle) == 0); /* fails without a callback only */
}

int raft_driver_receive(struct raft_driver *d, raft_node_id from, struct slice bytes)
{
    struct raft_message m;
    struct inbound *in;
    int rc = raft_message_decode(bytes, d->scratch, &m);

    if (rc < 0 || m.from != from)
        return ERR_MALFORMED;
    if (d->failed != 0 || d->state >= DRIVER_FLUSHING ||
        d->inbound_bytes + bytes.len > INBOUND_BYTES_MAX)
        return 0; /* losing one is allowed */
    in = malloc(sizeof(*in) + bytes.len);
    if (in == NULL)
        return 0;
    in->from = from;
    in->len = bytes.len;
    memcpy(in->bytes, bytes.ptr, bytes.len);
    d->inbound_bytes += bytes.len;
    list_push_back(&d->inbound, &in->link);
    raft_driver_wake(d);
    return 0;
}

void raft_driver_transfer(struct raft_driver *d, raft_node_id to)
{
    d->wants_transfer = true;
    d->transfer_to = to;
    raft_driver_wake(d);
}

void raft_driver_retire(struct raft_driver *d)
{
    if (!d->was_leader)
        IGNORE(raft_pump_step(
            d, &(struct raft_event){ .type = RAFT_STOP })); /* repeated at the stop */
    raft_driver_wake(d);
}

void raft_driver_durable(struct raft_driver *d, raft_index index)
{
    d->machine_durable = MAX(d->machine_durable, index);
    raft_driver_wake(d);
}

void raft_driver_set_snapshot_cost(struct raft_driver *d, uint64_t entries)
{
    d->snapshot_cost = entries;
}

void raft_driver_status(const struct raft_driver *d, struct raft_status *out)
{
    raft_status(d->raft, out);
}

const struct raft_conf *raft_driver_conf(const struct raft_driver *d)
{
    return raft_conf_current(d->raft);
}

bool raft_driver_is_active(const struct raft_driver *d, raft_node_id member)
{
    struct raft_peer_status status;

    return raft_peer_status(d->raft, member, &status) == 0 && status.active;
}

bool raft_driver_is_following(const struct raft_driver *d, raft_node_id member)
{
    struct raft_peer_status status;

    return raft_peer_status(d->raft, member, &status) == 0 && status.active && status.match > 0;
}

/* --- Stopping. */

static void free_list(struct list *head)
{
    struct list *link;

    while ((link = list_pop_front(head)) != NULL)
        free(CONTAINER_OF(link, struct inbound, link)); /* the link is the first member of each */
}

static void free_driver(struct raft_driver *d)
{
    wal_free(d->wal);
    raft_free(d->raft);
    free_list(&d->inbound);
    free_list(&d->no_room);
    free_list(&d->outbound);
    free_list(&d->notices);
    free_list(&d->open);
    free_list(&d->orphans);
    free_list(&d->requests);
    free_list(&d->finished);
    raft_snapshot_deinit(d);
    free(d->slots);
    free(d->applying);
    free(d->scratch);
    free(d->proposals);
    free(d->conf_reported);
    sodium_memzero(&d->wal_cfg, sizeof(d->wal_cfg));
    free(d);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct raft_driver *d = handle->data;
    void (*on_stopped)(void *ctx) = d->on_stopped;
    void *ctx = d->stopped_ctx;

    if (--d->open_handles > 0)
        return;
    raft_pump_report_outcomes(d); /* refusals since the last pump */
    free_driver(d);
    if (on_stopped != NULL)
        on_stopped(ctx);
}

static void on_disk_closed(void *ctx)
{
    struct raft_driver *d = ctx;
    uv_handle_t *handles[] = { (uv_handle_t *)&d->prepare, (uv_handle_t *)&d->idle,
                               (uv_handle_t *)&d->timer, (uv_handle_t *)&d->housekeeping };

    for (size_t i = 0; i < ARRAY_LEN(handles); i++)
        uv_close(handles[i], on_handle_closed);
}

static bool is_disk_idle(const struct raft_driver *d)
{
    for (unsigned queue = 0; queue < RAFT_DISK_QUEUES; queue++)
        if (raft_disk_is_busy(d->disk, queue))
            return false;
    return true;
}

/* Another node leads, or none can; and every request has its outcome. */
static bool has_handed_over(const struct raft_driver *d)
{
    return d->is_handed_over && list_is_empty(&d->open) && list_is_empty(&d->orphans);
}

/* Runs after every pump while stopping. */
static void advance_stop(struct raft_driver *d)
{
    if (d->state == DRIVER_HANDING_OVER &&
        (d->failed != 0 || has_handed_over(d) || uv_hrtime() >= d->stop_deadline)) {
        d->state = DRIVER_FLUSHING;
        raft_pump_end_requests(d);
        wal_witness(d->wal);
        raft_driver_wake(d);
        return;
    }
    if (d->state != DRIVER_FLUSHING || !is_disk_idle(d) || !list_is_empty(&d->finished))
        return;
    d->state = DRIVER_CLOSING;
    (void)uv_prepare_stop(&d->prepare);
    (void)uv_idle_stop(&d->idle);
    (void)uv_timer_stop(&d->timer);
    (void)uv_timer_stop(&d->housekeeping);
    raft_disk_close(d->disk, on_disk_closed, d);
}

void raft_driver_stop(struct raft_driver *d, void (*on_stopped)(void *ctx), void *ctx)
{
    struct raft_event event = { .type = RAFT_STOP };

    CHECK(d->state == DRIVER_RUNNING);
    d->on_stopped = on_stopped;
    d->stopped_ctx = ctx;
    d->state = DRIVER_HANDING_OVER;
    d->stop_deadline =
        mono_after(uv_hrtime(), round_trip_wait(HAND_OVER_NS, HAND_OVER_TRIPS, d->round_trip));
    if (raft_pump_step(d, &event) < 0)
        d->stop_deadline = 0; /* nothing to hand over */
    raft_driver_wake(d);
}

/* --- The loop. */

static void on_prepare(uv_prepare_t *prepare)
{
    struct raft_driver *d = prepare->data;

    raft_pump_run(d);
    advance_stop(d);
}

static void on_timer(uv_timer_t *timer)
{
    (void)timer; /* the pump looks at the clock */
}

/* Returns whether the running flush has taken too long. The limit grows with the round trip: if
 * peers answer slowly too, the flushing thread may only lack processor time, and another leader
 * would be no faster. Time in which the loop could not have seen the end of the flush does not
 * count. */
bool raft_driver_flush_is_slow(const struct raft_driver *d)
{
    return d->fed_until >=
           d->flush_began + round_trip_wait(SLOW_FLUSH_NS, SLOW_FLUSH_TRIPS, d->round_trip);
}

/* A leader whose disk hangs still sends heartbeats and commits with its followers' disks, but
 * cannot apply anything: another node should lead. */
static void leave_slow_disk(struct raft_driver *d)
{
    mono_ns now = uv_hrtime();

    if (!d->was_leader || !raft_disk_is_busy(d->disk, QUEUE_LOG) || !raft_driver_flush_is_slow(d) ||
        d->state != DRIVER_RUNNING)
        return;
    log_warn("raft", "a flush of the log has taken %llu ms so far: handing leadership over",
             (unsigned long long)((now - d->flush_began) / NS_PER_MS));
    raft_driver_transfer(d, 0);
}

static void on_housekeeping(uv_timer_t *timer)
{
    struct raft_driver *d = timer->data;

    wal_witness(d->wal);
    wal_retry_space(d->wal);
    leave_slow_disk(d);
    d->wants_distances = d->cfg.round_trip != NULL;
}

static void on_disk_done(void *ctx, unsigned queue, int status)
{
    struct raft_driver *d = ctx;

    if (queue == QUEUE_SNAPSHOT) {
        raft_snapshot_written(d, status);
        return;
    }
    raft_flush_done(d, (enum wal_queue)queue, status);
    raft_driver_wake(d);
}

/* --- Opening. */

void raft_driver_wal_config(const struct raft_driver_config *cfg, const uint8_t *key,
                            struct wal_config *w)
{
    struct slice cluster = id_slice(&cfg->cluster);

    wal_config_defaults(w);
    (void)crypto_generichash(w->cluster, sizeof(w->cluster), cluster.ptr, cluster.len, NULL, 0);
    memcpy(w->key, key, sizeof(w->key));
    w->node = cfg->id;
    randombytes_buf(w->nonce_prefix, sizeof(w->nonce_prefix));
}

/* Runs the log's jobs until it accepts writes. An old log may start on a full disk, to be
 * compacted; a new cluster cannot. A member that waits to be added writes nothing before the
 * leader's first message, so a thread can make its first segment. */
static int settle_log(struct raft_driver *d, const struct wal_recovery *found)
{
    bool needs_room = !found->is_new || d->cfg.bootstrap != NULL || d->cfg.force_new_cluster;
    struct disk_job job;

    while (!wal_is_settled(d->wal) || (needs_room && wal_room(d->wal) == 0)) {
        enum wal_queue queue = wal_is_settled(d->wal) ? WAL_QUEUE_SPARE : WAL_QUEUE_LOG;

        if (!wal_take_job(d->wal, queue, &job))
            return found->is_new ? -ENOSPC : 0;
        wal_job_done(d->wal, queue, raft_disk_run(d->disk, &job));
        if (wal_error(d->wal) != 0)
            return wal_error(d->wal);
    }
    return 0;
}

/* The machine's own copy may be older than the log's base: a snapshot was installed since. */
static int restore_installed(struct raft_driver *d, const struct wal_recovery *found,
                             struct wal_snapshot_found *installed, struct errmsg *why)
{
    struct disk_reader reader = raft_disk_reader(d->disk);
    int rc = wal_snapshot_read(&d->wal_cfg, &reader, installed);
    raft_index index = rc == 0 ? installed->snapshot.base.last.index : 0;

    if (rc < 0 && rc != ERR_NOT_FOUND)
        log_warn("raft", "cannot read the installed snapshot: %s", err_text(rc));
    if (rc == 0 && index > d->cfg.applied) {
        rc = d->cfg.machine.restore(d->cfg.machine.ctx, index, installed->bytes);
        if (rc < 0)
            return errmsg_system(why, rc, "cannot restore the installed snapshot");
        d->cfg.applied = index;
    }
    if (d->cfg.applied < found->base.last.index)
        return errmsg_set(
            why, ERR_CORRUPT,
            "entries %llu to %llu are missing from the log; remove this node from the "
            "cluster and join it again",
            (unsigned long long)d->cfg.applied + 1, (unsigned long long)found->base.last.index);
    return 0;
}

static raft_term term_at(const struct wal_recovery *found, const struct raft_start *start,
                         raft_index index)
{
    if (index == start->installed.last.index)
        return start->installed.last.term;
    if (index > found->base.last.index && index - found->base.last.index <= found->entry_count)
        return found->entries[index - found->base.last.index - 1].id.term;
    return found->base.last.term;
}

/* A new cluster whose machine has a state already starts as if that was an installed snapshot. */
static void bootstrap_after_applied(struct raft_start *start, uint8_t conf[RAFT_CONF_LEN_MAX])
{
    start->installed.last = (struct raft_entry_id){ .term = 1, .index = start->applied };
    start->installed.conf = slice_of(conf, raft_conf_encode(start->bootstrap, conf));
    start->bootstrap = NULL;
}

static int start_core(struct raft_driver *d, struct wal_recovery *found, struct errmsg *why)
{
    static const struct hash_seed no_seed;
    struct raft_config cfg = {
        .id = d->cfg.id,
        .cluster = hash_bytes(&no_seed, id_slice(&d->cfg.cluster)) | 1, /* not 0 */
        .election_timeout_ns = d->cfg.election_timeout_ns,
        .heartbeat_ns = d->cfg.heartbeat_ns,
        .compact_count = d->cfg.snapshot_entries,
        .keep_count = d->cfg.snapshot_entries,
    };
    struct raft_event event = { .type = RAFT_START };
    struct wal_snapshot_found installed = { 0 };
    uint8_t conf[RAFT_CONF_LEN_MAX];
    int rc = restore_installed(d, found, &installed, why);

    if (rc < 0)
        goto out;
    randombytes_buf(&cfg.seed, sizeof(cfg.seed));
    rc = raft_new(&cfg, &d->raft);
    if (rc < 0)
        goto out;
    event.start = (struct raft_start){
        .hard_state = found->hard_state,
        .base = found->base,
        .entries = found->entries,
        .entry_count = found->entry_count,
        .applied = d->cfg.applied,
        .installed = installed.snapshot.base,
        .acknowledged = found->acknowledged,
        .recall = !found->is_new,
        .bootstrap = found->is_new ? d->cfg.bootstrap : NULL,
        .force_new_cluster = d->cfg.force_new_cluster,
    };
    if (event.start.bootstrap != NULL && d->cfg.applied > 0)
        bootstrap_after_applied(&event.start, conf);
    d->applied = d->machine_durable = d->durable_reported = d->cfg.applied;
    d->applied_term = term_at(found, &event.start, d->applied);
    rc = raft_pump_step(d, &event);
    d->conf_changed = true; /* report it in any case */
    d->role_changed = true;
out:
    if (rc < 0 && why->text[0] == '\0')
        errmsg_system(why, rc, "the raft log does not match the state on disk");
    free(installed.memory);
    return rc;
}

static int open_log(struct raft_driver *d, struct errmsg *why)
{
    struct disk_reader reader = raft_disk_reader(d->disk);
    struct wal_recovery found = { 0 };
    int rc = wal_open(&d->wal_cfg, &reader, &d->wal, &found);

    if (rc < 0)
        return errmsg_system(why, rc, "cannot read the raft log");
    if (found.torn_bytes > 0)
        log_info("raft", "dropped %llu bytes of an interrupted write at the end of the log",
                 (unsigned long long)found.torn_bytes);
    if (found.damaged_places > 0)
        log_error("raft", "the log is damaged in %u places; the first damage: %s%s",
                  found.damaged_places, found.detail,
                  found.acknowledged.term == 0 ? "" : "; the leader will send the lost entries");
    if (found.is_new && ((d->cfg.applied > 0 && d->cfg.bootstrap == NULL) || d->cfg.needs_log)) {
        rc = errmsg_set(why, ERR_CORRUPT,
                        "the raft log is missing, but this manager was a member of the cluster; "
                        "restore it from a backup, or remove this node and join it again");
    }
    if (rc == 0) {
        rc = settle_log(d, &found);
        if (rc < 0)
            errmsg_system(why, rc, "cannot write the raft log");
    }
    if (rc == 0)
        rc = start_core(d, &found, why);
    wal_recovery_deinit(&found);
    return rc;
}

static int open_handles(struct raft_driver *d)
{
    uv_loop_t *loop = d->cfg.loop;

    CHECK(uv_prepare_init(loop, &d->prepare) == 0); /* these never fail */
    CHECK(uv_idle_init(loop, &d->idle) == 0);
    CHECK(uv_timer_init(loop, &d->timer) == 0);
    CHECK(uv_timer_init(loop, &d->housekeeping) == 0);
    d->prepare.data = d->idle.data = d->timer.data = d->housekeeping.data = d;
    d->on_timer = on_timer;
    d->open_handles = 4;
    CHECK(uv_prepare_start(&d->prepare, on_prepare) == 0);
    return uv_timer_start(&d->housekeeping, on_housekeeping, HOUSEKEEPING_MS, HOUSEKEEPING_MS);
}

static int allocate(struct raft_driver *d)
{
    d->scratch = calloc(RAFT_MESSAGE_ENTRIES_MAX, sizeof(d->scratch[0]));
    d->proposals = calloc(RAFT_PROPOSALS_MAX, sizeof(d->proposals[0]));
    d->conf_reported = calloc(1, sizeof(*d->conf_reported));
    list_init(&d->inbound);
    list_init(&d->no_room);
    list_init(&d->outbound);
    list_init(&d->notices);
    list_init(&d->requests);
    list_init(&d->open);
    list_init(&d->orphans);
    list_init(&d->finished);
    buf_init(&d->staged, SNAPSHOT_BYTES_MAX);
    return d->scratch == NULL || d->proposals == NULL || d->conf_reported == NULL ? -ENOMEM : 0;
}

int raft_driver_open(const struct raft_driver_config *cfg, struct raft_driver **out,
                     struct errmsg *why)
{
    struct raft_disk_events events = { .on_done = on_disk_done };
    struct raft_driver *d = calloc(1, sizeof(*d));
    int rc;

    why->text[0] = '\0';
    if (d == NULL)
        return -ENOMEM;
    d->cfg = *cfg;
    sodium_memzero(d->cfg.key, sizeof(d->cfg.key));
    d->deadline = d->next_expiry = MONO_NEVER;
    d->fed_until = d->poll_began = uv_hrtime();
    events.ctx = d;
    rc = allocate(d);
    if (rc == 0) {
        raft_driver_wal_config(cfg, cfg->key, &d->wal_cfg);
        rc = raft_disk_open(cfg->loop, cfg->dir, &events, &d->disk);
        if (rc < 0)
            errmsg_system(why, rc, "%s", cfg->dir);
    }
    if (rc == 0)
        rc = open_log(d, why);
    if (rc == 0)
        rc = open_handles(d);
    if (rc < 0) {
        if (d->disk != NULL)
            raft_disk_close(d->disk, NULL, NULL);
        free_driver(d);
        return rc;
    }
    raft_driver_wake(d);
    *out = d;
    return 0;
}
