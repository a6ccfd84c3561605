/* Keeps a stack from losing settings when `docker stack deploy` deploys it.
 *
 * Shoal's client turns `survive` and `backup` in the Compose file into labels on each service.
 * Docker's client ignores both, and sends specs without the labels. The user may still want those
 * settings, so the managers put the labels back.
 *
 * Docker's client also reads every Compose file by Swarm's rules. If the stack was deployed by
 * Docker Compose's rules, the managers put back each service's default host name and restart
 * policy. They refuse the deploy if it adds a service, or if a service would lose a setting that
 * find_loss() checks, such as a mount. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/wanted.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/protection/protection.h"
#include "node/shared/object/image_volumes.h"

/* Guesses whether the stack's Compose file had `survive` in its top-level `x-shoal`. The client
 * turns that key into LABEL_SURVIVE on each service. So the guess is yes if every service has the
 * label, and at least one of these labels is true. */
static bool seems_to_have_key(const struct store *s, const char *stack)
{
    bool has_survivor = false;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        if (!id_is_none(&service->checks) || !is_of_stack(&service->spec.labels, stack))
            continue;
        if (str_map_get(&service->spec.labels, LABEL_SURVIVE) == NULL)
            return false;
        has_survivor = has_survivor || service_is_to_survive(&service->spec);
    }
    return has_survivor;
}

/* Returns a volume mount in `now` that `next` replaces with a host directory, or NULL. */
static const struct mount *find_replaced_volume(const struct task_container *now,
                                                const struct task_container *next)
{
    for (size_t i = 0; now != NULL && next != NULL && i < now->mounts.count; i++) {
        const struct mount *m = &now->mounts.items[i];

        for (size_t k = 0; m->type == MOUNT_VOLUME && k < next->mounts.count; k++)
            if (next->mounts.items[k].type == MOUNT_BIND &&
                strcmp(str_or_empty(next->mounts.items[k].target), str_or_empty(m->target)) == 0)
                return m;
    }
    return NULL;
}

/* --- Compose's meaning */

/* Returns the item of `list` that has the same name as `variable`, or NULL. All strings have the
 * form "NAME=VALUE". */
static const char *find_variable(const struct str_list *list, const char *variable)
{
    const size_t len = strcspn(variable, "=");

    for (size_t i = 0; i < list->count; i++)
        if (strcspn(list->items[i], "=") == len && strncmp(list->items[i], variable, len) == 0)
            return list->items[i];
    return NULL;
}

/* Whether "NAME=VALUE" looks like an unparsed line of an `env_file`: the value has quotes,
 * surrounding spaces, a `$` or a comment. */
static bool seems_unresolved(const char *variable)
{
    const char *value = variable + strcspn(variable, "=");

    return *value != '\0' && value[1] != '\0' &&
           (strchr("\"' \t", value[1]) != NULL || strchr(" \t", value[strlen(value) - 1]) != NULL ||
            strchr(value, '$') != NULL || strstr(value, " #") != NULL);
}

static bool has_mount_like(const struct task_container *c, const struct mount *m)
{
    for (size_t i = 0; i < c->mounts.count; i++)
        if (c->mounts.items[i].type == m->type &&
            str_is_empty(c->mounts.items[i].source) == str_is_empty(m->source) &&
            strcmp(str_or_empty(c->mounts.items[i].target), str_or_empty(m->target)) == 0)
            return true;
    return false;
}

static bool has_alias(const struct task_spec *t, const char *alias)
{
    for (size_t i = 0; i < t->networks.count; i++)
        for (size_t k = 0; k < t->networks.items[i].aliases.count; k++)
            if (strcmp(t->networks.items[i].aliases.items[k], alias) == 0)
                return true;
    return false;
}

/* Returns whether a change of spec from `now` to `next` would lose project files, sidecar settings,
 * a mount other than tmpfs, an environment variable or a network alias. Describes the first loss in
 * *out. */
static bool find_loss(const struct task_spec *now, const struct task_spec *next, struct errmsg *out)
{
    const struct task_container *was = now->container, *is = next->container;

    if (str_map_get(&was->labels, LABEL_FILES) != NULL)
        return errmsg_set(out, 1, "the files that it mounts from the Compose project");
    if (strcmp(str_or_empty(str_map_get(&was->labels, LABEL_SIDECARS)),
               str_or_empty(str_map_get(&is->labels, LABEL_SIDECARS))) != 0)
        return errmsg_set(out, 1, "settings of its sidecars");
    for (size_t i = 0; i < was->mounts.count; i++)
        if (was->mounts.items[i].type != MOUNT_TMPFS && !has_mount_like(is, &was->mounts.items[i]))
            return errmsg_set(out, 1, "its mount at %.200s", was->mounts.items[i].target);
    for (size_t i = 0; i < was->env.count; i++) {
        const char *old = was->env.items[i], *new = find_variable(&is->env, old);

        if (new == NULL || (strcmp(old, new) != 0 && seems_unresolved(new)))
            return errmsg_set(out, 1, "the value of %.*s", (int)MIN(strcspn(old, "="), 200), old);
    }
    for (size_t i = 0; i < now->networks.count; i++)
        for (size_t k = 0; k < now->networks.items[i].aliases.count; k++)
            if (!has_alias(next, now->networks.items[i].aliases.items[k]))
                return errmsg_set(out, 1, "its name %.200s",
                                  now->networks.items[i].aliases.items[k]);
    return false;
}

static bool has_compose_service(const struct store *s, const char *stack)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (is_of_stack(&service->spec.labels, stack) && service_is_read_as_compose(&service->spec))
            return true;
    return false;
}

