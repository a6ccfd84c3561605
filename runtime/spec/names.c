#include "runtime/spec/names.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/text/scan.h"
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

const char *paths_below(const char *path, const char *dir)
{
    size_t len = strlen(dir);

    while (len > 0 && dir[len - 1] == '/')
        len--;
    if (*path == '\0' || *dir == '\0' || strncmp(path, dir, len) != 0)
        return NULL;
    return path[len] == '/' ? path + len + 1 : path[len] == '\0' ? "" : NULL;
}

bool paths_overlap(const char *a, const char *b)
{
    return paths_below(a, b) != NULL || paths_below(b, a) != NULL;
}

bool name_is_listed(const char *list, const char *name)
{
    for (struct slice rest = slice_of_str(list); rest.len > 0;)
        if (slice_equal(slice_cut(&rest, ','), slice_of_str(name)))
            return true;
    return false;
}

struct kept_volume_name kept_volume_name(const char *prefix, struct slice path)
{
    char given[NORMAL_PATH_MAX], normal[NORMAL_PATH_MAX];
    struct kept_volume_name name;
    /* The end of a name that would be too long is a hash of the path. */
    const size_t room = sizeof(name.text) - sizeof(".2d.12345678");
    size_t len = (size_t)snprintf(name.text, sizeof(name.text), "%.140s", prefix);
    const char *c = normal;

    (void)snprintf(given, sizeof(given), "%.*s", (int)path.len, (const char *)path.ptr);
    if (!path_normalize_in_root(given, PATH_RESOLVE_PARENTS, normal))
        return name;
    for (; *c != '\0' && len < room; c++)
        if (*c == '/' || *c == '_' || name_is_valid((char[]){ *c, '\0' }))
            len += (size_t)snprintf(name.text + len, 2, "%c", *c == '/' ? '-' : *c);
        else
            len += (size_t)snprintf(name.text + len, 4, ".%02x", (unsigned char)*c);
    if (*c != '\0')
        (void)snprintf(name.text + len, sizeof(name.text) - len, ".%08x",
                       (unsigned)hash_bytes(&(struct hash_seed){}, slice_of_str(normal)));
    return name;
}

bool kept_volume_path(const char *prefix, const char *name, char out[NORMAL_PATH_MAX])
{
    size_t len = 0;

    if (strncmp(name, prefix, strlen(prefix)) != 0)
        return false;
    for (const char *c = name + strlen(prefix); *c != '\0' && len < NORMAL_PART_MAX; c++)
        if (*c == '.' && hex_value((uint8_t)c[1]) >= 0 && hex_value((uint8_t)c[2]) >= 0) {
            out[len++] = (char)(hex_value((uint8_t)c[1]) * 16 + hex_value((uint8_t)c[2]));
            c += 2;
        } else {
            out[len++] = (char)(*c == '-' ? '/' : *c);
        }
    out[len] = '\0';
    return strcmp(kept_volume_name(prefix, slice_of_str(out)).text, name) == 0;
}
