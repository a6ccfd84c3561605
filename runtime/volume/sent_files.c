/* Fills a volume with the files of a Compose project, and updates them on later deploys.
 *
 * An update lists the three versions of each file, lets sent_compare() decide, and then acts.
 *
 * The state is kept in extended attributes:
 *   - VERSION_ATTRIBUTE, on the volume's root, says which version of the files the volume has.
 *     During the initial copy (the "first fill"), its value is FILLING.
 *   - DIGEST_ATTRIBUTE, on each updatable file, is the digest of the file that the deploy sent. A
 *     file that still matches this digest is "pristine": the application has not changed it.
 *   - Each folder has the names that deploys have put there: sent_names.h. Where that record is
 *     incomplete, the files of the volume's version stand in for it.
 *
 * Invariants:
 *   - An entry that was sent and is missing stays missing: the application has deleted it.
 *   - After the first fill, only pristine files are replaced.
 *   - When a file disappears from the project, it is deleted if it is pristine. A stored version
 *     may have no rules, and its checkout may just have lacked the file. Then all files must be pristine.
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
#include "base/fields/json_each.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "runtime/host/tree.h"
#include "runtime/spec/sent_compare.h"
#include "runtime/spec/sent_text.h"
#include "runtime/volume/sent_image.h"
#include "runtime/volume/sent_names.h"

#define VERSION_ATTRIBUTE "trusted.shoal_files"
#define DIGEST_ATTRIBUTE  "trusted.shoal_sent"
/* The value of VERSION_ATTRIBUTE while the initial copy into the volume is in progress. */
#define FILLING   "filling"
#define TEMPORARY ".shoal-sending"
#define DEPTH_MAX 256
#define LARGE_LEN (16 * (off_t)MIB) /* a larger file of the volume is read only if its size fits */

static const struct digest unknown = { "unknown" }; /* differs from every real digest */

struct walk {
    const struct sent_files *s;
    bool is_first;        /* the application has not used the volume yet */
    bool has_whole;       /* this first fill has copied the files that the version only lists */
    bool knows_before;    /* the files of the volume's present version are known */
    bool is_pristine;     /* no entry visited so far was changed by the application */
    bool records_digests; /* during the first fill */
    json_t *rules, *rules_before; /* of the two versions; NULL: it has none */
    /* One version was made from the other, or both from a third. What the new one lacks was then
     * deleted by the user, and is not just missing in another checkout. */
    bool is_related;
    struct sent_entries entries;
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
    struct sent_names *names; /* of `to` */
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
    struct sent_file one, other;

    return sent_file_read(dir, name, w->path, &one) == 0 &&
           sent_file_read(other_dir, name, w->path, &other) == 0 &&
           is_same(&one.digest, &other.digest);
}

static int read_rules(int dir, json_t **out)
{
    const int rc = sent_rules_read(dir, out);

    sent_text_decode_keys(json_object_get(*out, "Kept"));
    return rc;
}

/* Describes the visited file if that version has it, but its image does not carry it. Else NULL. */
static const json_t *kept_by(const struct walk *w, const json_t *rules)
{
    return json_object_get(json_object_get(rules, "Kept"), w->path);
}

static bool was_in_version(const struct level *l, const char *name)
{
    return has_entry(l->before, name) || kept_by(l->w, l->w->rules_before) != NULL;
}

/* --- Entries that the volume lacks */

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
    if (sent_names_have(l->names, name) || sent_names_is_gone(l->to, name) ||
        (!l->names->record.is_complete && was_in_version(l, name)))
        return SENT_DELETED;
    if (!l->names->record.is_complete && !w->knows_before && !w->is_pristine)
        return "the application may have deleted it: the volume does not record what was sent";
    if (is_foreign_journal(l, name))
        return "it is the journal of a database that the application has changed";
    return NULL;
}

/* --- The three versions of each file */

/* A missing entry has the digest "". */
static int read_if_there(const struct walk *w, int dir, const char *name, struct sent_file *out)
{
    const int rc = sent_file_read(dir, name, w->path, out);

    return rc == -ENOENT ? 0 : rc;
}

