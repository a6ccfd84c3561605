/* Puts the right data into a stack's volumes during a deploy. Three kinds of deploy need this, and
 * each has its own phases.
 *
 * A rollback with data returns each volume to a point, which is a saved earlier state:
 *
 *     checking     each volume's node confirms that it has the point
 *     pinned       the points are held while deploy.c rolls the services back
 *     waiting      the deploy waits until the rewind can begin
 *     rewinding    the nodes rewind the volumes
 *
 * The services are rolled back before the volumes. Otherwise the newer application would start on
 * the rewound data, and run its database migrations again.
 *
 * A clone fills new volumes from the points of another stack, and then creates its services:
 *
 *     copying      the nodes copy the points
 *     installing   the copies get their final names
 *
 * A restore has the single phase `fetching`, in which the nodes read the volumes from a backup.
 *
 * Invariants:
 *   - A deploy "pins" the rewind points that it needs, from its start. A pinned point is kept
 *     regardless of its age, a lack of space, or a change of labels. Pins are suspended while the
 *     volume is being rewound; see points_command_of().
 *   - A rollback changes no service until all volumes have passed `checking`.
 *   - A clone's volumes get their final names only after all of them are copied.
 *   - A phase fails if a node reports an error or a user cancels the deploy. It also fails after
 *     being blocked for longer than the deploy's timeout; a new obstacle does not restart that
 *     timer. These rules do not apply to `rewinding`: storage/rewind/rewind.c decides when that phase
 *     ends. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/copying.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/rewind/pins.h"
#include "node/manager/storage/volumes/copies.h"
#include "node/shared/object/stack_clone.h"
#include "node/shared/object/volume_mirror.h"

/* A deploy counts as stuck if it copies, rewinds or fetches data more slowly than this. */
#define SLOW_BYTES_PER_S 5000000

/* --- The phases of one volume. Their return values are those of the functions in pins.h. */

static int await_clone(struct plan *p, const struct stack *st, const struct rewind_target *point,
                       struct errmsg *why)
{
    const struct stack_clone c = { .from = stack_last(st)->clone_of, .to = st->name };
    const struct clone_name name = stack_clone_name(&c, point->volume);
    const struct clone_target to = { st->name, name.text, &st->deploy.data.id };
    const int rc = st->deploy.data.phase == DATA_COPYING ? clone_await_copy(p, point, &to, why)
                                                         : clone_await_install(p, &to, why);

    if (rc == 0 && why->text[0] == '\0')
        *why = pace_text(copying_pace(volume_named(p, name.text), p->now.wall));
    return rc;
}

static int begin_rewind(struct plan *p, const struct stack_data *d,
                        const struct rewind_target *point, struct errmsg *why)
{
    const struct volume *v = volume_named(p, point->volume);
    int rc;

    if (!volume_is_mirrored(v))
        return errmsg_set(why, ERR_CONFLICT,
                          "the volume is no longer mirrored, so it has no points to rewind to; see "
                          "`shoal volume status`");
    rc = rewind_request(p, v, point->time, &d->id, (uint32_t)d->points.count, why);
    return rc == ERR_CONFLICT ? ERR_UNAVAILABLE : rc < 0 ? rc : 1;
}

static int await_rewind(const struct plan *p, const struct stack_data *d, const char *volume,
                        struct errmsg *why)
{
    const struct volume *v = volume_named(p, volume);
    const struct volume_rewind *r = volume_is_mirrored(v) ? &v->mirror->points.rewind : NULL;

    if (r == NULL || !id_equal(&r->id, &d->id))
        return errmsg_set(why, ERR_CONFLICT,
                          "the rollback was interrupted because another command changed the "
                          "volume, for example by removing or rewinding it");
    errmsg_set(why, 0, "%s", str_or(r->error, enum_text(&rewind_step_names, (int)r->step)));
    if (r->step != REWIND_NONE)
        return 0;
    return str_is_empty(r->error) ? 1 : ERR_CONFLICT;
}

static int advance_volume(struct plan *p, const struct stack *st, const struct rewind_target *point,
                          struct errmsg *why)
{
    const struct stack_data *d = &st->deploy.data;

    if (d->phase == DATA_CHECKING)
        return pin_await_check(p, point->volume, &d->id, why);
    if (d->phase == DATA_DUE)
        return begin_rewind(p, d, point, why);
    if (d->phase == DATA_REWINDING)
        return await_rewind(p, d, point->volume, why);
    return await_clone(p, st, point, why);
}

/* --- The phases of all volumes */

static int rank_of(int result)
{
    return result == 1 ? 0 : result == 0 ? 1 : result == ERR_UNAVAILABLE ? 2 : 3;
}

/* Runs the current phase for each volume, and returns the worst of the results. From best to
 * worst, they are 1 (done), 0 (in progress), ERR_UNAVAILABLE (blocked), and any other error.
 * `why` describes that result. */
