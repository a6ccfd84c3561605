/* node/transport/link/probe.c - Tries whether a node listens at one of several addresses. */
#include "node/transport/link/probe.h"

#include <poll.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "node/transport/link/address.h"

#define WAIT_MS 1500 /* TCP repeats a lost SYN after a second */

/* -1: it has failed at once. */
static int start_connecting(const char *text)
{
    struct sockaddr_storage address;
    int fd;

    if (address_parse(text, &address) < 0)
        return -1;
    fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 ||
        errno == EINPROGRESS)
        return fd;
    (void)close(fd); /* nothing was written, here and below */
    return -1;
}

int link_probe(const char *const *addresses, size_t count)
{
    struct pollfd fds[LINK_PROBES_MAX];
    int found = ERR_NOT_FOUND;
    size_t pending = 0;

    CHECK(count <= LINK_PROBES_MAX);
    for (size_t i = 0; i < count; i++) {
        fds[i] = (struct pollfd){ .fd = start_connecting(addresses[i]), .events = POLLOUT };
        pending += fds[i].fd >= 0;
    }
    while (found < 0 && pending > 0 && TEMP_FAILURE_RETRY(poll(fds, count, WAIT_MS)) > 0) {
        for (size_t i = 0; i < count; i++) {
            if (fds[i].revents == 0)
                continue;
            if (fds[i].revents == POLLOUT)
                found = (int)i;
            (void)close(fds[i].fd);
            fds[i].fd = -1;
            pending--;
        }
    }
    for (size_t i = 0; i < count; i++)
        if (fds[i].fd >= 0)
            (void)close(fds[i].fd);
    return found;
}
