/* Admits the creation and the removal of floating addresses. */
#include "node/manager/policy/floating.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/scheduler/constraint.h"
#include "node/shared/https/hosts.h"
#include "overlaynet/address/ip.h"

#define ADDRESS_LEN_MAX 64 /* the limit of the address field in struct floating_address */

static bool read_name(const char *text, char out[ADDRESS_LEN_MAX + 1])
{
    const char *at = text;
    struct https_host host;

    if (strchr(text, '.') == NULL || https_hosts_next(&at, &host, &(struct errmsg){ "" }) != 1 ||
        strlen(host.name) != strlen(text))
        return false;
    (void)snprintf(out, ADDRESS_LEN_MAX + 1, "%.*s", ADDRESS_LEN_MAX, host.name);
    return true;
}

static int parse_address(struct admit *a, const struct floating_address *asked,
                         char out[ADDRESS_LEN_MAX + 1])
{
    const char *text = asked->address;
    static const char *const special[] = { "0.0.0.0/8",   "127.0.0.0/8", "169.254.0.0/16",
                                           "224.0.0.0/3", "::/8",        "fe80::/10",
                                           "ff00::/8" };
    struct ip_prefix range;
    struct ip_addr address;

    if (read_name(text, out))
        return asked->has_hook
                   ? 0
                   : refuse(a, ERR_INVALID,
                            "%s is a DNS name, and Shoal cannot update DNS records by itself. Set "
                            "the daemon's --address-hook option to a program that updates the "
                            "record, and add --hook to this command",
                            text);
    if (ip_parse(slice_of_str(text), &address) < 0)
        return refuse(a, ERR_INVALID,
                      "%s is not an IP address; use an address without a prefix length, such as "
                      "192.0.2.50, or a DNS name",
                      text);
    for (size_t i = 0; i < ARRAY_LEN(special); i++)
        if (ip_prefix_parse(slice_of_str(special[i]), &range) == 0 &&
            ip_prefix_has(&range, &address))
            return refuse(a, ERR_INVALID,
                          "%s is in the special range %s; choose a free address of your network",
                          text, special[i]);
    (void)ip_format(&address, out);
    return 0;
}

/* Refuses an address if the cluster has too many addresses or uses this address already. The nodes'
 * own addresses are checked here, because the holder's probe of the LAN would not find a node that
 * is switched off. */
static int check_free(struct admit *a, const struct cluster *c,
                      const struct floating_address *wanted)
{
    char bracketed[ADDRESS_LEN_MAX + 3];
    struct store_iter it;

    if (c->floating.count == FLOATING_MAX)
        return refuse(a, ERR_CONFLICT,
                      "the cluster has %d floating addresses, which is the limit; remove one",
                      FLOATING_MAX);
    for (size_t i = 0; i < c->floating.count; i++) {
        const struct floating_address *other = &c->floating.items[i];

        if (strcmp(other->name, wanted->name) == 0 || strcmp(other->address, wanted->address) == 0)
            return refuse(a, ERR_EXISTS, "address %s exists, as %s; remove it first", other->name,
                          other->address);
    }
    (void)snprintf(bracketed, sizeof(bracketed), "[%s]", wanted->address);
    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n)
        if (strcmp(str_or_empty(n->status.addr), wanted->address) == 0 ||
            strcmp(str_or_empty(n->status.addr), bracketed) == 0)
            return refuse(a, ERR_CONFLICT, "%s is the address of node %s; choose a free one",
                          wanted->address, node_name(n));
    return 0;
}

/* Adds a change to the transaction that removes `left_out` from the cluster's addresses and adds
 * `added`. Either may be NULL. The temporary list only borrows its items. */
static int change_list(struct admit *a, const struct cluster *c,
                       const struct floating_address *left_out,
                       const struct floating_address *added)
{
    struct floating_address all[FLOATING_MAX];
    struct cluster changed = *c;

    changed.floating = (struct floating_address_list){ all, 0 };
    for (size_t i = 0; i < c->floating.count; i++)
        if (&c->floating.items[i] != left_out)
            all[changed.floating.count++] = c->floating.items[i];
    if (added != NULL)
        all[changed.floating.count++] = *added;
    return transaction_update(a->out, OBJECT_CLUSTER, cluster_object(&changed));
}

int admit_floating_create(struct admit *a, const struct floating_address *asked)
{
    const struct cluster *c = store_the_cluster(a->store);
    char text[ADDRESS_LEN_MAX + 1] = "";
    const struct floating_address wanted = { asked->name,     text,       asked->constraints,
                                             asked->has_hook, .epoch = 1, .is_new = true };
    struct constraint parsed;
    int rc = check_name_up_to(a, "address", asked->name, FLOATING_NAME_LEN_MAX);

    if (c == NULL)
        return refuse(a, ERR_UNAVAILABLE, "the cluster is not initialised yet");
    if (rc == 0)
        rc = parse_address(a, asked, text);
    for (size_t i = 0; i < asked->constraints.count && rc == 0; i++)
        rc = constraint_parse(asked->constraints.items[i], &parsed, a->err);
    if (rc == 0)
        rc = check_free(a, c, &wanted);
    return rc < 0 ? rc : change_list(a, c, NULL, &wanted);
}

int admit_floating_remove(struct admit *a, const char *name)
{
    const struct floating_address *found = floating_named(a->store, name);

    return found == NULL ? refuse(a, ERR_NOT_FOUND,
                                  "address %.100s not found; `shoal address ls` lists all", name)
                         : change_list(a, store_the_cluster(a->store), found, NULL);
}
