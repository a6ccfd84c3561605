/* Checks whether an upgrade or a reboot can begin. Every node is asked before any node is
 * changed, and the answer of a single node can refuse the whole run. */
#include <string.h>

#include "base/err.h"
#include "node/manager/maintenance/impl.h"
#include "node/shared/release/release.h"

#define ANSWER_WAIT_NS (30 * NS_PER_S)
/* A new leader needs some time to hear from all managers. */
#define MANAGERS_WAIT_NS (5 * NS_PER_S)

static bool has_answered(const struct watch *w)
{
    return w->answer.verb == COMMAND_DESCRIBE;
}

static bool has_target(const struct round *r, const char *version)
{
    return r->next.action == MAINTENANCE_UPGRADE &&
           strcmp(str_or_empty(version), r->next.target) == 0;
}

static void choose_file(struct round *r, struct node_step *v, const char *description)
{
    const char *names[MAINTENANCE_FILES_MAX] = { NULL };
    char why[RELEASE_WHY_CAP] = "the node's description of its system cannot be read";
    struct release_machine machine;
    int chosen = ERR_MALFORMED;

    for (size_t i = 0; i < r->next.files.count; i++)
        names[i] = r->next.files.items[i].name;
    if (release_machine_parse(slice_of_str(description), &machine))
        chosen = release_choose(&machine, names, r->next.files.count, why);
    if (chosen < 0)
        node_step_enter(r, v, NODE_STEP_FAILED, why);
    else
        v->file = (uint32_t)chosen;
}

static void evaluate_silence(struct round *r, struct node_step *v, const struct node *n)
{
    if (node_manages(n) && r->next.action == MAINTENANCE_UPGRADE)
        node_step_enter(r, v, NODE_STEP_FAILED,
                        "this manager does not answer; see its daemon's log");
    else if (node_is_down(n) && has_target(r, n->description.engine.version))
        node_step_enter(r, v, NODE_STEP_UNNEEDED, "the node is down, and already had this version");
    else
        node_step_enter(r, v, NODE_STEP_SKIPPED,
                        node_is_down(n) ? "the node is down" : "the node does not answer");
}

static void evaluate_node(struct round *r, struct node_step *v, const struct watch *w)
{
    const struct node *n = store_node(r->store, &v->node_id);
    const struct maintenance_answer *a = &w->answer;

    if (n == NULL)
        node_step_enter(r, v, NODE_STEP_UNNEEDED, "the node was removed");
    else if (!has_answered(w))
        evaluate_silence(r, v, n);
    else if (a->outcome == COMMAND_PENDING)
        node_step_enter(r, v, NODE_STEP_FAILED,
                        "an earlier installation has not ended; try again later");
    else if (has_target(r, a->version))
        node_step_enter(r, v, NODE_STEP_UNNEEDED, "");
    else if (a->outcome != COMMAND_DONE)
        node_step_enter(r, v, a->outcome == COMMAND_DECLINED ? NODE_STEP_SKIPPED : NODE_STEP_FAILED,
                        str_or_empty(a->message));
    else if (node_manages(n) && store_the_cluster(r->store)->spec.encryption.auto_lock)
        node_step_enter(
            r, v, NODE_STEP_SKIPPED,
            "with autolock the daemon would wait for `shoal unlock`; upgrade or reboot this "
            "manager by hand");
    else if (r->next.action == MAINTENANCE_UPGRADE)
        choose_file(r, v, str_or_empty(a->machine));
}

static bool needs_all_managers(const struct round *r)
{
    for (size_t i = 0; i < r->next.steps.count; i++) {
        const struct node *n = store_node(r->store, &r->next.steps.items[i].node_id);

        if (n != NULL && node_manages(n))
            return true;
    }
    return false;
}

static bool awaits_answers(const struct round *r)
{
    for (size_t i = 0; i < r->next.steps.count; i++) {
        const struct node *n = store_node(r->store, &r->next.steps.items[i].node_id);

        if (n != NULL && !node_is_down(n) && !has_answered(&r->watches[i]))
            return true;
    }
    return false;
}

void check_nodes(struct round *r)
{
    const struct node *lost = needs_all_managers(r) ? round_unreachable_manager(r) : NULL;
    mono_ns waited = r->host->now - r->watches[0].since;

    if (lost != NULL && waited >= MANAGERS_WAIT_NS)
        round_halt(r,
                   "manager %s is unreachable, so restarting another could cost the majority; "
                   "bring it back, or demote it",
                   node_name(lost));
    if (!round_is_halted(r) && (lost != NULL || (waited < ANSWER_WAIT_NS && awaits_answers(r))))
        return;
    for (size_t i = 0; i < r->next.steps.count && !round_is_halted(r); i++)
        evaluate_node(r, &r->next.steps.items[i], &r->watches[i]);
    r->next.state = round_is_halted(r) ? MAINTENANCE_REFUSED : MAINTENANCE_RUNNING;
}
