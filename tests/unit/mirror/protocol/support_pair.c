/* Runs a holder and its mirror in memory. */
#include "tests/unit/mirror/protocol/support_pair.h"

#include <errno.h>

#include "base/byte_order.h"

struct pair pair;

/* --- The files of the points */

static struct pair_file *file_of(struct side *s, uint64_t number)
{
    assert_true(number < ARRAY_LEN(s->files));
    return &s->files[number];
}

static int list_files(void *side, int (*each)(void *arg, uint64_t number), void *arg)
{
    const struct side *s = side;
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(s->files) && rc == 0; i++)
        rc = s->files[i].exists ? each(arg, i) : 0;
    return rc;
}

static int read_file(void *side, uint64_t number, uint64_t offset, uint8_t *out, size_t len)
{
    const struct pair_file *f = file_of(side, number);

    if (!f->exists)
        return -ENOENT;
    len = offset >= f->len ? 0 : MIN(len, f->len - offset);
    memcpy(out, f->bytes + offset, len);
    return (int)len;
}

static int write_file(void *side, uint64_t number, uint64_t offset, struct slice bytes)
{
    struct pair_file *f = file_of(side, number);

    assert_true(f->exists && offset + bytes.len <= sizeof(f->bytes));
    memcpy(f->bytes + offset, bytes.ptr, bytes.len);
    f->len = MAX(f->len, offset + bytes.len);
    return ((struct side *)side)->files_error;
}

static int resize_file(void *side, uint64_t number, uint64_t len)
{
    file_of(side, number)->exists = true;
    file_of(side, number)->len = len;
    return 0;
}

static int remove_file(void *side, uint64_t number)
{
    file_of(side, number)->exists = false;
    return 0;
}

static int sync_files(UNUSED void *side, UNUSED struct point_sync which)
{
    return 0;
}

struct point_store pair_store(struct side *s)
{
    static const struct point_io files = { list_files,  read_file,   write_file,
                                           resize_file, remove_file, sync_files };

    return (struct point_store){ &files, s, SECTOR_LEN };
}

/* --- The image */

static int read_image(struct side *s, struct disk_request *q)
{
    assert_true(q->offset + q->len <= IMAGE_LEN);
    while (q->measures_unwritten && q->unwritten_len < q->len &&
           (s->unwritten_extents >> (q->offset + q->unwritten_len) / EXTENT_LEN & 1) != 0)
        q->unwritten_len += EXTENT_LEN;
    if (q->data == NULL)
        return 0;
    memcpy(q->data, s->image + q->offset, q->len);
    s->costs.reads++;
    s->costs.read_extents |= (size_t)1 << q->offset / EXTENT_LEN;
    if (s->bad_sector != 0 && s->bad_sector * SECTOR_LEN - q->offset < q->len)
        return -EIO;
    return s->read_error;
}

static int write_image(struct side *s, const struct disk_request *q)
{
    assert_true(q->offset + q->len <= IMAGE_LEN);
    if (!s->drops_writes)
        memcpy(s->image + q->offset, q->data, q->len);
    s->costs.writes++;
    s->costs.written += q->len;
    s->costs.punched += q->verb == VERB_PUNCH ? q->len : 0;
    return s->write_error;
}

static int allocate(struct side *s, const struct disk_request *q)
{
    s->costs.allocations++;
    s->last_allocation = *q;
    return s->allocation_error;
}

static bool has_cached_checksums(void *side, UNUSED uint64_t offset, UNUSED size_t len)
{
    return !((const struct side *)side)->has_cold_checksums;
}

static int read_checksums(void *side, uint64_t offset, uint8_t *out, size_t len)
{
    const struct side *s = side;

    assert_true(offset + len <= sizeof(s->checksums));
    memcpy(out, s->checksums + offset, len);
    return s->checksums_error;
}

static int write_checksums(void *side, uint64_t offset, struct slice data)
{
    struct side *s = side;

    assert_true(offset + data.len <= sizeof(s->checksums));
    memcpy(s->checksums + offset, data.ptr, data.len);
    return s->checksums_write_error;
}

static int save_checksums(void *side)
{
    ((struct side *)side)->costs.saves++;
    return ((struct side *)side)->checksums_save_error;
}

static int save_state(void *side, const struct replica_state *state)
{
    struct side *s = side;

    if (s->state_error != 0)
        return s->state_error;
    s->state = *state;
    s->costs.saves++;
    return 0;
}

