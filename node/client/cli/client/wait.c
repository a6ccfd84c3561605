/* This file has the one loop in which commands wait for an operation, and the policy of that loop. */
#include "node/client/cli/client/wait.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/client/cli/output/printable.h"

const struct option_def detach_options[] = {
    { .name = "detach", .letter = 'd', .kind = OPTION_FLAG, .help = "do not wait for the result" },
    OPTIONS_END,
};

mono_ns wait_pause_after(int status, mono_ns silence, bool may_reboot)
{
    if ((status >= 0 && status < 500) || status == ERR_UNSUPPORTED ||
        silence > (may_reboot ? WAIT_LONG_PATIENCE_NS : WAIT_PATIENCE_NS))
        return 0;
    return status < 0 ? NS_PER_S : WAIT_POLL_NS; /* A new connection may cost a login by SSH. */
}

int wait_exit_status(enum outcome_state state)
{
    if (state == OUTCOME_IN_PROGRESS)
        return WAIT_AGAIN;
    return state == OUTCOME_DONE || state == OUTCOME_AWAITING_PROMOTION ? EXIT_OK : EXIT_ERROR;
}

bool wait_to_repeat(int status, mono_ns began, bool may_reboot)
{
    mono_ns pause = wait_pause_after(status, clock_mono() - began, may_reboot);

    if (pause > 0)
        (void)poll(NULL, 0, (int)(pause / NS_PER_MS));
    return pause > 0;
}

int wait_try(struct waiter *w, const char *path, int expected, json_t **out)
{
    const mono_ns began = clock_mono();
    char why[2048];
    int status;

    if (w->is_lost) /* The further requests of this look would wait as long again. */
        return -1;
    do
        status = client_poll(w->client, path, out, why, sizeof(why));
    while (wait_to_repeat(status, began, w->may_reboot));
    w->is_lost = wait_pause_after(status, 0, w->may_reboot) > 0;
    if (exit_of(status) != EXIT_OK && status != expected)
        printable_printf(stderr, "shoal: %s\n", why);
    return status;
}

json_t *wait_get(struct waiter *w, const char *format, ...)
{
    char path[PATH_MAX_LEN];
    json_t *out = NULL;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(path, sizeof(path), format, args);
    va_end(args);
    (void)wait_try(w, path, 0, &out);
    return out;
}

void wait_say(struct waiter *w, const char *format, ...)
{
    char line[sizeof(w->said)];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    if (strcmp(line, w->said) != 0)
        printable_printf(stdout, "%s\n", line);
    memcpy(w->said, line, sizeof(line));
}

int wait_without_id(struct waiter *w)
{
    int status;

    while ((status = w->look(w)) == WAIT_AGAIN && !w->is_lost) {
        (void)fflush(stdout); /* People watch the progress, and a signal would lose it. */
        (void)poll(NULL, 0, WAIT_POLL_NS / NS_PER_MS);
    }
    return status == WAIT_AGAIN ? EXIT_ERROR : status;
}

/* The text is ready beforehand, because a signal handler cannot format one. */
static char farewell[512];

/* The signal still ends the program, so that a calling shell stops too. */
static void on_interrupt(int number)
{
    IGNORE(write(STDERR_FILENO, farewell, strlen(farewell)));
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

int wait_for(struct waiter *w, const char *format, ...)
{
    void (*before)(int);
    char id[384];
    va_list args;
    int status;

    va_start(args, format);
    (void)vsnprintf(id, sizeof(id), format, args);
    va_end(args);
    for (char *c = id; *c != '\0'; c++) /* The handler cannot escape control characters. */
        *c = *c < ' ' || *c > '~' ? '?' : *c;
    (void)snprintf(farewell, sizeof(farewell),
                   "\nshoal: the operation continues; `shoal operation wait %s` follows it\n", id);
    (void)fflush(stdout);
    before = signal(SIGINT, on_interrupt);
    if (before == SIG_IGN) /* The command runs in a shell's background. */
        (void)signal(SIGINT, SIG_IGN);
    status = w->detaches ? EXIT_OK : wait_without_id(w);
    (void)signal(SIGINT, before);
    if (w->is_lost || (w->detaches && isatty(STDERR_FILENO)))
        (void)fputs(farewell + 1, stderr); /* Only "^C" needs the first line end. */
    return status;
}
