/* Reconstructs the services that a stack had at a past time, so that the stack can be cloned.
 *
 * It uses two kinds of evidence:
 *   - A "state" lists all services of the stack at one time. There is one for each successful
 *     revision, one for the stack's removal, and one for the present. The states tell which
 *     services existed at the requested time.
 *   - A "sighting" says that a service got a certain spec at a certain time. Sightings come from
 *     the states and from the service's own history, which includes changes by `service update`.
 *     Each service gets the last spec that was sighted up to the requested time.
 *
 * When a stack is removed, a "record" preserves its last services and the specs of its revisions.
 * The record is kept as long as one of the stack's volumes has a rewind point to clone from, or a
 * new deploy over its volumes or binds needs it to read the files as before; see past_sweep(). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/wanted.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/protection/protection.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/volume_mirror.h"

/* Records which services a stack had at different times, oldest first. Each `content` is
 * borrowed. */
struct states {
    struct state {
        wall_ns at;
        const struct stack_content *content;
    } items[2 * (STACK_REVISIONS_MAX + 1)];
    size_t count;
};

static const struct stack_content *find_record(const struct store *s, const char *stack)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_STACK_CONTENT, struct stack_content, c)
        if (!str_is_empty(c->removed_stack) && strcmp(c->removed_stack, stack) == 0)
            return c;
    return NULL;
}

static void add_state(struct states *all, wall_ns at, const struct stack_content *c)
{
    if (c != NULL && c->services.count > 0 && all->count < ARRAY_LEN(all->items))
        all->items[all->count++] = (struct state){ at, c };
}

/* Adds to `all` the past lists of services that were saved when the stack was removed. Does nothing
 * if `record` is NULL. */
static void add_record(const struct store *s, const struct stack_content *record,
                       struct states *all)
{
    if (record == NULL)
        return;
    for (size_t i = 0; i < record->kept.count; i++)
        add_state(all, record->kept.items[i].ended_at,
                  store_stack_content(s, &record->kept.items[i].content));
    add_state(all, record->created_at, record);
}

static void add_revisions(const struct store *s, const struct stack *st, struct states *all)
{
    for (size_t i = 0; st != NULL && i < st->revisions.count; i++)
        if (st->revisions.items[i].state == OUTCOME_DONE)
            add_state(all, st->revisions.items[i].ended_at,
                      stack_content_of(s, st, st->revisions.items[i].number));
}

/* Reads the stack's current services into *out. `st` is NULL for a stack without a history. The
 * caller owns *out, also after an error. */
static int capture_present(const struct store *s, const char *name, const struct stack *st,
                           struct stack_content *out)
{
    return st == NULL ? content_capture(s, &(struct stack){ .name = unconst(name) }, NULL, out)
                      : content_capture(s, st, &stack_content_of(s, st, st->good)->services, out);
}

/* Returns whether the spec of `listed` is also stored somewhere in `all`. A spec is identified by
 * the service's revision number and by the time at which it took effect (`since`). */
static bool has_spec_of(const struct states *all, const struct stack_service *listed)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct stack_service *s = content_find(all->items[i].content, listed->name);

        if (s != NULL && s->spec != NULL && s->revision == listed->revision &&
            s->since == listed->since)
            return true;
    }
    return false;
}

/* --- One service */

static void drop_spec(struct stack_service *s)
{
    if (s->spec != NULL)
        fields_deinit(&service_spec_type, s->spec);
    free(s->spec);
    s->spec = NULL;
}

struct sighting {
    wall_ns since;
    uint64_t revision;               /* the service's revision; 0: not known */
    const struct service_spec *spec; /* NULL: read it from the service's own history */
};

/* The two known specs of a service that are closest to `time`. `last` took effect at or before
 * `time`, and `next` took effect later. If either spec is unknown, its `since` field is 0. */
struct sightings {
    wall_ns time;
    struct sighting last, next;
    /* When the service last got a spec that was too large to store, or 0 if never. Changes after
     * `time` are ignored. */
    wall_ns unkept_since;
};

static void consider(struct sightings *all, struct sighting s)
{
    if (s.since <= all->time && s.since > all->last.since)
        all->last = s;
    else if (s.since > all->time && (all->next.since == 0 || s.since < all->next.since))
        all->next = s;
}

