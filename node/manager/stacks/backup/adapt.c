/* Adapts a backup's manifest (its description of the stack) for a restore under another stack name,
 * or on different nodes. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/scheduler/fit.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/shared/object/saved_folders.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/stack_clone.h"

/* --- Mounts of data that is restored under another name than it had */

/* Nothing on a host is overwritten: the service gets a volume with the folder's files instead. */
static int mount_in_place(const char *stack, const struct saved_volume *v, const char *rest,
                          struct mount *m)
{
    struct str_map_item label = { unconst(STACK_LABEL), unconst(stack) };
    struct volume_options options = { .no_copy = true, .labels = { &label, 1 } };
    struct mount next = { .type = MOUNT_VOLUME,
                          .source = v->name,
                          .target = m->target,
                          .read_only = m->read_only,
                          .volume_options = &options },
                 copy;

    if (v->form == SAVED_FILE && strrchr(v->folder, '/') != NULL)
        options.subpath = strrchr(v->folder, '/') + 1;
    else if (m->type == MOUNT_BIND)
        options.subpath = unconst(rest);
    else if (m->volume_options != NULL)
        options.subpath = m->volume_options->subpath;
    if (fields_copy(&mount_type, &next, &copy) < 0)
        return -ENOMEM;
    fields_deinit(&mount_type, m);
    *m = copy;
    return 0;
}

/* Returns the number of mounts that it has changed, or an error. */
static int mount_part(const char *stack, const struct saved_volume *v, struct service_spec *spec,
                      struct errmsg *why)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, why), count = 0;

    for (size_t i = 0; rc == 0 && i <= sidecars.count; i++) {
        struct task_container *c = i == 0 ? spec->task.container : &sidecars.items[i - 1].container;

        for (size_t k = 0; rc == 0 && k < c->mounts.count; k++) {
            struct mount *m = &c->mounts.items[k];
            const char *rest = folder_rest(str_or(v->folder, v->copy_of), str_or_empty(m->source));

            if (rest == NULL)
                continue;
            rc = str_is_empty(v->folder) ? str_set(&m->source, v->name)
                                         : mount_in_place(stack, v, rest, m);
            count++;
        }
    }
    if (rc == 0 && count > 0 && sidecars.count > 0)
        rc = sidecars_write(&sidecars, &spec->task);
    sidecars_clear(&sidecars);
    return rc < 0 ? rc : count;
}

/* A share may have outlived the cluster, and others may use it, so the stack itself stays on it. */
int adapt_mounts(struct restore *r, struct errmsg *why)
{
    struct stack_manifest *m = r->manifest;
    const bool is_copy = strcmp(m->stack, r->answer->stack) != 0;
    int rc = 0;

    for (size_t i = m->volumes.count; i-- > 0;)
        if (m->volumes.items[i].form >= SAVED_NOTHING) {
            fields_deinit(&saved_volume_type, &m->volumes.items[i]);
            m->volumes.items[i] = m->volumes.items[--m->volumes.count];
        }
    for (size_t i = 0; rc >= 0 && i < m->volumes.count; i++) {
        struct saved_volume *v = &m->volumes.items[i];
        bool is_mounted = false;

        if (str_is_empty(v->folder) && str_is_empty(v->copy_of))
            continue;
        for (size_t k = 0; rc >= 0 && (is_copy || !v->is_share) && k < m->services.count; k++) {
            if (!str_list_has(&v->services, m->services.items[k].name))
                continue;
            rc = mount_part(m->stack, v, m->services.items[k].spec, why);
            is_mounted = is_mounted || rc > 0;
            /* The services of a share may have been apart, and must now meet at its volume. */
            if (v->is_share && v->services.count > 1 &&
                m->services.items[k].spec->task.placement != NULL)
                str_list_clear(&m->services.items[k].spec->task.placement->constraints);
        }
        if (!is_mounted)
            str_list_clear(&v->services);
    }
    return MIN(rc, 0);
}

/* --- A copy under another name */

/* Replaces the service's health check with the user's command for verifying a trial restore
 * (LABEL_BACKUP_TRIAL_CMD). As a health check, the command is repeated until it passes or the
 * deploy times out. */
static int check_by_trial_command(struct service_spec *spec, int64_t timeout)
{
    const char *command = str_map_get(&spec->labels, LABEL_BACKUP_TRIAL_CMD);
    char *test[] = { unconst("CMD-SHELL"), unconst(command) };
    struct task_container *c = spec->task.container;

    if (str_is_empty(command))
        return 0;
    if (c->health == NULL && (c->health = calloc(1, sizeof(*c->health))) == NULL)
        return -ENOMEM;
    fields_deinit(&health_config_type, c->health);
    return fields_copy(&health_config_type,
                       &(struct health_config){ .test = { test, ARRAY_LEN(test) },
                                                .timeout = timeout,
                                                .start_period = timeout,
                                                .start_interval = NS_PER_S },
                       c->health);
}

