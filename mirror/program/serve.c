/* The server process of one copy of a mirrored volume. A single event loop drives the replica
 * (protocol/replica.h) with FUSE requests, completed disk requests, messages from the other copy,
 * and commands from the daemon.
 *
 * To free memory, the kernel may wait for this process to write the volume's dirty pages. If the
 * process were itself waiting for memory, that would be a deadlock. So it locks its pages in RAM,
 * and asks the kernel not to start I/O for its allocations. A buffer's pages are locked on first
 * use, so unused buffers take no RAM. */
#include <errno.h>
#include <malloc.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/crypto.h>
#include <sodium.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/time/timer_scale.h"
#include "base/unconst.h"
#include "base/version.h"
#include "mirror/control.h"
#include "mirror/guard.h"
#include "mirror/image.h"
#include "mirror/point_files.h"
#include "mirror/program/commands.h"
#include "mirror/program/device.h"
#include "mirror/program/disk.h"
#include "mirror/program/network.h"

#define EXTENT_BLOCKS  64
#define BLOCK_SECTORS  (MIRROR_EXTENT_LEN / EXTENT_BLOCKS / MIRROR_SECTOR_LEN)
#define SYNC_EVERY     (16 * MIB)
#define CLOSE_NS       (1500 * NS_PER_MS)
#define MAPPED_LEN_MIN (128 * 1024)
#define CLIENTS_MAX    8
/* The write queue is large enough for all of a volume's dirty pages; see DIRTY_BYTES in ext4.c. */
#define QUEUE_LEN      (20 * MIB)
#define QUEUE_DEPTH    512
#define STEP_LEN       MIB
#define DRAFT_SYNC_LEN (4 * MIB)
#define PADDING_LEN    (62 * MIRROR_SECTOR_LEN)
/* The size of the undo log's cache of saved sectors. Each entry covers 256 KiB of the image. */
#define SAVED_GROUPS 16384

enum {
    AT_DEVICE = LINK_COUNT * NETWORK_POLLS,
    AT_DISK,
    AT_LISTENER,
    AT_CLIENTS,
    POLLS = AT_CLIENTS + CLIENTS_MAX
};

struct client {
    int fd;
    bool has_asked, is_watching;
    struct mirror_status told;
};

static struct {
    struct mirror_image image;
    struct point_files point_files;
    struct point_log *points;
    uint8_t (*bitmaps)[MIRROR_MARKS_LEN]; /* the replica's, and that of used extents */
    struct replica *replica;
    struct network networks[LINK_COUNT];
    struct client clients[CLIENTS_MAX];
    mono_ns step_at;
    bool departs, exits, is_cut_off;
} server;

/* --- The callbacks of struct replica_io */

static void submit(UNUSED void *ctx, struct disk_request *request)
{
    disk_add(request);
}

static bool has_cached_checksums(UNUSED void *ctx, uint64_t offset, size_t len)
{
    return mirror_image_has_cached_checksums(&server.image, offset, len);
}

static int read_checksums(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    return mirror_image_read_checksums(&server.image, offset, out, len);
}

static int write_checksums(UNUSED void *ctx, uint64_t offset, struct slice checksums)
{
    return mirror_image_write_checksums(&server.image, offset, checksums);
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

    disk_await_saves();
    /* Extend the checksums before the new size is saved. At the next start, a file that is too
     * short for the saved size would count as lost. */
    if (state->set.size > server.image.header.state.set.size)
        rc = mirror_image_extend_checksums(&server.image, state->set.size);
    return rc < 0 ? rc : mirror_image_save_state(&server.image, state);
}

static int save_bits(UNUSED void *ctx, enum replica_bitmap which, size_t offset, struct slice bits)
{
    disk_await_saves();
    return mirror_image_save_bits(&server.image, which, offset, bits);
}

static void keep(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    mirror_image_keep(&server.image, offset, data);
}

static void send_message(UNUSED void *ctx, enum replica_link link,
                         const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    network_send(&server.networks[link], head, data);
}

static bool can_send(UNUSED void *ctx, enum replica_link link)
{
    return network_can_send(&server.networks[link]);
}

