/* base/sys/process.h - Starts child processes and waits for them, for threads that may block.
 *
 * The threads wait for their children by pid; libuv reaps only those that it started itself. */
#ifndef BASE_SYS_PROCESS_H
#define BASE_SYS_PROCESS_H

#include <stdint.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"
#include "base/sys/file.h"

struct process_fds {
    int child_fd; /* the number it gets */
    int our_fd;
};

/* Starts argv[0] (found in PATH) in the directory `dir` (NULL: ours) with the descriptors given,
 * /dev/null for those of 0 to 2 that are not, and nothing else open. Its environment is PATH,
 * LC_ALL=C and `variables` ("NAME=value", at most PROCESS_VARIABLES_MAX, then NULL; NULL = none);
 * a service manager's variables for this process are not passed on. With `process_inherit` as
 * `variables` it gets our whole environment instead.  -ENOENT, -EACCES, .. */
extern const char *const process_inherit[];
#define PROCESS_VARIABLES_MAX 8
NODISCARD int process_spawn(const char *const argv[], const char *dir, const char *const *variables,
                            const struct process_fds *fds, size_t fd_count, pid_t *out);

/* Every function here gives its child the oom_score_adj 0, so that the child does not share the
 * daemon's protection from the OOM killer. This one gives it `oom_score` instead. */
#define PROCESS_OOM_INHERIT INT32_MIN
NODISCARD int process_spawn_scored(int oom_score, const char *const argv[], const char *dir,
                                   const char *const *variables, const struct process_fds *fds,
                                   size_t fd_count, pid_t *out);

/* Waits until our child exits and reaps it. After the time-out it is killed and -ETIMEDOUT
 * returned. *out_status is that of waitpid(2). */
NODISCARD int process_wait(pid_t pid, uint64_t timeout_ms, int *out_status);

/* Runs it until it exits; collects stdout and stderr together in `output` up to its limit.
 * It reads `input_fd` (-1: nothing). Returns 0 or why it could not be run; 
 * *out_status as above. */
NODISCARD int process_run(const char *const argv[], const char *const *variables, int input_fd,
                          uint64_t timeout_ms, struct buf *output, int *out_status);

/* As process_run(), but the time starts again whenever the program prints. */
NODISCARD int process_run_until_idle(const char *const argv[], const char *const *variables,
                                     int input_fd, uint64_t idle_ms, struct buf *output,
                                     int *out_status);

/* Gets stdout and stderr as they come, and no bytes ten times a second while there are none. */
typedef int (*process_output)(void *arg, struct slice bytes);

/* Runs it in `dir` until its output ends, and returns its exit code as a shell would. A negative result of
 * on_output kills it and its process group, and is returned. */
NODISCARD int process_follow(const char *const argv[], const char *dir, process_output on_output,
                             void *arg);

/* Keeps the end of a program's output in `text`, on one line, for a message. */
void process_keep_tail(char *text, size_t cap, struct slice bytes);

/* A child for which nobody blocks. It starts as zeros. */
struct process_child {
    pid_t pid; /* 0: none */
    int errors;
    int exit_code; /* once process_child_poll() has seen its end; -1 after a signal */
};

/* As process_spawn() in "/", with at most 3 descriptors. It keeps the child's stderr. */
NODISCARD int process_child_start(struct process_child *child, const char *const argv[],
                                  const struct process_fds *fds, size_t fd_count,
                                  struct errmsg *why);

/* 1: it runs. 0: there is none, or it has succeeded.  -EIO: `why` has the beginning of its stderr */
NODISCARD int process_child_poll(struct process_child *child, struct errmsg *why);
void process_child_forget(struct process_child *child); /* it may continue to run */

/* A program in PATH, or an absolute path. False: not found. */
bool process_find(const char *name, char *out, size_t cap);

/* The path by which this process finds its own program. */
#ifdef __APPLE__
const char *process_own_program(void);
#define PROCESS_OWN_PROGRAM process_own_program()
#else
#define PROCESS_OWN_PROGRAM "/proc/self/exe"
#endif

/* Another of Shoal's programs: beside this one, or else where the package has it. */
struct path process_companion(const char *name);

/* For a child after fork(): the first makes it get SIGTERM when its parent ends; the second closes its
 * descriptors from `fd` up. */
NODISCARD int process_end_with_parent(void);
void process_close_from(int fd);

/* When the process with that pid was started, in the kernel's ticks since boot: with the pid, a
 * name that is never reused during one boot.  -ESRCH */
NODISCARD int process_start_ticks(pid_t pid, uint64_t *out);

/* The bytes that a process has read, or written, in any file or socket. 0 if the kernel does not count them. */
uint64_t process_bytes_read(pid_t pid);
uint64_t process_bytes_written(pid_t pid);

/* A descriptor of a child that has not been reaped. */
NODISCARD int process_open_child(pid_t pid);

/* A descriptor of the process if it is the one started then.  -ESRCH */
NODISCARD int process_open(pid_t pid, uint64_t start_ticks);
NODISCARD int process_signal(int pidfd, int signal);

/* Waits until the process of the descriptor has exited: 0, -ETIMEDOUT. */
NODISCARD int process_wait_fd(int pidfd, uint64_t timeout_ms);

#endif /* BASE_SYS_PROCESS_H */
