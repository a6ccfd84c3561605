/* The phases of a move. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/control/copies/impl.h"
#include "node/control/volumes/claim.h"

/* Of each phase in which the tasks are stopped, besides ten times the expected pause. */
#define PAUSED_PHASE_NS (600 * (int64_t)NS_PER_S)

struct id fresh_id(struct plan *p)
{
    uint8_t random[ID_RANDOM_LEN];

    for (size_t i = 0; i < sizeof(random); i++)
        random[i] = (uint8_t)prng_u64(p->rng);
    return id_from_random(random);
}

void copy_set_error(struct plan *p, char **error, const char *text)
{
    if (copy_error_set(error, text) < 0)
        p->err = -ENOMEM;
}

void copy_enter(struct plan *p, struct volume_copy *c, enum copy_phase phase)
{
    c->phase = phase;
    c->since = p->now.wall;
    c->is_done = false;
    c->step++;
}

struct id move_begin(struct plan *p, const struct group *g, const struct volume_move *like)
{
    struct id id = fresh_id(p);

    for (size_t i = 0; i < g->count && p->err == 0; i++) {
        struct volume *v = plan_edit_volume(p, &g->volumes[i]);

        if (v == NULL || (v->move = malloc(sizeof(*v->move))) == NULL) {
            p->err = -ENOMEM;
            break;
        }
        *v->move = *like;
        v->move->id = id;
        v->move->copy.id = like->is_failover ? v->standby->copy.id : fresh_id(p);
        v->move->copy.epoch = v->epoch;
        v->move->paused_at = like->is_failover ? p->now.wall : 0;
        copy_enter(p, &v->move->copy, like->is_failover ? PHASE_INSTALLING : PHASE_PREPARING);
        if (like->is_failover)
            copy_enter(p, &v->standby->copy, PHASE_IDLE);
    }
    return id;
}

/* --- The end */

bool volume_has_source(const struct plan *p, const struct volume *v)
{
    return v->state != VOLUME_MISSING &&
           check_copies(plan_get_node(p, &v->node_id), &(struct fault){ "" }) == 0;
}

static void hand_over(struct plan *p, struct volume *v)
{
    const struct id former = v->node_id;
    uint64_t size = v->size;

    if (!id_is_none(&former))
        volume_add_leftover(p, v, v->move->copy.id, former,
                            v->move->is_failover ? COPY_DIVERGE : COPY_RETIRE);
    volume_hand_over(p, v, plan_get_node(p, &v->move->copy.node_id));
    v->state = VOLUME_HELD;
    v->size = size;
    standby_follow_holder(p, v, &former);
}

static void note_outcome(struct plan *p, struct volume *v, const char *error)
{
    const struct volume_move *m = v->move;
    struct move_outcome *last = &v->last_move;
    struct fault why;

    last->id = m->id;
    last->node_id = m->copy.node_id;
    last->is_past = false;
    last->ended_at = p->now.wall;
    last->pause = m->paused_at == 0 ? 0 : MAX(p->now.wall - m->paused_at, 0);
    last->failed_stops =
        error == NULL || !m->is_drain ? 0 : last->failed_stops + (m->paused_at != 0);
    if (last->failed_stops >= DRAIN_FAILED_STOPS_MAX) {
        fault_set(
            &why, 0,
            "the drain has given up after %d attempts that stopped its tasks; mend the cause, "
            "then use `shoal volume move`: %.500s",
            DRAIN_FAILED_STOPS_MAX, error);
        error = why.text;
    }
    copy_set_error(p, &last->error, error == NULL ? "" : error);
}

/* `error` NULL: the target becomes the holder. */
void move_end(struct plan *p, const struct group *g, const char *error)
{
    for (size_t i = 0; i < g->count; i++) {
        struct volume *v = plan_edit_volume(p, &g->volumes[i]);

        if (v == NULL)
            return;
        if (error == NULL)
            hand_over(p, v);
        else if (v->move->copy.phase == PHASE_INSTALLING)
            volume_add_leftover(p, v, v->move->copy.id, v->move->copy.node_id,
                                v->state == VOLUME_ABANDONED && !v->move->is_failover
                                    ? COPY_DIVERGE
                                    : COPY_UNINSTALL);
        else if (v->move->copy.phase == PHASE_LAST_PASS && v->move->copy.epoch == v->epoch &&
                 volume_has_source(p, v))
            volume_discard_copy(p, v, v->move->copy.id,
                                v->move->copy.node_id); /* it may be complete */
        note_outcome(p, v, error);
        fields_deinit(&volume_move_type, v->move);
        free(v->move);
        v->move = NULL;
    }
}

/* --- The phases */

bool volume_has_tasks(const struct plan *p, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, stored) {
        const struct task *t = plan_get_task(p, &stored->id);

        if (t != NULL && !task_state_is_terminal(t->status.state) &&
            task_volume_find(&t->volumes, v->name) != NULL)
            return true;
    }
    return false;
}

static wall_ns deadline_of(const struct volume *v)
{
    const struct volume_move *m = v->move;
    int64_t pause = MIN(m->progress.pause, 1000 * PAUSED_PHASE_NS);

    if (m->copy.phase == PHASE_COPYING)
        return 0;
    return m->copy.since +
           (m->copy.phase == PHASE_WAITING ? COPY_RETRY_NS : PAUSED_PHASE_NS + 10 * pause);
}

