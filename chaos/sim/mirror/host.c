/* Gives a simulated replica its process and its connection. */
#include <string.h>

#include "base/check.h"
#include "base/unconst.h"
#include "chaos/sim/mirror/world.h"
#include "mirror/protocol/impl.h"

/* --- The connection. An end that closes tells the other nothing. */

/* Returns the other end of the connection; NULL: it is closed. */
static struct link *far_end(const struct link *l)
{
    for (enum replica_link link = 0; link < LINK_COUNT && l->connection != 0; link++)
        if (l->peer->links[link].connection == l->connection)
            return &l->peer->links[link];
    return NULL;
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

static void send(void *ctx, enum replica_link link, const uint8_t head[REPLICA_HEAD_LEN],
                 struct slice data)
{
    struct link *to = far_end(&((const struct host *)ctx)->links[link]);

    if (to != NULL)
        put(&to->inbox, head, data);
}

static bool can_send(void *ctx, enum replica_link link)
{
    const struct link *to = far_end(&((const struct host *)ctx)->links[link]);

    return to == NULL || to->inbox.count < 8;
}

static void disconnect(void *ctx, enum replica_link link)
{
    struct link *l = &((struct host *)ctx)->links[link];

    l->connection = l->inbox.count = 0;
    l->is_greeting = false;
}

static void exchange_links(void *ctx)
{
    struct link *links = ((struct host *)ctx)->links;
    const struct link of_mirror = links[LINK_PEER];

    links[LINK_PEER] = links[LINK_SPARE];
    links[LINK_SPARE] = of_mirror;
}

struct host *host_with(struct mirror_world *w, const struct mirror_copy *c)
{
    for (size_t i = 0; i < HOSTS; i++)
        if (memcmp(w->hosts[i].copy.key, c->key, sizeof(c->key)) == 0)
            return &w->hosts[i];
    return NULL;
}

static void deliver_hello(struct host *h, enum replica_link link)
{
    struct host *to = host_with(h->world, replica_peer(h->replica, link));
    struct link *l = &h->links[link];
    uint8_t refusal[REPLICA_HEAD_LEN];

    l->is_greeting = false;
    if (to == NULL || to->replica == NULL ||
        host_with(h->world, replica_peer(to->replica, LINK_PEER)) != h) {
        replica_disconnect(h->replica, link);
    } else if (replica_accept(to->replica, REPLICA_PROTOCOL, l->hello, refusal)) {
        l->peer = to;
        to->links[LINK_PEER].peer = h;
        l->connection = to->links[LINK_PEER].connection = ++h->world->connections;
    } else {
        put(&l->inbox, refusal, slice_of(NULL, 0));
    }
}

static void use_link(struct host *h, enum replica_link link)
{
    struct link *l = &h->links[link];
    struct wire *in = &l->inbox;
    uint8_t salt[REPLICA_SALT_LEN];
    size_t at = in->first;

    if (replica_wants_to_dial(h->replica, link)) {
        prng_bytes(&h->world->random, salt, sizeof(salt));
        replica_greet(h->replica, link, REPLICA_PROTOCOL, salt, l->hello);
        l->is_greeting = true;
    } else if (l->is_greeting) {
        deliver_hello(h, link);
    } else if (in->count > 0 && replica_can_receive(h->replica)) {
        in->first = (at + 1) % WIRE_LEN;
        in->count--;
        replica_receive(h->replica, link, slice_of(in->messages[at].bytes, in->messages[at].len));
    }
}

void host_use_network(struct host *h)
{
    for (enum replica_link link = 0; link < LINK_COUNT && !h->is_stalled[STALL_NETWORK]; link++)
        use_link(h, link);
}

/* --- The process */

static void detach(void *ctx)
{
    struct host *h = ctx;

    /* A discard may have been sent in this very step, as any open write. */
    for (const struct open_write *o = h->writes; o < h->writes + h->write_count; o++)
        for (size_t i = o->at; o->is_discard && !h->has_successor && i < o->at + o->count; i++)
            h->world->last_discard[i] = o->content;
    h->epoch = h->flush_count = h->write_count = 0;
}

static wall_ns wall_time(void *ctx)
{
    const struct host *h = ctx;

    return world_wall_time(h->world) + (h->world->now < h->clock_wrong_until ? h->clock_error : 0);
}

static void release(UNUSED void *ctx, struct slice memory)
{
    memset(unconst(memory.ptr), 0, memory.len);
}

struct image host_image(const struct host *h)
{
    struct image image = h->cache.image;

