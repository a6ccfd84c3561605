/* Explains why no node suits a task, by counting the nodes that each filter of the scheduler excludes. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "node/manager/explain/impl.h"
#include "node/manager/scheduler/constraint.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/host_access.h"

#define AMOUNT_TEXT_MAX 32

/* --- Counting */

static struct resources reserved(const struct task *t)
{
    const struct resources *r = t->spec.resources == NULL ? NULL : t->spec.resources->reservations;

    return r == NULL ? (struct resources){ 0 } : *r;
}

static enum why_filter_kind kind_of_unready(const struct node *n)
{
    if (n->status.state != NODE_READY || n->description.stopped || n->description.is_departing)
        return WHY_FILTER_DOWN;
    return n->spec.availability == AVAILABILITY_DRAIN ? WHY_FILTER_DRAINED : WHY_FILTER_PAUSED;
}

static enum why_filter_kind kind_of(const struct filter_result *v, const struct task *t)
{
    switch (v->filter) {
    case FILTER_READY:
        return kind_of_unready(v->node);
    case FILTER_ACCESS:
        return WHY_FILTER_ACCESS;
    case FILTER_RESOURCES:
        if (generic_pool_lacks(&v->generic, t) != NULL)
            return WHY_FILTER_GENERIC;
        return reserved(t).memory_bytes > v->memory_left ? WHY_FILTER_MEMORY : WHY_FILTER_CPU;
    case FILTER_CONSTRAINT:
        return WHY_FILTER_CONSTRAINT;
    case FILTER_PLATFORM:
        return WHY_FILTER_PLATFORM;
    case FILTER_HOST_PORT:
        return WHY_FILTER_HOST_PORT;
    case FILTER_MAX_REPLICAS:
        return WHY_FILTER_REPLICAS;
    case FILTER_DISK:
        return WHY_FILTER_DISK;
    case FILTER_CONDITION:
        return WHY_FILTER_CONDITION;
    case FILTER_COUNT:
        break;
    }
    return WHY_FILTER_NONE;
}

static const char *failing_constraint(const struct filter_result *v, const struct task *t)
{
    return v->filter == FILTER_CONSTRAINT
               ? constraints_refusing(&t->spec.placement->constraints, v->node)
               : NULL;
}

/* The generic resource or option that the node lacks; NULL: it is excluded for another reason. */
static const char *lacking(const struct filter_result *v, const struct task *t,
                           char option[ALLOW_OPTION_MAX])
{
    const struct generic_resource *r = generic_pool_lacks(&v->generic, t);

    if (v->filter == FILTER_ACCESS &&
        host_access_is_denied(&t->spec, &v->node->description, option))
        return option;
    return v->filter == FILTER_RESOURCES && r != NULL ? generic_kind(r) : NULL;
}

/* NULL: not counted yet. */
static struct why_filter *find_filter(struct why_reason *r, enum why_filter_kind kind,
                                      const char *constraint, const char *lacks)
{
    for (size_t i = 0; i < r->filters.count; i++) {
        struct why_filter *f = &r->filters.items[i];

        if (f->kind == kind && (constraint == NULL || strcmp(f->constraint, constraint) == 0) &&
            (lacks == NULL || strcmp(f->lacks, lacks) == 0))
            return f;
    }
    return NULL;
}

static void note_port(struct explainer *e, struct why_filter *f, const struct filter_result *v,
                      const struct task *t)
{
    const struct port *port = NULL;
    const struct task *holder = schedule_port_holder(&e->p, t, v->node, &port);
    const struct service *s = holder == NULL ? NULL : plan_get_service(&e->p, &holder->service_id);
    const char *name = s != NULL ? s->spec.name : holder != NULL ? holder->service_name : NULL;

    f->port = port == NULL ? 0 : port->published_port;
    explain_text(e, &f->service, "%s", str_or_empty(name));
}

/* The node becomes the example of its filter. */
static void note_node(struct explainer *e, struct why_filter *f, const struct filter_result *v,
                      const struct task *t)
{
    f->node_id = v->node->id;
    explain_text(e, &f->node, "%s", explain_node_name(v->node));
    if (f->kind == WHY_FILTER_MEMORY || f->kind == WHY_FILTER_CPU) {
        f->wanted = f->kind == WHY_FILTER_MEMORY ? reserved(t).memory_bytes : reserved(t).nano_cpus;
        f->left = MAX(f->kind == WHY_FILTER_MEMORY ? v->memory_left : v->cpus_left, 0);
    } else if (f->kind == WHY_FILTER_GENERIC) {
        const struct generic_resource *wanted = generic_pool_lacks(&v->generic, t);

        f->wanted = generic_amount(wanted);
        f->left = generic_pool_left(&v->generic, generic_kind(wanted));
    } else if (f->kind == WHY_FILTER_REPLICAS) {
        f->wanted = (int64_t)t->spec.placement->max_replicas;
    } else if (f->kind == WHY_FILTER_HOST_PORT) {
        note_port(e, f, v, t);
    }
}

