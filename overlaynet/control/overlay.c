/* Opening and closing: state directory, sockets, data-path threads, worker, timers. */
#include "overlaynet/overlay.h"

#include <errno.h>
#include <netinet/in.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "overlaynet/address/egress_subnet.h"
#include "overlaynet/address/ipam.h"
#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/control/succession.h"

void overlay_stop_events(struct overlay *o)
{
    o->cfg.on_event = NULL;
    o->cfg.carry = NULL;
    o->cfg.on_message = NULL;
}

void overlay_emit(struct overlay *o, enum overlay_event_kind kind, const struct id *subject,
                  int err, uint32_t value, const char *detail)
{
    struct overlay_event e = {
        .kind = kind, .subject = *subject, .err = err, .value = value, .detail = detail
    };

    if (o->cfg.on_event != NULL && !o->is_closing)
        o->cfg.on_event(o->cfg.event_ctx, &e);
}

/* --- Opening --------------------------------------------------------------------------------- */

/* The MTU of the route to the outside. */
static uint32_t find_underlay_mtu(void)
{
    struct sockaddr_in world = { .sin_family = AF_INET, .sin_port = htons(9) };
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), mtu = 0;
    socklen_t len = sizeof(mtu);

    world.sin_addr.s_addr = htonl(UINT32_C(0xc6336401)); /* RFC 5737: an address for examples */
    if (fd >= 0 && connect(fd, (struct sockaddr *)&world, sizeof(world)) == 0 &&
        getsockopt(fd, IPPROTO_IP, IP_MTU, &mtu, &len) < 0)
        mtu = 0;
    fd_close(fd);
    return mtu >= 576 ? (uint32_t)mtu : OVERLAY_UNDERLAY_MTU_DEFAULT;
}

static unsigned choose_threads(const struct overlay_config *cfg)
{
    long cores = sysconf(_SC_NPROCESSORS_ONLN);

    if (cfg->threads != 0)
        return cfg->threads;
    return (unsigned)MIN(MAX(cores, 1), 4);
}

static int check_config(const struct overlay_config *cfg, struct errmsg *why)
{
    if (cfg->loop == NULL)
        return errmsg_set(why, ERR_INVALID, "the event loop must be set");
    if (strlen(cfg->state_dir) > 180 || strlen(cfg->run_dir) > 180)
        return errmsg_set(why, ERR_INVALID,
                          "paths of the state and run directory must be at most 180 bytes long");
    if (cfg->threads > OVERLAY_THREADS_MAX)
        return errmsg_set(why, ERR_INVALID, "data-path threads: must be at most %d",
                          OVERLAY_THREADS_MAX);
    if (cfg->underlay_mtu != 0 && (cfg->underlay_mtu < 1280 || cfg->underlay_mtu > 65535))
        return errmsg_set(why, ERR_INVALID, "underlay MTU: must be from 1280 to 65535");
    if ((cfg->egress4.addr.len != 0 &&
         (cfg->egress4.addr.len != IP4_LEN || cfg->egress4.bits < IPAM_SUBNET4_BITS_MIN ||
          cfg->egress4.bits > IPAM_SUBNET4_BITS_MAX)) ||
        (cfg->egress6.addr.len != 0 && cfg->egress6.addr.len != IP6_LEN))
        return errmsg_set(why, ERR_INVALID,
                          "egress subnets: must be an IPv4 /%d to /%d and an IPv6 subnet",
                          IPAM_SUBNET4_BITS_MIN, IPAM_SUBNET4_BITS_MAX);
    return 0;
}

static void fill_config(struct overlay *o, const struct overlay_config *cfg)
{
    o->cfg = *cfg;
    o->loop = cfg->loop;
    (void)snprintf(o->state_dir, sizeof(o->state_dir), "%s", cfg->state_dir);
    (void)snprintf(o->run_dir, sizeof(o->run_dir), "%s", cfg->run_dir);
    o->cfg.state_dir = o->state_dir;
    o->cfg.run_dir = o->run_dir;
    if (o->cfg.bind.port == 0)
        o->cfg.bind.port = OVERLAY_PORT_DEFAULT;
    if (o->cfg.vxlan_port == 0)
        o->cfg.vxlan_port = OVERLAY_VXLAN_PORT_DEFAULT;
    if (o->cfg.egress6.addr.len == 0)
        CHECK(ip_prefix_parse(slice_of_str(EGRESS_SUBNET6_DEFAULT), &o->cfg.egress6) == 0);
    o->underlay_mtu = cfg->underlay_mtu != 0 ? cfg->underlay_mtu : find_underlay_mtu();
}

