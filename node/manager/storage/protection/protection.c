/* Keeps the backups, the standby copy and the mirror of each volume in line with the labels of the
 * services that mount the volume. These three are the kinds of protection.
 *
 * Terms:
 *   - The wish is what the labels of all those services together request for one volume.
 *   - A requester is the service whose labels request one kind of protection. The request is unclear
 *     if a label is invalid, or if two services contradict each other.
 *   - The origin records whether the labels or a user's command have set a kind of protection.
 *
 * Invariants:
 *   - A setting made by a command overrides the labels for as long as it differs from them.
 *   - An unclear request changes nothing, so a mistake in a label cannot remove a protection.
 *   - Removing a label ends the protection that the label began. But no copy is deleted while the
 *     holder's data is out of reach, since the copy may be the last one.
 *   - Points that the labels no longer ask for are set aside, and the mirror stays for their sake.
 *   - Removing a service ends only the backups, whose secrets may be removed with the service. The
 *     standby copy and the mirror stay. */
#include "node/manager/storage/protection/protection.h"

#include <errno.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/claims/mounters.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/mirror_writes.h"
#include "node/shared/object/points_wish.h"

/* --- What the labels ask for */

struct requester {
    const struct service *service; /* NULL: none asks */
    bool is_unclear;
};

struct wish {
    bool is_mounted;
    struct requester backups, standby;
    struct backup_settings settings; /* borrows */
    bool is_saved_with_stack;
    wall_ns stack_saved_at; /* the time of the stack's last good backup, or 0 */
    int64_t interval;
    bool has_mirror_label;
    struct wanted_volume mirror; /* the mount that asks for the largest size */
    struct points_wish points;
    /* How long unsynced writes may take to reach both copies. This is the lowest value among the
     * labels, or 0 without a label. */
    int64_t write_delay;
    struct errmsg problem;
};

static const struct wanted_volume *mount_in_slot(struct plan *p, const struct service *s,
                                                 uint64_t slot, const char *name)
{
    const struct wanted_volumes all = volumes_of_slot(p, s, slot);

    return wanted_find(&all, name);
}

/* Returns how service `s` mounts the volume, or NULL if it does not. A volume's name may contain
 * the number of a slot. The number cannot be taken from the service's tasks, because a slot that
 * was removed by scaling down has data but no task. So every run of digits in the name is tried as
 * the slot. */
static const struct wanted_volume *mount_in_any_slot(struct plan *p, const struct service *s,
                                                     const struct volume *v)
{
    const struct wanted_volume *w = mount_in_slot(p, s, 1, v->name);

    for (const char *from = v->name; w == NULL && *from != '\0'; from++) {
        uint64_t slot = 0;

        for (const char *c = from; w == NULL && *c >= '0' && *c <= '9' && slot <= SERVICE_TASKS_MAX;
             c++) {
            slot = slot * 10 + (uint64_t)(*c - '0');
            w = mount_in_slot(p, s, slot, v->name);
        }
    }
    return w;
}

/* The same, but NULL if the service has another volume of that name. */
static const struct wanted_volume *mount_of(struct plan *p, const struct service *s,
                                            const struct volume *v)
{
    if (!id_is_none(&s->checks) || (v->state != VOLUME_UNBOUND && !volume_serves(v, s->spec.name)))
        return NULL;
    return mount_in_any_slot(p, s, v);
}

bool protection_may_reach(struct plan *p, const struct service *s, const struct volume *v)
{
    const struct wanted_volume *mount = mount_in_any_slot(p, s, v);

    return mount != NULL && !mount->is_cache;
}

bool protection_has_data_in(struct plan *p, const struct service *s, const struct volume *v)
{
    const struct wanted_volume *mount = mount_of(p, s, v);

    return mount != NULL && !mount->is_cache;
}

enum write_mode protection_write_mode(struct plan *p, const struct volume *v)
{
    enum write_mode mode = WRITES_UNCHANGED;
    const struct services_view users = services_that_may_mount(p, v->name);

