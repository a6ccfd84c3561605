/* node/client/stack/import/proc_text.h - Reads what Linux shows of a container in /proc/PID. Pure.
 *
 * Source: proc(5) and user_namespaces(7). */
#ifndef NODE_CLIENT_STACK_IMPORT_PROC_TEXT_H
#define NODE_CLIENT_STACK_IMPORT_PROC_TEXT_H

#include <stdint.h>

#include "base/slice.h"

/* Returns whether other containers can reach a listening socket on `port`. `table` is the text of a
 * file such as net/tcp or net/udp6. The socket must listen on the four-byte address `ipv4`, or on
 * all addresses. If `ipv4` is NULL, any address except loopback counts. */
bool proc_has_listener(struct slice table, bool is_udp, uint16_t port, const uint8_t *ipv4);

/* Translates a host UID or GID to the ID inside a container. `map` is the text of the container's
 * uid_map or gid_map. An unmapped ID is returned unchanged. */
uint32_t proc_id_inside(const char *map, uint32_t outside);

/* Counts the mount points inside `folder`, a path without links. `table` is the text of mountinfo. */
size_t proc_count_mounts_below(struct slice table, const char *folder);

#endif /* NODE_CLIENT_STACK_IMPORT_PROC_TEXT_H */
