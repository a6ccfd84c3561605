/* Keeps spare copies of the services' container images that no registry has, or only one that
 * needs a login. For each such image, the leader chooses some nodes as "keepers". A keeper fetches the image if necessary, and never
 * prunes it. The choice depends only on the store, so it stays the same under a new leader.
 *
 * Invariants, in a cluster of more than one node:
 *   - If a live node has the image for some architecture, the image gets two keepers of that
 *     architecture. It gets fewer if too few nodes can store it, or if too many have failed to
 *     fetch it (FAILED_KEEPERS_MAX).
 *   - A keeper that fails to fetch the image tries again, but does not count as one of the two.
 *   - Until two keepers have the image, no live node may prune it.
 *   - A node is told to fetch an image only if another node can send it.
 *   - A keeper does not tag the image that it fetches, because that tag would become stale when the
 *     user tags a newer image. The exception is a tag that only drained or leaving nodes have, and
 *     that would be lost with them. */
#include "node/manager/images/image_keepers.h"

#include <errno.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "node/manager/claims/claims.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/plan/nodes.h"

/* After this many nodes have failed to fetch an image, no further node tries, because the sending
 * node is probably at fault. */
#define FAILED_KEEPERS_MAX 3
/* The more work a reconcile pass has done, the longer the pause after it. The pause is
 * PAUSE_PER_CHECK_NS for each image on each node, plus PAUSE_PER_SERVICE_NS for each service. */
#define PAUSE_PER_CHECK_NS   (10 * NS_PER_US)
#define PAUSE_PER_SERVICE_NS (200 * NS_PER_US)

bool node_may_keep_images(const struct node *n)
{
    return node_serves_images(n) && !node_is_drained(n) &&
           node_images_are_listed(&n->description.images);
}

static bool lists(const struct node *n, uint64_t key)
{
    return node_image_find(&n->description.images, key) != NULL;
}

/* --- The choice */

enum claim_to_keep { KEEPS_IT, HAS_IT, FETCHES_IT, COULD_FETCH_IT, HAS_FAILED, CANNOT_KEEP_IT };

static enum claim_to_keep claim_of(const struct node *n, const char *reference, uint64_t key,
                                   const struct node *source)
{
    const bool is_keeper = kept_image_find(&n->kept_images, reference) != NULL;
    const struct node_image *original = node_image_find(&source->description.images, key);

    if (!node_may_keep_images(n) || !image_suits_node(source, n, key))
        return CANNOT_KEEP_IT;
    if (lists(n, key))
        return is_keeper ? KEEPS_IT : HAS_IT;
    if (is_keeper)
        return image_failure_find(&n->description.images, key) != NULL ? HAS_FAILED : FETCHES_IT;
    /* Rule out a node whose disk is failing or too full. A fetch temporarily needs twice the
     * image's size. */
    if (n->description.problems.disk_full || node_disk_fails(n) ||
        (original != NULL &&
         node_room_for(n, 2 * MIN(original->size, UINT64_MAX / 2)) == ROOM_LACKING))
        return CANNOT_KEEP_IT;
    return COULD_FETCH_IT;
}

struct keeper {
    const struct node *node; /* NULL: none */
    enum claim_to_keep claim;
};

/* Returns whether `a` is the better keeper. Among nodes that would have to fetch the image, an
 * active one is preferred, because it may need the image for a task anyway. */
static bool ranks_before(const struct keeper *a, const struct keeper *b)
{
    if (b->node == NULL || a->claim != b->claim)
        return b->node == NULL || a->claim < b->claim;
    /* Break a tie only between nodes that have not started to fetch the image. Free space
     * fluctuates, so ranking existing keepers by it would keep changing the choice. */
    if (a->claim != COULD_FETCH_IT)
        return false;
    if (a->node->spec.availability != b->node->spec.availability)
        return a->node->spec.availability == AVAILABILITY_ACTIVE;
    return a->node->description.disk_room > b->node->description.disk_room;
}

