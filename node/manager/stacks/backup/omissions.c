/* Names what a stack's backups leave out: all that a service mounts, minus what is saved. An omission is a
 * gap, which fails the backup, unless a user has asked for it or it holds no data. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/claims/claim.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/local_copies.h"
#include "node/manager/storage/backup/stack_parts.h"
#include "node/manager/storage/protection/protection.h"
#include "node/shared/object/sidecar.h"

/* Why something is left out. Zeros: it is not. */
struct reason {
    const char *text;
    bool is_gap;
};

#define HARMLESS(text) ((struct reason){ text, false })
#define GAP(text)      ((struct reason){ text, true })
#define IS_SAVED       HARMLESS(NULL)
#define IS_EXCLUDED    HARMLESS("`backup.exclude` names it")

struct survey {
    struct plan plan;
    struct service service;                /* borrows */
    const struct service_spec *settings;   /* has the stack's labels, which the service may lack */
    const struct saved_volume_list *saved; /* by one backup; NULL: the next backup is meant */
    bool is_forecast;                      /* the spec is about to be deployed */
    struct local_copies copies;
    struct str_list *out;
    struct stack_manifest *manifest; /* of that backup, in place of `out` */
};

static int omit(struct survey *s, const char *source, struct reason reason)
{
    struct errmsg text;

    if (reason.text == NULL)
        return 0;
    errmsg_set(&text, 0,
               "the stack's backups leave out %.300s (mounted by service %s)%s, because %s", source,
               s->service.spec.name, reason.is_gap ? " and fail" : "", reason.text);
    utf8_repair(text.text);
    if (s->manifest != NULL)
        return stack_manifest_omit(s->manifest, text.text, reason.is_gap);
    return s->out->count < STACK_PARTS_MAX ? str_list_append(s->out, text.text) : 0;
}