static void drop_mounts_of_host(struct task_container *c)
{
    size_t kept = 0;

    for (size_t i = 0; i < c->mounts.count; i++)
        if (omissions_is_of_host(&c->mounts.items[i]))
            fields_deinit(&mount_type, &c->mounts.items[i]);
        else
            c->mounts.items[kept++] = c->mounts.items[i];
    c->mounts.count = kept;
}

/* A trial must not pass on files that a disaster takes away. */
static int adapt_to_trial(struct service_spec *spec, int64_t timeout, struct errmsg *why)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, why);

    drop_mounts_of_host(spec->task.container);
    for (size_t i = 0; i < sidecars.count; i++)
        drop_mounts_of_host(&sidecars.items[i].container);
    if (rc == 0 && sidecars.count > 0)
        rc = sidecars_write(&sidecars, &spec->task);
    sidecars_clear(&sidecars);
    return rc < 0 ? rc : check_by_trial_command(spec, timeout);
}

static int give_name(const struct stack_clone *names, char **name)
{
    return str_set(name, stack_clone_name(names, *name).text);
}

static bool is_used(const struct stack_service_list *services, const struct manifest_part *part)
{
    struct data_reference ref;

    for (size_t i = 0; i < services->count; i++)
        for (size_t k = 0; data_reference_at(&services->items[i].spec->task, part->kind, k, &ref);
             k++)
            if (strcmp(*ref.name, *part->name) == 0)
                return true;
    return false;
}

/* Gives a stack restored under another name its own secrets and configs, taken from the backup.
 * Sharing them with the original stack would be unsafe: the originals may have been changed or
 * removed since the backup. */
static int copy_data(const struct stack_clone *names, const struct stack_manifest *from,
                     struct stack_manifest *to)
{
    struct manifest_part part;
    struct data_reference ref;
    int rc = 0;

    for (size_t i = 0; rc == 0 && manifest_part_at(from, i, &part); i++)
        if (part.kind != OBJECT_NETWORK && is_used(&to->services, &part))
            rc = manifest_add_part(to, part.kind, part.spec);
    for (size_t i = 0; rc == 0 && manifest_part_at(to, i, &part); i++) {
        str_map_clear(part.labels);
        rc = str_map_set(part.labels, STACK_LABEL, names->to) < 0 ? -ENOMEM
                                                                  : give_name(names, part.name);
    }
    for (size_t i = 0; i < to->services.count; i++)
        for (unsigned kind = OBJECT_SECRET; kind <= OBJECT_CONFIG; kind++)
            for (size_t k = 0;
                 rc == 0 && data_reference_at(&to->services.items[i].spec->task, kind, k, &ref);
                 k++)
                rc = give_name(names, ref.name);
    return rc;
}

static int add_networks(const struct stack_clone *names, const struct stack_part_list *needed,
                        struct stack_manifest *to)
{
    struct str_map_item label = { unconst(STACK_LABEL), unconst(names->to) };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < needed->count; i++)
        rc = manifest_add_part(to, OBJECT_NETWORK,
                               &(struct network_spec){ .name = needed->items[i].name,
                                                       .labels = { &label, 1 },
                                                       .driver = unconst("overlay"),
                                                       .internal = !names->keeps_egress });
    return rc;
}

static int rename_volumes(const struct stack_clone *names, const struct saved_volume_list *all)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        all->items[i].size = 0; /* size 0: restore the volume without a mirror */
        rc = give_name(names, &all->items[i].name);
        if (rc == 0 && !str_is_empty(all->items[i].installed_as))
            rc = give_name(names, &all->items[i].installed_as);
        for (size_t k = 0; rc == 0 && k < all->items[i].slots.count; k++)
            rc = give_name(names, &all->items[i].slots.items[k]);
        for (size_t k = 0; rc == 0 && k < all->items[i].services.count; k++)
            rc = give_name(names, &all->items[i].services.items[k]);
    }
    return rc;
}

/* A clone runs one of the replicas that mount one name. That is wrong if each node gets its own directory back. */
static int keep_replicas(const struct saved_volume_list *all, const struct service_spec *spec,
                         struct service_spec *clone, struct str_list *warnings)
{
    struct errmsg prefix;

