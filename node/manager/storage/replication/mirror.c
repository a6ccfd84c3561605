/* Checks users' requests about mirrors, and steps a mirrored volume through its conversion, its growth
 * and the checks of its file system. mirror_placement.c chooses the mirror's node. mirror_failover.c
 * processes the nodes' reports, and defines holder, in-sync list, whole, doubt and group.
 *
 *     precopying -> stopping -> filling -> on -> stopping -> unmounting -> on     after e2fsck, or to grow
 *          `-----------------------`-> off                        `-> extracting  a plain volume again
 *
 * Terms:
 *   - Precopying copies the files of a plain volume into its first block image while the tasks run.
 *     Filling copies the rest. Extracting copies the files back out.
 *   - `size` is the requested size, where 0 requests a plain volume. `set.size` is the size that
 *     the images have. Thin images take less than that on their disks: mirror_space().
 *   - A copy is made once its node has created the image and reported the image's key.
 *
 * Invariants:
 *   - `set.size` grows only after the holder, and a mirror that is up, have allocated the
 *     space. The file system grows only after a connected mirror has saved that size.
 *   - While the in-sync list is in doubt, no resize, conversion or replacement changes it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"

#define COMPARE_EVERY_NS (INT64_C(7) * 24 * 3600 * (int64_t)NS_PER_S)
#define TURN_CHECK_NS    (60 * (int64_t)NS_PER_S)

/* --- Requests */

/* Handles a request to make the volume plain again. */
static int request_end(struct plan *p, const struct group *g, struct volume *v, struct errmsg *why)
{
    /* Refuse while a service's label asks for the mirror. Otherwise the tasks would be stopped to
     * remove a mirror that the label then requests again. */
    for (size_t i = 0; i < g->service_count; i++) {
        const struct service *s = store_service(p->store, &g->services[i]);
        const struct wanted_volumes all = volumes_of_slot(p, s, 1);

        for (size_t k = 0; k < all.count; k++)
            if (all.items[k].mirror_size != 0 &&
                (wanted_find(&all, v->name) == NULL || wanted_find(&all, v->name) == &all.items[k]))
                return errmsg_set(
                    why, ERR_CONFLICT,
                    "service %s asks for the mirror; remove the label %s from %s first",
                    s->spec.name,
                    all.items[k].is_sized_by_shoal ? LABEL_SURVIVE : LABEL_VOLUME_MIRROR,
                    all.items[k].is_mirrored_by_service ? "it" : "its volume");
    }
    if (volume_check_begin(p->store, v, ACTIVITY_UNMIRRORING, why) < 0)
        return ERR_CONFLICT;
    /* If no image exists yet, the plain files are still in place, and the mirror can end at once.
     * Otherwise the files must be extracted, which is refused in two cases. If the in-sync list is in doubt,
     * the holder's image may be outdated. If writes need both copies and no mirror is in sync,
     * flushes block, so the volume could not be unmounted. */
    if (!volume_is_mirrored(v) || !mirror_copy_is_made(&v->mirror->set.holder)) {
        volume_end_mirror(p, v);
    } else if (mirror_is_in_doubt(v->mirror)) {
        return errmsg_set(why, ERR_CONFLICT, MIRROR_IN_DOUBT);
    } else if (v->mirror->set.needs_both && !v->mirror->set.is_in_sync) {
        return errmsg_set(why, ERR_CONFLICT,
                          "its writes are blocked until a mirror is in sync; run `shoal volume "
                          "mirror` with --min-copies 1 first");
    } else {
        v->mirror->size = 0;
        str_clear(&v->mirror->failure);
    }
    return 0;
}

static enum activity activity_of(const struct volume *v, const struct mirror_request *r)
{
    const bool only_grows = r->size != 0 && str_is_empty(r->node) && r->min_copies == 0 &&
                            r->writes == WRITES_UNCHANGED && volume_is_mirrored(v) &&
                            mirror_copy_is_made(&v->mirror->set.holder);

    return r->runs_fsck ? ACTIVITY_FSCK : only_grows ? ACTIVITY_GROWTH : ACTIVITY_MIRRORING;
}

