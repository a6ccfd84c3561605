#include <errno.h>
#include <fts.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/sys/file.h"
#include "runtime/host/tree.h"

uint64_t tree_size(const char *path, const atomic_bool *cancel)
{
    char *const paths[] = { (char *)(uintptr_t)path, NULL };
    FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    uint64_t bytes = 0;
    const FTSENT *entry;

    /* Reads first: glibc leaks the root of a tree that is closed unread. */
    while (tree != NULL && (entry = fts_read(tree)) != NULL && !atomic_load(cancel))
        if (entry->fts_info == FTS_F) /* a file with several names counts once */
            bytes += (uint64_t)entry->fts_statp->st_size / (uint64_t)entry->fts_statp->st_nlink;
    if (tree != NULL)
        (void)fts_close(tree); /* was only read */
    return bytes;
}

bool tree_has_files(const char *path)
{
    char *const paths[] = { (char *)(uintptr_t)path, NULL };
    FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    const FTSENT *entry;
    bool has_files;

    if (tree == NULL)
        return true;
    do
        entry = fts_read(tree);
    while (entry != NULL && (entry->fts_info == FTS_D || entry->fts_info == FTS_DP ||
                             entry->fts_info == FTS_DEFAULT));
    has_files = entry != NULL || errno != 0; /* fts_read() clears it at the end */
    (void)fts_close(tree);                   /* was only read */
    return has_files;
}