struct choice {
    struct keeper best[IMAGE_KEEPERS];
    const struct node *failed; /* a keeper that has failed to fetch the image; NULL: none */
};

static void consider(struct choice *c, const struct keeper *k)
{
    if (ranks_before(k, &c->best[0])) {
        c->best[1] = c->best[0];
        c->best[0] = *k;
    } else if (ranks_before(k, &c->best[1])) {
        c->best[1] = *k;
    }
}

static struct choice choose(const struct store *s, const struct needed_image *need,
                            const struct node *source)
{
    struct choice c = { .failed = NULL };
    struct store_iter it;
    size_t failures = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct keeper k = { n, claim_of(n, need->reference, need->key, source) };

        if (k.claim == HAS_FAILED) {
            c.failed = n;
            failures++;
        } else if (k.claim != CANNOT_KEEP_IT) {
            consider(&c, &k);
        }
    }
    for (size_t i = 0; failures >= FAILED_KEEPERS_MAX && i < IMAGE_KEEPERS; i++)
        if (c.best[i].claim == COULD_FETCH_IT)
            c.best[i].node = NULL;
    return c;
}

const struct node *image_next_keeper(const struct store *s, const struct needed_image *need,
                                     const struct node *source, struct errmsg *why)
{
    const struct choice c = choose(s, need, source);

    for (size_t i = 0; i < IMAGE_KEEPERS; i++)
        if (c.best[i].node != NULL && !id_equal(&c.best[i].node->id, &source->id))
            return c.best[i].node;
    if (c.failed != NULL)
        errmsg_set(why, 0, "node %.64s cannot fetch the image: %s", node_name(c.failed),
                   image_failure_find(&c.failed->description.images, need->key)->message);
    else
        errmsg_set(
            why, 0,
            "no other node can store the image. A suitable node is ready, is not drained, matches "
            "the image's architecture, and has enough disk space");
    return NULL;
}

size_t image_first_keepers(const struct store *s, const char *reference, const struct id *source,
                           struct id out[IMAGE_KEEPERS])
{
    const struct node *from = store_node(s, source);
    const uint64_t key = image_key(reference);
    struct choice c = { .failed = NULL };
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (from != NULL && n != from && n->spec.role == ROLE_MANAGER && !node_is_drained(n))
            consider(&c, &(struct keeper){ n, claim_of(n, reference, key, from) });
    /* The store may know too little, as of a node that is starting, or of an image that its source has yet to
     * report as independent of the architecture. So if no manager seems fit, the others may try. */
    for (size_t i = 0; i < IMAGE_KEEPERS && c.best[i].node != NULL; i++)
        if (c.best[i].claim < HAS_FAILED || c.best[0].claim >= HAS_FAILED)
            out[count++] = c.best[i].node->id;
    return count;
}

bool image_tag_is_only_on(const struct store *s, const struct needed_image *need,
                          const struct node *n)
{
    const struct node_image *listed;
    struct store_iter it;
    uint64_t tag;

    if (!node_serves_images(n))
        return false;
    listed = node_image_find(&n->description.images, need->key);
    tag = image_tag_key(need->reference);
    if (listed == NULL || tag == 0 || !image_keys_have(&listed->keys, tag))
        return false;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, other)
        if (!id_equal(&other->id, &n->id) && node_may_keep_images(other) && lists(other, tag))
            return false;
    return true;
}

bool image_tag_is_leaving(const struct store *s, const struct needed_image *need,
                          const struct node *n)
{
    return drain_moves_copies(s, n) && image_tag_is_only_on(s, need, n);
}

void image_tag_pass_on(struct plan *p, const struct needed_image *need, const struct node *from)
{
    struct store_iter it;

    if (!image_tag_is_only_on(p->store, need, from))
        return;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        const struct kept_image *kept = kept_image_find(&n->kept_images, need->reference);
        struct node *keeper = kept == NULL || kept->takes_tag || id_equal(&n->id, &from->id)
                                  ? NULL
                                  : plan_edit_node(p, &n->id);

        if (keeper != NULL)
            keeper->kept_images.items[kept - n->kept_images.items].takes_tag = true;
    }
}

