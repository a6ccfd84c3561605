/* The command `shoal stack import`: finds the Compose projects that move together, and has them
 * planned and moved. */
#include "node/client/cli/stacks/stack_import.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/sys/process.h"
#include "base/text/encoding.h"
#include "base/time/time_text.h"
#include "node/client/cli/stacks/stack_import_impl.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/import/docker.h"
#include "node/client/stack/import/sharing.h"
#include "node/shared/remote/dial.h"

const struct option_def stack_import_options[] = {
    { .name = "dry-run", .kind = OPTION_FLAG, .help = "only show the plan" },
    { .name = "survive",
      .kind = OPTION_FLAG,
      .help = "let the stack survive the loss of any machine, as `x-shoal: {survive: true}` does" },
    { .name = "alone",
      .kind = OPTION_FLAG,
      .help = "leave the projects that share a network or files with it under Docker" },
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

/* Sets *out to the projects, as docker.h has them. */
static bool find_projects(struct import *m, const json_t *along, json_t **out)
{
    const char *socket = args_text(m->args, "docker-socket", "/var/run/docker.sock");
    json_auto_t *engine = NULL;
    char why[1024];

    if (!json_is_true(at(m->info, "Swarm.ControlAvailable")))
        return stack_report("this machine is not a manager; run `shoal init`, or `shoal node "
                            "promote %s` on a manager",
                            text_at(m->info, "Name"));
    if (access(socket, R_OK | W_OK) < 0 ||
        (m->docker == NULL && client_open(socket, &m->docker) < 0))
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
    *out =
        docker_read_projects(m->docker, engine, m->args->count > 0 ? m->args->positional[0] : NULL,
                             args_flag(m->args, "alone"), along);
    return *out != NULL;
}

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

/* `like` has what all projects have in common. If the paths show that further projects have to move, they are
 * added to `along`, and nothing else happens. */
static bool try_group(struct import *like, json_t *along)
{
    const size_t known = json_object_size(along);
    json_auto_t *projects = NULL;
    struct import *all;
    bool is_good;

    if (!find_projects(like, along, &projects))
        return false;
    all = calloc(json_array_size(projects), sizeof(*all));
    if (all == NULL)
        return stack_report("out of memory");
    like->first = all;
    like->end = all + json_array_size(projects);
    EACH_ITEM (project, projects) {
        all[project.index] = *like;
        all[project.index].project = project.value;
        all[project.index].name = text_at(project.value, "Name");
        buf_init(&all[project.index].override, COMPOSE_TEXT_MAX);
    }
    is_good = import_plan_paths(like->first, like->end);
    for (const struct import *m = all; is_good && m < like->end && !args_flag(m->args, "alone");
         m++)
        import_find_sharers(m->project, m->roots, along);
    if (is_good && json_object_size(along) == known)
        is_good = import_plan_rest(like->first, like->end) &&
                  (args_flag(like->args, "dry-run") || import_move(like->first));
    for (struct import *m = like->first; m < like->end; m++) {
        json_decref(m->as_written);
        json_decref(m->roots);
        json_decref(m->plan);
        json_decref(m->stack);
        json_decref(m->ports);
        json_decref(m->sites);
        json_decref(m->created);
        buf_deinit(&m->override);
    }
    free(all);
    return is_good;
}

static bool run_here(struct import *like)
{
    json_auto_t *along = json_object();
    size_t known;

    do {
        known = json_object_size(along);
        if (!try_group(like, along))
            return false;
    } while (json_object_size(along) > known);
    return true;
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
    return result;
}
