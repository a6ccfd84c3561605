/* These commands create, join and leave a cluster, and manage its tokens, keys and settings. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/bound_volumes.h"
#include "node/client/cli/client/destination.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/spec/labels.h"
#include "node/client/setup/script.h"

static const struct option_def init_options[] = {
    { .name = "name",
      .placeholder = "NAME",
      .help = "name under which this client remembers a cluster that it sets up over SSH" },
    { .name = "advertise-addr",
      .placeholder = "ADDR",
      .help = "address other nodes use to reach this one (required if the host has several)" },
    { .name = "autolock",
      .kind = OPTION_FLAG,
      .help = "managers need an unlock key after each start" },
    { .name = "availability",
      .placeholder = "STATE",
      .help = "availability of this node: active, pause or drain (default active)" },
    { .name = "default-addr-pool",
      .kind = OPTION_LIST,
      .placeholder = "CIDR",
      .help = "address pool from which network subnets are allocated" },
    { .name = "default-addr-pool-mask-length",
      .kind = OPTION_COUNT,
      .placeholder = "BITS",
      .help = "prefix length of allocated subnets (default 24)" },
    { .include = package_options },
    OPTIONS_END,
};

static const struct option_def join_options[] = {
    { .name = "token",
      .placeholder = "TOKEN",
      .help = "join token, printed by `shoal token` on a manager" },
    { .name = "token-stdin",
      .kind = OPTION_FLAG,
      .help = "read the join token from standard input, so that no process list shows it" },
    { .name = "advertise-addr",
      .placeholder = "ADDR",
      .help = "address other nodes use to reach this one (required if the host has several)" },
    { .name = "availability",
      .placeholder = "STATE",
      .help = "availability of this node: active, pause or drain (default active)" },
    { .name = "voter",
      .kind = OPTION_FLAG,
      .help = "join as a manager that votes in leader elections and does not run tasks; needs the "
              "manager token" },
    { .name = "label",
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help =
          "label of this node; a worker needs a token from `shoal token` with the same labels" },
    OPTIONS_END,
};

static const struct option_def leave_options[] = {
    { .name = "force",
      .letter = 'f',
      .kind = OPTION_FLAG,
      .help = "leave even if this node is a manager, or has the last copy of a volume or image" },
    OPTIONS_END,
};

static const struct option_def token_options[] = {
    { .name = "quiet", .letter = 'q', .kind = OPTION_FLAG, .help = "print only the token" },
    { .name = "rotate",
      .kind = OPTION_FLAG,
      .help = "replace the token; the old one stops working immediately" },
    { .name = "label",
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "print a token for nodes that join with this label" },
    OPTIONS_END,
};

static const struct option_def ca_options[] = {
    { .name = "rotate",
      .kind = OPTION_FLAG,
      .help = "create a new root CA key and renew the certificates of all nodes" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def unlock_key_options[] = {
    { .name = "quiet", .letter = 'q', .kind = OPTION_FLAG, .help = "print only the key" },
    { .name = "rotate",
      .kind = OPTION_FLAG,
      .help = "replace the key; managers that are down still need the old one" },
    OPTIONS_END,
};

static const struct option_def update_options[] = {
    { .name = "autolock",
      .kind = OPTION_FLAG,
      .help = "managers need an unlock key after each start; --autolock=false turns it off" },
    { .name = "cert-expiry",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "validity of node certificates (default 2160h)" },
    { .name = "down-after",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "time that an unreachable node keeps its tasks (default 1s)" },
    { .name = "gossip-key-period",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "interval at which the gossip encryption key is replaced (default 12h)" },
    { .include = cluster_label_options },
    { .name = "task-history-limit",
      .kind = OPTION_COUNT,
      .placeholder = "N",
      .help = "number of old tasks kept for each slot (default 5)" },
    OPTIONS_END,
};

static void print_join_command(struct invocation *in, const char *role, const char *token,
                               const struct str_list *labels)
{
    struct buf options;
    json_auto_t *info = get_json(in, "/info");
    const json_t *managers = at(info, "Swarm.RemoteManagers");
    const char *node = text_at(info, "Swarm.NodeID"), *addr = "";

    for (size_t i = 0; i < json_array_size(managers); i++)
        if (strcmp(text_at(json_array_get(managers, i), "NodeID"), node) == 0 || *addr == '\0')
            addr = text_at(json_array_get(managers, i), "Addr");
    buf_init(&options, MIB);
    script_put_labels(labels, &options);
    buf_put_byte(&options, '\0');
    printable_printf(
        stdout,
        "To add a %s to this cluster, run on the new node:\n\n    shoal join --token %s%s %s\n\n",
        role, token, buf_error(&options) < 0 ? "" : (const char *)options.ptr, addr);
    buf_deinit(&options);
}

static void show_unlock_key(const char *key, bool quiet)
{
    if (quiet)
        printable_printf(stdout, "%s\n", key);
    else
        printable_printf(
            stdout,
            "After a restart, a manager needs `shoal unlock` with this key:\n\n    %s\n\n"
            "Keep it in a safe place outside the cluster: without it a manager cannot be "
            "restarted.\n",
            key);
}

static int print_unlock_key(struct invocation *in, bool quiet)
{
    json_auto_t *answer = get_json(in, "/swarm/unlockkey");
    const char *key = text_at(answer, "UnlockKey");

    if (*key != '\0')
        show_unlock_key(key, quiet);
    else if (answer != NULL)
        (void)fputs("shoal: autolock is off: there is no unlock key\n", stderr);
    return *key != '\0' ? EXIT_OK : EXIT_ERROR;
}

/* Adds what `init` and `join` have in common, and ends the body. */
static json_t *entry_body(struct json_builder *b, const struct args *a, const char *availability)
{
    json_put_text(b, "ListenAddr", "");
    json_put_text(b, "AdvertiseAddr", args_text(a, "advertise-addr", ""));
    json_put_text(b, "Availability", args_text(a, "availability", availability));
    return json_built(b);
}