static int advance_volumes(struct plan *p, struct stack *st, struct errmsg *why)
{
    static const char *const verbs[] = { [DATA_CHECKING] = "checking the point of",
                                         [DATA_DUE] = "waiting to rewind",
                                         [DATA_REWINDING] = "rewinding",
                                         [DATA_COPYING] = "copying",
                                         [DATA_INSTALLING] = "installing the copy of",
                                         [DATA_FETCHING] = "fetching" };
    const struct stack_data *d = &st->deploy.data;
    const struct stack_content *wanted = stack_content_of(p->store, st, stack_last(st)->number);
    const bool fetches = d->phase == DATA_FETCHING;
    int worst = 1;

    for (size_t i = 0; i < (fetches ? d->fetch.volumes.count : d->points.count); i++) {
        const char *name = fetches ? d->fetch.volumes.items[i].name : d->points.items[i].volume;
        struct errmsg cause = { "" };
        const int rc = fetches ? part_await_fetch(p, st, wanted, &d->fetch.volumes.items[i], &cause)
                               : advance_volume(p, st, &d->points.items[i], &cause);

        if (rank_of(rc) <= rank_of(worst))
            continue;
        worst = rc;
        errmsg_set(why, 0, "%s volume %.100s%s%s%.800s", verbs[d->phase], name,
                   rc < 0 && rc != ERR_UNAVAILABLE ? " failed" : "",
                   cause.text[0] == '\0' ? "" : ": ", cause.text);
    }
    return worst;
}

/* Creates the clone's networks, one per call. Returns 1 once all of them exist. An earlier, failed
 * attempt may have left a network with the wrong `internal` setting. Such a network is removed, and
 * the next call recreates it. */
static int make_network(struct admit *a, const struct stack *st)
{
    const struct stack_part_list *parts =
        &stack_content_of(a->store, st, stack_last(st)->number)->parts;
    struct str_map_item label = { unconst(STACK_LABEL), st->name };
    struct network_spec spec = { .labels = { &label, 1 },
                                 .driver = unconst("overlay"),
                                 .internal = !st->deploy.data.has_egress };
    struct id id;

    for (size_t i = 0; i < parts->count; i++) {
        const struct network *n =
            object_network(store_find_name(a->store, OBJECT_NETWORK, parts->items[i].name));

        spec.name = parts->items[i].name;
        if (n == NULL || !is_of_stack(&n->spec.labels, st->name))
            return admit_network_create(a, &spec, &id);
        if (n->spec.internal != spec.internal)
            return admit_network_remove(a, &n->id);
    }
    return 1;
}

/* Tracks how long the deploy has been blocked. Returns ERR_TIMEOUT once that exceeds the
 * deploy's timeout, if it has one, and otherwise 0. */
static int endure(const struct admit *a, struct stack_deploy *d, wall_ns listens_since,
                  struct errmsg *why)
{
    if (d->data.blocked_since == 0 || d->data.blocked_since > a->wall)
        d->data.blocked_since = a->wall;
    if (d->settings.timeout == 0 ||
        a->wall - MAX(d->data.blocked_since, listens_since) <= d->settings.timeout)
        return 0;
    return errmsg_prefix(why, ERR_TIMEOUT, "it has timed out");
}

bool data_has_turn(const struct stack_deploy *d)
{
    if (d->data.phase == DATA_PINNED)
        return d->data.is_cancelled;
    /* If an earlier clone or restore has failed, `removals` lists the services that it left behind.
     * Copying and fetching wait until those services are removed. */
    return d->data.phase != DATA_NONE &&
           ((d->data.phase != DATA_COPYING && d->data.phase != DATA_FETCHING) ||
            d->removals.count == 0);
}

int data_advance(struct admit *a, struct stack *st, wall_ns listens_since, struct errmsg *why)
{
    static const enum data_phase next[] = {
        [DATA_CHECKING] = DATA_PINNED, [DATA_DUE] = DATA_REWINDING,
        [DATA_REWINDING] = DATA_NONE,  [DATA_COPYING] = DATA_INSTALLING,
        [DATA_INSTALLING] = DATA_NONE, [DATA_FETCHING] = DATA_NONE,
    };
    struct stack_data *d = &st->deploy.data;
    struct plan p;
    int rc;

    if (d->is_cancelled)
        return errmsg_set(why, -ECANCELED, WAS_CANCELLED);
    admit_plan_begin(a, &p);
    rc = advance_volumes(&p, st, why);
    if (rc == 1 && d->phase == DATA_FETCHING)
        parts_end_fetch(&p, &d->fetch);
    /* An error normally discards the changes planned in `p`. A restore keeps them if a volume is
     * merely blocked, so that the other volumes are fetched meanwhile. */
    if (admit_plan_end(a, &p, d->phase == DATA_FETCHING && rc == ERR_UNAVAILABLE ? 0 : rc) ==
        -ENOMEM)
        return -ENOMEM;
    if (rc == ERR_UNAVAILABLE)
        return a->out->changes.count > 0 ? 0 : endure(a, &st->deploy, listens_since, why);
    d->blocked_since = 0;
    if (rc == 1 && d->phase == DATA_INSTALLING && (rc = make_network(a, st)) < 0)
        errmsg_set(why, rc, "%s", str_or(a->err->text, err_text(rc)));
    if (rc == 1)
        d->phase = next[d->phase];
    return MIN(rc, 0);
}

