/* Starts and cancels the jobs that read and write catalogs. A catalog is a restic repository that
 * lists stack backups; see catalog.h.
 *
 * Listings and restores run when a client requests them. The leader starts the other jobs when the
 * cluster's stored state says that they are due. If such a job is interrupted, it is still due, so
 * the leader starts it again. */
#include "node/daemon/catalog/catalog.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/daemon/catalog/job.h"
#include "node/manager/plan/successor.h"
#include "node/manager/stacks/stacks.h"
#include "node/worker/peer/node_volume.h"
#include "node/worker/peer/requests.h"
#include "runtime/host/tree.h"

#define TEMPORARY_DIR   "catalog"
#define LEADER_JOBS_MAX 4 /* each job runs restic, which needs about 100 MB of memory */
#define JOBS_MAX        12

static void job_free(struct catalog_job *j)
{
    fields_deinit(&catalog_request_type, &j->request);
    fields_deinit(&stack_manifest_type, &j->manifest);
    fields_deinit(&catalog_answer_type, &j->answer);
    fields_deinit(&stack_backups_type, &j->record);
    str_list_clear(&j->unfinished);
    str_clear(&j->author);
    str_clear(&j->repository);
    free(j);
}

static void finish_close(struct catalog *c)
{
    if (c->on_closed == NULL || c->job_count > 0)
        return;
    c->on_closed(c->closed_ctx);
    free(c);
}

static void on_job_done(struct background_job *bg, int err)
{
    struct catalog_job *j = job_of(bg);
    struct catalog *c = j->catalog;

    if (j->done != NULL)
        j->done(j->owner, err, err < 0 ? bg->errmsg.text : "", &j->answer);
    list_remove(&j->link);
    c->job_count--;
    job_free(j);
    finish_close(c);
}

static int job_start(struct catalog *c, struct catalog_job *j, const struct store *s)
{
    int rc;

    j->catalog = c;
    j->node = *member_node_id(c->cfg.member);
    j->cluster = store_the_cluster(s)->id;
    j->memory_dir = path_of("%s/" TEMPORARY_DIR "/%s", c->cfg.run_dir, j->id.text);
    j->disk_dir = path_of("%s/" TEMPORARY_DIR "/%s", c->cfg.state_dir, j->id.text);
    j->bg.run = job_run;
    j->bg.done = on_job_done;
    if ((rc = background_job_start(&j->bg, c->cfg.loop)) < 0)
        return rc;
    list_push_back(&c->jobs, &j->link);
    c->job_count++;
    return 0;
}

/* --- Requests of clients */

void catalog_ask(struct catalog *c, enum catalog_use use, const struct catalog_request *request,
                 const char *author, catalog_done done, void *owner)
{
    const struct store *s = manager_store(member_manager(c->cfg.member));
    struct catalog_job *j = calloc(1, sizeof(*j));
    uint8_t random[ID_RANDOM_LEN];
    struct errmsg why = { "" };
    int rc;

    if (j == NULL) {
        done(owner, -ENOMEM, "", NULL);
        return;
    }
    randombytes_buf(random, sizeof(random));
    j->id = id_from_random(random);
    j->run = use == CATALOG_LIST ? catalog_list : catalog_restore;
    j->done = done;
    j->owner = owner;
    rc =
        c->job_count >= JOBS_MAX
            ? errmsg_set(
                  &why, ERR_UNAVAILABLE,
                  "this manager is already running %d jobs on backup repositories; try again later",
                  JOBS_MAX)
            : fields_copy(&catalog_request_type, request, &j->request);
    if (rc == 0)
        rc = str_set(&j->author, author);
    if (rc == 0)
        rc = catalog_request_complete(s, &j->request, &why);
    if (rc == 0 && (rc = job_start(c, j, s)) == 0)
        return;
    job_free(j);
    done(owner, rc, why.text, NULL);
}

/* --- The leader */

static struct catalog_order order_of(const struct store *s, const struct catalog_job *j)
{
    const struct stack *st = s == NULL ? NULL : stack_named(s, j->request.stack);
    const struct catalog_order order =
        st == NULL ? (struct catalog_order){ 0 } : catalog_order_of(st, j->work);

    return id_equal(&order.id, &j->id) ? order : (struct catalog_order){ 0 };
}

