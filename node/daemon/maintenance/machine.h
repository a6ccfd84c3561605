/* node/daemon/maintenance/machine.h - Carries out on this machine the commands that managers send during
 * an upgrade or a reboot. All calls block, one at a time.
 *
 * It installs and reboots only if this process is the machine's shoal.service: a daemon that was started
 * in another way, as tests start theirs, changes nothing. Each call returns the outcome of its command,
 * and explains it in `why`. */
#ifndef NODE_DAEMON_MAINTENANCE_MACHINE_H
#define NODE_DAEMON_MAINTENANCE_MACHINE_H

#include "node/shared/object/maintenance_command.h"

#define MACHINE_READY_S  60 /* then an installation is undone */
#define MACHINE_TEXT_CAP 1024

struct machine {
    const char *state_dir; /* absolute */
    bool declines_upgrades, declines_reboots;
    char boot_id[64];
    bool is_service, is_rebooting; /* private */
};

/* The answer of a node that has opted out. */
enum command_outcome machine_decline(enum maintenance_action action, struct errmsg *why);

/* Whether it can take part. For an upgrade, `system` gets what release_machine_parse() reads. */
enum command_outcome machine_describe(struct machine *m, enum maintenance_action action,
                                      char system[MACHINE_TEXT_CAP], struct errmsg *why);

/* Starts guard.sh with the command's file from the package cache, or tells how far it is. With `is_proven` the
 * new version stays. */
enum command_outcome machine_install(struct machine *m, const struct maintenance_command *command,
                                     bool is_proven, struct errmsg *why);
/* Whether an installation has begun and has no result yet. Any thread. */
bool machine_is_installing(const struct machine *m);

/* Refuses an installation that skips a release, which the leader of an earlier release may have ordered.
 * The guard then goes back.  ERR_UNSUPPORTED */
NODISCARD int machine_check_installation(const struct machine *m, struct errmsg *why);

enum command_outcome machine_reboot(struct machine *m, const struct maintenance_command *command,
                                    struct errmsg *why);

#endif /* NODE_DAEMON_MAINTENANCE_MACHINE_H */
