/* Derives the specs for a clone of a stack.
 *
 * The cloned data contains the original stack's passwords and addresses, so the clone could send
 * mail or call other servers in the original's name. To prevent that, the clone gets its own
 * networks, which have no route to the outside unless the user gives --egress. The clone also loses
 * most of Shoal's labels; see is_kept(). */
#include "node/shared/object/stack_clone.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/scan.h"
#include "base/utf8.h"
#include "node/shared/object/hooks.h"
#include "node/shared/object/sidecar.h"

struct cloning {
    const struct stack_clone *c;
    struct stack_content *out;
    struct str_list *warnings;
    const char *service; /* the name of the service that is being cloned */
    /* Whether `service` mounts a volume whose name is the same for all replicas. */
    bool shares_volume;
    int err; /* the first error */
};

static void note(struct cloning *k, int rc)
{
    k->err = k->err < 0 ? k->err : rc;
}

static void warn(struct cloning *k, struct errmsg *text)
{
    utf8_repair(text->text); /* truncation may have split a UTF-8 character */
    note(k, str_list_append(k->warnings, text->text));
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

struct clone_name stack_clone_name(const struct stack_clone *c, const char *name)
{
    const size_t len = strlen(c->from);
    struct clone_name out;

    (void)snprintf(out.text, sizeof(out.text), "%s_%s", c->to,
                   begins_with(name, c->from) && name[len] == '_' ? name + len + 1 : name);
    return out;
}

/* --- Labels */

static bool is_kept(const struct stack_clone *c, const struct str_map *labels, const char *key)
{
    static const char *const harmless[] = { LABEL_READINESS_PREFIX, LABEL_PRIMARY_CMD,
                                            LABEL_SIDECARS,         LABEL_MOUNTS,
                                            LABEL_VOLUME_CACHE,     LABEL_FILES,
                                            LABEL_STACK_READING };

    /* Drop the labels of reverse proxies, which would route the original stack's host names to the
     * clone. */
    if (begins_with(key, "traefik.") || begins_with(key, "caddy"))
        return false;
    if (strcmp(key, LABEL_POST_START) == 0 || strcmp(key, LABEL_PRE_STOP) == 0)
        return !hooks_are_privileged(labels); /* a clone has no privileges */
    for (size_t i = 0; i < ARRAY_LEN(harmless); i++)
        if (begins_with(key, harmless[i]))
            return true;
    return !begins_with(key, LABEL_PREFIX) ||
           (c->keeps_schedules && begins_with(key, LABEL_SCHEDULE));
}

static void relabel(struct cloning *k, struct str_map *labels)
{
    struct str_map kept = { 0 };

    for (size_t i = 0; i < labels->count; i++)
        if (is_kept(k->c, labels, labels->items[i].key))
            note(k, str_map_set(&kept, labels->items[i].key, labels->items[i].value));
    note(k, str_map_set(&kept, STACK_LABEL, k->c->to));
    str_map_clear(labels);
    *labels = kept;
}

/* --- Containers */

static bool is_at_or_below(const char *path, const char *dir)
{
    return begins_with(path, dir) && (path[strlen(dir)] == '\0' || path[strlen(dir)] == '/');
}

/* Whether the bind mount may expose the host's sockets or devices, which a program can use even
 * through a read-only mount. */
static bool may_bind_sockets(const struct mount *m)
{
    static const char *const dirs[] = { "/run", "/var/run", "/dev", "/tmp" };
    const char *suffix = strrchr(m->source, '.');
    bool may = strcmp(m->source, "/") == 0 || strcmp(m->source, "/var") == 0 ||
               (suffix != NULL && begins_with(suffix, ".sock"));

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        may = may || is_at_or_below(m->source, dirs[i]);
    return may && m->type == MOUNT_BIND;
}

static bool is_capability_over_host(const char *name)
{
    static const char *const of_host[] = { "ALL", "SYS_ADMIN", "SYS_MODULE", "SYS_RAWIO",
                                           "DAC_READ_SEARCH" };
    const size_t prefix_len = strlen("CAP_");

    if (strlen(name) >= prefix_len && slice_is_any_case(slice_of(name, prefix_len), "CAP_"))
        name += prefix_len;
    for (size_t i = 0; i < ARRAY_LEN(of_host); i++)
        if (slice_is_any_case(slice_of_str(name), of_host[i]))
            return true;
    return false;
}

/* Removes the settings that let a container affect its host, and thereby the original stack. Labels
 * that grant such access are removed separately, by relabel(). */
static void confine(struct cloning *k, struct task_container *c)
{
    bool is_privileged = str_map_get(&c->labels, LABEL_PRIVILEGED) != NULL ||
                         str_map_get(&c->labels, LABEL_DEVICES) != NULL;
    struct str_list harmless = { 0 };
    struct errmsg text;
    size_t kept = 0;

    for (size_t i = 0; i < c->mounts.count; i++) {
        struct mount m = c->mounts.items[i];

        if (!may_bind_sockets(&m)) {
            c->mounts.items[kept++] = m;
            continue;
        }
        errmsg_set(&text, 0,
                   "the clone of service %s does not mount %s, because that path could give "
                   "the clone control over the host",
                   k->service, m.source);
        warn(k, &text);
        fields_deinit(&mount_type, &m);
    }
    c->mounts.count = kept;
    for (size_t i = 0; i < c->capability_add.count; i++) {
        if (is_capability_over_host(c->capability_add.items[i]))
            is_privileged = true;
        else
            note(k, str_list_append(&harmless, c->capability_add.items[i]));
    }
    str_list_clear(&c->capability_add);
    c->capability_add = harmless;
    errmsg_set(&text, 0,
               "the clone of service %s gets no host devices and no privileges on the host",
               k->service);
    if (is_privileged)
        warn(k, &text);
}

/* Replaces each {{.Service.Name}} in the volume name `source` with `name`, the original service's
 * name. Suppose that stack "shop" is cloned as "test". "{{.Service.Name}}-data" becomes
 * "shop_db-data" here, and the caller renames that to "test_db-data". Without this step, the caller
 * would add its prefix to the template, and the task would mount "test_test_db-data". */
static struct clone_name with_service_name(const char *source, const char *name)
{
    static const char field[] = ".Service.Name";
    struct clone_name out = { "" };
    size_t len = 0;

    for (const char *open; (open = strstr(source, "{{")) != NULL; len = strlen(out.text)) {
        const char *word = open + 2 + strspn(open + 2, " -"), *close = strstr(word, "}}");
        const bool is_name = begins_with(word, field) &&
                             word + strlen(field) + strspn(word + strlen(field), " -") == close;

        (void)snprintf(out.text + len, sizeof(out.text) - len, "%.*s%s", (int)(open - source),
                       source, is_name ? name : "{{");
        source = is_name ? close + 2 : open + 2;
    }
    (void)snprintf(out.text + len, sizeof(out.text) - len, "%s", source);
    return out;
}

static void clone_mount(struct cloning *k, struct mount *m)
{
    const struct driver *driver =
        m->volume_options == NULL ? NULL : m->volume_options->driver_config;
    struct clone_name original;
    struct errmsg text;

    if (m->type == MOUNT_BIND ||
        (m->type == MOUNT_VOLUME && driver != NULL && driver->options.count > 0)) {
        errmsg_set(
            &text, 0,
            "the clone of service %s mounts %s read-only, because the original stack "
            "uses the same files. Bind mounts and volumes with driver options are not copied",
            k->service, m->source);
        if (!m->read_only)
            warn(k, &text);
        m->read_only = true;
    } else if (mount_is_named_volume(m)) {
        original = with_service_name(m->source, k->service);
        k->shares_volume = k->shares_volume || strstr(original.text, "{{") == NULL;
        note(k, str_set(&m->source, stack_clone_name(k->c, original.text).text));
        if (m->volume_options == NULL)
            m->volume_options = calloc(1, sizeof(*m->volume_options));
        if (m->volume_options == NULL)
            note(k, -ENOMEM);
        else
            relabel(k, &m->volume_options->labels);
    }
}

static void clone_container(struct cloning *k, struct task_container *c)
{
    confine(k, c);
    relabel(k, &c->labels);
    for (size_t i = 0; i < c->mounts.count; i++)
        clone_mount(k, &c->mounts.items[i]);
}

static void clone_containers(struct cloning *k, struct task_spec *task, struct errmsg *why)
{
    struct sidecar_list sidecars;

    if (task->container == NULL)
        return;
    note(k, sidecars_read(task, &sidecars, why));
    clone_container(k, task->container);
    for (size_t i = 0; i < sidecars.count; i++)
        clone_container(k, &sidecars.items[i].container);
    if (sidecars.count > 0)
        note(k, sidecars_write(&sidecars, task));
    sidecars_clear(&sidecars);
}

/* --- Services */

static void add_network(struct cloning *k, const char *name)
{
    struct stack_part *part;

    for (size_t i = 0; i < k->out->parts.count; i++)
        if (strcmp(str_or_empty(k->out->parts.items[i].name), name) == 0)
            return;
    part = LIST_ADD(&k->out->parts);
    note(k, part == NULL ? -ENOMEM : str_set(&part->name, name));
    if (part != NULL)
        part->kind = STACK_NETWORK;
}

/* Attaches the cloned service to the clone's networks. The original service's name becomes a
 * network alias, because the other services may be configured to connect to that name. */
static void clone_networks(struct cloning *k, struct service_spec *spec)
{
    struct network_target_list *networks = &spec->task.networks;

    while (spec->networks.count > 0)
        fields_deinit(&network_target_type, &spec->networks.items[--spec->networks.count]);
    if (networks->count == 0 && LIST_ADD(networks) == NULL)
        note(k, -ENOMEM);
    for (size_t i = 0; i < networks->count; i++) {
        struct network_target *n = &networks->items[i];
        const struct clone_name name = stack_clone_name(k->c, str_or(n->target, "default"));

        note(k, str_set(&n->target, name.text));
        note(k, str_list_append(&n->aliases, k->service));
        add_network(k, name.text);
    }
}

static void clone_spec(struct cloning *k, struct service_spec *spec, struct errmsg *why)
{
    k->shares_volume = false;
    clone_containers(k, &spec->task, why);
    /* If the replicas share a volume, run only one replica in the clone. The cloned volume has no
     * mirror, and without one Shoal does not keep all replicas on one node. A replica on another
     * node would get a new, empty volume. */
    if (k->shares_volume && service_replicas(spec) > 1)
        *spec->mode.replicated->replicas = 1;
    relabel(k, &spec->labels);
    note(k, str_set(&spec->name, stack_clone_name(k->c, k->service).text));
    while (spec->endpoint != NULL && spec->endpoint->ports.count > 0)
        fields_deinit(&port_type, &spec->endpoint->ports.items[--spec->endpoint->ports.count]);
    clone_networks(k, spec);
}

/* Returns whether the clone omits this service. A scheduled job is omitted unless the user asked to
 * keep such jobs (--schedules). Other jobs are always omitted, because they would run again in the
 * clone. For example, a faulty database migration would damage the clone's data as it damaged the
 * original's. */
static bool is_left_out(const struct stack_clone *c, const struct service_spec *spec)
{
    return str_is_empty(str_map_get(&spec->labels, LABEL_SCHEDULE)) ? service_is_job(spec)
                                                                    : !c->keeps_schedules;
}

static void clone_order(struct cloning *k, const struct stack_content *original,
                        const struct str_list *names, struct str_list *out)
{
    for (size_t i = 0; i < names->count; i++)
        for (size_t j = 0; j < original->services.count; j++)
            if (strcmp(original->services.items[j].name, names->items[i]) == 0 &&
                !is_left_out(k->c, original->services.items[j].spec))
                note(k, str_list_append(out, stack_clone_name(k->c, names->items[i]).text));
}

static void clone_service(struct cloning *k, const struct stack_content *original,
                          const struct stack_service *s, struct errmsg *why)
{
    struct stack_service *clone = LIST_ADD(&k->out->services);

    if (clone == NULL || (clone->spec = calloc(1, sizeof(*clone->spec))) == NULL ||
        fields_copy(&service_spec_type, s->spec, clone->spec) < 0) {
        note(k, -ENOMEM);
        return;
    }
    k->service = s->name;
    clone_spec(k, clone->spec, why);
    note(k, str_set(&clone->name, clone->spec->name));
    clone_order(k, original, &s->after, &clone->after);
    clone_order(k, original, &s->after_start, &clone->after_start);
}

int stack_clone_content(const struct stack_clone *c, const struct stack_content *original,
                        struct stack_content *out, struct str_list *warnings, struct errmsg *why)
{
    struct cloning k = { .c = c, .out = out, .warnings = warnings };

    *out = (struct stack_content){ 0 };
    for (size_t i = 0; i < original->services.count && k.err == 0; i++) {
        const struct stack_service *s = &original->services.items[i];
        struct errmsg text;

        errmsg_set(&text, 0, "service %s is not cloned, because it is a job", s->name);
        if (is_left_out(c, s->spec))
            warn(&k, &text);
        else
            clone_service(&k, original, s, why);
    }
    return k.err;
}
