/* Lets the survivor of two machines continue alone. node/manager/storage/takeover/takeover.h decides.
 *
 *     the choice is stored -> a manager: becomes the only one       -> takeover_next() -> the file is removed
 *                          -> a worker:  leaves, creates a cluster  ->
 *
 * Invariants:
 *   - Nothing changes before the file "<state_dir>/takeover" is on disk. Each step follows from that
 *     file, the membership and the store, so the next start continues wherever a crash has come.
 *   - Until the first change to the cluster, the reasons for the takeover must still hold. If they do not,
 *     or if that step fails, the file is removed: it must not act in a cluster that works again.
 *   - A worker's new cluster has the worker's keys and addresses. By them a former manager that returns
 *     finds the survivor, and learns of the takeover: node/manager/claims/two_machines.h.
 *   - The file counts only in the cluster where it was written, and in the one that has its keys.
 *
 * A stored file with `awaits_init` has no choice. It only carries keys and addresses from a leave to
 * the next init. */
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/takeover/takeover.h"
#include "node/manager/storage/volumes/moments.h"
#include "node/worker/storage/copier.h"

#define FILE_NAME    "takeover"
#define FILE_LEN_MAX (16 * MIB)
#define STEP_MS      200
#define PATIENCE_NS  (30 * NS_PER_S) /* for a leader, or a report of this node; from the last step */
#define LISTEN_NS    (10 * NS_PER_S) /* after a start, the other machine has this long to answer */

FIELDS_DEFINE(takeover_file, TAKEOVER_FILE_FIELDS);

/* --- The file */

static void clear(struct member *m)
{
    fields_deinit(&takeover_file_type, &m->takeover.file);
    sodium_memzero(&m->takeover.file, sizeof(m->takeover.file));
}

static bool is_stored(const struct member *m)
{
    return !id_is_none(&m->takeover.file.cluster);
}

static bool is_in_former_cluster(const struct member *m)
{
    return m->identity.is_member && id_equal(&m->identity.cert.cluster, &m->takeover.file.cluster);
}

/* Takes the contents of `choice`. */
static int store_choice(struct member *m, struct takeover *choice, struct errmsg *why)
{
    struct takeover_file *f = &m->takeover.file;
    const char *dir = m->cfg.options->state_dir;
    const struct node *lost = NULL;
    struct buf bytes;
    int rc = 0;

    clear(m);
    m->takeover.is_checked = true;
    m->takeover.listens_until = 0;
    f->cluster = m->identity.cert.cluster;
    f->choice = *choice;
    *choice = (struct takeover){ 0 };
    if (f->choice.keeps_cluster)
        lost = store_node(manager_store(m->manager), &f->choice.lost);
    f->lost_was_manager = lost != NULL && lost->spec.role == ROLE_MANAGER;
    if (!f->choice.keeps_cluster) {
        memcpy(f->keys, &m->identity.keys, sizeof(f->keys));
        rc = fields_copy(&member_file_type, &m->file, &f->former);
    }
    buf_init(&bytes, FILE_LEN_MAX);
    if (rc == 0)
        rc = fields_encode(&takeover_file_type, f, &bytes, NULL);
    if (rc == 0)
        rc = state_dir_make(dir);
    if (rc == 0)
        rc = state_file_write(dir, FILE_NAME, buf_slice(&bytes));
    buf_wipe(&bytes);
    if (rc == 0)
        return 0;
    clear(m);
    return errmsg_set(why, rc, "cannot write %.200s/" FILE_NAME ": %s; nothing was changed", dir,
                      err_text(rc));
}

static void remove_file(struct member *m)
{
    int rc = state_file_remove(m->cfg.options->state_dir, FILE_NAME);

    if (rc < 0)
        log_error("member", "cannot remove %s/" FILE_NAME ": %s", m->cfg.options->state_dir,
                  err_text(rc));
}

void takeover_read(struct member *m)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, FILE_LEN_MAX);
    rc = state_file_read(m->cfg.options->state_dir, FILE_NAME, &bytes);
    if (rc == 0)
        rc = fields_decode(&takeover_file_type, buf_slice(&bytes), &m->takeover.file, NULL);
    buf_wipe(&bytes);
    if (rc < 0 && rc != -ENOENT)
        log_error("member",
                  "cannot read %s/" FILE_NAME ": %s; if a takeover was interrupted, repeat `shoal "
                  "recover --take-over`",
                  m->cfg.options->state_dir, err_text(rc));
}

