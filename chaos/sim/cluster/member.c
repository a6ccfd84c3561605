/* chaos/sim/cluster/member.c - What member_join.c and member_enroll.c of node/member call: files,
 * addresses and the opening of the parts, on a simulated computer. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/sim/cluster/listener.h"
#include "chaos/sim/cluster/sim.h"
#include "node/member/member_impl.h"

#define SETTLE_NS (30 * NS_PER_S) /* as in member_parts.c */

static struct daemon *daemon_of(const struct member *m)
{
    return m->cfg.ctx;
}

static void make_keys(struct computer *c)
{
    uint8_t seed[NODE_KEYS_SEED_LEN];

    prng_bytes(&c->prng, seed, sizeof(seed));
    node_keys_init(&c->keys, seed);
    c->has_keys = true;
}

/* --- For the simulator */

struct member *membership_of(struct daemon *d)
{
    if (d->member != NULL)
        return d->member;
    d->member = calloc(1, sizeof(*d->member));
    CHECK(d->member != NULL);
    if (!d->computer->has_keys)
        make_keys(d->computer);
    d->member->cfg = (struct member_config){ .loop = &d->loop.uv, .ctx = d };
    d->member->identity.keys = d->computer->keys;
    d->member->state = d->computer->is_outside ? MEMBER_NONE : MEMBER_ACTIVE;
    return d->member;
}

/* Renewals are not simulated: a node has the certificate of its role when it needs to show one. */
static void certify(const struct daemon *d, struct identity *self)
{
    const struct world *w = d->world;
    enum node_role role = d->manager != NULL ? ROLE_MANAGER : ROLE_WORKER;

    if (self->is_member && self->cert.role == role)
        return;
    self->cert = (struct cert){ .cluster = w->cluster, .node = d->computer->id, .role = role };
    memcpy(self->cert.identity_key, self->keys.identity_key, CLUSTER_KEY_LEN);
    memcpy(self->cert.static_key, self->keys.static_key, CLUSTER_KEY_LEN);
    CHECK(ca_issue(&w->ca, &self->cert, clock_wall()) == 0);
    self->trust =
        (struct trust){ .cluster = w->cluster, .root_count = 1, .roots = { ca_root(&w->ca) } };
    self->is_member = true;
}

static void on_enroll(void *ctx, const struct link_enrollment *request)
{
    joins_on_request(daemon_of(ctx), request->identity_key);
    enroll_on_request(ctx, request);
}

void membership_accept(struct daemon *d, uv_stream_t *listener)
{
    struct member *m = membership_of(d);

    if (m->links == NULL)
        m->links =
            listener_open(&d->loop.uv, &(struct links_events){ .ctx = m, .on_enroll = on_enroll });
    certify(d, &m->identity);
    listener_accept(m->links, &m->identity, listener);
}

void membership_on_manager(struct daemon *d)
{
    if (d->member != NULL)
        join_on_manager(d->member);
}

void membership_end(struct daemon *d)
{
    struct member *m = d->member;

    if (m == NULL)
        return;
    member_finish(m, ERR_CLOSED, "the daemon has ended");
    if (m->enroll != NULL) {
        enroll_cancel(m->enroll);
        CHECK(loop_run_dead(&d->loop, &m->is_closing));
    }
    if (m->links != NULL)
        listener_close(m->links);
    str_list_clear(&m->file.managers);
    str_list_clear(&m->file.manager_addrs);
    free(m);
    d->member = NULL;
}

/* --- member.c */

struct manager *member_manager(const struct member *m)
{
    const struct daemon *d = daemon_of(m);

    return d->closing_manager || d->stopping || d->loop.dead ? NULL : d->manager;
}

int member_begin(struct member *m, member_done done, void *owner)
{
    CHECK(m->state == MEMBER_NONE);
    m->state = MEMBER_PENDING;
    m->error[0] = '\0';
    m->done = done;
    m->done_owner = owner;
    return 0;
}

void member_finish(struct member *m, int err, const char *why)
{
    member_done done = m->done;

    m->done = NULL;
    if (done != NULL)
        done(m->done_owner, err, why);
}

void member_serve(struct member *m)
{
    daemon_serve(daemon_of(m));
}

/* --- member_parts.c */

static void on_settled(void *ctx, uint64_t arg)
{
    (void)arg;
    join_is_late(ctx);
}

int member_activate(struct member *m)
{
    daemon_open_parts(daemon_of(m));
    loop_after(&daemon_of(m)->loop, SETTLE_NS, on_settled, m, 0);
    return 0;
}

int member_describe(const struct member *m, struct node_description *out)
{
    return fields_copy(&node_description_type, &daemon_of(m)->computer->description, out);
}

bool member_enroll_is_over(struct member *m)
{
    m->enroll = NULL;
    m->is_closing = daemon_of(m)->loop.dead;
    return m->is_closing;
}

/* The keys go, as in member_wipe(). */
void member_abandon(struct member *m, int err)
{
    struct computer *c = daemon_of(m)->computer;

    m->state = MEMBER_NONE;
    member_finish(m, err, m->error);
    make_keys(c);
    m->identity = (struct identity){ .keys = c->keys };
}

/* --- member_files.c, member_address.c */

int member_save(struct member *m)
{
    struct computer *c = daemon_of(m)->computer;

    joins_on_grant(c, &m->identity.cert);
    if (disk_fails(c))
        return -EIO;
    c->id = m->identity.cert.node;
    c->is_outside = false;
    c->joined_at = c->world->clock.now;
    c->member.manager_count = MIN(m->file.managers.count, (size_t)COMPUTERS_MAX);
    for (size_t i = 0; i < c->member.manager_count; i++)
        CHECK(id_parse(slice_of_str(m->file.managers.items[i]), &c->member.managers[i]) == 0);
    return 0;
}

int member_read_data_key(struct member *m)
{
    (void)m; /* a computer's key and addresses follow from its index */
    return 0;
}

int member_set_addresses(struct member *m, const struct member_address_request *r)
{
    (void)r;
    return member_resolve_addresses(m);
}

int member_resolve_addresses(struct member *m)
{
    (void)m;
    return 0;
}
