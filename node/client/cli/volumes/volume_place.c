/* Finds the node that has a volume, and inspects or removes the volume there.
 *
 * A name that several nodes have needs --node. The exception is the volume of the node that answers, if the user has
 * chosen that node, as with Docker's client. With a saved cluster, it is chance which manager answers. */
#include "node/client/cli/volumes/volume_place.h"

#include <stdio.h>
#include <string.h>

#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/bound_volumes.h"
#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/output/printable.h"

#define HTTP_SERVER_ERROR 500 /* and each higher status */

const struct option_def volume_remove_options[] = {
    { .name = "node",
      .placeholder = "NODE",
      .help = "the node that has the volume; needed if several have one of that name" },
    OPTIONS_END,
};

const struct option_def volume_inspect_options[] = {
    { .include = volume_remove_options },
    { .include = inspect_options },
    OPTIONS_END,
};

/* Cluster state that is loaded once and used for all volumes that the command names. */
struct cluster_view {
    /* The answer to GET /info from the node that the client is connected to. */
    struct info_answer info;
    /* The cluster's volumes. Empty on a single node, or if they could not be listed. */
    struct volume_rows rows;
    bool is_loaded;
    /* True if the request for `rows` got a server error (5xx), for example because the cluster has
     * no leader or the daemon is stopping. */
    bool has_list_failed;
    char why[256]; /* the node's error message, if `has_list_failed` is set */
};

struct place {
    const char *node_id, *node_name; /* borrowed; NULL: the node that answers */
    char others[512];                /* the further nodes that have that name; "" if none */
};

/* A refusal is not printed, because a node's own volumes need no cluster. False: no node answers. */
static bool ask(struct invocation *in, const char *path, json_t **out)
{
    char why[256];

    return client_try(in->client, "GET", path, NULL, out, why, sizeof(why)) >= 0;
}

/* A manager without a leader cannot list the volumes of others; it need not be asked if it is alone. */
static bool load_view(struct invocation *in, struct cluster_view *v)
{
    json_auto_t *info = NULL, *rows = NULL;
    int status = 0;

    if (!ask(in, "/info", &info) ||
        (info != NULL && !answer_read(&info_answer_type, info, &v->info)))
        return false;
    v->is_loaded = info != NULL;
    if (v->info.swarm.nodes >= 2)
        status =
            client_try(in->client, "GET", "/cluster/volumes", NULL, &rows, v->why, sizeof(v->why));
    v->has_list_failed = status >= HTTP_SERVER_ERROR;
    return status >= 0 && (rows == NULL || answer_read(&volume_rows_type, rows, &v->rows));
}

static bool has_data(const struct volume_row *row, const char *volume)
{
    return strcmp(row->name, volume) == 0 && !str_is_empty(row->node_id) &&
           strcmp(row->state, "orphaned") != 0 && strcmp(row->state, "missing") != 0;
}

/* The list lags behind, so the node that answers is asked itself. Returns the number of nodes, or -1. */
static int locate(struct invocation *in, const struct cluster_view *v, const char *volume,
                  struct place *out)
{
    json_auto_t *own = NULL;
    char path[URL_CAP];
    int count = 0;

    (void)snprintf(path, sizeof(path), "/volumes/%s", in_url(in, volume).text);
    if (v->rows.list.count > 0 && !ask(in, path, &own))
        return -1;
    for (size_t i = 0; i < v->rows.list.count; i++) {
        const struct volume_row *row = &v->rows.list.items[i];
        const size_t len = strlen(out->others);

        if (!has_data(row, volume) ||
            strcmp(str_or_empty(v->info.swarm.node_id), row->node_id) == 0)
            continue;
        (void)snprintf(out->others + len, sizeof(out->others) - len, "%s%s", len == 0 ? "" : ", ",
                       row->node);
        count++;
        if (own == NULL) {
            out->node_id = row->node_id;
            out->node_name = row->node;
        }
    }
    return count + (own != NULL);
}

