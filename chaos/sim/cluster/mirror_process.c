/* chaos/sim/cluster/mirror_process.c - Runs the real protocol of a mirrored volume over the disks and
 * the network of simulated computers, as `shoal-mirror` does.
 *
 * The process needs power, but no daemon. A sync and a message each take one step. A cut of the
 * network holds messages back, as TCP does. While a task runs, it writes and flushes now and then. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/mirrors.h"

#define STEP_NS      (25 * NS_PER_MS)
#define WRITE_CHANCE 0.2 /* in each step */

/* --- The disk */

static int disk_error(const struct sim_image *m)
{
    return disk_fails(m->computer) ? -EIO : 0;
}

static bool has_cached_checksums(UNUSED void *image, UNUSED uint64_t offset, UNUSED size_t len)
{
    return true;
}

static void ignore_block(UNUSED void *image, UNUSED uint64_t offset, UNUSED struct slice data)
{
}

/* Checksums are on disk at once, and so may be newer than the data after a loss of power. */
static int read_checksums(void *image, uint64_t offset, uint8_t *out, size_t len)
{
    const struct sim_image *m = image;

    memcpy(out, m->checksums + offset, len);
    return 0;
}

static int save_checksums(UNUSED void *ctx)
{
    return 0;
}

static int write_checksums(void *image, uint64_t offset, struct slice checksums)
{
    struct sim_image *m = image;

    memcpy(m->checksums + offset, checksums.ptr, checksums.len);
    return 0;
}

static int save_state(void *image, const struct replica_state *state)
{
    struct sim_image *m = image;

    if (disk_error(m) == 0)
        m->state = *state;
    return disk_error(m);
}

static int save_bits(void *image, enum replica_bitmap which, UNUSED size_t offset,
                     struct slice bits)
{
    struct sim_image *m = image;

    if (disk_error(m) == 0)
        m->saved_bitmaps[which] = bits.ptr[0];
    return disk_error(m);
}

/* All requests take effect at once. Only the end of a sync waits for the next step. */
static void submit(void *image, struct disk_request *q)
{
    struct sim_image *m = image;

    q->result = 0;
    if (q->verb == VERB_READ && q->data != NULL)
        memcpy(q->data, (const uint8_t *)&m->cache + q->offset, q->len);
    else if (q->verb == VERB_WRITE)
        memcpy((uint8_t *)&m->cache + q->offset, q->data, q->len);
    else if (q->verb == VERB_SAVE_BITS)
        q->result = save_bits(m, q->bitmap, q->offset, slice_of(q->data, q->len));
    else if (q->verb == VERB_SAVE_STATE)
        q->result = save_state(m, q->state);
    if (q->verb != VERB_SYNC) {
        list_push_back(&m->ended, &q->link);
        return;
    }
    m->sync = q;
    m->syncing = m->cache;
}

static void end_sync(struct sim_image *m)
{
    struct disk_request *sync = m->sync;

    m->sync = NULL;
    if (disk_error(m) == 0)
        m->disk = m->syncing;
    replica_end_request(m->replica, sync, disk_error(m));
}

static void run_replica(struct sim_image *m)
{
    do {
        for (struct list *it; (it = list_pop_front(&m->ended)) != NULL;) {
            struct disk_request *q = CONTAINER_OF(it, struct disk_request, link);

            replica_end_request(m->replica, q, q->result);
        }
        (void)replica_step(m->replica, m->computer->world->clock.now);
    } while (!list_is_empty(&m->ended));
}

/* --- The connection. An end that closes it does not notify the other end. */

static bool is_cut(const struct sim_image *a, const struct sim_image *b)
{
    const struct sim_net *net = &a->computer->world->net;

    return net->cut[a->computer->index][b->computer->index] ||
           net->cut[b->computer->index][a->computer->index];
}

/* Returns the other end of the connection; NULL: it is closed. */
static struct sim_link *far_end(const struct sim_link *l)
{
    for (enum replica_link link = 0; link < LINK_COUNT && l->connection != 0; link++)
        if (l->peer->links[link].connection == l->connection)
            return &l->peer->links[link];
    return NULL;
}

static void send_message(void *image, enum replica_link link, const uint8_t head[REPLICA_HEAD_LEN],
                         struct slice data)
{
    struct sim_link *to = far_end(&((const struct sim_image *)image)->links[link]);
    size_t at;

    if (to == NULL)
        return;
    at = (to->inbox_first + to->inbox_count++) % IMAGE_INBOX_LEN;
    CHECK(to->inbox_count <= IMAGE_INBOX_LEN);
    CHECK(data.len <= sizeof(to->inbox[at].bytes) - REPLICA_HEAD_LEN);
    to->inbox[at].len = REPLICA_HEAD_LEN + data.len;
    memcpy(to->inbox[at].bytes, head, REPLICA_HEAD_LEN);
    if (data.len > 0)
        memcpy(to->inbox[at].bytes + REPLICA_HEAD_LEN, data.ptr, data.len);
}

