/* mirror/image.h - Keeps the files of one copy of a mirrored volume: docs/formats/mirrors.md.
 * Blocks.
 *
 *     image       an ext4 file system, whose directory /data is the volume
 *     state       the copy's key, its replica's state and its marks; the copy exists once this does
 *     checksums   the dirty bits, and a checksum for each sector; a copy of an older release gets it later
 *     point-N     the past: points/point_file.h
 *     replaced    blocks that may have been right when a comparison replaced them, at their offsets
 *     margin      only in a thin copy: thin_files.h
 *
 * The first three are overwritten in place. Unless the copy is thin, they are allocated in full, so that they
 * work on a full disk. */
#ifndef MIRROR_IMAGE_H
#define MIRROR_IMAGE_H

#include "mirror/protocol/replica.h"

/* The name of a report that lists the volume's irreparable files. Each of them has a sector that is
 * damaged in both copies. `shoal-mirror name-losses` writes the report. */
#define MIRROR_LOST_FILES "lost-files"
#define MIRROR_FSCK_LOG   "fsck.log" /* the output of the last e2fsck */
/* This file is created if the volume could not be flushed at shutdown. */
#define MIRROR_NOT_FLUSHED "not-flushed"

#define MIRROR_MARKS_LEN (MIRROR_SIZE_MAX / MIRROR_EXTENT_LEN / 8)

#define MIRROR_HEADER_FIELDS(X, S)                                                                 \
    X(S, 1, FIXED, SIZE(MIRROR_KEY_LEN), secret, NULL, SECRET(REQUIRED))                           \
    X(S, 2, STRUCT, replica_state, state, NULL, OPTIONAL)                                          \
    /* True if the rewind points are valid. They are valid only if every write first saved the */  \
    /* data that it overwrote, which old Shoal releases do not do. Such a release does not know */ \
    /* this field, and drops it from the header before its first write to the volume. The field */ \
    /* then reads as false. */                                                                     \
    X(S, 3, BOOL, ANY, has_recorded_writes, NULL, OPTIONAL)
FIELDS_STRUCT(mirror_header, MIRROR_HEADER_FIELDS);

struct mirror_image {
    int image_fd, state_fd;
    int dir_fd, checksums_fd; /* only for the process that serves the copy */
    /* For that process too. */
    bool is_thin;
    int margin_fd;
    _Atomic uint64_t disk_floor;
    /* Reads and writes of the disk image bypass the page cache. */
    bool is_direct;
    struct mirror_header header;
    uint8_t key[MIRROR_KEY_LEN]; /* the public key of `header.secret` */
};

/* Extends the file `image` in `dir` to at least `size` bytes. The added space reads as zeros. */
NODISCARD int mirror_image_allocate(const char *dir, uint64_t size);
/* Truncates the file `image` to `size`. Use this only to undo mirror_image_allocate() when an
 * attempt to grow the volume is abandoned. */
NODISCARD int mirror_image_shorten(const char *dir, uint64_t size);
uint64_t mirror_image_room(const char *dir);

/* Finishes creating a copy of a volume in `dir`, where the file `image` must already exist. Adds
 * the remaining files and generates a key. All extents that contain data are flagged for comparison
 * with the copy on the other node. */
NODISCARD int mirror_image_complete(const char *dir);

/* Opens the copy in `dir`, and locks it against other processes. Call mirror_image_close() even
 * after an error. Errors include -ENOENT, ERR_IN_USE and ERR_CORRUPT. */
NODISCARD int mirror_image_open(const char *dir, struct mirror_image *out);
void mirror_image_close(struct mirror_image *m);

/* Reads the header from `m->state_fd`. If `out_marks` is not NULL, also reads the bitmap that
 * shows which extents may differ from the other copy. The caller must pass a zeroed buffer of
 * MIRROR_MARKS_LEN bytes for it. */
NODISCARD int mirror_image_load(struct mirror_image *m, uint8_t *out_marks);

/* Opens or creates the file `checksums`. `out_dirty` receives the bitmap of extents whose checksums
 * may be outdated; it must be MIRROR_MARKS_LEN zeroed bytes. Call this after mirror_image_load().
 * If the disk has no room for the file, `checksums_fd` is -1. */
NODISCARD int mirror_image_open_checksums(struct mirror_image *m, const char *dir,
                                          uint8_t *out_dirty);

/* Makes room for the checksums of an image of that size. */
NODISCARD int mirror_image_extend_checksums(const struct mirror_image *m, uint64_t size);

/* For a thin copy. The first sets a bit in `out_used`, which is MIRROR_MARKS_LEN zeroed bytes, for each extent that may
 * have a checksum other than 0. The second carries out a VERB_ALLOCATE. */
NODISCARD int mirror_image_find_used(const struct mirror_image *m, uint8_t *out_used);
NODISCARD int mirror_image_provide(const struct mirror_image *m, uint64_t offset, size_t len,
                                   bool is_for_holder);

/* Opens the volume copy in `dir` for reading. No lock is taken, so this works even while another
 * process serves the copy. The files stay open until the calling process exits. */
NODISCARD int mirror_image_open_to_read(const char *dir, struct mirror_image *out);
/* Reads up to 64 sectors, and sets a bit in `*out_damaged` for each checksum mismatch. If any of
 * their checksums may be outdated, none of the sectors is checked. If another process is writing a
 * sector, that sector may wrongly be reported as damaged. */
NODISCARD int mirror_image_read_checked(const struct mirror_image *m, uint64_t offset, uint8_t *out,
                                        size_t count, uint64_t *out_damaged);

/* Switches the disk image to O_DIRECT and sets `m->is_direct`, if the host file system supports
 * that. I/O buffers must then be aligned to a sector. */
void mirror_image_bypass_cache(struct mirror_image *m);
/* Drops a range of the disk image from the page cache; a length of 0 means up to the end. Does
 * nothing if the image already bypasses the cache (`is_direct`). */
void mirror_image_uncache(const struct mirror_image *m, uint64_t offset, size_t len);

/* These functions act on the checksums for `len` bytes of the disk image at `offset`:
 *   - mirror_image_has_cached_checksums() returns whether they are in the page cache. It also
 *     returns true if the file system cannot tell.
 *   - mirror_image_cache_checksums() loads them into the page cache, but no more than
 *     one question about blank extents reads. */
bool mirror_image_has_cached_checksums(const struct mirror_image *m, uint64_t offset, size_t len);
void mirror_image_cache_checksums(const struct mirror_image *m, uint64_t offset, size_t len);

/* Returns how many of the `len` bytes from `offset` on are a hole, or allocated and never written.
 * Returns 0 if the file system cannot tell. */
size_t mirror_image_unwritten_len(const struct mirror_image *m, uint64_t offset, size_t len);

/* These functions do blocking I/O on the files of a volume copy. They implement the I/O callbacks
 * of the mirroring protocol; see struct replica_io. */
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

#endif /* MIRROR_IMAGE_H */
