/* Backs up the volumes of a stack, with one job for each volume.
 *
 * A job briefly freezes the tasks that use its volume. Jobs can be joined into a "set", which
 * shares a single freeze. A node allows only one freeze at a time, so all of the stack's jobs on a
 * node are joined into one set.
 *
 * A volume's job is stored in its claim. A local copy (local_copies.h) has none, and a claim would
 * tie its tasks to the node. So its job is stored in a stand-in, which goes soon after the job. */
#include "node/manager/storage/backup/stack_parts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/backup/local_copies.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/saved_folders.h"
#include "node/shared/object/volume_mirror.h"

/* --- Beginning */

/* Whether the stack's backup includes the volume. A volume is left out if:
 * - a user has abandoned its data with `volume unbind`;
 * - no task has used it yet; or
 * - a user has turned its backups off with `volume backup --off`. */
static bool is_worth_saving(const struct volume *v)
{
    return v->state != VOLUME_UNBOUND && (v->state != VOLUME_NEW || v->epoch > 1) &&
           !volume_is_left_out(v);
}

static bool is_saved_with(const struct service *s, const char *stack)
{
    return protection_is_of_stack(&s->spec) && strcmp(stack_of(&s->spec), stack) == 0;
}

static bool is_saved_for(struct plan *p, const struct service *s, const struct volume *v)
{
    return protection_has_data_in(p, s, v) &&
           !backup_names(&s->spec, LABEL_BACKUP_EXCLUDE, v->name);
}

bool parts_include(struct plan *p, const char *stack, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (is_saved_with(s, stack) && is_saved_for(p, s, v))
            return is_worth_saving(v);
    return false;
}

uint64_t parts_slots_of(const struct service_spec *spec)
{
    const struct replicated_job *job = spec->mode.replicated_job;
    const uint64_t slots = job != NULL && job->total_completions != NULL ? *job->total_completions
                                                                         : service_replicas(spec);

    return MAX(MIN(slots, (uint64_t)SAVED_VOLUMES_MAX), 1u);
}

static struct group volumes_of_stack(struct plan *p, const char *stack)
{
    struct group g = group_new(p);
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (g.services != NULL && is_saved_with(s, stack))
            g.services[g.service_count++] = s->id;
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        for (size_t i = 0; i < g.service_count && is_worth_saving(v); i++)
            if (is_saved_for(p, store_service(p->store, &g.services[i]), v)) {
                g.volumes[g.count++] = v->id;
                break;
            }
    return g;
}

static int check_volume(struct plan *p, const struct stack *st, const struct volume *v,
                        struct errmsg *why)
{
    const struct backup_settings *own = v->backup.settings;

    if (v->protection.backups == ORIGIN_COMMAND)
        return errmsg_set(why, ERR_CONFLICT,
                          "the volume has its own backup settings, from `shoal volume backup`; "
                          "run `shoal volume protect %s` to use the stack's settings",
                          v->name);
    if (own == NULL || strcmp(own->repository, st->backups.settings->repository) != 0 ||
        !str_is_empty(v->protection.listing_error))
        return errmsg_set(
            why, ERR_UNAVAILABLE, "%s",
            str_or(v->protection.problem,
                   "the stack's backup settings have not been applied to the volume yet"));
    if (backup_has_other_data(v) && !st->backups.saving.is_asked)
        return errmsg_set(
            why, ERR_CONFLICT,
            "the volume's data was lost or replaced after its backups were made; restore a backup, "
            "or back up the current data with `shoal stack backup %s`",
            st->name);
    if (volume_is_doing(v, ACTIVITY_MIRRORING))
        return errmsg_set(why, ERR_UNAVAILABLE,
                          "the volume is being converted to a mirrored volume");
    if (volume_check_begin(p->store, v, ACTIVITY_BACKUP, why) < 0 ||
        backup_check_source(p, v, why) < 0)
        return ERR_UNAVAILABLE;
    if (backup_awaits_hook_task(p, v, own->hook))
        return errmsg_set(why, ERR_UNAVAILABLE, "the task that runs its hook is starting");
    return 0;
}