/* The store does not say that a node is leaving, so an order to take a tag stands until it is met. */
static bool is_tag_awaited(const struct store *s, const struct needed_image *need)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct kept_image *kept = kept_image_find(&n->kept_images, need->reference);

        if (kept != NULL && kept->takes_tag && !lists(n, image_tag_key(need->reference)))
            return true;
    }
    return false;
}

/* --- A pass */

struct pass {
    struct plan *plan;
    struct omap kept; /* node id -> struct kept_image_list; the strings are borrowed */
    struct u64_list in_registry;
};

static bool is_added(const struct pass *w, const struct node *n, const struct needed_image *need)
{
    const struct kept_image_list *kept = omap_get(&w->kept, id_slice(&n->id));

    return kept != NULL && kept->count > 0 &&
           kept->items[kept->count - 1].reference == need->reference;
}

static void add_keeper(struct pass *w, const struct node *n, struct needed_image *need,
                       bool takes_tag)
{
    struct kept_image_list *kept = omap_open_record(&w->kept, id_slice(&n->id), sizeof(*kept));
    struct kept_image *added;

    if (kept != NULL && (kept->count == NODE_IMAGES_MAX || is_added(w, n, need)))
        return;
    added = kept == NULL ? NULL : LIST_ADD(kept);
    if (added == NULL)
        w->plan->err = -ENOMEM;
    else
        *added = (struct kept_image){ .reference = need->reference,
                                      .takes_tag = takes_tag,
                                      .base_of = need->base_of,
                                      .use = need->use };
}

/* Chooses the nodes that must keep the image, and records them in `w`. Node `source` already has
 * the image. The keepers must have the same architecture as `source`, unless the image is
 * independent of the architecture. */
static void add_keepers(struct pass *w, struct needed_image *need, const struct node *source,
                        bool takes_tag)
{
    const struct store *s = w->plan->store;
    const struct choice c = choose(s, need, source);
    struct store_iter it;

    for (size_t i = 0; i < IMAGE_KEEPERS; i++)
        if (c.best[i].node != NULL)
            add_keeper(w, c.best[i].node, need, takes_tag);
    if (c.best[1].node != NULL && c.best[1].claim <= HAS_IT)
        return;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (claim_of(n, need->reference, need->key, source) == HAS_FAILED ||
            (node_serves_images(n) && lists(n, need->key) &&
             image_suits_node(source, n, need->key)))
            add_keeper(w, n, need, /*takes_tag=*/false);
}

static bool is_source(const struct node *n, const struct needed_image *need)
{
    return node_serves_images(n) && lists(n, need->key);
}

static bool is_first_of_architecture(const struct store *s, const struct node *source,
                                     const struct needed_image *need)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (is_source(n, need) && image_suits_node(n, source, need->key))
            return n == source;
    return false;
}

static void keep_image(struct pass *w, struct needed_image *need)
{
    const struct store *s = w->plan->store;
    bool takes_tag = false, is_awaited;
    struct store_iter it;

    if (image_is_in_registry(s, need->reference)) {
        if (w->in_registry.count < REGISTRY_KEYS_MAX &&
            image_keys_add(&w->in_registry, image_registry_key(need->reference)) < 0)
            w->plan->err = -ENOMEM;
        if (image_can_be_pulled(s, need->reference))
            return;
    }
    /* A cluster of one node needs no keepers, because a node never removes the last copy of an
     * image automatically. */
    if (store_count(s, OBJECT_NODE) == 1)
        return;
    is_awaited = is_tag_awaited(s, need);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        takes_tag = takes_tag || (is_awaited ? image_tag_is_only_on(s, need, n)
                                             : image_tag_is_leaving(s, need, n));
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (is_source(n, need) && is_first_of_architecture(s, n, need))
            add_keepers(w, need, n, takes_tag);
}

