/* chaos/sim/cluster/mirror_moves.c - Drains the nodes of a mirrored volume or moves it, and loses a machine in a
 * chosen phase. Filling the spare takes up to a minute, as for a large volume. The rules, beside those of
 * mirror_rules.c:
 *   - Until the loss, the time in which no copy can take over is below GAP_NS.
 *   - After the loss of the holder, a task runs again without a person.
 *   - After the loss of the target, the volume has two copies again within seconds. */
#include "chaos/sim/cluster/mirrors.h"

#define STEP_NS     (25 * NS_PER_MS)
#define GAP_NS      (2 * NS_PER_S)
#define FILL_NS_MAX (60 * NS_PER_S)
#define RECOVER_NS  (15 * NS_PER_S)

enum work { DRAIN_MIRROR, DRAIN_HOLDER, MOVE_TO_THIRD, WORK_COUNT };
/* In their order. Not each kind of work has all of them, and the loss then comes in the next one. */
enum phase {
    ASKED,
    SPARE_MADE,
    SPARE_IN_SYNC,
    EXCHANGED,
    STOPPING,
    UNMOUNTING,
    HANDED_OVER,
    ENDED
};

static enum phase phase_of(const struct mirrors *all, const struct volume *v)
{
    const struct mirror_set *s = &v->mirror->set;
    const bool is_on_third = !id_equal(&s->mirror.node_id, &all->holder->cert.node) &&
                             !id_equal(&s->mirror.node_id, &all->mirror->cert.node);

    if (v->move == NULL && !mirror_has_spare(v->mirror) && volume_mirror_works(v) &&
        (is_on_third || !id_equal(&v->node_id, &all->holder->cert.node)))
        return ENDED;
    if (!id_equal(&v->node_id, &all->holder->cert.node))
        return s->is_in_sync ? HANDED_OVER : ASKED;
    if (v->move != NULL && v->move->copy.phase >= PHASE_STOPPING)
        return v->move->copy.phase == PHASE_STOPPING ? STOPPING : UNMOUNTING;
    if (is_on_third)
        return EXCHANGED;
    return s->is_spare_in_sync              ? SPARE_IN_SYNC
           : mirror_copy_is_made(&s->spare) ? SPARE_MADE
                                            : ASKED;
}

static struct computer *third_computer(struct world *w)
{
    struct computer *c = w->computers;

    while (c == w->mirrors->holder || c == w->mirrors->mirror)
        c++;
    return c;
}

static int request_move(struct admit *a, const void *computer)
{
    struct id id;

    return admit_volume_copy(a, REQUEST_MOVE, MIRRORED_VOLUME,
                             ((const struct computer *)computer)->cert.node.text, 0, &id);
}

static void run_until(struct world *w, enum phase phase)
{
    const mono_ns limit = w->clock.now + FILL_NS_MAX + RECOVER_NS;
    mono_ns gap = 0;

    for (; !w->result.failed; drill_wait(w, STEP_NS)) {
        const struct volume *v = mirror_claim(w);

        if (v != NULL && phase_of(w->mirrors, v) >= phase)
            return;
        if (v != NULL && !v->mirror->set.is_in_sync && (gap += STEP_NS) >= GAP_NS)
            world_fail(w, "planned work leaves the volume with one copy");
        if (w->clock.now > limit)
            world_fail(w, "a drain or move does not end");
    }
}

static const char *has_no_task(struct world *w)
{
    const struct volume *v = mirror_claim(w);
    struct computer *holder = v == NULL ? NULL : computer_by_id(w, &v->node_id);

    return holder != NULL && holder->daemon != NULL && volume_is_written(holder, MIRRORED_VOLUME)
               ? NULL
               : "no task runs";
}

static const char *has_one_copy(struct world *w)
{
    const struct volume *v = mirror_claim(w);

    return v != NULL && v->move == NULL && v->mirror->set.is_in_sync &&
                   computer_by_id(w, &v->mirror->set.mirror.node_id)->daemon != NULL
               ? has_no_task(w)
               : "the volume has one copy";
}

void moves_drill(struct world *w)
{
    struct mirrors *all = w->mirrors;
    const enum work work = (enum work)prng_below(&all->prng, WORK_COUNT);
    const enum phase phase = (enum phase)prng_below(&all->prng, ENDED + 1);
    const bool loses_target =
        work == MOVE_TO_THIRD && phase < UNMOUNTING && prng_chance(&all->prng, 0.4);
    struct computer *third = third_computer(w);
    const struct volume *v;

    sim_trace_line(&w->trace, w->clock.now, "drill: work %d, until phase %d", (int)work,
                   (int)phase);
    all->spare_stalls_until = w->clock.now + prng_below(&all->prng, FILL_NS_MAX);
    if (work == MOVE_TO_THIRD)
        drill_request(w, request_move, third);
    else
        drill_set_availability(work == DRAIN_MIRROR ? all->mirror : all->holder,
                               AVAILABILITY_DRAIN);
    run_until(w, phase);
    v = mirror_claim(w);
    if (w->result.failed || v == NULL)
        return;
    if (loses_target) {
        drill_switch_off(third);
        drill_wait(w, RECOVER_NS / 2);
        world_await(w, has_one_copy, RECOVER_NS, "when the target of a move is lost");
    } else {
        drill_switch_off(computer_by_id(w, &v->node_id));
        world_await(w, has_no_task, RECOVER_NS, "when the holder is lost during planned work");
        w->result.tallies[TALLY_FAILOVERS] += !w->result.failed;
    }
    all->spare_stalls_until = 0;
    drill_heal(w);
    drill_activate_all(w);
}
