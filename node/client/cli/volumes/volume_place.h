/* node/client/cli/volumes/volume_place.h - `volume inspect` and `volume rm` act on whichever node has the volume. */
#ifndef NODE_CLIENT_CLI_VOLUMES_VOLUME_PLACE_H
#define NODE_CLIENT_CLI_VOLUMES_VOLUME_PLACE_H

#include "node/client/cli/client/calls.h"

extern const struct option_def volume_inspect_options[], volume_remove_options[];
int volume_inspect_run(struct invocation *in);
int volume_remove_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_VOLUMES_VOLUME_PLACE_H */