/* Returns a number that identifies the group of `v`. A group consists of volumes that tasks mount
 * together, and must stay on one node. Its number is the index in `all` of its first member. */
static uint32_t group_number(struct plan *p, const struct group *all, const struct volume *v)
{
    const struct group mounted = group_by_tasks(p, v);
    uint32_t i = 0;

    while (i + 1 < all->count && !group_has(&mounted, plan_get_volume(p, &all->volumes[i])))
        i++;
    return i;
}

static int begin_part(struct plan *p, struct volume *v, uint32_t group, struct stack_saving *saving,
                      struct errmsg *why)
{
    struct saved_volume *part;
    int rc;

    trial_cancel(p, v);
    v->backup.unbound_at = v->unbound_at;
    v->backup.was_missing = false;
    rc = backup_begin(
        p, &v->id, BACKUP_SAVING, &v->node_id,
        &(struct backup_command){ .settings = *v->backup.settings, .part.of = saving->id }, why);
    if (rc < 0)
        return rc;
    if ((part = LIST_ADD(&saving->volumes)) == NULL)
        return -ENOMEM;
    return fields_copy(
        &saved_volume_type,
        &(struct saved_volume){ .name = v->name,
                                .size = volume_is_mirrored(v) ? mirror_space(v->mirror) : 0,
                                .group = group,
                                .services = v->services,
                                .job = v->backup.job->id,
                                .node_id = v->node_id },
        part);
}

/* --- Local copies */

static const struct volume *claim_held_by(const struct plan *p, const char *volume,
                                          const struct id *node)
{
    const struct volume *v = volume_named(p, volume);

    return v != NULL && id_equal(&v->node_id, node) ? v : NULL;
}

int part_check_local_source(const struct plan *p, const char *volume, const struct id *node,
                            struct errmsg *why)
{
    const struct volume *v = volume_named(p, volume);

    if (v != NULL && (v->move != NULL || volume_is_restored(v)))
        return errmsg_set(why, ERR_CONFLICT, "the volume is being moved or restored");
    return claim_held_by(p, volume, node) == NULL ? 0 : backup_check_source(p, v, why);
}

/* Fails while another job uses the copy, such as the backup of a stack that shares it. */
static int check_copy_is_idle(const struct plan *p, const struct local_copy *c, struct errmsg *why)
{
    const struct volume *v = claim_held_by(p, c->volume, &c->node->id);
    struct store_iter it;

    if (v != NULL && volume_check_begin(p->store, v, ACTIVITY_BACKUP, why) < 0)
        return ERR_UNAVAILABLE;
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, other)
        if (volume_job_on(other, &c->node->id) != NULL &&
            strcmp(str_or_empty(other->backup.job->volume), c->volume) == 0)
            return errmsg_set(why, ERR_UNAVAILABLE, "another backup is saving it");
    return 0;
}

/* Of the copies with one name, the first in this order keeps the name. The order should change
 * seldom, because each name has its own repository. A folder comes after those that contain it. */
static int compare_copies(const void *a_, const void *b_)
{
    const struct local_copy *a = a_, *b = b_;

    if (a->is_only_read != b->is_only_read)
        return a->is_only_read ? 1 : -1;
    if (strcmp(str_or_empty(a->folder), str_or_empty(b->folder)) != 0)
        return strcmp(str_or_empty(a->folder), str_or_empty(b->folder));
    if (strcmp(a->name, b->name) != 0)
        return strcmp(a->name, b->name);
    if (a->is_in_use != b->is_in_use)
        return a->is_in_use ? -1 : 1;
    if (a->is_held != b->is_held)
        return a->is_held ? -1 : 1;
    if (a->size != b->size && (!a->is_in_use || a->size == 0 || b->size == 0))
        return a->size > b->size ? -1 : 1;
    return a->node == b->node ? strcmp(a->service->spec.name, b->service->spec.name)
                              : id_cmp(&a->node->id, &b->node->id);
}

bool saved_volumes_have(const struct saved_volume_list *all, const char *name)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].name, name) == 0)
            return true;
    return false;
}

