/* Drives the replica of one copy: one loop for the kernel, the other copy and the daemon, and a thread
 * that syncs the image.
 *
 * Reclaiming memory may wait for the volume's writeback, and so for this process. Therefore it allocates its
 * buffers at the start, locks them, and asks the kernel to do no I/O for its allocations. */
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/crypto.h>
#include <sodium.h>

#include "base/check.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"
#include "base/time/timer_scale.h"
#include "base/unconst.h"
#include "base/version.h"
#include "node/worker/mirror/control.h"
#include "node/worker/mirror/image.h"
#include "node/worker/mirror/point_files.h"
#include "node/worker/mirror/program/commands.h"
#include "node/worker/mirror/program/device.h"
#include "node/worker/mirror/program/network.h"

#define EXTENT_BLOCKS 64
#define BLOCK_SECTORS (MIRROR_EXTENT_LEN / EXTENT_BLOCKS / MIRROR_SECTOR_LEN)
#define SYNC_EVERY    (16 * MIB)
#define CLOSE_NS      (1500 * NS_PER_MS)
#define CLIENTS_MAX   8
#define HELD_LEN      (4 * MIB)
/* The size of the undo log's cache of saved sectors. Each entry covers 256 KiB of the image. */
#define SAVED_GROUPS 16384

enum {
    AT_DEVICE = NETWORK_POLLS,
    AT_SYNC,
    AT_LISTENER,
    AT_CLIENTS,
    POLLS = AT_CLIENTS + CLIENTS_MAX
};

struct client {
    int fd;
    bool has_asked, is_watching;
    struct mirror_status told;
};

/* What the thread is to sync. */
struct sync_order {
    bool is_of_points, with_checksums;
    struct point_sync points;
};

static struct {
    struct mirror_image image;
    struct point_files point_files;
    struct point_log *points;
    uint8_t bitmaps[BITMAP_COUNT][MIRROR_MARKS_LEN];
    struct replica *replica;
    struct network network;
    struct client clients[CLIENTS_MAX];
    int sync_pair[2];
    mono_ns step_at;
    struct sync_order order;
    bool is_sync_due, departs, exits;
} server;

/* --- What the replica does */

static int read_image(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    return mirror_image_read(&server.image, offset, out, len);
}

static int write_image(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    return mirror_image_write(&server.image, offset, data);
}

static void uncache(UNUSED void *ctx, uint64_t offset, size_t len)
{
    mirror_image_uncache(&server.image, offset, len);
}

static int read_checksums(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    return mirror_image_read_checksums(&server.image, offset, out, len);
}

static int write_checksums(UNUSED void *ctx, uint64_t offset, struct slice checksums)
{
    return mirror_image_write_checksums(&server.image, offset, checksums);
}

static void begin_sync(UNUSED void *ctx, bool with_checksums)
{
    server.order = (struct sync_order){ .with_checksums = with_checksums };
    /* The local sync starts only after the request to the mirror is sent, since the mirror's
     * answer takes longer. */
    server.is_sync_due = true;
}

static void begin_points_sync(UNUSED void *ctx, struct point_sync which)
{
    server.order = (struct sync_order){ .is_of_points = true, .points = which };
    server.is_sync_due = true;
}

static wall_ns wall_time(UNUSED void *ctx)
{
    return clock_wall_exact();
}

static int save_checksums(UNUSED void *ctx)
{
    return mirror_image_save_checksums(&server.image);
}

static int save_state(UNUSED void *ctx, const struct replica_state *state)
{
    int rc = 0;

    /* Extend the checksums before the new size is saved. At the next start, a file that is too
     * short for the saved size would count as lost. */
    if (state->set.size > server.image.header.state.set.size)
        rc = mirror_image_extend_checksums(&server.image, state->set.size);
    return rc < 0 ? rc : mirror_image_save_state(&server.image, state);
}

static int save_bits(UNUSED void *ctx, enum replica_bitmap which, size_t offset, struct slice bits)
{
    return mirror_image_save_bits(&server.image, which, offset, bits);
}

static void keep(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    mirror_image_keep(&server.image, offset, data);
}

static void send_message(UNUSED void *ctx, const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    network_send(&server.network, head, data);
}

static bool can_send(UNUSED void *ctx)
{
    return network_can_send(&server.network);
}

static void disconnect(UNUSED void *ctx)
{
    network_disconnect(&server.network);
}

static void detach(UNUSED void *ctx)
{
    device_detach();
}

static void *run_syncs(UNUSED void *arg)
{
    for (struct sync_order order;
         read(server.sync_pair[1], &order, sizeof(order)) == sizeof(order);) {
        int err = order.is_of_points ? point_files_sync(server.image.dir_fd, order.points)
                  : fdatasync(MIRROR_IMAGE_FD) < 0 ? -errno
                                                   : 0;

        if (err == 0 && order.with_checksums)
            err = mirror_image_save_checksums(&server.image);
        CHECK(write(server.sync_pair[1], &err, sizeof(err)) == sizeof(err));
    }
    return NULL;
}

