/* A Compose file does not say that a service was renamed, and some users deploy several files into
 * one stack. So a service counts as the new name of another only if it begins to write to that one's
 * files, and the two are alike. The surer it is that the files are an edit of those that had the old
 * service, the less alike they need to be. test_stack_renames.c has the cases. */
#include "node/client/stack/plan/renames.h"

#include <string.h>

#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "node/shared/object/host_access.h"

/* What two services have in common; each value counts for more than those before it. */
enum likeness { UNRELATED, SAME_FILES, SAME_MOUNT, SAME_PROGRAM, SAME_SETTINGS };

static bool keeps_running(const json_t *spec)
{
    const json_t *replicas = at(spec, "Mode.Replicated.Replicas");

    return spec != NULL && !stack_is_job(spec) &&
           (replicas == NULL || json_integer_value(replicas) > 0);
}

static bool writes_data(const json_t *mount)
{
    const char *source = text_at(mount, "Source");

    /* A template that names the service or the task gives each service another volume. */
    if (json_is_true(at(mount, "ReadOnly")) || *source == '\0' ||
        strstr(source, ".Service.") != NULL || strstr(source, ".Task.ID") != NULL ||
        strstr(source, ".Task.Name") != NULL)
        return false;
    return text_is(mount, "Type", "volume") ||
           (text_is(mount, "Type", "bind") && !host_access_is_system_path(source));
}

static bool agree_on(const json_t *a, const json_t *b, const char *member)
{
    return at(a, member) == at(b, member) || json_equal(at(a, member), at(b, member));
}

/* Built images are named after their services, so they all count as one repository. */
static struct slice repository_of(const json_t *container)
{
    const char *image = text_at(container, "Image");

    return slice_equal(reference_registry(image), slice_of_str(CLUSTER_REGISTRY))
               ? reference_registry(image)
               : reference_untagged(reference_familiar(image));
}

/* Without a command, an image usually runs the program that it is named after. */
static struct slice program_of(const json_t *container)
{
    const char *first = str_or(text_at(json_array_get(at(container, "Command"), 0), ""),
                               text_at(json_array_get(at(container, "Args"), 0), ""));
    const struct slice path =
        *first == '\0' || *first == '-' ? repository_of(container) : slice_of_str(first);
    size_t start = path.len;

    while (start > 0 && path.ptr[start - 1] != '/')
        start--;
    return slice_of(path.ptr + start, path.len - start);
}

/* The tag of a built image is the fingerprint of its sources. */
static struct slice tag_of(const json_t *container)
{
    const char *image = text_at(container, "Image"), *tag = image + reference_untagged(image).len;

    return slice_of(tag, strcspn(tag, "@"));
}

static enum likeness compare_programs(const json_t *a, const json_t *b)
{
    const bool are_built = slice_equal(repository_of(a), slice_of_str(CLUSTER_REGISTRY));

    if (!slice_equal(repository_of(a), repository_of(b)) ||
        !slice_equal(program_of(a), program_of(b)))
        return SAME_MOUNT;
    return agree_on(a, b, "Command") && agree_on(a, b, "Args") && agree_on(a, b, "Env") &&
                   (!are_built || slice_equal(tag_of(a), tag_of(b)))
               ? SAME_SETTINGS
               : SAME_PROGRAM;
}

static enum likeness compare_mounts(const json_t *a, const json_t *b)
{
    if (!writes_data(a) || !writes_data(b) || !agree_on(a, b, "Source") ||
        !text_is(a, "VolumeOptions.Subpath", text_at(b, "VolumeOptions.Subpath")))
        return UNRELATED;
    return slice_equal(stack_mount_target(a), stack_mount_target(b)) ? SAME_MOUNT : SAME_FILES;
}

static enum likeness compare_containers(const json_t *a, const json_t *b)
{
    enum likeness most = UNRELATED;

    EACH_ITEM (ours, at(a, "Mounts")) {
        EACH_ITEM (theirs, at(b, "Mounts")) {
            const enum likeness found = compare_mounts(ours.value, theirs.value);

            most = MAX(most, found);
        }
    }
    if (most == SAME_FILES) /* a program's data may be mounted elsewhere from now on */
        return compare_programs(a, b) >= SAME_PROGRAM ? SAME_PROGRAM : most;
    return most == SAME_MOUNT ? compare_programs(a, b) : most;
}

