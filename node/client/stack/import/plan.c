/* Plans the import of a Compose project. A "key" is the name of a service or volume in the Compose
 * files.
 *
 * Invariants:
 *   - Every writable volume or bind mount of the stack is either copied or left in place. If it is
 *     left in place, its service is constrained to this node. System paths and volumes on a file
 *     server need no such constraint.
 *   - The Compose files must match the running containers. Otherwise the stack would start with
 *     different data or passwords. */
#include "node/client/stack/import/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/import/compare.h"
#include "node/client/stack/import/docker.h"
#include "node/client/stack/import/sharing.h"
#include "node/client/stack/plan/kept.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/sidecar.h"

struct planner {
    const struct import_facts *f;
    json_t *plan;
    /* The stack as it will be deployed, except that its bind mounts are not yet replaced. */
    const json_t *bound;
    /* The stack after stack_paths_apply() has replaced the bind mounts. */
    const json_t *moved;
    json_t *specs; /* Compose service name -> container spec, for services with a container */
    struct errmsg *why;
};

static json_t *member(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        (void)json_object_set_new(object, key, json_object());
    return json_object_get(object, key);
}

static json_t *override_of(const struct planner *p, const char *service)
{
    return member(spec_object(p->plan, "Override.services"), service);
}

static void note(const struct planner *p, json_t *text)
{
    EACH_ITEM (said, at(p->plan, "Notes")) {
        if (json_equal(said.value, text)) {
            json_decref(text);
            return;
        }
    }
    (void)json_array_append_new(spec_array(p->plan, "Notes"), text);
}

/* --- Services */

static json_t *scoped(const json_t *stack, const char *key)
{
    return stack_scoped_name(text_at(stack, "Name"), key);
}

const json_t *import_service_of(const json_t *stack, const char *key)
{
    json_auto_t *name = scoped(stack, key);

    EACH_FIELD (m, at(stack, "services")) {
        json_auto_t *sidecars = stack_get_sidecars(m.value);

        if (text_is(name, "", m.key))
            return m.value;
        EACH_ITEM (sidecar, sidecars) {
            if (text_is(sidecar.value, "Name", key))
                return m.value;
        }
    }
    return NULL;
}

json_t *import_container_spec(const json_t *stack, const char *key)
{
    const json_t *service = import_service_of(stack, key);
    json_auto_t *sidecars = stack_get_sidecars(service);

    EACH_ITEM (sidecar, sidecars) {
        if (text_is(sidecar.value, "Name", key))
            return json_deep_copy(at(sidecar.value, "ContainerSpec"));
    }
    return json_deep_copy(at(service, STACK_CONTAINER));
}

static bool has_key_survive(const json_t *stack)
{
    EACH_FIELD (s, at(stack, "services")) {
        if (stack_get(s.value, "Labels", LABEL_SURVIVE) == NULL)
            return false;
    }
    return true;
}

static bool has_replicas(const json_t *service)
{
    return number_at(service, "Mode.Replicated.Replicas") > 1;
}

static void tie_to_node(const struct planner *p, const char *key, const char *reason)
{
    const json_t *service = import_service_of(p->f->stack, key);
    const char *name = text_at(service, "Name");

    spec_put(override_of(p, str_or(stack_label(service, COMPOSE_KEY_LABEL),
                                   name + strlen(text_at(p->f->stack, "Name")) + 1)),
             "deploy.placement.constraints",
             json_pack("[o]", json_sprintf("node.hostname==%s", p->f->node)));
    note(p, json_sprintf("%s stays on %s, because %s", name, p->f->node, reason));
}

static void tie_for_mount(const struct planner *p, const char *key, const char *source)
{
    char reason[1024];

    (void)snprintf(reason, sizeof(reason), "it mounts %.1000s", source);
    tie_to_node(p, key, reason);
}

/* Records in the plan that the stack uses a mount's files where they are, without a copy. `mount`
 * is from the spec, and `from` is its directory on this machine. */
