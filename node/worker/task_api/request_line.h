/* node/worker/task_api/request_line.h - Finds the container or the command that a request of the API is
 * about, in its first line. Pure. */
#ifndef NODE_WORKER_TASK_API_REQUEST_LINE_H
#define NODE_WORKER_TASK_API_REQUEST_LINE_H

#include "base/slice.h"

#define REQUEST_LINE_PEEK 1024 /* bytes that always decide */
#define REQUEST_NAME_MAX  256

enum request_subject {
    SUBJECT_UNDECIDED, /* more bytes are needed */
    SUBJECT_OTHER,
    SUBJECT_INSPECTION, /* GET /containers/NAME/json */
    SUBJECT_ORDER,      /* POST /containers/NAME/stop, start or restart */
    SUBJECT_REMOVAL,    /* DELETE /containers/NAME */
    SUBJECT_CONTAINER,  /* any other request about one container */
    SUBJECT_EXEC,       /* `name` is the command's ID */
};

/* `start` is what a client has sent so far. `name` is not valid for the first two subjects. */
enum request_subject request_line_read(struct slice start, char name[REQUEST_NAME_MAX]);

#endif /* NODE_WORKER_TASK_API_REQUEST_LINE_H */
