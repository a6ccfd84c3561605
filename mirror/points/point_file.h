/* mirror/points/point_file.h - Encodes, lists and reads the files in which a copy of a
 * mirrored volume keeps its past: docs/formats/mirrors.md. Pure.
 *
 * Terms:
 *   - A point is a past state of the image. Each point has one numbered file.
 *   - A record has the content that some sectors had before a write replaced them. A point's file
 *     has the records of the writes between that point and the next point.
 *   - A file is closed once its header names the next file. The files then form a chain, and only the
 *     newest file is open.
 *   - A branch is a series of files that leads into the chain, but to which no older file leads. A copy that has missed
 *     some points gets them as a branch.
 *
 * The numbers order the points. Times only name them, and may go backwards where a clock was set.
 *
 * To read a point, take each sector from its first record in the chain from that point on. A sector
 * without such a record has not changed, and is in the image. */
#ifndef MIRROR_POINTS_POINT_FILE_H
#define MIRROR_POINTS_POINT_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"
#include "base/units.h"

#define POINT_HEADER_LEN      64
#define POINT_RECORD_HEAD_LEN 24
/* The most sectors in one record. A record never crosses a multiple of this many sectors. */
#define POINT_RECORD_SECTORS 64

/* Why a point was requested. If there are several purposes, the highest value wins. */
enum point_purpose { POINT_FOR_JOB, POINT_FOR_DEPLOY, POINT_FOR_REWIND };

struct point {
    uint64_t number;
    /* The volume had this state at each time from `since` to `until`. While `until` is 0, nothing has
     * been written since, and the point is called current. */
    wall_ns since, until;
    /* The volume's epoch when the point was taken. The epoch is a counter that rises whenever a
     * node begins to serve the volume. `epoch` and `since` together identify the point on both
     * nodes that store the volume. */
    uint64_t epoch;
    uint64_t next;       /* the number of the next file in the chain; 0: this file is still open */
    uint64_t len;        /* the file's length; stored in the header only once the file is closed */
    uint64_t synced_len; /* how many bytes of the file are known to be on disk */
    /* How many bytes were written into empty (all-zero) sectors between this rewind point and the
     * next. Such writes hardly enlarge the point's file, because there is no old data to save. */
    uint64_t added;
    bool is_marked;    /* the point was requested explicitly, so routine merging keeps it */
    bool is_confirmed; /* all writes before the point are on disk, so users may read it */
    /* Set if the time between this rewind point and the next is unreliable, because the wall clock
     * may have jumped. */
    bool is_unmeasured;
    /* Set if `since` and `until` were corrected after a jump of the wall clock. The time elapsed
     * since the previous rewind point then counts as unreliable; see `is_unmeasured`. */
    bool is_redated;
    bool is_packed; /* records may be packed (zero_runs.h), which Shoal 0.14.0 cannot read */
    /* Set if this node may be missing rewind points between the previous local one and this one.
     * The node with the volume's other copy may have the missing points. */
    bool lacks_past;
    enum point_purpose purpose; /* only valid with `is_marked` */

    /* The members below are not stored in the file. */
    /* Set if no merge may remove this point. Such points are:
     * - those taken for rewinds and for recent deploys;
     * - those that may be the oldest, although a wrong clock has put them later in the list. */
    bool is_precious;
    size_t predecessors;  /* how many files have this one as their `next` */
    uint64_t predecessor; /* the number of one of those files */
    /* Set if this rewind point was discarded by a rewind with --no-undo. */
    bool is_given_up;
    /* Set once there is nothing more to fetch from the other node between the previous rewind point
     * and this one. */
    bool is_compared;
    bool is_passed; /* the present search for older points has met it as a duplicate */
    /* If the preceding rewind point was removed to save space, this is the space budget in bytes at
     * that time; otherwise 0. The removed point is not worth fetching back from the other node
     * until the budget has grown by a third. Also 0 if the cause was a nearly full disk. */
    uint64_t crowded_at;
    /* The point's age. Periods in which the wall clock may have jumped are not counted. */
    int64_t age;
    /* The size that this file and all later ones would have if merged, as last measured by
     * survey.c. Files that are kept to undo a rewind are not counted. */
    uint64_t least_len;
};

