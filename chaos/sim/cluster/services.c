/* chaos/sim/cluster/services.c - overlaynet/services.h without packets: which backends a computer sends
 * requests to.
 *
 * What the agent states is in force some time later, and stays in force when the daemon dies: rules are
 * the kernel's. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "chaos/sim/cluster/sim.h"
#include "overlaynet/services.h"

enum { APPLY_MS_MAX = 60, PAUSE_MS = 200 };

struct sim_backend {
    struct id endpoint, service, network;
    bool ready, has_target;
    uint16_t target; /* of the published port, instead of its service's */
};

struct overlay_services {
    struct daemon *daemon;
    struct omap stated;           /* network and endpoint id -> struct sim_backend *, owned */
    struct sim_backend published; /* where MIX_PORT leads: its service, network and target */
    bool is_due;                  /* changes will be in force soon */
    void (*on_applied)(void *ctx);
    void *applied_ctx;
    uint64_t awaited; /* number of the call that waits */
};

struct overlay_services *services_begin(struct daemon *d)
{
    struct overlay_services *s = calloc(1, sizeof(*s));

    CHECK(s != NULL);
    s->daemon = d;
    omap_init(&s->stated);
    return s;
}

void services_end(struct overlay_services *s)
{
    omap_free_records(&s->stated);
    free(s);
}

void routes_clear(struct computer *c)
{
    omap_free_records(&c->routes);
}

int overlay_services_open(const struct overlay_services_config *cfg, struct overlay_services **out,
                          UNUSED struct errmsg *why)
{
    *out = daemon_of_loop(cfg->loop)->services;
    return 0;
}

void overlay_services_close(UNUSED struct overlay_services *s, void (*done)(void *ctx), void *ctx)
{
    if (done != NULL)
        done(ctx);
}

void overlay_services_follow(struct overlay_services *s)
{
    omap_free_records(&s->stated);
}

void overlay_services_suspect(UNUSED struct overlay_services *s, UNUSED const struct id *node_id,
                              UNUSED bool suspect)
{
}

/* --- In force */

/* A task that gets its requests at another port is as good as stopped. */
static void check_target(const struct overlay_services *s, const struct sim_backend *b)
{
    struct world *w = s->daemon->world;
    unsigned target = b->has_target ? b->target : s->published.target;

    if (!s->daemon->has_whole_rows || !b->ready || !id_equal(&b->service, &s->published.service) ||
        !id_equal(&b->network, &s->published.network))
        return;
    for (unsigned i = 0; i < w->computer_count; i++) {
        const struct sim_container *k = container_find(&w->computers[i], b->endpoint.text);

        if (k != NULL && k->state == CONTAINER_RUNNING && k->port != target)
            world_fail(w, "%u: task %.6s listens on port %u, but gets its requests at %u",
                       s->daemon->computer->index, b->endpoint.text, k->port, target);
    }
}

static void apply(struct overlay_services *s)
{
    struct omap *routes = &s->daemon->computer->routes;

    omap_free_records(routes);
    for (const struct omap_node *n = omap_first(&s->stated); n != NULL; n = omap_next(n)) {
        struct sim_backend *copy = malloc(sizeof(*copy));

        CHECK(copy != NULL);
        *copy = *(const struct sim_backend *)omap_value(n);
        check_target(s, copy);
        CHECK(omap_set(routes, omap_key(n), copy) == 0);
    }
    check_requests(s->daemon->computer);
}

static void on_due(void *ctx, UNUSED uint64_t arg)
{
    struct overlay_services *s = ctx;

    s->is_due = false;
    apply(s);
}

static void change(struct overlay_services *s)
{
    if (s->is_due)
        return;
    s->is_due = true;
    loop_after(&s->daemon->loop, prng_range(&s->daemon->computer->prng, 1, PAUSE_MS) * NS_PER_MS,
               on_due, s, 0);
}

static void on_applied(void *ctx, uint64_t number)
{
    struct overlay_services *s = ctx;
    void (*done)(void *ctx) = s->on_applied;

    if (done == NULL || number != s->awaited)
        return;
    s->on_applied = NULL;
    apply(s);
    done(s->applied_ctx);
}

