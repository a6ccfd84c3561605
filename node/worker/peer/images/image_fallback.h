/* node/worker/peer/images/image_fallback.h - Decides whether the cluster's nodes may say which image a tag means
 * after its registry did not. Pure.
 *
 * They may if nothing shows that the tag is one of that registry. Clusters without a registry use names
 * that mean Docker Hub, which they cannot reach, or which wants a login for what it does not have.
 * While a registry cannot be reached, this node and the managers may say it in any case. */
#ifndef NODE_WORKER_PEER_IMAGES_IMAGE_FALLBACK_H
#define NODE_WORKER_PEER_IMAGES_IMAGE_FALLBACK_H

struct image_fallback {
    int err; /* of runtime_image_distribution(); -EREMOTEIO: it is there, but overloaded or broken */
    bool is_hub, has_login, has_digest;
    bool is_pulled;         /* a node has the image from a registry */
    bool is_present_pulled; /* the same for the digest that the service has: tasks pull no tags */
    bool is_trusted;        /* the answer of the nodes is that of this node or of a manager */
};

bool image_fallback_is_allowed(const struct image_fallback *f);
/* Whether the registry's error is what a name that is only local gets, and so not worth a warning. */
bool image_fallback_is_usual(const struct image_fallback *f);

#endif /* NODE_WORKER_PEER_IMAGES_IMAGE_FALLBACK_H */
