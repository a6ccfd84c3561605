/* runtime/spec/refusal.h - Explains why an OCI runtime could not start a program, in the words and
 * with the exit codes of Docker.
 *
 * crun and runc print a sentence to their standard error and exit with codes of their own. Docker's
 * clients derive their exit code from three phrases in the daemon's error. Pure. */
#ifndef RUNTIME_SPEC_REFUSAL_H
#define RUNTIME_SPEC_REFUSAL_H

#include <stddef.h>

#include "base/errmsg.h"

enum {
    REFUSAL_NOT_EXECUTABLE = 126,
    REFUSAL_NOT_FOUND = 127,
    REFUSAL_OTHER = 128, /* a mount, a limit, a user ..: not the program's fault */
};

#define REFUSAL_WORDS_MAX 512 /* enough of the sentence to recognise it */

bool refusal_is_from_crun(const char *words);

/* The exit code for what the OCI runtime printed: one of the above. */
int refusal_exit_code(const char *words);

/* The same; unless it is REFUSAL_OTHER, `f` then holds Docker's phrase and the program instead of
 * what the OCI runtime printed:
 *     executable file not found in $PATH: "web"
 *     no such file or directory: "/web"
 *     permission denied: cannot execute "/etc/passwd" */
int refusal_explain(struct errmsg *f, const char *program);

#endif /* RUNTIME_SPEC_REFUSAL_H */
