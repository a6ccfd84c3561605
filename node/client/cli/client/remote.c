/* Lets libcurl send requests over a connection by SSH or TLS.
 * libcurl 7.88, which Debian 12 has, calls connect(2) despite CURL_SOCKOPT_ALREADY_CONNECTED. So it
 * gets a placeholder that connects to itself, and the real connection replaces that before the
 * first request. Versions before 7.80 cannot do that, and need not. */
#include "node/client/cli/client/remote.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "base/sys/system.h"
#include "node/shared/remote/dial.h"

#if CURL_AT_LEAST_VERSION(7, 80, 0)

static curl_socket_t on_open_socket(void *ctx, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct sockaddr any = { 0 };
    socklen_t len = system_any_local_address(&any);
    struct client_remote *r = ctx;
    int fd = socket_open(any.sa_family, SOCK_DGRAM);

    (void)purpose;
    address->addrlen = sizeof(address->addr);
    if (fd >= 0 && bind(fd, &any, len) == 0 &&
        getsockname(fd, &address->addr, &address->addrlen) == 0) {
        r->placeholder = fd;
        return fd;
    }
    (void)errmsg_system(&r->error, fd < 0 ? fd : err_errno(), "cannot create a socket");
    if (fd >= 0)
        (void)close(fd); /* nothing was written */
    return CURL_SOCKET_BAD;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the type is libcurl's */
static int on_request(void *ctx, char *peer, char *local, int peer_port, int local_port)
{
    struct client_remote *r = ctx;
    int fd, rc = 0;

    (void)peer;
    (void)local;
    (void)peer_port;
    (void)local_port;
    if (r->placeholder < 0)
        return CURL_PREREQFUNC_OK; /* a connection is used again */
    fd = dial(r->url, r->limit_s, &r->error);
    if (fd < 0)
        return CURL_PREREQFUNC_ABORT;
    if (fcntl(fd, F_SETFL, O_NONBLOCK) < 0 || dup2(fd, r->placeholder) < 0 ||
        fcntl(r->placeholder, F_SETFD, FD_CLOEXEC) < 0)
        rc = errmsg_system(&r->error, err_errno(), "cannot connect to %s", r->url);
    (void)close(fd); /* nothing was written */
    r->placeholder = -1;
    return rc < 0 ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

#else

static curl_socket_t on_open_socket(void *ctx, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct client_remote *r = ctx;
    int fd = dial(r->url, r->limit_s, &r->error);

    (void)purpose;
    (void)address;
    return fd < 0 ? CURL_SOCKET_BAD : fd;
}

static int on_socket_options(void *ctx, curl_socket_t fd, curlsocktype purpose)
{
    (void)ctx;
    (void)fd;
    (void)purpose;
    return CURL_SOCKOPT_ALREADY_CONNECTED;
}

#endif

void client_remote_prepare(struct client_remote *r, CURL *curl, const char *url)
{
    *r = (struct client_remote){ .url = url, .placeholder = -1 };
    (void)curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, "/"); /* so no DNS and no proxy */
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, on_open_socket);
    (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, r);
#if CURL_AT_LEAST_VERSION(7, 80, 0)
    (void)curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_request);
    (void)curl_easy_setopt(curl, CURLOPT_PREREQDATA, r);
#else
    (void)curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, on_socket_options);
#endif
}
