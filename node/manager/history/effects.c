/* Works out from the tasks which services the loss of a node has interrupted, and for how long.
 *
 * The tasks keep the times at which they started and ended. So nothing has to be measured while the
 * outage lasts, and a leader that was elected because of the loss gives the same answer. */
#include "node/manager/history/effects.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "node/manager/claims/claims.h"
#include "node/manager/explain/outage.h"
#include "node/manager/history/span.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/plan/nodes.h"

#define NAMED_MAX 3 /* stacks, and volumes; a notice has room for no more */
/* A node that is marked as down this soon after the loss may have failed at the same moment. */
#define SAME_FAULT_NS (15 * (int64_t)NS_PER_S)

static void append(struct errmsg *to, const char *format, ...) PRINTF_LIKE(2, 3);

static void append(struct errmsg *to, const char *format, ...)
{
    const size_t len = strlen(to->text);
    va_list args;

    va_start(args, format);
    (void)vsnprintf(to->text + len, sizeof(to->text) - len, format, args);
    va_end(args);
}

/* --- One service */

static bool ran_at(const struct task *t, wall_ns at)
{
    return t->running_since != 0 && t->running_since <= at &&
           (!task_state_is_terminal(t->status.state) || t->status.timestamp > at);
}

/* Returns until when a task on another node has served after the loss; INT64_MAX: through the loss. */
static wall_ns covered_until(const struct lost_node *l, const struct task *t)
{
    const struct node *n = store_node(l->store, &t->node_id);
    const struct notice *state;
    wall_ns cut_at;

    if (!ran_at(t, l->cut_at) || n == NULL)
        return l->cut_at;
    if (t->status.cause != TASK_CAUSE_MACHINE &&
        (!node_is_down(n) || n->status.since - SAME_FAULT_NS > l->cut_at))
        return INT64_MAX;
    state = history_newest(l->history, NOTICE_NODE, &n->id);
    cut_at = MAX(state == NULL ? 0 : state->memo.cut_at, l->cut_at);
    return cut_at - SAME_FAULT_NS > l->cut_at ? INT64_MAX : cut_at;
}

enum harm harm_to(const struct lost_node *l, const struct service *service, struct absence *away)
{
    bool was_here = false, has_started = false, serves = false;
    struct service_counts count;
    struct store_iter it;

    if (l->cut_at == 0 || service_is_job(&service->spec))
        return HARM_NONE;
    *away = (struct absence){ l->cut_at, INT64_MAX };
    STORE_EACH_OF_SERVICE (&it, l->store, &service->id, t) {
        const bool is_here = id_equal(&t->node_id, &l->node->id);

        if (!is_here)
            away->from = MAX(away->from, covered_until(l, t));
        was_here = was_here || (is_here && ran_at(t, l->cut_at));
        serves = serves || outage_task_serves(l->store, t);
        if (t->running_since > l->cut_at) {
            has_started = true;
            away->until = MIN(away->until, t->running_since);
        } else if (is_here && outage_task_serves(l->store, t)) { /* it has outlived the loss */
            away->until = MIN(away->until, MAX(l->back_at, l->cut_at));
        }
    }
    if (away->from > l->cut_at && away->from >= away->until)
        return HARM_NONE;
    health_count_tasks(l->store, service, &count);
    if (!was_here || (serves && away->until == INT64_MAX) || (!serves && count.due == 0))
        return HARM_NONE;
    return serves ? HARM_PASSED : has_started ? HARM_FAILS : HARM_LASTS;
}

/* --- Stacks */

/* The interrupted services of one stack, or one service outside any stack. */
struct interruption {
    const struct service *worst;
    enum harm harm;
    struct absence away;
    size_t count;
};

static int add_to_group(struct omap *groups, const struct service *service, enum harm harm,
                        struct absence away)
{
    const char *key = str_or(stack_of(&service->spec), service->id.text);
    struct interruption *g = omap_open_record(groups, slice_of_str(key), sizeof(*g));