static void write_node(struct plan *p, const struct id *id, const struct kept_image_list *kept,
                       const struct u64_list *in_registry)
{
    const struct node *seen = plan_get_node(p, id);
    struct node wanted, copy, *n;

    if (seen == NULL ||
        seen->kept_images.count + kept->count + seen->in_registry.count + in_registry->count == 0)
        return;
    wanted = *seen; /* borrows */
    wanted.kept_images = *kept;
    wanted.in_registry = *in_registry;
    if (fields_equal(&node_type, seen, &wanted))
        return;
    n = plan_edit_node(p, id);
    if (n == NULL || fields_copy(&node_type, &wanted, &copy) < 0) {
        p->err = -ENOMEM;
        return;
    }
    fields_deinit(&node_type, n);
    *n = copy;
}

/* Writes into each node's record which images the node must keep.
 *
 * Also stores which images a registry is known to have, because the node that reported this may
 * forget it or leave the cluster. That list goes into the first manager's record. Removing this
 * manager does not lose the list: a manager must be demoted first, and the list then moves to the
 * next manager. */
static void write_nodes(const struct pass *w)
{
    bool has_manager = false;
    struct store_iter it;

    STORE_EACH (&it, w->plan->store, OBJECT_NODE, struct node, n) {
        const struct kept_image_list *kept = omap_get(&w->kept, id_slice(&n->id));
        const bool remembers = !has_manager && n->spec.role == ROLE_MANAGER;

        has_manager = has_manager || remembers;
        write_node(w->plan, &n->id, kept != NULL ? kept : &(struct kept_image_list){ 0 },
                   remembers ? &w->in_registry : &(struct u64_list){ 0 });
    }
}

static bool has_work(const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_images_are_listed(&n->description.images) || n->kept_images.count > 0)
            return true;
    return false;
}

mono_ns image_keepers_reconcile(struct plan *p)
{
    struct pass w = { .plan = p };
    struct omap needs = { 0 };
    mono_ns pause;

    if (!has_work(p->store))
        return 0;
    if (image_needs_read(p->store, &needs) < 0)
        p->err = -ENOMEM;
    for (const struct omap_node *e = omap_first(&needs); e != NULL && p->err == 0; e = omap_next(e))
        keep_image(&w, omap_value(e));
    if (p->err == 0)
        write_nodes(&w);
    pause = needs.count * store_count(p->store, OBJECT_NODE) * PAUSE_PER_CHECK_NS +
            store_count(p->store, OBJECT_SERVICE) * PAUSE_PER_SERVICE_NS;
    for (const struct omap_node *e = omap_first(&w.kept); e != NULL; e = omap_next(e))
        free(((struct kept_image_list *)omap_value(e))->items);
    omap_free_records(&w.kept);
    omap_free_records(&needs);
    free(w.in_registry.items);
    return pause;
}

/* --- Changes */

static bool is_filled(const struct object *volume)
{
    return volume != NULL && object_volume(volume)->is_filled;
}

bool image_keepers_may_change(const struct store_change *c)
{
    const struct service *before, *after;

    if (c->kind == OBJECT_VOLUME)
        return is_filled(c->before) != is_filled(c->after);
    if (c->kind != OBJECT_SERVICE)
        return c->kind == OBJECT_NODE || c->kind == OBJECT_STACK_CONTENT ||
               c->kind == OBJECT_MAINTENANCE;
    before = object_service(c->before);
    after = object_service(c->after);
    return before == NULL || after == NULL || before->spec_version != after->spec_version ||
           before->spec.image_login.len != after->spec.image_login.len ||
           before->pending_delete != after->pending_delete ||
           before->revisions.count != after->revisions.count;
}

bool node_changed_only_images(const struct node *before, const struct node *after)
{
    struct node rest;

    if (before == NULL || after == NULL)
        return false;
    rest = *before; /* borrows */
    rest.version = after->version;
    rest.updated_at = after->updated_at;
    if (fields_equal(&node_type, &rest, after))
        return false;
    rest.description.images = after->description.images;
    rest.kept_images = after->kept_images;
    rest.in_registry = after->in_registry;
    return fields_equal(&node_type, &rest, after);
}
