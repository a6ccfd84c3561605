/* Fills a volume with the files of a Compose project, and updates them on later deploys.
 *
 * The state is kept in extended attributes:
 *   - VERSION_ATTRIBUTE, on the volume's root, says which version of the files the volume has.
 *     During the initial copy (the "first fill"), its value is FILLING.
 *   - DIGEST_ATTRIBUTE, on each updatable file, is the digest of the file that the deploy sent. A
 *     file that still matches this digest is "pristine": the application has not changed it.
 *   - Each folder has the names that deploys have put there: sent_names.h. Where that record is
 *     incomplete, as in a volume of 0.15.0, the files of the volume's version stand in for it.
 *
 * Invariants:
 *   - An entry that was sent and is missing stays missing: the application has deleted it.
 *   - After the first fill, only pristine files are replaced.
 *   - When a file disappears from the project, it is deleted from the volume only if all files
 *     there are pristine. If the application writes to the volume, the file may be part of its
 *     data, which the user's checkout need not contain.
 *   - Symlinks in the volume are never followed, because other containers may change the volume at
 *     the same time. */
#include "runtime/volume/sent_files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/host/digest.h"
#include "runtime/host/tree.h"
#include "runtime/volume/sent_names.h"

#define VERSION_ATTRIBUTE "trusted.shoal_files"
#define DIGEST_ATTRIBUTE  "trusted.shoal_sent"
/* The value of VERSION_ATTRIBUTE while the initial copy into the volume is in progress. */
#define FILLING   "filling"
#define TEMPORARY ".shoal-sending"
#define DEPTH_MAX 256

struct walk {
    const struct sent_files *s;
    bool is_first;     /* the application has not used the volume yet */
    bool knows_before; /* the files of the volume's present version are known */
    bool is_pristine;  /* no entry visited so far was changed by the application */
    /* If true, the container's user becomes the owner of copied files that belonged to `sender`.
     * `sender` is the owner of the source tree's root. All other files keep their owner. */
    bool gives_away;
    uid_t sender;
    unsigned depth;
    /* The relative path of the entry being visited; after an error, of the entry that failed. */
    char path[PATH_TEXT_MAX];
};

/* One directory level of the walk: `from` is the source folder, and `to` the matching folder in the
 * volume. `from` is -1 if the folder exists only in the volume. `before` is the source folder of the volume's present version, or -1. */
struct level {
    struct walk *w;
    int from, to, before;
    int (*visit)(const struct level *l, const char *name);
    struct sent_names *names; /* of `to`, while entries are copied */
};

static struct path path_at(int dir, const char *name)
{
    return path_of("/proc/self/fd/%d/%s", dir, name);
}

static int open_dir(int dir, const char *name)
{
    int fd;

    if (dir < 0)
        return dir;
    fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    return fd;
}

