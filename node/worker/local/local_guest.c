/* node/worker/local/local_guest.c - Gives a build a sandbox on a network of this host, or on an attachable one of the cluster. */
#include "node/worker/local/local_guest.h"

#include <stdlib.h>

#include "base/err.h"
#include "node/worker/local/local_impl.h"

/* In place of a container's ID, which no name can equal. Messages say "container of a build". */
#define GUEST_ID "of a build"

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

static void create(struct local_guest *g)
{
    struct local *l = g->place.local;

    overlay_sandbox_netns(l->overlay, &g->place.record.sandbox_id, g->netns);
    l->pending++;
    sandbox_create(&g->place, on_created, g);
}

static int lease(struct standalone *place, const char *network, struct errmsg *why)
{
    struct local_endpoint e = { 0 };
    int rc = local_open_networks(place->local, why);

    if (rc == 0 && (str_set(&e.network, network) < 0 || str_set(&place->record.id, GUEST_ID) < 0))
        rc = errmsg_system(why, -ENOMEM, "network");
    if (rc == 0 && strcmp(network, LOCAL_DEFAULT_NETWORK) == 0)
        rc = local_default_network(place->local, why);
    place->record.sandbox_id = local_new_id();
    if (rc == 0)
        rc = local_admit_endpoint(place->local, &place->record, &e, /*replaces=*/false, why);
    fields_deinit(&local_endpoint_type, &e);
    place->record.is_connected = rc == 0;
    return rc < 0 ? rc : sandbox_lease(place, why);
}

void local_guest_open(struct local *l, const char *network, struct local_guest **out,
                      runtime_done done, void *owner)
{
    struct local_guest *g = malloc(sizeof(*g));
    struct errmsg why = { "out of memory" };
    int rc = -ENOMEM;

    *out = g;
    if (g != NULL) {
        *g = (struct local_guest){
            .place = { .local = l }, .deadline = MONO_NEVER, .done = done, .owner = owner
        };
        list_push_back(&l->guests, &g->link);
        rc = lease(&g->place, str_or(network, LOCAL_DEFAULT_NETWORK), &why);
    }
    if (rc < 0)
        done(owner, rc, why.text);
    else if (cluster_has_endpoints(&g->place.record))
        g->deadline = mono_after(uv_hrtime(), LOCAL_ANSWER_NS);
    else
        create(g);
}

void local_guest_turn(struct local_guest *g, bool is_cancelled)
{
    struct errmsg why = { "the build was cancelled" };
    int rc;

    if (g->deadline == MONO_NEVER)
        return;
    rc = is_cancelled || g->place.local->phase == LOCAL_CLOSING
             ? ERR_CLOSED
             : cluster_take_answer(&g->place, &g->place.record.endpoints.items[0], &why);
    if (rc == ERR_TIMEOUT && uv_hrtime() < g->deadline)
        return;
    g->deadline = MONO_NEVER;
    if (rc < 0)
        g->done(g->owner, rc, why.text);
    else
        create(g);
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
    list_remove(&g->link);
    fields_deinit(&local_record_type, &g->place.record);
    free(g);
}
