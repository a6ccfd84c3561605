/* node/client/stack/import/mirrored.h - Makes the volumes of large copies mirrored before they get their files.
 *
 * The disk then needs room for the files once, and no conversion restarts the tasks. Such a copy of the plan
 * (plan.h) has "IsDirect". False: the error has been printed. */
#ifndef NODE_CLIENT_STACK_IMPORT_MIRRORED_H
#define NODE_CLIENT_STACK_IMPORT_MIRRORED_H

#include "node/client/stack/plan/api.h"

/* Sets "IsDirect" on the measured copies that `survive` will mirror. `stack` has volumes in place of its paths. */
void import_mirrored_choose(json_t *copies, const json_t *stack);

/* Waits until the empty volume of the copy is mounted on `node`, which is this machine. If that is not
 * possible, the volume stays plain, and the copy loses "IsDirect". */
bool import_mirrored_make(struct stack_api *api, json_t *copy, const char *node);

/* Fails if a volume was unmounted since it was made, because files may then be lost or lie beside it. */
bool import_mirrored_check(struct stack_api *api, const json_t *copies);

#endif /* NODE_CLIENT_STACK_IMPORT_MIRRORED_H */
