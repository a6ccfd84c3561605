/* chaos/sim/cluster/check.c - What must hold at every moment.
 *
 * Raft by what leaves each manager: one leader per term and one vote per member and term
 * ([Raft] Fig. 3, election safety), equal entries at equal index and term (log matching). Stores by
 * their whole content at equal index (state machine safety). Tasks by each change. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"
#include "base/err.h"
#include "base/slice.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/role/manager_impl.h"
#include "node/manager/role/membership.h"
#include "raft/raft_msg.h"

enum { TERMS_MAX = 4096, ENTRIES_MAX = 1 << 16 };

struct vote {
    raft_node_id voter, candidate;
    raft_term term;
};

struct seen_entry {
    raft_term term;
    uint64_t hash;
};

struct checks {
    raft_node_id leaders[TERMS_MAX];
    struct vote *votes;
    size_t vote_count, vote_cap;
    struct seen_entry entries[ENTRIES_MAX];
    uint64_t stores[ENTRIES_MAX]; /* hash of the store at this index; 0 = not seen yet */
    uint64_t addresses_at;        /* index of the store whose addresses were checked last */
    struct raft_entry *scratch;
    struct buf encoded;
};

void checks_init(struct world *w)
{
    w->checks = calloc(1, sizeof(*w->checks));
    CHECK(w->checks != NULL);
    w->checks->scratch = calloc(RAFT_MESSAGE_ENTRIES_MAX, sizeof(*w->checks->scratch));
    CHECK(w->checks->scratch != NULL);
    buf_init(&w->checks->encoded, 64 * MIB);
}

void checks_deinit(struct world *w)
{
    free(w->checks->votes);
    free(w->checks->scratch);
    buf_deinit(&w->checks->encoded);
    free(w->checks);
}

/* --- Raft */

static void note_leader(struct world *w, const struct raft_message *m)
{
    raft_node_id *leader = &w->checks->leaders[m->term % TERMS_MAX];

    if (*leader == 0)
        w->result.elections++;
    if (*leader != 0 && *leader != m->from)
        world_fail(w, "two leaders in term %llu", (unsigned long long)m->term);
    *leader = m->from;
}

static void note_entries(struct world *w, const struct raft_append *a)
{
    for (size_t i = 0; i < a->entry_count; i++) {
        const struct raft_entry *e = &a->entries[i];
        struct seen_entry *seen = &w->checks->entries[e->id.index % ENTRIES_MAX];
        uint64_t hash = sim_hash((uint64_t)e->type + 1, e->data);

        if (seen->term == e->id.term && seen->hash != hash)
            world_fail(w, "two entries at index %llu of term %llu", (unsigned long long)e->id.index,
                       (unsigned long long)e->id.term);
        if (seen->term < e->id.term)
            *seen = (struct seen_entry){ e->id.term, hash };
    }
}

static void note_vote(struct world *w, const struct raft_message *m)
{
    struct checks *c = w->checks;

    for (size_t i = 0; i < c->vote_count; i++) {
        const struct vote *v = &c->votes[i];

        if (v->voter != m->from || v->term != m->term)
            continue;
        if (v->candidate != m->to)
            world_fail(w, "a member votes twice in term %llu", (unsigned long long)m->term);
        return;
    }
    CHECK(ARRAY_RESERVE(c->votes, c->vote_cap, c->vote_count + 1) == 0);
    c->votes[c->vote_count++] = (struct vote){ m->from, m->to, m->term };
}

