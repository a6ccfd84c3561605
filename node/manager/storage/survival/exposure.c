/* Finds the data, the constraints and the ports of a service that depend on a single machine. */
#include "node/manager/storage/survival/exposure.h"
#include "node/manager/claims/owner.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/manager/claims/claim.h"
#include "node/manager/findings/findings.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/scheduler/schedule.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/points_wish.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/sources.h"
#include "node/shared/object/volume_mirror.h"

#define TO_MARK_CACHE \
    "give the volume the label " LABEL_VOLUME_CACHE "=true if losing its data is acceptable"

/* --- Mounts */

/* Returns whether the mount stores data on the task's node in a way that Shoal cannot mirror, as a
 * bind mount does. If so, fills in `reason` and `remedy`. `n` is the task's node, or NULL when
 * checking a spec that has not been applied yet. */
static bool describe_mount(struct plan *p, const struct service *s, const struct node *n,
                           const struct mount *m, struct errmsg *reason, struct errmsg *remedy)
{
    struct source source;
    const char *path = source_of_mount(m, &source) ? source.name : NULL;

    if (mount_place(&s->spec.labels, m, n) != DATA_ON_NODE)
        return false;
    if (path != NULL) {
        errmsg_set(reason, 0, "service %s writes to the host's path %.300s", s->spec.name, path);
        if (m->type == MOUNT_BIND && service_is_read_as_compose(&s->spec))
            errmsg_set(remedy, 0, "add `paths: {\"%.300s\": data}` to x-shoal", path);
        else
            errmsg_set(remedy, 0,
                       "use a named volume, or add `:ro` if the service only reads from that path");
    } else if (m->type == MOUNT_VOLUME && str_is_empty(m->source)) {
        errmsg_set(reason, 0, "service %s has an anonymous volume at %.300s", s->spec.name,
                   str_or_empty(m->target));
        errmsg_set(remedy, 0,
                   "give the volume a name, or use a tmpfs if losing its data is acceptable");
    } else if (mount_is_per_node(p, s, m)) {
        errmsg_set(reason, 0, "service %s has a volume %.300s of its own on each node",
                   s->spec.name, m->source);
        errmsg_set(remedy, 0,
                   "use a replicated service and one name for the volume, or " TO_MARK_CACHE);
    } else {
        return false;
    }
    return true;
}

enum skipped_mounts { SKIP_NONE, SKIP_BINDS, SKIP_ANONYMOUS };

static bool is_skipped(const struct mount *m, enum skipped_mounts skipped)
{
    return skipped == SKIP_BINDS
               ? m->type == MOUNT_BIND
               : skipped == SKIP_ANONYMOUS && m->type == MOUNT_VOLUME && str_is_empty(m->source);
}

/* Calls describe_mount() for the mounts of all containers, beginning with the mount of number *next, until one
 * keeps such data. Returns false if none is left. */
static bool describe_next_mount(struct plan *p, const struct service *s, const struct node *n,
                                enum skipped_mounts skipped, size_t *next, struct errmsg *reason,
                                struct errmsg *remedy)
{
    struct sidecar_list sidecars;
    bool is_found = false;
    size_t number = 0;

    if (s->spec.task.container == NULL)
        return false;
    if (sidecars_read(&s->spec.task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        p->err = -ENOMEM;
    for (size_t i = 0; i <= sidecars.count && !is_found; i++) {
        const struct mount_list *mounts = i == MAIN_CONTAINER
                                              ? &s->spec.task.container->mounts
                                              : &sidecars.items[i - 1].container.mounts;

        for (size_t k = 0; k < mounts->count && !is_found; k++)
            is_found = number++ >= *next && !is_skipped(&mounts->items[k], skipped) &&
                       describe_mount(p, s, n, &mounts->items[k], reason, remedy);
    }
    sidecars_clear(&sidecars);
    *next = number;
    return is_found;
}

static bool keeps_data_in(const struct plan *p, const struct wanted_volume *w)
{
    return !w->is_read_only && !w->is_cache && volume_may_be_claimed(p, w->name);
}

/* Whether the container mounts an anonymous volume at `path`, or anywhere if `path` is NULL. */
static bool has_anonymous_mount(const struct task_container *c, const char *path)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (m->type == MOUNT_VOLUME && str_is_empty(m->source) &&
            (path == NULL || strcmp(m->target, path) == 0))
            return true;
    }
    return false;
}

/* Returns whether the task's image declares a VOLUME at a path where the spec mounts nothing. If
 * so, fills in `reason` and `remedy`. `reason` omits the path if the volume belongs to a sidecar,
 * or if the stored status lacks the path. Always returns false for a job. */
