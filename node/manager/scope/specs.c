/* Holds the allow-list of the role `deploy`: the fields of specs and the labels that the role may
 * set, and the checks of their values. The role must give no access to a node, nor to the data or
 * traffic of a stack outside the grant. names.c defines the terms.
 *
 * scope_check_spec() visits every struct inside a spec. For each struct, the table `rules` at the end of
 * this file lists the fields that may be set, and may name a function that checks their values.
 *
 * Invariant: a field, or a label of Shoal's, that is not listed here is refused. A new feature is
 * therefore closed to the role until it is added here. Before you add a field or a label, ask
 * whether any value of it gives access to the node or to another stack. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/fields/walk.h"
#include "base/text/scan.h"
#include "node/manager/claims/claims.h"
#include "node/manager/scope/impl.h"
#include "node/shared/https/hosts.h"
#include "node/shared/object/hooks.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/slot_name.h"
#include "runtime/spec/caps.h"

/* Returns whether `word` is in the space-separated list `words`. */
static bool is_among(const char *words, const char *word)
{
    for (struct slice rest = slice_of_str(words); rest.len > 0;)
        if (slice_is(slice_cut(&rest, ' '), str_or_empty(word)))
            return true;
    return false;
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* --- Labels */

/* clang-format off */
static const char *const allowed_labels[] = {
    LABEL_ALLOW, LABEL_ALLOW_MODE,
    LABEL_AUTOSCALE_CPU, LABEL_AUTOSCALE_DOWN_DELAY, LABEL_AUTOSCALE_MAX, LABEL_AUTOSCALE_MIN,
    LABEL_AUTOSCALE_REQUESTS, LABEL_AUTOSCALE_WARM_UP,
    LABEL_BACKUP_CREDENTIALS_SECRET, LABEL_BACKUP_HOOK, LABEL_BACKUP_HOST_KEY, LABEL_BACKUP_KEEP_DAILY,
    LABEL_BACKUP_EXCLUDE, LABEL_BACKUP_INCLUDE,
    LABEL_BACKUP_KEEP_LAST, LABEL_BACKUP_KEEP_MONTHLY, LABEL_BACKUP_KEEP_WEEKLY,
    LABEL_BACKUP_PASSWORD_SECRET, LABEL_BACKUP_REPOSITORY, LABEL_BACKUP_SCHEDULE, LABEL_BACKUP_STACK,
    LABEL_BACKUP_TRIAL_CMD, LABEL_BACKUP_TRIAL_SCHEDULE, LABEL_BACKUP_TRIAL_TIMEOUT,
    LABEL_CANARY, LABEL_CANARY_CHECK, LABEL_FOLLOW, LABEL_FOLLOW_WINDOW, LABEL_HTTPS_HOSTS,
    LABEL_IDENTITY, LABEL_JOB_ON_ROLLBACK, LABEL_PORTS_CLOSED, LABEL_PRIMARY_CMD, LABEL_PUBLISH_PREFIX,
    LABEL_READINESS_CMD, LABEL_READINESS_INTERVAL, LABEL_READINESS_RETRIES, LABEL_READINESS_TIMEOUT,
    LABEL_REBALANCE, LABEL_SCHEDULE, LABEL_SCHEDULE_TIMEZONE, LABEL_SIDECARS, LABEL_STACK_VERSION_OF,
    LABEL_EXPECTED_VOLUMES, LABEL_FILES, LABEL_MOUNTS, LABEL_STACK_INTERNAL, LABEL_STACK_READING,
    LABEL_STANDBY_EVERY, LABEL_SURVIVE, LABEL_VOLUME_CACHE, LABEL_VOLUME_MAX_PAUSE, LABEL_VOLUME_MIRROR,
    LABEL_VOLUME_MIRROR_WRITES, LABEL_VOLUME_REWIND, LABEL_VOLUME_REWIND_SPACE, LABEL_VOLUME_TWO_WRITERS,
    LABEL_VOLUME_CACHE_OWN, LABEL_VOLUME_WRITE_DELAY,
    LABEL_IGNORE_QUORUM, LABEL_POST_START, LABEL_PRE_STOP, LABEL_PREFER_LOCAL, LABEL_SELF_REPLICATING,
};
/* clang-format on */

static int check_label(const struct scope_check *sc, const char *key, const char *value)
{
    const struct label_def *d = label_find(key, LABEL_ANYWHERE);

    for (size_t i = 0; d != NULL && i < ARRAY_LEN(allowed_labels); i++)
        if (strcmp(str_or(d->prefix, d->key), allowed_labels[i]) == 0)
            return 0;
    /* Labels with these prefixes are settings of the cluster, so they are refused unless listed. */
    if (begins_with(key, LABEL_PREFIX) || begins_with(key, "com.docker.swarm."))
        return scope_refuse_always(sc, "the label", key);
    /* The stack label decides which stack an object belongs to. */
    if (strcmp(key, STACK_LABEL) == 0 && !scope_has_stack(sc->grant, value))
        return scope_refuse_unlisted(sc, "stack", value);
    /* Traefik and Caddy route a host name to any service whose labels ask for it, so such a label
     * could divert another stack's traffic. */
    if ((begins_with(key, "traefik") || begins_with(key, "caddy")) &&
        !scope_lists(&sc->grant->scope.labels, key))
        return scope_refuse_unlisted(sc, "label", key);
    return 0;
}

static int check_labels(const struct scope_check *sc, const struct str_map *labels)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < labels->count; i++)
        rc = check_label(sc, labels->items[i].key, labels->items[i].value);
    return rc;
}

