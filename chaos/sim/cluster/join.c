/* chaos/sim/cluster/join.c - Users who join computers by token or make them leave, and the rules.
 *
 * Each runs the command until it succeeds, now and then with a bad token or right after a rotation.
 * A token is outdated if a manager had applied its rotation when the command began; one that is
 * rotated while the command runs may be accepted or refused. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "chaos/sim/cluster/sim.h"
#include "node/daemon/member/member.h"
#include "node/shared/identity/token.h"
#include "node/shared/object/membership.h"

#define PATIENCE_NS (60 * NS_PER_S) /* of the command */
#define LEAVE_NS    (15 * NS_PER_S) /* about: its tasks are drained and stopped */

enum { REMOTES_MAX = 3 };

enum token_kind { TOKEN_CURRENT, TOKEN_OUTDATED, TOKEN_WRONG, TOKEN_FOREIGN, TOKEN_KINDS };
static const char *const token_names[TOKEN_KINDS] = { "the current", "an outdated", "a wrong",
                                                      "another cluster's" };

struct secrets {
    uint8_t current[TOKEN_SECRET_LEN], outdated[TOKEN_SECRET_LEN];
};

struct joiner {
    struct world *world;
    struct computer *computer;
    struct prng prng;
    enum node_role role;

    /* The last command. */
    bool is_running, is_leaving;
    uint8_t key[CLUSTER_KEY_LEN];
    bool has_added_node, was_heard;
    mono_ns began;
    enum token_kind kind;
    struct join_token token;
};

struct joins {
    struct joiner joiners[COMPUTERS_MAX]; /* by computer */
    struct secrets worker, manager;
    uint8_t root[CLUSTER_KEY_LEN];
    uint64_t version;     /* of the cluster's object that they are from */
    struct omap entitled; /* identity key that came with a current token -> struct joiner * */
};

static void think(struct joiner *j, uint64_t most_ms);

static struct secrets *secrets_of(const struct joiner *j)
{
    return j->role == ROLE_MANAGER ? &j->world->joins->manager : &j->world->joins->worker;
}

/* NULL: no computer has this key any more. */
static struct joiner *joiner_with_key(const struct world *w, const uint8_t key[CLUSTER_KEY_LEN])
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (memcmp(w->joins->joiners[i].key, key, CLUSTER_KEY_LEN) == 0)
            return &w->joins->joiners[i];
    return NULL;
}

/* --- Rules */

static void note_secret(struct secrets *s, const struct bytes *stored)
{
    if (memcmp(s->current, stored->ptr, TOKEN_SECRET_LEN) == 0)
        return;
    memcpy(s->outdated, s->current, TOKEN_SECRET_LEN);
    memcpy(s->current, stored->ptr, TOKEN_SECRET_LEN);
}

void joins_on_store(struct world *w, const struct store *s)
{
    const struct cluster *c = store_the_cluster(s);

    if (c == NULL || c->version.index <= w->joins->version)
        return;
    w->joins->version = c->version.index;
    memcpy(w->joins->root, c->roots.items[0].public_key, CLUSTER_KEY_LEN);
    note_secret(&w->joins->worker, &c->join.worker);
    note_secret(&w->joins->manager, &c->join.manager);
}

void joins_on_restore(struct world *w, const struct store *s)
{
    w->joins->version = 0;
    joins_on_store(w, s);
}

void joins_on_node(struct world *w, const struct store *s, const struct node *added)
{
    struct joiner *j;
    struct store_iter it;

    if (w->birth_step == 0) /* the first node */
        return;
    j = omap_get(&w->joins->entitled, slice_of(added->identity_key, CLUSTER_KEY_LEN));
    if (j == NULL) {
        world_fail(w, "%s is admitted without a current token", added->description.hostname);
        return;
    }
    if (added->spec.role != j->role)
        world_fail(w, "%u: its node has not the role of its token", j->computer->index);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (!id_equal(&n->id, &added->id) &&
            memcmp(n->identity_key, added->identity_key, CLUSTER_KEY_LEN) == 0)
            world_fail(w, "%u: a repeated request adds a second node", j->computer->index);
    if (j->was_heard && joiner_with_key(w, added->identity_key) == j)
        j->has_added_node = true;
}