    for (size_t k = 0; k < users.count; k++) {
        const struct service *s = users.items[k];
        const struct task_container *c = s->spec.task.container;

        for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
            const enum write_mode asked = mount_write_mode(&c->mounts.items[i]);
            struct service alone; /* borrows */

            if (asked <= mode)
                continue;
            alone = *s;
            alone.spec.task.container =
                &(struct task_container){ .mounts = { &c->mounts.items[i], 1 } };
            if (mount_of(p, &alone, v) != NULL)
                mode = asked;
        }
    }
    return mode;
}

/* Merges the request of service `s` into `a`. `is_same` says whether it equals the request of the
 * previous service. Only a contradiction is recorded as a problem of the volume; `shoal doctor`
 * reports an invalid label with its service. */
static void add_requester(struct wish *w, struct requester *a, const struct service *s,
                          bool is_valid, bool is_same)
{
    a->is_unclear = a->is_unclear || !is_valid;
    if (a->service != NULL && !a->is_unclear && !is_same) {
        a->is_unclear = true;
        errmsg_set(
            &w->problem, 0, "services %s and %s ask for different %s; keep the labels of one",
            a->service->spec.name, s->spec.name, a == &w->backups ? "backups" : "standby copies");
    }
    a->service = s;
}

/* Makes a volume inherit its stack's backup settings, by copying `of_stack` into `w`. The volume
 * gets no schedule of its own, because it is backed up whenever the stack is.
 *
 * `of_stack` is NULL until the leader has tested the backup repository's password and credentials.
 * Meanwhile, the volume keeps its current settings. */
static void add_stack_backups(struct wish *w, const struct service *s,
                              const struct backup_settings *of_stack)
{
    const char *hook = str_map_get(&s->spec.labels, LABEL_BACKUP_HOOK);
    struct backup_settings others = w->settings;

    if (of_stack != NULL) {
        w->settings = *of_stack;
        w->settings.schedule = w->settings.trial = NULL;
        w->settings.trial_timeout = 0;
        w->settings.hook = unconst(str_or(hook, others.hook));
        others.hook = unconst(str_or(others.hook, hook));
    }
    w->is_saved_with_stack = of_stack != NULL;
    add_requester(w, &w->backups, s, of_stack != NULL,
                  fields_equal(&backup_settings_type, &others, &w->settings));
}

/* The largest size wins. But a size that a user has given always replaces a size that Shoal has
 * chosen, which also ends the automatic growth. */
static void add_mirror(struct wanted_volume *chosen, const struct wanted_volume *mount)
{
    if (mount->mirror_size > chosen->mirror_size ||
        (mount->mirror_size != 0 && chosen->is_sized_by_shoal))
        *chosen = *mount;
}

struct wanted_volume protection_mirror_wanted_by(struct plan *p,
                                                 const struct stack_service_list *services,
                                                 const struct volume *v)
{
    struct wanted_volume chosen = { 0 };

    for (size_t i = 0; i < services->count; i++) {
        const struct service coming = { .spec = *services->items[i].spec }; /* borrows */
        const struct wanted_volume *mount = mount_in_any_slot(p, &coming, v);

        if (mount != NULL && !mount->is_cache)
            add_mirror(&chosen, mount);
    }
    return chosen;
}

static void add_service(struct plan *p, struct wish *w, const struct service *s,
                        const struct wanted_volume *mount)
{
    const struct str_map *labels = &s->spec.labels;
    const int64_t write_delay = label_number(labels, LABEL_VOLUME_WRITE_DELAY);
    const struct stack *st =
        protection_is_of_stack(&s->spec)
            ? object_stack(store_find_name(p->store, OBJECT_STACK, stack_of(&s->spec)))
            : NULL;

    if (st != NULL) {
        add_stack_backups(w, s, st->backups.settings);
        w->stack_saved_at = st->backups.good_at;
    } else if (protection_is_asked(&s->spec) &&
               labels_first_of(labels, LABEL_BACKUP_PREFIX) != NULL) {
        const struct backup_settings others = w->settings;
        int rc = protection_read_backups(p, s, &w->settings, &(struct errmsg){ "" });

        add_requester(w, &w->backups, s, rc == 0,
                      fields_equal(&backup_settings_type, &others, &w->settings));
    }
    if (str_map_get(labels, LABEL_STANDBY_EVERY) != NULL) {
        int64_t interval = label_number(labels, LABEL_STANDBY_EVERY);

        add_requester(w, &w->standby, s, interval != 0, interval == w->interval);
        w->interval = interval;
    }
    if (str_map_get(labels, LABEL_VOLUME_MIRROR) != NULL ||
        (service_is_to_survive(&s->spec) && !service_replicates_itself(&s->spec)))
        w->has_mirror_label = true;
    w->points = points_wish_merge(w->points, points_wish_of(labels));
    if (write_delay != 0 && (w->write_delay == 0 || write_delay < w->write_delay))
        w->write_delay = write_delay;
    add_mirror(&w->mirror, mount);
}

