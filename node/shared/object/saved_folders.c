/* Derives the name of a folder's volume from its source, so that a client can recognise it without a record. */
#include "node/shared/object/saved_folders.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/shared/object/image_volumes.h"

#define FOLDER_INFIX "_folder-"

struct folder_name folder_volume_name(const char *stack, struct slice source)
{
    char words[PATH_WORDS_MAX];
    struct folder_name name;
    uint32_t hash = 2166136261; /* FNV-1a */

    while (source.len > 1 && source.ptr[source.len - 1] == '/')
        source.len--;
    for (size_t i = 0; i < source.len; i++)
        hash = (uint32_t)((uint64_t)(hash ^ source.ptr[i]) * 16777619);
    (void)snprintf(name.text, sizeof(name.text), "%.*s", (int)source.len, (const char *)source.ptr);
    path_words(name.text, words);
    (void)snprintf(name.text, sizeof(name.text), "%.64s_%s" FOLDER_INFIX "%08" PRIx32, stack, words,
                   hash);
    return name;
}

bool folder_is_volume_name(const char *name)
{
    const char *infix = strstr(name, FOLDER_INFIX);

    return infix != NULL && strspn(infix + strlen(FOLDER_INFIX), "0123456789abcdef") == 8;
}

const char *folder_rest(const char *folder, const char *source)
{
    size_t len = strlen(folder);

    while (len > 0 && folder[len - 1] == '/')
        len--;
    if (folder[0] == '\0' || strncmp(source, folder, len) != 0 ||
        (source[len] != '\0' && source[len] != '/'))
        return NULL;
    return source + len + strspn(source + len, "/");
}

static bool is_further_copy(const char *volume, const char *name)
{
    return strncmp(volume, name, strlen(name)) == 0 &&
           strncmp(volume + strlen(name), FURTHER_COPY_INFIX, strlen(FURTHER_COPY_INFIX)) == 0;
}

bool restored_stands_for(const char *stack, const char *volume, const char *source)
{
    for (size_t len = strlen(source); len > 0; len--) {
        const struct folder_name name = folder_volume_name(stack, slice_of(source, len));

        if ((source[len] == '\0' || source[len] == '/') &&
            (strcmp(volume, name.text) == 0 || is_further_copy(volume, name.text)))
            return true;
    }
    return source[0] != '\0' && is_further_copy(volume, source);
}
