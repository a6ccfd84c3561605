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
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/proc_file.h"
#include "base/sys/process.h"
#include "base/sys/system.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "node/client/stack/import/proc_text.h"
#include "node/client/stack/import/rsync_count.h"
#include "node/client/stack/plan/copy_lines.h"

#define OUTPUT_MAX  2048
#define RUN_MAX_MS  (24 * 3600 * 1000)
#define SPARE_BYTES (256 * MIB)
/* A thin volume needs this much above `disk-min-free`, whose default is at most the second. */
#define THIN_BYTES_MIN (4 * (uint64_t)GIB)
#define RESERVE_BYTES  GIB
/* The list of owners is passed to rsync as one argument, which Linux limits to 128 KiB. */
#define OWNERS_MAX  (64 * KIB)
#define LARGE       "+4194304c" /* over 4 MiB, as an argument of `find -size` */
#define LIST_MAX    (64 * MIB)
#define BLOCK_BYTES (64 * KIB)

/* This shell script copies files with rsync. The import runs it repeatedly to catch up with the
 * application's writes. The arguments are:
 *   - $1, $2: the source and the destination.
 *   - $3, $4: the values for rsync's --usermap and --groupmap, or "".
 *   - $5: the time of the previous run, or "". Files changed since then are copied by force,
 *     because rsync compares only sizes and times, and so can miss a write.
 *   - $6: a `find` condition that restricts this forced copying, or "".
 *   - $7: more options for rsync, or "".
 *
 * rsync's status 24 (a file vanished) is not an error. If $1 is a symbolic link to a file, the
 * script follows the link, as Docker's bind mount did. */
static const char round_script[] =
    "from=$1 to=$2 users=$3 groups=$4 options=$7\n"
    "copy() {\n"
    "    rsync -aHAXS --numeric-ids --whole-file $options ${users:+--usermap=$users} "
    "${groups:+--groupmap=$groups} \"$@\" || [ $? = 24 ]\n"
    "}\n"
    "if [ ! -d \"$from\" ]; then\n"
    "    [ -z \"$5\" ] || changed=$(find -H \"$from\" -newerct \"@$5\" $6) || exit\n"
    "    copy --copy-links --modify-window=-1 ${changed:+--ignore-times} \"$from\" \"$to\"\n"
    "    exit\n"
    "fi\n"
    "cd \"$from\" || exit\n"
    "if [ -n \"$5\" ]; then\n"
    "    find . -ignore_readdir_race -type f -newerct \"@$5\" $6 -print0 |\n"
    "        copy --ignore-times --ignore-missing-args --force --from0 --files-from=- . \"$to/\" "
    "|| "
    "exit\n"
    "fi\n"
    "copy --modify-window=-1 --delete ./ \"$to/\"\n";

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

static int count_output(int fd, struct copy_lines *lines)
{
    struct rsync_count count = { 0 };

    for (;;) {
        uint8_t piece[4 * KIB];
        const int ready = poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, RUN_MAX_MS);
        const ssize_t n = ready <= 0 ? -1 : read(fd, piece, sizeof(piece));

        if (ready == 0)
            return -ETIMEDOUT;
        if (n == 0 || (n < 0 && errno != EINTR))
            return n == 0 ? 0 : -errno;
        if (n > 0)
            copy_lines_add(lines, rsync_count_read(&count, slice_of(piece, (size_t)n)));
    }
}

/* As run(), for a program that prints rsync's progress. `output` has only its errors. Unlike with
 * process_follow(), the program stays in our process group, so that Ctrl-C reaches it. */
static bool run_counting(const char *const *argv, struct copy_lines *lines, struct errmsg *output)
{
    const int errors = system_unnamed_file("errors");
    int ends[2] = { -1, -1 }, status = 0;
    int rc = errors < 0 || system_pipe(ends) < 0 ? err_errno() : 0;
    pid_t pid = 0;

    if (rc == 0)
        rc = process_spawn(
            argv, NULL, NULL,
            (struct process_fds[]){ { STDOUT_FILENO, ends[1] }, { STDERR_FILENO, errors } }, 2,
            &pid);
    fd_close(ends[1]);
    if (rc == 0) {
        const int counted = count_output(ends[0], lines);

        rc = process_wait(pid, counted < 0 ? 0 : RUN_MAX_MS, &status);
        rc = counted < 0 ? counted : rc;
    }
    *output = (struct errmsg){ "" };
    if (rc < 0)
        (void)errmsg_system(output, rc, "cannot run %s", argv[0]);
    else
        IGNORE(pread(errors, output->text, sizeof(output->text) - 1, 0));
    fd_close(ends[0]);
    fd_close(errors);
    return rc == 0 && status == 0;
}

