/* Reads the keys of a compose service that concern whole tasks: mode, placement, updates, networks, ports. */
#include <string.h>

#include "base/text/parse.h"
#include "node/client/cli/spec/access.h"
#include "node/client/stack/file/reader.h"
#include "node/shared/object/service.h"

#define RESTART "TaskTemplate.RestartPolicy"
#define PORTS   "EndpointSpec.Ports"

static const struct spec_row service_rows[] = {
    { "logging.driver", OPTION_TEXT, "TaskTemplate.LogDriver.Name" },
    { "logging.options", OPTION_PAIR, "TaskTemplate.LogDriver.Options" },
    { "deploy.labels", OPTION_PAIR, "Labels" },
    { "deploy.endpoint_mode", OPTION_TEXT, "EndpointSpec.Mode" },
    { "deploy.placement.constraints", OPTION_FIELD, "TaskTemplate.Placement.Constraints" },
    { "deploy.placement.max_replicas_per_node", OPTION_COUNT,
      "TaskTemplate.Placement.MaxReplicas" },
    { "deploy.restart_policy.condition", OPTION_TEXT, RESTART ".Condition" },
    { "deploy.restart_policy.delay", OPTION_DURATION, RESTART ".Delay" },
    { "deploy.restart_policy.max_attempts", OPTION_COUNT, RESTART ".MaxAttempts" },
    { "deploy.restart_policy.window", OPTION_DURATION, RESTART ".Window" },
    { NULL, OPTION_TEXT, NULL },
};

static const struct spec_row update_rows[] = {
    { "parallelism", OPTION_COUNT, "Parallelism" },
    { "delay", OPTION_DURATION, "Delay" },
    { "failure_action", OPTION_TEXT, "FailureAction" },
    { "monitor", OPTION_DURATION, "Monitor" },
    { "max_failure_ratio", OPTION_RATIO, "MaxFailureRatio" },
    { "order", OPTION_TEXT, "Order" },
    { NULL, OPTION_TEXT, NULL },
};

static const struct spec_row preference_rows[] = {
    { "spread", OPTION_TEXT, "Spread.SpreadDescriptor" },
    { NULL, OPTION_TEXT, NULL },
};

static const struct spec_row generic_rows[] = {
    { "discrete_resource_spec.kind", OPTION_TEXT, "DiscreteResourceSpec.Kind" },
    { "discrete_resource_spec.value", OPTION_COUNT, "DiscreteResourceSpec.Value" },
    { NULL, OPTION_TEXT, NULL },
};

static void read_objects(struct stack_reader *r, const struct compose_value *list,
                         const struct spec_row *rows, const char *path, json_t *spec)
{
    COMPOSE_EACH (v, list) {
        json_t *object = json_object();

        reader_rows(r, v, rows, object);
        reader_replace(spec_array(spec, path), "", object);
    }
}

static void read_update(struct stack_reader *r, struct compose_value *v, const char *key,
                        json_t *spec)
{
    if (v == NULL || stack_is_job(spec)) {
        reader_ignore(r, v, "a job is run again instead of being updated");
        return;
    }
    spec_put(spec, key, json_pack("{s:i}", "Parallelism", 1));
    reader_rows(r, v, update_rows, spec_at(spec, key));
    reader_normalize(r, v, &update_config_type, spec_at(spec, key));
}

/* --- Mode and restarts */

static bool must_complete(const struct stack_reader *r, const struct compose_value *service)
{
    COMPOSE_EACH (other, compose_get(r->project->root, "services")) {
        const struct compose_value *need =
            compose_get(compose_get(other, "depends_on"), service->key);

        if (strcmp(compose_get_text(need, "condition"), "service_completed_successfully") == 0)
            return true;
    }
    return false;
}

