/* Decides whether a node has the last copy of a volume or container image. This matters when the
 * node is drained, is removed, or leaves the cluster.
 *
 * While the node is up, its data can still be rescued, so the rules are strict. Its copy counts as
 * the last one unless:
 * - for a volume that the node holds, another live node has an in-sync mirror;
 * - for a mirror, the volume's holder is up;
 * - for a standby copy, the volume's holder or its mirror's node is up;
 * - for an image, another live node has a suitable copy and is not drained.
 *
 * A lost node looks live until it is declared down. So a node that leaves relies only on nodes that
 * the leader has heard after its request.
 *
 * Once the node is down, nothing can be copied from it, so less is required:
 * - For a volume, a backup or any other copy is enough, even an outdated one.
 * - For an image, a suitable copy on any live node is enough. */
#include "node/manager/storage/volumes/last_copies.h"

#include <stdio.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/utf8.h"
#include "node/manager/images/image_keepers.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/image_name.h"
#include "node/shared/object/volume_mirror.h"

struct search {
    const struct store *store;
    const struct node *node;
    const struct id_list *leaving; /* may be NULL */
    last_copy_found on_copy;
    void *ctx;
    const struct id_list *silent; /* may be NULL */
    bool counts_tags;             /* also without a drain */
};

static bool stays_up(const struct search *q, const struct id *node)
{
    const struct node *n = store_node(q->store, node);

    return n != NULL && !node_is_down(n) && !n->description.is_departing &&
           !is_among(q->leaving, node) && !is_among(q->silent, node);
}

/* --- Volumes */

/* Returns whether the holder's machine has rejoined under a new node ID. This is assumed if
 * another node lists a volume with the same name and creation time. */
static bool has_returned(const struct store *s, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volume *listed = node_copy(n, v->name);

        if (listed != NULL && listed->made_at == v->made_at && !id_equal(&n->id, &v->node_id))
            return true;
    }
    return false;
}

static bool is_other_member(const struct store *s, const struct node *n, const struct id *other)
{
    return !id_equal(other, &n->id) && store_node(s, other) != NULL;
}

static bool has_last_copy_of(const struct search *q, const struct volume *v)
{
    const struct store *s = q->store;
    const struct node *n = q->node;
    const struct id none = { "" }, *holder = &v->node_id;
    const struct id *mirror = volume_is_mirrored(v) ? &v->mirror->set.mirror.node_id : &none;
    const struct id *standby =
        v->standby != NULL && v->standby->taken_at != 0 ? &v->standby->copy.node_id : &none;
    const bool holds = id_equal(holder, &n->id);

    if (holds ? v->state != VOLUME_BOUND || claim_is_cache(s, v)
              : !id_equal(mirror, &n->id) && !id_equal(standby, &n->id))
        return false;
    /* A node that is down may be removed if the volume has any other copy or a backup.
     *
     * The node may also be removed while `backup.job` or `move` is set. These fields can stand for
     * a restore or a `volume adopt`, which may be waiting for this very removal. A refusal would
     * make that operation wait forever. */
    if (node_is_down(n))
        return !is_other_member(s, n, holder) && !is_other_member(s, n, mirror) &&
               !is_other_member(s, n, standby) && v->backup.good_at == 0 &&
               v->backup.restored_from == 0 && v->backup.job == NULL && v->move == NULL &&
               !has_returned(s, v);
    if (holds)
        return !(volume_is_mirrored(v) && v->mirror->set.is_in_sync && stays_up(q, mirror));
    return !stays_up(q, holder) && (id_equal(mirror, &n->id) || !stays_up(q, mirror));
}

/* Returns the name of a service that uses the volume, or NULL. */
static const char *user_of(const struct store *s, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (!service->pending_delete && volume_serves(v, service->spec.name))
            return service->spec.name;
    return NULL;
}

static void describe_volume(const struct node *n, const struct volume *v, struct last_copy *out)
{
    const char *way_out = "drain the node first";

    if (volume_is_folder(v))
        way_out =
            "that is a folder of the host, so copy its files yourself, and end the claim with "
            "`shoal volume unbind`";
    else if (node_is_down(n))
        way_out = "bring the node back and drain it";
    else if (!id_equal(&v->node_id, &n->id))
        way_out = "the volume's holder is down or is leaving the cluster. Bring the holder back, "
                  "or run `shoal volume failover`";
    else if (out->is_being_copied)
        way_out = "wait until the volume has moved";
    else if (n->spec.availability == AVAILABILITY_DRAIN)
        way_out = "move the volume with `shoal volume move`";
    errmsg_set(&out->text, 0,
               "%.64s has the last copy of volume %.150s, which service %.64s uses; %s",
               node_name(n), v->name, out->service, way_out);
}

/* --- Images */

/* A copy for another architecture counts only if no remaining node could run this node's copy. That
 * exception lets the last node of an architecture leave. */
