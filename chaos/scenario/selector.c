/* chaos/scenario/selector.c - Selectors: read from words, resolved against a cluster.
 *
 *     selector = term { "and" term }
 *     term     = [ amount ] role [ "of" replicas ] | [ amount ] aim | SERVICE.SLOT | hN
 *     amount   = NUMBER | NUMBER% | "all" | "half" | "minority" | "majority"
 *     role     = leader | follower | manager | worker | node | others, or their plurals
 *     replicas = SERVICE | SERVICE.SLOT
 *     aim      = ( "primary" | "secondary" | "secondaries" ) "of" SERVICE | "holder" "of" VOLUME */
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

    if (strcmp(word, "all") == 0 || strcmp(word, "half") == 0)
        *t =
            (struct selector_term){ .amount = AMOUNT_PERCENT, .number = word[0] == 'a' ? 100 : 50 };
    else if (strcmp(word, "minority") == 0)
        t->amount = AMOUNT_MINORITY;
    else if (strcmp(word, "majority") == 0)
        t->amount = AMOUNT_MAJORITY;
    else if (!take_uint(&end, 0, 100, &number))
        return false;
    else if (strcmp(end, "%") == 0)
        *t = (struct selector_term){ .amount = AMOUNT_PERCENT, .number = (unsigned)number };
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

/* AIM_NONE: the word is none of those that "of NAME" completes. */
static enum aim_kind aim_of_word(const char *word)
{
    if (strcmp(word, "primary") == 0)
        return AIM_PRIMARY;
    if (strcmp(word, "secondary") == 0 || strcmp(word, "secondaries") == 0)
        return AIM_SECONDARY;
    return strcmp(word, "holder") == 0 ? AIM_HOLDER : AIM_NONE;
}

int aim_parse(struct aim *a, char *const *words, size_t count, size_t *at, struct errmsg *why)
{
    const bool has_of = *at + 1 < count && strcmp(words[*at + 1], "of") == 0;
    const char *name, *dot;
    uint64_t slot = 0;

    *a = (struct aim){ .kind = has_of ? aim_of_word(words[*at]) : AIM_ANY };
    if (a->kind == AIM_NONE)
        return errmsg_set(why, ERR_INVALID,
                          "primary, secondary or holder must stand before 'of', not '%s'",
                          words[*at]);
    *at += has_of ? 2 : 0;
    if (*at >= count)
        return errmsg_set(why, ERR_INVALID, "the name of a %s is missing",
                          a->kind == AIM_HOLDER ? "volume" : "service");
    name = words[(*at)++];
    dot = a->kind == AIM_ANY ? strchr(name, '.') : NULL;
    if (strlen(name) >= sizeof(a->name))
        return errmsg_set(why, ERR_INVALID, "the name '%s' is too long", name);
    if (dot != NULL && (dot == name || !parse_uint(dot + 1, 1, UINT32_MAX, &slot)))
        return errmsg_set(why, ERR_INVALID,
                          "a replica is a service and a slot from 1, such as db.2, not '%s'", name);
    memcpy(a->name, name, dot == NULL ? strlen(name) : (size_t)(dot - name));
    a->kind = dot == NULL ? a->kind : AIM_SLOT;
    a->slot = (unsigned)slot;
    return 0;
}

static int parse_aimed_term(struct selector_term *t, bool has_amount, char *const *words,
                            size_t count, size_t *at, struct errmsg *why)
{
    const char *word = words[*at];

    t->role = SELECT_NODE;
    if (!has_amount && strcmp(word, "secondaries") == 0)
        t->amount = AMOUNT_PERCENT, t->number = 100;
    if (aim_parse(&t->aim, words, count, at, why) < 0)
        return ERR_INVALID;
    return t->aim.kind != AIM_ANY
               ? 0
               : errmsg_set(why, ERR_INVALID, "'of' and a name must follow '%s'", word);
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
    if (aim_of_word(words[*at]) != AIM_NONE || strchr(words[*at], '.') != NULL)
        return parse_aimed_term(t, has_amount, words, count, at, why);
    if (!has_amount && (t->node = parse_named(words[*at])) > 0)
        t->role = SELECT_NAMED;
    else if (!parse_role(words[*at], t, has_amount))
        return errmsg_set(why, ERR_INVALID,
                          "nodes must be leader, follower, manager, worker, node, others, a name "
                          "such as h1, or such as db.2, node of db or primary of db, not '%s'",
                          words[*at]);
    if (++*at >= count || strcmp(words[*at], "of") != 0)
        return 0;
    ++*at;
    return aim_parse(&t->aim, words, count, at, why);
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

bool aim_fits(const struct aim *a, const struct placed *p)
{
    if ((a->kind == AIM_HOLDER) == (p->kind == PLACED_REPLICA) ||
        (strcmp(a->name, p->name) != 0 && strcmp(a->name, p->full_name) != 0))
        return false;
    return a->kind == AIM_SLOT        ? a->slot == p->slot
           : a->kind == AIM_PRIMARY   ? p->is_primary
           : a->kind == AIM_SECONDARY ? !p->is_primary
                                      : true;
}

uint64_t aim_nodes(const struct aim *a, const struct cluster_view *view)
{
    struct aim primary = *a;
    uint64_t nodes = 0, spared = 0;

    primary.kind = AIM_PRIMARY;
    for (size_t i = 0; i < view->placed_count; i++) {
        const struct placed *p = &view->placed[i];

        nodes |= (uint64_t)aim_fits(a, p) << p->node;
        spared |= (uint64_t)(a->kind == AIM_SECONDARY && aim_fits(&primary, p)) << p->node;
    }
    return nodes & ~spared;
}

const struct placed *aim_draw(const struct aim *a, const struct cluster_view *view, struct prng *p)
{
    const struct placed *drawn = NULL;
    uint64_t seen = 0;

    for (size_t i = 0; i < view->placed_count; i++)
        if (aim_fits(a, &view->placed[i]) && prng_below(p, ++seen) == 0)
            drawn = &view->placed[i];
    return drawn;
}

/* A machine that is no member has no role. It is among the `others`, as it may join meanwhile. */
static bool fits(const struct selector_term *t, const struct cluster_view *view, size_t node)
{
    bool manager = view->nodes[node].manager, leader = view->nodes[node].leader;

    if (t->aim.kind != AIM_NONE && (aim_nodes(&t->aim, view) >> node & 1) == 0)
        return false;
    if (view->spares >> node & 1 && t->role != SELECT_OTHERS && t->role != SELECT_NAMED)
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