static int run_init(struct invocation *in)
{
    static const char *const only_over_ssh[] = { "name", "package", "keep-firewall" };
    const struct args *a = &in->args;
    struct json_builder b = { 0 };
    json_auto_t *body = NULL, *id = NULL, *swarm = NULL;

    json_put_bool(&b, "AutoLockManagers", args_flag(a, "autolock"));
    json_put(&b, "DefaultAddrPool", texts_of(args_list(a, "default-addr-pool")));
    json_put_int(&b, "SubnetSize",
                 (int)leading_int(args_text(a, "default-addr-pool-mask-length", "24")));
    json_put(&b, "Spec", json_object());
    body = entry_body(&b, a, "");
    if (a->count == 1) {
        int status = destination_select_new(args_text(a, "name", NULL));

        if (status == EXIT_OK)
            status = init_over_ssh(in, body);
        return status == EXIT_OK && args_flag(a, "autolock") ? print_unlock_key(in, /*quiet=*/false)
                                                             : status;
    }
    for (size_t i = 0; i < ARRAY_LEN(only_over_ssh); i++) {
        if (!args_given(a, only_over_ssh[i]))
            continue;
        (void)fprintf(stderr, "shoal: init: --%s needs a machine: `shoal init ssh://USER@HOST`\n",
                      only_over_ssh[i]);
        return EXIT_USAGE;
    }
    if (exit_of(call(in, "POST", body, &id, "/swarm/init")) != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout, "Cluster initialised: this node (%s) is its first manager.\n\n",
                     str_or_empty(json_string_value(id)));
    swarm = get_json(in, "/swarm");
    if (swarm != NULL) {
        print_join_command(in, "worker", text_at(swarm, "JoinTokens.Worker"),
                           &(struct str_list){ 0 });
        (void)printf("`shoal token manager` prints the command for a manager.\n");
    }
    return args_flag(&in->args, "autolock") ? print_unlock_key(in, /*quiet=*/false) : EXIT_OK;
}

static int run_join(struct invocation *in)
{
    struct json_builder b = { 0 };
    json_auto_t *body = NULL, *info = NULL, *answer = NULL;
    bool from_input = args_flag(&in->args, "token-stdin"),
         only_votes = args_flag(&in->args, "voter");
    char token[256] = "";

    if (only_votes && args_given(&in->args, "availability")) {
        (void)fputs("shoal: join: use either --voter or --availability\n", stderr);
        return EXIT_USAGE;
    }
    if (from_input && args_given(&in->args, "token")) {
        (void)fputs("shoal: join: use either --token or --token-stdin\n", stderr);
        return EXIT_USAGE;
    }
    if (from_input && !prompt_secret("Join token", token, sizeof(token))) {
        (void)fputs("shoal: join: no token on standard input\n", stderr);
        return EXIT_USAGE;
    }
    if (!from_input && !args_given(&in->args, "token")) {
        (void)fputs(
            "shoal: join: --token is required; `shoal token worker` on a manager prints it\n",
            stderr);
        return EXIT_USAGE;
    }
    json_put_text(&b, "JoinToken", args_text(&in->args, "token", token));
    spec_labels_warn(args_list(&in->args, "label"), LABEL_ON_NODE);
    if (args_given(&in->args, "label"))
        json_put(&b, "Labels", pairs_of(args_list(&in->args, "label")));
    json_put(&b, "RemoteAddrs", positional_json(&in->args, 0));
    body = entry_body(&b, &in->args, only_votes ? "drain" : "");
    if (exit_of(call(in, "POST", body, &answer, "/swarm/join")) != EXIT_OK)
        return EXIT_ERROR;
    print_warnings(answer);
    info = get_json(in, "/info");
    printable_printf(stdout, "This node joined the cluster as node %s.\n",
                     text_at(info, "Swarm.NodeID"));
    if (only_votes && info != NULL && !json_is_true(at(info, "Swarm.ControlAvailable"))) {
        printable_printf(stderr,
                         "shoal: join: the token was for workers, so this node joined as a worker. "
                         "To make it a voting manager, run `shoal node promote %s` on a manager\n",
                         text_at(info, "Swarm.NodeID"));
        return EXIT_ERROR;
    }
    return EXIT_OK;
}

