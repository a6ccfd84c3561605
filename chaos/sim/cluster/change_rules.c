/* chaos/sim/cluster/change_rules.c - The rules of changes: each gets a true outcome, none that the cluster
 * makes costs a working task, a job that must not be restarted runs once, a deploy finishes or
 * reverts. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/sys/clock.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/stacks/stacks.h"

#define TALLY_NAME(constant, text) text,
const char *const tally_names[TALLIES] = { TALLY_LIST(TALLY_NAME) };

enum { IMAGES_LEN = 64 };

struct change_rules {
    struct sim_run *runs; /* that have begun */
    size_t run_count;
    char good[IMAGES_LEN];          /* the images that a failed deploy has to bring back */
    uint64_t revision;              /* of MIX_SERVICE */
    bool is_done, replaces_servers; /* that revision */
};

void change_rules_init(struct world *w)
{
    w->change_rules = calloc(1, sizeof(*w->change_rules));
    CHECK(w->change_rules != NULL);
}

void change_rules_deinit(struct world *w)
{
    free(w->change_rules->runs);
    free(w->change_rules);
}

/* --- An outcome in bounded time: that in which the healed cluster has to settle */

const char *outcomes_unsettled(struct daemon *leader)
{
    static char why[OUTCOME_REASON_LEN_MAX + 128];
    const struct store *store = manager_store(manager_of(leader));
    const struct stack *st = stack_named(store, MIX_STACK);
    struct sim_loop *before = loop_enter(&leader->loop);
    wall_ns now = clock_wall();
    struct store_iter it;

    loop_leave(before);
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s) {
        struct change_outcome v;

        CHECK(outcome_read(store, now, s, 0, &v) == 0);
        if (v.state != OUTCOME_IN_PROGRESS)
            continue;
        (void)snprintf(why, sizeof(why), "the change of %s has no outcome: %s", s->spec.name,
                       v.reason);
        return why;
    }
    return st != NULL && stack_is_deploying(st) ? "the deploy has no outcome" : NULL;
}

/* --- At most once */

void check_runs_once(struct computer *c, const struct sim_container *k)
{
    struct change_rules *r = c->world->change_rules;

    if (!k->runs_once)
        return;
    for (size_t i = 0; i < r->run_count; i++)
        if (id_equal(&r->runs[i].service, &k->run.service) &&
            id_equal(&r->runs[i].node, &k->run.node) && r->runs[i].slot == k->run.slot &&
            r->runs[i].iteration == k->run.iteration)
            world_fail(c->world, "%u: task %.6s repeats a job that must not be restarted", c->index,
                       k->task.text);
    /* NOLINTNEXTLINE(bugprone-suspicious-realloc-usage): a failure ends the program */
    r->runs = realloc(r->runs, (r->run_count + 1) * sizeof(*r->runs));
    CHECK(r->runs != NULL);
    r->runs[r->run_count++] = k->run;
    c->world->result.tallies[TALLY_JOB_STARTS]++;
}

/* --- No working task is given up. Judged by what the managers know: they cannot see a crash on a node
 * that is cut off. */

static bool serves(const struct store *store, const struct task *t)
{
    const struct node *n = store_node(store, &t->node_id);

    return t->status.state == TASK_RUNNING && t->status.healthy && n != NULL &&
           n->status.state != NODE_DOWN && n->status.state != NODE_DISCONNECTED;
}

/* Started is not working. The time is the container's own, not the one that was reported. */
static bool works(const struct world *w, const struct store *store, const struct service *s,
                  const struct task *t)
{
    const struct computer *c = computer_by_id(w, &t->node_id);
    const struct sim_container *k = c == NULL ? NULL : container_find(c, t->id.text);

    return serves(store, t) &&
           (k == NULL || w->clock.now >= k->started + (mono_ns)*s->spec.update->monitor);
}

/* A drain does not wait for ever. */
static bool is_overdue(const struct service *s, const struct task *old, const struct task *next)
{
    const int64_t *deadline = s->spec.update->progress_deadline;

    return next->succession.cause == REPLACE_DRAIN && deadline != NULL &&
           old->updated_at >= next->succession.since + *deadline;
}

static const struct canary_status *canary_before(const struct store_changes *changes,
                                                 const struct service *s)
{
    for (size_t i = 0; i < changes->count; i++)
        if (changes->items[i].kind == OBJECT_SERVICE && changes->items[i].before != NULL &&
            id_equal(&changes->items[i].before->id, &s->id))
            return object_service(changes->items[i].before)->canary;
    return s->canary;
}

