/* Rates pairs of nodes as the holder and the mirror of mirrored volumes.
 *
 * Terms:
 *   - The capacity of a node is its free disk space plus the space that its mirrored volumes
 *     occupy. Identical machines thus have the same capacity, however many such volumes they have.
 *   - The typical value of a measure, such as memory, is the median over the nodes that accept
 *     tasks. With only two nodes it is the smaller value, because a volume needs both nodes. */
#include "node/manager/scheduler/mirror_pair.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/fit.h"
#include "node/shared/object/stack.h"

/* A disk with at least AMPLE_ROOM free never counts as small, however large the other nodes' disks
 * are. AMPLE_MEMORY is the same threshold for memory. See is_small(). */
#define AMPLE_ROOM   (64 * (uint64_t)GIB)
#define AMPLE_MEMORY (7 * (uint64_t)GIB) /* the usable memory of a machine with 8 GiB */
#define FAR_FROM_MS  40

enum measure { MEASURE_ROOM, MEASURE_CAPACITY, MEASURE_MEMORY, MEASURE_COUNT };

struct site {
    const struct node *node;
    uint64_t measures[MEASURE_COUNT]; /* indexed by enum measure; 0 if unknown */
    /* The total size of the volume copies that are assigned to the node but not created yet. The
     * node's reported free space does not account for them. */
    uint64_t unmade;
    /* The total size of the volumes being placed that already have a copy assigned to this node. */
    uint64_t of_group;
    size_t held, copies, held_of_stack, copies_of_stack;
    bool holds_quorum, has_relayed_copy;
};

struct pairs {
    struct plan *plan;
    struct pair_needs needs;
    struct objects_view volumes;
    struct site *sites; /* one for each node, sorted by node ID */
    size_t site_count;
    uint64_t typical[MEASURE_COUNT];
    uint64_t group_bytes;
    size_t of_stack; /* the number of the stack's mirrored volumes, except those being placed */
};

/* --- The survey */

static int compare_with_site(const void *id, const void *site)
{
    return id_cmp(id, &((const struct site *)site)->node->id);
}

static struct site *site_of(const struct pairs *all, const struct id *node)
{
    return bsearch(node, all->sites, all->site_count, sizeof(*all->sites), compare_with_site);
}

const char *volume_stack(struct plan *p, const struct volume *v)
{
    struct services_view users;

    for (size_t i = 0; i < v->services.count; i++) {
        const struct service *s =
            object_service(store_find_name(p->store, OBJECT_SERVICE, v->services.items[i]));

        if (s != NULL)
            return stack_of(&s->spec);
    }
    if (v->services.count > 0)
        return "";
    /* No service is listed in `v->services`, so search the specs of the services for the volume.
     * This happens when a new volume's mirror is placed. A service enters the list only later, when
     * its first task gets a node. */
    users = services_that_may_mount(p, v->name);
    for (size_t i = 0; i < users.count; i++) {
        const struct service *s = users.items[i];
        const struct wanted_volumes wanted =
            stack_of(&s->spec)[0] == '\0' ? (struct wanted_volumes){ 0 } : volumes_of_slot(p, s, 1);

        if (wanted_find(&wanted, v->name) != NULL)
            return stack_of(&s->spec);
    }
    return "";
}

static void count_volume(struct pairs *all, const struct volume *v)
{
    const struct volume_footprint f = volume_footprint(v);
    const uint64_t size = MAX(f.wanted_size, f.size);
    const bool is_of_group = all->needs.group != NULL && group_has(all->needs.group, v);
    const bool is_of_stack = !is_of_group && !str_is_empty(all->needs.stack) &&
                             strcmp(volume_stack(all->plan, v), all->needs.stack) == 0;
    struct site *s = site_of(all, v->move != NULL ? &v->move->copy.node_id : &v->node_id);

    all->group_bytes += is_of_group ? size : 0;
    all->of_stack += is_of_stack;
    if (s != NULL) {
        s->held++;
        s->held_of_stack += is_of_stack;
    }
    for (size_t i = 0; i < ARRAY_LEN(f.copies); i++) {
        if ((s = site_of(all, f.copies[i].node)) == NULL)
            continue;
        s->copies++;
        s->copies_of_stack += is_of_stack;
        s->of_group += is_of_group ? size : 0;
        s->has_relayed_copy = s->has_relayed_copy || f.has_used_relay;
        if (f.copies[i].is_made)
            s->measures[MEASURE_CAPACITY] += s->measures[MEASURE_ROOM] == 0 ? 0 : f.size;
        else
            s->unmade += size;
    }
}

static int compare_descending(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x < y) - (x > y);
}

