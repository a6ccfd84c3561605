/* node/shared/object/takeover.c - Defines the field tables of a takeover. */
#include "node/shared/object/takeover.h"

FIELDS_ENUM_DEFINE(takeover_kind, TAKEOVER_KIND_LIST);
FIELDS_ENUM_DEFINE(takeover_state, TAKEOVER_STATE_LIST);
FIELDS_DEFINE(takeover_copy, TAKEOVER_COPY_FIELDS);
FIELDS_DEFINE(takeover, TAKEOVER_FIELDS);