static int save_bits(void *side, enum replica_bitmap which, size_t offset, struct slice bits)
{
    struct side *s = side;

    assert_true(offset + bits.len <= sizeof(s->saved_bitmaps[which]));
    memcpy(s->saved_bitmaps[which] + offset, bits.ptr, bits.len);
    s->costs.saves++;
    return s->bits_error;
}

static void keep(void *side, UNUSED uint64_t offset, struct slice data)
{
    ((struct side *)side)->costs.kept += data.len;
    ((struct side *)side)->last_kept_byte = data.ptr[0];
}

/* --- Requests. Each takes effect when it ends. */

#define REQUEST_AT(it) CONTAINER_OF(it, struct disk_request, link)

static void submit(void *side, struct disk_request *q)
{
    struct side *s = side;

    s->costs.syncs += q->verb == VERB_SYNC;
    s->costs.files_syncs += q->verb == VERB_SYNC_POINTS;
    list_push_back(&s->requests, &q->link);
}

static void end_request(struct side *s, struct disk_request *q)
{
    int err = 0;

    list_remove(&q->link);
    if (q->verb == VERB_READ)
        err = read_image(s, q);
    else if (q->verb == VERB_WRITE || q->verb == VERB_PUNCH)
        err = write_image(s, q);
    else if (q->verb == VERB_ALLOCATE)
        err = allocate(s, q);
    else if (q->verb == VERB_SAVE_BITS)
        err = save_bits(s, q->bitmap, q->offset, slice_of(q->data, q->len));
    else if (q->verb == VERB_SAVE_STATE)
        err = save_state(s, q->state);
    else
        err = q->verb == VERB_SYNC ? s->sync_error : s->files_sync_error;
    replica_end_request(s->replica, q, err);
}

/* Returns whether any has ended. */
static bool end_requests(struct side *s, bool ends_syncs)
{
    bool has_ended = false;

    LIST_EACH_SAFE (it, &s->requests) {
        const enum disk_verb verb = REQUEST_AT(it)->verb;

        if ((s->stuck_verbs >> verb & 1) != 0 ||
            (!ends_syncs && (verb == VERB_SYNC || verb == VERB_SYNC_POINTS)))
            continue;
        end_request(s, REQUEST_AT(it));
        has_ended = true;
    }
    return has_ended;
}

size_t pair_count_requests(const struct side *s, enum disk_verb verb)
{
    size_t count = 0;

    LIST_EACH (it, &s->requests)
        count += REQUEST_AT(it)->verb == verb;
    return count;
}

void pair_end_first(struct side *s, enum disk_verb verb)
{
    LIST_EACH (it, &s->requests) {
        if (REQUEST_AT(it)->verb == verb) {
            end_request(s, REQUEST_AT(it));
            return;
        }
    }
    fail_msg("no such request is under way");
}

void pair_settle(struct side *s)
{
    do
        (void)replica_step(s->replica, pair.now);
    while (end_requests(s, /*ends_syncs=*/false));
}

/* --- The connection */

static void send_message(void *side, enum replica_link link, const uint8_t head[REPLICA_HEAD_LEN],
                         struct slice data)
{
    struct side *s = side, *to = s == &pair.holder ? &pair.mirror : &pair.holder;

    assert_true(head[0] < ARRAY_LEN(s->costs.sent) && to->inbox_count < ARRAY_LEN(to->inbox));
    s->costs.sent[head[0]]++;
    s->last_sent[head[0]] =
        (struct message){ head[0], be_get(head + 1, 8), be_get(head + 9, 8), data };
    if (link == LINK_SPARE) {
        s->costs.sent_to_spare[head[0]]++;
        s->last_to_spare[head[0]] = s->last_sent[head[0]];
    }
    if (link == LINK_SPARE || pair.is_cut || !to->is_connected)
        return;
    memcpy(to->inbox[to->inbox_count].bytes, head, REPLICA_HEAD_LEN);
    if (data.len > 0)
        memcpy(to->inbox[to->inbox_count].bytes + REPLICA_HEAD_LEN, data.ptr, data.len);
    to->inbox[to->inbox_count++].len = REPLICA_HEAD_LEN + data.len;
}

static bool can_send(UNUSED void *side, UNUSED enum replica_link link)
{
    return !pair.is_congested;
}

