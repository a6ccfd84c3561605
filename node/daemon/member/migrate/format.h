/* node/daemon/member/migrate/format.h - Keeps the format number of a node's state directory.
 *
 * The file STATE/format names the oldest release that can open the directory, such as "0.17". It follows
 * the cluster's version, and never falls. A directory without the file is of any earlier release. */
#ifndef NODE_DAEMON_MEMBER_MIGRATE_FORMAT_H
#define NODE_DAEMON_MEMBER_MIGRATE_FORMAT_H

#include "base/errmsg.h"
#include "base/release.h"

/* Changes nothing. *out is 0 if there is no file.
 *   ERR_UNSUPPORTED (a later release has written the directory), ERR_CORRUPT, negative errno */
NODISCARD int format_check(const char *state_dir, release_number *out, struct errmsg *why);

/* Does nothing unless `release` is above the present format.  As format_check() */
NODISCARD int format_raise(const char *state_dir, release_number release, struct errmsg *why);

#endif /* NODE_DAEMON_MEMBER_MIGRATE_FORMAT_H */
