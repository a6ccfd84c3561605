/* Queues the nodes' reports, merges them into a pass's plan, and says which may be acknowledged. */
#include "node/manager/control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/list.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/text/endpoint.h"
#include "node/manager/liveness/conditions.h"
#include "node/manager/liveness/liveness.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/plan/plan.h"
#include "node/manager/policy/policies.h"
#include "node/manager/reconcile/control_impl.h"
#include "node/manager/reconcile/report_bounds.h"
#include "node/manager/reconcile/times.h"
#include "node/manager/reconcile/work_queue.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"
#include "node/shared/store/survey.h"

#define REPORTS_MAX       65536 /* waiting for a pass */
#define PASS_REPORTED_MAX 256   /* objects that reports change in one pass */

static struct reporter *open_reporter(struct control *c, const struct id *node)
{
    struct reporter *r = omap_get(&c->reporters, id_slice(node));

    if (r != NULL)
        return r;
    r = omap_add_record(&c->reporters, id_slice(node), sizeof(*r));
    if (r == NULL)
        return NULL;
    r->node = *node;
    list_init(&r->untold);
    return r;
}

int control_reported(struct control *c, const struct id *node, const struct report *r,
                     struct control_time now)
{
    struct queued_report *q;
    int rc;

    if (c->report_count >= REPORTS_MAX)
        return ERR_FULL;
    q = calloc(1, sizeof(*q));
    if (q == NULL)
        return -ENOMEM;
    rc = fields_copy(&report_type, r, &q->report);
    if (rc < 0) {
        free(q);
        return rc;
    }
    report_bound(&q->report);
    q->node = *node;
    list_push_back(&c->reports, &q->link);
    c->report_count++;
    c->nodes_dirty = true;
    /* A node sends its description with each new link. */
    if (r->description != NULL || !liveness_is_alive(c->liveness, node))
        control_heard(c, node, CONTROL_ALIVE, now);
    return 0;
}

void control_saw_clock(struct control *c, const struct id *node, wall_ns time,
                       struct control_time now)
{
    conditions_saw_clock(&c->conditions, node, time, now.mono);
    control_mark_nodes(c);
    if (id_equal(node, &c->cfg.node_id)) { /* if its clock was set, all waits have another length */
        c->all_dirty = true;
        c->stacks.due = 0;
    }
}

void control_measured(struct control *c, const struct store *s, const struct id *node,
                      const struct task_load_list *loads, struct control_time now)
{
    for (size_t i = 0; c->started && i < loads->count; i++)
        autoscaler_measured(&c->policies.autoscaler, s, node, &loads->items[i], now.mono);
}

bool control_next_ack(struct control *c, struct id *node, uint64_t *sequence)
{
    struct list *link = list_pop_front(&c->untold);
    const struct reporter *r;

    if (link == NULL)
        return false;
    r = CONTAINER_OF(link, struct reporter, untold);
    *node = r->node;
    *sequence = r->in_log;
    return true;
}

uint64_t control_acknowledged(const struct control *c, const struct id *node)
{
    const struct reporter *r = omap_get(&c->reporters, id_slice(node));

    return r == NULL ? 0 : r->in_log;
}

/* States only go forward; the same state may have new details. */
static void merge_status(struct control *c, struct plan *p, const struct id *node,
                         const struct reported *r)
{
    const struct task *seen = plan_get_task(p, &r->task_id);
    struct task_status status, bounded = r->status; /* borrows */
    struct task *t;

    if (seen == NULL || !id_equal(&seen->node_id, node) || r->status.state < seen->status.state)
        return;
    bounded.timestamp = times_of_status(seen, &r->status, p->now.wall);
    if (fields_equal(&task_status_type, &seen->status, &bounded))
        return;
    if (conditions_saw_task(&c->conditions, p, seen, &r->status))
        control_mark_nodes(c);
    t = plan_edit_task(p, &r->task_id);
    if (t == NULL || fields_copy(&task_status_type, &bounded, &status) < 0) {
        p->err = -ENOMEM;
        return;
    }
    if (status.state >= TASK_RUNNING && t->running_since == 0 && status.state == TASK_RUNNING)
        t->running_since = status.timestamp;
    /* The tasks that wait get their share of its room in this pass, together with its successor. */
    if (task_holds_resources(t) && task_state_is_terminal(status.state))
        work_queue_add_blocked(&c->services);
    fields_deinit(&task_status_type, &t->status);
    t->status = status;
}