static struct sightings sight(const struct states *states, const struct service *live,
                              const char *name, wall_ns time)
{
    struct sightings all = { .time = time };

    for (size_t i = 0; i < states->count; i++) {
        const struct stack_service *s = content_find(states->items[i].content, name);

        if (s != NULL && s->spec != NULL)
            consider(&all, (struct sighting){ s->since != 0 ? s->since : states->items[i].at,
                                              s->revision, s->spec });
        else if (s != NULL && s->since <= time)
            all.unkept_since = MAX(all.unkept_since, s->since);
    }
    for (size_t i = 0; live != NULL && i < live->revisions.count; i++)
        if (live->revisions.items[i].spec.len > 0)
            consider(&all, (struct sighting){ live->revisions.items[i].made_at,
                                              live->revisions.items[i].number, NULL });
    return all;
}

/* Whether the spec that the service had at all->time may be missing from the records. */
static bool has_gap(const struct sightings *all)
{
    return all->last.since == 0 || all->unkept_since > all->last.since ||
           (all->last.revision != 0 && all->next.revision > all->last.revision + 1);
}

static int read_spec(const struct store *s, const struct service *live, const struct sighting *seen,
                     struct service_spec *out)
{
    struct service_spec kept = { 0 };
    int rc = seen->spec != NULL ? 0 : revision_spec(live, seen->revision, &kept);

    if (rc == 0)
        rc = spec_by_names(s, seen->spec != NULL ? seen->spec : &kept, out);
    /* Use the service's current registry credentials. Its own history stores none, and those in an
     * earlier revision of the stack may be outdated. */
    if (rc == 0 && live != NULL)
        rc = bytes_set(&out->image_login, bytes_slice(&live->spec.image_login));
    fields_deinit(&service_spec_type, &kept);
    return rc;
}

struct reading {
    const struct store *store;
    const char *stack;
    wall_ns time;
    struct states states;
    struct stack_content *out;
    struct str_list *warnings;
};

/* Adds the service with the spec that it had at r->time. With `must_be_seen`, skips a service that
 * is not known to have existed at that time. */
static int add_service(const struct reading *r, const struct stack_service *listed,
                       bool must_be_seen)
{
    const struct service *named = service_named(r->store, listed->name),
                         *live = named != NULL && is_of_stack(&named->spec.labels, r->stack) ? named
                                                                                             : NULL;
    const struct sightings all = sight(&r->states, live, listed->name, r->time);
    struct stack_service *s;
    struct errmsg text;
    int rc;

    if (content_find(r->out, listed->name) != NULL || (must_be_seen && all.last.since == 0))
        return 0;
    errmsg_set(&text, 0,
               "service %s is left out, because its definition was too large to be kept in the "
               "stack's history",
               listed->name);
    if (all.last.since == 0 && all.next.since == 0)
        return str_list_append(r->warnings, text.text);
    if ((s = LIST_ADD(&r->out->services)) == NULL ||
        fields_copy(&stack_service_type, listed, s) < 0)
        return -ENOMEM;
    drop_spec(s);
    if ((s->spec = calloc(1, sizeof(*s->spec))) == NULL)
        return -ENOMEM;
    rc = read_spec(r->store, live, all.last.since != 0 ? &all.last : &all.next, s->spec);
    errmsg_set(&text, 0,
               "Shoal cannot be sure which version of service %s ran at the requested time, so the "
               "clone uses the %s version that was recorded",
               listed->name, all.last.since != 0 ? "closest earlier" : "oldest");
    return rc == 0 && has_gap(&all) ? str_list_append(r->warnings, text.text) : rc;
}

int past_read(const struct store *s, const char *stack, wall_ns time, struct stack_content *out,
              struct str_list *warnings)
{
    struct reading r = {
        .store = s, .stack = stack, .time = time, .out = out, .warnings = warnings
    };
    const struct stack *st = stack_named(s, stack);
    struct stack_content present;
    int rc = capture_present(s, stack, st, &present);
    size_t then = 0;

    *out = (struct stack_content){ 0 };
    add_record(s, find_record(s, stack), &r.states);
    add_revisions(s, st, &r.states);
    add_state(&r.states, INT64_MAX, &present);
    while (then + 1 < r.states.count && r.states.items[then + 1].at <= time)
        then++;
    /* items[then] is the last list of services recorded up to `time`, or the oldest list if all are
     * later. The list after it is read too, because a user may have created a service by hand
     * between the recording of items[then] and `time`. */
    for (size_t k = then; k < r.states.count && k <= then + 1; k++)
        for (size_t i = 0; rc == 0 && i < r.states.items[k].content->services.count; i++)
            rc = add_service(&r, &r.states.items[k].content->services.items[i],
                             /*must_be_seen=*/k != then);
    fields_deinit(&stack_content_type, &present);
    return rc;
}

