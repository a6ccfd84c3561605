/* This file has the commands that create, list, connect and remove networks. */
#include <stdio.h>
#include <string.h>

#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/container_network.h"
#include "node/client/cli/spec/value.h"

static const struct option_def create_options[] = {
    { .name = "driver",
      .letter = 'd',
      .placeholder = "DRIVER",
      .help = "overlay (the default) spans the cluster, bridge is for this host alone" },
    { .name = "subnet",
      .kind = OPTION_LIST,
      .placeholder = "CIDR",
      .help = "subnet of the network, one of IPv4 and one of IPv6 (default: allocated from the "
              "address pool)" },
    { .name = "gateway",
      .kind = OPTION_LIST,
      .placeholder = "ADDRESS",
      .help = "gateway address within the subnet (default: its first address)" },
    { .name = "ip-range",
      .kind = OPTION_LIST,
      .placeholder = "CIDR",
      .help = "part of the subnet from which addresses are given out (default: all of it)" },
    { .name = "internal", .kind = OPTION_FLAG, .help = "no external connectivity" },
    { .name = "ipv6", .kind = OPTION_FLAG, .help = "allocate IPv6 addresses as well" },
    { .name = "ingress",
      .kind = OPTION_FLAG,
      .help = "create the ingress network, which carries published ports; replaces the current one "
              "if that overlaps a host's network" },
    { .name = "attachable",
      .kind = OPTION_FLAG,
      .help = "let standalone containers join this overlay network" },
    { .name = "opt",
      .letter = 'o',
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "driver option; encrypted=false disables encryption" },
    { .name = "label",
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "label of the network" },
    OPTIONS_END,
};

/* The subnet of the same family that has no such field yet. */
static json_t *subnet_of(json_t *configs, const char *field, const char *address)
{
    bool wants_ip6 = strchr(address, ':') != NULL;

    for (size_t i = 0; i < json_array_size(configs); i++) {
        json_t *config = json_array_get(configs, i);
        bool is_ip6 = strchr(text_at(config, "Subnet"), ':') != NULL;

        if (json_object_get(config, field) == NULL && is_ip6 == wants_ip6)
            return config;
    }
    return NULL;
}

static int set_in_subnets(const struct args *a, const char *option, const char *field, json_t *body)
{
    const struct str_list *values = args_list(a, option);

    for (size_t i = 0; i < values->count; i++) {
        json_t *config = subnet_of(spec_at(body, "IPAM.Config"), field, values->items[i]);

        if (config == NULL)
            return spec_refuse(option, values->items[i],
                               "must be in one of the subnets given with --subnet, one per subnet");
        spec_put(config, field, json_string(values->items[i]));
    }
    return 0;
}

static int set_subnets(const struct args *a, json_t *body)
{
    const struct str_list *subnets = args_list(a, "subnet");
    int rc;

    if (subnets->count > 0)
        spec_put(body, "IPAM.Driver", json_string("default"));
    for (size_t i = 0; i < subnets->count; i++)
        (void)json_array_append_new(spec_array(body, "IPAM.Config"),
                                    json_pack("{s:s}", "Subnet", subnets->items[i]));
    rc = set_in_subnets(a, "gateway", "Gateway", body);
    return rc < 0 ? rc : set_in_subnets(a, "ip-range", "IPRange", body);
}

static json_t *network_body(const struct args *a)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "Name", a->positional[0]);
    json_put_text(&b, "Driver", args_text(a, "driver", "overlay"));
    json_put_bool(&b, "Internal", args_flag(a, "internal"));
    json_put_bool(&b, "EnableIPv6", args_flag(a, "ipv6"));
    json_put_bool(&b, "Ingress", args_flag(a, "ingress"));
    json_put_bool(&b, "Attachable", args_flag(a, "attachable"));
    json_put(&b, "Options", pairs_of(args_list(a, "opt")));
    json_put(&b, "Labels", pairs_of(args_list(a, "label")));
    return json_built(&b);
}

static int run_create(struct invocation *in)
{
    json_auto_t *body = network_body(&in->args), *answer = NULL;
    int result = set_subnets(&in->args, body) < 0 ? EXIT_USAGE : EXIT_OK;

    if (result == EXIT_OK)
        result = exit_of(call(in, "POST", body, &answer, "/networks/create"));
    print_warnings(answer);
    if (result == EXIT_OK)
        printable_printf(stdout, "%s\n", text_at(answer, "Id"));
    return result;
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "ID", "NAME", "DRIVER", "SUBNET", "ENCRYPTED", NULL };
    json_auto_t *networks = get_json(in, "/networks");
    struct listing t;

    if (networks == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(networks); i++) {
        const json_t *n = json_array_get(networks, i);
        const char *encrypted = text_at(n, "Options.encrypted");
        bool is_bridge = strcmp(text_at(n, "Driver"), "bridge") == 0;

        if (!is_bridge && strcmp(text_at(n, "Scope"), "swarm") != 0)
            continue;
        listing_addf(&t, "%.12s", text_at(n, "Id"));
        listing_add(&t, text_at(n, "Name"));
        listing_add(&t, text_at(n, "Driver"));
        listing_add(&t, text_at(json_array_get(at(n, "IPAM.Config"), 0), "Subnet"));
        listing_add(&t, is_bridge || strcmp(encrypted, "false") == 0 ? "no" : "yes");
    }
    return print_listing(in, &t);
}

static int run_inspect(struct invocation *in)
{
    return inspect_each(in, "/networks");
}

static int run_remove(struct invocation *in)
{
    return remove_each(in, "/networks", "");
}

static const struct option_def connect_options[] = {
    { .name = "alias",
      .kind = OPTION_LIST,
      .placeholder = "NAME",
      .help = "additional DNS name of the container" },
    { .name = "ip", .placeholder = "ADDRESS", .help = "IPv4 address of the container" },
    { .name = "ip6", .placeholder = "ADDRESS", .help = "IPv6 address of the container" },
    { .name = "link",
      .kind = OPTION_LIST,
      .placeholder = "CONTAINER[:ALIAS]",
      .help = "add another container to /etc/hosts at the next start" },
    OPTIONS_END,
};

/* Takes `endpoint`, which may be NULL. */
static int change_container(struct invocation *in, const char *action, json_t *endpoint)
{
    json_auto_t *body =
        json_pack("{s:s, s:o*}", "Container", in->args.positional[1], "EndpointConfig", endpoint);

    return exit_of(call(in, "POST", body, NULL, "/networks/%s/%s",
                        in_url(in, in->args.positional[0]).text, action));
}

static int run_connect(struct invocation *in)
{
    return change_container(in, "connect", container_network_endpoint(&in->args, "alias"));
}

static int run_disconnect(struct invocation *in)
{
    return change_container(in, "disconnect", NULL);
}

const struct command network_commands[] = {
    { .name = "network create",
      .usage = "NAME",
      .help = "create an encrypted network that spans the cluster, or one of this host",
      .options = create_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_create },
    { .name = "network ls", .help = "list the networks", .options = list_options, .run = run_list },
    { .name = "network inspect",
      .usage = "NETWORK..",
      .help = "show details of one or more networks",
      .options = inspect_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_inspect },
    { .name = "network connect",
      .usage = "NETWORK CONTAINER",
      .help = "connect a standalone container to a network",
      .options = connect_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_connect },
    { .name = "network disconnect",
      .usage = "NETWORK CONTAINER",
      .help = "disconnect a standalone container from a network",
      .min_args = 2,
      .max_args = 2,
      .run = run_disconnect },
    { .name = "network rm",
      .usage = "NETWORK..",
      .help = "remove networks",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    COMMANDS_END,
};
