/* Sends images from the user's own container engine to a node.
 * An engine's own command saves the images to a temporary file, because it knows where its user's
 * engine is. The node says which layers it has, and loads the archive without them. */
#include "node/client/cli/images/image_send.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/sys/process.h"
#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/client/docker_context.h"
#include "node/client/cli/images/image_archive.h"
#include "node/client/cli/output/printable.h"

#define OWN_ENGINE "/run/shoal/shoal.sock"
#define IMAGES_MAX 64

const struct option_def image_send_options[] = {
    { .name = "from",
      .placeholder = "ENGINE",
      .help = "engine that has the images: docker, podman, shoal, or the socket or URL of a Shoal "
              "node (default: the first of the three that has the images)" },
    { .name = "input",
      .letter = 'i',
      .placeholder = "FILE",
      .help = "send the images of this archive instead" },
    OPTIONS_END,
};

/* --- From an engine */

static bool leads_to(const char *host, struct client *target)
{
    return strcmp(host, client_socket(target)) == 0 ||
           (strncmp(host, "unix://", 7) == 0 && strcmp(host + 7, client_socket(target)) == 0);
}

static bool context_leads_to(const char *name, struct client *target)
{
    return (strcmp(name, cli_context_name()) == 0 && strcmp(name, CLI_CONTEXT_DEFAULT) != 0) ||
           leads_to(docker_context_host(name).text, target);
}

/* Docker may be set to the cluster too, and would then read the image that is to be replaced. */
static void point_docker_at_this_machine(struct client *target)
{
    if (leads_to(str_or_empty(getenv("DOCKER_HOST")), target))
        (void)unsetenv("DOCKER_HOST"); /* the name is valid */
    if (context_leads_to(str_or_empty(getenv("DOCKER_CONTEXT")), target))
        (void)unsetenv("DOCKER_CONTEXT");
    if (context_leads_to(docker_context_current().text, target))
        (void)setenv("DOCKER_CONTEXT", str_or(getenv("DOCKER_CONTEXT"), "default"), 1);
}

static void write_command(const char *engine, const struct args *a, const char **argv)
{
    bool is_podman = strcmp(engine, "podman") == 0;

    if (is_podman || strcmp(engine, "docker") == 0) {
        *argv++ = engine;
    } else {
        *argv++ = PROCESS_OWN_PROGRAM;
        *argv++ = "--host";
        *argv++ = strcmp(engine, "shoal") == 0 ? OWN_ENGINE : engine;
    }
    *argv++ = "image";
    *argv++ = "save";
    if (is_podman && a->count > 1) /* else it takes the others for more names of the first */
        *argv++ = "--multi-image-archive";
    *argv++ = "--";
    for (size_t i = 0; i < a->count; i++)
        *argv++ = a->positional[i];
    *argv = NULL;
}

/* Only an engine that the user has named prints its errors. */
static bool save_from(const char *engine, const struct args *a, int fd)
{
    const struct process_fds fds[] = { { STDOUT_FILENO, fd }, { STDERR_FILENO, STDERR_FILENO } };
    bool is_named = args_text(a, "from", NULL) != NULL;
    const char *argv[IMAGES_MAX + 8];
    int status, rc;
    pid_t pid;

    write_command(engine, a, argv);
    rc = ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0
             ? -errno
             : process_spawn(argv, NULL, process_inherit, fds, is_named ? 2 : 1, &pid);
    if (rc < 0 && is_named)
        (void)fprintf(stderr, "shoal: cannot run %s: %s\n", engine, strerror(-rc));
    if (rc != 0 || waitpid(pid, &status, 0) != pid || status != 0)
        return false;
    (void)printf("read from %s\n", engine);
    return true;
}

static bool save(struct invocation *in, int fd)
{
    static const char *const engines[] = { "docker", "podman", "shoal" };
    const char *named = args_text(&in->args, "from", NULL);

    point_docker_at_this_machine(in->client);
    if (named != NULL)
        return save_from(named, &in->args, fd);
    for (size_t i = 0; i < ARRAY_LEN(engines); i++)
        if (save_from(engines[i], &in->args, fd))
            return true;
    (void)fprintf(stderr, "shoal: neither docker, podman nor shoal on this machine could save the "
                          "images; --from ENGINE shows why\n");
    return false;
}

/* --- To the node */

/* Returns owned, or NULL. */
static json_t *known_layers(struct client *client)
{
    json_t *known = NULL;

    return exit_of(client_call(client, "GET", "/images/layers", NULL, &known)) == EXIT_OK ? known
                                                                                          : NULL;
}

static int send_missing(struct client *client, int from_fd, const json_t *known, int fd)
{
    struct thinned_archive thin;
    struct errmsg why;

    if (image_archive_thin(from_fd, known, fd, &thin, &why) < 0) {
        printable_printf(stderr, "shoal: %s\n", why.text);
        return EXIT_ERROR;
    }
    (void)printf("sending %zu of %zu layers, %.1f MB\n", thin.layers_kept,
                 thin.layers_kept + thin.layers_left_out, (double)thin.bytes / 1e6);
    (void)fflush(stdout);
    (void)lseek(fd, 0, SEEK_SET); /* a regular file */
    return exit_of(
        client_upload(client, "/images/load?quiet=1", fd, "Content-Type: application/x-tar"));
}

static FILE *open_or_report(const char *file)
{
    FILE *f = file != NULL ? fopen(file, "re") : tmpfile();

    if (f == NULL)
        (void)fprintf(stderr, "shoal: %s: %s\n", str_or(file, "cannot create a temporary file"),
                      strerror(errno));
    return f;
}

static bool check_usage(const struct args *a)
{
    if (args_text(a, "input", NULL) != NULL ? a->count == 0 && args_text(a, "from", NULL) == NULL
                                            : a->count > 0 && a->count <= IMAGES_MAX)
        return true;
    (void)fprintf(stderr, "shoal: image send: expected 1 to %d images, or --input alone\n",
                  IMAGES_MAX);
    return false;
}

int run_image_send(struct invocation *in)
{
    const char *file = args_text(&in->args, "input", NULL);
    json_auto_t *known = NULL;
    FILE *whole, *thin;
    int result = EXIT_ERROR;

    if (!check_usage(&in->args))
        return EXIT_USAGE;
    known = known_layers(in->client);
    whole = known == NULL ? NULL : open_or_report(file);
    if (whole == NULL)
        return EXIT_ERROR;
    thin = file != NULL || save(in, fileno(whole)) ? open_or_report(NULL) : NULL;
    if (thin != NULL) {
        result = send_missing(in->client, fileno(whole), known, fileno(thin));
        (void)fclose(thin); /* deletes it */
    }
    (void)fclose(whole); /* read only, or deleted */
    return result;
}
