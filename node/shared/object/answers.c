/* Defines the types of the API's requests and answers about stacks and volumes. */
#include "node/shared/object/answers.h"

FIELDS_DEFINE(stack_support, STACK_SUPPORT_FIELDS);
FIELDS_DEFINE(stack_standing, STACK_STANDING_FIELDS);
FIELDS_DEFINE(clone_request, CLONE_REQUEST_FIELDS);
FIELDS_DEFINE(clone_answer, CLONE_ANSWER_FIELDS);
FIELDS_DEFINE(volume_row, VOLUME_ROW_FIELDS);
FIELDS_DEFINE(volume_rows, VOLUME_ROWS_FIELDS);
FIELDS_DEFINE(service_rows, SERVICE_ROWS_FIELDS);