/* --- Services */

/* Checks the host names that a service asks the HTTPS proxy to route to it. `list` may be NULL. */
static int check_hosts(const struct scope_check *sc, const char *list)
{
    struct https_host host;
    int rc;

    /* Even an empty list attaches the service to the proxy's network, which other stacks share. So
     * the grant must allow at least one host name. */
    if (list != NULL && sc->grant->scope.host_names.count == 0 &&
        list[strspn(list, ", \t\r\n")] == '\0')
        return scope_refuse_unlisted(sc, "host-name", "HOST");
    while ((rc = https_hosts_next(&list, &host, sc->why)) > 0)
        if (!scope_lists(&sc->grant->scope.host_names, host.name))
            return scope_refuse_unlisted(sc, "host-name", host.name);
    return rc;
}

/* Checks a reference that the leader will resolve by name. */
static int check_name(const struct scope_check *sc, unsigned kind, const char *name)
{
    struct scope_check by_name = *sc; /* borrows */

    by_name.is_by_name = true;
    return scope_check_reference(&by_name, kind, name);
}

/* Checks a secret that a backup label names. The label's value NAME means the secret STACK_NAME if
 * that secret exists, and otherwise the secret NAME. A client could switch from the first to the
 * second by removing its own secret, so the grant must allow both secrets. */
static int check_backup_secret(const struct scope_check *sc, const char *name)
{
    char of_stack[2 * OBJECT_NAME_LEN_MAX];

    (void)snprintf(of_stack, sizeof(of_stack), "%s_%s", stack_of(sc->service), name);
    if (scope_find(sc, OBJECT_SECRET, name) != NULL && check_name(sc, OBJECT_SECRET, name) < 0)
        return errmsg_prefix(sc->why, ERR_FORBIDDEN,
                             "if its backups need the secret %s, put that full name into the label",
                             of_stack);
    return check_name(sc, OBJECT_SECRET, of_stack);
}

static bool has_label(const struct service_spec *s, const char *key, const char *value)
{
    return strcmp(str_or_empty(str_map_get(&s->labels, key)), value) == 0;
}

/* Checks that the spec leaves the stack's backup repository, password, credentials and host key
 * unchanged. Only an admin may choose them. Otherwise a restricted client could send backups to its
 * own repository, and read secrets such as certificates' private keys.
 *
 * The spec names the secrets that hold the password and credentials. The client needs no permission
 * for those secrets, because it only repeats the admin's choice. */
