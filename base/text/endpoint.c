#include "base/text/endpoint.h"

#include "base/text/parse.h"

bool endpoint_split(const char *text, struct endpoint_text *out)
{
    bool has_brackets = text[0] == '[';
    const char *host = text + has_brackets, *end = host + strcspn(host, has_brackets ? "]" : ":");
    const char *rest = end;

    if (has_brackets && (*rest++ != ']' || (*rest != '\0' && *rest != ':')))
        return false;
    if (!has_brackets && *end == ':' && strchr(end + 1, ':') != NULL)
        rest = end = text + strlen(text);
    *out = (struct endpoint_text){ .host = slice_of(host, (size_t)(end - host)),
                                   .port = *rest == ':' ? rest + 1 : NULL,
                                   .has_brackets = has_brackets };
    return true;
}

bool endpoint_host(const struct endpoint_text *e, char *out, size_t cap)
{
    if (e->host.len == 0 || e->host.len >= cap)
        return false;
    memcpy(out, e->host.ptr, e->host.len);
    out[e->host.len] = '\0';
    return true;
}

bool endpoint_port(const struct endpoint_text *e, uint16_t *out)
{
    uint64_t port;

    if (e->port == NULL || !parse_uint(e->port, 0, UINT16_MAX, &port))
        return false;
    *out = (uint16_t)port;
    return true;
}
