/* Kills the containers that write to a copied volume on a machine that the other of two has replaced. That
 * machine has a mirror or standby copy of the volume, and may have continued with it.
 *
 * An only manager also stops its tasks through its log: node/manager/claims/two_machines.h. But a
 * worker or one of two managers can commit nothing, and no plan reaches a standalone container. */
#include <signal.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/claims/two_machines.h"

static bool has_been_removed(const struct member *m)
{
    for (size_t i = 0; i < LINK_REFUSALS_MAX; i++) {
        const struct link_refusal *r = &links_refusals(m->links)[i];

        if (r->reason == ERR_REMOVED && r->is_by_peer &&
            member_list_has_static_key(&m->members, &r->node, r->static_key))
            return true;
    }
    return false;
}

static bool is_replaced(const struct member *m)
{
    const struct node *rival;

    if (m->state != MEMBER_ACTIVE || m->is_closing ||
        member_list_count_others(&m->members, &m->identity.cert.node) != 1)
        return false;
    rival = member_manager(m) == NULL ? NULL : two_machines_rival(manager_store(m->manager));
    return (rival != NULL && rival->status.has_taken_over) || has_been_removed(m);
}

static bool is_copied(const struct member *m, const char *volume)
{
    for (size_t i = 0; i < m->record.copy_commands.count; i++) {
        const struct copy_command *c = &m->record.copy_commands.items[i];

        if ((c->action == COPY_MIRROR || !id_is_none(&c->peer)) && strcmp(c->volume, volume) == 0)
            return true;
    }
    return false;
}

static void on_killed(UNUSED void *owner, UNUSED int err, UNUSED const char *message)
{
    /* The next tick finds it again if it still runs. */
}

static void kill_if_writing(void *member, const struct container_info *c)
{
    struct member *m = member;

    for (size_t i = 0; i < c->spec->mounts.count && c->state == CONTAINER_RUNNING; i++) {
        const struct container_mount *mount = &c->spec->mounts.items[i];

        if (mount->kind != CONTAINER_MOUNT_VOLUME || mount->read_only ||
            !is_copied(m, str_or_empty(mount->source)))
            continue;
        log_warn_limited(c->spec->id, "member",
                         "killing container %s: the other machine continues without this one, and "
                         "has its own copy of volume %s; see `shoal doctor`",
                         str_or(c->spec->name, c->spec->id), mount->source);
        runtime_container_stop(m->cfg.runtime, c->spec->id, SIGKILL, 0, on_killed, NULL);
        return;
    }
}

void fence_tick(struct member *m)
{
    if (is_replaced(m))
        runtime_container_list(m->cfg.runtime, kill_if_writing, m);
}

void fence_on_container(struct member *m, const struct container_info *info)
{
    if (info->state == CONTAINER_RUNNING && is_replaced(m))
        kill_if_writing(m, info);
}