static struct wish wish_for(struct plan *p, const struct volume *v)
{
    struct wish w = { 0 };
    const struct services_view users = services_that_may_mount(p, v->name);

    for (size_t k = 0; k < users.count; k++) {
        const struct service *s = users.items[k];
        const struct wanted_volume *mount = mount_of(p, s, v);

        w.is_mounted = w.is_mounted || mount != NULL;
        if (mount != NULL && !mount->is_cache)
            add_service(p, &w, s, mount);
    }
    return w;
}

/* --- Applying the labels */

/* Updates the origin of one kind of protection, and returns whether the volume has to be changed to
 * match the labels. `is_set` says that the volume has this protection, and `is_same` that its
 * settings equal those of the labels. */
static bool must_change(enum protection_origin *origin, const struct requester *a, bool is_set,
                        bool is_same)
{
    if (a->is_unclear)
        return false;
    /* There are three cases:
     * - No label asks. An origin of ORIGIN_LABELS stays until the caller has removed the
     *   protection. A protection that a command has set is left alone.
     * - The settings equal the labels. The origin becomes ORIGIN_LABELS, so that later changes of
     *   the labels apply.
     * - A label is new. If the volume has other settings already, a command has made them, and they
     *   must not be overwritten. */
    if (a->service == NULL)
        *origin = *origin == ORIGIN_LABELS && is_set ? ORIGIN_LABELS : ORIGIN_NONE;
    else if (is_same)
        *origin = ORIGIN_LABELS;
    else if (*origin == ORIGIN_NONE)
        *origin = is_set ? ORIGIN_COMMAND : ORIGIN_LABELS;
    return *origin == ORIGIN_LABELS && !is_same;
}

/* A volume's own backups outlast their labels, so their life is recorded when those go. */
static void note_former_life(struct plan *p, struct volume *v, const struct wish *w)
{
    const struct backup_life life = backup_life_of(v->backup.settings);

    fields_deinit(&backup_life_type, &v->protection.former_life);
    if (v->protection.backups == ORIGIN_LABELS && backup_life_ends(&life) &&
        (w->backups.service == NULL || w->is_saved_with_stack) &&
        fields_copy(&backup_life_type, &life, &v->protection.former_life) < 0)
        p->err = -ENOMEM;
}

static void follow_backups(struct plan *p, struct volume *v, struct wish *w)
{
    struct volume_protection *own = &v->protection;
    const struct volume_backup *b = &v->backup;
    const bool is_from_last_backup = b->restored_from == w->stack_saved_at;
    bool changes;

    /* Test a changed password, credentials or host key before backups use them. A volume that is
     * backed up with its stack needs no test here, because the leader has already tested the new
     * values for each volume of the stack. */
    if (own->backups == ORIGIN_LABELS && w->backups.service != NULL && !w->backups.is_unclear &&
        !(own->is_saved_with_stack && w->is_saved_with_stack))
        backup_keys_follow(p, v, &w->settings);
    else
        backup_keys_forget(v);
    if (b->settings != NULL && !own->is_saved_with_stack)
        note_former_life(p, v, w);
    if (p->err < 0)
        return;
    changes = must_change(&own->backups, &w->backups, b->settings != NULL,
                          b->settings != NULL &&
                              fields_equal(&backup_settings_type, b->settings, &w->settings));
    own->is_saved_with_stack = own->backups == ORIGIN_LABELS && w->is_saved_with_stack;
    if (own->backups != ORIGIN_LABELS) {
        own->awaits_restore = false;
        str_clear(&own->listing_error);
        return;
    }
    if (changes)
        earlier_backups_configure(p, v, w->backups.service != NULL ? &w->settings : NULL);
    /* A freshly restored volume has no backup of its own yet. If its data came from the stack's
     * last backup, count that as the volume's last good backup. */
    if (own->is_saved_with_stack && is_from_last_backup && b->good_at == 0)
        v->backup.good_at = w->stack_saved_at;
    if (b->settings != NULL && p->err == 0)
        earlier_backups_list(p, v);
}