/* Returns the median of the measure `what` over the nodes that accept tasks. If only two values are
 * known, returns the smaller one. If fewer are known, returns 0. `values` is scratch space with one
 * element per node. */
static uint64_t typical_of(const struct pairs *all, enum measure what, uint64_t *values)
{
    size_t count = 0;

    for (const struct site *s = all->sites; s < all->sites + all->site_count; s++)
        if (node_takes_tasks(s->node) && s->measures[what] != 0)
            values[count++] = s->measures[what];
    qsort(values, count, sizeof(*values), compare_descending);
    return count < 2 ? 0 : values[MAX((count - 1) / 2, (size_t)1)];
}

struct pairs *pairs_survey(struct plan *p, struct pair_needs needs)
{
    const struct objects_view nodes = plan_all(p, OBJECT_NODE);
    const struct objects_view volumes = plan_all(p, OBJECT_VOLUME);
    struct pairs *all = arena_alloc(&p->arena, 1, sizeof(*all));
    struct site *sites = arena_alloc(&p->arena, nodes.count + 1, sizeof(*sites));
    uint64_t *values = arena_alloc(&p->arena, nodes.count + 1, sizeof(*values));

    if (p->err == 0 && (all == NULL || sites == NULL || values == NULL))
        p->err = -ENOMEM;
    if (p->err != 0 || all == NULL || sites == NULL || values == NULL)
        return NULL;
    *all = (struct pairs){ p, needs, volumes, sites, .site_count = nodes.count };
    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);
        const struct node_description *d = &n->description;

        sites[i] = (struct site){
            .node = n,
            .measures = { d->disk_room, d->disk_room, (uint64_t)d->resources.memory_bytes },
            .holds_quorum = node_holds_quorum(p->store, n),
        };
    }
    for (size_t i = 0; i < volumes.count; i++)
        if (volume_is_mirrored(object_volume(volumes.items[i])))
            count_volume(all, object_volume(volumes.items[i]));
    for (enum measure what = 0; what < MEASURE_COUNT; what++)
        all->typical[what] = typical_of(all, what, values);
    return all;
}

void pairs_count_swap(struct pairs *all, const struct node *from, const struct node *to,
                      size_t count)
{
    struct site *giver = site_of(all, &from->id), *taker = site_of(all, &to->id);

    if (giver == NULL || taker == NULL)
        return;
    giver->held -= count;
    taker->held += count;
}

size_t pairs_held_by(const struct pairs *all, const struct node *n)
{
    const struct site *s = site_of(all, &n->id);

    return s == NULL ? 0 : s->held;
}

/* --- Disk and memory */

static enum disk_room room_on(const struct pairs *all, const struct site *s)
{
    const bool has_group = all->group_bytes > 0 && s->of_group == all->group_bytes;

    return node_room_for(s->node, s->unmade + all->group_bytes - s->of_group +
                                      (has_group ? 0 : all->needs.bytes));
}

static bool has_under_half(const struct pairs *all, const struct site *s, enum measure what)
{
    return s->measures[what] != 0 && s->measures[what] < all->typical[what] / 2;
}

/* Returns whether the node's disk or memory is small compared with the other nodes':
 *   - The disk is small if it has less than half of the typical capacity, and its free space is
 *     below both the typical free space and AMPLE_ROOM.
 *   - The memory is small if it is below both half of the typical memory and AMPLE_MEMORY. */
static bool is_small(const struct pairs *all, const struct site *s)
{
    return (s->measures[MEASURE_ROOM] < MIN(all->typical[MEASURE_ROOM], AMPLE_ROOM) &&
            has_under_half(all, s, MEASURE_CAPACITY)) ||
           (s->measures[MEASURE_MEMORY] < AMPLE_MEMORY && has_under_half(all, s, MEASURE_MEMORY));
}

/* --- Reach and distance */

static bool lists(const struct id_list *ids, const struct node *n)
{
    for (size_t i = 0; i < ids->count; i++)
        if (id_equal(&ids->items[i], &n->id))
            return true;
    return false;
}

/* Returns whether node `a` has needed a relay to mirror any of its volumes to node `b`. */
static bool has_used_relay(const struct pairs *all, const struct site *a, const struct node *b)
{
    for (size_t i = 0; i < all->volumes.count && a->has_relayed_copy; i++) {
        const struct volume *v = object_volume(all->volumes.items[i]);

        if (volume_is_mirrored(v) && id_equal(&v->node_id, &a->node->id) &&
            volume_was_relayed_to(v, &b->id))
            return true;
    }
    return false;
}

