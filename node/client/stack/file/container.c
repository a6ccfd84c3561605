/* Reads the keys of a compose service that describe one container: all that a sidecar can have. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text/encoding.h"
#include "node/client/cli/spec/access.h"
#include "node/client/cli/spec/caps.h"
#include "node/client/cli/spec/shared_options.h"
#include "node/client/stack/file/reader.h"
#include "node/shared/object/common.h"
#include "runtime/spec/container_spec.h"

static const struct spec_row container_rows[] = {
    { "image", OPTION_TEXT, "Image" },
    { "entrypoint", OPTION_WORDS, "Command" },
    { "command", OPTION_WORDS, "Args" },
    { "labels", OPTION_PAIR, "Labels" },
    SHARED_OPTIONS(AS_COMPOSE_ROW),
    { "group_add", OPTION_FIELD, "Groups" },
    { "privileged", OPTION_FLAG, "Privileged" },
    { "stdin_open", OPTION_FLAG, "OpenStdin" },
    { "isolation", OPTION_TEXT, "Isolation" },
    { "stop_grace_period", OPTION_DURATION, "StopGracePeriod" },
    { "sysctls", OPTION_PAIR, "Sysctls" },
    { "dns", OPTION_FIELD, "DNSConfig.Nameservers" },
    { "dns_search", OPTION_FIELD, "DNSConfig.Search" },
    { "dns_opt", OPTION_FIELD, "DNSConfig.Options" },
    { "healthcheck.interval", OPTION_DURATION, "Healthcheck.Interval" },
    { "healthcheck.timeout", OPTION_DURATION, "Healthcheck.Timeout" },
    { "healthcheck.retries", OPTION_COUNT, "Healthcheck.Retries" },
    { "healthcheck.start_period", OPTION_DURATION, "Healthcheck.StartPeriod" },
    { "healthcheck.start_interval", OPTION_DURATION, "Healthcheck.StartInterval" },
    { NULL, OPTION_TEXT, NULL },
};

/* Of two rows for one field, the later wins. */
static const struct spec_row resource_rows[] = {
    { "cpus", OPTION_CPUS, "Limits.NanoCPUs" },
    { "mem_limit", OPTION_BYTES, "Limits.MemoryBytes" },
    { "pids_limit", OPTION_INTEGER, "Limits.Pids" },
    { "mem_reservation", OPTION_BYTES, "Reservations.MemoryBytes" },
    { "deploy.resources.limits.cpus", OPTION_CPUS, "Limits.NanoCPUs" },
    { "deploy.resources.limits.memory", OPTION_BYTES, "Limits.MemoryBytes" },
    { "deploy.resources.limits.pids", OPTION_INTEGER, "Limits.Pids" },
    { "deploy.resources.reservations.cpus", OPTION_CPUS, "Reservations.NanoCPUs" },
    { "deploy.resources.reservations.memory", OPTION_BYTES, "Reservations.MemoryBytes" },
    { NULL, OPTION_TEXT, NULL },
};

static void read_environment(struct stack_reader *r, struct compose_value *service, json_t *list)
{
    COMPOSE_EACH (v, reader_take(r, service, "environment", COMPOSE_MAP)) {
        v->is_used = reader_check(r, compose_expect(r->c, v, COMPOSE_TEXT));
        if (json_array_append_new(
                list, json_sprintf("%s%s%s", v->key, v->kind == COMPOSE_NULL ? "" : "=", v->text)) <
            0)
            READER_REFUSE(r, v, "must be text in UTF-8");
    }
    reader_sort(list, "");
}

static void read_health_test(struct stack_reader *r, struct compose_value *service,
                             json_t *container)
{
    static const struct spec_row rows[] = {
        { "healthcheck.test", OPTION_WORDS, "Healthcheck.Test" },
        { NULL, OPTION_TEXT, NULL },
    };
    const struct compose_value *test = reader_any(r, service, "healthcheck.test");
    const char *form = test == NULL || test->first == NULL ? "NONE" : test->first->text;

    if (reader_flag(r, service, "healthcheck.disable"))
        spec_put(container, "Healthcheck", json_pack("{s:[s]}", "Test", "NONE"));
    else if (test != NULL && test->kind == COMPOSE_TEXT)
        spec_put(container, "Healthcheck.Test", json_pack("[s,s]", "CMD-SHELL", test->text));
    else if (strcmp(form, "CMD") != 0 && strcmp(form, "CMD-SHELL") != 0 &&
             strcmp(form, "NONE") != 0)
        READER_REFUSE(r, test, "a list must start with CMD, CMD-SHELL or NONE");
    else
        reader_rows(r, service, rows, container);
}

