/* node/daemon/member/member_observed.c - Collects facts from which the managers predict the effect
 * of a node failure. This node reports them in the `observed` field of its description:
 *   - which managers it reaches directly, without another node as a relay;
 *   - whether its overlay traffic to any node needs a relay;
 *   - the round-trip times to distant managers;
 *   - whether another member has left with `shoal recover --take-over`;
 *   - which sources exist on this host. A source is something that a service needs from its host,
 *     such as the path of a bind mount;
 *   - whether it has looked for first files since it heard of its drain. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/time/timer_scale.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/object/sources.h"
#include "node/worker/host/source_check.h"

#define DIAL_EVERY_NS timer_scaled(300 * NS_PER_S)
/* How long to wait before reporting that a manager is reachable only through a relay. The direct
 * connection may have failed merely because the manager was still starting. */
#define RELAY_SETTLES_NS   (4 * NS_PER_S)
#define DISTANCE_PERIOD_NS (3600 * NS_PER_S)
/* How long to ignore the round trips of a new link, which is busy at first. */
#define DISTANCE_SETTLES_NS (10 * NS_PER_S)
#define PRESENT_EVERY_NS    timer_scaled(300 * NS_PER_S)
/* How often to recheck a missing or empty source. The interval is short, because the user may be
 * about to create the source. */
#define ABSENT_EVERY_NS timer_scaled(10 * NS_PER_S)
#define CHECK_HANGS_NS  (30 * NS_PER_S)
#define CHECKS_PER_TICK 64

enum way { WAY_UNKNOWN, WAY_DIRECT, WAY_RELAYED };

struct way_to_manager {
    enum way way;
    mono_ns due_at;
    /* `shortest` holds the minimum round-trip time of the current measuring period and of the
     * previous one; 0 means no sample. The minimum is used because brief load does not distort
     * it. */
    mono_ns shortest[2], period_ends_at;
    uint32_t reported_ms;
};

struct watched_source {
    /* The check in progress and the last finished check; each may be NULL. */
    struct source_check *running, *ended;
    mono_ns due_at, began_at;
    /* The drain that the node knew of when the last check began, and when the last finished check began. */
    wall_ns began_for, ended_for;
    char name[];
};

/* --- Managers */

/* `link` is a direct connection to a manager, M. Returns whether it proves that this node could
 * still reach M if some other node failed. It does in three cases:
 *   - This node dialed M, so it can do so again.
 *   - This node is a manager too. Managers dial each other, so either direction will do.
 *   - M is the leader. The other node's failure leaves this link open and in use.
 *
 * In the remaining case, M has dialed this worker. If M became the leader, the worker would have to
 * dial M, and that direction is untested. */
static bool proves_direct_way(const struct member *m, const struct link_info *link)
{
    return link->is_outgoing || m->observations.is_of_manager ||
           id_equal(&link->peer.node, &m->finder.target);
}

/* Records a round-trip sample. The reported value is updated only when it is off by more than a
 * factor of 1.5, because each change of the node's description costs a Raft log entry. */
static void note_round_trip(struct way_to_manager *w, mono_ns round_trip, mono_ns now)
{
    uint32_t ms;

    if (now >= w->period_ends_at) {
        w->shortest[1] = w->shortest[0] != 0 ? w->shortest[0] : round_trip;
        w->shortest[0] = round_trip;
        w->period_ends_at = now + DISTANCE_PERIOD_NS;
    }
    w->shortest[0] = MIN(w->shortest[0], round_trip);
    ms = (uint32_t)(MIN(w->shortest[0], w->shortest[1]) / NS_PER_MS);
    if (2 * MAX(ms, w->reported_ms) > 3 * MIN(ms, w->reported_ms))
        w->reported_ms = ms < DISTANT_FROM_MS ? 0 : ms;
}

static void note_way(const struct member *m, const struct id *manager, struct way_to_manager *w)
{
    const mono_ns now = uv_hrtime();
    struct link_info link;

    if (link_get_info(m->links, manager, &link) < 0)
        return;
    if (link.rtt != 0 && now - link.since >= DISTANCE_SETTLES_NS)
        note_round_trip(w, link.rtt, now);
    if (link.is_relayed ? now - link.since >= RELAY_SETTLES_NS : proves_direct_way(m, &link)) {
        w->way = link.is_relayed ? WAY_RELAYED : WAY_DIRECT;
        w->due_at = now + DIAL_EVERY_NS;
    }
}

static void try_way(struct member *m, const struct id *manager)
{
    struct link_info link;

    if (link_get_info(m->links, manager, &link) < 0)
        link_wish(m->links, manager);
    else if (!link.is_relayed && link.streams == 0 && link.queued == 0)
        /* Only a new connection can show whether this node can dial the manager. Close the idle
         * link, as a timeout would, so that the next tick dials again. */
        link_drop(m->links, manager, ERR_CLOSED);
}