static bool describe_declared_volume(const struct service *s, const struct task *t,
                                     struct errmsg *reason, struct errmsg *remedy)
{
    const struct container_status *status = t->status.container;
    const char *path = NULL;

    if (status == NULL || service_is_job(&s->spec))
        return false;
    for (size_t i = 0; i < status->volumes.count && path == NULL; i++)
        if (!has_anonymous_mount(t->spec.container, status->volumes.items[i].key) &&
            mount_mark(&s->spec.labels, status->volumes.items[i].key) == DATA_ON_NODE)
            path = status->volumes.items[i].key;
    if (path != NULL)
        errmsg_set(
            reason, 0,
            "the image of service %s declares a volume at %.300s, and that volume has no mirror",
            s->spec.name, path);
    else if (status->sidecar_has_volumes || (status->has_volumes && status->volumes.count == 0 &&
                                             !has_anonymous_mount(t->spec.container, NULL)))
        errmsg_set(reason, 0, "an image of service %s declares a volume that has no mirror",
                   s->spec.name);
    else
        return false;
    errmsg_set(remedy, 0,
               "mount a named volume at the exact path that the image declares, or a tmpfs if "
               "losing the data is acceptable");
    return true;
}

bool exposure_of_task(struct plan *p, const struct service *s, const struct task *t,
                      struct errmsg *reason, struct errmsg *remedy)
{
    const struct wanted_volumes all = volumes_of_task(p, t);

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *w = &all.items[i];
        const struct volume *v = object_volume(store_find_name(p->store, OBJECT_VOLUME, w->name));

        if (w->is_of_slot || !keeps_data_in(p, w) ||
            (v != NULL && id_equal(&v->node_id, &t->node_id)))
            continue;
        errmsg_set(reason, 0, "service %s has a directory of its own there for volume %s",
                   s->spec.name, w->name);
        errmsg_set(remedy, 0, "%s", w->is_shared || v == NULL ? TO_MIRROR : TO_JOIN_HOLDER);
        return true;
    }
    return describe_next_mount(p, s, store_node(p->store, &t->node_id), SKIP_NONE, &(size_t){ 0 },
                               reason, remedy) ||
           describe_declared_volume(s, t, reason, remedy);
}

bool exposure_of_runs(struct plan *p, const struct service *s, const struct node *n,
                      struct errmsg *reason, struct errmsg *remedy)
{
    return describe_next_mount(p, s, n, SKIP_ANONYMOUS, &(size_t){ 0 }, reason, remedy);
}

/* --- Ports */

bool exposure_is_public(const struct service_spec *spec)
{
    return (spec->endpoint != NULL && spec->endpoint->ports.count > 0) ||
           !str_is_empty(str_map_get(&spec->labels, LABEL_HTTPS_HOSTS));
}

const char *exposure_own_way_in(const struct store *s)
{
    const struct cluster *c = store_the_cluster(s);
    const char *way = c == NULL ? NULL : str_map_get(&c->spec.labels, LABEL_WAY_IN);

    return str_is_empty(way) || strcmp(way, "none") == 0 ? NULL : way;
}

static bool lacks_way_in(const struct store *s, const struct service_spec *spec)
{
    const struct cluster *c = store_the_cluster(s);

    return exposure_is_public(spec) && c != NULL && c->floating.count == 0 &&
           exposure_own_way_in(s) == NULL;
}

/* --- Warnings */

bool exposure_allows_node(const struct service_spec *spec, const struct node *n)
{
    const struct placement *placement = spec->task.placement;

    return placement == NULL ||
           (constraints_hold(&placement->constraints, n) && node_has_platform(n, placement));
}

/* Counts the nodes that the service's placement allows, and returns one of them in *out_one. */
static size_t count_allowed_nodes(const struct store *s, const struct service_spec *spec,
                                  const struct node **out_one)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        if (!exposure_allows_node(spec, n))
            continue;
        *out_one = n;
        count++;
    }
    return count;
}

static PRINTF_LIKE(3, 4) void warn(struct plan *p, struct str_list *out, const char *format, ...)
{
    struct errmsg text;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text.text, sizeof(text.text), format, args);
    va_end(args);
    utf8_repair(text.text); /* a user's text may be cut within a character */
    if (str_list_append(out, text.text) < 0)
        p->err = -ENOMEM;
}

static size_t count_directories(const struct store *s, const char *name)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        count += node_copy(n, name) != NULL;
    return count;
}

