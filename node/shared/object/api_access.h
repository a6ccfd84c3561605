/* node/shared/object/api_access.h - A label gives a service's tasks a socket of the API: docs/guides/tools.md. Pure.
 *
 * It is a label of the main container, because Docker's clients drop fields that they do not know. Only
 * the spec is read: the labels of an image grant nothing. */
#ifndef NODE_SHARED_OBJECT_API_ACCESS_H
#define NODE_SHARED_OBJECT_API_ACCESS_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task.h"

#define API_ACCESS_DISCOVER "discover"             /* its only value */
#define API_ACCESS_TARGET   "/var/run/docker.sock" /* in the container */

/* A connection to the API that a task has made. The texts name it in the audit log. compose_view.h explains
 * viewers.
 *
 *     viewer   container   it may
 *     none     none        do what the role `discover` may
 *     set      any         do anything; its one request is about `container`, whatever name it uses
 *     none     set         make one request, about that container: a viewer on another node */
struct task_client {
    const char *user, *from;
    struct id viewer, container;
    /* In place of that table: it may only stop or start the task of `container`. `viewer` is the task that asks. */
    bool is_order;
};

bool api_access_is_used(const struct task_spec *spec);

/* Whether `node` may ask in the name of the task, which may be NULL. That ends when the task is told to
 * stop, so that a node cannot prolong it by keeping a report back. */
bool api_access_is_granted(const struct task *task, const struct id *node);

#endif /* NODE_SHARED_OBJECT_API_ACCESS_H */