static int check_stack_backups(const struct scope_check *sc, const struct service_spec *s)
{
    const struct stack *st = object_stack(store_find_name(sc->store, OBJECT_STACK, stack_of(s)));
    const struct backup_settings *set = stack_backup_settings(st);

    if (set != NULL && has_label(s, LABEL_BACKUP_REPOSITORY, set->repository) &&
        has_label(s, LABEL_BACKUP_HOST_KEY, set->host_key) &&
        has_label(s, LABEL_BACKUP_PASSWORD_SECRET, set->password) &&
        has_label(s, LABEL_BACKUP_CREDENTIALS_SECRET, set->credentials))
        return 0;
    return errmsg_set(
        sc->why, ERR_FORBIDDEN,
        "only an admin may choose the repository, password and credentials for a stack's backups; "
        "ask an admin to deploy the stack with these backup settings first");
}

static int check_backups(const struct scope_check *sc, const struct service_spec *s)
{
    const char *repository = str_map_get(&s->labels, LABEL_BACKUP_REPOSITORY);
    int rc = 0;

    if (str_map_get(&s->labels, LABEL_BACKUP_STACK) != NULL)
        return check_stack_backups(sc, s);
    /* The grant must list the repository. The node's daemon writes the backups with its own
     * privileges, and a repository may be any directory of the node. */
    if (!str_is_empty(repository) &&
        !scope_lists(&sc->grant->scope.backup_repositories, repository))
        return scope_refuse_unlisted(sc, "backup-repository", repository);
    for (const struct label_def *d = label_defs; rc == 0 && d->key != NULL; d++)
        if (d->names_secret && str_map_get(&s->labels, d->key) != NULL)
            rc = check_backup_secret(sc, str_map_get(&s->labels, d->key));
    return rc;
}

static int check_service(struct scope_check *sc, const void *obj)
{
    const struct service_spec *s = obj;
    int rc;

    if (!scope_owns_object_name(sc, OBJECT_SERVICE, str_or_empty(s->name)))
        return errmsg_set(sc->why, ERR_FORBIDDEN,
                          "the grant %s is limited to certain stacks. Begin the service's name "
                          "with the name of one of those stacks, followed by an underscore",
                          sc->grant->name);
    rc = check_backups(sc, s);
    return rc < 0 ? rc : check_hosts(sc, str_map_get(&s->labels, LABEL_HTTPS_HOSTS));
}

static int check_port(struct scope_check *sc, const void *obj)
{
    const struct port *p = obj;
    char text[16];

    (void)snprintf(text, sizeof(text), "%u", p->published_port);
    return scope_lists_port(&sc->grant->scope, p->published_port)
               ? 0
               : scope_refuse_unlisted(sc, "port", text);
}

/* --- Networks */

/* Checks an alias or host name on a network that other stacks share. Their tasks resolve the name
 * too, so an arbitrary name could divert their connections to this service. */
static int check_dns_name(const struct scope_check *sc, const char *name)
{
    if (str_is_empty(name) || scope_owns_name(sc, name) ||
        scope_lists(&sc->grant->scope.host_names, name))
        return 0;
    return scope_refuse_unlisted(sc, "host-name", name);
}

/* Returns the container's host name if it needs a permission check, or else NULL. A freely chosen
 * host name could divert other services' traffic.
 *
 * The default name, such as "shop-web-1" for the service shop_web, needs no check. It has no dot,
 * so it cannot pose as a domain. It cannot pose as a service either, because DNS lookups prefer
 * service names to host names. */
static const char *hostname_of(const struct service_spec *s)
{
    const char *name = s->task.container == NULL ? NULL : s->task.container->hostname;
    char usual[SLOT_NAME_MAX];

    slot_name_template(str_or_empty(s->name), service_is_global(s), usual);
    return strcmp(str_or_empty(name), usual) == 0 ? NULL : name;
}

/* Returns whether `alias` is the service's name without the stack's prefix, and is safe on a shared
 * network. Clients give the service `shop_web` the alias `web` on every network, so without this
 * exception an ordinary stack file could not use a shared network. The alias is not safe if it
 * could be a domain name, is the name of a service, or has the prefix of an existing stack. */
static bool is_short_name(const struct scope_check *sc, const char *alias)
{
    const char *own = stack_of(sc->service);
    struct store_iter it;

    if (claim_to_object(own, sc->service->name) == 0 ||
        strcmp(sc->service->name + strlen(own) + 1, alias) != 0 || strchr(alias, '.') != NULL)
        return false;
    STORE_EACH (&it, sc->store, OBJECT_SERVICE, struct service, s)
        if (strcasecmp(s->spec.name, alias) == 0 || claim_to_object(stack_of(&s->spec), alias) > 0)
            return false;
    return true;
}

