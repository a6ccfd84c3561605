#include "node/object/capability.h"

#include <errno.h>
#include <string.h>

#include "node/object/generic.h"
#include "node/object/readiness.h"
#include "node/object/sidecar.h"

#define PLUGIN_TYPE "Task"

static bool has_label(const struct task_spec *spec, const char *key)
{
    return spec->container != NULL && str_map_get(&spec->container->labels, key) != NULL;
}

static bool uses_generic(const struct task_spec *spec)
{
    return generic_reserved(spec).count > 0;
}

static bool uses_readiness(const struct task_spec *spec)
{
    return has_label(spec, READINESS_CMD_LABEL);
}

static bool uses_sidecars(const struct task_spec *spec)
{
    return has_label(spec, SIDECARS_LABEL);
}

static const struct {
    const char *name; /* stored: it never changes */
    bool (*is_used)(const struct task_spec *spec);
} features[] = {
    { "generic-resources", uses_generic },
    { "readiness", uses_readiness },
    { "sidecars", uses_sidecars },
};

int task_features_announce(struct engine *out)
{
    for (size_t i = 0; i < ARRAY_LEN(features); i++) {
        struct engine_plugin *p = LIST_ADD(&out->plugins);

        if (p == NULL || str_set(&p->type, PLUGIN_TYPE) < 0 ||
            str_set(&p->name, features[i].name) < 0)
            return -ENOMEM;
    }
    return 0;
}

static bool is_announced(const struct engine *e, const char *name)
{
    for (size_t i = 0; i < e->plugins.count; i++) {
        const struct engine_plugin *p = &e->plugins.items[i];

        if (p->type != NULL && p->name != NULL && strcmp(p->type, PLUGIN_TYPE) == 0 &&
            strcmp(p->name, name) == 0)
            return true;
    }
    return false;
}

const char *task_feature_missing(const struct task_spec *spec, const struct engine *of_node)
{
    for (size_t i = 0; i < ARRAY_LEN(features); i++)
        if (features[i].is_used(spec) && !is_announced(of_node, features[i].name))
            return features[i].name;
    return NULL;
}
