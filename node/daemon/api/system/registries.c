/* node/daemon/api/system/registries.c - Translates the settings for registries into the members of /info. */
#include "node/daemon/api/system/registries.h"

#include <string.h>

#include "node/daemon/api/json/list.h"
#include "overlaynet/address/ip.h"

static json_t *masked_json(const char *url)
{
    const char *at = strrchr(url, '@'), *scheme_end = strstr(url, "://");

    if (at == NULL)
        return json_string(url);
    return json_sprintf("%.*sxxxxx:xxxxx%s",
                        scheme_end == NULL || scheme_end > at ? 0 : (int)(scheme_end + 3 - url),
                        url, at);
}

static json_t *index_json(const char *name, json_t *mirrors, bool is_official)
{
    return json_pack("{s:s,s:o,s:b,s:b}", "Name", name, "Mirrors", mirrors, "Secure", is_official,
                     "Official", is_official);
}

void registries_put(struct json_builder *info, const struct registry_config *config)
{
    json_t *mirrors = json_array(), *ranges = json_pack("[s,s]", "::1/128", "127.0.0.0/8");
    json_t *indexes;

    for (size_t i = 0; i < config->mirrors.count; i++)
        list_json_add(&mirrors, masked_json(config->mirrors.items[i]));
    indexes = json_pack("{s:o}", "docker.io",
                        index_json("docker.io", json_incref(mirrors), /*is_official=*/true));
    for (size_t i = 0; i < config->insecure.count; i++) {
        const char *entry = config->insecure.items[i];
        struct ip_prefix range;

        /* Docker's client fails on a range that it cannot read. */
        if (strchr(entry, '/') != NULL && ip_prefix_parse(slice_of_str(entry), &range) == 0)
            list_json_add(&ranges, json_string(entry));
        else if (json_object_set_new(indexes, entry,
                                     index_json(entry, json_array(), /*is_official=*/false)) < 0)
            info->has_failed = true;
    }
    json_put(info, "RegistryConfig.InsecureRegistryCIDRs", ranges);
    json_put(info, "RegistryConfig.IndexConfigs", indexes);
    json_put(info, "RegistryConfig.Mirrors", mirrors);
    if (config->proxies == NULL)
        return;
    json_put_optional(info, "HttpProxy", masked_json(str_or_empty(config->proxies->http)));
    json_put_optional(info, "HttpsProxy", masked_json(str_or_empty(config->proxies->https)));
    json_put_optional(info, "NoProxy", json_string(str_or_empty(config->proxies->except)));
}
