/* node/shared/translate/placeholders.c - Checks the templates in those fields of a service's spec that
 * node/shared/translate/translate.c expands. */
#include "node/shared/translate/placeholders.h"

#include <string.h>

#include "base/err.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/text/template.h"

static int check(const char *field, const char *text, struct errmsg *err)
{
    struct errmsg why = { "" };
    int rc = str_is_empty(text) ? 0 : template_check(slice_of_str(text), TEMPLATE_OF_SPEC, &why);

    return rc == ERR_INVALID ? errmsg_set(err, rc, "ContainerSpec.%s: %.200s", field, why.text)
                             : rc;
}

static int check_variable(const char *variable, struct errmsg *err)
{
    const size_t len = strcspn(variable, "={");
    struct errmsg field;

    errmsg_set(&field, 0, "Env: %.*s", (int)MIN(len, 64u), variable);
    return check(field.text, variable, err);
}

static int check_map(const char *field, const struct str_map *map, struct errmsg *err)
{
    int rc = 0;

    for (size_t i = 0; i < map->count && rc == 0; i++)
        rc = check(field, map->items[i].value, err);
    return rc;
}

static int check_mount(const struct mount *m, struct errmsg *err)
{
    int rc = check("Mounts.Source", m->source, err);

    if (rc == 0)
        rc = check("Mounts.Target", m->target, err);
    if (rc == 0 && m->volume_options != NULL)
        rc = check_map("Mounts.VolumeOptions.Labels", &m->volume_options->labels, err);
    if (rc == 0 && m->volume_options != NULL && m->volume_options->driver_config != NULL)
        rc = check_map("Mounts.VolumeOptions.DriverConfig.Options",
                       &m->volume_options->driver_config->options, err);
    return rc;
}

static int check_container(const struct task_container *c, struct errmsg *err)
{
    int rc = c == NULL ? 0 : check("Hostname", c->hostname, err);

    for (size_t i = 0; c != NULL && i < c->env.count && rc == 0; i++)
        rc = check_variable(c->env.items[i], err);
    for (size_t i = 0; c != NULL && i < c->mounts.count && rc == 0; i++)
        rc = check_mount(&c->mounts.items[i], err);
    return rc;
}

int placeholders_check(const struct service_spec *spec, struct errmsg *err)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, err);

    for (size_t i = 0; i < sidecars.count && rc == 0; i++) {
        rc = check_container(&sidecars.items[i].container, err);
        if (rc == ERR_INVALID)
            errmsg_prefix(err, rc, "sidecar %s", sidecars.items[i].name);
    }
    sidecars_clear(&sidecars);
    return rc < 0 ? rc : check_container(spec->task.container, err);
}
