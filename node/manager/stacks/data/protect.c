/* Completes a deploy with the mirrors, standby copies and backups that its labels ask for.
 *
 * This begins when the services are done, and the revision is the good revision already. So a
 * missing copy reverts nothing, and a long first copy keeps no other deploy waiting.
 *
 *     protecting -> settled
 *          `-> unprotected   a volume lacks its copy, or nothing has progressed for the timeout
 *
 * Terms:
 *   - A requester is a service of the stack together with one of its volumes, if a label asks for a
 *     copy of that volume.
 *   - A copy exists once it has been complete. It still counts while its node is down, because a
 *     stack must stay deployable during the loss of a machine.
 *
 * Invariant: a deploy repeats an attempt that has failed before the deploy began, but not an attempt
 * of its own. A conversion stops the tasks, so it must not be repeated in a loop. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/copying.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/plan/reach.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/stacks/impl.h"
#include "node/shared/object/operation.h"
#include "node/shared/object/point_marks.h"
#include "node/shared/object/volume_mirror.h"

/* Labels are applied by another pass, and a mirror that a node refuses may go to another node. */
#define LACK_COUNTS_AFTER_NS (3 * (int64_t)NS_PER_S)
/* One stage of a copy weighs more than the bytes of the largest volume. */
#define STAGE (2 * MIRROR_SIZE_MAX)

/* --- What the labels ask for */

struct requester {
    const struct service *service;
    const struct volume *volume;
    struct wanted_volume mount;
    bool wants_standby, wants_backups;
};

struct requesters {
    /* The array is owned by this struct. The pointers in its items are borrowed from the store or
     * from a struct plan. */
    struct requester *items;
    size_t count;
};

static bool has_requester(const struct requesters *all, const struct service *s,
                          const struct volume *v)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].volume == v && all->items[i].service == s)
            return true;
    return false;
}

/* Returns whether a label asks for anything. A volume without a claim has no data to protect. */
static bool add_slot(struct plan *p, const struct service *s, uint64_t slot, struct requesters *out)
{
    const struct wanted_volumes mounts = volumes_of_slot(p, s, slot);
    struct requester a = { .service = s,
                           .wants_standby =
                               str_map_get(&s->spec.labels, LABEL_STANDBY_EVERY) != NULL,
                           .wants_backups =
                               labels_first_of(&s->spec.labels, LABEL_BACKUP_PREFIX) != NULL };
    bool asks = false;

    for (size_t i = 0; i < mounts.count; i++) {
        struct requester *added;

        a.mount = mounts.items[i];
        if (a.mount.is_cache || (a.mount.mirror_size == 0 && !a.wants_standby && !a.wants_backups))
            continue;
        asks = true;
        a.volume = object_volume(store_find_name(p->store, OBJECT_VOLUME, a.mount.name));
        if (a.volume == NULL || !volume_serves(a.volume, s->spec.name) ||
            has_requester(out, s, a.volume))
            continue;
        if ((added = LIST_ADD(out)) == NULL)
            p->err = -ENOMEM;
        else
            *added = a;
    }
    return asks;
}

static void add_service(struct plan *p, const struct service *s, struct requesters *out)
{
    struct store_iter it;

    if (!id_is_none(&s->checks) || !add_slot(p, s, 1, out))
        return;
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
        if (t->slot > 1 && task_is_live(t))
            (void)add_slot(p, s, t->slot, out);
}

static struct requesters requesters_of(struct plan *p, const char *stack)
{
    struct requesters all = { 0 };
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) > 0)
        STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
            if (is_of_stack(&s->spec.labels, stack))
                add_service(p, s, &all);
    return all;
}

/* --- How far a volume is */

/* Keeps the text of the worst standing. */
static void note(struct stack_volume *out, enum volume_standing standing, uint64_t left,
                 const char *text)
{
    if (standing > out->standing)
        errmsg_set(&out->text, 0, "%s", text);
    out->standing = MAX(out->standing, standing);
    out->left += standing == VOLUME_PENDING ? left : 0;
}

/* Whether the holder has the data, and no move or restore is changing that. */
static bool is_at_rest(const struct volume *v)
{
    return v->state == VOLUME_BOUND && v->move == NULL && !volume_is_restored(v);
}

/* For a copy that has not begun. */
static void note_absence(const struct volume *v, const char *why, struct stack_volume *out)
{
    if (is_at_rest(v) || v->state == VOLUME_MISSING)
        note(out, VOLUME_UNPROTECTED, 0, why);
    else
        note(out, VOLUME_PENDING, 4 * STAGE, "waiting for its data");
}

