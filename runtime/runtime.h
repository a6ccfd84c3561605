/* runtime/runtime.h - Runs containers and keeps images and volumes on this host.
 *
 * A struct runtime owns two directories and everything in them. It runs containers through
 * an OCI runtime (crun or runc), each under its own conmon, so that they outlive this process:
 * after a crash or an upgrade, runtime_open() finds them again, and reports exits that happened
 * meanwhile. It knows nothing of clusters.
 *
 *     runtime_open(&config, &rt)     events for what was found, then config.on_ready once
 *     runtime_image_pull / _load     an image is in the store
 *     runtime_container_create       record, writable layer       -> CONTAINER_CREATED
 *     runtime_container_start        mounts, namespaces, process  -> CONTAINER_RUNNING
 *     runtime_container_stop         stop signal, grace, SIGKILL  -> CONTAINER_EXITED
 *     runtime_container_remove       all its files are removed
 *     runtime_close(rt, ...)         containers keep running
 *
 * Everything is asynchronous. Each call that takes a `done` calls it exactly once, on the loop,
 * never from within the call itself. `err` is 0 or a code of base/err.h; `message` is "" on
 * success, otherwise a sentence for users: what failed, why, and what to do. Results and messages
 * are borrowed until the callback returns. Arguments are copied before the call returns, unless
 * their comment states otherwise. Operations on one container run one at a time in the order of the
 * calls; those on different containers run in parallel on the runtime's own threads, never on
 * libuv's pool.
 *
 * Call all functions on the loop's thread. Needs root. */
#ifndef RUNTIME_RUNTIME_H
#define RUNTIME_RUNTIME_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <uv.h>

#include "base/attr.h"
#include "base/slice.h"
#include "base/units.h"
#include "runtime/spec/container_spec.h"
#include "runtime/stream_source.h"

struct runtime;

typedef void (*runtime_done)(void *owner, int err, const char *message);

/* --- Containers, as observed ----------------------------------------------------------- */

enum container_state {
    CONTAINER_CREATED, /* never started */
    CONTAINER_RUNNING,
    CONTAINER_PAUSED,
    CONTAINER_EXITED, /* may be started again */
};

enum container_health {
    HEALTH_NONE, /* no health check */
    HEALTH_STARTING,
    HEALTH_HEALTHY,
    HEALTH_UNHEALTHY,
};

/* exit_code of a container whose exit status was lost: the host went down, or conmon was killed. */
#define CONTAINER_EXIT_UNKNOWN 255

#define HEALTH_LOG_MAX 5
#define HOOK_ERROR_MAX 400

struct health_result {
    wall_ns started, ended;
    int exit_code; /* -1: the check timed out or could not be started */
    char *output;  /* cut at HEALTH_OUTPUT_MAX; any bytes */
};

#define CONTAINER_LONG_ID_LEN 64

/* Programs on the host recognize a container by 64 hexadecimal digits in the names of its control group
 * and files. So an id of another form, such as a task's, has a second one: its SHA-256. */
void container_long_id(const char *id, char out[CONTAINER_LONG_ID_LEN + 1]);
/* The name of its control group, below the parent. Versions up to 0.13 have used the id. */
#define CONTAINER_CGROUP_FORMAT "docker-%s" /* of the long id */

/* Why a start has failed, for programs. */
struct start_fault {
    enum start_fault_kind {
        START_FAULT_OTHER,
        START_FAULT_BIND_SOURCE, /* the source of a bind mount does not exist */
        START_FAULT_PROGRAM,     /* the program is missing, or cannot be executed */
        START_FAULT_ACCOUNT,     /* the image's files do not give the user or a group */
    } kind;
    size_t mount; /* the index of that bind mount in the spec */
};

struct container_info {
    const struct container_spec *spec;    /* as given to create; spec->id is the key */
    const char *long_id;                  /* also finds the container */
    const char *image_id;                 /* config digest, "sha256:.." */
    const struct str_map *volumes;        /* anonymous ones, also of the image: target -> name */
    const struct str_list *event_volumes; /* only in an event: those created or removed with it */
    const char *volumes_dir;              /* the files of a volume are in NAME/_data below it */
    const char *dir; /* has its hosts, hostname and resolv.conf once it starts */
    const struct str_list *command, *args; /* the spec's, or else the image's */
    const char *exposed;          /* the first ports that its image exposes: "80/tcp,53/udp" */
    const char *apparmor_profile; /* NULL = none */
    enum container_state state;
    enum container_health health;
    uint32_t failing_streak; /* health checks failed in a row */
    pid_t pid;               /* of the container's first process; 0 unless running or paused */
    int exit_code;           /* as in a shell: 128 + signal when a signal killed it */
    int signal;              /* that signal, 0 = it exited normally */
    bool oom_killed;         /* the kernel killed one of its processes because memory ran out */
    const char *error; /* why the last start failed, or why the exit status is unknown; else "" */
    wall_ns created, started, finished; /* 0 = not yet */
    struct start_fault start_fault;     /* of the last start, if this process has made it */

