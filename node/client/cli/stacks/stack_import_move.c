/* Implements the steps of an import. For their order, see node/client/stack/import/steps.h.
 *
 * The stack's ingress ports stay closed during the switch from Docker to Shoal. Host-mode ports and
 * the HTTPS proxy are not covered: they accept clients before the switch is complete. */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/stacks/stack_files.h"
#include "node/client/cli/stacks/stack_import_impl.h"
#include "node/client/cli/stacks/stack_steps.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/import/docker.h"
#include "node/client/stack/import/files.h"
#include "node/client/stack/import/host_names.h"
#include "node/client/stack/import/images.h"
#include "node/client/stack/import/mirrored.h"
#include "node/client/stack/import/plan.h"
#include "node/client/stack/import/ports.h"
#include "node/client/stack/import/sites.h"
#include "node/client/stack/import/steps.h"
#include "node/client/stack/plan/progress.h"
#include "node/shared/object/compose_view.h"

/* An import deploys twice: first on this node alone, and then with the final specs. This is the
 * minimum timeout for the second deploy. The stack already serves clients by then, so a long wait
 * causes no downtime. */
#define DEPLOY_WAIT_NS  (600 * NS_PER_S)
#define REMOVAL_WAIT_NS (120 * NS_PER_S)

static volatile sig_atomic_t is_interrupted;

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
        if (at(c.value, "IsDirect") == NULL)
            continue;
        if (!import_mirrored_make(&m->api, c.value, text_at(m->info, "Swarm.NodeID")) ||
            (at(c.value, "IsDirect") == NULL && !import_has_room_to_mirror(m)))
            return false;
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
        !create_volumes(m) || !import_create_networks(m))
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
    return import_is_acceptable(m, stack_check);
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

/* Leaves out the proxy itself, which would pass the question to itself. */
static void add_default_names(const struct import *m, const json_t *proxy, json_t *names)
{
    json_auto_t *rules = import_sites_default_rules(proxy);

    EACH_ITEM (rule, rules) {
        for (const struct import *o = m->first; o < m->end; o++)
            EACH_ITEM (c, at(o->project, "Containers")) {
                if (c.value != proxy)
                    import_add_default_names(text_at(rule.value, ""), c.value, names);
            }
        EACH_ITEM (c, at(m->project, "Others"))
            import_add_default_names(text_at(rule.value, ""), c.value, names);
    }
}

static bool observe(struct import *m)
{
    json_auto_t *names = json_object();

    for (const struct import *o = m->first; o < m->end; o++)
        EACH_ITEM (c, at(o->project, "Containers"))
            import_add_host_names(c.value, names);
    EACH_ITEM (c, at(m->project, "Others"))
        import_add_host_names(c.value, names);
    EACH_ITEM (c, at(m->project, "Containers"))
        add_default_names(m, c.value, names);
    if (m->end - m->first > 1)
        (void)json_object_set_new(names, "localhost", json_true()); /* for a proxy without names */
    m->ports = import_ports_observe(m->docker, m->project, m->stack);
    if (m->ports != NULL)
        m->sites = import_sites_observe(m->docker, m->project, m->stack, names,
                                        text_at(m->info, "Swarm.NodeAddr"));
    return m->sites != NULL;
}

/* --- Switch */

static json_t *wanted_stack(const struct import *m)
{
    return import_with_paths(m->stack, at(m->plan, "Roots"));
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
           import_mirrored_check(&m->api, at(m->plan, "Copies")) && send_paths(m);
}

/* Deploys the stack with its ports closed and all tasks on this node, which has the images and the
 * data. The volumes get their mirrors later, while the tasks run. */