/* --- Removed stacks */

int stack_former_services(const struct store *s, const char *name, struct str_list *out)
{
    struct states all = { 0 };
    struct str_map names = { 0 };
    int rc = 0;

    if (stack_has_services(s, name))
        return 0;
    add_record(s, find_record(s, name), &all);
    add_revisions(s, stack_named(s, name), &all);
    for (size_t k = 0; k < all.count; k++)
        for (size_t i = 0; rc == 0 && i < all.items[k].content->services.count; i++)
            rc = str_map_set(&names, all.items[k].content->services.items[i].name, "");
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        rc = str_list_append(out, names.items[i].key);
    str_map_clear(&names);
    return rc;
}

static bool has_writable_bind(const struct task_container *c)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (c->mounts.items[i].type == MOUNT_BIND && !c->mounts.items[i].read_only)
            return true;
    return false;
}

/* How the last services of a stack were deployed. Both are false once their data is gone. The managers
 * cannot see that of a bind, so it counts for good. */
struct last_reading {
    bool is_compose, survives;
};

static struct last_reading last_reading_of(const struct store *s, const struct states *all)
{
    const struct stack_content *last = all->count == 0 ? NULL : all->items[all->count - 1].content;
    struct last_reading found = { 0 };
    bool has_bind = false;
    struct store_iter it;

    if (last == NULL)
        return found;
    for (size_t i = 0; i < last->services.count; i++) {
        const struct service_spec *spec = last->services.items[i].spec;

        found.is_compose |= spec != NULL && service_is_read_as_compose(spec);
        found.survives |= spec != NULL && service_is_to_survive(spec);
        has_bind |= spec != NULL && has_writable_bind(spec->task.container);
    }
    if (has_bind)
        return found;
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->state != VOLUME_UNBOUND && content_has_used(last, v))
            return found;
    return (struct last_reading){ 0 };
}

/* Whether the last services were backed up with their stack, and have left a volume. */
static bool has_left_saved_volume(const struct store *s, const struct states *all)
{
    const struct stack_content *last = all->count == 0 ? NULL : all->items[all->count - 1].content;
    bool was_saved = false;
    struct store_iter it;

    for (size_t i = 0; last != NULL && i < last->services.count; i++)
        was_saved |= last->services.items[i].spec != NULL &&
                     protection_is_of_stack(last->services.items[i].spec);
    if (!was_saved)
        return false;
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->state != VOLUME_UNBOUND && content_has_used(last, v))
            return true;
    return false;
}

wall_ns past_backups_ended_at(const struct store *s, const char *name)
{
    const struct stack_content *record = find_record(s, name);
    const struct stack *st = stack_named(s, name);
    struct states all = { 0 };

    add_record(s, record, &all);
    add_revisions(s, st, &all);
    if (!has_left_saved_volume(s, &all) || stack_has_services(s, name))
        return 0;
    return st != NULL && st->good != 0 ? st->backups.stopped_at
           : record != NULL            ? record->created_at
                                       : 0;
}

/* Whether a new stack from the same files needs the last specs: to be read in the same way, to find its data, or to
 * be told that it lacks their backups. */
static bool is_needed_by_successor(const struct store *s, const struct states *all)
{
    const struct last_reading last = last_reading_of(s, all);

    return last.is_compose || last.survives || has_left_saved_volume(s, all);
}

const char *stack_former_reading(const struct store *s, const char *name)
{
    struct states all = { 0 };
    struct last_reading last;

    if (stack_has_services(s, name))
        return "";
    add_record(s, find_record(s, name), &all);
    add_revisions(s, stack_named(s, name), &all);
    last = last_reading_of(s, &all);
    return last.is_compose ? "compose" : last.survives ? "swarm" : "";
}

const struct stack_content *stack_former_content(const struct store *s, const char *name)
{
    struct states all = { 0 };

    if (stack_has_services(s, name))
        return NULL;
    add_record(s, find_record(s, name), &all);
    add_revisions(s, stack_named(s, name), &all);
    return all.count == 0 ? NULL : all.items[all.count - 1].content;
}

int stack_unkept_services(const struct store *s, const char *name, struct str_list *out)
{
    const struct stack_content *record = stack_named(s, name) == NULL ? find_record(s, name) : NULL;
    struct states all = { 0 };
    int rc = 0;

    add_record(s, record, &all);
    for (size_t i = 0; rc == 0 && record != NULL && i < record->services.count; i++)
        if (record->services.items[i].spec == NULL &&
            !has_spec_of(&all, &record->services.items[i]))
            rc = str_list_append(out, record->services.items[i].name);
    return rc;
}