/* A conversion or a growth may have replaced tasks that the deploy has not waited for. */
static bool is_restarting(const struct store *s, const struct service *service, wall_ns since)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, s, &service->id, t)
        if (t->desired_state <= TASK_RUNNING && t->status.state < TASK_RUNNING &&
            t->created_at >= since && !service_is_job(&service->spec))
            return true;
    return false;
}

static uint64_t left_to_mirror(const struct volume_mirror *m)
{
    if (m->phase != MIRROR_ON || m->is_precopying || m->size != m->set.size)
        return 3 * STAGE;
    return m->set.is_in_sync ? STAGE
                             : 2 * STAGE + (m->remaining == 0 ? mirror_content(m) : m->remaining);
}

/* A missing quorum does not count, because a stack must stay deployable while a manager is down. */
static bool cannot_fail_over(const struct store *s, const struct volume *v)
{
    const struct node *holder = store_node(s, &v->node_id);

    return !str_is_empty(v->mirror->obstacle) && holder != NULL &&
           nodes_have_quorum_without(s, holder);
}

/* Returns a live task of a->service whose writes do not reach a->volume, or NULL. Such a task runs
 * on a node that does not hold a->volume, and writes to a separate local volume of the same
 * name. */
static const struct task *find_stray_writer(struct plan *p, const struct requester *a)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &a->service->id, t)
        if (task_is_live(t) && !id_equal(&t->node_id, &a->volume->node_id) &&
            task_volume_find(&t->volumes, a->volume->name) == NULL &&
            task_writes(p, t, a->volume->name))
            return t;
    return NULL;
}

/* The record is the one that `shoal volume mirror` waits for. */
static void judge_mirror(struct plan *p, const struct requester *a, wall_ns since,
                         struct stack_volume *out)
{
    struct volume v = *a->volume; /* borrows */
    struct operation op = { 0 };
    struct volume_mirror m;
    const struct node *n;

    if (!volume_is_mirrored(&v)) {
        note_absence(&v, str_or(v.mirror == NULL ? "" : v.mirror->failure, "it has no mirror"),
                     out);
        return;
    }
    m = *v.mirror; /* borrows */
    v.mirror = &m;
    n = store_node(p->store, &m.set.mirror.node_id);
    if (m.set.size >= a->mount.mirror_size) {
        if (n != NULL && node_is_down(n) && m.of_mirror.is_whole)
            return;
        if (m.growth != GROWTH_REMOUNTING)
            m.failure = NULL; /* it is of a request for more than the label's size */
    }
    /* The file for a cluster must also work on a single machine. There the deploy waits only for the holder, and
     * ends with a warning. */
    if (store_count(p->store, OBJECT_NODE) == 1) {
        m.of_mirror.error = NULL;
        m.set.is_in_sync = true;
    }
    if (operation_of_mirror(&op, &v) < 0)
        p->err = -ENOMEM;
    else if (op.state == OUTCOME_FAILED)
        note(out, VOLUME_UNPROTECTED, 0, op.message);
    else if (op.state != OUTCOME_DONE)
        note(out, VOLUME_PENDING, left_to_mirror(&m),
             str_or(op.message, "its mirror is being prepared"));
    else if (m.set.size < a->mount.mirror_size)
        note_absence(&v, "it is smaller than the size in its label", out);
    else if (a->mount.is_to_survive && cannot_fail_over(p->store, &v))
        note(out, VOLUME_UNPROTECTED, 0, m.obstacle);
    else if (a->mount.is_of_replicas && find_stray_writer(p, a) != NULL)
        note(out, VOLUME_UNPROTECTED, 0,
             "a replica writes to a directory of its own on another node; `shoal doctor` says how "
             "to merge it");
    else if (is_restarting(p->store, a->service, since))
        note(out, VOLUME_PENDING, 1, "its task is starting again");
    fields_deinit(&operation_type, &op);
}

static bool is_listing(const struct volume *v)
{
    return v->backup.job != NULL && id_equal(&v->backup.job->id, &v->protection.listing_id);
}

