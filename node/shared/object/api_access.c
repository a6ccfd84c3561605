/* Reads the label that gives a service's tasks a socket of the API. */
#include "node/shared/object/api_access.h"

#include <string.h>

bool api_access_is_used(const struct task_spec *spec)
{
    return spec->container != NULL &&
           strcmp(str_or_empty(str_map_get(&spec->container->labels, LABEL_API_ACCESS)),
                  API_ACCESS_DISCOVER) == 0;
}

bool api_access_is_granted(const struct task *task, const struct id *node)
{
    return task != NULL && id_equal(&task->node_id, node) && task->desired_state <= TASK_COMPLETE &&
           task->status.state <= TASK_RUNNING && api_access_is_used(&task->spec);
}
