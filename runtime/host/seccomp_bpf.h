/* runtime/host/seccomp_bpf.h - Compiles the default system call filter of containers into the BPF
 * program that the kernel runs.
 *
 * Compiling it takes longer than everything else in a container's start, so each set of capabilities
 * is compiled once and kept in memory. crun accepts the program as an annotation; other OCI runtimes
 * compile the profile, which is in the same config.json. */
#ifndef RUNTIME_HOST_SECCOMP_BPF_H
#define RUNTIME_HOST_SECCOMP_BPF_H

#include <uv.h>

#include "base/attr.h"
#include "base/buf.h"
#include "runtime/limits.h"
#include "runtime/spec/caps.h"

struct json_t;

/* Appends the program, an array of struct sock_filter, of a profile in the form and with the
 * features of seccomp_default().
 *   ERR_UNSUPPORTED  the profile has more than that, or libseccomp refuses it
 *   ERR_TOO_LARGE, -ENOMEM, errors of the system */
NODISCARD int seccomp_compile(const struct json_t *profile, struct buf *out);

struct seccomp_program {
    cap_set caps;
    char *base64; /* NULL: the slot is free */
};

/* All threads share one. */
struct seccomp_cache {
    uv_mutex_t mutex; /* guards the rest, and libseccomp, which keeps state of its own */
    struct seccomp_program programs[SECCOMP_PROGRAMS_MAX];
    size_t next; /* slot to be filled; when all are in use the oldest goes */
};

NODISCARD int seccomp_cache_init(struct seccomp_cache *cache);
void seccomp_cache_deinit(struct seccomp_cache *cache);

/* Appends the program of seccomp_default(caps) as base64 with a NUL. Errors as above. */
NODISCARD int seccomp_cache_get(struct seccomp_cache *cache, cap_set caps, struct buf *out);

#endif /* RUNTIME_HOST_SECCOMP_BPF_H */