bool takeover_keeps_identity(const struct member *m)
{
    return is_stored(m) && !m->takeover.file.choice.keeps_cluster;
}

/* --- The steps */

/* Answers the request that waits, if any. The file stays. */
static void stop(struct member *m, int err, const char *why)
{
    const member_taken_over done = m->takeover.done;

    m->takeover.done = NULL;
    (void)uv_timer_stop(&m->takeover.timer); /* cannot fail for an open handle */
    if (done != NULL)
        done(m->takeover.owner, err, why, err < 0 ? NULL : &m->takeover.file.choice);
}

void takeover_forget(struct member *m)
{
    if (!is_stored(m))
        return;
    remove_file(m);
    stop(m, ERR_CONFLICT, "the takeover has ended, because this node has left that cluster");
    clear(m);
}

static void finish(struct member *m)
{
    const struct takeover_copy_list *copies = &m->takeover.file.choice.copies;

    for (size_t i = 0; i < copies->count; i++)
        if (copies->items[i].state == TAKEOVER_FAILED)
            log_warn("member", "%s", copies->items[i].message);
    log_info("member", "this machine has taken over");
    remove_file(m);
    stop(m, 0, "");
    clear(m);
}

/* Whether the node is known to be in its cluster as it was at the choice. */
static bool is_unchanged(const struct member *m)
{
    const struct takeover_file *f = &m->takeover.file;

    if (m->state != MEMBER_ACTIVE || !is_in_former_cluster(m) || m->file.recovers)
        return false;
    return !f->choice.keeps_cluster ||
           (member_manager(m) != NULL &&
            !takeover_has_begun(&f->choice, f->lost_was_manager, manager_store(m->manager)));
}

static void give_up(struct member *m, int err, const char *why)
{
    struct errmsg text;

    errmsg_set(&text, 0, "the takeover has ended, and this node stays in its cluster: %.400s",
               str_or(why, err_text(err)));
    log_warn("member", "%s", text.text);
    remove_file(m);
    stop(m, err, text.text);
    clear(m);
}

static void interrupt(struct member *m, int err, const char *why)
{
    struct errmsg text;

    if (err != ERR_CLOSED && !m->is_closing && is_unchanged(m)) {
        give_up(m, err, why);
        return;
    }
    errmsg_set(&text, 0,
               "the takeover is not complete: %.400s. It continues when the daemon starts, or when "
               "you repeat `shoal recover --take-over`",
               str_or(why, err_text(err)));
    log_warn("member", "%s", text.text);
    stop(m, err, text.text);
}

static struct survivor survivor_of(const struct member *m, bool lacks_leader)
{
    const struct manager *manager = member_manager(m);

    return (struct survivor){
        .id = m->identity.cert.node,
        .store = manager == NULL ? NULL : manager_store(manager),
        .volumes = &m->description.volumes,
        .others = member_list_count_others(&m->members, &m->identity.cert.node),
        .has_lost_log = m->manager != NULL || m->file.raft_id != 0 ||
                        (m->file.lost_raft_id != 0 && m->record.role == ROLE_MANAGER),
        .lacks_leader = lacks_leader,
        .meets_refusals = refusals_are_met(m),
    };
}

/* Gives the takeover up if it would now be refused. */
static bool check_again(struct member *m, bool lacks_leader)
{
    const struct survivor s = survivor_of(m, lacks_leader);
    struct errmsg why = { "" };
    const int rc = takeover_check(&s, &why);

    if (rc < 0)
        give_up(m, rc, why.text);
    return rc == 0;
}

static void on_read_again(void *member, int err, UNUSED const struct errmsg *unread)
{
    struct member *m = member;

    m->takeover.is_busy = false;
    if (err != ERR_CLOSED && !m->is_closing && is_unchanged(m))
        m->takeover.is_checked = check_again(m, err < 0);
}

static void on_step(void *owner, int err, const char *why)
{
    struct member *m = owner;

    m->takeover.is_busy = false;
    if (err == 0)
        m->takeover.patient_until = mono_after(uv_hrtime(), PATIENCE_NS);
    else if (is_stored(m))
        interrupt(m, err, why);
}

