/* chaos/lab/sites/sites.h - Answers a running lab's questions about its network topology, such as
 * the address at which a node is reached. Private to chaos/lab. */
#ifndef CHAOS_LAB_SITES_SITES_H
#define CHAOS_LAB_SITES_SITES_H

#include <sys/socket.h>

#include "chaos/lab/lab_impl.h"

struct address_text {
    char text[IP_TEXT_MAX + 8];
};

/* For init and join. With a topology it is "" if the node has no other address. */
struct address_text advertised_address(const struct lab *lab, size_t node);
struct address_text join_address(const struct lab *lab, size_t manager,
                                 size_t joiner); /* with the port */

/* Where clients reach a node's port: "ADDRESS:PORT"; the same for connect(2), with its length. */
struct address_text client_endpoint(const struct lab *lab, size_t node, unsigned port);
socklen_t client_socket_address(const struct lab *lab, size_t node, unsigned port,
                                struct sockaddr_storage *out);

/* A cluster that does not come up on a topology is a result: records that as a finding and returns 0.
 * Returns `rc` for every other end of a run. */
NODISCARD int sites_judge_start(struct lab *lab, int rc, const struct errmsg *why);

#endif /* CHAOS_LAB_SITES_SITES_H */