static void check_raft_message(struct world *w, unsigned from, struct slice bytes)
{
    struct slice message =
        slice_of(bytes.ptr + sizeof(raft_node_id), bytes.len - sizeof(raft_node_id));
    struct raft_message m;

    sim_trace_number(&w->trace, (uint64_t)from << 40 | bytes.len);
    if (bytes.len < sizeof(raft_node_id) ||
        raft_message_decode(message, w->checks->scratch, &m) < 0) {
        world_fail(w, "%u: a raft message of ours does not decode", from);
        return;
    }
    if (m.type == RAFT_APPEND || m.type == RAFT_HEARTBEAT || m.type == RAFT_SNAPSHOT_OFFER)
        note_leader(w, &m);
    if (m.type == RAFT_APPEND)
        note_entries(w, &m.append);
    if (m.type == RAFT_VOTE_RES && m.vote_res.granted && !m.vote_res.pre)
        note_vote(w, &m);
}

typeof(link_send) __real_link_send, __wrap_link_send;

int __wrap_link_send(struct links *l, const struct id *to, enum link_channel channel,
                     struct slice message)
{
    const struct daemon *d = running_daemon();

    if (channel == LINK_RAFT && !d->loop.dead)
        check_raft_message(d->world, d->computer->index, message);
    return __real_link_send(l, to, channel, message);
}

/* --- No accepted command costs the majority. A leader needs some time to notice that a voter is gone. */

#define NOTICED_NS (3 * NS_PER_S)

void check_majority(const struct daemon *leader, const struct id *demoted)
{
    const struct manager *m = manager_of(leader);
    const struct raft_conf *conf = raft_driver_conf(m->raft);
    struct world *w = leader->world;
    unsigned up = 0, gone = 0;
    bool had_vote = false;

    for (uint32_t i = 0; i < conf->member_count; i++) {
        const struct id id = membership_node_id(&conf->members[i]);
        const struct node *n = store_node(manager_store(m), &id);
        const struct computer *c = n == NULL ? NULL : computer_by_id(w, &n->id);

        if (c == NULL || n->spec.role != ROLE_MANAGER || (conf->members[i].flags & RAFT_VOTER) == 0)
            continue;
        if (id_equal(&n->id, demoted))
            had_vote =
                c->daemon == leader || (c->daemon != NULL && n->status.state == NODE_READY &&

                                        raft_driver_is_following(m->raft, conf->members[i].id));
        else if (c->daemon == NULL &&
                 w->clock.now > MAX(c->ran_at, leader->loop.paused_until) + NOTICED_NS)
            gone++;
        else
            up++;
    }
    if (had_vote && gone > 0 && up == gone)
        world_fail(w, "a demotion is accepted that leaves %u of %u managers running", up,
                   up + gone);
}

/* --- Refusals that a member only logs or counts: here every peer is our own code */

typeof(link_drop) __real_link_drop, __wrap_link_drop;

void __wrap_link_drop(struct links *l, const struct id *node, int reason)
{
    const struct daemon *d = running_daemon();

    if (reason != ERR_FULL && reason != ERR_CLOSED && !d->loop.dead)
        world_fail(d->world, "%u: a frame of ours is refused or does not decode: %s",
                   d->computer->index, err_text(reason));
    __real_link_drop(l, node, reason);
}

typeof(gossip_step) __real_gossip_step, __wrap_gossip_step;

int __wrap_gossip_step(struct gossip *g, const struct gossip_event *event, mono_ns now,
                       struct gossip_output *out)
{
    const struct daemon *d = running_daemon();
    int rc = __real_gossip_step(g, event, now, out);

    if (rc < 0 && !d->loop.dead)
        world_fail(d->world, "%u: gossip refuses event %d: %s", d->computer->index,
                   (int)event->kind, err_text(rc));
    return rc;
}

/* --- Stores */

static uint64_t hash_object(struct checks *c, unsigned kind, const struct object *o)
{
    if (o == NULL)
        return 0;
    buf_clear(&c->encoded);
    CHECK(fields_encode(object_kind_type(kind), o, &c->encoded, NULL) == 0);
    return sim_hash(kind, buf_slice(&c->encoded));
}

static uint64_t hash_store(struct checks *c, const struct store *s)
{
    struct store_iter it;
    uint64_t hash = 1;

    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++)
        for (const struct object *o = store_first_stored(s, kind, &it); o != NULL;
             o = store_next(&it))
            hash ^= hash_object(c, kind, o);
    return hash;
}

