/* node/shared/release/installer.c - Embeds the script packaging/shoal-install in the program. */
#include "node/shared/release/installer.h"

__asm__(".pushsection .rodata\n"
        "installer_text: .incbin \"" INSTALLER_FILE "\"\n"
        ".byte 0\n"
        ".popsection\n");
extern const char installer_text[] __attribute__((visibility("hidden")));

const char *release_installer(void)
{
    return installer_text;
}
