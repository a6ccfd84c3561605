/* Finds the data, the constraints and the ports of a service that depend on a single machine. */
#include "node/manager/control/explain/exposure.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "node/manager/control/explain/findings.h"
#include "node/manager/control/plan/nodes.h"
#include "node/manager/control/schedule/constraint.h"
#include "node/manager/control/schedule/schedule.h"
#include "node/manager/control/volumes/claim.h"
#include "node/shared/object/sidecar.h"

#define TO_MARK_CACHE \
    "give the volume the label " LABEL_VOLUME_CACHE "=true if its data may be lost"

/* --- Mounts */

/* Files mount these without `:ro` out of habit. They are not the application's data. */
static bool is_part_of_host(const char *path)
{
    static const char *const roots[] = { "/dev",     "/proc",          "/sys",         "/run",
                                         "/var/run", "/etc/localtime", "/etc/timezone" };
    const size_t len = strlen(path);

    for (size_t i = 0; i < ARRAY_LEN(roots); i++) {
        const size_t root_len = strlen(roots[i]);

        if (strncmp(path, roots[i], root_len) == 0 &&
            (path[root_len] == '\0' || path[root_len] == '/'))
            return true;
    }
    return len > strlen(".sock") && strcmp(path + len - strlen(".sock"), ".sock") == 0;
}

static const char *driver_option(const struct mount *m, const char *key)
{
    const struct driver *d = m->volume_options == NULL ? NULL : m->volume_options->driver_config;

    return d == NULL ? NULL : str_map_get(&d->options, key);
}

/* Returns the path of the host that the mount shows, or NULL. A volume can be a bind mount too, by its options. */
static const char *bound_path(const struct mount *m)
{
    if (m->type == MOUNT_BIND)
        return str_or_empty(m->source);
    return strstr(str_or_empty(driver_option(m, "o")), "bind") != NULL ? driver_option(m, "device")
                                                                       : NULL;
}

/* Returns whether the mount keeps data on the task's node that no mirror can cover, and then describes it. */
static bool describe_mount(struct plan *p, const struct service *s, const struct mount *m,
                           struct errmsg *reason, struct errmsg *remedy)
{
    const char *path = bound_path(m);

    if (m->read_only || mount_is_cache(m) || (path != NULL && is_part_of_host(path)))
        return false;
    if (path != NULL) {
        errmsg_set(reason, 0, "service %s writes to the host's path %.300s", s->spec.name, path);
        errmsg_set(remedy, 0, "use a named volume, or add `:ro` if the service only reads there");
    } else if (m->type == MOUNT_VOLUME && str_is_empty(m->source)) {
        errmsg_set(reason, 0, "service %s has an anonymous volume at %.300s", s->spec.name,
                   str_or_empty(m->target));
        errmsg_set(remedy, 0, "give the volume a name, or use a tmpfs if its data may be lost");
    } else if (mount_is_per_node(p, s, m)) {
        errmsg_set(reason, 0, "service %s has a volume %.300s of its own on each node",
                   s->spec.name, m->source);
        errmsg_set(remedy, 0,
                   "use a replicated service and one name for the volume, or " TO_MARK_CACHE);
    } else {
        return false;
    }
    return true;
}

/* Calls describe_mount() for the mounts of all containers, beginning with the mount of number *next, until one
 * keeps such data. Returns false if none is left. */
static bool describe_next_mount(struct plan *p, const struct service *s, size_t *next,
                                struct errmsg *reason, struct errmsg *remedy)
{
    struct sidecar_list sidecars;
    bool is_found = false;
    size_t number = 0;

    if (s->spec.task.container == NULL)
        return false;
    if (sidecars_read(&s->spec.task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        p->err = -ENOMEM;
    for (size_t i = 0; i <= sidecars.count && !is_found; i++) {
        const struct mount_list *mounts = i == MAIN_CONTAINER
                                              ? &s->spec.task.container->mounts
                                              : &sidecars.items[i - 1].container.mounts;

        for (size_t k = 0; k < mounts->count && !is_found; k++)
            is_found = number++ >= *next && describe_mount(p, s, &mounts->items[k], reason, remedy);
    }
    sidecars_clear(&sidecars);
    *next = number;
    return is_found;
}

static bool keeps_data_in(const struct plan *p, const struct wanted_volume *w)
{
    return !w->is_read_only && !w->is_cache && volume_may_be_claimed(p, w->name);
}

bool exposure_of_task(struct plan *p, const struct service *s, const struct task *t,
                      struct errmsg *reason, struct errmsg *remedy)
{
    const struct wanted_volumes all = volumes_of_task(p, t);

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *w = &all.items[i];
        const struct volume *v = object_volume(store_find_name(p->store, OBJECT_VOLUME, w->name));

        if (!keeps_data_in(p, w) || (v != NULL && id_equal(&v->node_id, &t->node_id)))
            continue;
        errmsg_set(reason, 0, "service %s has a directory of its own there for volume %s",
                   s->spec.name, w->name);
        errmsg_set(remedy, 0, "%s", w->is_shared || v == NULL ? TO_MIRROR : TO_JOIN_HOLDER);
        return true;
    }
    return describe_next_mount(p, s, &(size_t){ 0 }, reason, remedy);
}

/* --- Ports */

bool exposure_is_public(const struct service_spec *spec)
{
    return (spec->endpoint != NULL && spec->endpoint->ports.count > 0) ||
           !str_is_empty(str_map_get(&spec->labels, LABEL_HTTPS_HOSTS));
}

bool exposure_lacks_address(const struct store *s, const struct service_spec *spec,
                            struct errmsg *out)
{
    const struct cluster *c = store_the_cluster(s);

