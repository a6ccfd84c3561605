/* node/transport/driver/raft_pump.c - Feeds the Raft core its queued inputs and carries out its output, in
 * one pass over everything that has happened:
 *
 *     raft_step() for each finished write, message, request, signal and timeout
 *       its writes go into the log at once, the rest of its output is queued
 *     start the flush          the disk works while the loop does the rest
 *     send messages            except those whose write is not durable yet
 *     apply committed entries  and report them to the core, which may commit more: repeat
 *     snapshots, roles, outcomes
 *
 * While a flush runs, inputs are still stepped; their writes become the next flush. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"
#include "base/err.h"
#include "base/log.h"
#include "node/transport/driver/raft_priv.h"

#define PASS_NS_MAX (10 * NS_PER_MS)  /* then the loop writes to its sockets and reads them */
#define LATE_NS     (250 * NS_PER_MS) /* later heartbeats are worth a line in the log */

void raft_pump_fail(struct raft_driver *d, int err, const char *what)
{
    if (d->failed != 0)
        return;
    d->failed = err;
    (void)snprintf(d->why, sizeof(d->why), "%s: %s", what, err_text(err));
}

/* --- Outputs. */

static void note_writes(struct raft_driver *d, const struct raft_output *out)
{
    int rc = wal_append(d->wal, out->writes, out->write_count);

    if (rc < 0)
        raft_pump_fail(d, rc, "cannot append to the raft log");
    raft_flush_note(d);
    for (size_t i = 0; i < out->write_count; i++) {
        const struct raft_write_op *op = &out->writes[i];

        if (op->type == RAFT_WRITE_RESET || op->type == RAFT_WRITE_TRUNCATE)
            d->conf_changed = true;
        for (size_t j = 0; op->type == RAFT_WRITE_APPEND && j < op->entry_count; j++)
            if (op->entries[j].type == RAFT_ENTRY_CONF)
                d->conf_changed = true;
    }
}

static void note_committed(struct raft_driver *d, const struct raft_output *out)
{
    size_t needed = d->apply_count + out->committed_count;

    if (ARRAY_RESERVE(d->applying, d->apply_cap, needed) < 0) {
        raft_pump_fail(d, -ENOMEM, "cannot apply committed entries");
        return;
    }
    for (size_t i = 0; i < out->committed_count; i++) {
        const struct raft_entry *e = &out->committed[i];

        d->applying[d->apply_count++] =
            (struct to_apply){ .id = e->id, .type = e->type, .data = e->data, .ticket = e->ticket };
    }
}

static void note_reads(struct raft_driver *d, const struct raft_output *out)
{
    for (size_t i = 0; i < out->read_count; i++) {
        struct request *r = raft_request_of_ticket(d, out->reads[i].ticket);

        if (r == NULL)
            continue;
        r->index = out->reads[i].index;
        raft_request_finish(d, r, out->reads[i].status == RAFT_READ_OK ? 0 : ERR_UNAVAILABLE);
    }
}

static void note_role(struct raft_driver *d)
{
    struct raft_status status;

    raft_status(d->raft, &status);
    if (d->was_leader && status.role != RAFT_LEADER)
        d->stepped_down = true;
    d->was_leader = status.role == RAFT_LEADER;
    d->role_changed = true;
}

int raft_pump_step(struct raft_driver *d, const struct raft_event *event)
{
    struct raft_event fed = *event;
    struct raft_output out;
    int rc;

    if (d->failed != 0)
        return d->failed;
    fed.received_until = d->fed_until;
    rc = raft_step(d->raft, &fed, uv_hrtime(), &out);
    d->deadline = out.deadline_ns;
    d->accepted = out.accepted;
    if (out.write_count > 0)
        note_writes(d, &out);
    for (size_t i = 0; i < out.message_count; i++)
        raft_outbox_add(d, &out.messages[i]);
    if (out.committed_count > 0)
        note_committed(d, &out);
    note_reads(d, &out);
    for (size_t i = 0; i < out.snapshot_work_count; i++)
        raft_snapshot_note(d, &out.snapshot_work[i]);
    if (out.role_changed)
        note_role(d);
    if (out.refused != 0)
        d->refused = out.refused;
    if (out.loss.member != 0)
        d->loss = out.loss;
    if (out.stopped)
        d->is_handed_over = true;
    return rc;
}