static int run_leave(struct invocation *in)
{
    int status = leave_with_warning(in, args_flag(&in->args, "force") ? "?force=1" : "");

    if (status == EXIT_OK)
        (void)puts("This node left the cluster.");
    return status;
}

/* Sends back the Spec of `swarm`, which is NULL after an error that has been printed. */
static int post_spec(struct invocation *in, const json_t *swarm, const char *query)
{
    if (swarm == NULL)
        return EXIT_ERROR;
    return exit_of(call(in, "POST", at(swarm, "Spec"), NULL, "/swarm/update?version=%lld%s",
                        (long long)number_at(swarm, "Version.Index"), query));
}

static bool has_autolock(const json_t *swarm)
{
    return json_is_true(at(swarm, "Spec.EncryptionConfig.AutoLockManagers"));
}

/* For a change that makes a new unlock key. That is shown first, because the manager may crash as soon
 * as it has locked itself. */
static int post_with_new_key(struct invocation *in, const json_t *swarm, const char *query,
                             bool quiet)
{
    json_auto_t *answer = get_json(in, "/swarm/unlockkey?next=1");
    const char *key = text_at(answer, "Next");
    char header[128];
    int status;

    if (answer == NULL)
        return EXIT_ERROR;
    show_unlock_key(key, quiet);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        (void)fputs(
            "shoal: cannot write the new unlock key to standard output; nothing was changed\n",
            stderr);
        return EXIT_ERROR;
    }
    (void)snprintf(header, sizeof(header), "X-Unlock-Key: %s", key);
    client_set_header(in->client, header);
    status = post_spec(in, swarm, query);
    client_set_header(in->client, NULL);
    if (status != EXIT_OK)
        (void)fputs("shoal: it is unknown whether the new key is in use; keep both it and the "
                    "previous key until `shoal unlock-key` shows the current one\n",
                    stderr);
    return status;
}

static int post_query(struct invocation *in, const char *query)
{
    json_auto_t *swarm = get_json(in, "/swarm");

    return post_spec(in, swarm, query);
}

/* NULL after an error, which has been printed. The caller owns the answer. */
static json_t *get_labelled_token(struct invocation *in, const char *role,
                                  const struct str_list *labels)
{
    json_auto_t *body = json_pack("{s:o}", "Labels", pairs_of(labels)), *answer = NULL;

    spec_labels_warn(labels, LABEL_ON_NODE);
    if (exit_of(call(in, "POST", body, &answer, "/swarm/token?role=%s", role)) != EXIT_OK)
        return NULL;
    if (at(answer, "LastingToken") != NULL)
        return json_incref(answer);
    (void)fputs("shoal: token: the manager's version does not know --label; upgrade it\n", stderr);
    return NULL;
}

static int run_token(struct invocation *in)
{
    const struct str_list *labels = args_list(&in->args, "label");
    const char *role = in->args.positional[0];
    json_auto_t *swarm = NULL;
    const char *token;

    if (strcmp(role, "worker") != 0 && strcmp(role, "manager") != 0) {
        (void)fprintf(stderr, "shoal: token %s: must be `worker` or `manager`\n", role);
        return EXIT_USAGE;
    }
    if (args_flag(&in->args, "rotate") &&
        post_query(in, strcmp(role, "manager") == 0 ? "&rotateManagerToken=true"
                                                    : "&rotateWorkerToken=true") != EXIT_OK)
        return EXIT_ERROR;
    swarm = labels->count > 0 ? get_labelled_token(in, role, labels) : get_json(in, "/swarm");
    if (swarm == NULL)
        return EXIT_ERROR;
    token = text_at(swarm, labels->count > 0              ? "LastingToken"
                           : strcmp(role, "manager") == 0 ? "JoinTokens.Manager"
                                                          : "JoinTokens.Worker");
    if (*token == '\0') {
        (void)fputs("shoal: token: only the role admin sees join tokens; ask an admin\n", stderr);
        return EXIT_ERROR;
    }
    if (args_flag(&in->args, "quiet"))
        printable_printf(stdout, "%s\n", token);
    else
        print_join_command(in, role, token, labels);
    return EXIT_OK;
}