    if (h->replica == NULL)
        return image;
    LIST_EACH (it, &h->replica->queue.unfinished) {
        const struct buffer *b = CONTAINER_OF(it, const struct buffer, link);

        if (b->state == BUFFER_WRITES)
            memcpy((uint8_t *)image.sectors + b->offset, b->data, b->len);
    }
    return image;
}

bool host_has_summed(const struct host *h, size_t sector)
{
    return !has_bit(h->replica->checksums.stale, sector / (SECTORS / EXTENTS));
}

bool host_is_thin(const struct host *h)
{
    return (h->world->options.thin >> (h - h->world->hosts) & 1) != 0;
}

static uint8_t *find_used(struct host *h)
{
    memset(h->used, 0, sizeof(h->used));
    for (size_t i = 0; i < SECTORS; i++)
        if (h->cache.checksums.sectors[i] != 0)
            set_bit(h->used, i / (SECTORS / EXTENTS));
    return h->used;
}

static int open_log(struct host *h)
{
    const struct point_log_config cfg = { .store = { &point_disk_io, h, SECTOR_LEN },
                                          .interval =
                                              (int64_t)(h->world->options.interval_ms * NS_PER_MS),
                                          .points_max = POINTS_MAX,
                                          .step_len = 8 * SECTOR_LEN,
                                          .gap_len = POINTS_MAX,
                                          .draft_sync_len = 16 * SECTOR_LEN,
                                          .padding_len = 62 * SECTOR_LEN,
                                          .cache_len = 1 };

    return cfg.interval == 0 ? 0 : point_log_open(&cfg, /*is_trusted=*/true, &h->log);
}

void host_start_replica(struct host *h)
{
    static struct replica_io io = { .send = send,
                                    .can_send = can_send,
                                    .disconnect = disconnect,
                                    .detach = detach,
                                    .wall_time = wall_time,
                                    .release = release,
                                    .exchange_links = exchange_links };
    struct replica_config cfg = { .io = &io,
                                  .ctx = h,
                                  .sector_len = SECTOR_LEN,
                                  .block_sectors = 2,
                                  .extent_blocks = 2,
                                  .sync_every = 16 * SECTOR_LEN,
                                  .write_len_max = 2 * BLOCK_HASH_LEN,
                                  .queue_depth = QUEUE_DEPTH,
                                  .joins_syncs = true,
                                  .queue_len = 8 * BLOCK_HASH_LEN,
                                  .state = h->disk.state,
                                  .bitmaps = { h->bitmaps[BITMAP_MARKS], h->bitmaps[BITMAP_DIRTY] },
                                  .bitmap_len = MARKS_LEN };

    disk_fill_io(&io);
    h->started_at = h->world->now;
    if (h->world->options.long_steps == 0)
        h->clock_wrong_until = 0;
    memcpy(h->bitmaps, h->disk.bitmaps, sizeof(h->bitmaps));
    memcpy(cfg.key, h->copy.key, sizeof(cfg.key));
    if (open_log(h) < 0) {
        host_stop_replica(h, /*loses_power=*/true); /* its disk has failed */
        return;
    }
    cfg.points = h->log;
    cfg.used = host_is_thin(h) ? find_used(h) : NULL;
    CHECK(replica_new(&cfg, &h->replica) == 0);
    points_check(h);
}

void host_stop_replica(struct host *h, bool loses_power)
{
    host_abandon_requests(h);
    replica_free(h->replica);
    point_log_free(h->log);
    h->replica = NULL;
    h->log = NULL;
    memset(h->reads, 0, sizeof(h->reads));
    memset(h->syncing_points, 0, sizeof(h->syncing_points));
    h->is_departing = false;
    h->good_calls = 0;
    disconnect(h, LINK_PEER);
    disconnect(h, LINK_SPARE);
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
