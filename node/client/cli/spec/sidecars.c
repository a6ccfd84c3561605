/* Edits the label with a service's sidecars, as --sidecar asks. */
#include "node/client/cli/spec/sidecars.h"

#include <errno.h>
#include <stdlib.h>

#include "node/client/cli/spec/parts.h"
#include "node/shared/object/sidecar.h"

#define LABELS "TaskTemplate.ContainerSpec.Labels"
#define HEALTH "ContainerSpec.Healthcheck."

static const struct spec_row parts[] = {
    { "name", OPTION_TEXT, "Name" },
    { "image", OPTION_TEXT, "ContainerSpec.Image" },
    { "entrypoint", OPTION_WORDS, "ContainerSpec.Command" },
    { "args", OPTION_WORDS, "ContainerSpec.Args" },
    { "env", OPTION_FIELD, "ContainerSpec.Env" },
    { "user", OPTION_TEXT, "ContainerSpec.User" },
    { "workdir", OPTION_TEXT, "ContainerSpec.Dir" },
    { "read-only", OPTION_FLAG, "ContainerSpec.ReadOnly" },
    { "cap-add", OPTION_FIELD, "ContainerSpec.CapabilityAdd" },
    { "stop-signal", OPTION_TEXT, "ContainerSpec.StopSignal" },
    { "stop-grace-period", OPTION_DURATION, "ContainerSpec.StopGracePeriod" },
    { "health-cmd", OPTION_TEXT, HEALTH "Test" },
    { "health-interval", OPTION_DURATION, HEALTH "Interval" },
    { "health-retries", OPTION_COUNT, HEALTH "Retries" },
    { "health-start-period", OPTION_DURATION, HEALTH "StartPeriod" },
    { "limit-cpu", OPTION_CPUS, "Limits.NanoCPUs" },
    { "limit-memory", OPTION_BYTES, "Limits.MemoryBytes" },
    { "start", OPTION_TEXT, "Start" },
    { "no-volumes", OPTION_FLAG, "NoVolumes" },
    { NULL, OPTION_TEXT, NULL },
};

static int read_sidecar(const struct spec_names *names, const char *option, const char *text,
                        json_t *out)
{
    json_t *sidecar = json_object();
    int rc = spec_parts_read(option, text, parts, sidecar);
    json_t *test = spec_at(sidecar, HEALTH "Test");

    (void)names;
    if (test != NULL)
        spec_put(sidecar, HEALTH "Test", json_pack("[s, O]", "CMD-SHELL", test));
    if (rc == 0 &&
        (spec_at(sidecar, "Name") == NULL || spec_at(sidecar, "ContainerSpec.Image") == NULL))
        rc = spec_refuse(option, NULL, "must have name= and image=");
    if (rc == 0 && json_array_append(out, sidecar) < 0)
        rc = -ENOMEM;
    json_decref(sidecar);
    return rc;
}

static int set_label(json_t *labels, const json_t *list)
{
    char *text;
    int rc;

    if (json_array_size(list) == 0) {
        (void)json_object_del(labels, LABEL_SIDECARS); /* it may be gone already */
        return 0;
    }
    text = json_dumps(list, JSON_COMPACT);
    rc = json_object_set_new(labels, LABEL_SIDECARS, json_string(text));
    free(text);
    return rc < 0 ? -ENOMEM : 0;
}

int spec_sidecars_apply(const struct args *a, const char *add, const char *remove, json_t *spec)
{
    static const struct spec_entry entry = { .read = read_sidecar, .key = "Name" };
    static const struct str_list none;
    const struct str_list *added = args_list(a, add);
    const struct str_list *removed = remove == NULL ? &none : args_list(a, remove);
    const char *text = json_string_value(json_object_get(spec_at(spec, LABELS), LABEL_SIDECARS));
    json_t *holder;
    int rc = 0;

    if (added->count + removed->count == 0)
        return 0;
    holder = json_pack("{s:o}", "List", json_loads(text == NULL ? "[]" : text, 0, NULL));
    if (!json_is_array(json_object_get(holder, "List")))
        rc = spec_refuse("container-label", LABEL_SIDECARS, "must be a JSON array");
    for (size_t i = 0; i < removed->count && rc == 0; i++) {
        json_t *name = json_string(removed->items[i]);

        spec_list_remove(&entry, spec_at(holder, "List"), name);
        json_decref(name);
    }
    for (size_t i = 0; i < added->count && rc == 0; i++)
        rc = spec_list_add(&entry, NULL, add, added->items[i], "List", holder);
    if (rc == 0)
        rc = set_label(spec_object(spec, LABELS), spec_at(holder, "List"));
    json_decref(holder);
    return rc;
}
