/* chaos/scenario/sweep/sweep.h - Plans and judges a sweep, which does each standard fault to each role
 * of an application.
 *
 * The result is a table with a cell for each role and fault. A *trial* is one fault with the recovery
 * from it, and fills the cells of all roles that it hits: a partition of the primary's node also tries
 * db.2 and the leader, if they are on that node. */
#ifndef CHAOS_SCENARIO_SWEEP_SWEEP_H
#define CHAOS_SCENARIO_SWEEP_SWEEP_H

#include "base/buf.h"
#include "chaos/scenario/record.h"

/* In the order of the trials. The worst comes last, because a sweep ends if the service does not recover. */
enum sweep_fault {
    SWEEP_KILL_TASK,
    SWEEP_UPDATE,
    SWEEP_DRAIN,
    SWEEP_FREEZE,
    SWEEP_CUT,
    SWEEP_POWER,
    SWEEP_FAULTS
};

enum {
    SWEEP_ROLES_MAX = 100,
    SWEEP_TITLE_MAX = SELECTOR_NAME_MAX + 32,
    SWEEP_LINE_MAX = SWEEP_TITLE_MAX + 32,
};

enum role_kind { ROLE_REPLICA, ROLE_HOLDER, ROLE_LEADER, ROLE_ALL_REPLICAS };

struct sweep_trial {
    enum sweep_fault fault;
    char line[SWEEP_LINE_MAX];  /* as in a scenario, without a length */
    char again[SWEEP_LINE_MAX]; /* the same for a new lab, where another slot may be the primary */
    unsigned rounds;            /* how often the fault is done, unless it loses values */
    mono_ns patience;           /* how long to wait for the service to answer despite the fault */

    /* What the lab has seen. Each round is one fault and one phase of the record, with the same number. */
    size_t first_round, rounds_done;
    bool is_checked;   /* the values were listed after the last recovery */
    bool is_outlasted; /* the service answered again only after the fault */
};

struct sweep_role {
    enum role_kind kind;
    struct aim aim;
    char title[SWEEP_TITLE_MAX];              /* also its selector: "primary of db" */
    struct sweep_trial *trials[SWEEP_FAULTS]; /* NULL = none so far */
};

struct sweep {
    struct slice text;                /* of the scenario, which has no faults; borrowed */
    char command[RECORD_COMMAND_MAX]; /* that runs the scenario of a cell */
    struct sweep_role roles[SWEEP_ROLES_MAX];
    struct sweep_trial trials[SWEEP_ROLES_MAX * SWEEP_FAULTS];
    size_t role_count, trial_count;
};

const char *sweep_fault_title(enum sweep_fault fault); /* "power cut" */

/* Takes the roles from a cluster in which everything runs.  ERR_TOO_LARGE */
NODISCARD int sweep_find_roles(struct sweep *s, const struct cluster_view *view,
                               struct errmsg *why);

/* Adds the trial for the next empty cell, and returns it; NULL: no cell is empty. */
struct sweep_trial *sweep_next(struct sweep *s);

/* Gives the trial all empty cells that it has hit, and sets its rounds and patience by them. `view` is the
 * cluster just before; `victim` is the replica of a killed task, else NULL. */
void sweep_cover(struct sweep *s, struct sweep_trial *t, const struct cluster_view *view,
                 uint64_t nodes, const struct placed *victim, mono_ns recovery);

/* Returns the number of cells; `filled` gets that of those with a trial. */
size_t sweep_count_cells(const struct sweep *s, size_t *filled);

enum cell_verdict { CELL_NONE, CELL_PASSED, CELL_FAILED, CELL_UNCHECKED, CELL_VERDICTS };

struct sweep_cell {
    enum cell_verdict verdict;       /* CELL_NONE: the fault does not apply to the role */
    const struct sweep_trial *trial; /* NULL = none */
    mono_ns outage;                  /* the longest; 0: clients have noticed nothing */
    bool counts_lost;                /* `lost` is known */
    size_t lost;
    const char *note; /* why it is unchecked, or advice on a loss; NULL = none */
};

void sweep_judge_trial(const struct record *r, const struct sweep_trial *t, struct sweep_cell *out);
void sweep_judge_cell(const struct record *r, const struct sweep_role *role, enum sweep_fault fault,
                      struct sweep_cell *out);
bool sweep_has_caused(const struct record *r, const struct sweep_trial *t,
                      const struct record_finding *f);

/* A run with an unchecked cell is incomplete. */
void judge_sweep(struct record *r);

/* Appends the scenario that repeats the trial. */
void sweep_put_scenario(const struct record *r, const struct sweep_trial *t, struct buf *out);

#endif /* CHAOS_SCENARIO_SWEEP_SWEEP_H */
