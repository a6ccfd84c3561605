/* node/daemon/api/buildkit/progress.h - Tells of a build in the messages from which BuildKit's clients draw its progress. */
#ifndef NODE_DAEMON_API_BUILDKIT_PROGRESS_H
#define NODE_DAEMON_API_BUILDKIT_PROGRESS_H

#include "node/daemon/api/buildkit/message.h"
#include "runtime/build.h"

struct progress_step {
    uint64_t number;
    wall_ns began; /* 0: it is not running */
    char name[512];
};

struct progress {                                        /* begins zeroed, except the first two */
    void (*send)(void *owner, const Bk__Status *status); /* NULL: nobody looks */
    void *owner;
    uint64_t salt;  /* clients merge the steps of their builds by ID */
    wall_ns *began; /* of the instructions */
    size_t began_count;
    struct progress_step task;
    wall_ns counted;
};

void progress_event(struct progress *p, const struct build_event *event);
void progress_warn(struct progress *p, struct slice text);

/* A task is a step that is no instruction. There is one at a time; without one, the last three do nothing. */
void progress_begin(struct progress *p, const char *what, const char *name);
void progress_count(struct progress *p, const char *name, uint64_t current,
                    uint64_t total); /* may be skipped */
void progress_done(struct progress *p, const char *what, const char *name, uint64_t count);
void progress_end(struct progress *p, const char *error); /* "": none */

void progress_deinit(struct progress *p);

#endif /* NODE_DAEMON_API_BUILDKIT_PROGRESS_H */
