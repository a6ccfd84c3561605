/* Builds the scripts that run in the HTTPS proxy's containers into the program. */
#include "node/shared/https/scripts.h"

#include "base/embed.h"

EMBED_TEXT(https_start_script, SCRIPTS_DIR "/start.sh");
EMBED_TEXT(https_check_script, SCRIPTS_DIR "/check.sh");
EMBED_TEXT(https_export_script, SCRIPTS_DIR "/export.sh");
