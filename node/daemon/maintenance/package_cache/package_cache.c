/* node/daemon/maintenance/package_cache/package_cache.c - Stores and verifies the release files in this node's package
 * cache. */
#include "node/daemon/maintenance/package_cache/package_cache.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/state_file.h"
#include "node/shared/release/release.h"
#include "runtime/host/digest.h"

#define NAME_LEN_MAX 128

static struct path dir_of(const char *state_dir)
{
    return path_of("%s/upgrade/files", state_dir);
}

static bool parse_name(const char *name, struct release_file *out)
{
    return strlen(name) <= NAME_LEN_MAX && strchr(name, '/') == NULL &&
           release_file_parse(name, out);
}

static bool has_digest(struct slice bytes, const struct maintenance_file *file)
{
    return strcmp(digest_of(bytes).text, file->digest) == 0;
}

/* Leaves the temporary files of this version: another thread may be writing them. */
static int remove_if_other(void *version, int dir_fd, const char *name)
{
    struct release_file parsed;

    if (parse_name(name, &parsed) ? strcmp(parsed.version, version) != 0
                                  : strstr(name, version) == NULL)
        (void)unlinkat(dir_fd, name, 0); /* the next version tries again */
    return 0;
}

int package_cache_put(const char *state_dir, const struct maintenance_file *file,
                      struct slice bytes, struct errmsg *why)
{
    struct path dir = dir_of(state_dir);
    struct release_file parsed;
    int rc;

    if (!parse_name(file->name, &parsed))
        return errmsg_set(why, ERR_INVALID, "%.128s is not the name of a release file", file->name);
    if (bytes.len > RELEASE_FILE_MAX)
        return errmsg_set(why, ERR_INVALID, "%s is larger than %d MiB", file->name,
                          (int)(RELEASE_FILE_MAX / MIB));
    if (!has_digest(bytes, file))
        return errmsg_set(why, ERR_INVALID,
                          "%s has arrived with another digest than %.71s; run the command again",
                          file->name, file->digest);
    rc = state_dir_make(dir.text);
    if (rc == 0)
        rc = dir_each(dir.text, remove_if_other, parsed.version);
    if (rc == 0)
        rc = state_file_write(dir.text, file->name, bytes);
    return rc < 0 ? errmsg_system(why, rc, "cannot store %s in %.256s", file->name, dir.text) : 0;
}

int package_cache_find(const char *state_dir, const char *name, struct path *out)
{
    if (!parse_name(name, &(struct release_file){ 0 }))
        return ERR_NOT_FOUND;
    *out = path_of("%s/%s", dir_of(state_dir).text, name);
    return access(out->text, F_OK) < 0 ? ERR_NOT_FOUND : 0;
}

int package_cache_verify(const char *state_dir, const struct maintenance_file *file)
{
    struct path path;
    struct buf bytes;
    int rc = package_cache_find(state_dir, file->name, &path);

    buf_init(&bytes, RELEASE_FILE_MAX);
    if (rc == 0)
        rc = file_read(AT_FDCWD, path.text, &bytes);
    if (rc == 0 && !has_digest(buf_slice(&bytes), file))
        rc = ERR_CORRUPT;
    buf_deinit(&bytes);
    return rc;
}

int package_cache_read(const char *state_dir, const char *name, uint64_t offset, size_t len,
                       struct bytes *out)
{
    struct path path;
    uint8_t *piece;
    ssize_t got;
    int fd, rc = package_cache_find(state_dir, name, &path);

    if (rc < 0)
        return rc;
    fd = open(path.text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_errno();
    piece = malloc(len);
    got = piece == NULL ? -1 : pread(fd, piece, len, (off_t)offset);
    rc = got < 0 ? err_errno() : bytes_set(out, slice_of(piece, (size_t)got));
    free(piece);
    (void)close(fd); /* was only read */
    return rc;
}
