/* runtime/host/oci.h - Runs the OCI runtime (crun or runc) and conmon, the monitor of a container,
 * as commands. All functions block. */
#ifndef RUNTIME_HOST_OCI_H
#define RUNTIME_HOST_OCI_H

#include <stdint.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"
#include "base/sys/file.h"
#include "runtime/host/conmon_cgroup.h"
#include "runtime/host/program.h"

struct oci {
    struct program runtime;
    char conmon[512]; /* absolute path */
    char version[64]; /* "crun 1.8.1" */
    bool is_crun, is_runc;
    bool can_read_only_deep; /* it knows the mount option "rro" */
    bool can_bound_logs;     /* conmon counts the bytes of a log anew when it reopens it */
    struct path root;        /* the OCI runtime's own state: RUN/oci */
};

/* Finds the programs; NULL names mean crun, else runc, and conmon. */
NODISCARD int oci_init(struct oci *oci, const char *runtime, const char *conmon,
                       const char *run_dir, struct errmsg *f);
void oci_deinit(struct oci *oci); /* also after a failed oci_init() */

struct oci_create {
    const char *id;
    const char *bundle;     /* directory with config.json */
    const char *log_path;   /* NULL = no logs */
    uint64_t log_bytes_max; /* at this size conmon empties the log, if it can_bound_logs */
    const char *exit_dir;   /* where the exit status is written, as a file named by the id */
    bool tty, open_stdin;
    bool stdin_once; /* its input ends with the first attached stream that ends its own */
    int lock_fd;     /* stays open in conmon, and with it the lock */
    const struct conmon_cgroup *monitors; /* where conmon will live */
};

struct oci_created {
    pid_t pid;        /* the container's first process, waiting to be started */
    pid_t conmon_pid; /* its monitor; outlives us */
};

/*   ERR_INVALID: the OCI runtime failed; the message is its last line of output */
NODISCARD int oci_create(const struct oci *oci, const struct oci_create *args,
                         struct oci_created *out, struct errmsg *f);

/* Of a container that waits to be started. SIGPIPE must be ignored: it may just have died. */
NODISCARD int oci_start(const struct oci *oci, const char *id, struct errmsg *f);
/* `command` is pause, resume. */
NODISCARD int oci_command(const struct oci *oci, const char *command, const char *id,
                          struct errmsg *f);
/* `file` has a "resources" object. */
NODISCARD int oci_update(const struct oci *oci, const char *id, const char *file, struct errmsg *f);
/* Kills and deletes; success when the id is unknown. */
NODISCARD int oci_delete(const struct oci *oci, const char *id, struct errmsg *f);

enum oci_status { OCI_UNKNOWN, OCI_CREATED, OCI_RUNNING, OCI_PAUSED, OCI_STOPPED };
enum oci_status oci_status(const struct oci *oci, const char *id);

/* argv of an exec, whose streams the caller handles. Borrows from `oci` and the arguments.
 * Run it in the bundle: it may be a conmon, which notes an OOM kill in its working directory. */
#define OCI_EXEC_ARGV_MAX 19
#define OCI_EXEC_REFUSED  255 /* its exit code when it could not run the command */
struct oci_exec {
    const char *id;
    const char *process_path;   /* a file with the OCI process object */
    const char *pid_path;       /* a file that will hold the command's pid */
    const char *console_socket; /* NULL = no tty */
};
void oci_exec_argv(const struct oci *oci, const struct oci_exec *exec,
                   const char *argv[OCI_EXEC_ARGV_MAX]);

#endif /* RUNTIME_HOST_OCI_H */
