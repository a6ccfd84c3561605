/* Gives a simulated replica its disk and its connection. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/mirror/world.h"

/* --- The disk */

int host_use_disk(struct host *h)
{
    h->good_calls -= h->good_calls > 1;
    return h->good_calls == 1 ? -EIO : 0;
}

/* A call that fails may have had its effect. */
static bool takes_effect(struct host *h, int err)
{
    return err == 0 || prng_chance(&h->world->random, 0.5);
}

static int read_image(void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    struct host *h = ctx;
    int err = 0;

    memcpy(out, &h->cache.image.sectors[offset / SECTOR_LEN], len);
    for (size_t i = 0; i < len / SECTOR_LEN; i++) {
        const enum damage damage = h->disk.damage[offset / SECTOR_LEN + i];

        out[i * SECTOR_LEN + 3] ^= damage == DAMAGE_NONE ? 0 : 0x40;
        err = damage >= DAMAGE_UNREADABLE ? -EIO : err;
    }
    return err;
}

static int write_image(void *ctx, uint64_t offset, struct slice data)
{
    struct host *h = ctx;

    memcpy(&h->cache.image.sectors[offset / SECTOR_LEN], data.ptr, data.len);
    for (size_t i = 0; i < data.len / SECTOR_LEN; i++)
        if (h->disk.damage[offset / SECTOR_LEN + i] != DAMAGE_PERMANENT)
            h->disk.damage[offset / SECTOR_LEN + i] = DAMAGE_NONE;
    return host_use_disk(h);
}

static void uncache(UNUSED void *ctx, UNUSED uint64_t offset, UNUSED size_t len)
{
}

static int read_checksums(void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    struct host *h = ctx;

    memcpy(out, &h->cache.checksums.sectors[offset / REPLICA_CHECKSUM_LEN], len);
    return host_use_disk(h);
}

static int write_checksums(void *ctx, uint64_t offset, struct slice checksums)
{
    struct host *h = ctx;

    memcpy(&h->cache.checksums.sectors[offset / REPLICA_CHECKSUM_LEN], checksums.ptr,
           checksums.len);
    return host_use_disk(h);
}

static void begin_sync(void *ctx, bool with_checksums)
{
    struct host *h = ctx;

    CHECK(!h->is_syncing);
    h->is_syncing = true;
    h->syncs_checksums = with_checksums;
    h->syncing = h->cache;
}

void host_end_sync(struct host *h)
{
    int err;

    if (!h->is_syncing || h->is_stalled[STALL_DISK])
        return;
    h->is_syncing = false;
    if (h->is_syncing_points) {
        replica_synced(h->replica, point_disk_end_sync(h));
        return;
    }
    err = host_use_disk(h);
    if (err < 0)
        h->cache = h->disk.files;
    else if (h->syncs_checksums)
        h->disk.files = h->syncing;
    else
        h->disk.files.image = h->syncing.image;
    replica_synced(h->replica, err);
}

/* Checksums are written back rarely, so that a missing sync of them shows. */
void host_write_back(struct host *h)
{
    uint64_t i = prng_below(&h->world->random, SECTORS);

    if (prng_chance(&h->world->random, 0.9))
        h->disk.files.image.sectors[i] = h->syncing.image.sectors[i] = h->cache.image.sectors[i];
    else
        h->disk.files.checksums.sectors[i] = h->syncing.checksums.sectors[i] =
            h->cache.checksums.sectors[i];
}

static int save_checksums(void *ctx)
{
    struct host *h = ctx;
    int err = host_use_disk(h);

    if (takes_effect(h, err))
        h->disk.files.checksums = h->syncing.checksums = h->cache.checksums;
    return err;
}

static int save_state(void *ctx, const struct replica_state *state)
{
    struct host *h = ctx;
    int err = host_use_disk(h);

    if (takes_effect(h, err))
        h->disk.state = *state;
    return err;
}

static int save_bits(void *ctx, enum replica_bitmap which, size_t offset, struct slice bits)
{
    struct host *h = ctx;
    int err = host_use_disk(h);

    for (size_t i = 0; i < bits.len; i++)
        if (takes_effect(h, err))
            h->disk.bitmaps[which][offset + i] = bits.ptr[i];
    return err;
}

static void keep(void *ctx, UNUSED uint64_t offset, UNUSED struct slice data)
{
    struct host *h = ctx;

    h->kept_count++;
}

/* --- The connection. An end that closes tells the other nothing. */

static bool is_heard(const struct host *h)
{
    return h->connection != 0 && h->peer->connection == h->connection;
}

static void put(struct wire *w, const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    size_t at = (w->first + w->count++) % WIRE_LEN;

    w->messages[at].len = REPLICA_HEAD_LEN + data.len;
    CHECK(w->count <= WIRE_LEN && w->messages[at].len <= sizeof(w->messages[at].bytes));
    memcpy(w->messages[at].bytes, head, REPLICA_HEAD_LEN);
    if (data.len > 0)
        memcpy(w->messages[at].bytes + REPLICA_HEAD_LEN, data.ptr, data.len);
}

static void send(void *ctx, const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    const struct host *h = ctx;

    if (is_heard(h))
        put(&h->peer->inbox, head, data);
}

