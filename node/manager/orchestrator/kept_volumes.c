/* Decides what the volumes that a service's images declare with VOLUME mean for its data. */
#include "node/manager/orchestrator/kept_volumes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/utf8.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"

/* --- Services with Swarm's semantics, whose nodes name the volumes */

/* A sidecar `c` also has the mounts of the main container. */
static const struct mount *mount_over(const struct service_spec *spec,
                                      const struct task_container *c, const char *path)
{
    return task_mount_at(c, path) != nullptr ? task_mount_at(c, path)
                                             : task_mount_at(spec->task.container, path);
}

static bool is_left_to_image(const struct service_spec *spec, const struct task_container *c,
                             const char *path)
{
    return mount_over(spec, c, path) == nullptr && mount_mark(&spec->labels, path) == DATA_ON_NODE;
}

/* The service `now` is about to get `spec`. */
struct update {
    const struct store *store;
    const struct service *now;
    const struct service_spec *spec;
    bool may_start_empty;
    struct errmsg *why;
    /* The container that is being checked. `former` is nullptr if it is new, and `declared` if the paths of its image
     * are unknown. */
    const struct task_container *container, *former;
    const struct str_list *declared;
    char expected[OBJECT_TEXT_LEN_MAX + 1]; /* the value for LABEL_EXPECTED_VOLUMES, or "" */
};

static bool mounts_by_name(const struct update *q, const char *volume)
{
    const struct service next = { .id = q->now->id, .spec = *q->spec }; /* borrows */
    struct wanted_volumes named;
    struct plan p;
    bool is_found;

    plan_init(&p, q->store, (struct control_time){}, nullptr);
    named = volumes_of_slot(&p, &next, MAX(slot_of_name(volume, &(struct slot_name){}), 1u));
    is_found = wanted_find(&named, volume) != nullptr || task_has_source(q->container, volume);
    plan_deinit(&p);
    return is_found;
}

/* The new spec has nothing at `path`, or else another mount. `added` is the path of a new volume, or nullptr. */
static int refuse_loss(const struct update *q, const char *path, const char *volume,
                       const char *added)
{
    struct errmsg cause;

    if (q->may_start_empty || mounts_by_name(q, volume))
        return 0;
    if (mount_over(q->spec, q->container, path) != nullptr)
        errmsg_set(&cause, 0, "the new spec mounts something else at %.100s", path);
    else
        errmsg_set(&cause, 0, "the new image or spec declares %.100s instead of the VOLUME %.100s",
                   str_or(added, "nothing"), path);
    return errmsg_set(q->why, ERR_INVALID,
                      "service %s would start without its data, which is in %.200s: %s. Mount that "
                      "volume by its name where the image expects the data, or " TO_START_EMPTY,
                      q->spec->name, volume, cause.text, q->spec->name);
}

/* Leaves it to the nodes to check that an unknown image declares `path`. The label lasts as long as that image. */
static void expect_path(struct update *q, const char *path)
{
    const char *before = str_map_get(&q->now->spec.labels, LABEL_EXPECTED_VOLUMES);
    const bool is_new = q->former == nullptr || strcmp(q->former->image, q->container->image) != 0;
    const size_t len = q->expected[0] == '/' ? strlen(q->expected) : 0;

    if (len == 0 && (is_new || before != nullptr))
        (void)snprintf(q->expected, sizeof(q->expected), "none");
    if (!q->may_start_empty && (is_new || name_is_listed(before, path)) &&
        !name_is_listed(q->expected, path))
        (void)snprintf(q->expected + len, sizeof(q->expected) - len, "%s%s", len > 0 ? "," : "",
                       path);
}

