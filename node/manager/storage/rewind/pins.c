/* Protects ("pins") rewind points from deletion while a stack's rollback or clone needs them. Also
 * creates the volumes of a cloned stack from those points.
 *
 * A volume is cloned in three steps:
 * - The new volume is recorded in the store, to reserve its name.
 * - A node copies the files out of the rewind point.
 * - The node moves those files into the new volume.
 *
 * A clone runs as a deploy. If that deploy ends early, new volumes without data are removed from
 * the store. Until a clone has succeeded, another attempt may replace its volumes.
 *
 * Invariants:
 * - A pin lasts only as long as its deploy needs it, even if the deploy fails. The same is true of
 *   a command that tells a node to copy files for a clone.
 * - While a volume has a pin, the time and space limits for its points do not change; see
 *   protection.c.
 * - No task mounts a cloned volume before its files are in place.
 * - Cloning never deletes a volume. It replaces only volumes left by a failed clone, and keeps
 *   their data under another name. */
#include "node/manager/storage/rewind/pins.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/activity.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/point_marks.h"
#include "node/shared/object/volume_mirror.h"

static const struct point_pin *find_pin(const struct volume *v, const struct id *owner)
{
    for (size_t i = 0; volume_is_mirrored(v) && i < v->mirror->points.pins.count; i++)
        if (id_equal(&v->mirror->points.pins.items[i].owner, owner))
            return &v->mirror->points.pins.items[i];
    return NULL;
}

/* Returns a writable version of `pin`, which must belong to the read-only volume `seen`. Returns
 * NULL if out of memory. */
static struct point_pin *edit_pin(struct plan *p, const struct volume *seen,
                                  const struct point_pin *pin)
{
    const ptrdiff_t index = pin - seen->mirror->points.pins.items;
    struct volume *v = plan_edit_volume(p, &seen->id);

    return v == NULL ? NULL : &v->mirror->points.pins.items[index];
}

/* --- Pins */

int pin_request(struct plan *p, const struct rewind_target *point, const struct id *owner,
                struct errmsg *why)
{
    const struct volume *seen = volume_named(p, point->volume);
    struct point_pin *pin;
    struct volume *v;

    if (seen == NULL)
        return errmsg_set(why, ERR_INVALID,
                          "the cluster has no record of a volume with that name; `shoal volume ls "
                          "--cluster` lists all volumes");
    if (volume_check_points(p->store, seen, why) < 0 ||
        volume_check_begin(p->store, seen, ACTIVITY_PIN, why) < 0)
        return ERR_CONFLICT;
    if (point->time <= 0 || point->time > p->now.wall + POINTS_INTERVAL_NS)
        return errmsg_set(why, ERR_INVALID, "the requested time must be in the past");
    if (find_pin(seen, owner) != NULL)
        return errmsg_set(why, ERR_INVALID, "it is listed twice");
    if (seen->mirror->points.pins.count == POINT_PINS_MAX)
        return errmsg_set(why, ERR_CONFLICT,
                          "%d clones or rollbacks are already using the volume's points; try again "
                          "when one of them has finished",
                          POINT_PINS_MAX);
    if ((v = plan_edit_volume(p, &seen->id)) == NULL ||
        (pin = LIST_ADD(&v->mirror->points.pins)) == NULL)
        return -ENOMEM;
    *pin = (struct point_pin){ .owner = *owner,
                               .time = marks_resolve(&v->mirror->points, point->time) };
    return 0;
}

/* Checks that the volume still has a rewind point pinned for the deploy `owner`. Also checks that
 * the holder can read rewind points. */
static int check_pinned(const struct plan *p, const struct volume *v, const struct id *owner,
                        struct errmsg *why)
{
    if (find_pin(v, owner) == NULL)
        return errmsg_set(
            why, ERR_CONFLICT,
            "the volume has lost its points (its saved past states); see `shoal volume status`");
    return volume_check_points(p->store, v, why) < 0 ? ERR_UNAVAILABLE : 0;
}

