/* Keeps the list of withdrawn volumes. All of it runs on the loop, where starts and copies also begin and end. So
 * a copy has either reported its result before a withdrawal begins, or fails. */
#include "runtime/withdrawal.h"

#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/container/container.h"
#include "runtime/container/view.h"
#include "runtime/volume/retired.h"

bool container_mounts_volume(const struct container_info *c, const char *volume)
{
    for (size_t i = 0; i < c->spec->mounts.count; i++) {
        const struct container_mount *m = &c->spec->mounts.items[i];

        if (!str_is_empty(m->source) && strcmp(m->source, volume) == 0 &&
            m->kind == CONTAINER_MOUNT_VOLUME)
            return true;
    }
    return false;
}

bool runtime_cancel_copies(struct runtime *rt, const char *volume)
{
    bool has_copies = false;

    LIST_EACH (it, &rt->containers) {
        struct container *c = CONTAINER_OF(it, struct container, link);

        if (c->view == NULL || !container_mounts_volume(&c->info, volume))
            continue;
        errmsg_set(&c->view->cancellation, ERR_UNAVAILABLE,
                   "the copy is incomplete, because volume %s was moved, replaced or unmounted "
                   "meanwhile; repeat the copy when `shoal volume status %s` shows no operation",
                   volume, volume);
        atomic_store(&c->view->is_cancelled, true);
        has_copies = true;
    }
    return has_copies;
}

static bool has_begun(const struct withdrawal *w)
{
    return w->volume[0] != '\0';
}

void withdrawal_begin(struct withdrawal *w, struct runtime *rt, const char *volume)
{
    if (has_begun(w))
        return;
    (void)snprintf(w->volume, sizeof(w->volume), "%s", volume);
    list_init(&w->link);
    list_push_back(&rt->withdrawals, &w->link);
    (void)runtime_cancel_copies(rt, volume);
}

void withdrawal_end(struct withdrawal *w)
{
    if (has_begun(w))
        list_remove(&w->link);
    w->volume[0] = '\0';
}

int runtime_volume_check_withdrawn(const struct runtime *rt, const char *volume, struct errmsg *f)
{
    bool is_withdrawn =
        access(path_of("%s/%s/" WITHDRAWN_MARK, rt->volumes.dir.text, volume).text, F_OK) == 0;

    LIST_EACH (it, &rt->withdrawals)
        is_withdrawn |= strcmp(CONTAINER_OF(it, struct withdrawal, link)->volume, volume) == 0;
    if (!is_withdrawn)
        return 0;
    return errmsg_set(f, ERR_UNAVAILABLE,
                      "volume %s is being moved or replaced; try again when `shoal volume status "
                      "%s` shows no operation",
                      volume, volume);
}

int container_check_volumes(const struct container *c, struct errmsg *f)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->info.spec->mounts.count; i++) {
        const struct container_mount *m = &c->info.spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_VOLUME && !str_is_empty(m->source))
            rc = runtime_volume_check_withdrawn(c->rt, m->source, f);
    }
    return rc;
}
