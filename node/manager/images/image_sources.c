/* Judges from the nodes' reports whether an image would still be available after the loss of a node. */
#include "node/manager/images/image_sources.h"

#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"
#include "base/text/reference.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/image_name.h"

/* --- Facts */

/* Whether `host` is the node's host name, with or without a domain appended. */
static bool is_named(const struct node *n, const char *host)
{
    const char *name = str_or_empty(n->description.hostname);
    const size_t len = strlen(name);

    return len > 0 && strncmp(host, name, len) == 0 && (host[len] == '\0' || host[len] == '.');
}

static struct slice host_of(const char *registry)
{
    return registry[0] == '[' ? slice_of(registry + 1, strcspn(registry + 1, "]"))
                              : slice_of(registry, strcspn(registry, ":"));
}

static bool is_address_of_cluster(const struct store *s, const char *host)
{
    const struct cluster *c = store_the_cluster(s);
    struct store_iter it;

    for (size_t i = 0; c != NULL && i < c->floating.count; i++)
        if (strcmp(c->floating.items[i].address, host) == 0)
            return true;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_has_address(n, host))
            return true;
    return false;
}

/* Returns whether the registry at `host` and `port` may be a service of this cluster. A matching
 * published port is enough, because any host name might resolve to a node. A false positive is
 * harmless: the cluster then keeps its own copies of the image instead of relying on the
 * registry. */
static bool may_be_service(const struct store *s, const char *host, uint64_t port)
{
    struct https_host served;
    struct store_iter it;

    if (port == 0 && store_find_name(s, OBJECT_SERVICE, HTTPS_PROXY) == NULL)
        return false;
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        const char *names = str_map_get(&service->spec.labels, LABEL_HTTPS_HOSTS);

        for (size_t i = 0; port != 0 && i < service->endpoint.ports.count; i++)
            if (service->endpoint.ports.items[i].published_port == port)
                return true;
        while (https_hosts_next(&names, &served, &(struct errmsg){ "" }) > 0)
            if (strcmp(served.name, host) == 0)
                return true;
    }
    return false;
}

static bool is_registry_outside(const struct store *s, const char *image)
{
    struct reference ref;
    struct store_iter it;
    struct slice part;
    char host[sizeof(ref.registry)];
    const char *port;

    if (reference_parse(image, &ref, &(struct errmsg){ "" }) < 0 ||
        reference_is_local(ref.registry))
        return false;
    part = host_of(ref.registry);
    (void)snprintf(host, sizeof(host), "%.*s", (int)part.len, (const char *)part.ptr);
    port = strchr((const char *)part.ptr + part.len, ':');
    /* Compare the registry's host with the nodes' names only if the registry's address includes
     * a port. Otherwise docker.io would match a node named "docker". */
    if (port != NULL)
        STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
            if (is_named(n, host))
                return false;
    return !is_address_of_cluster(s, host) &&
           !may_be_service(s, host, port == NULL ? 0 : leading_uint(port + 1));
}

bool image_was_pulled(const struct store *s, const char *image)
{
    const uint64_t key = image_registry_key(image);
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (image_keys_have(&n->in_registry, key) ||
            image_keys_have(&n->description.images.in_registry, key))
            return true;
    return false;
}

bool image_is_in_registry(const struct store *s, const char *image)
{
    return image_was_pulled(s, image) && is_registry_outside(s, image);
}

static bool has_login(const struct store *s, const char *image)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        const struct task_container *c = service->spec.task.container;

        if (service->spec.image_login.len > 0 && c != NULL &&
            (strcmp(str_or_empty(c->image), image) == 0 ||
             strstr(str_or_empty(str_map_get(&c->labels, LABEL_SIDECARS)), image) != NULL))
            return true;
    }
    return false;
}

bool image_can_be_pulled(const struct store *s, const char *image)
{
    return image_is_in_registry(s, image) && !has_login(s, image);
}

bool node_has_image(const struct store *s, const struct node *n, uint64_t key)
{
    struct store_iter it;

    if (node_images_are_listed(&n->description.images))
        return node_image_find(&n->description.images, key) != NULL;
    STORE_EACH_OF_NODE (&it, s, &n->id, t)
        if (t->status.state == TASK_RUNNING && t->spec.container != NULL &&
            image_key(str_or_empty(t->spec.container->image)) == key)
            return true;
    return false;
}

bool node_serves_images(const struct node *n)
{
    return n->status.state == NODE_READY && !n->description.stopped;
}

bool image_suits_node(const struct node *from, const struct node *to, uint64_t key)
{
    const struct node_image *listed = node_image_find(&from->description.images, key);

    return (listed != NULL && listed->is_portable) ||
           strcmp(str_or_empty(from->description.platform.architecture),
                  str_or_empty(to->description.platform.architecture)) == 0;
}

/* --- The outlook */

/* The result of searching the surviving nodes for an image. Each field points to one node that fits
 * the field's description, or is NULL. "The target" is the node that needs the image. */
struct findings {
    const struct node *source;   /* a node from which the target can fetch the image */
    const struct node *absent;   /* a node that has the image, but is down */
    const struct node *unlisted; /* a node that has not reported all its images */
    const struct node *cut_off;  /* a node that has the image, but no link to the target */
    const struct node *unsuited; /* a node that has the image for another architecture */
    const struct node *fetching; /* a node that was told to fetch and keep the image */
    const struct node *failing;  /* a node that was told to keep the image, but cannot fetch it */
};