static bool has_other_copy(const struct search *q, uint64_t key)
{
    bool has_any = false, is_of_use = false;
    struct store_iter it;

    STORE_EACH (&it, q->store, OBJECT_NODE, struct node, other) {
        bool has_image, could_run;

        if (id_equal(&other->id, &q->node->id) || !stays_up(q, &other->id) ||
            (!node_is_down(q->node) && node_is_drained(other)))
            continue;
        has_image = node_has_image(q->store, other, key);
        could_run = image_suits_node(q->node, other, key);
        if (has_image && could_run)
            return true;
        has_any = has_any || has_image;
        is_of_use = is_of_use || could_run;
    }
    return has_any && !is_of_use;
}

static void describe_image(const struct store *s, const struct node *n,
                           const struct needed_image *need, struct last_copy *out)
{
    struct errmsg next = { "bring the node back, or load the image on another node" };
    const struct node *keeper = node_serves_images(n) ? image_next_keeper(s, need, n, &next) : NULL;

    out->is_being_copied = keeper != NULL;
    if (keeper != NULL)
        errmsg_set(&next, 0, "wait until node %.64s has fetched the image", node_name(keeper));
    errmsg_set(&out->text, 0,
               "%.64s has the last copy of %s %s, which service %.64s needs; %.330s%s",
               node_name(n), out->kind == LAST_COPY_OF_TAG ? "the tag of image" : "image",
               image_short_name(need->reference).text, need->service, next.text,
               keeper == NULL && node_serves_images(n)
                   ? ". Add a suitable node, or push the image to a registry"
                   : "");
    utf8_repair(out->text.text);
}

static void examine_image(const struct search *q, const struct needed_image *need)
{
    const struct store *s = q->store;
    const struct node *n = q->node;
    struct last_copy copy = { .name = need->reference, .service = need->service, .image = need };

    if (node_image_find(&n->description.images, need->key) == NULL ||
        image_can_be_pulled(s, need->reference))
        return;
    copy.kind = has_other_copy(q, need->key) ? LAST_COPY_OF_TAG : LAST_COPY_OF_IMAGE;
    if (copy.kind == LAST_COPY_OF_TAG &&
        !(q->counts_tags ? image_tag_is_only_on(s, need, n) : image_tag_is_leaving(s, need, n)))
        return;
    describe_image(s, n, need, &copy);
    /* Reporting a last copy blocks the node's drain or removal. The last copy of an image is always
     * reported, because tasks need the image. They do not need the image's tag, so a tag is
     * reported only while it is being copied to another node. */
    if (copy.kind == LAST_COPY_OF_IMAGE || copy.is_being_copied)
        q->on_copy(q->ctx, &copy);
}

/* --- Questions */

static int find(const struct search *q)
{
    const struct store *s = q->store;
    const struct node *n = q->node;
    struct omap needs = { 0 };
    struct store_iter it;
    int rc;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        struct last_copy copy = { .kind = LAST_COPY_OF_VOLUME,
                                  .name = v->name,
                                  .volume = v,
                                  .service = has_last_copy_of(q, v) ? user_of(s, v) : NULL,
                                  .is_being_copied = v->move != NULL && !node_is_down(n) };

        if (copy.service == NULL)
            continue;
        describe_volume(n, v, &copy);
        q->on_copy(q->ctx, &copy);
    }
    rc = n->description.images.list.count == 0 ? 0 : image_needs_read(s, &needs);
    for (const struct omap_node *e = omap_first(&needs); e != NULL && rc == 0; e = omap_next(e))
        examine_image(q, omap_value(e));
    omap_free_records(&needs);
    return rc;
}

int last_copies_find(const struct store *s, const struct node *n, last_copy_found on_copy,
                     void *ctx)
{
    return find(&(struct search){ s, n, .on_copy = on_copy, .ctx = ctx });
}

struct tally {
    struct errmsg first;
    size_t count;
};

static void count_copy(void *ctx, const struct last_copy *copy)
{
    struct tally *t = ctx;

    if (t->count++ == 0)
        t->first = copy->text;
}

static int refuse_for(const struct tally *t, const char *action, struct errmsg *why)
{
    char more[64] = "";

    if (t->count > 1)
        (void)snprintf(more, sizeof(more), " In all, %zu volumes or images are at risk.", t->count);
    errmsg_set(why, 0, "%.500s.%s To %.30s anyway, use --force", t->first.text, more, action);
    utf8_repair(why->text);
    return ERR_IN_USE;
}

int last_copies_check(const struct store *s, const struct node *n, struct errmsg *why)
{
    struct tally t = { .count = 0 };
    int rc = last_copies_find(s, n, count_copy, &t);

    return rc < 0 || t.count == 0 ? rc : refuse_for(&t, "remove it", why);
}

/* --- Handing over */

#define FAILOVER_WAIT_NS (60 * (int64_t)NS_PER_S)
#define ANSWER_WAIT_NS   (60 * (int64_t)NS_PER_S) /* for another node to be heard, or to be down */
#define RENAME_WAIT_NS   (10 * (int64_t)NS_PER_S)

