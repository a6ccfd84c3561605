/* node/shared/object/programs.h - Lists the outside programs that a node runs, and their packages. Pure.
 *
 * Nodes report which of them they lack. The installer has a copy of the names, which a unit test
 * compares with this table; the package and ./dev read that copy. */
#ifndef NODE_SHARED_OBJECT_PROGRAMS_H
#define NODE_SHARED_OBJECT_PROGRAMS_H

#include "base/fields/fields.h"

enum program_use {
    PROGRAM_FOR_CONTAINERS, /* an installation fails without it */
    PROGRAM_FOR_INIT,
    PROGRAM_FOR_VOLUMES,
    PROGRAM_FOR_BACKUPS,
    PROGRAM_FOR_SFTP,
};

#define PROGRAM_NAMES_MAX 6

struct outside_program {
    const char *names[PROGRAM_NAMES_MAX]; /* any will do; nodes report the first; ends with NULL */
    const char *apt, *dnf;                /* its package */
    enum program_use use;
    const char *needed_for;
};

extern const struct outside_program outside_programs[];
extern const size_t outside_program_count;

/* NULL: this version does not know the program, which a newer node may have reported. */
const struct outside_program *outside_program_named(const char *name);

/* Whether `names` has a program of that use. */
bool outside_programs_include(const struct str_list *names, enum program_use use);

#endif /* NODE_SHARED_OBJECT_PROGRAMS_H */
