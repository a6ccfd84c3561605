/* Imports a running Compose project as a stack. This file plans the import and implements its
 * steps. For the order of the steps, see node/client/stack/import/steps.h.
 *
 * Invariants:
 *   - Planning changes nothing. Docker's volumes and the project's folders are only read.
 *   - The stack's ingress ports stay closed during the switch from Docker to Shoal. Host-mode ports
 *     and the HTTPS proxy are not covered: they accept clients before the switch is complete. */
#include "node/client/cli/stacks/stack_import.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/text/encoding.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/stacks/stack_files.h"
#include "node/client/cli/stacks/stack_steps.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/import/docker.h"
#include "node/client/stack/import/files.h"
#include "node/client/stack/import/images.h"
#include "node/client/stack/import/plan.h"
#include "node/client/stack/import/ports.h"
#include "node/client/stack/import/steps.h"
#include "node/client/stack/plan/deploy.h"
#include "node/client/stack/plan/progress.h"
#include "node/client/stack/plan/warnings.h"
#include "node/shared/remote/dial.h"

#ifdef __APPLE__
extern char **environ;
#endif

/* An import deploys twice: first on this node alone, and then with the final specs. This is the
 * minimum timeout for the second deploy. The stack already serves clients by then, so a long wait
 * causes no downtime. */
#define DEPLOY_WAIT_NS  (600 * NS_PER_S)
#define REMOVAL_WAIT_NS (120 * NS_PER_S)

const struct option_def stack_import_options[] = {
    { .name = "dry-run", .kind = OPTION_FLAG, .help = "only show the plan" },
    { .name = "survive",
      .kind = OPTION_FLAG,
      .help = "let the stack survive the loss of any machine, as `x-shoal: {survive: true}` does" },
    { .name = "profile",
      .kind = OPTION_LIST,
      .placeholder = "NAME",
      .help = "include the services of a profile" },
    { .name = "docker-socket",
      .placeholder = "PATH",
      .help = "socket of the Docker that runs the project (default /var/run/docker.sock)" },
    { .name = "timeout",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "time after which a service without progress has failed, and the project starts "
              "again (default 2m)" },
    OPTIONS_END,
};

struct import {
    const struct args *args;
    struct stack_api api;
    struct client *docker;
    struct stack_settings settings;
    json_t *info;    /* this node's answer to GET /info */
    json_t *project; /* the Compose project as Docker runs it; see docker.h */
    json_t *plan;    /* the import plan; see plan.h */
    /* The stack as defined by the Compose files and by `override` below. Its bind mounts have not
     * been replaced by volumes yet. */
    json_t *stack;
    const char *name;
    struct path override_path;
    /* The text of an extra Compose file with the import's own adjustments; empty if there are
     * none. */
    struct buf override;
    json_t *ports; /* the ports on which the project listened under Docker; see ports.h */
    time_t round;  /* when the last round of copying began, or 0 */
    mono_ns stopped_at;
};

static volatile sig_atomic_t is_interrupted;

/* --- Plan */

static int read_with_override(void *import, const char *path, struct buf *out)
{
    const struct import *m = import;
    int rc;

    if (strcmp(path, m->override_path.text) != 0)
        return stack_host_in("/").read_text(NULL, path, out);
    if (m->override.len == 0)
        return -ENOENT;
    rc = buf_append_slice(out, buf_slice(&m->override));
    return rc < 0 ? rc : buf_append_byte(out, '\0');
}

static void keep_quiet(UNUSED void *ctx, UNUSED const char *text)
{
}

static bool list_paths(const json_t *paths, struct str_list *out)
{
    EACH_ITEM (path, paths) {
        if (str_list_append(out, text_at(path.value, "")) < 0)
            return stack_report("out of memory");
    }
    return true;
}

/* Reads the stack from the project's Compose files. The caller owns the result. This function is
 * called before and after planning, and prints warnings only the second time. */
