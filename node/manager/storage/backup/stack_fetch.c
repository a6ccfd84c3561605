/* Fetches the volumes for `shoal stack restore` from a backup, before any service is created.
 *
 * Invariants:
 * - A restore overwrites only volumes left by a failed restore or clone of the same stack.
 * - Once a volume contains the requested backup, it is fetched again only if its node is lost.
 * - Volumes that tasks mount together form a group, and are restored to the same node.
 * - A further copy takes the name of another part only on its home, which that part does not use. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/copying.h"
#include "node/manager/storage/backup/fetched_image.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/slot_data.h"

int part_check_target(struct plan *p, const char *volume, const char *stack, struct errmsg *why)
{
    const struct volume *v = volume_named(p, volume);

    if (v != NULL && !id_is_none(&v->clone.id) && strcmp(str_or_empty(v->stack), stack) == 0)
        return 0;
    return volume_check_name_is_free(p, volume, why);
}

static bool is_up(const struct plan *p, const struct id *node)
{
    return check_copies(plan_get_node(p, node), &(struct errmsg){ "" }) == 0;
}

static bool is_filled(const struct plan *p, const struct stack *st, const struct volume *v)
{
    return v != NULL && v->clone.is_done && v->clone.point.time == stack_last(st)->data_at &&
           v->state == VOLUME_BOUND && is_up(p, &v->node_id);
}

/* --- Choosing a node */

bool part_may_be_on(const struct stack_service_list *services, const struct saved_volume *part,
                    const struct node *n)
{
    for (size_t i = 0; i < services->count; i++)
        if (str_list_has(&part->services, services->items[i].name) &&
            !schedule_allows(services->items[i].spec->task.placement, n))
            return false;
    return true;
}

/* Rates node `n` as the place to restore a group of volumes. A higher result is better:
 * - 0: the node cannot be used.
 * - 1: the node is a last resort. It lacks space, or cannot mirror a volume that was mirrored.
 * - Otherwise, the result is the free bytes that would remain after the restore. */
static uint64_t rate_node(const struct saved_volume_list *all, const struct stack_content *wanted,
                          uint32_t group, const struct node *n)
{
    uint64_t room = n->description.disk_room;

    if (!node_takes_tasks(n) || !node_is_fit(n))
        return 0;
    for (size_t i = 0; i < all->count; i++) {
        const struct saved_volume *v = &all->items[i];

        if (v->group == group && !part_may_be_on(&wanted->services, v, n))
            return 0;
        if (v->group == group || id_equal(&v->node_id, &n->id))
            room -= MIN(room, MAX(v->files, v->size));
        if (v->group == group && v->size != 0 &&
            check_converts_to_mirror(n, &(struct errmsg){ "" }) < 0)
            room = 0;
    }
    return MAX(room, 1u);
}

static const struct node *choose_node(const struct plan *p, const struct stack *st,
                                      const struct stack_content *wanted,
                                      const struct saved_volume *part)
{
    const struct saved_volume_list *all = &st->deploy.data.fetch.volumes;
    const struct node *best = NULL, *home = plan_get_node(p, &part->home);
    const uint32_t group = part->group;
    struct store_iter it;
    uint64_t most = 0;

    for (size_t i = 0; i < all->count; i++) {
        const struct volume *v =
            all->items[i].group == group ? volume_named(p, all->items[i].name) : NULL;

        if (v != NULL && volume_is_restored(v) && is_up(p, &v->backup.job->node_id))
            return plan_get_node(p, &v->backup.job->node_id);
        if (v != NULL && is_up(p, &v->node_id))
            return plan_get_node(p, &v->node_id);
    }
    if (home != NULL && is_up(p, &home->id) && rate_node(all, wanted, group, home) > 0)
        return home;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        const uint64_t room = rate_node(all, wanted, group, n);

        if (room > most) {
            most = room;
            best = n;
        }
    }
    return best;
}

/* --- One volume */

/* Whether the part's data may take the name `installed_as` on node `n`. */
static bool may_take_name(const struct saved_volume_list *all, const struct saved_volume *part,
                          const struct node *n)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].name, str_or_empty(part->installed_as)) == 0)
            return id_equal(&part->home, &n->id) && !id_equal(&all->items[i].node_id, &n->id);
    return false;
}

