/* Asks all nodes for their reports from time to time. */
#include "node/daemon/node_poll.h"

#include <errno.h>

#include "base/sys/clock.h"
#include "base/time/timer_scale.h"
#include "node/daemon/member/member_report.h"
#include "node/manager/role/manager.h"

#define INTERVAL_NS        timer_scaled(20 * NS_PER_S)
#define URGENT_INTERVAL_NS timer_scaled(6 * NS_PER_S)
#define NODES_PER_INTERVAL \
    50 /* a larger cluster is asked less often, so that the leader's work stays the same */

static void clear(struct survey *survey)
{
    fields_deinit(&survey_type, survey);
    *survey = (struct survey){ 0 };
}

static void on_surveyed(void *owner)
{
    struct node_poll *p = owner;

    clear(&p->last);
    p->last = p->next;
    p->next = (struct survey){ 0 };
    p->is_asking = false;
    p->on_done(p);
}

/* survey_check() expects this node's own report first. */
static int add_self(struct member *member, struct survey *survey)
{
    struct node_probe *own = LIST_ADD(&survey->probes);
    int rc = own == NULL ? -ENOMEM : member_report(member, &own->report);

    if (rc < 0)
        return rc;
    own->node = *member_node_id(member);
    own->result = PROBE_ANSWERED;
    own->asked_at = own->answered_at = own->report.time;
    return str_set(&own->name, member_description(member)->hostname);
}

bool node_poll_start(struct node_poll *p, struct member *member, bool is_urgent)
{
    const struct store *store = manager_store(member_manager(member));
    const mono_ns interval = (is_urgent ? URGENT_INTERVAL_NS : INTERVAL_NS) *
                             (1 + store_count(store, OBJECT_NODE) / NODES_PER_INTERVAL);

    if (p->is_asking || (p->asked_at != 0 && uv_hrtime() - p->asked_at < interval))
        return false;
    p->asked_at = uv_hrtime();
    /* After an error, the next round tries again. */
    p->is_asking = add_self(member, &p->next) == 0 &&
                   survey_plan(store, member_node_id(member), &p->next) == 0 &&
                   member_survey(member, &p->next, on_surveyed, p) == 0;
    if (!p->is_asking)
        clear(&p->next);
    return p->is_asking;
}

void node_poll_forget(struct node_poll *p)
{
    clear(&p->last);
}