static bool can_send(void *ctx)
{
    const struct host *h = ctx;

    return !is_heard(h) || h->peer->inbox.count < 8;
}

static void disconnect(void *ctx)
{
    struct host *h = ctx;

    h->connection = h->inbox.count = 0;
    h->is_greeting = false;
}

struct host *host_with(struct mirror_world *w, const struct mirror_copy *c)
{
    for (size_t i = 0; i < HOSTS; i++)
        if (memcmp(w->hosts[i].copy.key, c->key, sizeof(c->key)) == 0)
            return &w->hosts[i];
    return NULL;
}

static void deliver_hello(struct host *h)
{
    struct host *to = host_with(h->world, replica_peer(h->replica));
    uint8_t refusal[REPLICA_HEAD_LEN];

    h->is_greeting = false;
    if (to == NULL || to->replica == NULL || host_with(h->world, replica_peer(to->replica)) != h) {
        replica_disconnect(h->replica);
    } else if (replica_accept(to->replica, REPLICA_PROTOCOL, h->hello, refusal)) {
        h->peer = to;
        to->peer = h;
        h->connection = to->connection = ++h->world->connections;
    } else {
        put(&h->inbox, refusal, slice_of(NULL, 0));
    }
}

void host_use_network(struct host *h)
{
    struct wire *in = &h->inbox;
    uint8_t salt[REPLICA_SALT_LEN];
    size_t at = in->first;

    if (h->is_stalled[STALL_NETWORK])
        return;
    if (replica_wants_to_dial(h->replica)) {
        prng_bytes(&h->world->random, salt, sizeof(salt));
        replica_greet(h->replica, REPLICA_PROTOCOL, salt, h->hello);
        h->is_greeting = true;
    } else if (h->is_greeting) {
        deliver_hello(h);
    } else if (in->count > 0) {
        in->first = (at + 1) % WIRE_LEN;
        in->count--;
        replica_receive(h->replica, slice_of(in->messages[at].bytes, in->messages[at].len));
    }
}

/* --- The process */

static void detach(void *ctx)
{
    struct host *h = ctx;

    h->epoch = h->flush_count = 0;
}

static wall_ns wall_time(void *ctx)
{
    return world_wall_time(((const struct host *)ctx)->world);
}

struct image host_image(const struct host *h)
{
    struct image image = h->cache.image;

    if (h->log != NULL)
        (void)point_log_overlay(h->log, 0, (uint8_t *)image.sectors, sizeof(image.sectors));
    return image;
}

static int open_log(struct host *h)
{
    static const struct point_log_io io = { .write = write_image,
                                            .begin_image_sync = begin_sync,
                                            .begin_files_sync = point_disk_begin_sync };
    const struct point_log_config cfg = { .store = { &point_disk_io, h, SECTOR_LEN },
                                          .io = &io,
                                          .ctx = h,
                                          .interval =
                                              (int64_t)(h->world->options.interval_ms * NS_PER_MS),
                                          .points_max = POINTS_MAX,
                                          .held_len = 16 * SECTOR_LEN,
                                          .cache_len = 1 };

    return cfg.interval == 0 ? 0 : point_log_open(&cfg, /*is_trusted=*/true, &h->log);
}

void host_start_replica(struct host *h)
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
                                          .send = send,
                                          .can_send = can_send,
                                          .disconnect = disconnect,
                                          .detach = detach,
                                          .wall_time = wall_time };
    struct replica_config cfg = { .io = &io,
                                  .ctx = h,
                                  .sector_len = SECTOR_LEN,
                                  .block_sectors = 2,
                                  .extent_blocks = 2,
                                  .sync_every = 16 * SECTOR_LEN,
                                  .state = h->disk.state,
                                  .bitmaps = { h->bitmaps[BITMAP_MARKS], h->bitmaps[BITMAP_DIRTY] },
                                  .bitmap_len = MARKS_LEN };

    memcpy(h->bitmaps, h->disk.bitmaps, sizeof(h->bitmaps));
    memcpy(cfg.key, h->copy.key, sizeof(cfg.key));
    if (open_log(h) < 0) {
        host_stop_replica(h, /*loses_power=*/true); /* its disk has failed */
        return;
    }
    cfg.points = h->log;
    CHECK(replica_new(&cfg, &h->replica) == 0);
    points_check(h);
}

void host_stop_replica(struct host *h, bool loses_power)
{
    replica_free(h->replica);
    point_log_free(h->log);
    h->replica = NULL;
    h->log = NULL;
    h->is_syncing_points = false;
    memset(h->syncing_points, 0, sizeof(h->syncing_points));
    h->is_syncing = h->is_departing = false;
    h->good_calls = 0;
    disconnect(h);
    detach(h);
    for (uint64_t n = loses_power ? prng_below(&h->world->random, SECTORS) : 0; n > 0; n--)
        host_write_back(h);
    if (loses_power)
        h->cache = h->disk.files;
    if (loses_power && h->world->options.interval_ms != 0)
        point_disk_lose_power(h);
    /* A checksum cannot tell damage from a torn write where the last process has written. */
    for (size_t i = 0; i < SECTORS; i++)
        if ((h->disk.bitmaps[BITMAP_DIRTY][i / 4 / 8] >> (i / 4 % 8) & 1) != 0)
            h->disk.damage[i] = DAMAGE_NONE;
}