struct handing {
    struct plan *plan;
    const struct leave_wish *wish;
    struct tally stuck;
    bool must_wait;
};

/* Whether the node is silent, and may yet be heard or be declared down. */
static bool awaits_answer(const struct handing *h, const struct id *node, wall_ns since)
{
    return is_among(h->wish->silent, node) && h->plan->now.wall - since < ANSWER_WAIT_NS;
}

static bool has_lost_target(const struct plan *p, const struct move_outcome *last)
{
    const struct node *target = plan_get_node(p, &last->node_id);

    return target == NULL ? !id_is_none(&last->node_id) : node_is_down(target);
}

/* Unlike the move of a drain, this one accepts any pause: leaving stops the tasks anyway. */
static int move_away(const struct handing *h, const struct volume *v, struct errmsg *why)
{
    struct plan *p = h->plan;
    const struct move_outcome *last = &v->last_move;
    const struct node *target;
    struct group g;
    struct id move;

    if (v->move != NULL) {
        target = plan_get_node(p, &v->move->copy.node_id);
        return target == NULL || !v->move->is_drain ? 0 : move_request(p, v, target, &move, why);
    }
    /* Each attempt may interrupt the service, so only the loss of the target leads to another. */
    if (!str_is_empty(last->error) && last->ended_at >= h->wish->since && !has_lost_target(p, last))
        return awaits_answer(h, &last->node_id, last->ended_at)
                   ? 0
                   : errmsg_set(why, ERR_CONFLICT, "its move has failed: %.300s", last->error);
    g = group_to_move(p, v);
    target = drain_choose_target(p, &g, v, h->wish->asking, why);
    if (target == NULL)
        return errmsg_prefix(why, ERR_CONFLICT, "no node can take it");
    return awaits_answer(h, &target->id, h->wish->since) ? 0
                                                         : move_request(p, v, target, &move, why);
}

/* The holder has just gone, so this node may become the holder, and can then pass the volume on. */
static bool awaits_failover(const struct handing *h, const struct volume *v)
{
    return volume_is_mirrored(v) && v->mirror->set.is_in_sync &&
           h->plan->now.wall - h->wish->since < FAILOVER_WAIT_NS;
}

static void hand_over_copy(void *ctx, const struct last_copy *copy)
{
    struct handing *h = ctx;
    const struct volume *v = copy->volume;
    struct last_copy stuck = *copy;
    struct errmsg why = { "" };

    h->must_wait = true;
    if (copy->image != NULL)
        image_tag_pass_on(h->plan, copy->image, h->wish->node);
    if (v == NULL || !id_equal(&v->node_id, &h->wish->node->id)) {
        /* An image needs no request: image_keepers.c always wants a second copy. */
        if (!copy->is_being_copied && (v == NULL || !awaits_failover(h, v)))
            count_copy(&h->stuck, copy);
    } else if (move_away(h, plan_get_volume(h->plan, &v->id), &why) < 0) {
        errmsg_set(&stuck.text, 0,
                   "%.64s has the last copy of volume %.150s, which service %.64s uses; %.330s",
                   node_name(h->wish->node), v->name, copy->service, why.text);
        count_copy(&h->stuck, &stuck);
    }
}

/* A volume that moves to the node is about to be a last copy. One that has moved away keeps its name
 * there until the node has renamed it, and would pass for current data in the node's next cluster. */
static bool takes_part_in_move(const struct plan *p, const struct node *n)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        if ((v->move != NULL && id_equal(&v->move->copy.node_id, &n->id) &&
             v->move->copy.phase != PHASE_WAITING) ||
            (volume_has_leftover_on(v, &n->id) &&
             p->now.wall - v->last_move.ended_at < RENAME_WAIT_NS))
            return true;
    return false;
}

int last_copies_hand_over(struct plan *p, const struct leave_wish *wish, struct errmsg *why)
{
    struct handing h = { .plan = p, .wish = wish, .must_wait = takes_part_in_move(p, wish->node) };
    const bool is_patient = p->now.wall - wish->since < ANSWER_WAIT_NS;
    struct search q = { p->store,
                        wish->node,
                        wish->permitted,
                        hand_over_copy,
                        &h,
                        .silent = is_patient ? NULL : wish->silent,
                        .counts_tags = is_patient };
    struct tally unconfirmed = { .count = 0 };
    int rc = find(&q);

    /* Most silent nodes are about to be heard, so nothing is moved or refused for them yet. */
    if (rc == 0 && !h.must_wait) {
        q.silent = wish->silent;
        q.on_copy = count_copy;
        q.ctx = &unconfirmed;
        rc = find(&q);
    }
    if (rc < 0 || p->err < 0)
        return rc < 0 ? rc : p->err;
    if (h.stuck.count > 0)
        return refuse_for(&h.stuck, "leave", why);
    return h.must_wait || unconfirmed.count > 0 ? LEAVE_MUST_WAIT : 0;
}
