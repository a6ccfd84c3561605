/* Names the files that a restore with --skip-damaged has left out. */
#include "node/client/cli/volumes/skipped.h"

#include "node/client/cli/client/answers.h"
#include "node/client/cli/output/printable.h"

void skipped_print(struct invocation *in, const char *volume)
{
    struct volume v;

    if (get_claim(in, volume, &v) && !str_is_empty(v.backup.skipped))
        printable_printf(stderr,
                         "shoal: warning: the backup of volume %s is damaged, and these files are "
                         "missing or incomplete: %s\n",
                         volume, v.backup.skipped);
    fields_deinit(&volume_type, &v);
}
