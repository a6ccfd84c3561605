/* Messages of the other copy, in either role: none leads outside the image or its marks. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "mirror/protocol/replica.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static uint8_t image[160], checksums[160], bitmaps[BITMAP_COUNT][2];

static struct list requests;

static int save_state(UNUSED void *ctx, UNUSED const struct replica_state *state)
{
    return 0;
}

static int read_checksums(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    CHECK(offset < sizeof(checksums) && len <= sizeof(checksums) - offset);
    memcpy(out, checksums + offset, len);
    return 0;
}

static int save_checksums(UNUSED void *ctx)
{
    return 0;
}

static int write_checksums(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    CHECK(offset < sizeof(checksums) && data.len <= sizeof(checksums) - offset);
    memcpy(checksums + offset, data.ptr, data.len);
    return 0;
}

static int save_bits(UNUSED void *ctx, enum replica_bitmap which, size_t offset, struct slice bits)
{
    CHECK(offset + bits.len <= sizeof(bitmaps[which]));
    return 0;
}

static void keep(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    CHECK(offset < sizeof(image) && data.len <= sizeof(image) - offset);
}

static bool has_cached_checksums(void *ctx, uint64_t offset, size_t len)
{
    keep(ctx, offset, slice_of(image, len));
    return true;
}

static void submit(void *ctx, struct disk_request *q)
{
    if (q->verb == VERB_READ || q->verb == VERB_WRITE || q->verb >= VERB_ALLOCATE)
        keep(ctx, q->offset, slice_of(image, q->len));
    if (q->verb == VERB_READ)
        memcpy(q->data, image + q->offset, q->len);
    else if (q->verb == VERB_WRITE || q->verb == VERB_PUNCH)
        memcpy(image + q->offset, q->data, q->len);
    else if (q->verb == VERB_SAVE_BITS)
        CHECK(save_bits(ctx, q->bitmap, q->offset, slice_of(q->data, q->len)) == 0);
    list_push_back(&requests, &q->link);
}

static void run(struct replica *r, struct replica_read *read, mono_ns now)
{
    for (int round = 0; round < 4; round++) {
        while (!list_is_empty(&requests))
            replica_end_request(
                r, CONTAINER_OF(list_pop_front(&requests), struct disk_request, link), 0);
        IGNORE(replica_read(r, read, &(struct slice){ 0 }));
        (void)replica_step(r, now);
    }
}

static void send(UNUSED void *ctx, UNUSED enum replica_link link,
                 UNUSED const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    CHECK(data.len <= REPLICA_DATA_LEN_MAX);
}

static bool can_send(UNUSED void *ctx, UNUSED enum replica_link link)
{
    return true;
}

static void disconnect(UNUSED void *ctx, UNUSED enum replica_link link)
{
}

static void ignore(UNUSED void *ctx)
{
}

/* --- The points' files, by the last digits of their numbers */

static struct {
    size_t len;
    uint8_t bytes[1024];
} files[8];

static int list_files(UNUSED void *ctx, UNUSED int (*each)(void *arg, uint64_t number),
                      UNUSED void *arg)
{
    return 0;
}

static int read_file(UNUSED void *ctx, uint64_t number, uint64_t offset, uint8_t *out, size_t len)
{
    number %= ARRAY_LEN(files);
    len = offset >= files[number].len ? 0 : MIN(len, files[number].len - offset);
    if (len > 0)
        memcpy(out, files[number].bytes + offset, len);
    return (int)len;
}

static int write_file(UNUSED void *ctx, uint64_t number, uint64_t offset, struct slice bytes)
{
    number %= ARRAY_LEN(files);
    if (offset + bytes.len > sizeof(files[0].bytes))
        return -ENOSPC;
    memcpy(files[number].bytes + offset, bytes.ptr, bytes.len);
    files[number].len = MAX(files[number].len, offset + bytes.len);
    return 0;
}

static int resize_file(UNUSED void *ctx, uint64_t number, uint64_t len)
{
    files[number % ARRAY_LEN(files)].len = MIN(len, sizeof(files[0].bytes));
    return 0;
}

