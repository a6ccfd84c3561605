/* Expands wildcards, follows the links of each match, and walks what is below it. */
#include "runtime/build/selection.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/dockerfile/ignore.h"
#include "runtime/host/tree.h"

#define LINKS_MAX 255

/* --- Paths */

/* Returns its length; 0: it is no link. */
static size_t read_link(int root_fd, const char *path, char out[PATH_MAX])
{
    int fd = file_open_in_root(root_fd, path, O_PATH | O_NOFOLLOW, 0);
    ssize_t len = fd < 0 ? 0 : readlinkat(fd, "", out, PATH_MAX);

    fd_close(fd);
    return (size_t)MAX(len, 0);
}

static void drop_last_part(struct path *path)
{
    char *slash = strrchr(path->text, '/');

    if (slash != NULL)
        *slash = '\0';
}

int path_resolve_in_root(int root_fd, const char *path, struct path *out)
{
    struct path rest = path_of("%.*s", PATH_MAX, path);
    char link[PATH_MAX];
    unsigned links = 0;

    out->text[0] = '\0';
    for (const char *at = rest.text; *(at += strspn(at, "/")) != '\0';) {
        size_t len = strcspn(at, "/");

        if (strlen(out->text) + strlen(at) >= PATH_MAX - 1)
            return -ENAMETOOLONG;
        if (len == 2 && strncmp(at, "..", 2) == 0)
            drop_last_part(out);
        else if (len != 1 || at[0] != '.')
            *out = path_of("%s/%.*s", out->text, (int)len, at);
        at += len;
        len = read_link(root_fd, out->text, link);
        if (len == 0)
            continue;
        if (++links > LINKS_MAX || len + strlen(at) >= PATH_MAX)
            return links > LINKS_MAX ? -ELOOP : -ENAMETOOLONG;
        drop_last_part(out);
        if (link[0] == '/')
            out->text[0] = '\0';
        rest = path_of("%.*s%s", (int)len, link, at);
        at = rest.text;
    }
    return 0;
}

