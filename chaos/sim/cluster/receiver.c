/* chaos/sim/cluster/receiver.c - A receiver of notifications, which compares them with the real outages.
 *
 * A node is out while its computer has no daemon or reaches no other computer. The receiver drops a
 * notice whose ID it has seen, as the manual asks. By the seed, it is a program that judges the findings
 * about nodes, or a person who gets incidents. The rules:
 *   - An outage is told once: no further notice says that it has begun, until one has called it over.
 *   - No notice calls an outage over while the node has been out ever since it was told.
 *   - A daemon does not send a notice again after the receiver has confirmed it to that daemon.
 *   - When one node alone is out, that is told within TOLD_NS, also if the receiver fails at first. No
 *     other node is said to be out, and an outage of a few seconds is not told.
 *   - Once all nodes are back, each outage is called over within TOLD_NS. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "base/sys/clock.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/history/history.h"

#define TOLD_NS    (60 * NS_PER_S)
#define PLANNED_NS (600 * NS_PER_S) /* so much later is the outage of a drained node told */
#define QUIET_NS   (30 * NS_PER_S)  /* a message leaves about 20 s after its cause */

/* An unreachable manager and a node that is down have different codes. */
static const char *const outage_codes[] = { "node_down", "manager_unreachable" };

struct outage {
    mono_ns up_at;                            /* when the node was last seen not to be out */
    mono_ns told_at[ARRAY_LEN(outage_codes)]; /* when that notice says it began; 0: none is open */
    wall_ns incident;                         /* the beginning of the last one that was told */
};

struct seen_notice {
    const struct daemon *confirmed_to; /* NULL: none */
};

struct sim_receiver {
    struct omap seen; /* id -> struct seen_notice *, owned */
    struct outage outages[COMPUTERS_MAX];
    mono_ns down_until;
    bool is_in_drill;
    const struct computer
        *victim; /* the only one whose outage may be told in a drill; may be NULL */
};

void receiver_narrow(struct cluster_options *o)
{
    if (o->receivers == 0)
        return;
    drill_narrow(o);
    o->outage = MAX(o->outage, UINT64_C(8));
    o->duration_ms *= 3;
    o->fault_gap_ms = 8000 + 2 * o->fault_gap_ms;
    o->think_ms = 10000;
}

bool receiver_is_up(const struct world *w)
{
    return w->clock.now >= w->receiver->down_until;
}

/* --- The rules */

static bool is_out(const struct computer *c)
{
    const struct world *w = c->world;

    for (unsigned i = 0; i < w->computer_count && c->daemon != NULL; i++)
        if (i != c->index && !w->net.cut[c->index][i])
            return false;
    return true;
}

static void on_watch(void *world, UNUSED uint64_t arg)
{
    struct world *w = world;

    if (w->over)
        return;
    for (unsigned i = 0; i < w->computer_count; i++)
        if (!is_out(&w->computers[i]))
            w->receiver->outages[i].up_at = w->clock.now;
    sim_clock_after(&w->clock, 20 * NS_PER_MS, on_watch, w, 0);
}

static bool is_told(const struct computer *c)
{
    const struct outage *o = &c->world->receiver->outages[c->index];

    return o->told_at[0] != 0 || o->told_at[1] != 0;
}

static void take_beginning(const struct computer *c, size_t code, mono_ns at)
{
    struct world *w = c->world;
    struct outage *o = &w->receiver->outages[c->index];

    if (is_told(c))
        world_fail(w, "the outage of %u is told twice", c->index);
    if (w->receiver->is_in_drill && c != w->receiver->victim)
        world_fail(w, "an outage of %u is told, but it has had none that lasted", c->index);
    o->told_at[code] = at;
    w->result.tallies[TALLY_OUTAGES_TOLD]++;
}

static void take_end(const struct computer *c, size_t code)
{
    struct world *w = c->world;
    struct outage *o = &w->receiver->outages[c->index];

    if (o->up_at < o->told_at[code])
        world_fail(w, "the outage of %u is called over, but it lasts", c->index);
    w->result.tallies[TALLY_OUTAGES_ENDED] += o->told_at[code] != 0;
    o->told_at[code] = 0;
}

static bool is_person(const struct world *w)
{
    return w->options.seed / 2 % 2 == 0;
}

