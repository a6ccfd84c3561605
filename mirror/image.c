/* Keeps the files of one copy of a mirrored volume. */
#include "mirror/image.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <sodium.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "base/unconst.h"
#include "mirror/thin_files.h"

#define HEADER_LEN 512 /* one sector, which a disk writes whole or not at all */
#define SUM_LEN    16
#define RECORD_AT  (SUM_LEN + 2)
#define MARKS_AT   4096
#define STATE_LEN  (MARKS_AT + MIRROR_MARKS_LEN)

/* The offset of the first checksum in the file `checksums`. The file begins with a bitmap of the
 * extents whose checksums may be outdated. */
#define CHECKSUMS_AT MIRROR_MARKS_LEN
/* The space limit for the file `replaced`. That file keeps blocks that were overwritten with the
 * version from the volume's other copy. */
#define KEPT_LEN_MAX         (64 * MIB)
#define CACHED_LEN_MAX       (512 * MIB) /* of the image, whose checksums one call loads */
#define EXTENT_CHECKSUMS_LEN (MIRROR_EXTENT_LEN / MIRROR_SECTOR_LEN * REPLICA_CHECKSUM_LEN)

FIELDS_DEFINE(mirror_header, MIRROR_HEADER_FIELDS);

/* Converts the result of a read or write to 0 or -errno. The space was allocated before, so a
 * short transfer is a disk error. */
static int result_of(ssize_t done, size_t len)
{
    return done < 0 ? -errno : (size_t)done == len ? 0 : -EIO;
}

static int write_at(int fd, uint64_t offset, struct slice bytes)
{
    return result_of(pwrite(fd, bytes.ptr, bytes.len, (off_t)offset), bytes.len);
}

static int read_at(int fd, uint64_t offset, uint8_t *out, size_t len)
{
    return result_of(pread(fd, out, len, (off_t)offset), len);
}

/* Reads a bitmap into the buffer `zeros`, which the caller must have zeroed. All-zero pages are
 * skipped, so that the kernel need not allocate memory for those parts of the buffer. */
static int read_bitmap(int fd, uint64_t offset, uint8_t *zeros)
{
    static const uint8_t empty[MIRROR_SECTOR_LEN];
    uint8_t page[sizeof(empty)];
    int rc = 0;

    for (size_t at = 0; at < MIRROR_MARKS_LEN && rc == 0; at += sizeof(page))
        if ((rc = read_at(fd, offset + at, page, sizeof(page))) == 0 &&
            memcmp(page, empty, sizeof(page)) != 0)
            memcpy(zeros + at, page, sizeof(page));
    return rc;
}

/* --- The header: a checksum of the rest, the length of the record, the record, zeros */

static void sum_header(const uint8_t sector[HEADER_LEN], uint8_t out[SUM_LEN])
{
    (void)crypto_generichash(out, SUM_LEN, sector + SUM_LEN, HEADER_LEN - SUM_LEN, NULL,
                             0); /* always 0 */
}

static int encode_header(const struct mirror_header *h, uint8_t out[HEADER_LEN])
{
    struct buf record;
    int rc;

    buf_init(&record, HEADER_LEN - RECORD_AT);
    rc = fields_encode(&mirror_header_type, h, &record, &(struct errmsg){ "" });
    if (rc == 0) {
        memset(out, 0, HEADER_LEN);
        memcpy(be_put(out + SUM_LEN, record.len, 2), record.ptr, record.len);
        sum_header(out, out);
    }
    buf_wipe(&record);
    return rc;
}

int mirror_image_load(struct mirror_image *m, uint8_t *out_marks)
{
    uint8_t sector[HEADER_LEN], sum[SUM_LEN];
    int rc = read_at(m->state_fd, 0, sector, sizeof(sector));

    if (rc < 0)
        return rc;
    sum_header(sector, sum);
    if (memcmp(sum, sector, SUM_LEN) != 0 || be_get16(sector + SUM_LEN) > HEADER_LEN - RECORD_AT ||
        fields_decode(&mirror_header_type, slice_of(sector + RECORD_AT, be_get16(sector + SUM_LEN)),
                      &m->header, &(struct errmsg){ "" }) < 0 ||
        crypto_scalarmult_base(m->key, m->header.secret) < 0)
        return ERR_CORRUPT;
    return out_marks == NULL ? 0 : read_bitmap(m->state_fd, MARKS_AT, out_marks);
}

/* --- Making */

uint64_t mirror_image_room(const char *dir)
{
    struct stat st;

    return stat(path_of("%s/image", dir).text, &st) < 0 ? 0 : (uint64_t)st.st_size;
}

