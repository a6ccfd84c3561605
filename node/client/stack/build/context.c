/* node/client/stack/build/context.c - Fingerprints and packs the files that an image is built from.
 *
 * Files are visited in the order of their names' bytes, and links are not followed. The archive has
 * only what the rules have let through, so its own .dockerignore hides no more than the
 * Dockerfile. */
#include "node/client/stack/build/context.h"

#include <archive.h>
#include <archive_entry.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/sys/file.h"
#include "base/sys/text_file.h"
#include "base/units.h"
#include "node/client/stack/build/path_changes.h"
#include "node/client/stack/plan/copy_lines.h"
#include "node/shared/object/project_files.h"
#include "runtime/dockerfile/ignore.h"
#include "runtime/dockerfile/recipe.h"
#include "runtime/spec/sent_compare.h"

#define RULES_FILE ".dockerignore"
#define OWN_RULES  RULES_FILE "\n" CONTEXT_DOCKERFILE "\n"

#define TAR_BLOCK_LEN 512
/* The space that wrap_archive() needs in front of an archive. It writes three blocks there: the
 * Dockerfile's tar header, the Dockerfile, and the tar header of files.tar. */
#define WRAPPING_LEN (3L * TAR_BLOCK_LEN)

/* --- The Dockerfile and the rules */

static int read_dockerfile(struct context *c, const char *file, struct errmsg *f)
{
    const char *slash = strrchr(file, '/');
    const int rc = text_file_read(file, &c->dockerfile, f);
    struct path other;

    if (rc != -ENOENT || slash == NULL || strcmp(slash, "/Dockerfile") != 0)
        return rc;
    other = path_of("%.*s/dockerfile", (int)(slash - file), file);
    return access(other.text, F_OK) < 0 ? rc : text_file_read(other.text, &c->dockerfile, f);
}

static int read_rules(struct context *c, const char *file, struct errmsg *f)
{
    struct path path = path_of("%s" RULES_FILE, str_or_empty(file));
    struct buf text;
    int rc;

    buf_init(&text, DOCKERFILE_BYTES_MAX);
    rc = file == NULL ? -ENOENT : text_file_read(path.text, &text, f);
    if (rc == -ENOENT) {
        path = path_of("%s/" RULES_FILE, c->dir);
        rc = text_file_read(path.text, &text, f);
    }
    if (rc == 0)
        rc = text_check_lines(path.text, (const char *)text.ptr, f);
    if (rc == 0)
        IGNORE(ignore_check(path.text, buf_slice(&text), &c->warning)); /* it only warns */
    if (rc == 0 && (rc = ignore_parse(buf_slice(&text), &c->ignored)) < 0)
        (void)errmsg_system(f, rc, "cannot read %.400s", path.text);
    buf_deinit(&text);
    return rc == -ENOENT ? 0 : rc;
}

int context_open(struct context *c, const char *file, const char *text, struct errmsg *f)
{
    int rc;

    buf_init(&c->dockerfile, DOCKERFILE_BYTES_MAX);
    if (strlen(c->dir) >= PATH_MAX || strlen(str_or_empty(file)) >= PATH_MAX)
        return errmsg_system(f, -ENAMETOOLONG, "%.400s", c->dir);
    rc = text == NULL ? read_dockerfile(c, file, f) : 0;
    if (rc < 0)
        return rc;
    buf_put(&c->dockerfile, str_or_empty(text), strlen(str_or_empty(text)) + 1);
    if (buf_error(&c->dockerfile) < 0)
        return errmsg_system(f, buf_error(&c->dockerfile), "cannot load the Dockerfile");
    return read_rules(c, file, f);
}

struct use {
    struct slice word;
    const char *image;
};

struct uses {
    struct recipe recipe;
    struct use *items;
    size_t count;
};

static int note_use(void *uses, const char *image, struct slice word, UNUSED const json_t **config,
                    UNUSED struct errmsg *f)
{
    const struct use use = { word, image };
    struct uses *all = uses;

    if (word.len > 0)
        READING_ADD(&all->recipe.reading, all, &use);
    return 0;
}

static int compare_uses(const void *a, const void *b)
{
    return (int)(((const struct use *)a)->word.ptr - ((const struct use *)b)->word.ptr);
}

