/* node/daemon/api/containers/sent.c - Keeps fields of a container's creation request as they were sent. */
#include "node/daemon/api/containers/sent.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/attr.h"
#include "base/fields/fields.h"
#include "base/fields/jansson_compat.h"

enum form {
    FLAG, /* true */
    TEXT,
    LIST,
    MAP,
    NUMBER,     /* above 0 */
    ANY_NUMBER, /* 0 too; -1 is none */
    WEIGHT,     /* up to 65535, which is all that clients can read */
    WEIGHTS,    /* a list of paths, each with a weight */
    MORE_KEYS,  /* a map that the image adds to */
    NO_LIMIT,   /* -1, shown until an update sets a limit */
};

/* Paths in the request. In the details those outside HostConfig are in Config. */
static const struct {
    const char *path;
    enum form form;
} members[] = {
    { "Image", TEXT },
    { "Entrypoint", LIST },
    { "Cmd", LIST },
    { "AttachStdin", FLAG },
    { "AttachStdout", FLAG },
    { "AttachStderr", FLAG },
    { "StdinOnce", FLAG },
    { "ArgsEscaped", FLAG },
    { "NetworkDisabled", FLAG },
    { "MacAddress", TEXT },
    { "OnBuild", LIST },
    { "Volumes", MORE_KEYS },
    { "HostConfig.Binds", LIST },
    { "HostConfig.Mounts", LIST },
    { "HostConfig.Tmpfs", MAP },
    { "HostConfig.VolumeDriver", TEXT },
    { "HostConfig.LogConfig.Type", TEXT },
    { "HostConfig.LogConfig.Config", MAP },
    { "HostConfig.SecurityOpt", LIST },
    { "HostConfig.ExtraHosts", LIST },
    { "HostConfig.PortBindings", MAP },
    { "HostConfig.DeviceRequests", LIST },
    { "HostConfig.UsernsMode", TEXT },
    { "HostConfig.Isolation", TEXT },
    { "HostConfig.Runtime", TEXT },
    { "HostConfig.ContainerIDFile", TEXT },
    { "HostConfig.BlkioWeight", WEIGHT },
    { "HostConfig.BlkioWeightDevice", WEIGHTS },
    { "HostConfig.KernelMemory", NUMBER },
    { "HostConfig.KernelMemoryTCP", NUMBER },
    { "HostConfig.MemorySwappiness", ANY_NUMBER },
    { "HostConfig.OomKillDisable", FLAG },
    { "HostConfig.CpuCount", NUMBER },
    { "HostConfig.CpuPercent", NUMBER },
    { "HostConfig.IOMaximumIOps", NUMBER },
    { "HostConfig.IOMaximumBandwidth", NUMBER },
    { "HostConfig.MemorySwap", NO_LIMIT },
    { "HostConfig.PidsLimit", NO_LIMIT },
};

static json_t *member_of(json_t *object, const char *name, size_t len)
{
    json_t *value = json_object_getn(object, name, len);

    for (void *it = json_object_iter(object); value == NULL && it != NULL;
         it = json_object_iter_next(object, it)) {
        const char *key = json_object_iter_key(it);

        if (strncasecmp(key, name, len) == 0 && key[len] == '\0')
            value = json_object_iter_value(it);
    }
    return value;
}

json_t *sent_field(json_t *body, const char *path)
{
    size_t len = strcspn(path, ".");
    json_t *value = member_of(body, path, len);

    return path[len] == '\0' ? value : sent_field(value, path + len + 1);
}

static bool is_weight(const json_t *value)
{
    return json_integer_value(value) > 0 && json_integer_value(value) <= UINT16_MAX;
}

static bool are_weights(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i);

        if (!json_is_string(sent_field(item, "Path")) || !is_weight(sent_field(item, "Weight")))
            return false;
    }
    return json_array_size(list) > 0;
}

/* Fields without an effect are read by no table, so they may have any type. */
static bool is_given(const json_t *value, enum form form)
{
    switch (form) {
    case FLAG:
        return json_is_true(value);
    case TEXT:
        return json_string_length(value) > 0;
    case LIST:
        return json_array_size(value) > 0;
    case MAP:
    case MORE_KEYS:
        return json_object_size(value) > 0;
    case NUMBER:
        return json_integer_value(value) > 0;
    case ANY_NUMBER:
        return json_is_integer(value) && json_integer_value(value) >= 0;
    case WEIGHT:
        return is_weight(value);
    case WEIGHTS:
        return are_weights(value);
    case NO_LIMIT:
        return json_integer_value(value) == -1;
    }
    return false;
}

int sent_keep(json_t *body, char **out)
{
    json_t *kept = json_object();
    char *text = NULL;
    int rc = kept == NULL ? -1 : 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(members); i++) {
        json_t *value = sent_field(body, members[i].path);

        if (is_given(value, members[i].form))
            rc = json_object_set(kept, members[i].path, value);
    }
    if (rc == 0)
        text = json_dumps(kept, JSON_COMPACT);
    rc = text == NULL ? -ENOMEM : str_set(out, text);
    free(text);
    json_decref(kept);
    return rc;
}

int sent_update(const char *text, json_t *body, char **out)
{
    json_t *weight = sent_field(body, "BlkioWeight");
    json_auto_t *kept = NULL;
    char *changed = NULL;
    int rc;

    if (!is_weight(weight))
        return 0;
    kept = json_loads(str_or(text, "{}"), 0, NULL);
    if (json_object_set(kept, "HostConfig.BlkioWeight", weight) == 0)
        changed = json_dumps(kept, JSON_COMPACT);
    rc = changed == NULL ? -ENOMEM : str_set(out, changed);
    free(changed);
    return rc;
}

/* Without memory the field stays as the spec has it. */
static void restore(json_t *object, const char *path, enum form form, json_t *value)
{
    size_t len = strcspn(path, ".");
    json_t *shown = json_object_getn(object, path, len);

    if (path[len] != '\0')
        restore(shown, path + len + 1, form, value);
    else if (form == MORE_KEYS && json_is_object(shown))
        (void)json_object_update(shown, value);
    else if (form != NO_LIMIT || json_integer_value(shown) == 0)
        (void)json_object_set(object, path, value);
}

void sent_restore(const char *text, json_t *details)
{
    json_t *kept = json_loads(str_or_empty(text), 0, NULL);

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        const char *path = members[i].path;
        json_t *value = json_object_get(kept, path);

        if (value != NULL)
            restore(strchr(path, '.') != NULL ? details : json_object_get(details, "Config"), path,
                    members[i].form, value);
    }
    json_decref(kept);
}