/* Without a standby copy, a volume that awaits a restore is as the manual describes it. */
static void judge_standby(const struct volume *v, struct stack_volume *out)
{
    const struct volume_standby *s = v->standby;

    if (v->protection.standby == ORIGIN_COMMAND || v->protection.awaits_restore || is_listing(v))
        return;
    if (s == NULL)
        note_absence(v, str_or(v->protection.problem, "it has no standby copy"), out);
    else if (s->taken_at != 0 || s->former.taken_at != 0)
        return;
    else if (!str_is_empty(s->copy.error))
        note(out, VOLUME_UNPROTECTED, 0, s->copy.error);
    else
        note(out, VOLUME_PENDING, s->copy.phase == PHASE_COPYING ? STAGE : 2 * STAGE,
             "its first standby copy is being made");
}

/* The first backup may be hours away, so it suffices that the holder can read the repository. */
static void judge_backups(const struct volume *v, struct stack_volume *out)
{
    if (v->protection.backups == ORIGIN_COMMAND)
        return;
    if (is_listing(v) || (v->protection.keys.wanted != 0 && str_is_empty(v->protection.keys.error)))
        note(out, VOLUME_PENDING, 3 * STAGE, "its repository is being read");
    else if (v->backup.settings == NULL || !str_is_empty(v->protection.listing_error) ||
             v->protection.keys.wanted != 0)
        note(out, VOLUME_UNPROTECTED, 0,
             str_or(v->protection.problem, "its backup labels have not been applied"));
}

static struct stack_volume *entry_for(struct stack_volumes *all, const struct volume *v)
{
    struct stack_volume *added;

    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].volume == v)
            return &all->items[i];
    added = LIST_ADD(all);
    if (added != NULL)
        *added = (struct stack_volume){ .volume = v };
    return added;
}

int stack_volumes_read(const struct store *s, const struct stack *st, struct stack_volumes *out)
{
    const struct stack_revision *last = stack_last(st);
    const wall_ns since = last->protection == STACK_PROTECTING ? last->made_at : INT64_MAX;
    struct requesters all;
    struct plan p;
    int rc;

    *out = (struct stack_volumes){ 0 };
    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    all = requesters_of(&p, st->name);
    for (size_t i = 0; i < all.count && p.err == 0; i++) {
        const struct requester *a = &all.items[i];
        struct stack_volume *entry = entry_for(out, a->volume);

        if (entry == NULL) {
            p.err = -ENOMEM;
            break;
        }
        if (a->mount.mirror_size != 0)
            judge_mirror(&p, a, since, entry);
        if (a->wants_backups)
            judge_backups(a->volume, entry);
        if (a->wants_standby)
            judge_standby(a->volume, entry);
    }
    rc = p.err;
    free(all.items);
    plan_deinit(&p);
    return rc;
}

const struct stack_volume *stack_volumes_find(const struct stack_volumes *all,
                                              enum volume_standing standing)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].standing == standing)
            return &all->items[i];
    return NULL;
}

int stack_lacks_protection(const struct store *s, const struct stack *st, bool *out)
{
    struct stack_volumes all;
    int rc = stack_volumes_read(s, st, &all);

    *out = stack_last(st)->protection == STACK_UNPROTECTED ||
           st->backups.new_keys.settings != NULL ||
           stack_volumes_find(&all, VOLUME_PENDING) != NULL ||
           stack_volumes_find(&all, VOLUME_UNPROTECTED) != NULL;
    free(all.items);
    return rc;
}

/* --- Trying again */

/* Erases what keeps the labels from repeating a failed attempt. */
static void forget_failures(struct plan *p, const struct requester *a)
{
    struct volume *v = plan_edit_volume(p, &a->volume->id);

    if (v == NULL)
        return;
    if (a->mount.mirror_size != 0 && v->mirror != NULL) {
        v->mirror->refused_size = 0;
        if (v->mirror->growth == GROWTH_REMOUNTING)
            str_clear(&v->mirror->failure);
        if (!volume_is_mirrored(v))
            v->mirror->size = 0;
    }
    if (a->wants_standby && v->standby != NULL && v->standby->taken_at == 0 &&
        v->standby->copy.phase == PHASE_IDLE) {
        v->standby->copy.since = 0; /* due at once */
        str_clear(&v->standby->copy.error);
    }
    if (a->wants_backups)
        str_clear(&v->protection.keys.error);
    if (a->wants_backups && !str_is_empty(v->protection.listing_error)) {
        v->protection.listed_at = 0;
        str_clear(&v->protection.listing_error);
    }
}

int protect_with_spec(struct admit *a, const struct service_spec *spec)
{
    const struct service *live = service_named(a->store, spec->name);
    const struct service next = { .id = live == NULL ? (struct id){ "" } : live->id,
                                  .spec = *spec }; /* borrows */
    struct requesters all = { 0 };
    struct plan p;

    admit_plan_begin(a, &p);
    add_service(&p, &next, &all);
    for (size_t i = 0; i < all.count; i++)
        forget_failures(&p, &all.items[i]);
    free(all.items);
    return admit_plan_end(a, &p, 0);
}