/* Returns whether the holder is up and has the data, and no move or restore is in progress. Only
 * then is it safe to delete another copy, or useful to begin a new copy. */
static bool is_at_rest(const struct plan *p, const struct volume *v)
{
    return v->state == VOLUME_BOUND && volume_has_source(p, v) &&
           volume_may_begin(p->store, v, ACTIVITY_AT_REST);
}

/* Returns whether a restore is expected, or the repository is still being searched for earlier
 * backups. No standby copy is begun in either case. A copy made before a restore is not refreshed
 * until a user agrees, so the restored data would be left without a standby copy. */
static bool may_get_restored(const struct volume *v)
{
    return v->protection.awaits_restore ||
           (v->backup.job != NULL && id_equal(&v->backup.job->id, &v->protection.listing_id));
}

static void follow_standby(struct plan *p, struct volume *v, struct wish *w)
{
    const struct node *n;

    /* If no service mounts the volume any more, its standby copy stays as it is. */
    if (!w->is_mounted || !must_change(&v->protection.standby, &w->standby, v->standby != NULL,
                                       v->standby != NULL && v->standby->interval == w->interval))
        return;
    if (v->standby != NULL && w->standby.service != NULL) {
        v->standby->interval = w->interval;
    } else if (v->standby != NULL && is_at_rest(p, v)) {
        /* The label is gone, so delete the copy. But a copy of an earlier epoch has data that the
         * holder lacks, so its node keeps that copy as a separate volume. */
        if (v->standby->copy.epoch == v->epoch)
            volume_discard_standby(p, v);
        volume_end_standby(v);
    } else if (is_at_rest(p, v) && !may_get_restored(v)) {
        if ((n = standby_choose_node(p, v)) == NULL)
            errmsg_set(&w->problem, 0,
                       "no other node can take its standby copy; add one that can run its tasks");
        else
            IGNORE(standby_request(p, v, n, w->interval, &w->problem));
    }
}

/* Whether a restore or `volume adopt` is writing files into the mirrored volume's disk image. */
static bool is_filled(const struct volume *v)
{
    return volume_installation(v) != NULL && v->state == VOLUME_BOUND && volume_is_mirrored(v);
}

static void follow_mirror_label(struct plan *p, const struct volume *v,
                                const struct wanted_volume *w, const struct node *holder)
{
    struct wanted_volume sized = mirror_size_at_first(p, w, holder);

    if (w->is_sized_by_shoal && volume_is_mirrored(v))
        sized.mirror_size = mirror_size_next(p, v);
    volume_follow_label(p, &sized, holder);
}

/* Applies the service's label for a mirror. The scheduler applies the label when it places a task.
 * But a change of a service's label places no new task, so this pass has to notice the change. */
static void begin_mirror(struct plan *p, struct volume *v, struct wish *w)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    /* A restore or `volume adopt` may be waiting because its files do not fit into the volume. The
     * user then raises the size in the volume's label. That label is normally applied when a task
     * is placed, but no task is placed until the files are in. So apply the label here. */
    if (is_filled(v) && holder != NULL && !w->mirror.is_sized_by_shoal)
        volume_follow_label(p, &w->mirror, holder);
    if (w->mirror.is_mirrored_by_service && is_at_rest(p, v) &&
        volume_may_begin(p->store, v, ACTIVITY_MIRRORING) &&
        (volume_is_mirrored(v) || check_converts_to_mirror(holder, &w->problem) == 0))
        follow_mirror_label(p, v, &w->mirror, holder);
}

/* Returns whether the service label that enabled the mirror has been removed. During a restore or an
 * import, its service may be yet to come. */
static bool has_lost_mirror_label(const struct volume *v, const struct wish *w)
{
    return w->is_mounted && v->protection.mirror == ORIGIN_LABELS && !w->has_mirror_label &&
           id_is_none(&v->clone.id) && !v->protection.awaits_label;
}

