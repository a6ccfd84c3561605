/* This file turns a service's options for access to its host into labels and a seccomp profile. */
#include "node/client/cli/spec/access.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/client/cli/spec/words.h"
#include "node/shared/object/host_access.h"

#define CONTAINER "TaskTemplate.ContainerSpec"
#define PORTS     "EndpointSpec.Ports"

static const char *text_of(const json_t *json)
{
    return str_or_empty(json_string_value(json));
}

/* --- Devices */

static int read_device(const struct spec_names *names, const char *option, const char *text,
                       json_t *out)
{
    if (strchr(text, ',') != NULL || (text[0] != '/' && strchr(text, '=') == NULL))
        return spec_refuse(option, text,
                           "must be /PATH[:/TARGET][:rwm] or a CDI name, without commas");
    return spec_text_entry.read(names, option, text, out);
}

static bool is_same_device(const json_t *entry, const json_t *other)
{
    const char *a = text_of(entry), *b = text_of(other);
    struct device_text x, y;

    return host_access_next_device(&a, &x) && host_access_next_device(&b, &y) &&
           slice_equal(x.source, y.source);
}

/* One device can be at several targets. */
static bool has_same_target(const json_t *entry, const json_t *other)
{
    const char *a = text_of(entry), *b = text_of(other);
    struct device_text x, y;

    return host_access_next_device(&a, &x) && host_access_next_device(&b, &y) &&
           slice_equal(x.target.len > 0 ? x.target : x.source,
                       y.target.len > 0 ? y.target : y.source);
}

const struct spec_entry spec_device_entry = { .read = read_device,
                                              .same = has_same_target,
                                              .is = is_same_device };

/* --- Labels */

/* Takes `value`. */
static void set_label(json_t *container, const char *key, json_t *value)
{
    (void)json_object_set_new(spec_object(container, "Labels"), key, value);
}

static void remove_label(json_t *container, const char *key)
{
    (void)json_object_del(json_object_get(container, "Labels"), key); /* it may be absent */
}

void spec_access_fold_container(json_t *container)
{
    const json_t *devices = json_object_get(container, "Devices");
    const json_t *privileged = json_object_get(container, "Privileged");

    if (privileged != NULL)
        remove_label(container, LABEL_PRIVILEGED);
    if (json_is_true(privileged))
        set_label(container, LABEL_PRIVILEGED, json_string("true"));
    if (devices != NULL)
        remove_label(container, LABEL_DEVICES);
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const char *before =
            text_of(json_object_get(json_object_get(container, "Labels"), LABEL_DEVICES));

        set_label(
            container, LABEL_DEVICES,
            json_sprintf("%s%s%s", before, i == 0 ? "" : ",", text_of(json_array_get(devices, i))));
    }
    spec_put(container, "Privileged", NULL);
    spec_put(container, "Devices", NULL);
}

static const char *label_of(const json_t *port, char out[PUBLISH_LABEL_MAX])
{
    return host_access_port_label(
        (uint32_t)json_integer_value(json_object_get(port, "PublishedPort")),
        str_or(text_of(json_object_get(port, "Protocol")), "tcp"), out);
}

void spec_access_fold_ports(json_t *spec)
{
    json_t *ports = spec_at(spec, PORTS);
    char key[PUBLISH_LABEL_MAX];

    for (size_t i = 0; i < json_array_size(ports); i++) {
        json_t *port = json_array_get(ports, i), *address = json_object_get(port, "HostIP");

        for (size_t k = json_array_size(ports); --k > i;)
            if (spec_ports_are_twins(port, json_array_get(ports, k)) &&
                json_array_remove(ports, k) == 0)
                address = NULL;
        if (address != NULL)
            set_label(spec_object(spec, CONTAINER), label_of(port, key), json_incref(address));
        spec_put(port, "HostIP", NULL);
    }
}

/* Only what the options change, so that --container-label-add and -rm work on the labels too. */
void spec_access_unfold(const struct args *a, json_t *spec)
{
    json_t *container = spec_at(spec, CONTAINER), *labels = json_object_get(container, "Labels");
    const json_t *ports = spec_at(spec, PORTS), *devices = json_object_get(labels, LABEL_DEVICES);
    char key[PUBLISH_LABEL_MAX];

    if (devices != NULL && (args_given(a, "device-add") || args_given(a, "device-rm")))
        spec_put(container, "Devices", spec_commas(text_of(devices)));
    if (!args_given(a, "publish-add") && !args_given(a, "publish-rm"))
        return;
    for (size_t i = 0; i < json_array_size(ports); i++) {
        json_t *port = json_array_get(ports, i);

        spec_put(port, "HostIP", json_incref(json_object_get(labels, label_of(port, key))));
        remove_label(container, key);
    }
}

/* --- Seccomp */

bool spec_seccomp_mode(const char *word, json_t *container)
{
    if (strcmp(word, "unconfined") == 0)
        spec_put(container, "Privileges.Seccomp", json_pack("{s:s}", "Mode", word));
    else if (strcmp(word, "default") == 0 || strcmp(word, "builtin") == 0)
        (void)json_object_del(json_object_get(container, "Privileges"), "Seccomp");
    else
        return false;
    return true;
}

/* Compact, because each task has a copy. */
bool spec_seccomp_profile(const char *text, json_t *container)
{
    json_t *profile = json_loads(text, 0, NULL);
    char *compact = json_is_object(profile) ? json_dumps(profile, JSON_COMPACT) : NULL;
    size_t len = compact == NULL ? 0 : strlen(compact);
    size_t size = sodium_base64_ENCODED_LEN(len, sodium_base64_VARIANT_ORIGINAL);
    char *encoded = compact == NULL ? NULL : malloc(size);
    bool is_good = encoded != NULL;

    if (is_good) {
        (void)sodium_bin2base64(encoded, size, (const uint8_t *)compact, len,
                                sodium_base64_VARIANT_ORIGINAL);
        spec_put(container, "Privileges.Seccomp",
                 json_pack("{s:s, s:s}", "Mode", "custom", "Profile", encoded));
    }
    free(encoded);
    free(compact);
    json_decref(profile);
    return is_good;
}
