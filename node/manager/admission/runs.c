/* Refuses a service that no node could run, by the code that nodes use.
 *
 * The task that is translated is made up. What depends on the node, the task or the image is left out
 * of it: a node that refuses that says so in the task's status. */
#include <errno.h>
#include <stdio.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/manager/admission/impl.h"
#include "node/manager/allocator/allocate.h"
#include "node/shared/translate/placeholders.h"
#include "node/shared/translate/translate.h"
#include "overlaynet/address/ip.h"
#include "overlaynet/names/services_table.h"

/* --- What differs from task to task */

static bool contains(struct slice text, const char *part)
{
    for (size_t i = 0, len = strlen(part); i + len <= text.len; i++)
        if (text.ptr[i] == (uint8_t)part[0] && memcmp(text.ptr + i, part, len) == 0)
            return true;
    return false;
}

static bool varies(struct slice text)
{
    return contains(text, "{{") && (contains(text, ".Node.") || contains(text, ".Task."));
}

static int replace_varying(char **member, const char *valid)
{
    return varies(slice_of_str(*member)) ? str_set(member, valid) : 0;
}

static int settle_mount(struct mount *m, size_t index)
{
    char target[48];
    int rc = replace_varying(&m->source, m->type == MOUNT_BIND ? "/" : "");

    (void)snprintf(target, sizeof(target), "/target of mount %zu", index);
    return rc < 0 ? rc : replace_varying(&m->target, target);
}

static int settle_container(struct task_container *c)
{
    int rc = replace_varying(&c->hostname, "");

    for (size_t i = 0; i < c->env.count && rc == 0; i++)
        rc = replace_varying(&c->env.items[i], "NAME=");
    for (size_t i = 0; i < c->mounts.count && rc == 0; i++)
        rc = settle_mount(&c->mounts.items[i], i);
    return rc;
}

struct data_source {
    const struct store *store;
    struct secret secret; /* the last one found; borrows */
    struct config config;
};

/* Variables may vary too. */
static bool data_varies(const struct bytes *data)
{
    return varies(bytes_slice(data)) || contains(bytes_slice(data), "env");
}

static const struct object *find_data(void *owner, unsigned kind, const char *id_text)
{
    struct data_source *source = owner;
    const struct object *found = NULL;
    struct id id;

    if (id_parse(slice_of_str(id_text), &id) == 0)
        found = store_get(source->store, kind, &id);
    if (found == NULL)
        return NULL;
    if (kind == OBJECT_SECRET) {
        source->secret = *object_secret(found);
        if (source->secret.spec.templating != NULL && data_varies(&source->secret.spec.data))
            source->secret.spec.templating = NULL;
        return secret_object(&source->secret);
    }
    source->config = *object_config(found);
    if (source->config.spec.templating != NULL && data_varies(&source->config.spec.data))
        source->config.spec.templating = NULL;
    return config_object(&source->config);
}

/* --- Containers */

/* The runtime's messages begin with its own name of a member. */
static void name_member(struct errmsg *err)
{
    static const struct {
        const char *runtime, *service;
    } names[] = {
        { "DNSServers", "DNSConfig.Nameservers" },
        { "DNSSearch", "DNSConfig.Search" },
        { "DNSOptions", "DNSConfig.Options" },
        { "CapAdd, CapDrop", "CapabilityAdd, CapabilityDrop" },
        { "Subpath", "VolumeOptions.Subpath" },
        { "Labels", "VolumeOptions.Labels" },
        { "Options", "VolumeOptions.DriverConfig.Options" },
    };
    const struct errmsg was = *err;
    const char *name = was.text;

    if (strncmp(name, "Mounts[", strlen("Mounts[")) == 0 && strstr(name, "].") != NULL)
        name = strstr(name, "].") + strlen("].");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        size_t len = strlen(names[i].runtime);

        if (strncmp(name, names[i].runtime, len) == 0) {
            errmsg_set(err, ERR_INVALID, "ContainerSpec.%.*s%s%s", (int)(name - was.text), was.text,
                       names[i].service, name + len);
            return;
        }
    }
    errmsg_set(err, ERR_INVALID, "ContainerSpec.%s", was.text);
}

static int check_translation(const struct translate_input *in, struct errmsg *err)
{
    struct container_spec spec = { 0 };
    int rc = translate_task(in, &spec, err);

    if (rc == 0)
        rc = container_spec_normalize(&spec);
    if (rc == 0) {
        rc = container_spec_validate(&spec, err);
        if (rc < 0)
            name_member(err);
    }
    fields_deinit(&container_spec_type, &spec);
    if (rc == ERR_TOO_LARGE && err->text[0] == '\0')
        errmsg_set(err, rc, "ContainerSpec: a template is longer than %d bytes once expanded",
                   TASK_ARGUMENT_LEN_MAX);
    return rc == 0 || rc == -ENOMEM ? rc : ERR_INVALID;
}

