/* node/client/setup/packages.c - Finds the release files that the client can send to new machines. */
#include "node/client/setup/packages.h"

#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/temporary.h"
#include "base/unconst.h"
#include "base/units.h"
#include "node/client/setup/download.h"
#include "node/shared/release/installer.h"

#define PACK_WAIT_MS 600000

/* --- Listing */

struct search {
    struct packages *packages;
    struct buf sums;
    struct errmsg *why;
    char newest[RELEASE_WORD_CAP];
};

static int add_if_wanted(void *arg, UNUSED int dir_fd, const char *name)
{
    struct search *s = arg;
    struct packages *p = s->packages;
    struct release_file file;

    if (!release_file_parse(name, &file))
        return 0;
    if (version_compare(file.version, s->newest) > 0)
        memcpy(s->newest, file.version, sizeof(s->newest));
    if (strcmp(file.version, p->version) != 0)
        return 0;
    if (p->count == PACKAGES_MAX)
        return errmsg_set(s->why, ERR_FULL, "%s: more than %d release files; name one", p->folder,
                          PACKAGES_MAX);
    p->names[p->count] = strdup(name);
    if (p->names[p->count] == NULL)
        return -ENOMEM;
    p->files[p->count].fd = -1;
    if (!release_sum(buf_slice(&s->sums), name, p->files[p->count].sum))
        p->files[p->count].sum[0] = '\0';
    p->count++;
    return 0;
}

static int search(struct search *s)
{
    char name[RELEASE_NAME_CAP], sum[RELEASE_SUM_CAP];
    struct slice sums = buf_slice(&s->sums);
    int rc = 0;

    if (!download_is_url(s->packages->folder))
        return dir_each(s->packages->folder, add_if_wanted, s);
    while (rc == 0 && release_sums_next(&sums, name, sum))
        rc = add_if_wanted(s, -1, name);
    return rc;
}

static int read_file(const char *folder, const char *name, struct buf *out, struct errmsg *why)
{
    int rc;

    if (download_is_url(folder))
        return download(folder, name, out, why);
    rc = file_read(AT_FDCWD, path_of("%s/%s", folder, name).text, out);
    return rc < 0 ? errmsg_system(why, rc, "%s/%s", folder, name) : 0;
}

static const char *without_file_scheme(const char *place)
{
    return strncmp(place, "file:///", strlen("file:///")) == 0 ? place + strlen("file://") : place;
}

/* `only` is the name of one file, or NULL. */
static int list(struct packages *p, const char *folder, const char *only, struct errmsg *why)
{
    struct search s = { .packages = p, .why = why };
    int rc;

    folder = without_file_scheme(folder);
    if (strlen(folder) >= sizeof(p->folder))
        return errmsg_system(why, -ENAMETOOLONG, "%.200s", folder);
    memcpy(p->folder, folder, strlen(folder) + 1);
    buf_init(&s.sums, MIB);
    rc = read_file(folder, RELEASE_SUMS_NAME, &s.sums, why);
    if (rc == 0 || rc == -ENOENT) {
        why->text[0] = '\0';
        rc = only == NULL ? search(&s) : add_if_wanted(&s, -1, only);
    }
    if (rc == 0 && p->count == 0 && !p->keeps_version && s.newest[0] != '\0') {
        memcpy(p->version, s.newest, sizeof(p->version));
        rc = search(&s);
    }
    buf_deinit(&s.sums);
    return rc < 0 && why->text[0] == '\0' ? errmsg_system(why, rc, "%s", folder) : rc;
}

/* Cuts `path`, which has a slash, to its directory. */
static const char *cut_name(char *path)
{
    char *slash = strrchr(path, '/');

    *slash = '\0';
    return slash + 1;
}

bool packages_is_folder(const char *place)
{
    struct stat status;

    return download_is_url(place) ||
           (stat(without_file_scheme(place), &status) == 0 && S_ISDIR(status.st_mode));
}

int packages_open(struct packages *p, const char *place, struct errmsg *why)
{
    struct release_file file;
    struct path path;

    if (packages_is_folder(place)) {
        int rc = list(p, place, NULL, why);

        return rc < 0 || p->count > 0
                   ? rc
                   : errmsg_set(why, ERR_INVALID, "%s has no release files", place);
    }
    if (access(place, R_OK) < 0)
        return errmsg_system(why, err_errno(), "%s", place);
    if (!release_file_parse(place, &file))
        return errmsg_set(why, ERR_INVALID,
                          "%s: a release file is named shoal_VERSION~SYSTEM_ARCH.deb or "
                          "shoal-VERSION-linux-ARCH.tar.gz",
                          place);
    memcpy(p->version, file.version, sizeof(p->version));
    p->is_one_file = true;
    path = path_of("%s%s", strchr(place, '/') == NULL ? "./" : "", place);
    return list(p, path.text, cut_name(path.text), why);
}

