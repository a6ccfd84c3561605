/* node/client/cli/stacks/stack_import_impl.h - What the files of `shoal stack import` share.
 *
 * False: the error has been printed. */
#ifndef NODE_CLIENT_CLI_STACKS_STACK_IMPORT_IMPL_H
#define NODE_CLIENT_CLI_STACKS_STACK_IMPORT_IMPL_H

#include <time.h>

#include "base/sys/file.h"
#include "node/client/cli/stacks/stack_import.h"
#include "node/client/stack/plan/deploy.h"

/* Of one project. `docker`, `info` and `project` are borrowed. */
struct import {
    struct import *first, *end; /* all that move together, in the order of their deploys */
    const struct args *args;
    struct stack_api api;
    struct client *docker;
    struct stack_settings settings;
    json_t *info;               /* this node's answer to GET /info */
    json_t *project;            /* the Compose project as Docker runs it; see docker.h */
    json_t *as_written, *roots; /* the stack of its own files, and what becomes of its paths */
    json_t *plan;               /* the import plan; see plan.h */
    /* The stack as defined by the Compose files and by `override` below. Its bind mounts have not
     * been replaced by volumes yet. */
    json_t *stack;
    const char *name;
    struct path override_path;
    /* The text of an extra Compose file with the import's own adjustments; empty if there are
     * none. */
    struct buf override;
    json_t *ports;   /* the ports on which the project listened under Docker; see ports.h */
    json_t *sites;   /* what its web servers have answered; see sites.h */
    json_t *created; /* the names of the external networks that this import has created */
    time_t round;    /* when the last round of copying began, or 0 */
    mono_ns stopped_at;
};

/* --- stack_import_plan.c */

/* Reads the projects' files, and sets `as_written` and `roots`. */
bool import_plan_paths(struct import *first, struct import *end);
/* Completes, checks and prints the plans, and sorts the projects into the order of their deploys. */
bool import_plan_rest(struct import *first, struct import *end);
/* Asks the managers about the stack. A refusal must come while the project still runs. */
bool import_is_acceptable(struct import *m,
                          bool (*ask)(struct stack_api *api, const struct stack_plan *plan,
                                      const struct stack_status *status));
/* Returns owned: the stack with its bind mounts replaced, as `stack deploy` would replace them. */
json_t *import_with_paths(const json_t *read, const json_t *roots);
/* Whether the disk has room to convert the copies that are not direct. */
bool import_has_room_to_mirror(const struct import *m);
/* Creates the external networks that Docker has and the cluster lacks, and sets `created`. */
bool import_create_networks(struct import *m);

/* --- stack_import_move.c */

/* Takes all steps, for `m` and the projects that move with it. Returns whether all have moved. */
bool import_move(struct import *m);

#endif /* NODE_CLIENT_CLI_STACKS_STACK_IMPORT_IMPL_H */