static void on_thread_note(void *ctx)
{
    struct overlay *o = ctx;

    (void)uv_async_send(&o->notes); /* fails on a closing handle only */
}

static void on_notes(uv_async_t *async)
{
    struct overlay *o = CONTAINER_OF(async, struct overlay, notes);

    if (o->fabric.threads[0] != NULL) /* the node may have left its cluster meanwhile */
        overlay_take_notes(o);
}

static void on_reconcile(uv_timer_t *timer)
{
    overlay_reconcile(CONTAINER_OF(timer, struct overlay, reconcile_timer));
}

static int open_threads(struct overlay *o, unsigned count)
{
    struct underlay u;
    int rc = underlay_open(&o->cfg.bind, count, &u);

    if (rc < 0)
        return rc;
    o->family = u.family;
    o->fabric.udp_gro = u.gro;
    atomic_init(&o->fabric.udp_gso, u.gso);
    for (unsigned i = 0; i < count; i++) {
        struct datapath_config cfg = { .fabric = &o->fabric,
                                       .index = i,
                                       .udp_fd = u.udp_fds[i],
                                       .send_fd = u.send_fds[i],
                                       .family = u.family,
                                       .on_note = on_thread_note,
                                       .ctx = o };

        if (rc == 0)
            rc = datapath_new(&cfg, &o->fabric.threads[i]);
        if (rc < 0) { /* those that no data-path thread has taken */
            (void)close(u.udp_fds[i]);
            if (u.send_fds[i] != u.udp_fds[i])
                (void)close(u.send_fds[i]);
        }
    }
    return rc;
}

/* Without it, the data port has to be open. */
static void open_link_port(struct overlay *o, uint16_t port)
{
    struct ip_endpoint at = { .addr = o->cfg.bind.addr, .port = port };
    struct underlay u;

    o->link_port = 0;
    if (port == 0 || port == o->cfg.bind.port || underlay_open(&at, o->fabric.thread_count, &u) < 0)
        return;
    o->link_port = port;
    for (unsigned i = 0; i < u.thread_count; i++) {
        if (datapath_take_link_port(o->fabric.threads[i], u.udp_fds[i]) < 0)
            o->link_port = 0;
        if (u.send_fds[i] != u.udp_fds[i])
            (void)close(u.send_fds[i]); /* the data-path thread has a port of its own already */
    }
}

static int run_threads(struct overlay *o)
{
    int rc = 0;

    for (unsigned i = 0; i < o->fabric.thread_count && rc == 0; i++)
        if (o->fabric.threads[i] != NULL)
            rc = datapath_run(o->fabric.threads[i]);
    return rc;
}

static void pause_threads(struct overlay *o)
{
    for (unsigned i = 0; i < o->fabric.thread_count; i++)
        if (o->fabric.threads[i] != NULL)
            datapath_pause(o->fabric.threads[i]);
}

static void free_threads(struct overlay *o)
{
    pause_threads(o); /* they use each other's hatches */
    for (unsigned i = 0; i < o->fabric.thread_count; i++) {
        datapath_free(o->fabric.threads[i]);
        o->fabric.threads[i] = NULL;
    }
}

static int open_data_path(struct overlay *o, struct errmsg *why)
{
    uint8_t suites = o->cfg.no_hardware_aes ? AEAD_CHACHA20POLY1305 : aead_suites();
    int rc;

    session_local_init(&o->local, o->cfg.static_secret, o->cfg.static_public, suites,
                       (uint8_t)o->fabric.thread_count, o->boot);
    o->fabric.number = be_get(o->local.key_id, PACKET_NUMBER_LEN);
    o->fabric.relays = !o->cfg.no_relay;
    o->fabric.relay_rate = o->cfg.relay_rate;
    rc = open_threads(o, o->fabric.thread_count);
    return rc < 0 ? errmsg_system(why, rc, "cannot open data port %u/udp", o->cfg.bind.port) : 0;
}

