/* node/manager/history/step.h - What the parts of one step of the observer share. Pure. */
#ifndef NODE_MANAGER_HISTORY_STEP_H
#define NODE_MANAGER_HISTORY_STEP_H

#include "node/manager/history/observer.h"

#define SECONDS(n) ((n) * (int64_t)NS_PER_S)
#define MINUTES(n) (SECONDS(60) * (n))
#define HOURS(n)   (SECONDS(3600) * (n))

/* A change that does not last this long alerts no one. */
#define STABLE_NS SECONDS(10)
/* Planned work excuses its usual effects for this long. */
#define PLANNED_NS MINUTES(10)

struct step {
    struct observer *o;
    const struct observation *seen;
    wall_ns horizon; /* events before this time are ignored */
};

/* Which receivers get a notice. */
enum audience {
    TO_NOBODY = 0,
    TO_PROGRAMS = 1, /* webhooks */
    TO_PEOPLE = 2,   /* chat and mail */
    TO_ALL = TO_PROGRAMS | TO_PEOPLE,
};

/* The data for one new notice. */
struct event {
    const char *kind, *code;
    struct id subject;
    enum finding_severity severity;
    wall_ns at;
    int64_t mark;
    int64_t merges_ns; /* merge into a notice of at most this age; 0: never */
    uint64_t count;    /* occurrences; 0 counts as 1 */
    enum audience audience;
    struct notice_memo memo;
    struct errmsg message, remedy;
};

/* --- step.c */

/* Adds a notice for the event to the history, or merges the event into the previous notice. Pointers into the
 * history end. */
void step_record(const struct step *s, struct event *e);

/* Returns whether `length` has passed since `from`. If it soon will, the observer asks for further steps. */
bool step_has_passed(const struct step *s, wall_ns from, int64_t length);

/* --- incidents.c */

/* Records the state of the node, and what its loss has done to the services. */
void incidents_note(const struct step *s, const struct node *n);

/* In ascending order of how much a loss explains. */
enum loss {
    LOSS_NONE,
    LOSS_PLANNED, /* an admin has taken the node away, or it has just returned from that */
    LOSS_OLD,     /* the loss was told, and its first effects have had time to show */
    LOSS_FRESH,   /* the loss was told just now, or the node has just returned */
    LOSS_UNTOLD,  /* the loss is about to be told */
};
enum loss incidents_loss_of(const struct step *s, const struct id *node);

struct losses {
    enum loss most;
    wall_ns explain_until; /* a problem that began later is no effect of an old loss */
};
struct losses incidents_of_all(const struct step *s);

/* Returns the loss that keeps the service from serving, if no task of it has started since. */
enum loss incidents_loss_behind(const struct step *s, const struct service *service);

/* --- crashes.c */

/* Both record failures, from which crashes_check() derives its findings. */
void crashes_note_tasks(const struct step *s, const struct service *service);
void crashes_note_containers(const struct step *s, const struct node_probe *answer);

/* Returns how long the service must work to show that it is not merely between two failures. */
int64_t crashes_proof_ns(const struct step *s, const struct id *service);

/* --- results.c */

/* Records the operations that have ended. */
void results_note(const struct step *s);

/* --- problems.c */

/* Records the findings that have begun or ended. */
void problems_note(const struct step *s);

#endif /* NODE_MANAGER_HISTORY_STEP_H */