static void leave_in_place(const struct planner *p, const json_t *mount, const char *from)
{
    const bool is_read_only = json_is_true(at(mount, "ReadOnly"));

    if (!is_read_only)
        spec_put(p->plan, "SharesFiles", json_true());
    if (!text_is(mount, "Type", "bind") || !host_access_is_system_path(from))
        (void)json_array_append_new(spec_array(p->plan, "Uncopied"),
                                    json_pack("{s:s, s:s, s:b}", "From", from, "What",
                                              text_at(mount, "Source"), "IsReadOnly",
                                              is_read_only));
}

static int compare_with_files(const struct planner *p, const json_t *c, const json_t *spec)
{
    const char *key = text_at(c, "Service");
    const struct import_pair pair = { c, import_service_of(p->f->stack, key), spec };
    const json_t *replicas = at(pair.service, "Mode.Replicated.Replicas");
    json_auto_t *dropped = import_compare_others(&pair);
    json_int_t running = 0;

    EACH_ITEM (what, dropped)
        note(p, json_sprintf("the container of %s has %s, which will be dropped because it is not "
                             "in the Compose files",
                             key, text_at(what.value, "")));
    EACH_ITEM (other, at(p->f->project, "Containers"))
        running += text_is(other.value, "Service", key) && docker_is_running(other.value);
    if (running > (replicas == NULL ? 1 : json_integer_value(replicas)))
        note(p, json_sprintf("service %s runs %lld containers under Docker, but the Compose files "
                             "ask for fewer. To keep the current number of containers after the "
                             "import, set `deploy.replicas` to that number",
                             key, (long long)running));
    return import_compare_essentials(&pair, p->why);
}

/* --- Names */

/* Returns whether Compose generated the container's name. Such a name has the form
 * PROJECT-SERVICE-NUMBER; Compose 1 uses underscores instead of hyphens. */
static bool is_numbered(const struct planner *p, const json_t *c)
{
    const char *name = text_at(c, "Name") + 1;

    for (const char *s = "-_"; *s != '\0'; s++) {
        json_auto_t *start =
            json_sprintf("%s%c%s%c", text_at(p->f->project, "Name"), *s, text_at(c, "Service"), *s);
        uint64_t number;

        if (strncmp(name, text_at(start, ""), json_string_length(start)) == 0 &&
            parse_uint(name + json_string_length(start), 0, UINT32_MAX, &number))
            return true;
    }
    return false;
}

static bool is_mentioned(const struct planner *p, const char *name)
{
    static const char *const lists[] = { "Config.Env", "Config.Cmd", "Config.Entrypoint" };

    EACH_ITEM (c, at(p->f->project, "Containers")) {
        for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
            EACH_ITEM (text, at(c.value, lists[i])) {
                if (strstr(text_at(text.value, ""), name) != NULL)
                    return true;
            }
        }
    }
    return false;
}

static bool has_alias(const json_t *service, const char *name)
{
    EACH_ITEM (network, at(service, "TaskTemplate.Networks")) {
        EACH_ITEM (alias, at(network.value, "Aliases")) {
            if (text_is(alias.value, "", name))
                return true;
        }
    }
    return false;
}

/* Keeps the container's name as a network alias, because other containers may connect to that name.
 * A generated name, such as app-db-1, is kept only for a single replica, and only if it occurs in
 * the environment, command or entrypoint of one of the project's containers. */
static void keep_name(const struct planner *p, const json_t *c, const json_t *service)
{
    const char *name = text_at(c, "Name") + 1, *key = text_at(c, "Service");

    if (strcmp(name, key) == 0 || has_alias(service, name) ||
        (is_numbered(p, c) && (has_replicas(service) || !is_mentioned(p, name))))
        return;
    EACH_ITEM (network, at(c, "NetworkKeys"))
        (void)json_array_append_new(spec_array(member(spec_object(override_of(p, key), "networks"),
                                                      text_at(network.value, "")),
                                               "aliases"),
                                    json_string(name));
}

