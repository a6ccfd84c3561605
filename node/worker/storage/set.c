/* Keeps the jobs for the volumes of one task in step. These jobs are the members of a set, and
 * each has its own thread.
 *
 * A meeting is a barrier. Each member waits in a call to the loop, which returns when all
 * members have made that call, or with an error when some member no longer can. */
#include "node/worker/storage/set.h"

#include <errno.h>
#include <fcntl.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/worker/storage/backup/barrier.h"
#include "node/worker/storage/freeze.h"
#include "node/worker/storage/staging.h"

#define HISTORY_LEN_MAX (64 * MIB)

FIELDS_DEFINE(set_members, SET_MEMBERS_FIELDS);

/* --- On the loop */

static bool has_set_of(const struct copy_command *command, const struct copy *c)
{
    return copy_is_in_set(c) && id_equal(&command->set.id, &c->report.command.set.id);
}

static bool is_member(const struct copy *other, const struct copy *c)
{
    return other == c || (other->is_wanted && has_set_of(&other->wanted, c));
}

/* Returns 1 if all members wait at the same meeting as `c`, 0 if some have yet to arrive, or an
 * error if the set is broken. */
static int judge_meeting(struct copy *c)
{
    size_t members = 0, waiting = 0;
    bool is_broken = c->job.is_cancelled;

    LIST_EACH (link, &c->copier->copies) {
        const struct copy *m = CONTAINER_OF(link, struct copy, link);

        members += is_member(m, c);
        if (!is_member(m, c) || !has_set_of(&m->report.command, c))
            continue;
        if (m->report.has_ended)
            return errmsg_set(&c->job.errmsg, ERR_CONFLICT, "volume %s of the same task: %.500s",
                              m->wanted.volume, str_or_empty(m->report.error));
        waiting += m->is_waiting;
        is_broken = is_broken || (m->is_waiting && m->meetings != c->meetings);
    }
    if (is_broken || members != c->report.command.set.size)
        return errmsg_set(&c->job.errmsg, -ECANCELED, SET_IS_BROKEN);
    return waiting == members;
}

static void release(struct copy *c, int result, wall_ns now)
{
    c->is_waiting = false;
    c->met_at = now;
    background_job_return(&c->job, result);
}

static void review(struct copy *c)
{
    wall_ns now = clock_wall_exact();
    int rc = judge_meeting(c);

    if (rc < 0)
        release(c, rc, now);
    LIST_EACH (link, &c->copier->copies)
        if (rc == 1 && is_member(CONTAINER_OF(link, struct copy, link), c))
            release(CONTAINER_OF(link, struct copy, link), 0, now);
}

void sets_review(struct copier *copier)
{
    LIST_EACH (link, &copier->copies)
        if (CONTAINER_OF(link, struct copy, link)->is_waiting)
            review(CONTAINER_OF(link, struct copy, link));
}

static void arrive(struct background_job *bg, UNUSED void *arg)
{
    struct copy *c = copy_of(bg);

    c->is_waiting = true;
    c->meetings++;
    review(c);
}

static void list_members(struct background_job *bg, void *members)
{
    struct set_members *out = members;
    int rc = bg->is_cancelled ? -ECANCELED : 0;

    LIST_EACH (link, &copy_of(bg)->copier->copies) {
        const struct copy *m = CONTAINER_OF(link, struct copy, link);
        struct id *id;

        if (rc < 0 || !is_member(m, copy_of(bg)))
            continue;
        id = LIST_ADD(&out->ids);
        if (id != NULL)
            *id = m->id;
        rc = id == NULL ? -ENOMEM : str_list_append(&out->volumes, m->wanted.volume);
    }
    background_job_return(bg, rc);
}

/* --- On the thread */

int set_find_all(struct copy *c, struct set_members *out)
{
    int rc = background_job_call(&c->job, list_members, out);

    return rc == 0 && out->ids.count < c->report.command.set.size
               ? errmsg_set(&c->job.errmsg, -ECANCELED, SET_IS_BROKEN)
               : rc;
}

int set_meet(struct copy *c)
{
    if (copy_is_in_set(c))
        return background_job_call(&c->job, arrive, NULL);
    c->met_at = clock_wall_exact();
    return 0;
}