/* Returns whether the leader may now start the job that `order` describes. Both of these must hold:
 *   - No other job started by the leader uses the same repository, because removing old backups
 *     needs exclusive access. A job that was cancelled counts until it has stopped.
 *   - Fewer than LEADER_JOBS_MAX jobs are running, including listings and restores for clients. */
static bool may_start(const struct catalog *c, struct catalog_order order)
{
    LIST_EACH (link, &c->jobs) {
        const struct catalog_job *j = CONTAINER_OF(link, struct catalog_job, link);

        if (j->done == NULL && strcmp(j->repository, order.settings->repository) == 0)
            return false;
    }
    return c->job_count < LEADER_JOBS_MAX;
}

/* Starts a job if the stack needs one. `work` selects the kind of job: a test of the backup
 * credentials, a backup, or a trial restore. If the job cannot start, the next tick tries again. */
static void follow_order(struct catalog *c, const struct store *s, const struct stack *st,
                         enum catalog_work work)
{
    static int (*const runs[])(struct catalog_job *) = { [CATALOG_TEST_KEYS] = catalog_test_keys,
                                                         [CATALOG_SAVE] = catalog_save,
                                                         [CATALOG_TRY] = catalog_restore };
    const struct catalog_order order = catalog_order_of(st, work);
    struct catalog_job *j;

    if (id_is_none(&order.id) || !may_start(c, order) || (j = calloc(1, sizeof(*j))) == NULL)
        return;
    j->id = order.id;
    j->work = work;
    j->run = runs[work];
    if (str_set(&j->request.stack, st->name) < 0 ||
        str_set(&j->repository, order.settings->repository) < 0 || job_start(c, j, s) < 0)
        job_free(j);
}

/* These two callbacks ignore a failure to delete a volume. The volume may still be in use by a
 * container that is stopping, and the next tick tries again. */
static void on_deleted(UNUSED void *owner, UNUSED int err, UNUSED const char *message)
{
}

static void on_deleted_there(UNUSED void *owner, UNUSED const struct id *node, UNUSED int err,
                             UNUSED void *answer)
{
}

static void delete_leftover(void *catalog, const struct node *n, const char *volume)
{
    const struct catalog *c = catalog;
    const struct volume_question question = { .name = unconst(volume),
                                              .removes = true,
                                              .is_of_trial = true };

    if (id_equal(&n->id, member_node_id(c->cfg.member)))
        runtime_volume_remove(c->cfg.runtime, volume, on_deleted, NULL);
    else
        IGNORE(peer_ask(member_links(c->cfg.member), &n->id, PEER_VOLUME, &question,
                        on_deleted_there, NULL, NULL));
}

void catalog_tick(struct catalog *c)
{
    const struct manager *m =
        member_state(c->cfg.member) == MEMBER_ACTIVE ? member_manager(c->cfg.member) : NULL;
    const struct store *s = m != NULL && manager_is_leader(m) ? manager_store(m) : NULL;
    struct store_iter it;

    LIST_EACH (link, &c->jobs) {
        struct catalog_job *j = CONTAINER_OF(link, struct catalog_job, link);

        if (j->done == NULL && order_of(s, j).settings == NULL)
            j->bg.is_cancelled = true;
    }
    if (s == NULL)
        return;
    trial_each_leftover(s, delete_leftover, c);
    if (successor_is_expected(s, member_node_id(c->cfg.member)))
        return;
    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st)
        for (enum catalog_work work = 0; work < CATALOG_WORK_COUNT; work++)
            follow_order(c, s, st, work);
}

/* --- Opening and closing */

int catalog_open(const struct catalog_config *cfg, struct catalog **out)
{
    struct catalog *c = calloc(1, sizeof(*c));

    if (c == NULL)
        return -ENOMEM;
    c->cfg = *cfg;
    list_init(&c->jobs);
    /* Remove the temporary files that a killed daemon may have left. */
    tree_remove_leftover(path_of("%s/" TEMPORARY_DIR, cfg->run_dir).text);
    tree_remove_leftover(path_of("%s/" TEMPORARY_DIR, cfg->state_dir).text);
    *out = c;
    return 0;
}

void catalog_close(struct catalog *c, void (*on_closed)(void *ctx), void *ctx)
{
    c->cfg.member = NULL;
    c->on_closed = on_closed;
    c->closed_ctx = ctx;
    LIST_EACH (link, &c->jobs)
        CONTAINER_OF(link, struct catalog_job, link)->bg.is_cancelled = true;
    finish_close(c);
}
