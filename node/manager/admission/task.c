/* This file checks a service's labels, sidecars, checks, access to the API and generic resources. */
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/admission/issuer.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"

/* --- Sidecars */

static int check_sidecar(struct admit *a, const struct sidecar *s)
{
    const struct task_container *c = &s->container;
    int rc = labels_check(&c->labels, LABEL_ON_SIDECAR, a->err);

    if (rc == 0 && c->secrets.count + c->configs.count > 0)
        rc = refuse(
            a, ERR_INVALID,
            "Secrets and Configs must be given to the service, with the target sidecar:%s:PATH",
            s->name);
    if (rc == 0 && !str_is_empty(c->isolation) && strcmp(c->isolation, "default") != 0)
        rc = refuse(a, ERR_INVALID, "Isolation: is supported only on Windows");
    if (rc == 0)
        rc = check_container(a, c);
    if (rc == 0)
        rc = check_container_access(a, c);
    if (rc == 0)
        rc = check_limits(a, s->limits.nano_cpus, s->limits.memory_bytes, "limits");
    return rc < 0 ? errmsg_prefix(a->err, rc, "sidecar %s", s->name) : 0;
}

static int check_file(struct admit *a, const struct sidecar_list *sidecars,
                      const struct file_target *file)
{
    const char *path;
    struct slice name;

    if (file == NULL || str_is_empty(file->name))
        return 0;
    name = sidecar_of_file(file->name, &path);
    if (name.len == 0 || (sidecars_find(sidecars, name) != MAIN_CONTAINER && path[0] != '\0'))
        return 0;
    return refuse(
        a, ERR_INVALID,
        "target %.200s of a secret or config: must name a sidecar of the service and a path",
        file->name);
}

static int check_sidecars(struct admit *a, const struct task_spec *task)
{
    const struct task_container *c = task->container;
    struct sidecar_list sidecars;
    int rc = sidecars_read(task, &sidecars, a->err);

    for (size_t i = 0; i < sidecars.count && rc == 0; i++)
        rc = check_sidecar(a, &sidecars.items[i]);
    for (size_t i = 0; i < c->secrets.count && rc == 0; i++)
        rc = check_file(a, &sidecars, c->secrets.items[i].file);
    for (size_t i = 0; i < c->configs.count && rc == 0; i++)
        rc = check_file(a, &sidecars, c->configs.items[i].file);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- The others */

static int check_readiness(struct admit *a, const struct task_container *c)
{
    struct health_config check;
    int rc = readiness_read(&c->labels, &check, a->err);

    fields_deinit(&health_config_type, &check);
    return rc;
}

static int check_primary(struct admit *a, const struct service_spec *spec)
{
    struct health_config check;
    int rc = primary_check_read(&spec->task.container->labels, &check, a->err);

    fields_deinit(&health_config_type, &check);
    if (rc < 0)
        return rc;
    if (spec->endpoint != NULL && spec->endpoint->mode == ENDPOINT_DNSRR)
        return refuse(a, ERR_INVALID,
                      "label " LABEL_PRIMARY_CMD " (--primary-cmd): needs the endpoint mode vip, "
                      "because with dnsrr clients would stay with a former primary");
    return 0;
}

/* In most images /var/run is a link to /run. */
static bool is_api_target(const char *target)
{
    char path[NORMAL_PATH_MAX];

    return path_normalize_in_root(str_or_empty(target), PATH_RESOLVE_PARENTS, path) &&
           (strcmp(path, API_ACCESS_TARGET) == 0 || strcmp(path, "/run/docker.sock") == 0);
}

static int check_api_access(struct admit *a, const struct task_spec *task)
{
    const struct task_container *c = task->container;

    if (!api_access_is_used(task))
        return 0;
    for (size_t i = 0; i < c->mounts.count; i++)
        if (is_api_target(c->mounts.items[i].target))
            return refuse(a, ERR_INVALID,
                          "mount %.200s: --api-access needs that path for the task's own socket; "
                          "remove the mount",
                          c->mounts.items[i].target);
    return 0;
}

int check_task_features(struct admit *a, const struct service_spec *spec)
{
    struct generic_resource_list reserved = generic_reserved(&spec->task);
    int rc = generic_check_reserved(&reserved, a->err);

    if (rc == 0)
        rc = labels_check(&spec->labels, LABEL_ON_SERVICE | LABEL_ON_PROXY, a->err);
    if (rc == 0)
        rc = mount_marks_check(&spec->labels, a->err);
    if (rc == 0)
        rc = labels_check(&spec->task.container->labels, LABEL_ON_CONTAINER, a->err);
    if (rc == 0)
        rc = check_container_access(a, spec->task.container);
    if (rc == 0)
        rc = check_port_addresses(a, spec);
    if (rc == 0)
        rc = check_readiness(a, spec->task.container);
    if (rc == 0 && primary_check_is_used(&spec->task))
        rc = check_primary(a, spec);
    if (rc == 0)
        rc = check_api_access(a, &spec->task);
    if (rc == 0)
        rc = admit_audiences(a, spec);
    if (rc == 0)
        rc = check_sidecars(a, &spec->task);
    return rc;
}
