/* node/daemon/api/http/messages.c - Defines the field tables of request bodies such as those of init and
 * join. */
#include "node/daemon/api/http/messages.h"

FIELDS_DEFINE(swarm_init, SWARM_INIT_FIELDS);
FIELDS_DEFINE(swarm_join, SWARM_JOIN_FIELDS);
FIELDS_DEFINE(swarm_token, SWARM_TOKEN_FIELDS);
FIELDS_DEFINE(swarm_unlock, SWARM_UNLOCK_FIELDS);
FIELDS_DEFINE(exec_create, EXEC_CREATE_FIELDS);
FIELDS_DEFINE(service_run, SERVICE_RUN_FIELDS);
FIELDS_DEFINE(exec_start, EXEC_START_FIELDS);
FIELDS_DEFINE(volume_create, VOLUME_CREATE_FIELDS);
FIELDS_DEFINE(registry_login, REGISTRY_LOGIN_FIELDS);