/* The files to make durable: those from `first` to `last` that exist, and perhaps the directory. */
struct point_sync {
    uint64_t first, last;
    bool with_names;
    bool is_background; /* no write needs this sync */
};

/* Access to the files. Errors are negative errnos. A reader needs only the first two calls. */
struct point_io {
    int (*list)(void *ctx, int (*each)(void *arg, uint64_t number), void *arg); /* in any order */
    /* Returns how many bytes it has read, which is fewer only at the end of the file. */
    int (*read)(void *ctx, uint64_t number, uint64_t offset, uint8_t *out, size_t len);
    int (*write)(void *ctx, uint64_t number, uint64_t offset, struct slice bytes);
    int (*resize)(void *ctx, uint64_t number, uint64_t len); /* creates a file that is missing */
    int (*remove)(void *ctx, uint64_t number);               /* a missing file is no error */
    int (*sync)(void *ctx, struct point_sync which);
};

struct point_store {
    const struct point_io *io;
    void *ctx;
    size_t sector_len;
};

/* Returns whether an error in reading a header or record shows that the file is unusable. Such a
 * read has failed several times. A lack of memory or descriptors says nothing about the file. */
bool point_error_is_damage(int err);

/* --- Headers */

uint32_t point_flags(const struct point *p);
void point_set_flags(struct point *p, uint32_t flags);

NODISCARD int point_header_write(const struct point_store *s, const struct point *p);
/* Reads the header of a point file. Returns -ENOENT if the file or its header is missing, which can
 * happen after a crash. Returns ERR_CORRUPT if the header is damaged. */
NODISCARD int point_header_read(const struct point_store *s, uint64_t number, struct point *out);

bool point_covers(const struct point *p, wall_ns time);

struct point_list {
    struct point *items; /* oldest first */
    size_t count, cap;
};

/* Lists the files whose chain leads to the newest confirmed point, and ends with that point. If there
 * are more than `cap`, the oldest are left out. */
NODISCARD int points_list(const struct point_store *s, struct point_list *out);

/* Returns the confirmed point that covers `time`, or NULL. If `time` occurred twice because the
 * clock was set back, only its second occurrence is considered. */
const struct point *points_find(const struct point_list *all, wall_ns time);

/* Prepares a list for display. The time ranges of points can overlap after the clock was set back,
 * and the point taken later then wins. So each range is cut off where a later point begins. If
 * points_find() does not return a point even for its start time, that point is hidden by clearing
 * its `is_confirmed`. */
void points_withdraw_hidden(struct point_list *all);

/* --- Records */

struct point_record {
    uint64_t sector;
    size_t count;
    const uint8_t *data; /* NULL: the sectors were zeros */
};

static inline size_t point_record_len_max(size_t sector_len)
{
    return POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * sector_len;
}

/* Encodes record `r` into `out`, ready to be appended to the file of point `p`. Returns the encoded
 * length. */
size_t point_record_encode(const struct point_record *r, size_t sector_len, const struct point *p,
                           uint8_t *out);

/* Writes a dummy record head (POINT_RECORD_HEAD_LEN bytes) to `out`. It marks the start of the
 * padding in an open file. The head announces more data than the padding contains. Readers of every
 * Shoal version therefore see an incomplete record, and ignore it. */
void point_padding_begin(uint8_t *out);

struct point_reader {
    struct point_store store;
    uint8_t *buffer; /* borrowed; of point_record_len_max() bytes */
    struct point point;
    uint64_t offset;
    size_t data_len; /* the stored length of the last record's data */
    /* Read only the heads of records. A record's `data` then only tells whether the sectors were
     * zeros (NULL), and must not be dereferenced. */
    bool skips_data;
};

NODISCARD int point_reader_start(struct point_reader *r, uint64_t number);

/* Returns 1 and the next record of the present file, or 0 at its end. An open file may get more
 * records later. The record borrows the buffer.  ERR_CORRUPT, -ENOENT: the point was dropped */
NODISCARD int point_reader_next_in_file(struct point_reader *r, struct point_record *out);

/* Like point_reader_next_in_file(), but continues with the next file of the chain at the end of a
 * file. Also returns -ENOENT if files were merged during the reading; the caller should then
 * restart the reader. */
NODISCARD int point_reader_next(struct point_reader *r, struct point_record *out);

#endif /* MIRROR_POINTS_POINT_FILE_H */
