/* node/manager/role/machine.c - Applies the entries of the Raft log to a manager's store of objects. A
 * worker thread writes the changed objects to LMDB in batches. Changes during a write make the next
 * batch. */
#include <errno.h>

#include "base/err.h"
#include "base/log.h"
#include "node/manager/role/manager_impl.h"
#include "node/manager/role/membership.h"

#define KEPT_ENTRIES_MIN 256 /* enough for a manager that restarts during a few deploys */

/* --- The copy on disk */

/* An entry usually has one or two objects, and a snapshot has each object once. */
static uint64_t snapshot_cost(const struct store *s)
{
    uint64_t objects = 0;

    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++)
        objects += store_count(s, kind);
    return MAX(objects, KEPT_ENTRIES_MIN);
}

static void commit_on_worker(uv_work_t *req)
{
    struct manager *m = CONTAINER_OF(req, struct manager, commit);

    m->commit_err = store_disk_commit(m->disk, m->committing);
}

static void on_committed(uv_work_t *req, int status)
{
    struct manager *m = CONTAINER_OF(req, struct manager, commit);
    uint64_t applied = store_batch_applied(m->committing);

    store_batch_free(m->committing);
    m->committing = NULL;
    m->writing = false;
    if (status == 0 && m->commit_err == 0 && m->raft != NULL && !m->raft_stopped) {
        raft_driver_set_snapshot_cost(m->raft, snapshot_cost(m->store));
        raft_driver_durable(m->raft, applied);
    }
    if (m->commit_err < 0)
        log_error_limited("store", "store",
                          "cannot write the copy of the store: %s; the log keeps growing until "
                          "this succeeds",
                          err_text(m->commit_err));
    if (m->commit_err < 0 && m->gathering != NULL &&
        store_batch_replace(m->gathering, m->store) < 0)
        m->cfg.on_failed(m->cfg.ctx, -ENOMEM, "out of memory while copying the store to disk");
    if (m->commit_err == 0) /* also when closing: the next start must not find an older store */
        machine_start_commit(m);
    if (m->closing)
        manager_finish_close(m);
}

void machine_start_commit(struct manager *m)
{
    struct store_batch *next;

    if (m->disk == NULL || m->writing || store_batch_is_empty(m->gathering) ||
        store_batch_new(&next) < 0)
        return; /* retried with the next entry */
    m->committing = m->gathering;
    m->gathering = next;
    if (uv_queue_work(m->cfg.loop, &m->commit, commit_on_worker, on_committed) < 0) {
        store_batch_free(next);
        m->gathering = m->committing;
        m->committing = NULL;
        return;
    }
    m->writing = true;
}

/* --- Entries and snapshots */

static int apply_transaction(struct manager *m, raft_index index, struct slice data,
                             struct errmsg *why)
{
    struct transaction t = { 0 };
    struct store_changes changes;
    int rc = fields_decode(&transaction_type, data, &t, why);

    if (rc == 0) {
        rc = membership_check(m->store, &t, why);
        if (rc < 0)
            fields_deinit(&transaction_type, &t);
    }
    if (rc < 0) {
        store_set_applied(m->store, index);
        return rc;
    }
    rc = store_apply(m->store, index, &t, &changes, why);
    fields_deinit(&transaction_type, &t);
    if (rc < 0)
        return rc;
    /* This comes before anything can fail, since the slot caches point to tasks that are now replaced. */
    if (m->leading)
        control_changed(m->control, &changes);
    rc = store_batch_add(m->gathering, &changes, index);
    if (rc < 0)
        return -ENOMEM;
    dispatcher_changed(m->dispatcher, &changes);
    m->cfg.on_changed(m->cfg.ctx, &changes);
    return 0;
}

static void keep_refusal(struct manager *m, raft_index index, const struct errmsg *why)
{
    m->refusals[m->next_refusal] = (struct refusal){ .index = index, .why = *why };
    m->next_refusal = (m->next_refusal + 1) % REFUSALS_KEPT;
}

static int on_apply(void *ctx, raft_index index, UNUSED raft_term term, struct slice data)
{
    struct manager *m = ctx;
    struct errmsg why = { "" };
    int rc;

    if (index <= store_applied(m->store))
        return 0; /* the copy on disk already has it */
    if (data.len == 0) {
        store_set_applied(m->store, index);
        return 0;
    }
    rc = apply_transaction(m, index, data, &why);
    if (rc < 0)
        keep_refusal(m, index, &why);
    return rc;
}

struct errmsg machine_refusal(const struct manager *m, raft_index index)
{
    struct errmsg none = { "" };

    for (size_t i = 0; i < REFUSALS_KEPT; i++) {
        if (m->refusals[i].index == index)
            return m->refusals[i].why;
    }
    return none;
}

static void on_applied(void *ctx, UNUSED raft_index index)
{
    struct manager *m = ctx;

    machine_start_commit(m);
    manager_wake(m);
}

static int save(void *ctx, struct buf *out)
{
    const struct manager *m = ctx;

    return store_snapshot(m->store, out);
}

static int restore(void *ctx, raft_index index, struct slice snapshot)
{
    struct manager *m = ctx;
    int rc = store_restore(m->store, snapshot);

    if (rc < 0)
        return rc;
    if (index > store_applied(m->store))
        store_set_applied(m->store, index);
    rc = store_batch_replace(m->gathering, m->store);
    if (rc < 0)
        return rc;
    if (m->leading)
        control_reset(m->control);
    dispatcher_reset(m->dispatcher);
    manager_wake(m);
    m->cfg.on_reset(m->cfg.ctx);
    machine_start_commit(m);
    return 0;
}

struct raft_driver_machine machine_of(struct manager *m)
{
    return (struct raft_driver_machine){
        .ctx = m, .on_apply = on_apply, .on_applied = on_applied, .save = save, .restore = restore
    };
}
