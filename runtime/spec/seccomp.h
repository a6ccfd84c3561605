/* runtime/spec/seccomp.h - Builds the default system call filter of containers: an allow-list
 * equivalent to Docker's. */
#ifndef RUNTIME_SPEC_SECCOMP_H
#define RUNTIME_SPEC_SECCOMP_H

#include "base/attr.h"
#include "runtime/spec/caps.h"

struct json_t;

/* The "linux.seccomp" object of an OCI config for a container with those capabilities, which allow
 * further calls. Returns owned; NULL: out of memory. */
NODISCARD struct json_t *seccomp_default(cap_set caps);

#endif /* RUNTIME_SPEC_SECCOMP_H */
