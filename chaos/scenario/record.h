/* chaos/scenario/record.h - Records what happened in one chaos run: the history that rules are
 * checked against and reports are made of.
 *
 * All times are monotonic; reports count from `began` or the first phase. Who fills it also orders access to it. When
 * memory runs out the record is marked, and the run says that it knows not everything. */
#ifndef CHAOS_SCENARIO_RECORD_H
#define CHAOS_SCENARIO_RECORD_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/units.h"
#include "chaos/scenario/scenario.h"

enum node_state {
    NODE_OFF,       /* no power */
    NODE_STOPPED,   /* the daemon does not run */
    NODE_SILENT,    /* it runs, but does not answer */
    NODE_NO_QUORUM, /* a manager that cannot read the cluster's state */
    NODE_WORKER,
    NODE_FOLLOWER,
    NODE_LEADER,
    NODE_DOWN,  /* it works, but managers report it as down */
    NODE_SPARE, /* it is no member of the cluster */
    NODE_STATE_COUNT
};
const char *node_state_text(enum node_state s);

struct record_state {
    mono_ns at; /* from then on */
    size_t node;
    enum node_state state;
};

enum answer_kind { ANSWER_OK, ANSWER_FAILED, ANSWER_UNKNOWN };
enum op_kind { OP_REQUEST, OP_WRITE, OP_READ, OP_CHANGE, OP_SET };

struct record_op {
    mono_ns called, returned;
    uint64_t value, expected; /* of registers: see linear.h */
    uint32_t key;             /* a write's number, a register */
    uint16_t probe, client;
    uint8_t kind, outcome;
    bool matched; /* OP_CHANGE: it was carried out */
    uint8_t node; /* that was asked; 0 for the first */
};

struct record_fault {
    uint64_t nodes; /* bit per node */
    unsigned phase;
    mono_ns began, ended; /* 0 = not yet */
    mono_ns powerless;    /* from then on its nodes were off; 0 = it is no loss of power */
    char text[SCENARIO_LINE_MAX], failure[160];
    char hit[128];      /* what it aimed at, such as "db.2, the primary"; "" = only nodes */
    size_t lost;        /* values of the user that it is blamed for */
    const char *advice; /* on the first of these; NULL = none */
    bool hurts;         /* it can put its nodes out of reach */
    bool is_command;    /* of the user, and no fault */
};

struct record_phase {
    mono_ns began, faults_ended;
    mono_ns detected;  /* first change that managers report; 0 = none */
    mono_ns recovered; /* 0 = not within the bound */
};

enum rule {
    RULE_WRITES,    /* the cluster's store loses no acknowledged write */
    RULE_REGISTER,  /* reads and changes are linearizable */
    RULE_TASKS,     /* one task of a slot; no container without a task */
    RULE_ADDRESSES, /* no address is used twice */
    RULE_RECOVERY,  /* replicas, nodes and probes are back within the bound */
    RULE_REQUESTS,  /* lost requests and outages within what is allowed */
    RULE_CRASH,     /* no daemon stops by itself */
    RULE_ENCRYPTED, /* nothing readable passes between nodes */
    RULE_LEFTOVERS, /* descriptors, mounts, rules and control groups are as before */
    RULE_DATA_LOST, /* the user's values: ledger.h */
    RULE_DATA_RESURRECTED,
    RULE_DATA_DUPLICATED,
    RULE_DATA_REGISTER,
    RULE_VOLUME_WRITER, /* a task and its successor do not have a volume at the same time */
    RULE_VOLUME_EMPTY,  /* no successor starts without the volume's data */
    RULE_HEALTH,        /* doctor and /health notice when requests fail for long */
    RULE_FSCK,          /* the images of mirrored volumes have no errors */
    RULE_OWNER,         /* is told of each long outage, and of nothing in a quiet run */
    RULE_COUNT
};
const char *rule_name(enum rule r);
const char *rule_text(enum rule r);
const char *rule_needs(enum rule r); /* why it can be left unchecked */

struct record_finding {
    enum rule rule;
    mono_ns at;
    mono_ns caused; /* a time of the step that is to blame; `at`, unless more is known */
    char text[400];
};

struct record_replicas {
    mono_ns at;
    uint16_t service;
    uint32_t running, wanted;
    bool is_unknown; /* no manager answers; the numbers are the last that were known */
};

enum {
    RECORD_PHASES_MAX = 1024,
    RECORD_SERVICES_MAX = 64,
    RUN_VOLUMES_MAX = 8,
    RECORD_COMMAND_MAX = 2048
};

struct record_volume { /* that a container may write to */
    char name[128], target[256];
    bool had_data, has_data; /* files that are not the image's: at the start; at any time */
    bool was_written;        /* since the start */
    bool is_unclaimed;       /* tasks need not stay with it: docs/guides/volumes.md */
    bool is_mirrored;
    mono_ns filled; /* the last change on this node before the start */
};