static int begin(struct plan *p, const struct stack *st, const struct stack_content *wanted,
                 const struct node *n, struct saved_volume *part, struct errmsg *why)
{
    const struct stack_data *d = &st->deploy.data;
    const wall_ns taken_at = stack_last(st)->data_at;
    struct volume *v;
    int rc = backup_claim_for_job(p, part->name, &v, why);

    if (rc == 0)
        rc = str_set(&v->stack, st->name);
    if (rc == 0)
        rc = backup_begin(p, &v->id, BACKUP_FETCHING, &n->id,
                          &(struct backup_command){ .settings = *d->fetch.settings,
                                                    .snapshot = part->snapshot,
                                                    .skips_damaged = d->fetch.skips_damaged,
                                                    .part = { .of = d->id,
                                                              .source = part->source,
                                                              .taken_at = taken_at,
                                                              .stack = st->name } },
                          why);
    if (rc < 0)
        return rc;
    fields_deinit(&volume_clone_type, &v->clone);
    v->clone = (struct volume_clone){ .id = fresh_id(p),
                                      .owner = d->id,
                                      .point.time = taken_at,
                                      .files = part->files,
                                      .size = part->size };
    if (!may_take_name(&d->fetch.volumes, part, n))
        str_clear(&part->installed_as);
    else if (str_set(&v->backup.job->volume, part->installed_as) < 0)
        return -ENOMEM;
    if (!part->is_per_node)
        v->backup.job->command.image = fetched_image_choose(p, wanted, v, n);
    part->job = v->backup.job->id;
    part->node_id = n->id;
    part->is_installed = false;
    return 0;
}

/* The claim on a slot's directory ends at once unless the node lists that directory. */
static int await_listing(const struct plan *p, const struct saved_volume *part)
{
    const struct node *n = plan_get_node(p, &part->node_id);

    return part->slots.count == 0 || !n->description.volumes.is_complete ||
           node_copy(n, str_or(part->installed_as, part->name)) != NULL;
}

static void claim_for_slots(struct plan *p, const struct saved_volume *part)
{
    for (size_t i = 0; i < part->slots.count && id_equal(&part->node_id, &part->home); i++) {
        struct slot_name service;
        struct errmsg name;
        struct volume *v;

        errmsg_set(&name, 0, "%s:%.160s", part->slots.items[i],
                   str_or(part->installed_as, part->name));
        if (slot_of_name(name.text, &service) == 0 || volume_named(p, name.text) != NULL ||
            (v = volume_create(p, name.text, plan_get_node(p, &part->node_id))) == NULL)
            continue;
        v->state = VOLUME_BOUND;
        if (str_list_append(&v->services, service.text) < 0)
            p->err = -ENOMEM;
    }
}

void parts_end_fetch(struct plan *p, const struct stack_fetch *fetch)
{
    for (size_t i = 0; i < fetch->volumes.count; i++) {
        const struct volume *v = volume_named(p, fetch->volumes.items[i].name);

        if (v != NULL && fetch->volumes.items[i].is_per_node)
            plan_remove(p, OBJECT_VOLUME, &v->id);
        claim_for_slots(p, &fetch->volumes.items[i]);
    }
}

int part_await_fetch(struct plan *p, struct stack *st, const struct stack_content *wanted,
                     struct saved_volume *part, struct errmsg *why)
{
    const struct volume *v = volume_named(p, part->name);
    char outline[BACKUP_ERROR_MAX + 1];
    const struct node *n;

    if (v != NULL && v->backup.job != NULL && id_equal(&v->backup.job->id, &part->job)) {
        errmsg_set(why, 0, "%s",
                   backup_error_outline(str_or(v->backup.job->obstacle, v->backup.job->complaint),
                                        outline));
        if (why->text[0] == '\0')
            *why = pace_text(copying_pace(v, p->now.wall));
        return str_is_empty(v->backup.job->obstacle) &&
                       check_copies(plan_get_node(p, &part->node_id), why) == 0
                   ? 0
                   : ERR_UNAVAILABLE;
    }
    if (!str_is_empty(part->installed_as) && v != NULL && !id_is_none(&part->job) &&
        id_equal(&v->backup.last_job, &part->job) && str_is_empty(v->backup.last_job_error))
        part->is_installed = true;
    if (part->is_installed ? is_up(p, &part->node_id) : is_filled(p, st, v)) {
        part->node_id = part->is_installed ? part->node_id : v->node_id;
        return await_listing(p, part);
    }
    if (v != NULL && !id_is_none(&part->job) && id_equal(&v->backup.last_job, &part->job) &&
        !str_is_empty(v->backup.last_job_error) && is_up(p, &part->node_id)) {
        copy_set_error(p, &st->deploy.data.fetch.error, v->backup.last_job_error);
        return errmsg_set(why, ERR_CONFLICT, "%s",
                          backup_error_outline(v->backup.last_job_error, outline));
    }
    if (part_check_target(p, part->name, st->name, why) < 0)
        return ERR_CONFLICT;
    if (v != NULL &&
        (volume_check_begin(p->store, v, ACTIVITY_RESTORE, why) < 0 || v->backup.job != NULL))
        return ERR_UNAVAILABLE;
    if ((n = choose_node(p, st, wanted, part)) == NULL)
        return errmsg_set(why, ERR_UNAVAILABLE,
                          "the volume must be restored on a node that can run all services that "
                          "mount it, and no such node is available; see `shoal node "
                          "ls`");
    return begin(p, st, wanted, n, part, why);
}
