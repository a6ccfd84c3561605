/* Three processes run this file: the daemon; its executable as COMMAND, which becomes the program; and
 * its executable as CONFINE_RUNTIME, which becomes the OCI runtime of one step. */
#include "runtime/build/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/temporary.h"
#include "base/units.h"
#include "runtime/build/confine_root.h"
#include "runtime/build/rewrite.h"

#define COMMAND        "confine-build"
#define EXECUTABLE_FD  3
#define PLAN_FD        4
#define NETNS_FD       5
#define PLAN_BYTES_MAX (16 * MIB)

FIELDS_DEFINE(confinement, CONFINEMENT_FIELDS);

/* --- In the daemon */

/* Returns a file in memory: other users can read a command line. */
static int write_plan(const struct confinement *c)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, PLAN_BYTES_MAX);
    rc = fields_encode(&confinement_type, c, &bytes, NULL);
    if (rc == 0)
        rc = temporary_open_memory("confinement", buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc;
}

static int open_path(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return err_errno();
    return fd;
}

int confine_spawn(const struct confinement *c, int out_fd, int err_fd, pid_t *out)
{
    /* clang-format off */
    static const char *const argv[] = {
        "choom", "-n", "500", "--", /* when memory runs out, a build goes before a service */
        "setpriv", "--pdeathsig", "KILL",
        "unshare", "--pid", "--mount", "--ipc", "--kill-child",
        "/proc/self/fd/3", COMMAND, NULL,
    };
    /* clang-format on */
    const struct process_fds fds[] = { { STDOUT_FILENO, out_fd },
                                       { STDERR_FILENO, err_fd },
                                       { EXECUTABLE_FD, open_path("/proc/self/exe") },
                                       { PLAN_FD, write_plan(c) },
                                       { NETNS_FD, open_path(str_or(c->netns, "/dev/null")) } };
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        rc = MIN(rc, fds[i].our_fd);
    if (rc == 0)
        rc = process_spawn(argv, "/", NULL, fds, ARRAY_LEN(fds), out);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        if (fds[i].child_fd > STDERR_FILENO && fds[i].our_fd >= 0)
            close(fds[i].our_fd);
    return rc;
}

/* --- Becoming the program. These return only after an error. */

static int read_plan(struct confinement *out, struct errmsg *f)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, PLAN_BYTES_MAX);
    rc = file_read_fd(PLAN_FD, &bytes);
    if (rc == 0)
        rc = fields_decode(&confinement_type, buf_slice(&bytes), out, NULL);
    buf_deinit(&bytes);
    close(PLAN_FD);
    close(EXECUTABLE_FD);
    if (rc < 0 || out->argv.count == 0 || out->writable.count == 0)
        return errmsg_set(f, ERR_INVALID, "only the daemon runs `shoal " COMMAND "`");
    return 0;
}

static int execute(const struct confinement *c, struct errmsg *f)
{
    char **argv = calloc(c->argv.count + 1, sizeof(*argv));
    int rc = argv == NULL ? -1 : 0;

    for (size_t i = 0; rc == 0 && i < c->variables.count; i++)
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): this process has one thread */
        rc = setenv(c->variables.items[i].key, c->variables.items[i].value, 1);
    if (rc == 0) {
        memcpy(argv, c->argv.items, c->argv.count * sizeof(*argv));
        (void)execvp(argv[0], argv);
    }
    rc = errmsg_system(f, err_errno(), "%s", c->argv.items[0]);
    free(argv);
    return rc;
}

/* Passes through the network of the steps, which the root then holds. */
static int enter_root(const struct confinement *c, struct errmsg *f)
{
    int rc = 0, host_fd = open_path("/proc/self/ns/net");

    if (host_fd < 0)
        return errmsg_system(f, host_fd, "the host's network");
    if (!str_is_empty(c->netns) &&
        (strcmp(c->netns, CONFINE_EMPTY_NETNS) == 0 ? unshare(CLONE_NEWNET)
                                                    : setns(NETNS_FD, CLONE_NEWNET)) < 0)
        rc = errmsg_system(f, err_errno(), "%s", c->netns);
    if (rc == 0)
        rc = confine_enter_root(c, f);
    if (rc == 0 && setns(host_fd, CLONE_NEWNET) < 0)
        rc = errmsg_system(f, err_errno(), "the host's network");
    close(host_fd);
    return rc;
}

