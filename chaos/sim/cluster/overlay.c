/* chaos/sim/cluster/overlay.c - overlaynet's contract without a network: which networks are
 * stated, and which sandboxes a computer holds, for they outlive the daemon. */
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "chaos/sim/cluster/sim.h"

struct sim_sandbox {
    struct id id;
    struct id networks[OVERLAY_ATTACHMENTS_MAX];
    size_t network_count;
    const struct daemon *asked; /* the life that last wanted it */
};

struct overlay {
    struct daemon *daemon;
    struct omap networks; /* ids that are stated */
};

struct op {
    uv_work_t req;
    struct overlay *overlay;
    bool destroys;
    struct sim_sandbox sandbox;
    overlay_done done;
    void *ctx;
    int err;
};

struct overlay *overlay_begin(struct daemon *d)
{
    struct overlay *o = calloc(1, sizeof(*o));

    CHECK(o != NULL);
    o->daemon = d;
    omap_init(&o->networks);
    return o;
}

void overlay_end(struct overlay *o)
{
    omap_deinit(&o->networks);
    free(o);
}

void sandboxes_clear(struct computer *c)
{
    omap_free_records(&c->sandboxes);
}

/* --- Life: the daemon owns the overlay, so that operations may outlast the member */

int overlay_open(const struct overlay_config *cfg, struct overlay **out, UNUSED struct errmsg *why)
{
    *out = daemon_of_loop(cfg->loop)->overlay;
    return 0;
}

void overlay_close(UNUSED struct overlay *o, void (*done)(void *ctx), void *ctx)
{
    if (done != NULL)
        done(ctx);
}

void overlay_stop_events(UNUSED struct overlay *o)
{
}

int overlay_join(UNUSED struct overlay *o, UNUSED const struct overlay_identity *identity,
                 UNUSED struct errmsg *why)
{
    return 0;
}

void overlay_leave(struct overlay *o)
{
    if (o->daemon->loop.dead)
        return;
    omap_deinit(&o->networks);
    omap_init(&o->networks);
    sandboxes_clear(o->daemon->computer);
    routes_clear(o->daemon->computer);
}

void overlay_status(const struct overlay *o, struct overlay_status *out)
{
    *out = (struct overlay_status){ .peers = o->daemon->world->computer_count - 1 };
    if (o->daemon->world->clock.now < o->daemon->computer->network_fails_until)
        out->host_error = "cannot set the firewall rules";
}

struct overlay_unrouted overlay_unrouted(UNUSED const struct overlay *o)
{
    return (struct overlay_unrouted){ "", "" };
}

/* --- Desired state */

int overlay_network_set(struct overlay *o, const struct overlay_network *network)
{
    return omap_set(&o->networks, id_slice(&network->id), o);
}

static bool is_attached(const struct overlay *o, const struct id *network)
{
    const struct omap *all = &o->daemon->computer->sandboxes;

    for (const struct omap_node *n = omap_first(all); n != NULL; n = omap_next(n)) {
        const struct sim_sandbox *s = omap_value(n);

        for (size_t i = 0; i < s->network_count; i++)
            if (id_equal(&s->networks[i], network))
                return true;
    }
    return false;
}

int overlay_network_remove(struct overlay *o, const struct id *network_id)
{
    if (is_attached(o, network_id))
        return ERR_IN_USE;
    (void)omap_remove(&o->networks, id_slice(network_id));
    return 0;
}

int overlay_peer_set(UNUSED struct overlay *o, UNUSED const struct overlay_peer *peer)
{
    return 0;
}

/* No peer has a path, so gossip's detours take the links. */
/* Only a path through a relay is reported. */
int overlay_peer_status(const struct overlay *o, const struct id *node_id,
                        struct overlay_peer_status *out)
{
    const struct computer *c = o->daemon->computer, *peer = computer_by_id(c->world, node_id);

    if (peer == NULL || computer_may_dial(c, peer) || computer_may_dial(peer, c))
        return ERR_NOT_FOUND;
    *out = (struct overlay_peer_status){ .up = true, .route = OVERLAY_ROUTE_RELAY, .cipher = "" };
    return 0;
}

bool overlay_is_seen_at(UNUSED const struct overlay *o, UNUSED const struct ip_addr *addr)
{
    return false;
}

void overlay_peer_suggest(UNUSED struct overlay *o, UNUSED const struct id *node_id,
                          UNUSED const struct ip_addr *host)
{
}

