/* tests/unit/node/manager/support_oci_config.h - What a node does with a task, up to the config of the OCI runtime. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_OCI_CONFIG_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_OCI_CONFIG_H

#include <stdlib.h>

#include "base/check.h"
#include "node/shared/translate/translate.h"
#include "runtime/spec/spec.h"

static inline int oci_config_of_spec(const struct container_spec *spec, struct errmsg *err)
{
    static char program[] = "sh", *command[] = { program };
    static const struct user root = { .home = "/" };
    const struct image_config image = { .config.cmd = { command, 1 } };
    size_t file_count = MAX(spec->secrets.count, spec->configs.count);
    const char **files = calloc(file_count + 1, sizeof(*files));
    struct spec_source *sources = calloc(spec->mounts.count + 1, sizeof(*sources));
    const struct spec_input in = { .spec = spec,
                                   .image = &image,
                                   .user = &root,
                                   .rootfs = "/r",
                                   .cgroup_path = "/c",
                                   .init_path = spec->init ? "/i" : NULL,
                                   .hosts_path = "/h",
                                   .resolv_path = "/v",
                                   .hostname_path = "/n",
                                   .sources = sources,
                                   .source_count = spec->mounts.count,
                                   .secret_paths = files,
                                   .config_paths = files,
                                   .cgroup_v2 = true,
                                   .can_limit_memory = true,
                                   .can_limit_swap = true };
    struct buf text;
    int rc;

    CHECK(files != NULL && sources != NULL);
    for (size_t i = 0; i < file_count; i++)
        files[i] = "/f";
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];

        sources[i] =
            (struct spec_source){ .target = m->target,
                                  .host_path = m->kind == CONTAINER_MOUNT_TMPFS ? NULL : "/s",
                                  .mount = m };
    }
    buf_init(&text, 64 * MIB);
    rc = spec_config_json(&in, &text, err);
    if (rc == 0)
        rc = spec_hosts_text(spec, slice_of_str(""), &text);
    if (rc == 0)
        rc = spec_resolv_text(spec, slice_of_str(""), &text);
    buf_deinit(&text);
    free(sources);
    free(files);
    return rc;
}

/* Of all its containers. `in` has the context and the source of secrets and configs. */
static inline int oci_config_of_task(struct translate_input in, struct errmsg *err)
{
    int rc = sidecars_read(&in.context.task->spec, &in.sidecars, err);

    for (; rc == 0 && in.container <= in.sidecars.count; in.container++) {
        struct container_spec spec = { 0 };

        rc = translate_task(&in, &spec, err);
        if (rc == 0)
            rc = container_spec_normalize(&spec);
        if (rc == 0)
            rc = container_spec_validate(&spec, err);
        if (rc == 0)
            rc = oci_config_of_spec(&spec, err);
        fields_deinit(&container_spec_type, &spec);
    }
    sidecars_clear(&in.sidecars);
    return rc;
}

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_OCI_CONFIG_H */