static int remove_file(void *ctx, uint64_t number)
{
    return resize_file(ctx, number, 0);
}

static int sync_files(UNUSED void *ctx, UNUSED struct point_sync which)
{
    return 0;
}

static wall_ns wall_time(UNUSED void *ctx)
{
    return 1000;
}

static struct point_log *open_points(void)
{
    static const struct point_io io = { list_files,  read_file,   write_file,
                                        resize_file, remove_file, sync_files };
    const struct point_log_config cfg = { .store = { &io, NULL, 4 },
                                          .interval = 100,
                                          .points_max = 6,
                                          .step_len = 64,
                                          .draft_sync_len = 64,
                                          .gap_len = 3,
                                          .cache_len = 1 };
    struct point_log *log;

    memset(files, 0, sizeof(files));
    CHECK(point_log_open(&cfg, /*is_trusted=*/true, &log) == 0);
    return log;
}

/* --- The replica */

/* Each message follows a byte with its length. */
static void feed(uint8_t key, enum replica_link link, bool is_thin, const uint8_t *data, size_t len)
{
    static const struct replica_io io = { .submit = submit,
                                          .has_cached_checksums = has_cached_checksums,
                                          .read_checksums = read_checksums,
                                          .write_checksums = write_checksums,
                                          .save_checksums = save_checksums,
                                          .save_state = save_state,
                                          .save_bits = save_bits,
                                          .keep = keep,
                                          .send = send,
                                          .can_send = can_send,
                                          .disconnect = disconnect,
                                          .detach = ignore,
                                          .wall_time = wall_time };
    uint8_t used[sizeof(bitmaps[0])] = { 2 };
    const struct replica_config cfg = { .io = &io,
                                        .used = is_thin ? used : NULL,
                                        .key = { key },
                                        .sector_len = 4,
                                        .block_sectors = 2,
                                        .extent_blocks = 2,
                                        .sync_every = 64,
                                        .write_len_max = 128,
                                        .queue_depth = 4,
                                        .queue_len = 512,
                                        .points = open_points(),
                                        .state.summed_extents = REPLICA_ALL_SUMMED,
                                        .bitmaps = { bitmaps[BITMAP_MARKS], bitmaps[BITMAP_DIRTY] },
                                        .bitmap_len = sizeof(bitmaps[0]) };
    const struct mirror_command command = { .set = { 1, 1, sizeof(image), .holder.key = { 1 },
                                                     .mirror.key = { 2 }, .spare.key = { 3 } },
                                            .points = { .keep = 10000, .budget = 2048 } };
    uint8_t hello[REPLICA_HELLO_LEN] = { [7] = 1 }, other[REPLICA_HEAD_LEN] = { 0 };
    struct replica_read read = { .offset = 20, .len = 4 };
    struct replica *r;

    list_init(&requests);
    memset(image, 0, sizeof(image));
    memset(checksums, 0, sizeof(checksums));
    memset(bitmaps, 0, sizeof(bitmaps));
    image[20] = 1; /* a damaged sector, so that the holder accepts an answer to FETCH */
    CHECK(replica_new(&cfg, &r) == 0);
    replica_command(r, &command);
    if (replica_wants_to_dial(r, link))
        replica_greet(r, link, REPLICA_PROTOCOL, other, hello);
    else
        CHECK(replica_accept(r, REPLICA_PROTOCOL, hello, other));
    for (size_t at = 0; at < len && data[at] < len - at; at += 1u + data[at]) {
        run(r, &read, at);
        replica_receive(r, link, slice_of(data + at + 1, data[at]));
    }
    run(r, &read, len);
    replica_free(r);
    point_log_free(cfg.points);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    for (int is_thin = 0; is_thin <= 1; is_thin++) {
        feed(1, LINK_PEER, is_thin, data, len);
        feed(1, LINK_SPARE, is_thin, data, len);
        feed(2, LINK_PEER, is_thin, data, len);
    }
    return 0;
}
