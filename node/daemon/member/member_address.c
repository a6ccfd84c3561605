/* node/daemon/member/member_address.c - Determines this node's addresses: for other nodes, for its
 * listeners, and for container traffic.
 *
 * What the user wrote is kept and resolved again at every start, because the machine may have moved.
 * The daemon's options come first, then what was given at init or join, then the only address. If that
 * cannot be resolved any more, the last address stays. Other nodes learn a new one from the managers, to
 * whom this node reports it; until managers are found, gossip looks for them: member_gossip.c. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/worker/host/host_address.h"

#define DATA_PORT_DEFAULT 7947

static const char *first_of(const char *a, const char *b)
{
    return str_or(a, str_or(b, NULL));
}

static int choose_only(struct member *m, char out[HOST_ADDRESS_LEN])
{
    char found[256];
    int rc = host_address_only(found, sizeof(found));

    if (rc == ERR_CONFLICT)
        (void)snprintf(m->error, sizeof(m->error),
                       "could not choose an IP address to advertise since this system has multiple "
                       "addresses (%s) - specify one with --advertise-addr",
                       found);
    if (rc == ERR_NOT_FOUND)
        (void)snprintf(m->error, sizeof(m->error),
                       "this system has no address that other nodes could reach - specify one with "
                       "--advertise-addr");
    if (rc == 0)
        (void)snprintf(out, HOST_ADDRESS_LEN, "%.63s", found);
    return rc;
}

static int resolve(struct member *m, const char *text, const char *what, char out[HOST_ADDRESS_LEN])
{
    int rc = host_address_resolve(text, out);

    if (rc < 0)
        (void)snprintf(m->error, sizeof(m->error),
                       "%s %.200s: must be an address, an interface or a host name that resolves "
                       "to an address",
                       what, text);
    return rc;
}

static int resolve_advertised(struct member *m)
{
    const char *wanted = first_of(m->cfg.options->advertise, m->file.advertise_as);
    char address[HOST_ADDRESS_LEN];
    int rc;

    rc = wanted != NULL ? resolve(m, wanted, "address to advertise", address)
                        : choose_only(m, address);
    if (rc < 0)
        return rc;
    if (!str_is_empty(m->file.advertise) && strcmp(m->file.advertise, address) != 0)
        log_info("member", "this node's address has changed from %s to %s", m->file.advertise,
                 address);
    return str_set(&m->file.advertise, address);
}

static int resolve_listen(struct member *m)
{
    const char *wanted = first_of(m->cfg.options->listen, m->file.listen);
    char address[HOST_ADDRESS_LEN];
    int rc;

    wanted = wanted == NULL ? "0.0.0.0" : wanted;
    rc = resolve(m, wanted, "address to listen on", address);
    /* Docker's client sends 0.0.0.0 when the user names nothing; the daemon's option is meant. */
    if (rc == 0 && str_is_empty(m->cfg.options->listen) && strcmp(address, "0.0.0.0") == 0 &&
        host_address_has_ip6())
        (void)snprintf(address, sizeof(address), "::");
    if (rc == 0)
        host_address_with_port(address, wanted, LINK_PORT, m->listen);
    return rc;
}

static int resolve_data(struct member *m)
{
    unsigned given = m->cfg.options->data_port;

    m->data_port = given != 0               ? given
                   : m->file.data_port != 0 ? m->file.data_port
                                            : DATA_PORT_DEFAULT;
    if (!str_is_empty(m->file.data_addr))
        return resolve(m, m->file.data_addr, "address for container traffic", m->data_addr);
    (void)snprintf(m->data_addr, sizeof(m->data_addr), "%.63s", m->file.advertise);
    return 0;
}

int member_resolve_addresses(struct member *m)
{
    int rc = resolve_advertised(m);

    if (rc < 0 && !str_is_empty(m->file.advertise)) {
        log_warn("member", "%s; this node keeps the address %s", m->error, m->file.advertise);
        m->error[0] = '\0';
        rc = 0;
    }
    if (rc == 0)
        rc = resolve_listen(m);
    return rc < 0 ? rc : resolve_data(m);
}

int member_set_addresses(struct member *m, const struct member_address_request *r)
{
    int rc = str_set(&m->file.advertise_as, r->advertise);

    m->file.is_chosen = first_of(r->advertise, m->cfg.options->advertise) == NULL;
    m->file.data_port = r->data_port;
    if (rc == 0)
        rc = str_set(&m->file.listen, r->listen);
    if (rc == 0)
        rc = str_set(&m->file.data_addr, r->data_addr);
    return rc < 0 ? rc : member_resolve_addresses(m);
}

int member_keep_addresses(struct member *m, const struct member_address_request *r)
{
    const struct member_file *former = &m->takeover.file.former;
    struct member_address_request kept = {
        .advertise = r->advertise,
        .listen = first_of(r->listen, former->listen),
        .data_addr = first_of(r->data_addr, former->data_addr),
        .data_port = r->data_port != 0 ? r->data_port : former->data_port,
    };
    int rc = 0;

    /* A client knows only the resolved address, not the interface or name that the user wrote. */
    if (r->advertise == NULL || strcmp(r->advertise, former->advertise) == 0) {
        kept.advertise = former->is_chosen ? NULL : str_or(former->advertise_as, NULL);
        rc = str_set(&m->file.advertise, former->advertise);
    }
    return rc < 0 ? rc : member_set_addresses(m, &kept);
}
