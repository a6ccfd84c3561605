/* libarchive decompresses the layer as a "raw" archive with one entry. Every byte is hashed for the
 * diff id and counted. */
#include "runtime/image/layer_reader.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "runtime/limits.h"

static la_ssize_t read_packed(struct archive *a, void *arg, const void **out)
{
    struct layer_reader *r = arg;
    ssize_t n;

    do {
        n = read(r->fd, r->packed, sizeof(r->packed));
    } while (n < 0 && errno == EINTR);
    if (n < 0) {
        archive_set_error(a, errno, "read: %s", strerror(errno));
        return ARCHIVE_FATAL;
    }
    r->packed_read += (uint64_t)n;
    *out = r->packed;
    return n;
}

bool bytes_are_zero(const uint8_t *bytes, size_t len)
{
    return len == 0 || (bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0);
}

static bool is_bomb(const struct layer_reader *r)
{
    uint64_t solid = r->hash.len - r->zeros;

    return solid > 64 * MIB && solid / UNPACK_RATIO_MAX > r->packed_read;
}

la_ssize_t layer_reader_read(struct archive *a, void *arg, const void **out)
{
    struct layer_reader *r = arg;
    la_ssize_t n = r->is_at_end ? 0 : archive_read_data(r->outer, r->plain, sizeof(r->plain));

    if (n < 0) {
        archive_set_error(a, EINVAL, "%s", archive_error_string(r->outer));
        return ARCHIVE_FATAL;
    }
    r->is_at_end = n == 0;
    digest_update(&r->hash, slice_of(r->plain, (size_t)n));
    if (n > 0 && bytes_are_zero(r->plain, (size_t)n))
        r->zeros += (uint64_t)n;
    if (is_bomb(r)) {
        archive_set_error(a, EINVAL,
                          "unpacks to more than %d times its size, which no real layer does",
                          UNPACK_RATIO_MAX);
        return ARCHIVE_FATAL;
    }
    *out = r->plain;
    return n;
}

int layer_reader_open(struct layer_reader *r)
{
    struct archive_entry *entry;
    int got;

    r->outer = archive_read_new();
    if (r->outer == NULL)
        return ARCHIVE_FATAL;
    /* The system's libarchive may lack one of them; then opening such a layer fails. */
    (void)archive_read_support_filter_gzip(r->outer);
    (void)archive_read_support_filter_zstd(r->outer);
    (void)archive_read_support_filter_xz(r->outer);
    (void)archive_read_support_filter_bzip2(r->outer);
    (void)archive_read_support_format_raw(r->outer);
    (void)archive_read_support_format_empty(r->outer);
    if (archive_read_open(r->outer, r, NULL, read_packed, NULL) != ARCHIVE_OK)
        return ARCHIVE_FATAL;
    got = archive_read_next_header(r->outer, &entry);
    r->is_at_end = got == ARCHIVE_EOF;
    return got;
}