/* Returns whether the service can keep the host name of its Docker container. Programs such as
 * RabbitMQ find their data by the host name. A service with several replicas cannot keep the name,
 * because each container had its own, and a spec has room for only one. */
static bool can_keep_host_name(const json_t *service)
{
    return !has_replicas(service) && at(service, "Mode.Global") == NULL;
}

void import_add_identity(json_t *stack, const json_t *project)
{
    EACH_ITEM (c, at(project, "Containers")) {
        json_auto_t *name = scoped(stack, text_at(c.value, "Service"));
        json_t *service = stack_get(stack, "services", text_at(name, "")), *paths;
        const char *host = text_at(c.value, "Config.Hostname");

        if (stack_get(stack, "ImageVolumes", text_at(name, "")) != NULL)
            continue;
        if (service != NULL && *host != '\0' && can_keep_host_name(service) &&
            text_is(service, STACK_CONTAINER ".Hostname", ""))
            spec_put(service, STACK_CONTAINER ".Hostname", json_string(host));
        paths = json_array();
        EACH_FIELD (path, at(c.value, "ImageConfig.Volumes"))
            (void)json_array_append_new(paths, json_string(path.key));
        (void)json_object_set_new(spec_object(stack, "ImageVolumes"), text_at(name, ""), paths);
    }
}

/* Keeps a container's name as a network alias, and adds a note to the plan if its host name will
 * change. Skips sidecars, which share the names of their main service. */
static void keep_names(const struct planner *p, const json_t *c)
{
    json_auto_t *own = scoped(p->f->stack, text_at(c, "Service"));
    const json_t *service = stack_get(p->moved, "services", text_at(own, ""));

    if (service == NULL)
        return;
    keep_name(p, c, service);
    if (!can_keep_host_name(service) &&
        !text_is(service, STACK_CONTAINER ".Hostname", text_at(c, "Config.Hostname")))
        note(p, json_sprintf("the replicas of %s get new host names", text_at(c, "Service")));
}

/* --- Volumes */

static const json_t *copy_into(const struct planner *p, const char *volume)
{
    EACH_ITEM (copy, at(p->plan, "Copies")) {
        if (text_is(copy.value, "Volume", volume))
            return copy.value;
    }
    return NULL;
}

/* Records in the plan that a mount's files must be copied into `volume`.
 *   - `has`: the mount as Docker reports it.
 *   - `what`: a description for messages. This function takes ownership of it. */
static int copy_volume(const struct planner *p, const json_t *has, json_t *what, const char *volume,
                       bool is_external)
{
    json_auto_t *copy = json_pack("{s:s, s:o, s:s, s:b}", "From", text_at(has, "Source"), "What",
                                  what, "Volume", volume, "IsExternal", is_external);
    const json_t *before = copy_into(p, volume);

    if (before == NULL)
        (void)json_array_append(spec_array(p->plan, "Copies"), copy);
    else if (!text_is(before, "From", text_at(copy, "From")))
        return errmsg_set(
            p->why, ERR_CONFLICT,
            "%s and %s would both become the volume %s; run that service with one container first",
            text_at(before, "What"), text_at(copy, "What"), volume);
    return 0;
}

/* Records in the plan that an anonymous volume must be copied.
 *   - `has`: the volume's mount as Docker reports it.
 *   - `number`: the rank of the volume's container in its service, counting from 1. */
static int copy_unnamed_volume(const struct planner *p, const char *key, const json_t *has,
                               const char *volume, json_int_t number)
{
    const char *target = text_at(has, "Destination"), *slot = strstr(volume, IMAGE_VOLUME_OF_SLOT);
    const json_int_t slots =
        slot == NULL ? 1 : number_at(import_service_of(p->moved, key), "Mode.Replicated.Replicas");
    json_auto_t *name = NULL;

    if (number > MAX(slots, 1)) {
        note(p,
             json_sprintf("each Docker container of service %s has its own anonymous volume at %s, "
                          "but the imported service will have fewer such volumes. Only the volumes "
                          "of the first containers are copied. The other volumes stay in Docker",
                          key, target));
        return 0;
    }
    name = slot == NULL ? json_string(volume)
           : number == 1
               ? json_stringn(volume, (size_t)(slot - volume))
               : json_sprintf("%.*s-%lld", (int)(slot - volume), volume, (long long)number);
    return copy_volume(p, has, json_sprintf("the anonymous volume of %s at %s", key, target),
                       text_at(name, ""), false);
}