static json_t *read_files(struct import *m)
{
    struct compose_host host = stack_host_in(text_at(m->project, "Dir"));
    struct compose_request request = { .name = m->name,
                                       .profiles = *args_list(m->args, "profile"),
                                       .environment = environ,
                                       .reading = COMPOSE_AS_COMPOSE };
    json_t *stack = NULL;

    host.ctx = m;
    host.read_text = read_with_override;
    host.warn = m->plan == NULL ? keep_quiet : host.warn;
    if (list_paths(at(m->project, "Files"), &request.files) &&
        list_paths(at(m->project, "EnvFiles"), &request.env_files))
        stack = stack_read_counting_warnings(&host, &request);
    str_list_clear(&request.files);
    str_list_clear(&request.env_files);
    return stack;
}

static bool find_project(struct import *m)
{
    const char *socket = args_text(m->args, "docker-socket", "/var/run/docker.sock");
    json_auto_t *engine = NULL;
    char why[1024];

    if (!json_is_true(at(m->info, "Swarm.ControlAvailable")))
        return stack_report("this machine is not a manager; run `shoal init`, or `shoal node "
                            "promote %s` on a manager",
                            text_at(m->info, "Name"));
    if (access(socket, R_OK | W_OK) < 0 || client_open(socket, &m->docker) < 0)
        return stack_report("cannot use Docker at %s: %s; run this command as root on the "
                            "project's machine, or name the socket with --docker-socket",
                            socket, strerror(errno));
    if (client_try(m->docker, "GET", "/info", NULL, &engine, why, sizeof(why)) < 0)
        return false;
    if (text_is(engine, "DockerRootDir", text_at(m->info, "DockerRootDir")))
        return stack_report(
            "%s is Shoal's socket, not Docker's; select the project's machine with `shoal --host "
            "URL`. A project that already runs on Shoal needs no import, because its volumes are "
            "here: stop it, and deploy its compose file",
            socket);
    m->project =
        docker_read_project(m->docker, engine, m->args->count > 0 ? m->args->positional[0] : NULL);
    m->name = text_at(m->project, "Name");
    return m->project != NULL;
}

/* Older managers would open the ports too early. */
static bool check_managers(struct import *m)
{
    json_auto_t *nodes = stack_api_get(&m->api, "nodes", NULL, "");

    EACH_ITEM (n, nodes) {
        if (text_is(n.value, "Spec.Role", "manager") &&
            !text_is(n.value, "Description.Engine.EngineVersion",
                     text_at(m->info, "ServerVersion")))
            return stack_report(
                "the manager %s has another version than this one; finish `shoal upgrade` first",
                text_at(n.value, "Description.Hostname"));
    }
    return nodes != NULL;
}

static bool is_copied_into(const struct import *m, const char *volume)
{
    EACH_ITEM (c, at(m->plan, "Copies")) {
        if (text_is(c.value, "Volume", volume))
            return true;
    }
    return false;
}

/* Going back removes the stack and its volumes, so none of them may be somebody else's. */
static bool check_names(struct import *m)
{
    json_auto_t *current = stack_api_fetch(&m->api, m->name), *volumes = NULL;

    EACH_FIELD (objects, current) {
        if (json_object_size(objects.value) > 0)
            return stack_report("the cluster has a stack %s already; if an earlier import left it "
                                "behind, run `shoal stack rm %s`",
                                m->name, m->name);
    }
    volumes = current == NULL ? NULL : stack_api_get(&m->api, "cluster", "volumes", "");
    EACH_ITEM (v, volumes) {
        if (is_copied_into(m, text_at(v.value, "Name")))
            return stack_report("%s has a volume %s already; if an earlier import left it behind, "
                                "run `shoal volume rm %s`",
                                str_or(text_at(v.value, "Node"), "the cluster"),
                                text_at(v.value, "Name"), text_at(v.value, "Name"));
    }
    if (access(m->override_path.text, F_OK) == 0)
        return stack_report("%s exists already; if an earlier import left it behind, remove it",
                            m->override_path.text);
    return volumes != NULL;
}