/* --- Looking */

/* Looks in `path` for a file that a container may have written. The signs are a modification after
 * `since`, or an owner other than the user who owns `compose_file`. Returns true if there is such a
 * file, or if the search fails. Empty files do not count, because Docker may have created them as
 * mount points. */
bool import_files_seem_written(const char *path, const char *since, const char *compose_file)
{
    struct errmsg output;
    struct stat st;

    return stat(compose_file, &st) < 0 ||
           !run((const char *const[]){ "find", "-H", path, "-type", "f", "-size", "+0", "(",
                                       "-newermt", since, "-o", "!", "-uid",
                                       path_of("%u", (unsigned)st.st_uid).text, ")", "-print",
                                       "-quit", NULL },
                &output) ||
           output.text[0] != '\0';
}

/* Returns the directory from which files are copied. For a single file, this is its parent. */
static struct path directory_of(const json_t *copy)
{
    const char *from = text_at(copy, "From");

    return at(copy, "Name") == NULL ? path_of("%s", from)
                                    : path_of("%.*s", (int)(strrchr(from, '/') + 1 - from), from);
}

static size_t count_mounts_below(const char *path)
{
    char *real = realpath(path, NULL);
    size_t count = 0;
    struct buf table;

    buf_init(&table, LIST_MAX);
    if (real != NULL && proc_file_read(getpid(), "mountinfo", &table) == 0)
        count = proc_count_mounts_below(buf_slice(&table), real);
    buf_deinit(&table);
    free(real);
    return count;
}

/* Returns "DEVICE:INODE:MOUNTS" for the source directory. The result changes if the directory, or
 * one below it, is unmounted or hidden by another mount, and if the directory is replaced. */
static struct path identity_of(const json_t *copy)
{
    struct stat st;

    return stat(directory_of(copy).text, &st) < 0
               ? path_of("%s", "gone")
               : path_of("%llu:%llu:%zu", (unsigned long long)st.st_dev,
                         (unsigned long long)st.st_ino, count_mounts_below(text_at(copy, "From")));
}

