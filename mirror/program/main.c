/* Starts the program `shoal-mirror`, which only the daemon runs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "base/time/timer_scale.h"
#include "mirror/control.h"
#include "mirror/guard.h"
#include "mirror/program/commands.h"
#include "mirror/write_back.h"

static int fsck(const char *dir, enum ext4_check how, struct errmsg *why)
{
    const int rc = check_copy(dir, how, why);

    return rc == EXT4_REPAIRED  ? MIRROR_EXIT_REPAIRED
           : rc == EXT4_DAMAGED ? MIRROR_EXIT_DAMAGED
                                : rc;
}

/* Runs the `rewind` command. `numbers` holds four command-line arguments: the values for `target`,
 * `undo_point`, `budget` and `room` of struct rewind_order. */
static int rewind_to(const char *dir, char **numbers, bool has_no_undo, struct errmsg *why)
{
    uint64_t n[4];
    int rc;

    for (size_t i = 0; i < ARRAY_LEN(n); i++)
        if (!parse_uint(numbers[i], 0, INT64_MAX, &n[i]))
            return ERR_INVALID;
    rc = rewind_copy(
        dir, &(struct rewind_order){ (wall_ns)n[0], (wall_ns)n[1], n[2], n[3], has_no_undo }, why);
    if (rc != ERR_NOT_FOUND && rc != ERR_CORRUPT && rc != ERR_FULL)
        return rc;
    (void)fprintf(stderr, "%s\n", why->text);
    return MIRROR_EXIT_DAMAGED;
}

static int trim(const char *dir, const char *target, uint64_t most, struct errmsg *why)
{
    const int rc = trim_copy(dir, target, most, why);

    return rc == TRIM_HAS_MORE ? MIRROR_EXIT_HAS_MORE : rc;
}

static void outlast_daemon(void)
{
    (void)setsid();
    /* Keep the OOM killer away. This needs CAP_SYS_RESOURCE; the daemon warns if it lacks that
     * capability. */
    IGNORE(file_write("/proc/self/oom_score_adj", slice_of_str("-1000"), 0));
    (void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT); /* needs CAP_IPC_LOCK */
}

static int write_back(const char *dir, const char *target, struct errmsg *why)
{
    outlast_daemon();
    return write_back_run(dir, target, why);
}

static int guard(void)
{
    outlast_daemon();
    guard_leases();
    return 0;
}

int main(int argc, char **argv)
{
    struct errmsg why = {
        "shoal-mirror: only `shoal daemon` runs this; see `shoal volume mirror --help`"
    };
    uint64_t number, other;
    int rc = -1;

    IGNORE(timer_scale_set(getenv(TIMER_SCALE_VARIABLE))); /* the daemon has validated the value */
    if (argc == 3 && strcmp(argv[1], "serve") == 0)
        rc = serve_copy(argv[2], &why);
    else if (argc == 3 && strcmp(argv[1], "serve-test") == 0 && process_end_with_parent() == 0)
        rc = serve_copy(argv[2], &why);
    else if (argc == 3 && strcmp(argv[1], "self-test") == 0)
        rc = self_test(argv[2], &why);
    else if (argc == 5 && strcmp(argv[1], "mount") == 0)
        rc = mount_copy(argv[2], argv[3], argv[4], /*syncs_writes=*/false, &why);
    else if (argc == 5 && strcmp(argv[1], "mount-sync") == 0)
        rc = mount_copy(argv[2], argv[3], argv[4], /*syncs_writes=*/true, &why);
    else if (argc == 5 && strcmp(argv[1], "remount") == 0)
        rc = remount_copy(argv[2], argv[3], /*syncs_writes=*/false, &why);
    else if (argc == 5 && strcmp(argv[1], "remount-sync") == 0)
        rc = remount_copy(argv[2], argv[3], /*syncs_writes=*/true, &why);
    else if (argc == 5 && strcmp(argv[1], "set-delay") == 0 &&
             parse_uint(argv[4], 1, UINT16_MAX, &number))
        rc = set_write_delay(argv[2], argv[3], (uint32_t)number, &why);
    else if (argc == 4 && strcmp(argv[1], "write-back") == 0)
        rc = write_back(argv[2], argv[3], &why);
    else if (argc == 3 && strcmp(argv[1], "guard") == 0) /* the directory is named only for `ps` */
        rc = guard();
    else if (argc == 5 && strcmp(argv[1], "trim") == 0 &&
             parse_uint(argv[4], 1, INT64_MAX, &number))
        rc = trim(argv[2], argv[3], number, &why);
    else if (argc == 5 && strcmp(argv[1], "unmount") == 0)
        rc = unmount_copy(argv[2], argv[3], argv[4], &why);
    else if (argc == 5 && strcmp(argv[1], "shut-down") == 0)
        rc = shut_down_copy(argv[2], argv[3], argv[4], &why);
    else if (argc == 4 && strcmp(argv[1], "grow") == 0 &&
             parse_uint(argv[3], 1, MIRROR_SIZE_MAX, &number))
        rc = ext4_grow_mounted(argv[2], number, &why);
    else if (argc == 4 && strcmp(argv[1], "fsck") == 0 &&
             parse_uint(argv[3], 0, EXT4_ALL_REPAIRS, &number))
        rc = fsck(argv[2], (enum ext4_check)number, &why);
    else if (argc == 7 && strcmp(argv[1], "rewind") == 0)
        rc = rewind_to(argv[2], argv + 3, /*has_no_undo=*/false, &why);
    else if (argc == 7 && strcmp(argv[1], "rewind-without-undo") == 0)
        rc = rewind_to(argv[2], argv + 3, /*has_no_undo=*/true, &why);
    else if (argc == 5 && strcmp(argv[1], "view") == 0 &&
             parse_uint(argv[3], 1, INT64_MAX, &number) &&
             parse_uint(argv[4], 0, INT64_MAX, &other))
        rc = view_point(argv[2], (wall_ns)number, other, &why);
    else if (argc == 5 && strcmp(argv[1], "name-losses") == 0)
        rc = name_losses(argv[2], argv[3], strcmp(argv[4], "final") == 0, &why);
    if (rc < 0)
        (void)fprintf(stderr, "%s\n", why.text);
    /* The server has unmounted its root (serve.c), so exit handlers would find no files. */
    _exit(rc < 0 ? 1 : rc);
}
