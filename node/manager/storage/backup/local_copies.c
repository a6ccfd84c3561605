/* Searches the nodes' lists of volumes and the tasks' reports for local copies. */
#include "node/manager/storage/backup/local_copies.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/previous/previous.h"
#include "base/text/scan.h"
#include "node/manager/claims/owner.h"
#include "node/manager/claims/slot_claims.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/saved_folders.h"
#include "node/shared/object/text/template.h"
#include "runtime/spec/names.h"

struct search {
    struct plan *p;
    const struct service *s;
    struct wanted_volumes of_first_slot;
    struct local_copies *all;
};

bool volume_is_left_out(const struct volume *v)
{
    return v != NULL && v->protection.backups == ORIGIN_COMMAND && v->backup.settings == NULL;
}

/* Whether `item` is `name`, with or without the prefix of the stack. */
static bool is_name(struct slice item, const char *stack, const char *name)
{
    const size_t len = strlen(stack);

    while (item.len > 1 && item.ptr[item.len - 1] == '/')
        item.len--;
    return slice_equal(item, slice_of_str(name)) ||
           (name[0] == '/' && item.len + 1 == strlen(name) && name[item.len] == '/' &&
            memcmp(item.ptr, name, item.len) == 0) ||
           (strncmp(name, stack, len) == 0 && name[len] == '_' &&
            slice_equal(item, slice_of_str(name + len + 1)));
}

static bool lists(const struct service_spec *spec, const char *key, const char *source)
{
    for (struct slice list = slice_of_str(str_map_get(&spec->labels, key)); list.len > 0;)
        if (is_name(slice_cut(&list, ','), stack_of(spec), str_or_empty(source)) &&
            !str_is_empty(source))
            return true;
    return false;
}

bool backup_excludes_path(const struct service_spec *settings, const char *service,
                          const char *path)
{
    struct errmsg one, all;

    errmsg_set(&one, 0, "%s:%s", service, path);
    errmsg_set(&all, 0, "%s:*", service);
    return lists(settings, LABEL_BACKUP_EXCLUDE, one.text) ||
           lists(settings, LABEL_BACKUP_EXCLUDE, all.text);
}

/* A volume to which Shoal has given a name is still one without a name to its user. */
bool backup_names(const struct service_spec *spec, const char *key, const char *source)
{
    const struct task_container *c = spec->task.container;

    for (size_t i = 0; c != NULL && strcmp(key, LABEL_BACKUP_EXCLUDE) == 0 && i < c->mounts.count;
         i++) {
        const char *given = str_or_empty(c->mounts.items[i].source);
        const size_t len = strcspn(given, "{");

        if (image_volumes_is_name(given) && strncmp(given, str_or_empty(source), len) == 0 &&
            (source[len] == '\0' || given[len] != '\0') &&
            backup_excludes_path(spec, spec->name, c->mounts.items[i].target))
            return true;
    }
    return lists(spec, key, source);
}

bool mount_is_folder(const struct plan *p, const struct mount *m)
{
    return m->type == MOUNT_BIND || mount_has_options(m) ||
           (mount_is_named_volume(m) && !volume_may_be_claimed(p, m->source));
}

/* The options of an external volume are known only to its nodes. */
enum data_place folder_place(const struct service_spec *spec, const struct mount *m,
                             const struct node *n)
{
    const enum data_place place = mount_place(&spec->labels, m, n);

    return place == DATA_ON_NODE && m->type == MOUNT_VOLUME && !mount_has_options(m) ? DATA_ON_SHARE
                                                                                     : place;
}

const char *local_copy_obstacle(const struct plan *p, const struct local_copy *c)
{
    if (c->is_share && !backup_names(&c->service->spec, LABEL_BACKUP_INCLUDE, c->source))
        return NAME_THE_SHARE;
    if (c->is_astray)
        return "it is an anonymous volume of a sidecar or with a very long path, and no task runs "
               "there; mount a named volume, or name this one in `backup.exclude`";
    if (c->folder != NULL && previous_may_run(cluster_version(p->store)))
        return "folders are saved only once the cluster's upgrade is finished";
    return check_copies(c->node, &(struct errmsg){ "" }) < 0 ? "that node is down" : NULL;
}

/* Returns the name that the task gets for `source` on node `n`, or NULL if it gets none. */
static const char *expand(struct plan *p, const char *source, const struct task *t,
                          const struct node *n)
{
    const struct template_context c = { .task = t, .node_id = &n->id, .node = &n->description };
    char *kept = NULL;
    struct buf name;
    int rc;

    buf_init(&name, VOLUME_NAME_LEN_MAX);
    rc = template_expand(&c, slice_of_str(source), &name, &(struct errmsg){ "" });
    if (rc == 0 && name.len > 0 && (kept = arena_alloc(&p->arena, name.len + 1, 1)) == NULL)
        rc = -ENOMEM;
    if (kept != NULL) {
        memcpy(kept, name.ptr, name.len);
        kept[name.len] = '\0';
    }
    if (rc == -ENOMEM)
        p->err = rc;
    buf_deinit(&name);
    return kept;
}

