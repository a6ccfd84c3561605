/* Looks for each program of the table in PATH. */
#include "node/worker/host/missing_programs.h"

#include "base/sys/process.h"
#include "node/shared/object/programs.h"

static bool is_installed(const struct outside_program *p)
{
    struct path found;

    for (const char *const *name = p->names; *name != NULL; name++)
        if (process_find(*name, found.text, sizeof(found.text)))
            return true;
    return false;
}

int missing_programs_find(struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < outside_program_count; i++)
        if (outside_programs[i].use != PROGRAM_FOR_CONTAINERS &&
            !is_installed(&outside_programs[i]))
            rc = str_list_append(out, outside_programs[i].names[0]);
    return rc;
}
