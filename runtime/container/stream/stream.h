/* runtime/container/stream/stream.h - Declares the state of a stream, which runs a command in a
 * container or attaches to one, and carries the input and output. Private to this folder; the
 * public calls are in runtime.h. */
#ifndef RUNTIME_CONTAINER_STREAM_STREAM_H
#define RUNTIME_CONTAINER_STREAM_STREAM_H

#include "runtime/container/runtime_impl.h"
#include "runtime/spec/refusal.h"

enum stream_kind { KIND_EXEC, KIND_ATTACH };
enum stream_state { STREAM_STARTING, STREAM_OPEN, STREAM_CLOSING };

struct runtime_stream {
    struct list link;    /* of rt->streams */
    struct list waiting; /* of its container's attaches, attaching or execs */
    struct work work;    /* opening, later tidying up */
    struct work kill_work;
    struct later later;
    struct runtime *rt;
    enum stream_kind kind;
    enum stream_state state;
    struct stream_callbacks callbacks;

    /* for the thread */
    struct container *container; /* NULL once it may be gone */
    char id[CONTAINER_ID_LEN_MAX + 1];
    struct str_list argv, env;
    char *dir, *user;
    bool tty, open_stdin, privileged;
    uint16_t rows, columns;
    int fds[3]; /* our ends: stdin, stdout (or tty, or socket), stderr; -1 = none */
    pid_t pid;  /* of the OCI runtime's exec; 0 = not spawned */
    int pidfd;  /* of that process; for an attach, of the container's program */
    struct path process_path, pid_path;

    /* loop */
    uv_pipe_t pipes[3];
    bool pipe_open[3];
    uv_poll_t process;
    bool process_open;
    uv_timer_t timer; /* first the time limit, then for draining */
    bool timer_open;
    unsigned open_handles;
    uint64_t timeout_ms;
    bool has_more[3]; /* the output is not at its end */
    bool held, input_shut, close_wanted, exited, killing;
    bool awaits_command; /* the timer looks for its start */
    unsigned looks;
    bool holds_pool; /* while open: when the command exits, a thread gets work */
    int exit_code, err;
    char words[REFUSAL_WORDS_MAX]; /* beginning of its stderr: may come from the OCI runtime */
    struct errmsg errmsg;
    uint8_t buffer[STREAM_READ_BYTES];

    /* backlog.c */
    struct buf backlog;
    uint64_t held_since_ms;
    uint64_t patience_ms; /* with a reader that blocks the container; 0: unlimited */
    bool is_passing_on;
};

/* stream.c, on the loop */
struct runtime_stream *stream_new(struct runtime *rt, const char *id, enum stream_kind kind,
                                  const struct stream_callbacks *callbacks);
void stream_begin(struct runtime_stream *s, struct container *c, int rc); /* rc < 0: refuses */
void stream_opened(struct runtime_stream *s);          /* by a thread; s->err is its result */
void stream_refuse(struct runtime_stream *s, int err); /* ends it when the loop runs */
void stream_finish_if_done(struct runtime_stream *s);  /* when nothing is left to wait for */
void stream_pace(struct runtime_stream *s); /* reads output if, and only if, it has a place to go */

/* backlog.c, on the loop */
bool stream_backlog_has_room(const struct runtime_stream *s);
void stream_backlog_put(struct runtime_stream *s,
                        struct slice packet);          /* or passes it on at once */
void stream_backlog_pass_on(struct runtime_stream *s); /* until the stream is held */
void stream_backlog_cut(struct runtime_stream *s);     /* ends the stream with ERR_FULL */

/* input.c, on the loop */
void stream_shut_input(struct runtime_stream *s); /* of an open one */

/* end.c, on the loop */
void stream_finish(struct runtime_stream *s); /* ends it; on_end follows */
void stream_close_handle(struct runtime_stream *s, uv_handle_t *handle, bool *open);

/* open.c, on a thread */
void stream_open_run(struct work *w);
int stream_open_attach(struct runtime_stream *s); /* on an error s->errmsg is set */
void stream_kill_child(struct runtime_stream *s); /* and reaps it */
void stream_set_size(int terminal_fd, uint16_t rows, uint16_t columns);

/* Like runtime_exec, for a container at hand; ends with ERR_TIMEOUT after `timeout_ms`, the
 * command being killed; 0 = no limit. */
struct runtime_stream *stream_exec(struct container *c, const struct exec_spec *spec,
                                   uint64_t timeout_ms, const struct stream_callbacks *callbacks);

/* attach.c: stops waiting for a start, or for the end of a brief pause. */
void attach_leave(struct runtime_stream *s);

#endif /* RUNTIME_CONTAINER_STREAM_STREAM_H */
