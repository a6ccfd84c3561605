/* Reads the top level of a compose file, and the relations between its services: sidecars and dependencies. */
#include "node/client/stack/file/file.h"

#include <ctype.h>
#include <errno.h>
#include <stdckdint.h>
#include <string.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/text/parse.h"
#include "node/client/stack/file/reader.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/secret.h"
#include "node/shared/object/service.h"

#define EXPOSED_LEN_MAX 512
#define NAME_RULE \
    "must be 1 to 63 letters, digits, '-', '_' and '.', and start and end with a letter or digit"

static bool is_name(const char *name)
{
    size_t len = 0;

    while (isalnum((unsigned char)name[len]) ||
           (name[len] != '\0' && strchr("-_.", name[len]) != NULL))
        len++;
    return len <= OBJECT_NAME_LEN_MAX && name[len] == '\0' && isalnum((unsigned char)name[0]) &&
           isalnum((unsigned char)name[len - 1]);
}

static void check_name(struct stack_reader *r, const struct compose_value *v, const json_t *spec)
{
    if (!is_name(text_at(spec, "Name")))
        READER_REFUSE(r, v, "the name '%.100s' " NAME_RULE, text_at(spec, "Name"));
}

static void set_label(json_t *spec, const char *key, const char *text)
{
    (void)json_object_set_new(spec_object(spec, "Labels"), key, json_string(text));
}

/* --- Networks, volumes, secrets, configs */

/* Whether a service has `key` among its networks, secrets or configs. */
static bool is_in_use(const struct stack_reader *r, const char *section, const char *key)
{
    COMPOSE_EACH (service, compose_get(r->project->root, "services")) {
        COMPOSE_EACH (v, compose_get(service, section)) {
            if (strcmp(v->key, key) == 0 || strcmp(v->text, key) == 0 ||
                strcmp(compose_get_text(v, "source"), key) == 0)
                return true;
        }
    }
    return false;
}

static void read_network(struct stack_reader *r, struct compose_value *v, json_t *spec)
{
    static const struct spec_row rows[] = {
        { "driver_opts", OPTION_PAIR, "Options" },
        { "internal", OPTION_FLAG, "Internal" },
        { "attachable", OPTION_FLAG, "Attachable" },
        { "enable_ipv6", OPTION_FLAG, "EnableIPv6" },
        { "ipam.driver", OPTION_TEXT, "IPAM.Driver" },
        { "ipam.options", OPTION_PAIR, "IPAM.Options" },
        { NULL, OPTION_TEXT, NULL },
    };
    static const struct spec_row subnet_rows[] = {
        { "subnet", OPTION_TEXT, "Subnet" },
        { "ip_range", OPTION_TEXT, "IPRange" },
        { "gateway", OPTION_TEXT, "Gateway" },
        { "aux_addresses", OPTION_PAIR, "AuxiliaryAddresses" },
        { NULL, OPTION_TEXT, NULL },
    };
    struct compose_value *driver = reader_take(r, v, "driver", COMPOSE_TEXT);

    if (driver != NULL && strcmp(driver->text, "bridge") == 0)
        reader_ignore(r, driver, "the network is created as an overlay network");
    else if (driver != NULL && strcmp(driver->text, "overlay") != 0 &&
             (strcmp(v->key, "default") == 0 || is_in_use(r, "networks", v->key)))
        READER_REFUSE(r, driver, "must be overlay");
    spec_put(spec, "Driver", json_string("overlay"));
    spec_put(spec, "Internal", json_false());
    spec_put(spec, "Attachable", json_false());
    reader_rows(r, v, rows, spec);
    COMPOSE_EACH (option, compose_get(v, "driver_opts")) {
        if (allow_option_problem(option->key, option->text) != NULL)
            READER_REFUSE(r, option, "%s", allow_option_problem(option->key, option->text));
    }
    COMPOSE_EACH (entry, reader_take(r, v, "ipam.config", COMPOSE_LIST)) {
        json_t *subnet = json_object();

        reader_rows(r, entry, subnet_rows, subnet);
        reader_replace(spec_array(spec, "IPAM.Config"), "Subnet", subnet);
    }
    check_name(r, v, spec);
}