static enum likeness compare_services(const json_t *a, const json_t *b)
{
    json_auto_t *of_a = keeps_running(a) ? stack_containers(a) : NULL,
                *of_b = keeps_running(b) ? stack_containers(b) : NULL;
    enum likeness most = UNRELATED;

    EACH_FIELD (ours, of_a) {
        EACH_FIELD (theirs, of_b) {
            const enum likeness found = compare_containers(ours.value, theirs.value);

            most = MAX(most, found);
        }
    }
    return most;
}

static bool has_alias(const json_t *spec, const json_t *alias)
{
    EACH_ITEM (network, at(spec, "TaskTemplate.Networks")) {
        EACH_ITEM (own, at(network.value, "Aliases")) {
            if (json_equal(own.value, alias))
                return true;
        }
    }
    return false;
}

static bool share_an_alias(const json_t *a, const json_t *b)
{
    EACH_ITEM (network, at(a, "TaskTemplate.Networks")) {
        EACH_ITEM (alias, at(network.value, "Aliases")) {
            if (has_alias(b, alias.value))
                return true;
        }
    }
    return false;
}

/* How alike a new service must be to take the place of `left`. */
static enum likeness likeness_needed(const json_t *current, const json_t *wanted,
                                     const json_t *left)
{
    bool is_edit = false, is_only_writer = true;

    EACH_FIELD (s, at(current, "services")) {
        is_edit = is_edit || stack_get(wanted, "services", s.key) != NULL;
        is_only_writer =
            is_only_writer && (s.value == left || compare_services(s.value, left) < SAME_MOUNT);
    }
    if (is_edit && is_only_writer)
        return SAME_MOUNT;
    return is_edit || json_is_true(at(wanted, "IsMainFile")) ? SAME_PROGRAM : SAME_SETTINGS;
}

struct stack_successor stack_find_successor(const json_t *current, const json_t *wanted,
                                            const char *name)
{
    const json_t *left = stack_get(current, "services", name);
    struct stack_successor found = { 0 };

    EACH_FIELD (s, at(wanted, "services")) {
        const enum likeness likeness = compare_services(left, s.value);
        const bool wrote_before =
            compare_services(left, stack_get(current, "services", s.key)) != UNRELATED;

        if (likeness == UNRELATED || (wrote_before && found.service != NULL))
            continue;
        found.service = s.key;
        found.is_renamed =
            !wrote_before && stack_get(wanted, "Inactive", name) == NULL &&
            (share_an_alias(left, s.value) || likeness >= likeness_needed(current, wanted, left));
        if (found.is_renamed)
            return found;
    }
    return found;
}

/* Whether the new service `name` is the service `left` of `current` under another name. The two may
 * have no files in common yet, so they have to be as alike as they can be. */
static bool continues(const json_t *current, const json_t *wanted, const char *left,
                      const char *name)
{
    const json_t *a = stack_get(current, "services", left),
                 *b = stack_get(wanted, "services", name);
    struct stack_successor next;

    if (stack_get(wanted, "services", left) != NULL ||
        stack_get(wanted, "Inactive", left) != NULL ||
        stack_get(current, "services", name) != NULL || !keeps_running(a) || !keeps_running(b))
        return false;
    next = stack_find_successor(current, wanted, left);
    if (next.is_renamed)
        return strcmp(next.service, name) == 0;
    return share_an_alias(a, b) ||
           (compare_programs(at(a, STACK_CONTAINER), at(b, STACK_CONTAINER)) == SAME_SETTINGS &&
            likeness_needed(current, wanted, a) < SAME_SETTINGS);
}

json_t *stack_find_predecessor(const json_t *current, const json_t *wanted, const char *name)
{
    const char *found = NULL;

    EACH_FIELD (s, at(current, "services")) {
        if (!continues(current, wanted, s.key, name))
            continue;
        if (found != NULL)
            return NULL;
        found = s.key;
    }
    EACH_FIELD (s, found == NULL ? NULL : at(wanted, "services")) {
        if (strcmp(s.key, name) != 0 && continues(current, wanted, found, s.key))
            return NULL;
    }
    return found == NULL ? NULL : stack_get(current, "services", found);
}
