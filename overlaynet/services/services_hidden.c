/* Records "hidden" DNS names. An external name is hidden from a container if it resolves to an
 * address inside the subnet of one of the container's networks. The container then cannot reach
 * the external host. */
#include <stdio.h>
#include <string.h>

#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/services/services_impl.h"

/* How long an unreachable name stays listed after its last lookup. A failing program repeats its
 * lookup well within this time, which keeps the name listed. */
#define REMEMBERED_MS (30 * 60 * UINT64_C(1000))

/* Records an external DNS name if its address lies in the subnet of `network`. Containers on that
 * network cannot reach such a host. If the list is full, the name with the oldest lookup is
 * replaced. */
void services_note_outside_name(void *services, const struct id *network, const char *name,
                                const struct ip_addr *address)
{
    struct overlay_services *s = services;
    const struct net *n = overlay_find_net(s->cfg.overlay, network);
    struct overlay_hidden_name *place = s->hidden;

    if (n == NULL || name[0] == '\0' || !ip_prefix_has(&n->spec.subnet4, address))
        return;
    for (struct overlay_hidden_name *h = s->hidden; h < s->hidden + ARRAY_LEN(s->hidden); h++) {
        if (strcmp(h->name, name) == 0) {
            place = h;
            break;
        }
        if (h->asked_ms < place->asked_ms)
            place = h;
    }
    *place = (struct overlay_hidden_name){ .address = *address,
                                           .network_id = *network,
                                           .asked_ms = uv_now(s->cfg.loop) };
    (void)snprintf(place->name, sizeof(place->name), "%s", name);
}

size_t overlay_services_hidden_names(const struct overlay_services *s,
                                     struct overlay_hidden_name out[OVERLAY_HIDDEN_NAMES_MAX])
{
    size_t count = 0;

    for (const struct overlay_hidden_name *h = s->hidden; h < s->hidden + ARRAY_LEN(s->hidden);
         h++) {
        const struct net *n =
            h->name[0] == '\0' ? NULL : overlay_find_net(s->cfg.overlay, &h->network_id);

        if (n == NULL || uv_now(s->cfg.loop) - h->asked_ms > REMEMBERED_MS)
            continue;
        out[count] = *h;
        memcpy(out[count++].network, n->spec.name, sizeof(n->spec.name));
    }
    return count;
}
