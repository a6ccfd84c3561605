/* node/worker/peer/images/image_search.c - Chooses the nodes to ask for an image, and the one to fetch it
 * from. */
#include "node/worker/peer/images/image_search.h"

#include <errno.h>
#include <stdlib.h>

int image_search_init(struct image_search *c, const struct id *nodes, size_t count, size_t linked)
{
    *c = (struct image_search){ .items = calloc(count + 1, sizeof(*c->items)),
                                .count = count,
                                .linked = linked };
    if (c->items == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++)
        c->items[i].node = nodes[i];
    return 0;
}

void image_search_deinit(struct image_search *c)
{
    free(c->items);
    *c = (struct image_search){ .items = NULL };
}

void image_search_stay_near(struct image_search *c)
{
    if (c->count > SEARCH_ROUND_MAX)
        c->count = MIN(c->linked, (size_t)SEARCH_ROUND_MAX);
}

static struct candidate *find_state(const struct image_search *c, enum candidate_state state)
{
    for (size_t i = 0; i < c->next; i++)
        if (c->items[i].state == state)
            return &c->items[i];
    return NULL;
}

static enum search_step ask_next(struct image_search *c, struct id *node)
{
    c->items[c->next].state = CANDIDATE_ASKED;
    *node = c->items[c->next++].node;
    return SEARCH_ASK;
}

static size_t round_size(const struct image_search *c)
{
    size_t size = c->next == 0 ? c->linked : c->next;

    if (c->count <= SEARCH_ROUND_MAX || size == 0)
        return SEARCH_ROUND_MAX;
    return MIN(size, (size_t)SEARCH_ROUND_MAX);
}

enum search_step image_search_next(struct image_search *c, mono_ns now, struct id *node)
{
    struct candidate *found = find_state(c, CANDIDATE_HAS_IT);

    if (now < c->paused_until)
        return SEARCH_WAIT;
    if (found != NULL) {
        found->state = CANDIDATE_DONE;
        *node = found->node;
        return SEARCH_FETCH;
    }
    if (c->next < c->round_end)
        return ask_next(c, node);
    if (now < c->deadline && find_state(c, CANDIDATE_ASKED) != NULL)
        return SEARCH_WAIT;
    while ((found = find_state(c, CANDIDATE_ASKED)) != NULL)
        found->state = CANDIDATE_SILENT;
    if (c->next == c->count)
        return SEARCH_NONE;
    if (c->may_pull && c->next > SEARCH_ROUND_MAX) {
        c->may_pull = false;
        c->paused_until = mono_after(now, SEARCH_REGISTRY_NS);
        return SEARCH_PULL;
    }
    c->round_end = MIN(c->next + round_size(c), c->count);
    c->deadline = mono_after(now, SEARCH_ROUND_NS);
    return ask_next(c, node);
}

void image_search_answer(struct image_search *c, const struct id *node,
                         enum candidate_answer answer)
{
    static const enum candidate_state states[] = { [ANSWER_YES] = CANDIDATE_HAS_IT,
                                                   [ANSWER_NO] = CANDIDATE_DONE,
                                                   [ANSWER_NONE] = CANDIDATE_SILENT };

    for (size_t i = 0; i < c->next; i++)
        if (id_equal(&c->items[i].node, node) &&
            (c->items[i].state == CANDIDATE_ASKED || c->items[i].state == CANDIDATE_SILENT))
            c->items[i].state = states[answer];
}

void image_search_allow_pull(struct image_search *c)
{
    c->may_pull = true;
}

void image_search_pull_progressed(struct image_search *c)
{
    c->paused_until = MONO_NEVER;
}

void image_search_pull_ended(struct image_search *c)
{
    c->paused_until = 0;
}

size_t image_search_silent_count(const struct image_search *c)
{
    size_t count = 0;

    for (size_t i = 0; i < c->next; i++)
        count += c->items[i].state == CANDIDATE_SILENT;
    return count;
}
