/* The texts of a project's paths: each path comes back from its text, and decoding keeps each key. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "runtime/spec/sent_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *path = calloc(len + 2, 1);
    json_auto_t *text = NULL, *back = NULL, *decoded = NULL, *object = json_object();

    CHECK(path != NULL);
    path[0] = '/';
    if (len > 0)
        memcpy(path + 1, data, len);
    text = sent_text_of_path(path);
    back = sent_text_to_path(json_string_value(text));
    CHECK(strcmp(json_string_value(back), path) == 0);

    /* A path that is UTF-8 has no second text. */
    decoded = sent_text_to_path(path + 1);
    CHECK(strcmp(json_string_value(decoded), path + 1) == 0 ||
          !utf8_is_valid(slice_of_str(json_string_value(decoded))));

    CHECK(json_object_set_new(object, json_string_value(text), json_true()) == 0);
    sent_text_decode_keys(object);
    CHECK(json_object_size(object) == 1 && json_object_get(object, path) != NULL);

    CHECK(json_object_set_new_nocheck(object, path + 1, json_true()) == 0);
    sent_text_decode_keys(object);
    CHECK(json_object_size(object) == 2);
    free(path);
    return 0;
}