bool protection_chooses_size(struct plan *p, const struct volume *v)
{
    const struct wish w = wish_for(p, v);

    return w.mirror.mirror_size != 0 ? w.mirror.is_sized_by_shoal : has_lost_mirror_label(v, &w);
}

static void end_mirror(struct plan *p, struct volume *v, struct wish *w)
{
    if (!has_lost_mirror_label(v, w) || !is_at_rest(p, v))
        return;
    if (w->mirror.mirror_size != 0) {
        /* The service's label is gone, but the volume's own label still asks for a mirror. Keep the
         * mirror, and only forget that the service enabled it. */
        v->protection.mirror = ORIGIN_NONE;
    } else if (volume_is_mirrored(v) && v->mirror->size != 0 &&
               points_are_kept(&v->mirror->points)) {
        /* The labels no longer ask for a mirror, but converting the disk image to plain files would
         * lose the points that are still kept. So keep the image for now. Let it grow
         * automatically, because the user expects a plain volume, which has no size limit. */
        follow_mirror_label(p, v,
                            &(struct wanted_volume){ .name = v->name, .is_sized_by_shoal = true },
                            plan_get_node(p, &v->node_id));
    } else if (mirror_request(p, v, NULL, &(struct mirror_request){ .is_off = true },
                              &w->problem) == 0) {
        v->protection.mirror = ORIGIN_NONE;
    } else {
        errmsg_prefix(&w->problem, 0, "the volume's mirror cannot be removed");
    }
}

/* Returns whether both the holder and the mirror have deleted their excess rewind points. Points
 * become excess when a user lowers the retention time or the space limit. A node keeps such points
 * for a grace period, but deletes them sooner if its disk is full. */
static bool has_dropped_points_aside(const struct volume_mirror *m)
{
    const wall_ns since = m->points.aside.since;

    return m->of_holder.lacks_points_before == since &&
           (m->of_mirror.lacks_points_before == since || !mirror_copy_is_made(&m->set.mirror));
}

/* Sets for how long the volume keeps points, which are the past states that a rewind can return to.
 * If no service mounts the volume any more, the setting stays as it is. */
static void follow_points(struct plan *p, struct volume *v, struct wish *w)
{
    const bool is_to_be_plain = has_lost_mirror_label(v, w) && w->mirror.mirror_size == 0;
    struct volume_points *points = volume_is_mirrored(v) ? &v->mirror->points : NULL;

    if (points == NULL && w->points.rewind != 0 && w->mirror.mirror_size == 0)
        errmsg_set(&w->problem, 0,
                   "only a mirrored volume can go back in time; add the label " LABEL_VOLUME_MIRROR
                   ", or remove " LABEL_VOLUME_REWIND);
    /* The limits of time and space stay as they are while a rewind or a deploy needs the points. */
    if (points == NULL || !volume_may_begin(p->store, v, ACTIVITY_POINTS_CHANGE))
        return;
    if (w->is_mounted)
        points_set_limits(points, is_to_be_plain ? 0 : points_wish_keep(w->points), w->points.space,
                          mirror_space(v->mirror), p->now.wall);
    if (points->aside.keep != 0 &&
        (has_dropped_points_aside(v->mirror) || plan_is_due(p, points->aside.until)))
        points->aside = (struct points_aside){ 0 };
}

/* Applies the label that sets the volume's write delay. This is the time within which a write
 * should reach both copies if the application does not call fsync(). The delay is rounded down to
 * whole seconds. */
static void follow_write_delay(struct volume *v, struct wish *w)
{
    const uint32_t delay_s = (uint32_t)(w->write_delay / (int64_t)NS_PER_S);

    if (!volume_is_mirrored(v)) {
        if (delay_s != 0 && w->mirror.mirror_size == 0)
            errmsg_set(
                &w->problem, 0,
                "only a mirrored volume has a write delay; add the label " LABEL_VOLUME_MIRROR
                ", or remove " LABEL_VOLUME_WRITE_DELAY);
        return;
    }
    v->mirror->write_delay_s = delay_s > 1 ? delay_s : 0;
}

static bool asks_for_protection(const struct service *s)
{
    return protection_is_asked(&s->spec) || service_is_to_survive(&s->spec);
}