bool overlay_send(UNUSED struct overlay *o, UNUSED const struct id *to, UNUSED struct slice message)
{
    return false;
}

void overlay_carried(UNUSED struct overlay *o, UNUSED struct slice packet)
{
}

bool overlay_may_forward(UNUSED struct overlay *o, UNUSED struct slice packet)
{
    return false;
}

void overlay_peer_remove(UNUSED struct overlay *o, UNUSED const struct id *node_id)
{
}

int overlay_endpoint_set(struct overlay *o, const struct overlay_endpoint *endpoint)
{
    bool known = omap_get(&o->networks, id_slice(&endpoint->network_id)) != NULL;

    return known ? 0 : ERR_NOT_FOUND;
}

void overlay_endpoint_remove(UNUSED struct overlay *o, UNUSED const struct id *network_id,
                             UNUSED const struct id *endpoint_id)
{
}

/* Removes what the previous daemon created and this one has not requested. */
void overlay_settle(struct overlay *o)
{
    struct omap *all = &o->daemon->computer->sandboxes;
    const struct omap_node *n = omap_first(all);

    while (n != NULL && !o->daemon->loop.dead) {
        struct sim_sandbox *s = omap_value(n);

        n = omap_next(n);
        if (s->asked == o->daemon)
            continue;
        (void)omap_remove(all, id_slice(&s->id));
        free(s);
    }
}

/* --- Sandboxes */

static void make(struct op *op)
{
    struct omap *all = &op->overlay->daemon->computer->sandboxes;
    struct sim_sandbox *s;

    for (size_t i = 0; i < op->sandbox.network_count; i++)
        if (omap_get(&op->overlay->networks, id_slice(&op->sandbox.networks[i])) == NULL) {
            op->err = ERR_NOT_FOUND;
            return;
        }
    s = omap_open_record(all, id_slice(&op->sandbox.id), sizeof(*s));
    CHECK(s != NULL);
    *s = op->sandbox;
    s->asked = op->overlay->daemon;
}

static void take_effect(uv_work_t *req)
{
    struct op *op = CONTAINER_OF(req, struct op, req);
    struct daemon *d = op->overlay->daemon;

    if (d->loop.dead)
        return;
    if (op->destroys)
        free(omap_remove(&d->computer->sandboxes, id_slice(&op->sandbox.id)));
    else
        make(op);
}

static void answer(uv_work_t *req, UNUSED int status)
{
    struct op *op = CONTAINER_OF(req, struct op, req);

    op->done(op->ctx, op->err, op->err < 0 ? err_text(op->err) : "");
    free(op);
}

static struct op *op_new(struct overlay *o, const struct id *id, overlay_done done, void *ctx)
{
    struct op *op = calloc(1, sizeof(*op));

    CHECK(op != NULL);
    op->overlay = o;
    op->sandbox.id = *id;
    op->done = done;
    op->ctx = ctx;
    return op;
}

static void op_start(struct op *op)
{
    struct daemon *d = op->overlay->daemon;

    loop_work(&d->loop, prng_range(&d->computer->prng, 100, 6000) * NS_PER_US, &op->req,
              take_effect, answer);
}

void overlay_sandbox_create(struct overlay *o, const struct overlay_sandbox *sandbox,
                            overlay_done done, void *ctx)
{
    struct op *op = op_new(o, &sandbox->id, done, ctx);

    for (size_t i = 0; i < sandbox->attachment_count; i++)
        op->sandbox.networks[op->sandbox.network_count++] = sandbox->attachments[i].network_id;
    op_start(op);
}

void overlay_sandbox_destroy(struct overlay *o, const struct id *sandbox_id, overlay_done done,
                             void *ctx)
{
    struct op *op = op_new(o, sandbox_id, done, ctx);

    op->destroys = true;
    op_start(op);
}

struct ip_addr overlay_sandbox_egress(UNUSED const struct overlay *o,
                                      UNUSED const struct id *sandbox_id)
{
    return (struct ip_addr){ 0 };
}

void overlay_sandbox_netns(UNUSED const struct overlay *o, const struct id *sandbox_id,
                           char out[OVERLAY_PATH_MAX])
{
    (void)snprintf(out, OVERLAY_PATH_MAX, "/run/netns/%s", sandbox_id->text);
}
