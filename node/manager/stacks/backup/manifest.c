/* Builds the manifest of a backup: everything from the store that a new cluster needs to run the
 * stack. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/images/image_needs.h"
#include "node/manager/images/image_sources.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/protection/protection.h"
#include "node/shared/https/hosts.h"
#include "node/shared/object/image_volumes.h"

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

static int runs_image_for(const struct store *s, const struct service_spec *spec,
                          const struct node *leader, const char *image)
{
    const struct service *live = spec == NULL ? NULL : service_named(s, spec->name);
    struct str_list names = { 0 };
    struct store_iter it;
    bool has_source = false;
    int rc;

    if (live == NULL)
        return 0;
    STORE_EACH_OF_SERVICE (&it, s, &live->id, t) {
        const struct node *n = store_node(s, &t->node_id);

        if (task_is_live(t) && n != NULL && image_suits_node(n, leader, image_key(image)))
            has_source = true;
    }
    rc = has_source ? image_needs_of_task(&spec->task, &names) : 0;
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        rc = strcmp(names.items[i], image) == 0;
    str_list_clear(&names);
    return rc;
}

int manifest_may_lack(const struct store *s, const struct stack_manifest *m,
                      const struct node *leader, const char *image)
{
    int rc = runs_image_for(s, m->proxy, leader, image);

    for (size_t i = 0; rc == 0 && i < m->services.count; i++)
        rc = runs_image_for(s, m->services.items[i].spec, leader, image);
    return rc < 0 ? rc : rc == 0 && image_is_in_registry(s, image);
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

/* Whether the service had done one-time work, such as filling a database, when the volumes were
 * captured. */
static bool had_run_to_end(const struct store *store, const char *name, wall_ns taken_at)
{
    const struct service *s = service_named(store, name);
    const struct task *last = NULL;
    struct store_iter it;

    if (s == NULL || service_is_job(&s->spec) || s->spec.task.restart == NULL ||
        s->spec.task.restart->condition == RESTART_ANY)
        return false;
    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        if (!task_state_is_terminal(t->status.state))
            return false;
        if (last == NULL || t->status.timestamp > last->status.timestamp)
            last = t;
    }
    return s->skips_run || (last != NULL && last->status.state == TASK_COMPLETE &&
                            last->status.timestamp <= taken_at);
}

/* Mounts the volumes that a restore makes from the service's anonymous ones. */
static int mount_anonymous(const struct saved_volume_list *all, struct service_spec *spec)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        const struct saved_volume *v = &all->items[i];

        if (!str_is_empty(v->path) && v->services.count > 0 &&
            strcmp(v->services.items[0], spec->name) == 0)
            rc = image_volumes_mount(spec, v->path, v->mounted_as);
    }
    return rc;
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
            rc = omissions_record(s, spec, out);
        if (rc == 0)
            rc = mount_anonymous(&out->volumes, spec);
        if (rc == 0 && had_run_to_end(s, spec->name, saving->taken_at))
            rc = str_list_append(&out->completed, spec->name);
    }
    if (rc == 0)
        rc = proxy_capture(s, out, why);
    return rc < 0 ? rc : add_images(s, out);
}
