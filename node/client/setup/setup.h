/* node/client/setup/setup.h - Decides which step comes next on each machine that is being made a node, as
 * a state machine without I/O.
 *
 *     inspect all -> judge all -> on each: [install] -> [prepare] -> create or join -> wait -> [dial]
 *
 * So each machine goes through these phases, and can go to FAILED instead of the next one:
 *
 *     UNSEEN -> SEEN -> [TO_INSTALL] -> [TO_PREPARE] -> [TO_ENTER] -> AWAITED -> [TO_DIAL] -> READY
 *
 * A member that only lacked the program is UNSEEN again after the installation.
 *
 * Nothing is changed unless every machine passes. From then on a failure stops only its machine. What
 * a machine needs follows from what it reports, never from a record of earlier runs: so a second run
 * changes nothing, and finishes an interrupted one.
 *
 * The host calls setup_next() until it returns false, starts those actions, and reports the end of
 * each. It does so again after every report and at setup_deadline(), until setup_is_over(). */
#ifndef NODE_CLIENT_SETUP_SETUP_H
#define NODE_CLIENT_SETUP_SETUP_H

#include "base/errmsg.h"
#include "base/units.h"
#include "node/client/setup/facts.h"

#define SETUP_AT_ONCE        8 /* sshd refuses more than 10 logins under way, as on a jump host */
#define SETUP_PATIENCE_S     120
#define SETUP_LOOKS_LOST_MAX 5

enum setup_goal { SETUP_FIRST_MANAGER, SETUP_MANAGERS, SETUP_WORKERS };

enum setup_step {
    STEP_INSPECT, /* these four run machine.sh, and end with setup_on_script() */
    STEP_INSTALL,
    STEP_PREPARE, /* names the node, opens the firewall */
    STEP_JOIN,
    STEP_CREATE, /* creates the cluster if the daemon is alone: setup_on_created() */
    STEP_DIAL,   /* the other managers connect to it: setup_on_dialed() */
    STEP_FIND,   /* of no machine: looks for release files, for setup_on_found() */
    STEP_FETCH,  /* of no machine: gets the chosen files, for setup_on_fetched() */
    STEP_LOOK,   /* of no machine: GET /nodes, for setup_on_nodes() */
};

enum setup_phase {
    PHASE_UNSEEN,
    PHASE_SEEN,
    PHASE_TO_INSTALL,
    PHASE_TO_PREPARE,
    PHASE_TO_ENTER,
    PHASE_AWAITED,
    PHASE_TO_DIAL,
    PHASE_READY,
    PHASE_FAILED,
};

/* The host zeroes it and sets `name`; it only reads the rest. */
struct setup_machine {
    const char *name;
    enum setup_phase phase;
    struct facts facts;
    struct errmsg problem; /* PHASE_FAILED */
    size_t file;           /* PHASE_TO_INSTALL: index of `files` */
    bool is_manager;       /* valid in PHASE_READY */
    bool is_changed;
    /* In PHASE_READY: why the machine cannot mount mirrored volumes, or "". */
    struct errmsg mirror_failure;
    /* In PHASE_READY: the machine's file system cannot reserve space for files. */
    bool reserves_nothing;
    /* In PHASE_READY: the kernel modules that the machine lacks, such as " tun loop", or "". */
    struct errmsg missing_modules;
    char new_name[FACT_CAP];        /* for a node whose host name is taken, or "" */
    char manager_address[FACT_CAP]; /* PHASE_TO_DIAL */

    bool is_busy;
    bool has_returned;     /* a member that lacked the program */
    bool may_ask;          /* its next login may use the terminal */
    wall_ns began, ended;  /* of its inspection */
    mono_ns due, deadline; /* of the next inspection; of waiting, or 0 */
};

/* The host zeroes it and sets the first group. All is borrowed. */
struct setup {
    enum setup_goal goal;
    struct setup_machine *machines;
    size_t count;
    const char *version;      /* that new nodes get */
    const char *const *files; /* release files of that version */
    size_t file_count;
    bool may_find, must_fetch;
    bool may_downgrade; /* set if the user named a specific package file to install */
    bool only_votes;    /* SETUP_MANAGERS: the new managers join drained, so they run no tasks */
    bool keeps_firewall;
    bool has_terminal;
    const char *manager; /* the address to join */
    const char *cluster; /* SETUP_FIRST_MANAGER: the one that the client remembers, or "" */

    bool is_judged, is_refused;
    bool is_busy; /* with a step of no machine */
    bool has_looked;
    unsigned looks_lost;
    mono_ns look_due;
    struct errmsg find_problem;
};

struct setup_action {
    enum setup_step step;
    struct setup_machine *machine; /* NULL: none */
};

struct script_result {
    int status; /* of ssh; negative if it did not exit by itself */
    struct slice output;
    const char *errors;
    wall_ns began, ended;
};

bool setup_next(struct setup *s, mono_ns now, struct setup_action *out);
mono_ns setup_deadline(const struct setup *s, mono_ns now);
bool setup_is_over(const struct setup *s);

/* For STEP_FIND and STEP_FETCH. */
bool setup_needs_file(const struct setup *s, const struct setup_machine *m);
/* Whether it is no member, and has a later version than `version`, which it keeps. */
bool setup_keeps_newer(const struct setup *s, const struct setup_machine *m);
/* For STEP_PREPARE: the one to open, or "". */
const char *setup_firewall(const struct setup *s, const struct setup_machine *m);

void setup_on_script(struct setup *s, struct setup_machine *m, const struct script_result *r,
                     mono_ns now);
void setup_on_created(struct setup_machine *m, const json_t *info, mono_ns now);
/* Ends any step of a machine. */
void setup_on_failure(struct setup_machine *m, const char *why);
/* `cut_off` names a manager that could not connect; NULL: none. */
void setup_on_dialed(struct setup_machine *m, const char *cut_off);
/* The host has added the files, or `problem` says why not. */
void setup_on_found(struct setup *s, const char *problem);
/* After setup_on_failure() for each machine whose file is not to be had. */
void setup_on_fetched(struct setup *s);
/* `nodes` is NULL if the manager gave no list. */
void setup_on_nodes(struct setup *s, const json_t *nodes, mono_ns now);

#endif /* NODE_CLIENT_SETUP_SETUP_H */