/* Returns whether the volume has a foreign label: one that does not begin with LABEL_PREFIX. A
 * mirrored volume does not get its foreign labels, so the caller prints a warning. Shoal's own
 * labels still take effect, because the managers read them from the service specs. */
static bool has_foreign_label(const struct compose_value *volume)
{
    COMPOSE_EACH (label, compose_get(volume, "labels")) {
        if (strncmp(label->key, LABEL_PREFIX, strlen(LABEL_PREFIX)) != 0)
            return true;
    }
    return false;
}

static void read_volume(struct stack_reader *r, struct compose_value *v, json_t *spec)
{
    static const struct spec_row rows[] = {
        { "driver", OPTION_TEXT, "DriverConfig.Name" },
        { "driver_opts", OPTION_PAIR, "DriverConfig.Options" },
        { NULL, OPTION_TEXT, NULL },
    };
    const struct compose_value *options = compose_get(v, "driver_opts");
    const struct compose_value *device = compose_get(options, "device");

    reader_rows(r, v, rows, spec);
    if (r->survives && r->project->reading == COMPOSE_AS_COMPOSE && device == NULL &&
        has_foreign_label(v))
        compose_warn(r->c, compose_get(v, "labels"),
                     "a mirrored volume does not get these labels, so a tool that selects volumes "
                     "by label will not find the volume. Configure such tools with the volume's "
                     "name instead");
    if (device != NULL &&
        strchr("/{", device->text[0]) == NULL && /* not empty, absolute or a template */
        strstr(compose_get_text(options, "o"), "bind") != NULL)
        spec_put(spec, "DriverConfig.Options.device",
                 json_string(reader_path(r, device, device->text)));
}

/* Makes a secret or config appear as an empty file. The API refuses empty data, so the data is set
 * to a template that expands to nothing. */
static void make_empty(json_t *spec)
{
    spec_put(spec, "Templating.Name", json_string("golang"));
    spec_put(spec, "Data", base64_of(slice_of_str("{{\"\"}}")));
}

static void read_data(struct stack_reader *r, struct compose_value *v, json_t *spec)
{
    static const struct spec_row rows[] = {
        { "template_driver", OPTION_TEXT, "Templating.Name" },
        { NULL, OPTION_TEXT, NULL },
    };
    const struct compose_value *file = reader_take(r, v, "file", COMPOSE_TEXT);
    const struct compose_value *content = reader_take(r, v, "content", COMPOSE_TEXT);
    const bool may_be_empty = r->project->reading == COMPOSE_AS_COMPOSE;
    struct buf data;
    int rc;

    reader_rows(r, v, rows, spec);
    check_name(r, v, spec);
    if (may_be_empty && file == NULL && content == NULL)
        content = compose_get(v, "content");
    if ((file == NULL) == (content == NULL)) {
        READER_REFUSE(r, v, "needs exactly one of `file`, `content`, `environment` and `external`");
        return;
    }
    buf_init(&data, CONFIG_DATA_LEN_MAX);
    rc = file == NULL
             ? buf_append_str(&data, content->text)
             : r->c->host.read_file(r->c->host.ctx, reader_path(r, file, file->text), &data);
    if (rc == -ENOENT && !is_in_use(r, "secrets", v->key) && !is_in_use(r, "configs", v->key))
        compose_warn(r->c, v, "ignored: its file is missing, and no service uses it");
    else if (rc < 0)
        READER_REFUSE(r, v, "cannot read %s: %s", file == NULL ? "its content" : file->text,
                      err_text(rc));
    else if (data.len == 0 && may_be_empty)
        make_empty(spec);
    else if (data.len == 0)
        READER_REFUSE(r, v, "must not be empty");
    else
        spec_put(spec, "Data", base64_of(buf_slice(&data)));
    buf_deinit(&data);
}

