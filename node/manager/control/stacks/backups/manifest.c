/* Builds the manifest of a backup: everything from the store that a new cluster needs to run the
 * stack. Also lists the data that a backup leaves out. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/utf8.h"
#include "node/manager/control/copies/image_needs.h"
#include "node/manager/control/copies/image_sources.h"
#include "node/manager/control/copies/protection.h"
#include "node/manager/control/policy/data_versions.h"
#include "node/manager/control/stacks/backups/impl.h"
#include "node/manager/control/volumes/claim.h"
#include "node/shared/https/hosts.h"
#include "node/shared/object/sidecar.h"

/* --- What is left out */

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

static const char *why_mount_is_omitted(struct plan *p, const struct service *s,
                                        const struct mount *m)
{
    const struct driver *driver =
        m->volume_options == NULL ? NULL : m->volume_options->driver_config;

    if (mount_is_cache(m))
        return NULL;
    if (m->type == MOUNT_BIND)
        return is_path_of_system(m->source) ? NULL : "it is a bind mount from the host";
    if (m->type != MOUNT_VOLUME)
        return NULL;
    if (str_is_empty(m->source))
        return "it is an anonymous volume";
    if (driver != NULL && driver->options.count > 0)
        return "that volume has driver options (`driver_opts`)";
    return !m->read_only && mount_is_per_node(p, s, m) ? "each node has its own volume of that name"
                                                       : NULL;
}

static int omit_mounts(struct plan *p, const struct service *s, const struct task_container *c,
                       struct str_list *out)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];
        const char *reason = why_mount_is_omitted(p, s, m);

        if (reason != NULL && omit(&s->spec, str_or(m->source, m->target), reason, out) < 0)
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
    const struct str_map *paths = NULL;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t)
        if (task_is_live(t) && t->status.container != NULL)
            paths = &t->status.container->volumes;
    for (size_t i = 0; paths != NULL && i < paths->count; i++)
        if (!has_mount_at(s->spec.task.container, paths->items[i].key) &&
            omit(&s->spec, paths->items[i].key,
                 "it is an anonymous volume that the image declares; mount a named "
                 "volume there",
                 out) < 0)
            return -ENOMEM;
    return 0;
}

static bool is_on_any_node(const struct store *s, const char *volume)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_copy(n, volume) != NULL)
            return true;
    return false;
}

static const char *why_volume_is_omitted(const struct plan *p, const struct service *s,
                                         const struct wanted_volume *w)
{
    const struct volume *v = volume_named(p, w->name);

    if (w->is_cache)
        return NULL;
    if (w->is_read_only && v == NULL)
        return is_on_any_node(p->store, w->name) ? "no service writes to that volume. To back up "
                                                   "the volume, remove `ro` from one of its mounts"
                                                 : NULL;
    if (!protection_is_of_stack(&s->spec))
        return "that service is not in the stack's Compose file";
    if (w->is_shared && !w->is_read_only)
        return "each node has its own volume of that name; set `survive: true` to make the "
               "replicas share one volume";
    if (!volume_may_be_claimed(p, w->name))
        return "that volume has driver options (`driver_opts`)";
    return v != NULL && v->protection.backups == ORIGIN_COMMAND && v->backup.settings == NULL
               ? "`shoal volume backup --off` has excluded that volume"
               : NULL;
}

