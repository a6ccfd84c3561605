/* node/daemon/api/http/shown.c - Defines the field tables that hide parts of hand-built answers from some
 * roles. */
#include "node/daemon/api/http/shown.h"

FIELDS_DEFINE(shown_actor, SHOWN_ACTOR_FIELDS);
FIELDS_DEFINE(shown_event, SHOWN_EVENT_FIELDS);
FIELDS_DEFINE(shown_swarm, SHOWN_SWARM_FIELDS);
FIELDS_DEFINE(shown_image, SHOWN_IMAGE_FIELDS);
