/* Terms:
 *   - A key is the name of a service, volume or config in the compose files.
 *   - A root is the source of a relative bind that lies below no other such source. Each root becomes one volume,
 *     so that binds which overlap go on sharing their files.
 *
 * Invariants:
 *   - Whatever a container can write to is either copied, or stays where it is with its service tied to this node.
 *   - The files must describe what runs. Otherwise the stack would start with other data or passwords. */
#include "node/client/stack/import/plan.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/client/stack/import/compare.h"
#include "node/client/stack/import/docker.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/sidecar.h"

#define KEY_TAIL_MAX \
    24 /* characters of a path in a key; the name of a config has the stack's and a version too */

struct planner {
    const struct import_facts *f;
    json_t *plan;
    json_t *keys;  /* path -> the key that it has got */
    json_t *specs; /* the key of each service that has a container -> its container spec */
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
    return json_sprintf("%s_%s", text_at(stack, "Name"), key);
}

/* The service in whose tasks the container of `key` runs. NULL: the files have no such key. */
static const json_t *service_of(const json_t *stack, const char *key)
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
    const json_t *service = service_of(stack, key);
    json_auto_t *sidecars = stack_get_sidecars(service);

    EACH_ITEM (sidecar, sidecars) {
        if (text_is(sidecar.value, "Name", key))
            return json_deep_copy(at(sidecar.value, "ContainerSpec"));
    }
    return json_deep_copy(at(service, STACK_CONTAINER));
}

static void tie_to_node(const struct planner *p, const char *key, const char *reason)
{
    const char *name = text_at(service_of(p->f->stack, key), "Name");

    spec_put(override_of(p, name + strlen(text_at(p->f->stack, "Name")) + 1),
             "deploy.placement.constraints",
             json_pack("[o]", json_sprintf("node.hostname==%s", p->f->node)));
    note(p, json_sprintf("%s stays on %s, because %s", name, p->f->node, reason));
}

static void note_shared(const struct planner *p, const json_t *mount)
{
    if (!json_is_true(at(mount, "ReadOnly")))
        spec_put(p->plan, "SharesFiles", json_true());
}

static int compare_with_files(const struct planner *p, const json_t *c, const json_t *spec)
{
    const char *key = text_at(c, "Service");
    const struct import_pair pair = { c, service_of(p->f->stack, key), spec };
    const json_t *replicas = at(pair.service, "Mode.Replicated.Replicas");
    json_auto_t *dropped = import_compare_others(&pair);
    json_int_t running = 0;

    EACH_ITEM (what, dropped)
        note(p,
             json_sprintf("the container of %s has %s, which the stack does not get from the files",
                          key, text_at(what.value, "")));
    EACH_ITEM (other, at(p->f->project, "Containers"))
        running += text_is(other.value, "Service", key) && docker_is_running(other.value);
    if (running > (replicas == NULL ? 1 : json_integer_value(replicas)))
        note(p, json_sprintf("%s has %lld containers, but the files ask for fewer; set "
                             "`deploy.replicas` to keep them",
                             key, (long long)running));
    return import_compare_essentials(&pair, p->why);
}

/* Other containers may call it by its `container_name`, which tasks do not have. */
static void keep_name(const struct planner *p, const json_t *c)
{
    const char *name = text_at(c, "Name") + 1, *key = text_at(c, "Service");
    json_auto_t *own = scoped(p->f->stack, key);
    const bool is_numbered = strncmp(name, text_at(p->f->project, "Name"),
                                     strlen(text_at(p->f->project, "Name"))) == 0 &&
                             isdigit((unsigned char)name[strlen(name) - 1]);

    if (is_numbered || strcmp(name, key) == 0 ||
        stack_get(p->f->stack, "services", text_at(own, "")) == NULL)
        return;
    EACH_ITEM (network, at(c, "NetworkKeys"))
        (void)json_object_set_new(spec_object(override_of(p, key), "networks"),
                                  text_at(network.value, ""),
                                  json_pack("{s:[s]}", "aliases", name));
}

/* --- Volumes */

