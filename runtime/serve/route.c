#include "runtime/serve/route.h"

#include <string.h>

#include "base/attr.h"
#include "base/text/parse.h"

#define DIGITS     "0123456789"
#define NAME_CHARS DIGITS "abcdefghijklmnopqrstuvwxyz._-/"
#define ITEM_CHARS NAME_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZ:"

/* A name may contain "blobs" or "manifests", so paths are read from their end. */
bool resource_parse(const char *path, struct resource *out)
{
    static const struct {
        const char *middle, *item; /* NULL: any */
        enum resource_kind kind;
    } forms[] = {
        { "/tags/", "list", RESOURCE_TAGS },         { "/manifests/", NULL, RESOURCE_MANIFEST },
        { "/blobs/uploads/", "", RESOURCE_UPLOADS }, { "/blobs/uploads/", NULL, RESOURCE_UPLOAD },
        { "/blobs/", NULL, RESOURCE_BLOB },
    };
    const char *name, *item;

    *out = (struct resource){ .kind = RESOURCE_ROOT };
    if (strncmp(path, "/v2/", 4) != 0)
        return strcmp(path, "/v2") == 0;
    name = path + 4;
    item = strrchr(path, '/') + 1;
    if (name + strspn(name, NAME_CHARS) < item || item[strspn(item, ITEM_CHARS)] != '\0' ||
        strlen(item) >= sizeof(out->item))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        size_t len = strlen(forms[i].middle), before = (size_t)(item - name);

        if (before <= len || before - len >= sizeof(out->name) ||
            memcmp(item - len, forms[i].middle, len) != 0 ||
            (forms[i].item != NULL && strcmp(item, forms[i].item) != 0))
            continue;
        out->kind = forms[i].kind;
        memcpy(out->name, name, before - len);
        memcpy(out->item, item, strlen(item) + 1);
        return true;
    }
    return name[0] == '\0';
}

bool byte_range_parse(const char *header, uint64_t size, struct byte_range *out)
{
    uint64_t first, last = UINT64_MAX;
    const char *end;

    if (header == NULL || strncmp(header, "bytes=", 6) != 0)
        return false;
    end = header + 6;
    if (!take_uint(&end, 0, UINT64_MAX, &first) || *end++ != '-' ||
        end[strspn(end, DIGITS)] != '\0')
        return false;
    if (*end != '\0')
        last = leading_uint(end);
    if (first > last || first >= size)
        return false;
    *out = (struct byte_range){ .offset = first, .len = MIN(last, size - 1) - first + 1 };
    return true;
}
