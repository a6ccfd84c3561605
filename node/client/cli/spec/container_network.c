/* Reads the networks, ports and restart policy in the options of `shoal run`. */
#include "node/client/cli/spec/container_network.h"

#include <stdio.h>
#include <string.h>

#include "base/slice.h"
#include "base/text/parse.h"

const struct option_def container_network_options[] = {
    { .name = "network",
      .kind = OPTION_LIST,
      .placeholder = "NETWORK",
      .help = "network of the container (default bridge), or host, none or container:NAME" },
    { .name = "network-alias",
      .kind = OPTION_LIST,
      .placeholder = "NAME",
      .help = "additional DNS name on the first network" },
    { .name = "ip", .placeholder = "ADDRESS", .help = "IPv4 address on the first network" },
    { .name = "ip6", .placeholder = "ADDRESS", .help = "IPv6 address on the first network" },
    { .name = "link",
      .kind = OPTION_LIST,
      .placeholder = "CONTAINER[:ALIAS]",
      .help = "add another container to /etc/hosts" },
    { .name = "publish",
      .letter = 'p',
      .kind = OPTION_LIST,
      .placeholder = "[[ADDRESS:]HOST:]PORT[/udp]",
      .help = "publish a port or a range of ports on this host" },
    { .name = "publish-all",
      .letter = 'P',
      .kind = OPTION_FLAG,
      .path = "HostConfig.PublishAllPorts",
      .help = "publish all exposed ports at free ports of this host" },
    { .name = "expose",
      .kind = OPTION_LIST,
      .placeholder = "PORT[/udp]",
      .help = "expose a port or a range of ports, for --publish-all" },
    { .name = "restart",
      .placeholder = "POLICY",
      .help = "restart policy: no, always, unless-stopped or on-failure[:COUNT]" },
    OPTIONS_END,
};

/* --- Ports */

struct range {
    unsigned long first, last;
};

/* Returns what follows it; NULL: there is none. */
static const char *read_range(const char *text, struct range *out)
{
    uint64_t first, last;

    if (!take_range(&text, UINT16_MAX, &first, &last))
        return NULL;
    out->first = first;
    out->last = last;
    return text;
}

/* Returns the protocol; NULL: it is malformed. */
static const char *read_targets(const char *text, struct range *out)
{
    const char *rest = read_range(text, out);

    if (rest == NULL || out->first == 0)
        return NULL;
    if (strcmp(rest, "/udp") == 0)
        return "udp";
    return rest[0] == '\0' || strcmp(rest, "/tcp") == 0 ? "tcp" : NULL;
}

/* Cuts off and returns what follows the last colon; without one, all of it, and *text becomes NULL. */
static const char *cut_last(char **text)
{
    char *all = *text, *colon = all == NULL ? NULL : strrchr(all, ':');

    if (colon == NULL) {
        *text = NULL;
        return str_or_empty(all);
    }
    *colon = '\0';
    return colon + 1;
}

static const char *without_brackets(char *addr)
{
    if (addr == NULL)
        return "";
    if (addr[0] != '[' || addr[strlen(addr) - 1] != ']')
        return addr;
    addr[strlen(addr) - 1] = '\0';
    return addr + 1;
}

bool container_network_publish(const char *text, json_t *bindings)
{
    char copy[128], key[32], *head = copy;
    struct range targets = { 0 }, hosts = { 0 };
    const char *protocol, *host, *addr, *rest;
    bool is_paired;

    if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
        return false;
    protocol = read_targets(cut_last(&head), &targets);
    host = cut_last(&head);
    addr = without_brackets(head);
    rest = host[0] == '\0' ? "" : read_range(host, &hosts);
    is_paired = host[0] != '\0' && targets.first != targets.last;
    if (protocol == NULL || rest == NULL || rest[0] != '\0' ||
        (is_paired && hosts.last - hosts.first != targets.last - targets.first))
        return false;
    for (unsigned long i = 0; i <= targets.last - targets.first; i++) {
        json_t *port = is_paired ? json_sprintf("%lu", hosts.first + i) : json_string(host);

        (void)snprintf(key, sizeof(key), "%lu/%s", targets.first + i, protocol);
        if (json_array_append_new(spec_array(bindings, key),
                                  json_pack("{s:o,s:s}", "HostPort", port, "HostIp", addr)) < 0)
            return false;
    }
    return true;
}