    if (!exposure_is_public(spec) || c == NULL || c->floating.count > 0)
        return false;
    errmsg_set(
        out, 0,
        "the cluster has no floating address, so clients that use the address of a lost "
        "machine cannot reach the published ports; run `shoal address create`, unless a load "
        "balancer is in front of the nodes");
    return true;
}

/* --- Warnings */

/* Counts the nodes that the service's placement allows, and returns one of them in *out_one. */
static size_t count_allowed_nodes(const struct store *s, const struct service_spec *spec,
                                  const struct node **out_one)
{
    const struct placement *placement = spec->task.placement;
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        if (placement != NULL &&
            !(constraints_hold(&placement->constraints, n) && node_has_platform(n, placement)))
            continue;
        *out_one = n;
        count++;
    }
    return count;
}

static PRINTF_LIKE(3, 4) void warn(struct plan *p, struct str_list *out, const char *format, ...)
{
    struct errmsg text;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text.text, sizeof(text.text), format, args);
    va_end(args);
    utf8_repair(text.text); /* a user's text may be cut within a character */
    if (str_list_append(out, text.text) < 0)
        p->err = -ENOMEM;
}

/* Returns a node other than `besides` that has files under the volume's name, or NULL. */
static const struct node *find_directory(const struct store *s, const char *name,
                                         const struct node *besides)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n != besides && node_copy(n, name) != NULL)
            return n;
    return NULL;
}

static void warn_of_replicas(struct plan *p, const struct service *s, size_t nodes,
                             struct str_list *out)
{
    const struct wanted_volumes all = volumes_of_slot(p, s, 1);

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *w = &all.items[i];
        const struct node *one, *other;

        if (!w->is_of_replicas || !keeps_data_in(p, w))
            continue;
        if (w->is_shared && nodes > 1)
            warn(p, out,
                 "each node has a directory of its own for volume %s, so replicas on different "
                 "nodes "
                 "see different files; for one directory, " TO_MIRROR,
                 w->name);
        else if (!w->is_shared && !volume_is_mirrored(volume_named(p, w->name)) &&
                 (one = find_directory(p->store, w->name, NULL)) != NULL &&
                 (other = find_directory(p->store, w->name, one)) != NULL)
            warn(p, out,
                 "%s and %s each have a directory for volume %s. Only one is mirrored, and a "
                 "replica "
                 "stays with the directory that it has; `shoal doctor` then says how to merge them",
                 node_name(one), node_name(other), w->name);
    }
}

int exposure_warn(const struct store *store, const struct service_spec *spec, struct str_list *out)
{
    const struct service s = { .spec = *spec }; /* borrows */
    const bool is_to_survive = service_is_to_survive(spec);
    const struct node *only = NULL;
    const size_t nodes = count_allowed_nodes(store, spec, &only);
    struct errmsg reason, remedy;
    size_t next = 0;
    struct plan p;
    int rc;

    plan_init(&p, store, (struct control_time){ 0 }, NULL);
    warn_of_replicas(&p, &s, nodes, out);
    while (is_to_survive && describe_next_mount(&p, &s, &next, &reason, &remedy))
        warn(&p, out, "data would not survive the loss of its machine: %.500s; %.300s", reason.text,
             remedy.text);
    /* With a single node, the warning about the cluster says it for all services. */
    if (is_to_survive && nodes == 1 && store_count(store, OBJECT_NODE) > 1)
        warn(&p, out,
             "the service would not survive the loss of %s, since no other node meets its "
             "constraints and platform; let a second node meet them",
             node_name(only));
    rc = p.err;
    plan_deinit(&p);
    return rc;
}

int exposure_warn_of_cluster(const struct store *s, const struct service_spec *spec,
                             struct str_list *out)
{
    const size_t managers = nodes_count_managers(s);
    struct errmsg text;
    int rc = 0;

    if (!service_is_to_survive(spec))
        return 0;
    if (managers < 3) {
        errmsg_set(
            &text, 0,
            "nothing would fail over after the loss of a manager, since the cluster has only %s; "
            "add nodes, and run `shoal node promote` until there are three",
            managers == 2 ? "two" : "one");
        rc = str_list_append(out, text.text);
    }
    return rc == 0 && exposure_lacks_address(s, spec, &text) ? str_list_append(out, text.text) : rc;
}
