/* Keeps a service's host name and anonymous volumes the same from one deploy to the next, even
 * though the Compose file does not specify them. Applications written for Compose rely on that. */
#include "node/client/stack/plan/kept.h"

#include <stdlib.h>
#include <string.h>

#include "base/unconst.h"
#include "node/client/stack/plan/renames.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/kept_mounts.h"
#include "node/shared/object/saved_folders.h"
#include "node/shared/object/slot_name.h"

#define HOSTNAME STACK_CONTAINER ".Hostname"

static bool is_read_as_compose(const json_t *spec)
{
    return stack_get(spec, "Labels", LABEL_STACK_READING) != NULL;
}

static json_t *held_spec(const struct stack_plan *plan, const json_t *spec)
{
    return stack_get(plan->current, "services", text_at(spec, "Name"));
}

/* --- Names */

/* Adds the network alias STACK-SERVICE-1 to a service with one replica and no autoscaling. Compose
 * gives that name to a service's first container, and other services may connect to it. The alias
 * is omitted if the host name template already expands to that name. */
static void add_numbered_alias(const struct stack_plan *plan, json_t *spec)
{
    const char *stack = stack_label(spec, STACK_LABEL), *name = text_at(spec, "Name");
    const char *key = name + MIN(strlen(stack) + 1, strlen(name));
    json_auto_t *alias = json_sprintf("%s-%s-1", stack, key),
                *usual = json_sprintf("%s-%s-{{.Task.Slot}}", stack, key);

    if (number_at(spec, "Mode.Replicated.Replicas") != 1 || json_equal(at(spec, HOSTNAME), usual) ||
        stack_get(spec, "Labels", LABEL_AUTOSCALE_MAX) != NULL)
        return;
    EACH_ITEM (network, at(spec, "TaskTemplate.Networks")) {
        if (stack_get(plan->wanted, "networks", text_at(network.value, "Target")) != NULL)
            stack_add_alias(network.value, text_at(alias, ""));
    }
}

void stack_keep_names(const struct stack_plan *plan, json_t *spec)
{
    char usual[SLOT_NAME_MAX];

    if (!is_read_as_compose(spec))
        return;
    slot_name_template(text_at(spec, "Name"),
                       at(spec, "Mode.Global") != NULL || at(spec, "Mode.GlobalJob") != NULL,
                       usual);
    if (text_is(spec, HOSTNAME, ""))
        spec_put(spec, HOSTNAME,
                 json_string(str_or(text_at(held_spec(plan, spec), HOSTNAME), usual)));
    add_numbered_alias(plan, spec);
}

/* --- The volumes of other services */

/* Returns the mount in `list` that has the same target path as the mount `like`, or NULL. */
static const json_t *find_target(const json_t *list, const json_t *like)
{
    EACH_ITEM (m, list) {
        if (slice_equal(stack_mount_target(m.value), stack_mount_target(like)))
            return m.value;
    }
    return NULL;
}

static const json_t *mount_at(const json_t *container, const json_t *like)
{
    return find_target(at(container, "Mounts"), like);
}

/* Returns the files and folders that the container mounts from the Compose project, as listed in
 * LABEL_FILES. The caller owns the array. */
static json_t *files_of(const json_t *container)
{
    json_t *entries = json_loads(stack_label(container, LABEL_FILES), 0, NULL);

    return entries == NULL ? json_array() : entries;
}

/* Returns a copy of `mount` for a service that inherits it through `volumes_from`. The source
 * service may have one volume per replica. The result then names the first replica's volume, as in
 * Compose. */
static json_t *shared_mount(const json_t *mount, bool is_read_only)
{
    const char *source = text_at(mount, "Source"), *slot = strstr(source, IMAGE_VOLUME_OF_SLOT);
    json_t *copy = json_deep_copy(mount);

    if (slot != NULL)
        spec_put(copy, "Source", json_stringn(source, (size_t)(slot - source)));
    if (is_read_only)
        spec_put(copy, "ReadOnly", json_true());
    return copy;
}