/* --- The root CA key */

/* The number of nodes with a certificate of the new root; `waiting` names the others. */
static size_t count_renewed(const json_t *swarm, const json_t *nodes, char *waiting, size_t len)
{
    const char *root = text_at(swarm, "TLSInfo.TrustRoot");
    size_t renewed = 0, used = 0;

    waiting[0] = '\0';
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);

        if (strcmp(text_at(n, "Description.TLSInfo.TrustRoot"), root) == 0)
            renewed++;
        else if (used < len)
            used +=
                (size_t)snprintf(waiting + used, len - used, "%s%s (%s)", used == 0 ? "" : ", ",
                                 text_at(n, "Description.Hostname"), text_at(n, "Status.State"));
    }
    return renewed;
}

static int look_at_rotation(struct waiter *w)
{
    json_auto_t *swarm = wait_get(w, "/swarm");
    json_auto_t *nodes = swarm == NULL ? NULL : wait_get(w, "/nodes");
    char waiting[512];
    size_t renewed = count_renewed(swarm, nodes, waiting, sizeof(waiting));

    if (nodes == NULL)
        return EXIT_ERROR;
    wait_say(w, "%zu of %zu nodes have a certificate signed by the new root%s%.500s", renewed,
             json_array_size(nodes), waiting[0] == '\0' ? "" : "; waiting for ", waiting);
    return json_is_true(at(swarm, "RootRotationInProgress")) ? WAIT_AGAIN : EXIT_OK;
}

static int start_rotation(struct invocation *in)
{
    json_auto_t *swarm = get_json(in, "/swarm");
    json_t *ca = json_object_get(json_object_get(swarm, "Spec"), "CAConfig");

    (void)json_object_set_new(ca, "ForceRotate", json_integer(number_at(ca, "ForceRotate") + 1));
    return post_spec(in, swarm, "");
}

static int show_root(struct invocation *in)
{
    json_auto_t *swarm = get_json(in, "/swarm");

    if (swarm == NULL)
        return EXIT_ERROR;
    printable_printf(stdout, "%s", text_at(swarm, "TLSInfo.TrustRoot"));
    if (!json_is_true(at(swarm, "RootRotationInProgress")))
        return EXIT_OK;
    (void)puts("\nThe root is being rotated:");
    return look_at_rotation(&(struct waiter){ .client = in->client }) == EXIT_ERROR ? EXIT_ERROR
                                                                                    : EXIT_OK;
}

static int run_ca(struct invocation *in)
{
    struct waiter w = { .client = in->client,
                        .look = look_at_rotation,
                        .detaches = args_flag(&in->args, "detach") };
    int status;

    if (!args_flag(&in->args, "rotate"))
        return show_root(in);
    status = start_rotation(in);
    if (status == EXIT_OK)
        status = wait_for(&w, "ca-rotation:" OPERATION_CLUSTER);
    if (status == EXIT_OK && !w.detaches)
        (void)puts("The old root is no longer trusted, and the join tokens have changed.");
    return status;
}

/* --- Settings */

#define HEARTBEATS_UNTIL_DOWN 3 /* part of Docker's API */

static int usage(const char *option, const char *text)
{
    (void)fprintf(stderr, "shoal: --%s %s: must be a length of time, such as 12h\n", option, text);
    return EXIT_USAGE;
}

static int set_down_after(json_t *spec, const char *text)
{
    int64_t ns;

    if (duration_parse(slice_of_str(text), &ns) < 0 || ns < (int64_t)NS_PER_S) {
        (void)fprintf(stderr, "shoal: --down-after %s: must be 1s or more\n", text);
        return EXIT_USAGE;
    }
    (void)json_object_set_new(json_object_get(spec, "Dispatcher"), "HeartbeatPeriod",
                              json_integer(ns / HEARTBEATS_UNTIL_DOWN));
    return EXIT_OK;
}