static bool can_send(void *image, enum replica_link link)
{
    const struct sim_link *to = far_end(&((const struct sim_image *)image)->links[link]);

    return to == NULL || to->inbox_count < IMAGE_INBOX_LEN / 2;
}

static void disconnect(void *image, enum replica_link link)
{
    struct sim_image *m = image;

    m->links[link].connection = 0;
    m->links[link].inbox_count = 0;
}

static void exchange_links(void *image)
{
    struct sim_link *links = ((struct sim_image *)image)->links;
    const struct sim_link of_mirror = links[LINK_PEER];

    links[LINK_PEER] = links[LINK_SPARE];
    links[LINK_SPARE] = of_mirror;
}

static bool is_peer_of(const struct sim_image *m, enum replica_link link,
                       const struct sim_image *other)
{
    return m->replica != NULL &&
           memcmp(replica_peer(m->replica, link)->key, other->key, MIRROR_KEY_LEN) == 0;
}

/* The daemon of the other computer accepts the connection, and passes it to the process. */
static void dial(struct sim_image *m, enum replica_link link)
{
    struct mirrors *all = m->computer->world->mirrors;
    uint8_t salt[REPLICA_SALT_LEN], hello[REPLICA_HELLO_LEN], refusal[REPLICA_HEAD_LEN];
    struct sim_image *to = all->images;

    while (to != NULL && !(is_peer_of(m, link, to) && is_peer_of(to, LINK_PEER, m)))
        to = to->next;
    if (to == NULL || is_cut(m, to) || to->computer->daemon == NULL ||
        !computer_may_dial(m->computer, to->computer))
        return;
    prng_bytes(&all->prng, salt, sizeof(salt));
    replica_greet(m->replica, link, REPLICA_PROTOCOL, salt, hello);
    if (!replica_accept(to->replica, REPLICA_PROTOCOL, hello, refusal)) {
        replica_receive(m->replica, link, slice_of(refusal, sizeof(refusal)));
        return;
    }
    m->links[link].peer = to;
    to->links[LINK_PEER].peer = m;
    m->links[link].connection = to->links[LINK_PEER].connection = ++all->connections;
}

static void use_link(struct sim_image *m, enum replica_link link)
{
    struct sim_link *l = &m->links[link];

    while (l->inbox_count > 0 && !is_cut(m, l->peer) && replica_can_receive(m->replica)) {
        size_t at = l->inbox_first;

        l->inbox_first = (at + 1) % IMAGE_INBOX_LEN;
        l->inbox_count--;
        replica_receive(m->replica, link, slice_of(l->inbox[at].bytes, l->inbox[at].len));
    }
    if (replica_wants_to_dial(m->replica, link))
        dial(m, link);
}

/* --- The process */

static void detach(void *image)
{
    struct sim_image *m = image;

    m->is_attached = false;
    m->flush = 0;
}

static void start(struct sim_image *m)
{
    static const struct replica_io io = { .submit = submit,
                                          .has_cached_checksums = has_cached_checksums,
                                          .read_checksums = read_checksums,
                                          .write_checksums = write_checksums,
                                          .save_checksums = save_checksums,
                                          .save_state = save_state,
                                          .save_bits = save_bits,
                                          .keep = ignore_block,
                                          .send = send_message,
                                          .can_send = can_send,
                                          .disconnect = disconnect,
                                          .detach = detach,
                                          .exchange_links = exchange_links };
    struct replica_config cfg = { .io = &io,
                                  .ctx = m,
                                  .sector_len = sizeof(uint64_t),
                                  .block_sectors = 1,
                                  .extent_blocks = 1,
                                  .sync_every = 4 * sizeof(struct sim_blocks),
                                  .write_len_max = 16,
                                  .queue_depth = 16,
                                  .queue_len = 256,
                                  .state = m->state,
                                  .bitmaps = { &m->bitmaps[BITMAP_MARKS],
                                               &m->bitmaps[BITMAP_DIRTY] },
                                  .bitmap_len = 1 };

    list_init(&m->ended);
    memcpy(m->bitmaps, m->saved_bitmaps, sizeof(m->bitmaps));
    memcpy(cfg.key, m->key, sizeof(cfg.key));
    CHECK(replica_new(&cfg, &m->replica) == 0);
}

void image_command(struct sim_image *m, const struct mirror_command *command)
{
    struct mirror_command small = *command; /* borrows */

    if (m->replica == NULL)
        start(m);
    small.set.size = sizeof(struct sim_blocks);
    replica_command(m->replica, &small);
}

