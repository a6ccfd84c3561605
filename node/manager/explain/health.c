/* Checks the nodes, managers, networks and services in the store for `shoal doctor`.
 *
 * A service whose tasks all run can still be in the middle of an update, so its state comes from
 * explain_service(). That costs a pass over its tasks, as counting them does. */
#include "node/manager/explain/health.h"
#include "node/manager/orchestrator/suspended.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/collections/omap.h"
#include "base/fields/fields.h"
#include "base/slice.h"
#include "base/text/scan.h"
#include "base/unconst.h"
#include "node/manager/allocator/host_networks.h"
#include "node/manager/claims/claims.h"
#include "node/manager/explain/explain.h"
#include "node/manager/explain/impl.h"
#include "node/manager/explain/outage.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/scope/scope.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/versions/cluster_version.h"
#include "node/shared/object/kernel_modules.h"
#include "node/shared/object/programs.h"
#include "node/shared/oidc/issuer.h"

#define FIRST_CONTACT_LATE_NS INT64_C(20000000000)
#define OUTAGE_MIN_NS         INT64_C(5000000000) /* a task is usually replaced sooner */

struct checkup {
    const struct store *s;
    const struct health_view *view;
    wall_ns now;
    struct cluster_health *out;
};

/* Whether a global service should have a task on the node, whatever has become of its tasks there. */
static bool is_due_on(const struct service *service, const struct node *n)
{
    return n != NULL && node_takes_tasks(n) && service_suits_node(service, n);
}

/* Whether the task waits for the next run of a periodic service, whose last run has succeeded. */
static bool rests(const struct store *s, const struct service *service, const struct task *t)
{
    const struct task *last = NULL;
    struct store_iter it;

    if (t->desired_state != TASK_READY || !restart_is_interval(service))
        return false;
    STORE_EACH_OF_SERVICE (&it, s, &service->id, other)
        if (other->slot == t->slot && (t->slot != 0 || id_equal(&other->node_id, &t->node_id)) &&
            other->running_since > (last == NULL ? 0 : last->running_since))
            last = other;
    return last != NULL && last->status.state == TASK_COMPLETE;
}

/* `kept` counts its tasks on the nodes that are up, but get no new ones. A node that is down has its own
 * finding, and counts only if the service can run nowhere else. */
static uint64_t count_nodes(const struct store *s, const struct service *service, uint64_t kept)
{
    uint64_t up = kept, down = 0;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        up += is_due_on(service, n);
        down += node_is_down(n) && service_suits_node(service, n);
    }
    return up > 0 ? up : down;
}

void health_count_tasks(const struct store *s, const struct service *service,
                        struct service_counts *out)
{
    const struct service_mode *m = &service->spec.mode;
    const struct restart_policy *restart = service->spec.task.restart;
    bool may_end = restart != NULL && restart->condition != RESTART_ANY;
    uint64_t ended = 0; /* as they should; they keep their slots */
    uint64_t kept = 0;
    struct store_iter it;

    *out = (struct service_counts){ 0 };
    STORE_EACH_OF_SERVICE (&it, s, &service->id, t) {
        const struct node *n = store_node(s, &t->node_id);
        bool is_current =
            t->job_iteration == NULL || t->job_iteration->index == service_iteration(service);
        bool is_wanted = t->desired_state <= TASK_COMPLETE;
        bool is_down = n != NULL && node_is_down(n);

        kept += m->global != NULL && is_wanted && n != NULL && !is_down && !is_due_on(service, n);
        if ((is_down && m->global != NULL) ||
            (t->status.state == TASK_RUNNING && (is_down || node_is_unconfirmed(n))))
            continue;
        out->running += is_wanted && t->status.state == TASK_RUNNING;
        out->ready += is_wanted && task_is_ready(t);
        out->due += is_wanted && !task_state_is_terminal(t->status.state);
        out->desired +=
            m->global_job != NULL && is_wanted && is_current && t->status.state != TASK_COMPLETE;
        out->completed += is_current && t->status.state == TASK_COMPLETE;
        ended += (may_end && is_wanted && t->status.state == TASK_COMPLETE) || rests(s, service, t);
    }
    if (m->replicated_job != NULL) {
        const struct replicated_job *j = m->replicated_job;
        const uint64_t *limit = j->max_concurrent;

        out->desired = limit != NULL                  ? *limit
                       : j->total_completions != NULL ? *j->total_completions
                                                      : 1;
    } else if (m->global != NULL) {
        out->desired = count_nodes(s, service, kept);
    } else if (m->global_job == NULL) {
        out->desired =
            m->replicated != NULL && m->replicated->replicas != NULL ? *m->replicated->replicas : 1;
    }
    if (!service_is_job(&service->spec) && (!service->skips_run || service_is_suspended(service)))
        out->due = out->desired - MIN(ended, out->desired);
}

