/* Reads mounts such as "type=volume,source=data,target=/data,readonly". The target identifies a mount. */
#include <string.h>

#include "base/slice.h"
#include "node/client/cli/spec/list.h"
#include "node/client/cli/spec/parts.h"

static const struct spec_row parts[] = {
    { "type", OPTION_TEXT, "Type" },
    { "source", OPTION_TEXT, "Source" },
    { "src", OPTION_TEXT, "Source" },
    { "target", OPTION_TEXT, "Target" },
    { "destination", OPTION_TEXT, "Target" },
    { "dst", OPTION_TEXT, "Target" },
    { "readonly", OPTION_FLAG, "ReadOnly" },
    { "ro", OPTION_FLAG, "ReadOnly" },
    { "bind-propagation", OPTION_TEXT, "BindOptions.Propagation" },
    { "bind-nonrecursive", OPTION_FLAG, "BindOptions.NonRecursive" },
    { "bind-create-src", OPTION_FLAG, "BindOptions.CreateMountpoint" },
    { "volume-nocopy", OPTION_FLAG, "VolumeOptions.NoCopy" },
    { "volume-label", OPTION_PAIR, "VolumeOptions.Labels" },
    { "volume-driver", OPTION_TEXT, "VolumeOptions.DriverConfig.Name" },
    { "volume-opt", OPTION_PAIR, "VolumeOptions.DriverConfig.Options" },
    { "volume-subpath", OPTION_TEXT, "VolumeOptions.Subpath" },
    { "image-subpath", OPTION_TEXT, "ImageOptions.Subpath" },
    { "tmpfs-size", OPTION_BYTES, "TmpfsOptions.SizeBytes" },
    { "tmpfs-mode", OPTION_MODE, "TmpfsOptions.Mode" },
    { NULL, OPTION_TEXT, NULL },
};

static const char *text_of(const json_t *mount, const char *key)
{
    const char *text = json_string_value(json_object_get(mount, key));

    return str_or_empty(text);
}

const char *spec_mount_problem(const json_t *mount)
{
    static const struct {
        const char *type, *options, *mixed;
    } types[] = {
        { "bind", "BindOptions", "bind- options are supported only for type=bind" },
        { "volume", "VolumeOptions", "volume- options are supported only for type=volume" },
        { "image", "ImageOptions", "image- options are supported only for type=image" },
        { "tmpfs", "TmpfsOptions", "tmpfs- options are supported only for type=tmpfs" },
    };
    const char *type = text_of(mount, "Type");
    bool known = false;

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        bool matches = strcmp(type, types[i].type) == 0;

        known |= matches;
        if (!matches && json_object_get(mount, types[i].options) != NULL)
            return types[i].mixed;
    }
    if (!known)
        return "type must be bind, volume or tmpfs, or image for a standalone container";
    if (text_of(mount, "Target")[0] != '/')
        return "target must be an absolute path in the container: target=/PATH";
    if (strcmp(type, "bind") == 0 && text_of(mount, "Source")[0] != '/')
        return "source must be an absolute path on the node: source=/PATH";
    if (strcmp(type, "tmpfs") == 0 && json_object_get(mount, "Source") != NULL)
        return "source is not supported for type=tmpfs";
    return NULL;
}

static int read_mount(const struct spec_names *names, const char *option, const char *text,
                      json_t *out)
{
    json_t *mount = json_pack("{s:s}", "Type", "volume");
    int rc = spec_parts_read(option, text, parts, mount);
    const char *problem = rc == 0 ? spec_mount_problem(mount) : NULL;

    (void)names;
    (void)json_array_append_new(out, mount);
    return problem == NULL
               ? rc
               : spec_refuse(option, strstr(text, "volume-opt") == NULL ? text : NULL, problem);
}

const struct spec_entry spec_mount_entry = { .read = read_mount, .key = "Target" };
