/* chaos/lab/keeper.h - Runs the keeper, the process that owns a lab's machines and faults.
 *
 * It is forked before the lab starts threads, and has one thread itself. It keeps the machines and
 * their daemons as they should be, starts a guard for each fault, and takes everything away when
 * the lab asks for it or is gone:
 *
 *     lab (threads, clients, report) --orders--> keeper --fork--> guard: begin, wait, end
 *                    ^---------------events---------+---------------+
 *
 * A fault ends by the clock of its guard. If a guard dies, the keeper ends the fault; if the keeper
 * dies, the kernel kills the machines with it. */
#ifndef CHAOS_LAB_KEEPER_H
#define CHAOS_LAB_KEEPER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/units.h"
#include "chaos/lab/disk.h"
#include "chaos/lab/lab_dir.h"
#include "chaos/scenario/scenario.h"

enum { LAB_MACHINES_MAX = CLUSTER_NODES_MAX + 1 + TOPOLOGY_LANS_MAX }; /* sites/wiring.h */

/* What guards and the keeper share: how a machine should be, and its processes. */
struct machine {
    _Atomic pid_t process_one, daemon;     /* 0 = none */
    _Atomic uint64_t power_from, run_from; /* when it should have power, a daemon; mono_ns */
    _Atomic bool stopping;                 /* the end of the daemon is no crash */
    _Atomic bool ready;                    /* the daemon has said so */
    struct lab_disk disk;                  /* of a node */
    _Atomic unsigned moves;                /* of a gateway: how often it got a new address */
};

struct keeper_config {
    struct lab_dir dir;
    bool attached; /* no machines of its own: only faults */
    char addresses[CLUSTER_NODES_MAX][48];
    size_t nodes;  /* without the clients' machine, which comes after them */
    uint64_t disk; /* bytes */
    struct disk_speed disk_speed;
    bool disks_have_cache; /* disk.h */
    char program[256];     /* shoal */
    bool preload;          /* for faults of clocks and disks: preload.h */
    bool has_zone;         /* daemons are told their public addresses: zone.h */
    struct arguments daemon_options;
    struct topology topology;
};

/* One fault on one node. */
struct order {
    bool ends_all; /* in place of a fault: those that were ordered end now */
    uint32_t id;
    enum fault_kind kind;
    size_t node;
    uint64_t peers; /* FAULT_CUT: bit per node */
    mono_ns length;
    int64_t options[FAULT_OPTION_COUNT];
    uint64_t given;
    char service[SCENARIO_NAME_MAX];
    int64_t old_replicas;            /* FAULT_SCALE: afterwards, when it has a length */
    pid_t victim;                    /* FAULT_KILL_TASK */
    char socket[LAB_PATH_MAX];       /* FAULT_REMOTE: of a manager */
    char node_id[SCENARIO_NAME_MAX]; /* .. and the node's id */
};

enum event_kind {
    EVENT_READY, /* all machines have their daemons started */
    EVENT_BEGAN, /* a fault */
    EVENT_ENDED,
    EVENT_FAILED,  /* a fault could not be made, or the lab could not */
    EVENT_CRASHED, /* a daemon that should run has stopped */
};

struct event {
    enum event_kind kind;
    uint32_t order;
    size_t node;
    mono_ns at;
    char text[240];
};

struct keeper;

/* Copies `config`. Returns once the process runs; EVENT_READY follows.  -ENOMEM, errors of fork(2) */
NODISCARD int keeper_start(const struct keeper_config *config, struct keeper **out,
                           struct errmsg *why);

/* Waits at most so long.  ERR_TIMEOUT, ERR_CLOSED (the keeper is gone) */
NODISCARD int keeper_next_event(struct keeper *k, int timeout_ms, struct event *out);
NODISCARD int keeper_order(struct keeper *k, const struct order *o);
void keeper_set_daemon(struct keeper *k, size_t node, pid_t pid); /* of an attached one */
pid_t keeper_pid(const struct keeper *k); /* in whose network namespace the bridges are */
const struct machine *keeper_machine(const struct keeper *k, size_t node);

/* Ends all faults, then takes everything away; waits for it. Accepts NULL. */
void keeper_stop(struct keeper *k);

#endif /* CHAOS_LAB_KEEPER_H */
