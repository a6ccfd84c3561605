/* chaos/sim/raft/mail.c - A simulated manager's messages: those that wait for a write before they
 * leave, and those that wait for a paused process. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"
#include "base/err.h"
#include "chaos/sim/raft/sim.h"

static size_t encode(struct world *w, const struct raft_message *m)
{
    size_t max = raft_message_encoded_max(m);
    int64_t len;

    CHECK(ARRAY_RESERVE(w->encode_buf, w->encode_cap, max) == 0);
    len = raft_message_encode(m, w->encode_buf, w->encode_cap);
    CHECK(len > 0);
    return (size_t)len;
}

static raft_term vote_in(const struct raft_message *m)
{
    bool is_vote = m->type == RAFT_VOTE_RES && m->vote_res.granted && !m->vote_res.pre;

    return is_vote ? m->term : 0;
}

/* A vote is cast when it is sent; one that was lost with the disk before does not count. The last
 * two bytes contain how often the disks of sender and receiver were restored: a restore closes
 * connections. */
static void post(struct sim_host *h, unsigned to, raft_term vote_term, struct slice bytes)
{
    uint8_t *packet = malloc(bytes.len + 2);

    CHECK(packet != NULL);
    if (vote_term != 0)
        check_vote(h, vote_term, h->world->hosts[to].id);
    memcpy(packet, bytes.ptr, bytes.len);
    packet[bytes.len] = h->copies;
    packet[bytes.len + 1] = h->world->hosts[to].copies;
    sim_net_send(&h->world->net, h->index, to, slice_of(packet, bytes.len + 2));
    free(packet);
}

static void park(struct sim_host *h, unsigned to, const struct raft_message *m, struct slice bytes)
{
    struct parked *p = malloc(sizeof(*p) + bytes.len);

    CHECK(p != NULL);
    *p = (struct parked){ .after = m->after, .to = to, .len = bytes.len };
    p->vote_term = vote_in(m);
    memcpy(p->bytes, bytes.ptr, bytes.len);
    if (h->parked_last != NULL)
        h->parked_last->next = p;
    else
        h->parked_first = p;
    h->parked_last = p;
}

void mail_send(struct sim_host *h, const struct raft_output *out)
{
    struct world *w = h->world;

    for (size_t i = 0; i < out->message_count; i++) {
        const struct raft_message *m = &out->messages[i];
        const struct sim_host *to = host_by_id(w, m->to);
        struct slice bytes;

        if (to == NULL)
            continue;
        bytes.len = encode(w, m);
        bytes.ptr = w->encode_buf;
        if (m->after > h->durable)
            park(h, to->index, m, bytes);
        else
            post(h, to->index, vote_in(m), bytes);
    }
}

void mail_send_parked(struct sim_host *h)
{
    struct parked **at = &h->parked_first;

    h->parked_last = NULL;
    while (*at != NULL) {
        struct parked *p = *at;

        if (p->after > h->durable) {
            h->parked_last = p;
            at = &p->next;
            continue;
        }
        *at = p->next;
        post(h, p->to, p->vote_term, slice_of(p->bytes, p->len));
        free(p);
    }
}

/* --- receiving */

static void receive(struct sim_host *h, struct slice bytes)
{
    struct world *w = h->world;
    struct raft_event event = { .type = RAFT_MESSAGE };
    size_t data = 0;
    int rc = raft_message_decode(bytes, w->decode_entries, &event.message);

    if (rc < 0) {
        world_fail(w, "%u: a message of ours does not decode", h->index);
        return;
    }
    if (event.message.to != h->id)
        return; /* for an earlier member at this position */
    if (event.message.type == RAFT_APPEND) {
        for (size_t i = 0; i < event.message.append.entry_count; i++)
            data += event.message.append.entries[i].data.len;
        if (!host_has_room(h, event.message.append.entry_count, data))
            return; /* as if lost: the leader tries again */
    }
    rc = host_step(h, &event);
    if (rc == ERR_MALFORMED)
        world_fail(w, "%u: takes a message of kind %s for malformed", h->index,
                   raft_message_name(event.message.type));
}

static void park_arrival(struct sim_host *h, unsigned from, struct slice bytes)
{
    struct parked *p = malloc(sizeof(*p) + bytes.len);
    struct parked **end = &h->inbox;

    CHECK(p != NULL);
    *p = (struct parked){ .to = from, .len = bytes.len };
    memcpy(p->bytes, bytes.ptr, bytes.len);
    if (h->inbox == NULL)
        h->received_until = sim_process_now(&h->process);
    while (*end != NULL)
        end = &(*end)->next;
    *end = p;
}

void host_deliver(void *ctx, unsigned from, unsigned to, struct slice bytes)
{
    struct world *w = ctx;
    struct sim_host *h = &w->hosts[to];

    if (!h->process.up || bytes.ptr[bytes.len - 2] != w->hosts[from].copies ||
        bytes.ptr[bytes.len - 1] != h->copies)
        return;
    if (h->process.paused)
        park_arrival(h, from, bytes); /* the kernel buffers packets for a stopped process */
    else
        receive(h, slice_of(bytes.ptr, bytes.len - 2));
}

void host_resume(struct sim_host *h)
{
    struct parked *p;

    sim_process_resume(&h->process); /* its timers fire before it reads what has arrived */
    while ((p = h->inbox) != NULL) {
        h->inbox = p->next;
        host_deliver(h->world, p->to, h->index, slice_of(p->bytes, p->len));
        free(p);
    }
}

void mail_drop(struct sim_host *h)
{
    struct parked *p;

    while ((p = h->parked_first) != NULL) {
        h->parked_first = p->next;
        free(p);
    }
    h->parked_last = NULL;
    while ((p = h->inbox) != NULL) {
        h->inbox = p->next;
        free(p);
    }
}