static void read_hooks(struct stack_reader *r, struct compose_value *service, const char *key,
                       const char *label, json_t *container)
{
    static const struct spec_row rows[] = {
        { "command", OPTION_WORDS, "Command" },
        { "user", OPTION_TEXT, "User" },
        { "working_dir", OPTION_TEXT, "Dir" },
        { "privileged", OPTION_FLAG, "Privileged" },
        { NULL, OPTION_TEXT, NULL },
    };
    json_auto_t *hooks = json_array();
    char *text;

    COMPOSE_EACH (v, reader_take(r, service, key, COMPOSE_LIST)) {
        json_t *hook = json_object();

        reader_rows(r, v, rows, hook);
        read_environment(r, v, spec_array(hook, "Env"));
        if (json_array_size(at(hook, "Command")) == 0)
            READER_REFUSE(r, v, "needs a `command`");
        reader_normalize(r, v, &container_hook_type, hook);
        (void)json_array_append_new(hooks, hook);
    }
    if (json_array_size(hooks) == 0)
        return;
    text = json_dumps(hooks, JSON_COMPACT);
    if (json_object_set_new(spec_object(container, "Labels"), label, json_string(text)) < 0)
        READER_REFUSE(r, service, "out of memory");
    free(text);
}

static bool contains(const json_t *list, const char *text)
{
    EACH_ITEM (item, list) {
        if (text_is(item.value, "", text))
            return true;
    }
    return false;
}

static void read_capabilities(struct stack_reader *r, const struct compose_value *names,
                              const json_t *except, json_t *list)
{
    COMPOSE_EACH (v, names) {
        char name[SPEC_CAP_NAME_MAX];

        if (!spec_caps_name(v->text, name))
            READER_REFUSE(r, v, "'%.100s' must be a capability, such as NET_ADMIN", v->text);
        else if (!contains(except, name))
            reader_replace(list, "", json_string(name));
    }
    reader_sort(list, "");
    while (contains(list, "ALL") && json_array_size(list) > 1)
        (void)json_array_remove(list, 1);
}

static void read_ulimits(struct stack_reader *r, struct compose_value *service, json_t *container)
{
    COMPOSE_EACH (v, reader_take(r, service, "ulimits", COMPOSE_MAP)) {
        const struct compose_value *soft = v->kind == COMPOSE_MAP ? reader_any(r, v, "soft") : v;
        const struct compose_value *hard = v->kind == COMPOSE_MAP ? reader_any(r, v, "hard") : v;
        char text[256];

        v->is_used = true;
        if (soft == NULL || hard == NULL) {
            READER_REFUSE(r, v, "needs both `soft` and `hard`");
            continue;
        }
        (void)snprintf(text, sizeof(text), "%s=%s:%s", v->key, soft->text, hard->text);
        reader_entry(r, v, &spec_ulimit_entry, text, "Ulimits", container);
    }
    reader_sort(spec_at(container, "Ulimits"), "Name");
}

/* The value of "NAME:VALUE" or "NAME=VALUE"; "true" for NAME alone; "" for another name. */
static const char *security_value(const char *text, const char *name)
{
    size_t len = strlen(name);

    if (strcspn(text, ":=") != len || strncmp(text, name, len) != 0)
        return "";
    return text[len] == '\0' ? "true" : text + len + 1;
}

static void read_seccomp(struct stack_reader *r, const struct compose_value *v, const char *name,
                         json_t *container)
{
    struct buf text;
    int rc;

    if (spec_seccomp_mode(name, container))
        return;
    buf_init(&text, COMPOSE_TEXT_MAX);
    rc = compose_read_text(r->c, v, reader_path(r, v, name), name, &text);
    if (rc == 0)
        rc = text_check_lines(name, (const char *)text.ptr, &r->c->why);
    if (reader_check(r, rc) && !spec_seccomp_profile((const char *)text.ptr, container))
        READER_REFUSE(r, v, "%.200s must be a seccomp profile in JSON", name);
    buf_deinit(&text);
}

