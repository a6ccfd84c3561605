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

static bool check_unused(struct stack_api *api, const json_t *network)
{
    json_auto_t *all = stack_api_get(api, "containers", "json", "?all=1");
    const char *name = text_at(network, "Name");

    EACH_ITEM (c, all) {
        if (json_object_get(at(c.value, "NetworkSettings.Networks"), name) != NULL)
            return stack_report(
                "the network %s exists only on this node, and the container %s uses it. Disconnect "
                "that container and deploy again; you can then connect it to the cluster's network",
                name, text_at(json_array_get(at(c.value, "Names"), 0), "") + 1);
    }
    return all != NULL;
}

bool stack_adopt_networks(struct stack_api *api, json_t *stack, bool is_dry)
{
    json_auto_t *names = is_read_as_compose(stack) ? stack_external_networks(stack) : NULL;

    EACH_FIELD (n, names) {
        json_auto_t *local = NULL;

        if (!stack_api_find(api, "networks", n.key, &local))
            return false;
        if (!text_is(local, "Scope", "local") || !text_is(local, "Driver", "bridge") ||
            strcmp(n.key, "bridge") == 0)
            continue;
        if (!check_unused(api, local))
            return false;
        (void)stack_report("note: the local network %s becomes a network of the cluster, with new "
                           "addresses",
                           n.key);
        if (is_dry)
            stack_assume_network(stack, n.key);
        else if (!stack_api_remove(api, "networks", n.key) || !stack_create_network(api, local))
            return false;
    }
    return true;
}