/* Durably extends the file to at least `len` bytes. After a failure it has its former length. */
static int extend(int fd, uint64_t len, bool is_thin)
{
    struct stat st;
    int rc = 0;

    if (fstat(fd, &st) < 0)
        return -errno;
    if ((off_t)len > st.st_size && is_thin)
        rc = ftruncate(fd, (off_t)len) < 0 ? -errno : 0;
    else if ((off_t)len > st.st_size)
        rc = -posix_fallocate(fd, st.st_size, (off_t)len - st.st_size);
    if (rc < 0)
        return ftruncate(fd, st.st_size) < 0 ? -errno : rc;
    return fsync(fd) < 0 ? -errno : 0;
}

static uint64_t checksums_len(uint64_t size)
{
    return CHECKSUMS_AT + size / MIRROR_SECTOR_LEN * REPLICA_CHECKSUM_LEN;
}

int mirror_image_allocate(const char *dir, uint64_t size)
{
    int fd = open(path_of("%s/image", dir).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    int rc = fd < 0 ? -errno : extend(fd, size, thin_files_exist(dir));

    fd_close(fd);
    return rc;
}

int mirror_image_shorten(const char *dir, uint64_t size)
{
    return truncate(path_of("%s/image", dir).text, (off_t)size) < 0 ? -errno : 0;
}

static int allocate_checksums(int fd, const uint8_t *written)
{
    int rc = 0;

    for (uint64_t i = 0; i < 8 * MIRROR_MARKS_LEN && rc == 0; i++)
        if ((written[i / 8] >> (i % 8) & 1) != 0)
            rc = thin_files_allocate((struct thin_need){ fd, checksums_len(i * MIRROR_EXTENT_LEN),
                                                         EXTENT_CHECKSUMS_LEN },
                                     -1, 0, /*may_take_all=*/true);
    return rc;
}

/* Creates the file `checksums`. Every checksum starts as 0, the correct value for an all-zero
 * sector. The bitmap `written` shows which extents already contain data. The checksums of those
 * extents are flagged as outdated, to be computed later. */
static int make_checksums(const char *dir, const uint8_t *written)
{
    int rc =
        file_replace_in(dir, "checksums", slice_of(written, MIRROR_MARKS_LEN), 0600, FILE_SYNCED);
    int fd = rc < 0 ? -1 : open(path_of("%s/checksums", dir).text, O_RDWR | O_CLOEXEC);

    if (rc == 0)
        rc = fd < 0 ? -errno
                    : extend(fd, checksums_len(mirror_image_room(dir)), thin_files_exist(dir));
    if (rc == 0 && thin_files_exist(dir))
        rc = allocate_checksums(fd, written);
    fd_close(fd);
    return rc;
}

/* Marks each extent that may have data. From `first` on, the file has `unit` bytes for each extent. SEEK_DATA
 * may report zeros as data, but never reports data as a hole, so no data is missed. */
static int mark_data(int fd, uint64_t first, uint64_t unit, uint8_t *marks)
{
    for (off_t at = lseek(fd, (off_t)first, SEEK_DATA); at >= 0;) {
        uint64_t extent = ((uint64_t)at - first) / unit;

        if (extent / 8 >= MIRROR_MARKS_LEN)
            return ERR_TOO_LARGE;
        marks[extent / 8] |= (uint8_t)(1u << (extent % 8));
        at = lseek(fd, (off_t)(first + (extent + 1) * unit), SEEK_DATA);
    }
    return errno == ENXIO ? 0 : -errno;
}

int mirror_image_complete(const char *dir)
{
    struct mirror_header header = { .state = { .is_partial = true,
                                               .summed_extents = REPLICA_ALL_SUMMED } };
    uint8_t *state = calloc(1, STATE_LEN);
    int fd, rc;

    if (state == NULL)
        return -ENOMEM;
    randombytes_buf(header.secret, sizeof(header.secret));
    fd = open(path_of("%s/image", dir).text, O_RDONLY | O_CLOEXEC);
    rc = fd < 0 || syncfs(fd) < 0 || fsync(fd) < 0
             ? -errno
             : mark_data(fd, 0, MIRROR_EXTENT_LEN, state + MARKS_AT);
    if (rc == 0)
        rc = make_checksums(dir, state + MARKS_AT);
    if (rc == 0)
        rc = encode_header(&header, state);
    if (rc == 0)
        rc = file_replace_in(dir, "state", slice_of(state, STATE_LEN), 0600, FILE_SYNCED);
    fd_close(fd);
    free(state);
    return rc;
}

/* --- Using */

/* Opens and locks a file, and drops its cached pages. After a failed write, the cache may have data
 * that the disk lacks and will never get. A read must not set the time of access, which would wait for the host's journal. */
static int open_uncached(const char *dir, const char *name, int flags, int *out)
{
    *out = open(path_of("%s/%s", dir, name).text, O_RDWR | O_NOATIME | O_CLOEXEC | flags);
    if (*out < 0 || flock(*out, LOCK_EX | LOCK_NB) < 0 || fdatasync(*out) < 0)
        return errno == EWOULDBLOCK ? ERR_IN_USE : -errno;
    return -posix_fadvise(*out, 0, 0, POSIX_FADV_DONTNEED);
}

int mirror_image_open(const char *dir, struct mirror_image *out)
{
    int rc;

    *out = (struct mirror_image){ .image_fd = -1 };
    rc = open_uncached(dir, "state", O_DSYNC, &out->state_fd);
    if (rc == 0)
        rc = open_uncached(dir, "image", 0, &out->image_fd);
    if (rc == 0)
        rc = mirror_image_load(out, NULL);
    return rc == 0 && mirror_image_room(dir) < out->header.state.set.size ? ERR_CORRUPT : rc;
}

void mirror_image_close(struct mirror_image *m)
{
    fd_close(m->image_fd);
    fd_close(m->state_fd);
    sodium_memzero(m->header.secret, sizeof(m->header.secret));
}

/* Enables O_DIRECT, and tests it by reading one sector. Some file systems accept the flag but then
 * refuse requests that small. */
void mirror_image_bypass_cache(struct mirror_image *m)
{
    alignas(MIRROR_SECTOR_LEN) uint8_t sector[MIRROR_SECTOR_LEN];
    const int flags = fcntl(m->image_fd, F_GETFL);

    if (flags >= 0 && fcntl(m->image_fd, F_SETFL, flags | O_DIRECT) == 0) {
        m->is_direct = read_at(m->image_fd, sizeof(sector), sector, sizeof(sector)) != -EINVAL;
        CHECK(m->is_direct || fcntl(m->image_fd, F_SETFL, flags) == 0);
    }
    (void)posix_fadvise(m->image_fd, 0, 0, POSIX_FADV_RANDOM); /* a hint: no read-ahead */
}

int mirror_image_read(const struct mirror_image *m, uint64_t offset, uint8_t *out, size_t len)
{
    return read_at(m->image_fd, offset, out, len);
}

size_t mirror_image_unwritten_len(const struct mirror_image *m, uint64_t offset, size_t len)
{
    const off_t data = lseek(m->image_fd, (off_t)offset, SEEK_DATA);
    struct stat st;

    if (data >= 0)
        return (size_t)MIN((uint64_t)data - offset, (uint64_t)len);
    /* ENXIO also answers for a file that has been cut short, which is damage. */
    return errno == ENXIO && fstat(m->image_fd, &st) == 0 && (uint64_t)st.st_size >= offset + len
               ? len
               : 0;
}

int mirror_image_write(const struct mirror_image *m, uint64_t offset, struct slice data)
{
    return write_at(m->image_fd, offset, data);
}

int mirror_image_save_state(struct mirror_image *m, const struct replica_state *state)
{
    uint8_t sector[HEADER_LEN];
    int rc;

    m->header.state = *state;
    rc = encode_header(&m->header, sector);
    return rc < 0 ? rc : write_at(m->state_fd, 0, slice_of(sector, sizeof(sector)));
}

int mirror_image_save_bits(const struct mirror_image *m, enum replica_bitmap which, size_t offset,
                           struct slice bits)
{
    const struct iovec bytes = { unconst(bits.ptr), bits.len };

    if (which == BITMAP_MARKS)
        return write_at(m->state_fd, MARKS_AT + offset, bits);
    if (m->checksums_fd < 0)
        return 0;
    /* Only these bytes are synced, not the checksums in the same file. */
    return result_of(pwritev2(m->checksums_fd, &bytes, 1, (off_t)offset, RWF_DSYNC), bits.len);
}

void mirror_image_uncache(const struct mirror_image *m, uint64_t offset, size_t len)
{
    if (!m->is_direct)
        (void)posix_fadvise(m->image_fd, (off_t)offset, (off_t)len,
                            POSIX_FADV_DONTNEED); /* a hint */
}

/* Saves `data` in the file `replaced`. `data` is a part of the disk image that is about to be
 * overwritten with the version from the other node. Errors, such as a full disk, are ignored,
 * because making the volume's two copies equal matters more. */
void mirror_image_keep(const struct mirror_image *m, uint64_t offset, struct slice data)
{
    int fd = openat(m->dir_fd, "replaced", O_WRONLY | O_CREAT | O_DSYNC | O_CLOEXEC, 0600);
    struct stat st;

    if (fd >= 0 && fstat(fd, &st) == 0 && (uint64_t)st.st_blocks * 512 < KEPT_LEN_MAX &&
        write_at(fd, offset, data) == 0)
        (void)fsync(m->dir_fd);
    fd_close(fd);
}

/* --- Checksums */

int mirror_image_extend_checksums(const struct mirror_image *m, uint64_t size)
{
    return m->checksums_fd < 0 ? 0 : extend(m->checksums_fd, checksums_len(size), m->is_thin);
}

static int forget_checksums(struct mirror_image *m)
{
    struct replica_state state = m->header.state;

    state.summed_extents = 0;
    return mirror_image_save_state(m, &state);
}

int mirror_image_open_checksums(struct mirror_image *m, const char *dir, uint8_t *out_dirty)
{
    int rc = 0;

    m->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (m->dir_fd < 0)
        return -errno;
    m->margin_fd = thin_files_open_margin(m->dir_fd);
    m->is_thin = m->margin_fd >= 0;
    if (!m->is_thin && m->margin_fd != -ENOENT)
        return m->margin_fd;
    m->checksums_fd =
        openat(m->dir_fd, "checksums", O_RDWR | O_CREAT | O_NOATIME | O_CLOEXEC, 0600);
    if (m->checksums_fd < 0)
        rc = -errno;
    /* If the file `checksums` is new or too short, first record that its contents are invalid. Only
     * then extend the file. Otherwise, after a crash, the added zeros could be mistaken for valid
     * checksums. */
    if (rc == 0 &&
        lseek(m->checksums_fd, 0, SEEK_END) < (off_t)checksums_len(m->header.state.set.size))
        rc = forget_checksums(m);
    if (rc == 0)
        rc = mirror_image_extend_checksums(m, mirror_image_room(dir));
    /* A full disk must not stop a volume. It runs without checksums until its next start. */
    if (rc == -ENOSPC || rc == -EDQUOT) {
        fd_close(m->checksums_fd);
        m->checksums_fd = -1;
        return forget_checksums(m);
    }
    if (rc == 0 && fsync(m->dir_fd) < 0)
        rc = -errno;
    /* After a failed write, the cache may have checksums that the disk lacks. */
    (void)posix_fadvise(m->checksums_fd, 0, 0, POSIX_FADV_DONTNEED);
    return rc < 0 ? rc : read_bitmap(m->checksums_fd, 0, out_dirty);
}

int mirror_image_read_checksums(const struct mirror_image *m, uint64_t offset, uint8_t *out,
                                size_t len)
{
    if (m->checksums_fd >= 0)
        return read_at(m->checksums_fd, CHECKSUMS_AT + offset, out, len);
    memset(out, 0, len);
    return 0;
}

/* Loads the checksums for a range of the disk image into the page cache, by reading them. With
 * RWF_NOWAIT in `flags`, only tests whether they are already cached. */
static int touch_checksums(const struct mirror_image *m, uint64_t offset, size_t len, int flags)
{
    const uint64_t end = checksums_len(offset + len);
    uint8_t scratch[MIRROR_SECTOR_LEN] = { 0 };

    for (uint64_t at = checksums_len(offset); at < end && m->checksums_fd >= 0;
         at += sizeof(scratch)) {
        const struct iovec part = { scratch, MIN(end - at, sizeof(scratch)) };
        const ssize_t done = preadv2(m->checksums_fd, &part, 1, (off_t)at, flags);

        if (done != (ssize_t)part.iov_len)
            return done < 0 ? -errno : -EAGAIN;
    }
    return 0;
}

bool mirror_image_has_cached_checksums(const struct mirror_image *m, uint64_t offset, size_t len)
{
    return touch_checksums(m, offset, len, RWF_NOWAIT) != -EAGAIN;
}

void mirror_image_cache_checksums(const struct mirror_image *m, uint64_t offset, size_t len)
{
    /* Errors are ignored here; they recur when the checksums are actually read. */
    (void)touch_checksums(m, offset, MIN(len, CACHED_LEN_MAX), 0);
}

int mirror_image_write_checksums(const struct mirror_image *m, uint64_t offset,
                                 struct slice checksums)
{
    return m->checksums_fd < 0 ? 0 : write_at(m->checksums_fd, CHECKSUMS_AT + offset, checksums);
}

int mirror_image_save_checksums(const struct mirror_image *m)
{
    return m->checksums_fd >= 0 && fdatasync(m->checksums_fd) < 0 ? -errno : 0;
}

/* --- Thin copies */

int mirror_image_find_used(const struct mirror_image *m, uint8_t *out_used)
{
    return m->checksums_fd < 0
               ? 0
               : mark_data(m->checksums_fd, CHECKSUMS_AT, EXTENT_CHECKSUMS_LEN, out_used);
}

int mirror_image_provide(const struct mirror_image *m, uint64_t offset, size_t len,
                         bool is_for_holder)
{
    const struct thin_need of_image = { m->image_fd, offset, len };
    const struct thin_need of_checksums = { m->checksums_fd, checksums_len(offset),
                                            checksums_len(offset + len) - checksums_len(offset) };
    const int rc = thin_files_allocate(of_image, m->margin_fd, m->disk_floor, is_for_holder);

    return rc < 0 || m->checksums_fd < 0
               ? rc
               : thin_files_allocate(of_checksums, m->margin_fd, 0, /*may_take_all=*/true);
}

/* --- Reading while another process serves the copy */

int mirror_image_open_to_read(const char *dir, struct mirror_image *out)
{
    *out = (struct mirror_image){ .checksums_fd = open(path_of("%s/checksums", dir).text,
                                                       O_RDONLY | O_CLOEXEC) };
    out->image_fd = open(path_of("%s/image", dir).text, O_RDONLY | O_CLOEXEC);
    if (out->image_fd < 0)
        return -errno;
    out->state_fd = open(path_of("%s/state", dir).text, O_RDONLY | O_CLOEXEC);
    return out->state_fd < 0 ? -errno : mirror_image_load(out, NULL);
}

/* Reads one sector without the page cache. */
static int read_sector_directly(int fd, uint64_t offset, uint8_t *out)
{
    alignas(MIRROR_SECTOR_LEN) uint8_t sector[MIRROR_SECTOR_LEN];
    const int flags = fcntl(fd, F_GETFL);
    int rc;

    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) < 0)
        return -EIO;
    rc = read_at(fd, offset, sector, sizeof(sector));
    CHECK(fcntl(fd, F_SETFL, flags) == 0);
    if (rc == 0)
        memcpy(out, sector, sizeof(sector));
    return rc;
}

