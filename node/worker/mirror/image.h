/* node/worker/mirror/image.h - Keeps the files of one copy of a mirrored volume: docs/formats/mirrors.md.
 * Blocks.
 *
 *     image       an ext4 file system, whose directory /data is the volume
 *     state       the copy's key, its replica's state and its marks; the copy exists once this does
 *     checksums   the dirty bits, and a checksum for each sector; a copy of an older release gets it later
 *     point-N     the past: points/point_file.h
 *     replaced    blocks that may have been right when a comparison replaced them, at their offsets
 *
 * The first three are allocated in full and overwritten in place, so that they work on a full disk. */
#ifndef NODE_WORKER_MIRROR_IMAGE_H
#define NODE_WORKER_MIRROR_IMAGE_H

#include "node/worker/mirror/protocol/replica.h"

#define MIRROR_LOST_FILES  "lost-files"  /* what `shoal-mirror name-losses` has found */
#define MIRROR_FSCK_LOG    "fsck.log"    /* what e2fsck has printed last */
#define MIRROR_NOT_FLUSHED "not-flushed" /* a file that a failed shutdown leaves */

#define MIRROR_MARKS_LEN (MIRROR_SIZE_MAX / MIRROR_EXTENT_LEN / 8)

#define MIRROR_HEADER_FIELDS(X, S)                                                    \
    X(S, 1, FIXED, SIZE(MIRROR_KEY_LEN), secret, NULL, SECRET(REQUIRED))              \
    X(S, 2, STRUCT, replica_state, state, NULL, OPTIONAL)                             \
    /* A program that does not know this tag drops it before it changes the image. */ \
    X(S, 3, BOOL, ANY, has_recorded_writes, NULL, OPTIONAL) /* for the points, if there are any */
FIELDS_STRUCT(mirror_header, MIRROR_HEADER_FIELDS);

struct mirror_image {
    int image_fd, state_fd;
    int dir_fd, checksums_fd; /* only for the process that serves the copy */
    bool is_direct;           /* reads and writes of the image bypass the page cache */
    struct mirror_header header;
    uint8_t key[MIRROR_KEY_LEN]; /* public */
};

/* Makes the file `image` that long, unless it is. What is added reads as zeros. */
NODISCARD int mirror_image_allocate(const char *dir, uint64_t size);
/* Gives back space that was allocated for a growth, and has never been part of the volume. */
NODISCARD int mirror_image_shorten(const char *dir, uint64_t size);
uint64_t mirror_image_room(const char *dir);

/* Makes a copy of it, with a new key, and with marks wherever it has been written. */
NODISCARD int mirror_image_complete(const char *dir);

/* For one process at a time. Close it after an error too.  -ENOENT, ERR_IN_USE, ERR_CORRUPT */
NODISCARD int mirror_image_open(const char *dir, struct mirror_image *out);
void mirror_image_close(struct mirror_image *m);

/* Reads the header through `state_fd`. `out_marks` is NULL, or MIRROR_MARKS_LEN zeroed bytes
 * that get the marks. */
NODISCARD int mirror_image_load(struct mirror_image *m, uint8_t *out_marks);

/* Opens or creates the file `checksums`, and reads the dirty bits into `out_dirty`, which must be
 * MIRROR_MARKS_LEN zeroed bytes. Call it after mirror_image_load(). If the disk has no room for the
 * file, `checksums_fd` is -1. */
NODISCARD int mirror_image_open_checksums(struct mirror_image *m, const char *dir,
                                          uint8_t *out_dirty);

/* Makes room for the checksums of an image of that size. */
NODISCARD int mirror_image_extend_checksums(const struct mirror_image *m, uint64_t size);

/* For a process that reads beside the one that serves the copy. It keeps the files open until it exits. */
NODISCARD int mirror_image_open_to_read(const char *dir, struct mirror_image *out);
/* Reads up to 64 sectors, and sets a bit for each that fails a checksum which can be trusted. A sector
 * that is being written may fail too. */
NODISCARD int mirror_image_read_checked(const struct mirror_image *m, uint64_t offset, uint8_t *out,
                                        size_t count, uint64_t *out_damaged);

/* Sets `is_direct` if the file system allows it. Buffers must then be aligned to a sector. */
void mirror_image_bypass_cache(struct mirror_image *m);
/* Drops a range of the image from the page cache; a length of 0 drops all. Does nothing with
 * `is_direct`. */
void mirror_image_uncache(const struct mirror_image *m, uint64_t offset, size_t len);

/* The next two functions take a range of the image. If the file system cannot tell what is
 * cached, the range's checksums count as cached. */
bool mirror_image_has_cached_checksums(const struct mirror_image *m, uint64_t offset, size_t len);
void mirror_image_cache_checksums(const struct mirror_image *m, uint64_t offset, size_t len);

/* As in struct replica_io. */
NODISCARD int mirror_image_read(const struct mirror_image *m, uint64_t offset, uint8_t *out,
                                size_t len);
NODISCARD int mirror_image_write(const struct mirror_image *m, uint64_t offset, struct slice data);
NODISCARD int mirror_image_save_state(struct mirror_image *m, const struct replica_state *state);
NODISCARD int mirror_image_save_bits(const struct mirror_image *m, enum replica_bitmap which,
                                     size_t offset, struct slice bits);
NODISCARD int mirror_image_read_checksums(const struct mirror_image *m, uint64_t offset,
                                          uint8_t *out, size_t len);
NODISCARD int mirror_image_write_checksums(const struct mirror_image *m, uint64_t offset,
                                           struct slice checksums);
NODISCARD int mirror_image_save_checksums(const struct mirror_image *m);
void mirror_image_keep(const struct mirror_image *m, uint64_t offset, struct slice data);

#endif /* NODE_WORKER_MIRROR_IMAGE_H */
