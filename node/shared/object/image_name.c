/* node/shared/object/image_name.c - Recognizes and shortens the names of images. */
#include "node/shared/object/image_name.h"

#include <stdio.h>
#include <string.h>

#include "base/slice.h"
#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "base/utf8.h"

bool image_name_is_built(const char *image)
{
    return slice_equal(reference_registry(image), slice_of_str(CLUSTER_REGISTRY));
}

struct image_short_name image_short_name(const char *image)
{
    const char *name = reference_familiar(image);
    const size_t len = strcspn(name, "@");
    struct image_short_name out;

    (void)snprintf(out.text, sizeof(out.text), "%.*s%.20s", (int)MIN(len, (size_t)130), name,
                   name + len);
    utf8_repair(out.text);
    return out;
}
