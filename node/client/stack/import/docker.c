#include "node/client/stack/import/docker.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/proc_file.h"
#include "node/client/cli/client/wait.h"
#include "node/client/stack/import/group.h"

#define COMPOSE_LABEL  "com.docker.compose."
#define ID_MAP_MAX     (16 * KIB)
#define HEALTH_WAIT_NS (60 * NS_PER_S)

/* Returns owned. */
static json_t *get(struct client *docker, const char *path)
{
    json_t *answer = NULL;

    if (exit_of(client_call(docker, "GET", path, NULL, &answer)) == EXIT_OK)
        return answer;
    json_decref(answer);
    return NULL;
}

static const char *label_of(const json_t *object, const char *key)
{
    return stack_label(object, path_of(COMPOSE_LABEL "%s", key).text);
}

json_t *docker_inspect(struct client *docker, const json_t *container)
{
    return get(docker, path_of("/containers/%.64s/json", text_at(container, "Id")).text);
}

/* --- Reading */

/* Returns borrowed from `all`, or NULL. */
static const char *choose_project(const json_t *all, const char *name)
{
    json_auto_t *running = json_object();
    const char *last = NULL;
    struct errmsg names = { "" };

    EACH_ITEM (c, all) {
        const char *project = label_of(c.value, "project");

        if (*project == '\0' || !text_is(c.value, "State", "running") ||
            json_object_get(running, project) != NULL)
            continue;
        if (name != NULL && strcmp(project, name) == 0)
            return project;
        (void)json_object_set_new(running, project, json_true());
        (void)snprintf(names.text + strlen(names.text), sizeof(names.text) - strlen(names.text),
                       "%s%s", last == NULL ? "" : ", ", project);
        last = project;
    }
    if (last == NULL)
        (void)stack_report("Docker runs no Compose project on this machine; start it, or go to its "
                           "machine with `shoal --host URL`");
    else if (name != NULL)
        (void)stack_report("Docker runs no Compose project %s on this machine; it runs these: %s",
                           name, names.text);
    else if (json_object_size(running) > 1)
        (void)stack_report("name one of the Compose projects of this machine: %s", names.text);
    else
        return last;
    return NULL;
}

/* Converts `typed`, a relative path from the user's Compose command line, to an absolute path. The
 * caller owns the result.
 *
 * Compose v1 does not record the directory in which the command ran, so this function infers it.
 * `first` is the first Compose file on that command line, and is assumed to be in the project
 * directory `dir`. For example, if `first` is "app/compose.yaml" and `dir` is /srv/app, the command
 * ran in /srv. */
static json_t *find_typed_path(const char *typed, const char *first, const char *dir)
{
    const char *slash = strrchr(first, '/');
    const size_t down = slash == NULL ? 0 : (size_t)(slash - first) + 1;
    json_auto_t *shell = json_string(dir), *path = NULL;

    if (strncmp(typed, first, down) == 0) {
        path = json_sprintf("%s/%s", dir, typed + down);
    } else {
        for (const char *part = first; part < first + down; part += strcspn(part, "/") + 1) {
            const char *now = text_at(shell, "");

            if (strncmp(part, "./", 2) != 0 && strrchr(now, '/') != NULL)
                (void)json_string_set(shell,
                                      path_of("%.*s", (int)(strrchr(now, '/') - now), now).text);
        }
        path = json_sprintf("%s/%s", text_at(shell, ""), typed);
    }
    return access(text_at(path, ""), F_OK) == 0 ? json_incref(path)
                                                : json_sprintf("%s/%s", dir, typed);
}

/* Reads the container's Compose label `key`, which is a comma-separated list of paths. Returns them
 * as an array of absolute paths, which the caller owns. */
static json_t *paths_of(const json_t *listed, const char *key)
{
    const char *list = label_of(listed, key), *files = label_of(listed, "project.config_files");
    json_auto_t *first = json_stringn(files, *files == '/' ? 0 : strcspn(files, ","));
    json_t *paths = json_array();

    while (*list != '\0') {
        const size_t len = strcspn(list, ",");
        json_auto_t *typed = json_stringn(list, len);

        (void)json_array_append_new(
            paths, *list == '/' ? json_incref(typed)
                                : find_typed_path(text_at(typed, ""), text_at(first, ""),
                                                  label_of(listed, "project.working_dir")));
        list += len + (list[len] != '\0');
    }
    return paths;
}