static int check_reservation(const struct plan *p, const struct volume_mirror *m, uint64_t size,
                             struct errmsg *why)
{
    const struct id *nodes[] = { &m->set.holder.node_id, &m->set.mirror.node_id };
    const uint64_t more = size - MIN(size, mirror_space(m));

    for (size_t i = 0; i < ARRAY_LEN(nodes) && more > 0; i++) {
        const struct node *n = plan_get_node(p, nodes[i]);

        if (n != NULL && !node_is_down(n) && node_room_for(n, more) == ROOM_LACKING)
            return errmsg_set(why, ERR_CONFLICT,
                              "%.0f MB more would leave the disk of %s less than --disk-min-free; "
                              "free some space, or choose a smaller size",
                              (double)more / 1e6, node_name(n));
    }
    return 0;
}

/* For a thin volume, a size is the space to reserve. */
static bool want_size(struct plan *p, struct volume *v, uint64_t size)
{
    if (size != 0 && volume_is_mirrored(v) && mirror_is_thin(v->mirror)) {
        v->mirror->reserved = size;
        size = MAX(size, v->mirror->set.size);
    }
    return volume_want_mirror(p, v, size);
}

static bool would_shrink(const struct volume_mirror *m, uint64_t size)
{
    /* Without a limit, a lower reservation takes no room from the files. */
    if (mirror_is_thin(m))
        return m->is_limited && size < m->reserved;
    /* The image's size was rounded up to whole extents. Repeating the original request must not
     * count as shrinking. */
    return size + MIRROR_EXTENT_LEN <= m->set.size;
}

static int check_request(const struct plan *p, const struct volume *v,
                         const struct mirror_request *r, struct errmsg *why)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    if (v->state != VOLUME_BOUND)
        return errmsg_set(why, ERR_CONFLICT,
                          "this request needs the volume to have data on a holder, but it is %s",
                          enum_text(&volume_state_names, (int)v->state));
    if (volume_check_begin(p->store, v, activity_of(v, r), why) < 0)
        return ERR_CONFLICT;
    if (check_copies(holder, why) < 0)
        return ERR_CONFLICT;
    if (!volume_is_mirrored(v) && check_converts_to_mirror(holder, why) < 0)
        return ERR_CONFLICT;
    if (r->size != 0 && (r->size < MIRROR_SIZE_MIN || r->size > MIRROR_SIZE_MAX))
        return errmsg_set(why, ERR_INVALID, "the size must be between 32M and 8T");
    /* The first image must have room for the existing files. */
    if (!volume_is_mirrored(v))
        return r->size > v->size
                   ? 0
                   : errmsg_set(why, ERR_INVALID,
                                "give --size, with room to grow; its files have %.0f MB",
                                (double)v->size / 1e6);
    if (mirror_is_in_doubt(v->mirror))
        return errmsg_set(why, ERR_CONFLICT, MIRROR_IN_DOUBT);
    if (r->size != 0 && would_shrink(v->mirror, r->size))
        return errmsg_set(why, ERR_INVALID, "it cannot shrink; use --off, then mirror it again");
    return mirror_is_thin(v->mirror) ? check_reservation(p, v->mirror, r->size, why) : 0;
}

static bool changes_mirror(const struct mirror_request *r)
{
    return !str_is_empty(r->node) || r->size != 0 || r->min_copies != 0 || r->is_off ||
           r->writes != WRITES_UNCHANGED;
}

/* Fails if a label asks for another write mode than `mode`. */
static int check_write_mode(struct plan *p, const struct volume *v, enum write_mode mode,
                            struct errmsg *why)
{
    const enum write_mode labelled = protection_write_mode(p, v);

    if (mode != WRITES_UNCHANGED && labelled != WRITES_UNCHANGED && mode != labelled)
        return errmsg_set(why, ERR_CONFLICT,
                          "a service sets the write mode with the label " LABEL_VOLUME_MIRROR_WRITES
                          "; change or remove the label");
    return 0;
}

/* Handles a request to stop the tasks, and check the file system. */
static int request_fsck(const struct plan *p, struct volume *v, const struct mirror_request *r,
                        struct errmsg *why)
{
    struct volume_mirror *m = v->mirror;

