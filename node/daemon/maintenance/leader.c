/* node/daemon/maintenance/leader.c - Runs the coordinator of an upgrade or reboot of the cluster, while
 * this node leads and one is in progress. */
#include <stdlib.h>

#include "base/log.h"
#include "node/daemon/maintenance/impl.h"
#include "node/manager/maintenance/request.h"
#include "node/manager/role/manager.h"

#define PASS_MS      250
#define HAND_OVER_NS (2 * NS_PER_S) /* between attempts */

/* At most one for each node. */
struct question {
    struct list link;
    struct upgrade_agent *owner;
    struct id node;
};

static void on_answer(void *owner, const struct id *node, int err, void *answer)
{
    struct question *q = owner;
    struct upgrade_agent *m = q->owner;

    if (err == 0) /* otherwise the next pass asks again */
        coordinator_heard(&m->coordinator, node, answer, uv_hrtime());
    list_remove(&q->link);
    free(q);
    upgrade_agent_release(m);
}

static void send_command(void *ctx, const struct id *node,
                         const struct maintenance_command *command)
{
    struct upgrade_agent *m = ctx;
    struct question *q;

    LIST_EACH (link, &m->questions)
        if (id_equal(&CONTAINER_OF(link, struct question, link)->node, node))
            return;
    q = calloc(1, sizeof(*q));
    if (q == NULL || peer_ask(member_links(m->member), node, PEER_MAINTENANCE, command, on_answer,
                              q, NULL) < 0) {
        free(q);
        return;
    }
    q->owner = m;
    q->node = *node;
    list_push_back(&m->questions, &q->link);
    m->holds++;
}

static bool is_reachable(void *ctx, const struct id *manager)
{
    const struct upgrade_agent *m = ctx;

    return manager_reachability(member_manager(m->member), manager) == REACHABILITY_REACHABLE;
}

static void hand_over(void *ctx)
{
    struct upgrade_agent *m = ctx;

    if (uv_hrtime() - m->handed_over_at < HAND_OVER_NS)
        return;
    m->handed_over_at = uv_hrtime();
    log_info(
        "maintenance",
        "handing the leadership over, because this node is the next to be upgraded or rebooted");
    manager_hand_over(member_manager(m->member));
}

static void on_proposed(void *owner, UNUSED int err, UNUSED const struct errmsg *why)
{
    struct upgrade_agent *m = owner;

    m->is_proposing = false; /* after an error the next pass decides again */
    upgrade_agent_release(m);
}

/* NULL: there is nothing to lead. */
static struct manager *leading_manager(const struct upgrade_agent *m)
{
    struct manager *manager = member_manager(m->member);

    if (manager == NULL || member_links(m->member) == NULL || member_node_id(m->member) == NULL ||
        !manager_is_leader(manager))
        return NULL;
    return maintenance_in_progress(manager_store(manager)) == NULL ? NULL : manager;
}

static void run_pass(struct upgrade_agent *m, struct manager *manager)
{
    const struct coordinator_host host = { .self = *member_node_id(m->member),
                                           .now = uv_hrtime(),
                                           .voters = manager_voter_count(manager),
                                           .ctx = m,
                                           .is_reachable = is_reachable,
                                           .send = send_command,
                                           .hand_over = hand_over };
    struct transaction t = { 0 };
    struct errmsg why = { "out of memory" };
    struct admit a;

    manager_admit(manager, &a, &t, &why);
    if (coordinator_pass(&m->coordinator, &host, &a) < 0) {
        log_warn_limited("turn", "maintenance",
                         "cannot take the next step of the upgrade or reboot: %s", why.text);
    } else if (t.changes.count > 0) {
        m->is_proposing = true;
        m->holds++;
        manager_propose(manager, &t, on_proposed, m);
    }
    fields_deinit(&transaction_type, &t);
}

static void on_timer(uv_timer_t *timer)
{
    struct upgrade_agent *m = timer->data;
    struct manager *manager = leading_manager(m);

    if (manager == NULL) {
        (void)uv_timer_stop(timer); /* cannot fail */
        coordinator_deinit(&m->coordinator);
    } else if (!m->is_proposing) {
        run_pass(m, manager);
    }
}

void upgrade_agent_tick(struct upgrade_agent *m)
{
    upgrade_agent_follow_version(m);
    if (!uv_is_active((uv_handle_t *)&m->timer) && leading_manager(m) != NULL)
        (void)uv_timer_start(&m->timer, on_timer, 0, PASS_MS); /* an open handle */
}