static int change_settings(struct invocation *in, json_t *spec)
{
    const char *expiry = args_text(&in->args, "cert-expiry", NULL);
    const char *history = args_text(&in->args, "task-history-limit", NULL);
    const char *down_after = args_text(&in->args, "down-after", NULL);
    int64_t ns;

    if (args_given(&in->args, "autolock"))
        (void)json_object_set_new(json_object_get(spec, "EncryptionConfig"), "AutoLockManagers",
                                  json_boolean(args_flag(&in->args, "autolock")));
    if (expiry != NULL) {
        if (duration_parse(slice_of_str(expiry), &ns) < 0)
            return usage("cert-expiry", expiry);
        (void)json_object_set_new(json_object_get(spec, "CAConfig"), "NodeCertExpiry",
                                  json_integer(ns));
    }
    if (spec_labels_apply(&in->args, LABEL_ON_CLUSTER, spec) < 0)
        return EXIT_USAGE;
    if (history != NULL)
        (void)json_object_set_new(json_object_get(spec, "Orchestration"),
                                  "TaskHistoryRetentionLimit", json_integer(leading_int(history)));
    return down_after == NULL ? EXIT_OK : set_down_after(spec, down_after);
}

static int post_settings(struct invocation *in)
{
    json_auto_t *swarm = get_json(in, "/swarm");
    bool had_autolock = has_autolock(swarm);
    int status = swarm == NULL ? EXIT_ERROR : change_settings(in, json_object_get(swarm, "Spec"));

    if (status != EXIT_OK)
        return status;
    if (has_autolock(swarm) && !had_autolock)
        return post_with_new_key(in, swarm, "", /*quiet=*/false);
    status = post_spec(in, swarm, "");
    return status == EXIT_OK && args_flag(&in->args, "autolock")
               ? print_unlock_key(in, /*quiet=*/false)
               : status;
}

/* The gossip key period is not part of Docker's settings and has its own request. */
static int run_update(struct invocation *in)
{
    const char *period = args_text(&in->args, "gossip-key-period", NULL);
    char query[128];
    int64_t ns;
    int status;

    if (period != NULL && duration_parse(slice_of_str(period), &ns) < 0)
        return usage("gossip-key-period", period);
    status = post_settings(in);
    if (status == EXIT_OK && period != NULL) {
        (void)snprintf(query, sizeof(query), "&gossipKeyPeriod=%.64s", period);
        status = post_query(in, query);
    }
    return status;
}

/* --- Autolock */

static int run_unlock_key(struct invocation *in)
{
    const char *query = "&rotateManagerUnlockKey=true";
    bool quiet = args_flag(&in->args, "quiet");
    json_auto_t *swarm = NULL;

    if (!args_flag(&in->args, "rotate"))
        return print_unlock_key(in, quiet);
    swarm = get_json(in, "/swarm");
    if (!has_autolock(swarm))
        return post_spec(in, swarm, query); /* the daemon says why it refuses */
    return post_with_new_key(in, swarm, query, quiet);
}

static int run_unlock(struct invocation *in)
{
    char key[256];
    json_auto_t *body = NULL;

    if (!prompt_secret("Unlock key", key, sizeof(key))) {
        (void)fputs("shoal: unlock: no key on standard input\n", stderr);
        return EXIT_USAGE;
    }
    body = json_pack("{s:s}", "UnlockKey", key);
    return exit_of(call(in, "POST", body, NULL, "/swarm/unlock"));
}

const struct command cluster_commands[] = {
    { .name = "init",
      .usage = "[ssh://[USER@]HOST[:PORT]]",
      .help = "create a cluster with this node, or a machine set up over SSH, as its first manager",
      .options = init_options,
      .max_args = 1,
      .run = run_init },
    { .name = "join",
      .usage = "ADDR:PORT..",
      .help = "join this node to a cluster",
      .options = join_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_join },
    { .name = "leave",
      .help = "stop this node's tasks and leave the cluster",
      .options = leave_options,
      .run = run_leave },
    { .name = "token",
      .usage = "worker|manager",
      .help = "show the command that joins another node",
      .options = token_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_token },
    { .name = "ca",
      .help = "show or rotate the cluster's root CA key",
      .options = ca_options,
      .run = run_ca },
    { .name = "unlock",
      .help = "unlock this manager after a start; reads the unlock key from standard input",
      .run = run_unlock },
    { .name = "unlock-key",
      .help = "show or replace the key that unlocks managers",
      .options = unlock_key_options,
      .run = run_unlock_key },
    { .name = "update",
      .help = "change settings of the cluster",
      .options = update_options,
      .run = run_update },
    COMMANDS_END,
};
