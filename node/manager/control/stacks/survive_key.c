/* Keeps the key `survive` when a stack is deployed by a client that ignores it.
 *
 * The client turns the key into a label of each service. A client that does not know the key sends
 * the same specs as if a user had removed it, so its silence must not count as that decision. */
#include <string.h>

#include "base/err.h"
#include "node/manager/control/stacks/impl.h"
#include "node/manager/control/volumes/wanted.h"

/* The key gives each service the label, which a service may override with `false`. */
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

/* Returns the mount of a volume in `now` whose place a directory of the host takes in `next`, or NULL. */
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

int stack_keep_key(const struct store *s, struct service_spec *spec, struct str_list *warnings,
                   struct errmsg *why)
{
    const struct service *live = service_named(s, str_or_empty(spec->name));
    const char *stack = stack_of(spec);
    const struct mount *replaced;
    int rc;

    if (stack[0] == '\0' || str_map_get(&spec->labels, LABEL_SURVIVE) != NULL ||
        !(live != NULL ? service_is_to_survive(&live->spec) : seems_to_have_key(s, stack)))
        return 0;
    /* An import writes the key and its volumes into an override file, which such a client does not read. */
    replaced =
        live == NULL ? NULL : find_replaced_volume(live->spec.task.container, spec->task.container);
    if (replaced != NULL)
        return errmsg_set(
            why, ERR_INVALID,
            "service %s would use a directory of the host instead of volume %.200s, and this "
            "client may "
            "have ignored the file that an import has written; deploy with shoal 0.15.0 or later",
            spec->name, str_or_empty(replaced->source));
    rc = str_map_set(&spec->labels, LABEL_SURVIVE, "true");
    return rc < 0 ? rc
                  : str_list_append(warnings, "the stack keeps `survive: true`, because this "
                                              "client may have ignored that key; to remove "
                                              "the key, deploy with shoal 0.15.0 or later, or give "
                                              "the services the label " LABEL_SURVIVE "=false");
}

bool stack_has_deployed_key(const struct store *s, const struct service_spec *spec)
{
    const struct stack *st = stack_named(s, stack_of(spec));
    const struct stack_service *deployed =
        st == NULL ? NULL : content_find(stack_content_of(s, st, st->good), spec->name);

    return deployed != NULL && deployed->spec != NULL && service_is_to_survive(deployed->spec);
}
