/* runtime/spec/spec.h - Translates a container's spec into the config of the OCI runtime. Pure.
 *
 * The caller has looked up everything that needs the host: the user, the paths of volumes and
 * files, the cgroup layout. This folder merges Docker's defaults, the image's config and the
 * container's spec. */
#ifndef RUNTIME_SPEC_SPEC_H
#define RUNTIME_SPEC_SPEC_H

#include "base/buf.h"
#include "base/errmsg.h"
#include "runtime/spec/caps.h"
#include "runtime/spec/container_spec.h"
#include "runtime/spec/device_edits.h"
#include "runtime/spec/image_config.h"
#include "runtime/spec/userdb.h"

#define SPEC_DEFAULT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* A mount and the path of its source. */
struct spec_source {
    const char *target;
    const char *host_path;               /* NULL: tmpfs */
    bool is_file;                        /* not a directory: nothing can be mounted below it */
    const struct container_mount *mount; /* NULL: an anonymous volume for a VOLUME of the image */
    bool is_nosuid, is_nodev, is_noexec; /* of a volume, which has them from its options */
};

/* What is the same for all containers of a host. */
struct spec_host {
    cap_set caps;               /* the daemon's, and so a privileged container's */
    unsigned kernel_version;    /* seccomp_kernel_version() */
    unsigned thermal_cpu_count; /* that report their throttling, which is a side channel */
    int64_t open_files_max;     /* the daemon's hard limit, which it may be unable to raise */
};

struct spec_input {
    struct spec_host host;
    const char *apparmor_profile; /* NULL = none */
    const struct container_spec *spec;
    const struct image_config *image;
    const struct user *user;
    const char *rootfs;      /* path of the mounted root file system */
    const char *cgroup_path; /* "/shoal/ID" */
    const char *netns_path;  /* as the OCI runtime can open it; NULL = per spec->netns_path */
    const char *pidns_path, *ipcns_path; /* of another container; NULL = per spec->access */
    const char *shm_path;                /* to mount at /dev/shm; NULL = per spec->access */
    struct device_edits edits;           /* borrowed; its nodes are complete */
    const char *init_path;               /* on the host; NULL when spec->init is off */
    const char *hosts_path;              /* files to mount at /etc/hosts, .. */
    const char *resolv_path;
    const char *hostname_path;
    const struct spec_source *sources;
    size_t source_count;
    const char *const *secret_paths; /* as many as spec->secrets */
    const char *const *config_paths; /* as many as spec->configs */
    /* The program of seccomp_default(), as base64, for an OCI runtime that accepts one; NULL = it
     * compiles the profile, which is in the config in any case. */
    const char *seccomp_program;
    bool cgroup_v2;
    bool can_limit_memory, can_limit_swap; /* if not, the limit is left out */
    bool can_read_only_deep;               /* the OCI runtime knows "rro" */
};

/* The capabilities that the container gets.  ERR_INVALID: one has an unknown name */
NODISCARD int spec_caps(const struct spec_input *in, cap_set *out, struct errmsg *f);

/* Appends the text of config.json.
 *   ERR_INVALID  no command, unknown capability, bad seccomp profile ..: see the message
 *   -ENOMEM */
NODISCARD int spec_config_json(const struct spec_input *in, struct buf *out, struct errmsg *f);

/* Appends the "resources" object that changes the limits of the running container. */
NODISCARD int spec_update_json(const struct spec_input *in, const struct container_limits *from,
                               const struct container_limits *to, struct buf *out,
                               struct errmsg *f);

/* Appends the "process" object for another command in the same container. */
struct spec_exec {
    const char *const *argv;
    const char *const *env;  /* may be NULL */
    const char *dir;         /* NULL = the container's */
    const struct user *user; /* its own, or the container's */
    bool tty;
    bool privileged; /* it has all capabilities of the host */
    uint16_t rows, columns;
};
NODISCARD int spec_exec_json(const struct spec_input *in, const struct spec_exec *exec,
                             struct buf *out, struct errmsg *f);

/* Contents of /etc/hosts, /etc/hostname and /etc/resolv.conf; `host_resolv` is the host's, used
 * when the spec names no servers, without loopback addresses unless the network is the host's.
 * `host_hosts`, if it is not empty, replaces the lines for localhost in the host's network. */
NODISCARD int spec_hosts_text(const struct container_spec *spec, struct slice host_hosts,
                              struct buf *out);
/* Appends the lines of a running container's /etc/hosts that its own programs have added: those of
 * `present` whose names are in no line of `former` or `next`, which are Shoal's lines. */
NODISCARD int spec_own_hosts_text(struct slice present, struct slice former, struct slice next,
                                  struct buf *out);
NODISCARD int spec_hostname_text(const struct container_spec *spec, struct buf *out);
NODISCARD int spec_resolv_text(const struct container_spec *spec, struct slice host_resolv,
                               struct buf *out);

/* What the container runs: the image's settings, with those of the spec in their place. Borrows
 * from both. `labels` and `env` are the image's alone: the spec's go on top of them, by name. */
struct image_run spec_effective(const struct container_spec *spec, const struct image_run *image);

/* Its environment: the image's variables that the spec does not name, then the spec's. "NAME" alone
 * stands for a variable that is not set. Advances `*at`, which begins at 0; NULL: no more. */
const char *spec_effective_env(const struct container_spec *spec, const struct image_run *image,
                               size_t *at);

/* Resolved: spec, image, Docker's default. spec_hostname() may use the buffer. */
const char *spec_hostname(const struct container_spec *spec, char buffer[64]);
int spec_stop_signal(const struct container_spec *spec, const struct image_config *image);
uint64_t spec_stop_grace_ns(const struct container_spec *spec);
/* The program to run, as it was named; "" = none. */
const char *spec_program(const struct container_spec *spec, const struct image_config *image);
const char *spec_user_text(const struct container_spec *spec, const struct image_config *image);
const char *spec_working_dir(const struct container_spec *spec, const struct image_config *image);

/* What it cannot see, and what it cannot change, in /proc and /sys. Borrows from the spec. */
struct spec_paths {
    const char *const *items;
    size_t count;
};
struct spec_paths spec_masked_paths(const struct container_spec *spec);
struct spec_paths spec_read_only_paths(const struct container_spec *spec);

/* The health check in force; false: none. `test` borrows from the two. */
struct spec_health {
    const struct str_list *test; /* items[0] is CMD or CMD-SHELL */
    uint64_t interval_ns, timeout_ns, start_period_ns, start_interval_ns;
    uint32_t retries;
};
bool spec_health_check(const struct container_spec *spec, const struct image_config *image,
                       struct spec_health *out);

#endif /* RUNTIME_SPEC_SPEC_H */