/* --- The daemon */

static void take_command(struct client *c, struct mirror_command *command)
{
    const struct str_list former = server.network.addresses;

    server.network.addresses = command->addresses;
    command->addresses = former;
    replica_command(server.replica, command);
    c->has_asked = true;
}

static void read_client(struct client *c)
{
    struct mirror_packet packet;
    int fd, rc = mirror_control_receive(c->fd, &packet, &fd);

    if (rc < 0) {
        close(c->fd);
        *c = (struct client){ .fd = -1 };
        return;
    }
    if (packet.kind == MIRROR_CONNECTION && fd >= 0)
        network_accept(&server.network, fd);
    else if (packet.kind == MIRROR_ATTACH && fd >= 0)
        device_attach(server.replica, fd);
    else
        fd_close(fd);
    if (packet.kind == MIRROR_COMMAND)
        take_command(c, &packet.command);
    if (packet.is_disk_low)
        point_log_shrink(server.points);
    if (packet.kind == MIRROR_MARK)
        replica_mark_point(server.replica, packet.command.points.mark_at);
    if (packet.kind == MIRROR_DETACH || packet.kind == MIRROR_EXIT)
        device_detach();
    if (packet.kind == MIRROR_DEPART) {
        server.departs = true;
        replica_depart(server.replica);
    }
    server.exits = server.exits || packet.kind == MIRROR_EXIT;
    fields_deinit(&mirror_packet_type, &packet);
}

/* Answers the daemon's request for the status. The daemon asks once a second, and is also woken
 * for changes that cannot wait that long. */
static void inform(struct client *c)
{
    struct mirror_status s = replica_status(server.replica);

    s.is_attached = device_is_attached();
    s.dial_error = s.is_serving ? server.network.dial_error : 0;
    if (!c->has_asked && s.wish == c->told.wish && s.is_attached == c->told.is_attached &&
        s.is_connected == c->told.is_connected && s.is_behind == c->told.is_behind &&
        s.comparison == c->told.comparison && s.points.current == c->told.points.current)
        return;
    IGNORE(mirror_control_send(
        c->fd, &(struct mirror_packet){
                   .kind = c->has_asked ? MIRROR_STATUS : MIRROR_CHANGED,
                   .status = s,
                   .release = unconst(shoal_version) })); /* if this fails, the daemon asks again */
    *c = (struct client){ .fd = c->fd, .is_watching = c->has_asked, .told = s };
}

/* --- The loop */

static void read_events(void)
{
    struct pollfd polls[POLLS];
    const mono_ns now = clock_mono(), dial_at = network_prepare(&server.network, polls);
    const mono_ns wake_at = MAX(MIN(dial_at, server.step_at), now);
    struct client *vacant = NULL;
    int err;

    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        polls[AT_CLIENTS + i] = (struct pollfd){ server.clients[i].fd, POLLIN, 0 };
        vacant = server.clients[i].fd < 0 ? &server.clients[i] : vacant;
    }
    polls[AT_DEVICE] = (struct pollfd){ device_fd(), POLLIN, 0 };
    polls[AT_SYNC] = (struct pollfd){ server.sync_pair[0], POLLIN, 0 };
    polls[AT_LISTENER] = (struct pollfd){ vacant == NULL ? -1 : MIRROR_LISTENER_FD, POLLIN, 0 };
    if (poll(polls, POLLS, (int)((wake_at - now + NS_PER_MS - 1) / NS_PER_MS)) < 0)
        return;
    network_read(&server.network, polls);
    if (polls[AT_SYNC].revents != 0 && read(server.sync_pair[0], &err, sizeof(err)) == sizeof(err))
        replica_synced(server.replica, err);
    if (polls[AT_DEVICE].revents != 0)
        device_read();
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        if (polls[AT_CLIENTS + i].revents != 0)
            read_client(&server.clients[i]);
    if (polls[AT_LISTENER].revents != 0 && vacant != NULL)
        vacant->fd = accept4(MIRROR_LISTENER_FD, NULL, NULL, SOCK_NONBLOCK);
}

/* Steps the replica and sends its output. If the send buffer was full and now has room, the
 * replica is stepped again, because it may have been waiting for that room. */
static void step(void)
{
    for (bool was_full = true; was_full;) {
        server.step_at = replica_step(server.replica, clock_mono());
        was_full = !network_can_send(&server.network);
        network_write(&server.network);
        was_full = was_full && network_can_send(&server.network);
    }
    if (server.is_sync_due)
        CHECK(write(server.sync_pair[0], &server.order, sizeof(server.order)) ==
              sizeof(server.order));
    server.is_sync_due = false;
    if (device_step())
        server.step_at = 0;
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        if (server.clients[i].has_asked || server.clients[i].is_watching)
            inform(&server.clients[i]);
}

/* --- The start */

