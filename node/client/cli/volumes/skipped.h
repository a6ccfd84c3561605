/* node/client/cli/volumes/skipped.h - Names the files that a restore with --skip-damaged has left out. */
#ifndef NODE_CLIENT_CLI_VOLUMES_SKIPPED_H
#define NODE_CLIENT_CLI_VOLUMES_SKIPPED_H

#include "node/client/cli/client/calls.h"

#define SKIP_DAMAGED_HELP \
    "if the backup is damaged, restore all that can be read, and name the other files"

/* Warns of the files that the volume's last restore has skipped, if any. */
void skipped_print(struct invocation *in, const char *volume);

#endif /* NODE_CLIENT_CLI_VOLUMES_SKIPPED_H */
