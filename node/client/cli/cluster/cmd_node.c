/* These commands list, inspect, change and remove the nodes of a cluster. */
#include <stdio.h>
#include <string.h>

#include "node/client/cli/client/bound_volumes.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/services/service_listing.h"
#include "node/client/cli/spec/labels.h"

static const struct option_def remove_options[] = {
    { .name = "force",
      .letter = 'f',
      .kind = OPTION_FLAG,
      .help =
          "remove nodes even if they are not down, or have the last copy of a volume or image" },
    OPTIONS_END,
};
static const struct option_def update_options[] = {
    { .name = "availability",
      .placeholder = "STATE",
      .help = "availability of the node: active, pause or drain" },
    { .name = "role", .placeholder = "ROLE", .help = "role of the node: worker or manager" },
    { .name = "voter",
      .kind = OPTION_FLAG,
      .help = "make the node a manager that votes in leader elections and does not run tasks" },
    { .name = "label-add",
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "add or replace a label of the node" },
    { .name = "label-rm",
      .kind = OPTION_LIST,
      .placeholder = "KEY",
      .help = "remove a label of the node" },
    { .name = "ignore-quorum",
      .kind = OPTION_FLAG,
      .help = "let this drain stop a member of a service also while another member is missing" },
    { .name = "wait",
      .kind = OPTION_FLAG,
      .help = "wait until the drained node runs no task; exit with 1 if one cannot leave" },
    OPTIONS_END,
};

static void add_problems(struct listing *t, const json_t *node)
{
    static const struct {
        const char *field, *text;
    } problems[] = {
        { "DiskFull", "disk full" },
        { "LogLags", "log lags" },
        { "DuplicateIdentity", "duplicate identity" },
    };
    const json_t *reported = at(node, "Description.Problems");
    char text[512] = "", age[32];
    size_t len = 0;

    for (size_t i = 0; i < ARRAY_LEN(problems); i++)
        if (json_is_true(json_object_get(reported, problems[i].field)))
            len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s", len > 0 ? ", " : "",
                                    problems[i].text);
    if (json_array_size(json_object_get(reported, "NoPathTo")) > 0 &&
        strcmp(text_at(node, "Status.State"), "ready") == 0)
        (void)snprintf(text + len, sizeof(text) - len, "%spaths missing", len > 0 ? ", " : "");
    EACH_ITEM (condition, at(node, "Status.Conditions")) {
        len = strlen(text);
        (void)snprintf(text + len, sizeof(text) - len, "%s%s (%s %s)", len > 0 ? ", " : "",
                       text_at(condition.value, "Kind"),
                       json_is_true(at(condition.value, "Over")) ? "over; began" : "began",
                       ago(text_at(condition.value, "Since"), age, sizeof(age)));
    }
    listing_add(t, text);
}

/* "" until the node has described itself. */
static const char *version_of(const json_t *node)
{
    return text_at(node, "Description.Engine.EngineVersion");
}

static bool versions_differ(const json_t *nodes)
{
    const char *first = "";

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *version = version_of(json_array_get(nodes, i));

        if (first[0] == '\0')
            first = version;
        else if (version[0] != '\0' && strcmp(version, first) != 0)
            return true;
    }
    return false;
}