/* --- Findings */

static void check_service_problems(struct checkup *c, const struct node *n)
{
    for (size_t i = 0; i < n->description.problems.services.count; i++) {
        const struct service_problem *p = &n->description.problems.services.items[i];
        const struct service *s = store_service(c->s, &p->service_id);
        struct slice message = slice_of_str(str_or_empty(p->message));
        bool is_token = slice_strip(&message, ISSUER_CANNOT_RENEW);

        if ((p->is_quarantined || is_token) && s != NULL && explain_problem_concerns(p, s))
            finding_add(c->out, is_token ? FINDING_TOKEN_NOT_RENEWED : FINDING_QUARANTINED, &s->id,
                        "service %s on %s: %s", s->spec.name, node_name(n), p->message);
    }
}

/* A node that is down explains it. */
static void check_paths(struct checkup *c, const struct node *n)
{
    const struct str_list *ids = &n->description.problems.no_path;

    for (size_t i = 0; i < ids->count; i++) {
        struct id id;
        const struct node *other =
            id_parse(slice_of_str(ids->items[i]), &id) < 0 ? NULL : store_node(c->s, &id);

        if (other == NULL || other->status.state != NODE_READY)
            continue;
        finding_add(c->out, FINDING_NO_PATH, &n->id,
                    "node %s: its containers cannot reach those of %s", node_name(n),
                    node_name(other));
        return;
    }
}

static void check_conditions(struct checkup *c, const struct node *n)
{
    static const char *const ways_out[CONDITION_KINDS] = {
        [CONDITION_LINK] =
            "run `shoal doctor` there, and allow TCP to the managers' port (default 2377)",
        [CONDITION_DISK] = "see `dmesg` there; drain the node, and repair or replace its disk",
        [CONDITION_RUNTIME] = "install that program there again",
        [CONDITION_NETWORK] = "correct the host's firewall; the daemon keeps retrying",
        [CONDITION_MEMORY] = "give its services memory limits and reservations, or add memory",
        [CONDITION_STARTS] = "`shoal service ps` has the errors of the tasks",
        [CONDITION_CLOCK] = "synchronize its clock: `timedatectl set-ntp true`",
    };

    for (enum condition_kind kind = 0; kind < CONDITION_KINDS; kind++) {
        const struct condition *found = condition_find(&n->status.conditions, kind);
        struct finding *f = NULL;

        if (found != NULL && found->is_over)
            finding_add(c->out, FINDING_NODE_RECOVERS, &n->id, "node %s: %s", node_name(n),
                        condition_text(found).text);
        else if (found != NULL)
            f = finding_add_with(
                c->out, found->effect >= EFFECT_REFUSE ? FINDING_NODE_UNFIT : FINDING_NODE_IMPAIRED,
                &n->id, PARTICULARS(ways_out[kind]), "node %s: %s", node_name(n),
                condition_text(found).text);
        if (f != NULL)
            f->is_of_link = kind == CONDITION_LINK;
    }
}

