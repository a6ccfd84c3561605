/* node/worker/local/local_names.c - Gives a standalone container its names in the DNS, and writes the
 * lines of its /etc/hosts that depend on addresses: its own name, host-gateway, and links on the
 * default network. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "node/worker/local/local_impl.h"
#include "overlaynet/names/services_table.h"
#include "runtime/spec/spec.h"

#define HOSTS_BYTES_MAX (256 * KIB)

static bool is_default(const struct local_endpoint *e)
{
    return strcmp(e->network, LOCAL_DEFAULT_NETWORK) == 0;
}

bool names_is_word(const char *name)
{
    for (const char *c = name; *c != '\0'; c++)
        if (*c <= ' ' || *c > '~' || *c == '#')
            return false;
    return name[0] != '\0';
}

/* --- DNS */

static bool has_name(const struct local_names *names, const char *name)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcasecmp(names->items[i], name) == 0)
            return true;
    return false;
}

/* Names of containers may be too long for the DNS. */
static void add_name(struct local_names *names, const char *name)
{
    if (name != NULL && services_is_name(name) && !has_name(names, name))
        names->items[names->count++] = name;
}

void local_names(const struct container_spec *spec, const struct local_endpoint *e,
                 struct local_names *out)
{
    out->count = 0;
    if (is_default(e))
        return;
    (void)snprintf(out->short_id, sizeof(out->short_id), "%.12s", spec->id);
    add_name(out, spec->name);
    for (size_t i = 0; i < e->aliases.count; i++)
        add_name(out, e->aliases.items[i]);
    add_name(out, out->short_id);
    add_name(out, spec->hostname);
}

/* --- Links */

struct link {
    char name[CONTAINER_NAME_LEN_MAX + 1];
    const char *alias;
    const struct container_info *info; /* NULL: no such container */
};

/* "db", "db:alias", or as an inspection has it: "/db:/web/alias". */
static void find_link(const struct local *l, const char *text, struct link *out)
{
    const char *name = text + (text[0] == '/'), *slash = strrchr(name, '/');
    size_t len = strcspn(name, ":");

    (void)snprintf(out->name, sizeof(out->name), "%.*s", (int)len, name);
    out->alias = slash != NULL ? slash + 1 : name[len] == ':' ? name + len + 1 : name;
    out->info = len == 0 ? NULL : runtime_container_inspect(l->cfg.runtime, out->name);
}

/* Legacy links are those of the default network. */
static struct str_list *links_of(const struct local_record *r)
{
    struct local_endpoint *e = r == NULL ? NULL : record_endpoint(r, LOCAL_DEFAULT_NETWORK);

    return e == NULL || e->links.count == 0 ? NULL : &e->links;
}

void local_each_link(const struct local *l, const char *id, local_link_visit visit, void *arg)
{
    const struct str_list *links = links_of(local_record(l, id));
    const struct container_info *from =
        links == NULL ? NULL : runtime_container_inspect(l->cfg.runtime, id);

    for (size_t i = 0; from != NULL && i < links->count; i++) {
        struct link link;

        find_link(l, links->items[i], &link);
        visit(arg, &(struct local_link){ .from = str_or(from->spec->name, id),
                                         .alias = link.alias,
                                         .to = link.info == NULL
                                                   ? link.name
                                                   : str_or(link.info->spec->name, link.name),
                                         .target = link.info });
    }
}

void local_each_link_of_all(const struct local *l, local_link_visit visit, void *arg)
{
    struct map_iter it = { 0 };

    while (l != NULL && map_next(&l->containers, &it)) {
        const struct standalone *c = it.value;

        if (links_of(&c->record) != NULL)
            local_each_link(l, c->record.id, visit, arg);
    }
}

/* NULL: it has none with that alias. */
static char **link_named(const struct local *l, const struct str_list *links, const char *alias,
                         struct link *out)
{
    for (size_t i = 0; links != NULL && i < links->count; i++) {
        find_link(l, links->items[i], out);
        if (strcmp(out->alias, alias) == 0)
            return &links->items[i];
    }
    return NULL;
}