/* A service that has backups of its own has left those of the stack on purpose. */
static struct reason not_in_file(const struct survey *s)
{
    return (struct reason){ "that service is not in the stack's Compose file",
                            str_map_get(&s->service.spec.labels, LABEL_BACKUP_REPOSITORY) == NULL };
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

static bool is_copy_saved(const struct survey *s, const struct local_copy *c)
{
    for (size_t i = 0; s->saved != NULL && i < s->saved->count; i++)
        if (part_has_copy(&s->saved->items[i], c))
            return true;
    return false;
}

static const char *why_copy_is_omitted(const struct survey *s, const struct local_copy *c)
{
    const char *obstacle = local_copy_obstacle(&s->plan, c);

    if (c->is_only_read)
        return NULL;
    if (s->saved == NULL)
        return obstacle;
    if (is_copy_saved(s, c) || c->since > s->manifest->taken_at)
        return NULL;
    return str_or(obstacle, "that node has not saved it");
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
        errmsg_set(&what, 0, "%.200s on node %.64s", str_or(c->folder, str_or(c->path, c->name)),
                   node_name(c->node));
        if (omit(s, what.text, GAP(reason)) < 0 ||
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

/* Gives no reason for a volume that is saved, is about to be, or does not exist, nor for one that omit_copies() or
 * why_folder_is_omitted() judges. */
static struct reason why_volume_is_omitted(struct survey *s, const char *name)
{
    const struct volume *v = volume_named(&s->plan, name);

    if (is_saved(s, name) || has_copy(s, name) || !volume_may_be_claimed(&s->plan, name))
        return IS_SAVED;
    if (backup_names(s->settings, LABEL_BACKUP_EXCLUDE, name))
        return IS_EXCLUDED;
    if (volume_is_left_out(v))
        return HARMLESS("`shoal volume backup --off` has excluded that volume");
    if (!protection_is_of_stack(&s->service.spec))
        return not_in_file(s);
    if (s->is_forecast ||
        ((v == NULL || v->state == VOLUME_NEW) && !is_on_any_node(s->plan.store, name)))
        return IS_SAVED;
    return HARMLESS("no task of the stack has used that volume yet; start one");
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
            const bool is_judged = w->is_cache || (slot > 1 && w->is_of_replicas);

            has_own = has_own || !w->is_of_replicas;
            if (!is_judged && omit(s, w->name, why_volume_is_omitted(s, w->name)) < 0)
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

/* Whether the nodes have said that none of them has files at the path. */
static bool is_empty_everywhere(const struct store *store, const struct mount *m)
{
    bool is_reported = false;
    struct store_iter it;
    struct source source;

    if (!source_of_mount(m, &source) || source.kind != SOURCE_IS_BIND ||
        strlen(source.name) > VOLUME_NAME_LEN_MAX)
        return false;
    STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
        is_reported = is_reported || source_on(n, source.name) != NULL;
    return is_reported;
}

static struct reason why_folder_is_omitted(struct survey *s, const struct mount *m)
{
    const struct service_spec *spec = &s->service.spec;
    const enum data_place place = folder_place(spec, m, NULL);
    const bool is_included = backup_names(s->settings, LABEL_BACKUP_INCLUDE, m->source);

    for (const struct local_copy *c = s->copies.items;
         c != NULL && c < s->copies.items + s->copies.count; c++)
        if (strcmp(str_or_empty(c->source), str_or(m->source, "/")) == 0 &&
            (!c->is_only_read || is_copy_saved(s, c)))
            return IS_SAVED; /* or omit_copies() names it */
    if (backup_names(s->settings, LABEL_BACKUP_EXCLUDE, m->source) ||
        (str_is_empty(m->source) && backup_excludes_path(s->settings, spec->name, m->target)))
        return IS_EXCLUDED;
    if (place == DATA_NOWHERE && !is_included)
        return m->type == MOUNT_BIND && is_path_of_system(m->source)
                   ? IS_SAVED
                   : HARMLESS("it is read-only, a cache or a path of the system; `backup.include` "
                              "can name it");
    if (!protection_is_of_stack(spec))
        return not_in_file(s);
    if (str_is_empty(m->source))
        return GAP("it has mount options and no name; give it one");
    if (place == DATA_ON_SHARE && !is_included)
        return GAP(NAME_THE_SHARE);
    return s->is_forecast || is_empty_everywhere(s->plan.store, m)
               ? IS_SAVED
               : GAP("no running task shows where it is, or its path is too long; `backup.exclude` "
                     "can name it");
}

static struct reason why_mount_is_omitted(struct survey *s, const struct mount *m,
                                          bool is_of_sidecar)
{
    const struct service_spec *spec = &s->service.spec;

    if (mount_is_folder(&s->plan, m))
        return why_folder_is_omitted(s, m);
    if (m->type != MOUNT_VOLUME)
        return IS_SAVED;
    if (mount_is_cache(spec, m))
        return is_saved(s, str_or_empty(m->source))
                   ? IS_SAVED
                   : HARMLESS("that volume has the label " LABEL_VOLUME_CACHE ", or " LABEL_MOUNTS
                              " names it");
    if (!str_is_empty(m->source))
        return mount_is_per_node(&s->plan, &s->service, m) ? why_volume_is_omitted(s, m->source)
                                                           : IS_SAVED;
    if (backup_excludes_path(s->settings, spec->name, m->target))
        return IS_EXCLUDED;
    if (mount_place(&spec->labels, m, NULL) == DATA_NOWHERE)
        return m->read_only ? IS_SAVED : HARMLESS("the label " LABEL_MOUNTS " names it");
    if (service_is_job(spec))
        return HARMLESS("it is an anonymous volume of a job; mount a named volume there");
    if (is_of_sidecar)
        return GAP("it is an anonymous volume of a sidecar; mount a named volume there");
    return protection_is_of_stack(spec) ? IS_SAVED : not_in_file(s);
}

static int omit_mounts(struct survey *s, const struct task_container *c, bool is_of_sidecar)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (omit(s, str_or(m->source, m->target), why_mount_is_omitted(s, m, is_of_sidecar)) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Names the volumes that an image declares and that are no local copies. Only a task's node knows
 * them, and it reports neither those of sidecars nor more than STATUS_VOLUMES_MAX. */
static int omit_declared(struct survey *s)
{
    const struct service_spec *spec = &s->service.spec;
    const struct container_status *status = NULL;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, s->plan.store, &s->service.id, t)
        if (task_is_live(t) && t->status.container != NULL)
            status = t->status.container;
    if (status == NULL || backup_excludes_path(s->settings, spec->name, "*"))
        return 0;
    if (status->sidecar_has_volumes &&
        omit(
            s, "the anonymous volumes of a sidecar",
            GAP("they have no name; mount named volumes where the sidecar's image declares them")) <
            0)
        return -ENOMEM;
    if (status->volumes.count > 0 && !protection_is_of_stack(spec))
        return omit(s, "anonymous volumes", not_in_file(s));
    return status->volumes.count == STATUS_VOLUMES_MAX ||
                   (status->has_volumes && status->volumes.count == 0)
               ? omit(s, "anonymous volumes",
                      GAP("their node does not report them all; mount named volumes there"))
               : 0;
}

/* --- Services */

static int list(const struct store *store, const struct service_spec *spec, struct survey *s)
{
    const struct service *live = service_named(store, spec->name);
    const struct stack *st = stack_named(store, stack_of(spec));
    const struct service *model =
        st == NULL || protection_is_of_stack(spec) ? NULL : settings_find_service(store, st);
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" });

    s->settings = model == NULL ? spec : &model->spec;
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
        rc = omit_declared(s);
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
    return list(s, spec, &(struct survey){ .saved = &m->volumes, .manifest = m });
}