void stack_share_volumes(const json_t *source, bool is_read_only, json_t *spec)
{
    json_t *container = spec_at(spec, STACK_CONTAINER);
    json_auto_t *own = files_of(container), *theirs = files_of(at(source, STACK_CONTAINER));
    json_auto_t *files = json_copy(own);
    char *text;

    EACH_ITEM (entry, theirs) {
        if (find_target(own, entry.value) == NULL && mount_at(container, entry.value) == NULL)
            (void)json_array_append(files, entry.value);
    }
    EACH_ITEM (m, at(source, STACK_CONTAINER ".Mounts")) {
        if (!text_is(m.value, "Type", "tmpfs") && find_target(own, m.value) == NULL &&
            mount_at(container, m.value) == NULL)
            (void)json_array_append_new(spec_array(container, "Mounts"),
                                        shared_mount(m.value, is_read_only));
    }
    text = json_array_size(files) == 0 ? NULL : json_dumps(files, JSON_COMPACT);
    if (text != NULL)
        (void)json_object_set_new(spec_object(container, "Labels"), LABEL_FILES, json_string(text));
    free(text);
}

/* --- The volumes of images */

/* Returns the volumes that the image declares; the caller owns the result. The API lists the
 * volumes of a multi-platform image only if the request names a digest, so such an image needs a
 * second request. */
static json_t *look_up(const struct stack_cluster *cluster, const char *image)
{
    json_auto_t *answer = cluster->describe(cluster->api, image), *pinned = NULL;

    if (answer == NULL || at(answer, "Volumes") != NULL || strchr(image, '@') != NULL)
        return json_incref(spec_at(answer, "Volumes"));
    pinned = json_sprintf("%s@%s", image, text_at(answer, "Descriptor.digest"));
    return pinned == NULL ? NULL : look_up(cluster, text_at(pinned, ""));
}

/* Returns the VOLUME paths of the images in `spec`, as an array that the caller owns. It has one
 * item per container: a list of paths, or null if they are unknown. The array is empty if the
 * service has Swarm semantics.
 *
 * The paths come from "ImageVolumes" in `plan->wanted`, or else from the cluster. */
static json_t *look_up_volumes(const struct stack_cluster *cluster, const struct stack_plan *plan,
                               const json_t *spec)
{
    json_auto_t *containers = is_read_as_compose(spec) ? stack_containers(spec) : NULL;
    json_t *declared = json_array();

    EACH_FIELD (c, containers) {
        json_t *paths = json_incref(stack_get(plan->wanted, "ImageVolumes", c.key));

        if (paths == NULL && cluster != NULL)
            paths = look_up(cluster, text_at(c.value, "Image"));
        /* Do not warn about an image that the stack builds itself. Such an image may be missing
         * during `stack diff`, which builds nothing and has already told the user so. */
        if (paths == NULL && cluster != NULL && stack_get(plan->wanted, "Builds", c.key) == NULL)
            (void)stack_report("warning: service %s: cannot find out which volumes the image %s "
                               "declares. Data at a VOLUME path that is new in this image will "
                               "stay on its node, without a second copy. Check that the image can "
                               "be pulled, and then deploy again",
                               c.key, text_at(c.value, "Image"));
        (void)json_array_append_new(declared, paths == NULL ? json_null() : paths);
    }
    return declared;
}

/* As look_up_volumes(), for the images that the containers of `spec` have now. It asks only where that can matter. */
static json_t *look_up_former(const struct stack_cluster *cluster, const json_t *spec,
                              const json_t *held_service, const json_t *declared)
{
    json_auto_t *containers = stack_containers(spec), *held = stack_containers(held_service);
    json_t *formerly = json_array();

    EACH_FIELD (c, containers) {
        const json_t *now = json_object_get(held, c.key);
        json_t *paths = json_array_get(declared, json_array_size(formerly));

        if (json_equal(at(now, "Image"), at(c.value, "Image")))
            paths = json_incref(paths);
        else if (cluster != NULL && json_is_array(paths) && json_array_size(at(now, "Mounts")) > 0)
            paths = look_up(cluster, text_at(now, "Image"));
        else
            paths = NULL;
        (void)json_array_append_new(formerly, paths == NULL ? json_null() : paths);
    }
    return formerly;
}

static bool is_unnamed_in_files(const struct stack_plan *plan, const json_t *mount)
{
    const char *source = text_at(mount, "Source");

    return text_is(mount, "Type", "volume") && image_volumes_is_name(source) &&
           stack_get(plan->wanted, "DeclaredVolumes", source) == NULL;
}

/* Appends the VOLUME paths of a container's image to `out`. The array `declared` normally lists
 * them.
 *
 * If the image could not be inspected, `declared` is null. The function then appends the paths at
 * which the currently deployed container, `held`, has anonymous volumes. The deploy thus keeps
 * those volumes. */
static int list_paths(const struct stack_plan *plan, const json_t *declared, const json_t *held,
                      struct str_list *out)
{
    int rc = 0;