static void add(struct search *q, struct local_copy c)
{
    const struct volume *v = volume_named(q->p, c.volume);
    const struct node_volume *listed = node_volume_find(&c.node->description.volumes, c.volume);
    struct local_copy *added;

    c.is_held = v != NULL && id_equal(&v->node_id, &c.node->id);
    if (volume_is_left_out(v) || backup_names(&q->s->spec, LABEL_BACKUP_EXCLUDE, c.volume) ||
        (c.is_held && !volume_is_of_slot(v) &&
         (v->state != VOLUME_BOUND || parts_include(q->p, stack_of(&q->s->spec), v))))
        return;
    for (size_t i = 0; i < q->all->count; i++) {
        struct local_copy *other = &q->all->items[i];

        if (other->service == q->s && id_equal(&other->node->id, &c.node->id) &&
            strcmp(other->volume, c.volume) == 0 && other->is_only_read == c.is_only_read) {
            other->is_in_use = other->is_in_use || c.is_in_use;
            other->since = MIN(other->since, c.since);
            return;
        }
    }
    c.service = q->s;
    c.size = listed == NULL ? 0 : listed->size;
    if ((added = LIST_ADD(q->all)) == NULL)
        q->p->err = -ENOMEM;
    else
        *added = c;
}

/* Returns the task's node, or NULL unless its container runs. A task is still starting until it is
 * healthy, and writes meanwhile. */
static const struct node *node_of(const struct plan *p, const struct task *t)
{
    return task_is_live(t) && (t->status.state == TASK_STARTING || t->status.state == TASK_RUNNING)
               ? store_node(p->store, &t->node_id)
               : NULL;
}

/* --- Named volumes */

static struct local_copy named_copy(struct search *q, const struct mount *m, const char *name,
                                    const struct node *n)
{
    const struct wanted_volume *w = wanted_find(&q->of_first_slot, name);

    return (struct local_copy){ .name = name,
                                .volume = name,
                                .node = n,
                                .is_per_node =
                                    (w != NULL ? w->is_shared : mount_is_per_node(q->p, q->s, m)) ||
                                    slot_claims_next(q->p->store, q->s, name, &n->id, 1) != 0 };
}

/* Whether a task could mount the copy. Only a claim makes the other volumes of its name leftovers.
 * Without one, a task may have moved away from the data, and have got an empty volume. */
static bool may_be_mounted(const struct search *q, const struct local_copy *c)
{
    const struct volume *v = volume_named(q->p, c->name);

    return c->is_per_node || v == NULL || id_equal(&v->node_id, &c->node->id);
}

static void add_listed(struct search *q, const struct mount *m, uint64_t slot)
{
    const struct task next = { .service_id = q->s->id, /* borrows */
                               .service_name = q->s->spec.name,
                               .labels = q->s->spec.labels,
                               .slot = slot };
    struct store_iter it;

    STORE_EACH (&it, q->p->store, OBJECT_NODE, struct node, n) {
        const char *name = expand(q->p, m->source, &next, n);
        struct local_copy c;

        if (name == NULL || node_copy(n, name) == NULL ||
            !schedule_allows(q->s->spec.task.placement, n))
            continue;
        c = named_copy(q, m, name, n);
        c.since = node_copy(n, name)->made_at;
        if (may_be_mounted(q, &c))
            add(q, c);
    }
}

static int add_mount(void *search, const struct mount *m)
{
    struct search *q = search;
    const uint64_t slots = strstr(m->source, "{{") == NULL ? 1 : parts_slots_of(&q->s->spec);
    struct store_iter it;

    if (mount_is_folder(q->p, m) || mount_is_cache(&q->s->spec, m) ||
        backup_names(&q->s->spec, LABEL_BACKUP_EXCLUDE, m->source))
        return 0;
    STORE_EACH_OF_SERVICE (&it, q->p->store, &q->s->id, t) {
        const struct node *n = node_of(q->p, t);
        const char *name = n == NULL ? NULL : expand(q->p, m->source, t, n);
        struct local_copy c;

        if (name == NULL)
            continue;
        c = named_copy(q, m, name, n);
        c.is_in_use = true;
        c.since = t->created_at;
        add(q, c);
    }
    if (service_is_global(&q->s->spec))
        add_listed(q, m, 0);
    for (uint64_t slot = 1; !service_is_global(&q->s->spec) && slot <= slots; slot++)
        add_listed(q, m, slot);
    return 0;
}