/* A refusal must come while the project still runs. */
static bool is_acceptable(struct import *m,
                          bool (*ask)(struct stack_api *api, const struct stack_plan *plan,
                                      const struct stack_status *status))
{
    struct stack_status status;
    json_auto_t *roots = json_deep_copy(at(m->plan, "Roots"));
    struct stack_plan plan = { .wanted = json_deep_copy(m->stack) };
    bool is_good = stack_status_read(&m->api, m->name, &status) &&
                   stack_send_paths(&m->api, m->name, roots, /*is_dry=*/true);

    stack_paths_apply(plan.wanted, roots);
    import_name_built_images(plan.wanted);
    is_good = is_good && stack_plan_make(&m->api, &plan) && ask(&m->api, &plan, &status);
    stack_status_deinit(&status);
    stack_plan_deinit(&plan);
    return is_good;
}

static bool make_plan(struct import *m)
{
    json_auto_t *as_written = NULL, *roots = NULL;
    struct errmsg why;

    compose_companion(text_at(json_array_get(at(m->project, "Files"), 0), ""),
                      m->override_path.text, sizeof(m->override_path.text));
    as_written = read_files(m);
    roots = as_written == NULL
                ? NULL
                : stack_paths_decide(&(struct path_planner){ .stack = as_written,
                                                             .examine = stack_path_examine,
                                                             .bytes_max = UINT64_MAX,
                                                             .follow = stack_path_follow });
    if (roots == NULL)
        return false;
    m->plan = import_plan_make(&(struct import_facts){ .project = m->project,
                                                       .stack = as_written,
                                                       .roots = roots,
                                                       .node = text_at(m->info, "Name"),
                                                       .survives = args_flag(m->args, "survive"),
                                                       .seems_written = import_files_seem_written },
                               &why);
    if (m->plan == NULL)
        return stack_report("%s", why.text);
    if (at(m->plan, "Override") != NULL && import_plan_write_override(m->plan, &m->override) < 0)
        return stack_report("out of memory");
    m->stack = read_files(m);
    if (m->stack == NULL)
        return false;
    import_add_identity(m->stack, m->project);
    /* The managers' warnings have to wait for the copies: so far they would be of empty volumes and missing images. */
    return check_managers(m) && check_names(m) &&
           import_files_check_owners(at(m->plan, "Uncopied"), at(m->project, "Owners")) &&
           is_acceptable(m, stack_check_quietly) &&
           import_files_measure(spec_at(m->plan, "Copies"), text_at(m->info, "DockerRootDir"));
}

static void print_plan(const struct import *m)
{
    printable_printf(stdout, "the Compose project %s in %s becomes the stack %s\n", m->name,
                     text_at(m->project, "Dir"), m->name);
    EACH_ITEM (c, at(m->plan, "Copies"))
        printable_printf(stdout, "+ volume %s (%.1f MB from %s, on %s)\n",
                         text_at(c.value, "Volume"), (double)number_at(c.value, "Bytes") / 1e6,
                         text_at(c.value, "What"), text_at(m->info, "Name"));
    EACH_ITEM (line, at(m->plan, "Paths"))
        printable_printf(stdout, "+ path %s\n", text_at(line.value, ""));
    if (m->override.len > 0)
        printable_printf(stdout, "+ file %s\n", m->override_path.text);
    EACH_ITEM (line, at(m->plan, "Notes"))
        printable_printf(stdout, "note: %s\n", text_at(line.value, ""));
    if (!args_flag(m->args, "dry-run"))
        return;
    EACH_FIELD (s, at(m->stack, "services"))
        printable_printf(stdout, "+ service %s\n", s.key);
    (void)puts(
        "the project would run while its files are copied, and stop only for the last changes");
}

/* --- Prepare */

