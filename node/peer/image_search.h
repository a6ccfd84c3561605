/* node/peer/image_search.h - Which node to ask for an image next, and which to fetch it from. Pure.
 *
 * All other nodes are candidates, in the order given: nearest first. They are asked in rounds, each
 * as large as all before it together, up to SEARCH_ROUND_MAX. A round
 * is over when all its nodes have answered, or after SEARCH_ROUND_NS; an answer that comes later
 * still counts. As soon as one node has the image it is fetched from there, and if that fails, the
 * search continues.
 *
 *     while ((step = image_search_next(c, now, &peer)) != ..)
 *         SEARCH_ASK      ask `peer`; then image_search_answer()
 *         SEARCH_FETCH    fetch from `peer`; if that fails, call again
 *         SEARCH_WAIT     call again after an answer or at c->deadline
 *         SEARCH_NONE     no node has it, as far as they have answered */
#ifndef NODE_PEER_IMAGE_SEARCH_H
#define NODE_PEER_IMAGE_SEARCH_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"
#include "base/id.h"
#include "base/units.h"

#define SEARCH_ROUND_MAX 16
#define SEARCH_ROUND_NS  (2 * NS_PER_S)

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
    size_t first_round; /* its size; SEARCH_ROUND_MAX unless the owner lowers it */
    size_t next;        /* the first that was not asked */
    size_t round_end;   /* the first of the next round */
    mono_ns deadline;   /* of the present round */
};

enum search_step { SEARCH_ASK, SEARCH_FETCH, SEARCH_WAIT, SEARCH_NONE };

/* Copies `nodes`.  -ENOMEM */
NODISCARD int image_search_init(struct image_search *c, const struct id *nodes, size_t count);
void image_search_deinit(struct image_search *c);

enum search_step image_search_next(struct image_search *c, mono_ns now, struct id *node);

enum candidate_answer { ANSWER_YES, ANSWER_NO, ANSWER_NONE /* it could not be asked */ };
void image_search_answer(struct image_search *c, const struct id *node,
                         enum candidate_answer answer);

/* How many have not answered. */
size_t image_search_silent_count(const struct image_search *c);

#endif /* NODE_PEER_IMAGE_SEARCH_H */
