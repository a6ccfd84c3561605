/* Implements what all catalog jobs need: temporary directories, opening the repository, proposing
 * changes to the cluster, and storing the result. */
#include "node/daemon/catalog/job.h"
#include "node/daemon/catalog/missing.h"

#include <errno.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/stacks/stacks.h"
#include "runtime/host/tree.h"

#define ATTEMPTS_MAX 20 /* of one proposal */

struct manager *job_manager(struct background_job *bg)
{
    const struct member *member = job_of(bg)->catalog->cfg.member;
    struct manager *m = member == NULL || bg->is_cancelled ? NULL : member_manager(member);

    if (m == NULL)
        background_job_return(
            bg, errmsg_set(&bg->errmsg, ERR_UNAVAILABLE, "the manager is stopping; try again"));
    return m;
}

/* --- Proposals */

struct decision {
    int (*decide)(struct admit *a, void *arg);
    void *arg;
    bool was_proposed;
};

static void on_proposed(void *bg, int err, const struct errmsg *why)
{
    background_job_on_done(bg, err, why == NULL ? err_text(err) : why->text);
}

static void propose(struct background_job *bg, void *decision)
{
    struct manager *m = job_manager(bg);
    struct decision *d = decision;
    struct transaction t = { 0 };
    struct admit a = { 0 };
    int rc;

    if (m == NULL)
        return;
    manager_admit(m, &a, &t, &bg->errmsg);
    a.author = str_or(job_of(bg)->author, NULL);
    rc = d->decide(&a, d->arg);
    d->was_proposed = rc == 0 && t.changes.count > 0;
    if (d->was_proposed)
        manager_propose(m, &t, on_proposed, bg);
    else
        background_job_return(bg, rc);
    fields_deinit(&transaction_type, &t);
}

int job_propose(struct catalog_job *j, int (*decide)(struct admit *a, void *arg), void *arg)
{
    for (int attempt = 1;; attempt++) {
        struct decision d = { .decide = decide, .arg = arg };
        const int rc = background_job_call(&j->bg, propose, &d);

        if (!d.was_proposed || attempt == ATTEMPTS_MAX ||
            (rc != ERR_STALE && rc != ERR_CONFLICT && rc != ERR_EXISTS))
            return rc;
    }
}

/* --- Repositories */

int job_open_repository(struct catalog_job *j, const char *name, struct restic *out)
{
    const struct catalog_request *r = &j->request;
    const struct backup_settings place = { .repository = r->repository,
                                           .credentials = unconst("of the repository"),
                                           .host_key = r->host_key };
    const int rc = restic_open(out, &j->bg, &place, name, j->disk_dir.text,
                               bytes_slice(&r->password), bytes_slice(&r->credentials));

    out->node = j->node;
    out->out_cause = &j->cause;
    out->since = 0; /* it completes a backup, so it goes before the uploads of other stacks */
    return rc;
}

int job_read_manifest(struct catalog_job *j, const char *snapshot, struct stack_manifest *out)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, MANIFEST_LEN_MAX);
    rc = restic_capture(&j->restic,
                        (const char *const[]){ "dump", "--no-lock", snapshot, "/manifest", NULL },
                        &bytes);
    if (rc == 0)
        rc = stack_manifest_read(buf_slice(&bytes), out, &j->bg.errmsg);
    buf_wipe(&bytes);
    return rc;
}

int job_list(struct catalog_job *j, struct backup_history *h)
{
    fields_deinit(&backup_history_type, h);
    return restic_list(&j->restic, h);
}

/* --- The thread */

static int run_in_directories(struct catalog_job *j)
{
    int rc = dir_make(j->memory_dir.text, 0700);

    if (rc < 0 || (rc = dir_make(j->disk_dir.text, 0700)) < 0)
        return errmsg_system(&j->bg.errmsg, rc, "cannot make a temporary directory");
    rc = job_open_repository(j, CATALOG_NAME, &j->restic);
    if (rc == 0)
        rc = j->run(j);
    restic_close(&j->restic);
    return rc;
}

/* Prepares a job that the leader has started: copies the repository's password and the job's other
 * inputs from the cluster's state. Returns -ECANCELED if the stack no longer needs the job. */
static int take_order(struct admit *a, void *job)
{
    struct catalog_job *j = job;
    const struct stack *st = stack_named(a->store, j->request.stack);
    const struct catalog_order order =
        st == NULL ? (struct catalog_order){ 0 } : catalog_order_of(st, j->work);
    int rc;

    if (st == NULL || !id_equal(&order.id, &j->id))
        return -ECANCELED;
    j->restored_at = stack_restored_at(st);
    j->restored_from = stack_restored_from(st);
    rc = fields_copy(&stack_backups_type, &st->backups, &j->record);
    if (rc == 0)
        rc = catalog_request_take_keys(a->store, order.settings, &j->request, a->err);
    if (rc == 0 && j->work == CATALOG_SAVE)
        return manifest_capture(a->store, st, &j->manifest, a->err);
    if (rc < 0 || j->work != CATALOG_TRY)
        return rc;
    j->request.timeout =
        order.settings->trial_timeout != 0 ? order.settings->trial_timeout : TRIAL_TIMEOUT_NS;
    rc = str_set(&j->request.as, st->backups.trial.stack);
    return rc < 0 ? rc : str_set(&j->request.trial_of, st->backups.trial.snapshot);
}

struct outcome {
    const struct catalog_job *j;
    struct errmsg error;
};

/* Stores the job's result in the stack's record. A job's error message may contain details that
 * only admins should see. The message therefore gets the prefix "node NAME:".
 * backup_error_outline() recognizes that prefix, and reduces the message to a summary for clients
 * that are not admins. */
static int store_outcome(struct admit *a, void *outcome)
{
    const struct outcome *o = outcome;
    const struct stack *st = stack_named(a->store, o->j->request.stack);
    struct errmsg error = { "" };

    if (o->error.text[0] != '\0')
        errmsg_set(&error, 0, "node %.64s: %.900s",
                   member_description(o->j->catalog->cfg.member)->hostname, o->error.text);
    return st == NULL
               ? 0
               : admit_catalog_result(a, st,
                                      &(struct catalog_result){
                                          o->j->work, o->j->id, error.text, o->j->snapshot,
                                          o->j->left_out.text, o->j->remark, o->j->rival_at,
                                          o->j->missing.text, missing_has_news(&o->j->manifest),
                                          o->j->manifest.gap });
}

int job_run(struct background_job *bg)
{
    struct catalog_job *j = job_of(bg);
    struct outcome o = { .j = j };
    int rc = j->done != NULL ? 0 : job_propose(j, take_order, j);

    if (rc == 0)
        rc = run_in_directories(j);
    tree_remove_leftover(j->memory_dir.text);
    tree_remove_leftover(j->disk_dir.text);
    if (j->done != NULL)
        return rc;
    errmsg_set(&o.error, 0, "%s",
               rc < 0 ? str_or(bg->errmsg.text, err_text(rc)) : j->shortfall.text);
    return job_propose(j, store_outcome, &o);
}