struct section {
    const char *key;
    void (*read)(struct stack_reader *r, struct compose_value *v, json_t *spec);
};

static void define(struct stack_reader *r, const struct section *section, struct compose_value *v)
{
    static const struct spec_row rows[] = { { "labels", OPTION_PAIR, "Labels" },
                                            { NULL, OPTION_TEXT, NULL } };
    bool is_old_form = compose_get(compose_get(v, "external"), "name") != NULL;
    bool is_external = is_old_form || reader_flag(r, v, "external");
    const struct compose_value *name =
        reader_take(r, v, is_old_form ? "external.name" : "name", COMPOSE_TEXT);
    json_t *spec = json_pack("{s:o}", "Name",
                             name != NULL  ? json_string(name->text)
                             : is_external ? json_string(v->key)
                             : section->read == read_volume /* whose names may be longer */
                                 ? json_sprintf("%s_%s", r->project->name, v->key)
                                 : reader_scoped(r, v->key));

    v->is_used = true;
    if (is_external) {
        bool is_internal = false;

        if (reader_check(r, compose_flag(r->c, compose_get(v, "internal"), &is_internal)) &&
            is_internal)
            READER_REFUSE(r, compose_get(v, "internal"),
                          "cannot be applied to an external network; create that network with "
                          "--internal, and remove the key here");
        COMPOSE_EACH (other, v) {
            if (!other->is_used && strncmp(other->key, "x-", 2) != 0)
                reader_ignore(r, other, "an external object is used as it is");
        }
    } else {
        reader_rows(r, v, rows, spec);
        set_label(spec, STACK_LABEL, r->project->name);
        section->read(r, v, spec);
    }
    if (at(spec, "Data") != NULL)
        (void)json_object_set(spec_at(r->stack, section->key), text_at(spec, "Name"), spec);
    (void)json_object_set_new(spec_object(r->defined, section->key), v->key, spec);
}

static void read_definitions(struct stack_reader *r)
{
    static const struct section sections[] = {
        { "networks", read_network },
        { "volumes", read_volume },
        { "secrets", read_data },
        { "configs", read_data },
    };
    struct compose_value standard = { .origin = r->project->root->origin, .key = "default" };

    define(r, &sections[0], &standard);
    for (size_t i = 0; i < ARRAY_LEN(sections); i++)
        COMPOSE_EACH (v, reader_take(r, r->project->root, sections[i].key, COMPOSE_MAP))
            define(r, &sections[i], v);
}

/* --- Sidecars */

static struct compose_value *find_service(const struct stack_reader *r, const char *key)
{
    return compose_get(compose_get(r->project->root, "services"), key);
}

static bool is_sidecar(const struct compose_value *service)
{
    return strncmp(compose_get_text(service, "network_mode"), "service:", 8) == 0;
}

/* The key of the service in whose tasks it runs: its own, unless it is a sidecar. */
static const char *main_key(const struct compose_value *service)
{
    return is_sidecar(service) ? compose_get_text(service, "network_mode") + 8 : service->key;
}

static void check_sidecar(struct stack_reader *r, struct compose_value *service)
{
    static const char *const of_main[] = {
        "networks",
        "ports",
        "logging",
        "scale",
        "deploy.mode",
        "deploy.replicas",
        "deploy.labels",
        "deploy.placement",
        "deploy.endpoint_mode",
        "deploy.restart_policy",
        "deploy.update_config",
        "deploy.rollback_config",
        "deploy.resources.reservations.generic_resources",
    };
    const struct compose_value *mode = reader_any(r, service, "network_mode");
    const struct compose_value *owner = find_service(r, main_key(service));
    struct compose_value *restart = reader_any(r, service, "restart");

    if (owner == NULL || is_sidecar(owner))
        READER_REFUSE(r, mode,
                      "'%.100s' must be a service of an active profile, and not a sidecar itself",
                      main_key(service));
    for (size_t i = 0; i < ARRAY_LEN(of_main); i++)
        reader_ignore(r, reader_any(r, service, of_main[i]),
                      "a sidecar takes this setting from its main service; set it there");
    if (!r->survives || strcmp(compose_get_text(service, "restart"), "no") == 0)
        reader_ignore(r, restart,
                      "a sidecar takes this setting from its main service; set it there");
}

