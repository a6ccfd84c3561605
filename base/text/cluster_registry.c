/* base/text/cluster_registry.c - Names the images that a deploy builds. */
#include "base/text/cluster_registry.h"

#include <ctype.h>
#include <string.h>

#define WORDS_LEN_MAX 200

struct cluster_repository cluster_repository_of(const char *name)
{
    struct cluster_repository out = { CLUSTER_REGISTRY "/" };
    char *words = out.text + strlen(out.text);
    size_t len = 0;

    for (const char *c = name; *c != '\0' && len < WORDS_LEN_MAX; c++) {
        if (!isalnum((unsigned char)*c))
            continue;
        if (len > 0 && !isalnum((unsigned char)c[-1]))
            words[len++] = '-';
        words[len++] = (char)tolower((unsigned char)*c);
    }
    return out;
}