/* In the order of the text. */
static int find_uses(const char *text, const json_t *query, struct uses *out)
{
    struct recipe_request request = { .name = "",
                                      .text = text,
                                      .target = json_string_value(json_object_get(query, "target")),
                                      .architecture = "",
                                      .find_image = note_use,
                                      .arg = out };
    int rc = 0;

    EACH_FIELD (m, json_object_get(query, "buildargs"))
        rc = rc < 0 ? rc : str_map_set(&request.args, m.key, json_string_value(m.value));
    if (rc == 0)
        rc = recipe_plan(&request, &out->recipe, &(struct errmsg){ "" });
    str_map_clear(&request.args);
    if (out->count > 1)
        qsort(out->items, out->count, sizeof(*out->items), compare_uses);
    return rc == -ENOMEM ? rc : 0;
}

int context_rename_bases(struct context *c, const json_t *query,
                         const char *(*new_name)(void *arg, const char *image), void *arg,
                         struct errmsg *f)
{
    const char *rest = (const char *)c->dockerfile.ptr;
    struct uses all = { 0 };
    struct buf text;

    buf_init(&text, c->dockerfile.limit);
    text.error = find_uses(rest, query, &all);
    for (size_t i = 0; i < all.count; i++) {
        const char *word = (const char *)all.items[i].word.ptr;
        const char *name = word < rest ? NULL : new_name(arg, all.items[i].image);

        if (name == NULL)
            continue;
        buf_putf(&text, "%.*s%s", (int)(word - rest), rest, name);
        rest = word + all.items[i].word.len;
    }
    buf_put(&text, rest, strlen(rest) + 1);
    recipe_deinit(&all.recipe);
    buf_deinit(&c->dockerfile);
    c->dockerfile = text;
    return buf_error(&text) < 0 ? errmsg_system(f, buf_error(&text),
                                                "cannot replace the image names in the Dockerfile")
                                : 0;
}

void context_deinit(struct context *c)
{
    buf_deinit(&c->dockerfile);
    str_list_clear(&c->ignored);
}

/* --- One file */

struct walk {
    crypto_generichash_state hash;
    const struct context *c;
    struct archive *from; /* is packed instead of a tree, if set */
    bool is_one_file;     /* in `from` */
    struct archive *tar;  /* NULL: only the fingerprint is wanted */
    struct errmsg *f;
    const struct context_path
        *bound; /* NULL: an ordinary build context, or the rules, are packed */
    bool is_in_git;
    char path[IGNORE_PATH_MAX];
    char piece[64 * KIB]; /* buffer for file contents or a link's target */
};

static int unreadable(struct walk *w, int err)
{
    return errmsg_set(w->f, err, "cannot read %.200s/%.200s: %s%s", w->c->dir, w->path,
                      err_text(err),
                      w->path[0] == '\0' || w->bound != NULL
                          ? ""
                          : "; if the build does not need it, add it to " RULES_FILE);
}

static int unwritable(struct walk *w)
{
    return errmsg_set(w->f, -EIO, "cannot write the context to a temporary file: %s",
                      strerror(archive_errno(w->tar)));
}

static void note(struct walk *w, const void *bytes, size_t len)
{
    if (!w->is_in_git)
        (void)crypto_generichash_update(&w->hash, bytes, len); /* cannot fail */
}

static int put_bytes(struct walk *w, const char *bytes, size_t len)
{
    note(w, bytes, len);
    return w->tar == NULL || archive_write_data(w->tar, bytes, len) >= 0 ? 0 : unwritable(w);
}

/* A directory inherits its set-group-id bit from where the checkout is. */
static unsigned lasting_mode(mode_t mode)
{
    return S_ISLNK(mode) ? S_IFLNK : mode & ~(mode_t)(S_IWGRP | (S_ISDIR(mode) ? S_ISGID : 0));
}

