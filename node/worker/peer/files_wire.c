/* node/worker/peer/files_wire.c - Defines the field tables of requests for the files of another node's
 * task. */
#include "node/worker/peer/files_wire.h"

FIELDS_DEFINE(files_request, FILES_REQUEST_FIELDS);
FIELDS_DEFINE(files_note, FILES_NOTE_FIELDS);