struct frozen_pass {
    struct copy *c;
    int (*run)(void *arg);
    void *arg;
};

static int pass_together(void *frozen)
{
    const struct frozen_pass *pass = frozen;
    int rc = set_meet(pass->c);

    pass->c->taken_at = pass->c->met_at;
    if (rc == 0)
        rc = barrier_await(pass->c, BARRIER_FROZEN);
    if (rc == 0)
        rc = pass->run(pass->arg);
    return rc < 0 ? rc : set_meet(pass->c);
}

/* The first member freezes the containers for the whole set. If the freeze has not held, that
 * member misses the last meeting, so all members fail. */
int set_freeze_during(struct copy *c, int (*pass)(void *arg), void *arg)
{
    struct frozen_pass frozen = { c, pass, arg };
    struct set_members all = { 0 };
    int rc = set_find_all(c, &all);

    if (rc == 0)
        rc = barrier_await(c, BARRIER_READY);
    if (rc == 0)
        rc = set_meet(c);
    if (rc == 0 && id_equal(&all.ids.items[0], &c->id))
        rc = freeze_during(&c->job,
                           &(struct freeze_request){ .runtime = c->copier->cfg.runtime,
                                                     .run_dir = c->copier->cfg.run_dir,
                                                     .volume = c->report.command.volume,
                                                     .others = all.volumes,
                                                     .limit = (mono_ns)c->report.command.max_pause,
                                                     .pass = pass_together,
                                                     .arg = &frozen });
    else if (rc == 0)
        rc = pass_together(&frozen);
    fields_deinit(&set_members_type, &all);
    return rc < 0 ? rc : set_meet(c);
}

static struct path dir_of(const struct copy *c, const struct id *member)
{
    return path_of("%s/%s", c->copier->copies_dir.text, member->text);
}

/* The members exchange their lists of snapshots through files, so that no thread reads the
 * memory of a thread that may have failed. */
int set_share(struct copy *c, struct backup_history *own, struct set_history *out)
{
    struct set_members all = { 0 };
    struct buf bytes;
    int rc = str_set(&own->volume, c->report.command.volume);

    own->is_companion = c->report.command.backup->is_companion;
    buf_init(&bytes, HISTORY_LEN_MAX);
    if (rc == 0)
        rc = fields_encode(&backup_history_type, own, &bytes, NULL);
    if (rc == 0)
        rc = file_write(path_of("%s/history", c->dir.text).text, buf_slice(&bytes), 0600);
    if (rc == 0)
        rc = set_meet(c);
    if (rc == 0)
        rc = set_find_all(c, &all);
    for (size_t i = 0; i < all.ids.count && rc == 0; i++) {
        const struct path file = path_of("%s/history", dir_of(c, &all.ids.items[i]).text);
        struct backup_history *h = LIST_ADD(&out->members);

        buf_clear(&bytes);
        rc = h == NULL ? -ENOMEM : file_read(AT_FDCWD, file.text, &bytes);
        if (rc == 0)
            rc = fields_decode(&backup_history_type, buf_slice(&bytes), h, NULL);
    }
    buf_deinit(&bytes);
    fields_deinit(&set_members_type, &all);
    return rc;
}

/* Each member first checks that all members have their complete copies, so a missing copy fails
 * them all before any is installed. After that check, a member retries instead of failing,
 * because another member may be installed already. */
int set_install(struct background_job *bg)
{
    struct copy *c = copy_of(bg);
    struct set_members all = { 0 };
    bool lacks_copy = false;
    int rc;

    if (!copy_is_in_set(c))
        return run_install(bg);
    rc = background_job_call(bg, list_members, &all);
    for (size_t i = 0; i < all.ids.count && rc >= 0; i++) {
        rc = staging_describe(dir_of(c, &all.ids.items[i]).text, NULL, &bg->errmsg);
        lacks_copy = rc == ERR_NOT_FOUND;
    }
    fields_deinit(&set_members_type, &all);
    if (rc >= 0)
        rc = run_install(bg);
    return rc < 0 && !lacks_copy ? -EINPROGRESS : rc;
}
