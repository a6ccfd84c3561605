/* node/peer/reports.h - Health reports of other nodes.
 *
 * A manager opens a stream on the LOGS channel with an empty header; the answer is one NODE_REPORT.
 * The first release resets such a stream, whereas a new channel would make it close the link. */
#ifndef NODE_PEER_REPORTS_H
#define NODE_PEER_REPORTS_H

#include "node/control/explain/node_report.h"
#include "node/link/link.h"

#define REPORTS_WAIT_MS 3000
#define REPORT_LEN_MAX  (16 * KIB)

struct report_source {
    void *ctx;
    int (*fill)(void *ctx,
                struct node_report *out); /* *out comes zeroed, and is freed after errors too */
};

/* For a link_handler's on_stream, with its result. */
NODISCARD int reports_serve(const struct report_source *source, struct link_stream *stream);

/* Asks the nodes of all unanswered probes at once, and fills in their answers. Borrows `survey` until
 * `done`, which is called once from the loop, within REPORTS_WAIT_MS.  -ENOMEM: it is not called */
NODISCARD int reports_collect(struct uv_loop_s *loop, struct links *links, struct survey *survey,
                              void (*done)(void *owner), void *owner);

#endif /* NODE_PEER_REPORTS_H */