static void check_kernel(struct checkup *c, const struct node *n)
{
    const struct node_problems *problems = &n->description.problems;

    if (n->spec.availability == AVAILABILITY_DRAIN) /* a drained node gets no tasks or volumes */
        return;
    for (size_t i = 0; i < problems->missing_modules.count; i++) {
        const char *name = problems->missing_modules.items[i];
        const struct kernel_module *module = kernel_module_named(name);

        finding_add(c->out, FINDING_MODULE_MISSING, &n->id,
                    "node %s: its kernel lacks the module %s, which is needed for %s", node_name(n),
                    name, module != NULL ? module->needed_for : "a feature of a newer version");
    }
    if (!str_is_empty(problems->mirror_failure))
        finding_add(c->out, FINDING_CANNOT_MOUNT_MIRRORS, &n->id,
                    "node %s cannot mount a mirrored volume: %s", node_name(n),
                    problems->mirror_failure);
    if (problems->reserves_nothing)
        finding_add(c->out, FINDING_RESERVES_NOTHING, &n->id,
                    "node %s cannot reserve disk space for mirrored volumes, because the file "
                    "system of its state directory does not support preallocation",
                    node_name(n));
}

static void check_programs(struct checkup *c, const struct node *n)
{
    const struct str_list *missing = &n->description.problems.missing_programs;

    for (size_t i = 0; n->spec.availability != AVAILABILITY_DRAIN && i < missing->count; i++) {
        const struct outside_program *p = outside_program_named(missing->items[i]);
        const bool is_for_backups =
            p != NULL && (p->use == PROGRAM_FOR_BACKUPS || p->use == PROGRAM_FOR_SFTP);

        if (p != NULL && (!is_for_backups ||
                          volumes_have_backups(c->s, p->use == PROGRAM_FOR_SFTP ? "sftp:" : "")))
            finding_add(c->out,
                        is_for_backups ? FINDING_BACKUP_PROGRAM_MISSING : FINDING_PROGRAM_MISSING,
                        &n->id,
                        "node %s lacks the program %s, which is needed for %s (package %s with "
                        "apt, %s with dnf)",
                        node_name(n), p->names[0], p->needed_for, p->apt, p->dnf);
    }
}

static bool has_writer_of_share(const struct store *s, const struct node *n)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, s, &n->id, t)
        if (t->lease.owns_share && !task_state_is_terminal(t->status.state))
            return !n->status.have_leases_ended || !t->lease.guards_share;
    return false;
}

static void check_node(struct checkup *c, const struct node *n)
{
    bool is_manager = n->spec.role == ROLE_MANAGER;
    bool is_reachable = true;

    c->out->nodes++;
    c->out->nodes_ready += n->status.state == NODE_READY && !node_is_unconfirmed(n);
    if (n->status.state == NODE_READY) {
        check_service_problems(c, n);
        check_paths(c, n);
        check_conditions(c, n);
        check_kernel(c, n);
        check_programs(c, n);
        if (n->description.problems.disk_full)
            finding_add(c->out, FINDING_DISK_FULL, &n->id,
                        "node %s gets no new tasks: its disk is nearly full", node_name(n));
    }
    if (is_manager) {
        is_reachable = c->view->reachability(c->view->ctx, &n->id) != REACHABILITY_UNREACHABLE;
        c->out->managers++;
        c->out->managers_reachable += is_reachable;
    }
    if (!is_reachable)
        finding_add(c->out, FINDING_MANAGER_UNREACHABLE, &n->id, "manager %s is unreachable",
                    node_name(n));
    else if (n->status.state == NODE_UNKNOWN && c->now - n->created_at > FIRST_CONTACT_LATE_NS)
        finding_add(c->out, FINDING_NEVER_READY, &n->id,
                    "node %s joined, but has never become ready", node_name(n));
    else if (n->status.has_taken_over)
        finding_add(c->out, FINDING_TAKEN_OVER, &n->id,
                    "node %s has taken over from this manager and formed a new cluster, so this "
                    "manager has stopped its own tasks",
                    node_name(n));
    else if (node_is_down(n))
        finding_add(c->out, FINDING_NODE_DOWN, &n->id, "node %s is down; %s", node_name(n),
                    node_holds_volumes(c->s, &n->id)
                        ? "tasks with its volumes wait for it, the others run elsewhere"
                    : has_writer_of_share(c->s, n)
                        ? "its tasks run elsewhere once they can no longer write to their shares"
                        : "its tasks run elsewhere");
}