/* Checks the attachment of a service to one network. */
static int check_target(struct scope_check *sc, const void *obj)
{
    const struct network_target *t = obj;
    const char *target = str_or_empty(t->target);
    const struct object *network = scope_find(sc, OBJECT_NETWORK, target);
    int rc;

    if (strcmp(target, "host") == 0)
        return scope_refuse_always(sc, "the network", target);
    /* Admission itself attaches a service with HTTPS host names to the proxy's network, without
     * aliases. check_hosts() decides whether the service may have those host names. */
    if (network != NULL && strcmp(object_name(OBJECT_NETWORK, network), HTTPS_PROXY) == 0 &&
        t->aliases.count == 0 && str_map_get(&sc->service->labels, LABEL_HTTPS_HOSTS) != NULL)
        return 0;
    rc = scope_check_reference(sc, OBJECT_NETWORK, target);
    /* On a network that the grant owns, any alias is allowed. A network that does not exist yet
     * counts as shared only if the scope lists it. */
    if (rc < 0 || (network != NULL ? scope_owns(sc, OBJECT_NETWORK, network)
                                   : !scope_lists(&sc->grant->scope.networks, target)))
        return rc;
    for (size_t i = 0; rc == 0 && i < t->aliases.count; i++)
        if (!is_short_name(sc, t->aliases.items[i]))
            rc = check_dns_name(sc, t->aliases.items[i]);
    return rc < 0 ? rc : check_dns_name(sc, hostname_of(sc->service));
}

static int check_network(struct scope_check *sc, const void *obj)
{
    const struct network_spec *n = obj;

    if (n->ipam != NULL && n->ipam->configs.count > 0)
        return scope_refuse_always(sc, "the subnet",
                                   str_or_empty(n->ipam->configs.items[0].subnet));
    for (size_t i = 0; i < n->options.count; i++)
        if (!is_among("encrypted com.docker.network.driver.mtu", n->options.items[i].key))
            return scope_refuse_always(sc, "the network option", n->options.items[i].key);
    return 0;
}

/* --- Tasks */

/* Allows only the log drivers that keep logs on the node. With any other driver the daemon itself
 * connects to an address that the spec chooses, which could be a socket of the node. */
static int check_log(const struct scope_check *sc, const struct driver *d)
{
    if (d == NULL || str_is_empty(d->name) || is_among("json-file local none", d->name))
        return 0;
    return scope_refuse_always(sc, "the log driver", d->name);
}

static int check_task(struct scope_check *sc, const void *obj)
{
    const struct task_spec *t = obj;
    struct sidecar_list sidecars;
    int rc = sidecars_read(t, &sidecars, sc->why);

    /* Sidecars are stored as text in a label, so the walk over the spec does not reach them.
     * Without this loop, a sidecar could have any mount or privilege. */
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = scope_check_spec(sc, &sidecar_type, &sidecars.items[i]);
    sidecars_clear(&sidecars);
    /* The service joins the proxy's network, where other stacks can resolve the `hostname` of its containers. */
    if (rc == 0 && str_map_get(&sc->service->labels, LABEL_HTTPS_HOSTS) != NULL)
        rc = check_dns_name(sc, hostname_of(sc->service));
    return rc < 0 ? rc : check_log(sc, t->log_driver);
}

/* Returns whether containers have the capability by default. Hardened compose files have `cap_drop:
 * [ALL]` and add some default capabilities back, so adding those is allowed. */
static bool is_default_capability(char *name)
{
    const struct str_list none = { 0 }, one = { &name, 1 };
    cap_set without = 0, with = 0;
    const char *unknown;

    return cap_set_of(&none, &none, &without, &unknown) == 0 &&
           cap_set_of(&one, &none, &with, &unknown) == 0 && with == without;
}

/* Returns whether the sysctl affects only the container's own network namespace. The key becomes a
 * path below /proc/sys, so characters such as '/' are refused. */
