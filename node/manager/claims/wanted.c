/* Lists the volumes of a task that can be tied to one node. */
#include "node/manager/claims/wanted.h"

#include <errno.h>
#include <string.h>

#include "node/manager/claims/slot_claims.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/one_off.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/text/template.h"
#include "node/shared/object/volume_mirror.h"

struct name {
    char text[VOLUME_NAME_LEN_MAX + 1];
};

/* Expands the template in a volume's name for an imaginary task in `slot`, with `mark` in place
 * of every ID and name of the task and its node. If two marks give different results, the name
 * depends on the task or the node. Returns "" if the template gives no valid name; a node
 * rejects such a task. */
static struct name expand(struct plan *p, const char *source, const struct task *t, uint64_t slot,
                          char mark)
{
    char text[] = { mark, '\0' };
    const struct node_description node = { .hostname = text, .platform = { text, text } };
    struct name name = { "" };
    struct task other; /* borrows */
    struct buf out;
    int rc;

    if (strstr(source, "{{") == NULL && strlen(source) < sizeof(name.text)) {
        memcpy(name.text, source, strlen(source));
        return name;
    }
    other = *t;
    other.id = (struct id){ { mark } };
    other.slot = slot;
    buf_init(&out, sizeof(name.text));
    rc = template_expand(
        &(struct template_context){ .task = &other, .node_id = &other.id, .node = &node },
        slice_of_str(source), &out, &(struct errmsg){ "" });
    if (rc == -ENOMEM)
        p->err = rc;
    if (rc == 0 && out.len > 0 && out.len < sizeof(name.text))
        memcpy(name.text, buf_slice(&out).ptr, out.len);
    buf_deinit(&out);
    return name;
}

static bool has_one_slot(const struct service *s)
{
    const struct service_mode *m = &s->spec.mode;
    const uint64_t *count = m->replicated == NULL ? NULL : m->replicated->replicas;

    if (m->replicated_job != NULL)
        count = m->replicated_job->total_completions != NULL ? m->replicated_job->total_completions
                                                             : m->replicated_job->max_concurrent;
    return count == NULL || *count <= 1;
}

bool mount_has_options(const struct mount *m)
{
    const struct driver *d = m->volume_options == NULL ? NULL : m->volume_options->driver_config;

    return m->type == MOUNT_VOLUME && d != NULL && d->options.count > 0;
}

static bool is_local(const struct mount *m)
{
    return m->type == MOUNT_VOLUME && !str_is_empty(m->source) && !mount_has_options(m);
}

/* On a volume that Shoal has named, the label may be that of a restore, or of the last release's `survive: false`.
 * Such a volume has the service's data. */
bool mount_is_cache(const struct service_spec *spec, const struct mount *m)
{
    const bool has_label =
        m->volume_options != NULL && label_is_true(&m->volume_options->labels, LABEL_VOLUME_CACHE);

    if (!image_volumes_is_name(str_or_empty(m->source)) ||
        (has_label && label_is_true(&m->volume_options->labels, LABEL_VOLUME_CACHE_OWN)))
        return has_label;
    return (has_label && service_is_to_survive(spec)) ||
           mount_mark(&spec->labels, m->target) != DATA_ON_NODE;
}

uint64_t mount_mirror_size(const struct mount *m)
{
    return m->volume_options == NULL
               ? 0
               : (uint64_t)label_number(&m->volume_options->labels, LABEL_VOLUME_MIRROR);
}

static size_t position_of(const struct wanted_volumes *all, const char *name)
{
    size_t i = 0;

    while (i < all->count && strcmp(all->items[i].name, name) != 0)
        i++;
    return i;
}

const struct wanted_volume *wanted_find(const struct wanted_volumes *all, const char *name)
{
    size_t i = position_of(all, name);

    return i < all->count ? &all->items[i] : NULL;
}

/* Replicas that were scaled away still have their directories. The first slot then keeps its own, unless the volume has
 * a claim from the service's time with one replica. */
static bool has_other_slots(const struct plan *p, const struct service *s, uint64_t slot,
                            const char *name)
{
    return !has_one_slot(s) || (!service_is_job(&s->spec) &&
                                (slot > 1 || (plan_find_name(p, OBJECT_VOLUME, name) == NULL &&
                                              slot_claims_next(p->store, s, name, NULL, 1) != 0)));
}

