/* Reads the Compose files that a command names, builds their images, and sends their bind-mounted
 * paths to the cluster. */
#include "node/client/cli/stacks/stack_files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/client/cli/output/printable.h"
#include "node/client/stack/build/node_files.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/plan/convert.h"
#include "node/client/stack/plan/reading.h"
#include "node/client/stack/plan/unnamed.h"

#ifdef __APPLE__
extern char **environ;
#endif

static int read_file(UNUSED void *ctx, const char *path, struct buf *out)
{
    return file_read(AT_FDCWD, strcmp(path, "-") == 0 ? "/dev/stdin" : path, out);
}

static void warn(UNUSED void *ctx, const char *text)
{
    (void)stack_report("warning: %s", text);
}

struct compose_host stack_host_in(const char *dir)
{
    return (struct compose_host){ .dir = dir, .read_file = read_file, .warn = warn };
}

/* Returns the name of the override file in the working directory, or NULL if there is none. As in
 * Compose, the choice does not depend on the name of the main Compose file. */
static const char *find_override(void)
{
    static const char *const names[] = { "compose.override.yml", "compose.override.yaml",
                                         "docker-compose.override.yml",
                                         "docker-compose.override.yaml" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (access(names[i], F_OK) == 0)
            return names[i];
    return NULL;
}

static const char *first_file_name(const struct compose_request *r)
{
    const char *path = r->files.count > 0
                           ? r->files.items[0]
                           : str_or(getenv("COMPOSE_FILE"), str_or_empty(r->usual_file));

    return strncmp(path, "./", 2) == 0 ? path + 2 : path;
}

/* Reads the stack from its Compose files. Sets *out_services to the specs of the currently deployed
 * services. The caller owns the result and *out_services. */
static json_t *read_files(struct stack_api *api, const struct args *a, json_t **out_services)
{
    static const char *const usual[] = { "compose.yaml", "compose.yml", "docker-compose.yaml",
                                         "docker-compose.yml" };
    char dir[PATH_MAX];
    const struct compose_host host = stack_host_in(getcwd(dir, sizeof(dir)));
    struct compose_request request = { .name = a->count > 0 ? a->positional[0] : NULL,
                                       .files = *args_list(a, "compose-file"),
                                       .override_file = find_override(),
                                       .env_files = *args_list(a, "env-file"),
                                       .profiles = *args_list(a, "profile"),
                                       .environment = environ };
    json_t *stack;

    for (size_t i = 0; i < ARRAY_LEN(usual) && request.usual_file == NULL; i++)
        if (access(usual[i], F_OK) == 0)
            request.usual_file = usual[i];
    if (host.dir == NULL) {
        (void)stack_report("cannot find the working directory; change to one that exists");
        return NULL;
    }
    stack = stack_reading_read(api, &host, &request, args_flag(a, "as-compose"), out_services);
    for (size_t i = 0; stack != NULL && i < ARRAY_LEN(usual); i++)
        if (strcmp(first_file_name(&request), usual[i]) == 0)
            spec_put(stack, "IsMainFile", json_true());
    /* If reading failed and the directory has several Compose files, say which one was read. For
     * example, the user may have created compose.yaml by accident with `>>compose.yaml`. That file
     * then hides the real docker-compose.yml. */
    for (size_t i = 0; stack == NULL && request.files.count == 0 &&
                       getenv("COMPOSE_FILE") == NULL && i < ARRAY_LEN(usual);
         i++)
        if (request.usual_file != NULL && usual[i] != request.usual_file &&
            access(usual[i], F_OK) == 0)
            (void)stack_report("this directory has several Compose files. Shoal read %s and "
                               "ignored %s. To use the ignored file instead, remove %s after "
                               "copying over any settings that you still need",
                               request.usual_file, usual[i], request.usual_file);
    return stack;
}

bool stack_read_logins(struct stack_api *api, const json_t *wanted, const struct args *a)
{
    return a == NULL || !args_flag(a, "with-registry-auth") || api->logins != NULL ||
           stack_api_read_logins(api, wanted);
}

static void print_new_path(const json_t *root)
{
    json_auto_t *line = stack_paths_describe(root);

    if (at(root, "From") != NULL)
        printable_printf(
            stdout, "+ path %s is stored in the volume %s, which gets the files of %s on node %s\n",
            text_at(root, "Path"), text_at(root, "Volume"), text_at(root, "From.Source"),
            text_at(root, "From.Node"));
    else if (json_is_true(at(root, "IsNew")) || at(root, "SharedWith") != NULL)
        printable_printf(stdout, "+ path %s\n", text_at(line, ""));
}

static void note_real_path(const char *dir, const char *source, const json_t *root)
{
    char real[PATH_MAX], real_dir[PATH_MAX];

    if (paths_below(source, dir) != NULL && realpath(source, real) != NULL &&
        realpath(dir, real_dir) != NULL && paths_below(real, real_dir) == NULL &&
        (json_is_true(at(root, "Sends")) || at(root, "Caution") != NULL))
        (void)stack_report("note: %s leads out of the project, to %s; the deploy sends those files",
                           text_at(root, "Path"), real);
}

/* Uploads the project's bind-mounted paths, and makes the services in `wanted` mount the uploaded
 * files. This applies only to a project that is read with Compose semantics.
 *
 * `converts`: --as-compose was given. *out_stopped receives the deployed services that write to a
 * bind mount which becomes a volume. They are stopped before its files are read, except in a dry run. */
static bool provide_paths(struct stack_api *api, json_t *wanted, const json_t *services,
                          bool is_dry, bool converts, json_t **out_stopped)
{
    json_auto_t *roots = NULL, *writers = NULL, *unnamed = NULL;
    const char *name = text_at(wanted, "Name");
    const struct path_planner planner = { wanted, services, stack_path_examine, PATH_BYTES_MAX,
                                          stack_path_follow };

    if (at(wanted, "Dir") == NULL)
        return !converts || stack_report("--as-compose needs `x-shoal: {survive: true}` "
                                         "at the top of the Compose file");
    if (!stack_api_add_others(api, wanted) ||
        !stack_api_add_node_paths(api, wanted, stack_paths_to_ask(&planner)))
        return false;
    if (at(wanted, "NodePaths") != NULL) {
        spec_put(wanted, "ClusterVolumes", stack_api_get(api, "cluster/volumes", NULL, ""));
        if (at(wanted, "ClusterVolumes") == NULL)
            return false;
    }
    roots = stack_paths_decide(&planner);
    spec_put(wanted, "OtherStacks", NULL);
    spec_put(wanted, "ClusterVolumes", NULL);
    if (roots == NULL || !stack_paths_check_former_binds(wanted, roots))
        return false;
    writers = stack_paths_find_writers(wanted, services, roots);
    if (!stack_convert_check(api, wanted, writers, converts, roots))
        return false;
    EACH_FIELD (root, roots) {
        print_new_path(root.value);
        note_real_path(text_at(wanted, "Dir"), root.key, root.value);
    }
    if (converts && (unnamed = stack_unnamed_find(api, wanted, services, writers)) == NULL)
        return false;
    EACH_FIELD (root, unnamed)
        printable_printf(stdout, "note: the anonymous volume %s keeps its files\n", root.key);
    *out_stopped = is_dry ? NULL : json_incref(writers);
    if (!is_dry && (!stack_convert_stop(api, writers) || !stack_fetch_paths(api, name, roots) ||
                    !stack_fetch_paths(api, name, unnamed)))
        return false;
    if (!stack_send_paths(api, name, roots, is_dry))
        return false;
    stack_paths_apply(wanted, roots);
    stack_paths_record_folder(wanted, services, roots);
    stack_unnamed_apply(wanted, unnamed);
    if (!stack_api_add_node_paths(api, wanted, stack_paths_beside_volumes(wanted, services)))
        return false;
    stack_paths_avoid_nodes(wanted, services);
    if (json_object_size(services) == 0 || converts)
        (void)puts("note: unlike under Compose, files outside volumes are lost when a task is "
                   "restarted or replaced. Also, a service's name resolves to a virtual IP instead "
                   "of its containers' addresses");
    return true;
}

json_t *stack_read_wanted(struct stack_api *api, const struct args *a, struct stack_builds *builds,
                          json_t **out_writers)
{
    json_auto_t *services = NULL, *wanted = read_files(api, a, &services);

    return wanted != NULL && stack_read_logins(api, wanted, a) &&
                   stack_build(api, wanted, builds) &&
                   provide_paths(api, wanted, services, builds->is_dry, args_flag(a, "as-compose"),
                                 out_writers)
               ? json_incref(wanted)
               : NULL;
}