static void disconnect(UNUSED void *ctx, enum replica_link link)
{
    network_disconnect(&server.networks[link]);
}

static void exchange_links(UNUSED void *ctx)
{
    struct network of_mirror = server.networks[LINK_PEER];

    server.networks[LINK_PEER] = server.networks[LINK_SPARE];
    server.networks[LINK_PEER].link = LINK_PEER;
    server.networks[LINK_SPARE] = of_mirror;
    server.networks[LINK_SPARE].link = LINK_SPARE;
    sodium_memzero(&of_mirror, sizeof(of_mirror));
}

static void detach(UNUSED void *ctx)
{
    device_detach();
}

/* Gives the physical pages of `memory` back to the kernel. They are locked in RAM, so munlock()
 * must come first. Errors are ignored: at worst, the pages are not freed or not locked again. */
static void release(UNUSED void *ctx, struct slice memory)
{
    const size_t page = (size_t)getpagesize(), skipped = page - (uintptr_t)memory.ptr % page;
    uint8_t *first = unconst(memory.ptr + skipped);
    const size_t len = (memory.len - skipped) / page * page;

    (void)munlock(first, len);
    (void)madvise(first, len, MADV_DONTNEED);
    (void)mlock2(first, len, MLOCK_ONFAULT);
}

/* --- The daemon */

static void swap_lists(struct str_list *a, struct str_list *b)
{
    const struct str_list former = *a;

    *a = *b;
    *b = former;
}

static void take_command(struct client *c, struct mirror_command *command)
{
    replica_command(server.replica, command);
    swap_lists(&server.networks[LINK_PEER].addresses, &command->addresses);
    swap_lists(&server.networks[LINK_SPARE].addresses, &command->spare_addresses);
    c->has_asked = true;
}

/* A copy that dials its holder does not say who it is. A wrong guess fails the handshake, and it dials again. */
static struct network *guess_caller(void)
{
    const bool is_spare =
        network_awaits_call(&server.networks[LINK_SPARE]) &&
        (!network_awaits_call(&server.networks[LINK_PEER]) || randombytes_uniform(2) == 0);