/* Whether a running task of the stored service has a directory of that name, on another node than the holder. */
static bool runs_apart(struct plan *p, const struct service_spec *spec, const struct volume *v)
{
    const struct object *now = store_find_name(p->store, OBJECT_SERVICE, spec->name);
    struct store_iter it;

    if (now != NULL)
        STORE_EACH_OF_SERVICE (&it, p->store, &now->id, t)
            if (task_is_live(t) && t->status.state == TASK_RUNNING &&
                !id_equal(&t->node_id, &v->node_id) &&
                task_volume_find(&t->volumes, v->name) == NULL && task_mounts(p, t, v->name))
                return true;
    return false;
}

/* Returns the setting that lets only some of the service's replicas onto one node, or NULL. */
static const char *limit_per_node(const struct service_spec *spec)
{
    const uint64_t most = spec->task.placement == NULL ? 0 : spec->task.placement->max_replicas;
    const uint64_t *replicas =
        spec->mode.replicated == NULL ? NULL : spec->mode.replicated->replicas;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->ports.count; i++)
        if (spec->endpoint->ports.items[i].publish_mode == PUBLISH_HOST &&
            spec->endpoint->ports.items[i].published_port != 0)
            return "a port in host mode";
    return most != 0 && replicas != NULL && most < *replicas ? "max_replicas_per_node" : NULL;
}

static void warn_of_one_directory(struct plan *p, const struct service *s,
                                  const struct wanted_volume *w, struct str_list *out)
{
    const struct volume *v = volume_named(p, w->name);
    const bool has_holder = v != NULL && v->state != VOLUME_UNBOUND;

    if (limit_per_node(&s->spec) != NULL)
        warn(p, out,
             "all replicas must run on the node of volume %s, which %s prevents; remove that "
             "setting, or "
             "put {{.Task.Slot}} into the volume's name",
             w->name, limit_per_node(&s->spec));
    if (!w->is_read_only && (volume_is_mirrored(v) ? runs_apart(p, &s->spec, v)
                                                   : count_directories(p->store, w->name) > 1))
        warn(
            p, out, "several nodes have a directory for volume %s, and only %s%s is mirrored. %s",
            w->name, has_holder ? "that on " : "the largest that a replica uses",
            has_holder ? v->node_name : "",
            wanted_leaves_own_copy(w)
                ? "The other directories are kept, but no replica will see their files; copy those "
                  "files over first"
                : "Each replica keeps using its present directory until you merge the directories");
}

/* Warns if changing the spec from `now` to `next` would remove a volume's mirror, or make the
 * volume keep fewer rewind points. `was` has the volume's old settings, and `w` has its new
 * settings. */
static void warn_of_lowering(struct plan *p, const struct service_spec *now,
                             const struct service_spec *next, const struct wanted_volume *was,
                             const struct wanted_volume *w, struct str_list *out)
{
    const struct volume *v = volume_named(p, w->name);
    const bool ends_mirror = was->is_mirrored_by_service && w->mirror_size == 0;
    const struct points_wish before = points_wish_of(&now->labels),
                             after = points_wish_of(&next->labels);
    char keep[DURATION_TEXT_MAX];

    if (!volume_is_mirrored(v) || v->mirror->points.keep == 0 || v->mirror->points.oldest == 0) {
        if (ends_mirror)
            warn(p, out,
                 "after this change, volume %s loses its mirror, unless another service's labels "
                 "still request one. Removing the mirror restarts the tasks that use the volume",
                 w->name);
        return;
    }
    if (!ends_mirror && points_wish_keep(after) >= points_wish_keep(before) &&
        (points_wish_keep(before) == 0 ||
         !points_space_shrinks(&v->mirror->points, before.space, after.space,
                               mirror_space(v->mirror))))
        return;
    duration_format(v->mirror->points.keep, keep);
    warn(p, out,
         "after this change, volume %s %s, unless another service's labels keep the old settings. "
         "The points are set aside for %s and then deleted (sooner if the disk fills up). To keep "
         "them, revert the change. To delete them now, run `shoal volume points --free %s`%s",
         w->name, ends_mirror ? "loses its mirror and its points" : "loses points", keep, w->name,
         ends_mirror ? ". After the points are deleted, Shoal removes the mirror and restarts the "
                       "volume's tasks"
                     : "");
}

