/* Says when the writes to a mirrored volume reach its mirror. */
#include "node/shared/object/mirror_writes.h"

#include <string.h>

#include "node/shared/object/labels.h"

enum write_mode mount_write_mode(const struct mount *m)
{
    const char *text =
        m->volume_options == NULL
            ? ""
            : str_or_empty(str_map_get(&m->volume_options->labels, LABEL_VOLUME_MIRROR_WRITES));

    if (strcmp(text, "sync") == 0)
        return WRITES_SYNC;
    return strcmp(text, "async") == 0 ? WRITES_ASYNC : WRITES_UNCHANGED;
}

struct errmsg mirror_writes_at_risk(const struct volume_mirror *m)
{
    const struct mirror_view *holder = &m->of_holder;
    /* The kernel cannot make a program wait that writes to a mapped file. */
    const char *writes = holder->syncs_writes ? "unsynced changes through mmap" : "unsynced writes";
    struct errmsg text;

    if (!m->set.is_in_sync || mirror_is_in_doubt(m))
        errmsg_set(&text, 0, "all writes since the mirror fell behind");
    else if (holder->lag_s == 0)
        errmsg_set(&text, 0, "all %s", writes);
    else
        errmsg_set(&text, 0, "%s of the last %u s", writes, (unsigned)holder->lag_s);
    return text;
}