    if (!r->runs_fsck)
        return errmsg_set(why, ERR_INVALID, "Force needs Fsck");
    if (changes_mirror(r) || r->verifies)
        return errmsg_set(why, ERR_INVALID,
                          "a request with Fsck cannot do anything else; send two requests");
    if (!volume_is_mirrored(v) || !mirror_copy_is_made(&m->set.holder))
        return errmsg_set(why, ERR_CONFLICT,
                          "it is not mirrored, so it has no file system of its own");
    if (check_request(p, v, r, why) < 0)
        return ERR_CONFLICT;
    /* The check needs an unmount. If writes need both copies and no mirror is in sync, the
     * unmount's flush would block, and the tasks would stay stopped. */
    if (m->set.needs_both && !m->set.is_in_sync)
        return errmsg_set(why, ERR_CONFLICT,
                          "its writes are blocked until a mirror is in sync; run `shoal volume "
                          "mirror` with --min-copies 1 first");
    m->fsck_due = MAX((uint64_t)p->now.wall, m->fsck.number + 1);
    m->is_fsck_forced = r->is_forced;
    str_clear(&m->failure);
    return 0;
}

/* Handles a request to read and compare both copies now. */
static int request_verification(struct volume *v, const struct mirror_request *r,
                                struct errmsg *why)
{
    struct volume_mirror *m = v->mirror;

    if (changes_mirror(r))
        return errmsg_set(why, ERR_INVALID,
                          "a request with Verify cannot change the mirror too; send two requests");
    if (!volume_is_mirrored(v))
        return errmsg_set(why, ERR_CONFLICT,
                          "it is not mirrored, so it has no checksums to verify");
    if (m->is_verifying)
        return 0;
    if (!m->set.is_in_sync)
        return errmsg_set(
            why, ERR_CONFLICT,
            "its mirror is not in sync; try again when `shoal volume status` says so");
    if (!m->of_holder.has_checksums || !m->of_mirror.has_checksums)
        return errmsg_set(why, ERR_CONFLICT,
                          "its %s has not reported checksums; `shoal doctor` says if the volume "
                          "must be mounted again",
                          m->of_holder.has_checksums ? "mirror" : "holder");
    /* A weekly comparison may be half done, but the user expects all blocks to be read from now on.
     * `compared_at` identifies the comparison, so changing the value makes the holder start
     * over. */
    m->compared_at++;
    if (strcmp(str_or_empty(m->failure), WAS_CANCELLED) == 0)
        str_clear(&m->failure);
    m->is_verifying = m->is_comparing = true;
    return 0;
}

/* Handles `shoal volume points --free`, which deletes excess rewind points early. Points become
 * excess when a user lowers the retention time or the space limit. Such points are normally kept
 * for a grace period, during which they are said to be "set aside". */
static int request_free_points(const struct plan *p, struct volume *v,
                               const struct mirror_request *r, struct errmsg *why)
{
    if (changes_mirror(r) || r->verifies || r->runs_fsck || r->is_forced)
        return errmsg_set(why, ERR_INVALID,
                          "FreePoints cannot be combined with other options in one API request; "
                          "send two requests");
    if (!volume_is_mirrored(v))
        return errmsg_set(why, ERR_CONFLICT, "the volume is not mirrored, so it has no points");
    if (volume_check_begin(p->store, v, ACTIVITY_POINTS_FREEING, why) < 0)
        return ERR_CONFLICT;
    if (v->mirror->points.aside.keep == 0)
        return errmsg_set(
            why, ERR_CONFLICT,
            "only points that are set aside can be deleted, and the volume has none set aside. To "
            "set older points aside, shorten the retention time in the label " LABEL_VOLUME_REWIND);
    /* If a deploy still needs the points, mark them as expired instead of deleting them.
     * protection.c deletes them once nothing needs them. */
    if (activity_meets(p->store, v, ACTIVITY_POINTS_FREEING, ACTIVITY_PIN) == ENCOUNTER_QUEUED)
        v->mirror->points.aside.until = p->now.wall;
    else
        v->mirror->points.aside = (struct points_aside){ 0 };
    return 0;
}

/* Returns whether a user has to choose between the two copies: the holder's data is outdated, and
 * no automatic failover to the mirror's newer data is possible. */
