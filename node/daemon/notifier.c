/* Keeps the cluster's history on a manager, and sends notifications and heartbeats. */
#include "node/daemon/notifier.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/state_file.h"
#include "base/threads/background_job.h"
#include "node/daemon/node_poll.h"
#include "node/daemon/notify/delivery.h"
#include "node/manager/history/observer.h"
#include "node/manager/history/outbox.h"
#include "node/manager/operations/operations.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/role/manager.h"
#include "node/worker/peer/requests.h"

#define FILE_NAME     "history"
#define FILE_LEN_MAX  (8 * MIB)
#define STALL_NS      (4 * NS_PER_S) /* two ticks */
#define OBSERVE_SHARE 50             /* the pause is this many times as long as observing took */

/* What is under way for one receiver. */
struct channel {
    struct notifier *notifier;
    uint64_t receiver;
    struct outbox outbox;
    struct delivery *delivery;
    struct id_list notices;
    bool has_tried;
    struct delivery_report report; /* of the last delivery */
};

/* Another manager. */
struct source {
    uint64_t change;
    bool is_asked;
};

struct notifier {
    uv_loop_t *loop;
    const char *state_dir;
    struct member *member; /* NULL while it closes */
    struct history history;
    struct observer observer;
    struct node_poll poll;
    struct omap sources;
    struct channel channels[RECEIVERS_MAX];
    struct id leader;
    bool leads; /* and has had a tick to copy from the others */
    uint64_t observed_index;
    mono_ns observe_at, review_at, ticked_at;
    wall_ns started_at;

    struct background_job saving;
    struct buf file;
    uint64_t saved_change;
    bool is_saving, is_reading;

