/* runtime/build/build_args.h - Decides from the names and values of build arguments how they reach
 * the builder, and whether the build needs the host's network. Pure. */
#ifndef RUNTIME_BUILD_BUILD_ARGS_H
#define RUNTIME_BUILD_BUILD_ARGS_H

#include "base/fields/fields.h"

/* Whether buildah can get it as a variable, which other users cannot read. Not if a variable of that
 * name would change what buildah or the C library do. */
bool build_arg_fits_environment(const char *name);

/* Whether one names a proxy on the loopback address, which only the host's network has. */
bool build_args_need_host(const struct str_map *args);

#endif /* RUNTIME_BUILD_BUILD_ARGS_H */