/* False: the reason has been printed. */
static bool find_place(struct invocation *in, const struct cluster_view *v, const char *volume,
                       bool removes, struct place *out)
{
    const bool is_by_chance = client_has_chooser(in->client) && cli_context_exists();
    const char *named = args_text(&in->args, "node", NULL);
    int count;

    *out = (struct place){ .node_id = named, .node_name = named };
    if (named == NULL && removes && is_by_chance && v->has_list_failed) {
        printable_printf(
            stderr,
            "shoal: it is unknown which nodes have a volume %s (%s); try again later, or choose "
            "the node with --host\n",
            volume, v->why);
        return false;
    }
    count = named != NULL ? 1 : locate(in, v, volume, out);
    if (count <= 1)
        out->others[0] = '\0';
    if (count <= 1 || (out->node_id == NULL && !(removes && is_by_chance)))
        return count >= 0;
    printable_printf(
        stderr,
        "shoal: volume %s is on several nodes (%s%s%s): choose one with --node; `shoal "
        "volume ls --cluster` shows their states and sizes\n",
        volume, out->node_id == NULL ? str_or_empty(v->info.name) : "",
        out->node_id == NULL ? ", " : "", out->others);
    return false;
}

static json_t *inspect_one(struct invocation *in, struct cluster_view *v, const char *volume)
{
    json_t *found = NULL;
    char path[URL_CAP];
    struct place at;

    (void)snprintf(path, sizeof(path), "/volumes/%s", in_url(in, volume).text);
    if (!args_given(&in->args, "node")) {
        if (!ask(in, path, &found) || found != NULL)
            return found;
        if (!v->is_loaded && !load_view(in, v))
            return NULL;
    }
    if (!find_place(in, v, volume, /*removes=*/false, &at))
        return NULL;
    if (at.node_id == NULL)
        return get_json(in, "%s", path);
    found = get_json(in, "/nodes/%s%s", in_url(in, at.node_id).text, path);
    (void)json_object_set_new(found, "Node", json_string(at.node_name)); /* it may be NULL */
    return found;
}

int volume_inspect_run(struct invocation *in)
{
    json_auto_t *all = json_array();
    struct cluster_view v = { 0 };
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++)
        if (json_array_append_new(all, inspect_one(in, &v, in->args.positional[i])) < 0)
            result = EXIT_ERROR;
    if (json_array_size(all) > 0)
        (void)print_inspected(all);
    fields_deinit(&info_answer_type, &v.info);
    fields_deinit(&volume_rows_type, &v.rows);
    return result;
}

static bool remove_one(struct invocation *in, const struct cluster_view *v, const char *volume)
{
    json_auto_t *answer = NULL;
    struct place at;

    if (!find_place(in, v, volume, /*removes=*/true, &at))
        return false;
    if (at.node_id == NULL) {
        if (remove_volume_with_warning(in, volume) != EXIT_OK)
            return false;
        if (at.others[0] != '\0')
            printable_printf(stderr, "shoal: removed %s from %s; that name is also on %s\n", volume,
                             str_or_empty(v->info.name), at.others);
        return true;
    }
    if (exit_of(call(in, "DELETE", NULL, &answer, "/nodes/%s/volumes/%s",
                     in_url(in, at.node_id).text, in_url(in, volume).text)) != EXIT_OK)
        return false;
    (void)puts(volume);
    printable_printf(stderr, "shoal: removed %s from %s\n", volume, at.node_name);
    tell_of_removal(in, volume, answer);
    return true;
}

int volume_remove_run(struct invocation *in)
{
    struct cluster_view v = { 0 };
    const bool has_node = args_given(&in->args, "node") || load_view(in, &v);
    int result = has_node ? EXIT_OK : EXIT_ERROR;

    for (size_t i = 0; has_node && i < in->args.count; i++)
        if (!remove_one(in, &v, in->args.positional[i]))
            result = EXIT_ERROR;
    fields_deinit(&info_answer_type, &v.info);
    fields_deinit(&volume_rows_type, &v.rows);
    return result;
}
