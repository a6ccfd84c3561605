/* rsync skips a file whose size and time are those of its copy. That is not enough for a file that was being
 * written: a write in the same tick of the clock, or to a mapped page that is dirty already, leaves the time as
 * it is. So a round first flushes the sources, after which the next write to any page sets the time. And
 * the following round copies every file that has changed since then, whatever its copy looks like.
 *
 * A database changes a few blocks of its large files all the time. Writing those files anew, and waiting for the
 * disk, would be most of the pause. So the last round compares them, and writes only the blocks that differ. */
#include "node/client/stack/import/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "node/client/stack/import/plan.h"
#include "node/shared/object/secret.h"

#define OUTPUT_MAX  2048
#define RUN_MAX_MS  (24 * 3600 * 1000)
#define SPARE_BYTES (256 * MIB)
#define DEPTH_MAX   8
#define LARGE_BYTES "4194304"
#define LIST_MAX    (64 * MIB)
#define BLOCK_BYTES (64 * KIB)

/* $1 is the source directory, $2 the volume's, $3 one name in the source or ".", $4 the time of the previous
 * round or "", and $5 a further condition for the changed files or "". Status 24 of rsync says that a file has vanished meanwhile. */
static const char round_script[] =
    "copy() { rsync -aHAXS --numeric-ids --whole-file \"$@\" || [ $? = 24 ]; }\n"
    "cd \"$1\" || exit\n"
    "if [ -n \"$4\" ]; then\n"
    "    find \"./$3\" -ignore_readdir_race -type f -newerct \"@$4\" $5 -print0 |\n"
    "        copy --ignore-times --ignore-missing-args --force --from0 --files-from=- . \"$2/\" || "
    "exit\n"
    "fi\n"
    "copy --modify-window=-1 --delete \"./$3\" \"$2/\"\n";

/* --- Looking */

struct listing_of_files {
    json_t *files;
    const char *root;
    const char *below; /* the directory being read */
    int depth;
};

static bool fits_config(const struct stat *st)
{
    return S_ISREG(st->st_mode) && st->st_size > 0 && st->st_size <= SECRET_DATA_LEN_MAX;
}

static json_t *file_json(const struct stat *st)
{
    return json_pack("{s:i, s:I, s:I}", "Mode", (int)(st->st_mode & 0777), "UID",
                     (json_int_t)st->st_uid, "GID", (json_int_t)st->st_gid);
}

static int list_entry(void *listing, int dir_fd, const char *name)
{
    const struct listing_of_files *l = listing;
    const struct path below = path_of("%s/%s", l->below, name);
    const size_t before = json_object_size(l->files);
    struct stat st;
    int rc;

    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || strlen(below.text) > 900 ||
        l->depth == DEPTH_MAX || before == IMPORT_FILES_MAX)
        return ERR_TOO_LARGE;
    if (!S_ISDIR(st.st_mode))
        return fits_config(&st) && json_object_set_new(l->files, below.text, file_json(&st)) == 0
                   ? 0
                   : ERR_UNSUPPORTED;
    rc = dir_each(path_of("%.2000s%s", l->root, below.text).text, list_entry,
                  &(struct listing_of_files){ l->files, l->root, below.text, l->depth + 1 });
    return rc == 0 && json_object_size(l->files) == before
               ? ERR_UNSUPPORTED
               : rc; /* no config makes an empty folder */
}

json_t *import_files_look(const char *path)
{
    json_auto_t *files = json_object();
    struct stat st;
    bool fits;

    if (stat(path, &st) < 0 || (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)))
        return NULL;
    if (S_ISREG(st.st_mode))
        fits = fits_config(&st) && json_object_set_new(files, "", file_json(&st)) == 0;
    else
        fits = dir_each(path, list_entry, &(struct listing_of_files){ files, path, "", 0 }) == 0 &&
               json_object_size(files) > 0;
    return json_pack("{s:b, s:O*}", "IsFile", S_ISREG(st.st_mode), "Files", fits ? files : NULL);
}

