/* Lets a volume follow its folder to another path.
 *
 * A Compose file does not say that a folder, or the file itself, was moved. So a mount is known by
 * its container and its target. If such a mount had a volume and now names a path without one,
 * paths_judge_move() decides whether that is the same data. */
#include <string.h>

#include "node/client/stack/file/paths.h"
#include "node/client/stack/file/paths_impl.h"

struct search {
    const struct path_planner *in;
    const json_t *binds;
    json_t *record;
};

enum path_move paths_judge_move(struct path_move_facts f)
{
    const bool can_follow = f.fits && !f.is_old_mounted;

    if (can_follow && !f.has_old_locally)
        return PATH_FOLLOWS;
    if (f.is_new_listed)
        return PATH_BEGINS_ANEW;
    if (can_follow && !f.has_new_files)
        return PATH_FOLLOWS;
    return !f.is_written || (f.has_new_files && !f.is_data) ? PATH_BEGINS_ANEW : PATH_IS_IN_DOUBT;
}

/* --- The mount that a bind replaces */

static const json_t *find_target(const json_t *list, const json_t *like)
{
    EACH_ITEM (m, list) {
        if (slice_equal(stack_mount_target(m.value), stack_mount_target(like)))
            return m.value;
    }
    return NULL;
}

json_t *paths_containers_of(const json_t *services)
{
    json_t *all = json_object();

    EACH_FIELD (s, services)
        (void)json_object_update_new(all, stack_containers(s.value));
    return all;
}

static struct slice without_tag(const char *image)
{
    size_t len = strcspn(image, "@"), end = len;

    while (end > 0 && image[end - 1] != '/' && image[end - 1] != ':')
        end--;
    return slice_of(image, end > 0 && image[end - 1] == ':' ? end - 1 : len);
}

/* Returns the deployed container whose mounts the container `name` takes over. For a new name, that
 * is the only one that has left the files with a version of the same image and a mount at the target of `mount`. */
static const json_t *find_former(const json_t *held, const json_t *wanted, const json_t *inactive,
                                 const char *name, const json_t *mount)
{
    const json_t *found = json_object_get(held, name);
    const char *image = text_at(json_object_get(wanted, name), "Image");

    if (found != NULL)
        return found;
    EACH_FIELD (c, held) {
        const char *other = text_at(c.value, "Image");

        if (json_object_get(wanted, c.key) != NULL || json_object_get(inactive, c.key) != NULL ||
            find_target(at(c.value, "Mounts"), mount) == NULL ||
            !slice_equal(without_tag(image), without_tag(other)))
            continue;
        if (found != NULL)
            return NULL;
        found = c.value;
    }
    return found;
}

/* --- One mount */

/* Such a path names the project's folder or one above it, so it changes with the Compose file's place. */
static bool is_only_dots(const char *path)
{
    return path[0] == '.' && path[strspn(path, "./")] == '\0';
}

static bool is_mounted(const struct search *s, const char *source)
{
    EACH_FIELD (b, s->binds) {
        if (paths_below(b.key, source) != NULL)
            return true;
    }
    return false;
}

/* Returns `path` without its last components `below`, or NULL if it ends otherwise. Owned. */
static json_t *without_end(const char *path, const char *below)
{
    const size_t len = strlen(path), end = strlen(below);

    if (end == 0)
        return json_string(path);
    return len > end + 1 && path[len - end - 1] == '/' && strcmp(path + len - end, below) == 0
               ? json_stringn(path, len - end - 1)
               : NULL;
}

static bool refuse(const char *name, const json_t *mount, const json_t *old, const char *path,
                   struct path_move_facts f)
{
    const char *former = text_at(old, "Path");

    return stack_report(
        "service %s keeps its data at %s in the volume %s, as the path %s. The Compose files now "
        "mount %s there, which would give it %s; nothing was changed. To keep the data, %s %s%s. "
        "To "
        "start a new volume from your %s, add `paths: {\"%s\": data}` to x-shoal",
        name, text_at(mount, "Target"), text_at(old, "Volume"), former, path,
        f.has_new_files ? "your local files instead" : "an empty volume",
        !f.fits            ? "mount the same part of"
        : f.is_old_mounted ? "give the same name to each mount of"
                           : "move your local",
        former, f.fits && !f.is_old_mounted ? " out of the way" : "", path, path);
}

/* `mount` is a bind of the container `name`, and `former` the container that is deployed. `before`
 * is the record without any moves. */
