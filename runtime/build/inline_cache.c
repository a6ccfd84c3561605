/* Lets an image serve as the cache of builds on other nodes: `--cache-to type=inline` and `--cache-from`.
 *
 * The image's config gets a member with one key for each layer that a step has made. The key covers the
 * chain ID of the layers below, and the step's own cache key without its parent. Its value is the time of
 * the layer. Both parts are the same on every node, unlike the IDs of the node's own cache entries.
 *
 * A step takes its layer from such an image only if all layers below are that image's too. So once a step
 * has run or has come from the node's cache, the later steps of its stage no longer look at images. */
#include <errno.h>

#include "base/time/time_text.h"
#include "runtime/build/builder_impl.h"

#define MEMBER "shoal_build_cache"

static struct digest key_of(const struct digest *chain_below, const struct digest *step)
{
    return digest_chain(chain_below, step);
}

/* --- Reading */

bool inline_cache_is_in(const struct base_image *image)
{
    return json_is_object(json_object_get(image->config, MEMBER));
}

static bool has_layer(const struct base_image *from, const struct stack *stack,
                      const struct digest *step, wall_ns *out_made_at)
{
    const size_t at = stack->count;
    const struct digest *below = at == 0 ? NULL : &stack->lowest->image.chains[at - 1];
    const char *made_at = json_string_value(
        json_object_get(json_object_get(from->config, MEMBER), key_of(below, step).text));

    return made_at != NULL && at < from->image.layer_count &&
           (at == 0 || strcmp(from->image.chains[at - 1].text, below->text) == 0) &&
           time_parse(slice_of_str(made_at), out_made_at) == 0;
}

bool inline_cache_take(const struct builder *b, struct stack *stack)
{
    const size_t at = stack->count;

    if (at > 0 && (stack->lowest == NULL || stack->entries[at - 1] != NULL))
        return false;
    for (size_t i = 0; i < b->cache_image_count; i++) {
        const struct base_image *from = b->cache_images[i];

        if (!has_layer(from, stack, &stack->steps[at].key, &stack->steps[at].made_at))
            continue;
        stack->lowest = from;
        stack->identity = from->image.chains[at];
        stack->layers[stack->count++] = from->image.layers[at];
        return true;
    }
    return false;
}

/* --- Writing */

void inline_cache_drop(json_t *config)
{
    (void)json_object_del(config, MEMBER); /* it may be absent */
}

int inline_cache_add(json_t *config, const struct digest *chain_below,
                     const struct stack_step *step)
{
    char made_at[TIME_TEXT_MAX];

    if (json_object_get(config, MEMBER) == NULL &&
        json_object_set_new(config, MEMBER, json_object()) < 0)
        return -ENOMEM;
    time_format(step->made_at, made_at);
    return json_object_set_new(json_object_get(config, MEMBER),
                               key_of(chain_below, &step->key).text, json_string(made_at)) < 0
               ? -ENOMEM
               : 0;
}
