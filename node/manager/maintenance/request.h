/* node/manager/maintenance/request.h - Takes users' requests to begin and to stop an upgrade or a
 * reboot of the cluster, called a run. Pure.
 *
 * What the store can tell is refused here; what only the nodes know is refused by the run's first step.
 * Errors as in node/manager/admission/admit.h. */
#ifndef NODE_MANAGER_MAINTENANCE_REQUEST_H
#define NODE_MANAGER_MAINTENANCE_REQUEST_H

#include "node/manager/admission/admit.h"

#define MAINTENANCE_REQUEST_FIELDS(X, S)                                                 \
    X(S, 1, ENUM, maintenance_action, action, "Action", REQUIRED)                        \
    X(S, 2, LIST, OF(maintenance_file, MAINTENANCE_FILES_MAX), files, "Files", OPTIONAL) \
    X(S, 3, LIST_STR, COUNT(MAINTENANCE_NODES_MAX), nodes, "Nodes", OPTIONAL)            \
    X(S, 4, BOOL, ANY, is_for_all, "All", OPTIONAL)                                      \
    X(S, 5, BOOL, ANY, is_forced, "Force", OPTIONAL)
FIELDS_STRUCT(maintenance_request, MAINTENANCE_REQUEST_FIELDS);

/* `source` is the manager that has the files. */
NODISCARD int admit_maintenance(struct admit *a, const struct maintenance_request *r,
                                const struct id *source, struct id *out_run);

/* No further node begins, and drains are undone; an installation or a reboot is awaited. */
NODISCARD int admit_maintenance_stop(struct admit *a);

/* The run in progress or the last one; NULL: there was none. */
const struct maintenance *maintenance_last(const struct store *s);
const struct maintenance *maintenance_in_progress(const struct store *s);
NODISCARD int maintenance_check_idle(const struct store *s, struct errmsg *why); /* ERR_IN_USE */

#endif /* NODE_MANAGER_MAINTENANCE_REQUEST_H */