int data_release(struct admit *a)
{
    struct plan p;

    if (store_count(a->store, OBJECT_VOLUME) == 0)
        return 0;
    admit_plan_begin(a, &p);
    pins_release(&p);
    return admit_plan_end(a, &p, 0);
}

int64_t stack_data_delay(const struct store *s, const struct stack *st)
{
    const struct stack_data *d = &st->deploy.data;
    uint64_t seconds = 0;

    if ((d->phase != DATA_COPYING && d->phase != DATA_REWINDING && d->phase != DATA_FETCHING) ||
        d->blocked_since != 0)
        return 0;
    for (size_t i = 0; i < d->fetch.volumes.count; i++)
        seconds += MIN(d->fetch.volumes.items[i].files, MIRROR_SIZE_MAX) / SLOW_BYTES_PER_S;
    for (size_t i = 0; i < d->points.count; i++) {
        const struct volume *v =
            object_volume(store_find_name(s, OBJECT_VOLUME, d->points.items[i].volume));

        seconds += v == NULL ? 0 : MIN(v->size, MIRROR_SIZE_MAX) / SLOW_BYTES_PER_S;
    }
    return (int64_t)(seconds * NS_PER_S);
}

/* --- Requests */

static int pin_all(struct admit *a, struct plan *p, struct stack *st,
                   const struct rewind_target_list *points)
{
    struct stack_data *d = &st->deploy.data;

    d->id = admit_fresh_id(a);
    for (size_t i = 0; i < points->count; i++) {
        struct rewind_target *kept = LIST_ADD(&d->points);
        int rc = kept == NULL ? -ENOMEM : fields_copy(&rewind_target_type, &points->items[i], kept);

        if (rc == 0)
            rc = pin_request(p, kept, &d->id, a->err);
        /* Report every error except -ENOMEM as ERR_INVALID. pin_request() can return ERR_CONFLICT,
         * but a client would take that to mean a concurrent deploy, and would retry. */
        if (rc < 0)
            return rc == -ENOMEM
                       ? rc
                       : errmsg_prefix(a->err, ERR_INVALID, "volume %.100s", kept->volume);
        history_last(st)->data_at = kept->time;
    }
    return 0;
}

int data_begin_rollback(struct admit *a, struct stack *st, const struct rewind_target_list *points)
{
    struct plan p;

    st->deploy.data.phase = DATA_CHECKING;
    admit_plan_begin(a, &p);
    return admit_plan_end(a, &p, pin_all(a, &p, st, points));
}

static int begin_fetching(struct admit *a, struct stack *st, const struct clone_source *source)
{
    struct stack_revision *last = history_last(st);

    last->data_at = source->taken_at;
    last->is_trial = source->is_trial;
    st->deploy.data.id = admit_fresh_id(a);
    st->deploy.data.phase = DATA_FETCHING;
    return fields_copy(&stack_fetch_type, source->fetch, &st->deploy.data.fetch);
}

int data_begin_clone(struct admit *a, struct stack *st, const struct clone_source *source)
{
    struct stack_deploy *d = &st->deploy;
    struct plan p;
    int rc =
        str_set(source->fetch != NULL ? &history_last(st)->backup_of : &history_last(st)->clone_of,
                source->stack);

    /* If services remain from a failed clone or restore, remove and recreate them instead of
     * updating them. They would otherwise keep the old volumes and networks in use. */
    for (size_t i = 0; rc == 0 && i < d->steps.count; i++) {
        if (!d->steps.items[i].is_new)
            rc = str_list_append(&d->removals, d->steps.items[i].name);
        d->steps.items[i].is_new = true;
    }
    if (source->fetch != NULL)
        return rc < 0 ? rc : begin_fetching(a, st, source);
    d->data.phase = DATA_COPYING;
    d->data.has_egress = source->has_egress;
    admit_plan_begin(a, &p);
    if (rc == 0)
        rc = pin_all(a, &p, st, &source->points);
    if (rc == 0)
        rc = advance_volumes(&p, st, a->err); /* reserves the names of the new volumes */
    return admit_plan_end(a, &p, MIN(rc, 0));
}