static bool waits_for_choice(const struct plan *p, const struct volume_mirror *m)
{
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);

    if (m->of_holder.refuses_mirror && !m->set.is_in_sync)
        return true;
    if (m->of_holder.is_behind)
        return n == NULL || node_is_down(n) || m->is_misplaced || m->of_mirror.went_back;
    return m->of_holder.went_back &&
           (!m->set.is_in_sync || n == NULL || node_is_down(n) || m->is_misplaced);
}

/* Continues with the holder's outdated data, as a user has chosen. A new mirror begins on `node`.
 * The present mirror has newer data, so its node keeps that data as a separate volume. */
static void accept_old_holder(struct plan *p, struct volume *v, struct id node)
{
    struct mirror_view *holder = &v->mirror->of_holder;

    spare_forget(v->mirror);
    mirror_abandon(p, v, node);
    v->mirror->chosen_in = v->mirror->set.version;
    holder->went_back = holder->is_behind = holder->refuses_mirror = false;
    holder->generation = 0;
    str_clear(&holder->error);
}

/* Places the group's mirrors on the node that a user has named. That deletes a former mirror which is awaited
 * for its points. */
static int request_node(struct plan *p, const struct group *g, const struct id *node,
                        bool drops_points, struct errmsg *why)
{
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        if (!volume_is_mirrored(v))
            continue;
        if (!drops_points && spare_check_points(p, v, node, why) < 0)
            return ERR_CONFLICT;
        points_note_leaving_mirror(&v->mirror->points, spare_returns_with_points(v->mirror)
                                                           ? v->mirror->set.spare.node_id
                                                           : (struct id){ "" });
    }
    mirror_place_group(p, g, *node, SPARE_FOR_USER);
    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++)
        if (volume_is_mirrored(v) && mirror_has_spare(v->mirror))
            v->mirror->spare.may_drop_points = drops_points;
    return 0;
}

int mirror_request(struct plan *p, const struct volume *seen, const struct node *on,
                   const struct mirror_request *r, struct errmsg *why)
{
    const struct group g = group_by_tasks(p, seen);
    struct volume *v = plan_edit_volume(p, &seen->id);
    bool is_choice;
    int rc;

    if (v == NULL)
        return -ENOMEM;
    if (r->frees_points)
        return request_free_points(p, v, r, why);
    if (r->runs_fsck || r->is_forced)
        return request_fsck(p, v, r, why);
    if (r->verifies)
        return request_verification(v, r, why);
    if (r->is_off)
        return request_end(p, &g, v, why);
    if ((rc = check_request(p, v, r, why)) < 0)
        return rc;
    if (!want_size(p, v, r->size))
        return -ENOMEM;
    if (v->protection.awaits_label) { /* the user has taken over from an unfinished import */
        v->protection.awaits_label = false;
        v->protection.mirror = ORIGIN_NONE;
    }
    if (r->min_copies != 0 && v->mirror->set.needs_both != (r->min_copies == 2)) {
        v->mirror->set.needs_both = r->min_copies == 2;
        /* Raise the version, or the nodes would ignore the new value of `needs_both`. */
        v->mirror->set.version++;
    }
    /* Epoch 0 means that no image exists yet. Refuse now if no node can take the mirror, rather
     * than after the tasks were stopped for the conversion. */
    if (on == NULL && v->mirror->set.epoch == 0 && (on = mirror_choose_node(p, &g, v, why)) == NULL)
        return errmsg_prefix(why, ERR_CONFLICT, "no node can take its mirror");
    if (check_write_mode(p, v, r->writes, why) < 0)
        return ERR_CONFLICT;
    if (r->writes != WRITES_UNCHANGED)
        v->mirror->syncs_writes = r->writes == WRITES_SYNC;
    if (on == NULL)
        return 0;
    if (id_equal(&on->id, &v->node_id))
        return errmsg_set(why, ERR_INVALID, "%s holds it; choose another node", node_name(on));
    if (check_mounting_target(p, &g, on, why) < 0)
        return ERR_CONFLICT;
    is_choice = waits_for_choice(p, v->mirror);
    if (is_choice)
        accept_old_holder(p, v, on->id);
    if (!mirror_may_be_replaced(p, v))
        return errmsg_set(
            why, ERR_CONFLICT,
            "its holder has a fault, so the mirror cannot be replaced; see `shoal volume status`");
    return request_node(p, &g, &on->id, r->drops_points || is_choice, why);
}