static bool is_same_target(const char *a, const char *b)
{
    size_t len = 0;

    while (a[len] != '\0' && a[len] == b[len])
        len++;
    return a[len + strspn(a + len, "/")] == '\0' && b[len + strspn(b + len, "/")] == '\0';
}

/* A spec and a container have different names for the member with the target. */
static const json_t *mount_at(const json_t *owner, const char *member_name, const char *target)
{
    EACH_ITEM (m, at(owner, "Mounts")) {
        if (is_same_target(text_at(m.value, member_name), target))
            return m.value;
    }
    return NULL;
}

/* Checks that Docker's volume and the Compose files agree on the `device` option. They may differ,
 * because Compose never updates an existing volume.
 *
 * Suppose that the volume has a device, but the files do not mention it. The import would then
 * treat it as an ordinary volume and copy it. That would fail, because Docker unmounts the device
 * when the project's containers stop. */
static int check_device(const struct planner *p, const json_t *has, const json_t *options)
{
    const char *name = text_at(has, "Name"), *device = text_at(has, "Options.device"),
               *wanted = text_at(options, "device");

    if (*device == '\0' && *wanted != '\0')
        return errmsg_set(p->why, ERR_CONFLICT,
                          "the Compose files mount volume %s from %.200s, but its data is in "
                          "Docker's own directory, because Docker created the volume without a "
                          "`device` option. To import that data, remove the volume's `driver_opts`",
                          name, wanted);
    /* If the Compose files give a relative `device`, skip the comparison. Docker has the absolute
     * form of that path, so the two strings would never match. */
    if (*device != '\0' && (*wanted == '\0' || (*wanted != '.' && !is_same_target(device, wanted))))
        return errmsg_set(p->why, ERR_CONFLICT,
                          "Docker mounts volume %s from %.200s, but the Compose files give the "
                          "volume a different `device`, or none. In the volume's definition, "
                          "remove any `external` and set `name: %s`. Then copy the Options from "
                          "`docker volume inspect %s` into `driver_opts`",
                          name, device, name, name);
    return 0;
}

/* Plans whether a Docker volume is copied or used in place. `has` is its mount in the Docker
 * container, and `wanted` is the matching mount in the stack. */
static int plan_volume(const struct planner *p, const char *service, const json_t *has,
                       const json_t *wanted, json_int_t number)
{
    const char *name = text_at(wanted, "Source");
    const json_t *options = at(wanted, "VolumeOptions.DriverConfig.Options");
    const bool is_external = at(wanted, "VolumeOptions.Labels") == NULL;

    if (!text_is(has, "Driver", "local"))
        return errmsg_set(p->why, ERR_UNSUPPORTED,
                          "volume %s has the driver %s, and Shoal has no plugins; copy its files "
                          "to a local volume first",
                          text_at(has, "Name"), text_at(has, "Driver"));
    if (check_device(p, has, options) < 0)
        return ERR_CONFLICT;
    /* Its files are on a server or in a folder of the host, and the stack mounts them from there. */
    if (text_at(options, "device")[0] != '\0') {
        leave_in_place(p, wanted, text_at(has, "Source"));
        if (strstr(text_at(options, "o"), "bind") != NULL ||
            strncmp(text_at(options, "device"), "/dev/", 5) == 0)
            tie_for_mount(p, service, text_at(options, "device"));
        return 0;
    }
    if (image_volumes_is_name(name) && stack_get(p->moved, "DeclaredVolumes", name) == NULL)
        return copy_unnamed_volume(p, service, has, name, number);
    return copy_volume(p, has, json_sprintf("Docker's volume %s", text_at(has, "Name")), name,
                       is_external);
}

