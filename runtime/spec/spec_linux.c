/* The "linux" object: limits, namespaces, kernel parameters, hidden paths and the filter of system
 * calls. */
#include <string.h>

#include "base/slice.h"
#include "runtime/spec/access.h"
#include "runtime/spec/seccomp.h"
#include "runtime/spec/seccomp_profile.h"
#include "runtime/spec/spec_builder.h"

static json_t *resources_json(struct spec_builder *b)
{
    json_t *r = spec_resources(b, &b->in->spec->limits, &(struct container_limits){ 0 });

    spec_set(b, r, "devices", spec_device_rules(b));
    return r;
}

static bool is_host_network(const struct container_spec *spec)
{
    return strcmp(str_or_empty(spec->netns_path), "host") == 0;
}

/* Without a path a new one is made. */
static void add_namespace(struct spec_builder *b, json_t *list, const char *type, const char *mode,
                          const char *path)
{
    if (!access_mode_is(mode, "host"))
        spec_append(b, list, json_pack("{s:s, s:s*}", "type", type, "path", str_or(path, NULL)));
}

static json_t *namespaces_json(struct spec_builder *b)
{
    const struct spec_input *in = b->in;
    const struct container_access *a = &in->spec->access;
    json_t *list = spec_checked(b, json_array());

    add_namespace(b, list, "pid", a->pid_mode, in->pidns_path);
    add_namespace(b, list, "mount", NULL, NULL);
    add_namespace(b, list, "uts", a->uts_mode, NULL);
    add_namespace(b, list, "ipc", a->ipc_mode, in->ipcns_path);
    if (in->cgroup_v2 || !str_is_empty(a->cgroup_mode))
        add_namespace(b, list, "cgroup", a->cgroup_mode, NULL);
    add_namespace(b, list, "network", in->spec->netns_path,
                  in->netns_path != NULL ? in->netns_path : in->spec->netns_path);
    return list;
}

/* So that programs that are not root can listen on port 80 and use ping, as under Docker. */
static json_t *sysctls_json(struct spec_builder *b)
{
    const struct container_spec *spec = b->in->spec;
    json_t *object = spec_checked(b, json_object());

    if (!is_host_network(spec)) {
        spec_set(b, object, "net.ipv4.ip_unprivileged_port_start", json_string("0"));
        spec_set(b, object, "net.ipv4.ping_group_range", json_string("0 2147483647"));
    }
    for (size_t i = 0; i < spec->sysctls.count; i++)
        spec_set(b, object, spec->sysctls.items[i].key, json_string(spec->sysctls.items[i].value));
    return object;
}

/* Paths below /proc and /sys that reveal or change the host. */
static const char *const masked_paths[] = {
    "/proc/acpi",
    "/proc/asound",
    "/proc/interrupts",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/sys/devices/virtual/powercap",
    "/sys/firmware",
};
static const char *const read_only_paths[] = {
    "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger",
};

static struct spec_paths paths_of(const struct container_spec *spec,
                                  const struct container_paths *own, struct spec_paths otherwise)
{
    if (spec->access.privileged)
        return (struct spec_paths){ 0 };
    return own == NULL
               ? otherwise
               : (struct spec_paths){ (const char *const *)own->paths.items, own->paths.count };
}

struct spec_paths spec_masked_paths(const struct container_spec *spec)
{
    return paths_of(spec, spec->masked,
                    (struct spec_paths){ masked_paths, ARRAY_LEN(masked_paths) });
}

struct spec_paths spec_read_only_paths(const struct container_spec *spec)
{
    return paths_of(spec, spec->frozen,
                    (struct spec_paths){ read_only_paths, ARRAY_LEN(read_only_paths) });
}

static int add_seccomp(struct spec_builder *b, json_t *linux_object, cap_set caps)
{
    const struct container_spec *spec = b->in->spec;
    json_t *profile;
    int rc;

    switch (spec->seccomp) {
    case CONTAINER_SECCOMP_UNCONFINED:
        return 0;
    case CONTAINER_SECCOMP_DEFAULT:
        if (!spec->access.privileged)
            spec_set(b, linux_object, "seccomp", seccomp_default(caps));
        return 0;
    case CONTAINER_SECCOMP_CUSTOM:
        break;
    }
    rc = seccomp_profile_resolve(str_or_empty(spec->seccomp_profile), caps,
                                 b->in->host.kernel_version, &profile, b->f);
    if (rc == 0)
        spec_set(b, linux_object, "seccomp", profile);
    return rc;
}

/* The paths of this host's processors go with any list: an inspection does not have them. */
static void add_hidden_paths(struct spec_builder *b, json_t *linux_object)
{
    struct spec_paths hidden = spec_masked_paths(b->in->spec),
                      frozen = spec_read_only_paths(b->in->spec);
    json_t *masked = spec_str_array(b, hidden.items, hidden.count);

    for (unsigned i = 0; hidden.count > 0 && i < b->in->host.thermal_cpu_count; i++)
        spec_append(b, masked, json_sprintf("/sys/devices/system/cpu/cpu%u/thermal_throttle", i));
    spec_set(b, linux_object, "maskedPaths", masked);
    spec_set(b, linux_object, "readonlyPaths", spec_str_array(b, frozen.items, frozen.count));
}

int spec_linux(struct spec_builder *b, cap_set caps, json_t **out)
{
    json_t *object =
        spec_checked(b, json_pack("{s:s, s:o, s:o, s:o}", "cgroupsPath", b->in->cgroup_path,
                                  "resources", resources_json(b), "namespaces", namespaces_json(b),
                                  "sysctl", sysctls_json(b)));
    const char *propagation = spec_root_propagation(b->in->spec);
    int rc;

    if (!b->in->spec->access.privileged)
        add_hidden_paths(b, object);
    spec_set(b, object, "devices", spec_device_nodes(b));
    if (propagation != NULL)
        spec_set(b, object, "rootfsPropagation", json_string(propagation));
    rc = add_seccomp(b, object, caps);
    if (rc < 0)
        json_decref(object);
    else
        *out = object;
    return rc;
}
