/* Keeps a thin copy within its disk: measures both, and does what mirror/protocol/space.h decides. */
#include <inttypes.h>

#include "base/log.h"
#include "base/sys/clock.h"
#include "mirror/control.h"
#include "mirror/ext4.h"
#include "mirror/thin_files.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"

/* After a refused write, the kernel releases some space that it had set aside for it. */
#define FULL_BELOW (8 * MIB)

/* The volume is measured before the disk. A write between the two then counts twice, and not never. */
static struct space_facts measure(const struct copy *c, const struct ext4_state *fs)
{
    const struct path dir = mirror_dir(c);
    const struct thin_sizes sizes = thin_files_measure(dir.text);
    const struct disk_space disk = reserve_measure(dir.text, &c->copier->cfg.min_free);

    return (struct space_facts){ .disk_free = disk.free,
                                 .disk_reserve = disk.reserve,
                                 .held = sizes.held,
                                 .margin = sizes.margin,
                                 .reserved = c->report.command.mirror->reserved,
                                 .is_limited = c->report.command.mirror->is_limited,
                                 .files = fs->used,
                                 .is_full = fs->is_mounted && fs->available < FULL_BELOW };
}

static void trim(struct copy *c, const char *target, const struct space_facts *f)
{
    const bool has_run = c->trimmer.pid != 0;
    struct errmsg why;
    const int state = process_child_poll(&c->trimmer, &why);
    uint64_t most;

    trimming_follow(&c->trimming, f, clock_mono());
    if (state > 0)
        return;
    if (has_run)
        trimming_end(&c->trimming, f, c->trimmer.exit_code != MIRROR_EXIT_HAS_MORE, clock_mono());
    if (state < 0 && c->trimmer.exit_code != MIRROR_EXIT_HAS_MORE)
        log_warn("volumes", "volume %s: %s", c->report.command.volume, why.text);
    most = MIN(trimming_begin(&c->trimming, f, clock_mono()), (uint64_t)INT64_MAX);
    if (most > 0 && process_child_start(&c->trimmer,
                                        (const char *[]){ process_companion(MIRROR_PROGRAM).text,
                                                          "trim", mirror_dir(c).text, target,
                                                          path_of("%" PRIu64, most).text, NULL },
                                        NULL, 0, &why) < 0)
        log_warn("volumes", "volume %s: %s", c->report.command.volume, why.text);
}

/* Keeps five significant bits, so that the status changes seldom. */
static uint64_t rounded_up(uint64_t n)
{
    uint64_t unit = MIB;

    while (n / unit >= 32)
        unit *= 2;
    return (n / unit + 1) * unit;
}

void mirror_follow_space(struct copy *c, const char *target, const struct ext4_state *fs,
                         struct mirror_status *s)
{
    const struct path dir = mirror_dir(c);
    const struct points_command *points = &c->report.command.mirror->points;
    struct space_facts f;
    uint64_t margin;

    if (!thin_files_exist(dir.text))
        return;
    f = measure(c, fs);
    s->held = rounded_up(f.held);
    if (s->is_mounted && fs->is_mounted) {
        const int percent = ext4_limit_free_space(target, fs, space_allowance(&f));

        s->lacks_limit = percent < 0;
        s->used_percent = percent < 0 ? fs->used_percent : (unsigned)percent;
        f.keeps_points = points->keep != 0;
        f.points_used = s->points.used;
        f.points_budget = c->points_budget;
        trim(c, target, &f);
    } else {
        c->trimming = (struct trimming){ 0 };
        IGNORE(
            process_child_poll(&c->trimmer, &(struct errmsg){ "" })); /* it ends with the mount */
    }
    margin = space_margin(&f);
    /* After a failure, the next round tries again. */
    if (margin / MIB != f.margin / MIB && thin_files_set_margin(dir.text, margin) == 0)
        f.margin = margin;
    s->lacks_reservation = space_lacks_reservation(&f);
}