/* --- Inputs. */

static void step_persisted(struct raft_driver *d)
{
    struct raft_event event = { .type = RAFT_PERSISTED };

    if (!d->has_flushed)
        return;
    d->has_flushed = false;
    event.persisted = wal_durable(d->wal);
    if (event.persisted > 0 && raft_pump_step(d, &event) < 0)
        raft_pump_fail(d, ERR_INVALID, "the Raft library rejected the report of a completed write");
}

/* True if the disk is full; false if segments are only used faster than new ones are made, in which
 * case requests wait. */
static bool is_disk_full(const struct raft_driver *d)
{
    struct wal_stats stats;

    wal_stats(d->wal, &stats);
    return stats.is_starved;
}

/* The core cannot refuse entries once it has handled a message, so messages that do not fit into
 * the log are kept from it. Before the first segment not even a term fits. */
static bool has_room(const struct raft_driver *d, const struct raft_message *m)
{
    struct wal_stats stats;
    size_t bytes = 0;

    wal_stats(d->wal, &stats);
    if (stats.segments + stats.spares == 0)
        return false;
    if (m->type != RAFT_APPEND || m->append.entry_count == 0)
        return true;
    for (size_t i = 0; i < m->append.entry_count; i++)
        bytes += m->append.entries[i].data.len + WAL_ENTRY_OVERHEAD;
    return bytes <= wal_room(d->wal);
}

/* Returns false if the message waits in d->no_room. */
static bool step_message(struct raft_driver *d, struct inbound *in)
{
    struct raft_event event = { .type = RAFT_MESSAGE };
    int rc = raft_message_decode(slice_of(in->bytes, in->len), d->scratch, &event.message);

    CHECK(rc == 0); /* raft_driver_receive() has decoded it */
    if (!has_room(d, &event.message)) {
        if (!is_disk_full(d)) {
            list_push_back(&d->no_room, &in->link);
            return false;
        }
        log_warn_limited("raft", "raft", "disk full: rejecting log entries from %llu",
                         (unsigned long long)in->from);
        d->is_refusing = true;
        return true;
    }
    if (event.message.type == RAFT_APPEND && event.message.append.entry_count > 0)
        d->is_refusing = false;
    rc = raft_pump_step(d, &event);
    if (rc < 0 && d->failed == 0)
        log_debug("raft", "message from %llu: %s", (unsigned long long)in->from, err_text(rc));
    return true;
}

static void step_messages(struct raft_driver *d)
{
    struct list *link;

    while (d->failed == 0 && (link = list_pop_front(&d->inbound)) != NULL) {
        struct inbound *in = CONTAINER_OF(link, struct inbound, link);

        if (!step_message(d, in))
            continue;
        d->inbound_bytes -= in->len;
        free(in);
    }
    d->fed_until = d->poll_began;
}

/* Collects consecutive proposals into one event, as many as the log has room for. */
static size_t gather_proposals(struct raft_driver *d)
{
    size_t room = wal_room(d->wal);
    size_t count = 0;

    LIST_EACH (link, &d->requests) {
        struct request *r = CONTAINER_OF(link, struct request, link);
        size_t bytes = r->len + WAL_ENTRY_OVERHEAD;

        if (r->kind != REQUEST_PROPOSE || count == RAFT_PROPOSALS_MAX || bytes > room)
            break;
        room -= bytes;
        d->proposals[count] = (struct raft_proposal){ .type = RAFT_ENTRY_DATA,
                                                      .data = slice_of(r->bytes, r->len),
                                                      .ticket = raft_request_open(d, r) };
        if (d->proposals[count].ticket == 0)
            break;
        count++;
    }
    return count;
}

static struct request *pop_request(struct raft_driver *d)
{
    struct list *link = list_pop_front(&d->requests);
    struct request *r;

    CHECK(link != NULL);
    r = CONTAINER_OF(link, struct request, link);
    d->request_bytes -= r->len;
    return r;
}

/* Accepted proposals wait in d->open for their entry; the others are answered. Returns false if all
 * of them wait for a new segment of the log. */
