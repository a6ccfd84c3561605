/* node/worker/space/image_uses.c - Saves and loads when each image was last used. */
#include "node/worker/space/image_uses.h"

#include "base/sys/state_file.h"

#define FILE_NAME    "image-uses"
#define FILE_LEN_MAX (8 * MIB)

FIELDS_DEFINE(image_use, IMAGE_USE_FIELDS);
FIELDS_DEFINE(image_uses, IMAGE_USES_FIELDS);

struct image_use *image_uses_find(const struct image_uses *uses, const char *id)
{
    return fields_map_get(&image_use_type, &uses->by_id, id);
}

void image_uses_load(const char *state_dir, struct image_uses *out)
{
    struct buf bytes;

    *out = (struct image_uses){ 0 };
    buf_init(&bytes, FILE_LEN_MAX);
    if (state_file_read(state_dir, FILE_NAME, &bytes) == 0)
        IGNORE(fields_decode(&image_uses_type, buf_slice(&bytes), out, NULL)); /* stays empty */
    buf_deinit(&bytes);
}

int image_uses_save(const char *state_dir, const struct image_uses *uses)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, FILE_LEN_MAX);
    rc = fields_encode(&image_uses_type, uses, &bytes, NULL);
    if (rc == 0)
        rc = state_file_write(state_dir, FILE_NAME, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}