void joins_on_grant(struct computer *c, const struct cert *cert)
{
    const struct joiner *j = &c->world->joins->joiners[c->index];

    if (c->world->birth_step == 0)
        return;
    if (j->kind != TOKEN_CURRENT)
        world_fail(c->world, "%u gets a certificate for %s token", c->index, token_names[j->kind]);
    if (cert->role != j->role)
        world_fail(c->world, "%u: its certificate has not the role of its token", c->index);
}

/* The next command has new keys: a node that this one has added stays behind. */
static void check_failure(const struct joiner *j, int err, const char *why)
{
    struct world *w = j->world;
    bool is_current =
        j->kind == TOKEN_CURRENT && token_secret_equal(j->token.secret, secrets_of(j)->current);

    if (!is_current || err == -EIO || err == -ENOENT ||
        err == ERR_CLOSED) /* its disk, its daemon */
        return;
    if (err == ERR_UNAUTHENTICATED || err == ERR_WRONG_CLUSTER || err == ERR_CONFLICT)
        world_fail(w, "%u: the current token is refused: %s", j->computer->index, why);
    if (j->has_added_node && w->clock.now < j->began + PATIENCE_NS)
        world_fail(w, "%u gives up early and leaves its node behind: %s", j->computer->index, why);
}

static const struct node *abandoned_node(const struct world *w, const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (computer_by_id(w, &n->id) == NULL && joiner_with_key(w, n->identity_key) == NULL)
            return n;
    return NULL;
}

const char *joins_unsettled(const struct world *w, const struct store *s)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (w->joins->joiners[i].is_leaving)
            return "a node does not leave";
        else if ((w->is_born || i < w->founder_count) &&
                 (w->computers[i].is_outside || w->joins->joiners[i].is_running))
            return "a join does not complete";
    return abandoned_node(w, s) != NULL ? "a node that left or failed to join cannot be removed"
                                        : NULL;
}

/* --- Faults: a join is too short for those that come at random times */

static void strike_soon(struct joiner *j, struct computer *victim)
{
    const struct cluster_options *o = &j->world->options;

    adversary_strike(victim, prng_below(&j->prng, 8 * (o->delay_us + o->disk_us) + 1) * NS_PER_US);
}

typeof(enroll_on_request) __real_enroll_on_request, __wrap_enroll_on_request;

void __wrap_enroll_on_request(void *ctx, const struct link_enrollment *request)
{
    struct daemon *at = running_daemon();
    struct joiner *j = joiner_with_key(at->world, request->identity_key);

    if (manager_of(at) != NULL) /* it may have applied entries while it opened */
        joins_on_store(at->world, manager_store(manager_of(at)));
    __real_enroll_on_request(ctx, request);
    if (j == NULL || request->kind != ENROLL_JOIN)
        return;
    j->was_heard = true;
    if (j->kind == TOKEN_CURRENT && prng_chance(&j->prng, 0.5))
        strike_soon(j, prng_chance(&j->prng, 0.7) ? at->computer : j->computer);
}

/* --- The command */

static void on_done(void *owner, int err, const char *why)
{
    struct joiner *j = owner;
    struct world *w = j->world;

    j->is_running = false;
    if (w->over)
        return;
    sim_trace_line(&w->trace, w->clock.now, "%u: join: %s", j->computer->index,
                   err == 0 ? "done" : why);
    if (!j->computer->is_outside) {
        w->result.joins++;
        return;
    }
    w->result.failed_joins++;
    if (j->computer->daemon != NULL)
        check_failure(j, err, why);
    think(j, 2000);
}

/* Managers, running or not, and now and then a computer that is none. */
static size_t choose_remotes(struct joiner *j, const char *out[REMOTES_MAX])
{
    const struct world *w = j->world;
    size_t wanted = prng_range(&j->prng, 1, REMOTES_MAX), count = 0;

    while (count < wanted) {
        const struct computer *c = &w->computers[prng_below(&j->prng, w->computer_count)];

        if (c->is_manager || (w->is_born && prng_chance(&j->prng, 0.05)))
            out[count++] = c->address;
    }
    return count;
}