/* The hash follows the changes; now and then it is compared with that of the whole store. */
static void update_hash(struct daemon *d, const struct store_changes *changes)
{
    struct checks *c = d->world->checks;
    const struct store *s = manager_store(d->member->manager);

    if (changes == NULL || d->store_hash == 0) {
        d->store_hash = hash_store(c, s);
        return;
    }
    d->store_hash ^= d->added_hash;
    for (size_t i = 0; i < changes->count; i++)
        d->store_hash ^= hash_object(c, changes->items[i].kind, changes->items[i].before);
    if (store_applied(s) % 64 == 0 && d->store_hash != hash_store(c, s))
        world_fail(d->world, "%u: its store changed more than it says", d->computer->index);
}

static void compare_store(struct daemon *d, const struct store_changes *changes)
{
    struct world *w = d->world;
    uint64_t index = store_applied(manager_store(d->member->manager));
    uint64_t *seen = &w->checks->stores[index % ENTRIES_MAX];

    joins_on_store(w, manager_store(d->member->manager));
    update_hash(d, changes);
    sim_trace_number(&w->trace, d->store_hash);
    if (*seen == 0)
        w->result.entries++;
    else if (*seen != d->store_hash)
        world_fail(w, "%u: its store differs from another manager's at entry %llu",
                   d->computer->index, (unsigned long long)index);
    *seen = d->store_hash;
}

static void check_task(struct world *w, const struct task *before, const struct task *after)
{
    if (after->status.state < before->status.state)
        world_fail(w, "task %.6s goes back from %s to %s", after->id.text,
                   enum_text(&task_state_names, (int)before->status.state),
                   enum_text(&task_state_names, (int)after->status.state));
    if (after->desired_state < before->desired_state)
        world_fail(w, "task %.6s: its desired state goes back", after->id.text);
    if (!id_is_none(&before->node_id) && !id_equal(&before->node_id, &after->node_id))
        world_fail(w, "task %.6s moves to another node", after->id.text);
    if (before->slot != after->slot || !id_equal(&before->service_id, &after->service_id))
        world_fail(w, "task %.6s changes its slot or service", after->id.text);
}

static void trace_volume(struct world *w, const struct volume *v)
{
    const struct computer *at = computer_by_id(w, &v->node_id);

    sim_trace_line(&w->trace, w->clock.now, "   volume %s on %d, epoch %llu: %s, move: %s", v->name,
                   at == NULL ? -1 : (int)at->index, (unsigned long long)v->epoch,
                   enum_text(&volume_state_names, (int)v->state),
                   v->move == NULL ? str_or(v->last_move.error, "none")
                                   : enum_text(&copy_phase_names, (int)v->move->copy.phase));
}

static void trace_change(struct daemon *d, const struct store_change *c)
{
    struct world *w = d->world;

    if (w->trace.text == NULL || c->after == NULL)
        return;
    if (c->kind == OBJECT_TASK) {
        const struct task *t = object_task(c->after);
        struct computer *at = computer_by_id(w, &t->node_id);

        sim_trace_line(&w->trace, w->clock.now, "   task %.6s %s.%llu on %d: %s, wanted %s%s%s",
                       t->id.text, t->service_name, (unsigned long long)t->slot,
                       at == NULL ? -1 : (int)at->index,
                       enum_text(&task_state_names, (int)t->status.state),
                       enum_text(&task_state_names, (int)t->desired_state),
                       str_is_empty(t->status.err) ? "" : ": ", str_or_empty(t->status.err));
    } else if (c->kind == OBJECT_NODE) {
        const struct node *n = object_node(c->after);
        struct computer *at = computer_by_id(w, &n->id);

        sim_trace_line(&w->trace, w->clock.now, "   node %d: %s, %s, %s",
                       at == NULL ? -1 : (int)at->index,
                       enum_text(&node_state_names, (int)n->status.state),
                       enum_text(&availability_names, (int)n->spec.availability),
                       enum_text(&node_role_names, (int)n->spec.role));
    } else if (c->kind == OBJECT_VOLUME) {
        trace_volume(w, object_volume(c->after));
    }
}

