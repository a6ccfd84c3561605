#include "runtime/build/build_args.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/text/reference.h"

bool build_arg_fits_environment(const char *name)
{
    static const char *const names[] = {
        "PATH",
        "HOME",
        "USER",
        "TMPDIR",
        "TZ",
        "LANG",
        "LANGUAGE",
        "LOCPATH",
        "GCONV_PATH",
        "GLIBC_TUNABLES",
        "NO_PROXY",
        "GODEBUG",
        "GOGC",
        "GOMAXPROCS",
        "GOMEMLIMIT",
        "GOTRACEBACK",
        "NOTIFY_SOCKET",
        "SOURCE_DATE_EPOCH",
        "REGISTRY_AUTH_FILE",
        "REGISTRIES_CONFIG_PATH",
        "DOCKER_CONFIG",
        "STORAGE_DRIVER",
        "STORAGE_OPTS",
        "SSL_CERT_FILE",
        "SSL_CERT_DIR",
        "LISTEN_FDS",
        "LISTEN_PID",
        "LOGLEVEL",
        "RES_OPTIONS",
        "LOCALDOMAIN",
        "HOSTALIASES",
    };
    static const char *const prefixes[] = { "_",     "LD_",      "LC_",         "MALLOC_",  "XDG_",
                                            "DBUS_", "BUILDAH_", "CONTAINERS_", "OCICRYPT_" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(name, names[i]) == 0)
            return false;
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return false;
    return name[0] != '\0' && strchr(name, '=') == NULL;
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

bool build_args_need_host(const struct str_map *args)
{
    static const char *const names[] = { "http_proxy", "https_proxy", "ftp_proxy", "all_proxy",
                                         "HTTP_PROXY", "HTTPS_PROXY", "FTP_PROXY", "ALL_PROXY" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *url = str_map_get(args, names[i]);

        if (url != NULL && is_on_loopback(url))
            return true;
    }
    return false;
}