    int stop_signal;     /* the spec's, or else the image's, or SIGTERM */
    bool is_restart_due; /* see runtime_container_stop_to_restart() */
    bool is_pause_brief; /* its last pause came from runtime_container_pause_briefly() */
    bool is_removing;    /* its removal has been accepted, and is not over */
    bool was_shut_down;  /* it exited during runtime_shut_down() */

    const struct health_result *health_log; /* the last checks of this run, oldest first */
    size_t health_log_count;

    const char *last_lines; /* of its log, only in the event of an exit with a failure; any bytes */
    uint64_t oom_kills;     /* as in container_stats, only in the event of an exit */

    enum container_health readiness; /* as `health`, by spec->readiness_check */
    const char *readiness_output;
    enum container_health primary; /* as `health`, by spec->primary_check */

    /* Of the hooks in spec->hooks.post_start: they run (starting), have succeeded, or have failed. */
    enum container_health post_start;
    char hook_error[HOOK_ERROR_MAX]; /* why its last hooks have failed, or "" */
};

enum container_event_kind {
    CONTAINER_EVENT_FOUND, /* by runtime_open: it existed before; info has its state */
    CONTAINER_EVENT_CREATED,
    CONTAINER_EVENT_STARTED,
    CONTAINER_EVENT_EXITED,     /* exactly once per start, also if it exited while no daemon ran */
    CONTAINER_EVENT_HEALTH,     /* info->health changed */
    CONTAINER_EVENT_READINESS,  /* info->readiness changed */
    CONTAINER_EVENT_PRIMARY,    /* info->primary changed */
    CONTAINER_EVENT_POST_START, /* those hooks have ended; see info->hook_error */
    CONTAINER_EVENT_PRE_STOP,   /* likewise */
    CONTAINER_EVENT_PAUSED,
    CONTAINER_EVENT_UNPAUSED,
    CONTAINER_EVENT_REMOVED, /* the last event of an id */
};

/* --- Opening --------------------------------------------------------------------------- */

struct runtime_config {
    uv_loop_t *loop;         /* borrowed until runtime_close's done */
    const char *state_dir;   /* absolute; images, volumes, records, logs: survives reboots */
    const char *run_dir;     /* absolute; mounts, sockets, pids: may be empty after a reboot */
    const char *oci_runtime; /* path or name in PATH; NULL = crun, else runc */
    const char *conmon;      /* path or name in PATH; NULL = conmon */
    const char *init; /* for spec.init: a static program; NULL = docker-init, catatonit, tini */
    const char *cgroup_parent;   /* NULL = "/shoal" */
    const char *registry_config; /* path of docs/guides/registries.md's file; NULL = none */
    bool logs_json; /* new containers that name no other log driver get spec.log_json */
    uint64_t log_file_bytes_max; /* of one log file; 0 = 10 MiB */
    uint32_t log_file_count_max; /* files kept per container; 0 = 3 */
    uint32_t threads;            /* for quick work, and kept for slow work; 0 = 8 */

    void *owner; /* passed to the functions below */
    /* All containers of an earlier run have been reported; calls may be made. After an error
     * (directories, missing programs, cgroups) only runtime_close() may be called. */
    void (*on_ready)(void *owner, int err, const char *message);
    void (*on_event)(void *owner, enum container_event_kind kind,
                     const struct container_info *info);
};

/* Copies `config`. After a success runtime_close() must be called.
 *   ERR_INVALID (a path is not absolute or a callback is missing), -ENOMEM, libuv's codes */
NODISCARD int runtime_open(const struct runtime_config *config, struct runtime **out);

/* Cancels waiting calls (they fail with ERR_CLOSED), closes streams, finishes writes, then frees `rt`
 * and calls on_closed. Containers keep running. */
