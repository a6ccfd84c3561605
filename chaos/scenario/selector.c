/* chaos/scenario/selector.c - Selectors: read from words, resolved against a cluster.
 *
 *     selector = term { "and" term }
 *     term     = [ NUMBER | NUMBER% | "all" | "half" | "minority" | "majority" ] role
 *              | "node" "of" SERVICE | hN
 *     role     = leader | follower | manager | worker | node | others, or their plurals */
#include "chaos/scenario/selector.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"

static const struct {
    const char *singular, *plural;
    enum selector_role role;
} roles[] = {
    { "leader", "leaders", SELECT_LEADER },    { "follower", "followers", SELECT_FOLLOWER },
    { "manager", "managers", SELECT_MANAGER }, { "worker", "workers", SELECT_WORKER },
    { "node", "nodes", SELECT_NODE },          { "other", "others", SELECT_OTHERS },
};

/* "3", "30%", "all", ..; false: this word is no amount. */
static bool parse_amount(const char *word, struct selector_term *t)
{
    const char *end = word;
    uint64_t number;

    t->amount = AMOUNT_PERCENT;
    if (strcmp(word, "all") == 0)
        t->number = 100;
    else if (strcmp(word, "half") == 0)
        t->number = 50;
    else if (strcmp(word, "minority") == 0)
        t->amount = AMOUNT_MINORITY;
    else if (strcmp(word, "majority") == 0)
        t->amount = AMOUNT_MAJORITY;
    else if (!take_uint(&end, 0, 100, &number))
        return false;
    else if (strcmp(end, "%") == 0)
        t->number = (unsigned)number;
    else if (end[0] == '\0')
        *t = (struct selector_term){ .amount = AMOUNT_COUNT, .number = (unsigned)number };
    else
        return false;
    return true;
}

/* "h3"; 0: no such name. */
static unsigned parse_named(const char *word)
{
    uint64_t number;

    if (word[0] != 'h' || word[1] == '0' || !parse_uint(word + 1, 1, CLUSTER_NODES_MAX, &number))
        return 0;
    return (unsigned)number;
}

static bool parse_role(const char *word, struct selector_term *t, bool has_amount)
{
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        bool plural = strcmp(word, roles[i].plural) == 0;

        if (!plural && strcmp(word, roles[i].singular) != 0)
            continue;
        t->role = roles[i].role;
        if (!has_amount && plural)
            t->amount = AMOUNT_PERCENT, t->number = 100;
        return true;
    }
    return false;
}

static int parse_term(struct selector_term *t, char *const *words, size_t count, size_t *at,
                      struct errmsg *why)
{
    bool has_amount = false;

    *t = (struct selector_term){ .amount = AMOUNT_COUNT, .number = 1 };
    if (*at < count && parse_amount(words[*at], t)) {
        has_amount = true;
        ++*at;
    }
    if (*at >= count)
        return errmsg_set(why, ERR_INVALID,
                          "nodes are missing: name a role such as leader, worker or 2 nodes");
    if (!has_amount && (t->node = parse_named(words[*at])) > 0)
        t->role = SELECT_NAMED;
    else if (!parse_role(words[*at], t, has_amount))
        return errmsg_set(why, ERR_INVALID,
                          "nodes must be leader, follower, manager, worker, node, others or a name "
                          "such as h1, not '%s'",
                          words[*at]);
    ++*at;
    if (*at + 1 < count && strcmp(words[*at], "of") == 0) {
        if (strlen(words[*at + 1]) >= sizeof(t->service))
            return errmsg_set(why, ERR_INVALID, "the service's name is too long");
        (void)snprintf(t->service, sizeof(t->service), "%s", words[*at + 1]);
        *at += 2;
    }
    return 0;
}

int selector_parse(struct selector *s, char *const *words, size_t count, size_t *at,
                   struct errmsg *why)
{
    int rc;

    *s = (struct selector){ 0 };
    for (;;) {
        if (s->count == SELECTOR_TERMS_MAX)
            return errmsg_set(why, ERR_INVALID, "at most %d sets of nodes can be joined by 'and'",
                              SELECTOR_TERMS_MAX);
        rc = parse_term(&s->terms[s->count++], words, count, at, why);
        if (rc < 0 || *at >= count || strcmp(words[*at], "and") != 0)
            return rc;
        ++*at;
    }
}

/* --- Against a cluster */

static bool fits(const struct selector_term *t, const struct cluster_view *view, size_t node)
{
    bool manager = view->nodes[node].manager, leader = view->nodes[node].leader;

    if (t->service[0] != '\0' && !(view->runs != NULL && view->runs(view->ctx, node, t->service)))
        return false;
    switch (t->role) {
    case SELECT_LEADER:
        return leader;
    case SELECT_FOLLOWER:
        return manager && !leader;
    case SELECT_MANAGER:
        return manager;
    case SELECT_WORKER:
        return !manager;
    case SELECT_NAMED:
        return node + 1 == t->node;
    case SELECT_NODE:
    case SELECT_OTHERS:
        break;
    }
    return true;
}

static size_t amount_of(const struct selector_term *t, size_t fitting)
{
    switch (t->amount) {
    case AMOUNT_PERCENT: /* rounded up: 10% of three nodes is one */
        return (fitting * t->number + 99) / 100;
    case AMOUNT_MINORITY:
        return fitting == 0 ? 0 : (fitting - 1) / 2;
    case AMOUNT_MAJORITY:
        return fitting / 2 + 1;
    case AMOUNT_COUNT:
        break;
    }
    return t->number;
}

static uint64_t resolve_term(const struct selector_term *t, const struct cluster_view *view,
                             uint64_t without, struct prng *p)
{
    size_t fitting[CLUSTER_NODES_MAX], count = 0, wanted;
    uint64_t chosen = 0;

    for (size_t i = 0; i < view->count; i++)
        if ((without >> i & 1) == 0 && fits(t, view, i))
            fitting[count++] = i;
    wanted = t->role == SELECT_OTHERS ? count : MIN(amount_of(t, count), count);
    for (size_t i = 0; i < wanted; i++) {
        size_t drawn = i + (size_t)prng_below(p, count - i), node = fitting[drawn];

        fitting[drawn] = fitting[i];
        chosen |= UINT64_C(1) << node;
    }
    return chosen;
}

uint64_t selector_resolve(const struct selector *s, const struct cluster_view *view,
                          uint64_t without, struct prng *p)
{
    uint64_t chosen = 0;

    for (size_t i = 0; i < s->count; i++)
        chosen |= resolve_term(&s->terms[i], view, without | chosen, p);
    return chosen;
}

uint64_t selector_resolve_both(const struct selector *a, const struct selector *b,
                               const struct cluster_view *view, struct prng *p, uint64_t *out_b)
{
    uint64_t nodes;

    if (a->count > 0 && a->terms[0].role == SELECT_OTHERS) {
        *out_b = selector_resolve(b, view, 0, p);
        return selector_resolve(a, view, *out_b, p);
    }
    nodes = selector_resolve(a, view, 0, p);
    *out_b = selector_resolve(b, view, nodes, p);
    return nodes;
}