    if (g == NULL)
        return -ENOMEM;
    if (harm > g->harm || (harm == g->harm && away.until > g->away.until))
        *g = (struct interruption){ service, harm, away, harm == g->harm ? g->count : 0 };
    g->count += harm == g->harm;
    return 0;
}

/* Owners know their site by its host name, which is often that of another service of the stack. */
static void name_site(const struct store *s, const struct service *service, struct errmsg *out)
{
    const char *stack = stack_of(&service->spec);
    struct https_host room;
    const char *host = outage_host_name(service, &room);
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, other)
        if (host == NULL && stack[0] != '\0' && strcmp(stack_of(&other->spec), stack) == 0)
            host = outage_host_name(other, &room);
    if (host != NULL)
        append(out, " of %.60s", host);
    else if (stack[0] != '\0')
        append(out, " of stack %.60s", stack);
}

static void describe_group(const struct lost_node *l, const struct interruption *g,
                           struct errmsg *out)
{
    const bool is_one = g->count == 1;

    append(out, " Service %.63s", g->worst->spec.name);
    if (!is_one)
        append(out, " and %zu more", g->count - 1);
    name_site(l->store, g->worst, out);
    if (g->harm == HARM_PASSED)
        append(out, " %s away for %s %s, and %s again.", is_one ? "was" : "were",
               l->is_undated ? "at least" : "about", span_text(g->away.until - g->away.from).text,
               is_one ? "works" : "work");
    else
        append(out, " %s away%s.", is_one ? "is" : "are",
               g->harm == HARM_FAILS ? " again after a new start" : "");
}

/* What is still away comes first, because only a few stacks are named. */
static void describe_groups(const struct lost_node *l, const struct omap *groups,
                            struct effects *out)
{
    size_t named = 0;

    for (enum harm harm = HARM_LASTS; harm > HARM_NONE; harm--) {
        for (const struct omap_node *n = omap_first(groups); n != NULL; n = omap_next(n)) {
            const struct interruption *g = omap_value(n);

            if (g->harm != harm)
                continue;
            if (out->waiting == NULL && harm != HARM_PASSED)
                out->waiting = g->worst;
            if (harm == HARM_PASSED)
                out->recovered_at = MAX(out->recovered_at, g->away.until);
            if (named++ < NAMED_MAX)
                describe_group(l, g, &out->text);
        }
    }
    if (named > NAMED_MAX)
        append(&out->text, " %zu more stacks or services were interrupted.", named - NAMED_MAX);
}

/* --- Volumes */

static bool is_mounted_here(const struct lost_node *l, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, l->store, &l->node->id, t)
        for (size_t i = 0; i < t->volumes.count; i++)
            if (id_equal(&t->volumes.items[i].id, &v->id))
                return true;
    return false;
}

/* A volume that no task has used fails over too. Its former holder stays its mirror for some time. */
static bool has_failed_over(const struct lost_node *l, const struct volume *v)
{
    return l->cut_at != 0 && v->last_move.is_failover && str_is_empty(v->last_move.error) &&
           v->last_move.ended_at >= l->cut_at && !id_equal(&v->node_id, &l->node->id) &&
           (is_mounted_here(l, v) || id_equal(volume_mirror_node(v), &l->node->id));
}

static void describe_failovers(const struct lost_node *l, struct errmsg *out)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, l->store, OBJECT_VOLUME, struct volume, v) {
        if (!has_failed_over(l, v) || count++ >= NAMED_MAX)
            continue;
        append(out, " Volume %.63s has failed over to %.63s", v->name, str_or_empty(v->node_name));
        if (!str_is_empty(volume_missing_writes(v)))
            append(out, "; %.80s may be missing", volume_missing_writes(v));
        append(out, ".");
    }
    if (count > NAMED_MAX)
        append(out, " %zu more volumes have failed over.", count - NAMED_MAX);
}

