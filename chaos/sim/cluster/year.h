/* chaos/sim/cluster/year.h - Simulates an owner's year, and checks after each act whether "survives" is true.
 *
 *     year.c          draws the machines, and compares each verdict with the losses
 *     year_stacks.c   draws the stacks, and deploys them
 *     year_acts.c     the owner's acts; a new command of the product gets a row there
 *     year_trial.c    loses one machine in a copy of the world, and watches the applications
 *
 * A trial judges by containers, writes and addresses, and never by what the managers believe. */
#ifndef SIM_CLUSTER_YEAR_H
#define SIM_CLUSTER_YEAR_H

#include "chaos/sim/cluster/sim.h"

#define YEAR_SECRET "key"

enum { YEAR_STACKS_MAX = 4, YEAR_SERVICES_MAX = 3, YEAR_SPARES = 2 };

/* What ties a service to its machines. */
enum trait {
    TRAIT_NONE,
    TRAIT_DECLARED_VOLUME,
    TRAIT_READS_FILE,
    TRAIT_READS_FOLDER, /* which is made where it is missing */
    TRAIT_WRITES_FOLDER,
    TRAIT_DEVICE,
    TRAIT_PRIVILEGED,
    TRAIT_SHARE,
    TRAIT_OWN_SHARE, /* the first machine serves it */
    TRAIT_CONSTRAINT,
    TRAIT_CRASHES,
    TRAIT_COUNT
};

struct year_service {
    enum trait trait;
    uint64_t replicas;   /* 0: it is a job with a schedule */
    int64_t reservation; /* bytes of memory */
    char volume[4];      /* "": none */
    bool has_registry, has_port, has_secret;
};

struct year_stack {
    char name[4];
    bool is_to_survive;
    struct year_service services[YEAR_SERVICES_MAX];
    size_t count;
};

struct year {
    struct prng prng;
    struct year_stack stacks[YEAR_STACKS_MAX];
    size_t stack_count;
    unsigned volume_count, version;
    unsigned machines_used; /* the computers after them are spares */
    bool has_balancer;      /* the owner has one in front of the nodes */
    char device[sizeof(SIM_DEVICE)], *device_item;
    struct str_list devices; /* borrows */
};

/* --- year.c */

/* Some situations need several rare draws at once, so each third seed has one of them for certain. */
enum year_theme { THEME_NONE, THEME_OWN_SITES, THEME_SMALL_DISKS };
enum year_theme year_theme(const struct cluster_options *o);

bool year_chance(struct world *w, double chance);
struct computer *year_any_machine(struct world *w); /* of the cluster */
/* Runs the world until `is_met` holds, and returns false if that takes too long. */
bool year_await(struct world *w, bool (*is_met)(struct world *w, const void *ctx), const void *ctx,
                mono_ns within);
/* Returns false if the request is refused, which is no fault. */
bool year_ask(struct world *w, const char *what, int (*admit)(struct admit *a, const void *ctx),
              const void *ctx);
/* Waits for the operation with that ID as a command does, and returns whether it is done. */
bool year_follow(struct world *w, const char *kind, const char *target);

/* --- year_stacks.c. A new stack needs room in `stacks`. */
struct year_stack *stack_draw(struct world *w);
struct year_stack *stack_clone(struct world *w,
                               const struct year_stack *source); /* NULL: too many volumes */
bool stack_runs_anywhere(const struct year_stack *stack); /* nothing ties it to certain machines */
void stack_deploy(struct world *w, const struct year_stack *stack, bool is_broken);
void stack_roll_back(struct world *w, const struct year_stack *stack);

/* --- year_acts.c */
void year_prepare(struct world *w);
/* `judge` is called whenever the owner might ask for the verdict. */
void year_act(struct world *w, void (*judge)(struct world *w));

/* --- year_trial.c */
struct trial {
    struct errmsg failures[YEAR_STACKS_MAX]; /* "": the stack has worked again */
};

/* Leaves the world as it is, unless a rule is broken in the copy. */
struct trial trial_of_loss(struct computer *lost);

#endif /* SIM_CLUSTER_YEAR_H */