static void check_managers(struct checkup *c)
{
    uint64_t count = c->out->managers, reachable = c->out->managers_reachable;
    uint64_t majority = count / 2 + 1;

    if (count > 0 && reachable < majority) {
        finding_add(c->out, FINDING_NO_MAJORITY, NULL,
                    "%" PRIu64 " of %" PRIu64 " managers are reachable; changes need %" PRIu64,
                    reachable, count, majority);
        return;
    }
    if (count > 1 && reachable == majority && reachable < count)
        finding_add(c->out, FINDING_NO_SPARE_MANAGER, NULL,
                    "%" PRIu64 " of %" PRIu64 " managers are reachable: if one more fails, the "
                    "cluster accepts no changes",
                    reachable, count);
    else if (count > 0 && count % 2 == 0)
        finding_add(c->out, FINDING_EVEN_MANAGERS, NULL,
                    "%" PRIu64 " managers tolerate no more failures than %" PRIu64, count,
                    count - 1);
}

/* `owners` maps each key to the first node that was seen with it. */
static void check_key(struct omap *owners, const struct node *n, struct cluster_health *out)
{
    static const uint8_t none[sizeof(n->static_key)];
    const struct slice key = slice_of(n->static_key, sizeof(n->static_key));
    const struct node *owner = omap_get(owners, key);

    if (owner != NULL)
        finding_add_with(out, FINDING_EQUAL_KEYS, &n->id, PARTICULARS(node_name(n)),
                         "node %s has the same keys as %s, so containers' traffic to them can fail",
                         node_name(n), node_name(owner));
    else if (memcmp(key.ptr, none, key.len) != 0 && omap_set(owners, key, unconst(n)) < 0)
        out->err = -ENOMEM;
}

/* Managers come first, so that the last of them is never the one that is told to leave. */
void health_check_keys(const struct store *s, struct cluster_health *out)
{
    struct omap owners = { 0 };
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER)
            check_key(&owners, n, out);
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->spec.role != ROLE_MANAGER)
            check_key(&owners, n, out);
    omap_deinit(&owners);
}

static bool has_closed_ports(const struct node *n, const struct network *network,
                             const struct host_overlap *overlap)
{
    for (size_t i = 0; i < n->gateways.count; i++)
        if (id_equal(&n->gateways.items[i].network_id, &network->id))
            return false;
    return network->spec.ingress && overlap->kind == HOST_OVERLAP_ADDRESS;
}

/* One finding for a network, about the node that suffers most. */
static void check_overlap(struct checkup *c, const struct network *network)
{
    struct host_overlap worst = { HOST_OVERLAP_NONE, "", "" };
    bool is_ingress = network->spec.ingress, are_closed = false;
    enum finding_kind kind = is_ingress ? FINDING_INGRESS_OVERLAP : FINDING_SUBNET_OVERLAP;
    const struct node *node = NULL;
    struct store_iter it;

    STORE_EACH (&it, c->s, OBJECT_NODE, struct node, n) {
        struct host_overlap found = host_overlap_find(n, network);
        bool is_closed = has_closed_ports(n, network, &found);

        if (found.kind > worst.kind || is_closed) {
            worst = found;
            node = n;
        }
        are_closed = are_closed || is_closed;
    }
    if (node == NULL)
        return;
    if (worst.kind == HOST_OVERLAP_WIDE_ROUTE)
        kind = is_ingress ? FINDING_INGRESS_IN_ROUTE : FINDING_SUBNET_IN_ROUTE;
    finding_add(c->out, are_closed ? FINDING_INGRESS_CLOSED : kind, &node->id,
                "network %s (%s) overlaps the %s %s of node %s: %s", network->spec.name,
                worst.subnet, worst.kind == HOST_OVERLAP_ADDRESS ? "address" : "route", worst.hosts,
                node_name(node),
                are_closed   ? "published ports are closed on that node"
                : is_ingress ? "hosts and containers may not reach machines in that subnet"
                             : "its containers cannot reach machines in that subnet");
}

