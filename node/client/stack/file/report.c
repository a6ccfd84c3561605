/* Prints the errors and warnings of the stack commands. No other file in this folder does I/O. */
#include <stdarg.h>
#include <stdio.h>

#include "base/text/url_password.h"
#include "node/client/cli/output/printable.h"
#include "node/client/stack/file/stack.h"

bool stack_report(const char *format, ...)
{
    char line[2048];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    url_password_hide(line);
    (void)fflush(stdout);
    (void)fputs("shoal: ", stderr);
    printable_put(line, stderr);
    (void)fputc('\n', stderr);
    return false;
}