static bool is_own_sysctl(const char *key)
{
    return (begins_with(key, "net.ipv4.") || begins_with(key, "net.ipv6.") ||
            strcmp(key, "net.core.somaxconn") == 0) &&
           key[strspn(key, SCOPE_LETTERS "_.")] == '\0';
}

/* Checks that the grant allows every image that the container can read. There may be several,
 * because files from the Compose project's directory are delivered in extra images (see
 * project_files.h). */
static int check_images(struct scope_check *sc, const struct task_container *c)
{
    struct str_list images = { 0 };
    struct project_file_list files;
    int rc = project_files_read(c, &files, &(struct errmsg){ "" }) == -ENOMEM
                 ? -ENOMEM
                 : container_list_images(c, &images);

    for (size_t i = 0; rc == 0 && i < files.count; i++)
        if (!str_is_empty(files.items[i].whole))
            rc = str_list_append(&images, files.items[i].whole);
    project_files_clear(&files);
    for (size_t i = 0; rc == 0 && i < images.count; i++)
        rc = scope_check_image_name(sc, images.items[i], IMAGE_TO_RUN);
    str_list_clear(&images);
    return rc;
}

static int check_container(struct scope_check *sc, const void *obj)
{
    const struct task_container *c = obj;

    for (size_t i = 0; i < c->capability_add.count; i++)
        if (!is_default_capability(c->capability_add.items[i]))
            return scope_refuse_always(sc, "the capability", c->capability_add.items[i]);
    for (size_t i = 0; i < c->sysctls.count; i++)
        if (!is_own_sysctl(c->sysctls.items[i].key))
            return scope_refuse_always(sc, "the sysctl", c->sysctls.items[i].key);
    for (size_t i = 0; i < c->ulimits.count; i++)
        if (!is_among("core fsize memlock nofile nproc stack", c->ulimits.items[i].name))
            return scope_refuse_always(sc, "the ulimit", str_or_empty(c->ulimits.items[i].name));
    if (hooks_are_privileged(&c->labels))
        return scope_refuse_always(sc, "a hook that is", "privileged");
    /* A negative value would make the kernel kill other stacks' processes first. */
    if (c->oom_score_adj < 0)
        return scope_refuse_always(sc, "a negative", "OomScoreAdj");
    return check_images(sc, c);
}

/* A bind mount exposes the node's files. Options of a volume's driver are refused for the same
 * reason: with them, the driver `local` can mount any directory or device. */
static int check_mount(struct scope_check *sc, const void *obj)
{
    const struct mount *m = obj;
    const struct driver *d = m->volume_options == NULL ? NULL : m->volume_options->driver_config;
    static const char *const owner_labels[] = { STACK_LABEL, "com.docker.compose.project" };

    if (m->type != MOUNT_VOLUME && m->type != MOUNT_TMPFS)
        return scope_refuse_always(sc, "the bind mount of", str_or_empty(m->source));
    if (d != NULL && d->options.count > 0)
        return scope_refuse_always(sc, "the volume option", d->options.items[0].key);
    /* A node takes the owner of a new volume from these labels, so they must name a stack of the
     * grant. */
    for (size_t i = 0; m->volume_options != NULL && i < ARRAY_LEN(owner_labels); i++) {
        const char *stack = str_map_get(&m->volume_options->labels, owner_labels[i]);

        if (stack != NULL && !scope_has_stack(sc->grant, stack))
            return scope_refuse_unlisted(sc, "stack", stack);
    }
    return mount_is_named_volume(m) ? scope_check_volume(sc, m->source) : 0;
}

/* Checks a reference to a secret or config, which has both an ID and a name. A task gets the object
 * with that ID, but a stack's history keeps only the name and resolves it again later. So both are
 * checked, or a client could pair an ID of its own with the name of another stack's secret. */
static int check_data(const struct scope_check *sc, unsigned kind, const char *id, const char *name)
{
    int rc = sc->is_by_name ? 0 : scope_check_reference(sc, kind, str_or_empty(id));

    return rc < 0 || (!sc->is_by_name && str_is_empty(name))
               ? rc
               : check_name(sc, kind, str_or_empty(name));
}