/* Returns a path at which the container gets a volume that `held` lacks, or nullptr. */
static const char *find_added(const struct update *q, const struct str_map *held)
{
    const struct mount_list *mounts = &q->container->mounts;

    for (size_t i = 0; q->declared != nullptr && i < q->declared->count; i++)
        if (is_left_to_image(q->spec, q->container, q->declared->items[i]) &&
            str_map_get(held, q->declared->items[i]) == nullptr)
            return q->declared->items[i];
    for (size_t i = 0; i < mounts->count; i++)
        if (slot_keeps_mount(&q->spec->labels, &mounts->items[i]) &&
            task_mount_at(q->former, str_or_empty(mounts->items[i].target)) == nullptr &&
            str_map_get(held, str_or_empty(mounts->items[i].target)) == nullptr)
            return mounts->items[i].target;
    return nullptr;
}

static bool has_files(const struct node *n, const char *volume)
{
    const struct node_volume *listed = n == nullptr ? nullptr : node_copy(n, volume);

    return listed != nullptr && listed->size > 0 && !listed->is_removed;
}

/* `held` maps paths to the container's volumes. They all have data, unless they are those of `running`. A moved VOLUME
 * is refused even without data, because the first files may be on their way. A user may remove an anonymous mount. */
static int check_held(struct update *q, const struct str_map *held, const struct task *running)
{
    const char *added = find_added(q, held);
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < held->count; i++) {
        const char *path = held->items[i].key, *name = held->items[i].value;
        const struct mount *was = mount_over(&q->now->spec, q->former, path),
                           *next = mount_over(q->spec, q->container, path);
        const bool is_filled = running == nullptr ||
                               store_find_name(q->store, OBJECT_VOLUME, name) != nullptr ||
                               has_files(store_node(q->store, &running->node_id), name);
        bool is_lost = false;

        if (mount_mark(&q->spec->labels, path) != DATA_ON_NODE ||
            mount_mark(&q->now->spec.labels, path) != DATA_ON_NODE ||
            (was != nullptr && !slot_keeps_mount(&q->now->spec.labels, was)) ||
            (next == nullptr && q->declared != nullptr && str_list_has(q->declared, path)))
            continue;
        if (next != nullptr)
            is_lost = is_filled && !slot_keeps_mount(&q->spec->labels, next);
        else if (was != nullptr)
            is_lost = is_filled && added != nullptr;
        else if (q->declared != nullptr)
            is_lost = is_filled || added != nullptr;
        else if (!mounts_by_name(q, name))
            expect_path(q, path);
        rc = is_lost ? refuse_loss(q, path, name, added) : 0;
    }
    return rc;
}

/* The claims know which volumes have data. A global service has none, so its nodes' lists tell. */
static int list_filled(const struct update *q, struct str_list *out)
{
    struct store_iter it;
    int rc = slot_claims_list(q->store, q->now, out);

    if (service_is_global(&q->now->spec))
        STORE_EACH (&it, q->store, OBJECT_NODE, struct node, n)
            for (size_t i = 0; rc == 0 && i < n->description.volumes.list.count; i++)
                if (n->description.volumes.list.items[i].size > 0 &&
                    !n->description.volumes.list.items[i].is_removed)
                    rc = str_list_append(out, n->description.volumes.list.items[i].name);
    return rc;
}

/* A running task reports which volumes its main container uses. Without one, all volumes with data count. */
static int check_container(struct update *q, const char *sidecar, const struct str_list *filled)
{
    const struct service *now = q->now;
    char path[NORMAL_PATH_MAX];
    struct store_iter it;
    bool has_task = false;
    int rc = 0;

    STORE_EACH_OF_SERVICE (&it, q->store, &now->id, t)
        if (rc == 0 && sidecar == nullptr && task_is_live(t) && t->status.state == TASK_RUNNING &&
            t->status.container != nullptr) {
            has_task = true;
            rc = check_held(q, &t->status.container->volumes, t);
        }
    for (size_t i = 0; rc == 0 && !has_task && i < filled->count; i++) {
        struct str_map_item one = { path, filled->items[i] }; /* borrows */
        const uint64_t slot = slot_of_name(one.value, &(struct slot_name){});

        if (kept_volume_path(slot_volume_prefix(now->spec.name, now->id.text, slot, sidecar).text,
                             one.value, path))
            rc = check_held(q, &(struct str_map){ .items = &one, .count = 1 }, nullptr);
    }
    return rc;
}

