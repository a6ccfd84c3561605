/* Gives claims to the data of a slot that the user has not named.
 *
 * A node gives each task of a slot the same volumes, whether they are claimed or not. A claim adds that the slot stays
 * on that node. It is made when the node first finds a file there, so a volume or a folder that stays empty costs
 * nothing, and ties no task.
 *
 * Invariants:
 *   - Only replicated services that are not jobs have such claims.
 *   - A claim ends by itself only when its data is no longer wanted. Its end deletes nothing.
 *   - A slot leaves its data behind only if its holder is lost, the service has other replicas, and the slot has no
 *     claim on a named volume. */
#include "node/manager/claims/slot_claims.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/previous/previous.h"
#include "node/manager/claims/claim.h"
#include "node/manager/plan/due.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/one_off.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/stack.h"
#include "runtime/spec/names.h"

/* A replica waits so long for a node that has announced its stop, which is most likely a reboot. Otherwise the reboot
 * of all machines in turn would empty each replica of a database that replicates itself. */
#define REBOOT_WAIT_NS (300 * (int64_t)NS_PER_S)

static bool has_slots(const struct service *s)
{
    return s != nullptr && !service_is_global(&s->spec) && !service_is_job(&s->spec) &&
           s->spec.task.container != nullptr;
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

const struct service *slot_claims_service(const struct store *s, const char *name,
                                          uint64_t *out_slot)
{
    struct slot_name owner;
    const struct service *service;

    if ((*out_slot = slot_of_name(name, &owner)) == 0 || kept_name_of(name).how != KEPT_NOT)
        return nullptr;
    service = object_service(store_find_name(s, OBJECT_SERVICE, owner.text));
    return has_slots(service) &&
                   (slot_folder_path(name) != nullptr ||
                    begins_with(
                        name,
                        slot_volume_prefix(owner.text, service->id.text, *out_slot, nullptr).text))
               ? service
               : nullptr;
}

int slot_claims_list(const struct store *store, const struct service *s, struct str_list *out)
{
    struct store_iter it;
    int rc = 0;

    for (const struct volume *v =
             object_volume(store_first_named(store, OBJECT_VOLUME, s->spec.name, &it));
         rc == 0 && v != nullptr && begins_with(v->name, s->spec.name);
         v = object_volume(store_next(&it)))
        if (v->state != VOLUME_UNBOUND && slot_claims_service(store, v->name, &(uint64_t){}) == s)
            rc = str_list_append(out, v->name);
    return rc;
}

uint64_t slot_claims_next(const struct store *store, const struct service *s, const char *path,
                          const struct id *node, uint64_t after)
{
    struct store_iter it;
    uint64_t least = 0;

    for (const struct volume *v =
             object_volume(store_first_named(store, OBJECT_VOLUME, s->spec.name, &it));
         v != nullptr && begins_with(v->name, s->spec.name); v = object_volume(store_next(&it))) {
        const uint64_t slot = slot_of_name(v->name, &(struct slot_name){});

        if (slot > after && (least == 0 || slot < least) && v->state != VOLUME_UNBOUND &&
            (node == nullptr || id_equal(node, &v->node_id)) &&
            strcmp(v->name, slot_folder_name(s->spec.name, slot, path).text) == 0)
            least = slot;
    }
    return least;
}

/* --- What a spec mounts */

struct mounted {
    struct str_list folders; /* that it writes to on the node's own disk */
    struct str_list read;    /* the folders that it only reads */
    struct str_list unkept;  /* slot_list_unkept() */
};

static int add_container(const struct service *s, const struct task_container *c,
                         const struct node *n, struct mounted *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->mounts.count; i++) {
        struct mount writable = c->mounts.items[i]; /* borrows */
        struct source source;

        writable.read_only = false;
        /* A path with the task's ID or name is new for each task. */
        if (source_of_mount(&writable, &source) && strstr(source.name, ".Task.ID") == nullptr &&
            strstr(source.name, ".Task.Name") == nullptr &&
            mount_place(&s->spec.labels, &writable, n) == DATA_ON_NODE)
            rc = str_list_append(c->mounts.items[i].read_only ? &out->read : &out->folders,
                                 source.name);
    }
    return rc;
}

