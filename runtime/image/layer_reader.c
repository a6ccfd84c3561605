/* libarchive decompresses the layer as a "raw" archive with one entry. Every byte is counted, and
 * hashed for the diff id unless the source has done that. */
#include "runtime/image/layer_reader.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/limits.h"

static ssize_t read_source(struct unpack_source *source, void *bytes, size_t len)
{
    ssize_t n;

    if (source->read != NULL)
        return source->read(source, bytes, len);
    do {
        n = read(source->fd, bytes, len);
    } while (n < 0 && errno == EINTR);
    return n < 0 ? -errno : n;
}

static la_ssize_t read_packed(struct archive *a, void *arg, const void **out)
{
    struct layer_reader *r = arg;
    ssize_t n = read_source(r->source, r->packed, sizeof(r->packed));

    if (n < 0) {
        archive_set_error(a, (int)-n, "read: %s", strerror((int)-n));
        return ARCHIVE_FATAL;
    }
    r->is_source_at_end = n == 0;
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
    uint64_t solid = r->plain_read - r->zeros;

    return solid > 64 * MIB && solid / UNPACK_RATIO_MAX > r->packed_read;
}

la_ssize_t layer_reader_read(struct archive *a, void *arg, const void **out)
{
    struct layer_reader *r = arg;
    la_int64_t offset;
    size_t len = 0;
    int got = r->is_at_end ? ARCHIVE_EOF : archive_read_data_block(r->outer, out, &len, &offset);

    if (got != ARCHIVE_OK && got != ARCHIVE_EOF) {
        archive_set_error(a, EINVAL, "%s", archive_error_string(r->outer));
        return ARCHIVE_FATAL;
    }
    r->is_at_end = got == ARCHIVE_EOF;
    if (r->is_at_end)
        return 0;
    r->plain_read += len;
    if (r->is_hashing)
        digest_update(&r->hash, slice_of(*out, len));
    if (bytes_are_zero(*out, len))
        r->zeros += len;
    if (is_bomb(r)) {
        archive_set_error(a, EINVAL,
                          "unpacks to more than %d times its size, which no real layer does",
                          UNPACK_RATIO_MAX);
        return ARCHIVE_FATAL;
    }
    return (la_ssize_t)len;
}

struct digest layer_reader_diff_id(struct layer_reader *r)
{
    return !r->is_hashing && r->is_source_at_end ? *r->source->digest : digest_end(&r->hash);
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
    digest_begin(&r->hash);
    r->is_hashing =
        r->source->digest == NULL || archive_filter_code(r->outer, 0) != ARCHIVE_FILTER_NONE;
    got = archive_read_next_header(r->outer, &entry);
    r->is_at_end = got == ARCHIVE_EOF;
    return got;
}

static int read_to_end(struct layer_reader *r, struct archive *errors)
{
    int got = layer_reader_open(r);
    la_ssize_t n = got == ARCHIVE_OK || got == ARCHIVE_EOF ? 1 : -1;
    const void *bytes;

    while (n > 0)
        n = layer_reader_read(errors, r, &bytes);
    return n < 0 ? ERR_MALFORMED : 0;
}

int layer_read_diff_id(struct unpack_source *source, struct digest *out)
{
    struct layer_reader *r = calloc(1, sizeof(*r));
    struct archive *errors = archive_read_new();
    int rc = -ENOMEM;

    if (r != NULL && errors != NULL) {
        r->source = source;
        rc = read_to_end(r, errors);
        if (rc == 0)
            *out = layer_reader_diff_id(r);
        archive_read_free(r->outer);
    }
    archive_read_free(errors);
    free(r);
    return rc;
}
