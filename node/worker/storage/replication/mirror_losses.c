/* Tells which files of a mirrored volume have lost sectors. Finding them reads all inodes of a disk that may
 * be failing, so a child process does it, and leaves the answer in a file. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/sys/clock.h"
#include "base/time/timer_scale.h"
#include "mirror/control.h"
#include "mirror/image.h"
#include "node/worker/storage/replication/mirror.h"

#define CHECKPOINT_S 60 /* by then, ext4 has written what was only in its journal */
#define RETRY_NS     timer_scaled(10 * NS_PER_S)
#define LIST_LEN     (MIRROR_LOSSES_MAX * sizeof("4294967295,"))

static void list_sectors(const struct mirror_losses *losses, char out[LIST_LEN])
{
    uint64_t sector;

    out[0] = '\0';
    for (size_t i = 0; i < MIRROR_LOSSES_MAX; i++)
        if (mirror_losses_get(losses, i, &sector))
            (void)snprintf(out + strlen(out), LIST_LEN - strlen(out), "%" PRIu32 ",",
                           (uint32_t)sector);
}

static void start_search(struct copy *c, const char *sectors, const char *stage)
{
    struct errmsg why;

    if (c->loss_finder.pid != 0 || clock_mono() < c->find_losses_at)
        return;
    c->find_losses_at = clock_mono() + NS_PER_S;
    /* The placeholder stays, and a later round tries again. */
    IGNORE(
        process_child_start(&c->loss_finder,
                            (const char *[]){ process_companion(MIRROR_PROGRAM).text, "name-losses",
                                              mirror_dir(c).text, sectors, stage, NULL },
                            NULL, 0, &why));
}

static bool is_older_than_checkpoint(const char *file)
{
    struct stat st;

    return stat(file, &st) == 0 &&
           st.st_mtime + CHECKPOINT_S < clock_wall_exact() / (wall_ns)NS_PER_S;
}

void mirror_name_losses(struct copy *c, struct mirror_status *s)
{
    static const char placeholder[] = "files that are not known yet";
    const struct path file = path_of("%s/" MIRROR_LOST_FILES, mirror_dir(c).text);
    char sectors[LIST_LEN];
    struct errmsg why;
    struct buf answer;
    size_t len;

    if (process_child_poll(&c->loss_finder, &why) < 0)
        c->find_losses_at = clock_mono() + RETRY_NS;
    if (!s->is_serving || mirror_losses_are_none(&s->losses))
        return;
    list_sectors(&s->losses, sectors);
    len = strlen(sectors);
    buf_init(&answer, 4 * KIB);
    if (file_read(AT_FDCWD, file.text, &answer) == 0 && answer.len >= len + 2 &&
        memcmp(answer.ptr, sectors, len) == 0 && answer.ptr[len] == '\n') {
        memcpy(s->lost_files, answer.ptr + len + 2,
               MIN(answer.len - len - 2, sizeof(s->lost_files)));
        if (answer.ptr[len + 1] == '?' && is_older_than_checkpoint(file.text))
            start_search(c, sectors, "final");
    } else {
        memcpy(s->lost_files, placeholder, sizeof(placeholder));
        start_search(c, sectors, "first");
    }
    buf_deinit(&answer);
}