/* --- Phases */

/* Ends the mirroring without extracting the files, and records `failure` for the user. Only an
 * unfinished first image is deleted. Finished images may be the last copies, so they stay on their
 * nodes. `size` keeps the requested size: a label requests a mirror only if it asks for more, so
 * the label does not repeat the failed request. */
void mirror_give_up(struct plan *p, struct volume *v, const char *failure)
{
    uint64_t size = v->mirror->size;

    if (!mirror_copy_is_made(&v->mirror->set.holder))
        volume_discard_mirror(p, v);
    else if (id_equal(&v->node_id, &v->mirror->set.holder.node_id))
        /* With `made_at` set, the holder does not create an empty volume in place of the image. */
        v->made_at = MAX(v->made_at, 1);
    fields_deinit(&volume_mirror_type, v->mirror);
    *v->mirror = (struct volume_mirror){ .size = size };
    mirror_enter(v->mirror, MIRROR_OFF);
    copy_set_error(p, &v->mirror->failure, failure);
}

/* Returns whether the mirror's images are no longer the volume's data. There are two cases. The
 * claim has another holder or none. Or a failover, adoption or restore is installing plain files,
 * either on another node or in place of a missing image. Installing into the mounted image does not
 * count, because the mirror receives those writes like any others. A restore or adoption elsewhere may be
 * cancelled, so a mirror that is not being converted stays until the handover. */
static bool is_replaced(const struct volume *v)
{
    const bool may_return = volume_installation(v) != NULL &&
                            !volume_is_doing(v, ACTIVITY_UNMIRRORING) &&
                            mirror_copy_is_made(&v->mirror->set.holder);
    const struct id *target = NULL;

    if (v->move != NULL && !volume_swaps(v))
        target = &v->move->copy.node_id;
    if (volume_is_restored(v) && v->backup.job->step >= BACKUP_STOPPING)
        target = &v->backup.job->node_id;
    return !id_equal(&v->node_id, &v->mirror->set.holder.node_id) ||
           (target != NULL &&
            (v->state == VOLUME_MISSING || (!id_equal(target, &v->node_id) && !may_return)));
}

/* Returns whether a larger size is requested and the nodes have allocated the space for it. Tasks
 * are stopped for the growth only after the allocation, so a full disk causes no outage. */
static bool can_grow(const struct volume_mirror *m)
{
    return m->size > m->set.size && m->of_holder.room >= m->size &&
           (m->of_mirror.room >= m->size || !mirror_copy_is_made(&m->set.mirror));
}

static void step_growth(const struct plan *p, struct volume *v)
{
    struct volume_mirror *m = v->mirror;
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);
    /* The growth does not wait for a mirror's node that is down, because the volume may be full.
     * That node allocates the space when it returns. */
    const bool is_mirror_away = !m->set.is_in_sync && (n == NULL || node_is_down(n));

    /* A process that keeps no checksums cannot grow a mounted volume either. */
    if (m->of_holder.has_checksums && m->size > m->set.size && m->of_holder.room >= m->size &&
        (can_grow(m) || is_mirror_away)) {
        mirror_set_grow(&m->set, m->size);
        m->growth = GROWTH_ANNOUNCED;
    }
    /* The file system grows only once a connected mirror or spare knows the new size. The mirror would close
     * the connection at a write beyond the old size. */
    if (m->growth == GROWTH_ANNOUNCED &&
        (!m->of_holder.is_connected || m->of_mirror.size == m->set.size) &&
        (!m->set.is_spare_in_sync || m->spare.view.size == m->set.size))
        m->growth = GROWTH_RESIZING;
}

/* Returns whether the volume has to be unmounted: for a rewind, to lose its mirror, to grow, for a check,
 * or because its holder shuts down and the mirror needs the last writes. All but a rewind wait for a move
 * or a restore, since those stop the tasks themselves and depend on the state of the mount. Only a growth does not
 * wait for an installation, which may need the room. */