/* Replicas that mount one name have a directory of that name on each node. It cannot move, because the next node has
 * its own, so it counts as a folder, whose path is the volume's name. */
static int add_own_directories(struct plan *p, const struct service *s, uint64_t slot,
                               const struct node *n, struct mounted *out)
{
    const struct wanted_volumes named = volumes_of_slot(p, s, slot);
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < named.count; i++) {
        const struct wanted_volume *w = &named.items[i];
        const struct volume *v = volume_named(p, w->name); /* from its time with one replica */

        if (w->is_shared && !w->is_cache && !w->is_read_only &&
            (v == nullptr || n == nullptr || !id_equal(&v->node_id, &n->id)))
            rc = str_list_append(&out->folders, w->name);
    }
    return rc;
}

/* `n` tells which folders are on a share, and may be nullptr. The caller owns the result: mounted_clear(). */
static struct mounted mounted_by(struct plan *p, const struct service *s,
                                 const struct task_spec *spec, uint64_t slot, const struct node *n)
{
    struct mounted all = {};
    struct sidecar_list sidecars;
    int rc = sidecars_read(spec, &sidecars, &(struct errmsg){}) == -ENOMEM ? -ENOMEM : 0;

    for (size_t i = 0; rc == 0 && spec->container != nullptr && i <= sidecars.count; i++) {
        const struct sidecar *sidecar = i == MAIN_CONTAINER ? nullptr : &sidecars.items[i - 1];
        const struct task_container *c = sidecar == nullptr ? spec->container : &sidecar->container;
        const struct slot_name prefix = slot_volume_prefix(
            s->spec.name, s->id.text, slot, sidecar == nullptr ? nullptr : sidecar->name);

        rc = add_container(s, c, n, &all);
        if (rc == 0)
            rc = slot_list_unkept(&s->spec.labels, c, prefix.text, &all.unkept);
    }
    sidecars_clear(&sidecars);
    if (rc == 0)
        rc = add_own_directories(p, s, slot, n, &all);
    if (rc < 0)
        p->err = rc;
    return all;
}

static void mounted_clear(struct mounted *all)
{
    str_list_clear(&all->folders);
    str_list_clear(&all->read);
    str_list_clear(&all->unkept);
}

/* Whether a task of the slot with that spec would use the data of that name on node `n`. */
static bool is_used(struct plan *p, const struct service *s, const struct task_spec *spec,
                    uint64_t slot, const char *name, const struct node *n)
{
    struct mounted all = mounted_by(p, s, spec, slot, n);
    bool uses = slot_folder_path(name) == nullptr && !str_list_has(&all.unkept, name);

    for (size_t i = 0; i < all.folders.count && !uses; i++)
        uses = strcmp(slot_folder_name(s->spec.name, slot, all.folders.items[i]).text, name) == 0;
    mounted_clear(&all);
    return uses;
}

/* --- The data of a task */

static void want(struct plan *p, struct wanted_volumes *all, const char *name)
{
    const size_t len = strlen(name);
    struct wanted_volume *items;
    char *kept;

    if (wanted_find(all, name) != nullptr || all->count == OBJECT_LIST_MAX)
        return;
    items = arena_alloc(&p->arena, all->count + 1, sizeof(*items));
    kept = arena_alloc(&p->arena, len + 1, 1);
    if (items == nullptr || kept == nullptr) {
        p->err = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < all->count; i++)
        items[i] = all->items[i];
    items[all->count++] =
        (struct wanted_volume){ .name = memcpy(kept, name, len + 1), .is_of_slot = true };
    all->items = items;
}

static void want_claim(struct plan *p, const struct service *s, const struct task *t,
                       const struct volume *v, struct wanted_volumes *all)
{
    uint64_t slot;

    if (v != nullptr && slot_claims_service(p->store, v->name, &slot) != nullptr &&
        is_used(p, s, &t->spec, slot, v->name, plan_get_node(p, &v->node_id)))
        want(p, all, v->name);
}