static void name_part(const struct saved_volume_list *all, const struct local_copy *c,
                      char out[VOLUME_NAME_LEN_MAX + 1])
{
    char host[PATH_WORDS_MAX];

    path_words(node_name(c->node), host);
    (void)snprintf(out, VOLUME_NAME_LEN_MAX + 1, "%s", c->name);
    if (saved_volumes_have(all, out))
        (void)snprintf(out, VOLUME_NAME_LEN_MAX + 1, "%.200s" FURTHER_COPY_INFIX "%s", c->name,
                       host);
    for (unsigned number = 2; saved_volumes_have(all, out); number++)
        (void)snprintf(out, VOLUME_NAME_LEN_MAX + 1, "%.200s" FURTHER_COPY_INFIX "%s-%u", c->name,
                       host, number);
}

bool part_has_copy(const struct saved_volume *part, const struct local_copy *c)
{
    if (!id_equal(&part->node_id, &c->node->id) &&
        !(part->is_share && (c->is_share || c->is_only_read)))
        return false;
    return c->folder != NULL ? folder_rest(str_or_empty(part->folder), c->folder) != NULL
                             : strcmp(str_or(part->copy_of, part->name), c->name) == 0;
}

static bool runs_on(const struct plan *p, const struct service *s, const struct id *node)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
        if (task_is_live(t) && id_equal(&t->node_id, node))
            return true;
    return false;
}

/* A restore mounts only one volume of each name in a service: the first of those that it has used. */
static bool is_first_of_service(const struct plan *p, const struct saved_volume_list *all,
                                const struct saved_volume *part, const struct local_copy *c)
{
    for (const struct saved_volume *v = all->items; v < part; v++)
        if (strcmp(str_or(v->copy_of, v->name), str_or_empty(part->copy_of)) == 0 &&
            (!c->is_in_use || str_list_has(&v->services, c->service->spec.name) ||
             runs_on(p, c->service, &v->node_id)))
            return false;
    return true;
}

static int add_slot(struct saved_volume *part, const struct service *s, uint64_t slot)
{
    struct errmsg name;

    errmsg_set(&name, 0, "%s.%" PRIu64, s->spec.name, slot);
    return slot == 0 || part->slots.count == PART_SERVICES_MAX ||
                   str_list_has(&part->slots, name.text)
               ? 0
               : str_list_append(&part->slots, name.text);
}

/* A slot without a task has a claim, and a task gets one only some seconds after its first file. */
static int add_slots(const struct plan *p, struct saved_volume *part, const struct local_copy *c)
{
    struct store_iter it;
    int rc = 0;

    for (uint64_t slot = 0;
         rc == 0 && c->is_per_node &&
         (slot = slot_claims_next(p->store, c->service, c->volume, &part->node_id, slot)) != 0;)
        rc = add_slot(part, c->service, slot);
    STORE_EACH_OF_SERVICE (&it, p->store, &c->service->id, t)
        if (rc == 0 && c->is_per_node && task_is_live(t) && id_equal(&t->node_id, &part->node_id))
            rc = add_slot(part, c->service, t->slot);
    return rc;
}

/* Records that a restore gives the part to the copy's service, and puts it into one group with the volumes that
 * this service has on the same node. */
static int add_user(const struct plan *p, const struct saved_volume_list *all,
                    struct saved_volume *part, const struct local_copy *c)
{
    const char *service = c->service->spec.name;

    if (add_slots(p, part, c) < 0)
        return -ENOMEM;
    if (str_list_has(&part->services, service) || !is_first_of_service(p, all, part, c))
        return 0;
    for (size_t i = 0; i < all->count; i++) {
        const uint32_t former = all->items[i].group;

        if (!id_equal(&all->items[i].node_id, &part->node_id) ||
            !str_list_has(&all->items[i].services, service))
            continue;
        for (size_t k = 0; k < all->count; k++)
            if (all->items[k].group == former)
                all->items[k].group = part->group;
    }
    return part->services.count < PART_SERVICES_MAX ? str_list_append(&part->services, service) : 0;
}

