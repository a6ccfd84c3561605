/* Asks the terminal for its width, and draws the status line. */
#include "node/client/cli/output/terminal.h"

#include <stdarg.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/slice.h"
#include "base/sys/clock.h"
#include "node/client/cli/output/printable.h"

#define ERASE_LINE "\r\033[K"
#define SILENCE_S  2

static struct {
    mono_ns since;
    unsigned shown_s; /* 0: nothing is drawn */
    char text[64];
} status;

size_t terminal_columns(int fd)
{
    struct winsize size;

    if (ioctl(fd, TIOCGWINSZ, &size) < 0)
        return 0;
    return size.ws_col > 0 ? size.ws_col : 80;
}

void terminal_status_reset(void)
{
    if (status.shown_s > 0)
        (void)fputs(ERASE_LINE, stderr);
    status.since = clock_mono();
    status.shown_s = 0;
    status.text[0] = '\0';
}

void terminal_status_set(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(status.text, sizeof(status.text), format, args);
    va_end(args);
}

void terminal_status_tick(void)
{
    unsigned seconds = (unsigned)((clock_mono() - status.since) / NS_PER_S);

    if (seconds < SILENCE_S || seconds == status.shown_s || tcgetpgrp(STDERR_FILENO) != getpgrp())
        return;
    status.shown_s = seconds;
    (void)fputs(ERASE_LINE, stderr);
    printable_put(str_or(status.text, "waiting for the node"), stderr);
    (void)fprintf(stderr, " (%us)", seconds);
}
