/* The options of a volume, as three lines: whatever they are, the source has a name that a node can report. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/object/sources.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char *const keys[] = { "type", "device", "o" };
    struct driver driver = { 0 };
    struct volume_options options = { .driver_config = &driver };
    char *text = calloc(1, len + 1), *rest = text;
    struct source source;

    CHECK(text != NULL);
    if (len > 0)
        memcpy(text, data, len);
    for (size_t i = 0; i < ARRAY_LEN(keys) && rest != NULL; i++)
        CHECK(str_map_set(&driver.options, keys[i], strsep(&rest, "\n")) == 0);
    if (source_of_mount(&(struct mount){ .type = MOUNT_VOLUME, .volume_options = &options },
                        &source)) {
        CHECK(strlen(source.name) <= SOURCE_NAME_LEN_MAX);
        CHECK(source.kind != SOURCE_IS_SERVER || strchr(source.name, ' ') != NULL);
    }
    str_map_clear(&driver.options);
    free(text);
    return 0;
}
