/* chaos/scenario/record.c - Arrays that grow. */
#include "chaos/scenario/record.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/array.h"

const char *node_state_text(enum node_state s)
{
    static const char *const texts[NODE_STATE_COUNT] = {
        "no power", "stopped", "no answer",     "no quorum", "worker",
        "follower", "leader",  "reported down", "no member",
    };

    return texts[s];
}

static const struct {
    const char *name, *text, *needs;
} rules[RULE_COUNT] = {
    [RULE_WRITES] = { "writes", "Shoal's own store keeps what it has acknowledged",
                      "needs 'load writes'" },
    [RULE_REGISTER] = { "register", "Shoal's own store is linearizable", "needs 'load register'" },
    [RULE_TASKS] = { "tasks", "no task runs twice, except start-first or cut off without a volume",
                     "no task of a replicated service was seen" },
    [RULE_ADDRESSES] = { "addresses", "no address is used twice",
                         "needs two tasks with an address" },
    [RULE_RECOVERY] = { "recovery", "nodes and replicas are back in time",
                        "no phase was completed" },
    [RULE_REQUESTS] = { "requests", "no more requests are lost than allowed",
                        "needs clients, and 'expect' with lost=, outage= or write-outage=" },
    [RULE_CRASH] = { "crashes", "no daemon stops by itself", "needs a lab" },
    [RULE_ENCRYPTED] = { "encrypted", "nothing readable passes between nodes",
                         "needs HTTP requests between nodes of a lab" },
    [RULE_LEFTOVERS] = { "leftovers", "nodes use no more than before",
                         "needs a lab with as many tasks and nodes at the end as at the start" },
    [RULE_DATA_LOST] = { "data-lost", "no acknowledged value of yours is lost",
                         "needs 'data SERVICE write', and a list at the end" },
    [RULE_DATA_RESURRECTED] = { "data-resurrected",
                                "no missing or refused value of yours comes back",
                                "needs 'data SERVICE write', and a list at the end" },
    [RULE_DATA_DUPLICATED] = { "data-duplicated", "no value of yours is stored twice",
                               "needs 'data SERVICE write', and a list at the end" },
    [RULE_DATA_REGISTER] = { "data-register", "your register is linearizable",
                             "needs 'data SERVICE get' and 'set'" },
    [RULE_VOLUME_WRITER] = { "volume-writer", "a volume has one writer",
                             "no replica with a volume was seen" },
    [RULE_VOLUME_EMPTY] = { "volume-empty",
                            "no task starts on an empty or old volume while its data is elsewhere",
                            "no task with a claimed volume was replaced" },
    [RULE_HEALTH] = { "health", "doctor and /health notice when requests fail for long",
                      "no requests failed for 20 s" },
    [RULE_FSCK] = { "fsck", "the file systems of mirrored volumes have no errors",
                    "needs 'fsck NODES'" },
    [RULE_OWNER] = { "owner",
                     "the owner is told of each long outage, and of nothing in a quiet run",
                     "needs 'owner', and an outage of 20 s or no fault" },
};

const char *rule_needs(enum rule r)
{
    return rules[r].needs;
}

const char *rule_name(enum rule r)
{
    return rules[r].name;
}

const char *rule_text(enum rule r)
{
    return rules[r].text;
}

void record_deinit(struct record *r)
{
    free(r->states);
    free(r->ops);
    free(r->faults);
    free(r->findings);
    free(r->replicas);
    free(r->runs);
    free(r->opinions);
    free(r->notices);
    free(r->harms);
    free(r->sweep);
    *r = (struct record){ 0 };
}

/* Room for one more item; NULL: out of memory. */
static void *extend(struct record *r, void **items, size_t *count, size_t *cap, size_t size)
{
    if (array_reserve(items, cap, *count + 1, size) < 0) {
        r->incomplete = true;
        return NULL;
    }
    return (char *)*items + size * (*count)++;
}

