/* Takes a build through its phases: plan, run the stages, export, clean up. */
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/utf8.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/proxies.h"
#include "runtime/host/utf8_locale.h"

FIELDS_ENUM_DEFINE(build_output, BUILD_OUTPUT_LIST);
FIELDS_ENUM_DEFINE(build_network, BUILD_NETWORK_LIST);
FIELDS_DEFINE(build_options, BUILD_OPTIONS_FIELDS);

void builder_warn(struct builder *b, const char *text)
{
    b->tell(b, &(struct build_event){ .kind = BUILD_WARNS, .text = slice_of_str(text) });
}

static void warn_of_unused_args(struct builder *b)
{
    struct path names = { "" };

    for (size_t i = 0; i < b->options.args.count; i++) {
        const char *name = b->options.args.items[i].key;
        bool is_used = json_object_get(b->recipe.declared, name) != NULL ||
                       strcmp(name, "SOURCE_DATE_EPOCH") == 0 ||
                       strcmp(name, "BUILDKIT_INLINE_CACHE") == 0;

        for (size_t k = 0; k < PROXY_NAMES; k++)
            is_used = is_used || strcmp(name, proxy_names[k]) == 0;
        if (!is_used)
            names = path_of("%.2000s %.200s", names.text, name);
    }
    if (names.text[0] != '\0')
        builder_warn(
            b, path_of("[Warning] One or more build-args [%s] were not consumed", names.text + 1)
                   .text);
}

int builder_run(struct builder *b, struct errmsg *f)
{
    locale_t before = utf8_locale_use();
    struct blob_use use;
    int rc = compose_check_names(&b->options.names, f);

    CHECK(uv_mutex_init(&b->mutex) == 0 && uv_mutex_init(&b->network_mutex) == 0 &&
          uv_cond_init(&b->stage_ended) == 0);
    blob_use_begin(&b->rt->images.blobs, &use);
    if (rc == 0)
        rc = places_plan(b, f);
    if (rc == 0)
        rc = stages_run(b, f);
    if (rc == 0 && b->options.is_classic)
        warn_of_unused_args(b);
    if (rc == 0)
        rc = builder_export(b, f);
    blob_use_end(&b->rt->images.blobs, &use);
    builder_release(b);
    (void)uselocale(before);
    utf8_repair(f->text);
    return rc < 0 && b->err == 0 && atomic_load(&b->cancel)
               ? errmsg_set(f, ERR_CLOSED, "the build was cancelled")
               : rc;
}

void builder_clean_up(struct builder *b)
{
    builder_remove_scratch(b);
    IGNORE(build_cache_save(&b->rt->build_cache, &b->why)); /* the next build tries again */
    build_cache_trim(&b->rt->build_cache, &b->rt->closing);
    places_deinit(b);
    free(b->stages);
    free(b->config);
    uv_cond_destroy(&b->stage_ended);
    uv_mutex_destroy(&b->network_mutex);
    uv_mutex_destroy(&b->mutex);
}