static int set_ports(const struct args *a, json_t *body)
{
    const struct str_list *published = args_list(a, "publish"), *exposed = args_list(a, "expose");
    char path[64];

    for (size_t i = 0; i < published->count; i++)
        if (!container_network_publish(published->items[i],
                                       spec_object(body, "HostConfig.PortBindings")))
            return spec_refuse(
                "publish", published->items[i],
                "must be like 80, 8080:80, 127.0.0.1:53:53/udp or 8000-8009:9000-9009");
    for (size_t i = 0; i < exposed->count; i++) {
        struct range ports = { 0 };
        const char *protocol = read_targets(exposed->items[i], &ports);

        if (protocol == NULL)
            return spec_refuse("expose", exposed->items[i], "must be like 80, 53/udp or 8000-8009");
        for (unsigned long port = ports.first; port <= ports.last; port++) {
            (void)snprintf(path, sizeof(path), "ExposedPorts.%lu/%s", port, protocol);
            spec_put(body, path, json_object());
        }
    }
    return 0;
}

/* --- Networks */

static void add_texts(const struct str_list *texts, json_t *to, const char *path)
{
    for (size_t i = 0; i < texts->count; i++)
        (void)json_array_append_new(spec_array(to, path), json_string(texts->items[i]));
}

json_t *container_network_endpoint(const struct args *a, const char *alias_option)
{
    const char *ip4 = args_text(a, "ip", NULL), *ip6 = args_text(a, "ip6", NULL);
    json_t *endpoint = json_object();

    if (ip4 != NULL)
        spec_put(endpoint, "IPAMConfig.IPv4Address", json_string(ip4));
    if (ip6 != NULL)
        spec_put(endpoint, "IPAMConfig.IPv6Address", json_string(ip6));
    add_texts(args_list(a, alias_option), endpoint, "Aliases");
    add_texts(args_list(a, "link"), endpoint, "Links");
    return endpoint;
}

static void set_networks(const struct args *a, json_t *body)
{
    static const char path[] = "NetworkingConfig.EndpointsConfig";
    const struct str_list *networks = args_list(a, "network");
    const char *first = networks->count > 0 ? networks->items[0] : "default";
    json_t *endpoint = container_network_endpoint(a, "network-alias");

    if (networks->count > 0)
        spec_put(body, "HostConfig.NetworkMode", json_string(first));
    for (size_t i = 1; i < networks->count; i++)
        (void)json_object_set_new(spec_object(body, path), networks->items[i], json_object());
    if (networks->count > 1 || json_object_size(endpoint) > 0)
        (void)json_object_set(spec_object(body, path), first, endpoint);
    json_decref(endpoint);
}

/* The daemon checks the name. */
static int set_restart(const char *text, json_t *body)
{
    static const struct spec_row count = { "restart", OPTION_COUNT,
                                           "HostConfig.RestartPolicy.MaximumRetryCount" };
    size_t len = strcspn(text, ":");
    const char *expected;

    spec_put(body, "HostConfig.RestartPolicy.Name", json_stringn(text, len));
    if (text[len] == ':' && spec_value_set(&count, text + len + 1, body, &expected) < 0)
        return spec_refuse("restart", text, "must be like on-failure:3");
    return 0;
}

int container_network_apply(const struct args *a, json_t *body)
{
    const char *restart = args_text(a, "restart", NULL);
    int rc = set_ports(a, body);

    set_networks(a, body);
    return rc < 0 || restart == NULL ? rc : set_restart(restart, body);
}
