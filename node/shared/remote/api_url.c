/* node/shared/remote/api_url.c - Parses the address of a node's API: a socket's path, ssh:// or tcp://. */
#include "node/shared/remote/api_url.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/endpoint.h"

#define DIGITS "0123456789"
#define NAME   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "._-"

/* False: it is empty, too long, looks like an option, or has other characters. */
static bool copy_part(const char *begin, const char *end, const char *allowed, char *out,
                      size_t cap)
{
    size_t len = (size_t)(end - begin);

    if (len == 0 || len >= cap || begin[0] == '-')
        return false;
    memcpy(out, begin, len);
    out[len] = '\0';
    return strspn(out, allowed) == len;
}

int host_port_parse(struct slice text, struct host_port *out)
{
    struct endpoint_text e;
    char copy[API_URL_MAX];
    const char *host;
    uint16_t port;

    *out = (struct host_port){ 0 };
    if (text.len == 0 || text.len >= sizeof(copy) || memchr(text.ptr, 0, text.len) != NULL)
        return ERR_INVALID;
    (void)snprintf(copy, sizeof(copy), "%.*s", (int)text.len, (const char *)text.ptr);
    if (!endpoint_split(copy, &e) ||
        (e.port != NULL && (!endpoint_port(&e, &port) || strlen(e.port) >= sizeof(out->port))))
        return ERR_INVALID;
    if (e.port != NULL)
        memcpy(out->port, e.port, strlen(e.port));
    host = (const char *)e.host.ptr;
    return copy_part(host, host + e.host.len, e.has_brackets ? DIGITS "abcdefABCDEF:." : NAME,
                     out->host, sizeof(out->host))
               ? 0
               : ERR_INVALID;
}

static bool parse_ssh(const char *text, struct api_url *out)
{
    const char *path = text + strcspn(text, "/?"), *end = path + strcspn(path, "?");
    const char *at = memchr(text, '@', (size_t)(path - text));
    const char *host = at == NULL ? text : at + 1;

    out->scheme = API_SSH;
    if (at != NULL && !copy_part(text, at, NAME, out->user, sizeof(out->user)))
        return false;
    out->uses_sudo = strcmp(end, API_URL_SUDO) == 0;
    if (*end != '\0' && !out->uses_sudo)
        return false;
    if (end - path > 1 && !copy_part(path, end, NAME "/", out->socket, sizeof(out->socket)))
        return false;
    return host_port_parse(slice_of(host, (size_t)(path - host)), &out->at) == 0;
}

static bool parse_tcp(const char *text, struct api_url *out)
{
    out->scheme = API_TLS;
    if (host_port_parse(slice_of_str(text), &out->at) < 0)
        return false;
    if (out->at.port[0] == '\0')
        memcpy(out->at.port, API_TLS_PORT, sizeof(API_TLS_PORT));
    return true;
}

static bool parse_unix(const char *path, struct api_url *out)
{
    out->scheme = API_UNIX;
    if (path[0] != '/' || strlen(path) >= sizeof(out->socket))
        return false;
    memcpy(out->socket, path, strlen(path) + 1);
    return true;
}

int api_url_parse(const char *text, struct api_url *out, struct errmsg *why)
{
    bool ok;

    *out = (struct api_url){ 0 };
    if (strncmp(text, "ssh://", 6) == 0)
        ok = parse_ssh(text + 6, out);
    else if (strncmp(text, "tcp://", 6) == 0)
        ok = parse_tcp(text + 6, out);
    else
        ok = parse_unix(strncmp(text, "unix://", 7) == 0 ? text + 7 : text, out);
    if (ok)
        return 0;
    return errmsg_set(
        why, ERR_INVALID,
        "%.256s: must be the path of the node's unix socket, ssh://[USER@]HOST[:PORT] "
        "or tcp://HOST[:PORT]",
        text);
}
