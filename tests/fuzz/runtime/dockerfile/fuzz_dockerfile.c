/* Any text as a Dockerfile and as --change: a stage uses only earlier ones, and no path leaves its root. */
#include <stdlib.h>

#include "base/check.h"
#include "base/text/parse.h"
#include "runtime/dockerfile/recipe.h"
#include "runtime/spec/names.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static int find_image(void *text, UNUSED const char *name, struct slice word,
                      UNUSED const json_t **out, UNUSED struct errmsg *f)
{
    CHECK(word.len == 0 ||
          (size_t)((const char *)word.ptr - (char *)text) + word.len <= strlen(text));
    return 0;
}

static void check_inputs(const struct recipe *p, size_t stage, const struct step_input_list *all)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct step_input *in = &all->items[i];
        const char *index = text_after(str_or_empty(in->place), PLACE_STAGE);

        CHECK(index == NULL || (leading_uint(index) < stage &&
                                p->stages.items[leading_uint(index)].steps.count > 0));
        CHECK(in->path == NULL || (in->path[0] == '/' && !path_has_parent(in->path)));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup(len == 0 ? "" : (const char *)data, len);
    const struct recipe_request request = {
        .name = "", .text = text, .architecture = "amd64", .find_image = find_image, .arg = text
    };
    json_auto_t *config = json_object();
    struct recipe p;
    struct errmsg f;
    int rc = recipe_plan(&request, &p, &f);

    for (size_t i = 0; rc == 0 && i < p.stages.count; i++)
        for (size_t k = 0; k < p.stages.items[i].steps.count; k++)
            check_inputs(&p, i, &p.stages.items[i].steps.items[k].action.inputs);
    recipe_deinit(&p);
    IGNORE(image_config_change(config, text, &f));
    free(text);
    return 0;
}