static bool create_volumes(struct import *m)
{
    EACH_ITEM (c, at(m->plan, "Copies")) {
        const char *name = text_at(c.value, "Volume");
        json_auto_t *body = json_pack("{s:s}", "Name", name), *made = NULL;

        if (!json_is_true(at(c.value, "IsExternal")))
            (void)json_object_set_new(spec_object(body, "Labels"), STACK_LABEL,
                                      json_string(m->name));
        if (!stack_api_check(
                &m->api, stack_api_try(&m->api, "POST", "volumes", NULL, "/create", body, &made),
                name))
            return false;
        /* The node may have got a volume of that name since the cluster's list was made. */
        if (dir_check_empty(text_at(made, "Mountpoint")) < 0)
            return stack_report("the volume %s of this node is not empty; if an earlier import "
                                "left it behind, run `shoal volume rm %s`",
                                name, name);
        spec_put(c.value, "To", json_string(text_at(made, "Mountpoint")));
    }
    return true;
}

static bool send_paths(struct import *m)
{
    return stack_send_paths(&m->api, m->name, spec_at(m->plan, "Roots"), /*is_dry=*/false);
}

static bool bring(struct import *m)
{
    if (!import_images(&m->api, m->docker, m->project, m->stack) ||
        !stack_build(&m->api, m->stack, &(struct stack_builds){ 0 }) || !send_paths(m) ||
        !create_volumes(m))
        return false;
    /* Select the paths with configuration files for a second upload. The application is still
     * running under Docker and may change those files. They are uploaded again after it has
     * stopped. */
    EACH_FIELD (root, at(m->plan, "Roots"))
        spec_put(root.value, "Sends", json_boolean(text_is(root.value, "Use", "settings")));
    stack_say(m->name, "copying its files while it runs");
    return true;
}

static bool copy(struct import *m)
{
    return import_files_copy(at(m->plan, "Copies"), at(m->project, "Owners"), false, &m->round);
}

static bool check(struct import *m)
{
    return is_acceptable(m, stack_check);
}

static bool save(struct import *m)
{
    int rc;

    if (!import_files_flush(at(m->plan, "Copies")))
        return false;
    /* Ctrl-C over SSH sends no signal here. It only closes the output, which this line notices by SIGPIPE. */
    stack_say(m->name, "its files are copied");
    rc = m->override.len == 0
             ? 0
             : file_replace(m->override_path.text, buf_slice(&m->override), 0644, FILE_SYNCED);
    return rc == 0 || stack_report("cannot write %s: %s", m->override_path.text, strerror(-rc));
}

static bool observe(struct import *m)
{
    m->ports = import_ports_observe(m->docker, m->project, m->stack);
    return m->ports != NULL;
}

/* --- Switch */

/* Returns a copy of the stack with its bind mounts replaced as `stack deploy` would replace them.
 * The caller owns it. */
static json_t *wanted_stack(const struct import *m)
{
    json_t *stack = json_deep_copy(m->stack);

    stack_paths_apply(stack, at(m->plan, "Roots"));
    return stack;
}

static bool stop_project(struct import *m)
{
    stack_say(m->name, "stopping the project, and copying its last changes");
    m->stopped_at = clock_mono();
    return docker_stop(m->docker, at(m->plan, "Order"));
}

static bool copy_last(struct import *m)
{
    return import_files_copy(at(m->plan, "Copies"), at(m->project, "Owners"), true, &m->round) &&
           send_paths(m);
}

/* Deploys the stack with its ports closed and all tasks on this node, which has the images and the
 * data. The volumes get their mirrors later, while the tasks run. */
static bool start_stack(struct import *m)
{
    json_auto_t *stack = wanted_stack(m);

    EACH_FIELD (s, at(stack, "services")) {
        json_t *labels = spec_object(s.value, "Labels");

        (void)json_object_del(labels, LABEL_SURVIVE);
        /* Set this label even on a service that has no ports, because the label also makes the
         * first health check run sooner. */
        (void)json_object_set_new(labels, LABEL_PORTS_CLOSED, json_string("true"));
        (void)json_array_append_new(spec_array(s.value, "TaskTemplate.Placement.Constraints"),
                                    json_sprintf("node.id==%s", text_at(m->info, "Swarm.NodeID")));
    }
    return stack_deploy(&m->api, stack, &m->settings, NULL) &&
           import_files_flush(at(m->plan, "Copies"));
}

