/* Finds the data that only one slot of a service writes to. Two tasks of such a slot must not run at
 * once, because a database that expects to be alone corrupts its files.
 *
 * The number of replicas does not show whether they share data: on each node, the same name may mean
 * another directory. So data counts as shared only while a task of another slot writes to it, on the
 * same node or through a file server. */
#include "node/manager/orchestrator/writers.h"

#include <errno.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/update.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/text/template.h"

/* Each text describes a mount, such as "volume db-1", followed by a line with its device. Two mounts
 * show the same files if their texts are equal, and they are on one node or both remote. */
struct written_data {
    struct str_list local, remote;
};

static bool differs_for_each_task(const char *template)
{
    return strstr(template, ".Task.ID") != NULL || strstr(template, ".Task.Name") != NULL;
}

static const char *device_of(const struct mount *m)
{
    return mount_has_options(m)
               ? str_or_empty(str_map_get(&m->volume_options->driver_config->options, "device"))
               : "";
}

/* A node has no report on a path while the path hangs, or just after its daemon has started. Any node's word counts
 * then, as it does for a task without a node. */
static enum data_place place_of(const struct plan *p, const struct task *t, const struct mount *m)
{
    const struct service *s = plan_get_service(p, &t->service_id);
    const struct str_map *labels = s != NULL ? &s->spec.labels : &t->labels;
    const struct node *n = store_node(p->store, &t->node_id);
    const enum data_place place = mount_place(labels, m, n);
    struct source source;
    struct store_iter it;

    if (place != DATA_ON_NODE || !source_of_mount(m, &source) || source_on(n, source.name) != NULL)
        return place;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, other)
        if (source_is_on_share(other, &source))
            return DATA_ON_SHARE;
    return place;
}

static int add_mount(const struct plan *p, const struct task *t, const struct mount *m,
                     void *written)
{
    const struct node *n = store_node(p->store, &t->node_id);
    const enum data_place place = place_of(p, t, m);
    struct written_data *out = written;
    static const struct node unplaced;
    const struct template_context context = { .task = t,
                                              .node_id = &t->node_id,
                                              .node = &(n == NULL ? &unplaced : n)->description };
    struct buf text;
    int rc;

    if (place == DATA_NOWHERE || str_is_empty(m->source) || differs_for_each_task(m->source))
        return 0;
    buf_init(&text, 4 * OBJECT_TEXT_LEN_MAX);
    rc = buf_append_str(&text, m->type == MOUNT_BIND ? "host path " : "volume ");
    if (rc == 0)
        rc = template_expand(&context, slice_of_str(m->source), &text, &(struct errmsg){});
    if (rc == 0)
        rc = buf_append_byte(&text, '\n');
    if (rc == 0)
        rc = template_expand(&context, slice_of_str(device_of(m)), &text, &(struct errmsg){});
    if (rc == 0)
        rc = buf_append_byte(&text, '\0');
    if (rc == 0)
        rc = str_list_append(place == DATA_ON_SHARE ? &out->remote : &out->local,
                             (const char *)text.ptr);
    buf_deinit(&text);
    return rc == -ENOMEM ? rc : 0; /* no node starts a task with an invalid template */
}

/* Sets p->err if `each` fails. */
static void each_mount(struct plan *p, const struct task *t,
                       int (*each)(const struct plan *p, const struct task *t,
                                   const struct mount *m, void *ctx),
                       void *ctx)
{
    struct sidecar_list sidecars;

    if (sidecars_read(&t->spec, &sidecars, &(struct errmsg){}) == -ENOMEM)
        p->err = -ENOMEM;
    for (size_t i = 0; i <= sidecars.count; i++) {
        const struct task_container *c =
            i == MAIN_CONTAINER ? t->spec.container : &sidecars.items[i - 1].container;

        for (size_t k = 0; c != NULL && k < c->mounts.count; k++)
            if (each(p, t, &c->mounts.items[k], ctx) < 0)
                p->err = -ENOMEM;
    }
    sidecars_clear(&sidecars);
}

/* The caller owns the result: data_clear(). */
static struct written_data data_of(struct plan *p, const struct task *t)
{
    struct written_data all = {};

    each_mount(p, t, add_mount, &all);
    return all;
}