static bool has_more(const struct why_filter *f, const struct filter_result *v)
{
    return (f->kind == WHY_FILTER_MEMORY && v->memory_left > f->left) ||
           (f->kind == WHY_FILTER_CPU && v->cpus_left > f->left) ||
           (f->kind == WHY_FILTER_GENERIC && generic_pool_left(&v->generic, f->lacks) > f->left);
}

static void count_result(struct explainer *e, struct why_reason *r, const struct filter_result *v,
                         const struct task *t)
{
    char option[ALLOW_OPTION_MAX];
    const char *constraint = failing_constraint(v, t), *lacks = lacking(v, t, option);
    struct why_filter *f = find_filter(r, kind_of(v, t), constraint, lacks);

    if (f == NULL) {
        if (r->filters.count == WHY_FILTERS_MAX)
            return;
        f = LIST_ADD(&r->filters);
        if (f == NULL) {
            e->p.err = -ENOMEM;
            return;
        }
        f->kind = kind_of(v, t);
        explain_text(e, &f->constraint, "%s", str_or_empty(constraint));
        explain_text(e, &f->lacks, "%s", str_or_empty(lacks));
        note_node(e, f, v, t);
    } else if (has_more(f, v)) {
        note_node(e, f, v, t);
    }
    f->nodes++;
}

/* --- Sentences */

static const char *memory_text(int64_t bytes, char out[AMOUNT_TEXT_MAX])
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
    double amount = (double)bytes;
    size_t unit = 0;

    while (amount >= 1024 && unit + 1 < ARRAY_LEN(units)) {
        amount /= 1024;
        unit++;
    }
    (void)snprintf(out, AMOUNT_TEXT_MAX, "%.4g %s", amount, units[unit]);
    return out;
}

static const char *cpus_text(int64_t nano_cpus, char out[AMOUNT_TEXT_MAX])
{
    (void)snprintf(out, AMOUNT_TEXT_MAX, "%.4g", (double)nano_cpus / 1e9);
    return out;
}

static void describe_resources(struct explainer *e, struct why_filter *f)
{
    bool memory = f->kind == WHY_FILTER_MEMORY;
    const char *(*text)(int64_t, char *) = memory ? memory_text : cpus_text;
    char wanted[AMOUNT_TEXT_MAX], left[AMOUNT_TEXT_MAX];

    explain_text(e, &f->message,
                 "not enough %s on %" PRIu64 " node%s: each task reserves %s, %s has the most free "
                 "(%s)",
                 memory ? "memory" : "CPUs", f->nodes, f->nodes == 1 ? "" : "s",
                 text(f->wanted, wanted), f->node, text(f->left, left));
}

static void describe_lack(struct explainer *e, struct why_filter *f, size_t all)
{
    explain_text(e, &f->message,
                 "not enough %s on %" PRIu64 " of %zu nodes: each task reserves %" PRId64
                 ", %s has the most free (%" PRId64 ")",
                 f->lacks, f->nodes, all, f->wanted, f->node, f->left);
}

static void describe_platform(struct explainer *e, struct why_filter *f, size_t all,
                              const struct task *t)
{
    const struct node *example = plan_get_node(&e->p, &f->node_id);
    const char *has = example == NULL ? NULL : example->description.platform.architecture;

    explain_text(e, &f->message,
                 "the image is for %s, not for the platform of %" PRIu64
                 " of %zu nodes (for example "
                 "%s: %s)",
                 t->spec.placement->platforms.items[0].architecture, f->nodes, all, f->node,
                 str_or(has, "unknown"));
}

