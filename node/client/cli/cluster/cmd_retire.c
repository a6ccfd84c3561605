/* Implements `node retire`: drain, demote, leave, remove. Each step follows from the node's present state, so a
 * second run finishes an interrupted one. No step is forced, so the guards of last copies and of the quorum hold. */
#include <stdio.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/shared/object/deletion.h"

struct retirement {
    struct invocation *in;
    const char *name, *id;
    mono_ns answered_at; /* of the last request to leave */
};

static bool is_down(const json_t *node)
{
    return text_is(node, "Status.State", "down") || text_is(node, "Status.State", "disconnected");
}

/* The manager that answers must outlast the node. That also refuses the last manager. */
static bool has_other_manager(const struct retirement *r)
{
    json_auto_t *info = get_json(r->in, "/info");

    if (info == NULL || !text_is(info, "Swarm.NodeID", r->id))
        return info != NULL;
    printable_printf(stderr, "shoal: node retire: %s %s\n", r->name,
                     number_at(info, "Swarm.Managers") > 1
                         ? "is the manager that this command talks to; run the command on another "
                           "manager, or name one with --host"
                         : "is the last manager, and has the only copy of the cluster's state; "
                           "promote another node, and run the command there");
    return false;
}

static int set_in_spec(const struct retirement *r, const char *key, const char *value,
                       const char *doing)
{
    json_auto_t *node = get_json(r->in, "/nodes/%s", r->id);
    json_t *spec = json_object_get(node, "Spec");

    if (spec == NULL)
        return EXIT_ERROR;
    if (text_is(spec, key, value))
        return EXIT_OK;
    printable_printf(stdout, "%s %s\n", doing, r->name);
    if (json_object_set_new(spec, key, json_string(value)) < 0)
        return EXIT_ERROR;
    return exit_of(call(r->in, "POST", spec, NULL, "/nodes/%s/update?version=%lld", r->id,
                        (long long)number_at(node, "Version.Index")));
}

/* A node that has left counts as down. Shortly before that, it no longer answers. */
static int look_at_leave(struct waiter *w)
{
    struct retirement *r = w->ctx;
    json_auto_t *node = wait_get(w, "/nodes/%s", r->id);
    char path[64], why[2048];
    int status;

    if (node == NULL)
        return EXIT_ERROR;
    if (is_down(node))
        return EXIT_OK;
    wait_say(w, "waiting for %s to leave", r->name);
    (void)snprintf(path, sizeof(path), "/nodes/%.32s/leave", r->id);
    status = client_try(w->client, "POST", path, NULL, NULL, why, sizeof(why));
    if (exit_of(status) == EXIT_OK)
        r->answered_at = clock_mono();
    if (exit_of(status) == EXIT_OK ||
        wait_pause_after(status, clock_mono() - r->answered_at, false) > 0)
        return WAIT_AGAIN;
    printable_printf(stderr, "shoal: %s: %s\n", r->name, why);
    return EXIT_ERROR;
}

/* `rows` are those of GET /cluster/volumes. */
static void warn_of_volumes(const struct retirement *r, const json_t *rows)
{
    size_t count = 0;

    EACH_ITEM (row, rows) {
        const char *volume = text_at(row.value, "Name");

        if (!text_is(row.value, "NodeID", r->id) || !text_is(row.value, "State", "local") ||
            kept_name_of(volume).how != KEPT_NOT)
            continue;
        if (count++ == 0)
            printable_printf(
                stderr, "shoal: warning: these volumes follow no task, and stay on the disk of %s:",
                r->name);
        printable_printf(stderr, " %s", volume);
    }
    if (count > 0)
        (void)fputs("\nCopy what you need before you erase the machine.\n", stderr);
}

/* A node that is down can neither give its tasks up nor leave. */
static int retire(struct retirement *r, bool was_down)
{
    json_auto_t *rows = NULL;
    int status = set_in_spec(r, "Availability", "drain", "draining");

    if (status == EXIT_OK && !was_down)
        status = operation_wait(r->in, SHOWS_PROGRESS, false, "drain:%s", r->id);
    if (status == EXIT_OK)
        status = set_in_spec(r, "Role", "worker", "demoting");
    r->answered_at = clock_mono();
    if (status == EXIT_OK)
        status = wait_without_id(
            &(struct waiter){ .client = r->in->client, .look = look_at_leave, .ctx = r });
    if (status != EXIT_OK || (rows = get_json(r->in, "/cluster/volumes")) == NULL ||
        exit_of(call(r->in, "DELETE", NULL, NULL, "/nodes/%s", r->id)) != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout, "%s is retired\n", r->name);
    (void)fflush(stdout);
    warn_of_volumes(r, rows);
    if (was_down)
        printable_printf(stderr,
                         "shoal: %s was down, so it was not told; if it returns, run `shoal leave "
                         "--force` on it\n",
                         r->name);
    return EXIT_OK;
}

static int forget_manager(const char *url)
{
    struct cli_context known;
    int rc = cli_context_load(&known);

    if (rc == 0 && cli_context_drop(&known, url))
        rc = cli_context_save(&known);
    fields_deinit(&cli_context_type, &known);
    return rc < 0 ? EXIT_ERROR : EXIT_OK;
}

static int run_retire(struct invocation *in)
{
    json_auto_t *node = get_json(in, "/nodes/%s", in_url(in, in->args.positional[0]).text);
    struct retirement r = { .in = in, .name = in->args.positional[0], .id = text_at(node, "ID") };
    char *url = NULL;
    int status = EXIT_ERROR;

    if (node == NULL)
        return EXIT_ERROR;
    if (client_has_chooser(in->client))
        cli_context_avoid(in->client, r.id, &url);
    if (has_other_manager(&r)) {
        status = retire(&r, is_down(node));
        if (status != EXIT_OK)
            printable_printf(
                stderr,
                "shoal: %s is not retired; correct the cause, and run the same command again. Only "
                "`shoal node rm` takes --force. To keep the node instead, run `shoal node update "
                "--availability active%s %s`\n",
                r.name, text_is(node, "Spec.Role", "manager") ? " --role manager" : "", r.name);
    }
    if (status == EXIT_OK && url != NULL)
        status = forget_manager(url);
    str_clear(&url);
    return status;
}

const struct command retire_commands[] = {
    { .name = "node retire",
      .usage = "NODE",
      .help = "drain and demote a node, make it leave the cluster, and remove it",
      .min_args = 1,
      .max_args = 1,
      .run = run_retire },
    COMMANDS_END,
};
