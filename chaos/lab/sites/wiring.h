/* chaos/lab/sites/wiring.h - Builds a lab's network topology in the kernel. Private to chaos/lab.
 *
 * The keeper's network namespace has a bridge for the internet, each site and each network, and
 * no address. Machines are numbered: the nodes, the clients' machine, then a gateway per site. */
#ifndef CHAOS_LAB_SITES_WIRING_H
#define CHAOS_LAB_SITES_WIRING_H

#include "chaos/lab/keeper.h"

struct netlink;

struct link_name {
    char text[16];
};

size_t gateway_machine(const struct keeper_config *c, const struct lan *site);
const struct lan *site_of_gateway(const struct keeper_config *c,
                                  size_t machine); /* NULL: is none */

/* In the keeper's namespace: 'p' is the port of a machine's first interface, 'q' of its second;
 * fault_link.c has more kinds. */
struct link_name link_name(char kind, size_t machine);
struct link_name first_bridge(const struct keeper_config *c, size_t machine); /* of its 'p' */

/* Both run in the keeper's namespace, whose socket `nl` is. */
NODISCARD int wiring_make(const struct keeper_config *c, struct netlink *nl, struct errmsg *why);
/* Gives a machine that has just started its interfaces, routes and rules. */
NODISCARD int wiring_connect(const struct keeper_config *c, struct netlink *nl, size_t machine,
                             pid_t process_one, unsigned moves, struct errmsg *why);

/* --- rules.c: nftables, in the caller's namespace */
NODISCARD int rules_of_bridges(const struct keeper_config *c, struct errmsg *why);
NODISCARD int rules_of_gateway(const struct keeper_config *c, const struct lan *site,
                               unsigned moves, struct errmsg *why);
NODISCARD int rules_load(struct buf *text, struct errmsg *why); /* frees `text` */

enum { RULES_MAX = 64 * 1024 };

#endif /* CHAOS_LAB_SITES_WIRING_H */
