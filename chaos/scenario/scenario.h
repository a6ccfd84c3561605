/* chaos/scenario/scenario.h - Parses a scenario: a text that describes a cluster, the faults that
 * are done to it, and what is expected of it.
 *
 *     # The leader loses power, then a worker is cut off.
 *     cluster managers=3 workers=2
 *     service web replicas=4 port=8080
 *     probe http web
 *     load writes
 *     at 2s  power leader for 5s
 *     then   cut worker from others for 8s
 *     random 60s every=5s
 *         3 kill node for 3s
 *         1 cut half nodes from others for 5s
 *     expect recovery=30s lost=5%
 *
 * docs/guides/chaos.md describes it for users. `at` counts from the start of a phase; `then` and `random`
 * start the next phase, once the faults before have ended and the cluster has recovered. So a
 * scenario means the same whether it runs in the simulator or on real nodes. */
#ifndef CHAOS_SCENARIO_SCENARIO_H
#define CHAOS_SCENARIO_SCENARIO_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/slice.h"
#include "base/units.h"
#include "chaos/scenario/arguments.h"
#include "chaos/scenario/data.h"
#include "chaos/scenario/selector.h"
#include "chaos/scenario/sites/topology.h"

enum {
    SCENARIO_TEXT_MAX = 64 * 1024,
    SCENARIO_FAULTS_MAX = 128,
    SCENARIO_PHASES_MAX = SCENARIO_FAULTS_MAX,
    SCENARIO_SERVICES_MAX = 16,
    SCENARIO_PROBES_MAX = 16,
    SCENARIO_COMMANDS_MAX = 16,
    SCENARIO_LINE_MAX = 1024,
    SCENARIO_NAME_MAX = 64,
    SCENARIO_HOURS_MAX = 24,    /* of each time and length */
    SCENARIO_RANDOM_MAX = 8000, /* faults that all random phases draw on average */
    FAULT_AIMS_MAX = 2 * SELECTOR_TERMS_MAX,
};

/* X(id, word, flags, meaning). What a fault does to each node that it selects. */
#define FAULT_KINDS(X)                                                                            \
    X(KILL, "kill", FAULT_SIMULATED | FAULT_BRIEF, "the daemon is killed, and starts at the end") \
    X(STOP, "stop", FAULT_SIMULATED | FAULT_BRIEF,                                                \
      "the daemon stops gracefully, and starts at the end")                                       \
    X(PAUSE, "pause", FAULT_SIMULATED, "the daemon stands still")                                 \
    X(FREEZE, "freeze", 0, "every process of the node stands still, containers too")              \
    X(POWER, "power", FAULT_SIMULATED, "the node loses power, and unflushed data")                \
    X(CUT, "cut", FAULT_SIMULATED | FAULT_FROM, "no packet passes between two sets of nodes")     \
    X(LINK, "link", 0, "the node's link loses, delays or damages packets")                        \
    X(RESTART_GATEWAY, "restart-gateway", FAULT_SITE | FAULT_BRIEF,                               \
      "the site's gateway is off, and forgets its mappings")                                      \
    X(NEW_ADDRESS, "new-address", FAULT_SITE | FAULT_BRIEF,                                       \
      "the site's gateway restarts with another public address")                                  \
    X(RENUMBER, "renumber", 0, "the node has another address")                                    \
    X(KILL_TASK, "kill-task", FAULT_SERVICE | FAULT_SIMULATED | FAULT_BRIEF,                      \
      "the container of one task is killed")                                                      \
    X(KILL_MIRROR, "kill-mirror", FAULT_BRIEF, "the processes of mirrored volumes are killed")    \
    X(DISK_FULL, "disk-full", 0, "no space is left for the node's state")                         \
    X(DISK_SLOW, "disk-slow", 0, "every flush to disk takes longer")                              \
    X(DISK_ERROR, "disk-error", 0, "writes to the node's state fail")                             \
    X(DISK_HANG, "disk-hang", 0, "writes to the node's state wait until the end")                 \
    X(DISK_PAUSE, "disk-pause", 0, "the node's file system is frozen, as for a snapshot")         \
    X(DISK_READ_ONLY, "disk-read-only", 0,                                                        \
      "the disk is read-only, and the node reboots at the end")                                   \
    X(OLD_DISK, "old-disk", FAULT_BRIEF, "the node restarts with its first state")                \
    X(DAMAGE, "damage", FAULT_BRIEF, "the node restarts with flipped bits in its log")            \
    X(ROT, "rot", FAULT_BRIEF, "bits flip in the node's copies of mirrored volumes")              \
    X(BAD_SECTORS, "bad-sectors", 0, "some sectors of those copies cannot be read")               \
    X(FSCK, "fsck", FAULT_BRIEF, "the node is off while its mirrored volumes are checked")        \
    X(CLOCK, "clock", 0, "the node's clock jumps, or runs at another speed")                      \
    X(CPU, "cpu", 0, "the daemon gets only a share of a processor")                               \
    X(MEMORY, "memory", 0, "the daemon can allocate only so much more memory")                    \
    X(DRAIN, "drain", FAULT_REMOTE, "the node is drained, and active again at the end")           \
    X(DEMOTE, "demote", FAULT_REMOTE, "the manager is a worker until the end")                    \
    X(UPDATE, "update", FAULT_SERVICE | FAULT_REMOTE | FAULT_BRIEF, "all tasks are replaced")     \
    X(SCALE, "scale", FAULT_SERVICE | FAULT_REMOTE | FAULT_BRIEF,                                 \
      "the service gets more or fewer replicas")                                                  \
    X(JOIN, "join", FAULT_MEMBERSHIP, "a spare machine joins the cluster")                        \
    X(RETIRE, "retire", FAULT_MEMBERSHIP, "the node hands over its work, and leaves")             \
    X(REMOVE, "remove", FAULT_MEMBERSHIP, "the node is lost with its disk, and is removed")       \
    X(REPLACE, "replace", FAULT_MEMBERSHIP, "the same, and its empty machine joins again")        \
    X(COMMAND, "shoal", FAULT_BRIEF, "a command runs against a manager")