    EACH_ITEM (path, declared)
        rc = rc < 0 ? rc : str_list_append(out, text_at(path.value, ""));
    EACH_ITEM (m, json_is_array(declared) ? NULL : at(held, "Mounts")) {
        if (rc == 0 && is_unnamed_in_files(plan, m.value))
            rc = str_list_append(out, text_at(m.value, "Target"));
    }
    return rc;
}

/* Fills `out` with the volume names that are already taken. A name is taken if one of the
 * stack's services mounts it, or if the Compose files declare it. */
static int list_taken(const json_t *stack, struct str_list *out)
{
    int rc = 0;

    EACH_FIELD (v, at(stack, "DeclaredVolumes"))
        rc = rc < 0 ? rc : str_list_append(out, v.key);
    EACH_FIELD (s, at(stack, "services")) {
        json_auto_t *containers = stack_containers(s.value);

        EACH_FIELD (c, containers) {
            EACH_ITEM (m, at(c.value, "Mounts"))
                rc = rc < 0 ? rc : str_list_append(out, text_at(m.value, "Source"));
        }
    }
    return rc;
}

/* Names the anonymous volumes in the JSON `spec`, by calling image_volumes_name(). Only the
 * ContainerSpec changes. `held` is the currently deployed spec, or NULL. */
static int rewrite(struct image_volumes in, json_t *held, json_t *spec, struct errmsg *why)
{
    struct service_spec now = { 0 }, next = { 0 };
    json_t *container = NULL;
    int rc = fields_from_json(&service_spec_type, spec, FIELDS_JSON_STRICT, &next, why);

    if (rc == 0 && held != NULL) {
        rc = fields_from_json(&service_spec_type, held, FIELDS_JSON_PLAIN, &now, why);
        in.now = &now;
    }
    if (rc == 0)
        rc = image_volumes_name(&in, &next, why);
    if (rc == 0)
        rc = fields_to_json(&task_container_type, next.task.container, FIELDS_JSON_SECRETS,
                            &container);
    if (rc == 0)
        spec_put(spec, STACK_CONTAINER, container);
    fields_deinit(&service_spec_type, &now);
    fields_deinit(&service_spec_type, &next);
    return rc;
}

static void note_new(struct stack_plan *plan, const char *owner, const json_t *mount,
                     bool is_of_image)
{
    const char *source = text_at(mount, "Source");
    const size_t len = strcspn(source, "{");

    (void)json_array_append_new(
        plan->notes,
        json_sprintf(
            "+ path %s:%s is %s, and is kept in the volume %.*s%s", owner, text_at(mount, "Target"),
            is_of_image ? "declared as a VOLUME by the image" : "an anonymous volume", (int)len,
            source,
            source[len] == '\0' ? ""
                                : "; further replicas get their own volumes, with the replica "
                                  "number appended to that name"));
}

static void note_left(struct stack_plan *plan, const char *owner, const json_t *mount)
{
    const char *source = text_at(mount, "Source");
    const int len = (int)strcspn(source, "{");

    (void)json_array_append_new(
        plan->notes, json_sprintf("- path %s:%s is no longer declared as a volume by the image or "
                                  "the Compose files. Its data stays in the volume %.*s; to use "
                                  "the data, declare a volume with `name: %.*s` and mount that",
                                  owner, text_at(mount, "Target"), len, source, len, source));
}

/* Adds a note to the plan for each anonymous volume that a container gains or loses. `given` is the
 * container in the Compose files, `held` is the one now deployed, and `wanted` is the one after
 * this deploy. */
static void note_changes(struct stack_plan *plan, const char *owner, const json_t *given,
                         const json_t *held, const json_t *wanted)
{
    EACH_ITEM (m, at(wanted, "Mounts")) {
        const json_t *written = mount_at(given, m.value);

        if (text_is(m.value, "Type", "volume") && text_is(written, "Source", "") &&
            !text_is(mount_at(held, m.value), "Source", text_at(m.value, "Source")))
            note_new(plan, owner, m.value, written == NULL);
    }
    EACH_ITEM (m, at(held, "Mounts")) {
        if (is_unnamed_in_files(plan, m.value) && mount_at(wanted, m.value) == NULL)
            note_left(plan, owner, m.value);
    }
}

/* Returns the spec whose anonymous volumes `spec` keeps: its own, also from before `stack rm`, or that of
 * its former name. */
static json_t *spec_with_volumes(const struct stack_plan *plan, const json_t *spec)
{
    const char *name = text_at(spec, "Name");
    json_t *held = held_spec(plan, spec), *former = stack_get(plan->wanted, "Former", name);

    if (held != NULL)
        return held;
    return is_read_as_compose(former) ? former
                                      : stack_find_predecessor(plan->current, plan->wanted, name);
}