void runtime_close(struct runtime *rt, void (*on_closed)(void *owner), void *owner);

struct runtime_host {
    const char *oci_runtime;    /* "crun 1.8.1" */
    const char *programs[2];    /* the paths of that runtime and of conmon */
    const char *cgroup_layout;  /* "v1", "v2" or "hybrid" */
    const char *memory_warning; /* why memory limits have no effect; NULL = they have */
    bool has_apparmor;          /* containers get a profile by default */

    const char *init_path;       /* the program for containers with `init`; "" = none was found */
    const char *registry_config; /* as in runtime_config */
    const char *const *cdi_dirs; /* ends with NULL */
};
/* Borrows until runtime_close(). Valid after on_ready. */
const struct runtime_host *runtime_host(const struct runtime *rt);

/* The names of the host's CDI devices, such as "nvidia.com/gpu=0". */
void runtime_device_list(struct runtime *rt, void (*each)(void *owner, const char *name),
                         runtime_done done, void *owner);

/* --- Container operations -------------------------------------------------------------- */

/* The image must be in the store. Named volumes are created as needed and get a reference.
 *   ERR_EXISTS      the id or the name is in use
 *   ERR_NOT_FOUND   image
 *   ERR_INVALID     a field of the spec; the message names it */
void runtime_container_create(struct runtime *rt, const struct container_spec *spec,
                              runtime_done done, void *owner);

/* For a created or exited container. A missing mount source, a missing program, an unknown user:
 * ERR_INVALID with the cause in `message`; the container is then exited with `error` and `start_fault`
 * set. Its exit code is Docker's: 127 the program is not found, 126 it cannot be executed, 128 anything
 * else. The texts for 127 and 126 have the phrases that Docker's clients look for (spec/refusal.h). */
void runtime_container_start(struct runtime *rt, const char *id, runtime_done done, void *owner);

/* More lines for /etc/hosts: addresses that were unknown at creation. If the container runs, its file is
 * written again. The lines are not stored.  ERR_NOT_FOUND, ERR_CONFLICT (it is being started), -ENOMEM */
NODISCARD int runtime_container_set_hosts(struct runtime *rt, const char *id, struct slice lines);

/* Done when the process has exited; at once when it is not running. `grace_ns` UINT64_MAX and
 * `signal` 0 mean the spec's, then the image's, then SIGTERM and 10 s. The hooks in spec->hooks.pre_stop
 * run before the signal, and their time counts towards the grace period. */
void runtime_container_stop(struct runtime *rt, const char *id, int signal, uint64_t grace_ns,
                            runtime_done done, void *owner);

/* The same, but a container that runs has is_restart_due from before the signal until its next start,
 * also for the next daemon. */
void runtime_container_stop_to_restart(struct runtime *rt, const char *id, int signal,
                                       uint64_t grace_ns, runtime_done done, void *owner);

/* Sends one signal; just after a start, with a short delay.  ERR_CONFLICT: not running */
void runtime_container_kill(struct runtime *rt, const char *id, int signal, runtime_done done,
                            void *owner);
void runtime_container_pause(struct runtime *rt, const char *id, runtime_done done, void *owner);
/* A pause that the caller soon ends. runtime_exec() waits for that end, and is not refused. */
void runtime_container_pause_briefly(struct runtime *rt, const char *id, runtime_done done,
                                     void *owner);
void runtime_container_unpause(struct runtime *rt, const char *id, runtime_done done, void *owner);

/* Before the host shuts down. Refuses new starts (ERR_UNAVAILABLE) and stops all containers in
 * parallel, those with a lower spec->stop_round first, each with its own stop signal and grace
 * period. Containers that cannot be stopped are logged; `done` gets no error. Call it at most once,
 * and runtime_close() next. */
void runtime_shut_down(struct runtime *rt, runtime_done done, void *owner);

/* Moves a process to the control group of the containers' monitors: like them it outlives the
 * service whose group it was in. A failure is logged. Any thread. */
void runtime_outlive_service(const struct runtime *rt, int pid);

enum container_remove {
    REMOVE_STOPPED,         /* ERR_CONFLICT while it runs */
    REMOVE_STOPPED_VOLUMES, /* and its anonymous volumes */
    REMOVE_FORCE,           /* SIGKILL first */
    REMOVE_FORCE_VOLUMES,   /* and its anonymous volumes */
};
void runtime_container_remove(struct runtime *rt, const char *id, enum container_remove how,
                              runtime_done done, void *owner);

