/* runtime/host/program.h - Keeps a copy of a program in memory that cannot be changed, so that the
 * OCI runtime can be run from it.
 *
 * An OCI runtime that runs from its file makes such a copy of itself for every command, or mounts
 * its file read-only for a moment, and then runs itself a second time: otherwise a container could
 * write to the file through /proc/self/exe (CVE-2019-5736). If it runs from a sealed memfd already,
 * it skips this, so one copy is made for all commands. */
#ifndef RUNTIME_HOST_PROGRAM_H
#define RUNTIME_HOST_PROGRAM_H

#include <sys/stat.h>

#include "base/attr.h"

struct program {
    char path[512];   /* of the file, absolute */
    int fd;           /* the copy; -1 = none */
    char copy[32];    /* a path to it that any process of the same /proc may use */
    struct stat from; /* what the file was when it was copied */
};

/* Makes the copy; the caller has filled in the path. Without one program_to_run() is the file.
 *   errors of the system */
NODISCARD int program_copy(struct program *p);
/* Also without a copy. Processes that run from it continue. */
void program_drop_copy(struct program *p);

/* The path to execute: the copy, as long as this process lives and the file is what was copied; the
 * file itself once it was changed, as by an upgrade. Borrowed from `p`. Of any thread. */
const char *program_to_run(const struct program *p);

#endif /* RUNTIME_HOST_PROGRAM_H */
