/* Keeps the shortfalls of the one command that a process runs. */
#include "node/client/cli/output/shortfall.h"

#include "base/fields/fields.h"
#include "node/client/cli/output/printable.h"

static struct str_list texts;
static bool has_any;

void shortfall_note(const char *text)
{
    if (text[0] == '\0' || str_list_has(&texts, text))
        return;
    has_any = true;
    if (str_list_append(&texts, text) < 0)
        printable_printf(stderr, "shoal: %s\n", text);
}

bool shortfall_report(void)
{
    if (!has_any)
        return false;
    (void)fflush(stdout);
    for (size_t i = 0; i < texts.count; i++)
        printable_printf(stderr, "shoal: %s\n", texts.items[i]);
    str_list_clear(&texts);
    has_any = false;
    return true;
}
