/* Converts between paths and their texts. */
#include "runtime/spec/sent_text.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"

#define HEX_MARK 'x'

json_t *sent_text_of_path(const char *path)
{
    const struct slice bytes = slice_of_str(path);
    json_t *text;
    char *hex;

    if (utf8_is_valid(bytes))
        return json_string(path);
    if ((hex = malloc(2 * bytes.len + 1)) == NULL)
        return NULL;
    text = json_sprintf("%c%s", HEX_MARK,
                        sodium_bin2hex(hex, 2 * bytes.len + 1, bytes.ptr, bytes.len));
    free(hex);
    return text;
}

json_t *sent_text_to_path(const char *text)
{
    const size_t len = strlen(text);
    char *bytes = calloc(len + 1, 1);
    json_t *path;

    if (bytes == NULL)
        return NULL;
    if (text[0] != HEX_MARK ||
        sodium_hex2bin((uint8_t *)bytes, len, text + 1, len - 1, NULL, NULL, NULL) < 0 ||
        utf8_is_valid(slice_of_str(bytes)))
        memcpy(bytes, text, len);
    path = json_string_nocheck(bytes);
    free(bytes);
    return path;
}

void sent_text_decode_keys(json_t *object)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe (object, next, key, value) {
        json_auto_t *path = key[0] == HEX_MARK ? sent_text_to_path(key) : NULL;

        if (path != NULL && strcmp(json_string_value(path), key) != 0 &&
            json_object_set_nocheck(object, json_string_value(path), value) == 0)
            (void)json_object_del(object, key); /* it exists */
    }
}