static void add_claimed(struct plan *p, const struct service *s, const struct task *t,
                        const char *prefix, struct wanted_volumes *all)
{
    struct store_iter it;

    for (const struct object *o = store_first_named(p->store, OBJECT_VOLUME, prefix, &it);
         o != nullptr && begins_with(object_volume(o)->name, prefix); o = store_next(&it))
        want_claim(p, s, t, object_volume(plan_current(p, OBJECT_VOLUME, o)), all);
    for (const struct omap_node *n = omap_first(&p->changed[OBJECT_VOLUME]); n != nullptr;
         n = omap_next(n)) {
        const struct id id = omap_key_id(n);
        const struct volume *v = plan_get_volume(p, &id);

        if (v != nullptr && begins_with(str_or_empty(v->name), prefix))
            want_claim(p, s, t, v, all);
    }
}

static bool is_lost(struct plan *p, const struct volume *v)
{
    const struct node *n = v == nullptr ? nullptr : plan_get_node(p, &v->node_id);

    if (n == nullptr || !node_is_down(n))
        return v != nullptr && n == nullptr && v->state != VOLUME_UNBOUND;
    return !(n->status.state == NODE_DISCONNECTED || n->description.is_departing ||
             n->description.stopped) ||
           plan_is_due(p, n->status.since + REBOOT_WAIT_NS);
}

void slot_claims_add(struct plan *p, const struct service *s, const struct task *t,
                     struct wanted_volumes *all)
{
    const size_t named = all->count;
    bool may_leave;

    if (!has_slots(s) || t->spec.container == nullptr)
        return;
    if (store_count(p->store, OBJECT_VOLUME) + p->changed[OBJECT_VOLUME].count > 0) {
        add_claimed(p, s, t, slot_volume_prefix(s->spec.name, s->id.text, t->slot, nullptr).text,
                    all);
        add_claimed(p, s, t, slot_folder_name(s->spec.name, t->slot, "").text, all);
    }
    may_leave = service_replicas(&s->spec) > 1;
    for (size_t i = 0; i < named; i++)
        may_leave = may_leave && (all->items[i].is_shared || all->items[i].is_cache ||
                                  all->items[i].is_read_only);
    for (size_t i = named; i < all->count && may_leave; i++)
        all->items[i].is_cache = is_lost(p, volume_named(p, all->items[i].name));
}

bool slot_claims_concern(struct plan *p, const struct service *s)
{
    char prefix[OBJECT_NAME_LEN_MAX + 2];
    const struct object *first;
    struct mounted all;
    bool has_folders;

    if (!has_slots(s))
        return false;
    all = mounted_by(p, s, &s->spec.task, 1, nullptr);
    has_folders = all.folders.count > 0;
    mounted_clear(&all);
    (void)snprintf(prefix, sizeof(prefix), "%s.", s->spec.name);
    first = store_first_named(p->store, OBJECT_VOLUME, prefix, &(struct store_iter){});
    return has_folders || (first != nullptr && begins_with(object_volume(first)->name, prefix));
}

/* --- Claims begin and end */

/* Files that a slot has left behind on a node must not draw it back there. */
static bool ran_last_on(struct plan *p, const struct service *s, uint64_t slot,
                        const struct node *n)
{
    const struct task *last = nullptr;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
        if (t->slot == slot && !id_is_none(&t->node_id) &&
            (last == nullptr || t->created_at > last->created_at))
            last = t;
    return last == nullptr || id_equal(&last->node_id, &n->id);
}

/* Returns the new claim, or nullptr if the data on `n` gets none. */
static struct volume *claim(struct plan *p, const struct service *s, uint64_t slot,
                            const char *name, const struct node *n)
{
    struct volume *v;

    if (s->pending_delete || volume_named(p, name) != nullptr ||
        !is_used(p, s, &s->spec.task, slot, name, n) || !ran_last_on(p, s, slot, n) ||
        (v = volume_create(p, name, n)) == nullptr)
        return nullptr;
    v->state = VOLUME_BOUND;
    if (str_list_append(&v->services, s->spec.name) < 0)
        p->err = -ENOMEM;
    return v;
}

static void claim_if_filled(struct plan *p, const struct node *n, const struct node_volume *listed)
{
    uint64_t slot;
    const struct service *s = listed->size == 0 || listed->is_removed
                                  ? nullptr
                                  : slot_claims_service(p->store, listed->name, &slot);
    struct volume *v = s == nullptr ? nullptr : claim(p, s, slot, listed->name, n);

    if (v == nullptr)
        return;
    v->size = listed->size;
    v->made_at = MAX(listed->made_at, 1);
}