/* Done when the container is not running (at once if so); runtime_container_inspect() has the exit
 * code. */
void runtime_container_wait(struct runtime *rt, const char *id, runtime_done done, void *owner);

/* The current state; borrowed until control returns to the loop. `key` is an id, a unique prefix of
 * one, or a name. NULL: no such container. */
const struct container_info *runtime_container_inspect(struct runtime *rt, const char *key);

/* Reduces `ports` to those on which the running container accepts TCP connections from outside. Returns false,
 * and changes nothing, if the kernel cannot tell. */
bool runtime_container_listens(struct runtime *rt, const char *id, struct u64_list *ports);
/* Connections wait to be accepted in a container on a network. Slower: see tcp_sockets.h. */
bool runtime_container_has_backlog(struct runtime *rt, const char *id);

/* Calls `each` for all containers in order of creation, before it returns. */
void runtime_container_list(struct runtime *rt,
                            void (*each)(void *owner, const struct container_info *info),
                            void *owner);

#define STATS_CPUS_MAX 256

struct container_stats {
    wall_ns read_at;
    uint64_t cpu_ns;                                               /* used since the start */
    uint64_t throttled_ns;                                         /* throttled by the limit */
    uint64_t memory_bytes, memory_cache_bytes, memory_limit_bytes; /* limit: the host's if none */
    uint64_t oom_kills;        /* processes that were killed for lack of memory since the start */
    uint64_t pids, pids_limit; /* limit 0 = none */
    uint64_t block_read_bytes, block_write_bytes;
    uint64_t net_rx_bytes, net_tx_bytes, net_rx_packets, net_tx_packets; /* without loopback */
    uint64_t net_rx_errors, net_tx_errors, net_rx_dropped, net_tx_dropped;
    uint64_t tcp_accepted; /* connections, in its network namespace */

    size_t cpu_count; /* 0: not cgroup v1, or too many */
    uint64_t each_cpu_ns[STATS_CPUS_MAX];
};
void runtime_container_stats(struct runtime *rt, const char *id,
                             void (*done)(void *owner, int err, const char *message,
                                          const struct container_stats *stats),
                             void *owner);

/* Whether a command could run as `user` ("name:group").  ERR_INVALID; else as those of stats */
void runtime_container_check_user(struct runtime *rt, const char *id, const char *user,
                                  runtime_done done, void *owner);

/* What all containers have written to their own layers; `each` comes before `done`. Looks at every file. */
void runtime_container_sizes(struct runtime *rt,
                             void (*each)(void *owner, const char *id, uint64_t bytes),
                             runtime_done done, void *owner);

/* What the host's ps prints when it is called with `arguments` ("-ef"): the heading, and the lines of the
 * container's processes. Errors as those of stats, and ERR_INVALID: ps refuses the arguments. */
void runtime_container_processes(struct runtime *rt, const char *id, const char *arguments,
                                 void (*done)(void *owner, int err, const char *message,
                                              const char *table),
                                 void *owner);

/* --- Streams: exec and attach ---------------------------------------------------------- */

struct runtime_stream;

struct stream_callbacks {
    void *owner;
    /* Output as it comes; borrowed for the call. */
    void (*on_output)(void *owner, enum stream_source source, struct slice bytes);
    /* The last call. exec: the command's exit code, or err when the container cannot run commands. If
     * the command cannot be started, the OCI runtime's reason comes as STREAM_STDERR and the exit
     * code is 127 or 126 as above. attach: the container exited or runtime_stream_close() was
     * called, exit_code 0. The stream is freed on return. */
    void (*on_end)(void *owner, int err, const char *message, int exit_code);
    /* May be NULL. Of exec: the command runs, or has run. Not called if it cannot be started. */
    void (*on_started)(void *owner);
};

struct exec_spec {
    const char *const *argv; /* NULL-terminated, not empty */
    const char *const *env;  /* added to the container's; NULL-terminated, or NULL */
    const char *dir;         /* NULL = the container's */
    const char *user;        /* NULL = the container's */
    bool tty;
    bool open_stdin;
    bool privileged;        /* it has all capabilities of the host */
    uint16_t rows, columns; /* of the tty; 0 = unset */
};

/* Runs a command in a running container. *out is valid until on_end.
 *   ERR_NOT_FOUND, ERR_CONFLICT (not running) are reported by on_end */
