/* runtime/volume/retired.h - Flags a volume as retired, which means that a move, restore or
 * removal has set it aside. The flag is a file named `retired` beside the volume's data. That
 * file is removed when the volume is created again or mounted. All functions take the volume's
 * mountpoint, and block. */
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
