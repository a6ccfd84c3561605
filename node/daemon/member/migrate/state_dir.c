/* Takes the steps that concern the whole state directory, before anything in it is opened. */
#include "base/log.h"
#include "base/previous/previous.h"
#include "base/sys/file.h"
#include "node/daemon/member/migrate/format.h"
#include "node/daemon/member/migrate/migrate.h"
#include "runtime/host/tree.h"

void migrate_state_dir(const char *state_dir)
{
    const struct path cache = path_of("%s/runtime/build-cache", state_dir); /* buildah's storage */
    release_number format;
    struct errmsg why;
    int rc = format_check(state_dir, &format, &why);

    if (rc == 0 && format == 0 && (rc = tree_remove(cache.text)) < 0)
        (void)errmsg_system(&why, rc, "cannot remove %.400s", cache.text);
    if (rc == 0 && format <= RELEASE(0, 16))
        rc = migrate_slot_volumes(state_dir, &why);
    if (rc == 0)
        rc = format_raise(state_dir, RELEASE_PREVIOUS, &why);
    if (rc < 0)
        log_warn("daemon", "%s; the next start tries again", why.text);
}
