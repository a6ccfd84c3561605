/* Builds the scripts that run in the HTTPS proxy's containers into the program. */
#include "node/shared/https/scripts.h"

const char https_start_script[] = {
#embed "start.sh" suffix(, 0)
};
const char https_check_script[] = {
#embed "check.sh" suffix(, 0)
};
const char https_export_script[] = {
#embed "export.sh" suffix(, 0)
};
