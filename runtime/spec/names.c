#include "runtime/spec/names.h"

#include <string.h>

#include "runtime/spec/container_spec.h"

bool name_is_valid(const char *name)
{
    for (const char *c = name; *c != '\0'; c++) {
        bool alnum =
            (*c >= '0' && *c <= '9') || (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z');

        if (!alnum && (c == name || strchr("_.-", *c) == NULL))
            return false;
    }
    return name[0] != '\0' && strlen(name) <= CONTAINER_NAME_LEN_MAX;
}

bool path_has_parent(const char *path)
{
    for (const char *p = path; (p = strstr(p, "/..")) != NULL; p += 3) {
        if (p[3] == '/' || p[3] == '\0')
            return true;
    }
    return false;
}

/* The length without the last part: "a/b" -> "a" -> "". */
static size_t drop_part(const char *path, size_t len)
{
    while (len > 0 && path[len - 1] != '/')
        len--;
    return len > 0 ? len - 1 : 0;
}

bool path_normalize(const char *path, enum path_parents parents, char out[NORMAL_PATH_MAX])
{
    size_t len = 0;

    while (*path != '\0') {
        size_t part = strcspn(path, "/");

        if (part == 2 && memcmp(path, "..", 2) == 0) {
            if (parents == PATH_REFUSE_PARENTS || len == 0)
                return false;
            len = drop_part(out, len);
        } else if (part > 0 && !(part == 1 && path[0] == '.')) {
            if (part > NORMAL_PART_MAX || len + part + 2 > NORMAL_PATH_MAX)
                return false;
            if (len > 0)
                out[len++] = '/';
            memcpy(out + len, path, part);
            len += part;
        }
        path += part;
        while (*path == '/')
            path++;
    }
    out[len] = '\0';
    return true;
}

bool path_normalize_in_root(const char *path, enum path_parents parents, char out[NORMAL_PATH_MAX])
{
    char relative[NORMAL_PATH_MAX];

    if (!path_normalize(path, parents, relative) || relative[0] == '\0' ||
        strlen(relative) + 2 > NORMAL_PATH_MAX)
        return false;
    out[0] = '/';
    memcpy(out + 1, relative, strlen(relative) + 1);
    return true;
}
