/* chaos/lab/steer.h - Lets a program choose a lab's faults while it runs: see `steer` in lab.h. */
#ifndef CHAOS_LAB_STEER_H
#define CHAOS_LAB_STEER_H

#include <sys/types.h>

#include "chaos/lab/lab.h"

const char *lab_socket(const struct lab *lab, size_t node); /* borrowed */

/* A process in the network of the clients, outside the cluster. */
pid_t lab_outside(const struct lab *lab);

/* Returns once the fault has begun. `line` is as in a scenario, with nodes by name: "power h2 for 5s".
 *   ERR_INVALID, ERR_UNAVAILABLE (it has found nothing to hit) */
NODISCARD int lab_strike(struct lab *lab, const char *line, struct errmsg *why);

/* Ends all faults now, and waits for that. The record then has each crash so far. */
NODISCARD int lab_heal(struct lab *lab, struct errmsg *why);

#endif /* CHAOS_LAB_STEER_H */