/* "/srv/app/wp/uploads" with the ending "dir" is "wp-uploads_dir". Borrowed. */
static const char *key_for(const struct planner *p, const char *path, const char *ending)
{
    const char *dir = text_at(p->f->project, "Dir"), *tail = path;
    char words[KEY_TAIL_MAX + 1] = "";
    json_t *key = json_object_get(p->keys, path);
    size_t len = 0;

    if (key != NULL)
        return text_at(key, "");
    if (strncmp(path, dir, strlen(dir)) == 0)
        tail += strlen(dir);
    tail += strlen(tail) - MIN(strlen(tail), KEY_TAIL_MAX);
    for (; *tail != '\0'; tail++)
        if (isalnum((unsigned char)*tail) || (len > 0 && words[len - 1] != '-'))
            words[len++] = isalnum((unsigned char)*tail) ? *tail : '-';
    key = json_sprintf("%s_%s", str_or(words, "project"), ending);
    EACH_FIELD (taken, p->keys) {
        if (json_equal(taken.value, key)) {
            json_decref(key);
            key = json_sprintf("%s_%s%zu", str_or(words, "project"), ending,
                               json_object_size(p->keys));
        }
    }
    (void)json_object_set_new(p->keys, path, key);
    return text_at(key, "");
}

/* Takes `copy`. */
static int add_copy(const struct planner *p, const char *volume, json_t *copy)
{
    const json_t *before = stack_get(p->plan, "Copies", volume);
    int rc = 0;

    if (before != NULL && !text_is(before, "From", text_at(copy, "From")))
        rc = errmsg_set(
            p->why, ERR_CONFLICT,
            "%s and %s would both become the volume %s; run that service with one container first",
            text_at(before, "What"), text_at(copy, "What"), volume);
    (void)json_object_set_new(spec_object(p->plan, "Copies"), volume, copy);
    return rc;
}

/* Takes `copy`, and returns the mount in the override; NULL after an error. */
static json_t *add_volume(const struct planner *p, const char *service, const char *key,
                          const char *target, json_t *copy)
{
    json_auto_t *name = scoped(p->f->stack, key);
    json_t *mount = json_pack("{s:s, s:s, s:s}", "type", "volume", "source", key, "target", target);

    (void)member(spec_object(p->plan, "Override.volumes"), key);
    (void)json_array_append_new(spec_array(override_of(p, service), "volumes"), mount);
    return add_copy(p, text_at(name, ""), copy) < 0 ? NULL : mount;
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

/* Docker mounts a volume that has a device only while a container uses it, so its files cannot be copied once the
 * project has stopped. And Compose never changes the options of a volume that exists. */
static int check_device(const struct planner *p, const json_t *has, const json_t *options)
{
    const char *name = text_at(has, "Name"), *device = text_at(has, "Options.device"),
               *wanted = text_at(options, "device");

    if (*device == '\0' && *wanted != '\0')
        return errmsg_set(p->why, ERR_CONFLICT,
                          "the files mount volume %s from %.200s, but Docker has created it "
                          "without options, and keeps its files; remove its `driver_opts`",
                          name, wanted);
    /* Compose makes a relative path absolute. */
    if (*device != '\0' && (*wanted == '\0' || (*wanted != '.' && !is_same_target(device, wanted))))
        return errmsg_set(p->why, ERR_CONFLICT,
                          "Docker mounts volume %s from %.200s, but the files do not say so; in "
                          "place of `external`, give it `name: %s` and the `driver_opts` that "
                          "`docker volume inspect %s` shows as Options",
                          name, device, name, name);
    return 0;
}

/* `has` is the container's mount, and `wanted` that of the files, or NULL. */
static int plan_volume(const struct planner *p, const char *service, const json_t *has,
                       const json_t *wanted, bool is_first)
{
    const char *name = text_at(wanted, "Source"), *target = text_at(has, "Destination");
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
        note_shared(p, wanted);
        if (strstr(text_at(options, "o"), "bind") != NULL ||
            strncmp(text_at(options, "device"), "/dev/", 5) == 0)
            tie_to_node(p, service, path_of("it mounts %.1000s", text_at(options, "device")).text);
        return 0;
    }
    if (*name != '\0')
        return add_copy(p, name,
                        json_pack("{s:s, s:o, s:b}", "From", text_at(has, "Source"), "What",
                                  json_sprintf("Docker's volume %s", text_at(has, "Name")),
                                  "IsExternal", is_external));
    /* An anonymous volume would end with the task, although images keep whole databases in one. Replicas each
     * have their own, which therefore holds nothing that must last. */
    if (!is_first || number_at(service_of(p->f->stack, service), "Mode.Replicated.Replicas") > 1) {
        note(p, json_sprintf("the anonymous volumes of the replicas of %s at %s are not copied",
                             service, target));
        return 0;
    }
    return add_volume(
               p, service, key_for(p, path_of("%.200s%.1000s", service, target).text, "volume"),
               target,
               json_pack("{s:s, s:o}", "From", text_at(has, "Source"), "What",
                         json_sprintf("the anonymous volume of %s at %s", service, target))) == NULL
               ? ERR_CONFLICT
               : 0;
}