void image_stop(struct sim_image *m)
{
    replica_free(m->replica);
    m->replica = NULL;
    m->sync = NULL;
    m->cache = m->disk;
    disconnect(m, LINK_PEER);
    disconnect(m, LINK_SPARE);
    detach(m);
}

void image_write(struct sim_image *m, const uint64_t *file, uint64_t restore)
{
    uint64_t content = lineage_write(m->computer->world, m->cache.content);

    if (file != NULL &&
        replica_write(m->replica, (uint64_t)((const uint8_t *)file - (const uint8_t *)&m->cache),
                      slice_of(&restore, sizeof(restore))) == 0)
        return;
    m->flush = replica_write(m->replica, 0, slice_of(&content, sizeof(content)));
    replica_flush(m->replica);
    run_replica(m);
}

static void run_application(struct sim_image *m)
{
    const struct sim_mirrored *v = mirrored_of(m->computer->world, m->volume);

    if (m->flush != 0 && m->flush <= replica_flushed(m->replica)) {
        m->flush = 0;
        check_acknowledged(m);
    }
    if (!m->is_attached || !volume_is_written(m->computer, m->volume))
        return;
    check_complete(m);
    if (m->flush == 0 && v->files <= v->size && replica_can_write(m->replica) &&
        prng_chance(&m->computer->world->mirrors->prng, WRITE_CHANCE))
        image_write(m, NULL, 0);
}

static void step_images(struct world *w)
{
    for (struct sim_image *m = w->mirrors->images; m != NULL; m = m->next) {
        if (m->replica == NULL)
            continue;
        if (m->sync != NULL)
            end_sync(m);
        use_link(m, LINK_PEER);
        if (w->clock.now >= w->mirrors->spare_stalls_until)
            use_link(m, LINK_SPARE);
        run_replica(m);
        run_application(m);
    }
}

/* --- The images of a computer */

struct sim_image *image_make(struct computer *c, const struct copy_command *command)
{
    struct mirrors *all = c->world->mirrors;
    struct sim_image *m = calloc(1, sizeof(*m));

    CHECK(m != NULL);
    m->next = all->images;
    m->computer = c;
    m->id = command->copy_id;
    (void)snprintf(m->volume, sizeof(m->volume), "%s", command->volume);
    m->state = (struct replica_state){ .is_partial = true, .summed_extents = REPLICA_ALL_SUMMED };
    prng_bytes(&all->prng, m->key, sizeof(m->key));
    all->images = m;
    return m;
}

struct sim_image *image_find(const struct computer *c, const struct id *id)
{
    struct sim_image *m = c->world->mirrors->images;

    while (m != NULL && !(m->computer == c && id_equal(&m->id, id)))
        m = m->next;
    return m;
}

struct sim_image *image_mounted_on(const struct computer *c, const char *volume)
{
    struct sim_image *m = c->world->mirrors == NULL ? NULL : c->world->mirrors->images;

    while (m != NULL && !(m->computer == c && m->is_attached && strcmp(m->volume, volume) == 0))
        m = m->next;
    return m;
}

bool volume_is_mirrored_anywhere(const struct world *w, const char *name)
{
    const struct sim_image *m = w->mirrors == NULL ? NULL : w->mirrors->images;

    while (m != NULL && strcmp(m->volume, name) != 0)
        m = m->next;
    return m != NULL;
}

uint64_t mirrors_room(const struct computer *c)
{
    uint64_t room = c->machine.disk != 0 ? c->machine.disk : UINT64_MAX;

    for (const struct sim_image *m = c->world->mirrors->images; m != NULL; m = m->next)
        room -= m->computer == c ? m->allocated : 0;
    return room;
}

void mirrors_lose_power(struct computer *c)
{
    struct sim_image *m = c->world->mirrors == NULL ? NULL : c->world->mirrors->images;

    for (; m != NULL; m = m->next) {
        if (m->computer != c)
            continue;
        image_stop(m);
        m->has_mount = false;
    }
}

/* --- All images */

static void on_step(void *world, UNUSED uint64_t arg)
{
    struct world *w = world;

    if (w->over)
        return;
    step_images(w);
    sim_clock_after(&w->clock, STEP_NS, on_step, w, 0);
}

void mirrors_open(struct world *w)
{
    w->mirrors = calloc(1, sizeof(*w->mirrors));
    CHECK(w->mirrors != NULL);
    w->mirrors->prng = prng_fork(&w->workload, "mirrors");
    on_step(w, 0);
}

void mirrors_deinit(struct world *w)
{
    while (w->mirrors != NULL && w->mirrors->images != NULL) {
        struct sim_image *m = w->mirrors->images;

        w->mirrors->images = m->next;
        replica_free(m->replica);
        free(m);
    }
    free(w->mirrors);
}