static void add_mount(struct plan *p, const struct service *s, const struct task *t,
                      const struct mount *m, struct wanted_volumes *out)
{
    struct name name = expand(p, m->source, t, t->slot, 'a');
    size_t at = position_of(out, name.text), len = strlen(name.text);
    char *kept;

    if (len == 0 || strcmp(name.text, expand(p, m->source, t, t->slot, 'b').text) != 0)
        return;
    if (at < out->count) {
        out->items[at].mirror_size = MAX(out->items[at].mirror_size, mount_mirror_size(m));
        out->items[at].is_cache = out->items[at].is_cache && mount_is_cache(&s->spec, m);
        out->items[at].is_read_only = out->items[at].is_read_only && m->read_only;
        return;
    }
    kept = arena_alloc(&p->arena, len + 1, 1);
    if (kept == NULL) {
        p->err = -ENOMEM;
        return;
    }
    out->items[out->count++] = (struct wanted_volume){
        .name = memcpy(kept, name.text, len + 1),
        .mirror_size = mount_mirror_size(m),
        .is_cache = mount_is_cache(&s->spec, m),
        .is_read_only = m->read_only,
        .is_of_replicas = has_other_slots(p, s, t->slot, name.text) &&
                          strcmp(name.text, expand(p, m->source, t, t->slot + 1, 'a').text) == 0,
    };
}

/* Sets each volume's `first_bytes` to the size of the project files that will be copied into it. If
 * several mounts state a size for the same volume, the largest counts. */
static void add_first_bytes(struct plan *p, const struct task_container *c,
                            struct wanted_volumes *all)
{
    struct project_file_list files;

    if (project_files_read(c, &files, &(struct errmsg){ "" }) == -ENOMEM)
        p->err = -ENOMEM;
    for (const struct project_file *f = files.items; f != NULL && f < files.items + files.count;
         f++) {
        for (size_t i = 0; i < c->mounts.count; i++) {
            const size_t at = position_of(all, str_or_empty(c->mounts.items[i].source));

            if (at < all->count && strcmp(str_or_empty(c->mounts.items[i].target), f->target) == 0)
                all->items[at].first_bytes = MAX(all->items[at].first_bytes, f->bytes);
        }
    }
    project_files_clear(&files);
}

static const struct task_container *container_of(const struct task *t,
                                                 const struct sidecar_list *sidecars, size_t i)
{
    return i == MAIN_CONTAINER ? t->spec.container : &sidecars->items[i - 1].container;
}

bool service_is_to_survive(const struct service_spec *spec)
{
    return label_is_true(&spec->labels, LABEL_SURVIVE);
}

bool service_replicates_itself(const struct service_spec *spec)
{
    return label_is_true(&spec->labels, LABEL_SELF_REPLICATING);
}

/* Applies the service's labels to a volume that has no size in a label of its own. */
static void add_mirror(const struct service *s, struct wanted_volume *w)
{
    const uint64_t size = (uint64_t)label_number(&s->spec.labels, LABEL_VOLUME_MIRROR);

    if (size != 0) {
        w->mirror_size = size;
    } else if (w->is_to_survive) {
        w->mirror_size = MIRROR_SIZE_MIN;
        w->is_sized_by_shoal = true;
    }
    w->is_mirrored_by_service = w->mirror_size != 0;
}

/* Returns whether all replicas share the volume's files. That is so for a mirrored volume, whose
 * replicas therefore all run on its holder. */
static bool is_one_directory(const struct plan *p, const struct wanted_volume *w)
{
    return w->mirror_size != 0 ||
           volume_is_mirrored(object_volume(plan_find_name(p, OBJECT_VOLUME, w->name)));
}

static void add_mirrors(const struct plan *p, const struct service *s, struct wanted_volumes *all)
{
    for (size_t i = 0; i < all->count; i++) {
        struct wanted_volume *w = &all->items[i];

        w->is_to_survive =
            !w->is_cache && service_is_to_survive(&s->spec) && !service_replicates_itself(&s->spec);
        if (w->mirror_size == 0 && !w->is_cache)
            add_mirror(s, w);
        w->is_shared = w->is_of_replicas && !is_one_directory(p, w);
    }
}

