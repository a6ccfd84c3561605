/* node/worker/peer/images/image_relay.c - Lines up the nodes that want one blob, so that each serves the next. */
#include "node/worker/peer/images/image_relay.h"

#include <stdio.h>

static struct relay_chain *find_or_replace(struct image_relay *r, const char *digest)
{
    struct relay_chain *oldest = &r->chains[0];

    for (size_t i = 0; i < RELAY_CHAINS_MAX; i++) {
        if (strcmp(r->chains[i].digest, digest) == 0)
            return &r->chains[i];
        if (r->chains[i].expires < oldest->expires)
            oldest = &r->chains[i];
    }
    *oldest = (struct relay_chain){ .expires = 0 };
    (void)snprintf(oldest->digest, sizeof(oldest->digest), "%s", digest);
    return oldest;
}

struct id image_relay_join(struct image_relay *r, const char *digest, const struct id *node,
                           mono_ns now)
{
    struct relay_chain *chain = find_or_replace(r, digest);
    struct id before = { "" };

    if (now < chain->expires && !id_equal(&chain->last, node))
        before = chain->last;
    chain->last = *node;
    chain->expires = mono_after(now, RELAY_CHAIN_NS);
    return before;
}