static bool step_proposals(struct raft_driver *d)
{
    size_t count = gather_proposals(d);
    struct raft_event event = { .type = RAFT_PROPOSE,
                                .propose = { .proposals = d->proposals, .count = count } };
    struct raft_status before;
    size_t accepted = 0;
    int rc = d->was_leader ? ERR_FULL : ERR_NOT_LEADER;

    if (count == 0 && d->was_leader && !is_disk_full(d))
        return false;
    if (count > 0) {
        raft_status(d->raft, &before);
        rc = raft_pump_step(d, &event);
        accepted = rc < 0 ? 0 : d->accepted;
    }
    for (size_t i = 0; i < MAX(count, 1); i++) {
        struct request *r = pop_request(d);

        if (i >= accepted) {
            raft_request_finish(d, r, rc < 0 ? rc : ERR_FULL);
            continue;
        }
        r->entry =
            (struct raft_entry_id){ .term = before.term, .index = before.last.index + 1 + i };
        list_push_back(&d->open, &r->link);
    }
    return true;
}

static void step_other_request(struct raft_driver *d, struct request *r)
{
    struct raft_event event = { .type = RAFT_READ };
    uint64_t ticket = raft_request_open(d, r);
    int rc;

    if (r->kind == REQUEST_READ) {
        event.read.ticket = ticket;
    } else {
        event.type = RAFT_CHANGE_CONF;
        event.change.ops = r->ops;
        event.change.count = r->op_count;
        event.change.ticket = ticket;
    }
    list_push_back(&d->open, &r->link); /* the step itself may finish it */
    rc = ticket == 0 ? -ENOMEM : raft_pump_step(d, &event);
    if (rc < 0)
        raft_request_finish(d, r, rc);
}

/* Proposals that wait for a new segment do not delay reads. */
static void step_requests(struct raft_driver *d)
{
    struct list waiting;

    list_init(&waiting);
    d->is_short = false;
    while (d->failed == 0 && !list_is_empty(&d->requests)) {
        struct request *r = CONTAINER_OF(list_first(&d->requests), struct request, link);

        if (r->kind != REQUEST_PROPOSE) {
            step_other_request(d, pop_request(d));
        } else if (d->is_short || !step_proposals(d)) {
            d->is_short = true;
            list_remove(&r->link);
            list_push_back(&waiting, &r->link);
        }
    }
    list_splice_back(&waiting, &d->requests);
    list_splice_back(&d->requests, &waiting);
}

/* Tells Raft the round trip to each member. If the host knows no round trip for a member, Raft
 * keeps the previous value. */
static void step_distances(struct raft_driver *d)
{
    struct raft_status status;

    d->wants_distances = false;
    for (uint32_t i = 0; i < raft_conf_current(d->raft)->member_count; i++) {
        struct raft_event event = { .type = RAFT_DISTANCE };

        event.distance.peer = raft_conf_current(d->raft)->members[i].id;
        event.distance.round_trip = d->cfg.round_trip(d->cfg.ctx, event.distance.peer);
        if (event.distance.round_trip != 0)
            IGNORE(raft_pump_step(d, &event)); /* repeated in a second */
    }
    raft_status(d->raft, &status);
    d->round_trip = status.round_trip;
}

/* Heartbeats and elections. */
static void step_time(struct raft_driver *d)
{
    struct raft_event event = { .type = RAFT_TIMEOUT };
    mono_ns now = uv_hrtime();

    if (now < d->deadline)
        return;
    if (d->was_leader && now - d->deadline >= LATE_NS)
        log_warn_limited(
            "raft", "raft",
            "heartbeats are %llu ms late: the daemon was busy or got no processor time",
            (unsigned long long)((now - d->deadline) / NS_PER_MS));
    /* If this process has just been held up, the others may have been too. The host then reports longer
     * round trips, and the core must know them before it gives up on a member. */
    if (d->cfg.round_trip != NULL)
        step_distances(d);
    if (raft_pump_step(d, &event) < 0 && d->failed == 0)
        log_warn_limited("raft", "raft", "out of memory while handling a timer; trying again");
}