/* --- Binds */

/* Returns the creation time of the oldest container that can write to `path`, or "". */
static const char *writable_since(const struct planner *p, const char *path)
{
    const char *oldest = "";

    EACH_ITEM (c, at(p->f->project, "Containers")) {
        const char *created = text_at(c.value, "Created");

        EACH_ITEM (m, at(c.value, "Mounts")) {
            if (json_is_true(at(m.value, "RW")) &&
                paths_overlap(paths_followed(p->f->roots, text_at(m.value, "Source")), path) &&
                (*oldest == '\0' || strcmp(created, oldest) < 0))
                oldest = created;
        }
    }
    return oldest;
}

/* Keeps later deploys from overwriting or removing files that the application has created, such as
 * its keys. Each deploy updates a "settings" path from the user's local files, but leaves a "data"
 * path alone (see paths.h). So `source` becomes a "data" path if the application seems to have
 * written to it, unless the user has listed the path under `paths` in x-shoal. */
static void protect_written_settings(const struct planner *p, const char *source, json_t *root)
{
    const char *since = writable_since(p, source), *path = text_at(root, "Path");

    if (!text_is(root, "Use", "settings") || *since == '\0' ||
        stack_get(p->f->stack, "PathSettings", source) != NULL ||
        !p->f->seems_written(source, since,
                             text_at(json_array_get(at(p->f->project, "Files"), 0), "")))
        return;
    spec_put(root, "Use", json_string("data"));
    note(p, json_sprintf("the application may have written to %s. To protect what it wrote, "
                         "deploys will not copy your local changes to that path. If you want "
                         "deploys to copy them, add `paths: {\"%s\": settings}` to x-shoal",
                         path, path));
}

/* Adds the bind-mounted path `source` to the plan. `root` says how the path will be stored.
 *
 * The import copies application data directly into a volume. A normal deploy would pack the files
 * into an image instead. That does not suit an import: the data may be large, and the running
 * containers keep changing it. */
static void plan_root(const struct planner *p, const char *source, json_t *root)
{
    protect_written_settings(p, source, root);
    (void)json_array_append_new(spec_array(p->plan, "Paths"), stack_paths_describe(root));
    if (at(root, "Volume") == NULL)
        (void)json_array_append_new(spec_array(p->plan, "Uncopied"),
                                    json_pack("{s:s, s:s, s:b}", "From", source, "What",
                                              text_at(root, "Path"), "IsReadOnly", true));
    else if (json_is_true(at(root, "Sends")))
        (void)json_array_append_new(spec_array(p->plan, "Copies"),
                                    json_pack("{s:s, s:s, s:s, s:O*}", "From", source, "What",
                                              text_at(root, "Path"), "Volume",
                                              text_at(root, "Volume"), "Name", at(root, "Name")));
    if (text_is(root, "Use", "data"))
        spec_put(root, "Sends", json_false());
}

/* Handles the bind mounts that stack_paths_apply() has not replaced. `moved` is the container's
 * spec after that call. The mounted files stay on this machine, so the service must run here too.
 * System paths are exempt from that rule; see host_access_is_system_path(). */
static void plan_remaining_binds(const struct planner *p, const char *service, const json_t *moved)
{
    EACH_ITEM (m, at(moved, "Mounts")) {
        const char *source = text_at(m.value, "Source");

        if (!text_is(m.value, "Type", "bind"))
            continue;
        if (view_is_socket(source) && !p->f->survives && !has_key_survive(p->f->stack))
            note(p, json_sprintf("%s keeps Docker's socket, which shows no container of the "
                                 "cluster; with --survive it would show those",
                                 service));
        leave_in_place(p, m.value, source);
        if (!host_access_is_system_path(source))
            tie_for_mount(p, service, source);
    }
}

/* --- Containers */