/* --- Folders */

static const char *keep_text(struct plan *p, const char *text)
{
    char *kept = arena_alloc(&p->arena, strlen(text) + 1, 1);

    if (kept == NULL)
        p->err = -ENOMEM;
    return kept == NULL ? "" : memcpy(kept, text, strlen(text) + 1);
}

/* `folder` may be NULL. `t` is NULL if no task runs, and the node then finds the files at `path`. */
static void add_folder_on(struct search *q, const struct mount *m, const char *folder,
                          const char *path, const struct node *n, const struct task *t)
{
    const struct service_spec *spec = &q->s->spec;
    const enum data_place place = folder_place(spec, m, n);

    if (folder == NULL)
        return;
    add(q,
        (struct local_copy){
            .name = keep_text(q->p, folder_volume_name(stack_of(spec), slice_of_str(folder)).text),
            .volume = path == NULL ? folder : keep_text(q->p, path),
            .node = n,
            .folder = folder,
            .source = keep_text(q->p, m->source),
            .since = t == NULL ? 0 : t->created_at,
            .is_share = place == DATA_ON_SHARE,
            .is_only_read =
                place == DATA_NOWHERE && !backup_names(spec, LABEL_BACKUP_INCLUDE, m->source),
            .is_per_node = service_is_global(spec) || service_replicas(spec) > 1 ||
                           slot_claims_next(q->p->store, q->s, m->source, NULL, 1) != 0,
            .is_in_use = t != NULL });
}

/* Without a running task, the data may be on each node that has files at the path. A slot that was scaled away has a claim. */
static void add_folder(struct search *q, const struct mount *m)
{
    bool is_in_use = false;
    struct store_iter it;
    struct source source;

    if (str_is_empty(m->source) || !mount_is_folder(q->p, m) ||
        backup_names(&q->s->spec, LABEL_BACKUP_EXCLUDE, m->source))
        return;
    STORE_EACH_OF_SERVICE (&it, q->p->store, &q->s->id, t) {
        const struct node *n = node_of(q->p, t);

        if (n != NULL)
            add_folder_on(q, m, expand(q->p, m->source, t, n), NULL, n, t);
        is_in_use = is_in_use || n != NULL;
    }
    if (!source_of_mount(m, &source) || source.kind != SOURCE_IS_BIND ||
        MAX(strlen(source.name), strlen(m->source)) > VOLUME_NAME_LEN_MAX)
        return;
    STORE_EACH (&it, q->p->store, OBJECT_NODE, struct node, n) {
        const struct source_report *found = source_on(n, source.name);

        if (found != NULL && found->state > SOURCE_EMPTY &&
            (is_in_use ? slot_claims_next(q->p->store, q->s, source.name, &n->id,
                                          service_replicas(&q->s->spec)) != 0
                       : schedule_allows(q->s->spec.task.placement, n)))
            add_folder_on(q, m, keep_text(q->p, m->source), source.name, n, NULL);
    }
}

