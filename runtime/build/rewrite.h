/* runtime/build/rewrite.h - Rewrites BuildKit's additions to Dockerfiles as instructions that every
 * version of buildah reads. Pure.
 *
 *     RUN with here-documents      one line, which the stage's shell evaluates
 *     COPY <<NAME                  COPY from the context REWRITE_CONTEXT, which has `files`
 *     COPY --link                  COPY
 *     --mount=target=RELATIVE      below the working directory
 *     --mount without a type       type=bind
 *     --mount of context or stage  also a mount at REWRITE_UNCACHED with `nonce`: no cached step matches
 *     RUN --network=none           a mount at REWRITE_NO_NETWORK, which confine.c acts on
 *     HEALTHCHECK --start-interval left out with a notice, if buildah lacks it */
#ifndef RUNTIME_BUILD_REWRITE_H
#define RUNTIME_BUILD_REWRITE_H

#include "base/buf.h"
#include "base/errmsg.h"
#include "runtime/build/stage.h"

#define REWRITE_CONTEXT    "shoal-heredocs"
#define REWRITE_NO_NETWORK "/dev/.no-network"
#define REWRITE_UNCACHED   "/dev/.uncached-"
#define REWRITE_STAGE_END  "ARG SHOAL_STAGE_END=1\n"

struct rewrite {
    /* set by the caller; the rest is zero */
    struct stages stages;
    bool has_start_interval, has_host_network;
    uint64_t nonce; /* random for each build */

    struct buf text;
    struct str_map files; /* "DIRECTORY/NAME", both harmless -> contents */
    bool dropped_start_interval;
    bool forbids_cache; /* an ONBUILD trigger, which cannot be rewritten, may need the nonce */
};

/* `text` is the result of bases_replace(). Call rewrite_deinit() in any case.
 *   ERR_INVALID, ERR_TOO_LARGE, -ENOMEM */
NODISCARD int rewrite_dockerfile(struct rewrite *r, const char *text, struct errmsg *f);
void rewrite_deinit(struct rewrite *r);

#endif /* RUNTIME_BUILD_REWRITE_H */