static void on_proposed(void *owner, int err, const struct errmsg *why)
{
    on_step(owner, err == ERR_STALE ? 0 : err, why->text); /* the next turn admits it again */
}

static void request_next(struct member *m, bool is_patient)
{
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit a;
    int rc;

    manager_admit(m->manager, &a, &t, &why);
    rc = takeover_next(&a, &m->identity.cert.node, is_patient, &m->takeover.file.choice);
    m->takeover.is_busy = rc == TAKEOVER_PROPOSES;
    if (rc == TAKEOVER_PROPOSES)
        manager_propose(m->manager, &t, on_proposed, m);
    else if (rc == TAKEOVER_ENDS)
        finish(m);
    else if (rc < 0)
        interrupt(m, rc, why.text);
    fields_deinit(&transaction_type, &t);
}

static void turn_as_manager(struct member *m)
{
    const struct node *lost = store_node(manager_store(m->manager), &m->takeover.file.choice.lost);
    const bool is_patient = uv_hrtime() < m->takeover.patient_until;

    if (!m->takeover.is_checked && is_unchanged(m)) {
        m->takeover.is_busy = true;
        manager_read(m->manager, on_read_again, m);
    } else if (!m->file.recovers && lost != NULL &&
               (lost->spec.role == ROLE_MANAGER || manager_voter_count(m->manager) != 1)) {
        m->takeover.is_busy = true;
        member_recover(m, &(struct init_params){ 0 }, on_step, m);
    } else if (!m->file.recovers && manager_leader(m->manager) != NULL &&
               (manager_is_leader(m->manager) || manager_voter_count(m->manager) != 1)) {
        request_next(m, is_patient);
    } else if (!is_patient) {
        interrupt(m, ERR_UNAVAILABLE, "this manager has no leader; see `shoal doctor`");
    }
}

/* The services that know images by their digests end with the cluster. New ones will ask for the tags. */
static void leave(struct member *m)
{
    if (!check_again(m, m->finder.state != FINDER_SERVED))
        return;
    if (!own_images_take_tags(m) && uv_hrtime() < m->takeover.patient_until)
        return;
    m->takeover.is_busy = true;
    member_leave(m, LEAVE_TO_TAKE_OVER, on_step, m);
}

static bool is_outdated(const struct member *m)
{
    const struct takeover_file *f = &m->takeover.file;

    if (f->awaits_init)
        return true; /* the leave has failed, or the init has followed */
    if (f->choice.keeps_cluster)
        return !is_in_former_cluster(m) || m->file.raft_id == 0;
    return is_in_former_cluster(m)
               ? m->file.raft_id != 0
               : sodium_memcmp(f->keys, &m->identity.keys, sizeof(f->keys)) != 0 ||
                     m->file.raft_id == 0;
}

static void on_turn(uv_timer_t *timer)
{
    struct member *m = timer->data;
    const struct takeover_file *f = &m->takeover.file;

    if (m->takeover.is_busy || m->done != NULL || m->departure.done != NULL ||
        (m->state != MEMBER_NONE && m->state != MEMBER_ACTIVE))
        return;
    if (m->state == MEMBER_NONE ? f->choice.keeps_cluster : is_outdated(m)) {
        takeover_forget(m);
    } else if (f->awaits_init) {
        stop(m, 0, "");
    } else if (is_unchanged(m) && uv_hrtime() < m->takeover.listens_until) {
        return;
    } else if (m->state == MEMBER_NONE) {
        m->takeover.is_busy = true;
        member_init(m, &(struct init_params){ .spec = &(struct cluster_spec){ 0 } }, on_step, m);
    } else if (!f->choice.keeps_cluster && is_in_former_cluster(m)) {
        leave(m);
    } else if (member_manager(m) != NULL) {
        turn_as_manager(m);
    }
}

static void start_turns(struct member *m)
{
    m->takeover.patient_until =
        mono_after(MAX(uv_hrtime(), m->takeover.listens_until), PATIENCE_NS);
    (void)uv_timer_start(&m->takeover.timer, on_turn, 0, STEP_MS); /* an open handle */
}

void takeover_resume(struct member *m)
{
    if (!is_stored(m))
        return;
    m->takeover.is_checked = false;
    m->takeover.listens_until = mono_after(uv_hrtime(), LISTEN_NS);
    start_turns(m);
}