static bool check_room(uint64_t bytes, const char *dir, const char *reason)
{
    struct statvfs disk;

    if (statvfs(dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < bytes + SPARE_BYTES)
        return stack_report(
            "the copies need %.1f GB%s, but the disk of %s has only %.1f GB free; make room there",
            (double)(bytes + SPARE_BYTES) / 1e9, reason, dir,
            (double)disk.f_bavail * (double)disk.f_frsize / 1e9);
    return true;
}

bool import_files_measure(json_t *copies, const char *dir)
{
    struct errmsg output;
    uint64_t total = 0;

    if (json_array_size(copies) > 0 &&
        !run((const char *const[]){ "rsync", "--version", NULL }, &output))
        return stack_report("%s; install the package rsync", output.text);
    EACH_ITEM (m, copies) {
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
    return check_room(total, dir, "");
}

bool import_files_fit_thin(const json_t *copies, const char *dir)
{
    uint64_t total = 0;
    struct statvfs disk;

    EACH_ITEM (m, copies)
        total += (uint64_t)number_at(m.value, "Bytes");
    return statvfs(dir, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize >= MAX(total, THIN_BYTES_MIN) + RESERVE_BYTES;
}

/* A mirror is made from the plain copy, which goes afterwards. A node makes one at a time. */
bool import_files_check_mirroring(const json_t *copies, const char *dir)
{
    uint64_t total = 0, largest = 0;

    EACH_ITEM (m, copies) {
        total += (uint64_t)number_at(m.value, "Bytes");
        if (at(m.value, "IsDirect") == NULL)
            largest = MAX(largest, (uint64_t)number_at(m.value, "Bytes"));
    }
    return check_room(total + largest, dir, ", since mirroring a volume copies it once more");
}

/* --- Owners */

/* Finds the owners of the files in `path`, and pairs each host ID with its ID inside the
 * containers. Writes the pairs to `out` as a C string for rsync's --usermap or --groupmap, such as
 * "100000:0,100999:999". IDs that are not remapped are left out.
 *
 * `map` is the text of the containers' uid_map or gid_map. `format` makes `find -printf` print
 * either the UID or the GID. `condition` is a `find` expression that selects the files. */
static bool list_mapped_ids(const char *path, const char *format, const char *condition,
                            const char *map, struct buf *out)
{
    static const char script[] =
        "find -H \"$1\" -ignore_readdir_race $3 -printf \"$2\\n\" 2>/dev/null | sort -u";
    struct buf ids;
    int status = 0;
    bool is_good;

    buf_init(&ids, OWNERS_MAX);
    is_good = *map == '\0' || (process_run((const char *const[]){ "sh", "-c", script, "sh", path,
                                                                  format, condition, NULL },
                                           NULL, -1, RUN_MAX_MS, &ids, &status) == 0 &&
                               status == 0 && ids.len < OWNERS_MAX / 2);
    for (struct slice rest = buf_slice(&ids); is_good && rest.len > 0;) {
        uint64_t id;

        if (leading_digits(slice_cut(&rest, '\n'), 10, &id) > 0 &&
            proc_id_inside(map, (uint32_t)id) != id)
            buf_putf(out, "%s%u:%u", out->len == 0 ? "" : ",", (unsigned)id,
                     (unsigned)proc_id_inside(map, (uint32_t)id));
    }
    buf_put_byte(out, '\0');
    buf_deinit(&ids);
    return (is_good && buf_error(out) == 0) ||
           stack_report("cannot list the owners of the files in %s to check the remapping of user "
                        "IDs by Docker. Either the search for the owners failed, or the "
                        "files have too many different owners",
                        path);
}

/* Checks that the containers will still have access to files that the import does not copy into a
 * volume. Such files keep their present owners. With userns-remap or rootless Docker, user 999 in a
 * container may be user 100999 on the host. Shoal does not remap IDs, so that user would no longer
 * own its files.
 *
 * That is harmless for files of the container's root user, because root may use any file. It is
 * also harmless for world-readable files in a read-only mount. */
static bool check_owners(const json_t *uncopied, const json_t *owners, const char *member,
                         const char *format)
{
    const char *path = text_at(uncopied, "What");
    struct buf ids;
    bool is_good;

    buf_init(&ids, OWNERS_MAX);
    is_good = list_mapped_ids(text_at(uncopied, "From"), format,
                              json_is_true(at(uncopied, "IsReadOnly")) ? "! -perm -004" : "",
                              text_at(owners, member), &ids);
    for (const char *c = (const char *)ids.ptr; is_good && (c = strchr(c, ':')) != NULL;) {
        if (leading_uint(++c) != 0)
            is_good =
                stack_report("Docker remaps the user IDs of the files in %s (rootless or "
                             "userns-remap). Shoal does not remap IDs, so the containers could "
                             "lose access to those files. To copy the files into a volume and "
                             "correct their owners, add `paths: {\"%s\": data}` to x-shoal",
                             path, path);
    }
    buf_deinit(&ids);
    return is_good;
}

bool import_files_check_owners(const json_t *uncopied, const json_t *owners)
{
    EACH_ITEM (u, uncopied) {
        if (!check_owners(u.value, owners, "Users", "%U") ||
            !check_owners(u.value, owners, "Groups", "%G"))
            return false;
    }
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

/* Updates one file in the volume by writing only the blocks that have changed. The original file is
 * `source` + `below`, and the destination is `real_copy` + `below`.
 *
 * In these cases the file is left to rsync, which runs afterwards:
 *   - The update fails. The destination is removed, so that rsync copies the whole file.
 *   - The destination has several hard links. It is removed too, because an update would change it
 *     under all its names, which may be separate files in the source by now.
 *   - The destination is missing or is not a regular file.
 *   - The destination's path has a symbolic link, which could lead out of the volume. */
static bool patch_or_remove(const char *source, const char *real_copy, const char *below)
{
    const struct path from = path_of("%s%s", source, below), to = path_of("%s%s", real_copy, below);
    char *real = realpath(to.text, NULL);
    const bool is_there = real != NULL && strcmp(real, to.text) == 0;
    struct stat st;

    free(real);
    return !is_there || lstat(to.text, &st) < 0 || !S_ISREG(st.st_mode) ||
           (st.st_nlink == 1 && patch(from.text, to.text)) || unlink(to.text) == 0;
}

/* Updates the copies of large files changed after `since`, writing only the differences. `from` and
 * `to` are folders or single files. Returns false if rsync has to copy these files instead. */
static bool patch_large_files(const char *from, const char *to, const char *since)
{
    char *real = realpath(to, NULL);
    struct buf list;
    int status = 0;
    bool is_done;

    buf_init(&list, LIST_MAX);
    is_done = real != NULL &&
              process_run((const char *const[]){ "find", "-H", from, "-type", "f", "-newerct",
                                                 path_of("@%s", since).text, "-size", LARGE,
                                                 "-printf", "/%P\\0", NULL },
                          NULL, -1, RUN_MAX_MS, &list, &status) == 0 &&
              status == 0 && list.len < LIST_MAX / 2 &&
              (list.len == 0 || list.ptr[list.len - 1] == '\0');
    for (size_t at = 0; is_done && at < list.len;) {
        const char *path = (const char *)list.ptr + at;

        at += strlen(path) + 1;
        is_done = strlen(path) + MAX(strlen(from), strlen(real)) < sizeof(struct path) &&
                  patch_or_remove(from, real, strcmp(path, "/") == 0 ? "" : path);
    }
    buf_deinit(&list);
    free(real);
    return is_done;
}

/* --- Copying */

/* The last round counts nothing, so that the pause is as short as it can be. How much a round
 * after the first has to copy is not known. */
static bool run_script(const json_t *copy, const char *const *argv, bool is_first, bool is_stopped,
                       struct errmsg *output)
{
    struct copy_lines lines = copy_lines_begin(text_at(copy, "What"), "copying",
                                               is_first ? (uint64_t)number_at(copy, "Bytes") : 0);

    return is_stopped ? run(argv, output) : run_counting(argv, &lines, output);
}

static bool run_round(const json_t *copy, const char *users, const char *groups, bool is_stopped,
                      const char *since)
{
    const char *from = text_at(copy, "From"), *name = text_at(copy, "Name");
    const struct path to = path_of("%s%s%s", text_at(copy, "To"), *name == '\0' ? "" : "/", name);
    const bool is_patched = is_stopped && *since != '\0' && patch_large_files(from, to.text, since);
    struct errmsg output;

    /* The next round of copying finds changed files by their timestamps. But a write through mmap()
     * does not update the timestamp if the page is already dirty. So flush the source first, which
     * makes its pages clean. The last round (`is_stopped`) skips the flush, which would only
     * lengthen the downtime. */
    if ((!is_stopped && !run((const char *const[]){ "sync", "-f", from, NULL }, &output)) ||
        !run_script(copy,
                    (const char *const[]){ "sh", "-c", round_script, "sh", from, to.text, users,
                                           groups, since, is_patched ? "! -size " LARGE : "",
                                           is_stopped ? "" : RSYNC_COUNT_OPTIONS, NULL },
                    *since == '\0', is_stopped, &output))
        return stack_report("cannot copy %s: %s", text_at(copy, "What"), output.text);
    /* Check that the source is still the same directory. Doing so after the copy also detects an
     * unmount during the copy. */
    return text_is(copy, "Identity", identity_of(copy).text) ||
           stack_report("cannot copy %s: %s, or a folder in it, was unmounted or replaced during "
                        "the import; make sure "
                        "that it stays mounted when the project's containers stop",
                        text_at(copy, "What"), directory_of(copy).text);
}

bool import_files_copy(const json_t *copies, const json_t *owners, bool is_stopped, time_t *began)
{
    /* The clock of file times is coarse, and may be a tick behind. */
    const struct path since =
        *began == 0 ? path_of("%s", "") : path_of("%lld", (long long)*began - 1);
    bool is_good = true;

    *began = time(NULL);
    EACH_ITEM (m, copies) {
        const char *from = text_at(m.value, "From");
        struct buf users, groups;

        buf_init(&users, OWNERS_MAX);
        buf_init(&groups, OWNERS_MAX);
        is_good = is_good && list_mapped_ids(from, "%U", "", text_at(owners, "Users"), &users) &&
                  list_mapped_ids(from, "%G", "", text_at(owners, "Groups"), &groups) &&
                  run_round(m.value, (const char *)users.ptr, (const char *)groups.ptr, is_stopped,
                            since.text);
        buf_deinit(&users);
        buf_deinit(&groups);
    }
    return is_good;
}

bool import_files_flush(const json_t *copies)
{
    EACH_ITEM (m, copies) {
        struct errmsg output;

        if (!run((const char *const[]){ "sync", "-f", text_at(m.value, "To"), NULL }, &output))
            return stack_report("cannot write the copy of %s: %s", text_at(m.value, "What"),
                                output.text);
    }
    return true;
}

void import_files_discard(const json_t *copy)
{
    struct errmsg output;

    (void)run((const char *const[]){ "find", text_at(copy, "To"), "-xdev", "-mindepth", "1",
                                     "-delete", NULL },
              &output);
}
