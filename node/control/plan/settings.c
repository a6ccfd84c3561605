#include "node/control/plan/settings.h"

#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/object/service.h"

int setting_flag(const struct str_map *labels, const char *key, bool *out, struct fault *why)
{
    const char *text = str_map_get(labels, key);

    if (text == NULL)
        return 0;
    if (strcmp(text, "true") != 0 && strcmp(text, "false") != 0)
        return fault_set(why, ERR_INVALID, "label %s: must be true or false", key);
    *out = text[0] == 't';
    return 0;
}

int setting_replicas(const struct str_map *labels, const char *key, uint64_t *out,
                     struct fault *why)
{
    const char *text = str_map_get(labels, key);

    if (text != NULL && !parse_uint(text, 1, SERVICE_TASKS_MAX, out))
        return fault_set(why, ERR_INVALID, "label %s: must be a number from 1 to %d", key,
                         SERVICE_TASKS_MAX);
    return 0;
}

int setting_amount(const struct str_map *labels, const char *key, double *out, struct fault *why)
{
    const char *text = str_map_get(labels, key);

    if (text != NULL && !parse_real(text, 0.001, 1e6, out))
        return fault_set(why, ERR_INVALID, "label %s: must be a number from 0.001 to 1000000", key);
    return 0;
}

int setting_delay(const struct str_map *labels, const char *key, mono_ns *out, struct fault *why)
{
    const char *text = str_map_get(labels, key);
    int64_t ns;

    if (text == NULL)
        return 0;
    if (duration_parse(slice_of_str(text), &ns) < 0 || ns < (int64_t)NS_PER_S ||
        (mono_ns)ns > NS_PER_S * 24 * 3600)
        return fault_set(why, ERR_INVALID, "label %s: must be a time from 1s to 24h", key);
    *out = (mono_ns)ns;
    return 0;
}

const char *setting_other(const struct str_map *labels, const char *family,
                          const char *const *known)
{
    size_t len = strlen(family);

    for (size_t i = 0; i < labels->count; i++) {
        const char *key = labels->items[i].key, *const *k = known;

        if (strncmp(key, family, len) != 0 || (key[len] != '\0' && key[len] != '.'))
            continue;
        while (*k != NULL && strcmp(*k, key) != 0)
            k++;
        if (*k == NULL)
            return key;
    }
    return NULL;
}
