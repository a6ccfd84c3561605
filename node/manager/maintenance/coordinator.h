/* node/manager/maintenance/coordinator.h - Takes an upgrade or a reboot of the cluster, called a run, from
 * node to node. Pure.
 *
 * The run is in the store. A coordinator has only the last answers and the times of waits, so a new leader
 * starts with a zeroed one. On the leader, several times a second while a run is in progress:
 *
 *     coordinator_pass       propose the changes and await the outcome; send the commands; hand over
 *     coordinator_heard      with each answer
 *
 * Commands follow from what is stored, never from changes that are only proposed. Rules: README.md. */
#ifndef NODE_MANAGER_MAINTENANCE_COORDINATOR_H
#define NODE_MANAGER_MAINTENANCE_COORDINATOR_H

#include "node/manager/admission/admit.h"
#include "node/shared/object/maintenance_command.h"

#define MAINTENANCE_WORKERS_MAX 8 /* that are upgraded at a time */

struct watch;

struct coordinator {
    struct id run;
    struct watch *watches; /* one for each node step */
    size_t count;
};

struct coordinator_host {
    struct id self;
    mono_ns now;
    size_t voters; /* of Raft; 0 while they change */
    void *ctx;
    bool (*is_reachable)(void *ctx, const struct id *manager);
    /* Borrows `command`. May drop it, and calls nothing of the coordinator. */
    void (*send)(void *ctx, const struct id *node, const struct maintenance_command *command);
    void (*hand_over)(void *ctx); /* asks another manager to lead */
};

/* Appends the next changes, if any, to a->out.  -ENOMEM */
NODISCARD int coordinator_pass(struct coordinator *c, const struct coordinator_host *host,
                               struct admit *a);

/* Takes the contents of `answer`, unless it is out of date. */
void coordinator_heard(struct coordinator *c, const struct id *node,
                       struct maintenance_answer *answer, mono_ns now);

void coordinator_deinit(struct coordinator *c); /* leaves it zeroed */

#endif /* NODE_MANAGER_MAINTENANCE_COORDINATOR_H */
