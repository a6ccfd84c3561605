/* Messages of the other copy, in either role: none leads outside the image or its marks. */
#include <string.h>

#include "base/check.h"
#include "node/worker/mirror/protocol/replica.h"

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
    if (q->verb == VERB_READ || q->verb == VERB_WRITE)
        keep(ctx, q->offset, slice_of(image, q->len));
    if (q->verb == VERB_READ)
        memcpy(q->data, image + q->offset, q->len);
    else if (q->verb == VERB_WRITE)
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

static void send(UNUSED void *ctx, UNUSED const uint8_t head[REPLICA_HEAD_LEN], struct slice data)
{
    CHECK(data.len <= REPLICA_DATA_LEN_MAX);
}

static bool can_send(UNUSED void *ctx)
{
    return true;
}

static void ignore(UNUSED void *ctx)
{
}

/* Each message follows a byte with its length. */
static void feed(uint8_t key, const uint8_t *data, size_t len)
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
                                          .disconnect = ignore,
                                          .detach = ignore };
    const struct replica_config cfg = { .io = &io,
                                        .key = { key },
                                        .sector_len = 4,
                                        .block_sectors = 2,
                                        .extent_blocks = 2,
                                        .sync_every = 64,
                                        .write_len_max = 128,
                                        .queue_depth = 4,
                                        .queue_len = 512,
                                        .state.summed_extents = REPLICA_ALL_SUMMED,
                                        .bitmaps = { bitmaps[BITMAP_MARKS], bitmaps[BITMAP_DIRTY] },
                                        .bitmap_len = sizeof(bitmaps[0]) };
    const struct mirror_command command = { .set = { 1, 1, sizeof(image), .holder.key = { 1 },
                                                     .mirror.key = { 2 } } };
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
    if (replica_wants_to_dial(r))
        replica_greet(r, REPLICA_PROTOCOL, other, hello);
    else
        CHECK(replica_accept(r, REPLICA_PROTOCOL, hello, other));
    for (size_t at = 0; at < len && data[at] < len - at; at += 1u + data[at]) {
        run(r, &read, at);
        replica_receive(r, slice_of(data + at + 1, data[at]));
    }
    run(r, &read, len);
    replica_free(r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    feed(1, data, len);
    feed(2, data, len);
    return 0;
}