static int check_volume(struct plan *p, const struct volume *v, struct fault *why)
{
    const struct node *source = plan_get_node(p, &v->node_id);
    const struct volume_move *m = v->move;
    bool needs_source = m->copy.phase != PHASE_INSTALLING; /* else the target has every write */

    if (check_copies(plan_get_node(p, &m->copy.node_id), why) < 0)
        return fault_prefix(why, ERR_CONFLICT, "the target");
    if (v->epoch != m->copy.epoch || (needs_source && v->state != VOLUME_HELD) ||
        (!m->is_failover && v->state == VOLUME_ABANDONED))
        return fault_set(why, ERR_CONFLICT, "volume %s was abandoned or is missing", v->name);
    if (needs_source && check_copies(source, why) < 0)
        return fault_prefix(why, ERR_CONFLICT, "the source");
    if (!str_is_empty(m->copy.error))
        return fault_set(why, ERR_CONFLICT, "%s", m->copy.error);
    if (m->is_drain && !volume_is_paused(v) && source->spec.availability != AVAILABILITY_DRAIN)
        return fault_set(why, ERR_CONFLICT, "the drain of %s was ended", node_name(source));
    if (m->copy.phase != PHASE_WAITING && deadline_of(v) != 0 && p->now.wall >= deadline_of(v))
        return fault_set(why, ERR_TIMEOUT, "the phase \"%s\" took too long",
                         enum_text(&copy_phase_names, (int)m->copy.phase));
    return 0;
}

static bool is_ready(const struct plan *p, const struct volume *v)
{
    const struct volume_copy *c = &v->move->copy;

    if (c->phase == PHASE_WAITING)
        return c->max_pause == 0 || p->now.wall >= deadline_of(v);
    return c->phase == PHASE_STOPPING ? !volume_has_tasks(p, v) : c->is_done;
}

static enum copy_phase next_phase(const struct volume_copy *c, int64_t pause)
{
    if (c->phase == PHASE_PREPARING || c->phase == PHASE_WAITING)
        return PHASE_COPYING;
    if (c->phase == PHASE_COPYING)
        return c->max_pause != 0 && pause > c->max_pause ? PHASE_WAITING : PHASE_STOPPING;
    return c->phase == PHASE_STOPPING ? PHASE_LAST_PASS : PHASE_INSTALLING;
}

static void enter(struct plan *p, const struct group *g, enum copy_phase phase)
{
    for (size_t i = 0; i < g->count; i++) {
        struct volume *v = plan_edit_volume(p, &g->volumes[i]);

        if (v == NULL)
            return;
        copy_enter(p, &v->move->copy, phase);
        if (phase == PHASE_STOPPING)
            v->move->paused_at = p->now.wall;
        if (deadline_of(v) != 0)
            plan_wake_at(p, deadline_of(v));
    }
}

/* A move stops only the tasks that have the claim. */
static int check_other_users(const struct plan *p, const struct volume *v, struct fault *why)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, t) {
        const struct task_container *c = t->spec.container;

        if (c == NULL || !task_is_live(t) || task_state_is_terminal(t->status.state) ||
            task_volume_find(&t->volumes, v->name) != NULL)
            continue;
        for (size_t i = 0; i < c->mounts.count; i++)
            if (mount_is_named_volume(&c->mounts.items[i]) &&
                strcmp(c->mounts.items[i].source, v->name) == 0)
                return fault_set(
                    why, ERR_CONFLICT,
                    "service %s uses volume %s without a claim; stop its task on %s first",
                    t->service_name, v->name, v->node_name);
    }
    return 0;
}

/* The target may have changed while the data was copied. */
static int check_before_stop(struct plan *p, const struct volume *v, struct fault *why)
{
    struct group now = group_by_tasks(p, v);

    for (size_t i = 0; i < now.count; i++) {
        const struct volume *other = plan_get_volume(p, &now.volumes[i]);

        if (other->move == NULL || !id_equal(&other->move->id, &v->move->id))
            return fault_set(why, ERR_CONFLICT, "a service has begun to mount volume %s too",
                             other->name);
        if (check_other_users(p, other, why) < 0)
            return ERR_CONFLICT;
    }
    return check_target(p, &now, plan_get_node(p, &v->move->copy.node_id), why);
}

bool move_advance(struct plan *p, const struct group *g)
{
    const struct volume *v = NULL;
    struct fault why = { "" };
    enum copy_phase phase;
    bool all_ready = true;
    int64_t pause = 0;

    for (size_t i = 0; i < g->count; i++) {
        v = plan_get_volume(p, &g->volumes[i]);
        if (check_volume(p, v, &why) < 0) {
            move_end(p, g, why.text);
            return true;
        }
        all_ready = all_ready && is_ready(p, v);
        if (volume_has_tasks(p, v)) /* else nobody notices the pause */
            pause = MAX(pause, v->move->progress.pause);
        if (deadline_of(v) > p->now.wall)
            plan_wake_at(p, deadline_of(v));
    }
    if (v == NULL || !all_ready)
        return false;
    phase = next_phase(&v->move->copy, pause);
    if (v->move->copy.phase == PHASE_INSTALLING ||
        (phase == PHASE_STOPPING && check_before_stop(p, v, &why) < 0)) {
        move_end(p, g, why.text[0] == '\0' ? NULL : why.text);
        return true;
    }
    enter(p, g, phase);
    return phase == PHASE_STOPPING;
}
