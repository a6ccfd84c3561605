/* node/worker/storage/transfer/changes.h - Finds the files of a volume that may differ from its copy, whatever their
 * size and mtime. Blocks.
 *
 * A round notes the time, syncs the file system, and copies. The next one takes every file whose ctime is
 * later. The sync matters for mmap: a store changes ctime only if its page was clean. A directory that has
 * got another name is taken with all its files, because theirs has not changed. */
#ifndef NODE_WORKER_STORAGE_TRANSFER_CHANGES_H
#define NODE_WORKER_STORAGE_TRANSFER_CHANGES_H

#include <stdatomic.h>
#include <stdio.h>

#include "base/fields/fields.h"

/* What a copy is known to have. Zeros: nothing. */
struct baseline {
    wall_ns time;
    int64_t clock_offset; /* between the two clocks: it changes when the time is set */
    struct u64_list
        dirs; /* hashes of path and inode, sorted: the only memory that a volume costs */
};

struct changes {
    struct baseline next;
    bool is_everything; /* there is no list */
    bool has_holes;     /* one of the files has a hole */
    uint64_t count, bytes;
    /* An estimate of the disk space that the files occupy. Each file's size is rounded up to a
     * multiple of 4 KiB, and divided among its hard links. Each directory counts as 4 KiB. */
    uint64_t block_bytes;
    /* The number of inodes that the whole tree uses, including unchanged files. If a file has n
     * hard links, each link adds 1/n. */
    double inodes;
};

enum changes_use {
    CHANGES_WITH_BASELINE, /* the round may become the baseline */
    CHANGES_ONLY,          /* without the sync, for a round that is in a hurry */
};

/* Writes the paths, each ended by NUL, to `list`. Call changes_end() also after an error. */
NODISCARD int changes_find(const char *dir, const struct baseline *since, enum changes_use use,
                           const atomic_bool *is_cancelled, FILE *list, struct changes *out);

struct tree_size {
    uint64_t bytes, inodes, block_bytes;
};

/* What a copy of `dir` takes, as far as it can be read. */
struct tree_size changes_size(const char *dir, const atomic_bool *is_cancelled);

/* Whether the ctime of any file in `dir` lies between the two times. True if that is not known. */
bool changes_are_between(const char *dir, wall_ns from, wall_ns to,
                         const atomic_bool *is_cancelled);

/* Returns whether a file in `past`, with a ctime up to `until`, has changed or vanished in `live`.
 * True after an error. */
bool changes_are_pending(const char *past, const char *live, wall_ns until,
                         const atomic_bool *is_cancelled);

/* `is_baseline`: they were found CHANGES_WITH_BASELINE, and are all copied and on disk. */
void changes_end(struct changes *c, struct baseline *b, bool is_baseline);
void baseline_clear(struct baseline *b);

#endif /* NODE_WORKER_STORAGE_TRANSFER_CHANGES_H */
