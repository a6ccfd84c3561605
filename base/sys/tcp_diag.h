/* base/sys/tcp_diag.h - Lists the TCP sockets of a network namespace, by sock_diag(7). */
#ifndef BASE_SYS_TCP_DIAG_H
#define BASE_SYS_TCP_DIAG_H

#include <linux/inet_diag.h>
#include <stdint.h>

#include "base/attr.h"

NODISCARD int tcp_diag_open(void); /* a descriptor, for the thread's present namespace */

/* Bit N of `states` asks for state N of <netinet/tcp.h>. A negative result of `each` ends it, and is returned.
 *   ERR_UNSUPPORTED: the kernel lacks the module */
NODISCARD int tcp_diag_each(int fd, uint32_t states,
                            int (*each)(void *ctx, const struct inet_diag_msg *socket), void *ctx);

#endif /* BASE_SYS_TCP_DIAG_H */
