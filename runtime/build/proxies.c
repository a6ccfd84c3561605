/* Knows the variables by which programs find a proxy. */
#include "runtime/build/proxies.h"

#include <stdio.h>
#include <string.h>

#include "base/text/reference.h"

#define FIRST_URL 2

const char *const proxy_names[PROXY_NAMES] = { "no_proxy",   "NO_PROXY",    "http_proxy",
                                               "HTTP_PROXY", "https_proxy", "HTTPS_PROXY",
                                               "ftp_proxy",  "FTP_PROXY",   "all_proxy",
                                               "ALL_PROXY" };

const char *proxy_value(const struct str_map *args, size_t index)
{
    return str_or(str_map_get(args, proxy_names[index]), str_map_get(args, proxy_names[index ^ 1]));
}

/* [SCHEME://][USER@]HOST[:PORT][/] */
static bool is_on_loopback(const char *url)
{
    const char *scheme_end = strstr(url, "://"), *user_end = strrchr(url, '@');
    const char *start = user_end != NULL ? user_end + 1 : scheme_end != NULL ? scheme_end + 3 : url;
    char host[64];

    return snprintf(host, sizeof(host), "%.*s", (int)strcspn(start, "/"), start) <
               (int)sizeof(host) &&
           reference_is_local(host);
}

bool proxies_need_host(const struct str_map *args)
{
    for (size_t i = FIRST_URL; i < PROXY_NAMES; i++)
        if (proxy_value(args, i) != NULL && is_on_loopback(proxy_value(args, i)))
            return true;
    return false;
}