struct runtime_stream *runtime_exec(struct runtime *rt, const char *id,
                                    const struct exec_spec *spec,
                                    const struct stream_callbacks *callbacks);

/* Connects to the container's input and output from now on; the logs have earlier output. */
struct runtime_stream *runtime_attach(struct runtime *rt, const char *id,
                                      const struct stream_callbacks *callbacks);

/* Waits for the container's next start and connects before its first output. If the start fails,
 * ends with the start's error and text, which the start reports too; with ERR_NOT_FOUND if the
 * container is removed instead.
 *   ERR_CONFLICT: it is already running */
struct runtime_stream *runtime_attach_start(struct runtime *rt, const char *id,
                                            const struct stream_callbacks *callbacks);

/* Queues a copy of input.  ERR_FULL: STREAM_QUEUE_MAX bytes are queued already; retry after output
 * or a while.  ERR_CLOSED: input was shut. */
NODISCARD int runtime_stream_write(struct runtime_stream *s, struct slice bytes);
void runtime_stream_shut_input(struct runtime_stream *s); /* end of file on its stdin */
void runtime_stream_resize(struct runtime_stream *s, uint16_t rows, uint16_t columns);
/* Back-pressure: no on_output until resumed; the process blocks when its pipe is full. */
void runtime_stream_hold(struct runtime_stream *s);
void runtime_stream_resume(struct runtime_stream *s);
int runtime_stream_pid(const struct runtime_stream *s); /* of exec, on the host; 0: not begun */
/* Closes it: an exec'd command is killed with all processes that it started; on_end follows. */
void runtime_stream_close(struct runtime_stream *s);

/* Of the container's own terminal (tty containers). */
void runtime_container_resize(struct runtime *rt, const char *id, uint16_t rows, uint16_t columns,
                              runtime_done done, void *owner);

/* --- Logs ------------------------------------------------------------------------------ */

#define LOGS_TAIL_ALL UINT64_MAX

struct logs_options {
    bool out, err; /* which streams; both false = both */
    bool follow;   /* continue until the container has exited and everything is read */
    bool
        is_resuming; /* `since` judges each piece by its own time: the rest of a line is not lost */
    wall_ns since, until; /* 0 = no bound */
    uint64_t tail;        /* begin with the last n existing lines; LOGS_TAIL_ALL */
};

struct runtime_logs;

/* Reads the log files, which exited containers have too. on_record gets one line with its newline, or
 * a piece of a line without one (`partial`); on_end is the last call. */
struct runtime_logs *
runtime_logs_open(struct runtime *rt, const char *id, const struct logs_options *options,
                  void (*on_record)(void *owner, enum stream_source source, wall_ns time,
                                    struct slice text, bool partial),
                  void (*on_end)(void *owner, int err, const char *message), void *owner);
void runtime_logs_hold(struct runtime_logs *l);
void runtime_logs_resume(struct runtime_logs *l);
void runtime_logs_close(struct runtime_logs *l); /* on_end follows */

/* The same without a running daemon: reads the files of `state_dir` as they are now (`follow` is
 * ignored), blocks, and calls on_record before it returns. `key` is an id, a unique prefix of one,
 * or a name.  ERR_NOT_FOUND, libuv's codes; `message` has the cause, "" on success */
#define RUNTIME_MESSAGE_MAX 640
NODISCARD int runtime_logs_offline(const char *state_dir, const char *key,
                                   const struct logs_options *options,
                                   void (*on_record)(void *owner, enum stream_source source,
                                                     wall_ns time, struct slice text, bool partial),
                                   void *owner, char message[RUNTIME_MESSAGE_MAX]);

/* --- Images ---------------------------------------------------------------------------- */

/* Stored, and sent to other nodes. Of an image with several names the lowest number counts. */
enum image_origin {
    IMAGE_LOCAL = 0, /* loaded, imported, built or tagged here, or unknown */
    IMAGE_FROM_REGISTRY = 1,
    IMAGE_FROM_PEER = 2,
};

/* Who has given an image its name by a build or a tag. Other values stand for a tenant of builds. */
enum { IMAGE_NAMER_UNKNOWN = 0, IMAGE_NAMER_ADMIN = 1 };
uint64_t image_namer_of(const char *tenant); /* NULL or "": an admin */