static bool has_link(const struct image_question *q, const struct node *n)
{
    const struct str_list *no_path = &q->target->description.problems.no_path;

    for (size_t i = 0; i < no_path->count; i++)
        if (strcmp(no_path->items[i], n->id.text) == 0)
            return false;
    return q->can_reach == NULL || id_equal(&n->id, &q->target->id) ||
           q->can_reach(q->ctx, q->target, n);
}

static void examine(const struct store *s, const struct image_question *q, const struct node *n,
                    uint64_t key, struct findings *f)
{
    const struct node_images *images = &n->description.images;

    if (!node_has_image(s, n, key)) {
        if (images->listing != IMAGES_COMPLETE)
            f->unlisted = n;
        if (!node_serves_images(n) || kept_image_find(&n->kept_images, q->image) == NULL)
            return;
        if (image_failure_find(images, key) != NULL)
            f->failing = n;
        else
            f->fetching = n;
    } else if (!image_suits_node(n, q->target, key)) {
        f->unsuited = n;
    } else if (!node_serves_images(n)) {
        f->absent = n;
    } else if (!has_link(q, n)) {
        f->cut_off = n;
    } else if (f->source == NULL || id_equal(&n->id, &q->target->id)) {
        f->source = n;
    }
}

static enum image_standing judge_missing(const struct store *s, const struct image_question *q,
                                         const struct findings *f, struct errmsg *why)
{
    const uint64_t key = image_key(q->image);

    if (f->fetching == NULL && f->failing == NULL && image_is_in_registry(s, q->image)) {
        errmsg_set(why, 0,
                   "is on no other node that can run it, and the login for its registry may have "
                   "expired; pull the image on a second node");
        return IMAGE_NOT_KNOWN;
    }
    if (f->cut_off != NULL) {
        errmsg_set(why, 0,
                   "is on node %.64s, but node %.64s would be unable to reach that node; push the "
                   "image to a registry",
                   node_name(f->cut_off), node_name(q->target));
    } else if (f->unsuited != NULL) {
        errmsg_set(why, 0,
                   "is on node %.64s, but that copy was built for another architecture; push an "
                   "image for the needed architecture to a registry",
                   node_name(f->unsuited));
    } else if (q->lost == NULL || !node_has_image(s, q->lost, key)) {
        const bool is_built = image_name_is_built(q->image);

        errmsg_set(why, 0, "is on no other node%s",
                   is_built
                       ? "; build the image again with `shoal stack deploy --build`"
                       : ", and no registry is known to have it; pull or load the image on a node");
        return is_built ? IMAGE_MISSING : IMAGE_NOT_KNOWN;
    } else if (f->fetching != NULL) {
        errmsg_set(why, 0, "is only on node %.64s so far; wait until node %.64s has fetched a copy",
                   node_name(q->lost), node_name(f->fetching));
    } else if (f->failing != NULL) {
        errmsg_set(why, 0, "is only on node %.64s, because node %.64s cannot fetch a copy: %s",
                   node_name(q->lost), node_name(f->failing),
                   image_failure_find(&f->failing->description.images, key)->message);
    } else {
        errmsg_set(why, 0,
                   "is only on node %.64s; push the image to a registry, or wait until another "
                   "node with the same architecture is ready and has room for a copy",
                   node_name(q->lost));
    }
    return IMAGE_MISSING;
}

static enum image_standing judge(const struct store *s, const struct image_question *q,
                                 const struct findings *f, struct errmsg *why)
{
    if (f->source != NULL) {
        errmsg_set(why, 0, "is on node %.64s", node_name(f->source));
        return IMAGE_AVAILABLE;
    }
    if (image_can_be_pulled(s, q->image)) {
        errmsg_set(why, 0, "is in its registry");
        return IMAGE_AVAILABLE;
    }
    if (f->absent != NULL) {
        errmsg_set(why, 0, "is on node %.64s, which is down; bring that node back",
                   node_name(f->absent));
        return IMAGE_NOT_KNOWN;
    }
    if (f->unlisted == NULL)
        return judge_missing(s, q, f, why);
    errmsg_set(why, 0, "may be on node %.64s, which %s", node_name(f->unlisted),
               f->unlisted->description.images.listing == IMAGES_PARTIAL
                   ? "has too many images to list them all; run `shoal image prune` on that node"
                   : "has not listed its images; wait if that node is still starting");
    return IMAGE_NOT_KNOWN;
}

struct image_outlook image_outlook(const struct store *s, const struct image_question *q)
{
    const uint64_t key = image_key(q->image);
    struct image_outlook out = { .is_being_copied = false };
    struct findings f = { .source = NULL };
    struct errmsg cause;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (q->lost == NULL || !id_equal(&n->id, &q->lost->id))
            examine(s, q, n, key, &f);
    out.standing = judge(s, q, &f, &cause);
    out.is_being_copied = out.standing == IMAGE_MISSING && f.fetching != NULL;
    errmsg_set(&out.why, 0, "image %s %.430s", image_short_name(q->image).text, cause.text);
    return out;
}
