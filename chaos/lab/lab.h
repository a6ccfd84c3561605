/* chaos/lab/lab.h - Runs a lab: real nodes on one machine, which a scenario breaks in order to test
 * the cluster.
 *
 * Makes a cluster of machines that are namespaces (machine.h), runs the scenario's services, probes and
 * loads on it, carries out its faults, and checks the rules of record.h. Needs root. Whatever it
 * makes is taken away when it returns, and also when its process is killed. */
#ifndef CHAOS_LAB_LAB_H
#define CHAOS_LAB_LAB_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"
#include "chaos/scenario/record.h"
#include "chaos/scenario/scenario.h"

struct lab;

struct lab_options {
    const struct scenario *scenario; /* borrowed until lab_run() returns */
    const struct slice
        *sweep; /* the scenario's text, if a sweep is to choose the faults; NULL = none */
    uint64_t seed;
    const char *attach;     /* socket of a running cluster's manager, to be broken instead of
                                        a lab's own; NULL = a lab */
    bool majority;          /* .. also when too few managers remain */
    const char *folder;     /* of the scenario: its commands run there */
    struct str_list images; /* archives that the nodes get; borrowed */
    const char *stack;      /* a compose file whose services are deployed; NULL = none */
    const char *program;    /* that the nodes run; NULL = this one */
    const char *logs;       /* a folder for the nodes' logs; NULL = none */
    bool keep;              /* wait for Ctrl-C before the lab is taken away */
    void (*on_kept)(void *ctx, int rc); /* before that wait: the record and `why` are complete */
    void *ctx;
    void (*progress)(const char *text); /* a line about what happens; NULL = none */
    /* Runs in place of the scenario's clients, faults and rules, with the functions of steer.h; NULL = none */
    void (*steer)(struct lab *lab);
};

/* Runs the scenario and fills `record`, whose name and command are the caller's.
 *   ERR_UNSUPPORTED  this machine cannot run a lab; `why` says what is missing
 *   ERR_UNAVAILABLE  the cluster did not come up
 *   ERR_INVALID      a name, a command or the compose file does not work, before any fault
 *   -EINTR           interrupted; the record has what happened until then */
NODISCARD int lab_run(const struct lab_options *options, struct record *record, struct errmsg *why);

#endif /* CHAOS_LAB_LAB_H */
