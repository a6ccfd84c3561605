/* chaos/lab/members.c - Nodes join, retire, and are removed, as an administrator would do it.
 *
 * Another fault may have taken the quorum or the node's network, so each step is tried until it works. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { LIMIT_MIN_S = 120, PAUSE_MS = 300 };

uint64_t members_changing(const struct lab *lab)
{
    uint64_t nodes = 0;

    for (size_t i = 0; i < lab->node_count; i++)
        nodes |= (uint64_t)lab->nodes[i].change.is_running << i;
    return nodes;
}

static uint64_t choose_spares(const struct lab *lab, unsigned count, char *why, size_t len)
{
    uint64_t left = lab->spares & ~members_changing(lab), chosen = 0;

    (void)snprintf(why, len, "no spare machine is left");
    for (; count > 0 && left != 0; count--) {
        chosen |= left & -left;
        left &= left - 1;
    }
    return count == 0 ? chosen : 0;
}

uint64_t members_choose(struct lab *lab, const struct scenario_fault *s, struct prng *p, char *why,
                        size_t len)
{
    const uint64_t changing = members_changing(lab), managers = lab->askable;
    uint64_t nodes;
    int left;

    if (s->kind == FAULT_JOIN)
        return choose_spares(lab, s->nodes.terms[0].number, why, len);
    nodes = selector_resolve(&s->nodes, &lab->aims.before, changing | lab->spares, p);
    left = __builtin_popcountll(managers & ~nodes);
    for (size_t i = 0; i < lab->node_count && (nodes & managers) != 0; i++)
        if (changing >> i & 1 && lab->nodes[i].change.is_manager)
            return (void)snprintf(why, len, "the managers are just changing"), 0;
    if (left == 0 || (s->kind != FAULT_RETIRE && 2 * left <= __builtin_popcountll(managers)))
        return (void)snprintf(why, len, "too few managers would be left for a majority"), 0;
    return nodes;
}

/* --- Steps */

static int run_on_node(const struct lab_change *c, const char *verb, const char *option,
                       struct errmsg *why)
{
    struct arguments a = {};

    arguments_add(&a, "node");
    arguments_add(&a, "%s", verb);
    arguments_add(&a, "%s", option);
    arguments_add(&a, "%s", c->lab->nodes[c->node].id);
    return lab_command_run(c->lab, verb, &a, why);
}

/* The node's state as managers list it: "" if they do not, and "unknown" if none answers. */
static bool is_listed_as(const struct lab_change *c, const char *state)
{
    json_auto_t *nodes = cluster_get(c->lab, "/nodes");
    const char *its = nodes == NULL ? "unknown" : "";

    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(api_text(json_array_get(nodes, i), "ID"), c->lab->nodes[c->node].id) == 0)
            its = api_text(json_array_get(nodes, i), "Status.State");
    return strcmp(its, state) == 0;
}

static int leave(const struct lab_change *c, struct errmsg *why)
{
    if (is_listed_as(c, "")) /* an earlier try has worked */
        return 0;
    if (c->kind == FAULT_RETIRE)
        return run_on_node(c, "retire", "--", why);
    if (has_open_order(c->lab, c->fault, c->node))
        return errmsg_set(why, -EAGAIN, "its disk is not erased");
    if (c->is_manager && run_on_node(c, "demote", "--", why) < 0)
        return ERR_UNAVAILABLE;
    return run_on_node(c, "rm", "--force", why);
}

static int join(const struct lab_change *c, struct errmsg *why)
{
    int rc = cluster_join(c->lab, c->node, sound_manager(c->lab), c->is_manager, why);

    return rc < 0 || is_listed_as(c, "ready")
               ? rc
               : errmsg_set(why, -EAGAIN, "it has joined, but is not ready");
}

static int insist(const struct lab_change *c,
                  int (*step)(const struct lab_change *c, struct errmsg *why), struct errmsg *why)
{
    const mono_ns until =
        mono_after(clock_mono(), MAX(c->lab->scenario->recovery, LIMIT_MIN_S * NS_PER_S));
    int rc;

    while ((rc = step(c, why)) < 0 && clock_mono() < until && !c->lab->stopping)
        lab_sleep(c->lab, PAUSE_MS * NS_PER_MS);
    return rc;
}

static void forget(struct lab *lab, struct lab_node *n)
{
    (void)pthread_mutex_lock(&lab->lock);
    n->id[0] = '\0';
    n->leads = n->manages = n->is_down = n->is_drained = false;
    (void)pthread_mutex_unlock(&lab->lock);
}

static void *change(void *ctx)
{
    struct lab_change *c = ctx;
    const bool joins = c->kind == FAULT_JOIN || c->kind == FAULT_REPLACE;
    struct lab *lab = c->lab;
    struct errmsg why = { "" };
    int rc = c->kind == FAULT_JOIN ? 0 : insist(c, leave, &why);

    if (rc == 0)
        forget(lab, &lab->nodes[c->node]);
    if (rc == 0 && joins)
        rc = insist(c, join, &why);
    if (rc == 0 && joins) {
        probes_check_node(lab, c->node);
        lab->spares &= ~(UINT64_C(1) << c->node);
        lab->askable |= (uint64_t)c->is_manager << c->node;
    }
    fault_end(lab, c->fault, rc, &why);
    c->is_running = false;
    return NULL;
}

static void wait_for(struct lab_change *c)
{
    if (c->has_thread)
        (void)pthread_join(c->thread, NULL); /* cannot fail for a thread of ours */
    c->has_thread = false;
}

/* Clients stop using the node at once, as they would if it were taken out of a load balancer. */
void member_change(struct lab *lab, const struct scenario_fault *s, size_t node, size_t fault)
{
    struct lab_change *c = &lab->nodes[node].change;
    const uint64_t bit = UINT64_C(1) << node;
    struct errmsg why;
    int rc;

    wait_for(c);
    *c = (struct lab_change){ .lab = lab, .kind = s->kind, .node = node, .fault = fault };
    c->is_manager = s->kind == FAULT_JOIN ? s->nodes.terms[0].role == SELECT_MANAGER
                                          : (lab->askable & bit) != 0;
    c->is_running = true;
    lab->spares |= bit;
    lab->askable &= ~bit;
    (void)pthread_mutex_lock(&lab->lock);
    lab->nodes[node].was_drained |= s->kind == FAULT_RETIRE;
    (void)pthread_mutex_unlock(&lab->lock);
    rc = -pthread_create(&c->thread, NULL, change, c);
    c->has_thread = rc == 0;
    if (rc == 0)
        return;
    c->is_running = false;
    fault_end(lab, fault, errmsg_system(&why, rc, "cannot start a thread"), &why);
}

void members_end(struct lab *lab)
{
    for (size_t i = 0; i < lab->node_count; i++)
        wait_for(&lab->nodes[i].change);
}
