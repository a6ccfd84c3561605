/* Finds the services that mount the daemon's own socket. The store does not have the paths of the
 * nodes' sockets, so they are recognized by their usual names. */
#include <errno.h>
#include <string.h>

#include "node/manager/explain/impl.h"
#include "node/shared/object/sidecar.h"

static bool has_socket(const char *source)
{
    static const char *const dirs[] = { "/run", "/var/run", "/run/shoal", "/var/run/shoal" };
    const char *name = str_or_empty(strrchr(source, '/'));
    const struct slice dir = slice_of(source, strlen(source) - (strcmp(name, "/") == 0));

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        if (slice_equal(dir, slice_of_str(dirs[i])))
            return true;
    return strcmp(name, "/docker.sock") == 0 || strcmp(name, "/shoal.sock") == 0;
}

/* NULL: none. */
static const char *mounted_socket(const struct task_container *c)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (m->type == MOUNT_BIND && has_socket(str_or_empty(m->source)))
            return m->source;
    }
    return NULL;
}

void health_check_full_socket(const struct service *s, struct cluster_health *out)
{
    const char *source = mounted_socket(s->spec.task.container);
    struct sidecar_list sidecars;

    if (sidecars_read(&s->spec.task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        out->err = -ENOMEM;
    for (size_t i = 0; i < sidecars.count && source == NULL; i++)
        source = mounted_socket(&sidecars.items[i].container);
    if (source != NULL)
        finding_add(out, FINDING_FULL_SOCKET, &s->id,
                    "service %s mounts %.*s: its tasks are root on their node, and on a manager "
                    "control the cluster",
                    s->spec.name, EXPLAIN_ERR(source));
    sidecars_clear(&sidecars);
}
