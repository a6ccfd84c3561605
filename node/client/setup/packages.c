/* node/client/setup/packages.c - Finds the release files that the client can send to new machines. */
#include "node/client/setup/packages.h"

#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/temporary.h"
#include "base/unconst.h"
#include "base/units.h"
#include "base/version.h"
#include "node/shared/release/installer.h"

#define PACK_WAIT_MS 600000

static int sum_of(int fd, char out[RELEASE_SUM_CAP])
{
    uint8_t bytes[64 * KIB], sum[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_state state;
    ssize_t len;

    (void)crypto_hash_sha256_init(&state); /* these three always return 0 */
    while ((len = read(fd, bytes, sizeof(bytes))) > 0)
        (void)crypto_hash_sha256_update(&state, bytes, (size_t)len);
    if (len < 0)
        return err_errno();
    (void)crypto_hash_sha256_final(&state, sum);
    (void)sodium_bin2hex(out, RELEASE_SUM_CAP, sum, sizeof(sum));
    return 0;
}

static bool contradicts_sums(const char *dir, const char *name, const char *sum)
{
    char listed[RELEASE_SUM_CAP];
    struct buf sums;
    bool differs;

    buf_init(&sums, MIB);
    differs = file_read(AT_FDCWD, path_of("%s/" RELEASE_SUMS_NAME, dir).text, &sums) == 0 &&
              release_sum(buf_slice(&sums), name, listed) && strcmp(listed, sum) != 0;
    buf_deinit(&sums);
    return differs;
}

static int add(struct packages *p, const char *dir, const char *name, struct errmsg *why)
{
    struct path path = path_of("%s/%s", dir, name);
    size_t i = p->count;
    int rc;

    if (i == PACKAGES_MAX)
        return errmsg_set(why, ERR_FULL, "%s: more than %d release files; name one", dir,
                          PACKAGES_MAX);
    p->files[i].fd = open(path.text, O_RDONLY | O_CLOEXEC);
    if (p->files[i].fd < 0)
        return errmsg_system(why, err_errno(), "%s", path.text);
    p->count++;
    p->names[i] = strdup(name);
    rc = p->names[i] == NULL ? -ENOMEM : sum_of(p->files[i].fd, p->files[i].sum);
    if (rc < 0)
        return errmsg_system(why, rc, "%s", path.text);
    if (contradicts_sums(dir, name, p->files[i].sum))
        return errmsg_set(why, ERR_CORRUPT,
                          "%s: its checksum is not the one in " RELEASE_SUMS_NAME
                          "; get the file again",
                          path.text);
    return 0;
}

/* --- Directories */

struct search {
    struct packages *packages;
    const char *dir;
    struct errmsg *why;
    char other[RELEASE_WORD_CAP]; /* a version that is not the wanted one */
    bool has_several_others;
};

static int add_if_wanted(void *arg, UNUSED int dir_fd, const char *name)
{
    struct search *s = arg;
    struct release_file file;

    if (!release_file_parse(name, &file))
        return 0;
    if (strcmp(file.version, s->packages->version) == 0)
        return add(s->packages, s->dir, name, s->why);
    s->has_several_others |= s->other[0] != '\0' && strcmp(s->other, file.version) != 0;
    memcpy(s->other, file.version, sizeof(s->other));
    return 0;
}

static int search(struct search *s)
{
    int rc = dir_each(s->dir, add_if_wanted, s);

    return rc < 0 && s->why->text[0] == '\0' ? errmsg_system(s->why, rc, "%s", s->dir) : rc;
}

static int open_directory(struct packages *p, const char *dir, struct errmsg *why)
{
    struct search s = { .packages = p, .dir = dir, .why = why };
    int rc = search(&s);

    if (rc < 0 || p->count > 0)
        return rc;
    if (s.other[0] == '\0' || s.has_several_others)
        return errmsg_set(why, ERR_INVALID, "%s has %s; name one file", dir,
                          s.has_several_others ? "several versions of Shoal" : "no release files");
    memcpy(p->version, s.other, sizeof(p->version));
    return search(&s);
}

/* Cuts `path`, which has a slash, to its directory. */
static const char *cut_name(char *path)
{
    char *slash = strrchr(path, '/');

    *slash = '\0';
    return slash + 1;
}

int packages_open(struct packages *p, const char *path, struct errmsg *why)
{
    const char *named = path == NULL ? PROCESS_OWN_PROGRAM : path;
    char dir[PATH_MAX + 2];
    struct release_file file;
    struct stat status;

    *p = (struct packages){ 0 };
    *why = (struct errmsg){ "" };
    (void)snprintf(p->version, sizeof(p->version), "%s", shoal_version);
    if (realpath(named, dir) == NULL || stat(dir, &status) < 0)
        return errmsg_system(why, err_errno(), "%s", named);
    if (path == NULL) {
        (void)cut_name(dir); /* the program's own */
        return access(dir, R_OK) < 0
                   ? 0
                   : search(&(struct search){ .packages = p, .dir = dir, .why = why });
    }
    if (S_ISDIR(status.st_mode))
        return open_directory(p, path, why);
    if (!release_file_parse(path, &file))
        return errmsg_set(why, ERR_INVALID,
                          "%s: a release file is named shoal_VERSION~SYSTEM_ARCH.deb or "
                          "shoal-VERSION-linux-ARCH.tar.gz",
                          path);
    memcpy(p->version, file.version, sizeof(p->version));
    (void)snprintf(dir, sizeof(dir), "%s%s", strchr(path, '/') == NULL ? "./" : "", path);
    return add(p, dir, cut_name(dir), why);
}

/* --- This computer's installation */

static int repack(const char *dir, struct errmsg *why)
{
    const char *const argv[] = { "sh", "-s", "repack", dir, NULL };
    int status = 0,
        input = temporary_open_memory("shoal-install", slice_of_str(release_installer()));
    int rc;
    struct buf said;

    buf_init(&said, sizeof(why->text));
    rc = input < 0 ? input : process_run(argv, NULL, input, PACK_WAIT_MS, &said, &status);
    while (said.len > 0 && said.ptr[said.len - 1] == '\n')
        said.len--;
    if (rc < 0)
        (void)errmsg_system(why, rc, "cannot run shoal-install");
    else if (status != 0)
        rc = errmsg_set(why, ERR_UNAVAILABLE, "%.*s", (int)said.len,
                        str_or_empty((const char *)said.ptr));
    buf_deinit(&said);
    fd_close(input); /* only in memory */
    return rc;
}

static int remove_file(UNUSED void *arg, int dir_fd, const char *name)
{
    (void)unlinkat(dir_fd, name, 0); /* what stays is in a directory for temporary files */
    return 0;
}

int packages_add_own(struct packages *p, struct errmsg *why)
{
    struct path dir = path_of("%.*s/shoal.XXXXXX", PATH_MAX / 2, str_or(getenv("TMPDIR"), "/tmp"));
    struct search s = { .packages = p, .dir = dir.text, .why = why };
    int rc;

    *why = (struct errmsg){ "" };
    if (mkdtemp(dir.text) == NULL)
        return errmsg_system(why, err_errno(), "cannot create %s", dir.text);
    rc = repack(dir.text, why);
    if (rc == 0)
        rc = search(&s);
    if (rc == 0 && s.other[0] != '\0')
        rc = errmsg_set(why, ERR_CONFLICT, "it is version %s, and version %s is installed here",
                        p->version, s.other);
    IGNORE(dir_each(dir.text, remove_file, NULL)); /* the open file remains readable */
    (void)rmdir(dir.text);
    return rc;
}

void packages_close(struct packages *p)
{
    for (size_t i = 0; i < p->count; i++) {
        (void)close(p->files[i].fd); /* was only read */
        free(unconst(p->names[i]));
    }
    p->count = 0;
}
