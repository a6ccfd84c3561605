/* node/worker/agent/data.h - Finds a secret or config in this node's assignment, so that node/shared/translate
 * can give it to a container. Pure. */
#ifndef NODE_WORKER_AGENT_DATA_H
#define NODE_WORKER_AGENT_DATA_H

#include "node/shared/translate/translate.h"

/* A translate_find; `agent` is a struct agent. */
const struct object *agent_find_data(void *agent, unsigned kind, const char *id);

#endif /* NODE_WORKER_AGENT_DATA_H */
