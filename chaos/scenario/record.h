/* chaos/scenario/record.h - What happened in one run: the history that rules are checked against
 * and reports are made of.
 *
 * All times are monotonic; reports count from `began`. Who fills it also orders access to it. When
 * memory runs out the record is marked, and the run says that it knows not everything. */
#ifndef CHAOS_SCENARIO_RECORD_H
#define CHAOS_SCENARIO_RECORD_H

#include <stdbool.h>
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
    NODE_STATE_COUNT
};
const char *node_state_text(enum node_state s);

struct record_state {
    mono_ns at; /* from then on */
    size_t node;
    enum node_state state;
};

enum outcome { OUTCOME_OK, OUTCOME_FAILED, OUTCOME_UNKNOWN };
enum op_kind { OP_REQUEST, OP_WRITE, OP_READ, OP_CHANGE };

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
    char text[SCENARIO_LINE_MAX], failure[160];
};

struct record_phase {
    mono_ns began, faults_ended;
    mono_ns detected;  /* first change that managers report; 0 = none */
    mono_ns recovered; /* 0 = not within the bound */
};

enum rule {
    RULE_WRITES,    /* no acknowledged write is lost */
    RULE_REGISTER,  /* reads and changes are linearizable */
    RULE_TASKS,     /* one task of a slot; no container without a task */
    RULE_ADDRESSES, /* no address is used twice */
    RULE_RECOVERY,  /* replicas, nodes and probes are back within the bound */
    RULE_REQUESTS,  /* lost requests and outages within what is allowed */
    RULE_CRASH,     /* no daemon stops by itself */
    RULE_ENCRYPTED, /* nothing readable passes between nodes */
    RULE_LEFTOVERS, /* descriptors, mounts, rules and control groups are as before */
    RULE_COUNT
};
const char *rule_name(enum rule r);
const char *rule_text(enum rule r);

struct record_finding {
    enum rule rule;
    mono_ns at;
    char text[400];
};

struct record_replicas {
    mono_ns at;
    uint16_t service;
    uint32_t running, wanted;
};

enum { RECORD_SERVICES_MAX = 64 };

struct record {
    const struct scenario *scenario; /* borrowed */
    char name[128], command[400];    /* of the scenario; what shows the run again */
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
    struct record_phase phases[SCENARIO_PHASES_MAX];
    size_t phase_count;
    uint32_t checked; /* bit per rule that was looked at */
    bool incomplete;  /* interrupted, or a fault, a command or a check could not be done */
};

void record_deinit(struct record *r);

/* Append copies. */
void record_state(struct record *r, const struct record_state *s); /* only changes are kept */
void record_op(struct record *r, const struct record_op *op);
void record_replicas(struct record *r, const struct record_replicas *c);
size_t record_fault(struct record *r, const struct record_fault *f); /* its number */
void record_finding(struct record *r, enum rule rule, mono_ns at, const char *format, ...)
    PRINTF_LIKE(4, 5);

size_t record_findings_of(const struct record *r, enum rule rule);

#endif /* CHAOS_SCENARIO_RECORD_H */
