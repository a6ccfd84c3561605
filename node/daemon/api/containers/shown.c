/* node/daemon/api/containers/shown.c - Defines the field tables that hide parts of answers about
 * containers and volumes from some roles. */
#include "node/daemon/api/containers/shown.h"

FIELDS_DEFINE(shown_check, SHOWN_CHECK_FIELDS);
FIELDS_DEFINE(shown_health, SHOWN_HEALTH_FIELDS);
FIELDS_DEFINE(shown_state, SHOWN_STATE_FIELDS);
FIELDS_DEFINE(shown_container, SHOWN_CONTAINER_FIELDS);
FIELDS_DEFINE(shown_volume, SHOWN_VOLUME_FIELDS);
FIELDS_DEFINE(shown_usage, SHOWN_USAGE_FIELDS);