struct effects effects_describe(const struct lost_node *l)
{
    struct omap groups = { 0 }, judged = { 0 };
    struct effects out = { 0 };
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, l->store, &l->node->id, t) {
        const struct service *service = store_service(l->store, &t->service_id);
        enum harm harm;
        struct absence away = { 0 };

        if (service == NULL || omap_get(&judged, id_slice(&service->id)) != NULL)
            continue;
        harm = harm_to(l, service, &away);
        if (omap_add_record(&judged, id_slice(&service->id), 1) == NULL ||
            (harm != HARM_NONE && add_to_group(&groups, service, harm, away) < 0))
            out.is_incomplete = true;
    }
    describe_groups(l, &groups, &out);
    describe_failovers(l, &out.text);
    omap_free_records(&groups);
    omap_free_records(&judged);
    return out;
}

void effects_add_if_away(const struct lost_node *l, const struct service *service,
                         struct effects *to)
{
    const struct revision *present = revision_present(service);
    struct service_counts count;

    health_count_tasks(l->store, service, &count);
    if (count.ready > 0 || count.due == 0 || service_is_job(&service->spec) ||
        (present != NULL && present->made_at > l->cut_at))
        return;
    to->waiting = service;
    describe_group(l, &(struct interruption){ service, HARM_LASTS, .count = 1 }, &to->text);
}

/* --- Advice */

static void name_risks(const struct lost_node *l, const struct cluster_health *health,
                       struct errmsg *out)
{
    size_t volumes = 0, services = 0, addresses = 0;
    const char *joint = "";
    struct errmsg risks = { "" };

    for (size_t i = 0; i < health->findings.count; i++) {
        const enum finding_kind kind = health->findings.items[i].kind;
        const struct volume *v = store_volume(l->store, &health->findings.items[i].subject);

        /* That finding also stands for a volume that has both copies, but cannot fail over. */
        volumes += kind == FINDING_MIRROR_BEHIND && volume_lacks_copy(v);
        services += kind == FINDING_SERVICE_NOT_CONVERGED;
        addresses += kind == FINDING_ADDRESS_STUCK;
    }
    if (finding_find(health, FINDING_NO_SPARE_MANAGER, NULL) != NULL) {
        append(&risks, "the loss of another manager would stop all changes");
        joint = "; ";
    }
    if (volumes > 0) {
        append(&risks, "%s%zu mirrored volume%s only one copy", joint, volumes,
               volumes == 1 ? " has" : "s have");
        joint = "; ";
    }
    if (addresses > 0) {
        append(&risks, "%sa floating address cannot move", joint);
        joint = "; ";
    }
    if (services > 0)
        append(&risks, "%s%zu service%s tasks", joint, services,
               services == 1 ? " lacks" : "s lack");
    if (risks.text[0] != '\0')
        append(out, " While %.63s is away, %s.", node_name(l->node), risks.text);
}

struct errmsg effects_advise(const struct lost_node *l, const struct effects *effects,
                             const struct cluster_health *health)
{
    const char *name = node_name(l->node);
    struct errmsg out = { "" };

    if (effects->waiting != NULL) {
        const struct finding *why =
            finding_find(health, FINDING_SERVICE_NOT_CONVERGED, &effects->waiting->id);

        if (l->back_at == 0)
            append(&out, "Bring %.63s back, or see ", name);
        append(&out, "%s`shoal service why %s`", l->back_at == 0 ? "" : "See ",
               effects->waiting->spec.name);
        append(&out, why == NULL ? ".%s" : ". It says: %.400s", why == NULL ? "" : why->message);
    } else if (l->back_at == 0) {
        append(&out, "Nothing to do now.");
        name_risks(l, health, &out);
        append(&out, " If %.63s is lost for good, run ", name);
        if (l->node->manager != NULL)
            append(&out, "`shoal node demote %.63s` and ", name);
        append(&out, "`shoal node rm %.63s`.", name);
    }
    return out;
}
