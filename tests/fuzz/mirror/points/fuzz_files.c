/* Any bytes are read as the header of a point's file, and as the records after a valid header. They are also packed and unpacked. */
#include <string.h>

#include "base/check.h"
#include "mirror/points/point_file.h"
#include "mirror/points/zero_runs.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define SECTOR_LEN 4

static uint8_t file[4096];
static size_t file_len;

static int read_file(UNUSED void *ctx, UNUSED uint64_t number, uint64_t offset, uint8_t *out,
                     size_t len)
{
    len = offset >= file_len ? 0 : MIN(len, file_len - offset);
    if (len > 0)
        memcpy(out, file + offset, len);
    return (int)len;
}

static int write_file(UNUSED void *ctx, UNUSED uint64_t number, uint64_t offset, struct slice bytes)
{
    memcpy(file + offset, bytes.ptr, bytes.len);
    file_len = MAX(file_len, offset + bytes.len);
    return 0;
}

static void read_all(struct point_reader *r)
{
    struct point_record record;

    for (int rc = point_reader_start(r, 1);
         rc >= 0 && (rc = point_reader_next_in_file(r, &record)) > 0;)
        CHECK(record.count > 0 && record.count <= POINT_RECORD_SECTORS && r->offset <= file_len);
}

static void pack_and_unpack(struct slice input)
{
    const size_t len = zero_runs_pack(input, file);

    CHECK(len == 0 ||
          (zero_runs_unpack(file, len, input.len) && memcmp(file, input.ptr, input.len) == 0));
    if (input.len > 0)
        memcpy(file, input.ptr, input.len);
    (void)zero_runs_unpack(file, input.len, sizeof(file));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct point_io io = { .read = read_file, .write = write_file };
    uint8_t buffer[POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * SECTOR_LEN];
    struct point_reader reader = { .store = { &io, NULL, SECTOR_LEN }, .buffer = buffer };
    const struct slice input = slice_of(data, MIN(len, sizeof(file) - POINT_HEADER_LEN));

    for (size_t offset = 0; offset <= POINT_HEADER_LEN && len > 0; offset += POINT_HEADER_LEN) {
        file_len = 0;
        CHECK(point_header_write(&reader.store, &(struct point){ .number = 1, .since = 1 }) == 0);
        (void)write_file(NULL, 1, offset, input);
        read_all(&reader);
    }
    pack_and_unpack(input);
    return 0;
}