static int add_name(void *names, UNUSED int dir_fd, const char *name)
{
    return str_list_append(names, name);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static int list_names(int dir_fd, struct str_list *out)
{
    int rc = dir_each(path_of("/proc/self/fd/%d/.", dir_fd).text, add_name, out);

    if (out->count > 1)
        qsort(out->items, out->count, sizeof(*out->items), compare_names);
    return rc;
}

/* --- Walking */

struct walk {
    const struct selection *s;
    struct str_list rules[2]; /* of --exclude and of --parents; a file must pass both */
    unsigned depth;
    struct errmsg *f;
};

enum verdict { LEFT_OUT, MAY_HAVE_WANTED, WANTED };

static enum verdict judge(const struct str_list *rules, const char *path, const struct stat *st)
{
    if (rules->count == 0 || !ignore_excludes(rules, path))
        return WANTED;
    return S_ISDIR(st->st_mode) && ignore_may_except_below(rules, path) ? MAY_HAVE_WANTED
                                                                        : LEFT_OUT;
}

static int enter(const struct walk *w, struct selected *file)
{
    int rc;

    if (file == NULL || file->is_entered)
        return 0;
    file->is_entered = true;
    rc = enter(w, file->parent);
    return rc < 0 ? rc : w->s->enter(w->s->arg, file);
}

static int visit(struct walk *w, struct selected *file);

static int visit_children(struct walk *w, struct selected *dir)
{
    int fd = openat(dir->dir_fd, dir->name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct str_list names = { 0 };
    int rc = fd < 0 ? -errno : list_names(fd, &names);

    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        char path[IGNORE_PATH_MAX];
        int len = dir->parent == NULL
                      ? snprintf(path, sizeof(path), "%s", names.items[i])
                      : snprintf(path, sizeof(path), "%s/%s", dir->path, names.items[i]);

        rc =
            len >= IGNORE_PATH_MAX
                ? -ENAMETOOLONG
                : visit(w, &(struct selected){
                               .parent = dir, .dir_fd = fd, .name = names.items[i], .path = path });
    }
    str_list_clear(&names);
    fd_close(fd);
    return rc;
}

static int visit(struct walk *w, struct selected *file)
{
    int rc = fstatat(file->dir_fd, file->name, &file->st, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
    enum verdict verdict = S_ISSOCK(file->st.st_mode) ? LEFT_OUT : WANTED;

    if (atomic_load(w->s->cancel))
        return ERR_CLOSED;
    file->target_fd = -1;
    for (size_t i = 0; i < ARRAY_LEN(w->rules) && file->parent != NULL; i++) {
        enum verdict of_rules = judge(&w->rules[i], file->path, &file->st);

        verdict = MIN(verdict, of_rules);
    }
    if (rc == 0 && verdict == WANTED)
        rc = enter(w, file);
    if (rc == 0 && verdict != LEFT_OUT && S_ISDIR(file->st.st_mode)) {
        rc = ++w->depth > COPY_DEPTH_MAX ? -ENAMETOOLONG : visit_children(w, file);
        w->depth--;
        if (rc == 0 && file->is_entered && w->s->leave != NULL)
            rc = w->s->leave(w->s->arg, file);
    }
    fd_close(file->target_fd);
    return rc < 0 && w->f->text[0] == '\0' ? errmsg_system(w->f, rc, "%.300s", file->path) : rc;
}

static bool exists(const struct walk *w, const char *path, int flags)
{
    int fd = file_open_in_root(w->s->root_fd, path, O_PATH | flags, 0);

    fd_close(fd);
    return fd >= 0;
}

static int report_missing(const struct walk *w, const char *path)
{
    return errmsg_set(w->f, ERR_NOT_FOUND, "not found in %s: stat %.300s: file does not exist",
                      str_is_empty(w->s->input->place)
                          ? "the build context, or excluded by .dockerignore"
                          : "that stage, image or context",
                      path + 1);
}

static int visit_top(struct walk *w, const char *path)
{
    struct selected top = { .name = ".", .path = strrchr(path, '/') + 1 };
    struct path real;
    int rc = path_resolve_in_root(w->s->root_fd, path, &real);
    char *slash = strrchr(real.text, '/');

    if (rc < 0)
        return errmsg_system(w->f, rc, "%.300s", path);
    if (slash != NULL && !exists(w, real.text, 0))
        return report_missing(w, path);
    if (slash != NULL) {
        *slash = '\0';
        top.name = slash + 1;
    }
    top.dir_fd = file_open_in_root(w->s->root_fd, str_or(real.text, "/"), O_PATH | O_DIRECTORY, 0);
    rc = top.dir_fd < 0 ? errmsg_system(w->f, top.dir_fd, "%.300s", path) : visit(w, &top);
    fd_close(top.dir_fd);
    return rc;
}

/* `found` has no wildcards, and `rest` is empty or begins with a slash. */
static int visit_matches(struct walk *w, const char *found, const char *rest)
{
    struct str_list names = { 0 };
    char part[2 * NAME_MAX];
    int fd, rc;

    if (rest[0] == '\0')
        return visit_top(w, found);
    if (strlen(found) >= PATH_MAX - NAME_MAX || w->depth > COPY_DEPTH_MAX ||
        atomic_load(w->s->cancel))
        return errmsg_system(w->f, -ENAMETOOLONG, "%.300s", found);
    fd = file_open_in_root(w->s->root_fd, str_or(found, "/"), O_PATH | O_DIRECTORY, 0);
    rc = fd == -ENOENT || fd == -ENOTDIR ? 0 : fd < 0 ? fd : list_names(fd, &names);
    fd_close(fd);
    if (rc < 0)
        errmsg_system(w->f, rc, "%.300s", found);
    (void)snprintf(part, sizeof(part), "%.*s", (int)strcspn(rest + 1, "/"), rest + 1);
    w->depth++;
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        if (fnmatch(part, names.items[i], 0) == 0)
            rc = visit_matches(w, path_of("%s/%s", found, names.items[i]).text,
                               strchrnul(rest + 1, '/'));
    w->depth--;
    str_list_clear(&names);
    return rc;
}

static int read_rules(struct walk *w)
{
    const struct step_input *in = w->s->input;
    struct path whole;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < w->s->excludes.count; i++)
        rc = ignore_parse(slice_of_str(w->s->excludes.items[i]), &w->rules[0]);
    if (rc < 0 || strlen(str_or_empty(in->pattern)) <= 1)
        return rc;
    whole = path_of("%.2000s%.2000s", strcmp(in->path, "/") == 0 ? "" : in->path, in->pattern);
    if (!path_has_wildcard(whole.text) && !exists(w, whole.text, O_NOFOLLOW))
        return report_missing(w, whole.text);
    return ignore_parse(slice_of_str(path_of("*\n!%s", in->pattern).text), &w->rules[1]);
}

int selection_walk(const struct selection *s, struct errmsg *f)
{
    const struct step_input *in = s->input;
    bool is_pattern =
        in->kind == INPUT_FILES && str_is_empty(in->target) && path_has_wildcard(in->path);
    struct walk w = { .s = s, .f = f };
    int rc;

    f->text[0] = '\0';
    rc = read_rules(&w);
    if (rc == 0)
        rc = is_pattern ? visit_matches(&w, "", in->path) : visit_top(&w, in->path);
    str_list_clear(&w.rules[0]);
    str_list_clear(&w.rules[1]);
    return rc;
}

/* --- .dockerignore */

struct removal {
    const struct str_list *rules;
    const char *prefix;
    unsigned depth;
};

static int remove_if_ignored(void *removal, int dir_fd, const char *name)
{
    const struct removal *r = removal;
    const struct path own = path_of("/proc/self/fd/%d/%s", dir_fd, name);
    struct path path = path_of("%s%s", r->prefix, name);
    size_t len = strlen(path.text);
    enum verdict verdict;
    struct stat st;
    int rc;

    if (len >= IGNORE_PATH_MAX - 1 || r->depth > COPY_DEPTH_MAX)
        return -ENAMETOOLONG;
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    verdict = judge(r->rules, path.text, &st);
    if (verdict == LEFT_OUT || !S_ISDIR(st.st_mode))
        return verdict == LEFT_OUT ? tree_remove(own.text) : 0;
    memcpy(path.text + len, "/", 2);
    rc = dir_each(own.text, remove_if_ignored,
                  &(struct removal){ r->rules, path.text, r->depth + 1 });
    if (verdict == MAY_HAVE_WANTED)
        (void)unlinkat(dir_fd, name, AT_REMOVEDIR); /* if it is empty */
    return rc;
}

int tree_remove_ignored(const char *dir, const struct str_list *rules)
{
    return rules->count == 0 ? 0
                             : dir_each(dir, remove_if_ignored, &(struct removal){ rules, "", 0 });
}