/* A container of a task, as its host shows it. Runs are recorded in the order of `began`. */
struct record_run {
    char service[SCENARIO_NAME_MAX], task[SCENARIO_NAME_MAX];
    unsigned slot; /* 0 = none, as in global services */
    size_t node;
    mono_ns began, seen; /* when its process was first and last seen */
    bool may_overlap;    /* its successor is meant to start before it stops */
    bool starts_first;   /* .. because the user has chosen that order */
    struct record_volume volumes[RUN_VOLUMES_MAX];
    size_t volume_count;
};

struct record_opinion { /* of the cluster about itself; content: no warning, no error */
    mono_ns at;
    bool doctor_is_content, health_is_content;
};

struct record_notice { /* that the owner has got */
    mono_ns at;        /* when it arrived */
    mono_ns happened;  /* the time that it names */
    char id[SCENARIO_NAME_MAX], code[SCENARIO_NAME_MAX], subject[SCENARIO_NAME_MAX];
    char severity[SCENARIO_NAME_MAX];
    char service[SCENARIO_NAME_MAX]; /* that its message begins with; "": none */
    size_t node;                     /* that is its subject; the number of nodes = none */
    bool is_end;                     /* of the problem with this code and subject */
    bool is_event;                   /* it is neither the beginning nor the end of a finding */
};

struct record_harm { /* a value of the user that is lost, resurrected or duplicated */
    size_t probe;
    mono_ns written;
};

struct record_values {
    size_t acknowledged, failed, unknown, lost, resurrected, duplicated;
    bool is_complete;  /* they were listed at the end; else more may be lost */
    const char *cause; /* the likely one of the first loss, with advice; NULL = none is lost */
};

struct record {
    const struct scenario *scenario;             /* borrowed */
    char name[128], command[RECORD_COMMAND_MAX]; /* of the scenario; what shows the run again */
    uint64_t seed;
    size_t nodes;
    uint64_t managers; /* bit per node, at the beginning */
    wall_ns wall;      /* when it began, for people */
    mono_ns began, ended, ready_in;

    struct record_state *states;
    struct record_op *ops;
    struct record_fault *faults;
    struct record_finding *findings;
    struct record_replicas *replicas;
    size_t state_count, op_count, fault_count, finding_count, replicas_count;
    size_t state_cap, op_cap, fault_cap, finding_cap, replicas_cap;
    char services[RECORD_SERVICES_MAX][SCENARIO_NAME_MAX]; /* by record_replicas.service */
    size_t service_count;
    const char *stack_prefix; /* of services that people know without it; NULL = none */
    struct record_run *runs;
    struct record_opinion *opinions;
    struct record_harm *harms;
    size_t run_count, opinion_count, harm_count, run_cap, opinion_cap, harm_cap;
    struct record_notice *notices;
    size_t notice_count, notice_cap;
    struct record_values values[SCENARIO_PROBES_MAX]; /* by probe */
    struct record_phase phases[RECORD_PHASES_MAX];
    size_t phase_count;
    struct sweep *sweep;          /* owned; NULL: the scenario has chosen the faults */
    uint32_t checked;             /* bit per rule that was looked at */
    char scopes[RULE_COUNT][200]; /* what each has looked at */
    bool incomplete; /* interrupted, or a fault, a command or a check could not be done */
};

void record_deinit(struct record *r);

/* Append copies. */
void record_state(struct record *r, const struct record_state *s); /* only changes are kept */
void record_op(struct record *r, const struct record_op *op);
void record_replicas(struct record *r, const struct record_replicas *c);
void record_replicas_unknown(struct record *r, mono_ns at); /* of all services, from then on */
size_t record_fault(struct record *r, const struct record_fault *f); /* its number */
void record_finding(struct record *r, enum rule rule, mono_ns at, const char *format, ...)
    PRINTF_LIKE(4, 5);
void record_blame(struct record *r, mono_ns caused); /* of the last finding */

bool record_run(struct record *r, const struct record_run *run); /* false: no memory */
void record_opinion(struct record *r, const struct record_opinion *o);
void record_notice(struct record *r, const struct record_notice *n);
void record_harm(struct record *r, const struct record_harm *h);

/* The rule had something to check; the text says what, and is added to earlier ones. */
void record_checked(struct record *r, enum rule rule, const char *format, ...) PRINTF_LIKE(3, 4);

size_t record_findings_of(const struct record *r, enum rule rule);
const struct record_finding *record_earliest_finding(const struct record *r); /* NULL = none */

/* When clients began: the start of the first phase. Times for people count from there. */
mono_ns record_load_began(const struct record *r);
double record_seconds(const struct record *r, mono_ns at);

/* The last fault that had begun by then; NULL = none. */
const struct record_fault *record_fault_before(const struct record *r, mono_ns at);

/* The name that a service has in its compose file; borrowed from `name`. */
const char *service_title(const struct record *r, const char *name);

#endif /* CHAOS_SCENARIO_RECORD_H */
