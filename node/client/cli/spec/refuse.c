/* Prints why the value of an option is refused. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/errmsg.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/value.h"

int spec_refuse(const char *option, const char *text, const char *expected)
{
    (void)fputs(strchr(option, ':') == NULL ? "shoal: --" : "shoal: ", stderr);
    printable_put(option, stderr);
    if (text != NULL) {
        struct errmsg quote;

        errmsg_set(&quote, 0, " %s", text); /* which hides the password of a URL */
        printable_put(quote.text, stderr);
    }
    (void)fputs(text == NULL && strchr(option, ':') != NULL ? " " : ": ", stderr);
    printable_put(expected, stderr);
    (void)fputc('\n', stderr);
    return ERR_INVALID;
}
