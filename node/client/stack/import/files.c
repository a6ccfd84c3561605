/* rsync skips a file whose size and time are those of its copy. That is not enough for a file that was being
 * written: a write in the same tick of the clock, or to a mapped page that is dirty already, leaves the time as
 * it is. So each round first flushes the sources, after which the next write to any page sets the time. And
 * the following round copies every file that has changed since then, whatever its copy looks like. */
#include "node/client/stack/import/files.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "node/client/stack/import/plan.h"
#include "node/shared/object/secret.h"

#define OUTPUT_MAX  2048
#define RUN_MAX_MS  (24 * 3600 * 1000)
#define SPARE_BYTES (256 * MIB)
#define DEPTH_MAX   8

/* $1 is the source directory, $2 the volume's, $3 one name in the source or ".", and $4 the time of the previous
 * round or "". Status 24 of rsync says that a file has vanished meanwhile. */
static const char round_script[] =
    "copy() { rsync -aHAXS --numeric-ids --whole-file \"$@\" || [ $? = 24 ]; }\n"
    "cd \"$1\" && sync -f . || exit\n"
    "if [ -n \"$4\" ]; then\n"
    "    find \"./$3\" -ignore_readdir_race -type f -newerct \"@$4\" -print0 |\n"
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
        total += bytes;
    }
    if (statvfs(dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < total + SPARE_BYTES)
        return stack_report(
            "the copies need %.1f GB, but the disk of %s has only %.1f GB free; make room there",
            (double)(total + SPARE_BYTES) / 1e9, dir,
            (double)disk.f_bavail * (double)disk.f_frsize / 1e9);
    return true;
}

bool import_files_copy(const json_t *copies, time_t *began)
{
    /* The clock of file times is coarse, and may be a tick behind. */
    const struct path since =
        *began == 0 ? path_of("%s", "") : path_of("%lld", (long long)*began - 1);

    *began = time(NULL);
    EACH_FIELD (m, copies) {
        const char *name = text_at(m.value, "Name"), *from = text_at(m.value, "From");
        const struct path dir = path_of("%.*s", (int)(strlen(from) - strlen(name)), from);
        struct errmsg output;

        if (!run((const char *const[]){ "sh", "-c", round_script, "sh", dir.text,
                                        text_at(m.value, "To"), str_or(name, "."), since.text,
                                        NULL },
                 &output))
            return stack_report("cannot copy %s: %s", text_at(m.value, "What"), output.text);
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
