/* Replaces the bind mounts of a stack's containers as paths.c has decided. */
#include <stdlib.h>
#include <string.h>

#include "node/client/stack/file/paths.h"
#include "node/client/stack/file/paths_impl.h"
#include "node/shared/object/task_spec.h"

struct rewrite {
    const json_t *stack, *roots;
    const json_t *given; /* the container's original mounts */
    /* The container's new mounts, and the entries for the container's label LABEL_FILES. */
    json_t *mounts, *entries;
};

/* Mounts a project file or folder (`root`) at the path `target` in the container. `below` selects a
 * subpath of `root`; pass "" to mount everything.
 *
 * The mount is always recorded in the label LABEL_FILES. If `root` has a volume, a volume mount is
 * added too. A read-only root needs only the label, which names the container image that has its
 * files. */
static void mount_root(const struct rewrite *w, const json_t *root, const char *below,
                       const char *target, bool is_read_only)
{
    static const char *const recorded[] = { "Path",  "Use",      "Image", "Name",
                                            "Bytes", "HasFiles", "Whole" };
    const char *subpath = str_or(text_at(root, "Name"), below);
    json_t *entry = json_pack("{s:s}", "Target", target), *mount;

    for (size_t i = 0; i < ARRAY_LEN(recorded); i++)
        spec_put(entry, recorded[i], json_deep_copy(at(root, recorded[i])));
    (void)json_array_append_new(w->entries, entry);
    if (at(root, "Volume") == NULL)
        return;
    /* An empty volume is normally filled with the files that the container's image has at the mount
     * point. NoCopy turns that off, so that the volume behaves like the bind mount that it
     * replaces. */
    mount = json_pack("{s:s, s:s, s:s, s:b, s:{s:b, s:s, s:{s:s}}}", "Type", "volume", "Source",
                      text_at(root, "Volume"), "Target", target, "ReadOnly", is_read_only,
                      "VolumeOptions", "NoCopy", true, "Subpath", subpath, "Labels", STACK_LABEL,
                      text_at(w->stack, "Name"));
    /* If the mount is invalid, the managers will report that. */
    IGNORE(stack_normalize(&mount_type, mount, &(struct errmsg){ "" }));
    (void)json_array_append_new(w->mounts, mount);
}

static bool is_mounted_over(const struct rewrite *w, const char *target)
{
    EACH_ITEM (m, w->given) {
        if (slice_equal(stack_mount_target(m.value), slice_of_str(target)))
            return true;
    }
    EACH_ITEM (e, w->entries) {
        if (text_is(e.value, "Target", target))
            return true;
    }
    return false;
}

/* Adds a mount for each subpath of `bind` that has its own volume. For example, suppose that ./data
 * is stored separately from ".". A container that mounts "." then needs both, or it would miss what
 * other containers write to ./data. */
static void mount_inner_roots(const struct rewrite *w, const json_t *bind)
{
    const struct slice outer = stack_mount_target(bind);

    EACH_FIELD (root, w->roots) {
        const char *below =
            paths_below(root.key, paths_followed(w->roots, text_at(bind, "Source")));
        json_auto_t *target = NULL;

        if (str_is_empty(below) || at(root.value, "Volume") == NULL)
            continue;
        target = json_sprintf("%.*s/%s", (int)outer.len, (const char *)outer.ptr, below);
        if (!is_mounted_over(w, text_at(target, "")))
            mount_root(w, root.value, "", text_at(target, ""), json_is_true(at(bind, "ReadOnly")));
    }
}

static void rewrite_container(const json_t *stack, const json_t *roots, json_t *container)
{
    json_auto_t *mounts = json_array(), *entries = json_array();
    const struct rewrite w = { stack, roots, at(container, "Mounts"), mounts, entries };
    char *text;

    EACH_ITEM (m, w.given) {
        const char *source = paths_followed(roots, text_at(m.value, "Source"));
        const char *root = text_is(m.value, "Type", "bind") &&
                                   !text_is(stack_get(stack, "PathSettings", source), "", "bind")
                               ? paths_root_of(roots, source)
                               : NULL;

        if (root == NULL) {
            (void)json_array_append(mounts, m.value);
            continue;
        }
        mount_root(&w, json_object_get(roots, root), paths_below(source, root),
                   text_at(m.value, "Target"), json_is_true(at(m.value, "ReadOnly")));
        mount_inner_roots(&w, m.value);
    }
    if (json_array_size(entries) == 0)
        return;
    text = json_dumps(entries, JSON_COMPACT);
    (void)json_object_set_new(spec_object(container, "Labels"), LABEL_FILES, json_string(text));
    spec_put(container, "Mounts", json_array_size(mounts) == 0 ? NULL : json_incref(mounts));
    free(text);
}

void stack_paths_apply(json_t *stack, const json_t *roots)
{
    EACH_FIELD (s, at(stack, "services")) {
        json_t *sidecars = stack_get_sidecars(s.value);

        rewrite_container(stack, roots, spec_at(s.value, STACK_CONTAINER));
        EACH_ITEM (sidecar, sidecars)
            rewrite_container(stack, roots, spec_at(sidecar.value, "ContainerSpec"));
        stack_put_sidecars(s.value, sidecars);
    }
}

static bool container_fills(const json_t *container, const char *volume)
{
    json_auto_t *entries =
        json_loads(text_at(stack_get(container, "Labels", LABEL_FILES), ""), 0, NULL);

    EACH_ITEM (m, at(container, "Mounts")) {
        if (!text_is(m.value, "Source", volume))
            continue;
        EACH_ITEM (e, entries) {
            if (json_equal(at(e.value, "Target"), at(m.value, "Target")) &&
                at(e.value, "Image") != NULL)
                return true;
        }
    }
    return false;
}

bool stack_paths_fill(const json_t *stack, const char *volume)
{
    EACH_FIELD (s, at(stack, "services")) {
        json_auto_t *sidecars = stack_get_sidecars(s.value);

        if (container_fills(at(s.value, STACK_CONTAINER), volume))
            return true;
        EACH_ITEM (sidecar, sidecars) {
            if (container_fills(at(sidecar.value, "ContainerSpec"), volume))
                return true;
        }
    }
    return false;
}