static int init_fabric(struct overlay *o, unsigned threads)
{
    o->fabric.thread_count = threads;
    o->fabric.common = aligned_alloc(64, (threads * sizeof(*o->fabric.common) + 63) / 64 * 64);
    if (o->fabric.common == NULL)
        return -ENOMEM;
    memset(o->fabric.common, 0, threads * sizeof(*o->fabric.common));
    randombytes_buf(o->fabric.ip_secret, sizeof(o->fabric.ip_secret));
    return 0;
}

static void init_tables(struct overlay *o)
{
    randombytes_buf(&o->seed, sizeof(o->seed));
    reclaim_init(&o->fabric.reclaim);
    table_init(&o->fabric.networks, &o->fabric.reclaim);
    table_init(&o->fabric.key_ids, &o->fabric.reclaim);
    heap_init(&o->timers);
    map_init(&o->nets, &o->seed, OVERLAY_NETWORKS_MAX);
    map_init(&o->peers, &o->seed, OVERLAY_PEERS_MAX);
    map_init(&o->peer_marks, &o->seed, OVERLAY_PEERS_MAX);
    map_init(&o->sandboxes, &o->seed, OVERLAY_SANDBOXES_MAX);
}

static void free_overlay(struct overlay *o)
{
    free_threads(o);
    o->is_closing = true;
    overlay_free_sandboxes(o);
    overlay_free_tables(o);
    plumb_free(o->plumb);
    reclaim_deinit(&o->fabric.reclaim);
    free(o->fabric.common);
    fd_close(o->succession); /* the next one may begin */
    sodium_memzero(o, sizeof(*o));
    free(o);
}

static int open_parts(struct overlay *o, struct errmsg *why)
{
    struct plumb_config plumb = { .run_dir = o->run_dir,
                                  .egress4 = o->cfg.egress4,
                                  .egress6 = o->cfg.egress6,
                                  .last_egress4 = overlay_last_egress4(o),
                                  .no_egress = o->cfg.no_egress };
    int rc;

    if (mkdir(o->state_dir, 0700) < 0 && errno != EEXIST)
        return errmsg_set(why, -errno, "cannot create %s: %s", o->state_dir, strerror(errno));
    rc = succession_announce(o->state_dir, &o->boot, why);
    if (rc == 0)
        rc = succession_take(o->state_dir, &o->succession, why);
    if (rc == 0)
        rc = init_fabric(o, choose_threads(&o->cfg));
    if (rc == 0 && !id_is_none(&o->cfg.node_id))
        rc = open_data_path(o, why);
    if (rc == 0)
        rc = plumb_new(&plumb, &o->plumb, why);
    if (rc == 0)
        overlay_keep_egress4(o);
    return rc;
}

static int open_handles(struct overlay *o, struct errmsg *why)
{
    int rc = uv_async_init(o->loop, &o->notes, on_notes);

    if (rc < 0)
        return errmsg_set(why, rc, "event loop: %s", err_text(rc));
    (void)uv_timer_init(o->loop, &o->timer); /* these do not fail */
    (void)uv_timer_init(o->loop, &o->reconcile_timer);
    (void)uv_timer_init(o->loop, &o->host_timer);
    (void)uv_timer_start(&o->reconcile_timer, on_reconcile, OVERLAY_RECONCILE_MS,
                         OVERLAY_RECONCILE_MS);
    o->open_handles = 4;
    rc = work_pools_new(o->loop, &(struct work_config){ .threads[POOL_QUICK] = 1 }, &o->worker);
    if (rc == 0)
        rc = run_threads(o);
    if (rc == 0)
        rc = overlay_host_watch(o);
    return rc < 0 ? errmsg_set(why, rc, "cannot start threads: %s", err_text(rc)) : 0;
}

int overlay_open(const struct overlay_config *cfg, struct overlay **out, struct errmsg *why)
{
    struct overlay *o;
    int rc = check_config(cfg, why);

    if (rc == 0)
        rc = aead_start();
    if (rc < 0)
        return rc;
    o = aligned_alloc(64, (sizeof(*o) + 63) / 64 * 64);
    if (o == NULL)
        return -ENOMEM;
    memset(o, 0, sizeof(*o));
    o->succession = -1;
    fill_config(o, cfg);
    init_tables(o);
    rc = open_parts(o, why);
    if (rc < 0) {
        free_overlay(o);
        return rc;
    }
    rc = open_handles(o, why);
    if (rc < 0) {
        if (o->open_handles > 0)
            overlay_close(o, NULL, NULL);
        else
            free_overlay(o);
        return rc;
    }
    *out = o;
    return 0;
}

