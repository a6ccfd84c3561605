/* Names what a stack's backups leave out: all that a service mounts, minus what is saved. */
#include <errno.h>
#include <string.h>

#include "base/utf8.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/claims/claim.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/stack_backup/impl.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/sidecar.h"

#define HAS_OPTIONS "that volume has driver options (`driver_opts`)"
#define IS_PER_NODE "each node has its own volume of that name"

struct survey {
    struct plan plan;
    struct service service;                /* borrows */
    const struct saved_volume_list *saved; /* by one backup; NULL: the next backup is meant */
    bool is_forecast;                      /* the spec is about to be deployed */
    struct str_list *out;
};

static int omit(const struct service_spec *spec, const char *source, const char *reason,
                struct str_list *out)
{
    struct errmsg text;

    errmsg_set(&text, 0, "the stack's backups leave out %.300s (mounted by service %s), because %s",
               source, spec->name, reason);
    utf8_repair(text.text);
    return out->count < STACK_PARTS_MAX ? str_list_append(out, text.text) : 0;
}

/* Returns whether the path belongs to the operating system or is a socket. Every machine provides
 * such paths itself, so they need no backup. */
static bool is_path_of_system(const char *path)
{
    static const char *const all[] = {
        "/dev",  "/etc/localtime", "/etc/timezone", "/etc/ssl/certs", "/lib/modules",
        "/proc", "/run/dbus",      "/run/udev",     "/sys",           "/usr/share/zoneinfo"
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (strncmp(path, all[i], strlen(all[i])) == 0 && strcspn(path + strlen(all[i]), "/") == 0)
            return true;
    return strcmp(path, "/") == 0 || strcmp(str_or_empty(strrchr(path, '.')), ".sock") == 0;
}

static bool is_saved(struct survey *s, const char *name)
{
    const struct volume *v = volume_named(&s->plan, name);

    for (size_t i = 0; s->saved != NULL && i < s->saved->count; i++)
        if (strcmp(s->saved->items[i].name, name) == 0)
            return true;
    return s->saved == NULL && v != NULL && parts_include(&s->plan, stack_of(&s->service.spec), v);
}

/* --- Mounts that can have no claim */

static bool has_options(const struct mount *m)
{
    const struct driver *driver =
        m->volume_options == NULL ? NULL : m->volume_options->driver_config;

    return m->type == MOUNT_VOLUME && driver != NULL && driver->options.count > 0;
}

bool omissions_is_of_host(const struct mount *m)
{
    return m->type == MOUNT_BIND ? !is_path_of_system(m->source) : has_options(m);
}

static const char *why_mount_is_omitted(struct survey *s, const struct mount *m)
{
    if (m->type == MOUNT_BIND)
        return is_path_of_system(m->source) ? NULL : "it is a bind mount from the host";
    if (m->type != MOUNT_VOLUME)
        return NULL;
    if (str_is_empty(m->source))
        return "it is an anonymous volume";
    if (has_options(m))
        return HAS_OPTIONS;
    if (m->read_only && is_saved(s, m->source))
        return NULL;
    return mount_is_per_node(&s->plan, &s->service, m) ? IS_PER_NODE : NULL;
}

static int omit_mounts(struct survey *s, const struct task_container *c)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];
        const char *reason = why_mount_is_omitted(s, m);

        if (reason != NULL &&
            omit(&s->service.spec, str_or(m->source, m->target), reason, s->out) < 0)
            return -ENOMEM;
    }
    return 0;
}

static bool has_mount_at(const struct task_container *c, const char *path)
{
    for (size_t i = 0; i < c->mounts.count; i++)
        if (strcmp(c->mounts.items[i].target, path) == 0)
            return true;
    return false;
}

/* Appends a "not backed up" notice for each volume that the image declares and the service does not
 * mount. The paths come from a task's status, because only the task's node knows them. */
static int omit_declared(const struct store *store, const struct service *s, struct str_list *out)
{
    const struct container_status *status = NULL;
    const struct str_map *paths;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t)
        if (task_is_live(t) && t->status.container != NULL)
            status = t->status.container;
    if (status == NULL)
        return 0;
    if (status->sidecar_has_volumes &&
        omit(&s->spec, "the anonymous volumes of a sidecar",
             "they have no name; mount named volumes where the sidecar's image declares them",
             out) < 0)
        return -ENOMEM;
    paths = &status->volumes;
    for (size_t i = 0; i < paths->count; i++)
        if (!has_mount_at(s->spec.task.container, paths->items[i].key) &&
            omit(&s->spec, paths->items[i].key,
                 "it is an anonymous volume that the image declares; mount a named "
                 "volume there",
                 out) < 0)
            return -ENOMEM;
    return 0;
}