/* Checks the volumes that Compose mode or a restore has named. Their size is seldom measured, so each counts as filled. */
static int check_named(const struct update *q)
{
    for (size_t i = 0; q->former != nullptr && i < q->former->mounts.count; i++) {
        const struct mount *was = &q->former->mounts.items[i];
        const char *source = str_or_empty(was->source);
        const struct volume *v;
        struct slot_name first; /* the volume of the first replica */

        (void)snprintf(first.text, sizeof(first.text), "%.*s", (int)strcspn(source, "{"), source);
        v = object_volume(store_find_name(q->store, OBJECT_VOLUME, first.text));
        if (v != nullptr && image_volumes_is_name(source) && !was->read_only &&
            !mount_is_cache(q->spec, was) && task_mount_at(q->container, was->target) != nullptr &&
            v->state == VOLUME_BOUND && refuse_loss(q, was->target, v->name, nullptr) < 0)
            return ERR_INVALID;
    }
    return 0;
}

static int check_move(struct update *q, const struct image_volumes *in)
{
    const struct service_spec *spec = q->spec;
    /* A conversion to Compose mode copies the volumes of such a service: stack/plan/unnamed.c. */
    const bool is_copied = service_is_read_as_compose(spec) && service_is_to_survive(spec) &&
                           service_replicas(spec) <= 1;
    struct sidecar_list sidecars, former = {};
    struct str_list filled = {};
    int rc;

    if (q->now == nullptr || q->now->spec.task.container == nullptr ||
        spec->task.container == nullptr || service_is_job(spec))
        return 0;
    rc = sidecars_read(&spec->task, &sidecars, q->why);
    if (rc == 0)
        rc = sidecars_read(&q->now->spec.task, &former, q->why);
    if (rc == 0)
        rc = list_filled(q, &filled);
    for (unsigned i = 0; rc == 0 && i <= sidecars.count; i++) {
        const struct sidecar *s = sidecars_get(&sidecars, i);
        const struct sidecar *was =
            s == nullptr ? nullptr
                         : sidecars_get(&former, sidecars_find(&former, slice_of_str(s->name)));

        q->container = s == nullptr ? spec->task.container : &s->container;
        q->former = s == nullptr     ? q->now->spec.task.container
                    : was == nullptr ? nullptr
                                     : &was->container;
        q->declared = in->declared[i];
        rc = check_named(q);
        if (rc == 0 && !is_copied && !service_is_read_as_compose(&q->now->spec))
            rc = check_container(q, s == nullptr ? nullptr : s->name, &filled);
    }
    str_list_clear(&filled);
    sidecars_clear(&former);
    sidecars_clear(&sidecars);
    return rc;
}

int kept_volumes_check_mounts(const struct store *store, const struct service_spec *spec,
                              struct errmsg *why)
{
    const struct object *now = store_find_name(store, OBJECT_SERVICE, str_or_empty(spec->name));

    return check_move(
        &(struct update){ .store = store, .now = object_service(now), .spec = spec, .why = why },
        &(struct image_volumes){});
}

bool kept_volumes_need_paths(const struct store *store, const struct service *now,
                             const struct service_spec *spec)
{
    struct store_iter it;

    if (service_is_read_as_compose(spec) || service_is_job(spec))
        return service_is_read_as_compose(spec);
    if (now == nullptr)
        return store_count(store, OBJECT_NODE) > 1 && !service_is_global(spec);
    STORE_EACH_OF_SERVICE (&it, store, &now->id, t)
        if (task_has_unnamed_volumes(t))
            return true;
    return slot_claims_find_volume(store, now->spec.name, &(const struct node *){}) != nullptr;
}

