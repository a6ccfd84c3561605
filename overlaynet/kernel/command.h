/* overlaynet/kernel/command.h - Runs a system program in the thread's network namespace and waits. */
#ifndef OVERLAYNET_KERNEL_COMMAND_H
#define OVERLAYNET_KERNEL_COMMAND_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"

#define COMMAND_TIMEOUT_MS 20000 /* without any output */

/* Runs argv[0], found by PATH, with `input` (NULL = none) on its standard input. What it prints to
 * standard output and standard error is appended to `output`; what does not fit is dropped.
 *   -ENOENT (no such program), ERR_INVALID (it failed; `why` has the first line that it printed),
 *   ERR_TIMEOUT (it was killed), errors of posix_spawn and pipe */
NODISCARD int command_run(char *const argv[], const char *input, struct buf *output,
                          struct errmsg *why);

#endif /* OVERLAYNET_KERNEL_COMMAND_H */
