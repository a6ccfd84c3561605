/* node/shared/remote/api_url.h - Parses the address of a node's API, as users write it. Pure.
 *
 *     /run/shoal/shoal.sock, unix:///run/shoal/shoal.sock
 *     ssh://[USER@]HOST[:PORT][/SOCKET][?sudo]
 *     tcp://HOST[:PORT]                     always with TLS
 *
 * The parts of an ssh:// URL become arguments of ssh and of the remote shell, so they are limited to
 * characters that mean nothing to either. */
#ifndef NODE_SHARED_REMOTE_API_URL_H
#define NODE_SHARED_REMOTE_API_URL_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/slice.h"

#define API_URL_MAX  512 /* more than any valid URL and its NUL */
#define API_TLS_PORT "2376"
#define API_URL_SUDO "?sudo"

struct host_port {
    char host[256]; /* without brackets */
    char port[6];   /* "": none */
};

enum api_scheme { API_UNIX, API_SSH, API_TLS };

struct api_url {
    enum api_scheme scheme;
    char user[64]; /* "": none */
    struct host_port at;
    char socket[108]; /* "": the node's default */
    bool uses_sudo;   /* the user reaches the socket through `sudo -n` */
};

/* "HOST", "HOST:PORT", "[IPV6]" or "[IPV6]:PORT".  ERR_INVALID */
NODISCARD int host_port_parse(struct slice text, struct host_port *out);

/*   ERR_INVALID */
NODISCARD int api_url_parse(const char *text, struct api_url *out, struct errmsg *why);

#endif /* NODE_SHARED_REMOTE_API_URL_H */
