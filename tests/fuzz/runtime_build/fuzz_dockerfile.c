/* Any text as a Dockerfile and as --change: the uses of images are parts of it, in order. */
#include <jansson.h>
#include <stdlib.h>

#include "base/check.h"
#include "runtime/build/bases.h"
#include "runtime/build/image_change.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);
    const uint8_t *at = (const uint8_t *)text;
    json_t *config = json_object();
    struct bases bases;
    struct fault f;

    CHECK(text != NULL);
    if (bases_find(text, &(struct str_map){ 0 }, "last", &bases, &f) == 0) {
        for (size_t i = 0; i < bases.use_count; i++) {
            CHECK(bases.uses[i].word.ptr >= at);
            CHECK(bases.uses[i].image < bases.images.count);
            at = bases.uses[i].word.ptr + bases.uses[i].word.len;
        }
        CHECK((const char *)at <= text + strlen(text));
    }
    bases_deinit(&bases);
    IGNORE(image_config_change(config, text, &f));
    json_decref(config);
    free(text);
    return 0;
}