static int run_list(struct invocation *in)
{
    json_auto_t *nodes = get_json(in, "/nodes"), *info = NULL;
    /* Scripts count the table's columns, so it has this one last, and only when it tells something. */
    bool has_version = format_of(in) == LISTING_JSON || versions_differ(nodes);
    const char *last = has_version ? "VERSION" : NULL;
    const char *const titles[] = {
        "ID",       "HOSTNAME", "STATUS", "AVAILABILITY", "MANAGER STATUS", "ADDRESS",
        "PROBLEMS", last,       NULL
    };
    struct listing t;

    if (nodes == NULL)
        return EXIT_ERROR;
    info = get_json(in, "/info");
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);
        bool self = strcmp(text_at(n, "ID"), text_at(info, "Swarm.NodeID")) == 0;
        const char *reach = text_at(n, "ManagerStatus.Reachability");

        listing_addf(&t, "%s%s", text_at(n, "ID"),
                     self && format_of(in) == LISTING_ALIGNED ? " *" : "");
        listing_add(&t, text_at(n, "Description.Hostname"));
        listing_add(&t, text_at(n, "Status.State"));
        listing_add(&t, text_at(n, "Spec.Availability"));
        listing_add(&t, json_is_true(at(n, "ManagerStatus.Leader")) ? "leader" : reach);
        listing_add(&t, text_at(n, "Status.Addr"));
        add_problems(&t, n);
        if (has_version)
            listing_add(&t, version_of(n));
    }
    return print_listing(in, &t);
}

static void add_path(struct listing *t, const char *from, const json_t *path)
{
    double rtt_us = (double)number_at(path, "RoundTripMicroseconds");

    listing_add(t, from);
    listing_add(t, text_at(path, "Hostname"));
    listing_add(t, text_at(path, "Route"));
    listing_add(t, text_at(path, "Via"));
    if (rtt_us > 0)
        listing_addf(t, "%.1f ms", rtt_us / 1000);
    else
        listing_add(t, "");
    if (number_at(path, "MTU") > 0)
        listing_addf(t, "%d", (int)number_at(path, "MTU"));
    else
        listing_add(t, "");
    listing_add(t, text_at(path, "Reason"));
}

/* What is not known is a row too. */
static void add_unknown_paths(struct listing *t, const char *from, const char *reason)
{
    const char *const cells[] = { from, "", "unknown", "", "", "", reason };

    for (size_t i = 0; i < ARRAY_LEN(cells); i++)
        listing_add(t, cells[i]);
}

static int run_paths(struct invocation *in)
{
    static const char *const titles[] = { "FROM",       "TO",  "ROUTE",  "VIA",
                                          "ROUND TRIP", "MTU", "REASON", NULL };
    json_auto_t *health = get_json(in, "/health/cluster");
    const json_t *probes = at(health, "NodeReports");
    struct listing t;

    if (health == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(probes); i++) {
        const json_t *probe = json_array_get(probes, i), *paths = at(probe, "Report.Paths");
        const char *from = text_at(probe, "Hostname");

        for (size_t k = 0; k < json_array_size(paths); k++)
            add_path(&t, from, json_array_get(paths, k));
        if (strcmp(text_at(probe, "Result"), "answered") != 0)
            add_unknown_paths(&t, from, "that node does not answer this manager");
        else if (number_at(probe, "Report.PathsLeftOut") > 0)
            add_unknown_paths(&t, from, "only the worst paths of that node are listed");
    }
    return print_listing(in, &t);
}

static int run_inspect(struct invocation *in)
{
    return inspect_each(in, "/nodes");
}

static int run_remove(struct invocation *in)
{
    const char *query = args_flag(&in->args, "force") ? "?force=1" : "";
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++)
        if (remove_node_with_warning(in, in->args.positional[i], query) != EXIT_OK)
            result = EXIT_ERROR;
    return result;
}

static void change_by_options(struct invocation *in, json_t *spec)
{
    const struct str_list *removed = args_list(&in->args, "label-rm");
    json_t *labels = json_object_get(spec, "Labels"), *added;

    if (!json_is_object(labels)) {
        labels = json_object();
        (void)json_object_set_new(spec, "Labels", labels);
    }
    added = pairs_of(args_list(&in->args, "label-add"));
    (void)json_object_update(labels, added);
    json_decref(added);
    for (size_t i = 0; i < removed->count; i++)
        (void)json_object_del(labels, removed->items[i]);
    if (args_flag(&in->args, "ignore-quorum"))
        (void)json_object_set_new(labels, LABEL_IGNORE_QUORUM, json_string("true"));
    else if (args_given(&in->args, "ignore-quorum"))
        (void)json_object_del(labels, LABEL_IGNORE_QUORUM);
    if (args_given(&in->args, "availability"))
        (void)json_object_set_new(spec, "Availability",
                                  json_string(args_text(&in->args, "availability", "")));
    if (args_given(&in->args, "role"))
        (void)json_object_set_new(spec, "Role", json_string(args_text(&in->args, "role", "")));
    if (args_flag(&in->args, "voter")) {
        (void)json_object_set_new(spec, "Role", json_string("manager"));
        (void)json_object_set_new(spec, "Availability", json_string("drain"));
    }
}