/* Returns whether any volume of a stack has a rewind point from `time` or earlier. Checks the
 * volumes of all services in `all`, which holds the stack's past versions. */
static bool has_points_until(const struct store *s, const struct states *all, wall_ns time)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        if (!volume_is_mirrored(v) || !points_are_kept(&v->mirror->points) ||
            v->mirror->points.oldest > time)
            continue;
        for (size_t i = 0; i < all->count; i++)
            if (content_has_used(all->items[i].content, v))
                return true;
    }
    return false;
}

static int remove_record(struct admit *a, const struct stack_content *record)
{
    int rc = transaction_remove(a->out, OBJECT_STACK_CONTENT, stack_content_object(record));

    for (size_t i = 0; rc == 0 && i < record->kept.count; i++) {
        const struct object *content =
            store_get(a->store, OBJECT_STACK_CONTENT, &record->kept.items[i].content);

        if (content != NULL)
            rc = transaction_remove(a->out, OBJECT_STACK_CONTENT, content);
    }
    return rc;
}

/* Stores `record`, the list of a removed stack's services, and leaves out specs as needed to make
 * it fit. Specs that also exist in `revisions` are dropped first. After that, specs are dropped
 * from the end of the list. */
static int store_what_fits(struct admit *a, const struct states *revisions,
                           struct stack_content *record)
{
    struct stack_service_list *services = &record->services;
    struct id id;
    int rc = content_store(a, record, &id);

    for (size_t i = 0; rc == ERR_TOO_LARGE && i < services->count; i++)
        if (has_spec_of(revisions, &services->items[i]))
            drop_spec(&services->items[i]);
    for (size_t left = services->count; rc == ERR_TOO_LARGE; left = left * 3 / 4) {
        for (size_t i = left; i < services->count; i++)
            drop_spec(&services->items[i]);
        rc = content_store(a, record, &id);
        if (left == 0)
            break;
    }
    return rc;
}

/* Stores the record of a removed stack. May drop specs from `present` to make the record fit. */
static int store_record(struct admit *a, const struct stack *st, struct stack_content *present)
{
    const struct stack_content *earlier = find_record(a->store, st->name);
    struct kept_revision kept[STACK_REVISIONS_MAX];
    struct stack_content record = { .services = present->services,
                                    .removed_stack = st->name,
                                    .kept.items = kept }; /* borrows */
    struct states revisions = { 0 };
    int rc;

    for (size_t i = 0; i < st->revisions.count && record.kept.count < ARRAY_LEN(kept); i++)
        if (st->revisions.items[i].state == OUTCOME_DONE)
            kept[record.kept.count++] = (struct kept_revision){ st->revisions.items[i].ended_at,
                                                                st->revisions.items[i].content };
    add_revisions(a->store, st, &revisions);
    rc = store_what_fits(a, &revisions, &record);
    if (rc == 0 && earlier != NULL)
        rc = remove_record(a, earlier);
    /* A record that is too large to store must not prevent the removal of the stack. */
    return rc == ERR_TOO_LARGE ? 0 : rc < 0 ? rc : 1;
}

int past_keep(struct admit *a, const struct stack *st)
{
    struct stack_content present;
    struct states all = { 0 };
    int rc;

    rc = capture_present(a->store, st->name, st, &present);
    add_revisions(a->store, st, &all);
    add_state(&all, a->wall, &present);
    if (rc == 0 &&
        (has_points_until(a->store, &all, INT64_MAX) || is_needed_by_successor(a->store, &all)))
        rc = store_record(a, st, &present);
    fields_deinit(&stack_content_type, &present);
    return rc;
}

int past_sweep(struct admit *a)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_STACK_CONTENT, struct stack_content, record) {
        struct states all = { 0 };
        const struct stack *successor;

        if (str_is_empty(record->removed_stack))
            continue;
        add_record(a->store, record, &all);
        successor = stack_named(a->store, record->removed_stack);
        if ((successor == NULL || successor->good == 0) && is_needed_by_successor(a->store, &all))
            continue;
        /* Otherwise the saved specs are useful only while its volumes have a rewind point
         * to clone from. If a new stack has the same name, only points from before the removal
         * count, because later points may hold the new stack's data. */
        if (!has_points_until(a->store, &all, successor == NULL ? INT64_MAX : record->created_at))
            return remove_record(a, record);
    }
    return 0;
}