static void check_moves(struct checkup *c, const struct service_why *why)
{
    for (size_t i = 0; i < why->reasons.count; i++)
        if (why->reasons.items[i].code == WHY_MOVE_BLOCKED)
            finding_add(c->out, FINDING_MOVE_BLOCKED, &why->reasons.items[i].node_id,
                        "service %s: %s", why->name, why->reasons.items[i].message);
}

static void check_primary(struct checkup *c, const struct service_why *why)
{
    for (size_t i = 0; i < why->reasons.count; i++) {
        const struct why_reason *r = &why->reasons.items[i];
        enum finding_kind kind;

        if (r->code == WHY_NO_PRIMARY && why->outcome != OUTCOME_IN_PROGRESS)
            kind = FINDING_NO_PRIMARY;
        else if (r->code == WHY_SEVERAL_PRIMARIES)
            kind = FINDING_SEVERAL_PRIMARIES;
        else
            continue;
        finding_add(c->out, kind, &why->service_id, "service %s: %s", why->name, r->message);
    }
}

/* The rollback of a rotation brings back an earlier version, and later updates keep it. */
static void check_data_versions(struct checkup *c, const struct service *s, unsigned kind)
{
    struct data_reference ref;
    struct id id;

    for (size_t i = 0; data_reference_at(&s->spec.task, kind, i, &ref); i++) {
        const struct object *o =
            id_parse(slice_of_str(*ref.id), &id) < 0 ? NULL : store_get(c->s, kind, &id);

        if (o != NULL && !str_is_empty(rotation_of(kind, o)->replaced_by))
            finding_add_with(
                c->out, FINDING_REPLACED_DATA, &s->id, PARTICULARS(object_kind_text(kind)),
                "service %s uses %s, an earlier version of %s %s", s->spec.name,
                object_name(kind, o), object_kind_text(kind), rotation_of(kind, o)->replaced_by);
    }
}

/* Its task is not merely being started. */
static bool is_blocked(const struct why_reason *slot)
{
    static const enum why_code codes[] = {
        WHY_NO_FREE_PORT,  WHY_NO_FREE_ADDRESS, WHY_NO_SUITABLE_NODE, WHY_WAITS_FOR_VOLUME,
        WHY_IMAGE_MISSING, WHY_BACKS_OFF,       WHY_GIVEN_UP,
    };

    for (size_t i = 0; i < ARRAY_LEN(codes); i++)
        if (slot->code == codes[i])
            return true;
    return false;
}

static void check_readiness(struct checkup *c, const struct service *s,
                            const struct service_why *why, const char *reason)
{
    const struct outage outage = outage_of_service(c->s, s);
    const char *host = outage_host_name(s, &(struct https_host){ 0 });
    /* A first start takes time, and has its own deadline. */
    const bool is_settled = why->outcome != OUTCOME_IN_PROGRESS;
    bool are_blocked = why->slots.count > 0;
    struct service_counts count;
    enum finding_kind kind;
    const char *state;

    health_count_tasks(c->s, s, &count);
    if (count.ready > 0 || service_is_job(&s->spec))
        return;
    for (size_t i = 0; i < why->slots.count; i++)
        are_blocked = are_blocked && is_blocked(&why->slots.items[i]);
    if (is_settled && count.running > 0) {
        kind = FINDING_NONE_READY;
        state = "its tasks run, but none is ready";
    } else if (is_settled && are_blocked) {
        kind = FINDING_NONE_RUNS;
        state = "none of its tasks runs";
    } else if (outage.since != 0 && c->now - outage.since >= OUTAGE_MIN_NS) {
        kind = FINDING_NONE_SERVES;
        state = "none of its tasks serves";
    } else {
        return;
    }
    finding_add(c->out, kind, &s->id, "service %s is unreachable%s%s: %s%s%s", s->spec.name,
                host == NULL ? "" : " at ", str_or_empty(host), state,
                str_is_empty(reason) ? "" : "; ", str_or_empty(reason));
}