static int read_version(const struct walk *w, int dir, const json_t *rules, const char *name,
                        struct sent_file *out)
{
    const json_t *kept = kept_by(w, rules);

    if (kept == NULL)
        return read_if_there(w, dir, name, out);
    *out = (struct sent_file){ .st.st_size = json_integer_value(json_object_get(kept, "Size")) };
    return digest_parse(slice_of_str(json_field_text(kept, "Digest")), &out->digest);
}

/* Reads the volume's file, unless it is plain that it equals neither `next` nor what was sent. */
static int read_present(const struct level *l, const char *name, const struct sent_file *next,
                        const struct sent_file *was, struct sent_file *out)
{
    *out = (struct sent_file){ 0 };
    if (l->to < 0 || fstatat(l->to, name, &out->st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    if (S_ISDIR(out->st.st_mode) && was_in_version(l, name) && was->digest.text[0] == '\0')
        return 0; /* a folder of the project that becomes a file */
    if ((S_ISREG(out->st.st_mode) || S_ISLNK(out->st.st_mode)) &&
        (out->st.st_size > LARGE_LEN && was->digest.text[0] != '\0'
             ? out->st.st_size == next->st.st_size || out->st.st_size == was->st.st_size
             : next->digest.text[0] != '\0' || was->digest.text[0] != '\0' ||
                   sent_digest(l->to, name).text[0] != '\0'))
        return read_if_there(l->w, l->to, name, out);
    out->digest = unknown;
    return 0;
}

static int list_file(const struct level *l, const char *from_name, const char *to_name)
{
    struct walk *w = l->w;
    struct sent_file next, was, now;
    struct sent_entry *e;
    int rc = read_version(w, l->from, w->rules, from_name, &next);

    if (rc == 0)
        rc = read_version(w, l->before, w->rules_before, from_name, &was);
    if (rc == 0)
        rc = read_present(l, to_name, &next, &was, &now);
    if (rc < 0)
        return rc;
    e = sent_entries_add(&w->entries, w->path);
    if (e == NULL)
        return -ENOMEM;
    e->volume = now.digest;
    e->is_binary = next.is_binary || now.is_binary;
    if (now.digest.text[0] != '\0') {
        e->sent = sent_digest(l->to, to_name);
        /* The user may have settled a conflict, by copying the project's file into the volume. */
        if (e->sent.text[0] == '\0' || is_same(&now.digest, &was.digest))
            e->sent = was.digest;
    } else if (l->names != NULL && why_withheld(l, to_name) != NULL) {
        e->sent = was.digest.text[0] != '\0' ? was.digest : unknown;
    }
    e->project = kept_by(w, w->rules) != NULL ? e->sent : next.digest;
    return 0;
}

static bool is_folder(int dir, const char *name)
{
    struct stat st;

    return dir >= 0 && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

/* Calls `walk` with the three subfolders `name`. */
static int descend(const struct level *l, const char *name, int (*walk)(struct level l))
{
    const struct level sub = { .w = l->w,
                               .from = open_dir(l->from, name),
                               .to = open_dir(l->to, name),
                               .before = open_dir(l->before, name) };
    const int rc = walk(sub);

    fd_close(sub.before);
    fd_close(sub.to);
    fd_close(sub.from);
    return rc;
}

static int list_folder(struct level l);

static int list_entry(const struct level *l, const char *name)
{
    const bool is_in_project = is_folder(l->from, name), is_in_volume = is_folder(l->to, name);
    const int rc = is_in_volume || (is_in_project && why_withheld(l, name) == NULL)
                       ? descend(l, name, list_folder)
                       : 0;

    if (rc < 0 || (is_in_project && (is_in_volume || !has_entry(l->to, name))) ||
        (is_in_volume && !has_entry(l->from, name)))
        return rc;
    return list_file(l, name, name);
}

static int list_if_unsent(const struct level *l, const char *name)
{
    return has_entry(l->from, name) ? 0 : list_entry(l, name);
}

/* An entry that the application has deleted leaves the project, and may return with a rollback. */
static int note_if_gone(const struct level *l, const char *name)
{
    return has_entry(l->from, name) || has_entry(l->to, name) || sent_names_have(l->names, name)
               ? 0
               : sent_names_note_gone(l->to, name);
}

static int list_folder(struct level l)
{
    struct sent_names names = { .record.is_complete = true };
    int rc;

    if (l.to >= 0)
        sent_names_read(l.to, &names);
    l.names = &names;
    l.visit = list_entry;
    rc = l.from < 0 ? 0 : each_entry(l, l.from);
    l.visit = list_if_unsent;
    if (rc == 0 && l.to >= 0)
        rc = each_entry(l, l.to);
    l.visit = note_if_gone;
    return rc < 0 || l.before < 0 || names.record.is_complete ? rc : each_entry(l, l.before);
}

/* A version without rules is a first one, to which a rollback returns, or one that was stored without them. */
static int compare(struct walk *w)
{
    const json_t *rules = w->rules != NULL || w->s->updates ? w->rules : w->rules_before;
    const json_int_t caution = json_integer_value(json_object_get(rules, "Caution"));

    return sent_compare(&w->entries, caution < 0 || caution > SENT_IN_DATA
                                         ? SENT_IN_DATA
                                         : (enum sent_caution)caution);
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

#define IN_DOUBT "the change may come from an application that has run in the project's folder"

/* Other containers may have written to the volume since its files were compared. */
static bool is_still(const struct level *l, const char *name, const struct sent_entry *e)
{
    struct sent_file now;

    return e->volume.text[0] == '\0' ? !has_entry(l->to, name)
                                     : sent_file_read(l->to, name, l->w->path, &now) == 0 &&
                                           is_same(&now.digest, &e->volume);
}

static int update_file(const struct level *l, const char *from_name, const char *to_name,
                       struct stat next)
{
    const struct sent_entry *e = sent_entries_find(&l->w->entries, l->w->path);
    struct stat now;
    const bool exists = fstatat(l->to, to_name, &now, AT_SYMLINK_NOFOLLOW) == 0;

    if (e == NULL || e->verdict == SENT_CONFLICT)
        return report_kept(l->w, SENT_CHANGED);
    /* The file counts as sent, so that it does not follow later, when the signs of doubt are gone. */
    if (e->verdict == SENT_DOUBT) {
        (void)report_kept(l->w, IN_DOUBT);
        return exists ? record_digest(l->to, to_name, &e->project) : 0;
    }
    if (e->verdict == SENT_LEAVE && (!exists || !is_same(&e->project, &e->volume)))
        return 0;
    /* Keep a file that already has the new content, unless the new version adds the executable bit.
     * Ignore the other permission bits. The application may have tightened them on purpose, and
     * replacing the file would undo that. */
    if (e->verdict == SENT_LEAVE && (next.st_mode & ~now.st_mode & S_IXUSR) == 0)
        return record_digest(l->to, to_name, &e->project);
    if (!is_still(l, to_name, e))
        return report_kept(l->w, SENT_CHANGED);
    next = with_new_owner(l->w, next);
    if (exists) {
        next.st_uid = now.st_uid;
        next.st_gid = now.st_gid;
    }
    return install(l, from_name, to_name, next, &e->project);
}

static int fill_file(const struct level *l, const char *from_name, const char *to_name,
                     struct stat st, bool needs_digest)
{
    struct sent_file file = { 0 };
    const int rc = needs_digest ? sent_file_read(l->from, from_name, l->w->path, &file) : 0;

    return rc < 0 ? rc : install(l, from_name, to_name, with_new_owner(l->w, st), &file.digest);
}

static int copy_entry(const struct level *l, const char *name);

/* Copies the entries of `l.from`, and records their names; after a failure, those that it has copied. */
static int copy_entries(struct level l)
{
    struct sent_names names = { 0 };
    int rc, written;

    if (!l.w->is_first || l.w->has_whole)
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
    return l->w->is_first ? fill_file(l, name, name, st, l->w->records_digests)
                          : update_file(l, name, name, st);
}

static int check_same_folder(struct level l);

/* Fails if the project has added or changed the entry, or one below it, since the volume's version. */
static int check_same(const struct level *l, const char *name)
{
    struct sent_file next, was;

    if (is_folder(l->from, name))
        return is_folder(l->before, name) ? descend(l, name, check_same_folder) : ERR_NOT_FOUND;
    return read_if_there(l->w, l->from, name, &next) == 0 &&
                   read_version(l->w, l->before, l->w->rules_before, name, &was) == 0 &&
                   is_same(&next.digest, &was.digest)
               ? 0
               : ERR_NOT_FOUND;
}

static int check_same_folder(struct level l)
{
    const size_t len = strlen(l.w->path);
    int rc;

    l.visit = check_same;
    rc = each_entry(l, l.from);
    l.w->path[len] = '\0';
    return rc;
}

static int copy_entry(const struct level *l, const char *name)
{
    const char *reason = why_withheld(l, name);
    int rc = 0;

    if (reason == NULL)
        rc = copy_by_type(l, name);
    else if (check_same(l, name) < 0)
        rc = report_kept(l->w, reason);
    if (rc == 0)
        sent_names_add(l->names, name);
    return rc;
}

/* --- Files that are no longer sent */

static int check_folder(struct level l);

/* Clears `is_pristine` if the application has changed or added this file. For a folder, checks the
 * files in it. An added empty file does not count, because it may be a mount point that the runtime
 * created. */
static int check_pristine(const struct level *l, const char *name)
{
    const struct digest sent = sent_digest(l->to, name);
    struct sent_file now;
    struct stat st;

    if (!l->w->is_pristine || fstatat(l->to, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    if (S_ISDIR(st.st_mode))
        return descend(l, name, check_folder);
    l->w->is_pristine =
        sent.text[0] == '\0'
            ? st.st_size == 0 || is_same_in(l->w, l->from, l->to, name)
            : sent_file_read(l->to, name, l->w->path, &now) == 0 && is_same(&now.digest, &sent);
    return 0;
}

static int check_folder(struct level l)
{
    l.visit = check_pristine;
    return l.to < 0 ? 0 : each_entry(l, l.to);
}

/* Call it before deleting, so that a crash cannot make that look like the application's work. */
static int forget_name(const struct level *l, const char *name)
{
    struct sent_names names;

    sent_names_read(l->to, &names);
    sent_names_remove(&names, name);
    return sent_names_write(l->to, &names);
}

static int remove_file(const struct level *l, const char *name, const struct sent_entry *e)
{
    const struct walk *w = l->w;
    const char *reason = NULL;
    int rc;

    if (w->rules == NULL && !w->is_related) {
        if (!w->is_pristine)
            return report_kept(
                w, "the application writes to the volume and may need it, although " SENT_LACKED);
    } else if (!w->is_related || (w->knows_before && !was_in_version(l, name))) {
        return 0;
    } else if (e->verdict == SENT_DOUBT) {
        reason = "the application may need it, although " SENT_LACKED;
    }
    if (reason == NULL && (e->verdict != SENT_DELETE || !is_still(l, name, e)))
        reason = SENT_CHANGED ", although " SENT_LACKED;
    if (reason != NULL) {
        /* The file is the application's from now on. */
        (void)lremovexattr(path_at(l->to, name).text, DIGEST_ATTRIBUTE);
        return report_kept(w, reason);
    }
    rc = forget_name(l, name);
    if (rc < 0)
        return rc;
    w->s->on_deleted(w->s->ctx, w->path);
    return unlinkat(l->to, name, 0) < 0 && errno != ENOENT ? -errno : 0;
}

static int remove_in_folder(struct level l);

static int remove_unsent(const struct level *l, const char *name)
{
    const struct sent_entry *e = sent_entries_find(&l->w->entries, l->w->path);
    int rc;

    if (!is_folder(l->to, name))
        return e == NULL || e->project.text[0] != '\0' || e->sent.text[0] == '\0'
                   ? 0
                   : remove_file(l, name, e);
    rc = descend(l, name, remove_in_folder);
    if (rc < 0 || !l->w->is_related || is_folder(l->from, name) || !is_folder(l->before, name) ||
        dir_check_empty(path_at(l->to, name).text) < 0)
        return rc;
    rc = forget_name(l, name);
    if (rc == 0)
        (void)unlinkat(l->to, name, AT_REMOVEDIR); /* it may be in use as a mount point */
    return rc;
}

static int remove_in_folder(struct level l)
{
    l.visit = remove_unsent;
    return l.to < 0 ? 0 : each_entry(l, l.to);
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

/* Reads the rules of the version that the volume has. Returns its source folder, or -1. */
static int open_before(struct walk *w, const char *version)
{
    const int dir = w->is_first ? -1 : w->s->open_version(w->s->ctx, version);
    const int before = read_rules(dir, &w->rules_before) < 0 ? -1 : open_dir(dir, w->s->from_name);
    const char *first = json_field_text(w->rules, "First");

    fd_close(dir);
    w->knows_before = before >= 0 || strcmp(version, SENT_FILES_NONE) == 0;
    w->is_related = before < 0
                        ? *first != '\0'
                        : strcmp(str_or(first, w->s->version),
                                 str_or(json_field_text(w->rules_before, "First"), version)) == 0;
    return before;
}

static int prepare_update(struct level top)
{
    int rc = check_folder(top);

    if (rc == 0)
        rc = list_folder(top);
    if (rc == 0)
        rc = compare(top.w);
    return rc < 0 ? rc : remove_in_folder(top);
}

static int copy_top(struct walk *w, int from_dir, int volume, int before)
{
    const int from = open_dir(from_dir, w->s->from_name);
    const struct level top = { .w = w, .from = from, .to = volume, .before = before };
    struct stat st = { 0 };
    int rc = from < 0 ? from : fstat(from, &st) < 0 ? -errno : 0;

    choose_owner(w, &st);
    st = with_new_owner(w, st);
    w->is_pristine = true;
    if (rc == 0 && !w->is_first)
        rc = prepare_update(top);
    if (rc == 0)
        rc = copy_entries(top);
    if (rc == 0 && w->is_first)
        rc = set_metadata(volume, &st);
    fd_close(from);
    return rc;
}

/* A stored spec may have the version, but not the name of that image. */
static bool needs_whole(const struct walk *w)
{
    return w->s->open_whole != NULL || json_is_true(json_object_get(w->rules, "NeedsWhole"));
}

static int open_whole(const struct walk *w)
{
    return w->s->open_whole == NULL ? -1 : w->s->open_whole(w->s->ctx);
}

static bool lacks_whole(const struct walk *w)
{
    const int dir = open_whole(w);

    fd_close(dir);
    return dir < 0;
}

/* No container holds that image. If it is removed meanwhile, the copy may lack files. */
static int copy_whole(struct walk *w, int volume)
{
    const int dir = open_whole(w);
    const int rc = dir < 0 ? 0 : copy_top(w, dir, volume, -1);

    fd_close(dir);
    w->has_whole = dir >= 0 && !lacks_whole(w);
    return w->has_whole ? rc : ERR_NOT_FOUND;
}

static void report_unsent(const struct walk *w, int volume)
{
    EACH_FIELD (kept, json_object_get(w->rules, "Kept")) {
        const int fd = file_open_in_root(volume, kept.key, O_PATH | O_NOFOLLOW, 0);

        if (fd < 0)
            w->s->on_kept(w->s->ctx, kept.key,
                          "the volume is new, and only an earlier deploy had it");
        fd_close(fd);
    }
}

static int copy_version(struct walk *w, int volume, int before)
{
    int rc = w->is_first && needs_whole(w) ? copy_whole(w, volume) : 0;

    if (rc == 0)
        rc = copy_top(w, w->s->from_dir, volume, before);
    if (rc == 0 && w->is_first)
        report_unsent(w, volume);
    return rc;
}

/* A volume that an import or a copy has filled is newer than the first version of its files. */
static bool wants_update(const struct walk *w, bool is_unmarked)
{
    return w->s->updates || w->is_related ||
           (json_object_get(w->rules, "First") != NULL && !is_unmarked);
}

static int apply_folder(struct walk *w, int volume)
{
    const struct sent_files *s = w->s;
    char had[128] = "";
    const bool is_unmarked = fgetxattr(volume, VERSION_ATTRIBUTE, had, sizeof(had) - 1) < 0;
    const bool is_new = is_unmarked && dir_check_empty(path_at(volume, ".").text) == 0;
    int before, rc;

    w->is_first = is_new || strcmp(had, FILLING) == 0;
    if (!w->is_first && (s->from_dir < 0 || strcmp(had, s->version) == 0))
        return 0;
    /* The volume gets no mark, so files that a restore puts there count as the application's. */
    if (is_new && needs_whole(w) && lacks_whole(w))
        return ERR_NOT_FOUND;
    before = open_before(w, had);
    if (!w->is_first && !wants_update(w, is_unmarked)) {
        fd_close(before);
        return 0;
    }
    rc = is_new ? record_version(volume, FILLING) : 0;
    if (rc == 0)
        rc = s->from_dir < 0 ? start_empty(w, volume) : copy_version(w, volume, before);
    fd_close(before);
    /* After a failure, remove the files copied so far. Otherwise a container that mounts this as an
     * ordinary volume would mistake them for the application's data. */
    if (rc < 0 && is_new)
        IGNORE(dir_clear(path_at(volume, ".").text));
    return rc < 0 ? rc : record_version(volume, s->version);
}

static int apply_file(struct walk *w, int volume)
{
    const struct sent_files *s = w->s;
    const struct level l = { .w = w, .from = s->from_dir, .to = volume, .before = -1 };
    const bool exists = faccessat(volume, s->to_name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    struct stat st;
    int rc;

    if (s->from_dir < 0 || (exists && !s->updates && w->rules == NULL))
        return 0;
    if (fstatat(s->from_dir, s->from_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (!S_ISREG(st.st_mode))
        return -EISDIR;
    choose_owner(w, &st);
    if (!exists)
        return fill_file(&l, s->from_name, s->to_name, st, /*needs_digest=*/true);
    rc = list_file(&l, s->from_name, s->to_name);
    if (rc == 0)
        rc = compare(w);
    return rc < 0 ? rc : update_file(&l, s->from_name, s->to_name, st);
}

int sent_files_apply(const struct sent_files *s, int volume_fd, struct errmsg *f)
{
    struct walk w = { .s = s };
    int rc = read_rules(s->from_dir, &w.rules);
    bool is_unfilled;

    /* The rules of a first version only say who has sent it. */
    w.records_digests = s->updates || w.rules != NULL;
    if (json_object_get(w.rules, "Caution") == NULL) {
        json_decref(w.rules);
        w.rules = NULL;
    }
    if (rc == 0)
        rc = s->to_name[0] == '\0' ? apply_folder(&w, volume_fd) : apply_file(&w, volume_fd);
    is_unfilled = rc == ERR_NOT_FOUND && w.is_first && needs_whole(&w) && !w.has_whole;
    sent_entries_clear(&w.entries);
    json_decref(w.rules_before);
    json_decref(w.rules);
    if (is_unfilled && s->open_whole == NULL)
        return errmsg_set(f, ERR_INVALID,
                          "it is empty, and the service no longer names the project's files for "
                          "it. Run `shoal stack "
                          "rm`, remove this volume, and deploy from a copy of the project that has "
                          "the files");
    if (is_unfilled)
        return errmsg_set(
            f, ERR_INVALID,
            "it is empty, and this node cannot get the project's files for it, which "
            "the cluster keeps only until they have filled a volume. Run `shoal stack "
            "deploy` in a copy of the project that has them. If you have rewound the "
            "volume or restored it empty, choose a later time, or remove it first");
    return rc < 0 ? errmsg_system(f, rc, "cannot copy the project's files%s%.300s",
                                  w.path[0] == '\0' ? "" : ", at ", w.path)
                  : 0;
}