static struct wanted_volumes collect_mounts(struct plan *p, const struct service *s,
                                            const struct task *t)
{
    struct wanted_volumes all = { 0 };
    struct sidecar_list sidecars;
    size_t room = 0;

    if (s == NULL || service_is_global(&s->spec) || t->spec.container == NULL)
        return all;
    if (sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        p->err = -ENOMEM;
    for (size_t i = 0; i <= sidecars.count; i++)
        room += container_of(t, &sidecars, i)->mounts.count;
    room = MIN(room, (size_t)OBJECT_LIST_MAX);
    all.items = room == 0 ? NULL : arena_alloc(&p->arena, room, sizeof(*all.items));
    if (room > 0 && all.items == NULL)
        p->err = -ENOMEM;
    for (size_t i = 0; all.items != NULL && i <= sidecars.count; i++) {
        const struct mount_list *mounts = &container_of(t, &sidecars, i)->mounts;

        for (size_t k = 0; k < mounts->count && all.count < room; k++)
            if (is_local(&mounts->items[k]))
                add_mount(p, s, t, &mounts->items[k], &all);
        add_first_bytes(p, container_of(t, &sidecars, i), &all);
    }
    sidecars_clear(&sidecars);
    add_mirrors(p, s, &all);
    return all;
}

/* Lists the volumes of task `t`. A one-off command gets the settings of the service that it
 * imitates, so it claims and mirrors nothing that the service would not. The command follows every
 * existing claim, because its volumes' names are already expanded, and no longer show whether a
 * volume belongs to one slot. */
static struct wanted_volumes collect(struct plan *p, const struct service *s, const struct task *t)
{
    struct wanted_volumes all;

    if (!service_is_one_off(s))
        return collect_mounts(p, s, t);
    all = collect_mounts(p, plan_get_service(p, &s->checks), t);
    for (size_t i = 0; i < all.count; i++)
        if (plan_find_name(p, OBJECT_VOLUME, all.items[i].name) != NULL)
            all.items[i].is_shared = false;
    return all;
}

struct wanted_volumes volumes_of_task(struct plan *p, const struct task *t)
{
    const struct task_container *c = t->spec.container;
    const struct service *s = plan_get_service(p, &t->service_id);
    struct wanted_volumes all = { 0 };

    /* Labels count too, because a label may add sidecars with mounts. */
    if (c != NULL && c->mounts.count + c->labels.count > 0)
        all = collect(p, s, t);
    slot_claims_add(p, s, t, &all);
    return all;
}

/* The result borrows. */
static struct task next_task(const struct service *s, uint64_t slot)
{
    return (struct task){ .service_id = s->id,
                          .service_name = s->spec.name,
                          .labels = s->spec.labels,
                          .slot = slot,
                          .spec = s->spec.task };
}

struct wanted_volumes volumes_of_slot(struct plan *p, const struct service *s, uint64_t slot)
{
    const struct task next = next_task(s, slot);

    return collect(p, s, &next);
}

struct wanted_volumes data_of_slot(struct plan *p, const struct service *s, uint64_t slot)
{
    const struct task next = next_task(s, slot);
    struct wanted_volumes all = collect(p, s, &next);

    slot_claims_add(p, s, &next, &all);
    return all;
}

bool service_claims_volumes(struct plan *p, const struct service *s)
{
    struct wanted_volumes wanted = volumes_of_slot(p, s, 1);

    for (size_t i = 0; i < wanted.count; i++)
        if (!wanted.items[i].is_shared)
            return true;
    return slot_claims_concern(p, s);
}

bool wanted_has_mirror(const struct wanted_volumes *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].mirror_size != 0)
            return true;
    return false;
}

bool mount_is_per_node(struct plan *p, const struct service *s, const struct mount *m)
{
    const struct task next = next_task(s, 1);

    return is_local(m) &&
           (service_is_global(&s->spec) || strcmp(expand(p, m->source, &next, 1, 'a').text,
                                                  expand(p, m->source, &next, 1, 'b').text) != 0);
}

bool task_mounts(struct plan *p, const struct task *t, const char *name)
{
    const struct wanted_volumes all = volumes_of_task(p, t);
    const struct task_container *c = t->spec.container;

    /* `all` is empty for a task of a global service, so look at the mounts directly too. */
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (is_local(&c->mounts.items[i]) && strcmp(c->mounts.items[i].source, name) == 0)
            return true;
    return wanted_find(&all, name) != NULL;
}

static bool has_volume_per_slot(struct plan *p, const struct service *s)
{
    const struct task_container *c = s->spec.task.container;
    bool has_template = c != nullptr && str_map_get(&c->labels, LABEL_SIDECARS) != nullptr;
    struct wanted_volumes all;

    for (size_t i = 0; c != nullptr && i < c->mounts.count && !has_template; i++)
        has_template = strstr(str_or_empty(c->mounts.items[i].source), "{{") != nullptr;
    all = has_template ? volumes_of_slot(p, s, 1) : (struct wanted_volumes){};
    for (size_t i = 0; i < all.count; i++)
        if (!all.items[i].is_of_replicas && !all.items[i].is_cache && !all.items[i].is_read_only)
            return true;
    return false;
}

bool service_has_members(struct plan *p, const struct service *s)
{
    return s != nullptr && !service_is_job(&s->spec) &&
           (service_is_global(&s->spec) || service_replicas(&s->spec) > 1) &&
           (service_replicates_itself(&s->spec) || primary_check_is_used(&s->spec.task) ||
            has_volume_per_slot(p, s));
}
