/* node/shared/release/installer.c - Embeds the script packaging/shoal-install in the program. */
#include "node/shared/release/installer.h"

static const char installer_text[] = {
#embed "../../../packaging/shoal-install" suffix(, 0)
};

const char *release_installer(void)
{
    return installer_text;
}