static struct import_ports ports_of(struct import *m)
{
    return (struct import_ports){ &m->api, m->ports, text_at(m->info, "Swarm.NodeAddr"),
                                  (mono_ns)m->settings.timeout, /*are_tasks_here=*/false };
}

static bool prove(struct import *m)
{
    return import_ports_await_tasks(ports_of(m));
}

/* --- Going back */

struct removal {
    struct import *import;
    mono_ns began;
};

/* A volume is in use until the containers of the removed tasks are gone. */
static int look_for_removal(struct waiter *w)
{
    const struct removal *r = w->ctx;
    struct stack_api *api = &r->import->api;

    EACH_ITEM (c, at(r->import->plan, "Copies")) {
        const char *name = text_at(c.value, "Volume");
        const int status = at(c.value, "To") == NULL
                               ? HTTP_NOT_FOUND
                               : stack_api_try(api, "DELETE", "volumes", name, "", NULL, NULL);

        if (status == HTTP_CONFLICT && clock_mono() - r->began < REMOVAL_WAIT_NS)
            return WAIT_AGAIN;
        if (status != HTTP_NOT_FOUND)
            (void)stack_api_check(api, status, name);
        spec_put(c.value, "To", NULL);
    }
    return EXIT_OK;
}

static int look_for_stop(struct waiter *w)
{
    const struct removal *r = w->ctx;
    json_auto_t *running = stack_api_list(&r->import->api, "containers/json", r->import->name);

    if (json_array_size(running) > 0)
        return clock_mono() - r->began < REMOVAL_WAIT_NS ? WAIT_AGAIN : EXIT_ERROR;
    return running == NULL ? EXIT_ERROR : EXIT_OK;
}

/* Returns whether the stack's containers have stopped. They all run on this node. */
static bool stop_stack(struct import *m)
{
    json_auto_t *left = NULL;

    (void)stack_remove(&m->api, m->name); /* it also fails if the deploy has created nothing */
    left = stack_api_list(&m->api, "services", m->name);
    return left != NULL && json_array_size(left) == 0 &&
           wait_without_id(&(struct waiter){
               .look = look_for_stop, .ctx = &(struct removal){ m, clock_mono() } }) == EXIT_OK;
}

static bool start_project(struct import *m)
{
    stack_say(m->name, "starting the project again");
    return docker_start(m->docker, at(m->plan, "Order"));
}

static bool clean(struct import *m)
{
    (void)unlink(m->override_path.text); /* it may not have been written */
    return wait_without_id(&(struct waiter){
               .look = look_for_removal, .ctx = &(struct removal){ m, clock_mono() } }) == EXIT_OK;
}

/* --- Finish */

/* The last deploy would open them too, but only at each service's turn. */
static bool open_ports(struct import *m)
{
    json_auto_t *services = stack_api_list(&m->api, "services", m->name);
    struct import_ports ports = ports_of(m);

    EACH_ITEM (s, services) {
        json_t *spec = spec_at(s.value, "Spec");

        if (at(spec, "EndpointSpec.Ports") != NULL &&
            json_object_del(spec_at(spec, "Labels"), LABEL_PORTS_CLOSED) == 0)
            (void)stack_api_update(&m->api, "services", s.value, spec);
    }
    docker_keep_stopped(m->docker, m->project);
    ports.are_tasks_here = true;
    if (!import_ports_await_published(ports))
        return false;
    stack_say(m->name, path_of("serves again after %.1f s",
                               (double)(clock_mono() - m->stopped_at) / NS_PER_S)
                           .text);
    return true;
}

static bool deploy(struct import *m)
{
    json_auto_t *stack = wanted_stack(m);
    struct stack_settings patient = m->settings;

    /* "ImageVolumes" lists the VOLUME paths of each container image, as Docker reported them. Later
     * deploys get those paths from the cluster instead. Remove the list, so that this deploy uses
     * the same source as they will. */
    spec_put(stack, "ImageVolumes", NULL);
    patient.timeout = MAX(patient.timeout, (int64_t)DEPLOY_WAIT_NS);
    return stack_deploy(&m->api, stack, &patient, NULL);
}

