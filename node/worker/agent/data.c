/* node/worker/agent/data.c - Looks up secrets and configs in this node's assignment. */
#include "node/worker/agent/data.h"

#include <stdio.h>

#include "node/worker/agent/agent.h"

const struct object *agent_find_data(void *agent, unsigned kind, const char *id)
{
    const struct assigned *row;
    char key[64];

    (void)snprintf(key, sizeof(key), "%s/%s", object_kind_text(kind), id);
    row = agent_row(agent, key);
    if (row == NULL)
        return NULL;
    return kind == OBJECT_SECRET ? secret_object(row->secret) : config_object(row->config);
}