static bool must_unmount(const struct plan *p, const struct volume *v, const struct node *holder)
{
    const struct volume_mirror *m = v->mirror;
    const bool grows = can_grow(m) || (m->growth == GROWTH_REMOUNTING && str_is_empty(m->failure));
    const bool ends = m->size == 0 && activity_meets(p->store, v, ACTIVITY_UNMIRRORING,
                                                     ACTIVITY_PIN) == ENCOUNTER_BESIDE;

    if (m->points.rewind.step >= REWIND_STOPPING || (grows && installation_may_remount(p, v)))
        return true;
    return volume_may_begin(p->store, v, ACTIVITY_AT_REST) &&
           (ends || grows || m->fsck_due != 0 ||
            (holder != NULL && holder->description.is_departing));
}

/* Begins the change for which the volume was unmounted. If the reason was a shutdown, the volume
 * stays unmounted until it fails over or the holder returns. */
static void after_unmounting(struct volume_mirror *m)
{
    if (m->size == 0 && m->points.pins.count == 0) {
        mirror_enter(m, MIRROR_EXTRACTING);
        /* Extracting may change the image without replication, so the mirror must leave the in-sync
         * list. */
        mirror_set_begin_epoch(&m->set);
    } else if (can_grow(m)) {
        /* A process that cannot grow a mounted volume learns the new size only from a
         * new epoch. */
        mirror_enter(m, MIRROR_ON);
        m->set.size = m->size;
        mirror_set_begin_epoch(&m->set);
    } else if (m->growth == GROWTH_REMOUNTING) {
        m->growth = GROWTH_RESIZING;
    }
}

static void step_phase(struct plan *p, struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    struct volume_mirror *m = v->mirror;
    bool is_made = mirror_copy_is_made(&m->set.holder);

    /* Only the holder knows when these phases are over: see mirror_reported(). */
    if (m->is_precopying || m->phase == MIRROR_FILLING || m->phase == MIRROR_EXTRACTING)
        return;
    step_growth(p, v);
    /* The order is fixed: the tasks stop, then the image is filled or unmounted, then the change
     * begins. A running task would write to files that are being copied, or keep the mount busy. If
     * the reason for unmounting goes away, the volume returns to service. */
    if (is_made && !must_unmount(p, v, holder))
        mirror_enter(m, MIRROR_ON);
    else if (m->phase != MIRROR_UNMOUNTING)
        mirror_enter(m, volume_has_tasks(p, v) ? MIRROR_STOPPING
                        : is_made              ? MIRROR_UNMOUNTING
                                               : MIRROR_FILLING);
    else if (!m->is_mounted && !mirror_is_rewound(m))
        after_unmounting(m);
}

static void copy_addresses(struct plan *p, const struct node *n, struct str_list *out)
{
    str_list_clear(out);
    for (size_t i = 0; n != NULL && i < n->description.link_addrs.count; i++)
        if (str_list_append(out, n->description.link_addrs.items[i]) < 0)
            p->err = -ENOMEM;
}

/* Updates the fields that depend on the stored node objects of the holder and the mirror, and not
 * on their reports. These include the addresses at which the holder dials the mirror. */
static void follow_nodes(struct plan *p, struct volume *v)
{
    struct volume_mirror *m = v->mirror;
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);
    struct errmsg why;

    /* After a restore or a recovery of the cluster, the managers wait for both nodes to confirm which
     * copies are in sync. A removed node never reports, so they stop waiting for it. A node that is
     * down cannot report its own fault, so the error is set here. */
    if (n == NULL)
        m->of_mirror.is_in_doubt = false;
    else if (node_is_down(n) && check_copies(n, &why) < 0)
        copy_set_error(p, &m->of_mirror.error, why.text); /* stays until the node's next report */
    copy_addresses(p, n, &m->addresses);
    copy_addresses(p, plan_get_node(p, &m->set.spare.node_id), &m->spare.addresses);
    copy_addresses(p, plan_get_node(p, &v->node_id), &m->holder_addresses);
}

/* Applies the service's label for the write mode. If the label is removed, the mode stays as it
 * is. */