/* Reads through the page cache, and on -EIO retries each sector with O_DIRECT. The cache reads in
 * units of up to several MiB, and fails a whole unit for one bad sector. */
static int read_through_cache(const struct mirror_image *m, uint64_t offset, uint8_t *out,
                              size_t len)
{
    int rc = read_at(m->image_fd, offset, out, len);

    if (rc != -EIO || len % MIRROR_SECTOR_LEN != 0)
        return rc;
    for (size_t at = 0; at < len; at += MIRROR_SECTOR_LEN)
        if (read_sector_directly(m->image_fd, offset + at, out + at) < 0)
            return rc;
    return 0;
}

static bool has_trusted_checksums(const struct mirror_image *m, uint64_t offset)
{
    const uint64_t extent = offset / MIRROR_EXTENT_LEN;
    uint8_t dirty;

    return m->checksums_fd >= 0 && extent < m->header.state.summed_extents &&
           read_at(m->checksums_fd, extent / 8, &dirty, 1) == 0 && (dirty >> (extent % 8) & 1) == 0;
}

int mirror_image_read_checked(const struct mirror_image *m, uint64_t offset, uint8_t *out,
                              size_t count, uint64_t *out_damaged)
{
    static const uint8_t zeros[MIRROR_SECTOR_LEN];
    const uint32_t of_zeros = replica_hash(slice_of(zeros, sizeof(zeros)));
    const size_t len = count * MIRROR_SECTOR_LEN;
    const bool checks =
        has_trusted_checksums(m, offset) && has_trusted_checksums(m, offset + len - 1);
    uint8_t entries[64 * REPLICA_CHECKSUM_LEN];
    int rc = read_through_cache(m, offset, out, len);

    *out_damaged = 0;
    if (rc == 0 && checks)
        rc = mirror_image_read_checksums(m, offset / MIRROR_SECTOR_LEN * REPLICA_CHECKSUM_LEN,
                                         entries, count * REPLICA_CHECKSUM_LEN);
    for (size_t i = 0; i < count && rc == 0 && checks; i++)
        if ((replica_hash(slice_of(out + i * MIRROR_SECTOR_LEN, MIRROR_SECTOR_LEN)) ^ of_zeros) !=
            be_get32(entries + i * REPLICA_CHECKSUM_LEN))
            *out_damaged |= UINT64_C(1) << i;
    return rc;
}