void check_reset(struct daemon *d, const struct store *s)
{
    d->store_hash = 0;
    if (!d->loop.dead && !d->world->is_split && manager_of(d) != NULL &&
        manager_store(manager_of(d)) == s)
        compare_store(d, NULL);
}

void check_changes(struct daemon *d, const struct store_changes *changes)
{
    struct world *w = d->world;
    uint64_t index;

    if (d->loop.dead || d->member->manager == NULL || w->is_split)
        return;
    index = store_applied(manager_store(d->member->manager));
    if (w->checks->stores[index % ENTRIES_MAX] == 0) {
        for (size_t i = 0; i < changes->count; i++) {
            const struct store_change *c = &changes->items[i];

            trace_change(d, c);
            if (c->kind == OBJECT_NODE && c->before == NULL && c->after != NULL)
                joins_on_node(w, manager_store(d->member->manager), object_node(c->after));
            if (c->kind == OBJECT_TASK && c->before == NULL && c->after != NULL)
                w->result.moves += object_task(c->after)->rebalanced;
            if (c->kind == OBJECT_TASK && c->before != NULL && c->after != NULL)
                check_task(w, object_task(c->before), object_task(c->after));
        }
        lineage_on_store(w, manager_store(d->member->manager));
        volumes_on_store(w, manager_store(d->member->manager));
        if (w->year == NULL) /* those rules know only the deploys of mix.c */
            check_change_rules(w, manager_store(d->member->manager), changes);
    }
    compare_store(d, changes);
}

/* --- Addresses: of tasks that are not over, on one network */

static void check_address(struct world *w, const struct store *s, const struct task *t,
                          const struct attachment *a)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_TASK, struct task, other) {
        if (id_cmp(&other->id, &t->id) <= 0 || task_state_is_terminal(other->status.state))
            continue;
        for (size_t i = 0; i < other->attachments.count; i++) {
            const struct attachment *b = &other->attachments.items[i];

            if (id_equal(&a->network_id, &b->network_id) && !str_is_empty(a->addr) &&
                !str_is_empty(b->addr) && strcmp(a->addr, b->addr) == 0)
                world_fail(w, "tasks %.6s and %.6s have the same address %s", t->id.text,
                           other->id.text, a->addr);
        }
    }
}

/* A certificate that was issued after the last fault is renewed in time. */
static void check_certificate(const struct computer *c)
{
    if (!c->is_outside && c->daemon != NULL && c->certified_at > c->world->calm_since &&
        c->world->clock.now > c->cert_ends)
        world_fail(c->world, "%u: its certificate expires in a healthy cluster", c->index);
}

void check_periodically(struct world *w)
{
    struct daemon *leader = leading_daemon(w);
    const struct store *s = leader == NULL ? NULL : manager_store(manager_of(leader));
    struct store_iter it;

    for (unsigned i = 0; i < w->computer_count; i++) {
        check_certificate(&w->computers[i]);
        if (w->computers[i].daemon != NULL)
            w->computers[i].ran_at = w->clock.now;
    }
    check_slot_writers(w);
    if (s == NULL)
        return;
    for (unsigned i = 0; i < w->computer_count; i++)
        check_requests(&w->computers[i]);
    if (w->checks->addresses_at == store_applied(s))
        return;
    w->checks->addresses_at = store_applied(s);
    STORE_EACH (&it, s, OBJECT_TASK, struct task, t)
        for (size_t i = 0; i < t->attachments.count && !task_state_is_terminal(t->status.state);
             i++)
            check_address(w, s, t, &t->attachments.items[i]);
}
