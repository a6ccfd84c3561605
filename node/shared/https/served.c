/* Defines the field table of a certificate that the HTTPS proxy presents. */
#include "node/shared/https/served.h"

FIELDS_DEFINE(served_name, SERVED_NAME_FIELDS);
FIELDS_DEFINE(served, SERVED_FIELDS);