static void data_clear(struct written_data *data)
{
    str_list_clear(&data->local);
    str_list_clear(&data->remote);
}

static bool is_same_slot(const struct task *a, const struct task *b)
{
    return a->slot == b->slot && (a->slot != 0 || id_equal(&a->node_id, &b->node_id));
}

static bool may_be_writing(const struct task *t)
{
    return t->status.state >= TASK_ASSIGNED && !task_state_is_terminal(t->status.state);
}

static bool is_shared(struct plan *p, const struct task *t, const char *data, bool is_remote)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &t->service_id, other) {
        struct written_data its;
        bool writes;

        if (other->status.state != TASK_RUNNING || is_same_slot(t, other) ||
            !(is_remote || id_equal(&t->node_id, &other->node_id)))
            continue;
        its = data_of(p, other);
        writes = str_list_has(is_remote ? &its.remote : &its.local, data);
        data_clear(&its);
        if (writes)
            return true;
    }
    return false;
}

/* Returns the name of data that `t` writes to, and no other slot does; "" if there is none. */
static struct errmsg own_data(struct plan *p, const struct task *t)
{
    struct written_data all = data_of(p, t);
    struct errmsg name = {};

    for (size_t i = 0; i < all.local.count + all.remote.count && name.text[0] == '\0'; i++) {
        const bool is_remote = i >= all.local.count;
        const char *data = is_remote ? all.remote.items[i - all.local.count] : all.local.items[i];

        if (!is_shared(p, t, data, is_remote))
            errmsg_set(&name, 0, "%.*s", (int)strcspn(data, "\n"), data);
    }
    data_clear(&all);
    return name;
}

/* Returns the name of some data that a task of `next` writes to, unless two writers are safe; else "".
 * Any data counts, because two different mounts may lead to the same files. The HTTPS proxy locks the
 * files of its certificates. */
static struct errmsg guarded_data(struct plan *p, const struct service_spec *next)
{
    const struct task first = {
        .service_name = next->name, .labels = next->labels, .slot = 1, .spec = next->task
    }; /* borrows */

    if (label_is_true(&next->labels, LABEL_VOLUME_TWO_WRITERS) || https_is_proxy(next))
        return (struct errmsg){};
    return own_data(p, &first);
}

/* Returns the name of a volume without a name that has data, unless two writers are safe; else "". No other slot
 * mounts such a volume. */
static struct errmsg unnamed_data(struct plan *p, const struct service_spec *next,
                                  const struct task *t)
{
    const struct wanted_volumes all = volumes_of_task(p, t);
    const struct node *n = t->slot == 0 ? plan_get_node(p, &t->node_id) : NULL;
    const struct slot_name prefix =
        slot_volume_prefix(str_or_empty(t->service_name), t->service_id.text, 0, NULL);
    struct errmsg name = {};

    if (label_is_true(&next->labels, LABEL_VOLUME_TWO_WRITERS))
        return name;
    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].is_of_slot && slot_folder_path(all.items[i].name) == NULL)
            errmsg_set(&name, 0, "volume %s", all.items[i].name);
    /* The volumes of a global service have no claims. */
    for (size_t i = 0; n != NULL && i < n->description.volumes.list.count; i++) {
        const struct node_volume *v = &n->description.volumes.list.items[i];

        if (v->size > 0 && !v->is_removed &&
            strncmp(v->name, prefix.text, strlen(prefix.text)) == 0)
            errmsg_set(&name, 0, "volume %s", v->name);
    }
    return name;
}

/* Besides `old`, the slot may have a task that is still stopping, or the unproven task of an earlier
 * update. */
bool writers_may_overlap(struct plan *p, const struct service_spec *next, const struct task *old)
{
    struct store_iter it;

    if (unnamed_data(p, next, old).text[0] != '\0')
        return false;
    if (guarded_data(p, next).text[0] == '\0')
        return true;
    /* Nothing would be gained, and the node would not wait for a task that the managers have given up. */
    if (!may_be_writing(old))
        return false;
    STORE_EACH_OF_SERVICE (&it, p->store, &old->service_id, t)
        if (is_same_slot(t, old) && may_be_writing(t) && own_data(p, t).text[0] != '\0')
            return false;
    return true;
}