static int refuse_mount(const struct planner *p, const char *service, const char *target)
{
    return errmsg_set(p->why, ERR_CONFLICT,
                      "service %s: the mount at %s differs between the Compose files and the "
                      "Docker container. " IMPORT_UP_TO_DATE,
                      service, target);
}

static const char *last_part(const char *path)
{
    return strrchr(path, '/') == NULL ? path : strrchr(path, '/') + 1;
}

/* Returns whether the bind mount `bind` is really a secret or config of the service or of one of
 * its sidecars. Compose implements secrets and configs as read-only bind mounts. */
static bool delivers_file(const json_t *service, const json_t *bind)
{
    static const char *const lists[] = { STACK_CONTAINER ".Secrets", STACK_CONTAINER ".Configs" };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        EACH_ITEM (ref, at(service, lists[i])) {
            const char *path = text_at(ref.value, "File.Name");

            (void)sidecar_of_file(path, &path);
            if (strcmp(last_part(path), last_part(text_at(bind, "Destination"))) == 0)
                return !json_is_true(at(bind, "RW"));
        }
    }
    return false;
}

/* Finds what the Compose service named `key` mounts at the path `target`. For a sidecar, the main
 * container's mounts are searched too. Returns the mount, which the caller owns, or NULL. */
static json_t *find_mount(const json_t *stack, const char *key, const char *target)
{
    json_auto_t *spec = import_container_spec(stack, key);
    const json_t *own = mount_at(spec, "Target", target);

    return json_deep_copy(own != NULL ? own
                                      : mount_at(at(import_service_of(stack, key), STACK_CONTAINER),
                                                 "Target", target));
}

static int plan_mount(const struct planner *p, const char *key, const json_t *has,
                      json_int_t number)
{
    const char *target = text_at(has, "Destination");
    const bool is_bind = text_is(has, "Type", "bind"), is_volume = text_is(has, "Type", "volume");
    json_auto_t *wanted = find_mount(p->moved, key, target),
                *bound = find_mount(p->bound, key, target);
    const bool differs =
        bound == NULL
            ? is_volume || (is_bind && !delivers_file(import_service_of(p->bound, key), has))
            : !text_is(bound, "Type", text_at(has, "Type")) ||
                  (is_bind && !is_same_target(text_at(bound, "Source"), text_at(has, "Source")));

    if (differs)
        return refuse_mount(p, key, target);
    return is_volume ? plan_volume(p, key, has, wanted, number) : 0;
}

static int plan_mounts(const struct planner *p, const json_t *c, const json_t *spec,
                       json_int_t number)
{
    const char *service = text_at(c, "Service");
    int rc = 0;

    EACH_ITEM (m, at(c, "Mounts"))
        rc = rc < 0 ? rc : plan_mount(p, service, m.value, number);
    /* The container has those files in its own layer, and the stack would start without them. */
    EACH_ITEM (m, at(spec, "Mounts")) {
        if (rc == 0 && (text_is(m.value, "Type", "volume") || text_is(m.value, "Type", "bind")) &&
            mount_at(c, "Destination", text_at(m.value, "Target")) == NULL)
            rc = refuse_mount(p, service, text_at(m.value, "Target"));
    }
    return rc;
}

/* Without a mirror, each node would give the replicas an empty directory of that name. */
static void keep_replicas_together(const struct planner *p, const char *key, const json_t *spec)
{
    const json_t *service = import_service_of(p->f->stack, key);
    bool has_data = false;

    EACH_ITEM (m, at(spec, "Mounts"))
        has_data = has_data || copy_into(p, text_at(m.value, "Source")) != NULL;
    if (has_data && at(service, "Mode.Global") != NULL)
        tie_to_node(p, key, "the volume of a global service cannot move to another node");
    else if (has_data && has_replicas(service) && !p->f->survives &&
             strcmp(stack_label(service, LABEL_SURVIVE), "true") != 0)
        tie_to_node(
            p, key,
            "its replicas share files; with --survive they can move to another node together");
}

