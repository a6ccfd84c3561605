/* node/daemon/api/containers/buildx.h - Notices a `docker build` whose image would be lost. Pure.
 *
 * buildx finds no BuildKit in this daemon, so it starts one in a container and talks gRPC to it through an exec.
 * Without --load it then asks for no output, reports success, and the tag keeps its old image. That request is
 * the only place where this differs from `docker compose build`, which works. */
#ifndef NODE_DAEMON_API_CONTAINERS_BUILDX_H
#define NODE_DAEMON_API_CONTAINERS_BUILDX_H

#include "base/fields/fields.h"

#define BUILDX_FRAME_MAX (16 * KIB) /* HTTP/2's default; longer requests are not judged */

/* Whether a command in a container of this name is the connection to a builder that nobody has asked for. */
bool buildx_is_implicit(const char *container, const struct str_list *argv);

struct buildx_watch { /* begins zeroed */
    size_t preface_len;
    size_t len; /* of the present frame so far, with its header */
    uint8_t frame[9 + BUILDX_FRAME_MAX];
};

/* Takes what the client sends, in any pieces. True: it has asked for a build without an output. */
bool buildx_watch_input(struct buildx_watch *w, struct slice bytes);

#endif /* NODE_DAEMON_API_CONTAINERS_BUILDX_H */