static void read_devices(struct stack_reader *r, struct compose_value *service, json_t *container)
{
    COMPOSE_EACH (v, reader_take(r, service, "devices", COMPOSE_LIST)) {
        static const char *const keys[] = { "source", "target", "permissions" };
        char text[OBJECT_TEXT_LEN_MAX] = "";
        size_t len = 0;

        for (size_t i = 0; v->kind != COMPOSE_TEXT && i < ARRAY_LEN(keys); i++) {
            const struct compose_value *part = reader_take(r, v, keys[i], COMPOSE_TEXT);

            if (part != NULL)
                len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%.1000s",
                                        i == 0 ? "" : ":", part->text);
        }
        if (v->kind != COMPOSE_TEXT || v->text[0] != '\0')
            reader_entry(r, v, &spec_device_entry, str_or(v->text, text), "Devices", container);
    }
    spec_access_fold_container(container);
}

/* Whether a security option asks for what a task gets anyway. */
static bool is_default_security(const char *text)
{
    const char *profile = security_value(text, "apparmor");

    return *text == '\0' || strcmp(profile, "docker-default") == 0 ||
           strcmp(profile, "shoal-default") == 0 ||
           strcmp(security_value(text, "label"), "disable") == 0 ||
           strcmp(security_value(text, "writable-cgroups"), "false") == 0;
}

static void read_security(struct stack_reader *r, struct compose_value *service, json_t *container)
{
    static const struct spec_row row = { "no-new-privileges", OPTION_FLAG,
                                         "Privileges.NoNewPrivileges" };

    COMPOSE_EACH (v, reader_take(r, service, "security_opt", COMPOSE_LIST)) {
        if (*security_value(v->text, row.option) != '\0')
            reader_set(r, v, &row, security_value(v->text, row.option), container);
        else if (strcmp(security_value(v->text, "apparmor"), "unconfined") == 0)
            spec_put(container, "Privileges.AppArmor.Mode", json_string("disabled"));
        else if (*security_value(v->text, "seccomp") != '\0')
            read_seccomp(r, v, security_value(v->text, "seccomp"), container);
        else if (v->kind != COMPOSE_TEXT || !is_default_security(v->text))
            READER_REFUSE(r, v,
                          "'%.100s' cannot be applied, so remove it: services support only "
                          "no-new-privileges, seccomp and apparmor=unconfined",
                          v->text);
    }
}

/* Whether the data of a secret or config begins with "#!". In Base64 that is "IyE" to "IyH". */
static bool is_script(const json_t *defined)
{
    const char *data = text_at(defined, "Data");

    return strncmp(data, "Iy", 2) == 0 && data[2] >= 'E' && data[2] <= 'H';
}

static void read_references(struct stack_reader *r, struct compose_value *service,
                            const struct stack_data_kind *kind, json_t *list)
{
    static const struct spec_row rows[] = {
        { "target", OPTION_TEXT, "Name" }, { "uid", OPTION_TEXT, "UID" },
        { "gid", OPTION_TEXT, "GID" },     { "mode", OPTION_MODE, "Mode" },
        { NULL, OPTION_TEXT, NULL },
    };

    COMPOSE_EACH (v, reader_take(r, service, kind->collection, COMPOSE_LIST)) {
        const struct compose_value *source =
            v->kind == COMPOSE_MAP ? reader_any(r, v, "source") : v;
        const char *key = source == NULL ? "" : source->text;
        const json_t *defined = reader_defined(r, v, kind->collection, key);
        const char *name = text_at(defined, "Name");
        json_t *file =
            json_pack("{s:s, s:s, s:s, s:i}", "Name", key, "UID", "0", "GID", "0", "Mode", 0444);

        if (v->kind == COMPOSE_MAP)
            reader_rows(r, v, rows, file);
        if (r->project->reading == COMPOSE_AS_COMPOSE && compose_get(v, "mode") == NULL &&
            is_script(defined))
            compose_warn(r->c, v,
                         "%.100s is a script, but is not executable (mode 0444); to run it, add "
                         "`mode: 0o555` to this entry, next to `source`",
                         key);
        reader_replace(
            list, "File.Name",
            json_pack("{s:o, s:s, s:s}", "File", file, kind->id, "unknown", kind->name, name));
    }
    reader_sort(list, kind->name);
}