static int read_specs(const struct planner *p)
{
    EACH_ITEM (c, at(p->f->project, "Containers")) {
        const char *key = text_at(c.value, "Service");
        json_t *spec = import_container_spec(p->f->stack, key);

        /* A one-off container is the newest of its service, so its anonymous volumes would be the ones copied. */
        if (text_is(json_object_get(at(c.value, "Config.Labels"), "com.docker.compose.oneoff"), "",
                    "True")) {
            json_decref(spec);
            return errmsg_set(
                p->why, ERR_CONFLICT,
                "the container %s of `docker compose run` is running; wait for its end, or stop it",
                text_at(c.value, "Name") + 1);
        }
        if (spec == NULL && docker_is_running(c.value))
            return errmsg_set(p->why, ERR_CONFLICT,
                              "the container %s runs, but the files have no service %s; name its "
                              "--profile, or stop it",
                              text_at(c.value, "Name") + 1, key);
        if (spec != NULL)
            (void)json_object_set_new(p->specs, key, spec);
    }
    return 0;
}

/* The length of the longest chain of services that this one depends on. The files have no cycle. */
static size_t depth_of(const json_t *stack, const char *service, json_t *known)
{
    size_t depth = 0;

    if (json_object_get(known, service) != NULL)
        return (size_t)json_integer_value(json_object_get(known, service));
    EACH_FIELD (dependency, stack_get(stack, "After", service)) {
        const size_t below = depth_of(stack, dependency.key, known);

        depth = MAX(depth, below + 1);
    }
    (void)json_object_set_new(known, service, json_integer((json_int_t)depth));
    return depth;
}

static void add_to_order(const struct planner *p, json_t *c, json_t *depths)
{
    const size_t depth =
        depth_of(p->f->stack,
                 text_at(import_service_of(p->f->stack, text_at(c, "Service")), "Name"), depths);
    json_t *order = spec_array(p->plan, "Order"), *level;

    while (json_array_size(order) <= depth && json_array_append_new(order, json_array()) == 0)
        continue;
    level = json_array_get(order, depth);
    /* A container can join the network of another only while that one runs. */
    if (strncmp(text_at(c, "HostConfig.NetworkMode"), "container:", 10) == 0)
        (void)json_array_append(level, c);
    else
        (void)json_array_insert(level, 0, c);
}

static int plan_container(const struct planner *p, json_t *c, json_int_t number, json_t *depths)
{
    const char *key = text_at(c, "Service");
    const json_t *spec = json_object_get(p->specs, key);
    json_auto_t *moved = import_container_spec(p->moved, key);
    int rc = compare_with_files(p, c, spec);

    if (rc == 0)
        rc = plan_mounts(p, c, spec, number);
    if (number == 1)
        plan_remaining_binds(p, key, moved);
    keep_names(p, c);
    keep_replicas_together(p, key, moved);
    if (docker_is_running(c))
        add_to_order(p, c, depths);
    return rc;
}

/* Checks whether the stack shares files with containers that stay under Docker. A container stays
 * if it is outside the project, or if its service is in no active profile. */
static int check_other_users(const struct planner *p)
{
    json_auto_t *others = json_array(), *notes = json_array();
    int rc;

    (void)json_array_extend(others, json_object_get(p->f->project, "Others"));
    EACH_ITEM (c, at(p->f->project, "Containers")) {
        if (json_object_get(p->specs, text_at(c.value, "Service")) == NULL)
            (void)json_array_append(others, c.value);
    }
    rc = import_check_sharing(p->plan, others, notes, p->why);
    EACH_ITEM (text, notes)
        note(p, json_incref(text.value));
    return rc;
}

static uint64_t compose_number(const json_t *container)
{
    return leading_uint(text_at(
        json_object_get(at(container, "Config.Labels"), "com.docker.compose.container-number"),
        ""));
}

/* Counts from 1 in the order of Compose's numbers, which may have gaps. Docker lists the newest container first. */
static json_int_t rank_of(const json_t *containers, size_t index)
{
    const json_t *own = json_array_get(containers, index);
    json_int_t rank = 1;

    EACH_ITEM (c, containers)
        rank += text_is(c.value, "Service", text_at(own, "Service")) &&
                (compose_number(c.value) == compose_number(own)
                     ? c.index < index
                     : compose_number(c.value) < compose_number(own));
    return rank;
}

