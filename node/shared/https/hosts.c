/* Reads the label that publishes a service under host names. */
#include "node/shared/https/hosts.h"

#include <ctype.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"

#define SEPARATORS ", \n"

/* RFC 1123 s. 2.1. The last label starts with a letter, so it is not an IP address. */
static bool is_host_name(const char *name)
{
    for (;;) {
        size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

        if (len == 0 || len > 63 || name[0] == '-' || name[len - 1] == '-')
            return false;
        if (name[len] != '.')
            return name[len] == '\0' && name[0] >= 'a';
        name += len + 1;
    }
}

int https_hosts_next(const char **at, struct https_host *out, struct errmsg *why)
{
    const char *entry = *at == NULL ? "" : *at + strspn(*at, SEPARATORS);
    size_t len = strcspn(entry, SEPARATORS), name_len = strcspn(entry, SEPARATORS ":");
    uint64_t port = 80;

    if (len == 0)
        return 0;
    *out = (struct https_host){ 0 };
    for (size_t i = 0; i < name_len && name_len <= HTTPS_HOST_LEN_MAX; i++)
        out->name[i] = (char)tolower((unsigned char)entry[i]);
    if (name_len < len) {
        const char *digits = entry + name_len + 1;

        if (!take_uint(&digits, 1, UINT16_MAX, &port) || digits != entry + len)
            port = 0;
    }
    if (!is_host_name(out->name) || port == 0)
        return errmsg_set(why, ERR_INVALID,
                          "must be HOST or HOST:PORT, such as app.example.com:8080, in ASCII and "
                          "without wildcards");
    out->port = (unsigned)port;
    *at = entry + len;
    return 1;
}