static json_t *network_keys_of(const json_t *container, const json_t *networks)
{
    json_t *keys = json_array();

    EACH_ITEM (n, networks) {
        if (*label_of(n.value, "network") != '\0' &&
            strcmp(label_of(n.value, "project"), label_of(at(container, "Config"), "project")) ==
                0 &&
            json_object_get(at(container, "NetworkSettings.Networks"), text_at(n.value, "Name")) !=
                NULL)
            (void)json_array_append_new(keys, json_string(label_of(n.value, "network")));
    }
    return keys;
}

/* Asks Docker for the options of the container's volumes and for the settings of its image, and
 * adds them to `container`. Docker must be asked because the Compose files may lack this
 * information, or may have changed since. */
static bool add_origins(struct client *docker, json_t *container)
{
    json_auto_t *image = NULL;
    char why[256];

    EACH_ITEM (m, at(container, "Mounts")) {
        json_auto_t *volume = NULL;

        if (!text_is(m.value, "Type", "volume") || !text_is(m.value, "Driver", "local"))
            continue;
        volume = get(docker, path_of("/volumes/%.300s", text_at(m.value, "Name")).text);
        if (volume == NULL)
            return false;
        spec_put(m.value, "Options", json_incref(spec_at(volume, "Options")));
    }
    /* Ignore a missing image here. If the stack needs the image, the step that copies images will
     * report the error. */
    if (client_try(docker, "GET", path_of("/images/%.100s/json", text_at(container, "Image")).text,
                   NULL, &image, why, sizeof(why)) == 200)
        spec_put(container, "ImageConfig", json_incref(spec_object(image, "Config")));
    return true;
}

static bool add_container(struct client *docker, const json_t *listed, const json_t *networks,
                          json_t *project)
{
    json_t *c = docker_inspect(docker, listed);
    const char *dir = label_of(listed, "project.working_dir");

    if (c == NULL)
        return false;
    spec_put(c, "Service", json_string(label_of(listed, "service")));
    spec_put(c, "NetworkKeys", network_keys_of(c, networks));
    (void)json_array_append_new(spec_array(project, "Containers"), c);
    /* Docker lists the newest container first, and that one knows the present files. */
    if (at(project, "Dir") == NULL && docker_is_running(c)) {
        spec_put(project, "Dir", json_string(dir));
        spec_put(project, "Files", paths_of(listed, "project.config_files"));
        spec_put(project, "EnvFiles", paths_of(listed, "project.environment_file"));
    }
    return add_origins(docker, c);
}

static void add_other(const json_t *listed, bool moves_along, json_t *project)
{
    (void)json_array_append_new(
        spec_array(project, "Others"),
        json_pack(
            "{s:{s:O*}, s:s, s:b, s:s, s:{s:b}, s:O*}", "Config", "Labels", at(listed, "Labels"),
            "Project", label_of(listed, "project"), "MovesAlong", moves_along, "Name",
            str_or(text_at(json_array_get(at(listed, "Names"), 0), ""), "/?"), "State", "Running",
            text_is(listed, "State", "running") || text_is(listed, "State", "paused") ||
                text_is(listed, "State", "restarting"),
            "Mounts", at(listed, "Mounts")));
}

/* Reads the container's uid_map or gid_map from /proc. The caller owns the result. Returns NULL if
 * the container has exited, or has the same mapping as this process. */
static json_t *read_id_map(const json_t *container, const char *file)
{
    struct buf own, theirs;
    json_t *map = NULL;

    buf_init(&own, ID_MAP_MAX);
    buf_init(&theirs, ID_MAP_MAX);
    if (proc_file_read(getpid(), file, &own) == 0 &&
        proc_file_read(number_at(container, "State.Pid"), file, &theirs) == 0 &&
        !slice_equal(buf_slice(&own), buf_slice(&theirs)))
        map = json_stringn((const char *)theirs.ptr, theirs.len);
    buf_deinit(&own);
    buf_deinit(&theirs);
    return map;
}

