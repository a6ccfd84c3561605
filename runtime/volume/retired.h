/* runtime/volume/retired.h - Flags a volume as "retired". A retired volume is left over from a
 * move, a restore or a removal, and may be deleted automatically.
 *
 * The flag is a file named `retired` beside the volume's data. Mounting the volume or creating it
 * again clears the flag, but a standalone container does neither to an empty one. These functions
 * identify a volume by its mountpoint. They do blocking I/O. */
#ifndef RUNTIME_VOLUME_RETIRED_H
#define RUNTIME_VOLUME_RETIRED_H

#include "base/attr.h"
#include "base/errmsg.h"

/* A link beside the data of a volume that a move is about to retire. It leads to a file of the same name in the
 * directory of the move's copy. While that file exists, the volume is withdrawn (runtime/withdrawal.h), also after a
 * restart of the daemon. So the withdrawal can be ended by one who knows only the copy. */
#define WITHDRAWN_MARK "withdrawn"
NODISCARD int withdrawn_mark_set(const char *mountpoint, const char *copy_id);

NODISCARD int retired_set(const char *mountpoint); /* -ENOENT: no such volume */
void retired_clear(const char *mountpoint);
bool retired_is_set(const char *mountpoint);

/* Marked and empty: it counts as absent, and only waits for its removal. */
bool retired_is_vacant(const char *mountpoint);
/*   ERR_NOT_FOUND: the volume `name` is vacant */
NODISCARD int retired_check(const char *mountpoint, const char *name, struct errmsg *f);
/* The same for a container that would mount it, with the way out.  ERR_UNAVAILABLE */
NODISCARD int retired_check_use(const char *mountpoint, const char *name, struct errmsg *f);

#endif /* RUNTIME_VOLUME_RETIRED_H */
