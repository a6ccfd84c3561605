/* libarchive only suggests where the contents of a file lie. Where that is wrong, as for a sparse
 * file or one that a later entry has replaced, the comparison fails and the outline has the bytes. */
#include "runtime/image/outline.h"

#include <archive.h>
#include <archive_entry.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/host/utf8_locale.h"

#define MAGIC     "outline1"
#define CHUNK_LEN (64 * KIB)

struct stored_head {
    char magic[8];
    uint64_t size;
    char chain[DIGEST_TEXT_LEN + 1];
};

struct stored_part {
    uint64_t path_len, own_len, contents_len;
};

/* It looks first, because opening a device of a layer would open one of the host. */
static int open_contents(int root_fd, const char *path)
{
    struct stat st;
    int fd = file_open_in_root(root_fd, path, O_PATH, 0);
    bool is_file = fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode);

    fd_close(fd);
    if (is_file)
        return file_open_in_root(root_fd, path, O_RDONLY | O_NOATIME, 0);
    return fd >= 0 || fd == -ENOENT ? ERR_CORRUPT : fd;
}

/* --- Writing */

struct writer {
    FILE *out;
    int tar_fd, root_fd;
    uint64_t done; /* bytes of the archive that the parts describe */
};

static bool file_has(const struct writer *w, const char *path, uint64_t at, uint64_t len)
{
    uint8_t ours[CHUNK_LEN], theirs[CHUNK_LEN];
    int fd = open_contents(w->root_fd, path);
    bool is_same = fd >= 0;

    for (uint64_t i = 0; is_same && i < len; i += CHUNK_LEN) {
        size_t n = (size_t)MIN(len - i, CHUNK_LEN);

        is_same = pread(w->tar_fd, ours, n, (off_t)(at + i)) == (ssize_t)n &&
                  read(fd, theirs, n) == (ssize_t)n && memcmp(ours, theirs, n) == 0;
    }
    fd_close(fd);
    return is_same;
}

/* The archive up to `at`, and that the next `len` bytes are those of `path`. */
static int put_part(struct writer *w, const char *path, uint64_t at, uint64_t len)
{
    const struct stored_part part = { htole64(strlen(path)), htole64(at - w->done), htole64(len) };
    uint8_t bytes[CHUNK_LEN];

    if (fwrite(&part, sizeof(part), 1, w->out) != 1 || fputs(path, w->out) < 0)
        return -EIO;
    for (; w->done < at; w->done += CHUNK_LEN) {
        size_t n = (size_t)MIN(at - w->done, CHUNK_LEN);

        if (pread(w->tar_fd, bytes, n, (off_t)w->done) != (ssize_t)n ||
            fwrite(bytes, n, 1, w->out) != 1)
            return -EIO;
    }
    w->done = at + len;
    return 0;
}

static int put_files(struct writer *w, struct archive *tar)
{
    struct archive_entry *entry;
    int got, rc = 0;

    (void)archive_read_support_format_tar(tar);
    if (archive_read_open_fd(tar, w->tar_fd, 4096) != ARCHIVE_OK)
        return ERR_MALFORMED;
    while (rc == 0 &&
           ((got = archive_read_next_header(tar, &entry)) == ARCHIVE_OK || got == ARCHIVE_WARN)) {
        const char *path = archive_entry_pathname(entry);
        uint64_t at = (uint64_t)archive_filter_bytes(tar, 0);
        uint64_t len = (uint64_t)archive_entry_size(entry);

        if (path != NULL && len > 0 && at >= w->done && file_has(w, path, at, len))
            rc = put_part(w, path, at, len);
    }
    return rc;
}

int outline_write(FILE *out, const struct outline_head *head, int tar_fd, int root_fd)
{
    struct stored_head stored = { .size = htole64(head->size) };
    struct writer w = { .out = out, .tar_fd = tar_fd, .root_fd = root_fd };
    struct archive *tar = archive_read_new();
    locale_t before;
    int rc;

    if (tar == NULL)
        return -ENOMEM;
    memcpy(stored.magic, MAGIC, sizeof(stored.magic));
    memcpy(stored.chain, head->chain.text, DIGEST_TEXT_LEN);
    before = utf8_locale_use();
    rc = fwrite(&stored, sizeof(stored), 1, out) == 1 ? put_files(&w, tar) : -EIO;
    uselocale(before);
    archive_read_free(tar);
    if (rc == 0)
        rc = put_part(&w, "", head->size, 0);
    return rc == 0 && fflush(out) != 0 ? -errno : rc;
}

/* --- Reading */

int outline_read_head(FILE *file, struct outline_head *out)
{
    struct stored_head stored;

    if (fread(&stored, sizeof(stored), 1, file) != 1 ||
        memcmp(stored.magic, MAGIC, sizeof(stored.magic)) != 0 ||
        digest_parse(slice_of(stored.chain, DIGEST_TEXT_LEN), &out->chain) < 0)
        return ERR_CORRUPT;
    out->size = le64toh(stored.size);
    return out->size == 0 || out->size > BLOB_BYTES_MAX ? ERR_CORRUPT : 0;
}

void outline_rewind(struct outline_reader *r)
{
    if (r->contents_left > 0)
        close(r->contents_fd);
    r->own_left = r->contents_left = 0;
    digest_begin(&r->hash);
    (void)fseek(r->file, sizeof(struct stored_head), SEEK_SET); /* or the digest will differ */
}

static int begin_part(struct outline_reader *r)
{
    struct stored_part part;
    char path[PATH_MAX];
    uint64_t len;

    if (fread(&part, sizeof(part), 1, r->file) != 1)
        return ERR_CORRUPT;
    len = le64toh(part.path_len);
    if (len >= sizeof(path) || fread(path, 1, (size_t)len, r->file) != len)
        return ERR_CORRUPT;
    path[len] = '\0';
    if (part.contents_len != 0 && (r->contents_fd = open_contents(r->root_fd, path)) < 0)
        return r->contents_fd;
    r->own_left = le64toh(part.own_len);
    r->contents_left = le64toh(part.contents_len);
    return 0;
}

/* How many bytes it has read: none between two parts. */
static ssize_t read_some(struct outline_reader *r, uint8_t *bytes, size_t len)
{
    ssize_t n;

    if (r->own_left > 0) {
        len = (size_t)MIN(len, r->own_left);
        r->own_left -= len;
        return fread(bytes, len, 1, r->file) == 1 ? (ssize_t)len : ERR_CORRUPT;
    }
    if (r->contents_left == 0)
        return begin_part(r);
    n = read(r->contents_fd, bytes, (size_t)MIN(len, r->contents_left));
    if (n <= 0)
        return n < 0 ? -errno : ERR_CORRUPT;
    r->contents_left -= (uint64_t)n;
    if (r->contents_left == 0)
        close(r->contents_fd);
    return n;
}

int outline_read(struct outline_reader *r, uint8_t *bytes, size_t len)
{
    struct digest actual;

    for (size_t done = 0; done < len;) {
        ssize_t n = read_some(r, bytes + done, len - done);

        if (n < 0)
            return (int)n;
        done += (size_t)n;
    }
    digest_update(&r->hash, slice_of(bytes, len));
    if (r->hash.len < r->size)
        return 0;
    actual = digest_end(&r->hash);
    return digest_equal(&actual, &r->digest) ? 0 : ERR_CORRUPT;
}