const struct container_info *local_linked(const struct local *l, const char *id, const char *alias)
{
    struct link link;

    return link_named(l, links_of(local_record(l, id)), alias, &link) == NULL ? NULL : link.info;
}

int local_unlink(struct local *l, const char *id, const char *alias)
{
    struct str_list *links = links_of(local_record(l, id));
    struct link link;
    char **item = link_named(l, links, alias, &link);

    if (item == NULL)
        return ERR_NOT_FOUND;
    str_clear(item);
    links->count--;
    memmove(item, item + 1, (size_t)(links->items + links->count - item) * sizeof(*item));
    return 0;
}

int names_check_links(const struct local *l, const struct local_endpoint *e, struct errmsg *why)
{
    for (size_t i = 0; i < e->links.count; i++) {
        struct link link;

        find_link(l, e->links.items[i], &link);
        if (!names_is_word(link.alias))
            return errmsg_set(why, ERR_INVALID, "link \"%s\": must be CONTAINER or CONTAINER:ALIAS",
                              e->links.items[i]);
        if (link.info == NULL && is_default(e))
            return errmsg_set(why, ERR_INVALID, "could not get container for %s: No such container",
                              link.name);
    }
    return 0;
}

size_t names_list_links(const struct standalone *c, struct overlay_link *out)
{
    size_t count = 0;

    for (size_t i = 0; i < c->record.endpoints.count; i++) {
        const struct local_endpoint *e = &c->record.endpoints.items[i];
        const struct network *n = is_default(e) ? NULL : local_endpoint_network(c->local, e);

        for (size_t k = 0; n != NULL && k < e->links.count; k++, count++) {
            struct link link;

            if (out == NULL)
                continue;
            find_link(c->local, e->links.items[k], &link);
            out[count].network_id = n->id;
            (void)snprintf(out[count].alias, sizeof(out->alias), "%.255s", link.alias);
            (void)snprintf(out[count].name, sizeof(out->name), "%.255s",
                           link.info == NULL ? link.name
                                             : str_or(link.info->spec->name, link.name));
        }
    }
    return count;
}

/* --- /etc/hosts */

static int add_lines(struct buf *out, const struct local_addrs *addrs, const char *name)
{
    int rc = str_is_empty(addrs->ip4) ? 0 : buf_printf(out, "%s\t%s\n", addrs->ip4, name);

    return rc < 0 || str_is_empty(addrs->ip6) ? rc : buf_printf(out, "%s\t%s\n", addrs->ip6, name);
}

/* The record that has the endpoints of a container; NULL = none. Each joins one that had a network before it. */
static const struct local_record *network_owner(const struct local *l, const char *id)
{
    const struct local_record *r = local_record(l, id);

    while (r != NULL && record_shared_container(r) != NULL)
        r = local_record(l, record_shared_container(r));
    return r;
}

/* The default network has no names in the DNS, so its links are lines of /etc/hosts. */
static int add_link(const struct local *l, const char *text, struct buf *out, struct errmsg *why)
{
    const struct local_endpoint *theirs = NULL;
    const struct local_record *other = NULL;
    struct link link;
    char buffer[64];
    int rc;

    find_link(l, text, &link);
    if (link.info != NULL)
        other = network_owner(l, link.info->spec->id);
    if (other != NULL && other->is_connected)
        theirs = record_endpoint(other, LOCAL_DEFAULT_NETWORK);
    if (theirs == NULL)
        return errmsg_set(
            why, ERR_CONFLICT,
            "Cannot link to a non running container: start %s on network " LOCAL_DEFAULT_NETWORK
            " first",
            link.name);
    rc = add_lines(out, &theirs->leased, link.alias);
    if (rc == 0 && strcmp(link.name, link.alias) != 0)
        rc = add_lines(out, &theirs->leased, link.name);
    if (rc == 0 && names_is_word(spec_hostname(link.info->spec, buffer)))
        rc = add_lines(out, &theirs->leased, spec_hostname(link.info->spec, buffer));
    return rc;
}