static void disconnect(void *side, enum replica_link link)
{
    struct side *s = side;

    if (link == LINK_SPARE)
        return;
    s->is_connected = false;
    s->inbox_count = 0;
}

static void exchange_links(UNUSED void *side)
{
}

static void detach(void *side)
{
    ((struct side *)side)->detaches++;
}

static void release(void *side, UNUSED struct slice memory)
{
    ((struct side *)side)->releases++;
}

static wall_ns wall_time(UNUSED void *side)
{
    return FIRST_TIME + (wall_ns)pair.now - pair.set_back;
}

static void dial(void)
{
    uint8_t salt[REPLICA_SALT_LEN] = { 7 }, hello[REPLICA_HELLO_LEN], refusal[REPLICA_HEAD_LEN];

    replica_greet(pair.holder.replica, LINK_PEER, pair.protocol, salt, hello);
    if (replica_accept(pair.mirror.replica, pair.protocol, hello, refusal))
        pair.holder.is_connected = pair.mirror.is_connected = true;
    else
        replica_receive(pair.holder.replica, LINK_PEER, slice_of(refusal, sizeof(refusal)));
}

void pair_disconnect(void)
{
    replica_disconnect(pair.holder.replica, LINK_PEER);
    replica_disconnect(pair.mirror.replica, LINK_PEER);
}

void pair_deliver(struct side *to, struct message m)
{
    uint8_t bytes[sizeof(to->inbox[0].bytes)];
    uint8_t *data = be_put(be_put(be_put(bytes, m.kind, 1), m.at, 8), m.value, 8);

    if (m.data.len > 0)
        memcpy(data, m.data.ptr, m.data.len);
    replica_receive(to->replica, LINK_PEER, slice_of(bytes, REPLICA_HEAD_LEN + m.data.len));
}

/* --- Steps */

static void step(struct side *s)
{
    size_t taken = 0;

    for (; taken < s->inbox_count && replica_can_receive(s->replica); taken++)
        replica_receive(s->replica, LINK_PEER,
                        slice_of(s->inbox[taken].bytes, s->inbox[taken].len));
    s->inbox_count -= MIN(taken, s->inbox_count);
    memmove(s->inbox, s->inbox + taken, s->inbox_count * sizeof(*s->inbox));
    (void)end_requests(s, /*ends_syncs=*/!s->hangs);
    pair_settle(s);
}

void pair_run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms / TICK_MS; i++) {
        pair.now += TICK_MS * NS_PER_MS;
        if (!pair.is_cut && replica_wants_to_dial(pair.holder.replica, LINK_PEER))
            dial();
        for (int round = 0; round < 3; round++) {
            step(&pair.holder);
            step(&pair.mirror);
        }
    }
}

void pair_idle(uint64_t ms)
{
    for (; ms > 1000; ms -= REPLICA_TICK_NS / NS_PER_MS) {
        pair.now += REPLICA_TICK_NS - TICK_MS * NS_PER_MS;
        pair_run(TICK_MS);
    }
    pair_run(ms);
}

mono_ns pair_step_at(struct side *s, mono_ns now)
{
    pair.now = now;
    return replica_step(s->replica, now) - now;
}

void pair_cut(void)
{
    pair.is_cut = true;
    pair_disconnect();
}

void pair_forget_costs(void)
{
    pair.holder.costs = pair.mirror.costs = (struct costs){ 0 };
}

void pair_compare(bool is_urgent)
{
    pair.command.comparison++;
    pair.command.is_comparison_urgent = is_urgent;
    pair_command();
}

void pair_assert_no_buffers(const struct side *s)
{
    const struct queue *q = &s->replica->queue;

    assert_int_equal(q->buffer_count, 0);
    for (enum pool_name pool = 0; pool < POOL_COUNT; pool++)
        assert_true(pool_has_room(s->replica, pool, q->pools[pool].sectors * SECTOR_LEN));
}

void pair_run_until(uint64_t ms)
{
    assert_true(ms * NS_PER_MS >= pair.now);
    pair_run(ms - pair.now / NS_PER_MS);
}

void pair_command(void)
{
    replica_command(pair.holder.replica, &pair.command);
    replica_command(pair.mirror.replica, &pair.command);
}

