/* Reads `volumes`, `tmpfs` and `shm_size` of a compose service. Of two mounts at one target the later wins,
 * which is how an override file replaces one. A config or secret replaces a bind at its target too. */
#include <string.h>

#include "base/err.h"
#include "node/client/stack/file/reader.h"
#include "node/shared/object/task_spec.h"

static const struct spec_row mount_rows[] = {
    { "type", OPTION_TEXT, "Type" },
    { "source", OPTION_TEXT, "Source" },
    { "target", OPTION_TEXT, "Target" },
    { "read_only", OPTION_FLAG, "ReadOnly" },
    { "bind.propagation", OPTION_TEXT, "BindOptions.Propagation" },
    { "bind.create_host_path", OPTION_FLAG, "BindOptions.CreateMountpoint" },
    { "volume.nocopy", OPTION_FLAG, "VolumeOptions.NoCopy" },
    { "volume.subpath", OPTION_TEXT, "VolumeOptions.Subpath" },
    { "volume.labels", OPTION_PAIR, "VolumeOptions.Labels" },
    { "tmpfs.size", OPTION_BYTES, "TmpfsOptions.SizeBytes" },
    { "tmpfs.mode", OPTION_MODE, "TmpfsOptions.Mode" },
    { NULL, OPTION_TEXT, NULL },
};
static const struct spec_row size_row = { "size", OPTION_BYTES, "TmpfsOptions.SizeBytes" };
static const struct spec_row mode_row = { "mode", OPTION_MODE, "TmpfsOptions.Mode" };

/* Whether the option asks for what the mount is anyway, or is only a hint. An empty one comes from a
 * variable, and `z` and `Z` only give access under SELinux, whose labels containers do not have. */
static bool changes_nothing(const char *option, bool is_tmpfs)
{
    char word[OPTION_NAME_MAX];

    (void)snprintf(word, sizeof(word), ",%s,", option);
    return strstr(",,z,Z,cached,delegated,consistent,noatime,relatime,", word) != NULL ||
           strstr(is_tmpfs ? ",noexec,nosuid,nodev,size=50%,uid=0,gid=0," : ",exec,suid,dev,",
                  word) != NULL;
}

static void read_option(struct stack_reader *r, const struct compose_value *v, const char *option,
                        json_t *mount)
{
    bool is_tmpfs = text_is(mount, "Type", "tmpfs");
    int propagation;

    if (changes_nothing(option, is_tmpfs))
        return;
    if (strcmp(option, "ro") == 0 || strcmp(option, "rw") == 0)
        spec_put(mount, "ReadOnly", json_boolean(option[1] == 'o'));
    else if (strcmp(option, "nocopy") == 0)
        spec_put(mount, "VolumeOptions.NoCopy", json_true());
    else if (enum_parse(&mount_propagation_names, option, &propagation) == 0)
        spec_put(mount, "BindOptions.Propagation", json_string(option));
    else if (is_tmpfs && strncmp(option, "size=", 5) == 0 && strchr(option, '%') == NULL)
        reader_set(r, v, &size_row, option + 5, mount);
    else if (is_tmpfs && strncmp(option, "mode=", 5) == 0)
        reader_set(r, v, &mode_row, option + 5, mount);
    else
        READER_REFUSE(r, v,
                      "option '%.40s' cannot be applied to this mount of a service; remove it, or "
                      "use a volume that has it in `driver_opts`",
                      option);
}

/* Splits `*rest` at the first separator, like strsep(), and returns the first part. Sets `*rest` to
 * the remainder, or to NULL if no separator is found. */
static const char *cut_at(char **rest, char separator)
{
    char *part = *rest;

    *rest = part == NULL ? NULL : strchr(part, separator);
    if (*rest != NULL)
        *(*rest)++ = '\0';
    return part;
}

/* "[SOURCE:]TARGET[:OPTION,..]"; a tmpfs has no source. */
static void read_short(struct stack_reader *r, const struct compose_value *v, json_t *mount)
{
    char *rest = compose_copy_text(r->c, v->text, strlen(v->text));

    if (rest == NULL) {
        (void)reader_check(r, ERR_TOO_LARGE);
        return;
    }
    if (!text_is(mount, "Type", "tmpfs") && strchr(rest, ':') != NULL) {
        if (rest[0] == ':')
            READER_REFUSE(r, v, "'%.100s' must have a source before the colon", v->text);
        if (strchr("./~", rest[0]) != NULL)
            spec_put(mount, "Type", json_string("bind"));
        spec_put(mount, "Source", json_string(cut_at(&rest, ':')));
    }
    spec_put(mount, "Target", json_string(cut_at(&rest, ':')));
    while (rest != NULL)
        read_option(r, v, cut_at(&rest, ','), mount);
}