    unsigned calls; /* that have not returned */
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

static const struct cluster *cluster_of(const struct notifier *n)
{
    const struct manager *m = n->member == NULL ? NULL : member_manager(n->member);

    return m == NULL || member_node_id(n->member) == NULL ? NULL
                                                          : store_the_cluster(manager_store(m));
}

static void save(struct notifier *n);

static void end_call(struct notifier *n)
{
    if (n->member == NULL)
        save(n);
    if (--n->calls > 0 || n->member != NULL)
        return;
    n->on_closed(n->closed_ctx);
    fields_deinit(&history_type, &n->history);
    observer_deinit(&n->observer);
    node_poll_forget(&n->poll);
    omap_free_records(&n->sources);
    free(n);
}

/* --- The file */

static int write_file(struct background_job *bg)
{
    const struct notifier *n = CONTAINER_OF(bg, struct notifier, saving);

    return state_file_write(n->state_dir, FILE_NAME, buf_slice(&n->file));
}

static void on_saved(struct background_job *bg, int err)
{
    struct notifier *n = CONTAINER_OF(bg, struct notifier, saving);

    if (err < 0)
        log_warn_limited(FILE_NAME, "history",
                         "cannot save the history: %s; retrying at its next change", err_text(err));
    buf_deinit(&n->file);
    n->is_saving = false;
    end_call(n);
}

static void save(struct notifier *n)
{
    if (n->is_saving || n->saved_change == n->history.change)
        return;
    n->saved_change = n->history.change;
    n->is_saving =
        fields_encode(&history_type, &n->history, &n->file, &(struct errmsg){ "" }) == 0 &&
        background_job_start(&n->saving, n->loop) == 0;
    n->calls += n->is_saving;
    if (!n->is_saving)
        buf_deinit(&n->file);
}

/* Others may have copied changes that were not saved, so the count continues above any earlier one. */
static void load(struct notifier *n, const struct id *cluster)
{
    struct buf bytes;
    int rc;

    fields_deinit(&history_type, &n->history);
    buf_init(&bytes, FILE_LEN_MAX);
    rc = state_file_read(n->state_dir, FILE_NAME, &bytes);
    if (rc == 0)
        rc = fields_decode(&history_type, buf_slice(&bytes), &n->history, &(struct errmsg){ "" });
    buf_deinit(&bytes);
    if (rc < 0 && rc != -ENOENT)
        log_warn("history", "cannot read %s/" FILE_NAME ": %s; copying it from the other managers",
                 n->state_dir, err_text(rc));
    if (!id_equal(&n->history.cluster_id, cluster))
        fields_deinit(&history_type, &n->history);
    n->history.cluster_id = *cluster;
    n->saved_change = n->history.change = MAX(n->history.change, (uint64_t)clock_wall());
}

/* --- The other managers */

static void ask(struct notifier *n, const struct id *node);

static void on_page(void *owner, const struct id *node, int err, void *answer)
{
    struct notifier *n = owner;
    struct source *s = omap_get(&n->sources, id_slice(node));
    const struct history *page = answer;

    s->is_asked = false;
    if (err == 0 && id_equal(&page->cluster_id, &n->history.cluster_id)) {
        for (size_t i = 0; i < page->notices.count && err == 0; i++)
            err = history_merge(&n->history, &page->notices.items[i]);
        s->change = err == 0 ? page->change : s->change;
        if (err == 0 && page->notices.count == HISTORY_PAGE_LEN && cluster_of(n) != NULL)
            ask(n, node);
    }
    end_call(n);
}

/* Closing the links ends a question. */
static void ask(struct notifier *n, const struct id *node)
{
    struct source *s = omap_open_record(&n->sources, id_slice(node), sizeof(*s));
    struct links *links = member_links(n->member);

    if (s == NULL || s->is_asked || links == NULL || !link_is_up(links, node))
        return;
    s->is_asked = peer_ask(links, node, PEER_HISTORY, &(struct history){ .change = s->change },
                           on_page, n, NULL) == 0;
    n->calls += s->is_asked;
}

/* An answer that is still to come needs its source. */
static void forget_removed(struct notifier *n, const struct store *store)
{
    for (const struct omap_node *at = omap_first(&n->sources), *next; at != NULL; at = next) {
        const struct source *s = omap_value(at);
        const struct id node = omap_key_id(at);

        next = omap_next(at);
        if (!s->is_asked && store_node(store, &node) == NULL)
            free(omap_remove(&n->sources, id_slice(&node)));
    }
}

/* --- Sending */

static const struct receiver *receiver_of(const struct cluster *c, const struct channel *channel)
{
    for (size_t i = 0; i < c->receivers.count; i++)
        if (c->receivers.items[i].number == channel->receiver)
            return &c->receivers.items[i];
    return NULL;
}

/* NULL: it is busy. */
static struct channel *channel_for(struct notifier *n, const struct cluster *c,
                                   const struct receiver *r)
{
    struct channel *vacant = NULL;

    for (struct channel *each = n->channels; each < n->channels + RECEIVERS_MAX; each++) {
        if (each->receiver == r->number)
            return each->delivery == NULL ? each : NULL;
        if (each->delivery == NULL && receiver_of(c, each) == NULL)
            vacant = each;
    }
    if (vacant != NULL)
        *vacant = (struct channel){ .notifier = n, .receiver = r->number };
    return vacant;
}

static void on_delivered(void *owner, const struct delivery_report *report)
{
    struct channel *c = owner;
    bool is_settled = outbox_sent(&c->outbox, report->result, uv_hrtime());

    if (is_settled && report->result.kind != OUTSIDE_DONE)
        log_warn(
            "history",
            "a receiver has refused a message twice, so its %zu notices are not sent again: %s",
            c->notices.count, report->why);
    for (size_t i = 0; i < c->notices.count && is_settled; i++)
        history_delivered(&c->notifier->history, &c->notices.items[i], c->receiver);
    free(c->notices.items);
    c->notices = (struct id_list){ 0 };
    c->delivery = NULL;
    c->has_tried = true;
    c->report = *report;
    c->notifier->review_at = 0;
    end_call(c->notifier);
}

static void deliver(struct notifier *n, struct channel *c, const struct receiver *to,
                    const struct notice **notices, size_t count)
{
    const struct message_content content = { n->history.cluster_id,
                                             str_or_empty(member_description(n->member)->hostname),
                                             clock_wall(),
                                             notices,
                                             message_capacity(to, notices, count),
                                             c->outbox.is_brief };

    if (delivery_start(n->loop, to, &content, on_delivered, c, &c->delivery) < 0)
        return; /* the next tick tries again */
    n->calls++;
    for (size_t i = 0; i < content.count && LIST_ADD(&c->notices) != NULL; i++)
        c->notices.items[i] = notices[i]->id;
}

static void send_due(struct notifier *n, bool has_quorum);

static void on_read(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct notifier *n = owner;

    if (err == 0)
        send_due(n, /*has_quorum=*/true);
    n->is_reading = false;
    end_call(n);
}

/* A heartbeat follows a round in which a majority has confirmed this leader, whose disk works. A write would
 * prove no more, and would fill the log of an idle cluster. */
static void send_due(struct notifier *n, bool has_quorum)
{
    const struct cluster *cluster = cluster_of(n);
    const struct notice *notices[MESSAGE_NOTICES_MAX];
    bool needs_quorum = false;

    for (size_t i = 0; cluster != NULL && i < cluster->receivers.count; i++) {
        const struct node_problems *own = &member_description(n->member)->problems;
        const struct receiver *r = &cluster->receivers.items[i];
        struct channel *c = channel_for(n, cluster, r);
        size_t count;

        if (c != NULL && r->format != RECEIVER_HEARTBEAT) {
            count = outbox_take(&c->outbox, &n->history, r->number, member_node_id(n->member),
                                n->leads, uv_hrtime(), notices);
            if (count > 0)
                deliver(n, c, r, notices, count);
        } else if (c != NULL && n->leads && uv_hrtime() >= c->outbox.due_at &&
                   condition_find(&own->faults, CONDITION_DISK) == NULL) {
            needs_quorum = true;
            if (has_quorum)
                deliver(n, c, r, notices, 0);
        }
    }
    if (needs_quorum && !n->is_reading) {
        n->is_reading = true;
        n->calls++;
        manager_read(member_manager(n->member), on_read, n);
    }
}

/* --- Observing */

static enum reachability reachability_of(void *manager, const struct id *node)
{
    return manager_reachability(manager, node);
}

/* The last leader's finding stands until this one has tried. */
static void check_channels(const struct notifier *n, const struct cluster *cluster,
                           struct cluster_health *out)
{
    const char *code = enum_text(&finding_kind_names, FINDING_NOT_DELIVERED);

