/* Admits requests about mirrors, and services whose labels ask for one. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/storage/replication/rebalance.h"
#include "node/manager/storage/requests.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/volume_mirror.h"

static int ask(struct plan *p, const struct volume *v, const struct node *n, const void *request,
               struct errmsg *why)
{
    return mirror_request(p, v, n, request, why);
}

/* Makes the volume as the label shoal.survive will ask for it, so that files need not be converted. */
static int begin_empty(struct plan *p, const char *name, const struct node *holder, uint64_t files,
                       struct errmsg *why)
{
    const struct wanted_volume w =
        mirror_size_at_first(p,
                             &(struct wanted_volume){ .name = name,
                                                      .first_bytes = files,
                                                      .is_sized_by_shoal = true,
                                                      .is_mirrored_by_service = true },
                             holder);
    const struct volume *made;
    struct store_iter it;
    struct volume *v;

    if (volume_named(p, name) != NULL || !volume_may_be_claimed(p, name))
        return errmsg_set(why, ERR_CONFLICT, "it has a claim or mount options; leave out Holder");
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (node_copy(n, name) != NULL && !id_equal(&n->id, &holder->id))
            return errmsg_set(why, ERR_CONFLICT, "node %s has a volume of that name", node_name(n));
    if (check_converts_to_mirror(holder, why) < 0)
        return ERR_CONFLICT;
    /* Nothing grows an image that has no service, so the image must be thin. */
    if (!w.is_thin || node_is_down(holder))
        return errmsg_set(why, ERR_CONFLICT,
                          "Holder needs a node that is up and has room for a thin volume");
    volume_follow_label(p, &w, holder);
    made = volume_named(p, name);
    if (made == NULL || (v = plan_edit_volume(p, &made->id)) == NULL)
        return -ENOMEM;
    v->protection.awaits_label = true;
    return 0;
}

static int admit_empty(struct admit *a, const char *name, const struct mirror_request *r)
{
    const struct mirror_request alone = { .holder = r->holder, .files = r->files };
    const struct object *holder = NULL;
    struct plan p;
    int rc = check_name_up_to(a, "volume", name, VOLUME_NAME_LEN_MAX);

    if (rc == 0 && (str_is_empty(r->holder) || !fields_equal(&mirror_request_type, r, &alone)))
        rc = refuse(a, ERR_INVALID, "Files needs Holder, and neither goes with another option");
    if (rc == 0)
        rc = admit_resolve(a->store, OBJECT_NODE, r->holder, &holder, a->err);
    if (rc < 0)
        return rc;
    admit_plan_begin(a, &p);
    rc = begin_empty(&p, name, object_node(holder), r->files, a->err);
    return admit_plan_end(a, &p, rc < 0 ? errmsg_prefix(a->err, rc, "volume %.100s", name) : 0);
}

int admit_volume_mirror(struct admit *a, const char *name, const struct mirror_request *r)
{
    if (!str_is_empty(r->holder) || r->files != 0)
        return admit_empty(a, name, r);
    return admit_on_volume(a, name, r->node, ask, r);
}

int admit_volume_rebalance(struct admit *a, struct begun_move_list *out)
{
    struct plan p;

    admit_plan_begin(a, &p);
    return admit_plan_end(a, &p, rebalance_request(&p, out));
}

/* --- Services */

/* Refuses the mirror label on a mount that cannot be mirrored, such as an anonymous volume. A
 * volume can be mirrored only if the managers track which node has its data. */
int check_mirror_labels(struct admit *a, const struct service_spec *spec)
{
    const struct task_container *c = spec->task.container;
    struct plan p;
    int rc = 0;

    plan_init(&p, a->store, (struct control_time){ 0 }, NULL);
    for (size_t i = 0; c != NULL && i < c->mounts.count && rc == 0; i++) {
        struct service alone = { .spec = *spec }; /* borrows */
        struct wanted_volumes w;

        if (mount_mirror_size(&c->mounts.items[i]) == 0)
            continue;
        alone.spec.task.container =
            &(struct task_container){ .mounts = { &c->mounts.items[i], 1 } };
        w = volumes_of_slot(&p, &alone, 1);
        if (w.count == 0 || w.items[0].is_cache)
            rc = p.err < 0 ? p.err
                           : refuse(a, ERR_INVALID,
                                    "ContainerSpec.Mounts: %.100s: " LABEL_VOLUME_MIRROR
                                    " needs a service that is not global, and a named volume "
                                    "that is not a cache and has no mount options",
                                    str_or_empty(c->mounts.items[i].target));
    }
    plan_deinit(&p);
    return rc;
}

static int check_some_node_mounts_mirrors(struct admit *a)
{
    struct errmsg why = { "" };
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n)
        if (check_converts_to_mirror(n, &why) == 0)
            return 0;
    return why.text[0] == '\0' ? 0 : refuse(a, ERR_CONFLICT, "%s", why.text);
}

/* A task with a volume is replaced on its own node, so that node must be able to mount the mirror. */
static int check_holders_mount_mirrors(struct admit *a, const struct id *service)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, a->store, service, t)
        if (task_is_live(t) && t->volumes.count > 0 &&
            check_converts_to_mirror(store_node(a->store, &t->node_id), a->err) < 0)
            return ERR_CONFLICT;
    return 0;
}

static bool asks_for_mirror(struct plan *p, const struct service *s)
{
    const struct wanted_volumes wanted = volumes_of_slot(p, s, 1);

    return wanted_has_mirror(&wanted);
}

/* A service that has asked before is not refused: it must stay possible to change it. */
int check_mirror_nodes(struct admit *a, const struct service_spec *spec, const struct id *self)
{
    const struct service *before = store_service(a->store, self);
    const struct service after = { .spec = *spec }; /* borrows */
    bool begins;
    struct plan p;
    int rc;

    plan_init(&p, a->store, (struct control_time){ 0 }, NULL);
    begins = asks_for_mirror(&p, &after) && (before == NULL || !asks_for_mirror(&p, before));
    rc = p.err;
    plan_deinit(&p);
    if (rc < 0 || !begins)
        return rc;
    rc = check_some_node_mounts_mirrors(a);
    return rc < 0 ? rc : check_holders_mount_mirrors(a, self);
}
