/* chaos/sim/cluster/files.c - base/sys/state_file.h in memory: the small files of a member.
 *
 * Each changes in one step and is synced. A dead process changes nothing. */
#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "chaos/sim/cluster/sim.h"

static void remove_file(struct computer *c, struct slice path)
{
    struct buf *file = omap_remove(&c->files, path);

    if (file != NULL)
        buf_deinit(file);
    free(file);
}

void files_remove(struct computer *c, const char *prefix)
{
    for (const struct omap_node *n = omap_first(&c->files); n != NULL;) {
        struct slice path = omap_key(n);

        n = omap_next(n);
        if (path.len >= strlen(prefix) && memcmp(path.ptr, prefix, strlen(prefix)) == 0)
            remove_file(c, path);
    }
}

static int put(const char *dir, const char *name, struct slice bytes)
{
    const struct daemon *d = running_daemon();
    const struct path path = path_of("%s/%s", dir, name);
    struct buf *file;

    if (d->loop.dead)
        return 0;
    if (disk_fails(d->computer))
        return -EIO;
    remove_file(d->computer, slice_of_str(path.text));
    file = malloc(sizeof(*file));
    CHECK(file != NULL && omap_set(&d->computer->files, slice_of_str(path.text), file) == 0);
    buf_init(file, MIB);
    return buf_append_slice(file, bytes);
}

static const struct buf *find(const char *dir, const char *name)
{
    const struct path path = path_of("%s/%s", dir, name);

    return omap_get(&running_daemon()->computer->files, slice_of_str(path.text));
}

/* A folder is an empty file named ".". */
int state_dir_make(const char *dir)
{
    return find(dir, ".") != NULL ? 0 : put(dir, ".", slice_of_str(""));
}

int state_file_write(const char *dir, const char *name, struct slice bytes)
{
    return find(dir, ".") == NULL ? -ENOENT : put(dir, name, bytes);
}

int state_file_write_with_spare(const char *path, struct slice bytes)
{
    const char *slash = strrchr(path, '/');

    CHECK(slash != NULL);
    return state_file_write(path_of("%.*s", (int)(slash - path), path).text, slash + 1, bytes);
}

int state_file_read(const char *dir, const char *name, struct buf *out)
{
    const struct buf *file = find(dir, name);

    return file == NULL ? -ENOENT : buf_append_slice(out, buf_slice(file));
}

int state_file_remove(const char *dir, const char *name)
{
    const struct path path = path_of("%s/%s", dir, name);

    if (!running_daemon()->loop.dead)
        remove_file(running_daemon()->computer, slice_of_str(path.text));
    return 0;
}

static int remove_dir(const char *dir)
{
    struct computer *c = running_daemon()->computer;

    if (running_daemon()->loop.dead)
        return 0;
    files_remove(c, dir);
    if (strcmp(dir, STATE_DIR "/agent") == 0)
        c->assignment.journal = NULL;
    if (strcmp(dir, STATE_DIR "/store") == 0)
        store_wipe(c);
    if (strcmp(dir, STATE_DIR "/raft") == 0) {
        disk_mem_free(c->raft_disk);
        c->raft_disk = disk_mem_new(256 * MIB);
        CHECK(c->raft_disk != NULL);
    }
    return 0;
}

int state_dir_set_aside(const char *dir)
{
    world_fail(running_daemon()->world, "%s counts as damaged, but no disk damages data", dir);
    return remove_dir(dir);
}

typedef int (*visitor)(const char *path, const struct stat *st, int flag, struct FTW *ftw);
int __wrap_nftw(const char *dir, visitor visit, int descriptors, int flags);

/* Only member_remove_dir() calls it. */
int __wrap_nftw(const char *dir, UNUSED visitor visit, UNUSED int descriptors, UNUSED int flags)
{
    return remove_dir(dir);
}