struct image_info {
    const char *id;                  /* config digest, "sha256:.." */
    const char *manifest_digest;     /* of this host's platform */
    const char *index_digest;        /* of all platforms, by which it was pulled; "" = none */
    const char *const *names;        /* "docker.io/library/web:1", NULL-terminated; may be empty */
    const char *const *repo_digests; /* "docker.io/library/web@sha256:..", NULL-terminated */
    const char *config;              /* the config blob, JSON text */
    const char *architecture, *os, *variant;
    wall_ns created;
    wall_ns named_at;            /* when the name got this meaning on this host; 0 = from a node */
    uint64_t size;               /* of its layers, unpacked */
    uint64_t blob_size;          /* of its blobs as stored and served */
    const uint64_t *layer_sizes; /* unpacked, lowest first */
    size_t layer_count;
    const char *manifest_type; /* its media type */
    uint64_t manifest_size;
    uint32_t container_count; /* that use it */
    enum image_origin origin;
    uint64_t namer; /* of the name by which it was asked for */
};

typedef void (*runtime_image_done)(void *owner, int err, const char *message,
                                   const struct image_info *image);

enum pull_phase {
    PULL_RESOLVING,
    PULL_DOWNLOADING,
    PULL_VERIFYING,
    PULL_UNPACKING,
    PULL_DONE,
    PUSH_SENDING,
    PUSH_WAS_THERE,
    PUSH_DONE,      /* of a layer */
    PULL_POSTPONED, /* it is about to fail, and the registry wants no request for `total` seconds */
};
struct pull_progress {
    enum pull_phase phase;
    const char *digest;      /* of the layer; "" when it concerns the whole image */
    uint64_t current, total; /* bytes; total 0 = unknown */
};
typedef void (*runtime_progress)(void *owner, const struct pull_progress *progress);

struct registry_auth { /* all NULL: anonymous */
    const char *username, *password;
    const char *identity_token; /* a refresh token instead of the two */
    const char *registry_token; /* a bearer token used as it is */
};

/* `reference` as people write it: "web", "web:1", "host:5000/a/b:tag", "web@sha256:..". The
 * short forms mean docker.io. Already complete in the store and given by digest: no network.
 *   ERR_NOT_FOUND, ERR_UNAUTHENTICATED, ERR_UNAVAILABLE (after its retries), ERR_MALFORMED,
 *   ERR_UNSUPPORTED (no manifest for this platform) */
void runtime_image_pull(struct runtime *rt, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, runtime_image_done done, void *owner);

/* Sends an image to the registry that its name has, under its tag. `digest` and `size` are those of
 * its manifest. Errors as those of a pull. */
typedef void (*runtime_push_done)(void *owner, int err, const char *message, const char *digest,
                                  uint64_t size);
void runtime_image_push(struct runtime *rt, const char *name, const struct registry_auth *auth,
                        runtime_progress on_progress, runtime_push_done done, void *owner);

/* Whether a registry accepts the credentials. `server` is its host, or a URL as Docker writes it; "" is
 * Docker Hub.  ERR_UNAUTHENTICATED, ERR_UNAVAILABLE */
void runtime_registry_login(struct runtime *rt, const char *server,
                            const struct registry_auth *auth, runtime_done done, void *owner);

/* The registry's manifest of a reference, without the image (Docker's GET /distribution/NAME/json).
 * `platforms` holds "os/arch[/variant]", NULL-terminated. */
struct distribution_info {
    const char *digest, *media_type;
    uint64_t size;
    const char *const *platforms;
    /* The normalized paths of the image's volumes, or NULL if unknown. For a multi-platform image,
     * finding the paths takes extra requests to the registry, so it is done only if the image
     * reference includes a digest. */
    const struct str_list *volumes;
    uint64_t namer; /* as in image_info; set by images_resolve() */
    /* Set by images_resolve(): it is a node's pulled copy, because the registry has failed. */
    bool is_unchecked;
};
void runtime_image_distribution(struct runtime *rt, const char *reference,
                                const struct registry_auth *auth,
                                void (*done)(void *owner, int err, const char *message,
                                             const struct distribution_info *info),
                                void *owner);

/* The digest that a tag has in its registry, by a HEAD request. After an error, `retry_after_s` is how long
 * the registry wants to be left alone; 0: it has not said. */
void runtime_image_digest(struct runtime *rt, const char *reference,
                          const struct registry_auth *auth,
                          void (*done)(void *owner, int err, const char *message,
                                       const char *digest, uint64_t retry_after_s),
                          void *owner);

