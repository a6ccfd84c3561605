/* node/daemon/api/buildkit/job.h - Runs one build for an actor, and gets what the builder needs: from this node, from
 * registries, and from the client's session.
 *
 *     new -> waiting for its session, and for room -> running, then pushing if asked -> ended */
#ifndef NODE_DAEMON_API_BUILDKIT_JOB_H
#define NODE_DAEMON_API_BUILDKIT_JOB_H

#include "base/text/digest.h"
#include "node/daemon/api/buildkit/order.h"
#include "node/daemon/api/buildkit/progress.h"
#include "node/daemon/api/buildkit/transfer.h"
#include "node/daemon/api/buildkit/tunnel.h"

enum build_job_phase { JOB_NEW, JOB_WAITING, JOB_RUNNING, JOB_ENDED };

struct build_job { /* begins zeroed */
    /* The owner fills these in. */
    struct order order;
    struct progress progress;
    struct request
        *request; /* or NULL. Has logins, and gets the progress of a classic build's pulls */
    void (*on_event)(struct build_job *j,
                     const struct build_event *event); /* NULL: to `progress` */
    void (*on_image)(struct build_job *j);             /* before it looks for one; may be NULL */

    enum build_job_phase phase;
    int err, exit_code;
    struct errmsg why;
    struct digest image_id; /* of an image in the store */
    struct digest config;   /* of that, or of the image in an archive */
    struct digest manifest; /* of an image that a registry or an archive has */

    /* private */
    struct actor *actor;
    int archive_fd;
    struct runtime_build *build;
    bool is_cancelled, is_held;
    const struct build_need *need;
    struct grpc_call *call;  /* for `need`, or about a policy */
    struct build_pull *pull; /* for `need` */
    struct transfer transfer;
    struct tunnels tunnels;
    struct local_guest *network;
    size_t pushed_count; /* of the names */
};

void build_job_start(struct build_job *j, struct actor *owner,
                     int archive_fd);              /* takes it, or -1; also after an end */
void build_job_fail(struct build_job *j, int err); /* instead of a start, with `why` set or empty */
void build_job_turn(struct build_job *j, bool is_held); /* in each turn of its owner */
void build_job_cancel(struct build_job *j);
bool build_job_is_busy(const struct build_job *j);
void build_job_deinit(struct build_job *j); /* when it is not busy */

/* --- needs.c */
void needs_begin(void *job, const struct build_need *need);
bool needs_ask(struct build_job *j, const char *method,
               const char *name);                             /* sets `call`; false: no session */
bool needs_ask_login(struct build_job *j, const char *image); /* as needs_ask() */
/* Drops the call when it is over. *out borrows from *out_held, which is the caller's. */
NODISCARD int needs_take_login(struct build_job *j, const char *image, struct registry_auth *out,
                               json_t **out_held, struct errmsg *why);
void needs_turn(struct build_job *j);

#endif /* NODE_DAEMON_API_BUILDKIT_JOB_H */
