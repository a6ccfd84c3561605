/* overlaynet/publish_set.h - Remembers the numbers and protocols of published ports. Pure.
 *
 * A port that is not in the set overlaps none of them, so long ranges are checked without a search. */
#ifndef OVERLAYNET_PUBLISH_SET_H
#define OVERLAYNET_PUBLISH_SET_H

#include <netinet/in.h>

#include "overlaynet/listeners.h"
#include "overlaynet/overlay.h"

struct publish_set {
    struct overlay_port_set tcp, udp;
};

static inline void publish_set_add(struct publish_set *s, const struct overlay_publish *p)
{
    overlay_port_set_add(p->protocol == IPPROTO_UDP ? &s->udp : &s->tcp, p->host_port);
}

static inline bool publish_set_has(const struct publish_set *s, const struct overlay_publish *p)
{
    return overlay_port_set_has(p->protocol == IPPROTO_UDP ? &s->udp : &s->tcp, p->host_port);
}

#endif /* OVERLAYNET_PUBLISH_SET_H */