/* Secrets, configs and reservations belong to the whole task. */
static void move_to_main(const char *sidecar, json_t *from, json_t *to)
{
    for (size_t i = 0; i < STACK_DATA_KINDS; i++) {
        const char *path = stack_data_kinds[i].references;

        EACH_ITEM (ref, at(from, path))
            spec_put(ref.value, "File.Name",
                     json_sprintf("sidecar:%s:%s", sidecar, text_at(ref.value, "File.Name")));
        (void)json_array_extend(spec_array(to, path), spec_at(from, path));
        spec_put(from, path, NULL);
    }
    EACH_FIELD (m, at(from, "TaskTemplate.Resources.Reservations")) {
        json_t *reserved = spec_object(to, "TaskTemplate.Resources.Reservations");
        json_int_t sum;

        if (ckd_add(&sum, number_at(reserved, m.key), json_integer_value(m.value)))
            sum = INT64_MAX;
        spec_put(reserved, m.key, json_integer(sum));
    }
}

static void add_sidecar(struct stack_reader *r, struct compose_value *service, bool starts_first,
                        json_t *spec)
{
    struct json_builder b = { 0 };
    struct compose_value *volumes = compose_get(service, "volumes_from");
    json_t *own = json_object(), *sidecars = stack_get_sidecars(spec), *container, *limits;
    bool has_volumes = volumes != NULL && volumes->count == 1 &&
                       strcmp(volumes->first->text, main_key(service)) == 0;

    if (has_volumes)
        volumes->is_used = true;
    stack_file_container(r, service, own);
    stack_file_settings(r, service, LABEL_ON_SIDECAR, own);
    move_to_main(service->key, own, spec);
    container = spec_at(own, STACK_CONTAINER);
    limits = spec_object(own, "TaskTemplate.Resources.Limits");
    reader_normalize(r, service, &task_container_type, container);
    reader_normalize(r, service, &limit_type, limits);
    if (sidecars == NULL)
        sidecars = json_array();
    json_put_text(&b, "Name", service->key);
    json_put(&b, "ContainerSpec", json_incref(container));
    json_put_optional(&b, "Limits", json_object_size(limits) > 0 ? json_incref(limits) : NULL);
    json_put_optional_text(&b, "Start", starts_first ? NULL : "after");
    json_put_optional(&b, "NoVolumes", has_volumes ? NULL : json_true());
    (void)json_array_append_new(sidecars, json_built(&b));
    stack_put_sidecars(spec, sidecars);
    json_decref(own);
}

/* --- Dependencies */

static void read_dependency(struct stack_reader *r, const struct compose_value *service,
                            struct compose_value *v, json_t *after)
{
    const struct compose_value *condition = reader_take(r, v, "condition", COMPOSE_TEXT);
    const struct compose_value *other = find_service(r, v->key);
    const char *text = condition == NULL ? "service_started" : condition->text;
    bool completes = strcmp(text, "service_completed_successfully") == 0;
    bool is_required = reader_any(r, v, "required") == NULL || reader_flag(r, v, "required");
    json_t *name;