static bool follow_mount(const struct search *s, const json_t *before, const char *name,
                         const json_t *mount, const json_t *former)
{
    json_auto_t *entries = json_loads(stack_label(former, LABEL_FILES), 0, NULL), *root = NULL;
    const json_t *old = json_object_get(before, text_at(find_target(entries, mount), "Path")),
                 *held = find_target(at(former, "Mounts"), mount);
    const char *source = text_at(mount, "Source"), *old_path = text_at(old, "Path"),
               *path = text_at(json_object_get(s->binds, source), "Path"),
               *old_source = text_at(old, "Source");
    const bool is_file = at(old, "Name") != NULL,
               has_file_moved = is_only_dots(old_path) && is_only_dots(path);
    struct path_move_facts f;
    struct path_facts facts;
    json_t *moved;

    if (at(old, "Volume") == NULL || held == NULL || *path == '\0')
        return true;
    root = without_end(path, is_file ? "" : text_at(held, "VolumeOptions.Subpath"));
    if (!is_file &&
        !text_is(held, "VolumeOptions.Subpath", str_or_empty(paths_below(source, old_source))) &&
        !json_is_true(at(mount, "ReadOnly")) && text_is(old, "Use", "data") &&
        !str_is_empty(paths_below(source, old_source)))
        (void)json_array_append_new(spec_array(json_object_get(s->record, old_path), "NewParts"),
                                    json_sprintf("/%s", paths_below(source, old_source)));
    /* A path with a volume keeps it, and so does a wider or narrower mount of the same folder. */
    if (at(json_object_get(s->record, path), "Volume") != NULL ||
        at(json_object_get(s->record, text_at(root, "")), "Volume") != NULL ||
        (paths_overlap(source, old_source) && !has_file_moved))
        return true;
    facts = s->in->examine(source, NULL);
    if (facts.kind != PATH_MISSING && facts.kind != (is_file ? PATH_FILE : PATH_FOLDER))
        return true;
    f = (struct path_move_facts){
        .fits = root != NULL,
        .is_old_mounted = json_object_get(s->record, old_path) == NULL ||
                          (!has_file_moved && is_mounted(s, old_source)),
        .has_old_locally = !has_file_moved && *old_source != '\0' &&
                           s->in->examine(old_source, NULL).kind != PATH_MISSING,
        .has_new_files = facts.kind != PATH_MISSING && facts.file_count > 0,
        .is_new_listed = stack_get(s->in->stack, "PathSettings", source) != NULL,
        .is_data = text_is(old, "Use", "data"),
        .is_written = !json_is_true(at(held, "ReadOnly")) && !json_is_true(at(mount, "ReadOnly")),
    };
    switch (paths_judge_move(f)) {
    case PATH_BEGINS_ANEW:
        return true;
    case PATH_IS_IN_DOUBT:
        return refuse(name, mount, old, path, f);
    case PATH_FOLLOWS:
        break;
    }
    (void)stack_report("note: %s takes the place of %s, and keeps the data in its volume %s. To "
                       "start without that data, mount a named volume instead",
                       text_at(root, ""), old_path, text_at(old, "Volume"));
    moved = json_deep_copy(old);
    spec_put(moved, "Path", json_incref(root));
    (void)json_object_set_new(s->record, text_at(root, ""), moved);
    (void)json_object_del(s->record, old_path);
    return true;
}

bool paths_follow_moves(const struct path_planner *in, const json_t *binds, json_t *record)
{
    const struct search s = { in, binds, record };
    json_auto_t *held = paths_containers_of(in->services), *before = json_copy(record),
                *wanted = paths_containers_of(at(in->stack, "services"));

    EACH_FIELD (c, wanted) {
        EACH_ITEM (m, at(c.value, "Mounts")) {
            if (text_is(m.value, "Type", "bind") &&
                !follow_mount(&s, before, c.key, m.value,
                              find_former(held, wanted, at(in->stack, "Inactive"), c.key, m.value)))
                return false;
        }
    }
    return true;
}

/* --- Names */

static bool is_taken(const json_t *record, const json_t *root)
{
    EACH_FIELD (held, record) {
        if (!text_is(root, "Path", held.key) &&
            text_is(held.value, "Volume", text_at(root, "Volume")) &&
            text_is(held.value, "Name", text_at(root, "Name")))
            return true;
    }
    return false;
}

bool paths_is_free(const json_t *stack, const json_t *record, const json_t *former,
                   const json_t *root)
{
    return stack_get(stack, "DeclaredVolumes", text_at(root, "Volume")) == NULL &&
           !is_taken(record, root) && !is_taken(former, root);
}

void paths_take_former_name(const json_t *former, json_t *root)
{
    const json_t *held = json_object_get(former, text_at(root, "Path"));

    if (at(held, "Volume") == NULL || (at(held, "Name") == NULL) != (at(root, "Name") == NULL))
        return;
    spec_put(root, "Volume", json_deep_copy(at(held, "Volume")));
    spec_put(root, "Name", json_deep_copy(at(held, "Name")));
}
