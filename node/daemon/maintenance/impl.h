/* node/daemon/maintenance/impl.h - Declares the state of the upgrade agent, which does this node's part in
 * upgrades and reboots. Private to this folder. */
#ifndef NODE_DAEMON_MAINTENANCE_IMPL_H
#define NODE_DAEMON_MAINTENANCE_IMPL_H

#include <limits.h>

#include "base/collections/list.h"
#include "base/release.h"
#include "node/daemon/maintenance/machine.h"
#include "node/daemon/maintenance/upgrade_agent.h"
#include "node/manager/maintenance/coordinator.h"
#include "node/worker/peer/requests.h"

/* The file that this node fetches, piece by piece. */
struct download {
    struct maintenance_command command; /* a copy */
    struct buf bytes;
    bool is_busy; /* a question or a worker thread has it */
    enum command_outcome outcome;
    struct errmsg why;
    uv_work_t work;
    int err; /* of the worker thread */
};

struct upgrade_agent {
    struct member *member; /* NULL: closing */
    uv_timer_t timer;
    unsigned holds; /* the timer, and calls that will come back */
    void (*on_closed)(void *ctx);
    void *closed_ctx;

    /* As any node */
    char state_dir[PATH_MAX];
    mono_ns opened_at;
    struct machine machine; /* a worker thread's while `is_obeying` */
    bool is_obeying;
    struct download download;
    release_number format;     /* that is on the disk, as far as this process has raised it */
    release_number raising_to; /* 0: `raising` is not under way */
    uv_work_t raising;

    /* As the leader */
    struct coordinator coordinator;
    struct list questions; /* struct question of leader.c */
    bool is_proposing;
    mono_ns handed_over_at;
};

void upgrade_agent_release(struct upgrade_agent *m); /* may free it */
void upgrade_agent_follow_version(struct upgrade_agent *m);

/* commands.c */
NODISCARD int commands_serve(void *upgrade_agent, const struct peer_call *call);

/* download.c. The first starts or continues it, and tells how far it is. */
enum command_outcome download_advance(struct upgrade_agent *m,
                                      const struct maintenance_command *command,
                                      struct errmsg *why);
void download_deinit(struct download *d);
NODISCARD int pieces_serve(void *upgrade_agent, const struct peer_call *call);

#endif /* NODE_DAEMON_MAINTENANCE_IMPL_H */