static void read_mode(struct stack_reader *r, struct compose_value *service, json_t *spec)
{
    static const struct spec_row rows[] = {
        { "scale", OPTION_COUNT, "Replicas" },
        { "deploy.replicas", OPTION_COUNT, "Replicas" },
        { NULL, OPTION_TEXT, NULL },
    };
    const struct compose_value *v = reader_take(r, service, "deploy.mode", COMPOSE_TEXT);
    bool is_awaited = must_complete(r, service);
    const char *mode = v != NULL ? v->text : is_awaited ? "replicated-job" : "replicated";
    json_t *given = json_object();
    json_int_t count;

    reader_rows(r, service, rows, given);
    for (const struct spec_row *row = rows; row->option != NULL; row++)
        if (stack_get(spec, "Labels", LABEL_AUTOSCALE_MAX) != NULL)
            reader_ignore(r, reader_any(r, service, row->option), "the service is autoscaled");
    count = json_object_size(given) > 0 ? number_at(given, "Replicas") : 1;
    if (strcmp(mode, "replicated") == 0)
        spec_put(spec, "Mode.Replicated.Replicas", json_integer(count));
    else if (strcmp(mode, "replicated-job") == 0)
        spec_put(
            spec, "Mode.ReplicatedJob",
            json_pack("{s:I, s:I}", "MaxConcurrent", MAX(count, 1), "TotalCompletions", count));
    else if (strcmp(mode, "global") != 0 && strcmp(mode, "global-job") != 0)
        READER_REFUSE(r, v, "must be replicated, global, replicated-job or global-job");
    else if (json_object_size(given) > 0)
        READER_REFUSE(r, v, "%s cannot be combined with `replicas`", mode);
    else
        spec_put(spec, strcmp(mode, "global") == 0 ? "Mode.Global" : "Mode.GlobalJob",
                 json_object());
    json_decref(given);
    if (is_awaited && v != NULL && !stack_is_job(spec))
        READER_REFUSE(
            r, v,
            "must be replicated-job or global-job: another service waits for this one to complete");
}

static void read_restart(struct stack_reader *r, struct compose_value *service, json_t *spec)
{
    static const struct spec_row attempts = { "restart", OPTION_COUNT, RESTART ".MaxAttempts" };
    struct compose_value *v = reader_take(r, service, "restart", COMPOSE_TEXT);

    if (at(spec, RESTART) != NULL) {
        reader_ignore(r, v, "`deploy.restart_policy` is used instead");
    } else if (v == NULL || strcmp(v->text, "no") == 0) {
        if (v != NULL || must_complete(r, service))
            spec_put(spec, RESTART ".Condition", json_string("none"));
        /* If the service has no `restart` key, Compose never restarts its container. Shoal uses
         * on-failure instead, so that the task is replaced if its machine is lost. */
        else if (r->project->reading == COMPOSE_AS_COMPOSE && !stack_is_job(spec))
            spec_put(spec, RESTART ".Condition", json_string("on-failure"));
    } else if (strcmp(v->text, "always") == 0 || strcmp(v->text, "unless-stopped") == 0) {
        spec_put(spec, RESTART ".Condition", json_string("any"));
    } else if (strcmp(v->text, "on-failure") == 0 || strncmp(v->text, "on-failure:", 11) == 0) {
        spec_put(spec, RESTART ".Condition", json_string("on-failure"));
        if (v->text[10] == ':')
            reader_set(r, v, &attempts, v->text + 11, spec);
    } else {
        READER_REFUSE(r, v, "must be no, always, unless-stopped or on-failure[:ATTEMPTS]");
    }
}

/* --- Networks */

static void attach(struct stack_reader *r, const struct compose_value *service,
                   struct compose_value *v, json_t *list)
{
    static const struct spec_row rows[] = {
        { "aliases", OPTION_FIELD, "Aliases" },
        { NULL, OPTION_TEXT, NULL },
    };
    json_t *network = reader_defined(r, v, "networks", v->key);
    const char *name = text_at(network, "Name");
    json_t *target = json_pack("{s:s}", "Target", name);

    v->is_used = true;
    reader_rows(r, v, rows, target);
    if (strcmp(name, "host") != 0 &&
        strlen(service->key) <= OBJECT_NAME_LEN_MAX) /* DNS cannot ask for a longer name */
        (void)json_array_append_new(spec_array(target, "Aliases"), json_string(service->key));
    (void)json_array_append_new(list, target);
    if (at(network, "Labels") != NULL) /* it is not external; only networks in use are created */
        (void)json_object_set(spec_at(r->stack, "networks"), name, network);
}

static void read_networks(struct stack_reader *r, struct compose_value *service, json_t *list)
{
    struct compose_value *mode = reader_take(r, service, "network_mode", COMPOSE_TEXT);
    const struct compose_value *networks = reader_take(r, service, "networks", COMPOSE_MAP);
    struct compose_value standard = { .origin = service->origin, .key = "default" };

    if (mode != NULL && strcmp(mode->text, "bridge") != 0) {
        if (strcmp(mode->text, "host") != 0)
            READER_REFUSE(r, mode,
                          "must be host or service:NAME; to isolate a service, use a network with "
                          "`internal: true`");
        else if (compose_first(networks) != NULL)
            READER_REFUSE(r, mode, "cannot be combined with `networks`");
        (void)json_array_append_new(list, json_pack("{s:s}", "Target", "host"));
        return;
    }
    reader_ignore(r, mode, "services use overlay networks");
    if (compose_first(networks) == NULL)
        attach(r, service, &standard, list);
    COMPOSE_EACH (v, networks)
        attach(r, service, v, list);
    reader_sort(list, "Target");
}

