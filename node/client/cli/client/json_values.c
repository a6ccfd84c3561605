/* Looks up JSON values by path, and encodes bytes for use in JSON. These are the functions of
 * calls.h that do no I/O. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "node/client/cli/client/calls.h"

const json_t *at(const json_t *object, const char *path)
{
    while (object != NULL && *path != '\0') {
        size_t len = strcspn(path, ".");
        char key[64];

        (void)snprintf(key, sizeof(key), "%.*s", (int)len, path);
        object = json_object_get(object, key);
        path += len + (path[len] == '.');
    }
    return object;
}

const char *text_at(const json_t *object, const char *path)
{
    const char *text = json_string_value(at(object, path));

    return str_or_empty(text);
}

bool text_is(const json_t *object, const char *path, const char *text)
{
    return strcmp(text_at(object, path), text) == 0;
}

json_int_t number_at(const json_t *object, const char *path)
{
    return json_integer_value(at(object, path));
}

json_t *base64_of(struct slice data)
{
    size_t len = sodium_base64_ENCODED_LEN(data.len, sodium_base64_VARIANT_ORIGINAL);
    char *text = malloc(len);
    json_t *json = NULL;

    if (text == NULL)
        return NULL;
    (void)sodium_bin2base64(text, len, data.ptr, data.len, sodium_base64_VARIANT_ORIGINAL);
    json = json_string(text);
    sodium_memzero(text, len);
    free(text);
    return json;
}