int pin_await_check(struct plan *p, const char *volume, const struct id *owner, struct errmsg *why)
{
    const struct volume *v = volume_named(p, volume);
    const struct point_pin *seen = find_pin(v, owner);
    const int rc = check_pinned(p, v, owner, why);
    struct point_pin *pin;

    if (rc < 0 || seen == NULL)
        return rc;
    if (!str_is_empty(seen->error))
        return errmsg_set(why, ERR_CONFLICT, "%s", seen->error);
    if (id_equal(&seen->node_id, &v->node_id))
        return id_is_none(&seen->check);
    if ((pin = edit_pin(p, v, seen)) == NULL)
        return -ENOMEM;
    pin->node_id = v->node_id;
    pin->check = fresh_id(p);
    return 0;
}

/* --- The volumes of a clone */

static bool is_used_outside(const struct store *s, const struct volume *v, const char *stack)
{
    for (size_t i = 0; i < v->services.count; i++) {
        const struct service *user =
            object_service(store_find_name(s, OBJECT_SERVICE, v->services.items[i]));

        if (user != NULL && strcmp(stack_of(&user->spec), stack) != 0)
            return true;
    }
    return false;
}

bool clone_has_left(const struct store *s, const struct volume *v, const char *stack)
{
    return !id_is_none(&v->clone.id) && strcmp(str_or_empty(v->stack), stack) == 0 &&
           v->mirror == NULL && v->standby == NULL &&
           volume_check_continue(s, v, ACTIVITY_CLONE, &(struct errmsg){ "" }) == 0 &&
           !is_used_outside(s, v, stack);
}

static void set_action(struct volume *v, enum copy_action action)
{
    v->clone.action = action;
    v->clone.is_done = false;
    str_clear(&v->clone.error);
}

/* Records node `n` as the holder of the clone's volume `name`, and returns that volume. Returns
 * NULL if out of memory. */
static struct volume *claim_on(struct plan *p, const char *name, const struct node *n)
{
    const struct volume *seen = volume_named(p, name);
    const struct node *former;
    struct volume *v;

    if (seen == NULL)
        return volume_create(p, name, n);
    former = plan_get_node(p, &seen->node_id);
    if ((v = plan_edit_volume(p, &seen->id)) == NULL)
        return NULL;
    if (former != NULL && !id_equal(&former->id, &n->id) && node_copy(former, name) != NULL)
        volume_add_leftover(p, v, fresh_id(p), former->id, COPY_DIVERGE);
    volume_hand_over(p, v, n);
    return v;
}

static int await_action(const struct volume *v, struct errmsg *why)
{
    return str_is_empty(v->clone.error) ? v->clone.is_done
                                        : errmsg_set(why, ERR_CONFLICT, "%s", v->clone.error);
}

int clone_await_copy(struct plan *p, const struct rewind_target *point,
                     const struct clone_target *to, struct errmsg *why)
{
    const struct volume *source = volume_named(p, point->volume),
                        *seen = volume_named(p, to->volume);
    const int rc = check_pinned(p, source, to->owner, why);
    const struct node *holder;
    struct volume *v;

    if (rc < 0)
        return rc;
    /* Wait if the holder of `source` has already been told to copy the files. After a move or
     * failover of `source`, the code below repeats the request on the new holder. */
    if (seen != NULL && id_equal(&seen->clone.owner, to->owner) &&
        id_equal(&seen->node_id, &source->node_id))
        return await_action(seen, why);
    holder = plan_get_node(p, &source->node_id);
    if (seen != NULL && !clone_has_left(p->store, seen, to->stack))
        return errmsg_set(
            why, ERR_CONFLICT,
            "volume %s exists already; remove it, or choose another name for the clone",
            to->volume);
    if ((v = claim_on(p, to->volume, holder)) == NULL || str_set(&v->stack, to->stack) < 0)
        return -ENOMEM;
    v->clone.id = fresh_id(p);
    v->clone.owner = *to->owner;
    v->clone.point =
        (struct point_source){ .image = source->mirror->set.holder.id,
                               .time = marks_resolve(&source->mirror->points, point->time) };
    set_action(v, COPY_POINT);
    return 0;
}