static void add_folders(struct search *q)
{
    const struct task_spec *task = &q->s->spec.task;
    struct sidecar_list sidecars;

    if (sidecars_read(task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        q->p->err = -ENOMEM;
    for (size_t i = 0; i <= sidecars.count; i++) {
        const struct task_container *c =
            i == 0 ? task->container : &sidecars.items[i - 1].container;

        for (size_t k = 0; k < c->mounts.count; k++)
            add_folder(q, &c->mounts.items[k]);
    }
    sidecars_clear(&sidecars);
}

/* --- Anonymous volumes */

/* Whether the spec has its own use for the anonymous volume at `path`, or none for its data. */
static bool is_excluded(const struct service_spec *spec, const char *path)
{
    const struct task_container *c = spec->task.container;

    if (mount_mark(&spec->labels, path) != DATA_ON_NODE ||
        backup_excludes_path(spec, spec->name, path))
        return true;
    for (size_t i = 0; i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (strcmp(m->target, path) == 0)
            return !str_is_empty(m->source) || mount_has_options(m) || mount_is_cache(spec, m);
    }
    return false;
}

static void add_anonymous(struct search *q, const struct task *t, const struct node *n,
                          const struct str_map *paths)
{
    struct str_list taken = { 0 };
    int rc = image_volumes_list(&q->s->spec, &taken);

    for (size_t i = 0; rc == 0 && i < paths->count; i++) {
        const bool is_global = service_is_global(&q->s->spec);
        struct local_copy c = { .volume = keep_text(q->p, paths->items[i].value),
                                .node = n,
                                .path = keep_text(q->p, paths->items[i].key),
                                .since = t->created_at,
                                .is_per_node = is_global,
                                .is_in_use = t->status.container != NULL };
        const size_t room = VOLUME_NAME_LEN_MAX + sizeof(IMAGE_VOLUME_OF_SLOT);
        char *source;

        if (is_excluded(&q->s->spec, c.path))
            continue;
        source = arena_alloc(&q->p->arena, room, 1);
        rc = source == NULL ? -ENOMEM : image_volumes_choose(&q->s->spec, c.path, &taken);
        if (rc < 0)
            break;
        (void)snprintf(source, room, "%s%s", taken.items[taken.count - 1],
                       is_global ? "" : IMAGE_VOLUME_OF_SLOT);
        c.mounted_as = source;
        if ((c.name = expand(q->p, source, t, n)) != NULL)
            add(q, c);
    }
    if (rc < 0)
        q->p->err = rc;
    str_list_clear(&taken);
}

/* Whether the slot's volume of that name on `n` has data that a task will use. A global service has no claims. */
static bool has_idle_data(const struct search *q, const char *name, const struct node *n)
{
    const struct node_volume *listed = node_copy(n, name);
    const struct volume *v = volume_named(q->p, name);

    if (service_is_global(&q->s->spec))
        return listed != NULL && (listed->size > 0 || listed->has_new_files) &&
               kept_name_of(name).how == KEPT_NOT && schedule_allows(q->s->spec.task.placement, n);
    return v != NULL && v->state == VOLUME_BOUND && id_equal(&v->node_id, &n->id);
}

/* Adds the volumes of a slot in which no task runs on `n`, such as one that was scaled away. `names` has those of
 * all slots. Only its name says where such a volume belongs. */
static void add_idle_slot(struct search *q, uint64_t slot, const struct node *n,
                          const struct str_list *names)
{
    const struct service_spec *spec = &q->s->spec;
    const struct slot_name prefix = slot_volume_prefix(spec->name, q->s->id.text, slot, NULL);
    struct str_map paths = {};
    char path[NORMAL_PATH_MAX];
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, q->p->store, &q->s->id, t)
        if (t->slot == slot && t->status.container != NULL && node_of(q->p, t) != NULL &&
            (slot != 0 || node_of(q->p, t) == n))
            return;
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->items[i];

        if (strncmp(name, prefix.text, strlen(prefix.text)) != 0 || !has_idle_data(q, name, n))
            continue;
        name = keep_text(q->p, name);
        if (!kept_volume_path(prefix.text, name, path)) {
            if (!backup_excludes_path(spec, spec->name, "*"))
                add(q, (struct local_copy){
                           .name = name, .volume = name, .node = n, .is_astray = true });
        } else if (str_map_set(&paths, path, name) < 0) {
            q->p->err = -ENOMEM;
        }
    }
    add_anonymous(q, &(struct task){ .service_id = q->s->id, .slot = slot }, n, &paths);
    str_map_clear(&paths);
}

static void add_idle_slots(struct search *q)
{
    const char *service = q->s->spec.name;
    struct str_list names = { 0 };
    struct store_iter it;
    int rc = 0;

    if (service_is_global(&q->s->spec))
        STORE_EACH (&it, q->p->store, OBJECT_NODE, struct node, n) {
            for (size_t i = 0; rc == 0 && i < n->description.volumes.list.count; i++)
                if (strncmp(n->description.volumes.list.items[i].name, service, strlen(service)) ==
                    0)
                    rc = str_list_append(&names, n->description.volumes.list.items[i].name);
            add_idle_slot(q, 0, n, &names);
            str_list_clear(&names);
        }
    if (rc == 0 && store_service(q->p->store, &q->s->id) != NULL)
        rc = slot_claims_list(q->p->store, store_service(q->p->store, &q->s->id), &names);
    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        const struct node *n =
            store_node(q->p->store, &volume_named(q->p, names.items[i])->node_id);

        if (n != NULL)
            add_idle_slot(q, slot_of_name(names.items[i], &(struct slot_name){}), n, &names);
    }
    q->p->err = rc < 0 ? rc : q->p->err;
    str_list_clear(&names);
}

void local_copies_add(struct plan *p, const struct service *s, struct local_copies *all)
{
    struct search q = { p, s, volumes_of_slot(p, s, 1), all };
    struct store_iter it;

    if (s->spec.task.container == NULL || !id_is_none(&s->checks))
        return;
    if (volumes_each_mount(&s->spec.task, add_mount, &q) < 0)
        p->err = -ENOMEM;
    add_folders(&q);
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
        if (!service_is_job(&s->spec) && node_of(p, t) != NULL && t->status.container != NULL)
            add_anonymous(&q, t, node_of(p, t), &t->status.container->volumes);
    add_idle_slots(&q);
}