/* Returns whether the two nodes need a relay to reach each other. Links between workers are not
 * reported, so for two workers the answer may be a guess. They are assumed to need a relay if both
 * already use one for their containers' traffic. */
static bool needs_relay(const struct pairs *all, const struct site *a, const struct site *b)
{
    const struct observed *x = &a->node->description.observed, *y = &b->node->description.observed;

    if (has_used_relay(all, a, b->node) || has_used_relay(all, b, a->node))
        return true;
    if (lists(&x->direct, b->node) || lists(&y->direct, a->node))
        return false;
    return lists(&x->relayed, b->node) || lists(&y->relayed, a->node) ||
           (x->needs_relay && y->needs_relay);
}

static uint32_t round_trip_ms(const struct node *from, const struct id *manager)
{
    const struct distance_list *distant = &from->description.observed.distant;

    for (size_t i = 0; i < distant->count; i++)
        if (id_equal(&distant->items[i].node_id, manager))
            return distant->items[i].round_trip_ms;
    return 0;
}

/* Returns how much farther `a` is than `b` from a manager, for the manager where that difference is
 * largest. Nodes measure round-trip times only to managers, so this serves to estimate the time
 * between `a` and `b`. If a manager is 50 ms from `a` and 10 ms from `b`, the two nodes are taken
 * to be at least 40 ms apart. Times below DISTANT_FROM_MS are not reported, and count as 0. */
static uint32_t farther_by_ms(const struct node *a, const struct node *b)
{
    const struct distance_list *distant = &a->description.observed.distant;
    uint32_t most = 0;

    for (const struct distance *d = distant->items;
         d != NULL && d < distant->items + distant->count; d++)
        most = MAX(most, d->round_trip_ms - MIN(d->round_trip_ms, round_trip_ms(b, &d->node_id)));
    return most;
}

static unsigned distance_between(const struct node *a, const struct node *b)
{
    const uint32_t ms = MAX(farther_by_ms(a, b), farther_by_ms(b, a));

    return ms >= FAR_FROM_MS ? 2 : ms >= DISTANT_FROM_MS;
}

static bool share_zone(const struct node *a, const struct node *b)
{
    const char *zone = str_map_get(&a->spec.labels, LABEL_ZONE);

    return !str_is_empty(zone) &&
           strcmp(zone, str_or_empty(str_map_get(&b->spec.labels, LABEL_ZONE))) == 0;
}

/* --- The rating */

struct pair_rating pair_rate(const struct pairs *all, const struct node *holder,
                             const struct node *mirror)
{
    const struct site *h = site_of(all, &holder->id), *m = site_of(all, &mirror->id);
    const struct pair_needs *needs = &all->needs;

    return (struct pair_rating){
        .holder_lacks_room = room_on(all, h) == ROOM_LACKING,
        .holder_holds_quorum = h->holds_quorum,
        .holder_room = room_on(all, h),
        .mirror_room = room_on(all, m),
        .is_hindered =
            needs->group != NULL &&
            schedule_fit(all->plan, mirror, needs->group, FIT_AFTER_LOSS).filter != FILTER_COUNT,
        .is_relayed = needs_relay(all, h, m),
        .mirror_holds_quorum = m->holds_quorum,
        .is_holder_small = is_small(all, h),
        .is_mirror_small = is_small(all, m),
        .shares_zone = !needs->is_spread && share_zone(holder, mirror),
        .distance = needs->is_spread ? 0 : distance_between(holder, mirror),
        .apart_from_holder = all->of_stack - h->held_of_stack,
        .apart_from_mirror = all->of_stack - m->copies_of_stack,
        .held = h->held,
        .copies = m->copies,
    };
}

int pair_compare(const struct pair_rating *a, const struct pair_rating *b)
{
    const size_t reasons[][2] = {
        { a->holder_lacks_room, b->holder_lacks_room },
        { a->holder_holds_quorum, b->holder_holds_quorum },
        { (size_t)a->holder_room + a->mirror_room, (size_t)b->holder_room + b->mirror_room },
        { a->is_hindered, b->is_hindered },
        { a->is_relayed, b->is_relayed },
        { a->mirror_holds_quorum, b->mirror_holds_quorum },
        { a->is_holder_small, b->is_holder_small },
        { a->is_mirror_small, b->is_mirror_small },
        { a->shares_zone, b->shares_zone },
        { a->distance, b->distance },
        { a->apart_from_holder, b->apart_from_holder },
        { a->apart_from_mirror, b->apart_from_mirror },
    };

    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        if (reasons[i][0] != reasons[i][1])
            return reasons[i][0] < reasons[i][1] ? -1 : 1;
    return 0;
}