/* `old` was told to stop. Either its slot has another task that works, or the slot is one too many. */
static void check_stop(struct world *w, const struct store *store,
                       const struct store_changes *changes, const struct task *old)
{
    const struct service *s = store_service(store, &old->service_id);
    const struct canary_status *canary;
    uint64_t serving = 0, live = 0; /* a bit for each slot */
    struct store_iter it;

    if (s == NULL || s->pending_delete || s->spec.mode.replicated == NULL ||
        s->spec.update->order != ORDER_START_FIRST || old->spec.container->mounts.count > 0 ||
        !works(w, store, s, old) || store_node(store, &old->node_id)->description.is_departing)
        return;
    w->result.tallies[TALLY_STOPS]++;
    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        /* An update may replace the successor in the entry that ends the drain's wait. */
        if (t->updated_at == old->updated_at && id_equal(&t->succession.old_id, &old->id) &&
            is_overdue(s, old, t))
            return;
        if (!task_is_live(t))
            continue;
        if (t->slot == old->slot && (works(w, store, s, t) || is_overdue(s, old, t)))
            return;
        live |= UINT64_C(1) << t->slot % 64;
        serving |= (uint64_t)serves(store, t) << t->slot % 64;
    }
    canary = canary_before(changes, s);
    if (canary != NULL && old->spec_version > canary->base_version)
        return; /* a canary is one more than the replicas, and the next one may take its slot */
    if (live >> old->slot % 64 & 1)
        world_fail(w, "task %.6s of %s works, and is stopped before its successor does",
                   old->id.text, s->spec.name);
    else if ((uint64_t)__builtin_popcountll(canary != NULL ? live : serving) <
             service_replicas(&s->spec))
        world_fail(w, "task %.6s of %s works, and is stopped though too few others do",
                   old->id.text, s->spec.name);
}

/* --- "Done" means that the wanted tasks run the wanted spec, as far as the managers know */

static bool has_wanted_spec(const struct service *s, const struct task *t)
{
    return strcmp(t->spec.container->image, s->spec.task.container->image) == 0 &&
           t->ports.items[0].target_port == s->spec.endpoint->ports.items[0].target_port;
}

static bool replaces_servers(const struct world *w, const struct store *store,
                             const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        const struct computer *c = computer_by_id(w, &t->node_id);
        const struct sim_container *k = c == NULL ? NULL : container_find(c, t->id.text);

        if (k != NULL && k->state == CONTAINER_RUNNING && task_is_live(t) &&
            !has_wanted_spec(s, t) && works(w, store, s, t))
            return true;
    }
    return false;
}

/* A task that has exited with 0 may stay so, unless its version does that in place of serving. */
static void check_done(struct world *w, const struct store *store)
{
    const struct service *s = object_service(store_find_name(store, OBJECT_SERVICE, MIX_SERVICE));
    struct change_rules *r = w->change_rules;
    struct change_outcome outcome;
    uint64_t slots = 0; /* a bit for each */
    struct store_iter it;

    if (s == NULL || (r->revision == s->spec_version && r->is_done))
        return;
    if (r->revision != s->spec_version)
        r->replaces_servers = replaces_servers(w, store, s);
    r->revision = s->spec_version;
    CHECK(outcome_read(store, clock_wall(), s, s->spec_version, &outcome) == 0);
    r->is_done = outcome.state == OUTCOME_DONE;
    if (!r->is_done)
        return;
    w->result.tallies[TALLY_DONE]++;
    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        bool runs = task_is_live(t) && t->status.state == TASK_RUNNING;
        bool rests =
            t->status.state == TASK_COMPLETE && t->spec.restart->condition != RESTART_ANY &&
            !(r->replaces_servers && strstr(t->spec.container->image, IMAGE_THAT_QUITS) != NULL);

        if (runs && !has_wanted_spec(s, t))
            world_fail(w, "revision %" PRIu64 " is done, but task %.6s runs another spec",
                       r->revision, t->id.text);
        slots |= (uint64_t)((runs || rests) && has_wanted_spec(s, t)) << t->slot % 64;
    }
    if ((uint64_t)__builtin_popcountll(slots) < service_replicas(&s->spec))
        world_fail(w, "revision %" PRIu64 " is done, but only %d of %" PRIu64 " replicas run it",
                   r->revision, __builtin_popcountll(slots), service_replicas(&s->spec));
}

/* --- No update takes a serving task from a node that has yet to fetch the new image */

static void check_prepulled(struct world *w, const struct store *store, const struct task *next)
{
    const struct task *old = store_task(store, &next->succession.old_id);
    const struct service *s = store_service(store, &next->service_id);
    const struct node *n = old == NULL ? NULL : store_node(store, &old->node_id);
    const struct computer *c = n == NULL ? NULL : computer_by_id(w, &n->id);
    const char *image = next->spec.container->image;
    bool is_retry = next->succession.since != next->status.timestamp;

    if (next->succession.cause != REPLACE_UPDATE || is_retry || s == NULL || c == NULL ||
        !serves(store, old) || !node_takes_tasks(n) || !service_suits_node(s, n) ||
        strcmp(old->spec.container->image, image) == 0)
        return;
    w->result.tallies[TALLY_PREPULLS]++;
    if (omap_get(&c->images, slice_of_str(image)) == NULL)
        world_fail(w, "task %.6s of %s is replaced before its node has the image %s", old->id.text,
                   s->spec.name, image);
}