/* Keeps the restart policy `on-failure` if the current spec has it and `next` has no policy. Under
 * Compose's rules, Shoal's client adds `on-failure` by default, but Docker's does not.
 *
 * Any other policy was written in the Compose file, and Docker's client would send it too. If
 * `next` lacks such a policy, the user has removed it, so it is not kept. */
static int keep_restart(const struct task_spec *now, struct task_spec *next)
{
    if (next->restart != NULL || now->restart == NULL ||
        now->restart->condition != RESTART_ON_FAILURE)
        return 0;
    next->restart = calloc(1, sizeof(*next->restart));
    if (next->restart == NULL)
        return -ENOMEM;
    next->restart->condition = RESTART_ON_FAILURE;
    return 0;
}

static int keep_reading(const struct store *s, const struct service *live,
                        struct service_spec *spec, struct errmsg *why)
{
    struct task_container *c = spec->task.container;
    struct errmsg loss = { "the behaviour that it has under Docker Compose" };
    int rc;

    if (service_is_read_as_compose(spec) || c == NULL || stack_of(spec)[0] == '\0' ||
        !(live != NULL
              ? service_is_read_as_compose(&live->spec) && live->spec.task.container != NULL
              : has_compose_service(s, stack_of(spec))))
        return 0;
    if (live == NULL || find_loss(&live->spec.task, &spec->task, &loss))
        return errmsg_set(why, ERR_INVALID,
                          "stack %s was deployed using Docker Compose's rules for Compose files, "
                          "but this client follows Swarm's rules. As a result, service %s would "
                          "lose %.250s; deploy with `shoal stack deploy`",
                          stack_of(spec), spec->name, loss.text);
    rc = str_map_set(&spec->labels, LABEL_STACK_READING,
                     str_map_get(&live->spec.labels, LABEL_STACK_READING));
    if (rc == 0 && str_is_empty(c->hostname))
        rc = str_set(&c->hostname, str_or_empty(live->spec.task.container->hostname));
    return rc < 0 ? rc : keep_restart(&live->spec.task, &spec->task);
}

/* --- The key */

static int keep_key(const struct store *s, const struct service *live, struct service_spec *spec,
                    struct str_list *warnings, struct errmsg *why)
{
    const char *stack = stack_of(spec);
    const struct mount *replaced;
    int rc;

    if (stack[0] == '\0' || str_map_get(&spec->labels, LABEL_SURVIVE) != NULL ||
        !(live != NULL ? service_is_to_survive(&live->spec) : seems_to_have_key(s, stack)))
        return 0;
    /* `stack import` may have replaced bind mounts with volumes, in an override file that also sets
     * `survive`. Docker's client does not read that file, so its spec has the bind mounts again.
     * Refuse such a spec. */
    replaced =
        live == NULL ? NULL : find_replaced_volume(live->spec.task.container, spec->task.container);
    if (replaced != NULL)
        return errmsg_set(why, ERR_INVALID,
                          "service %s would use a directory of the host instead of volume %.200s. "
                          "This client may have ignored the override file that `shoal stack "
                          "import` wrote; deploy with `shoal stack deploy`",
                          spec->name, str_or_empty(replaced->source));
    rc = str_map_set(&spec->labels, LABEL_SURVIVE, "true");
    return rc < 0
               ? rc
               : str_list_append(
                     warnings, "the stack keeps `survive: true` although this deploy did not "
                               "include that setting. Your client may have ignored the setting in "
                               "the Compose file. To turn `survive` off, deploy with "
                               "`shoal stack deploy`, or give each service the label " LABEL_SURVIVE
                               "=false");
}

/* Adds the stack's backup labels to `spec` if they are missing. The labels are copied from `live`,
 * the deployed version of the service. For a new service, they are copied from another service of
 * the stack, without that service's backup commands. */
static int keep_backups(const struct store *s, const struct service *live,
                        struct service_spec *spec, struct str_list *warnings)
{
    const struct stack *st = stack_named(s, stack_of(spec));
    const struct service *model = live != NULL || st == NULL ? live : settings_find_service(s, st);

    if (model == NULL || !protection_is_of_stack(&model->spec) ||
        labels_first_of(&spec->labels, LABEL_BACKUP_PREFIX) != NULL)
        return 0;
    for (size_t i = 0; i < model->spec.labels.count; i++) {
        const struct str_map_item *label = &model->spec.labels.items[i];

        if (strncmp(label->key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) == 0 &&
            (model == live || !label_is_backup_command(label->key)) &&
            str_map_set(&spec->labels, label->key, label->value) < 0)
            return -ENOMEM;
    }
    return str_list_append(
        warnings, "backups of the stack stay enabled although your client sent no `backup` "
                  "setting, which `docker stack deploy` ignores. To disable backups, remove "
                  "the setting from the Compose file and deploy with `shoal stack deploy`");
}

int stack_keep_key(const struct store *s, struct service_spec *spec, struct str_list *warnings,
                   struct errmsg *why)
{
    const struct service *live = service_named(s, str_or_empty(spec->name));
    int rc = keep_reading(s, live, spec, why);

    if (rc == 0)
        rc = keep_backups(s, live, spec, warnings);
    return rc < 0 ? rc : keep_key(s, live, spec, warnings, why);
}

bool stack_has_deployed_key(const struct store *s, const struct service_spec *spec)
{
    const struct stack *st = stack_named(s, stack_of(spec));
    const struct stack_service *deployed =
        st == NULL ? NULL : content_find(stack_content_of(s, st, st->good), spec->name);

    return deployed != NULL && deployed->spec != NULL &&
           (service_is_to_survive(deployed->spec) || service_is_read_as_compose(deployed->spec) ||
            protection_is_of_stack(deployed->spec));
}
