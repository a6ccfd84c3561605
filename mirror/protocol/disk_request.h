/* mirror/protocol/disk_request.h - Defines the asynchronous disk requests that a
 * replica issues.
 *
 * Many requests may be in flight, and they may complete in any order. While a write is in flight,
 * no other request in flight overlaps its range. */
#ifndef MIRROR_PROTOCOL_DISK_REQUEST_H
#define MIRROR_PROTOCOL_DISK_REQUEST_H

#include "base/collections/list.h"
#include "mirror/points/point_file.h"

/* The volume is divided into fixed-size ranges, called extents. Each of these bitmaps has one bit
 * per extent. */
enum replica_bitmap {
    /* A set bit means that the extent may differ between the holder and the mirror. */
    BITMAP_MARKS,
    /* A set bit means that the extent's checksums may not match its data after a crash. */
    BITMAP_DIRTY,
    BITMAP_COUNT
};

enum disk_verb {
    /* Reads the range from the disk, bypassing the page cache, and caches its checksums. If `data`
     * is NULL, it only caches the checksums. */
    VERB_READ,
    VERB_WRITE,
    /* Makes completed writes durable. If `with_checksums` is set, it syncs the checksums too. */
    VERB_SYNC,
    VERB_SYNC_POINTS,
    /* These two requests complete only when the saved data is durable. */
    VERB_SAVE_BITS,
    VERB_SAVE_STATE,
    /* Only for a thin image. The first gets space for a range and its checksums, changes no data, and may
     * fail with -ENOSPC. The second is a write whose `data` is zeros, and frees their space. */
    VERB_ALLOCATE,
    VERB_PUNCH,
};

struct replica_state;

struct disk_request {
    enum disk_verb verb;
    /* The byte offset in the disk image. For VERB_SAVE_BITS, it is the offset in the bitmap. */
    uint64_t offset;
    size_t len;
    uint8_t *data; /* must be sector-aligned for reads and writes of the disk image */
    union {
        bool is_durable; /* the write is durable when it ends */
        bool with_checksums;
        bool is_for_holder; /* the allocation may take the disk's last space */
        struct point_sync points;
        enum replica_bitmap bitmap;
        const struct replica_state *state;
    };
    /* A read without `data` may also ask how many bytes from `offset` on the image's file has never
     * stored. Such space reads as zeros, and has nothing on the disk that could be damaged. The
     * answer may be too low, and stays 0 if the file system cannot tell. */
    bool measures_unwritten;
    size_t unwritten_len;

    /* The members below are for the code that performs the I/O. It may use them until it reports
     * the request's completion. */
    struct list link;
    int result;
};

#endif /* MIRROR_PROTOCOL_DISK_REQUEST_H */