int stack_backup_omissions(const struct store *s, const struct service_spec *spec,
                           struct str_list *out)
{
    const struct service *live = service_named(s, spec->name);
    const struct service service = { .id = live == NULL ? (struct id){ "" } : live->id,
                                     .spec = *spec }; /* borrows */
    struct wanted_volumes named;
    struct sidecar_list sidecars;
    struct plan p;
    int rc = sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" });

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    if (rc != -ENOMEM)
        rc = omit_mounts(&p, &service, spec->task.container, out);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = omit_mounts(&p, &service, &sidecars.items[i].container, out);
    if (rc == 0 && live != NULL && spec->task.container != NULL && !service_is_job(spec))
        rc = omit_declared(s, &service, out);
    named = volumes_of_slot(&p, &service, 1);
    for (size_t i = 0; rc == 0 && i < named.count; i++) {
        const char *reason = why_volume_is_omitted(&p, &service, &named.items[i]);

        rc = reason == NULL ? 0 : omit(spec, named.items[i].name, reason, out);
    }
    rc = p.err < 0 ? p.err : rc;
    plan_deinit(&p);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- Networks, secrets and configs */

static bool has_part(const struct stack_manifest *m, unsigned kind, const char *name)
{
    struct manifest_part part;

    for (size_t i = 0; manifest_part_at(m, i, &part); i++)
        if (part.kind == kind && strcmp(*part.name, name) == 0)
            return true;
    return false;
}

bool manifest_part_at(const struct stack_manifest *m, size_t index, struct manifest_part *out)
{
    if (index < m->networks.count) {
        struct network_spec *n = &m->networks.items[index];

        *out = (struct manifest_part){ OBJECT_NETWORK, n, &n->name, &n->labels, NULL };
    } else if ((index -= m->networks.count) < m->secrets.count) {
        struct secret_spec *s = &m->secrets.items[index];

        *out = (struct manifest_part){ OBJECT_SECRET, s, &s->name, &s->labels, &s->data };
    } else if ((index -= m->secrets.count) < m->configs.count) {
        struct config_spec *c = &m->configs.items[index];

        *out = (struct manifest_part){ OBJECT_CONFIG, c, &c->name, &c->labels, &c->data };
    } else {
        return false;
    }
    return true;
}

static int copy_into(void *added, const struct fields *type, const void *spec)
{
    return added == NULL ? -ENOMEM : fields_copy(type, spec, added);
}

int manifest_add_part(struct stack_manifest *m, unsigned kind, const void *spec)
{
    if (kind == OBJECT_NETWORK)
        return copy_into(LIST_ADD(&m->networks), &network_spec_type, spec);
    return kind == OBJECT_SECRET ? copy_into(LIST_ADD(&m->secrets), &secret_spec_type, spec)
                                 : copy_into(LIST_ADD(&m->configs), &config_spec_type, spec);
}

/* Adds the named object to the manifest, unless it is there already. Returns 1 if the store has
 * no such object. */
static int add_named(const struct store *s, unsigned kind, const char *name,
                     struct stack_manifest *m)
{
    const struct object *o = store_find_name(s, kind, str_or_empty(name));

    if (o == NULL || has_part(m, kind, name))
        return o == NULL;
    if (kind == OBJECT_NETWORK)
        return manifest_add_part(m, kind, &object_network(o)->spec);
    return kind == OBJECT_SECRET ? manifest_add_part(m, kind, &object_secret(o)->spec)
                                 : manifest_add_part(m, kind, &object_config(o)->spec);
}

int manifest_add_references(const struct store *s, const struct service_spec *spec,
                            struct stack_manifest *m, struct errmsg *why)
{
    struct data_reference ref;
    int rc = 0;