    errmsg_set(&prefix, 0, "%s.", spec->name);
    for (const struct saved_volume *v = all->items; v != NULL && v < all->items + all->count; v++)
        if (!str_is_empty(v->installed_as) && service_replicas(spec) > 1)
            for (size_t i = 0; i < v->slots.count; i++)
                if (strncmp(v->slots.items[i], prefix.text, strlen(prefix.text)) == 0)
                    *clone->mode.replicated->replicas = service_replicas(spec);
    errmsg_set(&prefix, 0,
               "service %s runs only one replica, because its replicas mount the same volume",
               clone->name);
    return service_replicas(clone) < service_replicas(spec) ? str_list_append(warnings, prefix.text)
                                                            : 0;
}

int adapt_to_copy(struct restore *r, struct errmsg *why)
{
    struct stack_manifest *m = r->manifest, copy = { 0 };
    const struct stack_clone names = { m->stack, r->request->as, r->request->keeps_egress,
                                       r->request->keeps_schedules };
    struct stack_content clone = { 0 };
    int rc = 0;

    for (size_t i = 0; rc == 0 && !str_is_empty(r->request->trial_of) && i < m->services.count; i++)
        rc = adapt_to_trial(m->services.items[i].spec, r->request->timeout, why);
    if (rc == 0)
        rc = stack_clone_content(&names, &(struct stack_content){ .services = m->services }, &clone,
                                 &r->answer->warnings, why);
    for (size_t i = 0; rc == 0 && i < m->services.count; i++)
        for (size_t k = 0; k < clone.services.count; k++)
            if (strcmp(clone.services.items[k].name,
                       stack_clone_name(&names, m->services.items[i].name).text) == 0)
                rc = keep_replicas(&m->volumes, m->services.items[i].spec,
                                   clone.services.items[k].spec, &r->answer->warnings);
    if (rc == 0)
        rc = fields_copy(&stack_manifest_type,
                         &(struct stack_manifest){ .stack = m->stack,
                                                   .taken_at = m->taken_at,
                                                   .services = clone.services,
                                                   .volumes = m->volumes,
                                                   .completed = m->completed,
                                                   .images = m->images,
                                                   .images_snapshot = m->images_snapshot },
                         &copy);
    if (rc == 0)
        rc = copy_data(&names, m, &copy);
    if (rc == 0)
        rc = add_networks(&names, &clone.parts, &copy);
    if (rc == 0)
        rc = rename_volumes(&names, &copy.volumes);
    for (size_t i = 0; rc == 0 && i < copy.completed.count; i++)
        rc = give_name(&names, &copy.completed.items[i]);
    fields_deinit(&stack_content_type, &clone);
    fields_deinit(&stack_manifest_type, m);
    *m = copy;
    return rc;
}

/* --- Dropping placement rules that no node meets. A service that waited for a lost machine
 * would keep the ports of the whole stack closed. */

static uint64_t count_nodes(const struct store *s, const struct str_list *constraints)
{
    struct store_iter it;
    uint64_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        count += node_takes_tasks(n) &&
                 schedule_allows(&(struct placement){ .constraints = *constraints }, n);
    return count;
}

static int warn_of_loss(const struct service_spec *spec, const char *rule,
                        struct str_list *warnings)
{
    struct errmsg text;

    errmsg_set(&text, 0,
               "service %s is restored without its placement rule `%.200s`, because the nodes of "
               "this cluster cannot meet that rule",
               spec->name, rule);
    utf8_repair(text.text);
    return str_list_append(warnings, text.text);
}

static int relax_placement(const struct store *s, const struct service_spec *spec,
                           struct str_list *warnings)
{
    struct placement *p = spec->task.placement;
    struct str_list kept = { 0 };
    int rc = 0;

    if (p == NULL || count_nodes(s, &kept) == 0)
        return 0;
    for (size_t i = 0; rc == 0 && i < p->constraints.count; i++) {
        if ((rc = str_list_append(&kept, p->constraints.items[i])) < 0 || count_nodes(s, &kept) > 0)
            continue;
        str_clear(&kept.items[--kept.count]);
        rc = warn_of_loss(spec, p->constraints.items[i], warnings);
    }
    str_list_clear(&p->constraints);
    p->constraints = kept;
    if (rc < 0 || p->max_replicas == 0 ||
        p->max_replicas * count_nodes(s, &kept) >= service_replicas(spec))
        return rc;
    p->max_replicas = 0;
    return warn_of_loss(spec, "max_replicas_per_node", warnings);
}

int adapt_to_nodes(const struct store *s, struct restore *r)
{
    const struct stack_manifest *m = r->manifest;
    int rc = m->proxy == NULL || service_named(s, HTTPS_PROXY) != NULL
                 ? 0
                 : relax_placement(s, m->proxy, &r->answer->warnings);

    for (size_t i = 0; rc == 0 && i < m->services.count; i++)
        rc = relax_placement(s, m->services.items[i].spec, &r->answer->warnings);
    return rc;
}
