/* overlaynet/kernel/sockets.h - Lists the listening sockets of this network namespace, and finds
 * their programs.
 *
 * From /proc/net, which every kernel has; sock_diag(7) needs a module for each protocol. */
#ifndef OVERLAYNET_KERNEL_SOCKETS_H
#define OVERLAYNET_KERNEL_SOCKETS_H

#include "overlaynet/listeners.h"

/* A line of /proc/net/tcp, tcp6, udp or udp6. False: it is none, or that socket does not listen. Pure. */
bool sockets_parse_line(const char *line, uint8_t protocol, struct overlay_listener *out);

/* Appends those on `ports`.  -ENOMEM, errors of the kernel */
NODISCARD int sockets_read(const struct overlay_port_set *ports, struct overlay_listeners *out);
NODISCARD int sockets_read_addresses(struct overlay_listeners *out);

/* Fills in the programs that it finds. */
void sockets_name(struct overlay_listeners *found);

#endif /* OVERLAYNET_KERNEL_SOCKETS_H */
