/* Defines the field tables of the leader's commands to a node in an upgrade or a reboot. */
#include "node/shared/object/maintenance_command.h"

FIELDS_ENUM_DEFINE(command_verb, COMMAND_VERB_LIST);
FIELDS_ENUM_DEFINE(command_outcome, COMMAND_OUTCOME_LIST);
FIELDS_DEFINE(maintenance_command, MAINTENANCE_COMMAND_FIELDS);
FIELDS_DEFINE(maintenance_answer, MAINTENANCE_ANSWER_FIELDS);
FIELDS_DEFINE(piece_request, PIECE_REQUEST_FIELDS);
FIELDS_DEFINE(piece_answer, PIECE_ANSWER_FIELDS);