void overlay_services_when_applied(struct overlay_services *s, void (*done)(void *ctx), void *ctx)
{
    s->on_applied = done;
    s->applied_ctx = ctx;
    s->awaited++;
    if (done != NULL && !s->daemon->loop.dead)
        loop_after(&s->daemon->loop,
                   prng_range(&s->daemon->computer->prng, 1, APPLY_MS_MAX) * NS_PER_MS, on_applied,
                   s, s->awaited);
}

/* The first backend of `service` (NULL: any) that the computer sends requests to, after `after`. */
const struct id *route_next(const struct computer *c, const struct id *service,
                            const struct omap_node **after)
{
    const struct omap_node *n = *after == NULL ? omap_first(&c->routes) : omap_next(*after);

    for (; n != NULL; n = omap_next(n)) {
        const struct sim_backend *b = omap_value(n);

        *after = n;
        if (b->ready && (service == NULL || id_equal(&b->service, service)))
            return &b->endpoint;
    }
    return NULL;
}

/* --- Desired state */

static struct slice key_of(const struct id *network, const struct id *endpoint,
                           char out[2 * ID_LEN])
{
    memcpy(out, network->text, ID_LEN);
    memcpy(out + ID_LEN, endpoint->text, ID_LEN);
    return slice_of(out, 2 * ID_LEN);
}

int overlay_backend_set(struct overlay_services *s, const struct overlay_backend *backend)
{
    char text[2 * ID_LEN];
    struct slice key = key_of(&backend->network_id, &backend->endpoint_id, text);
    struct sim_backend *b = omap_open_record(&s->stated, key, sizeof(*b));

    CHECK(b != NULL);
    *b = (struct sim_backend){ .endpoint = backend->endpoint_id,
                               .service = backend->service_id,
                               .network = backend->network_id,
                               .ready = backend->ready && !backend->gateway,
                               .has_target = backend->target_count > 0 };
    if (b->has_target)
        b->target = backend->targets[0].target_port;
    change(s);
    return 0;
}

void overlay_backend_remove(struct overlay_services *s, const struct id *network_id,
                            const struct id *endpoint_id)
{
    char text[2 * ID_LEN];

    free(omap_remove(&s->stated, key_of(network_id, endpoint_id, text)));
    change(s);
}

void overlay_services_settle(struct overlay_services *s)
{
    change(s);
}

int overlay_service_set(struct overlay_services *s, const struct overlay_service *service)
{
    if (service->port_count > 0 && service->ports[0].published_port == MIX_PORT) {
        s->published = (struct sim_backend){ .service = service->service_id,
                                             .network = service->network_id,
                                             .target = service->ports[0].target_port };
        change(s);
    }
    return 0;
}

void overlay_service_remove(UNUSED struct overlay_services *s, UNUSED const struct id *network_id,
                            UNUSED const struct id *service_id)
{
}

/* Backends of such a node are not ready in the rows either. */
void overlay_services_reachable(UNUSED struct overlay_services *s, UNUSED const struct id *node_id,
                                UNUSED bool reachable)
{
}

bool overlay_services_ip6(void)
{
    return true;
}

struct attach {
    uv_work_t req;
    overlay_done done;
    void *ctx;
};

static void nothing(UNUSED uv_work_t *req)
{
}

static void after_attach(uv_work_t *req, UNUSED int status)
{
    struct attach *a = CONTAINER_OF(req, struct attach, req);

    a->done(a->ctx, 0, "");
    free(a);
}

void overlay_services_attach(struct overlay_services *s,
                             UNUSED const struct overlay_sandbox *sandbox,
                             UNUSED const struct overlay_allow *allow, overlay_done done, void *ctx)
{
    struct attach *a = calloc(1, sizeof(*a));

    CHECK(a != NULL);
    *a = (struct attach){ .done = done, .ctx = ctx };
    loop_work(&s->daemon->loop, prng_range(&s->daemon->computer->prng, 100, 4000) * NS_PER_US,
              &a->req, nothing, after_attach);
}

int overlay_services_allow(UNUSED struct overlay_services *s, UNUSED const struct id *sandbox_id,
                           UNUSED const struct overlay_allow *allow)
{
    return 0;
}

const struct overlay_refusal *overlay_services_refusals(UNUSED const struct overlay_services *s,
                                                        size_t *out_count)
{
    *out_count = 0;
    return NULL;
}

void overlay_services_detach(UNUSED struct overlay_services *s, UNUSED const struct id *sandbox_id)
{
}