int packages_open_default(struct packages *p, struct errmsg *why)
{
    const char *place = getenv("SHOAL_RELEASES");
    char dir[PATH_MAX], line[PACKAGES_PLACE_CAP];

    if (!str_is_empty(place))
        return list(p, place, NULL, why);
    if (realpath(PROCESS_OWN_PROGRAM, dir) == NULL)
        return errmsg_system(why, err_errno(), "cannot find this program's folder");
    (void)cut_name(dir); /* the program's own */
    IGNORE(file_read_text(path_of("%s/../share/shoal/releases", dir).text, line, sizeof(line)));
    line[strcspn(line, "\r\n")] = '\0';
    if (line[0] != '\0')
        return list(p, line, NULL, why);
    p->keeps_version = true; /* nobody has chosen what lies there */
    return access(dir, R_OK) < 0 ? 0 : list(p, dir, NULL, why);
}

/* --- Fetching */

static int keep(struct packages *p, size_t i, struct slice bytes, struct errmsg *why)
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    char sum[RELEASE_SUM_CAP];

    (void)crypto_hash_sha256(digest, bytes.ptr, bytes.len); /* always 0 */
    (void)sodium_bin2hex(sum, sizeof(sum), digest, sizeof(digest));
    if (p->files[i].sum[0] != '\0' && strcmp(p->files[i].sum, sum) != 0)
        return errmsg_set(why, ERR_CORRUPT,
                          "%s: its checksum is not the one in " RELEASE_SUMS_NAME
                          "; get the file again",
                          p->names[i]);
    memcpy(p->files[i].sum, sum, sizeof(sum));
    p->files[i].size = bytes.len;
    p->files[i].fd = temporary_open_memory("release", bytes);
    return p->files[i].fd < 0 ? errmsg_system(why, p->files[i].fd, "%s", p->names[i]) : 0;
}

static int fetch_from(struct packages *p, const char *folder, size_t i, struct errmsg *why)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, RELEASE_FILE_MAX);
    rc = read_file(folder, p->names[i], &bytes, why);
    if (rc == 0)
        rc = keep(p, i, buf_slice(&bytes), why);
    buf_deinit(&bytes);
    return rc;
}

int packages_fetch(struct packages *p, size_t index, struct errmsg *why)
{
    if (p->files[index].fd >= 0)
        return 0;
    if (p->files[index].sum[0] == '\0')
        (void)fprintf(stderr,
                      "shoal: %s is not checked: no " RELEASE_SUMS_NAME
                      " in the same folder lists that file\n",
                      p->names[index]);
    return fetch_from(p, p->folder, index, why);
}

/* --- This computer's installation */

static int repack(const char *dir, const char *version, const struct release_machine *m,
                  struct errmsg *why)
{
    bool takes_package = m->installed == RELEASE_NONE || m->installed == RELEASE_DEB;
    const char *const argv[] = { "sh",    "-s",    "pack-for",
                                 dir,     version, takes_package ? m->system : "",
                                 m->arch, NULL };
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

int packages_add_own(struct packages *p, const struct release_machine *m, struct errmsg *why)
{
    struct path dir = path_of("%.*s/shoal.XXXXXX", PATH_MAX / 2, str_or(getenv("TMPDIR"), "/tmp"));
    struct search s = { .packages = p, .why = why };
    size_t index = p->count;
    int rc;

    *why = (struct errmsg){ "" };
    if (mkdtemp(dir.text) == NULL)
        return errmsg_system(why, err_errno(), "cannot create %s", dir.text);
    rc = repack(dir.text, p->version, m, why);
    if (rc == 0)
        rc = dir_each(dir.text, add_if_wanted, &s);
    if (rc == 0 && p->count > index)
        rc = fetch_from(p, dir.text, index, why);
    IGNORE(dir_each(dir.text, remove_file, NULL));
    (void)rmdir(dir.text);
    return rc;
}

void packages_close(struct packages *p)
{
    for (size_t i = 0; i < p->count; i++) {
        fd_close(p->files[i].fd);
        free(unconst(p->names[i]));
    }
    p->count = 0;
}