/* --- Binds */

static bool is_within(const char *path, const char *dir)
{
    const size_t len = strlen(dir);

    return strncmp(path, dir, len) == 0 && (path[len] == '\0' || path[len] == '/');
}

static bool is_of_project(const struct planner *p, const char *source)
{
    return stack_get(p->f->stack, "RelativeBinds", source) != NULL ||
           is_within(source, text_at(p->f->project, "Dir"));
}

struct root {
    const char *path;
    bool is_written, is_nested;
};

static struct root root_of(const struct planner *p, const char *source)
{
    struct root root = { .path = source };

    for (int pass = 0; pass < 2; pass++) { /* the first finds the root, and the second its binds */
        EACH_FIELD (spec, p->specs) {
            EACH_ITEM (m, at(spec.value, "Mounts")) {
                const char *other = text_at(m.value, "Source");

                if (!text_is(m.value, "Type", "bind") || !is_of_project(p, other))
                    continue;
                if (is_within(root.path, other))
                    root.path = other;
                if (pass == 1 && is_within(other, root.path)) {
                    root.is_written = root.is_written || !json_is_true(at(m.value, "ReadOnly"));
                    root.is_nested = root.is_nested || strcmp(other, root.path) != 0;
                }
            }
        }
    }
    return root;
}

/* As the compose files can name it, also on another computer. Returns owned. */
static json_t *shown(const struct planner *p, const char *path)
{
    const char *first = text_at(json_array_get(at(p->f->project, "Files"), 0), "");
    const size_t len = (size_t)(strrchr(first, '/') - first);

    return strncmp(path, first, len) == 0 && strchr("/", path[len]) != NULL
               ? json_sprintf(".%s", path + len)
               : json_string(path);
}

/* A file that only its owner may read becomes a secret, because more roles may read configs. */
static void plan_configs(const struct planner *p, const char *service, const json_t *mount,
                         const json_t *found)
{
    const char *source = text_at(mount, "Source"), *target = text_at(mount, "Target");
    json_auto_t *name = shown(p, source);

    /* The bind has hidden what the image has in that folder. */
    if (!json_is_true(at(found, "IsFile")))
        (void)json_array_append_new(spec_array(override_of(p, service), "volumes"),
                                    json_pack("{s:s, s:s, s:{s:s}}", "type", "tmpfs", "target",
                                              target, "tmpfs", "mode", "0755"));
    EACH_FIELD (file, at(found, "Files")) {
        const json_int_t mode = number_at(file.value, "Mode");
        const char *section = (mode & 04) != 0 ? "configs" : "secrets";
        const struct path path = path_of("%.2000s%.1000s", source, file.key);
        const char *key = key_for(p, path.text, "file");

        spec_put(member(member(spec_object(p->plan, "Override"), section), key), "file",
                 shown(p, path.text));
        (void)json_array_append_new(
            spec_array(override_of(p, service), section),
            json_pack("{s:s, s:o, s:o, s:o, s:o}", "source", key, "target",
                      json_sprintf("%.*s%s",
                                   (int)(strlen(target) -
                                         (*file.key != '\0' && target[strlen(target) - 1] == '/')),
                                   target, file.key),
                      "mode", json_sprintf("0%o", (unsigned)mode), "uid",
                      json_sprintf("%lld", (long long)number_at(file.value, "UID")), "gid",
                      json_sprintf("%lld", (long long)number_at(file.value, "GID"))));
    }
    note(p, json_sprintf("%s is only read, so each deploy sends its files as configs or secrets",
                         text_at(name, "")));
}

static int plan_bind(const struct planner *p, const char *service, const json_t *mount)
{
    const char *source = text_at(mount, "Source");
    const struct root root = root_of(p, source);
    json_auto_t *found = is_of_project(p, source) ? p->f->look(root.path) : NULL,
                *name = shown(p, root.path);
    const bool is_file = json_is_true(at(found, "IsFile"));
    const char *below = is_file ? strrchr(source, '/') : source + strlen(root.path);
    json_t *added;

    if (found == NULL) {
        note_shared(p, mount);
        if (!host_access_is_system_path(source))
            tie_to_node(p, service, path_of("it mounts %.1000s", source).text);
        return 0;
    }
    if (!root.is_written && !root.is_nested && at(found, "Files") != NULL) {
        plan_configs(p, service, mount, found);
        return 0;
    }
    added = add_volume(p, service, key_for(p, root.path, is_file ? "file" : "dir"),
                       text_at(mount, "Target"),
                       json_pack("{s:s, s:O, s:s*}", "From", root.path, "What", name, "Name",
                                 is_file ? below + 1 : NULL));
    if (added == NULL)
        return ERR_CONFLICT;
    spec_put(added, "read_only", json_is_true(at(mount, "ReadOnly")) ? json_true() : NULL);
    spec_put(added, "volume.nocopy",
             json_true()); /* an empty folder has hidden the image's files too */
    spec_put(added, "volume.subpath", *below == '\0' ? NULL : json_string(below + 1));
    note(p, json_sprintf("later edits of %s do not reach the stack%s", text_at(name, ""),
                         root.is_written && at(found, "Files") != NULL
                             ? "; if it is only read, mount it with :ro"
                             : ""));
    return 0;
}