static int begin_copy(struct plan *p, const struct backup_settings *of_stack,
                      const struct local_copy *c, struct stack_saving *saving, struct errmsg *why)
{
    char name[VOLUME_NAME_LEN_MAX + 1], record[sizeof(STAND_IN_PREFIX) + ID_LEN];
    struct backup_command command = { .settings = *of_stack,
                                      .part = { .of = saving->id, .source = name } };
    const uint32_t group = (uint32_t)saving->volumes.count;
    struct saved_volume *part;
    struct volume *v;
    bool is_further;
    int rc;

    name_part(&saving->volumes, c, name);
    is_further = strcmp(name, c->name) != 0;
    (void)snprintf(record, sizeof(record), STAND_IN_PREFIX "%s", fresh_id(p).text);
    command.settings.schedule = command.settings.hook = NULL;
    if ((rc = backup_claim_for_job(p, record, &v, why)) < 0 ||
        (rc = backup_begin(p, &v->id, BACKUP_SAVING, &c->node->id, &command, why)) < 0)
        return rc;
    v->backup.job->max_pause = label_number(&c->service->spec.labels, LABEL_VOLUME_MAX_PAUSE);
    if (str_set(&v->backup.job->volume, c->volume) < 0 ||
        (part = LIST_ADD(&saving->volumes)) == NULL)
        return -ENOMEM;
    rc = fields_copy(
        &saved_volume_type,
        &(struct saved_volume){ .name = name,
                                .group = group,
                                .job = v->backup.job->id,
                                .node_id = c->node->id,
                                .stand_in = v->id,
                                .copy_of = is_further ? unconst(c->name) : NULL,
                                .is_per_node = c->is_per_node && !c->is_held,
                                .anonymous = c->path != NULL ? unconst(c->volume) : NULL,
                                .node_name = unconst(node_name(c->node)),
                                .path = unconst(c->path),
                                .mounted_as = unconst(c->mounted_as),
                                .folder = unconst(c->folder),
                                .is_share = c->is_share },
        part);
    return rc < 0 ? rc : add_user(p, &saving->volumes, part, c);
}

static bool is_skipped(const struct plan *p, const struct stack_saving *saving,
                       const struct local_copy *c)
{
    for (size_t i = 0; i < saving->skipped_nodes.count; i++)
        if (id_equal(&saving->skipped_nodes.items[i], &c->node->id))
            return true;
    for (size_t i = 0; i < saving->skipped_folders.count; i++)
        if (id_equal(&saving->skipped_folders.items[i].node_id, &c->node->id) &&
            strcmp(saving->skipped_folders.items[i].folder, str_or_empty(c->folder)) == 0)
            return true;
    return c->is_only_read || local_copy_obstacle(p, c) != NULL ||
           saving->volumes.count == SAVED_VOLUMES_MAX;
}

/* Several services may use one copy, and a folder may lie in another. */
static int save_copy(struct plan *p, const struct backup_settings *of_stack,
                     const struct local_copy *c, struct stack_saving *saving, struct errmsg *why)
{
    for (size_t i = 0; i < saving->volumes.count; i++)
        if (part_has_copy(&saving->volumes.items[i], c))
            return add_user(p, &saving->volumes, &saving->volumes.items[i], c);
    return is_skipped(p, saving, c) ? 0 : begin_copy(p, of_stack, c, saving, why);
}

/* Lists the local copies of the group's services in the order of compare_copies(). */
static struct local_copies copies_of(struct plan *p, const struct group *g)
{
    struct local_copies all = { 0 };

    for (size_t i = 0; i < g->service_count; i++)
        local_copies_add(p, store_service(p->store, &g->services[i]), &all);
    if (all.count > 0)
        qsort(all.items, all.count, sizeof(*all.items), compare_copies);
    return all;
}

/* --- All parts */

static const struct volume *record_of(const struct plan *p, const struct saved_volume *part)
{
    return id_is_none(&part->stand_in) ? volume_named(p, part->name)
                                       : plan_get_volume(p, &part->stand_in);
}

