/* runtime/spec/seccomp_profile.h - Converts a user's seccomp profile from Docker's format to the
 * OCI runtime's. Pure.
 *
 * In Docker's format a rule can depend on capabilities, architecture and kernel. OCI runtimes ignore
 * these conditions, and would allow everything that the profile allows to any container. */
#ifndef RUNTIME_SPEC_SECCOMP_PROFILE_H
#define RUNTIME_SPEC_SECCOMP_PROFILE_H

#include "base/errmsg.h"
#include "runtime/spec/caps.h"

struct json_t;

/* Of "6.1.0-13-amd64": a number that orders kernels; 0: not a version. */
unsigned seccomp_kernel_version(const char *release);

/* Returns owned in *out.  ERR_INVALID, -ENOMEM */
NODISCARD int seccomp_profile_resolve(const char *text, cap_set caps, unsigned kernel_version,
                                      struct json_t **out, struct errmsg *f);

#endif /* RUNTIME_SPEC_SECCOMP_PROFILE_H */