static int warn_of_tie(const char *path, struct str_list *out)
{
    struct errmsg text;

    errmsg_set(&text, 0,
               "each task stays with its volume at %.300s once that has files. If the files may be "
               "lost, add the label " LABEL_MOUNTS "=%.300s=cache",
               path, path);
    utf8_repair(text.text);
    return str_list_append(out, text.text);
}

static int warn_of_ties(const struct service_spec *spec, const struct task_container *c,
                        const struct str_list *declared, struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && declared != nullptr && i < declared->count; i++)
        if (is_left_to_image(spec, c, declared->items[i]))
            rc = warn_of_tie(declared->items[i], out);
    for (const struct mount *m = c->mounts.items;
         rc == 0 && m != nullptr && m < c->mounts.items + c->mounts.count; m++)
        if (m->type == MOUNT_VOLUME && str_is_empty(m->source) && !mount_has_options(m) &&
            mount_place(&spec->labels, m, nullptr) == DATA_ON_NODE)
            rc = warn_of_tie(m->target, out);
    return rc;
}

int kept_volumes_warn(const struct store *store, const struct image_volumes *in,
                      const struct service_spec *spec, struct str_list *out)
{
    const struct node *n;
    const struct node_volume *former =
        str_is_empty(spec->name) ? nullptr : slot_claims_find_volume(store, spec->name, &n);
    struct sidecar_list sidecars;
    struct errmsg text;
    int rc = sidecars_read(&spec->task, &sidecars, &text) == -ENOMEM ? -ENOMEM : 0;

    if (rc == 0 && former != nullptr && former->size > 0) {
        errmsg_set(&text, 0,
                   "the service gets new volumes. An earlier service of that name has left data in "
                   "volume %s on %.64s; to use that data, mount the volume by its name",
                   former->name, node_name(n));
        rc = str_list_append(out, text.text);
    }
    for (size_t i = 0;
         rc == 0 && i <= sidecars.count && kept_volumes_need_paths(store, nullptr, spec); i++)
        rc = warn_of_ties(
            spec, i == MAIN_CONTAINER ? spec->task.container : &sidecars.items[i - 1].container,
            in->declared[i], out);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- Services with Compose's semantics */

static int name_as_compose(const struct store *store, struct image_volumes in,
                           struct service_spec *spec, struct errmsg *why)
{
    struct str_list taken = { 0 };
    struct errmsg moved = { "" };
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, other)
        if (rc == 0 && service_is_read_as_compose(&other->spec))
            rc = image_volumes_list(&other->spec, &taken);
    in.taken = &taken;
    in.moved = in.may_start_empty ? nullptr : &moved;
    if (rc == 0)
        rc = image_volumes_name(&in, spec, why);
    str_list_clear(&taken);
    return rc == 0 && moved.text[0] != '\0' ? errmsg_set(why, ERR_INVALID, "%s", moved.text) : rc;
}

/* --- Both kinds */

int kept_volumes_name(const struct store *store, struct image_volumes in, struct service_spec *spec,
                      struct errmsg *why)
{
    const struct object *now =
        in.now == nullptr ? nullptr : store_find_name(store, OBJECT_SERVICE, in.now->name);
    struct update q = { .store = store,
                        .now = object_service(now),
                        .spec = spec,
                        .may_start_empty = in.may_start_empty,
                        .why = why };
    int rc = service_is_read_as_compose(spec) ? name_as_compose(store, in, spec, why) : 0;

    if (rc == 0)
        rc = check_move(&q, &in);
    str_map_remove(&spec->labels, LABEL_EXPECTED_VOLUMES);
    return rc < 0 || q.expected[0] == '\0'
               ? rc
               : str_map_set(&spec->labels, LABEL_EXPECTED_VOLUMES, q.expected);
}