static struct errmsg data_that_stops_first(struct plan *p, const struct service_spec *next)
{
    const struct service *s = object_service(store_find_name(p->store, OBJECT_SERVICE, next->name));
    struct errmsg data = guarded_data(p, next);
    struct store_iter it;

    if (s != NULL && data.text[0] == '\0')
        STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
            if (may_be_writing(t) && (data = unnamed_data(p, next, t)).text[0] != '\0')
                return data;
    if (data.text[0] == '\0' || (s == NULL && service_replicas(next) <= 1))
        return data;
    if (s != NULL)
        STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
            if (may_be_writing(t) && (data = own_data(p, t)).text[0] != '\0')
                return data;
    return (struct errmsg){};
}

int writers_warn(const struct store *store, const struct service_spec *next,
                 const struct update_config *config, struct str_list *out)
{
    const struct port_list ports =
        next->endpoint == NULL ? (struct port_list){} : next->endpoint->ports;
    struct errmsg data, warning;
    struct plan p;
    int rc;

    if (str_is_empty(next->name) || service_is_job(next) ||
        !update_config_starts_first(config, &ports))
        return 0;
    plan_init(&p, store, (struct control_time){}, NULL);
    data = data_that_stops_first(&p, next);
    rc = p.err;
    plan_deinit(&p);
    if (rc < 0 || data.text[0] == '\0')
        return rc;
    errmsg_set(&warning, 0,
               "the old task stops first despite the order start-first, because it is the only "
               "writer of %.300s. If two writers are safe, set the label " LABEL_VOLUME_TWO_WRITERS
               "=true",
               data.text);
    return str_list_append(out, warning.text);
}

/* --- Shares. Here the spec decides, and not which tasks happen to run: a lease must not come and go with them. */

/* Whether the mount is a host's folder on which nodes will report, but none has yet. */
static bool awaits_report(const struct plan *p, const struct mount *m)
{
    struct source source;
    struct store_iter it;

    if (!source_of_mount(m, &source) || source.kind != SOURCE_IS_BIND)
        return false;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (source_on(n, source.name) != NULL)
            return false;
    return true;
}

static int find_own_share(const struct plan *p, const struct task *t, const struct mount *m,
                          void *result)
{
    const char *files = str_or(device_of(m), str_or_empty(m->source));
    enum own_share *found = result;
    enum data_place place;

    if (differs_for_each_task(files) ||
        (service_replicas(&plan_get_service(p, &t->service_id)->spec) > 1 &&
         strstr(files, ".Task.Slot") == NULL))
        return 0;
    place = place_of(p, t, m);
    if (place == DATA_ON_SHARE)
        *found = OWN_SHARE_CERTAIN;
    else if (place == DATA_ON_NODE && *found == OWN_SHARE_NONE && awaits_report(p, m))
        *found = OWN_SHARE_POSSIBLE;
    return 0;
}

bool writers_is_removed(const struct plan *p, const struct task *t)
{
    const struct service *s = plan_get_service(p, &t->service_id);

    return s == NULL || s->pending_delete;
}

/* The labels that marked a folder of `other` as a share may have gone with its service. */
bool writers_have_same_share(struct plan *p, const struct task *t, const struct task *other)
{
    struct written_data own = data_of(p, t), its = data_of(p, other);
    bool found = false;

    for (size_t i = 0; i < own.remote.count && !found; i++)
        found = str_list_has(&its.remote, own.remote.items[i]) ||
                str_list_has(&its.local, own.remote.items[i]);
    data_clear(&own);
    data_clear(&its);
    return found;
}

enum own_share writers_own_share(struct plan *p, const struct task *t)
{
    const struct service *s = plan_get_service(p, &t->service_id);
    enum own_share found = OWN_SHARE_NONE;

    if (writers_is_removed(p, t))
        return t->lease.owns_share ? OWN_SHARE_CERTAIN : OWN_SHARE_NONE;
    if (!service_is_global(&s->spec) && !service_is_job(&s->spec) &&
        !label_is_true(&s->spec.labels, LABEL_VOLUME_TWO_WRITERS) && !https_is_proxy(&s->spec))
        each_mount(p, t, find_own_share, &found);
    return found;
}