static int put_header(struct walk *w, const char *name, const struct stat *st, const char *target)
{
    off_t size = S_ISREG(st->st_mode) ? st->st_size : 0;
    struct archive_entry *entry;
    char numbers[48], packed[sizeof(w->path) + sizeof(PROJECT_FILES_ENTRY)];
    int rc;

    (void)snprintf(numbers, sizeof(numbers), "%o %lld", lasting_mode(st->st_mode), (long long)size);
    note(w, name, strlen(name) + 1);
    note(w, numbers, strlen(numbers) + 1);
    note(w, target, strlen(target) + 1);
    /* For a bind-mounted path, add the file's owner to the fingerprint. Skip this for the current
     * user's files, so that two users with identical checkouts get the same fingerprint. */
    if (w->bound != NULL && st->st_uid != getuid())
        note(w, numbers,
             (size_t)snprintf(numbers, sizeof(numbers), "%u:%u", (unsigned)st->st_uid,
                              (unsigned)st->st_gid) +
                 1);
    if (w->tar == NULL)
        return 0;
    entry = archive_entry_new();
    if (entry == NULL)
        return unreadable(w, -ENOMEM);
    if (w->bound != NULL) {
        (void)snprintf(packed, sizeof(packed), PROJECT_FILES_ENTRY "%s%s", *name == '\0' ? "" : "/",
                       name);
        archive_entry_set_uid(entry, st->st_uid);
        archive_entry_set_gid(entry, st->st_gid);
    }
    archive_entry_copy_pathname(entry, w->bound != NULL ? packed : name);
    archive_entry_set_mode(entry, st->st_mode);
    archive_entry_set_size(entry, size);
    archive_entry_set_mtime(entry, st->st_mtime, 0);
    if (S_ISLNK(st->st_mode))
        archive_entry_copy_symlink(entry, target);
    rc = archive_write_header(w->tar, entry) < ARCHIVE_WARN ? unwritable(w) : 0;
    archive_entry_free(entry);
    return rc;
}

static int put_text(struct walk *w, const char *name, const char *text)
{
    const struct stat st = { .st_mode = S_IFREG | 0644, .st_size = (off_t)strlen(text) };
    int rc = put_header(w, name, &st, "");

    return rc < 0 ? rc : put_bytes(w, text, strlen(text));
}

static int put_contents(struct walk *w, int fd, off_t size)
{
    int rc = 0;

    for (off_t left = size; rc == 0 && left > 0;) {
        ssize_t n = read(fd, w->piece, (size_t)MIN(left, (off_t)sizeof(w->piece)));

        rc = n <= 0 ? unreadable(w, n < 0 ? err_errno() : -ENODATA)
                    : put_bytes(w, w->piece, (size_t)n);
        left -= n;
        if (rc == 0 && w->bound != NULL)
            copy_lines_add(w->bound->lines, (uint64_t)n);
    }
    return rc;
}

