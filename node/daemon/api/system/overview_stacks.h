/* node/daemon/api/system/overview_stacks.h - Lists the stacks and their deploys for the web page. */
#ifndef NODE_DAEMON_API_SYSTEM_OVERVIEW_STACKS_H
#define NODE_DAEMON_API_SYSTEM_OVERVIEW_STACKS_H

#include <jansson.h>

#define OVERVIEW_CHANGES_MAX 8 /* services of a revision; further ones are only counted */

struct store;

/* Of a spec it shows only the image, and whether it has changed. Returns owned; NULL: no memory. */
json_t *overview_stacks_json(const struct store *store);

#endif /* NODE_DAEMON_API_SYSTEM_OVERVIEW_STACKS_H */
