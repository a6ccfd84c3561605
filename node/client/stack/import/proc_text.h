/* node/client/stack/import/proc_text.h - Reads what Linux shows of a container in /proc/PID. Pure.
 *
 * Source: proc(5) and user_namespaces(7). */
#ifndef NODE_CLIENT_STACK_IMPORT_PROC_TEXT_H
#define NODE_CLIENT_STACK_IMPORT_PROC_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/* Returns whether a table such as net/tcp or net/udp6 has a socket that waits for clients of other containers
 * on `port`. `ipv4` has the four bytes of the address that they call; NULL: any but a loopback address. */
bool proc_has_listener(struct slice table, bool is_udp, uint16_t port, const uint8_t *ipv4);

/* Returns the ID that a container with this uid_map or gid_map sees for an ID of the host. An ID that the map
 * lacks stays as it is. */
uint32_t proc_id_inside(const char *map, uint32_t outside);

#endif /* NODE_CLIENT_STACK_IMPORT_PROC_TEXT_H */