/* Adds to `project` the UID and GID maps of its containers' user namespace. Docker's API only says
 * whether IDs are remapped, so the maps are read from /proc. */
static bool add_owners(const json_t *engine, json_t *project)
{
    EACH_ITEM (c, at(project, "Containers")) {
        json_t *owners = json_pack("{s:o*, s:o*}", "Users", read_id_map(c.value, "uid_map"),
                                   "Groups", read_id_map(c.value, "gid_map"));

        if (json_object_size(owners) > 0) {
            spec_put(project, "Owners", owners);
            return true;
        }
        json_decref(owners);
    }
    EACH_ITEM (option, at(engine, "SecurityOptions")) {
        EACH_ITEM (c, at(project, "Containers")) {
            if (text_is(option.value, "", "name=rootless") ||
                (text_is(option.value, "", "name=userns") &&
                 !text_is(c.value, "HostConfig.UsernsMode", "host")))
                return stack_report("Docker remaps user IDs (rootless or userns-remap), but the "
                                    "mapping for the containers of %s cannot be read from /proc; "
                                    "run this command as root, outside of any container",
                                    text_at(project, "Name"));
        }
    }
    return true;
}

/* Returns owned. */
static json_t *read_project(struct client *docker, const json_t *engine, const json_t *machine,
                            const json_t *group, const char *name)
{
    const json_t *all = at(machine, "Containers"), *networks = at(machine, "Networks");
    json_auto_t *project = NULL;

    project = json_pack("{s:s, s:O, s:O, s:o}", "Name", name, "Link", json_object_get(group, name),
                        "Networks", networks, "Notes", import_group_notes(all, group, name));
    EACH_ITEM (c, all) {
        /* `docker compose run` makes the one-off containers. */
        const bool is_left_over = strcmp(label_of(c.value, "oneoff"), "True") == 0 &&
                                  !text_is(c.value, "State", "running");

        if (strcmp(label_of(c.value, "project"), name) != 0)
            add_other(c.value, json_object_get(group, label_of(c.value, "project")) != NULL,
                      project);
        else if (!is_left_over && !add_container(docker, c.value, networks, project))
            return NULL;
    }
    if (json_array_size(at(project, "Files")) > 0 && text_at(project, "Dir")[0] == '/')
        return add_owners(engine, project) ? json_incref(project) : NULL;
    (void)stack_report("the containers of %s do not record the paths of their compose files; run "
                       "`docker compose up -d --force-recreate` with Compose 1.25 or later",
                       name);
    return NULL;
}

json_t *docker_read_projects(struct client *docker, const json_t *engine, const char *name,
                             bool is_alone, const json_t *along)
{
    json_auto_t *machine = json_pack("{s:o*}", "Containers", get(docker, "/containers/json?all=1"));
    json_auto_t *first = NULL, *group = NULL, *projects = json_array();
    const json_t *all = at(machine, "Containers");
    struct errmsg why = { "out of memory" };

    spec_put(machine, "Networks", all == NULL ? NULL : get(docker, "/networks"));
    name = at(machine, "Networks") == NULL ? NULL : choose_project(all, name);
    if (name == NULL)
        return NULL;
    first = json_pack("{s:s}", name, "");
    EACH_FIELD (project, along)
        (void)json_object_set(first, project.key, project.value);
    group = is_alone ? json_incref(first) : import_group_find(all, first, &why);
    if (group == NULL)
        (void)stack_report("%s", why.text);
    EACH_FIELD (member, group) {
        if (json_array_append_new(projects,
                                  read_project(docker, engine, machine, group, member.key)) < 0)
            return NULL;
    }
    return group == NULL ? NULL : json_incref(projects);
}

/* --- Stopping and starting */

