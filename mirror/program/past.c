/* Copies the past content of changed sectors into a file. */
#include "mirror/program/past.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "mirror/image.h"
#include "mirror/thin_files.h"

#define RESTARTS_MAX 16

static int explain(int err, struct errmsg *why)
{
    if (err == -ENOENT)
        return errmsg_set(why, ERR_NOT_FOUND,
                          "the point was removed while it was being read; try again, or give the "
                          "points more space");
    if (err == ERR_CORRUPT)
        return errmsg_set(why, err,
                          "a file that stores the volume's points is damaged; "
                          "`shoal volume verify` repairs it from the other copy");
    return errmsg_system(why, err, "cannot read the points");
}

int past_open(struct past *p, const char *dir, const struct point *from, struct errmsg *why)
{
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = dir_fd < 0 ? -errno : 0;

    *p = (struct past){ .from = *from, .size = mirror_image_room(dir), .written_max = UINT64_MAX };
    p->copied = calloc(p->size / MIRROR_SECTOR_LEN / 8 + 1, 1);
    p->extents = calloc(p->size / MIRROR_EXTENT_LEN / 8 + 1, 1);
    p->reader = (struct point_reader){ .store = point_files_open(&p->files, dir_fd),
                                       .buffer = malloc(point_record_len_max(MIRROR_SECTOR_LEN)) };
    if (rc == 0 && (p->copied == NULL || p->extents == NULL || p->reader.buffer == NULL))
        rc = -ENOMEM;
    if (rc == 0)
        rc = point_reader_start(&p->reader, from->number);
    return rc < 0 ? explain(rc, why) : 0;
}

void past_close(struct past *p)
{
    point_files_close(&p->files);
    fd_close(p->files.dir_fd);
    free(p->copied);
    free(p->extents);
    free(p->reader.buffer);
}

/* Marks `sector` as done, and returns whether to copy its old content from the undo record `r`.
 * Returns false in two cases:
 * - The sector was already done, for example through an earlier record. Only a sector's first
 *   record has its content at the rewind point.
 * - The old content is all zeros, and `p->unused` says that the file system was not using the
 *   sector. Nothing depends on those zeros. */
static bool claim(struct past *p, const struct point_record *r, uint64_t sector)
{
    if (past_has(p, sector))
        return false;
    past_set(p, sector);
    return r->data != NULL || sector / 8 >= p->unused.len ||
           (p->unused.ptr[sector / 8] >> (sector % 8) & 1) == 0;
}

static void note_extent(struct past *p, uint64_t sector)
{
    const uint64_t extent = sector * MIRROR_SECTOR_LEN / MIRROR_EXTENT_LEN;

    p->extents[extent / 8] |= (uint8_t)(1u << (extent % 8));
}

static int copy_record(struct past *p, int target, const struct point_record *r)
{
    static const uint8_t zeros[POINT_RECORD_SECTORS * MIRROR_SECTOR_LEN];
    /* The volume may have grown since past_open(). The point has no data in the added space. */
    const uint64_t sectors = p->size / MIRROR_SECTOR_LEN;
    const size_t count = r->sector >= sectors ? 0 : MIN(r->count, sectors - r->sector);

    if (p->first_sector != NULL && r->sector == 0 && count > 0 && !past_has(p, 0)) {
        memcpy(p->first_sector, r->data == NULL ? zeros : r->data, MIRROR_SECTOR_LEN);
        past_set(p, 0);
    }
    for (size_t first = 0, end; first < count; first = end + 1) {
        ssize_t done;

        for (end = first; end < count && claim(p, r, r->sector + end);)
            end++;
        if (end == first || (r->data == NULL && p->skips_zeros))
            continue;
        p->written += (end - first) * MIRROR_SECTOR_LEN;
        p->zeros += r->data == NULL ? (end - first) * MIRROR_SECTOR_LEN : 0;
        note_extent(p, r->sector + first);
        note_extent(p, r->sector + end - 1); /* a record is shorter than an extent */
        if (p->written > p->written_max)
            return -ENOSPC;
        if (target < 0)
            continue;
        done = pwrite(target, (r->data == NULL ? zeros : r->data) + first * MIRROR_SECTOR_LEN,
                      (end - first) * MIRROR_SECTOR_LEN,
                      (off_t)((r->sector + first) * MIRROR_SECTOR_LEN));
        if (done != (ssize_t)((end - first) * MIRROR_SECTOR_LEN))
            return done < 0 ? -errno : -ENOSPC;
    }
    return 0;
}

/* Reads the next record of the undo log. The server process may merge the log's files meanwhile, so
 * a file can vanish. Reading then restarts at the rewind point `p->from`, and the caller skips the
 * sectors that it has already copied. */
static int next_record(struct past *p, struct point_record *out)
{
    int rc = point_reader_next(&p->reader, out);

    if (rc != -ENOENT || ++p->restarts > RESTARTS_MAX)
        return rc;
    point_files_close(&p->files);
    rc = point_reader_start(&p->reader, p->from.number);
    if (rc == 0 &&
        (p->reader.point.since != p->from.since || p->reader.point.epoch != p->from.epoch))
        return -ENOENT;
    return rc < 0 ? rc : point_reader_next(&p->reader, out);
}

int past_copy(struct past *p, int target, struct errmsg *why)
{
    struct point_record record;
    int rc;

    p->restarts = 0;
    while ((rc = next_record(p, &record)) > 0) {
        rc = copy_record(p, target, &record);
        if (p->written > p->written_max)
            return errmsg_set(why, rc,
                              "the volume's holder has too little disk space for the temporary "
                              "file needed to read this point. Free some space on that node. Space "
                              "reserved by the daemon's --disk-min-free option cannot be used");
        if (rc < 0)
            return errmsg_system(why, rc, "cannot write the blocks of the point");
    }
    return rc < 0 ? explain(rc, why) : 0;
}

uint64_t past_missing_space(const struct past *p, int image)
{
    uint64_t missing = 0;

    for (uint64_t i = 0; i < p->size / MIRROR_EXTENT_LEN; i++)
        if ((p->extents[i / 8] >> (i % 8) & 1) != 0)
            missing += thin_files_missing(
                (struct thin_need){ image, i * MIRROR_EXTENT_LEN, MIRROR_EXTENT_LEN });
    return missing;
}