/* --- A deploy finishes or reverts */

static void read_images(const struct store *store, char out[IMAGES_LEN])
{
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < MIX_STACK_SERVICES; i++) {
        const struct service *s =
            object_service(store_find_name(store, OBJECT_SERVICE, mix_stack_services[i]));

        if (s != NULL && !s->pending_delete)
            len += (size_t)snprintf(out + len, IMAGES_LEN - len, "%.15s ",
                                    s->spec.task.container->image);
    }
}

static void check_deploy(struct world *w, const struct store *store, const struct stack *before,
                         const struct stack *st)
{
    const struct stack_revision *last = stack_last(st);
    char images[IMAGES_LEN], *good = w->change_rules->good;

    read_images(store, images);
    sim_trace_line(&w->trace, w->clock.now, "   deploy %" PRIu64 " of %s: %s, has %s%s",
                   last->number, last->token, enum_text(&outcome_state_names, (int)last->state),
                   images, str_or_empty(last->reason));
    if (before == NULL || before->good != st->good)
        (void)snprintf(good, IMAGES_LEN, "%s", st->good == 0 ? "" : images);
    if (before == NULL || !stack_is_deploying(before) || stack_is_deploying(st))
        return;
    w->result.tallies[last->state == OUTCOME_DONE          ? TALLY_DEPLOYS_DONE
                      : last->state == OUTCOME_ROLLED_BACK ? TALLY_DEPLOYS_REVERTED
                                                           : TALLY_DEPLOYS_FAILED]++;
    if (last->state == OUTCOME_DONE &&
        (strncmp(last->token, images, strlen(images)) != 0 || last->token[strlen(images)] != '#'))
        world_fail(w, "the deploy of %s is done, but the stack has %s", last->token, images);
    if (last->state == OUTCOME_ROLLED_BACK && strcmp(images, good) != 0)
        world_fail(w, "a deploy is rolled back to %sinstead of %s", images,
                   str_or(good, "nothing"));
    if (last->state == OUTCOME_FAILED && !st->deploy.is_undoing)
        world_fail(w, "a deploy has failed, and no rollback was tried: %s", last->reason);
}

/* --- Each entry of the log, once */

static void note_service(struct world *w, const struct service *before, const struct service *s)
{
    const struct update_status *was = before->update_status, *is = s->update_status;
    uint64_t *tallies = w->result.tallies;

    sim_trace_line(&w->trace, w->clock.now, "   service %s, revision %" PRIu64 " with %s: %s",
                   s->spec.name, s->spec_version, s->spec.task.container->image,
                   is == NULL ? "" : str_or_empty(is->message));
    tallies[TALLY_REVERTS] += s->spec_version != before->spec_version &&
                              s->revisions.items[s->revisions.count - 1].cause == REVISION_REVERT;
    tallies[TALLY_HOLDS] += update_obstacle(s) != NULL && update_obstacle(before) == NULL;
    tallies[TALLY_PAUSES] +=
        is != NULL && is->state == UPDATE_PAUSED && (was == NULL || was->state != UPDATE_PAUSED);
    tallies[TALLY_SCHEDULED_RUNS] +=
        s->schedule != NULL && s->spec_version == before->spec_version &&
        s->job_status->last_execution != before->job_status->last_execution;
}

void check_change_rules(struct world *w, const struct store *store,
                        const struct store_changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct store_change *c = &changes->items[i];

        if (c->kind == OBJECT_STACK && c->after != NULL)
            check_deploy(w, store, object_stack(c->before), object_stack(c->after));
        if (c->kind == OBJECT_SERVICE && c->before == NULL && c->after != NULL)
            w->result.tallies[TALLY_CHECKS] += !id_is_none(&object_service(c->after)->checks);
        if (c->kind == OBJECT_TASK && c->before == NULL && c->after != NULL) {
            check_prepulled(w, store, object_task(c->after));
            check_new_task(w, store, changes, object_task(c->after));
        }
        if (c->before == NULL || c->after == NULL)
            continue;
        check_budget(w, store, changes, c);
        if (c->kind == OBJECT_SERVICE)
            note_service(w, object_service(c->before), object_service(c->after));
        if (c->kind == OBJECT_NODE)
            w->result.tallies[TALLY_DRAINS] +=
                object_node(c->after)->spec.availability == AVAILABILITY_DRAIN &&
                object_node(c->before)->spec.availability != AVAILABILITY_DRAIN;
        if (c->kind == OBJECT_TASK && task_is_live(object_task(c->before)) &&
            !task_is_live(object_task(c->after)))
            check_stop(w, store, changes, object_task(c->after));
    }
    check_done(w, store);
}