    /* A missing network is not an error: `host`, for example, is not in the store. */
    for (size_t i = 0; rc >= 0 && i < spec->task.networks.count; i++)
        rc = add_named(s, OBJECT_NETWORK, spec->task.networks.items[i].target, m);
    for (const struct label_def *d = label_defs; rc >= 0 && d->key != NULL; d++)
        if (d->names_secret)
            rc = add_named(s, OBJECT_SECRET, str_map_get(&spec->labels, d->key), m);
    for (unsigned kind = OBJECT_SECRET; kind <= OBJECT_CONFIG; kind++)
        for (size_t i = 0; rc >= 0 && data_reference_at(&spec->task, kind, i, &ref); i++)
            if ((rc = add_named(s, kind, *ref.name, m)) == 1)
                return errmsg_set(why, ERR_NOT_FOUND,
                                  "%s %s was removed during the backup; try again",
                                  object_kind_text(kind), *ref.name);
    return MIN(rc, 0);
}

/* --- Images */

static int add_image(const char *reference, struct stack_manifest *m)
{
    struct catalog_image *added;

    for (size_t i = 0; i < m->images.count; i++)
        if (strcmp(m->images.items[i].reference, reference) == 0)
            return 0;
    return (added = LIST_ADD(&m->images)) == NULL ? -ENOMEM : str_set(&added->reference, reference);
}

/* Adds two kinds of container image to the manifest: those that the stack and its HTTPS proxy run,
 * and their base images (FROM), which the next deploy needs for its builds. Only a base image
 * is left to its registry: a restore does not need it, and no node may have it any more. */
static int add_images(const struct store *s, struct stack_manifest *m)
{
    struct str_list names = { 0 };
    size_t used;
    int rc = m->proxy == NULL ? 0 : image_needs_of_task(&m->proxy->task, &names);

    for (size_t i = 0; rc == 0 && i < m->services.count; i++)
        rc = image_needs_of_task(&m->services.items[i].spec->task, &names);
    used = names.count;
    for (size_t i = 0; rc == 0 && i < used; i++)
        rc = image_needs_bases(s, names.items[i], &names);
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        if (i < used || !image_is_in_registry(s, names.items[i]))
            rc = add_image(names.items[i], m);
    str_list_clear(&names);
    return rc;
}

/* --- The whole manifest */

int manifest_hosts(const struct stack_manifest *m, struct str_list *out)
{
    for (size_t i = 0; i < m->services.count; i++) {
        const char *at = str_map_get(&m->services.items[i].spec->labels, LABEL_HTTPS_HOSTS);
        struct https_host host;

        while (https_hosts_next(&at, &host, &(struct errmsg){ "" }) > 0)
            if (str_list_append(out, host.name) < 0)
                return -ENOMEM;
    }
    return 0;
}

/* Sets the labels that say how to open the backup repository, for one service in the manifest. The
 * values come from `s`, the settings of the running backup, so they are known to work. The
 * service's own labels may not work: a user may just have set a wrong password. */
static int name_working_keys(const struct backup_settings *s, struct str_map *labels)
{
    const char *const keys[][2] = { { LABEL_BACKUP_REPOSITORY, s->repository },
                                    { LABEL_BACKUP_PASSWORD_SECRET, s->password },
                                    { LABEL_BACKUP_CREDENTIALS_SECRET, s->credentials },
                                    { LABEL_BACKUP_HOST_KEY, s->host_key } };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (str_is_empty(keys[i][1]))
            str_map_remove(labels, keys[i][0]);
        else if (str_map_set(labels, keys[i][0], keys[i][1]) < 0)
            return -ENOMEM;
    return 0;
}

int manifest_capture(const struct store *s, const struct stack *st, struct stack_manifest *out,
                     struct errmsg *why)
{
    const struct stack_saving *saving = &st->backups.saving;
    const struct stack_content *content = store_stack_content(s, &saving->content);
    int rc;

    *out = (struct stack_manifest){ 0 };
    if (content == NULL)
        return errmsg_set(why, ERR_NOT_FOUND,
                          "the stack revision that was being backed up is no longer stored in the "
                          "cluster; start a new backup");
    rc = fields_copy(&stack_manifest_type,
                     &(struct stack_manifest){ .format = MANIFEST_FORMAT,
                                               .stack = st->name,
                                               .taken_at = saving->taken_at,
                                               .services = content->services,
                                               .volumes = saving->volumes },
                     out);
    for (size_t i = 0; rc == 0 && i < content->parts.count; i++)
        if (add_named(s, content->parts.items[i].kind, content->parts.items[i].name, out) < 0)
            rc = -ENOMEM;
    for (size_t i = 0; rc == 0 && i < out->services.count; i++) {
        struct service_spec *spec = out->services.items[i].spec;

        if (protection_is_of_stack(spec))
            rc = name_working_keys(st->backups.settings, &spec->labels);
        if (rc == 0)
            rc = manifest_add_references(s, spec, out, why);
        if (rc == 0)
            rc = stack_backup_omissions(s, spec, &out->omissions);
    }
    if (rc == 0)
        rc = proxy_capture(s, out, why);
    return rc < 0 ? rc : add_images(s, out);
}