static int check_secret(struct scope_check *sc, const void *obj)
{
    const struct secret_ref *r = obj;

    return check_data(sc, OBJECT_SECRET, r->secret_id, r->secret_name);
}

static int check_config(struct scope_check *sc, const void *obj)
{
    const struct config_ref *r = obj;

    return check_data(sc, OBJECT_CONFIG, r->config_id, r->config_name);
}

/* --- The allow-list. Every map that is called `labels` is also checked by check_labels(). */

static const struct rule {
    const struct fields *type;
    const char *members;
    int (*check)(struct scope_check *sc, const void *obj); /* NULL: the fields may have any value */
} rules[] = {
    { &service_spec_type,
      "name labels task mode update rollback networks endpoint image_login time_zone",
      check_service },
    { &service_mode_type, "replicated global replicated_job global_job", NULL },
    { &replicated_type, "replicas", NULL },
    { &replicated_job_type, "max_concurrent total_completions", NULL },
    { &update_config_type,
      "parallelism delay failure_action monitor max_failure_ratio order progress_deadline", NULL },
    { &endpoint_spec_type, "mode ports", NULL },
    { &port_type, "name protocol target_port published_port publish_mode", check_port },
    { &network_target_type, "target aliases", check_target },

    { &task_spec_type,
      "container resources restart placement networks log_driver force_update runtime disconnect",
      check_task },
    { &resource_requirements_type, "limits reservations", NULL },
    { &limit_type, "nano_cpus memory_bytes pids", NULL },
    { &resources_type, "nano_cpus memory_bytes", NULL },
    { &restart_policy_type, "condition delay max_attempts window", NULL },
    { &placement_type, "constraints preferences max_replicas platforms", NULL },
    { &placement_preference_type, "spread", NULL },
    { &spread_type, "descriptor", NULL },
    { &platform_type, "architecture os", NULL },
    { &driver_type, "name options", NULL }, /* see check_log() and check_mount() */
    { &disconnect_type, "stop_after", NULL },
    { &sidecar_type, "name container limits start no_volumes", NULL },

    { &task_container_type,
      "image labels command args hostname env dir user groups privileges tty open_stdin read_only "
      "mounts stop_signal stop_grace_period health hosts dns secrets configs oom_score_adj "
      "isolation init sysctls capability_add capability_drop ulimits",
      check_container },
    { &privileges_type, "no_new_privileges", NULL },
    { &mount_type, "type source target read_only volume_options tmpfs_options", check_mount },
    { &volume_options_type, "no_copy labels driver_config subpath", NULL },
    { &tmpfs_options_type, "size_bytes mode", NULL },
    { &health_config_type, "test interval timeout retries start_period start_interval", NULL },
    { &dns_config_type, "nameservers search options", NULL },
    { &secret_ref_type, "file secret_id secret_name", check_secret },
    { &config_ref_type, "file config_id config_name", check_config },
    { &file_target_type, "name uid gid mode", NULL },
    { &ulimit_type, "name soft hard", NULL },

    { &network_spec_type,
      "name labels driver options enable_ipv6 internal attachable ipam scope check_duplicate",
      check_network },
    { &ipam_options_type, "driver", NULL },
    { &secret_spec_type, "name labels data templating file_digest", NULL },
    { &config_spec_type, "name labels data templating file_digest", NULL },
    { NULL, "", NULL }, /* any other type: none of its fields may be set */
};

static int visit(void *judge, const struct fields *type, const void *obj)
{
    const struct rule *r = rules;
    int rc;

    while (r->type != NULL && r->type != type)
        r++;
    rc = r->check == NULL ? 0 : r->check(judge, obj);
    for (const struct field *f = type->rows; rc == 0 && f < type->rows + type->count; f++) {
        if (field_is_set(f, obj) && !is_among(r->members, f->name))
            rc = scope_refuse_always(judge, "the setting", str_or(f->json, f->name));
        else if (f->shape == FIELD_MAP && strcmp(f->name, "labels") == 0)
            rc = check_labels(judge, (const void *)((const char *)obj + f->offset));
    }
    return rc;
}

int scope_check_spec(struct scope_check *sc, const struct fields *type, const void *spec)
{
    return fields_walk(type, spec, visit, sc);
}