/* An address of the host that the container reaches. */
static struct ip_addr host_gateway(const struct standalone *c)
{
    struct overlay_status status;

    if (id_is_none(&c->record.sandbox_id))
        return subnets_addr("127.0.0.1");
    for (size_t i = 0; i < c->record.endpoints.count; i++) {
        const struct ipam_network *n =
            ipam_network_get(c->local->ipam, slice_of_str(c->record.endpoints.items[i].network));

        if (n != NULL)
            return n->gateway4;
    }
    overlay_status(c->local->overlay, &status);
    return ip_prefix_at(&status.egress4, 1);
}

/* With `skips_stopped`, a link to a container that does not run gets no line, and is no error. */
static int add_hosts(const struct standalone *c, const struct container_spec *spec,
                     bool skips_stopped, struct buf *out, struct errmsg *why)
{
    const struct local_record *r = &c->record, *owner = network_owner(c->local, r->id);
    struct ip_addr gateway = host_gateway(c);
    char buffer[64], own[3 * 256], text[IP_TEXT_MAX];
    const char *hostname = spec_hostname(spec, buffer);
    int rc = 0;

    if (!str_is_empty(spec->domainname)) {
        (void)snprintf(own, sizeof(own), "%s.%s %s", hostname, spec->domainname, hostname);
        hostname = own;
    }
    if (owner != r && (owner == NULL || owner->endpoints.count == 0))
        rc = buf_printf(out, "127.0.0.1\t%s\n", hostname);
    for (size_t i = 0; rc == 0 && owner != r && owner != NULL && i < owner->endpoints.count; i++)
        rc = add_lines(out, &owner->endpoints.items[i].leased, hostname);
    for (size_t i = 0; rc == 0 && i < r->gateway_names.count; i++)
        rc = buf_printf(out, "%s\t%s\n", ip_format(&gateway, text), r->gateway_names.items[i]);
    for (size_t i = 0; rc == 0 && i < r->endpoints.count; i++) {
        const struct local_endpoint *e = &r->endpoints.items[i];

        rc = add_lines(out, &e->leased, hostname);
        for (size_t k = 0; rc == 0 && is_default(e) && k < e->links.count; k++) {
            rc = add_link(c->local, e->links.items[k], out, why);
            rc = rc == ERR_CONFLICT && skips_stopped ? 0 : rc;
        }
    }
    return rc;
}

static int write_hosts(const struct standalone *c, bool skips_stopped, struct errmsg *why)
{
    const struct container_info *info = standalone_info(c);
    struct buf lines;
    int rc;

    buf_init(&lines, HOSTS_BYTES_MAX);
    rc = info == NULL ? ERR_NOT_FOUND : add_hosts(c, info->spec, skips_stopped, &lines, why);
    if (rc == 0)
        rc = runtime_container_set_hosts(c->local->cfg.runtime, c->record.id, buf_slice(&lines));
    buf_deinit(&lines);
    return rc;
}

int names_write_hosts(const struct standalone *c, struct errmsg *why)
{
    return write_hosts(c, /*skips_stopped=*/false, why);
}

void names_update_linkers(const struct standalone *target)
{
    struct map_iter it = { 0 };

    while (map_next(&target->local->containers, &it)) {
        const struct standalone *c = it.value;
        const struct str_list *links = c->record.is_connected ? links_of(&c->record) : NULL;

        for (size_t i = 0; links != NULL && i < links->count; i++) {
            struct link link;

            find_link(c->local, links->items[i], &link);
            /* A failure must not keep the target from starting. */
            if (link.info != NULL && link.info == standalone_info(target))
                IGNORE(write_hosts(c, /*skips_stopped=*/true, &(struct errmsg){ "" }));
        }
    }
}