static bool confirm(struct import *m)
{
    return import_ports_await_published(ports_of(m));
}

static void print_next_steps(const struct import *m)
{
    printable_printf(stdout, "Deploy changes in %s with:\n\n    shoal stack deploy",
                     text_at(m->project, "Dir"));
    EACH_ITEM (file, at(m->project, "Files"))
        printable_printf(stdout, " -c %s", text_at(file.value, ""));
    EACH_ITEM (file, at(m->project, "EnvFiles"))
        printable_printf(stdout, " --env-file %s", text_at(file.value, ""));
    for (size_t i = 0; i < args_list(m->args, "profile")->count; i++)
        printable_printf(stdout, " --profile %s", args_list(m->args, "profile")->items[i]);
    printable_printf(stdout,
                     " %s\n\nDocker keeps the stopped project, with its data as it was. Do not "
                     "start it again.\n",
                     m->name);
}

/* --- All steps */

static bool report_end(const struct import *m, enum import_step end)
{
    if (end == IMPORT_NOT_MOVED)
        return stack_report("%s has not moved to Shoal; it runs under Docker, with all its data",
                            m->name);
    if (end == IMPORT_NOT_MOVED_STOPPED)
        return stack_report("project %s has not moved to Shoal, and its data is unchanged. To "
                            "start the project under Docker again, run `docker compose up -d`",
                            m->name);
    if (end == IMPORT_NOT_MOVED_OCCUPIED)
        return stack_report(
            "project %s has not moved to Shoal. Its Docker containers were not restarted, because "
            "the stack that the import created may still write to the same files. To return to "
            "Docker, run `shoal stack rm %s`, wait until the stack's containers are gone, and then "
            "run `docker compose up -d`",
            m->name, m->name);
    if (end == IMPORT_MOVED_UNFINISHED)
        (void)stack_report(
            "project %s now runs on Shoal, but the last step of the import failed. Fix the cause "
            "of that failure, and then run the `shoal stack deploy` command below",
            m->name);
    print_next_steps(m);
    return end == IMPORT_MOVED;
}

static void on_signal(UNUSED int number)
{
    is_interrupted = 1;
}

static void handle_signals(void (*handler)(int number))
{
    (void)signal(SIGINT, handler);
    (void)signal(SIGTERM, handler);
    (void)signal(SIGHUP, handler);
    (void)signal(SIGPIPE, handler);
}

static bool move(struct import *m)
{
    static bool (*const actions[])(struct import * m) = {
        [IMPORT_BRING] = bring,           [IMPORT_COPY] = copy,
        [IMPORT_CHECK] = check,           [IMPORT_SAVE] = save,
        [IMPORT_OBSERVE] = observe,       [IMPORT_STOP_PROJECT] = stop_project,
        [IMPORT_COPY_LAST] = copy_last,   [IMPORT_START_STACK] = start_stack,
        [IMPORT_PROVE] = prove,           [IMPORT_OPEN] = open_ports,
        [IMPORT_DEPLOY] = deploy,         [IMPORT_CONFIRM] = confirm,
        [IMPORT_STOP_STACK] = stop_stack, [IMPORT_START_PROJECT] = start_project,
        [IMPORT_CLEAN] = clean,
    };
    struct import_steps steps = { .shares_files = json_is_true(at(m->plan, "SharesFiles")) };

    _Static_assert(ARRAY_LEN(actions) == IMPORT_MOVED, "each step needs an action");
    while (!import_has_ended(&steps)) {
        const mono_ns began = clock_mono();
        bool is_good;

        handle_signals(import_is_interruptible(&steps) ? on_signal : SIG_IGN);
        is_good = actions[steps.step](m);
        import_advance(
            &steps, (struct import_outcome){ is_good, is_interrupted != 0, clock_mono() - began });
    }
    return report_end(m, steps.step);
}