static bool serves_stack(const struct store *s, const struct volume *v, const char *stack)
{
    for (size_t i = 0; i < v->services.count; i++) {
        const struct service *user = service_named(s, v->services.items[i]);

        if (user != NULL && is_of_stack(&user->spec.labels, stack))
            return true;
    }
    return false;
}

/* How far ahead a deploy schedules its rewind point if a volume has a write delay. Such a volume
 * buffers writes in memory, and its node must flush them before saving the rewind point. A slow SD
 * card may need this long for the flush. */
#define FLUSH_LEAD_NS (10 * (int64_t)NS_PER_S)

int64_t protect_point_lead(const struct store *s, const char *stack)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (volume_is_mirrored(v) && v->mirror->write_delay_s != 0 && serves_stack(s, v, stack))
            return FLUSH_LEAD_NS;
    return 0;
}

int protect_mark_point(struct admit *a, const char *stack, const struct point_mark *mark,
                       const struct point_mark *replaced)
{
    bool has_points = false;
    struct store_iter it;
    struct volume *edited;
    struct plan p;

    admit_plan_begin(a, &p);
    STORE_EACH (&it, a->store, OBJECT_VOLUME, struct volume, v) {
        if (!volume_is_mirrored(v) || !points_are_kept(&v->mirror->points) ||
            !serves_stack(a->store, v, stack) || (edited = plan_edit_volume(&p, &v->id)) == NULL)
            continue;
        if (replaced != NULL)
            marks_withdraw(&edited->mirror->points, replaced);
        if (marks_ask(&edited->mirror->points, mark) < 0)
            p.err = -ENOMEM;
        has_points = true;
    }
    return admit_plan_end(a, &p, has_points);
}

static const struct point_mark *mark_of_deploy(const struct store *s, const struct volume *v,
                                               const struct stack *st)
{
    return volume_is_mirrored(v) && serves_stack(s, v, st->name)
               ? marks_find(&v->mirror->points, st->deploy.point_at)
               : NULL;
}

const struct point_mark *protect_late_mark(const struct store *s, const struct stack *st)
{
    const struct point_mark *late = NULL;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        const struct point_mark *mark = mark_of_deploy(s, v, st);

        if (mark == NULL)
            continue;
        if (mark_is_awaited(&v->mirror->points, mark) || mark->state == MARK_MISSED)
            return NULL;
        late = mark->is_late ? mark : late;
    }
    return late;
}

static int note_missed(struct str_list *names, const char *volume)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->items[i], volume) == 0)
            return 0;
    return names->count < STACK_SERVICES_MAX ? str_list_append(names, volume) : 0;
}

int protect_await_point(const struct store *s, struct stack *st)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        const struct point_mark *mark = mark_of_deploy(s, v, st);

        if (mark != NULL && mark_is_awaited(&v->mirror->points, mark))
            return 1;
    }
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        const struct point_mark *mark = mark_of_deploy(s, v, st);

        if (mark != NULL && (mark->state == MARK_MISSED || mark->is_late) &&
            note_missed(&history_last(st)->without_point, v->name) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Whether the deploy has sent the spec of a service that asks for a copy of `v`. */
static bool was_tried(const struct stack *st, const struct requesters *all, const struct volume *v)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct stack_step *s =
            steps_find(&st->deploy.steps, all->items[i].service->spec.name);

        if (all->items[i].volume == v && s != NULL && s->is_changed)
            return true;
    }
    return false;
}

int protect_begin(struct admit *a, struct stack *st)
{
    struct requesters all;
    struct plan p;

    admit_plan_begin(a, &p);
    all = requesters_of(&p, st->name);
    for (size_t i = 0; i < all.count; i++)
        if (!was_tried(st, &all, all.items[i].volume))
            forget_failures(&p, &all.items[i]);
    str_clear(&st->backups.new_keys.error);
    if (all.count > 0 || settings_find_service(a->store, st) != NULL) {
        history_last(st)->protection = STACK_PROTECTING;
        st->deploy.least_to_protect = UINT64_MAX;
        st->deploy.protection_progressed_at = a->wall;
    }
    free(all.items);
    return admit_plan_end(a, &p, 0);
}

/* The scheduler applies the label of a mount only when it places a task, and this deploy may have
 * replaced none. The label of a service needs no help: storage/protection/protection.c applies it in each pass. */