static void follow_write_mode(struct plan *p, struct volume *v)
{
    const enum write_mode labelled = protection_write_mode(p, v);

    if (labelled != WRITES_UNCHANGED)
        v->mirror->syncs_writes = labelled == WRITES_SYNC;
}

/* Whether both copies are being read, for a comparison or to fill the mirror. */
static bool is_read_through(const struct volume_mirror *m)
{
    return m->of_holder.is_connected && m->of_mirror.has_checksums &&
           (m->is_comparing || !m->set.is_in_sync);
}

static bool has_copy_on(const struct volume_mirror *m, const struct id *node)
{
    return id_equal(&m->set.holder.node_id, node) || id_equal(&m->set.mirror.node_id, node);
}

/* A weekly comparison needs two nodes at once, so it is queued here and not on a node. */
static bool has_turn_to_compare(struct plan *p, const struct volume *v)
{
    const struct mirror_set *own = &v->mirror->set;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *other = plan_get_volume(p, &stored->id);

        if (!id_equal(&stored->id, &v->id) && volume_is_mirrored(other) &&
            is_read_through(other->mirror) &&
            (has_copy_on(other->mirror, &own->holder.node_id) ||
             has_copy_on(other->mirror, &own->mirror.node_id))) {
            plan_wake_at(p, p->now.wall + TURN_CHECK_NS);
            return false;
        }
    }
    return true;
}

void mirror_reconcile(struct plan *p, const struct id *volume)
{
    struct volume *v =
        volume_is_mirrored(plan_get_volume(p, volume)) ? plan_edit_volume(p, volume) : NULL;
    struct volume_mirror *m;
    struct errmsg why;

    if (v == NULL)
        return;
    m = v->mirror;
    if (is_replaced(v)) {
        /* A size of 0 lets a label request a mirror of the new data. */
        m->size = 0;
        mirror_give_up(p, v, "its data was abandoned or replaced");
        return;
    }
    /* A holder that was removed ends no copy, growth or check of the file system. */
    if (plan_get_node(p, &v->node_id) == NULL) {
        m->is_precopying = false;
        m->growth = GROWTH_NONE;
        m->fsck_due = 0;
    }
    /* A label has requested a mirror, but the holder cannot convert or mount the volume. Giving up
     * now lets the tasks run on the plain files. */
    if (m->phase == MIRROR_STOPPING && !mirror_copy_is_made(&m->set.holder) &&
        check_converts_to_mirror(plan_get_node(p, &v->node_id), &why) < 0) {
        /* A size of 0 lets the label repeat its request once the node is repaired. */
        m->size = 0;
        mirror_give_up(p, v, why.text);
        return;
    }
    rewind_reconcile(p, v);
    /* Skip step_phase() while the managers do not know which node has the newest data, as after a
     * restore of the cluster. Otherwise it could resize an outdated disk image, or convert that
     * image to plain files. There is no such risk if the holder has no disk image yet. */
    if (!mirror_is_in_doubt(m) || !mirror_copy_is_made(&m->set.holder))
        step_phase(p, v);
    /* When a mirror is replaced, the old mirror's data (`former`) is kept as a fallback.
     * - Once the new mirror is in sync and has all rewind points, delete the fallback.
     * - If the holder is lost first, the fallback may be the last usable copy. Only stop tracking
     *   it. Its node then keeps the data as a separate volume. */
    if (m->set.is_in_sync && !mirror_fetches_past(m)) {
        volume_discard_copy(p, v, m->former.id, m->former.node_id);
        m->former = (struct mirror_copy){ 0 };
    } else if (volume_is_lost(p->store, v)) {
        m->former = (struct mirror_copy){ 0 };
    }
    mirror_follow_fitness(p, v);
    follow_nodes(p, v);
    follow_write_mode(p, v);
    if (m->set.is_in_sync)
        m->alone_since = 0;
    else if (m->alone_since == 0)
        m->alone_since = p->now.wall;
    m->is_comparing = m->is_verifying || (plan_is_due(p, m->compared_at + COMPARE_EVERY_NS) &&
                                          (m->is_comparing || has_turn_to_compare(p, v)));
}