/* An archive (plain, gzip, zstd, xz) of `docker save` or an OCI layout, or a directory with an
 * OCI layout. `fd` >= 0 is read instead of `path` and is closed; it may be a pipe. `each` is
 * called per image of the archive before `done`. */
void runtime_image_load(struct runtime *rt, const char *path, int fd, runtime_progress on_progress,
                        void (*each)(void *owner, const char *image_id, const char *name),
                        runtime_done done, void *owner);

/* Checks that the archive at `path` alone has the images, by loading it into an empty store in the new
 * directory `dir`, which the caller removes. The runtime's own images are neither used nor changed.
 * Borrows all arguments until `done`. */
struct archived_image {
    const char *digest; /* of its manifest or index */
    struct slice index; /* that index, if the archive lacks it */
};
struct archive_check {
    const char *path, *dir;
    const struct archived_image *images;
    size_t count;
};
void runtime_image_check_archive(struct runtime *rt, const struct archive_check *check,
                                 runtime_done done, void *owner);

/* A tar of a root file system becomes an image of one layer. `config` is JSON text of an image
 * config's "config" object, with "architecture" if that is not the host's, or NULL; `name` may be NULL.
 * A `path` with "://" is a URL. */
void runtime_image_import(struct runtime *rt, const char *path, int fd, const char *name,
                          const char *config, runtime_image_done done, void *owner);

/* Writes an OCI layout that `docker load` also reads. `names` is NULL-terminated; one without a tag
 * means all its tags. Takes `fd`. */
void runtime_image_save(struct runtime *rt, const char *const *names, int fd, runtime_done done,
                        void *owner);

/* `name`: reference, id, or unique prefix of an id. */
void runtime_image_inspect(struct runtime *rt, const char *name, runtime_image_done done,
                           void *owner);
/* Whether `name` no longer stands for the image `id`. Never waits: false while names are being stored. */
bool runtime_image_name_has_moved(struct runtime *rt, const char *name, const char *id);
/* A number that changes whenever an image or a name is added or removed. Never waits. */
uint64_t runtime_image_generation(struct runtime *rt);
void runtime_image_list(struct runtime *rt,
                        void (*each)(void *owner, const struct image_info *image),
                        runtime_done done, void *owner);
void runtime_image_tag(struct runtime *rt, const char *name, const char *new_name, uint64_t namer,
                       runtime_done done, void *owner);
/* Removes the name, and the image with its last name; given an id, all its names.
 *   ERR_IN_USE: a container uses it */
void runtime_image_remove(struct runtime *rt, const char *name, runtime_done done, void *owner);

/* The same, but an image that containers use loses its last name too: it stays, without a name, if one of them
 * runs. Otherwise only their layers stay. */
void runtime_image_remove_forced(struct runtime *rt, const char *name, runtime_done done,
                                 void *owner);

/* As runtime_image_remove() for each of `names`, which is copied; what is gone or in use is skipped. `each` is
 * called for the others before `done`. `freed_bytes` are those of unpacked layers, like an image's size. */
void runtime_image_prune(
    struct runtime *rt, const struct str_list *names, void (*each)(void *owner, const char *name),
    void (*done)(void *owner, int err, const char *message, uint64_t freed_bytes), void *owner);

/* --- Blobs, for exchange with peers ---------------------------------------------------- */

struct blob_need {
    const char *digest, *media_type;
    uint64_t size;
};

/* The blobs of the image that are missing here. If the manifest itself is missing, it is the only
 * need; call again once it has been received. Of an index only the manifest for this host's platform
 * is needed. Without needs, call runtime_image_register(). */
void runtime_image_missing(struct runtime *rt, const char *digest,
                           void (*done)(void *owner, int err, const char *message,
                                        const struct blob_need *needs, size_t count),
                           void *owner);

/* Unpacks the layers of a complete image and names it, as a pull does. `digest` is its manifest or
 * index.  ERR_CORRUPT: `reference` has the digest of another image */
void runtime_image_register(struct runtime *rt, const char *reference, const char *digest,
                            runtime_progress on_progress, runtime_image_done done, void *owner);

/* A reader, the caller's to close; it may outlive the runtime.  ERR_NOT_FOUND (NULL then) */
struct blob_reader;
void runtime_blob_open(struct runtime *rt, const char *digest,
                       void (*done)(void *owner, int err, const char *message,
                                    struct blob_reader *reader, uint64_t size),
                       void *owner);