/* With Swarm's reading, only a restore names an anonymous volume; see image_volumes_mount(). The
 * service keeps that volume until the files mount something else there. */
static void keep_restored(const struct stack_plan *plan, json_t *spec)
{
    json_t *container = spec_at(spec, STACK_CONTAINER);

    EACH_ITEM (m, at(held_spec(plan, spec), STACK_CONTAINER ".Mounts")) {
        json_t *written = unconst(mount_at(container, m.value));

        if (!is_unnamed_in_files(plan, m.value) ||
            stack_get(at(m.value, "VolumeOptions"), "Labels", LABEL_VOLUME_CACHE) == NULL)
            continue;
        if (written == NULL && at(container, "Mounts") == NULL)
            spec_put(container, "Mounts", json_array());
        if (written == NULL)
            (void)json_array_append_new(spec_at(container, "Mounts"), json_deep_copy(m.value));
        else if (text_is(written, "Type", "volume") && text_is(written, "Source", ""))
            (void)json_object_update_new(written, json_deep_copy(m.value));
    }
}

static void keep_stand_ins_of(const char *stack, const json_t *held, json_t *container)
{
    EACH_ITEM (m, at(container, "Mounts")) {
        const json_t *now = mount_at(held, m.value);
        json_auto_t *is_read_only = json_incref(spec_at(m.value, "ReadOnly"));

        if (!text_is(now, "Type", "volume") ||
            !restored_stands_for(stack, text_at(now, "Source"), text_at(m.value, "Source")))
            continue;
        (void)json_object_clear(m.value);
        (void)json_object_update_new(m.value, json_deep_copy(now));
        spec_put(m.value, "ReadOnly", json_incref(is_read_only));
    }
}

/* A restore mounts a volume in place of a host's folder, or of another node's volume. The files still name
 * those, and the service would start without its data on them. */
static void keep_stand_ins(const struct stack_plan *plan, json_t *spec)
{
    const char *stack = stack_label(spec, STACK_LABEL);
    const json_t *held = held_spec(plan, spec);
    json_auto_t *held_sidecars = NULL;
    json_t *sidecars = stack_get_sidecars(spec);

    if (held == NULL)
        held = stack_get(plan->wanted, "Former", text_at(spec, "Name"));
    held_sidecars = stack_get_sidecars(held);
    keep_stand_ins_of(stack, at(held, STACK_CONTAINER), spec_at(spec, STACK_CONTAINER));
    EACH_ITEM (sidecar, sidecars) {
        EACH_ITEM (other, held_sidecars) {
            if (text_is(sidecar.value, "Name", text_at(other.value, "Name")))
                keep_stand_ins_of(stack, at(other.value, "ContainerSpec"),
                                  spec_at(sidecar.value, "ContainerSpec"));
        }
    }
    stack_put_sidecars(spec, sidecars);
}

bool stack_may_start_empty(const struct stack_plan *plan, const json_t *spec)
{
    EACH_ITEM (name, at(plan->wanted, "StartEmpty")) {
        if (json_equal(name.value, at(spec, "Name")))
            return true;
    }
    return false;
}

/* Only a deploy is refused. A diff warns, and a rollback returns to the data. */
static bool check_move(const struct stack_plan *plan, const json_t *spec, const char *moved)
{
    if (moved[0] == '\0' || plan->is_rollback || stack_may_start_empty(plan, spec))
        return true;
    (void)stack_report("%s%s", plan->is_deploy ? "" : "warning: ", moved);
    return !plan->is_deploy;
}