static void run_program(struct errmsg *f)
{
    struct confinement c = { 0 };
    int rc = read_plan(&c, f);

    if (rc == 0)
        rc = enter_root(&c, f);
    close(NETNS_FD);
    (void)errmsg_prefix(f, rc < 0 ? rc : execute(&c, f), "cannot confine the build");
    fields_deinit(&confinement_type, &c);
}

/* --- Becoming the OCI runtime. No process of the build runs meanwhile, so links stay as they are. */

static bool is_bind(const json_t *mount)
{
    const json_t *options = json_object_get(mount, "options");
    bool found =
        strstr(str_or_empty(json_string_value(json_object_get(mount, "type"))), "bind") != NULL;

    for (size_t i = 0; !found && i < json_array_size(options); i++)
        found = strstr(str_or_empty(json_string_value(json_array_get(options, i))), "bind") != NULL;
    return found;
}

/* For RUN --network=none. The runtime sets up the loopback interface. */
static int add_network_namespace(const char *path, json_t *config, struct errmsg *f)
{
    json_t *namespaces = json_object_get(json_object_get(config, "linux"), "namespaces");

    for (size_t i = 0; i < json_array_size(namespaces); i++) {
        const json_t *type = json_object_get(json_array_get(namespaces, i), "type");

        if (strcmp(str_or_empty(json_string_value(type)), "network") == 0)
            return 0; /* the whole build has none */
    }
    if (json_array_append_new(namespaces, json_pack("{s:s}", "type", "network")) < 0 ||
        json_dump_file(config, path, JSON_COMPACT) < 0)
        return errmsg_set(f, -EIO, "cannot take the network from this step");
    return 0;
}

static int check_mounts(const char *bundle, struct errmsg *f)
{
    struct path path = path_of("%s/config.json", bundle);
    json_auto_t *config = json_load_file(path.text, 0, NULL);
    const json_t *mounts = json_object_get(config, "mounts");
    bool has_network = true;

    if (config == NULL)
        return errmsg_set(f, ERR_MALFORMED, "cannot read the configuration of this step");
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *mount = json_array_get(mounts, i);
        const char *source = str_or_empty(json_string_value(json_object_get(mount, "source")));
        const char *target = str_or_empty(json_string_value(json_object_get(mount, "destination")));

        if (is_bind(mount) && !confine_may_mount(source))
            return errmsg_set(
                f, ERR_FORBIDDEN,
                "mount at %.200s: its source must be in the context, a stage or a cache", target);
        has_network &= strcmp(target, REWRITE_NO_NETWORK) != 0;
    }
    return has_network ? 0 : add_network_namespace(path.text, config, f);
}

static int leave_host_network(struct errmsg *f)
{
    int rc = 0, fd = open_path(CONFINE_STEP_NETNS);

    if (fd < 0 || setns(fd, CLONE_NEWNET) < 0)
        rc = errmsg_system(f, fd < 0 ? fd : err_errno(), "the network of this step");
    fd_close(fd);
    return rc;
}

static void run_runtime(int argc, char **argv, struct errmsg *f)
{
    if (leave_host_network(f) < 0)
        return;
    for (int i = 1; i + 1 < argc; i++)
        if (strcmp(argv[i], "--bundle") == 0 && check_mounts(argv[i + 1], f) < 0)
            return;
    (void)execv(CONFINE_REAL_RUNTIME, argv);
    (void)errmsg_system(f, err_errno(), "OCI runtime");
}

void confine_main(int argc, char **argv)
{
    struct errmsg f = { "" };

    if (argc > 0 && strcmp(argv[0], CONFINE_RUNTIME) == 0)
        run_runtime(argc, argv, &f);
    else if (argc == 2 && strcmp(argv[1], COMMAND) == 0)
        run_program(&f);
    else
        return;
    (void)fprintf(stderr, "Error: %s\n", f.text);
    _exit(EXIT_FAILURE);
}