/* Changes `task`. */
static int check_task(const struct store *store, struct task *task, struct errmsg *err)
{
    const struct node_description node = { 0 };
    struct data_source source = { .store = store };
    struct translate_input in = { .context = { .task = task, .node_id = &task->id, .node = &node },
                                  .find = find_data,
                                  .owner = &source,
                                  .api_socket_dir = "/run" /* any will do */ };
    int rc = settle_container(task->spec.container);

    if (rc == 0)
        rc = sidecars_read(&task->spec, &in.sidecars, err);
    for (size_t i = 0; i < in.sidecars.count && rc == 0; i++)
        rc = settle_container(&in.sidecars.items[i].container);
    for (; in.container <= in.sidecars.count && rc == 0; in.container++) {
        rc = check_translation(&in, err);
        if (rc < 0 && in.container != MAIN_CONTAINER)
            errmsg_prefix(err, rc, "sidecar %s", sidecars_get(&in.sidecars, in.container)->name);
    }
    sidecars_clear(&in.sidecars);
    return rc;
}

static int check_containers(const struct store *store, const struct service *s, struct errmsg *err)
{
    struct task_container container;
    struct task task = { .id = s->id, /* borrows; without generic resources, which a node gives */
                         .service_id = s->id,
                         .service_name = s->spec.name,
                         .labels = s->spec.labels,
                         .spec = { .container = &container,
                                   .log_driver = s->spec.task.log_driver } };
    int rc = placeholders_check(&s->spec, err);

    if (rc == 0)
        rc = fields_copy(&task_container_type, s->spec.task.container, &container);
    if (rc < 0)
        return rc;
    rc = check_task(store, &task, err);
    fields_deinit(&task_container_type, &container);
    return rc;
}

static int check_images(UNUSED const struct store *store, const struct service *s,
                        struct errmsg *err)
{
    struct sidecar_list sidecars;
    struct reference parsed;
    int rc = sidecars_read(&s->spec.task, &sidecars, err);

    for (size_t i = 0; rc == 0 && i <= sidecars.count; i++)
        rc = reference_parse(i == MAIN_CONTAINER ? s->spec.task.container->image
                                                 : sidecars.items[i - 1].container.image,
                             &parsed, err);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- Networks */

#define DNS_NAME_RULE "letters, digits, '-' and '_', with single dots between parts of at most 63"

/* On the host's network they are only lines of a file. */
static int check_name_servers(UNUSED const struct store *store, const struct service *s,
                              struct errmsg *err)
{
    const struct dns_config *dns = s->spec.task.container->dns;
    struct ip_addr addr;

    if (dns == NULL || network_targets_have(&s->spec.task.networks, "host"))
        return 0;
    for (size_t i = 0; i < dns->nameservers.count; i++)
        if (ip_parse(slice_of_str(dns->nameservers.items[i]), &addr) < 0)
            return errmsg_set(
                err, ERR_INVALID,
                "ContainerSpec.DNSConfig.Nameservers[%zu]: \"%.100s\": must be an IP address", i,
                dns->nameservers.items[i]);
    return 0;
}

static int check_names(UNUSED const struct store *store, const struct service *s,
                       struct errmsg *err)
{
    const struct network_target_list *targets = &s->spec.task.networks;
    bool has_name = service_uses_ingress(&s->spec);

    for (size_t i = 0; i < targets->count; i++) {
        const struct str_list *aliases = &targets->items[i].aliases;

        if (strcmp(targets->items[i].target, "host") == 0)
            continue;
        has_name = true;
        for (size_t k = 0; k < aliases->count; k++)
            if (!services_is_name(aliases->items[k]))
                return errmsg_set(
                    err, ERR_INVALID,
                    "TaskTemplate.Networks[%zu].Aliases[%zu]: \"%.100s\": must be " DNS_NAME_RULE,
                    i, k, aliases->items[k]);
    }
    if (has_name && !services_is_name(s->spec.name))
        return errmsg_set(err, ERR_INVALID,
                          "Name: \"%s\": on a network or with ports it must be " DNS_NAME_RULE,
                          s->spec.name);
    return 0;
}

int check_runs(struct admit *a, const struct service *s)
{
    static int (*const checks[])(const struct store *, const struct service *,
                                 struct errmsg *) = { check_containers, check_images,
                                                      check_name_servers, check_names };
    const struct service *stored = store_service(a->store, &s->id);

    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        struct errmsg why = { "" }, earlier = { "" };
        int rc = checks[i](a->store, s, &why);

        /* One that was admitted by an earlier release can be scaled, and repaired step by step. */
        if (rc == ERR_INVALID && stored != NULL && checks[i](a->store, stored, &earlier) == rc)
            continue;
        if (rc < 0)
            return refuse(a, rc, "%s", why.text);
    }
    return 0;
}