/* An incident has up to one notice for each stage. A short one is told only when the node is back. */
static void take_incident(const struct computer *c, const struct notice *n, mono_ns at)
{
    struct outage *o = &c->world->receiver->outages[c->index];
    const bool is_back = strstr(n->message, " is back after ") != NULL;

    if (is_back) {
        take_end(c, 0);
    } else if (n->memo.since != o->incident) {
        /* The return from the last outage was too short to be told. */
        if (o->up_at >= o->told_at[0])
            o->told_at[0] = 0;
        take_beginning(c, 0, at);
    }
    o->incident = n->memo.since;
}

void receiver_take(const struct daemon *from, const struct notice *n,
                   const struct daemon *confirmed_to)
{
    struct world *w = from->world;
    const struct computer *c = computer_by_id(w, &n->subject);
    bool is_new = omap_get(&w->receiver->seen, id_slice(&n->id)) == NULL;
    struct seen_notice *seen =
        omap_open_record(&w->receiver->seen, id_slice(&n->id), sizeof(*seen));
    mono_ns at = w->clock.now - (mono_ns)(clock_wall() - n->at);

    CHECK(seen != NULL);
    sim_trace_line(&w->trace, w->clock.now, "receiver: from %u, %.6s: %s %s: %s",
                   from->computer->index, n->id.text, n->kind, n->code, n->message);
    if (seen->confirmed_to == from)
        world_fail(w, "%u: sends a notice again that the receiver has confirmed",
                   from->computer->index);
    seen->confirmed_to = confirmed_to;
    if (!is_new || c == NULL)
        return;
    if (is_person(w) && notice_is(n, NOTICE_INCIDENT))
        take_incident(c, n, at);
    for (size_t code = 0; !is_person(w) && code < ARRAY_LEN(outage_codes); code++) {
        if (strcmp(n->code, outage_codes[code]) != 0)
            continue;
        if (notice_is(n, NOTICE_BEGAN))
            take_beginning(c, code, at);
        else
            take_end(c, code);
    }
}

/* --- Life */

static int add_receiver(struct admit *a, const void *world)
{
    return admit_receiver_add(
        a, &(struct receiver){ .name = (char[]){ "ops" },
                               .format = is_person(world) ? RECEIVER_NTFY : RECEIVER_WEBHOOK,
                               .url = (char[]){ "https://ntfy.example/ops" } });
}

void receiver_begin(struct world *w)
{
    if (w->options.receivers == 0)
        return;
    w->receiver = calloc(1, sizeof(*w->receiver));
    CHECK(w->receiver != NULL);
    omap_init(&w->receiver->seen);
    on_watch(w, 0);
    drill_request(w, add_receiver, w);
}

void receiver_deinit(struct world *w)
{
    if (w->receiver != NULL)
        omap_free_records(&w->receiver->seen);
    free(w->receiver);
}

/* --- The drill */

static const char *is_not_told(struct world *w)
{
    return is_told(w->receiver->victim) ? NULL : "its outage is not told";
}

static const char *is_not_called_over(struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (is_told(&w->computers[i]))
            return "an outage is not called over";
    return NULL;
}

/* The next leader must neither tell the outage again nor call it over. */
static void change_leader(struct world *w)
{
    struct daemon *leader = leading_daemon(w);
    struct computer *c = leader == NULL ? NULL : leader->computer;

    if (c == NULL || w->result.failed)
        return;
    daemon_kill(c, DISK_MEM_KEEP);
    daemon_start(c);
}

static bool is_drained(const struct computer *c)
{
    const struct store *s = leading_store(c->world);
    const struct node *n = s == NULL ? NULL : store_node(s, &c->cert.node);

    return n != NULL && n->spec.availability == AVAILABILITY_DRAIN;
}

void receiver_drill(struct world *w)
{
    struct computer *victim = &w->computers[w->options.seed % w->computer_count];
    mono_ns delay;

    if (w->receiver == NULL)
        return;
    drill_wait(w, QUIET_NS);
    world_await(w, is_not_called_over, TOLD_NS, "after healing");
    w->receiver->is_in_drill = true;

    drill_switch_off(victim);
    drill_wait(w, 4 * NS_PER_S);
    drill_heal(w);
    drill_wait(w, QUIET_NS);

    w->receiver->victim = victim;
    w->receiver->down_until = w->clock.now + w->options.seed % 2 * QUIET_NS;
    delay = is_drained(victim) ? PLANNED_NS : 0;
    drill_switch_off(victim);
    world_await(w, is_not_told, delay + TOLD_NS, "when one node has lost power");
    change_leader(w);
    drill_wait(w, QUIET_NS);
    drill_heal(w);
    world_await(w, is_not_called_over, TOLD_NS, "when the node is back");
}