uint64_t pair_begin_write(size_t sector, size_t count, uint8_t byte)
{
    uint8_t data[IMAGE_LEN];
    uint64_t number;

    memset(data, byte, sizeof(data));
    number =
        replica_write(pair.holder.replica, sector * SECTOR_LEN, slice_of(data, count * SECTOR_LEN));
    assert_int_not_equal(number, 0);
    replica_flush(pair.holder.replica);
    return number;
}

uint64_t pair_write(size_t sector, size_t count, uint8_t byte)
{
    const uint64_t number = pair_begin_write(sector, count, byte);

    pair_settle(&pair.holder);
    return number;
}

int pair_read(size_t sector, size_t count, uint8_t *out)
{
    struct replica_read read = { .offset = sector * SECTOR_LEN, .len = count * SECTOR_LEN };
    struct slice data;
    int rc;

    while ((rc = replica_read(pair.holder.replica, &read, &data)) == -EAGAIN &&
           end_requests(&pair.holder, /*ends_syncs=*/false))
        continue;
    if (rc == 0)
        memcpy(out, data.ptr, data.len);
    replica_cancel_read(pair.holder.replica, &read);
    return rc;
}

static void stop(struct side *s)
{
    replica_free(s->replica);
    point_log_free(s->log);
    s->replica = NULL;
    s->log = NULL;
    list_init(&s->requests);
    disconnect(s, LINK_PEER);
}

void pair_restart(struct side *s)
{
    static const struct replica_io io = { submit,         has_cached_checksums,
                                          read_checksums, write_checksums,
                                          save_checksums, save_state,
                                          save_bits,      keep,
                                          send_message,   can_send,
                                          disconnect,     detach,
                                          wall_time,      release,
                                          exchange_links };
    const struct point_log_config log = { .store = pair_store(s),
                                          .interval = POINTS_INTERVAL_NS,
                                          .points_max = 16,
                                          .step_len = 4 * SECTOR_LEN,
                                          .gap_len = pair.gap_len,
                                          .draft_sync_len = 16 * SECTOR_LEN,
                                          .padding_len = pair.padding_len,
                                          .cache_len = 4 };
    struct replica_config cfg = { .io = &io,
                                  .ctx = s,
                                  .key = { s == &pair.holder ? 1 : 2 },
                                  .sector_len = SECTOR_LEN,
                                  .block_sectors = BLOCK_LEN / SECTOR_LEN,
                                  .extent_blocks = EXTENT_LEN / BLOCK_LEN,
                                  .sync_every = 8 * EXTENT_LEN,
                                  .write_len_max = IMAGE_LEN,
                                  .queue_depth = QUEUE_DEPTH,
                                  .joins_syncs = pair.joins_syncs,
                                  .queue_len = 4 * IMAGE_LEN,
                                  .state = s->state,
                                  .bitmaps = { s->bitmaps[BITMAP_MARKS], s->bitmaps[BITMAP_DIRTY] },
                                  .bitmap_len = sizeof(s->bitmaps[0]) };

    stop(s);
    memcpy(s->bitmaps, s->saved_bitmaps, sizeof(s->bitmaps));
    assert_int_equal(point_log_open(&log, /*is_trusted=*/true, &s->log), 0);
    cfg.points = s->has_no_log ? NULL : s->log;
    cfg.used = s->is_thin ? s->used : NULL;
    cfg.has_no_checksums = s->has_no_checksums;
    assert_int_equal(replica_new(&cfg, &s->replica), 0);
}

int pair_end(UNUSED void **state)
{
    stop(&pair.holder);
    stop(&pair.mirror);
    memset(&pair, 0, sizeof(pair));
    return 0;
}

void pair_begin(int64_t points_keep)
{
    (void)pair_end(NULL);
    pair.gap_len = GAP_LEN;
    pair.protocol = REPLICA_PROTOCOL;
    pair.command.set =
        (struct mirror_set){ 1, 1, IMAGE_LEN, .holder.key = { 1 }, .mirror.key = { 2 } };
    pair.command.points = (struct points_command){ .keep = points_keep, .budget = MIB };
    pair.holder.state.summed_extents = pair.mirror.state.summed_extents = REPLICA_ALL_SUMMED;
    pair_restart(&pair.holder);
    pair_restart(&pair.mirror);
    pair_command();
    pair_run(100);
    assert_int_equal(HOLDER_STATUS.wish, WISH_ADD);
    pair.command.set.version++;
    pair.command.set.is_in_sync = true;
    pair_command();
}