enum fault_flag {
    FAULT_FROM = 1,        /* has a second selector */
    FAULT_SERVICE = 2,     /* is done to a service, not to nodes */
    FAULT_SIMULATED = 4,   /* the simulator can do it too */
    FAULT_REMOTE = 8,      /* done through the API, so any cluster can have it */
    FAULT_BRIEF = 16,      /* may be over at once, without a length */
    FAULT_SITE = 32,       /* is done to the gateway of a site */
    FAULT_MEMBERSHIP = 64, /* changes the cluster's nodes for good, so it has no length */
};

enum fault_kind {
#define FAULT_ENUM(id, word, flags, help) FAULT_##id,
    FAULT_KINDS(FAULT_ENUM)
#undef FAULT_ENUM
        FAULT_KIND_COUNT
};

/* X(id, name, type, lowest, highest, the one fault kind that has it, meaning) */
#define FAULT_OPTIONS(X)                                                                          \
    X(FLAP, "flap", DURATION, 10000000, INT64_MAX, CUT, "cut and whole in turns of this length")  \
    X(ONE_WAY, "one-way", NUMBER, 0, 1, CUT, "1: only packets from the first set are lost")       \
    X(TCP, "tcp", NUMBER, 1, 65535, CUT, "only this TCP port is blocked")                         \
    X(UDP, "udp", NUMBER, 1, 65535, CUT, "only this UDP port is blocked")                         \
    X(LOSS, "loss", SHARE, 0, 1000000, LINK, "share of the packets that are lost")                \
    X(DELAY, "delay", DURATION, 0, 60000000000, LINK, "added to the time of each packet")         \
    X(JITTER, "jitter", DURATION, 0, 60000000000, LINK, "the delay varies by up to this")         \
    X(DUPLICATE, "duplicate", SHARE, 0, 1000000, LINK, "share of the packets that arrive twice")  \
    X(REORDER, "reorder", SHARE, 0, 1000000, LINK, "share that overtakes the delayed ones")       \
    X(CORRUPT, "corrupt", SHARE, 0, 1000000, LINK, "share in which one bit is flipped")           \
    X(BANDWIDTH, "bandwidth", BYTES, 1000, INT64_MAX, LINK, "bytes per second, each way")         \
    X(MTU, "mtu", NUMBER, 68, 65535, LINK, "larger packets disappear")                            \
    X(FLUSH, "flush", DURATION, 1000000, 60000000000, DISK_SLOW, "how much longer a flush takes") \
    X(OFFSET, "offset", DURATION, INT64_MIN, INT64_MAX, CLOCK, "how far the clock jumps")         \
    X(SPEED, "speed", SHARE, 10000, 100000000, CLOCK, "of a right clock; 100% is right")          \
    X(CPU_SHARE, "share", SHARE, 10000, 1000000, CPU, "of one processor")                         \
    X(SPARE, "spare", BYTES, 0, INT64_MAX, MEMORY, "bytes that can still be allocated")           \
    X(REPLICAS, "replicas", NUMBER, 0, 1000, SCALE, "how many until the end of the fault")

enum fault_option {
#define FAULT_OPTION_ENUM(id, name, type, low, high, kind, help) OPTION_##id,
    FAULT_OPTIONS(FAULT_OPTION_ENUM)
#undef FAULT_OPTION_ENUM
        FAULT_OPTION_COUNT
};

struct scenario_fault {
    enum fault_kind kind;
    struct selector nodes, from; /* as the kind's flags say */
    struct aim aim;              /* FAULT_SERVICE */
    char site[LAN_NAME_MAX];     /* FAULT_SITE */
    mono_ns length;              /* 0 = over at once */
    int64_t options[FAULT_OPTION_COUNT];
    uint64_t given;           /* bit per option */
    struct arguments command; /* FAULT_COMMAND: what follows "shoal" */
    unsigned phase, line;
    mono_ns at;      /* from the start of the phase */
    uint64_t weight; /* > 0: one of the phase's random faults */
    char text[SCENARIO_LINE_MAX];
};

