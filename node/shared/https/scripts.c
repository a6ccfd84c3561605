/* Builds the scripts that run in the HTTPS proxy's containers into the program. */
#include "node/shared/https/scripts.h"

#define EMBED(name, file)                                        \
    __asm__(".pushsection .rodata\n.globl " name "\n" name ":\n" \
            ".incbin \"" SCRIPTS_DIR "/" file "\"\n.byte 0\n.popsection\n")

EMBED("https_start_script", "start.sh");
EMBED("https_check_script", "check.sh");
