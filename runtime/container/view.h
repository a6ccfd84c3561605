/* runtime/container/view.h - Opens a container's file systems for the daemon, so that files can be
 * copied in and out.
 *
 * Copies that overlap in time share one view, because a writable layer must not be in two overlay
 * mounts at once. For the same reason a container does not start while it has a view. */
#ifndef RUNTIME_CONTAINER_VIEW_H
#define RUNTIME_CONTAINER_VIEW_H

#include "runtime/container/runtime_impl.h"

struct view {
    size_t copy_count;          /* loop only: calls that refer to it */
    atomic_bool is_cancelled;   /* its mounts may no longer lead to a volume's data: withdrawal.h */
    struct errmsg cancellation; /* loop only: the error of its calls then */

    uv_mutex_t mutex; /* guards `users`; the rest is constant while there are any */
    size_t users;
    int image_fd;  /* the image alone; -1: it has no layers */
    int merged_fd; /* with the writable layer */
    int root_fd;   /* with the mounts too; or an error, which root_error explains */
    struct errmsg root_error;
};

/* On the loop: creates and frees c->view. */
NODISCARD int view_ref(struct container *c);
void view_unref(struct container *c);

/* On a thread, as an operation of the container.
 *   -ESRCH: it has just exited; try again when that has been collected */
NODISCARD int view_open(struct container *c, struct errmsg *f);
/* On a thread, because unmounting flushes the disk. */
void view_close(struct view *v);

#endif /* RUNTIME_CONTAINER_VIEW_H */