    v->is_used = true;
    if (!completes && strcmp(text, "service_started") != 0 && strcmp(text, "service_healthy") != 0)
        READER_REFUSE(r, condition,
                      "must be service_started, service_healthy or service_completed_successfully");
    if (other == NULL) {
        if (is_required)
            READER_REFUSE(r, v,
                          "must be a service of an active profile, or have `required: false`");
        return;
    }
    if (completes && (is_sidecar(other) || strcmp(main_key(service), other->key) == 0))
        READER_REFUSE(r, condition,
                      "a sidecar runs as long as its main service, so neither can wait for the "
                      "other to complete");
    if (other != service && strcmp(main_key(other), main_key(service)) == 0)
        return; /* within one task: see add_containers() */
    name = reader_scoped(r, main_key(other));
    (void)json_object_set_new(
        after, text_at(name, ""),
        json_boolean(r->project->reading != COMPOSE_AS_COMPOSE ||
                     strcmp(text, "service_started") != 0 ||
                     json_is_true(json_object_get(after, text_at(name, "")))));
    json_decref(name);
}

static bool needs_any(const json_t *dependencies, const json_t *of)
{
    EACH_FIELD (m, dependencies) {
        if (json_object_get(of, m.key) != NULL)
            return true;
    }
    return false;
}

/* Removes the services that can start until none is left, or only those that wait for a cycle.
 * Takes `left`, whose names are the services' keys, or with `is_scoped` their names in the cluster. */
static void check_cycles(struct stack_reader *r, json_t *left, bool is_scoped)
{
    for (size_t count = 0; count != json_object_size(left);) {
        count = json_object_size(left);
        EACH_FIELD (m, left) {
            if (!needs_any(m.value, left))
                (void)json_object_del(left, m.key);
        }
    }
    COMPOSE_EACH (service, compose_get(r->project->root, "services")) {
        json_auto_t *name = is_scoped ? reader_scoped(r, service->key) : json_string(service->key);

        if (json_object_get(left, text_at(name, "")) != NULL)
            READER_REFUSE(r, service, "can never start: its `depends_on` leads into a cycle");
    }
    json_decref(left);
}

/* Unlike "After", it has those within one task. Returns owned. */
static json_t *dependencies_as_written(const struct compose_value *services)
{
    json_t *all = json_object();

    COMPOSE_EACH (service, services) {
        json_t *needs = json_object();

        COMPOSE_EACH (v, compose_get(service, "depends_on"))
            (void)json_object_set_new(needs, v->key, json_true());
        (void)json_object_set_new(all, service->key, needs);
    }
    return all;
}

/* --- Services */

/* Records what Compose knows of a container, and its spec does not. A job is left alone,
 * since a new label would run it again. */
static void describe_container(const struct stack_reader *r, const struct compose_value *service,
                               json_t *spec)
{
    const char *name = compose_get_text(service, "container_name");
    const char *restart = compose_get_text(service, "restart");
    json_auto_t *restart_label = json_sprintf(COMPOSE_RESTART_LABEL "%s", service->key);
    json_auto_t *name_label = json_sprintf(COMPOSE_NAME_LABEL "%s", service->key);
    json_auto_t *expose_label = json_sprintf(COMPOSE_EXPOSE_LABEL "%s", service->key);

    if (!r->survives || at(spec, "Mode.ReplicatedJob") != NULL ||
        at(spec, "Mode.GlobalJob") != NULL)
        return;
    if (name[0] != '\0')
        set_label(spec, text_at(name_label, ""), name);
    if (is_sidecar(service) && restart[0] != '\0' && strcmp(restart, "no") != 0)
        set_label(spec, text_at(restart_label, ""),
                  strncmp(restart, "on-failure", strlen("on-failure")) == 0 ? "on-failure"
                                                                            : "always");
    COMPOSE_EACH (port, compose_get(service, "expose")) {
        const char *before = stack_label(spec, text_at(expose_label, ""));
        const char *protocol = strchr(str_or_empty(port->text), '/');
        json_auto_t *list = json_sprintf("%s%s%u%.5s", before, before[0] == '\0' ? "" : ",",
                                         (unsigned)leading_uint(str_or_empty(port->text)),
                                         str_or(protocol, "/tcp"));

        if (strlen(before) < EXPOSED_LEN_MAX && leading_uint(str_or_empty(port->text)) > 0)
            set_label(spec, text_at(expose_label, ""), text_at(list, ""));
    }
}

