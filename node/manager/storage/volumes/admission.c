/* Admits requests about the claims of volumes. */
#include <string.h>

#include "base/err.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/claims/activity.h"
#include "node/manager/storage/claims/claim.h"
#include "node/manager/storage/claims/owner.h"
#include "node/manager/storage/requests.h"

int admit_volume_unbind(struct admit *a, const char *name)
{
    const struct volume *v = object_volume(store_find_name(a->store, OBJECT_VOLUME, name));
    struct volume changed;
    struct store_iter it;
    int rc;

    if (v == NULL)
        return refuse(a, ERR_NOT_FOUND,
                      "volume %.100s has no claim; `shoal volume ls --cluster` lists all volumes",
                      name);
    if (volume_check_begin(a->store, v, ACTIVITY_UNBINDING, a->err) < 0)
        return errmsg_prefix(a->err, ERR_CONFLICT, "volume %.100s", name);
    STORE_EACH_OF_NODE (&it, a->store, &v->node_id, t)
        if (task_volume_find(&t->volumes, name) != NULL && task_is_settled(a->store, t))
            return refuse(a, ERR_IN_USE,
                          "volume %.100s is in use by service %s on %.64s; scale the service to 0, "
                          "or drain the node",
                          name, t->service_name, v->node_name);
    rc = fields_copy(&volume_type, v, &changed);
    if (rc < 0)
        return rc;
    if (v->state != VOLUME_UNBOUND)
        volume_unbind(&changed, a->wall);
    rc = transaction_update(a->out, OBJECT_VOLUME, volume_object(&changed));
    fields_deinit(&volume_type, &changed);
    return rc;
}

/* Refuses a size written like "20 GB" or "20Gi" if the nodes run different versions. A node older
 * than 0.15 cannot parse such a size, and would ignore the setting `key`. If all versions are
 * equal, every node runs this code and can parse the size. */
static int check_spelling(struct admit *a, const struct str_map *map, const char *key)
{
    const char *size = str_or_empty(str_map_get(map, key)), *version = NULL;
    const bool is_new = strchr(size, ' ') != NULL ||
                        (*size != '\0' && strchr("iI", size[strlen(size) - 1]) != NULL);
    struct store_iter it;

    if (!is_new)
        return 0;
    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n) {
        const char *own = n->description.engine.version;

        if (version != NULL && !str_is_empty(own) && strcmp(own, version) != 0)
            return refuse(a, ERR_CONFLICT,
                          "%s=%.32s: the nodes have different versions of Shoal, and the older "
                          "ones may not understand this size. Write it in a form such as 20G, or "
                          "upgrade all nodes with `shoal upgrade`",
                          key, size);
        version = str_or(own, version);
    }
    return 0;
}

static int check_spelling_of_mount(void *admit, const struct mount *m)
{
    return m->volume_options == NULL
               ? 0
               : check_spelling(admit, &m->volume_options->labels, LABEL_VOLUME_MIRROR);
}

int check_size_spellings(struct admit *a, const struct service_spec *spec)
{
    const struct driver *log = spec->task.log_driver;
    int rc = check_spelling(a, &spec->labels, LABEL_VOLUME_MIRROR);

    if (rc == 0)
        rc = check_spelling(a, &spec->labels, LABEL_VOLUME_REWIND_SPACE);
    if (rc == 0 && log != NULL)
        rc = check_spelling(a, &log->options, "max-size");
    if (rc == 0 && log != NULL)
        rc = check_spelling(a, &log->options, "max-buffer-size");
    return rc < 0 ? rc : volumes_each_mount(&spec->task, check_spelling_of_mount, a);
}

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
        if (w.count > 0 && !w.items[0].is_cache && w.items[0].is_of_replicas)
            rc = check_managers_have(a, CAPABILITY_ONLINE_MIRRORS,
                                     "mirrored volumes with several replicas");
        else if (w.count > 0 && !w.items[0].is_cache)
            rc = check_managers_have(a, CAPABILITY_MIRRORS, "mirrored volumes");
        else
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

/* A stack that shares such a volume already keeps it, and gets a warning. */
int check_volume_owners(struct admit *a, const struct service_spec *spec)
{
    struct volume_mixup m;
    int rc = volume_find_mixup(a->store, spec, &m);

    if (rc < 0 || m.name[0] == '\0' || m.is_in_use)
        return rc;
    return refuse(a, ERR_INVALID,
                  "volume %s exists, and belongs to stack %s; give yours another name, or call it "
                  "`external` to share it",
                  m.name, m.owner);
}
