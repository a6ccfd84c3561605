/* node/worker/peer/images/images.h - Fetches images from the other nodes and serves images to them, by digest.
 *
 * A node that lacks an image asks all others, nearest first (image_search.h), and fetches the missing
 * blobs from those that have it, one blob from each at a time. Every blob is verified by its digest. A reference with a digest means
 * that digest and nothing else, whatever the other node answers; for a tag, the first node that has
 * it decides. If that node's image is for another platform or fetching fails, the next one is
 * tried, then a registry. Fetches of the same reference share one search. */
#ifndef NODE_WORKER_PEER_IMAGES_IMAGES_H
#define NODE_WORKER_PEER_IMAGES_IMAGES_H

#include <uv.h>

#include "node/worker/agent/agent_driver.h"
#include "node/worker/peer/requests.h"

#define IMAGES_FETCHES_MAX 64

struct images;

struct images_config {
    uv_loop_t *loop;
    struct links *links;
    struct runtime *runtime;
    struct id self;
    const char *(*host_name)(void *ctx, const struct id *node); /* for messages; never NULL */
    bool (*is_manager)(void *ctx, const struct id *node);
    /* Called when a registry has resolved a tag. `image` is NAME@DIGEST, valid during the call. */
    void (*on_registry_answer)(void *ctx, const char *image);
    /* Called before this node looks up an image name among its local images, for itself or for
     * another node. Such a lookup is a sign that a service may be about to use the image. */
    void (*on_name_asked)(void *ctx);
    void *ctx;
};

/*   -ENOMEM */
NODISCARD int images_open(const struct images_config *cfg, struct images **out);
/* After the links are closed. Fetches end with ERR_CLOSED. Accepts NULL. */
void images_close(struct images *im);

/* Another node of the cluster, or one that is no member any more. */
void images_peer(struct images *im, const struct id *node, bool gone);

/* `done` exactly once, perhaps before it returns.
 *   -ENOSPC          this node's disk is full
 *   ERR_UNAVAILABLE  not found, but some nodes did not answer: try again
 *   ERR_FULL, ERR_TOO_LARGE (the reference), or the registry's error
 * `auth` is copied, for the registry only. It may be NULL, on_progress too. */
void images_fetch(struct images *im, const char *reference, const struct registry_auth *auth,
                  runtime_progress on_progress, agent_image_done done, void *owner);

/* What a reference means in the cluster now: `info`, borrowed for the call. A tag is resolved by its
 * registry, else by the nodes whose users have loaded, built, tagged or pulled it, the latest first.
 * When `err` is 0, `message` is "" or a warning. An error with `info`: the registry has refused or
 * failed, and `info` is only what the node in `message` claims.
 *   ERR_NOT_FOUND  neither has it; or the registry's error
 *   -EREMOTEIO     no node has it, and the registry is overloaded or broken */
typedef void (*images_resolved)(void *owner, int err, const char *message,
                                const struct distribution_info *info);
/* `present` is the digest that a service has for this tag, or "". With `auth` NULL only the nodes are asked,
 * also for a digest whose manifest is here. `done` exactly once, perhaps before it returns. */
void images_resolve(struct images *im, const char *reference, const char *present,
                    const struct registry_auth *auth, images_resolved done, void *owner);

/* Looks for another node that allows this one to remove its copy of an image: one that has the original,
 * has pulled it, or has a copy and a lower id. `origin` is that node's. No registry is asked.
 * With `wants_source` a copy does not end the search, but a large cluster is asked only on links that
 * exist: every node has this question about every new image. `done` exactly once, perhaps before it returns.
 *   ERR_NOT_FOUND */
typedef void (*images_keeper_found)(void *owner, int err, enum image_origin origin);
void images_find_keeper(struct images *im, const char *reference, bool wants_source,
                        images_keeper_found done, void *owner);

/* Has `keepers` fetch and tag an image that a deploy has built, named with tag and digest. `done`
 * exactly once, perhaps before it returns: when the first has it, or at once if there are none. The
 * others continue.  ERR_INVALID, ERR_UNAVAILABLE (all have failed) */
void images_share(struct images *im, const char *reference, uint64_t namer,
                  const struct id *keepers, size_t keeper_count, agent_image_done done,
                  void *owner);
/* The images that deploys have shared through this node or with it since the last call, and so are about to
 * use. Returns owned. */
struct service_images images_take_announced(struct images *im);
NODISCARD int
images_serve_keep(const struct peer_call *call); /* answers "", or why it has failed */

/* Rows of requests.c. The answers: the digest of a reference's manifest; an image_answer; the node to
 * ask for a blob (image_relay.h), or none; a blob's bytes, also while they are still arriving here. */
NODISCARD int images_serve_image(const struct peer_call *call);
NODISCARD int images_serve_resolve(const struct peer_call *call);
NODISCARD int images_serve_source(const struct peer_call *call);
NODISCARD int images_serve_blob(const struct peer_call *call);

#endif /* NODE_WORKER_PEER_IMAGES_IMAGES_H */