/* No node can look at a path with a placeholder, so such a folder counts as filled. */
static bool has_files(const struct node *n, const char *path)
{
    const struct source_report *report = source_on(n, path);
    const struct node_volume *directory = n == nullptr ? nullptr : node_copy(n, path);

    if (directory != nullptr)
        return directory->size > 0 || directory->has_new_files;
    return report == nullptr ? strstr(path, "{{") != nullptr
                             : report->state > SOURCE_EMPTY && !report->has_no_data;
}

void slot_claims_follow_task(struct plan *p, const struct service *s, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);
    struct mounted mounted;

    /* A leader of the last release would take the claim on a folder for a volume, and try to move it. */
    if (!has_slots(s) || n == nullptr || node_is_down(n) || t->running_since == 0 ||
        previous_may_run(cluster_version(p->store)))
        return;
    mounted = mounted_by(p, s, &t->spec, t->slot, n);
    for (size_t i = 0; i < mounted.folders.count; i++)
        if (has_files(n, mounted.folders.items[i]))
            (void)claim(p, s, t->slot,
                        slot_folder_name(s->spec.name, t->slot, mounted.folders.items[i]).text, n);
    mounted_clear(&mounted);
}

bool slot_claims_delay_drain(struct plan *p, const struct service *s, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);
    struct mounted mounted;
    bool may_have_files;

    if (!has_slots(s) || n == nullptr || node_is_down(n) || t->running_since == 0 ||
        !node_owes_search(n))
        return false;
    mounted = mounted_by(p, s, &t->spec, t->slot, n);
    may_have_files = mounted.folders.count > 0 || task_has_unnamed_volumes(t);
    mounted_clear(&mounted);
    return may_have_files;
}

/* A rollback needs the claims of the previous spec. A folder is there for the next service of that name. */
static bool is_needless(struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    struct slot_name owner;
    uint64_t slot;
    const struct service *s = slot_claims_service(p->store, v->name, &slot);

    /* The user has removed the node's directory of a volume that all replicas mount. */
    if (volume_is_folder(v) && slot_folder_path(v->name)[0] != '/' && holder != nullptr &&
        holder->description.volumes.is_complete && !holder->description.volumes.is_stale &&
        s == nullptr && node_copy(holder, slot_folder_path(v->name)) == nullptr)
        return true;
    if (s != nullptr)
        return !is_used(p, s, &s->spec.task, slot, v->name, holder) &&
               (s->previous_spec == nullptr ||
                !is_used(p, s, &s->previous_spec->task, slot, v->name, holder));
    if (volume_is_folder(v))
        return holder == nullptr;
    return slot_of_name(v->name, &owner) != 0 && v->services.count == 1 &&
           strcmp(v->services.items[0], owner.text) == 0;
}

static bool is_mounted_by_name(struct plan *p, const struct volume *v)
{
    const struct services_view users = services_that_may_mount(p, v->name);

    for (size_t i = 0; i < users.count; i++) {
        const struct wanted_volumes named = volumes_of_slot(p, users.items[i], 1);

        if (wanted_find(&named, v->name) != nullptr)
            return true;
    }
    return false;
}

static bool is_idle(const struct volume *v)
{
    return v->move == nullptr && v->mirror == nullptr && v->standby == nullptr &&
           v->backup.job == nullptr && v->backup.settings == nullptr && v->leftovers.count == 0;
}

void slot_claims_follow(struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (v != nullptr && is_idle(v) && is_needless(p, v) && !is_mounted_by_name(p, v))
            plan_remove(p, OBJECT_VOLUME, &v->id);
    }
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        for (size_t i = 0;
             i < n->description.volumes.list.count && !n->description.volumes.is_stale; i++)
            claim_if_filled(p, n, &n->description.volumes.list.items[i]);
}

static int warn_of_ties(struct plan *p, const struct service *s, struct str_list *out)
{
    struct mounted all = mounted_by(p, s, &s->spec.task, 1, nullptr);
    struct errmsg text;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < all.folders.count && all.folders.items[i][0] == '/'; i++) {
        errmsg_set(&text, 0,
                   "each task stays on its node once the host's path %.300s has data, unless that "
                   "is on a network file system. If the data may be lost, or is the same on every "
                   "node, add the label " LABEL_MOUNTS "=%.300s=cache or =share",
                   all.folders.items[i], all.folders.items[i]);
        rc = str_list_append(out, text.text);
    }
    mounted_clear(&all);
    return rc;
}

