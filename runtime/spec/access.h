/* runtime/spec/access.h - Reads and checks what a container shares with the host and with other
 * containers, such as namespaces and devices. Pure.
 *
 * The modes of namespaces are Docker's:
 *     pid      "host", "container:ID"
 *     ipc      the same; "private", "shareable" (others may join), "none" (no /dev/shm)
 *     uts      "host"
 *     cgroup   "host", "private"; by default private with cgroup v2 only */
#ifndef RUNTIME_SPEC_ACCESS_H
#define RUNTIME_SPEC_ACCESS_H

#include "runtime/spec/container_spec.h"

#define ACCESS_JOIN_PREFIX "container:"

/* `mode` may be NULL. */
bool access_mode_is(const char *mode, const char *name);
const char *access_joined(const char *mode); /* the other container; NULL = none */

struct device_rule {
    char type[2];         /* "a", "b", "c" */
    int64_t major, minor; /* -1 = any */
    char permissions[4];
};

/* "c 188:* rwm" */
bool access_parse_rule(const char *text, struct device_rule *out);

/*   ERR_INVALID: `f` names the field and the value */
NODISCARD int access_check(const struct container_spec *spec, struct errmsg *f);

#endif /* RUNTIME_SPEC_ACCESS_H */
