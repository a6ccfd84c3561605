/* The input is a file in memory and not a pipe: a program may exit before it has read everything. */
#include "overlaynet/kernel/command.h"

#include <errno.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/sys/temporary.h"

static void keep_first_line(const char *program, const struct buf *output, size_t from,
                            struct errmsg *why)
{
    const char *text = (const char *)output->ptr + from;
    size_t len = output->len - from;
    const char *end = len == 0 ? NULL : memchr(text, '\n', len);

    if (end != NULL)
        len = (size_t)(end - text);
    (void)errmsg_set(why, 0, "%s failed: %.*s", program, (int)len, len == 0 ? "" : text);
}

int command_run(char *const argv[], const char *input, struct buf *output, struct errmsg *why)
{
    int in = temporary_open_memory("input", slice_of_str(str_or_empty(input))), status = 0, rc;
    size_t from = output->len;

    if (in < 0)
        return errmsg_system(why, in, "input of %s", argv[0]);
    rc = process_run_until_idle((const char *const *)argv, process_inherit, in, COMMAND_TIMEOUT_MS,
                                output, &status);
    (void)close(in);
    if (rc == -ETIMEDOUT)
        return errmsg_set(why, ERR_TIMEOUT, "%s did not finish within %d s", argv[0],
                          COMMAND_TIMEOUT_MS / 1000);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot start %s", argv[0]);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return 0;
    if (WIFSIGNALED(status))
        return errmsg_set(why, ERR_INVALID, "%s was ended by signal %d (%s)", argv[0],
                          WTERMSIG(status), strsignal(WTERMSIG(status)));
    keep_first_line(argv[0], output, from, why);
    return ERR_INVALID;
}