    for (const struct channel *c = n->channels; c < n->channels + RECEIVERS_MAX; c++) {
        const struct receiver *r = receiver_of(cluster, c);
        const struct id subject = notice_subject(&cluster->id, r == NULL ? "" : r->name);
        const struct notice *last = r == NULL ? NULL : history_newest(&n->history, code, &subject);

        if (r != NULL && outbox_is_failing(&c->outbox))
            finding_add(out, FINDING_NOT_DELIVERED, &subject, "receiver %s gets no messages: %s",
                        r->name, c->report.why);
        else if (!c->has_tried && last != NULL && notice_is(last, NOTICE_BEGAN))
            finding_add(out, FINDING_NOT_DELIVERED, &subject, "%s", last->message);
    }
}

static int collect(struct notifier *n, struct manager *m, struct observation *seen,
                   struct cluster_health *out)
{
    const struct health_view view = { .ctx = m, .reachability = reachability_of };
    int rc;

    seen->survey = &n->poll.last;
    seen->started_at = n->started_at;
    rc = observer_collect(&n->observer, view, seen, out);
    check_channels(n, store_the_cluster(seen->store), out);
    return rc;
}

static void on_polled(struct node_poll *poll)
{
    struct notifier *n = CONTAINER_OF(poll, struct notifier, poll);

    n->review_at = 0;
    end_call(n);
}

/* Without a leader no node is marked as down, so only this finding can say which nodes are missing. */
static void add_no_leader(const struct notifier *n, const struct observation *seen,
                          struct cluster_health *out)
{
    struct links *links = member_links(n->member);
    char missing[256] = "";
    struct store_iter it;