/* --- Ports */

static void warn_of_loopback(struct stack_reader *r, const struct compose_value *v,
                             const json_t *port)
{
    const char *address = text_at(port, "HostIP");

    if (r->project->reading == COMPOSE_AS_COMPOSE &&
        (strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0))
        compose_warn(
            r->c, v,
            "this port is published only on %s, so clients cannot reach it at an address created "
            "by `shoal address`. If they connect through your own proxy on the host, they lose "
            "access when that host fails, because Shoal cannot move the proxy. To open the port to "
            "the network, remove the IP address from this entry",
            address);
}

/* A service publishes a port once. Takes `port`. */
static void add_port(struct stack_reader *r, const struct compose_value *v, json_t *port,
                     json_t *list)
{
    warn_of_loopback(r, v, port);
    EACH_ITEM (held, list) {
        if (!spec_port_entry.same(held.value, port))
            continue;
        if (number_at(held.value, "TargetPort") != number_at(port, "TargetPort") ||
            !text_is(held.value, "HostIP", text_at(port, "HostIP")))
            compose_warn(
                r->c, v,
                "replaces an earlier entry for port %d, which has another target or address",
                (int)number_at(port, "PublishedPort"));
        (void)json_array_set_new(list, held.index, port);
        return;
    }
    (void)json_array_append_new(list, port);
}

static void read_short_port(struct stack_reader *r, const struct compose_value *v, json_t *list)
{
    const char *last = strrchr(v->text, ':');
    const char *target = last == NULL ? v->text : last + 1, *dash = strchr(target, '-');
    json_t *read = json_object();

    if (json_array_size(list) > SERVICE_PORTS_MAX ||
        (dash != NULL &&
         (double)leading_int(dash + 1) - (double)leading_int(target) >= SERVICE_PORTS_MAX))
        READER_REFUSE(r, v, "a service can publish at most %d ports; use `network_mode: host`",
                      SERVICE_PORTS_MAX);
    else
        reader_entry(r, v, &spec_port_entry, v->text + (last == v->text), "Ports", read);
    EACH_ITEM (port, at(read, "Ports"))
        add_port(r, v, json_incref(json_array_get(spec_at(read, "Ports"), port.index)), list);
    json_decref(read);
}

static void read_long_port(struct stack_reader *r, struct compose_value *v, json_t *list)
{
    static const struct spec_row rows[] = {
        { "name", OPTION_TEXT, "Name" },
        { "target", OPTION_COUNT, "TargetPort" },
        { "published", OPTION_COUNT, "PublishedPort" },
        { "protocol", OPTION_TEXT, "Protocol" },
        { "mode", OPTION_TEXT, "PublishMode" },
        { "host_ip", OPTION_TEXT, "HostIP" },
        { NULL, OPTION_TEXT, NULL },
    };
    json_t *port = json_object();
    const char *problem;

    reader_rows(r, v, rows, port);
    problem = spec_port_settle(port);
    if (problem != NULL)
        READER_REFUSE(r, v, "%s", problem);
    reader_normalize(r, v, &port_type, port);
    add_port(r, v, port, list);
}

void stack_file_service(struct stack_reader *r, struct compose_value *service, json_t *spec)
{
    reader_rows(r, service, service_rows, spec);
    stack_file_settings(r, service, LABEL_ON_SERVICE | LABEL_ON_CONTAINER, spec);
    (void)spec_object(spec, STACK_CONTAINER ".Privileges"); /* Docker's client always sends it */
    read_mode(r, service, spec);
    read_restart(r, service, spec);
    read_update(r, reader_any(r, service, "deploy.update_config"), "UpdateConfig", spec);
    read_update(r, reader_any(r, service, "deploy.rollback_config"), "RollbackConfig", spec);
    read_objects(r, reader_take(r, service, "deploy.placement.preferences", COMPOSE_LIST),
                 preference_rows, "TaskTemplate.Placement.Preferences", spec);
    read_objects(
        r, reader_take(r, service, "deploy.resources.reservations.generic_resources", COMPOSE_LIST),
        generic_rows, "TaskTemplate.Resources.Reservations.GenericResources", spec);
    read_networks(r, service, spec_array(spec, "TaskTemplate.Networks"));
    COMPOSE_EACH (v, reader_take(r, service, "ports", COMPOSE_LIST)) {
        if (v->kind == COMPOSE_TEXT)
            read_short_port(r, v, spec_array(spec, PORTS));
        else
            read_long_port(r, v, spec_array(spec, PORTS));
    }
    reader_sort(spec_array(spec, PORTS), "PublishedPort");
    spec_access_fold_ports(spec);
}
