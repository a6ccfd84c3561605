/* runtime/volume/retired.h - Marks a volume that a move, restore or removal has set aside, by the
 * file `retired` beside its data. The mark ends when the volume is created again or mounted. Each
 * call takes the mountpoint, and blocks. */
#ifndef RUNTIME_VOLUME_RETIRED_H
#define RUNTIME_VOLUME_RETIRED_H

#include <stdbool.h>

#include "base/attr.h"

NODISCARD int retired_set(const char *mountpoint); /* -ENOENT: no such volume */
void retired_clear(const char *mountpoint);
bool retired_is_set(const char *mountpoint);

/* Marked and empty: it counts as absent, and only waits for its removal. */
bool retired_is_vacant(const char *mountpoint);

#endif /* RUNTIME_VOLUME_RETIRED_H */