static bool is_manager(const struct member *m, const struct id *node)
{
    for (size_t i = 0; i < m->finder.manager_count; i++)
        if (id_equal(&m->finder.managers[i], node))
            return true;
    return false;
}

static void follow_ways(struct member *m)
{
    struct observations *o = &m->observations;

    if (o->is_of_manager != (m->manager != NULL))
        omap_free_records(&o->ways);
    o->is_of_manager = m->manager != NULL;
    for (const struct omap_node *n = omap_first(&o->ways), *next; n != NULL; n = next) {
        const struct id id = omap_key_id(n);

        next = omap_next(n);
        if (!is_manager(m, &id))
            free(omap_remove(&o->ways, omap_key(n)));
    }
    for (size_t i = 0; i < m->finder.manager_count; i++) {
        const struct id *id = &m->finder.managers[i];
        struct way_to_manager *w = id_equal(id, &m->identity.cert.node)
                                       ? NULL
                                       : omap_open_record(&o->ways, id_slice(id), sizeof(*w));

        if (w != NULL)
            note_way(m, id, w);
    }
}

static int list_ways(const struct member *m, struct observed *out)
{
    for (const struct omap_node *n = omap_first(&m->observations.ways); n != NULL;
         n = omap_next(n)) {
        const enum way way = ((const struct way_to_manager *)omap_value(n))->way;
        struct id_list *list = way == WAY_DIRECT ? &out->direct : &out->relayed;
        struct id *added;

        if (way == WAY_UNKNOWN || list->count == OBSERVED_MANAGERS_MAX)
            continue;
        if ((added = LIST_ADD(list)) == NULL)
            return -ENOMEM;
        *added = omap_key_id(n);
    }
    return 0;
}

static int list_distant(const struct member *m, struct distance_list *out)
{
    for (const struct omap_node *n = omap_first(&m->observations.ways);
         n != NULL && out->count < OBSERVED_MANAGERS_MAX; n = omap_next(n)) {
        const struct way_to_manager *w = omap_value(n);
        struct distance *added;

        if (w->reported_ms == 0)
            continue;
        if ((added = LIST_ADD(out)) == NULL)
            return -ENOMEM;
        *added = (struct distance){ omap_key_id(n), w->reported_ms };
    }
    return 0;
}

static bool needs_relay(const struct member *m)
{
    for (const struct omap_node *n = omap_first(&m->members.rows); n != NULL && m->overlay != NULL;
         n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        struct overlay_peer_status peer;

        if (overlay_peer_status(m->overlay, &id, &peer) == 0 &&
            (peer.route == OVERLAY_ROUTE_RELAY || peer.route == OVERLAY_ROUTE_CARRIED))
            return true;
    }
    return false;
}

/* --- A takeover by the other of two machines: node/manager/claims/two_machines.h */

/* How long to wait before dialing again after a refused connection, so that refusals do not flood
 * the log. The pause must stay below 30 s, because `shoal doctor` shows only the refusals of the
 * last 30 s. */
#define REFUSED_PAUSE_NS (20 * NS_PER_S)

static bool was_just_refused(const struct member *m, const struct id *node)
{
    for (size_t i = 0; i < LINK_REFUSALS_MAX; i++) {
        const struct link_refusal *r = &links_refusals(m->links)[i];

        if (id_equal(&r->node, node) && uv_hrtime() - r->at < REFUSED_PAUSE_NS)
            return true;
    }
    return false;
}

/* Makes the manager of a two-node cluster dial the other node. That node may have started its own
 * cluster with `shoal recover --take-over`. It would then never dial the manager again, so the
 * manager must dial to find out. A node that is still joining has nothing to take over. */
static void dial_only_peer(struct member *m)
{
    if (m->manager == NULL || member_list_count_others(&m->members, &m->identity.cert.node) != 1)
        return;
    for (const struct omap_node *n = omap_first(&m->members.rows); n != NULL; n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        const struct node *node = store_node(manager_store(m->manager), &id);
        const bool is_joining = node != NULL && node->status.state == NODE_UNKNOWN;

        if (!is_joining && !link_is_up(m->links, &id) && !was_just_refused(m, &id))
            link_wish(m->links, &id);
    }
}

/* Returns the ID of the member that has started its own cluster with `shoal recover --take-over`,
 * or an empty ID. Such a member still presents its known key, but now belongs to another cluster.
 * Only a takeover can cause this, because a node otherwise gets a new key when it changes
 * clusters. */
static struct id find_replacement(const struct member *m)
{
    for (size_t i = 0; i < LINK_REFUSALS_MAX; i++) {
        const struct link_refusal *r = &links_refusals(m->links)[i];

        if (r->reason == ERR_WRONG_CLUSTER && !r->is_by_peer &&
            member_list_has_static_key(&m->members, &r->node, r->static_key))
            return r->node;
    }
    return (struct id){ 0 };
}

