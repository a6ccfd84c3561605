/* node/shared/release/installer.c - Embeds the script packaging/shoal-install in the program. */
#include "node/shared/release/installer.h"

#include "base/embed.h"

EMBED_TEXT(installer_text, INSTALLER_FILE);

const char *release_installer(void)
{
    return installer_text;
}
