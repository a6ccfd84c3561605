/* runtime/build/confine.h - Runs buildah so that a Dockerfile cannot reach the host, whatever faults
 * buildah has.
 *
 * The program is the first process of its own PID namespace, in a root of its own:
 *
 *     /usr, a few files of /etc, `readable`    read-only
 *     /etc/containers                          Shoal's settings; /usr/share/containers is empty
 *     `writable`                               as on the host
 *     /proc, /sys, /dev                        for the OCI runtime; never mounted into a RUN step
 *     /run, /tmp, /var/tmp ..                  empty
 *
 * It has the host's network, for ADD. The steps that it runs have that of `netns`.
 *
 * The daemon has threads, so it starts its own executable again for this work. */
#ifndef RUNTIME_BUILD_CONFINE_H
#define RUNTIME_BUILD_CONFINE_H

#include <sys/types.h>

#include "base/fields/fields.h"

/* Inside: takes the arguments of `oci_runtime`, and runs it if the step's mounts are harmless. */
#define CONFINE_RUNTIME "/shoal/checked-runtime"

#define CONFINE_EMPTY_NETNS "/dev/null" /* as `netns`: a new one, without any link */

#define CONFINEMENT_FIELDS(X, S)                                                                   \
    X(S, 1, LIST_STR, COUNT(4096), argv, NULL, OPTIONAL)                                           \
    X(S, 2, MAP_STR, COUNT(4096), variables, NULL, OPTIONAL)                                       \
    X(S, 3, LIST_STR, COUNT(2), writable, NULL, OPTIONAL) /* the first is its working directory */ \
    X(S, 4, STR, ANY, readable, NULL, OPTIONAL)                                                    \
    X(S, 5, STR, ANY, oci_runtime, NULL, OPTIONAL)                                                 \
    X(S, 6, STR, ANY, netns, NULL, OPTIONAL) /* its path; none: the host's network */
FIELDS_STRUCT(confinement, CONFINEMENT_FIELDS);

/* The process ends with the calling thread. If confining fails, it prints "Error: .." and exits. */
NODISCARD int confine_spawn(const struct confinement *c, int out_fd, int err_fd, pid_t *out);

/* For main(): returns only if this process is not one that confine_spawn() needs. */
void confine_main(int argc, char **argv);

#endif /* RUNTIME_BUILD_CONFINE_H */