static int request_mirrors(struct admit *a, const struct stack *st)
{
    struct requesters all;
    struct plan p;

    admit_plan_begin(a, &p);
    all = requesters_of(&p, st->name);
    for (size_t i = 0; i < all.count; i++) {
        const struct volume *v = plan_get_volume(&p, &all.items[i].volume->id);
        const struct node *holder = store_node(a->store, &v->node_id);

        if (all.items[i].mount.is_mirrored_by_service || holder == NULL ||
            holder->status.state != NODE_READY || !is_at_rest(v))
            continue;
        /* A conversion to plain files must finish first. A set in doubt must not change. */
        if (volume_is_mirrored(v) ? v->mirror->size != 0 && !mirror_is_in_doubt(v->mirror)
                                  : check_converts_to_mirror(holder, &(struct errmsg){ "" }) == 0)
            volume_follow_label(&p, &all.items[i].mount, holder);
    }
    free(all.items);
    return admit_plan_end(a, &p, 0);
}

/* --- Waiting */

int protect_end(struct stack *st, const char *failure, wall_ns now)
{
    struct stack_revision *last = history_last(st);

    last->protection = failure == NULL ? STACK_PROTECTION_SETTLED : STACK_UNPROTECTED;
    last->ended_at = now;
    return failure == NULL ? 0 : set_text(&last->reason, failure, STACK_REASON_LEN_MAX);
}

/* Waits while the leader tests whether the password and credentials open the stack's backup
 * repository. The volumes get their backup settings only after that test. If the test fails or
 * times out, the setup of mirrors and backups ends, and the revision records the error. */
static int await_keys(struct stack *st, wall_ns listens_since, wall_ns now)
{
    const struct stack_deploy *d = &st->deploy;
    struct errmsg why = stack_keys_problem(st);

    if (why.text[0] == '\0' && d->settings.timeout != 0 &&
        now - MAX(d->protection_progressed_at, listens_since) > d->settings.timeout)
        errmsg_set(
            &why, 0,
            "the backup repository of stack %s has not answered within the time set by --timeout",
            st->name);
    return why.text[0] == '\0' ? 0 : protect_end(st, why.text, now);
}

static int conclude(struct stack *st, const struct stack_volumes *all, wall_ns listens_since,
                    wall_ns now)
{
    const struct stack_volume *pending = stack_volumes_find(all, VOLUME_PENDING),
                              *lacking = stack_volumes_find(all, VOLUME_UNPROTECTED);
    struct stack_deploy *d = &st->deploy;
    struct errmsg why;
    uint64_t left = 0;
    int64_t idle;

    if (st->backups.new_keys.settings != NULL)
        return await_keys(st, listens_since, now);
    if (pending == NULL && lacking == NULL)
        return protect_end(st, NULL, now);
    for (size_t i = 0; i < all->count; i++) {
        left += all->items[i].left;
        if (all->items[i].standing == VOLUME_PENDING)
            d->protection_progressed_at = MAX(d->protection_progressed_at,
                                              MIN(all->items[i].volume->copying.advanced_at, now));
    }
    if (left < d->least_to_protect) {
        d->least_to_protect = left;
        d->protection_progressed_at = now;
    }
    idle = now - MAX(d->protection_progressed_at, listens_since);
    if (pending != NULL ? d->settings.timeout == 0 || idle <= d->settings.timeout
                        : idle < LACK_COUNTS_AFTER_NS)
        return 0;
    if (lacking != NULL)
        errmsg_set(&why, 0, "volume %s is not protected: %s", lacking->volume->name,
                   lacking->text.text);
    else
        errmsg_set(&why, 0, "volume %s is not protected within --timeout: %s",
                   pending->volume->name, pending->text.text);
    return protect_end(st, why.text, now);
}

int protect_advance(struct admit *a, const struct stack *st, wall_ns listens_since)
{
    struct stack_volumes all = { 0 };
    struct stack next = { 0 };
    int rc = request_mirrors(a, st);

    if (rc < 0 || a->out->changes.count > 0)
        return rc;
    rc = stack_volumes_read(a->store, st, &all);
    if (rc == 0)
        rc = fields_copy(&stack_type, st, &next);
    if (rc == 0)
        rc = conclude(&next, &all, listens_since, a->wall);
    if (rc == 0 && !fields_equal(&stack_type, st, &next))
        rc = history_write(a, st, &next);
    fields_deinit(&stack_type, &next);
    free(all.items);
    return rc;
}