/* Detaches the process from its session and from all mounts. If it kept the mounts, it could
 * become the last user of the volume that it serves, and would wait for itself when it exits.
 * The prctl() and the OOM score need CAP_SYS_RESOURCE; the daemon warns if it lacks that
 * capability. */
static int isolate(void)
{
    (void)setsid();
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
    IGNORE(file_write("/proc/self/oom_score_adj", slice_of_str("-1000"), 0));
    if (OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) != 1)
        return -EIO;
    return unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
                   umount2("/", MNT_DETACH) < 0
               ? -errno
               : 0;
}

static int start_sync_thread(void)
{
    pthread_attr_t attributes;
    pthread_t thread;
    int rc = socket_pair(server.sync_pair);

    if (rc == 0)
        rc = -pthread_attr_init(&attributes);
    if (rc == 0)
        rc = -pthread_attr_setstacksize(&attributes, 256 * KIB); /* all of it is locked */
    return rc < 0 ? rc : -pthread_create(&thread, &attributes, run_syncs, NULL);
}

static int open_points(void)
{
    static const struct point_log_io io = { .write = write_image,
                                            .begin_image_sync = begin_sync,
                                            .begin_files_sync = begin_points_sync };
    const struct point_log_config cfg = { .store = point_files_open(&server.point_files,
                                                                    server.image.dir_fd),
                                          .io = &io,
                                          .interval = (int64_t)timer_scaled(POINTS_INTERVAL_NS),
                                          .points_max = POINTS_MAX,
                                          .held_len = HELD_LEN,
                                          .cache_len = SAVED_GROUPS };
    struct mirror_header *header = &server.image.header;
    const int rc = point_log_open(&cfg, header->has_recorded_writes, &server.points);

    if (rc < 0 || header->has_recorded_writes)
        return rc;
    header->has_recorded_writes = true;
    return mirror_image_save_state(&server.image, &header->state);
}

static int open_replica(const char *dir)
{
    static const struct replica_io io = { .read = read_image,
                                          .write = write_image,
                                          .uncache = uncache,
                                          .read_checksums = read_checksums,
                                          .write_checksums = write_checksums,
                                          .save_checksums = save_checksums,
                                          .begin_sync = begin_sync,
                                          .save_state = save_state,
                                          .save_bits = save_bits,
                                          .keep = keep,
                                          .send = send_message,
                                          .can_send = can_send,
                                          .disconnect = disconnect,
                                          .detach = detach,
                                          .wall_time = wall_time };
    struct replica_config cfg = { .io = &io,
                                  .sector_len = MIRROR_SECTOR_LEN,
                                  .block_sectors = BLOCK_SECTORS,
                                  .extent_blocks = EXTENT_BLOCKS,
                                  .sync_every = SYNC_EVERY,
                                  .bitmaps = { server.bitmaps[BITMAP_MARKS],
                                               server.bitmaps[BITMAP_DIRTY] },
                                  .bitmap_len = MIRROR_MARKS_LEN };
    int rc;

    server.image =
        (struct mirror_image){ .image_fd = MIRROR_IMAGE_FD, .state_fd = MIRROR_STATE_FD };
    rc = mirror_image_load(&server.image, server.bitmaps[BITMAP_MARKS]);
    if (rc == 0)
        rc = mirror_image_open_checksums(&server.image, dir, server.bitmaps[BITMAP_DIRTY]);
    if (rc == 0)
        rc = open_points();
    cfg.points = server.points;
    cfg.has_no_checksums = server.image.checksums_fd < 0;
    cfg.state = server.image.header.state;
    memcpy(cfg.key, server.image.key, sizeof(cfg.key));
    if (rc == 0)
        rc = replica_new(&cfg, &server.replica);
    return rc < 0 ? rc : network_init(&server.network, server.replica, server.image.header.secret);
}

/* When a mirror's machine shuts down, this process keeps running until the holder has heard that
 * the mirror leaves, or has fallen silent. */
static bool is_leaving(void)
{
    const struct mirror_status s = replica_status(server.replica);

    return server.departs && s.is_connected && !s.is_serving && s.is_behind;
}

/* Waits at most CLOSE_NS, because a disk that hangs must not delay the exit. After a timeout, the
 * next process computes some checksums again. */
static void close_replica(void)
{
    const mono_ns deadline = clock_mono() + CLOSE_NS;

    replica_close(server.replica);
    for (step(); !replica_is_closed(server.replica) && clock_mono() < deadline; step())
        read_events();
}

int serve_copy(const char *dir, struct errmsg *why)
{
    int rc = sodium_init() < 0 ? -EIO : open_replica(dir);

    if (rc == 0)
        rc = isolate();
    if (rc == 0)
        rc = start_sync_thread();
    if (rc < 0)
        return errmsg_system(why, rc, "the shoal-mirror process cannot start");
    (void)mlockall(MCL_CURRENT | MCL_FUTURE); /* needs CAP_IPC_LOCK */
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        server.clients[i].fd = -1;
    while (!server.exits || is_leaving()) {
        read_events();
        step();
    }
    close_replica();
    return 0;
}