    STORE_EACH (&it, seen->store, OBJECT_NODE, struct node, other) {
        const size_t len = strlen(missing);

        if (other->manager != NULL && !id_equal(&other->id, &seen->self) && links != NULL &&
            !link_is_up(links, &other->id))
            (void)snprintf(missing + len, sizeof(missing) - len, "%s%.63s",
                           len == 0 ? "; it cannot reach " : ", ", node_name(other));
    }
    finding_add(out, FINDING_NO_LEADER, &seen->self,
                "manager %s has no leader, so it accepts no changes and replaces no tasks%s%s",
                str_or_empty(member_description(n->member)->hostname), missing,
                missing[0] == '\0' ? "" : ", and services that ran only there may be down");
}

static void observe(struct notifier *n, struct manager *m)
{
    struct cluster_health health = { 0 };
    struct observation seen = { manager_store(m), *member_node_id(n->member),
                                clock_wall(),     uv_hrtime(),
                                n->leads,         .health = &health };

    if (n->leads &&
        (seen.mono < n->observe_at || (n->observed_index == store_applied(seen.store) &&
                                       !n->observer.is_waiting && seen.mono < n->review_at)))
        return;
    if (manager_leader(m) == NULL)
        add_no_leader(n, &seen, &health);
    if ((!n->leads || collect(n, m, &seen, &health) == 0) && health.err == 0)
        observer_step(&n->observer, &seen);
    operations_deinit(&seen.operations);
    fields_deinit(&cluster_health_type, &health);
    n->observed_index = n->leads ? store_applied(seen.store) : 0;
    n->review_at = seen.mono + OBSERVER_PAUSE_MAX_NS;
    n->observe_at =
        seen.mono + MIN(OBSERVE_SHARE * (uv_hrtime() - seen.mono), OBSERVER_PAUSE_MAX_NS / 3);
}

/* --- Life */

void notifier_tick(struct notifier *n)
{
    const struct cluster *cluster = cluster_of(n);
    struct manager *m = member_manager(n->member);
    const struct id *leader = cluster == NULL ? NULL : manager_leader(m);
    bool is_new = leader != NULL && !id_equal(leader, &n->leader);
    /* A leader that was frozen may have a successor, of whose notices it knows nothing yet. */
    bool has_stalled = uv_hrtime() - n->ticked_at > STALL_NS;
    struct store_iter it;

    if (cluster == NULL)
        return;
    if (!id_equal(&n->history.cluster_id, &cluster->id))
        load(n, &cluster->id);
    n->history.leaders += is_new;
    n->leader = leader == NULL ? (struct id){ "" } : *leader;
    n->leads = leader != NULL && manager_is_leader(m) &&
               (!(is_new || has_stalled) || manager_voter_count(m) == 1);
    n->ticked_at = uv_hrtime();
    forget_removed(n, manager_store(m));
    STORE_EACH (&it, manager_store(m), OBJECT_NODE, struct node, other)
        if (other->manager != NULL && !id_equal(&other->id, member_node_id(n->member)))
            ask(n, &other->id);
    if (n->leads)
        n->calls += node_poll_start(&n->poll, n->member, n->observer.is_waiting);
    else
        node_poll_forget(&n->poll);
    observe(n, m);
    send_due(n, /*has_quorum=*/false);
    save(n);
}

int notifier_open(uv_loop_t *loop, const char *state_dir, struct member *member,
                  struct notifier **out)
{
    struct notifier *n = calloc(1, sizeof(*n));
    uint64_t seed;

    if (n == NULL)
        return -ENOMEM;
    n->loop = loop;
    n->state_dir = state_dir;
    n->member = member;
    n->observer.history = &n->history;
    n->started_at = clock_wall();
    n->poll.on_done = on_polled;
    n->saving.run = write_file;
    n->saving.done = on_saved;
    randombytes_buf(&seed, sizeof(seed));
    prng_init(&n->observer.random, seed);
    buf_init(&n->file, FILE_LEN_MAX);
    member_set_history(member, &n->history);
    *out = n;
    return 0;
}

void notifier_close(struct notifier *n, void (*on_closed)(void *ctx), void *ctx)
{
    member_set_history(n->member, NULL);
    n->member = NULL;
    n->on_closed = on_closed;
    n->closed_ctx = ctx;
    for (size_t i = 0; i < RECEIVERS_MAX; i++)
        if (n->channels[i].delivery != NULL)
            delivery_cancel(n->channels[i].delivery);
    n->calls++;
    end_call(n);
}