static void make_token(struct joiner *j)
{
    const struct secrets *s = secrets_of(j);

    token_init(&j->token, j->world->joins->root,
               j->kind == TOKEN_OUTDATED ? s->outdated : s->current);
    if (j->kind == TOKEN_WRONG)
        j->token.secret[prng_below(&j->prng, TOKEN_SECRET_LEN)] ^= 1;
    if (j->kind == TOKEN_FOREIGN)
        j->token.root_digest[prng_below(&j->prng, CLUSTER_KEY_LEN)] ^= 1;
}

static bool takes_commands(const struct daemon *d)
{
    return d != NULL && d->member != NULL && !d->stopping &&
           d->loop.paused_until <= d->world->clock.now;
}

static void run_command(struct joiner *j, enum token_kind kind)
{
    struct world *w = j->world;
    struct daemon *d = j->computer->daemon;
    const char *remotes[REMOTES_MAX];
    char token[TOKEN_LEN + 1];
    struct join_params join = { .remotes = remotes, .token = token };
    struct sim_loop *before;

    if (j->is_running || !j->computer->is_outside)
        return;
    if (!takes_commands(d)) {
        think(j, 2000);
        return;
    }
    j->is_running = true;
    j->has_added_node = j->was_heard = false;
    j->began = w->clock.now;
    j->kind = kind;
    make_token(j);
    token_format(&j->token, token);
    join.remote_count = choose_remotes(j, remotes);
    sim_trace_line(&w->trace, w->clock.now, "%u: joins as a %s with %s token, first at %s",
                   j->computer->index, enum_text(&node_role_names, (int)j->role), token_names[kind],
                   remotes[0]);
    before = loop_enter(&d->loop);
    member_join(d->member, &join, on_done, j);
    loop_leave(before);
    if (!j->is_running) /* it has failed before it could send a request */
        return;
    memcpy(j->key, d->member->identity.keys.identity_key, CLUSTER_KEY_LEN);
    if (kind == TOKEN_CURRENT)
        CHECK(omap_set(&w->joins->entitled, slice_of(j->key, CLUSTER_KEY_LEN), j) == 0);
}

/* --- Leaving */

static void on_left(void *owner, int err, const char *why)
{
    struct joiner *j = owner;
    struct computer *c = j->computer;
    struct world *w = j->world;

    j->is_leaving = false;
    sim_trace_line(&w->trace, w->clock.now, "%u: leave: %s", c->index, err == 0 ? "done" : why);
    if (err == 0 && !c->is_outside)
        world_fail(w, "%u has left, but is still a member on its disk", c->index);
    if (err == 0 && !list_is_empty(&c->containers))
        world_fail(w, "%u has left, but still has containers of tasks", c->index);
    w->result.leaves += err == 0;
}

/* A manager that is cut off leaves without a demotion: the others must keep their majority. */
static bool can_spare_manager(struct world *w)
{
    const struct manager *leader = manager_of(leading_daemon(w));

    return leader != NULL && w->options.roles == 0 && manager_voter_count(leader) >= 3 &&
           joins_unsettled(w, manager_store(leader)) == NULL;
}

void joins_leave(struct computer *c)
{
    struct joiner *j = &c->world->joins->joiners[c->index];
    struct sim_loop *before;

    if (!takes_commands(c->daemon) || c->is_outside || j->is_running || j->is_leaving ||
        (c->is_manager && !can_spare_manager(c->world)))
        return;
    sim_trace_line(&c->world->trace, c->world->clock.now, "%u: leaves", c->index);
    j->is_leaving = true;
    c->world->calm_since = MAX(c->world->calm_since, c->world->clock.now + LEAVE_NS);
    before = loop_enter(&c->daemon->loop);
    member_leave(c->daemon->member, c->is_manager ? LEAVE_FORCED : LEAVE_CAREFULLY, on_left, j);
    loop_leave(before);
}

/* --- Administration */

static struct daemon *willing_leader(struct world *w)
{
    struct daemon *d = leading_daemon(w);

    return d == NULL || d->stopping ? NULL : d;
}

