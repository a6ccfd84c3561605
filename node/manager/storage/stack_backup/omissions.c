/* Names what a stack's backups leave out: all that a service mounts, minus what is saved. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/backup/local_copies.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/claims/claim.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/stack_backup/impl.h"
#include "node/shared/object/sidecar.h"

#define HAS_OPTIONS "that volume has driver options (`driver_opts`)"
#define NOT_IN_FILE "that service is not in the stack's Compose file"

struct survey {
    struct plan plan;
    struct service service;                /* borrows */
    const struct saved_volume_list *saved; /* by one backup; NULL: the next backup is meant */
    bool is_forecast;                      /* the spec is about to be deployed */
    struct local_copies copies;
    struct str_list *out;
    struct stack_manifest *manifest; /* of that backup */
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

/* --- Local copies */

static bool has_copy(const struct survey *s, const char *name)
{
    for (size_t i = 0; i < s->copies.count; i++)
        if (strcmp(s->copies.items[i].name, name) == 0)
            return true;
    return false;
}

static const char *why_copy_is_omitted(const struct survey *s, const struct local_copy *c)
{
    if (s->saved == NULL)
        return c->is_known ? local_copy_obstacle(c) : NULL;
    for (size_t i = 0; i < s->saved->count; i++) {
        const struct saved_volume *part = &s->saved->items[i];

        if (strcmp(str_or(part->copy_of, part->name), c->name) == 0 &&
            id_equal(&part->node_id, &c->node->id))
            return NULL;
    }
    return str_or(local_copy_obstacle(c), "that node has not saved the volume");
}

static int omit_copies(struct survey *s)
{
    for (size_t i = 0; i < s->copies.count; i++) {
        const struct local_copy *c = &s->copies.items[i];
        const char *reason = why_copy_is_omitted(s, c);
        const struct saved_volume part = { .name = unconst(c->name),
                                           .node_id = c->node->id,
                                           .anonymous =
                                               c->path != NULL ? unconst(c->volume) : NULL };
        struct errmsg what;

        if (reason == NULL)
            continue;
        errmsg_set(&what, 0, "%.200s on node %.64s", str_or(c->path, c->name), node_name(c->node));
        if (omit(&s->service.spec, what.text, reason, s->out) < 0 ||
            (s->manifest != NULL && stack_manifest_add_unsaved(s->manifest, &part) < 0))
            return -ENOMEM;
    }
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

/* Returns NULL only for a volume that is saved, is about to be, or does not exist, and for one that
 * omit_copies() judges. */
static const char *why_volume_is_omitted(struct survey *s, const char *name)
{
    const struct volume *v = volume_named(&s->plan, name);

    if (is_saved(s, name) || has_copy(s, name))
        return NULL;
    if (!protection_is_of_stack(&s->service.spec))
        return NOT_IN_FILE;
    if (!volume_may_be_claimed(&s->plan, name))
        return HAS_OPTIONS;
    if (volume_is_left_out(v))
        return "`shoal volume backup --off` has excluded that volume";
    if (s->is_forecast ||
        ((v == NULL || v->state == VOLUME_NEW) && !is_on_any_node(s->plan.store, name)))
        return NULL;
    return "no task of the stack has used that volume yet; start one";
}

/* omit_mounts() names the caches. */
static int omit_volumes(struct survey *s)
{
    bool has_own = true; /* the slots have volumes of their own */

    for (uint64_t slot = 1; has_own && slot <= parts_slots_of(&s->service.spec); slot++) {
        const struct wanted_volumes all = volumes_of_slot(&s->plan, &s->service, slot);

        has_own = false;
        for (size_t i = 0; i < all.count; i++) {
            const struct wanted_volume *w = &all.items[i];
            const char *reason = w->is_cache || (slot > 1 && w->is_of_replicas)
                                     ? NULL
                                     : why_volume_is_omitted(s, w->name);

            has_own = has_own || !w->is_of_replicas;
            if (reason != NULL && omit(&s->service.spec, w->name, reason, s->out) < 0)
                return -ENOMEM;
        }
    }
    return 0;
}

/* --- Mounts that have no claim, or none that counts */

bool omissions_is_of_host(const struct mount *m)
{
    return m->type == MOUNT_BIND ? !is_path_of_system(m->source) : mount_has_options(m);
}

static const char *why_mount_is_omitted(struct survey *s, const struct mount *m, bool is_of_sidecar)
{
    const struct service_spec *spec = &s->service.spec;

    if (m->type == MOUNT_BIND)
        return is_path_of_system(m->source) ? NULL : "it is a bind mount from the host";
    if (m->type != MOUNT_VOLUME)
        return NULL;
    if (mount_has_options(m))
        return HAS_OPTIONS;
    if (mount_is_left_out(spec, m))
        return is_saved(s, str_or_empty(m->source))
                   ? NULL
                   : "that volume has the label " LABEL_VOLUME_CACHE;
    if (str_is_empty(m->source) && (is_of_sidecar || service_is_job(spec)))
        return "it is an anonymous volume of a job or a sidecar; mount a named volume there";
    if (str_is_empty(m->source))
        return protection_is_of_stack(spec) ? NULL : NOT_IN_FILE;
    return mount_is_cache(m) || mount_is_per_node(&s->plan, &s->service, m)
               ? why_volume_is_omitted(s, m->source)
               : NULL;
}

static int omit_mounts(struct survey *s, const struct task_container *c, bool is_of_sidecar)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];
        const char *reason = why_mount_is_omitted(s, m, is_of_sidecar);

        if (reason != NULL &&
            omit(&s->service.spec, str_or(m->source, m->target), reason, s->out) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Names the volumes that an image declares and that are no local copies. Only a task's node knows
 * them, and it reports neither those of sidecars nor more than STATUS_VOLUMES_MAX. */
static int omit_declared(const struct store *store, const struct service *s, struct str_list *out)
{
    const struct container_status *status = NULL;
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
    if (status->volumes.count > 0 && !protection_is_of_stack(&s->spec))
        return omit(&s->spec, "anonymous volumes", NOT_IN_FILE, out);
    return status->volumes.count == STATUS_VOLUMES_MAX ||
                   (status->has_volumes && status->volumes.count == 0)
               ? omit(&s->spec, "anonymous volumes",
                      "their node does not report them all; mount named volumes there", out)
               : 0;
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
    if (protection_is_of_stack(spec))
        local_copies_add(&s->plan, &s->service, &s->copies);
    if (rc != -ENOMEM)
        rc = omit_mounts(s, spec->task.container, /*is_of_sidecar=*/false);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = omit_mounts(s, &sidecars.items[i].container, /*is_of_sidecar=*/true);
    if (rc == 0 && live != NULL && spec->task.container != NULL && !service_is_job(spec))
        rc = omit_declared(store, &s->service, s->out);
    if (rc == 0)
        rc = omit_volumes(s);
    if (rc == 0)
        rc = omit_copies(s);
    free(s->copies.items);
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
    return list(s, spec,
                &(struct survey){ .saved = &m->volumes, .out = &m->omissions, .manifest = m });
}