const struct node_volume *slot_claims_find_volume(const struct store *store, const char *service,
                                                  const struct node **out_node)
{
    const struct node_volume *newest = nullptr;
    struct slot_name owner;
    struct store_iter it;

    STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < n->description.volumes.list.count; i++) {
            const struct node_volume *v = &n->description.volumes.list.items[i];

            if (v->is_removed || !begins_with(v->name, service) ||
                slot_service_id(v->name, &owner) == nullptr || strcmp(owner.text, service) != 0 ||
                kept_name_of(v->name).how != KEPT_NOT ||
                (newest != nullptr && newest->made_at > v->made_at))
                continue;
            newest = v;
            *out_node = n;
        }
    return newest;
}

int slot_claims_warn(const struct store *store, const struct service_spec *spec,
                     struct str_list *out)
{
    const struct service s = { .spec = *spec }; /* borrows */
    struct plan p;
    int rc;

    if (!has_slots(&s) || store_count(store, OBJECT_NODE) < 2 ||
        store_find_name(store, OBJECT_SERVICE, str_or_empty(spec->name)) != nullptr)
        return 0;
    plan_init(&p, store, (struct control_time){}, nullptr);
    rc = warn_of_ties(&p, &s, out);
    rc = p.err < 0 ? p.err : rc;
    plan_deinit(&p);
    return rc;
}

/* --- Services that share a folder */

/* Returns the first of `paths` that contains one of `others` or lies in it, or nullptr. */
static const char *overlap(const struct str_list *paths, const struct str_list *others)
{
    for (size_t i = 0; i < paths->count; i++)
        for (size_t k = 0; k < others->count; k++)
            if (paths->items[i][0] == '/' && paths_overlap(paths->items[i], others->items[k]))
                return paths->items[i];
    return nullptr;
}

static const struct id *node_of_neighbour(struct plan *p, const struct service *other,
                                          const struct mounted *own, struct slot_name *out_name)
{
    struct mounted its = mounted_by(p, other, &other->spec.task, 1, nullptr);
    const char *path = overlap(&its.folders, &own->folders);
    const struct id *node = nullptr;
    struct tasks_view tasks = {};
    const struct volume *v;

    path = path != nullptr ? path : overlap(&its.folders, &own->read);
    path = path != nullptr ? path : overlap(&its.read, &own->folders);
    if (path != nullptr) {
        *out_name = slot_folder_name(other->spec.name, 1, path);
        v = volume_named(p, out_name->text);
        if (v != nullptr && v->state != VOLUME_UNBOUND)
            node = &v->node_id;
        else
            tasks = plan_tasks_of_service(p, &other->id);
    }
    for (size_t i = 0; i < tasks.count && node == nullptr; i++) {
        const struct node *n = plan_get_node(p, &tasks.items[i]->node_id);
        struct source source = { .kind = SOURCE_IS_BIND };

        (void)snprintf(source.name, sizeof(source.name), "%s", path);
        if (task_is_live(tasks.items[i]) && n != nullptr && node_takes_tasks(n) &&
            !source_is_on_share(n, &source))
            node = &n->id;
    }
    mounted_clear(&its);
    return node;
}

const struct id *slot_claims_neighbour(struct plan *p, const struct task *t,
                                       struct slot_name *out_name)
{
    const struct service *s = plan_get_service(p, &t->service_id);
    const struct id *node = nullptr;
    struct store_iter it;
    struct mounted own;

    if (s == nullptr || !service_is_read_as_compose(&s->spec) || service_is_global(&s->spec))
        return nullptr;
    own = mounted_by(p, s, &t->spec, t->slot, nullptr);
    if (own.folders.count + own.read.count > 0)
        STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, other)
            if (node == nullptr && !id_equal(&other->id, &s->id) && has_slots(other) &&
                strcmp(stack_of(&other->spec), stack_of(&s->spec)) == 0)
                node = node_of_neighbour(p, other, &own, out_name);
    mounted_clear(&own);
    return node;
}