static void describe_filter(struct explainer *e, struct why_filter *f, size_t all,
                            const struct task *t)
{
    const char *be = f->nodes == 1 ? "is" : "are";

    switch (f->kind) {
    case WHY_FILTER_NONE:
        explain_text(e, &f->message, "%" PRIu64 " of %zu nodes %s suitable (for example %s)",
                     f->nodes, all, be, f->node);
        return;
    case WHY_FILTER_DOWN:
    case WHY_FILTER_DRAINED:
    case WHY_FILTER_PAUSED:
        explain_text(e, &f->message, "%" PRIu64 " of %zu nodes %s %s (for example %s)", f->nodes,
                     all, be, enum_text(&why_filter_kind_names, (int)f->kind), f->node);
        return;
    case WHY_FILTER_CPU:
    case WHY_FILTER_MEMORY:
        describe_resources(e, f);
        return;
    case WHY_FILTER_GENERIC:
        describe_lack(e, f, all);
        return;
    case WHY_FILTER_ACCESS:
        explain_text(e, &f->message,
                     "the daemon needs the option %s on %" PRIu64 " of %zu nodes (for example %s)",
                     f->lacks, f->nodes, all, f->node);
        return;
    case WHY_FILTER_CONSTRAINT:
        explain_text(e, &f->message,
                     "constraint %s excludes %" PRIu64 " of %zu nodes (for example %s)",
                     f->constraint, f->nodes, all, f->node);
        return;
    case WHY_FILTER_PLATFORM:
        describe_platform(e, f, all, t);
        return;
    case WHY_FILTER_HOST_PORT:
        explain_text(e, &f->message,
                     "host port %" PRIu32 " is in use on %" PRIu64
                     " of %zu nodes (on %s by service "
                     "%s)",
                     f->port, f->nodes, all, f->node, str_or_empty(f->service));
        return;
    case WHY_FILTER_CONDITION:
        explain_text(
            e, &f->message, "%" PRIu64 " of %zu nodes %s in a bad condition (on %s: %s)", f->nodes,
            all, be, f->node,
            condition_text(condition_worst(&plan_get_node(&e->p, &f->node_id)->status.conditions))
                .text);
        return;
    case WHY_FILTER_DISK:
        explain_text(e, &f->message,
                     "the disk is full on %" PRIu64 " of %zu nodes (for example %s)", f->nodes, all,
                     f->node);
        return;
    case WHY_FILTER_REPLICAS:
        explain_text(e, &f->message,
                     "%" PRIu64 " of %zu nodes already %s the maximum of %" PRId64
                     " task%s per node (for example %s)",
                     f->nodes, all, f->nodes == 1 ? "runs" : "run", f->wanted,
                     f->wanted == 1 ? "" : "s", f->node);
        return;
    }
}

/* The filter that excludes most nodes comes first. */
static int compare_filters(const void *a, const void *b)
{
    const struct why_filter *x = a, *y = b;

    if (x->nodes != y->nodes)
        return x->nodes > y->nodes ? -1 : 1;
    return x->kind < y->kind ? -1 : x->kind > y->kind;
}

static bool fits_somewhere(const struct why_reason *r)
{
    for (size_t i = 0; i < r->filters.count; i++)
        if (r->filters.items[i].kind == WHY_FILTER_NONE)
            return true;
    return false;
}

static void describe_all(struct explainer *e, struct why_reason *r, size_t all)
{
    char text[1024];
    size_t used = 0;

    text[0] = '\0';
    for (size_t i = 0; i < r->filters.count && used < sizeof(text); i++)
        used += (size_t)snprintf(text + used, sizeof(text) - used, "%s%s", i == 0 ? "" : "; ",
                                 r->filters.items[i].message);
    if (all == 0)
        explain_text(e, &r->message, "no suitable node: the cluster has no node for this task");
    else
        explain_text(e, &r->message, "no suitable node: %.*s", EXPLAIN_ERR(text));
}

void explain_placement(struct explainer *e, struct why_reason *r, const struct task *t)
{
    struct filter_results v = { 0 };

    if (e->schedule == NULL)
        e->schedule = schedule_new(&e->p);
    if (e->schedule != NULL)
        v = schedule_filter_results(e->schedule, &e->p, t);
    for (size_t i = 0; i < v.count && e->p.err == 0; i++)
        count_result(e, r, &v.items[i], t);
    for (size_t i = 0; i < r->filters.count && e->p.err == 0; i++)
        describe_filter(e, &r->filters.items[i], v.count, t);
    if (e->p.err < 0)
        return;
    if (r->filters.count > 1)
        qsort(r->filters.items, r->filters.count, sizeof(r->filters.items[0]), compare_filters);
    if (fits_somewhere(r)) {
        r->code = WHY_WAITS_FOR_MANAGERS;
        explain_text(e, &r->message, "waiting to be scheduled");
    } else {
        r->code = WHY_NO_SUITABLE_NODE;
        describe_all(e, r, v.count);
    }
}
