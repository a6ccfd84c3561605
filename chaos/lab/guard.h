/* chaos/lab/guard.h - Runs a guard, the process that injects one fault into the lab and holds it
 * until its time is over. Private to chaos/lab.
 *
 * `begin` makes the fault, `hold` (NULL: nothing to do) works while it lasts, `end` takes it back.
 * `end` may know only the order: it also runs alone, after a guard that died. */
#ifndef CHAOS_LAB_GUARD_H
#define CHAOS_LAB_GUARD_H

#include <poll.h>

#include "chaos/lab/keeper.h"

struct guard {
    const struct order *order;
    const struct keeper_config *config;
    struct machine *machines, *machine; /* all; that of the order's node */
    mono_ns until;
    int lab; /* closed when the lab is gone */
    struct errmsg why;
};

struct fault_work {
    int (*begin)(struct guard *g);
    void (*hold)(struct guard *g);
    int (*end)(struct guard *g);
};

/* Sleeps at most so long. false: the fault is over. */
bool guard_wait(struct guard *g, mono_ns at_most);

/* As guard_wait, and returns early when one of the descriptors is ready. fds[0] is the guard's. */
bool guard_poll(struct guard *g, struct pollfd *fds, size_t count, mono_ns at_most);

/* Never returns. `events` gets what happens; `only_end`: the guard before died. */
[[noreturn]] void guard_run(struct guard *g, int events, bool only_end);

/* Each kind's work. */
extern const struct fault_work work_kill, work_stop, work_pause, work_freeze, work_power, work_cut,
    work_link, work_kill_task, work_disk_full, work_disk_pause, work_old_disk, work_damage,
    work_preload, work_cpu, work_memory, work_remote, work_gateway, work_renumber, work_read_only,
    work_kill_mirror, work_rot, work_fsck, work_wipe;

/* Writes the library of work_preload and a file of numbers for each node; `out` gets its path. */
NODISCARD int preload_install(const struct lab_dir *dir, size_t nodes, char *out, size_t len);

#endif /* CHAOS_LAB_GUARD_H */
