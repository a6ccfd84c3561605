/* Defines the types of points_command.h. */
#include "mirror/state/points_command.h"

FIELDS_ENUM_DEFINE(rewind_step, REWIND_STEP_LIST);
FIELDS_DEFINE(points_command, POINTS_COMMAND_FIELDS);
FIELDS_ENUM_DEFINE(rewind_outcome, REWIND_OUTCOME_LIST);
FIELDS_ENUM_DEFINE(points_shortage, POINTS_SHORTAGE_LIST);
FIELDS_DEFINE(points_status, POINTS_STATUS_FIELDS);