static bool start_stack(struct import *m)
{
    json_auto_t *stack = wanted_stack(m);

    EACH_FIELD (s, at(stack, "services")) {
        json_t *labels = spec_object(s.value, "Labels");

        if (text_is(json_object_get(labels, LABEL_SURVIVE), "", "true"))
            (void)json_object_set_new(labels, COMPOSE_VIEW_LABEL, json_string("true"));
        (void)json_object_del(labels, LABEL_SURVIVE);
        /* Set this label even on a service that has no ports, because the label also makes the
         * first health check run sooner. */
        (void)json_object_set_new(labels, LABEL_PORTS_CLOSED, json_string("true"));
        (void)json_array_append_new(spec_array(s.value, "TaskTemplate.Placement.Constraints"),
                                    json_sprintf("node.id==%s", text_at(m->info, "Swarm.NodeID")));
    }
    return stack_deploy(&m->api, stack, &m->settings, NULL) &&
           import_files_flush(at(m->plan, "Copies")) &&
           import_mirrored_check(&m->api, at(m->plan, "Copies"));
}

static struct import_ports ports_of(struct import *m)
{
    return (struct import_ports){ &m->api, m->ports, text_at(m->info, "Swarm.NodeAddr"),
                                  (mono_ns)m->settings.timeout, /*are_tasks_here=*/false };
}

static struct import_ports sites_of(struct import *m)
{
    struct import_ports p = ports_of(m);

    p.list = m->sites;
    return p;
}

static bool prove(struct import *m)
{
    return import_ports_await_tasks(ports_of(m)) && import_sites_await_tasks(sites_of(m));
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
    /* Removing a mirrored volume would keep its files. */
    EACH_ITEM (c, at(m->plan, "Copies"))
        if (at(c.value, "IsDirect") != NULL && at(c.value, "To") != NULL)
            import_files_discard(c.value);
    EACH_ITEM (name, m->created)
        (void)stack_api_remove(&m->api, "networks", text_at(name.value, ""));
    return wait_without_id(&(struct waiter){
               .look = look_for_removal, .ctx = &(struct removal){ m, clock_mono() } }) == EXIT_OK;
}

/* --- Finish */

/* The last deploy would open the ports too, but only at each service's turn. It would also find no
 * node for the mirror of a volume that a later project's service, still bound to this node, uses. */
static bool open_ports(struct import *m)
{
    json_auto_t *services = stack_api_list(&m->api, "services", m->name);
    struct import_ports ports = ports_of(m);

    EACH_ITEM (s, services) {
        json_t *spec = spec_at(s.value, "Spec");
        json_t *constraints = spec_at(spec, "TaskTemplate.Placement.Constraints");
        bool has_changed = at(spec, "EndpointSpec.Ports") != NULL &&
                           json_object_del(spec_at(spec, "Labels"), LABEL_PORTS_CLOSED) == 0;

        if (m != m->first) /* start_stack() has added the last one */
            has_changed |= json_array_remove(constraints, json_array_size(constraints) - 1) == 0;
        if (has_changed)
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
    return import_ports_await_published(ports_of(m)) && import_sites_await_published(sites_of(m));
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

/* A step towards the stack ends at the first failure. One that goes back is taken for all, in the reverse order. */
static bool take_step(struct import *m, bool (*action)(struct import *m), enum import_step step)
{
    const ptrdiff_t count = m->end - m->first;
    bool is_good = true;

    for (ptrdiff_t i = 0; i < count && (is_good || step >= IMPORT_OPEN); i++)
        is_good =
            action(
                &m->first[step >= IMPORT_STOP_STACK && step != IMPORT_START_PROJECT ? count - 1 - i
                                                                                    : i]) &&
            is_good;
    return is_good;
}

bool import_move(struct import *m)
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
    struct import_steps steps = { 0 };
    bool has_moved = true;

    static_assert(ARRAY_LEN(actions) == IMPORT_MOVED, "each step needs an action");
    for (const struct import *o = m->first; o < m->end; o++)
        steps.shares_files = steps.shares_files || json_is_true(at(o->plan, "SharesFiles"));
    while (!import_has_ended(&steps)) {
        const mono_ns began = clock_mono();
        bool is_good;

        handle_signals(import_is_interruptible(&steps) ? on_signal : SIG_IGN);
        is_good = take_step(m, actions[steps.step], steps.step);
        import_advance(
            &steps, (struct import_outcome){ is_good, is_interrupted != 0, clock_mono() - began });
    }
    for (const struct import *o = m->first; o < m->end; o++)
        has_moved = report_end(o, steps.step) && has_moved;
    return has_moved;
}