/* Returns whether labels affect the volume now, or have left a state that may need clearing. A
 * temporary claim (`drop_at`) gets no protection. */
static bool is_concerned(struct plan *p, const struct volume *v, bool is_any_asking)
{
    const struct volume_protection *own = &v->protection;
    bool is = own->backups != ORIGIN_NONE || own->standby != ORIGIN_NONE ||
              own->mirror != ORIGIN_NONE || !str_is_empty(own->problem) || is_filled(v) ||
              (volume_is_mirrored(v) &&
               (points_are_kept(&v->mirror->points) || v->mirror->write_delay_s != 0));
    const struct services_view users =
        is_any_asking && !is ? services_that_may_mount(p, v->name) : (struct services_view){ 0 };

    for (size_t i = 0; i < users.count && !is; i++)
        is = asks_for_protection(users.items[i]) && mount_of(p, users.items[i], v) != NULL;
    return is && v->backup.drop_at == 0;
}

void protection_reconcile(struct plan *p)
{
    bool is_any_asking = false;
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) == 0)
        return;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        is_any_asking = is_any_asking || asks_for_protection(s);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        struct volume *v =
            is_concerned(p, stored, is_any_asking) ? plan_edit_volume(p, &stored->id) : NULL;
        struct wish w;

        if (v == NULL)
            continue;
        w = wish_for(p, v);
        if (w.has_mirror_label || !volume_is_mirrored(v))
            v->protection.awaits_label = false;
        follow_backups(p, v, &w);
        follow_standby(p, v, &w);
        begin_mirror(p, v, &w);
        follow_points(p, v, &w);
        follow_write_delay(v, &w);
        end_mirror(p, v, &w);
        /* Only one problem is stored. An unreadable repository is the most serious, so it wins. */
        if (!str_is_empty(v->protection.listing_error))
            errmsg_set(
                &w.problem, 0,
                "its repository cannot be read (%.200s); `shoal volume backups %s` shows why",
                v->protection.listing_error, v->name);
        if (!str_is_empty(v->protection.keys.error))
            errmsg_set(&w.problem, 0, KEYS_FAIL, v->protection.keys.error);
        copy_set_error(p, &v->protection.problem, w.problem.text);
    }
}

/* --- Requests */

void protection_before_backup(struct plan *p, const struct volume *seen, enum backup_step step,
                              const struct backup_request *r)
{
    const struct group g = group_by_tasks_anywhere(p, seen);
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        /* The search for earlier backups occupies the volume's one job, and yields to a user. */
        earlier_backups_drop_listing(v);
        if (step != BACKUP_SAVING || v->protection.backups == ORIGIN_NONE)
            continue;
        /* A backup without new settings means that the user keeps the present data instead of
         * restoring, and this holds for all volumes of the task. New settings, or --off, override
         * the labels only for the volume that the user has named, which is the first of the
         * group. */
        if (r->settings == NULL && !r->is_off) {
            if (v->protection.awaits_restore)
                v->backup.was_missing = false;
        } else if (i == 0) {
            v->protection.backups = ORIGIN_COMMAND;
        }
    }
}

void protection_before_standby(struct plan *p, const struct volume *seen)
{
    struct volume *v =
        seen->protection.standby == ORIGIN_NONE ? NULL : plan_edit_volume(p, &seen->id);

    if (v != NULL)
        v->protection.standby = ORIGIN_COMMAND;
}

int protection_request(struct plan *p, const struct volume *seen, struct errmsg *why)
{
    const struct wish w = wish_for(p, seen);
    struct volume *v;

    if (w.backups.service == NULL && w.standby.service == NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "no service that mounts it has the label " LABEL_BACKUP_REPOSITORY
                          " or " LABEL_STANDBY_EVERY "; deploy one first");
    if (w.backups.is_unclear || w.standby.is_unclear)
        return errmsg_set(why, ERR_CONFLICT,
                          "the labels cannot be applied; `shoal doctor` says why");
    if ((v = plan_edit_volume(p, &seen->id)) == NULL)
        return -ENOMEM;
    if (w.backups.service != NULL)
        v->protection.backups = ORIGIN_LABELS;
    if (w.standby.service != NULL)
        v->protection.standby = ORIGIN_LABELS;
    return 0;
}
