/* Keeps the first shortfall of the one command that a process runs. */
#include "node/client/cli/output/shortfall.h"

#include "node/client/cli/output/printable.h"

static char first[1024];

void shortfall_note(const char *text)
{
    if (first[0] == '\0')
        (void)snprintf(first, sizeof(first), "%s", text);
}

bool shortfall_report(void)
{
    if (first[0] == '\0')
        return false;
    (void)fflush(stdout);
    printable_printf(stderr, "shoal: %s\n", first);
    first[0] = '\0';
    return true;
}