static bool has_entry(int dir, const char *name)
{
    struct stat st;

    return dir >= 0 && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

static int visit_entry(void *level, UNUSED int dir_fd, const char *name)
{
    const struct level *l = level;
    struct walk *w = l->w;
    const size_t len = strlen(w->path);
    int rc;

    if (w->depth == DEPTH_MAX || len + 1 + strlen(name) >= sizeof(w->path))
        return -ENAMETOOLONG;
    w->path[len] = '/';
    memcpy(w->path + len + 1, name, strlen(name) + 1);
    w->depth++;
    rc = l->visit(l, name);
    w->depth--;
    if (rc == 0)
        w->path[len] = '\0';
    return rc;
}

/* Calls `l.visit` for each entry of the directory `listed`, which is `l.from` or `l.to`. */
static int each_entry(struct level l, int listed)
{
    return dir_each(path_at(listed, ".").text, visit_entry, &l);
}

/* --- Digests */

static int digest_file(int path_fd, struct digest_state *state)
{
    const int fd = open(path_of("/proc/self/fd/%d", path_fd).text, O_RDONLY | O_CLOEXEC);
    uint8_t piece[16 * KIB];
    ssize_t n = -1;
    int rc;

    while (fd >= 0 && (n = read(fd, piece, sizeof(piece))) > 0)
        digest_update(state, slice_of(piece, (size_t)n));
    rc = n < 0 ? -errno : 0;
    fd_close(fd);
    return rc;
}

/* Hashes the entry's path together with its content, or with its target if it is a symlink. Sets
 * *out to "" for other types. The path is included so that a renamed file counts as changed.
 * Returns -ENOENT if the entry does not exist. */
static int digest_entry(const struct walk *w, int dir, const char *name, struct stat *out_st,
                        struct digest *out)
{
    const int fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct digest_state state;
    struct path target = { "" };
    int rc = fd < 0 || fstat(fd, out_st) < 0 ? err_errno() : 0;

    *out = (struct digest){ "" };
    digest_begin(&state);
    digest_add_part(&state, slice_of_str(w->path));
    if (rc == 0 && S_ISREG(out_st->st_mode)) {
        rc = digest_file(fd, &state);
        *out = digest_end(&state);
    } else if (rc == 0 && S_ISLNK(out_st->st_mode)) {
        rc = readlinkat(fd, "", target.text, sizeof(target.text) - 1) < 0 ? -errno : 0;
        digest_add_part(&state, slice_of_str(target.text));
        *out = digest_end(&state);
    }
    fd_close(fd);
    return rc;
}

/* Returns the digest recorded when a deploy copied this entry into the volume, or "" if there is
 * none. */
static struct digest sent_digest(int dir, const char *name)
{
    struct digest d = { "" };

    (void)lgetxattr(path_at(dir, name).text, DIGEST_ATTRIBUTE, d.text, sizeof(d.text) - 1);
    return d;
}

static int record_digest(int dir, const char *name, const struct digest *d)
{
    return lsetxattr(path_at(dir, name).text, DIGEST_ATTRIBUTE, d->text, strlen(d->text), 0) < 0
               ? -errno
               : 0;
}

static bool is_same(const struct digest *a, const struct digest *b)
{
    return a->text[0] != '\0' && strcmp(a->text, b->text) == 0;
}

/* Whether two folders have a file or link of that name with the same content. */
static bool is_same_in(const struct walk *w, int dir, int other_dir, const char *name)
{
    struct digest one, other;
    struct stat st;

    return digest_entry(w, dir, name, &st, &one) == 0 &&
           digest_entry(w, other_dir, name, &st, &other) == 0 && is_same(&one, &other);
}

/* --- Entries that the volume lacks */

#define COPY_IT ". To add it anyway, use `shoal cp`"

/* Whether `name` is the journal of a database that has other contents in the volume. The application
 * creates and deletes such files itself, and would apply this one to the wrong database. */
static bool is_foreign_journal(const struct level *l, const char *name)
{
    static const char *const endings[] = { "-wal", "-shm", "-journal", ".wal" };

    for (size_t i = 0; i < ARRAY_LEN(endings); i++) {
        const size_t len = strlen(name) - MIN(strlen(name), strlen(endings[i]));
        struct path database;

        if (strcmp(name + len, endings[i]) != 0)
            continue;
        database = path_of("%.*s", (int)len, name);
        return !l->w->is_pristine && has_entry(l->to, database.text) &&
               !is_same_in(l->w, l->from, l->to, database.text);
    }
    return false;
}

/* Returns why the project's entry `name` must not be added to the volume, or NULL. */
static const char *why_withheld(const struct level *l, const char *name)
{
    const struct walk *w = l->w;

    if (w->is_first || has_entry(l->to, name))
        return NULL;
    if (sent_names_have(l->names, name) ||
        (!l->names->record.is_complete && has_entry(l->before, name)))
        return "the application has deleted it" COPY_IT;
    if (!l->names->record.is_complete && !w->knows_before && !w->is_pristine)
        return "the application may have deleted it: the volume does not record what was "
               "sent" COPY_IT;
    if (is_foreign_journal(l, name))
        return "it is the journal of a database that the application has changed";
    return NULL;
}

/* --- Copying */

/* Returns a source file's `st`, with the owner that its copy in the volume should have. */
static struct stat with_new_owner(const struct walk *w, struct stat st)
{
    if (w->gives_away && st.st_uid == w->sender) {
        st.st_uid = w->s->uid;
        st.st_gid = w->s->gid;
    }
    return st;
}

/* Applies the owner, mode and modification time in `st` to `fd`. The owner is set first, because
 * changing it clears the set-id bits. */
static int set_metadata(int fd, const struct stat *st)
{
    const struct timespec times[] = { st->st_mtim, st->st_mtim };

    return fchown(fd, st->st_uid, st->st_gid) < 0 || fchmod(fd, st->st_mode & 07777) < 0 ||
                   futimens(fd, times) < 0
               ? -errno
               : 0;
}

static int write_link(const struct level *l, const char *name, const struct stat *st)
{
    struct path target = { "" };

    return readlinkat(l->from, name, target.text, sizeof(target.text) - 1) < 0 ||
                   symlinkat(target.text, l->to, TEMPORARY) < 0 ||
                   fchownat(l->to, TEMPORARY, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) < 0
               ? -errno
               : 0;
}

/* Copies the source file `name` to TEMPORARY in the folder `l->to`. Skips fsync() while a volume is
 * filled for the first time. After a crash, that whole fill is repeated anyway. */
static int write_file(const struct level *l, const char *name, const struct stat *st)
{
    const int from = openat(l->from, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    const int to =
        from < 0 ? -1 : openat(l->to, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int rc = to < 0 ? -errno : tree_copy_bytes(from, to);

    if (rc == 0)
        rc = set_metadata(to, st);
    if (rc == 0 && !l->w->is_first && fsync(to) < 0)
        rc = -errno;
    fd_close(to);
    fd_close(from);
    return rc;
}

/* Atomically copies a source file or symlink into the volume, and records `digest` on the copy.
 * `digest` is "" for an entry that will never be updated. */
static int install(const struct level *l, const char *from_name, const char *to_name,
                   struct stat st, const struct digest *digest)
{
    int rc;

    (void)unlinkat(l->to, TEMPORARY, 0); /* a crash may have left it */
    rc = S_ISLNK(st.st_mode) ? write_link(l, from_name, &st) : write_file(l, from_name, &st);
    if (rc == 0 && digest->text[0] != '\0')
        rc = record_digest(l->to, TEMPORARY, digest);
    if (rc == 0 && renameat(l->to, TEMPORARY, l->to, to_name) < 0)
        rc = -errno;
    if (rc < 0)
        (void)unlinkat(l->to, TEMPORARY, 0);
    return rc;
}

static int report_kept(const struct walk *w, const char *reason)
{
    w->s->on_kept(w->s->ctx, w->path, reason);
    return 0;
}

static int update_file(const struct level *l, const char *from_name, const char *to_name)
{
    const struct digest sent = sent_digest(l->to, to_name);
    struct stat next_st = { 0 }, now_st = { 0 };
    struct digest next, now;
    int rc = digest_entry(l->w, l->from, from_name, &next_st, &next);

    if (rc < 0)
        return rc;
    rc = l->w->is_first ? -ENOENT : digest_entry(l->w, l->to, to_name, &now_st, &now);
    if (rc < 0)
        return rc == -ENOENT ? install(l, from_name, to_name, with_new_owner(l->w, next_st), &next)
                             : rc;
    if (!is_same(&now, &sent) && !is_same(&now, &next))
        return is_same(&sent, &next) ? 0 : report_kept(l->w, "the application has changed it");
    /* Keep a file that already has the new content, unless the new version adds the executable bit.
     * Ignore the other permission bits. The application may have tightened them on purpose, and
     * replacing the file would undo that. */
    if (is_same(&now, &next) && (next_st.st_mode & ~now_st.st_mode & S_IXUSR) == 0)
        return is_same(&now, &sent) ? 0 : record_digest(l->to, to_name, &next);
    next_st.st_uid = now_st.st_uid;
    next_st.st_gid = now_st.st_gid;
    return install(l, from_name, to_name, next_st, &next);
}

static int copy_entry(const struct level *l, const char *name);

/* Copies the entries of `l.from`, and records their names; after a failure, those that it has copied. */
static int copy_entries(struct level l)
{
    struct sent_names names = { 0 };
    int rc, written;

    if (!l.w->is_first)
        sent_names_read(l.to, &names);
    l.names = &names;
    l.visit = copy_entry;
    rc = each_entry(l, l.from);
    if (rc == 0 && names.count < SENT_NAMES_MAX)
        names.record.is_complete = true;
    written = sent_names_write(l.to, &names);
    return rc < 0 ? rc : written;
}

static int copy_folder(const struct level *l, const char *name, struct stat st)
{
    const bool is_new = mkdirat(l->to, name, 0700) == 0;
    int rc = is_new || errno == EEXIST ? 0 : -errno;
    const int from = open_dir(l->from, name), to = open_dir(l->to, name),
              before = open_dir(l->before, name);

    /* Set the owner and mode now. If this update fails, the next one finds the folder and leaves
     * its metadata alone. The second call restores the time, which copying changes. */
    if (is_new && to >= 0)
        rc = set_metadata(to, &st);
    if (rc == 0 && is_new && to >= 0)
        rc = sent_names_write(to, &(struct sent_names){ .record.is_complete = true });
    if (rc == 0 && (to == -ENOTDIR || to == -ELOOP))
        rc = report_kept(l->w,
                         "this path is a folder in the project, but a file or link in the volume");
    else if (rc == 0)
        rc = MIN(from, to) < 0 ? MIN(from, to)
                               : copy_entries((struct level){
                                     .w = l->w, .from = from, .to = to, .before = before });
    if (rc == 0 && to >= 0 && (is_new || l->w->is_first))
        rc = set_metadata(to, &st);
    fd_close(before);
    fd_close(to);
    fd_close(from);
    return rc;
}

/* Copies or updates one folder, file or symlink in the volume. Other types are skipped; images of
 * project files contain no devices, pipes or sockets. */
static int copy_by_type(const struct level *l, const char *name)
{
    struct stat st;

    if (fstatat(l->from, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (S_ISDIR(st.st_mode))
        return copy_folder(l, name, with_new_owner(l->w, st));
    if (!S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode))
        return 0;
    return l->w->s->updates
               ? update_file(l, name, name)
               : install(l, name, name, with_new_owner(l->w, st), &(struct digest){ "" });
}

static int copy_entry(const struct level *l, const char *name)
{
    const char *reason = why_withheld(l, name);
    int rc = 0;

    if (reason == NULL)
        rc = copy_by_type(l, name);
    else if (!is_same_in(l->w, l->from, l->before, name))
        rc = report_kept(l->w, reason);
    if (rc == 0)
        sent_names_add(l->names, name);
    return rc;
}

/* --- Files that are no longer sent */

/* Calls `l->visit` for each entry of the volume's subfolder `name`. */
static int descend(const struct level *l, const char *name)
{
    const int to = open_dir(l->to, name), from = open_dir(l->from, name);
    const int rc =
        to < 0 ? 0
               : each_entry((struct level){ .w = l->w, .from = from, .to = to, .visit = l->visit },
                            to);

    fd_close(from);
    fd_close(to);
    return rc;
}

/* Clears `is_pristine` if the application has changed or added this file. For a folder, checks the
 * files in it. An added empty file does not count, because it may be a mount point that the runtime
 * created. */
static int check_pristine(const struct level *l, const char *name)
{
    const struct digest sent = sent_digest(l->to, name);
    struct digest now;
    struct stat st;

    if (!l->w->is_pristine || fstatat(l->to, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    if (S_ISDIR(st.st_mode))
        return descend(l, name);
    l->w->is_pristine =
        sent.text[0] == '\0'
            ? st.st_size == 0 || is_same_in(l->w, l->from, l->to, name)
            : digest_entry(l->w, l->to, name, &st, &now) == 0 && is_same(&now, &sent);
    return 0;
}

/* The name is forgotten first, so that a crash cannot make this look like the application's work. */
static int delete_file(const struct level *l, const char *name)
{
    struct sent_names names;
    int rc;

    sent_names_read(l->to, &names);
    sent_names_remove(&names, name);
    rc = sent_names_write(l->to, &names);
    if (rc < 0)
        return rc;
    l->w->s->on_deleted(l->w->s->ctx, l->w->path);
    return unlinkat(l->to, name, 0) < 0 && errno != ENOENT ? -errno : 0;
}

static int remove_unsent(const struct level *l, const char *name)
{
    struct stat st;

    if (fstatat(l->to, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    if (S_ISDIR(st.st_mode))
        return descend(l, name);
    if (has_entry(l->from, name) || sent_digest(l->to, name).text[0] == '\0')
        return 0;
    if (!l->w->is_pristine)
        return report_kept(
            l->w,
            "Shoal does not delete files from a volume that the application writes to. The file is "
            "no longer in the Compose project, so delete it yourself if it is not needed");
    return delete_file(l, name);
}

/* --- The whole */

static void choose_owner(struct walk *w, const struct stat *top)
{
    const struct sent_files *s = w->s;
    const mode_t write_bit = top->st_uid == s->uid   ? S_IWUSR
                             : top->st_gid == s->gid ? S_IWGRP
                                                     : S_IWOTH;

    w->sender = top->st_uid;
    w->gives_away = s->uid != 0 && (top->st_mode & write_bit) == 0;
}

static int record_version(int volume, const char *version)
{
    return syncfs(volume) < 0 ||
                   fsetxattr(volume, VERSION_ATTRIBUTE, version, strlen(version), 0) < 0 ||
                   fsync(volume) < 0
               ? -errno
               : 0;
}

/* Prepares a volume for which the deploy has sent no files. The volume gets the owner and mode of
 * the container image's folder at the mount point. If those would keep the container's user from
 * writing, that user becomes the owner instead.
 *
 * This applies only to a volume that belongs to root:root and that only root may write to. Other
 * permissions are kept, because they may come from an empty folder that an earlier deploy sent. */
static int start_empty(struct walk *w, int volume)
{
    struct stat st;

    if (fstat(volume, &st) < 0)
        return -errno;
    if (st.st_uid != 0 || st.st_gid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return 0;
    st.st_mode = 0755;
    if (w->s->hidden_dir >= 0 && fstat(w->s->hidden_dir, &st) < 0)
        return -errno;
    choose_owner(w, &st);
    st = with_new_owner(w, st);
    st.st_mtim.tv_nsec = UTIME_OMIT;
    return set_metadata(volume, &st);
}

/* Opens the source folder of the version that the volume has. */
static int open_before(struct walk *w, const char *version)
{
    const int dir = w->is_first ? -1 : w->s->open_version(w->s->ctx, version);
    const int before = open_dir(dir, w->s->from_name);

    fd_close(dir);
    w->knows_before = before >= 0 || strcmp(version, SENT_FILES_NONE) == 0;
    return before;
}

static int copy_top(struct walk *w, int volume, const char *had)
{
    const int before = open_before(w, had);
    const int from = open_dir(w->s->from_dir, w->s->from_name);
    struct stat st = { 0 };
    int rc = from < 0 ? from : fstat(from, &st) < 0 ? -errno : 0;

    choose_owner(w, &st);
    st = with_new_owner(w, st);
    w->is_pristine = true;
    if (rc == 0 && !w->is_first)
        rc = each_entry(
            (struct level){ .w = w, .from = from, .to = volume, .visit = check_pristine }, volume);
    if (rc == 0 && !w->is_first)
        rc = each_entry(
            (struct level){ .w = w, .from = from, .to = volume, .visit = remove_unsent }, volume);
    if (rc == 0)
        rc = copy_entries((struct level){ .w = w, .from = from, .to = volume, .before = before });
    if (rc == 0 && w->is_first)
        rc = set_metadata(volume, &st);
    fd_close(before);
    fd_close(from);
    return rc;
}

static int apply_folder(struct walk *w, int volume)
{
    const struct sent_files *s = w->s;
    char had[128] = "";
    const bool is_unmarked = fgetxattr(volume, VERSION_ATTRIBUTE, had, sizeof(had) - 1) < 0;
    const bool is_new = is_unmarked && dir_check_empty(path_at(volume, ".").text) == 0;
    int rc;

    w->is_first = is_new || strcmp(had, FILLING) == 0;
    if (!w->is_first && (!s->updates || s->from_dir < 0 || strcmp(had, s->version) == 0))
        return 0;
    rc = is_new ? record_version(volume, FILLING) : 0;
    if (rc == 0)
        rc = s->from_dir < 0 ? start_empty(w, volume) : copy_top(w, volume, had);
    /* After a failure, remove the files copied so far. Otherwise a container that mounts this as an
     * ordinary volume would mistake them for the application's data. */
    if (rc < 0 && is_new)
        IGNORE(dir_clear(path_at(volume, ".").text));
    return rc < 0 ? rc : record_version(volume, s->version);
}

static int apply_file(struct walk *w, int volume)
{
    const struct sent_files *s = w->s;
    const struct level l = { .w = w, .from = s->from_dir, .to = volume };
    const bool exists = faccessat(volume, s->to_name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    struct stat st;

    if (s->from_dir < 0 || (exists && !s->updates))
        return 0;
    if (fstatat(s->from_dir, s->from_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (!S_ISREG(st.st_mode))
        return -EISDIR;
    choose_owner(w, &st);
    return update_file(&l, s->from_name, s->to_name);
}

int sent_files_apply(const struct sent_files *s, int volume_fd, struct errmsg *f)
{
    struct walk w = { .s = s };
    const int rc = s->to_name[0] == '\0' ? apply_folder(&w, volume_fd) : apply_file(&w, volume_fd);

    return rc < 0 ? errmsg_system(f, rc, "cannot copy the project's files%s%.300s",
                                  w.path[0] == '\0' ? "" : ", at ", w.path)
                  : 0;
}