bool stack_keep_volumes(struct stack_plan *plan, json_t *spec, const json_t *declared,
                        const json_t *formerly)
{
    json_auto_t *given = NULL, *before = NULL, *held = NULL, *wanted = NULL;
    struct str_list paths[TASK_CONTAINERS_MAX] = { { 0 } }, taken = { 0 };
    struct str_list former_paths[TASK_CONTAINERS_MAX] = { { 0 } };
    struct errmsg why = { "out of memory" }, moved = { "" };
    struct image_volumes in = { .taken = &taken, .moved = &moved };
    size_t count = 0;
    int rc;

    keep_stand_ins(plan, spec);
    if (!is_read_as_compose(spec)) {
        keep_restored(plan, spec);
        if (!plan->is_rollback) /* the managers have written it; without it, this does nothing */
            (void)json_object_set(
                spec_at(spec, "Labels"), LABEL_EXPECTED_VOLUMES,
                stack_get(held_spec(plan, spec), "Labels", LABEL_EXPECTED_VOLUMES));
        return true;
    }
    given = stack_containers(spec);
    before = json_deep_copy(spec_with_volumes(plan, spec));
    if (before != NULL)
        spec_put(before, "Name", json_string(text_at(spec, "Name")));
    held = stack_containers(before);
    rc = list_taken(plan->wanted, &taken);
    if (rc == 0)
        rc = list_taken(plan->current, &taken);
    EACH_FIELD (c, given) {
        if (rc < 0 || count == TASK_CONTAINERS_MAX)
            continue;
        in.declared[count] = &paths[count];
        rc = list_paths(plan, json_array_get(declared, count), json_object_get(held, c.key),
                        &paths[count]);
        if (rc == 0 && json_is_array(json_array_get(formerly, count))) {
            in.formerly[count] = &former_paths[count];
            rc = list_paths(plan, json_array_get(formerly, count), NULL, &former_paths[count]);
        }
        count++;
    }
    if (rc == 0)
        rc = rewrite(in, before, spec, &why);
    wanted = rc == 0 ? stack_containers(spec) : NULL;
    EACH_FIELD (c, wanted)
        note_changes(plan, c.key, json_object_get(given, c.key), json_object_get(held, c.key),
                     c.value);
    while (count-- > 0) {
        str_list_clear(&paths[count]);
        str_list_clear(&former_paths[count]);
    }
    str_list_clear(&taken);
    return rc == 0 ? check_move(plan, spec, moved.text)
                   : stack_report("%s: %s", text_at(spec, "Name"), why.text);
}

/* --- Rollbacks */

bool stack_keep_converted(struct stack_plan *plan, json_t *spec)
{
    struct service_spec now = { 0 }, earlier = { 0 };
    json_t *held = held_spec(plan, spec), *container = NULL;
    struct errmsg why = { "out of memory" };
    int rc;

    if (!is_read_as_compose(held))
        return true;
    rc = fields_from_json(&service_spec_type, held, FIELDS_JSON_PLAIN, &now, &why);
    if (rc == 0)
        rc = fields_from_json(&service_spec_type, spec, FIELDS_JSON_PLAIN, &earlier, &why);
    if (rc == 0)
        rc = kept_mounts_carry(&now, &earlier, &why);
    if (rc > 0 && (rc = fields_to_json(&task_container_type, earlier.task.container,
                                       FIELDS_JSON_SECRETS, &container)) == 0) {
        spec_put(spec, STACK_CONTAINER, container);
        (void)json_object_set(spec_object(spec, "Labels"), LABEL_STACK_READING,
                              stack_get(held, "Labels", LABEL_STACK_READING));
        (void)json_array_append_new(
            plan->notes, json_sprintf("note: service %s keeps its volumes, because they have all "
                                      "that it has written since that revision",
                                      text_at(spec, "Name")));
    }
    fields_deinit(&service_spec_type, &now);
    fields_deinit(&service_spec_type, &earlier);
    return rc == 0 || stack_report("%s: %s", text_at(spec, "Name"), why.text);
}

/* --- All of it */

bool stack_complete(const struct stack_cluster *cluster, struct stack_plan *plan, const char *name,
                    json_t *done)
{
    json_t *spec = stack_get(plan->wanted, "services", name),
           *held = stack_get(plan->current, "services", name);
    json_auto_t *declared = NULL, *formerly = NULL;

    if (json_object_get(done, name) != NULL)
        return true;
    if (json_object_set_new(done, name, json_true()) < 0)
        return stack_report("out of memory");
    EACH_FIELD (source, stack_get(plan->wanted, "VolumesFrom", name)) {
        if (!stack_complete(cluster, plan, source.key, done))
            return false;
        stack_share_volumes(stack_get(plan->wanted, "services", source.key),
                            json_is_true(source.value), spec);
    }
    if (held != NULL && cluster != NULL)
        cluster->carry_over(cluster->api, held, spec);
    stack_keep_names(plan, spec);
    declared = look_up_volumes(cluster, plan, spec);
    formerly = look_up_former(cluster, spec, spec_with_volumes(plan, spec), declared);
    return stack_keep_volumes(plan, spec, declared, formerly);
}

bool stack_plan_complete_new(json_t *wanted)
{
    json_auto_t *done = json_object(), *notes = json_array();
    struct stack_plan plan = { .wanted = wanted, .notes = notes };

    EACH_FIELD (s, at(wanted, "services")) {
        if (!stack_complete(NULL, &plan, s.key, done))
            return false;
    }
    return true;
}
