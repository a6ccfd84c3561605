/* Messages of the other copy, in either role: none leads outside the image or its marks. */
#include <string.h>

#include "base/check.h"
#include "node/worker/mirror/protocol/replica.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static uint8_t image[160], checksums[160], bitmaps[BITMAP_COUNT][2];

static int read_image(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    CHECK(offset < sizeof(image) && len <= sizeof(image) - offset);
    memcpy(out, image + offset, len);
    return 0;
}

static int write_image(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    CHECK(offset < sizeof(image) && data.len <= sizeof(image) - offset);
    memcpy(image + offset, data.ptr, data.len);
    return 0;
}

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

static void uncache(UNUSED void *ctx, uint64_t offset, size_t len)
{
    CHECK(offset < sizeof(image) && len <= sizeof(image) - offset);
}

static void keep(void *ctx, uint64_t offset, struct slice data)
{
    uncache(ctx, offset, data.len);
}

static void begin_sync(UNUSED void *ctx, UNUSED bool with_checksums)
{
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
                                          .disconnect = ignore,
                                          .detach = ignore };
    const struct replica_config cfg = { .io = &io,
                                        .key = { key },
                                        .sector_len = 4,
                                        .block_sectors = 2,
                                        .extent_blocks = 2,
                                        .sync_every = 64,
                                        .state.summed_extents = REPLICA_ALL_SUMMED,
                                        .bitmaps = { bitmaps[BITMAP_MARKS], bitmaps[BITMAP_DIRTY] },
                                        .bitmap_len = sizeof(bitmaps[0]) };
    const struct mirror_command command = { .set = { 1, 1, sizeof(image), .holder.key = { 1 },
                                                     .mirror.key = { 2 } } };
    uint8_t hello[REPLICA_HELLO_LEN] = { [7] = 1 }, other[REPLICA_HEAD_LEN] = { 0 };
    struct replica *r;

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
        uint8_t sector[4];

        IGNORE(replica_read(r, 20, sector, sizeof(sector)));
        (void)replica_step(r, at);
        replica_synced(r, 0);
        replica_receive(r, slice_of(data + at + 1, data[at]));
    }
    replica_free(r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    feed(1, data, len);
    feed(2, data, len);
    return 0;
}
