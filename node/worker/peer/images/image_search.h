/* node/worker/peer/images/image_search.h - Decides which node to ask for an image next, and which to fetch it
 * from. Pure.
 *
 * All other nodes are candidates, in the order given: nearest first. They are asked in rounds. A round
 * is over when all its nodes have answered, or after SEARCH_ROUND_NS; an answer that comes later
 * still counts. As soon as one node has the image it is fetched from there, and if that fails, the
 * search continues.
 *
 * New links are expensive. So in a large cluster the first round has only the linked nodes, and each
 * further one as many as all before it, up to SEARCH_ROUND_MAX. When more than that have been asked,
 * an image with a digest is tried at its registry; else every node would ask every other for each new
 * image. The search continues when that has failed, or has brought no byte for SEARCH_REGISTRY_NS.
 *
 *     while ((step = image_search_next(c, now, &peer)) != ..)
 *         SEARCH_ASK      ask `peer`; then image_search_answer()
 *         SEARCH_FETCH    fetch from `peer`; if that fails, call again
 *         SEARCH_PULL     begin a pull; then image_search_pull_progressed(), image_search_pull_ended()
 *         SEARCH_WAIT     call again after an answer, at c->deadline or at c->paused_until
 *         SEARCH_NONE     no node has it, as far as they have answered */
#ifndef NODE_WORKER_PEER_IMAGES_IMAGE_SEARCH_H
#define NODE_WORKER_PEER_IMAGES_IMAGE_SEARCH_H

#include <stddef.h>

#include "base/attr.h"
#include "base/id.h"
#include "base/units.h"

#define SEARCH_ROUND_MAX   16
#define SEARCH_ROUND_NS    (2 * NS_PER_S)
#define SEARCH_REGISTRY_NS (5 * NS_PER_S)

enum candidate_state {
    CANDIDATE_NEW,
    CANDIDATE_ASKED,
    CANDIDATE_SILENT, /* no answer, or no connection */
    CANDIDATE_HAS_IT,
    CANDIDATE_DONE, /* does not have it, or fetching from it has failed */
};

struct candidate {
    struct id node;
    enum candidate_state state;
};

struct image_search {
    struct candidate *items;
    size_t count;
    size_t linked;        /* so many of the first have a link */
    size_t next;          /* the first that was not asked */
    size_t round_end;     /* the first of the next round */
    mono_ns deadline;     /* of the present round */
    bool may_pull;        /* SEARCH_PULL is allowed and has not come yet */
    mono_ns paused_until; /* for that pull */
};

enum search_step { SEARCH_ASK, SEARCH_FETCH, SEARCH_PULL, SEARCH_WAIT, SEARCH_NONE };

/* Copies `nodes`; the first `linked` of them have a link.  -ENOMEM */
NODISCARD int image_search_init(struct image_search *c, const struct id *nodes, size_t count,
                                size_t linked);
void image_search_deinit(struct image_search *c);

/* For a question that is not worth a new link. A small cluster is still asked whole. */
void image_search_stay_near(struct image_search *c);

enum search_step image_search_next(struct image_search *c, mono_ns now, struct id *node);

enum candidate_answer { ANSWER_YES, ANSWER_NO, ANSWER_NONE /* it could not be asked */ };
void image_search_answer(struct image_search *c, const struct id *node,
                         enum candidate_answer answer);

/* For a reference with a digest, which means the same at nodes and registries. Else no SEARCH_PULL comes. */
void image_search_allow_pull(struct image_search *c);
void image_search_pull_progressed(struct image_search *c);
void image_search_pull_ended(struct image_search *c);

/* How many have not answered. */
size_t image_search_silent_count(const struct image_search *c);

#endif /* NODE_WORKER_PEER_IMAGES_IMAGE_SEARCH_H */
