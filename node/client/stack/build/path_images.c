/* Examines a project's bind-mounted paths, and builds an image from each path that has changed. */
#include "node/client/stack/build/path_images.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/text/cluster_registry.h"
#include "node/client/cli/output/printable.h"
#include "node/client/stack/build/request.h"
#include "node/client/stack/plan/diff.h"
#include "node/client/stack/plan/progress.h"

#define BLOCK_LEN         4096
#define RESOLVE_STEPS_MAX 40

/* --- Looking */

static bool is_picture_or_font(const char *name)
{
    static const char *const endings[] = { ".png",  ".jpg",  ".jpeg",  ".gif", ".ico", ".webp",
                                           ".avif", ".woff", ".woff2", ".ttf", ".otf", ".eot" };

    for (size_t i = 0; i < ARRAY_LEN(endings); i++)
        if (strcasecmp(str_or_empty(strrchr(name, '.')), endings[i]) == 0)
            return true;
    return false;
}

/* Returns whether the file is binary, judging by a NUL byte in its first block. The planner takes a
 * binary file as a sign of application data, such as a database. Pictures, fonts and UTF-16 text
 * are no such sign, so the result is false for them. UTF-16 is recognized by its byte order
 * mark. */
static bool is_binary(int dir_fd, const char *name)
{
    const int fd =
        is_picture_or_font(name) ? -1 : openat(dir_fd, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    uint8_t start[BLOCK_LEN];
    const ssize_t len = fd < 0 ? 0 : read(fd, start, sizeof(start));

    fd_close(fd);
    return len > 0 && memchr(start, 0, (size_t)len) != NULL &&
           !(len >= 2 && MIN(start[0], start[1]) == 0xfe && MAX(start[0], start[1]) == 0xff);
}

struct path_scan {
    struct path_facts facts;
    struct path dir;
    const json_t *skipped;
    bool is_hidden; /* this folder or one of its ancestors has a name that begins with a dot */
};

/* Adds one file or subfolder to the scan's totals. An unreadable entry is skipped; the error is
 * reported later, when the path is packed.
 *
 * Shoal uses the totals to guess whether a folder holds application data or configuration. Hidden
 * entries such as .git would distort that guess, so they count only towards the size. */
static int scan_entry(void *scan, int dir_fd, const char *name)
{
    struct path_scan *l = scan;
    const size_t len = strlen(l->dir.text);
    const bool was_hidden = l->is_hidden;
    struct stat st;
    int rc = 0;

    if (json_object_get(l->skipped, path_of("%.3000s/%.255s", l->dir.text, name).text) != NULL ||
        fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    l->is_hidden = was_hidden || name[0] == '.';
    l->facts.bytes += ((uint64_t)st.st_size / BLOCK_LEN + 1) * BLOCK_LEN;
    l->facts.file_count += !l->is_hidden && !S_ISDIR(st.st_mode);
    l->facts.has_binary =
        l->facts.has_binary || (!l->is_hidden && S_ISREG(st.st_mode) && is_binary(dir_fd, name));
    if (S_ISDIR(st.st_mode) && len + 1 + strlen(name) < sizeof(l->dir.text)) {
        l->dir.text[len] = '/';
        memcpy(l->dir.text + len + 1, name, strlen(name) + 1);
        rc = dir_each(l->dir.text, scan_entry, l);
        l->dir.text[len] = '\0';
    }
    l->is_hidden = was_hidden;
    return rc == -EFBIG || l->facts.bytes > PATH_BYTES_MAX ? -EFBIG : 0;
}

struct path_facts stack_path_examine(const char *path, const json_t *skipped)
{
    struct path_scan l = { .facts.kind = PATH_FOLDER,
                           .dir = path_of("%s", path),
                           .skipped = skipped };
    struct stat st;

    if (stat(path, &st) < 0)
        return (struct path_facts){ .kind = errno == ENOENT ? PATH_MISSING : PATH_FOLDER };
    if (S_ISREG(st.st_mode))
        return (struct path_facts){ PATH_FILE, (uint64_t)st.st_size, 1, is_binary(AT_FDCWD, path) };
    if (!S_ISDIR(st.st_mode))
        return (struct path_facts){ .kind = PATH_SPECIAL };
    IGNORE(dir_each(path, scan_entry, &l));
    return l.facts;
}

/* Resolves the symbolic links in `path`. Unlike realpath(), this accepts components that do not
 * exist yet, such as a data folder in a fresh checkout. *steps limits the recursion, because links
 * may form a loop. */
static bool resolve(const char *path, char out[PATH_MAX], unsigned *steps)
{
    const char *slash = strrchr(path, '/');
    char parent[PATH_MAX], target[PATH_MAX];
    ssize_t len;

    if (realpath(path, out) != NULL)
        return true;
    if (errno != ENOENT || slash == NULL || (*steps)-- == 0 ||
        !resolve(slash == path ? "/" : path_of("%.*s", (int)(slash - path), path).text, parent,
                 steps))
        return false;
    if (slash[1] == '\0' || strcmp(slash, "/.") == 0)
        slash = "";
    if (strcmp(slash, "/..") == 0 ||
        (size_t)snprintf(out, PATH_MAX, "%s%s", parent[1] == '\0' ? "" : parent, slash) >= PATH_MAX)
        return false;
    if ((len = readlink(out, target, sizeof(target) - 1)) < 0)
        return true;
    target[len] = '\0';
    return resolve(target[0] == '/' ? target : path_of("%s/%s", parent, target).text, out, steps);
}

json_t *stack_path_follow(const char *path, const char *dir)
{
    char real[PATH_MAX], real_dir[PATH_MAX];
    const char *below =
        !resolve(path, real, &(unsigned){ RESOLVE_STEPS_MAX }) || realpath(dir, real_dir) == NULL
            ? NULL
            : paths_below(real, real_dir);
    json_auto_t *followed =
        below == NULL ? NULL : json_sprintf("%s%s%s", dir, *below == '\0' ? "" : "/", below);

    return text_is(followed, "", path) ? NULL : json_incref(followed);
}

/* --- Sending */

/* Opens a temporary file, by default in /var/tmp. Many systems keep /tmp in RAM, which may be too
 * small for the packed files. */
FILE *stack_open_scratch_file(void)
{
    struct path name = path_of("%.3000s/shoal-XXXXXX", str_or(getenv("TMPDIR"), "/var/tmp"));
    const int fd = mkstemp(name.text);
    FILE *file;

    if (fd < 0)
        return tmpfile();
    (void)unlink(name.text);
    file = fdopen(fd, "w+");
    if (file == NULL)
        fd_close(fd);
    return file;
}

static bool build(struct stack_api *api, const char *source, const json_t *root, const char *name)
{
    FILE *context = stack_open_scratch_file();
    struct fingerprint packed;
    struct errmsg why;
    bool is_good = false;

    if (context == NULL)
        (void)stack_report("cannot create a temporary file: %s", strerror(errno));
    else if (context_read_path(source, at(root, "Hollow"), fileno(context), &packed, &why) < 0)
        (void)stack_report("%s", why.text);
    else if (strcmp(packed.text, strrchr(name, ':') + 1) != 0)
        (void)stack_report("bind-mounted path %s has changed during the deploy. Stop the program "
                           "that writes to that path, and deploy again",
                           text_at(root, "Path"));
    else
        is_good = build_request_quietly(api, fileno(context), name);
    if (context != NULL)
        (void)fclose(context); /* deletes it */
    return is_good;
}

/* Names the files that the last deploy has sent in `root`, and that the project lacks now. */
static void print_removed(struct stack_api *api, const char *source, const json_t *root)
{
    const char *path = text_at(root, "Path");
    json_auto_t *sent = NULL;
    struct stat st;

    if (at(root, "Image") == NULL || stat(source, &st) < 0 || !S_ISDIR(st.st_mode))
        return;
    if (exit_of(stack_api_try(api, "GET", "images", text_at(root, "Image"), "/files", NULL,
                              &sent)) != EXIT_OK)
        (void)stack_report("warning: the services lose the files of %s that your copy lacks, and "
                           "this manager cannot list them: %s",
                           path, api->why);
    EACH_ITEM (file, at(sent, "Files")) {
        json_auto_t *local = json_sprintf("%s%s", source, text_at(file.value, ""));

        if (lstat(text_at(local, ""), &st) < 0 && strstr(text_at(file.value, ""), "/.git/") == NULL)
            printable_printf(stdout, "- file %s%s is no longer in the project, and is deleted%s\n",
                             path, text_at(file.value, ""),
                             at(root, "Volume") == NULL
                                 ? ""
                                 : " unless the application has written to that path");
    }
}

static bool send_path(struct stack_api *api, const char *repository, const char *source,
                      json_t *root, bool is_dry)
{
    json_auto_t *name = NULL, *digest = NULL;
    struct fingerprint fingerprint;
    struct errmsg why;

    if (context_read_path(source, at(root, "Hollow"), -1, &fingerprint, &why) < 0)
        return stack_report("%s. A service bind-mounts that path, so the user who deploys the "
                            "stack must be able to read it",
                            why.text);
    name = json_sprintf("%s:%s", repository, fingerprint.text);
    /* Reuse the last deploy's image if the files are unchanged. Look the image up by digest,
     * because a node that fetched it from another node may lack the tag. */
    if (stack_is_same_tag(text_at(root, "Image"), text_at(name, "")))
        digest = stack_api_own_digest(api, text_at(root, "Image"));
    else
        print_removed(api, source, root);
    if (digest != NULL)
        return true;
    digest = stack_api_own_digest(api, text_at(name, ""));
    if (digest == NULL && !is_dry) {
        stack_say(text_at(root, "Path"), "sending");
        if (!build(api, source, root, text_at(name, "")))
            return stack_report(
                "cannot send bind-mounted path %s to the cluster; no service was changed",
                text_at(root, "Path"));
        if ((digest = stack_api_digest(api, text_at(name, ""))) == NULL)
            return stack_report(
                "the files of bind-mounted path %s were sent to the cluster in an image, but "
                "looking up that image afterwards failed. Deploy again. %s",
                text_at(root, "Path"), api->why);
    }
    spec_put(root, "Image",
             digest == NULL ? json_incref(name)
                            : json_sprintf("%s@%s", text_at(name, ""), text_at(digest, "")));
    return is_dry || build_share(api, text_at(name, ""), digest);
}

bool stack_send_paths(struct stack_api *api, const char *stack, json_t *roots, bool is_dry)
{
    const struct cluster_repository repository =
        cluster_repository_of(path_of("%s-project-files", stack).text);

    EACH_FIELD (root, roots) {
        if (json_is_true(at(root.value, "Sends")) &&
            !send_path(api, repository.text, root.key, root.value, is_dry))
            return false;
    }
    return true;
}
