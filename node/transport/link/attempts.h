/* node/transport/link/attempts.h - Counts the wrong join tokens that each host has offered lately, so that
 * one with too many can be refused. Pure.
 *
 * A token's secret cannot be guessed; this keeps a confused or hostile host from filling
 * the log and the managers' time with attempts. */
#ifndef NODE_TRANSPORT_LINK_ATTEMPTS_H
#define NODE_TRANSPORT_LINK_ATTEMPTS_H

#include <stddef.h>

#include "base/units.h"
#include "node/transport/link/limits.h"

struct link_attempts {
    struct {
        char host[LINK_ADDRESS_LEN]; /* "" = free */
        unsigned failures;
        mono_ns since;
    } rows[ENROLL_ADDRESSES_MAX];
};

bool attempts_may_try(const struct link_attempts *a, const char *host, mono_ns now);

/* When the table is full, the oldest entry makes room. */
void attempts_failed(struct link_attempts *a, const char *host, mono_ns now);

#endif /* NODE_TRANSPORT_LINK_ATTEMPTS_H */