static void mark_viewer(json_t *spec)
{
    json_auto_t *sidecars = stack_get_sidecars(spec), *mounts = json_array();

    (void)json_array_extend(mounts, spec_at(spec, STACK_CONTAINER ".Mounts")); /* if it has any */
    EACH_ITEM (s, sidecars)
        (void)json_array_extend(mounts, spec_at(s.value, "ContainerSpec.Mounts"));
    EACH_ITEM (m, at(spec, "Mode.Replicated") != NULL ? mounts : NULL) {
        if (text_is(m.value, "Type", "bind") && view_is_socket(text_at(m.value, "Source")))
            (void)json_object_set_new(spec_object(spec, STACK_CONTAINER ".Labels"),
                                      COMPOSE_VIEW_LABEL, json_string("true"));
    }
}

/* Reads the dependencies of one container of a task; adds the sidecars among them, then itself. */
static void add_containers(struct stack_reader *r, struct compose_value *service, bool starts_first,
                           json_t *spec)
{
    service->is_used = true;
    COMPOSE_EACH (v, reader_take(r, service, "depends_on", COMPOSE_MAP)) {
        struct compose_value *other = find_service(r, v->key);

        read_dependency(r, service, v, stack_get(r->stack, "After", text_at(spec, "Name")));
        if (other != NULL && !other->is_used && strcmp(main_key(other), main_key(service)) == 0)
            add_containers(r, other, starts_first, spec);
    }
    describe_container(r, service, spec);
    if (is_sidecar(service))
        add_sidecar(r, service, starts_first, spec);
}

/* Returns owned: an object whose keys are those of the services that have sidecars. */
static json_t *with_sidecars(const struct compose_value *services)
{
    json_t *keys = json_object();

    COMPOSE_EACH (service, services) {
        if (is_sidecar(service))
            (void)json_object_set_new(keys, main_key(service), json_true());
    }
    return keys;
}

static void read_service(struct stack_reader *r, struct compose_value *service, const json_t *mains)
{
    json_t *spec = json_pack("{s:o}", "Name", reader_scoped(r, service->key));

    check_name(r, service, spec);
    stack_file_container(r, service, spec);
    stack_file_service(r, service, spec);
    if (r->survives && stack_get(spec, "Labels", LABEL_SURVIVE) == NULL)
        set_label(spec, LABEL_SURVIVE, "true");
    if (r->project->reading == COMPOSE_AS_COMPOSE)
        set_label(spec, LABEL_STACK_READING, "compose");
    set_label(spec, STACK_LABEL, r->project->name);
    if (strcmp(text_at(spec, "Name") + strlen(r->project->name) + 1, service->key) != 0)
        set_label(spec, COMPOSE_KEY_LABEL, service->key);
    set_label(spec, STACK_IMAGE_LABEL, text_at(spec, STACK_CONTAINER ".Image"));
    (void)json_object_set_new(spec_at(r->stack, "After"), text_at(spec, "Name"), json_object());
    add_containers(r, service, /*starts_first=*/true, spec);
    if (json_object_get(mains, service->key) != NULL) {
        COMPOSE_EACH (other, compose_get(r->project->root, "services")) {
            if (!other->is_used && strcmp(main_key(other), service->key) == 0)
                add_containers(r, other, /*starts_first=*/false, spec);
        }
    }
    if (strcmp(stack_label(spec, LABEL_SURVIVE), "true") == 0)
        mark_viewer(spec);
    reader_normalize(r, service, &service_spec_type, spec);
    (void)json_object_set_new(spec_at(r->stack, "services"), text_at(spec, "Name"), spec);
}