/* The next bytes: how many, 0 at the end, or an error, which is logged. Blocks; any thread. */
NODISCARD ssize_t runtime_blob_read(struct blob_reader *reader, void *bytes, size_t len);
void runtime_blob_close(struct blob_reader *reader); /* accepts NULL */

/* Receiving one. It becomes visible by a commit, if its bytes have the digest. Blobs that were begun
 * are not pruned until the runtime closes. */
struct blob_ingest;
/*   ERR_EXISTS (have it), ERR_INVALID (digest), ERR_FULL (INGEST_COUNT_MAX are open), -ENOMEM */
NODISCARD int runtime_blob_begin(struct runtime *rt, const char *digest, uint64_t size,
                                 struct blob_ingest **out);
/* Copies; done when written. ERR_TOO_LARGE: more than `size`. One write at a time. */
void runtime_blob_write(struct blob_ingest *ingest, struct slice bytes, runtime_done done,
                        void *owner);
/* A descriptor for pread(2) of the bytes written so far and later; they are not verified yet. It is
 * the caller's to close and outlives the ingest. Call it between two writes.  -EMFILE */
NODISCARD int runtime_blob_peek(const struct blob_ingest *ingest);
/* Verifies and publishes; frees the ingest.  ERR_CORRUPT: wrong length or digest */
void runtime_blob_commit(struct blob_ingest *ingest, runtime_done done, void *owner);
void runtime_blob_abort(struct blob_ingest *ingest); /* not while a write is under way */

/* --- Volumes --------------------------------------------------------------------------- */

/* Every volume has it that was made for a mount without a source, also if it has got a name. */
#define ANONYMOUS_VOLUME_LABEL "com.docker.volume.anonymous"

struct volume_info {
    const char *name;
    const char *driver;     /* "local" */
    const char *mountpoint; /* on this host */
    const struct str_map *labels, *options;
    wall_ns created;
    bool anonymous;           /* made for a mount without a source, and with a random name */
    uint32_t container_count; /* that refer to it */
};
typedef void (*runtime_volume_done)(void *owner, int err, const char *message,
                                    const struct volume_info *volume);

/* As in Docker, creating a volume that exists with the same options succeeds. Options type, device and
 * o are those of mount(8) and mounted while a container uses the volume. `name` NULL: random. */
void runtime_volume_create(struct runtime *rt, const char *name, const struct str_map *labels,
                           const struct str_map *options, runtime_volume_done done, void *owner);
void runtime_volume_inspect(struct runtime *rt, const char *name, runtime_volume_done done,
                            void *owner);
void runtime_volume_list(struct runtime *rt,
                         void (*each)(void *owner, const struct volume_info *volume),
                         runtime_done done, void *owner);
/*   ERR_IN_USE: a container, running or not, refers to it */
void runtime_volume_remove(struct runtime *rt, const char *name, runtime_done done, void *owner);
/* Removes the volume `name` like runtime_volume_remove(), but keeps its files for a while. They
 * move to a volume named `heir`, which this call creates with the labels of `name` plus `labels`.
 * `heir` may be deleted automatically when it expires; see volume/retired.h.
 *
 * `done` receives the volume `heir`, or NULL in these cases:
 * - `name` had no files.
 * - There was no room to create `heir`, so the files were deleted. */
void runtime_volume_set_aside(struct runtime *rt, const char *name, const char *heir,
                              const struct str_map *labels, runtime_volume_done done, void *owner);
/* The bytes of each named volume without options. It looks at every file. */
void runtime_volume_sizes(struct runtime *rt,
                          void (*each)(void *owner, const char *name, uint64_t bytes),
                          runtime_done done, void *owner);
/* Gives the size 1 to those of `names` that have any file and no mirror. Takes the items of `names`. */
void runtime_volume_find_filled(struct runtime *rt, struct str_list *names,
                                void (*each)(void *owner, const char *name, uint64_t bytes),
                                runtime_done done, void *owner);
/* Calls `changed` after runtime_volume_create() and runtime_volume_remove(); what is created with a
 * container is in its event. One at a time; NULL: none. */
void runtime_volume_watch(struct runtime *rt, void (*changed)(void *owner), void *owner);

#endif /* RUNTIME_RUNTIME_H */
