/* node/worker/peer/images/image_relay.h - Lines up the nodes that want the same large blob of an image, so that
 * each passes it on to the next. Pure.
 *
 * A node that has the blob sends it to the first node that asks, and refers each further one to the
 * node that asked before it. Nodes pass bytes on as they arrive, so every node of the chain sends
 * one copy, and the last one finishes shortly after the first. */
#ifndef NODE_WORKER_PEER_IMAGES_IMAGE_RELAY_H
#define NODE_WORKER_PEER_IMAGES_IMAGE_RELAY_H

#include "base/id.h"
#include "base/text/digest.h"
#include "base/units.h"
#include "runtime/limits.h"

#define RELAY_BYTES_MIN  MIB              /* smaller blobs are not worth the extra round trip */
#define RELAY_CHAINS_MAX 256              /* one more replaces the oldest */
#define RELAY_CHAIN_NS   (120 * NS_PER_S) /* after its last request a chain is forgotten */

struct relay_chain {
    char digest[DIGEST_TEXT_LEN + 1];
    struct id last;
    mono_ns expires;
};

struct image_relay { /* zeroed: empty */
    struct relay_chain chains[RELAY_CHAINS_MAX];
};

/* Appends `node` to the blob's chain. Returns the node before it; none: this node sends the blob. */
struct id image_relay_join(struct image_relay *r, const char *digest, const struct id *node,
                           mono_ns now);

#endif /* NODE_WORKER_PEER_IMAGES_IMAGE_RELAY_H */
