/* Any text as a Dockerfile and as --change: the uses of images are parts of it, in order; the files of
 * here-documents stay in their directory. */
#include <jansson.h>
#include <stdlib.h>

#include "base/check.h"
#include "runtime/build/image_change.h"
#include "runtime/build/rewrite.h"
#include "runtime/dockerfile/bases.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void replace_images(const struct bases *bases, const char *text)
{
    struct buf out;

    buf_init(&out, 2 * DOCKERFILE_BYTES_MAX);
    IGNORE(bases_replace(bases, text, &bases->images, &out));
    buf_deinit(&out);
}

static void rewrite(const char *text)
{
    struct rewrite r = { .stages.args = &(struct str_map){ 0 } };
    struct errmsg f;

    IGNORE(rewrite_dockerfile(&r, text, &f));
    for (size_t i = 0; i < r.files.count; i++) {
        const char *name = r.files.items[i].key + strspn(r.files.items[i].key, "0123456789abcdef");

        CHECK(name[0] == '/' && strchr(name + 1, '/') == NULL && strcmp(name, "/..") != 0);
    }
    rewrite_deinit(&r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);
    const uint8_t *at = (const uint8_t *)text;
    json_t *config = json_object();
    struct bases bases;
    struct errmsg f;

    CHECK(text != NULL);
    if (bases_find(text, &(struct str_map){ 0 }, "last", &bases, &f) == 0) {
        for (size_t i = 0; i < bases.use_count; i++) {
            CHECK(bases.uses[i].word.ptr >= at);
            at = bases.uses[i].word.ptr + bases.uses[i].word.len;
        }
        CHECK((const char *)at <= text + strlen(text));
        replace_images(&bases, text);
    }
    bases_deinit(&bases);
    rewrite(text);
    IGNORE(image_config_change(config, text, &f));
    json_decref(config);
    free(text);
    return 0;
}
