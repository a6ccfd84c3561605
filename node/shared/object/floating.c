/* Defines the records of floating addresses. */
#include "node/shared/object/floating.h"

FIELDS_DEFINE(floating_address, FLOATING_ADDRESS_FIELDS);
FIELDS_DEFINE(floating_status, FLOATING_STATUS_FIELDS);