int clone_await_install(struct plan *p, const struct clone_target *to, struct errmsg *why)
{
    const struct volume *seen = volume_named(p, to->volume);
    const struct node *holder = seen == NULL ? NULL : plan_get_node(p, &seen->node_id);
    struct volume *v;

    if (holder == NULL || !id_equal(&seen->clone.owner, to->owner))
        return errmsg_set(
            why, ERR_CONFLICT,
            "the cloned volume %s was removed, or its node was removed from the cluster",
            to->volume);
    if (check_copies(holder, why) < 0)
        return ERR_UNAVAILABLE;
    if (seen->clone.action != COPY_POINT)
        return await_action(seen, why);
    if (volume_has_tasks(p, seen))
        return errmsg_set(why, ERR_UNAVAILABLE,
                          "a task of an earlier, failed clone still uses volume %s", to->volume);
    if ((v = plan_edit_volume(p, &seen->id)) == NULL)
        return -ENOMEM;
    set_action(v, COPY_INSTALL);
    return 0;
}

/* --- Reports */

static void follow_clone(struct plan *p, const struct volume *seen, const char *error)
{
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return;
    copy_set_error(p, &v->clone.error, error);
    v->clone.is_done = error[0] == '\0';
    if (v->clone.is_done && v->clone.action == COPY_INSTALL) {
        v->clone.action = COPY_KEEP;
        v->state = VOLUME_BOUND;
    }
}

bool pins_reported(struct plan *p, const struct volume *seen, const struct copy_report *r,
                   const char *error)
{
    if (id_equal(&r->command.copy_id, &seen->clone.id)) {
        if (r->has_ended || !str_is_empty(r->obstacle))
            follow_clone(p, seen, r->has_ended ? error : r->obstacle);
        return true;
    }
    for (size_t i = 0; volume_is_mirrored(seen) && i < seen->mirror->points.pins.count; i++) {
        const struct point_pin *asked = &seen->mirror->points.pins.items[i];
        struct point_pin *pin;

        if (!id_equal(&asked->check, &r->command.copy_id))
            continue;
        if (r->has_ended && (pin = edit_pin(p, seen, asked)) != NULL) {
            pin->check = (struct id){ "" };
            copy_set_error(p, &pin->error, error);
        }
        return true;
    }
    return false;
}

/* --- The end */

static bool is_needed(const struct store *s, const struct id *owner)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st)
        if (st->deploy.data.phase != DATA_NONE && id_equal(&st->deploy.data.id, owner))
            return true;
    return false;
}

static void release_pins(struct plan *p, const struct volume *stored)
{
    for (size_t i = stored->mirror->points.pins.count; i-- > 0;) {
        struct volume *v = is_needed(p->store, &stored->mirror->points.pins.items[i].owner)
                               ? NULL
                               : plan_edit_volume(p, &stored->id);
        struct point_pin_list *pins = v == NULL ? NULL : &v->mirror->points.pins;

        if (pins == NULL)
            continue;
        fields_deinit(&point_pin_type, &pins->items[i]);
        pins->items[i] = pins->items[--pins->count];
    }
}

static void release_clone(struct plan *p, const struct volume *stored)
{
    const struct stack *st = object_stack(store_find_name(p->store, OBJECT_STACK, stored->stack));
    const struct node *holder = store_node(p->store, &stored->node_id);
    struct volume *v;

    if (stored->clone.action == COPY_POINT && stored->leftovers.count == 0 &&
        stored->services.count == 0 &&
        (holder == NULL || node_copy(holder, stored->name) == NULL)) {
        plan_remove(p, OBJECT_VOLUME, &stored->id);
    } else if (stored->clone.action != COPY_KEEP) {
        if ((v = plan_edit_volume(p, &stored->id)) != NULL)
            v->clone.action = COPY_KEEP;
    } else if (st != NULL && st->good != 0 && (v = plan_edit_volume(p, &stored->id)) != NULL) {
        fields_deinit(&volume_clone_type, &v->clone);
    }
}

void pins_release(struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v) {
        if (v->mirror != NULL)
            release_pins(p, v);
        if (!id_is_none(&v->clone.id) && !is_needed(p->store, &v->clone.owner))
            release_clone(p, v);
    }
}