/* --- Named volumes */

static bool is_on_any_node(const struct store *s, const char *volume)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_copy(n, volume) != NULL)
            return true;
    return false;
}

/* Whether the volume is saved as soon as the service has started a task. */
static bool will_be_saved(const struct survey *s, const struct wanted_volume *w)
{
    return s->is_forecast && service_replicas(&s->service.spec) > 0 &&
           (!w->is_read_only || w->mirror_size != 0 || volume_named(&s->plan, w->name) != NULL);
}

/* Returns NULL only for a volume that is saved, is about to be, or does not exist. */
static const char *why_volume_is_omitted(struct survey *s, const struct wanted_volume *w)
{
    const struct volume *v = volume_named(&s->plan, w->name);

    if (w->is_shared && !w->is_read_only && !w->is_cache) /* one of them is saved at most */
        return IS_PER_NODE "; set `survive: true` to make the replicas share one volume";
    if (is_saved(s, w->name))
        return NULL;
    if (w->is_cache)
        return image_volumes_is_name(w->name)
                   ? "a volume that the image declares counts as a cache with `survive: false`; "
                     "mount a named volume there"
                   : "that volume has the label " LABEL_VOLUME_CACHE;
    if (!protection_is_of_stack(&s->service.spec))
        return "that service is not in the stack's Compose file";
    if (!volume_may_be_claimed(&s->plan, w->name))
        return HAS_OPTIONS;
    if (v != NULL && v->protection.backups == ORIGIN_COMMAND && v->backup.settings == NULL)
        return "`shoal volume backup --off` has excluded that volume";
    if (will_be_saved(s, w) ||
        ((v == NULL || v->state == VOLUME_NEW) && !is_on_any_node(s->plan.store, w->name)))
        return NULL;
    return w->is_read_only ? "no service writes to that volume. To back up the volume, remove `ro` "
                             "from one of its mounts"
                           : "no task of the stack has used that volume yet; start one";
}

static int omit_volumes(struct survey *s)
{
    const struct replicated_job *job = s->service.spec.mode.replicated_job;
    const uint64_t slots = job != NULL && job->total_completions != NULL
                               ? *job->total_completions
                               : service_replicas(&s->service.spec);
    bool has_own = true; /* the slots have volumes of their own */

    for (uint64_t slot = 1; has_own && (slot == 1 || slot <= MIN(slots, SAVED_VOLUMES_MAX));
         slot++) {
        const struct wanted_volumes all = volumes_of_slot(&s->plan, &s->service, slot);

        has_own = false;
        for (size_t i = 0; i < all.count; i++) {
            const struct wanted_volume *w = &all.items[i];
            const char *reason = slot > 1 && w->is_of_replicas ? NULL : why_volume_is_omitted(s, w);

            has_own = has_own || !w->is_of_replicas;
            if (reason != NULL && omit(&s->service.spec, w->name, reason, s->out) < 0)
                return -ENOMEM;
        }
    }
    return 0;
}

/* --- Services */

static int list(const struct store *store, const struct service_spec *spec, struct survey *s)
{
    const struct service *live = service_named(store, spec->name);
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" });

    s->service =
        (struct service){ .id = live == NULL ? (struct id){ "" } : live->id, .spec = *spec };
    plan_init(&s->plan, store, (struct control_time){ 0 }, NULL);
    if (rc != -ENOMEM)
        rc = omit_mounts(s, spec->task.container);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = omit_mounts(s, &sidecars.items[i].container);
    if (rc == 0 && live != NULL && spec->task.container != NULL && !service_is_job(spec))
        rc = omit_declared(store, &s->service, s->out);
    if (rc == 0)
        rc = omit_volumes(s);
    rc = s->plan.err < 0 ? s->plan.err : rc;
    plan_deinit(&s->plan);
    sidecars_clear(&sidecars);
    return rc;
}

int stack_backup_omissions(const struct store *s, const struct service_spec *spec,
                           struct str_list *out)
{
    return list(s, spec, &(struct survey){ .out = out });
}

int stack_backup_warn(const struct store *s, const struct service_spec *spec, struct str_list *out)
{
    return list(s, spec, &(struct survey){ .is_forecast = true, .out = out });
}

int omissions_record(const struct store *s, const struct service_spec *spec,
                     struct stack_manifest *m)
{
    return list(s, spec, &(struct survey){ .saved = &m->volumes, .out = &m->omissions });
}
