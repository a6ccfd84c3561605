/* Keeps the files of one copy of a mirrored volume. */
#include "node/worker/mirror/image.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <sodium.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "base/sys/file.h"

#define HEADER_LEN 512 /* one sector, which a disk writes whole or not at all */
#define SUM_LEN    16
#define RECORD_AT  (SUM_LEN + 2)
#define MARKS_AT   4096
#define STATE_LEN  (MARKS_AT + MIRROR_MARKS_LEN)

FIELDS_DEFINE(mirror_header, MIRROR_HEADER_FIELDS);

/* The files have their full length, so a short transfer is an error of the disk. */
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
    return out_marks == NULL ? 0 : read_at(m->state_fd, MARKS_AT, out_marks, MIRROR_MARKS_LEN);
}

/* --- Making */

uint64_t mirror_image_room(const char *dir)
{
    struct stat st;

    return stat(path_of("%s/image", dir).text, &st) < 0 ? 0 : (uint64_t)st.st_size;
}

int mirror_image_allocate(const char *dir, uint64_t size)
{
    const off_t before = (off_t)mirror_image_room(dir);
    int fd = open(path_of("%s/image", dir).text, O_RDWR | O_CREAT | O_CLOEXEC, 0600), rc = 0;

    if (fd < 0)
        return -errno;
    if ((off_t)size > before)
        rc = -posix_fallocate(fd, before, (off_t)size - before);
    if (rc < 0 ? ftruncate(fd, before) < 0 : fsync(fd) < 0)
        rc = -errno;
    close(fd);
    return rc;
}

/* A file system may call zeros data, but never the reverse. */
static int mark_data(int fd, uint8_t *marks)
{
    for (off_t at = lseek(fd, 0, SEEK_DATA); at >= 0;) {
        uint64_t extent = (uint64_t)at / MIRROR_EXTENT_LEN;

        if (extent / 8 >= MIRROR_MARKS_LEN)
            return ERR_TOO_LARGE;
        marks[extent / 8] |= (uint8_t)(1u << (extent % 8));
        at = lseek(fd, (off_t)((extent + 1) * MIRROR_EXTENT_LEN), SEEK_DATA);
    }
    return errno == ENXIO ? 0 : -errno;
}

int mirror_image_complete(const char *dir)
{
    struct mirror_header header = { .state.is_partial = true };
    uint8_t *state = calloc(1, STATE_LEN);
    int fd, rc;

    if (state == NULL)
        return -ENOMEM;
    randombytes_buf(header.secret, sizeof(header.secret));
    fd = open(path_of("%s/image", dir).text, O_RDONLY | O_CLOEXEC);
    rc = fd < 0 || syncfs(fd) < 0 || fsync(fd) < 0 ? -errno : mark_data(fd, state + MARKS_AT);
    if (rc == 0)
        rc = encode_header(&header, state);
    if (rc == 0)
        rc = file_replace_in(dir, "state", slice_of(state, STATE_LEN), 0600, FILE_SYNCED);
    fd_close(fd);
    free(state);
    return rc;
}

/* --- Using */

/* After a failed write, the cache may have data that the disk lacks and will never get. */
static int open_uncached(const char *dir, const char *name, int flags, int *out)
{
    *out = open(path_of("%s/%s", dir, name).text, O_RDWR | O_CLOEXEC | flags);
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

int mirror_image_read(const struct mirror_image *m, uint64_t offset, uint8_t *out, size_t len)
{
    return read_at(m->image_fd, offset, out, len);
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

int mirror_image_save_marks(const struct mirror_image *m, size_t offset, struct slice marks)
{
    return write_at(m->state_fd, MARKS_AT + offset, marks);
}