/* In Compose an empty one removes the image's. In a spec it means the image's. */
static void check_commands(struct stack_reader *r, const struct compose_value *service,
                           const json_t *container)
{
    struct compose_value *entrypoint = compose_get(service, "entrypoint");
    struct compose_value *command = compose_get(service, "command");

    if (json_array_size(at(container, "Command")) > 0)
        return;
    if (entrypoint != NULL && entrypoint->kind != COMPOSE_NULL)
        READER_REFUSE(
            r, entrypoint,
            "an empty entrypoint is not supported, so the image's would run; put the command here");
    if (command != NULL && command->kind != COMPOSE_NULL &&
        json_array_size(at(container, "Args")) == 0)
        reader_ignore(r, command,
                      "the image's command is used; to run without it, set `entrypoint`");
}

/* The policies that pull at intervals are met by a lookup at each deploy. A built image needs no policy. */
static void read_pull_policy(struct stack_reader *r, struct compose_value *service,
                             const char *image)
{
    const struct compose_value *v = reader_take(r, service, "pull_policy", COMPOSE_TEXT);
    const char *policy = v == NULL ? "always" : v->text;
    struct errmsg word;

    errmsg_set(&word, 0, " %.100s ", policy);
    if (strstr(" never missing if_not_present build ", word.text) != NULL)
        (void)json_object_set_new(spec_object(r->stack, "PullPolicies"), image,
                                  json_string(strcmp(policy, "never") == 0 ? "never" : "missing"));
    else if (strstr(" always refresh daily weekly ", word.text) == NULL &&
             strncmp(policy, "every_", strlen("every_")) != 0)
        READER_REFUSE(r, v, "must be always, missing, never, build, daily, weekly or every_TIME");
}

void stack_file_container(struct stack_reader *r, struct compose_value *service, json_t *spec)
{
    json_t *container = spec_object(spec, STACK_CONTAINER);
    json_t *added = spec_array(container, "CapabilityAdd");

    reader_rows(r, service, container_rows, container);
    reader_rows(r, service, resource_rows, spec_object(spec, "TaskTemplate.Resources"));
    stack_file_build(r, service, container);
    if (text_is(container, "Image", ""))
        READER_REFUSE(r, service, "needs an `image` or a `build`");
    read_pull_policy(r, service, text_at(container, "Image"));
    if (number_at(spec, "TaskTemplate.Resources.Limits.Pids") == -1) /* unlimited */
        spec_put(spec, "TaskTemplate.Resources.Limits.Pids", NULL);
    (void)json_object_set_new(spec_object(container, "Labels"), STACK_LABEL,
                              json_string(r->project->name));
    read_environment(r, service, spec_array(container, "Env"));
    if (r->project->reading == COMPOSE_AS_COMPOSE)
        stack_file_container_as_compose(r, service, container);
    check_commands(r, service, container);
    read_health_test(r, service, container);
    read_hooks(r, service, "post_start", LABEL_POST_START, container);
    read_hooks(r, service, "pre_stop", LABEL_PRE_STOP, container);
    read_capabilities(r, reader_take(r, service, "cap_add", COMPOSE_LIST), NULL, added);
    read_capabilities(r, reader_take(r, service, "cap_drop", COMPOSE_LIST), added,
                      spec_array(container, "CapabilityDrop"));
    read_ulimits(r, service, container);
    read_security(r, service, container);
    read_devices(r, service, container);
    COMPOSE_EACH (v, reader_take(r, service, "extra_hosts", COMPOSE_LIST))
        reader_entry(r, v, &spec_host_entry, v->text, "Hosts", container);
    for (size_t i = 0; i < STACK_DATA_KINDS; i++)
        read_references(r, service, &stack_data_kinds[i],
                        spec_array(spec, stack_data_kinds[i].references));
    stack_file_mounts(r, service, spec);
}