static void warn_of_lowerings(struct plan *p, const struct service *s, struct str_list *out)
{
    const struct service *now =
        object_service(store_find_name(p->store, OBJECT_SERVICE, s->spec.name));
    const struct wanted_volumes all = volumes_of_slot(p, s, 1);
    struct wanted_volumes before;

    if (now == NULL)
        return;
    before = volumes_of_slot(p, now, 1);
    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *was = wanted_find(&before, all.items[i].name);

        if (was != NULL)
            warn_of_lowering(p, &now->spec, &s->spec, was, &all.items[i], out);
    }
}

static void warn_of_volumes(struct plan *p, const struct service *s, size_t nodes,
                            struct str_list *out)
{
    const struct wanted_volumes all = volumes_of_slot(p, s, 1);

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *w = &all.items[i];

        if (w->is_shared && nodes > 1 && keeps_data_in(p, w))
            warn(p, out,
                 "each node has a directory of its own for volume %s, so replicas on different "
                 "nodes "
                 "see different files; for one directory, " TO_MIRROR,
                 w->name);
        else if (w->is_of_replicas && !w->is_shared)
            warn_of_one_directory(p, s, w, out);
    }
}

/* A mount that writes is named as data that would not survive. */
static void warn_of_global_readers(struct plan *p, const struct service *s, struct str_list *out)
{
    const struct task_container *c = s->spec.task.container;

    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (m->read_only && !mount_is_cache(&s->spec, m) && mount_is_per_node(p, s, m) &&
            volume_may_be_claimed(p, m->source))
            warn(p, out,
                 "the global service sees the files of volume %.200s only on the node that holds "
                 "it, and "
                 "keeps that volume from being moved or checked; make the service replicated",
                 m->source);
    }
}

static void warn_of_mixup(struct plan *p, const struct service_spec *spec, struct str_list *out)
{
    struct volume_mixup m;

    if (volume_find_mixup(p->store, spec, &m) < 0)
        p->err = -ENOMEM;
    else if (m.is_in_use)
        warn(p, out,
             "volume %s is shared with stack %s, which uses the same name; if that is intended, "
             "declare the volume `external`",
             m.name, m.owner);
}

int exposure_warn(const struct store *store, const struct service_spec *spec, struct str_list *out)
{
    const struct service s = { .spec = *spec }; /* borrows */
    const bool is_to_survive = service_is_to_survive(spec);
    const struct node *only = NULL;
    const size_t nodes = count_allowed_nodes(store, spec, &only);
    struct errmsg reason, remedy;
    size_t next = 0;
    struct plan p;
    int rc;

    plan_init(&p, store, (struct control_time){ 0 }, NULL);
    warn_of_lowerings(&p, &s, out);
    warn_of_volumes(&p, &s, nodes, out);
    warn_of_mixup(&p, spec, out);
    if (is_to_survive && service_is_global(spec))
        warn_of_global_readers(&p, &s, out);
    while (is_to_survive && !service_replicates_itself(spec) &&
           describe_next_mount(&p, &s, NULL,
                               service_is_read_as_compose(spec) ? SKIP_BINDS : SKIP_NONE, &next,
                               &reason, &remedy))
        warn(&p, out, "data would not survive the loss of its machine: %.500s; %.300s", reason.text,
             remedy.text);
    /* With a single node, the warning about the cluster says it for all services. */
    if (is_to_survive && nodes == 1 && store_count(store, OBJECT_NODE) > 1)
        warn(&p, out,
             "the service would not survive the loss of %s, since no other node meets its "
             "constraints and platform; let a second node meet them",
             node_name(only));
    rc = p.err;
    plan_deinit(&p);
    return rc < 0 || is_to_survive ? rc : slot_claims_warn(store, spec, out);
}

int exposure_warn_of_rollback(const struct store *store, const struct service_spec *previous,
                              struct str_list *out)
{
    struct plan p;
    int rc;

    plan_init(&p, store, (struct control_time){ 0 }, NULL);
    warn_of_lowerings(&p, &(struct service){ .spec = *previous }, out);
    rc = p.err;
    plan_deinit(&p);
    return rc;
}

int exposure_warn_of_cluster(const struct store *s, const struct service_spec *spec,
                             struct str_list *out)
{
    const size_t managers = nodes_count_managers(s);
    struct errmsg text;
    int rc = 0;

    if (!service_is_to_survive(spec))
        return 0;
    if (managers < 3) {
        errmsg_set(
            &text, 0,
            "nothing would fail over after the loss of a manager, since the cluster has only %s; "
            "add nodes, and run `shoal node promote` until there are three",
            managers == 2 ? "two" : "one");
        rc = str_list_append(out, text.text);
    }
    return rc == 0 && lacks_way_in(s, spec) ? str_list_append(out, EXPOSURE_NO_ADDRESS) : rc;
}