static void merge_description(struct plan *p, const struct id *node,
                              const struct node_description *reported)
{
    const struct node *seen = plan_get_node(p, node);
    struct node_description description = *reported, copy; /* the first borrows */
    struct store_iter it;
    const char *addr;
    struct node *n;

    if (seen != NULL && reported->images.listing == IMAGES_PENDING)
        description.images = seen->description.images;
    if (seen == NULL || fields_equal(&node_description_type, &seen->description, &description))
        return;
    n = plan_edit_node(p, node);
    if (n == NULL || fields_copy(&node_description_type, &description, &copy) < 0) {
        p->err = -ENOMEM;
        return;
    }
    fields_deinit(&node_description_type, &n->description);
    n->description = copy;
    /* A daemon that stops waits only for this entry. */
    for (const struct task *t = copy.stopped ? store_first_of_node(p->store, node, &it) : NULL;
         t != NULL; t = store_next_task(&it))
        if (t->lease.guards_share && plan_get_task(p, &t->id) != NULL)
            lease_reconcile(p, plan_get_task(p, &t->id));
    addr = copy.link_addrs.count == 0 ? NULL : copy.link_addrs.items[0];
    if (n->manager != NULL && str_set(&n->manager->addr, addr) < 0)
        p->err = -ENOMEM;
}

/* Docker shows a node's address without a port. */
static void set_address(struct plan *p, const struct id *node)
{
    const struct node *seen = plan_get_node(p, node);
    struct endpoint_text e;
    const char *link;
    char addr[64];
    struct node *n;

    if (seen == NULL || seen->description.link_addrs.count == 0)
        return;
    link = seen->description.link_addrs.items[0];
    if (!endpoint_split(link, &e) || e.port == NULL || (size_t)(e.port - link) > sizeof(addr))
        return;
    (void)snprintf(addr, sizeof(addr), "%.*s", (int)(e.port - link) - 1, link);
    if (!str_is_empty(seen->status.addr) && strcmp(seen->status.addr, addr) == 0)
        return;
    n = plan_edit_node(p, node);
    if (n != NULL && str_set(&n->status.addr, addr) < 0)
        p->err = -ENOMEM;
}

bool plan_is_full_of_reports(const struct plan *p)
{
    return p->changed[OBJECT_TASK].count + p->changed[OBJECT_NODE].count >= PASS_REPORTED_MAX;
}

/* Returns the key of one node's copy; `out` holds it. */
static struct slice key_of_copy(const struct id *node, const struct copy_report *r,
                                char out[2 * ID_LEN])
{
    memcpy(out, node->text, ID_LEN);
    memcpy(out + ID_LEN, r->command.copy_id.text, ID_LEN);
    return slice_of(out, 2 * ID_LEN);
}

/* A report tells the whole state of a copy, so of each copy only the newest counts, and failures. */
static void merge_copies(struct control *c, struct plan *p)
{
    char key[2 * ID_LEN];
    struct omap newest;

    omap_init(&newest);
    LIST_EACH (link, &c->planned_reports) {
        struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        for (size_t i = 0; i < q->report.copies.count; i++) {
            struct copy_report *r = &q->report.copies.items[i];

            if (omap_set(&newest, key_of_copy(&q->node, r, key), r) < 0)
                p->err = -ENOMEM;
        }
    }
    LIST_EACH (link, &c->planned_reports) {
        const struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        for (size_t i = 0; i < q->report.copies.count; i++) {
            const struct copy_report *r = &q->report.copies.items[i];

            if (omap_get(&newest, key_of_copy(&q->node, r, key)) == r ||
                copies_report_has_failure(r))
                copies_reported(p, &q->node, r);
        }
    }
    omap_deinit(&newest);
}

void control_merge_reports(struct control *c, struct plan *p)
{
    struct list *link;

    while (!plan_is_full_of_reports(p) && (link = list_pop_front(&c->reports)) != NULL) {
        struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        list_push_back(&c->planned_reports, link);
        (void)open_reporter(c, &q->node); /* without memory, the node repeats its report */
        for (size_t i = 0; i < q->report.tasks.count; i++) {
            const struct task *t = plan_get_task(p, &q->report.tasks.items[i].task_id);

            merge_status(c, p, &q->node, &q->report.tasks.items[i]);
            if (t != NULL)
                control_mark_service(c, &t->service_id);
        }
        if (q->report.description != NULL)
            merge_description(p, &q->node, q->report.description);
        set_address(p, &q->node);
    }
    merge_copies(c, p);
}