/* --- Programs */

/* Returns whether it has succeeded. `output` has what it printed, or why it could not run. */
static bool run(const char *const *argv, struct errmsg *output)
{
    struct buf text;
    int status = 0, rc;

    buf_init(&text, OUTPUT_MAX);
    rc = process_run(argv, NULL, -1, RUN_MAX_MS, &text, &status);
    if (rc < 0)
        (void)errmsg_system(output, rc, "cannot run %s", argv[0]);
    else
        (void)errmsg_set(output, 0, "%.*s", (int)text.len,
                         text.len == 0 ? "" : (const char *)text.ptr);
    buf_deinit(&text);
    return rc == 0 && status == 0;
}

/* The directory that has the files of a copy: its source, or the parent of a single file. */
static struct path directory_of(const json_t *copy)
{
    const char *from = text_at(copy, "From");

    return path_of("%.*s", (int)(strlen(from) - strlen(text_at(copy, "Name"))), from);
}

/* Changes when the directory is unmounted, mounted over or replaced. */
static struct path identity_of(const json_t *copy)
{
    struct stat st;

    return stat(directory_of(copy).text, &st) < 0
               ? path_of("%s", "gone")
               : path_of("%llu:%llu", (unsigned long long)st.st_dev, (unsigned long long)st.st_ino);
}