/* Gives the node that role, or with NULL what the options say, and writes it back at the same version. */
static int update_node(struct invocation *in, const char *name, const char *role)
{
    json_auto_t *node = get_json(in, "/nodes/%s", in_url(in, name).text);
    json_t *spec = json_object_get(node, "Spec");
    int status;

    if (spec == NULL)
        return EXIT_ERROR;
    if (role == NULL)
        change_by_options(in, spec);
    else
        (void)json_object_set_new(spec, "Role", json_string(role));
    status = call(in, "POST", spec, NULL, "/nodes/%s/update?version=%lld", text_at(node, "ID"),
                  (long long)number_at(node, "Version.Index"));
    if (exit_of(status) == EXIT_OK)
        (void)puts(name);
    return exit_of(status);
}

static int run_update(struct invocation *in)
{
    const char *name = in->args.positional[0];
    bool waits = args_flag(&in->args, "wait"), only_votes = args_flag(&in->args, "voter");
    int status;

    if (args_given(&in->args, "voter") &&
        (!only_votes || args_given(&in->args, "role") || args_given(&in->args, "availability"))) {
        (void)fputs("shoal: node update: --voter cannot be set to false or combined with --role or "
                    "--availability. It is short for `--role manager --availability drain`. To set "
                    "other values, use those two options without --voter\n",
                    stderr);
        return EXIT_USAGE;
    }
    if (waits && !only_votes && strcmp(args_text(&in->args, "availability", ""), "drain") != 0) {
        (void)fputs("shoal: node update: --wait needs --availability drain\n", stderr);
        return EXIT_USAGE;
    }
    spec_labels_warn(args_list(&in->args, "label-add"), LABEL_ON_NODE);
    status = update_node(in, name, NULL);
    return status == EXIT_OK && waits ? operation_wait(in, SHOWS_PROGRESS, false, "drain:%s", name)
                                      : status;
}

static int update_each(struct invocation *in, const char *role)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++)
        if (update_node(in, in->args.positional[i], role) != EXIT_OK)
            result = EXIT_ERROR;
    return result;
}

static int run_promote(struct invocation *in)
{
    return update_each(in, "manager");
}

static int run_demote(struct invocation *in)
{
    return update_each(in, "worker");
}

const struct command node_commands[] = {
    { .name = "node ls",
      .help = "list the nodes, with their versions if these differ",
      .options = list_options,
      .run = run_list },
    { .name = "node ps",
      .usage = "[NODE..]",
      .help = "list the tasks on one or more nodes, by default on the manager that answers",
      .options = task_list_options,
      .max_args = ARGS_ANY,
      .run = service_listing_run_node_tasks },
    { .name = "node paths",
      .help = "show how the containers of each node reach those of the others",
      .options = list_options,
      .run = run_paths },
    { .name = "node inspect",
      .usage = "NODE..",
      .help = "show details of one or more nodes",
      .options = inspect_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_inspect },
    { .name = "node update",
      .usage = "NODE",
      .help = "change availability, role or labels of a node",
      .options = update_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_update },
    { .name = "node promote",
      .usage = "NODE..",
      .help = "make workers managers",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_promote },
    { .name = "node demote",
      .usage = "NODE..",
      .help = "make managers workers",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_demote },
    { .name = "node rm",
      .usage = "NODE..",
      .help = "remove nodes that are down",
      .options = remove_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    COMMANDS_END,
};
