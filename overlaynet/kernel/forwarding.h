/* overlaynet/kernel/forwarding.h - Changes the settings of the host's network namespace so that
 * packets of containers can pass through it.
 *
 * They stay when the program stops, as the containers do. Forwarding is turned on in a way that shows
 * whether anybody else wants it, now or later: IPv4 for each interface, and not by net.ipv4.ip_forward;
 * IPv6, which has one switch only, without net.ipv6.conf.default.forwarding, which that switch sets
 * too. Docker, libvirt and administrators use these switches. While they are off, rules drop what is not
 * of containers (rules/egress.h).
 *
 * What a setting was before is recorded in `run_dir` (settings.h), for forwarding_restore(). */
#ifndef OVERLAYNET_KERNEL_FORWARDING_H
#define OVERLAYNET_KERNEL_FORWARDING_H

#include "base/attr.h"

struct forwarding {
    bool for_others4, for_others6; /* another program turned it on */
};

struct forwarding forwarding_read(const char *run_dir);

/* The same for packets that come in at one interface, by its own settings. For IPv4 that is known only
 * of an interface that had its setting before Shoal came. */
struct forwarding forwarding_read_interface(const char *run_dir, const char *ifname);

enum forwarding_host { FORWARDING_HOST_NEW, FORWARDING_HOST_USED }; /* by Shoal, since its boot */

/* Begins the record, unless there is one. A used host without one was set up by a version that kept
 * none: its settings are recorded as that version must have found them. Call it before the rest. */
NODISCARD int forwarding_begin(const char *run_dir, enum forwarding_host host);

/* Turns forwarding on for both families. Interfaces keep the role of a host in IPv6, so they still take
 * their default route from routers' advertisements.  Errors of IPv4; a host without IPv6 is none. */
NODISCARD int forwarding_enable(const char *run_dir);

/* Makes the host remember for 1 s instead of 10 where a connection went that was reset. */
void forwarding_forget_resets_soon(const char *run_dir);

/* Undoes the settings of a used host, also on interfaces that inherited them. A family whose switch
 * another program has turned on meanwhile is left alone. */
NODISCARD int forwarding_restore(const char *run_dir);

/* Lets replies to 127.0.0.1 and ::1 come in at an interface, when NAT has sent connections from there
 * out of it. The caller's rules drop everything else that comes to 127.0.0.0/8 there. `has_ip6`: the
 * interface has IPv6; the kernel takes no route of ::1 on one that has not.
 *   -ENOENT  there is no such interface */
NODISCARD int forwarding_allow_loopback(const char *ifname, bool has_ip6);

#endif /* OVERLAYNET_KERNEL_FORWARDING_H */