static void check_runs(struct checkup *c, const struct service *s)
{
    struct periodic_summary runs = periodic_summarize(s->schedule);

    if (runs.skipped > 0)
        finding_add(c->out, FINDING_JOB_HANGS, &s->id,
                    "job %s: its run has not ended, so %" PRIu64 " later run%s skipped",
                    s->spec.name, runs.skipped, runs.skipped == 1 ? " was" : "s were");
    else if (runs.has_failed)
        finding_add(c->out, FINDING_JOB_FAILED, &s->id, "job %s: its last run has failed",
                    s->spec.name);
}

static void check_service(struct checkup *c, const struct service *s)
{
    struct service_why why = { 0 };
    const char *first = NULL;
    int rc = explain_service(c->s, c->now, &s->id, &why);

    c->out->services++;
    if (rc < 0) {
        c->out->err = rc;
        return;
    }
    c->out->services_converged += why.as_desired;
    if (!why.as_desired) {
        first = why.slots.count > 0     ? why.slots.items[0].message
                : why.reasons.count > 0 ? why.reasons.items[0].message
                                        : NULL;
        finding_add(c->out, FINDING_SERVICE_NOT_CONVERGED, &s->id, "service %s: %s%s%s", why.name,
                    why.message, str_is_empty(first) ? "" : ": ", str_or_empty(first));
        check_readiness(c, s, &why, first);
    }
    if (s->schedule != NULL)
        check_runs(c, s);
    if (follow_is_wanted(&s->spec) && s->follow != NULL && s->follow->is_stuck)
        finding_add(c->out, FINDING_TAG_NOT_FOLLOWED, &s->id, "service %s: %s", s->spec.name,
                    s->follow->message);
    health_check_full_socket(s, c->out);
    check_data_versions(c, s, OBJECT_SECRET);
    check_data_versions(c, s, OBJECT_CONFIG);
    check_moves(c, &why);
    check_primary(c, &why);
    health_check_members(c->s, c->now, s, c->out);
    fields_deinit(&service_why_type, &why);
}

/* Nothing stops a plain volume from growing, so this limit is also watched. */
static void check_grant(struct checkup *c, const struct grant *g)
{
    struct grant_limits used;

    if (scope_add_up(c->s, g, &used) < 0)
        c->out->err = -ENOMEM;
    else if (used.disk > g->limits.disk)
        finding_add(
            c->out, FINDING_OVER_LIMIT, &g->id,
            "the volumes of the stack %s%s take %.0f MiB, and the limit of their grant is %.0f MiB",
            g->scope.stacks.items[0], g->scope.stacks.count > 1 ? " and others" : "",
            (double)used.disk / MIB, (double)g->limits.disk / MIB);
}

int health_check(const struct store *s, const struct health_view *view, wall_ns now,
                 struct cluster_health *out)
{
    struct cluster_health health = { .is_healthy = true, .is_unlimited = view->is_unlimited };
    struct checkup c = { .s = s, .view = view, .now = now, .out = &health };
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        check_node(&c, n);
    check_managers(&c);
    cluster_version_check(s, &health);
    health_check_keys(s, &health);
    STORE_EACH (&it, s, OBJECT_NETWORK, struct network, network)
        if (!network->pending_delete)
            check_overlap(&c, network);
    /* A canary check that has failed stays only for its logs; the checked service has the outcome. */
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (!service->pending_delete && id_is_none(&service->checks))
            check_service(&c, service);
    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        if (g->limits.disk != 0 && g->scope.stacks.count > 0)
            check_grant(&c, g);
    health_check_labels(s, &health);
    health_check_protection(s, now, &health);
    health_check_names(s, &health);
    health_check_floating(s, &health);
    health_check_survival(s, now, &health);
    if (health_check_volumes(s, now, &health) == 0 && health_check_backups(s, now, &health) == 0 &&
        health_check_stack_backups(s, now, &health) == 0 &&
        health_check_stacks(s, now, &health) == 0) {
        *out = health;
        return 0;
    }
    fields_deinit(&cluster_health_type, &health);
    return -ENOMEM;
}