json_t *import_plan_make(const struct import_facts *facts, struct errmsg *why)
{
    json_auto_t *plan = json_object(), *bound = json_deep_copy(facts->stack),
                *moved = json_deep_copy(facts->stack), *specs = json_object(),
                *depths = json_object();
    const struct planner p = { facts, plan, bound, moved, specs, why };
    int rc = read_specs(&p);

    if (facts->survives && !has_key_survive(facts->stack))
        spec_put(spec_object(plan, "Override.x-shoal"), "survive", json_true());
    spec_put(plan, "Roots", json_deep_copy(facts->roots));
    EACH_FIELD (root, at(plan, "Roots"))
        plan_root(&p, root.key, root.value);
    stack_paths_apply(moved, at(plan, "Roots"));
    import_add_identity(bound, facts->project);
    import_add_identity(moved, facts->project);
    if (rc == 0 && (!stack_plan_complete_new(bound) || !stack_plan_complete_new(moved)))
        rc = errmsg_set(
            why, ERR_INVALID,
            "the project cannot be imported until the errors in its Compose files are corrected");
    EACH_ITEM (c, at(facts->project, "Containers")) {
        const char *key = text_at(c.value, "Service");

        if (rc == 0 && json_object_get(specs, key) != NULL)
            rc = plan_container(&p, c.value, rank_of(at(facts->project, "Containers"), c.index),
                                depths);
    }
    return rc < 0 || check_other_users(&p) < 0 ? NULL : json_incref(plan);
}

/* --- Images */

/* Docker leaves out an empty setting, or sends null, [] or "". */
static bool is_empty(const json_t *setting)
{
    return json_array_size(setting) + json_string_length(setting) == 0;
}

bool import_is_same_image(const json_t *a, const json_t *b)
{
    /* The targets of one Dockerfile often differ only in these. */
    static const char *const parts[] = { "RootFS.Layers",     "Config.Env",  "Config.Cmd",
                                         "Config.Entrypoint", "Config.User", "Config.WorkingDir" };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        const json_t *x = at(a, parts[i]), *y = at(b, parts[i]);

        if (!json_equal(x, y) && !(is_empty(x) && is_empty(y)))
            return false;
    }
    return strncmp(text_at(a, "Created"), text_at(b, "Created"),
                   sizeof("2000-01-01T00:00:00") - 1) == 0;
}

/* --- The override as text */

/* JSON is YAML too. Compose would take a single $ for a variable. */
static void put_flow(const json_t *value, struct buf *out)
{
    char *text = json_dumps(value, JSON_ENCODE_ANY);

    for (const char *c = str_or(text, "!"); *c != '\0'; c++)
        buf_put(out, *c == '$' ? "$$" : c, *c == '$' ? 2 : 1);
    buf_put_byte(out, '\n');
    free(text);
}

static void put_block(const json_t *object, int indent, struct buf *out)
{
    EACH_FIELD (m, object) {
        buf_putf(out, "%*s%s:", indent, "", m.key);
        if (json_object_size(m.value) + json_array_size(m.value) == 0) {
            buf_put_byte(out, ' ');
            put_flow(m.value, out);
            continue;
        }
        buf_put_byte(out, '\n');
        put_block(m.value, indent + 2, out);
        EACH_ITEM (item, m.value) {
            buf_putf(out, "%*s- ", indent + 2, "");
            put_flow(item.value, out);
        }
    }
}

int import_plan_write_override(const json_t *plan, struct buf *out)
{
    buf_put_str(out,
                "# `shoal stack import` has written this file, and `shoal stack deploy` reads it "
                "after the others.\n"
                "# Keep it with them: a deploy without it takes these settings away.\n");
    put_block(at(plan, "Override"), 0, out);
    return buf_error(out);
}