struct scenario_phase {
    mono_ns random_for, random_every; /* 0 = no random faults */
    unsigned line;                    /* of `random` */
};

struct scenario_service {
    char name[SCENARIO_NAME_MAX], image[SCENARIO_LINE_MAX], command[SCENARIO_LINE_MAX];
    uint64_t replicas, port; /* port 0: not published */
    bool global, start_first;
    struct arguments options; /* more for `service create` */
};

/* A `setup` line, or an `expect` line with a command. */
struct scenario_command {
    struct arguments arguments;       /* what follows "shoal" */
    char text[SCENARIO_LINE_MAX];     /* the line */
    char expected[SCENARIO_LINE_MAX]; /* in its output .. */
    unsigned phase;                   /* .. when the cluster has recovered from this phase */
};

enum probe_kind {
    PROBE_HTTP,
    PROBE_TCP,
    PROBE_DNS,
    PROBE_WRITES,
    PROBE_REGISTER,
    PROBE_VALUES,
    PROBE_DATA_REGISTER
};

struct scenario_probe {
    enum probe_kind kind;
    char target[SCENARIO_NAME_MAX]; /* a service; "" for loads of the API */
    char path[SCENARIO_NAME_MAX];
    uint64_t clients, port; /* port 0: the service's own */
    mono_ns every;
    size_t data; /* from PROBE_VALUES on: which of the scenario's */
    unsigned line;
};

/* A `primary` line. */
struct scenario_primary {
    char service[SCENARIO_NAME_MAX];
    char command[SCENARIO_LINE_MAX]; /* for sh; succeeds only in the primary */
    unsigned line;
};

struct scenario {
    char title[SCENARIO_LINE_MAX]; /* the first comment; "" = none */
    unsigned managers, workers;
    unsigned spares;         /* further machines, for `join` */
    uint64_t disk;           /* bytes for a node's state */
    mono_ns disk_latency;    /* of each request to that disk */
    uint64_t disk_bandwidth; /* bytes per second; 0: no limit */
    struct topology topology;
    struct scenario_service services[SCENARIO_SERVICES_MAX];
    struct scenario_probe probes[SCENARIO_PROBES_MAX];
    struct scenario_fault faults[SCENARIO_FAULTS_MAX];
    struct scenario_phase phases[SCENARIO_PHASES_MAX];
    struct scenario_command setups[SCENARIO_COMMANDS_MAX], expectations[SCENARIO_COMMANDS_MAX];
    struct arguments daemon_options;
    struct scenario_data data[SCENARIO_DATA_MAX];
    struct scenario_primary primaries[SCENARIO_SERVICES_MAX];
    size_t data_count, primary_count;
    size_t service_count, probe_count, fault_count, setup_count, expectation_count;
    size_t phase_count; /* >= 1 */
    bool has_owner;     /* who gets notifications */

    /* What is accepted; the rules about lost writes, stale reads and doubled tasks have no option. */
    mono_ns recovery;     /* after the last fault of a phase */
    mono_ns replicas;     /* longest time in which some of a service are missing; 0: any */
    int64_t lost;         /* requests, of a million; -1: any */
    mono_ns outage;       /* longest time without an answered request; 0: any */
    mono_ns write_outage; /* .. without an acknowledged write; 0: any */
    int64_t elections;    /* times that a manager becomes the leader; -1: any */
    int64_t down;         /* times that managers report a node as down; -1: any */
    unsigned limits_line; /* the last that has any of these */
};

/* Reads a scenario. `why` says "line 3: ..".
 *   ERR_INVALID, ERR_TOO_LARGE (more than a limit above) */
NODISCARD int scenario_parse(struct slice text, struct scenario *out, struct errmsg *why);

/* A statement other than a fault that only a lab can carry out, borrowed from `s`; NULL = none. */
const char *scenario_needs_lab(const struct scenario *s);

/* Whether the probe asks the published port of its service. */
bool probe_uses_port(const struct scenario *s, const struct scenario_probe *p);

/* The command of the service's `primary` line, borrowed from `s`; NULL = none. */
const char *scenario_primary_command(const struct scenario *s, const char *service);

/* Whether it has a client of a kind from `first` to `last`. */
bool scenario_has_client(const struct scenario *s, enum probe_kind first, enum probe_kind last);

/* Reads one fault as a scenario has it: "power h2 for 5s".  ERR_INVALID */
NODISCARD int fault_read(struct scenario_fault *f, const char *line, struct errmsg *why);

/* The services and volumes that it names, borrowed from `f`. Returns how many. */
size_t fault_aims(const struct scenario_fault *f, const struct aim *out[FAULT_AIMS_MAX]);

const char *fault_word(enum fault_kind kind);
unsigned fault_flags(enum fault_kind kind);
const char *probe_word(enum probe_kind kind);
bool fault_has(const struct scenario_fault *f, enum fault_option option);

#endif /* CHAOS_SCENARIO_SCENARIO_H */
