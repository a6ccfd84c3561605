/* Prints why the value of an option is refused. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/value.h"

int spec_refuse(const char *option, const char *text, const char *expected)
{
    (void)fputs(strchr(option, ':') == NULL ? "shoal: --" : "shoal: ", stderr);
    printable_put(option, stderr);
    (void)fputc(' ', stderr);
    printable_put(text, stderr);
    (void)fputs(": ", stderr);
    printable_put(expected, stderr);
    (void)fputc('\n', stderr);
    return ERR_INVALID;
}
