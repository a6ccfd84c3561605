/* For the upgrade from 0.16: the names of the features for which that release asks. */
#include "base/previous/announce.h"

#include <stddef.h>

/* clang-format off */
const char *const previous_features[] = {
    "generic-resources", "readiness", "sidecars", "heartbeat", "volumes", "paths", "canaries",
    "parent-targets", "raft-settings", "ip-range", "log-options", "stacks", "schedule-forms",
    "host-access", "exec-start", "maintenance", "grants", "network-rules", "api-access",
    "fetch-ahead", "adoption", "volume-sets", "history", "mirrors", "floating-addresses", "primary",
    "protection", "skipped-runs", "identity", "scoped-grants", "followed-tags", "online-mirrors",
    "auxiliary-addresses", "points", "undo-installation", "compose-reading", "write-delay", "pins",
    "lean-points", "stack-backups", "mirror-spares", "thin-images", "direct-fill", NULL
};
/* clang-format on */