#define EXTEND(r, what) \
    extend(r, (void **)&(r)->what##s, &(r)->what##_count, &(r)->what##_cap, sizeof(*(r)->what##s))

void record_state(struct record *r, const struct record_state *s)
{
    struct record_state *added;

    for (size_t i = r->state_count; i-- > 0;)
        if (r->states[i].node == s->node) {
            if (r->states[i].state == s->state)
                return;
            break;
        }
    added = EXTEND(r, state);
    if (added != NULL)
        *added = *s;
}

void record_op(struct record *r, const struct record_op *op)
{
    struct record_op *added = EXTEND(r, op);

    if (added != NULL)
        *added = *op;
}

static const struct record_replicas *last_replicas(const struct record *r, size_t service)
{
    for (size_t i = r->replicas_count; i-- > 0;)
        if (r->replicas[i].service == service)
            return &r->replicas[i];
    return NULL;
}

void record_replicas(struct record *r, const struct record_replicas *c)
{
    const struct record_replicas *last = last_replicas(r, c->service);
    struct record_replicas *added;

    if (last != NULL && last->running == c->running && last->wanted == c->wanted &&
        last->is_unknown == c->is_unknown)
        return;
    added = extend(r, (void **)&r->replicas, &r->replicas_count, &r->replicas_cap, sizeof(*added));
    if (added != NULL)
        *added = *c;
}

void record_replicas_unknown(struct record *r, mono_ns at)
{
    for (size_t s = 0; s < r->service_count; s++) {
        const struct record_replicas *last = last_replicas(r, s);

        if (last != NULL)
            record_replicas(r, &(struct record_replicas){ at, last->service, last->running,
                                                          last->wanted, .is_unknown = true });
    }
}

size_t record_fault(struct record *r, const struct record_fault *f)
{
    struct record_fault *added = EXTEND(r, fault);

    if (added != NULL)
        *added = *f;
    return r->fault_count - 1;
}

void record_finding(struct record *r, enum rule rule, mono_ns at, const char *format, ...)
{
    struct record_finding *added = EXTEND(r, finding);
    va_list args;

    if (added == NULL)
        return;
    added->rule = rule;
    added->at = added->caused = at;
    va_start(args, format);
    (void)vsnprintf(added->text, sizeof(added->text), format, args); /* cut is fine */
    va_end(args);
}

void record_blame(struct record *r, mono_ns caused)
{
    if (r->finding_count > 0)
        r->findings[r->finding_count - 1].caused = caused;
}

bool record_run(struct record *r, const struct record_run *run)
{
    struct record_run *added = EXTEND(r, run);

    if (added != NULL)
        *added = *run;
    return added != NULL;
}

void record_opinion(struct record *r, const struct record_opinion *o)
{
    struct record_opinion *added = EXTEND(r, opinion);

    if (added != NULL)
        *added = *o;
}

void record_notice(struct record *r, const struct record_notice *n)
{
    struct record_notice *added = EXTEND(r, notice);

    if (added != NULL)
        *added = *n;
}

void record_harm(struct record *r, const struct record_harm *h)
{
    struct record_harm *added = EXTEND(r, harm);

    if (added != NULL)
        *added = *h;
}

void record_checked(struct record *r, enum rule rule, const char *format, ...)
{
    char *scope = r->scopes[rule];
    size_t len = strlen(scope), size = sizeof(r->scopes[rule]);
    va_list args;

    r->checked |= 1U << rule;
    if (len > 0 && len + 2 < size)
        len += (size_t)snprintf(scope + len, size - len, "; ");
    va_start(args, format);
    (void)vsnprintf(scope + len, size - len, format, args); /* cut is fine */
    va_end(args);
}

mono_ns record_load_began(const struct record *r)
{
    return r->phase_count == 0 ? r->began : r->phases[0].began;
}

double record_seconds(const struct record *r, mono_ns at)
{
    return (double)(MAX(at, record_load_began(r)) - record_load_began(r)) / (double)NS_PER_S;
}

const struct record_fault *record_fault_before(const struct record *r, mono_ns at)
{
    for (size_t i = r->fault_count; i-- > 0;)
        if (r->faults[i].began <= at && r->faults[i].failure[0] == '\0')
            return &r->faults[i];
    return NULL;
}

const char *service_title(const struct record *r, const char *name)
{
    size_t len = r->stack_prefix == NULL ? 0 : strlen(r->stack_prefix);

    return len > 0 && strncmp(name, r->stack_prefix, len) == 0 ? name + len : name;
}

size_t record_findings_of(const struct record *r, enum rule rule)
{
    size_t count = 0;

    for (size_t i = 0; i < r->finding_count; i++)
        count += r->findings[i].rule == rule;
    return count;
}

const struct record_finding *record_earliest_finding(const struct record *r)
{
    const struct record_finding *first = NULL;

    for (size_t i = 0; i < r->finding_count; i++)
        if (first == NULL || r->findings[i].at < first->at)
            first = &r->findings[i];
    return first;
}