bool import_files_measure(json_t *copies, const char *dir)
{
    struct errmsg output;
    struct statvfs disk;
    uint64_t total = 0;

    if (json_object_size(copies) > 0 &&
        !run((const char *const[]){ "rsync", "--version", NULL }, &output))
        return stack_report("%s; install the package rsync", output.text);
    EACH_FIELD (m, copies) {
        uint64_t bytes;

        /* du also fails for a file that vanishes, but then has a sum. */
        (void)run((const char *const[]){ "sh", "-c", "du -skD \"$0\" 2>/dev/null",
                                         text_at(m.value, "From"), NULL },
                  &output);
        if (output.text[0] == '\0')
            return stack_report("cannot read %s at %s; run this command as root",
                                text_at(m.value, "What"), text_at(m.value, "From"));
        bytes = leading_uint(output.text) * KIB;
        spec_put(m.value, "Bytes", json_integer((json_int_t)bytes));
        spec_put(m.value, "Identity", json_string(identity_of(m.value).text));
        total += bytes;
    }
    if (statvfs(dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < total + SPARE_BYTES)
        return stack_report(
            "the copies need %.1f GB, but the disk of %s has only %.1f GB free; make room there",
            (double)(total + SPARE_BYTES) / 1e9, dir,
            (double)disk.f_bavail * (double)disk.f_frsize / 1e9);
    return true;
}

/* --- Large files */

static int write_differences(int from, int to)
{
    uint8_t ours[BLOCK_BYTES], theirs[BLOCK_BYTES];
    struct stat st;

    if (fstat(from, &st) < 0 || ftruncate(to, st.st_size) < 0)
        return -errno;
    for (off_t at = 0; at < st.st_size; at += (off_t)BLOCK_BYTES) {
        const size_t len = (size_t)MIN(st.st_size - at, (off_t)BLOCK_BYTES);

        if (pread(from, theirs, len, at) != (ssize_t)len ||
            pread(to, ours, len, at) != (ssize_t)len ||
            (memcmp(ours, theirs, len) != 0 && pwrite(to, theirs, len, at) != (ssize_t)len))
            return -EIO;
    }
    return 0;
}

/* Makes the copy equal to its source, in its time too, so that rsync skips it. */
static bool patch(const char *from, const char *to)
{
    const int source = open(from, O_RDONLY | O_CLOEXEC), copy = open(to, O_RDWR | O_CLOEXEC);
    const bool is_equal = source >= 0 && copy >= 0 && write_differences(source, copy) == 0;
    struct errmsg output;

    fd_close(source);
    fd_close(copy);
    return is_equal && run((const char *const[]){ "touch", "-r", from, to, NULL }, &output);
}

/* Patches the copy at `below`, or removes it, so that rsync copies the file as a whole. A path with a symbolic
 * link could lead out of the volume, and rsync replaces that link anyway. A write to a file with several names
 * would change them all, although they may be separate files in the source by now. */
static bool patch_or_remove(const char *source_dir, const char *real_copy_dir, const char *below)
{
    const struct path from = path_of("%s/%s", source_dir, below),
                      to = path_of("%s/%s", real_copy_dir, below);
    char *real = realpath(to.text, NULL);
    const bool is_there = real != NULL && strcmp(real, to.text) == 0;
    struct stat st;

    free(real);
    return !is_there || lstat(to.text, &st) < 0 || !S_ISREG(st.st_mode) ||
           (st.st_nlink == 1 && patch(from.text, to.text)) || unlink(to.text) == 0;
}

/* `name` is one name in `dir`, or "" for all. False: rsync has to copy these files. */
static bool patch_large_files(const char *dir, const char *to, const char *name, const char *since)
{
    static const char script[] =
        "cd \"$1\" && find \"./$2\" -type f -newerct \"@$3\" -size +" LARGE_BYTES "c -print0";
    char *real = realpath(to, NULL);
    struct buf list;
    int status = 0;
    bool is_done;

    buf_init(&list, LIST_MAX);
    is_done = real != NULL &&
              process_run((const char *const[]){ "sh", "-c", script, "sh", dir, name, since, NULL },
                          NULL, -1, RUN_MAX_MS, &list, &status) == 0 &&
              status == 0 && list.len < LIST_MAX / 2 &&
              (list.len == 0 || list.ptr[list.len - 1] == '\0');
    for (size_t at = 0; is_done && at < list.len;) {
        const char *path = (const char *)list.ptr + at;

        at += strlen(path) + 1;
        is_done = strlen(path) + MAX(strlen(dir), strlen(real)) < sizeof(struct path) &&
                  patch_or_remove(dir, real, path + strlen("./"));
    }
    buf_deinit(&list);
    free(real);
    return is_done;
}

/* --- Copying */

bool import_files_copy(const json_t *copies, bool is_stopped, time_t *began)
{
    /* The clock of file times is coarse, and may be a tick behind. */
    const struct path since =
        *began == 0 ? path_of("%s", "") : path_of("%lld", (long long)*began - 1);

    *began = time(NULL);
    EACH_FIELD (m, copies) {
        const char *name = text_at(m.value, "Name");
        const struct path dir = directory_of(m.value);
        const char *to = text_at(m.value, "To");
        const bool is_patched = is_stopped && since.text[0] != '\0' &&
                                patch_large_files(dir.text, to, name, since.text);
        struct errmsg output;

        /* No round follows the last one, and a flush of a busy disk would lengthen the pause. */
        if ((!is_stopped && !run((const char *const[]){ "sync", "-f", dir.text, NULL }, &output)) ||
            !run((const char *const[]){ "sh", "-c", round_script, "sh", dir.text, to,
                                        str_or(name, "."), since.text,
                                        is_patched ? "! -size +" LARGE_BYTES "c" : "", NULL },
                 &output))
            return stack_report("cannot copy %s: %s", text_at(m.value, "What"), output.text);
        /* This comes last, so that it also covers the time of the round. */
        if (!text_is(m.value, "Identity", identity_of(m.value).text))
            return stack_report("cannot copy %s: %s was unmounted or replaced during the import; "
                                "mount it independently of the project's containers",
                                text_at(m.value, "What"), dir.text);
    }
    return true;
}

bool import_files_flush(const json_t *copies)
{
    EACH_FIELD (m, copies) {
        struct errmsg output;

        if (!run((const char *const[]){ "sync", "-f", text_at(m.value, "To"), NULL }, &output))
            return stack_report("cannot write the copy of %s: %s", text_at(m.value, "What"),
                                output.text);
    }
    return true;
}
