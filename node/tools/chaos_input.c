/* Reads a scenario and the compose file beside it. */
#include "node/tools/chaos_input.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/text_file.h"
#include "chaos/scenario/check.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/stacks/stack_files.h"
#include "node/client/stack/file/stack.h"
#include "node/client/stack/plan/reading.h"
#include "node/shared/object/labels.h"

static void keep_quiet(UNUSED void *ctx, UNUSED const char *text)
{
}

/* Reads the file as the lab's `stack deploy` will. Returns owned; NULL: the errors have been printed. */
static json_t *read_stack(const char *file)
{
    char dir[PATH_MAX], *files[] = { unconst(file) };
    struct compose_host host = stack_host_in(str_or(getcwd(dir, sizeof(dir)), "/"));
    struct compose_request request = { .name = LAB_STACK,
                                       .files = { .items = files, .count = 1 },
                                       .environment = environ };
    json_auto_t *outline = stack_file_outline(&host, &request);

    host.warn = keep_quiet;
    request.reading = stack_reading_choose(outline, NULL, NULL);
    return stack_file_read(&host, &request);
}

static const json_t *first_port(const json_t *spec)
{
    return json_array_get(at(spec, "EndpointSpec.Ports"), 0);
}

static int check_names(const struct scenario *s, const json_t *stack, struct errmsg *why)
{
    struct known_service *services =
        calloc(json_object_size(at(stack, "services")) + 1, sizeof(*services));
    struct stack_names names = { .services = services };
    int rc;

    if (services == NULL)
        return errmsg_system(why, -ENOMEM, "cannot check it");
    EACH_FIELD (v, at(stack, "services")) {
        const json_t *replicas = at(v.value, "Mode.Replicated.Replicas");
        json_auto_t *containers = stack_containers(v.value);

        services[names.service_count++] = (struct known_service){
            .name = without_stack(v.key),
            .slots = at(v.value, "Mode.Global") != NULL ? 0
                     : replicas == NULL                 ? UINT64_MAX
                                                        : (uint64_t)json_integer_value(replicas),
            .has_primary_check =
                stack_get(at(v.value, STACK_CONTAINER), "Labels", LABEL_PRIMARY_CMD) != NULL,
            .has_port = first_port(v.value) != NULL,
        };
        EACH_FIELD (container, containers) {
            EACH_ITEM (m, at(container.value, "Mounts"))
                arguments_add(&names.volumes, "%s", without_stack(text_at(m.value, "Source")));
        }
    }
    rc = scenario_check_names(s, &names, why);
    free(services);
    return rc;
}

static void add_probe(struct buf *text, const struct scenario *s, const char *service)
{
    for (size_t i = 0; i < s->probe_count; i++)
        if (strcmp(without_stack(s->probes[i].target), service) == 0)
            return;
    buf_putf(text, "probe tcp %s\n", service);
}

static int prepare_sweep(struct buf *text, const json_t *stack, struct scenario *s,
                         struct errmsg *why)
{
    if (s->fault_count > 0)
        return errmsg_set(
            why, ERR_INVALID,
            "line %u: a sweep chooses its own faults; remove this one, or leave out --sweep",
            s->faults[0].line);
    if (text->len > 0 && text->ptr[text->len - 1] != '\n')
        buf_put_byte(text, '\n');
    for (size_t i = 0; i < s->service_count; i++)
        if (s->services[i].port != 0)
            add_probe(text, s, s->services[i].name);
    EACH_FIELD (v, at(stack, "services")) {
        if (first_port(v.value) != NULL && !text_is(first_port(v.value), "Protocol", "udp") &&
            !text_is(first_port(v.value), "PublishMode", "host"))
            add_probe(text, s, without_stack(v.key));
    }
    if (scenario_parse(buf_slice(text), s, why) < 0)
        return ERR_INVALID;
    return s->data_count > 0 || scenario_has_client(s, PROBE_HTTP, PROBE_DNS)
               ? 0
               : errmsg_set(
                     why, ERR_INVALID,
                     "a sweep needs clients, and no service publishes a port; give it a file "
                     "with the lines 'data SERVICE write COMMAND' and 'data SERVICE list COMMAND'");
}

int chaos_input_read(const char *path, const struct lab_options *options, bool sweeps,
                     struct buf *text, struct scenario *out)
{
    json_auto_t *stack = NULL;
    struct errmsg why = { "" };
    int rc =
        path == NULL ? 0 : text_file_read(strcmp(path, "-") == 0 ? "/dev/stdin" : path, text, &why);

    for (size_t i = 0; i < options->images.count && rc == 0; i++)
        if (access(options->images.items[i], R_OK) < 0)
            rc = errmsg_system(&why, err_errno(), "cannot read %s", options->images.items[i]);
    if (rc < 0) {
        printable_printf(stderr, "shoal: %s\n", why.text);
        return EXIT_USAGE;
    }
    rc = scenario_parse(buf_slice(text), out, &why);
    if (rc == 0 && options->stack != NULL && (stack = read_stack(options->stack)) == NULL)
        return EXIT_USAGE;
    if (rc == 0 && sweeps)
        rc = prepare_sweep(text, stack, out, &why);
    if (rc == 0)
        rc = scenario_check(out, &why);
    if (rc == 0 && options->attach == NULL)
        rc = check_names(out, stack, &why);
    if (rc < 0)
        printable_printf(stderr, "shoal: %s: %s\n", str_or(path, options->stack), why.text);
    return rc < 0 ? EXIT_USAGE : EXIT_OK;
}