static int put_file(struct walk *w, int dir_fd, const char *name, const struct stat *st)
{
    int fd = openat(dir_fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int rc = fd < 0 ? unreadable(w, err_errno()) : put_header(w, w->path, st, "");

    if (rc == 0)
        rc = put_contents(w, fd, st->st_size);
    fd_close(fd); /* read only */
    return rc;
}

static int put_link(struct walk *w, int dir_fd, const char *name, const struct stat *st)
{
    ssize_t n = readlinkat(dir_fd, name, w->piece, sizeof(w->piece) - 1);

    if (n < 0)
        return unreadable(w, err_errno());
    w->piece[n] = '\0';
    return put_header(w, w->path, st, w->piece);
}

/* --- The tree */

static int put_directory(struct walk *w, int parent_fd, const char *name);

static bool is_left_out(const struct walk *w)
{
    const struct context_path *p = w->bound;

    if (p == NULL)
        return strcmp(w->path, RULES_FILE) == 0 || strcmp(w->path, CONTEXT_DOCKERFILE) == 0;
    EACH_ITEM (folder, p->hollow) {
        if (strcmp(w->path, json_string_value(folder.value)) == 0)
            return true;
    }
    return p->packed != NULL && !(w->is_in_git && p->packs_git) &&
           json_object_get(p->packed, path_of("/%.4000s", w->path).text) == NULL;
}

/* Sockets, pipes and devices are left out. */
static int put_entry(struct walk *w, int dir_fd, const char *name)
{
    bool is_ignored = ignore_excludes(&w->c->ignored, w->path);
    struct stat st;
    int rc;

    if (is_left_out(w) || (w->is_in_git && w->tar == NULL) ||
        (is_ignored && (!ignore_may_except_below(&w->c->ignored, w->path) ||
                        faccessat(dir_fd, name, R_OK | X_OK, 0) < 0)))
        return 0;
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return unreadable(w, err_errno());
    if (S_ISDIR(st.st_mode)) {
        rc = is_ignored ? 0 : put_header(w, w->path, &st, "");
        return rc < 0 ? rc : put_directory(w, dir_fd, name);
    }
    if (S_ISREG(st.st_mode) && !is_ignored)
        return put_file(w, dir_fd, name, &st);
    return S_ISLNK(st.st_mode) && !is_ignored ? put_link(w, dir_fd, name, &st) : 0;
}

static int visit(struct walk *w, int dir_fd, const char *name)
{
    size_t len = strlen(w->path), room = sizeof(w->path) - len;
    bool was_in_git = w->is_in_git;
    int rc;

    w->is_in_git |= strcmp(name, ".git") == 0;
    rc = (size_t)snprintf(w->path + len, room, "%s%s", len == 0 ? "" : "/", name) < room
             ? put_entry(w, dir_fd, name)
             : unreadable(w, -ENAMETOOLONG);
    w->path[len] = '\0';
    w->is_in_git = was_in_git;
    return rc;
}

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int compare_names(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static int list_directory(const struct walk *w, struct dirent ***out)
{
    char *path;
    int count;

    if (asprintf(&path, "%s/%s", w->c->dir, w->path) < 0)
        return -1;
    count = scandir(path, out, is_child, compare_names);
    free(path);
    return count;
}

static int put_directory(struct walk *w, int parent_fd, const char *name)
{
    struct dirent **entries = NULL;
    int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int count = fd < 0 ? -1 : list_directory(w, &entries);
    int rc = count < 0 ? unreadable(w, err_errno()) : 0;

    for (int i = 0; i < count; i++) {
        if (rc == 0)
            rc = visit(w, fd, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    fd_close(fd); /* read only */
    return rc;
}

/* GNU's format takes names as bytes, whatever the locale is. */
static int open_tar(struct walk *w, int fd)
{
    w->tar = archive_write_new();
    if (w->tar == NULL)
        return unreadable(w, -ENOMEM);
    return archive_write_set_format_gnutar(w->tar) == ARCHIVE_OK &&
                   archive_write_open_fd(w->tar, fd) == ARCHIVE_OK
               ? 0
               : unwritable(w);
}

static int put_context(struct walk *w)
{
    int rc;

    note(w, w->c->settings, strlen(w->c->settings) + 1);
    rc = put_text(w, CONTEXT_DOCKERFILE, (const char *)w->c->dockerfile.ptr);
    if (rc == 0)
        rc = put_text(w, RULES_FILE, OWN_RULES);
    return rc < 0 ? rc : put_directory(w, AT_FDCWD, w->c->dir);
}

static json_int_t number_in(const json_t *entry, const char *key)
{
    return json_integer_value(json_object_get(entry, key));
}

static int put_added(struct walk *w, const char *name, const json_t *entry)
{
    const json_t *bytes = json_object_get(entry, "Bytes");
    const struct stat st = { .st_mode = (mode_t)number_in(entry, "Mode"),
                             .st_uid = (uid_t)number_in(entry, "UID"),
                             .st_gid = (gid_t)number_in(entry, "GID"),
                             .st_mtime = (time_t)number_in(entry, "Time"),
                             .st_size = (off_t)json_string_length(bytes) };
    const int rc = put_header(w, name, &st, json_field_text(entry, "Link"));

    return rc < 0 || st.st_size == 0 ? rc
                                     : put_bytes(w, json_string_value(bytes), (size_t)st.st_size);
}

static int put_rules(struct walk *w)
{
    const struct context_path *p = w->bound;
    const crypto_generichash_state without = w->hash;
    char *text = json_dumps(p->rules, JSON_COMPACT | JSON_SORT_KEYS);
    int rc;

    w->bound = NULL;
    rc = text == NULL ? unreadable(w, -ENOMEM) : put_text(w, SENT_RULES_ENTRY, text);
    w->bound = p;
    if (p->packed == NULL)
        w->hash = without;
    free(text);
    return rc;
}

/* Packs a file or folder that the Compose project bind-mounts. As with a bind mount, a path that is
 * itself a symbolic link is followed, and a missing path becomes an empty folder. */
static int put_path(struct walk *w)
{
    const struct stat folder = { .st_mode = S_IFDIR | 0755,
                                 .st_uid = getuid(),
                                 .st_gid = getgid() };
    char *real = realpath(w->c->dir, NULL);
    struct stat st = folder;
    int rc =
        (real == NULL ? errno != ENOENT : stat(real, &st) < 0) ? unreadable(w, err_errno()) : 0;

    if (rc == 0)
        rc = S_ISDIR(st.st_mode) ? put_header(w, "", &st, "") : put_file(w, AT_FDCWD, real, &st);
    if (rc == 0 && real != NULL && S_ISDIR(st.st_mode))
        rc = put_directory(w, AT_FDCWD, real);
    EACH_ITEM (hollow, w->bound->hollow) {
        if (rc == 0)
            rc = put_header(w, json_string_value(hollow.value), &folder, "");
    }
    EACH_FIELD (added, w->bound->added) {
        if (rc == 0)
            rc = put_added(w, added.key + (added.key[0] == '/'), added.value);
    }
    free(real);
    return rc < 0 || w->bound->rules == NULL ? rc : put_rules(w);
}

static int read_all(struct walk *w, int (*put)(struct walk *w), int tar_fd, struct fingerprint *out)
{
    uint8_t hash[crypto_generichash_BYTES];
    int rc = tar_fd < 0 ? 0 : open_tar(w, tar_fd);

    /* Cannot fail: lengths are valid. */
    (void)crypto_generichash_init(&w->hash, NULL, 0, sizeof(hash));
    if (rc == 0)
        rc = put(w);
    if (rc == 0 && w->tar != NULL && archive_write_close(w->tar) != ARCHIVE_OK)
        rc = unwritable(w);
    (void)archive_write_free(w->tar);
    (void)crypto_generichash_final(&w->hash, hash, sizeof(hash));
    if (rc == 0)
        (void)sodium_bin2hex(out->text, sizeof(out->text), hash, sizeof(out->text) / 2);
    return rc;
}

int context_read(const struct context *c, int tar_fd, struct fingerprint *out, struct errmsg *f)
{
    return read_all(&(struct walk){ .c = c, .f = f }, put_context, tar_fd, out);
}

/* --- A context that only unpacks an archive. Unlike COPY, ADD keeps the owners. */

/* Wraps the tar archive in `fd` in a build context, in place. Writes a Dockerfile and a tar header
 * into the space reserved before the archive, and appends the end-of-archive marker. */
static int wrap_archive(int fd, struct errmsg *f)
{
    static const uint8_t end[2 * TAR_BLOCK_LEN];
    struct walk w = { .c = &(struct context){ .dir = "a temporary file" }, .f = f };
    const off_t len = lseek(fd, 0, SEEK_END);
    const struct stat st = { .st_mode = S_IFREG | 0644, .st_size = len - WRAPPING_LEN };
    uint8_t start[WRAPPING_LEN];
    size_t used = 0;
    int rc;

    /* put_header() updates the hash, so the hash must be initialized. Its value is not used
     * here. */
    (void)crypto_generichash_init(&w.hash, NULL, 0, crypto_generichash_BYTES);
    w.tar = archive_write_new();
    if (w.tar == NULL)
        return unreadable(&w, -ENOMEM);
    rc = archive_write_set_format_gnutar(w.tar) == ARCHIVE_OK &&
                 archive_write_set_bytes_per_block(w.tar, 0) == ARCHIVE_OK &&
                 archive_write_open_memory(w.tar, start, sizeof(start), &used) == ARCHIVE_OK
             ? put_text(&w, CONTEXT_DOCKERFILE, "FROM scratch\nADD files.tar /\n")
             : unwritable(&w);
    if (rc == 0)
        rc = put_header(&w, "files.tar", &st, "");
    /* Ignore the error from closing the archive. libarchive reports one because it was given only
     * the header of files.tar. The contents of files.tar are already in `fd`. */
    (void)archive_write_free(w.tar);
    if (rc == 0 && (len < 0 || pwrite(fd, start, used, 0) != WRAPPING_LEN ||
                    pwrite(fd, end, sizeof(end), len) != (ssize_t)sizeof(end)))
        rc = errmsg_set(f, -EIO,
                        "cannot pack the bind-mounted files into a temporary archive; check the "
                        "free space in $TMPDIR (by default /var/tmp)");
    return rc;
}

int context_read_path(const struct context_path *p, int tar_fd, struct fingerprint *out,
                      struct errmsg *f)
{
    struct walk w = { .c = &(struct context){ .dir = p->path }, .f = f, .bound = p };
    int rc;

    if (tar_fd >= 0 && lseek(tar_fd, WRAPPING_LEN, SEEK_SET) < 0)
        return errmsg_system(f, err_errno(),
                             "cannot pack the bind-mounted files into a temporary archive");
    rc = read_all(&w, put_path, tar_fd, out);
    return rc < 0 || tar_fd < 0 ? rc : wrap_archive(tar_fd, f);
}

/* --- The same from an archive */

static int unreadable_archive(struct walk *w)
{
    return errmsg_set(w->f, -EIO, "cannot read the archive of the files: %s",
                      str_or(archive_error_string(w->from), "it is empty"));
}

/* Returns `name` with PROJECT_FILES_ENTRY as its first component, in w->path. */
static const char *packed_name(struct walk *w, const char *name)
{
    (void)snprintf(w->path, sizeof(w->path), PROJECT_FILES_ENTRY "%s", name + strcspn(name, "/"));
    note(w, w->path, strlen(w->path) + 1);
    return w->path;
}

static int copy_entry(struct walk *w, struct archive_entry *entry)
{
    la_ssize_t n = 0;
    int rc;

    archive_entry_copy_pathname(entry, packed_name(w, str_or_empty(archive_entry_pathname(entry))));
    if (archive_entry_hardlink(entry) != NULL)
        archive_entry_copy_hardlink(entry, packed_name(w, archive_entry_hardlink(entry)));
    rc = archive_write_header(w->tar, entry) < ARCHIVE_WARN ? unwritable(w) : 0;
    while (rc == 0 && (n = archive_read_data(w->from, w->piece, sizeof(w->piece))) > 0)
        rc = put_bytes(w, w->piece, (size_t)n);
    return n < 0 ? unreadable_archive(w) : rc;
}

/* Sockets, pipes and devices are left out. */
static int put_archive(struct walk *w)
{
    struct archive_entry *entry;
    int rc = 0, status = archive_read_next_header(w->from, &entry);

    if (status != ARCHIVE_OK && status != ARCHIVE_WARN)
        return unreadable_archive(w);
    if (archive_entry_filetype(entry) != (w->is_one_file ? AE_IFREG : AE_IFDIR))
        return errmsg_set(w->f, ERR_INVALID,
                          "the path counts as a %s on this computer, but is none in the container",
                          w->is_one_file ? "file" : "folder");
    for (; rc == 0 && (status == ARCHIVE_OK || status == ARCHIVE_WARN);
         status = archive_read_next_header(w->from, &entry)) {
        const mode_t type = archive_entry_filetype(entry);

        if (type == AE_IFREG || type == AE_IFDIR || type == AE_IFLNK ||
            archive_entry_hardlink(entry) != NULL)
            rc = copy_entry(w, entry);
    }
    if (rc == 0 && status != ARCHIVE_EOF)
        return unreadable_archive(w);
    return rc < 0 ? rc : put_text(w, SENT_RULES_ENTRY, "{\"Sender\":\"" PATH_SENDER_NODE "\"}");
}

int context_read_archive(int from_fd, bool is_file, int tar_fd, struct fingerprint *out,
                         struct errmsg *f)
{
    struct walk w = { .c = &(struct context){ .dir = "a temporary file" },
                      .f = f,
                      .is_one_file = is_file };
    int rc;

    if (lseek(from_fd, 0, SEEK_SET) < 0 || lseek(tar_fd, WRAPPING_LEN, SEEK_SET) < 0)
        return unreadable(&w, err_errno());
    if ((w.from = archive_read_new()) == NULL)
        return unreadable(&w, -ENOMEM);
    rc = archive_read_support_format_tar(w.from) == ARCHIVE_OK &&
                 archive_read_open_fd(w.from, from_fd, sizeof(w.piece)) == ARCHIVE_OK
             ? read_all(&w, put_archive, tar_fd, out)
             : unreadable_archive(&w);
    (void)archive_read_free(w.from);
    return rc < 0 ? rc : wrap_archive(tar_fd, f);
}
