/* node/client/setup/checks.h - Decides from what a machine reports about itself whether it can become a
 * node. Pure. */
#ifndef NODE_CLIENT_SETUP_CHECKS_H
#define NODE_CLIENT_SETUP_CHECKS_H

#include "base/errmsg.h"
#include "base/units.h"
#include "node/client/setup/facts.h"

#define CHECK_CLOCK_S  60
#define CHECK_FREE_MIB 1024

/* For a machine that is not an active member. It read its clock between `began` and `ended` of ours.
 * `manager` is the address that it is to join.  ERR_UNSUPPORTED */
NODISCARD int checks_of_newcomer(const struct facts *f, wall_ns began, wall_ns ended,
                                 const char *manager, struct errmsg *why);

/* Whether it has the data of a member, and lacks the program. */
bool checks_is_returning(const struct facts *f);

/* Whether that version is installed whole, and its daemon runs. */
bool checks_runs_version(const struct facts *f, const char *version);

/* What a machine with several addresses advertises; "" leaves the choice to its daemon. Borrowed. */
const char *checks_address(const struct facts *f);

#endif /* NODE_CLIENT_SETUP_CHECKS_H */