/* --- Containers */

static int refuse_mount(const struct planner *p, const char *service, const char *target)
{
    return errmsg_set(
        p->why, ERR_CONFLICT,
        "the files give service %s another mount at %s than its container has; " IMPORT_UP_TO_DATE,
        service, target);
}

static const char *last_part(const char *path)
{
    return strrchr(path, '/') == NULL ? path : strrchr(path, '/') + 1;
}

/* Compose delivers secrets and configs as read-only binds. A service lists those of its sidecars too. */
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

static int plan_mounts(const struct planner *p, const json_t *c, const json_t *spec, bool is_first)
{
    const char *service = text_at(c, "Service");
    int rc = 0;

    EACH_ITEM (m, at(c, "Mounts")) {
        const json_t *wanted = mount_at(spec, "Target", text_at(m.value, "Destination"));
        const bool is_bind = text_is(m.value, "Type", "bind");
        const bool differs =
            wanted == NULL ? is_bind && !delivers_file(service_of(p->f->stack, service), m.value)
                           : !text_is(wanted, "Type", text_at(m.value, "Type")) ||
                                 (is_bind && !is_same_target(text_at(wanted, "Source"),
                                                             text_at(m.value, "Source")));

        if (rc == 0 && differs)
            rc = refuse_mount(p, service, text_at(m.value, "Destination"));
        if (rc == 0 && text_is(m.value, "Type", "volume"))
            rc = plan_volume(p, service, m.value, wanted, is_first);
        if (rc == 0 && is_bind && wanted != NULL && is_first)
            rc = plan_bind(p, service, wanted);
    }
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
    const json_t *service = service_of(p->f->stack, key);
    bool has_data = false;

    EACH_ITEM (m, at(spec, "Mounts"))
        has_data = has_data || stack_get(p->plan, "Copies", text_at(m.value, "Source")) != NULL;
    EACH_ITEM (m, at(stack_get(at(p->plan, "Override"), "services", key), "volumes"))
        has_data = has_data || text_is(m.value, "type", "volume");
    if (has_data && at(service, "Mode.Global") != NULL)
        tie_to_node(p, key, "the volume of a global service cannot move to another node");
    else if (has_data && number_at(service, "Mode.Replicated.Replicas") > 1 && !p->f->survives &&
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
    const size_t depth = depth_of(
        p->f->stack, text_at(service_of(p->f->stack, text_at(c, "Service")), "Name"), depths);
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

json_t *import_plan_make(const struct import_facts *facts, struct errmsg *why)
{
    json_auto_t *plan = json_object(), *keys = json_object(), *specs = json_object(),
                *seen = json_object(), *depths = json_object();
    const struct planner p = { facts, plan, keys, specs, why };
    int rc = read_specs(&p);

    if (facts->survives)
        spec_put(spec_object(plan, "Override.x-shoal"), "survive", json_true());
    EACH_ITEM (c, at(facts->project, "Containers")) {
        const char *key = text_at(c.value, "Service");
        const json_t *spec = json_object_get(specs, key);
        const bool is_first = json_object_get(seen, key) == NULL;

        if (rc < 0 || spec == NULL)
            continue;
        (void)json_object_set_new(seen, key, json_true());
        rc = compare_with_files(&p, c.value, spec);
        if (rc == 0)
            rc = plan_mounts(&p, c.value, spec, is_first);
        keep_name(&p, c.value);
        keep_replicas_together(&p, key, spec);
        if (docker_is_running(c.value))
            add_to_order(&p, c.value, depths);
    }
    return rc < 0 ? NULL : json_incref(plan);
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
                "# Keep it with them: without it, the services lose the data that was copied.\n");
    put_block(at(plan, "Override"), 0, out);
    return buf_error(out);
}