static void step_signals(struct raft_driver *d)
{
    if (d->wants_distances)
        step_distances(d);
    if (d->wants_transfer) {
        struct raft_event event = { .type = RAFT_TRANSFER, .transfer = d->transfer_to };

        d->wants_transfer = false;
        if (raft_pump_step(d, &event) < 0)
            log_debug("raft", "cannot hand leadership over now");
    }
}

/* --- Consequences. */

static void apply_entry(struct raft_driver *d, const struct to_apply *a)
{
    struct slice data = a->type == RAFT_ENTRY_DATA ? a->data : (struct slice){ 0 };
    struct request *r = raft_request_applied(d, a);
    int result = d->cfg.machine.on_apply(d->cfg.machine.ctx, a->id.index, a->id.term, data);

    if (result == -ENOMEM)
        raft_pump_fail(d, result, "cannot apply a committed entry");
    d->applied = a->id.index;
    d->applied_term = a->id.term;
    if (r == NULL)
        return;
    r->index = a->id.index;
    r->apply_result = result;
    raft_request_finish(d, r, 0);
}

/* Returns true if something was applied: the core may have more to apply. */
static bool apply_committed(struct raft_driver *d)
{
    struct raft_event event = { .type = RAFT_APPLIED };

    if (d->apply_count == 0)
        return false;
    for (size_t i = 0; i < d->apply_count && d->failed == 0; i++)
        apply_entry(d, &d->applying[i]);
    d->apply_count = 0;
    if (d->failed != 0)
        return false;
    d->cfg.machine.on_applied(d->cfg.machine.ctx, d->applied);
    event.applied.index = d->applied;
    event.applied.snapshot_cost = d->snapshot_cost;
    event.applied.durable = MIN(d->machine_durable, d->applied);
    d->durable_reported = event.applied.durable;
    if (raft_pump_step(d, &event) < 0)
        raft_pump_fail(d, ERR_INVALID, "the Raft library rejected the report of applied entries");
    return true;
}

/* Reports that the machine's copy has become durable although there is nothing new to apply. */
static void report_durable(struct raft_driver *d)
{
    struct raft_event event = { .type = RAFT_APPLIED };
    raft_index durable = MIN(d->machine_durable, d->applied);

    if (durable <= d->durable_reported)
        return;
    d->durable_reported = durable;
    event.applied.index = d->applied;
    event.applied.snapshot_cost = d->snapshot_cost;
    event.applied.durable = durable;
    if (raft_pump_step(d, &event) < 0)
        raft_pump_fail(d, ERR_INVALID, "the Raft library rejected the report of applied entries");
}

static void finish_all(struct raft_driver *d, struct list *from, int err)
{
    struct list *link;

    while ((link = list_pop_front(from)) != NULL)
        raft_request_finish(d, CONTAINER_OF(link, struct request, link), err);
}

void raft_pump_end_requests(struct raft_driver *d)
{
    raft_request_orphan(d);
    raft_request_end_orphans(d);
    finish_all(d, &d->open, ERR_UNAVAILABLE); /* reads */
    finish_all(d, &d->requests, ERR_UNAVAILABLE);
    d->request_bytes = 0;
}

static void report_conf(struct raft_driver *d)
{
    const struct raft_conf *conf = raft_conf_current(d->raft);

    if (!d->conf_changed)
        return;
    d->conf_changed = false;
    if (raft_conf_equal(conf, d->conf_reported))
        return;
    *d->conf_reported = *conf;
    if (d->cfg.on_conf != NULL)
        d->cfg.on_conf(d->cfg.ctx, d->conf_reported);
}

static void report_loss(struct raft_driver *d)
{
    struct raft_loss loss = d->loss;

    if (loss.member == 0)
        return;
    d->loss.member = 0;
    if (loss.member == d->cfg.id)
        log_warn(
            "raft",
            "the disk of this manager is an older copy: it lacks log entries %llu to %llu; the "
            "leader sends them again",
            (unsigned long long)loss.last + 1, (unsigned long long)loss.acknowledged);
    else
        log_warn("raft",
                 "the disk of manager %llu is an older copy: it lacks log entries %llu to %llu; "
                 "sending them again",
                 (unsigned long long)loss.member, (unsigned long long)loss.last + 1,
                 (unsigned long long)loss.acknowledged);
    if (d->cfg.on_loss != NULL)
        d->cfg.on_loss(d->cfg.ctx, &loss);
}