/* A name such as data-{{.Task.Slot}} stands for many volumes, so it needs no definition. */
static void imply_definition(struct stack_reader *r, const char *key)
{
    if (strstr(key, "{{") != NULL && stack_get(r->defined, "volumes", key) == NULL)
        (void)json_object_set_new(spec_object(r->defined, "volumes"), key,
                                  json_pack("{s:o, s:{s:s}}", "Name",
                                            json_sprintf("%s_%s", r->project->name, key), "Labels",
                                            STACK_LABEL, r->project->name));
}

static void resolve_source(struct stack_reader *r, const struct compose_value *v, json_t *mount)
{
    const char *source = text_at(mount, "Source");

    if (*source != '\0' && text_is(mount, "Type", "bind")) {
        const char *path = reader_path(r, v, source);

        if (*source != '/')
            (void)json_object_set_new(spec_object(r->stack, "RelativeBinds"), path,
                                      json_string(source));
        spec_put(mount, "Source", json_string(path));
    } else if (*source != '\0' && text_is(mount, "Type", "volume")) {
        json_t *labels = json_incref(spec_at(mount, "VolumeOptions.Labels")), *volume;

        imply_definition(r, source);
        volume = reader_defined(r, v, "volumes", source);
        (void)json_object_update(spec_object(mount, "VolumeOptions"), volume);
        if (labels != NULL) { /* those of the volume's definition are shared with other mounts */
            (void)json_object_update(labels, spec_at(volume, "Labels"));
            spec_put(mount, "VolumeOptions.Labels", labels);
        }
        spec_put(mount, "VolumeOptions.Name", NULL);
        spec_put(mount, "Source", json_string(text_at(volume, "Name")));
    }
}

static void read_mount(struct stack_reader *r, struct compose_value *v, const char *type,
                       json_t *list)
{
    json_t *mount = json_pack("{s:s}", "Type", type);

    if (v->kind == COMPOSE_TEXT)
        read_short(r, v, mount);
    else
        reader_rows(r, v, mount_rows, mount);
    resolve_source(r, v, mount);
    if (v->kind == COMPOSE_TEXT && text_is(mount, "Type", "bind"))
        (void)json_object_set_new(spec_object(r->stack, "ShortBinds"), text_at(mount, "Source"),
                                  json_true());
    if (spec_mount_problem(mount) != NULL)
        READER_REFUSE(r, v, "%s", spec_mount_problem(mount));
    for (size_t i = json_array_size(list); i-- > 0;)
        if (slice_equal(stack_mount_target(json_array_get(list, i)), stack_mount_target(mount)))
            (void)json_array_remove(list, i);
    (void)json_array_append_new(list, mount);
}

static bool has_file_at(const json_t *spec, const json_t *mount)
{
    for (size_t i = 0; i < STACK_DATA_KINDS; i++) {
        EACH_ITEM (ref, at(spec, stack_data_kinds[i].references)) {
            if (slice_equal(stack_mount_target(mount),
                            slice_of_str(text_at(ref.value, "File.Name"))))
                return true;
        }
    }
    return false;
}

/* A task mounts a path of its node, and that is seldom where the compose file is. */
static void finish_binds(struct stack_reader *r, const struct compose_value *service,
                         const json_t *spec, json_t *list)
{
    for (size_t i = json_array_size(list); i-- > 0;)
        if (text_is(json_array_get(list, i), "Type", "bind") &&
            has_file_at(spec, json_array_get(list, i)))
            (void)json_array_remove(list, i);
    EACH_ITEM (m, list) {
        const char *source = text_at(m.value, "Source");
        const json_t *written = stack_get(r->stack, "RelativeBinds", source);

        if (written != NULL && text_is(m.value, "Type", "bind") &&
            r->project->reading != COMPOSE_AS_COMPOSE)
            compose_warn(r->c, compose_get(service, "volumes"),
                         "%.200s is not sent to the cluster, and must exist as %.200s on each node "
                         "that runs the service; %s",
                         text_at(written, ""), source,
                         json_is_true(at(m.value, "ReadOnly"))
                             ? "use `configs` for files that are only read"
                             : "use a named volume, which `shoal stack import` fills from a "
                               "running project");
    }
}

void stack_file_mounts(struct stack_reader *r, struct compose_value *service, json_t *spec)
{
    const struct compose_value *shm = reader_take(r, service, "shm_size", COMPOSE_TEXT);
    json_t *list = spec_array(spec, STACK_CONTAINER ".Mounts");

    if (shm != NULL) {
        json_t *mount = json_pack("{s:s, s:s}", "Type", "tmpfs", "Target", "/dev/shm");

        reader_set(r, shm, &size_row, shm->text, mount);
        (void)json_array_append_new(list, mount);
    }
    COMPOSE_EACH (v, reader_take(r, service, "tmpfs", COMPOSE_LIST))
        read_mount(r, v, "tmpfs", list);
    COMPOSE_EACH (v, reader_take(r, service, "volumes", COMPOSE_LIST))
        read_mount(r, v, "volume", list);
    finish_binds(r, service, spec, list);
}