const struct volume *part_record(const struct store *s, const struct saved_volume *part)
{
    return id_is_none(&part->stand_in)
               ? object_volume(store_find_name(s, OBJECT_VOLUME, part->name))
               : store_volume(s, &part->stand_in);
}

/* Makes the backup jobs on `node` freeze their tasks together, and lists their volumes in `set`.
 * Since the jobs share one pause, each gets the shortest `max_pause` among them. */
static void join_on_node(struct plan *p, const struct saved_volume_list *all, const struct id *node,
                         struct group *set)
{
    int64_t max_pause = INT64_MAX;
    struct volume *v;

    set->count = 0;
    for (size_t i = 0; i < all->count; i++) {
        const struct volume *seen = record_of(p, &all->items[i]);

        if (!id_equal(&all->items[i].node_id, node))
            continue;
        set->volumes[set->count++] = seen->id;
        max_pause = MIN(max_pause, seen->backup.job->max_pause);
    }
    for (size_t i = 0; (v = group_edit(p, set, i)) != NULL; i++)
        v->backup.job->max_pause = max_pause;
    if (set->count > 0)
        backup_join(p, set);
}

/* ERR_UNAVAILABLE comes only before the first job is begun. */
static int begin_all(struct plan *p, const struct stack *st, const struct group *all,
                     const struct local_copies *copies, struct stack_saving *saving,
                     struct errmsg *why)
{
    struct volume *v;
    int rc;

    if (all->count > SAVED_VOLUMES_MAX)
        return errmsg_set(why, ERR_TOO_LARGE,
                          "a backup can have at most %d volumes; split the stack",
                          SAVED_VOLUMES_MAX);
    for (size_t i = 0; i < all->count; i++) {
        const struct volume *seen = plan_get_volume(p, &all->volumes[i]);

        if ((rc = check_volume(p, st, seen, why)) < 0)
            return errmsg_prefix(why, rc, "volume %s", seen->name);
    }
    for (size_t i = 0; i < copies->count; i++)
        if (!is_skipped(p, saving, &copies->items[i]) &&
            (rc = check_copy_is_idle(p, &copies->items[i], why)) < 0)
            return errmsg_prefix(why, rc, "volume %s", copies->items[i].name);
    for (size_t i = 0; (v = group_edit(p, all, i)) != NULL; i++)
        if ((rc = begin_part(p, v, group_number(p, all, v), saving, why)) < 0)
            return errmsg_prefix(why, rc, "volume %s", v->name);
    for (size_t i = 0; i < copies->count; i++)
        if ((rc = save_copy(p, st->backups.settings, &copies->items[i], saving, why)) < 0)
            return errmsg_prefix(why, rc, "volume %s", copies->items[i].name);
    return 0;
}

int parts_begin(struct plan *p, const struct stack *st, struct stack_saving *saving,
                struct errmsg *why)
{
    const struct group all = volumes_of_stack(p, st->name);
    const struct local_copies copies = copies_of(p, &all);
    const int rc = begin_all(p, st, &all, &copies, saving, why);
    struct group set = { .volumes =
                             arena_alloc(&p->arena, saving->volumes.count + 1, sizeof(struct id)) };
    struct store_iter it;

    free(copies.items);
    if (rc < 0 || set.volumes == NULL)
        return rc < 0 ? rc : -ENOMEM;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (p->err == 0)
            join_on_node(p, &saving->volumes, &n->id, &set);
    return p->err;
}

/* --- Following */

static const struct backup_job *job_of(const struct plan *p, const struct saved_volume *part)
{
    const struct volume *v = record_of(p, part);

    return v != NULL && v->backup.job != NULL && id_equal(&v->backup.job->id, &part->job)
               ? v->backup.job
               : NULL;
}

/* Returns "" unless the part's job has failed. */
static const char *error_of(const struct plan *p, const struct saved_volume *part)
{
    const struct volume *v = record_of(p, part);
    const struct backup_job *job = job_of(p, part);

    if (v != NULL && id_equal(&v->backup.last_job, &part->job))
        return str_or_empty(v->backup.last_job_error);
    return job == NULL ? "" : str_or_empty(job->error);
}

