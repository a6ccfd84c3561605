/* runtime/build/builder.h - Builds one image from a Dockerfile and its context. Call
 * builder_prepare(), then builder_run(). */
#ifndef RUNTIME_BUILD_BUILDER_H
#define RUNTIME_BUILD_BUILDER_H

#include "runtime/build.h"
#include "runtime/build/buildah.h"
#include "runtime/dockerfile/bases.h"
#include "runtime/host/cgroup.h"
#include "runtime/image/image.h"

struct builder {
    /* set by the caller, who also removes buildah.work afterwards */
    struct build_options options; /* taken */
    struct buildah buildah;
    struct image_store *store;
    const char *oci_runtime;
    const struct cgroup_host *cgroups;
    struct path cgroup;      /* of RUN instructions */
    struct path netns;       /* of them too; "": the host's network */
    const char *name_server; /* there */

    /* zeroed by the caller, set by builder_prepare() */
    struct buf dockerfile; /* ends with NUL */
    struct str_map args;   /* those of the options, and about platforms */
    struct bases bases;
    unsigned buildah_minor;
};

/* Unpacks the context and finds the images that the Dockerfile uses. */
NODISCARD int builder_prepare(struct builder *b, int context_fd, struct errmsg *f);
/* Those images are in the store, and no other build runs. */
NODISCARD int builder_run(struct builder *b, struct digest *out_id, struct errmsg *f);
void builder_deinit(struct builder *b);

#endif /* RUNTIME_BUILD_BUILDER_H */