/* --- Sources */

static void forget_source(struct member *m, struct slice name)
{
    struct watched_source *s = omap_remove(&m->observations.sources, name);

    source_check_free(s->running);
    source_check_free(s->ended);
    free(s);
}

static void collect_check(struct watched_source *s, wall_ns drain, mono_ns now)
{
    const struct source_report *r = source_check_result(s->running);

    if (r == NULL && now - s->began_at < CHECK_HANGS_NS)
        return;
    /* Drop the previous check's result. Either the new check has finished and replaces that result,
     * or the new check hangs and the state is now unknown. */
    source_check_free(s->ended);
    s->ended = NULL;
    s->ended_for = r == NULL ? drain : s->began_for;
    if (r == NULL)
        return;
    s->ended = s->running;
    s->running = NULL;
    if (r->state > SOURCE_EMPTY && !(r->state == SOURCE_FOLDER && r->has_no_data))
        s->due_at = now + PRESENT_EVERY_NS;
    else /* The first file in a local folder ties a task to this node, so each tick looks for it. */
        s->due_at = s->name[0] == '/' && !r->is_shared ? now : now + ABSENT_EVERY_NS;
}

/* Returns whether each path was checked since the node heard of its drain. One that hangs counts as checked. */
static bool follow_sources(struct member *m)
{
    struct omap *all = &m->observations.sources;
    const mono_ns now = uv_hrtime();
    const wall_ns drain = m->record.drained_at;
    size_t begun = 0, begun_for_drain = 0;
    bool are_checked = true;

    for (const struct omap_node *n = omap_first(all), *next; n != NULL; n = next) {
        const struct watched_source *s = omap_value(n);

        next = omap_next(n);
        if (!str_list_has(&m->record.sources, s->name))
            forget_source(m, omap_key(n));
    }
    for (size_t i = 0; i < m->record.sources.count; i++) {
        const char *name = m->record.sources.items[i];
        struct watched_source *s =
            omap_open_record(all, slice_of_str(name), sizeof(*s) + strlen(name) + 1);
        bool is_awaited;

        if (s == NULL)
            return false; /* the next tick tries again */
        memcpy(s->name, name, strlen(name) + 1);
        if (s->running != NULL)
            collect_check(s, drain, now);
        is_awaited = drain != 0 && name[0] == '/' && s->ended_for != drain;
        are_checked = are_checked && !is_awaited;
        if (s->running == NULL && (is_awaited ? begun_for_drain++ < CHECKS_PER_TICK
                                              : now >= s->due_at && begun++ < CHECKS_PER_TICK)) {
            s->running = source_check_begin(name);
            s->began_at = now;
            s->began_for = drain;
        }
    }
    return are_checked;
}

static int list_sources(const struct member *m, struct source_report_list *out)
{
    for (const struct omap_node *n = omap_first(&m->observations.sources); n != NULL;
         n = omap_next(n)) {
        const struct watched_source *s = omap_value(n);
        struct source_report *added;

        if (s->ended != NULL &&
            ((added = LIST_ADD(out)) == NULL ||
             fields_copy(&source_report_type, source_check_result(s->ended), added) < 0))
            return -ENOMEM;
    }
    return 0;
}

/* --- The description */

void observed_update(struct member *m)
{
    struct observed now = { 0 }, was = m->description.observed;

    if (m->links == NULL || m->is_closing)
        return;
    follow_ways(m);
    now.searched_for = follow_sources(m) && m->volumes.searched_for == m->record.drained_at
                           ? m->record.drained_at
                           : was.searched_for;
    now.needs_relay = needs_relay(m);
    now.replaced_by = find_replacement(m);
    if (list_ways(m, &now) < 0 || list_distant(m, &now.distant) < 0 ||
        list_sources(m, &now.sources) < 0 || fields_equal(&observed_type, &now, &was)) {
        fields_deinit(&observed_type, &now);
        return;
    }
    m->description.observed = now;
    fields_deinit(&observed_type, &was);
    traffic_describe(m);
}

void observed_tick(struct member *m)
{
    observed_update(m);
    if (m->links != NULL && !m->is_closing)
        dial_only_peer(m);
    for (size_t i = 0; m->links != NULL && !m->is_closing && i < m->finder.manager_count; i++) {
        const struct id id = m->finder.managers[i];
        const struct way_to_manager *w = omap_get(&m->observations.ways, id_slice(&id));

        if (w != NULL && uv_hrtime() >= w->due_at)
            try_way(m, &id);
    }
}

void observed_close(struct member *m)
{
    omap_free_records(&m->observations.ways);
    for (const struct omap_node *n; (n = omap_first(&m->observations.sources)) != NULL;)
        forget_source(m, omap_key(n));
}