/* --- Into and out of a cluster ---------------------------------------------------------------- */

static void close_data_path(struct overlay *o)
{
    free_threads(o);
    (void)uv_timer_stop(&o->timer);
    reclaim_poll(&o->fabric.reclaim); /* wipes the keys of sessions */
    o->cfg.node_id = (struct id){ 0 };
    memset(o->seen, 0, sizeof(o->seen));
    sodium_memzero(o->cfg.static_secret, sizeof(o->cfg.static_secret));
    sodium_memzero(&o->local, sizeof(o->local));
}

int overlay_join(struct overlay *o, const struct overlay_identity *identity, struct errmsg *why)
{
    int rc;

    CHECK(id_is_none(&o->cfg.node_id));
    o->cfg.node_id = identity->node_id;
    o->cfg.bind.port = identity->port != 0 ? identity->port : OVERLAY_PORT_DEFAULT;
    memcpy(o->cfg.static_secret, identity->static_secret, OVERLAY_KEY_LEN);
    memcpy(o->cfg.static_public, identity->static_public, OVERLAY_KEY_LEN);
    if (o->cfg.underlay_mtu == 0)
        o->underlay_mtu = find_underlay_mtu();
    atomic_store(&o->fabric.is_settled, false);
    rc = open_data_path(o, why);
    if (rc == 0) {
        o->hides_addresses = identity->hides_addresses;
        open_link_port(o, identity->link_port);
        rc = run_threads(o);
        if (rc < 0)
            (void)errmsg_system(why, rc, "cannot start threads");
    }
    if (rc < 0)
        close_data_path(o);
    return rc;
}

void overlay_leave(struct overlay *o)
{
    struct map_iter it = { 0 };

    overlay_destroy_cluster_sandboxes(o);
    while (map_next(&o->nets, &it)) {
        const struct net *n = it.value;

        if (!n->spec.local)
            IGNORE(overlay_network_remove(o, &n->spec.id)); /* its sandboxes are gone */
    }
    it = (struct map_iter){ 0 };
    while (map_next(&o->peers, &it))
        overlay_peer_remove(o, &((const struct peer *)it.value)->fabric.node_id);
    close_data_path(o);
}

/* --- Without threads, to fork ----------------------------------------------------------------- */

void overlay_pause(struct overlay *o)
{
    pause_threads(o);
    work_pools_pause(o->worker);
}

int overlay_resume(struct overlay *o)
{
    int rc = work_pools_resume(o->worker);

    return rc < 0 ? rc : run_threads(o);
}

/* --- Closing --------------------------------------------------------------------------------- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct overlay *o = handle->data;
    void (*closed)(void *ctx) = o->closed;
    void *ctx = o->closed_ctx;

    if (--o->open_handles > 0)
        return;
    free_overlay(o);
    if (closed != NULL)
        closed(ctx);
}

static void close_handle(struct overlay *o, uv_handle_t *handle)
{
    handle->data = o;
    uv_close(handle, on_handle_closed);
}

static void on_watch_closed(void *ctx)
{
    struct overlay *o = ctx;

    free_threads(o); /* before the handle that they wake */
    close_handle(o, (uv_handle_t *)&o->notes);
    close_handle(o, (uv_handle_t *)&o->timer);
    close_handle(o, (uv_handle_t *)&o->reconcile_timer);
    close_handle(o, (uv_handle_t *)&o->host_timer);
}

static void on_worker_closed(void *ctx)
{
    struct overlay *o = ctx;

    o->worker = NULL;
    host_watch_close(o->host_watch, on_watch_closed, o);
}

void overlay_close(struct overlay *o, void (*done)(void *ctx), void *ctx)
{
    if (o == NULL)
        return;
    o->is_closing = true;
    o->closed = done;
    o->closed_ctx = ctx;
    (void)uv_timer_stop(&o->timer);
    (void)uv_timer_stop(&o->reconcile_timer);
    (void)uv_timer_stop(&o->host_timer);
    if (o->worker != NULL)
        work_pools_cancel(o->worker, on_worker_closed, o);
    else
        on_worker_closed(o);
}
