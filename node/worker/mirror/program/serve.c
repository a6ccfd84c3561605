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
#include "node/worker/mirror/control.h"
#include "node/worker/mirror/image.h"
#include "node/worker/mirror/program/commands.h"
#include "node/worker/mirror/program/device.h"
#include "node/worker/mirror/program/network.h"

#define EXTENT_BLOCKS 64
#define SYNC_EVERY    (16 * MIB)
#define CLIENTS_MAX   8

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

static struct {
    struct mirror_image image;
    uint8_t marks[MIRROR_MARKS_LEN];
    struct replica *replica;
    struct network network;
    struct client clients[CLIENTS_MAX];
    int sync_pair[2];
    bool is_sync_due, exits;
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

static void begin_sync(UNUSED void *ctx)
{
    server.is_sync_due = true; /* after the mirror was asked, which has the longer way */
}

static int save_state(UNUSED void *ctx, const struct replica_state *state)
{
    return mirror_image_save_state(&server.image, state);
}

static int save_marks(UNUSED void *ctx, size_t offset, struct slice marks)
{
    return mirror_image_save_marks(&server.image, offset, marks);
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
    for (int err; read(server.sync_pair[1], &err, 1) == 1;) {
        err = fdatasync(MIRROR_IMAGE_FD) < 0 ? -errno : 0;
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
    if (packet.kind == MIRROR_DETACH || packet.kind == MIRROR_EXIT)
        device_detach();
    server.exits = server.exits || packet.kind == MIRROR_EXIT;
    fields_deinit(&mirror_packet_type, &packet);
}

/* The daemon asks every second, and is woken for what cannot wait so long. */
static void inform(struct client *c)
{
    struct mirror_status s = replica_status(server.replica);

    s.is_attached = device_is_attached();
    s.dial_error = s.is_serving ? server.network.dial_error : 0;
    if (!c->has_asked && s.wish == c->told.wish && s.is_attached == c->told.is_attached &&
        s.is_connected == c->told.is_connected)
        return;
    IGNORE(mirror_control_send(
        c->fd, &(struct mirror_packet){ .kind = c->has_asked ? MIRROR_STATUS : MIRROR_CHANGED,
                                        .status = s })); /* it asks again */
    *c = (struct client){ .fd = c->fd, .is_watching = c->has_asked, .told = s };
}

/* --- The loop */

static void read_events(void)
{
    struct pollfd polls[POLLS];
    const mono_ns now = clock_mono(), wake_at = network_prepare(&server.network, polls);
    struct client *vacant = NULL;
    int err;

    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        polls[AT_CLIENTS + i] = (struct pollfd){ server.clients[i].fd, POLLIN, 0 };
        vacant = server.clients[i].fd < 0 ? &server.clients[i] : vacant;
    }
    polls[AT_DEVICE] = (struct pollfd){ device_fd(), POLLIN, 0 };
    polls[AT_SYNC] = (struct pollfd){ server.sync_pair[0], POLLIN, 0 };
    polls[AT_LISTENER] = (struct pollfd){ vacant == NULL ? -1 : MIRROR_LISTENER_FD, POLLIN, 0 };
    if (poll(polls, POLLS, (int)(MIN(MAX(wake_at, now) - now, REPLICA_TICK_NS) / NS_PER_MS) + 1) <
        0)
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

/* Sending may make room for which the replica has waited. */
static void step(void)
{
    for (bool was_full = true; was_full;) {
        replica_step(server.replica, clock_mono());
        was_full = !network_can_send(&server.network);
        network_write(&server.network);
        was_full = was_full && network_can_send(&server.network);
    }
    if (server.is_sync_due)
        CHECK(write(server.sync_pair[0], "", 1) == 1);
    server.is_sync_due = false;
    device_step();
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        if (server.clients[i].has_asked || server.clients[i].is_watching)
            inform(&server.clients[i]);
}

/* --- The start */

/* It gives up all mounts: as the last user of its own volume, it would wait for itself at its exit. The
 * other calls need CAP_SYS_RESOURCE, and the daemon warns if it lacks that. */
static int isolate(void)
{
    (void)setsid();
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
    IGNORE(file_write("/proc/self/oom_score_adj", slice_of_str("-1000"), 0));
    if (sodium_init() < 0 || OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) != 1)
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

static int open_replica(void)
{
    static const struct replica_io io = { read_image, write_image, begin_sync,
                                          save_state, save_marks,  send_message,
                                          can_send,   disconnect,  detach };
    struct replica_config cfg = { .io = &io,
                                  .block_len = MIRROR_EXTENT_LEN / EXTENT_BLOCKS,
                                  .extent_blocks = EXTENT_BLOCKS,
                                  .sync_every = SYNC_EVERY,
                                  .marks = server.marks,
                                  .marks_len = sizeof(server.marks) };
    int rc;

    server.image =
        (struct mirror_image){ .image_fd = MIRROR_IMAGE_FD, .state_fd = MIRROR_STATE_FD };
    rc = mirror_image_load(&server.image, server.marks);
    cfg.state = server.image.header.state;
    memcpy(cfg.key, server.image.key, sizeof(cfg.key));
    if (rc == 0)
        rc = replica_new(&cfg, &server.replica);
    return rc < 0 ? rc : network_init(&server.network, server.replica, server.image.header.secret);
}

int serve_copy(struct errmsg *why)
{
    int rc = isolate();

    if (rc == 0)
        rc = open_replica();
    if (rc == 0)
        rc = start_sync_thread();
    if (rc < 0)
        return errmsg_system(why, rc, "the shoal-mirror process cannot start");
    (void)mlockall(MCL_CURRENT | MCL_FUTURE); /* needs CAP_IPC_LOCK */
    for (size_t i = 0; i < CLIENTS_MAX; i++)
        server.clients[i].fd = -1;
    while (!server.exits) {
        read_events();
        step();
    }
    return 0;
}