static void on_rotated(void *owner, int err, const struct errmsg *why)
{
    struct joiner *j = owner;

    if (j->world->over)
        return;
    sim_trace_line(&j->world->trace, j->world->clock.now, "admin: rotate a token: %s",
                   err == 0 ? "done" : why->text);
    run_command(j, prng_chance(&j->prng, 0.5) ? TOKEN_CURRENT : TOKEN_OUTDATED);
}

static void rotate(struct joiner *j, struct daemon *at)
{
    struct sim_loop *before = loop_enter(&at->loop);
    uint8_t secret[TOKEN_SECRET_LEN];
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit a;

    prng_bytes(&j->prng, secret, sizeof(secret));
    manager_admit(manager_of(at), &a, &t, &why);
    CHECK(admit_rotate(&a, j->role == ROLE_MANAGER ? ROTATE_MANAGER_TOKEN : ROTATE_WORKER_TOKEN,
                       slice_of(secret, sizeof(secret))) == 0);
    manager_propose(manager_of(at), &t, on_rotated, j);
    loop_leave(before);
    loop_poke(&at->loop);
}

static void on_tidied(void *owner, int err, const struct errmsg *why)
{
    struct world *w = owner;

    sim_trace_line(&w->trace, w->clock.now, "admin: demote or remove an abandoned node: %s",
                   err == 0 ? "done" : why->text);
}

void joins_tidy(struct world *w)
{
    struct daemon *at = willing_leader(w);
    const struct node *n = at == NULL ? NULL : abandoned_node(w, manager_store(manager_of(at)));
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct sim_loop *before;
    const struct node *own;
    struct admit a;
    int rc;

    if (n == NULL)
        return;
    before = loop_enter(&at->loop);
    manager_admit(manager_of(at), &a, &t, &why);
    own = store_node(a.store, &at->computer->cert.node);
    if (own != NULL &&
        own->spec.role == ROLE_WORKER) /* the abandoned node may be the last manager by role */
        rc = admit_node_update(&a, &own->id, own->version.index,
                               &(struct node_spec){ .role = ROLE_MANAGER });
    else if (n->spec.role == ROLE_MANAGER)
        rc = admit_node_update(&a, &n->id, n->version.index,
                               &(struct node_spec){ .role = ROLE_WORKER });
    else
        rc = admit_node_remove(&a, &n->id,
                               n->status.state == NODE_READY ? ADMIT_CAREFUL : ADMIT_FORCE);
    if (rc == 0)
        manager_propose(manager_of(at), &t, on_tidied, w);
    else
        on_tidied(w, rc, &why);
    fields_deinit(&transaction_type, &t);
    loop_leave(before);
    loop_poke(&at->loop);
}

/* --- Life */

static void on_thought(void *ctx, UNUSED uint64_t arg)
{
    struct joiner *j = ctx;
    struct daemon *leader = willing_leader(j->world);

    if (j->world->over)
        return;
    if (j->world->healing || !j->world->is_born || prng_chance(&j->prng, 0.3))
        run_command(j, TOKEN_CURRENT);
    else if (leader != NULL && prng_chance(&j->prng, 0.5))
        rotate(j, leader);
    else
        run_command(j, (enum token_kind)prng_below(&j->prng, TOKEN_KINDS));
}

static void think(struct joiner *j, uint64_t most_ms)
{
    sim_clock_after(&j->world->clock, prng_range(&j->prng, 0, most_ms) * NS_PER_MS, on_thought, j,
                    0);
}

void joins_init(struct world *w)
{
    w->joins = calloc(1, sizeof(*w->joins));
    CHECK(w->joins != NULL);
    omap_init(&w->joins->entitled);
    for (unsigned i = 0; i < w->computer_count; i++)
        w->joins->joiners[i] =
            (struct joiner){ .world = w,
                             .computer = &w->computers[i],
                             .prng = prng_fork(&w->computers[i].prng, "joiner"),
                             .role = i < w->options.managers ? ROLE_MANAGER : ROLE_WORKER };
}

void joins_begin(struct computer *c, uint64_t within_ms)
{
    if (!c->world->over)
        think(&c->world->joins->joiners[c->index], within_ms);
}

void joins_as(struct computer *c, enum node_role role)
{
    c->world->joins->joiners[c->index].role = role;
}

void joins_deinit(struct world *w)
{
    omap_deinit(&w->joins->entitled);
    free(w->joins);
}
