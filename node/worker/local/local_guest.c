/* node/worker/local/local_guest.c - Gives a build a sandbox on this host's default network. */
#include "node/worker/local/local_guest.h"

#include <stdlib.h>

#include "base/err.h"
#include "node/worker/local/local_impl.h"

struct local_guest {
    struct standalone place; /* without a container, and not in `containers` */
    char netns[OVERLAY_PATH_MAX];
    runtime_done done;
    void *owner;
};

static void on_attached(void *ctx, int err, const char *why)
{
    struct local_guest *g = ctx;
    struct local *l = g->place.local;

    g->done(g->owner, err, why);
    local_release(l);
}

static void on_created(void *ctx, int err, const char *why)
{
    struct local_guest *g = ctx;

    if (err < 0 || g->place.local->phase == LOCAL_CLOSING)
        on_attached(g, err < 0 ? err : ERR_CLOSED, why);
    else
        sandbox_attach(&g->place, on_attached, g);
}

static int lease(struct standalone *place, struct errmsg *why)
{
    struct local_endpoint *e = LIST_ADD(&place->record.endpoints);
    int rc = local_open_networks(place->local, why);

    if (rc == 0 && (e == NULL || str_set(&e->network, LOCAL_DEFAULT_NETWORK) < 0))
        rc = errmsg_system(why, -ENOMEM, "network");
    if (rc == 0)
        rc = local_default_network(place->local, why);
    place->record.sandbox_id = local_new_id();
    place->record.is_connected = rc == 0;
    return rc < 0 ? rc : sandbox_lease(place, why);
}

void local_guest_open(struct local *l, struct local_guest **out, runtime_done done, void *owner)
{
    struct local_guest *g = malloc(sizeof(*g));
    struct errmsg why = { "out of memory" };
    int rc = -ENOMEM;

    *out = g;
    if (g != NULL) {
        *g = (struct local_guest){ .place = { .local = l }, .done = done, .owner = owner };
        rc = lease(&g->place, &why);
    }
    if (rc < 0) {
        done(owner, rc, why.text);
        return;
    }
    overlay_sandbox_netns(l->overlay, &g->place.record.sandbox_id, g->netns);
    l->pending++;
    sandbox_create(&g->place, on_created, g);
}

const char *local_guest_netns(const struct local_guest *g)
{
    return g->netns;
}

const char *local_guest_name_server(void)
{
    return OVERLAY_RESOLVER_ADDRESS;
}

bool local_guest_gateway(struct local *l, char out[LOCAL_GATEWAY_TEXT_MAX])
{
    struct errmsg ignored; /* a build that needs the network reports it */

    if (local_open_networks(l, &ignored) < 0 || local_default_network(l, &ignored) < 0)
        return false;
    (void)ip_format(&ipam_network_get(l->ipam, slice_of_str(LOCAL_DEFAULT_NETWORK))->gateway4, out);
    return true;
}

void local_guest_close(struct local_guest *g)
{
    if (g == NULL)
        return;
    if (g->place.record.is_connected && g->place.local->phase != LOCAL_CLOSING)
        sandbox_release(&g->place);
    fields_deinit(&local_record_type, &g->place.record);
    free(g);
}
