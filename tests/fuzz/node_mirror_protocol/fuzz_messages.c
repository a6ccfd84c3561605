/* Messages of the other copy, in either role: none leads outside the image or its marks. */
#include <string.h>

#include "base/check.h"
#include "node/worker/mirror/protocol/replica.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static uint8_t image[160], marks[2];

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

static int save_marks(UNUSED void *ctx, size_t offset, struct slice saved)
{
    CHECK(offset + saved.len <= sizeof(marks));
    return 0;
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
    static const struct replica_io io = { read_image, write_image, ignore, save_state, save_marks,
                                          send,       can_send,    ignore, ignore };
    const struct mirror_command command = { .set = { 1, 1, sizeof(image), .holder.key = { 1 },
                                                     .mirror.key = { 2 } } };
    uint8_t hello[REPLICA_HELLO_LEN] = { [7] = 1 }, other[REPLICA_HEAD_LEN] = { 0 };
    struct replica *r;

    memset(image, 0, sizeof(image));
    memset(marks, 0, sizeof(marks));
    CHECK(
        replica_new(
            &(struct replica_config){ &io, NULL, { key }, 8, 2, 64, .marks = marks, sizeof(marks) },
            &r) == 0);
    replica_command(r, &command);
    if (replica_wants_to_dial(r))
        replica_greet(r, other, hello);
    else
        CHECK(replica_accept(r, hello, other));
    for (size_t at = 0; at < len && data[at] < len - at; at += 1u + data[at]) {
        replica_step(r, at);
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
