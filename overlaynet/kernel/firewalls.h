/* overlaynet/kernel/firewalls.h - Makes the host's other firewalls accept containers' traffic.
 *
 * In the thread's network namespace:
 *   nf_tables     every table (of iptables, ufw, Docker, the administrator) whose chain for forwarded
 *                 packets drops by default gets a chain named SHOAL-FORWARD and one jump to it
 *   iptables      the same for the tables of iptables-legacy, which nf_tables does not show
 *   firewalld     replaces its rules itself, so it gets a zone "shoal" and a policy "shoal-out"
 * Nothing else of them is changed. Where the jump is: rules/firewall.h. */
#ifndef OVERLAYNET_KERNEL_FIREWALLS_H
#define OVERLAYNET_KERNEL_FIREWALLS_H

#include "base/attr.h"
#include "base/errmsg.h"

struct firewalls {
    bool has_firewalld_zone; /* or the administrator chose another one */
};

/* Changes what is missing; *changes counts the chains. A firewall that cannot be changed does not keep
 * the others from being changed; the first error is returned, with its reason in `why`. */
NODISCARD int firewalls_accept(struct firewalls *f, unsigned *changes, struct errmsg *why);

/* Deletes the chain and the jumps to it, with errors as above. The zone and the policy of firewalld stay:
 * they are configuration, which outlasts a boot, and each change of it needs a reload. */
NODISCARD int firewalls_withdraw(struct errmsg *why);

#endif /* OVERLAYNET_KERNEL_FIREWALLS_H */
