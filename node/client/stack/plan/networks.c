/* Creates the networks that stacks share, in place of local ones. */
#include "node/client/stack/plan/networks.h"

#include <string.h>

#include "node/client/stack/plan/plan.h"

json_t *stack_external_networks(const json_t *stack)
{
    json_auto_t *all = stack_plan_references(stack);
    json_t *names = json_object();

    EACH_FIELD (n, at(all, "networks")) {
        if (stack_get(stack, "networks", n.key) == NULL && strcmp(n.key, "host") != 0)
            (void)json_object_set_new(names, n.key, json_true());
    }
    return names;
}

bool stack_create_network(struct stack_api *api, const json_t *like)
{
    json_auto_t *spec =
        json_pack("{s:s, s:s, s:b, s:b, s:b}", "Name", text_at(like, "Name"), "Driver", "overlay",
                  "Attachable", true, "Internal", json_is_true(at(like, "Internal")), "EnableIPv6",
                  json_is_true(at(like, "EnableIPv6")));

    return stack_api_create(api, "networks", spec);
}

void stack_assume_network(json_t *stack, const char *name)
{
    (void)json_object_set_new(spec_object(stack, "networks"), name,
                              json_pack("{s:s, s:s}", "Name", name, "Driver", "overlay"));
    (void)json_object_set_new(spec_object(stack, "AssumedNetworks"), name, json_true());
}

static bool is_read_as_compose(const json_t *stack)
{
    EACH_FIELD (s, at(stack, "services")) {
        if (*stack_label(s.value, LABEL_STACK_READING) != '\0')
            return true;
    }
    return false;
}

/* Sets *out to the name of a container on the local `network`, owned, or to NULL. */
static bool find_user(struct stack_api *api, const json_t *network, json_t **out)
{
    json_auto_t *all = stack_api_get(api, "containers", "json", "?all=1");

    EACH_ITEM (c, all) {
        const json_t *endpoint =
            json_object_get(at(c.value, "NetworkSettings.Networks"), text_at(network, "Name"));
        const char *name = text_at(json_array_get(at(c.value, "Names"), 0), "");

        if (*out == NULL && endpoint != NULL &&
            (text_is(endpoint, "NetworkID", "") ||
             text_is(endpoint, "NetworkID", text_at(network, "Id"))))
            *out = json_string(name + (*name == '/'));
    }
    return all != NULL;
}

static const json_t *find_network(const json_t *all, const char *name, const char *driver)
{
    EACH_ITEM (n, all) {
        if (text_is(n.value, "Name", name) && text_is(n.value, "Driver", driver))
            return n.value;
    }
    return NULL;
}

/* Tasks use the cluster's network, but standalone containers would get the local one. */
static bool remove_namesake(struct stack_api *api, const json_t *local, const json_t *user,
                            bool is_dry)
{
    const char *name = text_at(local, "Name");

    if (user != NULL)
        return !stack_report("warning: the container %s is on this node's own network %s, and "
                             "does not reach the cluster's network of that name. Disconnect it, "
                             "deploy again, and connect it",
                             text_at(user, ""), name);
    (void)stack_report("note: the unused local network %s gives way to the cluster's", name);
    return is_dry ||
           stack_api_check(
               api, stack_api_try(api, "DELETE", "networks", text_at(local, "Id"), "", NULL, NULL),
               name);
}

static bool adopt(struct stack_api *api, json_t *stack, const char *name, bool is_dry)
{
    json_auto_t *all = stack_api_filter(api, "networks", json_pack("{s:[s]}", "name", name)),
                *user = NULL;
    const json_t *local = find_network(all, name, "bridge"),
                 *overlay = find_network(all, name, "overlay");

    if (!text_is(local, "Scope", "local") || strcmp(name, "bridge") == 0)
        return all != NULL;
    if (overlay != NULL && !json_is_true(at(overlay, "Attachable")))
        return true; /* standalone containers can use only the local one */
    if (!find_user(api, local, &user))
        return false;
    if (overlay != NULL)
        return remove_namesake(api, local, user, is_dry);
    if (user != NULL)
        return stack_report(
            "the network %s exists only on this node, and the container %s uses it. Disconnect "
            "that container and deploy again; you can then connect it to the cluster's network",
            name, text_at(user, ""));
    (void)stack_report(
        "note: the local network %s becomes a network of the cluster, with new addresses", name);
    if (is_dry)
        stack_assume_network(stack, name);
    return is_dry || (stack_api_remove(api, "networks", name) && stack_create_network(api, local));
}

bool stack_adopt_networks(struct stack_api *api, json_t *stack, bool is_dry)
{
    json_auto_t *names = is_read_as_compose(stack) ? stack_external_networks(stack) : NULL;

    EACH_FIELD (n, names) {
        if (!adopt(api, stack, n.key, is_dry))
            return false;
    }
    return true;
}