static bool post(struct client *docker, const json_t *container, const char *verb,
                 const json_t *body)
{
    char why[1024] = "";
    const int status = client_try(
        docker, "POST", path_of("/containers/%.64s/%s", text_at(container, "Id"), verb).text, body,
        NULL, why, sizeof(why));

    return exit_of(status) == EXIT_OK ||
           stack_report("Docker cannot %s %s: %s", verb, text_at(container, "Name") + 1, why);
}

struct stopper {
    pthread_t thread;
    struct client *docker;
    const json_t *container;
    bool has_thread, has_stopped;
};

static void *run_stopper(void *stopper)
{
    struct stopper *s = stopper;

    s->has_stopped = post(s->docker, s->container, "stop", NULL);
    return NULL;
}

/* A program that ignores its stop signal takes ten seconds, so all are stopped at once. */
static bool stop_together(struct client *docker, const json_t *containers)
{
    struct stopper *all = calloc(json_array_size(containers) + 1, sizeof(*all));
    bool have_stopped = true;

    if (all == NULL)
        return stack_report("out of memory");
    EACH_ITEM (c, containers) {
        struct stopper *s = &all[c.index];

        s->container = c.value;
        s->has_thread = client_open(client_socket(docker), &s->docker) == 0 &&
                        pthread_create(&s->thread, NULL, run_stopper, s) == 0;
    }
    EACH_ITEM (c, containers) {
        struct stopper *s = &all[c.index];

        if (s->has_thread)
            (void)pthread_join(s->thread, NULL);
        else
            s->has_stopped = post(docker, c.value, "stop", NULL);
        have_stopped = have_stopped && s->has_stopped;
        client_close(s->docker);
    }
    free(all);
    return have_stopped;
}

bool docker_stop(struct client *docker, const json_t *order)
{
    for (size_t i = json_array_size(order); i-- > 0;)
        if (!stop_together(docker, json_array_get(order, i)))
            return false;
    return true;
}

struct start {
    struct client *docker;
    const json_t *order;
    const json_t *containers;
    mono_ns began;
};

/* Docker's first probe comes after a whole interval, so a needless wait adds much to the outage. Compose 2
 * records the dependencies as SERVICE:CONDITION:.., with commas between them. Compose 1 does not. */
static bool is_health_awaited(const json_t *order, const json_t *container)
{
    const struct path needle = path_of(",%.200s:service_healthy", text_at(container, "Service"));

    EACH_ITEM (level, order) {
        EACH_ITEM (c, level.value) {
            const json_t *list =
                json_object_get(at(c.value, "Config.Labels"), COMPOSE_LABEL "depends_on");

            if (list == NULL ||
                strstr(path_of(",%.3000s", text_at(list, "")).text, needle.text) != NULL)
                return true;
        }
    }
    return false;
}

static int look_for_health(struct waiter *w)
{
    const struct start *s = w->ctx;

    EACH_ITEM (c, s->containers) {
        json_auto_t *now = docker_inspect(s->docker, c.value);

        if (text_is(now, "State.Health.Status", "starting") &&
            is_health_awaited(s->order, c.value) && clock_mono() - s->began < HEALTH_WAIT_NS)
            return WAIT_AGAIN;
    }
    return EXIT_OK;
}

bool docker_start(struct client *docker, const json_t *order)
{
    bool have_started = true;

    EACH_ITEM (level, order) {
        EACH_ITEM (c, level.value)
            have_started = post(docker, c.value, "start", NULL) && have_started;
        if (level.index + 1 < json_array_size(order))
            (void)wait_without_id(&(struct waiter){
                .look = look_for_health,
                .ctx = &(struct start){ docker, order, level.value, clock_mono() } });
    }
    return have_started;
}

void docker_keep_stopped(struct client *docker, const json_t *project)
{
    json_auto_t *policy = json_pack("{s:{s:s}}", "RestartPolicy", "Name", "unless-stopped");

    EACH_ITEM (c, at(project, "Containers")) {
        if (text_is(c.value, "HostConfig.RestartPolicy.Name", "always") &&
            !post(docker, c.value, "update", policy))
            (void)stack_report("warning: that container will start again on its old data when "
                               "Docker restarts; remove the container");
    }
}