/* Records the project's directory and declared volumes in the stack, for stack_paths_decide(). */
static void describe_project(const struct stack_reader *r)
{
    spec_put(r->stack, "Dir", json_string(r->project->root->origin.dir));
    EACH_FIELD (volume, at(r->defined, "volumes"))
        (void)json_object_set_new(spec_object(r->stack, "DeclaredVolumes"),
                                  text_at(volume.value, "Name"), json_true());
}

static json_t *translate(struct compose *c, const struct compose_project *project)
{
    struct stack_reader r = {
        .c = c, .project = project, .stack = stack_new(project->name), .defined = json_object()
    };
    const struct compose_value *services = reader_take(&r, project->root, "services", COMPOSE_MAP);
    json_auto_t *mains = with_sidecars(services);

    (void)reader_any(&r, project->root, "version"); /* obsolete: all versions are read alike */
    stack_file_own_settings(&r);
    read_definitions(&r);
    stack_file_backups(&r);
    COMPOSE_EACH (service, project->inactive) {
        json_auto_t *name = reader_scoped(&r, service->key);

        (void)json_object_set_new(spec_object(r.stack, "Inactive"), text_at(name, ""), json_true());
    }
    if (project->reading == COMPOSE_AS_COMPOSE)
        describe_project(&r);
    COMPOSE_EACH (service, services) {
        if (project->reading == COMPOSE_AS_COMPOSE && !is_sidecar(service))
            stack_file_imply_order(&r, service);
    }
    COMPOSE_EACH (service, services) {
        if (is_sidecar(service))
            check_sidecar(&r, service);
        else
            read_service(&r, service, mains);
    }
    if (project->reading == COMPOSE_AS_COMPOSE)
        stack_file_relate(&r);
    if (!r.has_failed)
        check_cycles(&r, dependencies_as_written(services), /*is_scoped=*/false);
    if (!r.has_failed)
        check_cycles(&r, json_copy(spec_at(r.stack, "After")), /*is_scoped=*/true);
    if (!r.has_failed)
        reader_report_unused(&r, project->root);
    if (compose_first(services) == NULL)
        READER_REFUSE(&r, project->root,
                      "needs `services`, with at least one in an active profile");
    json_decref(r.defined);
    json_decref(r.backup_labels);
    if (!r.has_failed)
        return r.stack;
    json_decref(r.stack);
    return NULL;
}

json_t *stack_file_read(const struct compose_host *host, const struct compose_request *request)
{
    struct compose_project project;
    struct compose c;
    json_t *stack = NULL;

    compose_init(&c, host);
    if (compose_load(&c, request, &project) < 0)
        (void)stack_report("%s", c.why.text);
    else if (project.name[0] == '\0')
        (void)stack_report(
            "the stack needs a name: pass it as an argument, or set `name` in the file");
    else if (!is_name(project.name))
        (void)stack_report("stack name '%.100s': " NAME_RULE, project.name);
    else
        stack = translate(&c, &project);
    compose_deinit(&c);
    return stack;
}

static void keep_quiet(UNUSED void *ctx, UNUSED const char *text)
{
}

json_t *stack_file_outline(const struct compose_host *host, const struct compose_request *request)
{
    struct compose_host quiet = *host;
    struct compose_request outline = *request;
    struct compose_project project;
    bool survives = false;
    struct compose c;
    json_t *result = NULL;

    quiet.warn = keep_quiet;
    outline.reading = COMPOSE_OUTLINE;
    compose_init(&c, &quiet);
    if (compose_load(&c, &outline, &project) == 0 && is_name(project.name) &&
        compose_flag(&c, compose_get(compose_get(project.root, "x-shoal"), "survive"), &survives) ==
            0)
        result = json_pack("{s:s, s:b}", "Name", project.name, "Survives", survives);
    compose_deinit(&c);
    return result;
}