void takeover_close(struct member *m)
{
    if (m->takeover.done != NULL)
        interrupt(m, ERR_CLOSED, "the daemon is stopping");
    stop(m, ERR_CLOSED, "");
    clear(m);
}

/* --- The request */

struct inquiry {
    struct member *member;
    bool is_dry_run;
    member_taken_over done;
    void *owner;
    struct survivor survivor;
    struct takeover choice;
};

static int add_copy(void *inquiry, const struct disk_copy *copy)
{
    struct inquiry *q = inquiry;

    return takeover_add_copy(&q->choice, &q->survivor, &q->member->record.copy_commands, copy);
}

static int choose(struct inquiry *q, bool lacks_quorum, struct errmsg *why)
{
    const struct member *m = q->member;
    const struct manager *manager = member_manager(m);
    const struct store *s = manager == NULL ? NULL : manager_store(manager);
    int rc;

    q->survivor = survivor_of(m, s == NULL ? m->is_searching : lacks_quorum);
    rc = takeover_check(&q->survivor, why);
    if (rc == 0)
        rc = copier_each_copy(m->cfg.options->state_dir, add_copy, q);
    if (rc == 0)
        rc = takeover_choose(&q->choice, &q->survivor);
    if (rc == 0 && s == NULL)
        rc = takeover_warn_of_tags(&m->record.kept_images, &m->description.images,
                                   &q->choice.warnings);
    for (size_t i = 0; i < q->choice.copies.count && s != NULL && rc == 0; i++) {
        const struct takeover_copy *c = &q->choice.copies.items[i];

        if (c->kind == TAKEOVER_MIRROR || c->kind == TAKEOVER_STANDBY)
            rc = moments_warn(s, c->volume, BEFORE_FAILOVER, &q->choice.warnings);
    }
    return rc;
}

static int check_membership(const struct member *m, struct errmsg *why)
{
    if (m->state == MEMBER_NONE)
        return errmsg_set(why, ERR_CONFLICT,
                          "this node is in no cluster; run `shoal init`, then repeat this command");
    if (m->state != MEMBER_ACTIVE || m->is_closing)
        return errmsg_set(why, ERR_CONFLICT,
                          "cannot take over, because this node is locked, has failed or is still "
                          "starting. Run `shoal doctor` for details");
    return 0;
}

/* A takeover that was chosen before is continued as it is. */
static bool is_under_way(const struct member *m)
{
    return is_stored(m) && !m->takeover.file.awaits_init && m->state != MEMBER_LOCKED &&
           m->state != MEMBER_ERROR;
}

static void on_read(void *inquiry, int err, UNUSED const struct errmsg *unread)
{
    struct inquiry *q = inquiry;
    struct member *m = q->member;
    struct errmsg why = { "" };
    int rc = 0;

    if (!is_under_way(m)) {
        rc = check_membership(m, &why);
        if (rc == 0)
            rc = choose(q, err < 0, &why);
        if (rc == 0 && !q->is_dry_run)
            rc = store_choice(m, &q->choice, &why);
    }
    if (rc < 0) {
        q->done(q->owner, rc, str_or(why.text, err_text(rc)), NULL);
    } else if (q->is_dry_run) {
        q->done(q->owner, 0, "", is_under_way(m) ? &m->takeover.file.choice : &q->choice);
    } else {
        stop(m, ERR_CONFLICT, "another request now waits for this takeover");
        m->takeover.done = q->done;
        m->takeover.owner = q->owner;
        start_turns(m);
    }
    fields_deinit(&takeover_type, &q->choice);
    free(q);
}

void member_take_over(void *member, bool is_dry_run, member_taken_over done, void *owner)
{
    struct member *m = member;
    struct manager *manager = is_under_way(m) ? NULL : member_manager(m);
    struct inquiry *q = calloc(1, sizeof(*q));

    if (q == NULL) {
        done(owner, -ENOMEM, "out of memory", NULL);
        return;
    }
    *q = (struct inquiry){ .member = m, .is_dry_run = is_dry_run, .done = done, .owner = owner };
    if (manager == NULL)
        on_read(q, 0, NULL);
    else
        manager_read(manager, on_read, q);
}