static void report(struct raft_driver *d)
{
    struct raft_status status;
    enum raft_refusal refused = d->refused;

    if (d->stepped_down)
        raft_request_orphan(d);
    d->stepped_down = false;
    if (uv_hrtime() >= d->orphan_deadline)
        raft_request_end_orphans(d);
    raft_request_expire(d, uv_hrtime());
    report_conf(d);
    report_loss(d);
    if (d->role_changed && d->cfg.on_role != NULL) {
        raft_status(d->raft, &status);
        d->cfg.on_role(d->cfg.ctx, &status);
    }
    d->role_changed = false;
    d->refused = (enum raft_refusal)0;
    if (refused != 0 && d->cfg.on_refused != NULL)
        d->cfg.on_refused(d->cfg.ctx, refused);
    if (d->failed != 0 && !d->failure_reported) {
        d->failure_reported = true;
        raft_pump_end_requests(d);
        d->cfg.on_failed(d->cfg.ctx, d->failed, d->why);
    }
}

void raft_pump_report_outcomes(struct raft_driver *d)
{
    struct list now;
    struct list *link;

    list_init(&now);
    list_splice_back(&now, &d->finished); /* requests that they make are for the next pass */
    while ((link = list_pop_front(&now)) != NULL) {
        struct request *r = CONTAINER_OF(link, struct request, link);

        r->done(r->owner, r->err, r->index, r->apply_result);
        free(r->ops);
        free(r);
    }
}

static void arm_timer(struct raft_driver *d)
{
    mono_ns now = uv_hrtime();
    mono_ns deadline = MIN(d->deadline, raft_outbox_deadline(d));
    uint64_t ms;

    if (!list_is_empty(&d->orphans))
        deadline = MIN(deadline, d->orphan_deadline);
    if (d->open_count > 0)
        deadline = MIN(deadline, d->next_expiry);
    if (d->state == DRIVER_HANDING_OVER)
        deadline = MIN(deadline, d->stop_deadline);
    if (d->failed != 0 || deadline == MONO_NEVER) {
        (void)uv_timer_stop(&d->timer);
        return;
    }
    ms = deadline <= now ? 0 : (deadline - now + NS_PER_MS - 1) / NS_PER_MS;
    uv_update_time(d->cfg.loop);
    CHECK(uv_timer_start(&d->timer, d->on_timer, ms, 0) == 0); /* fails only while closing */
}

static bool has_inputs(const struct raft_driver *d)
{
    return !list_is_empty(&d->inbound) || (!list_is_empty(&d->requests) && !d->is_short) ||
           !list_is_empty(&d->finished) || d->wants_transfer || d->has_flushed ||
           raft_flush_is_due(d);
}

/* After a failure all inputs are dropped. */
static void drop_inputs(struct raft_driver *d)
{
    struct list *link;

    list_splice_back(&d->inbound, &d->no_room);
    while ((link = list_pop_front(&d->inbound)) != NULL)
        free(CONTAINER_OF(link, struct inbound, link));
    d->inbound_bytes = 0;
    d->wants_transfer = false;
    d->has_flushed = false;
}

void raft_pump_run(struct raft_driver *d)
{
    mono_ns began = uv_hrtime();
    bool more = true;

    (void)uv_idle_stop(&d->idle); /* always 0 */
    d->pass++;
    step_time(d); /* heartbeats first, whatever else has arrived */
    raft_outbox_send(d);
    while (more && d->failed == 0 && uv_hrtime() - began < PASS_NS_MAX) {
        step_persisted(d);
        step_messages(d);
        step_requests(d);
        step_signals(d);
        step_time(d);
        raft_flush_start(d);
        raft_outbox_send(d);
        more = apply_committed(d);
        report_durable(d);
        raft_snapshot_run(d);
    }
    if (d->failed == 0) {
        raft_flush_start(d); /* what the last round wrote */
        raft_outbox_send(d);
    }
    if (d->failed != 0)
        drop_inputs(d);
    report(d);
    raft_pump_report_outcomes(d);
    arm_timer(d);
    if ((more && d->failed == 0) || has_inputs(d))
        raft_driver_wake(d);
    d->poll_began = uv_hrtime();
}