    return &server.networks[is_spare ? LINK_SPARE : LINK_PEER];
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
        network_accept_holder(&server.networks[LINK_PEER], fd);
    else if (packet.kind == MIRROR_CALL_BACK && fd >= 0)
        network_accept_mirror(guess_caller(), fd);
    else if (packet.kind == MIRROR_RELAY && fd >= 0)
        network_accept_relay(&server.networks[LINK_PEER], fd);
    else if (packet.kind == MIRROR_RELAY_SPARE && fd >= 0)
        network_accept_relay(&server.networks[LINK_SPARE], fd);
    else if (packet.kind == MIRROR_ATTACH && fd >= 0)
        device_attach(server.replica, fd, server.image.is_thin);
    else
        fd_close(fd);
    if (packet.kind == MIRROR_COMMAND) {
        server.image.disk_floor = packet.disk_floor;
        take_command(c, &packet.command);
        point_log_set_disk_low(server.points, packet.is_disk_low);
        point_log_set_disk_room(server.points,
                                packet.disk_room != 0 ? packet.disk_room : UINT64_MAX);
    }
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

/* Answers the daemon's request for the status, which arrives once a second. If an urgent change
 * happens between two requests, notifies the daemon with MIRROR_CHANGED. */
static void inform(struct client *c)
{
    struct mirror_status s = replica_status(server.replica);

    s.is_attached = device_is_attached();
    s.dial_error = s.is_serving ? server.networks[LINK_PEER].dial_error : 0;
    s.is_relayed = network_is_relayed(&server.networks[LINK_PEER]);
    if (replica_wants_to_dial(server.replica, LINK_SPARE))
        s.spare.dial_error = server.networks[LINK_SPARE].dial_error;
    s.spare.is_relayed = network_is_relayed(&server.networks[LINK_SPARE]);
    if (!c->has_asked && s.wish == c->told.wish && s.spare.wish == c->told.spare.wish &&
        s.is_attached == c->told.is_attached && s.is_connected == c->told.is_connected &&
        s.is_behind == c->told.is_behind && s.lacks_room == c->told.lacks_room &&
        s.comparison == c->told.comparison && s.points.current == c->told.points.current &&
        s.points.mark_served == c->told.points.mark_served &&
        s.points.lacks_past == c->told.points.lacks_past)
        return;
    IGNORE(mirror_control_send(
        c->fd, &(struct mirror_packet){
                   .kind = c->has_asked ? MIRROR_STATUS : MIRROR_CHANGED,
                   .status = s,
                   .release = unconst(shoal_version) })); /* if this fails, the daemon asks again */
    *c = (struct client){ .fd = c->fd, .is_watching = c->has_asked, .told = s };
}

/* --- The loop */

static void end_requests(void)
{
    struct list ended;

    list_init(&ended);
    disk_collect(&ended);
    for (struct list *it; (it = list_pop_front(&ended)) != NULL;) {
        struct disk_request *request = CONTAINER_OF(it, struct disk_request, link);

        replica_end_request(server.replica, request, request->result);
    }
}

static void read_events(void)
{
    struct pollfd polls[POLLS];
    const mono_ns now = clock_mono(), dial_at = network_prepare(&server.networks[LINK_PEER], polls);
    const mono_ns dial_spare_at =
        network_prepare(&server.networks[LINK_SPARE], polls + NETWORK_POLLS);
    const mono_ns wake_at = MAX(MIN(MIN(dial_at, dial_spare_at), server.step_at), now);
    struct client *vacant = NULL;

    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        polls[AT_CLIENTS + i] = (struct pollfd){ server.clients[i].fd, POLLIN, 0 };
        vacant = server.clients[i].fd < 0 ? &server.clients[i] : vacant;
    }
    polls[AT_DEVICE] = (struct pollfd){ device_fd(), POLLIN, 0 };
    polls[AT_DISK] = (struct pollfd){ disk_fd(), POLLIN, 0 };
    polls[AT_LISTENER] = (struct pollfd){ vacant == NULL ? -1 : MIRROR_LISTENER_FD, POLLIN, 0 };
    if (poll(polls, POLLS, (int)((wake_at - now + NS_PER_MS - 1) / NS_PER_MS)) < 0)
        return;
    if (polls[AT_DISK].revents != 0)
        end_requests();
    network_read(&server.networks[LINK_PEER], polls);
    network_read(&server.networks[LINK_SPARE], polls + NETWORK_POLLS);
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
    for (bool has_new_room = true; has_new_room;) {
        server.step_at = replica_step(server.replica, clock_mono());
        has_new_room = false;
        for (struct network *n = server.networks; n < server.networks + LINK_COUNT; n++) {
            const bool was_full = !network_can_send(n);

            network_write(n);
            has_new_room = has_new_room || (was_full && network_can_send(n));
        }
    }
    /* Start the local disk I/O only after sending to the mirror. Both then work in parallel, and
     * the slower one, the mirror, has a head start. */
    disk_submit();
    if (device_step())
        server.step_at = 0;
    disk_submit();
    if (server.is_cut_off != replica_is_cut_off(server.replica)) {
        server.is_cut_off = !server.is_cut_off;
        guard_tell_cut_off(MIRROR_STATE_FD, server.is_cut_off);
    }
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

/* Loads the program's code and locks it in memory, which needs CAP_IPC_LOCK. Also disables huge
 * pages, so that only the used parts of a buffer take physical memory. */
static void lock_code(void)
{
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    (void)mallopt(M_ARENA_MAX, 1);
    /* Else glibc raises it, and large bitmaps are cleared by writes, which lock their pages. */
    (void)mallopt(M_MMAP_THRESHOLD, MAPPED_LEN_MIN);
    (void)mlockall(MCL_CURRENT);
}

static int open_points(void)
{
    const struct point_log_config cfg = { .store = point_files_open(&server.point_files,
                                                                    server.image.dir_fd),
                                          .interval = (int64_t)timer_scaled(POINTS_INTERVAL_NS),
                                          .points_max = POINTS_MAX,
                                          .step_len = STEP_LEN,
                                          .draft_sync_len = DRAFT_SYNC_LEN,
                                          .gap_len = POINTS_MAX,
                                          .padding_len = PADDING_LEN,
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
    static const struct replica_io io = { .submit = submit,
                                          .has_cached_checksums = has_cached_checksums,
                                          .read_checksums = read_checksums,
                                          .write_checksums = write_checksums,
                                          .save_checksums = save_checksums,
                                          .save_state = save_state,
                                          .save_bits = save_bits,
                                          .keep = keep,
                                          .send = send_message,
                                          .can_send = can_send,
                                          .disconnect = disconnect,
                                          .detach = detach,
                                          .wall_time = wall_time,
                                          .release = release,
                                          .exchange_links = exchange_links };
    struct replica_config cfg = { .io = &io,
                                  .sector_len = MIRROR_SECTOR_LEN,
                                  .block_sectors = BLOCK_SECTORS,
                                  .extent_blocks = EXTENT_BLOCKS,
                                  .sync_every = SYNC_EVERY,
                                  .write_len_max = DEVICE_IO_LEN_MAX,
                                  .queue_depth = QUEUE_DEPTH,
                                  .queue_len = QUEUE_LEN,
                                  .joins_syncs = true,
                                  .bitmap_len = MIRROR_MARKS_LEN };
    int rc;

    server.bitmaps = calloc(BITMAP_COUNT + 1, sizeof(*server.bitmaps));
    if (server.bitmaps == NULL)
        return -ENOMEM;
    for (enum replica_bitmap which = 0; which < BITMAP_COUNT; which++)
        cfg.bitmaps[which] = server.bitmaps[which];
    server.image =
        (struct mirror_image){ .image_fd = MIRROR_IMAGE_FD, .state_fd = MIRROR_STATE_FD };
    rc = mirror_image_load(&server.image, server.bitmaps[BITMAP_MARKS]);
    if (rc == 0)
        rc = mirror_image_open_checksums(&server.image, dir, server.bitmaps[BITMAP_DIRTY]);
    if (rc == 0 && server.image.is_thin)
        rc = mirror_image_find_used(&server.image, cfg.used = server.bitmaps[BITMAP_COUNT]);
    if (rc == 0)
        rc = open_points();
    cfg.points = server.points;
    cfg.has_no_checksums = server.image.checksums_fd < 0;
    cfg.state = server.image.header.state;
    memcpy(cfg.key, server.image.key, sizeof(cfg.key));
    if (rc == 0)
        rc = replica_new(&cfg, &server.replica);
    for (enum replica_link link = 0; link < LINK_COUNT && rc == 0; link++)
        rc = network_init(&server.networks[link], server.replica, link, server.image.header.secret);
    return rc;
}

/* Returns whether this process is a mirror that has announced its shutdown but is still connected
 * to the holder. The process must keep running until the holder disconnects or the connection times
 * out. */
static bool is_leaving(void)
{
    const struct mirror_status s = replica_status(server.replica);

    return server.departs && s.is_connected && !s.is_serving && s.is_behind;
}

/* Saves the checksums before the process exits. Waits at most CLOSE_NS, because a disk that hangs
 * must not delay the exit. After a timeout, the next process computes some checksums again. */
static void close_replica(void)
{
    const mono_ns deadline = clock_mono() + CLOSE_NS;

    replica_close(server.replica);
    for (step(); !replica_is_closed(server.replica) && clock_mono() < deadline; step())
        read_events();
}

int serve_copy(const char *dir, struct errmsg *why)
{
    int rc;

    lock_code();
    rc = sodium_init() < 0 ? -EIO : open_replica(dir);
    if (rc == 0)
        rc = isolate();
    if (rc == 0)
        rc = disk_open(&server.image);
    if (rc < 0)
        return errmsg_system(why, rc, "the shoal-mirror process cannot start");
    (void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        server.clients[i].fd = -1;
    while (!server.exits || is_leaving()) {
        read_events();
        step();
    }
    close_replica();
    return 0;
}