const struct saved_volume *
parts_find_failed_copy(const struct plan *p, const struct stack_saving *saving, const char **error)
{
    const struct saved_volume *found = NULL;

    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct saved_volume *part = &saving->volumes.items[i];
        const char *own = id_is_none(&part->stand_in) ? "" : error_of(p, part);

        /* The failure of one job ends the others of its node. */
        if (own[0] != '\0' && (found == NULL || strstr(own, " of the same task") == NULL)) {
            found = part;
            *error = own;
        }
    }
    return found;
}

bool parts_have_met_growth(const struct plan *p, const struct stack_saving *saving)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct volume *v = record_of(p, &saving->volumes.items[i]);

        if (v != NULL && id_equal(&v->backup.last_job, &saving->volumes.items[i].job) &&
            strcmp(str_or_empty(v->backup.last_job_error), BACKUP_MET_GROWTH) == 0)
            return true;
    }
    return false;
}

/* Fails if the backup of any volume has failed. The volume's name goes at the end of the error
 * message, because backup_error_outline() expects the message to begin with the word "node". */
static int check_results(const struct plan *p, const struct stack_saving *saving,
                         struct errmsg *why)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct saved_volume *part = &saving->volumes.items[i];
        const char *error = error_of(p, part);

        if (!str_is_empty(error))
            return errmsg_set(why, ERR_CONFLICT, "%.700s (volume %s)", error, part->name);
    }
    return 0;
}

int parts_await_barrier(const struct plan *p, const struct stack_saving *saving,
                        enum barrier barrier, struct errmsg *why)
{
    bool have_all = true;

    if (check_results(p, saving, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct backup_job *job = job_of(p, &saving->volumes.items[i]);

        if (job == NULL)
            return errmsg_set(why, ERR_CONFLICT, "the backup of volume %s was cancelled",
                              saving->volumes.items[i].name);
        have_all = have_all && job->reached >= barrier;
    }
    return have_all;
}

void parts_pass_barrier(struct plan *p, const struct stack_saving *saving, enum barrier barrier)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        struct volume *v = plan_edit_volume(p, &record_of(p, &saving->volumes.items[i])->id);

        if (v != NULL)
            v->backup.job->command.part.passed = barrier;
    }
}

/* A backup that became the newest now would give the volume that is restored next another moment. */
int parts_check_restores(const struct plan *p, const struct stack_saving *saving,
                         struct errmsg *why)
{
    for (size_t i = 0; i < saving->volumes.count; i++) {
        const struct volume *v = volume_named(p, saving->volumes.items[i].name);

        if (v != NULL && volume_is_restored(v) &&
            (str_is_empty(v->backup.job->command.snapshot) || part_replaces(v->backup.job)))
            return errmsg_set(why, ERR_CONFLICT, "it was cancelled by a restore of volume %s",
                              v->name);
    }
    return 0;
}

/* Returns 0 while any volume's backup job is running, 1 once all have ended, or ERR_CONFLICT if
 * one has failed. A job that has disappeared without a result counts as ended. If that job saved
 * nothing, the stack's backup fails later, when the leader looks for the job's snapshot. */
int parts_await_end(const struct plan *p, const struct stack_saving *saving, struct errmsg *why)
{
    if (check_results(p, saving, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < saving->volumes.count; i++)
        if (job_of(p, &saving->volumes.items[i]) != NULL)
            return 0;
    return 1;
}

int part_check(const struct plan *p, const struct backup_job *job, struct errmsg *why)
{
    const struct id *whole = &job->command.part.of;
    struct store_iter it;

    if (part_replaces(job))
        return 0;
    STORE_EACH (&it, p->store, OBJECT_STACK, struct stack, st)
        if (id_equal(&st->backups.saving.id, whole) ||
            (st->deploy.data.phase == DATA_FETCHING && id_equal(&st->deploy.data.id, whole)))
            return 0;
    return errmsg_set(
        why, ERR_CONFLICT,
        "the stack's backup or restore ended before this volume's data was fully copied");
}