/* --- The command */

static void put_word(struct buf *command, const char *prefix, const char *text)
{
    buf_putf(command, " %s", prefix);
    text_put_shell_word(command, text);
}

/* The files are on the node's machine, so the command runs there. */
static int run_over_ssh(const struct api_url *url, const struct args *a)
{
    const struct process_fds fds[] = { { STDOUT_FILENO, STDOUT_FILENO },
                                       { STDERR_FILENO, STDERR_FILENO } };
    const char *argv[SSH_ARGUMENTS_MAX];
    struct buf command, remote;
    int status = -1, rc;
    pid_t pid;

    buf_init(&command, 64 * KIB);
    buf_init(&remote, 256 * KIB);
    if (url->socket[0] == '\0') /* not the context of that machine's user */
        buf_put_str(&command, "--socket /run/shoal/shoal.sock ");
    buf_put_str(&command, "stack import");
    for (const struct option_def *o = stack_import_options; o->name != NULL; o++) {
        const struct path prefix = path_of("--%s ", o->name);

        if (o->kind == OPTION_FLAG && args_flag(a, o->name))
            buf_putf(&command, " --%s", o->name);
        else if (o->kind != OPTION_FLAG && o->kind != OPTION_LIST && args_given(a, o->name))
            put_word(&command, prefix.text, args_text(a, o->name, ""));
        for (size_t i = 0; o->kind == OPTION_LIST && i < args_list(a, o->name)->count; i++)
            put_word(&command, prefix.text, args_list(a, o->name)->items[i]);
    }
    if (a->count > 0)
        put_word(&command, "-- ", a->positional[0]);
    buf_put_byte(&command, '\0');
    rc = buf_error(&command);
    if (rc == 0) {
        dial_put_shoal_command(url, (const char *)command.ptr, &remote);
        rc = buf_error(&remote);
    }
    if (rc == 0) {
        dial_ssh_arguments(url, NULL, (const char *)remote.ptr, argv);
        rc = process_spawn(argv, NULL, process_inherit, fds, ARRAY_LEN(fds), &pid);
    }
    if (rc < 0)
        (void)stack_report("cannot run ssh: %s", strerror(-rc));
    else
        (void)waitpid(pid, &status, 0); /* else `status` stays a failure */
    buf_deinit(&remote);
    buf_deinit(&command);
    return status == 0 ? EXIT_OK : EXIT_ERROR;
}

static bool run_here(struct import *m)
{
    if (!find_project(m) || !make_plan(m))
        return false;
    print_plan(m);
    return args_flag(m->args, "dry-run") || move(m);
}

int stack_import_run(struct invocation *in)
{
    struct import m = { .args = &in->args,
                        .api.client = in->client,
                        .settings.keeps_failure = true };
    const char *timeout = args_text(&in->args, "timeout", "2m");
    int result = EXIT_ERROR;
    struct api_url url;
    struct errmsg why;

    if (duration_parse(slice_of_str(timeout), &m.settings.timeout) < 0 || m.settings.timeout <= 0) {
        (void)stack_report("--timeout %s: must be a length of time, such as 90s or 10m", timeout);
        return EXIT_USAGE;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0); /* over SSH it is no terminal */
    buf_init(&m.override, COMPOSE_TEXT_MAX);
    m.info = get_json(in, "/info");
    if (m.info != NULL && api_url_parse(client_socket(in->client), &url, &why) == 0) {
        if (url.scheme == API_TLS)
            (void)stack_report("stack import needs the machine's files; run it there, or with "
                               "--host ssh://USER@HOST");
        else
            result = url.scheme == API_SSH ? run_over_ssh(&url, &in->args)
                     : run_here(&m)        ? EXIT_OK
                                           : EXIT_ERROR;
    }
    client_close(m.docker);
    json_decref(m.info);
    json_decref(m.project);
    json_decref(m.plan);
    json_decref(m.stack);
    json_decref(m.ports);
    buf_deinit(&m.override);
    return result;
}
