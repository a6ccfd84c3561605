/* Lets a job wait at a barrier until the leader says that all nodes have reached it. */
#include "node/worker/storage/backup/barrier.h"

#include <errno.h>

#include "base/err.h"

#define READY_POLL_MS  20
#define FROZEN_POLL_MS 5
/* The longest wait at a barrier while tasks are frozen. Without a limit, the loss of one node would
 * leave the tasks on the other nodes frozen. */
#define FROZEN_WAIT_NS (10 * NS_PER_S)

void barrier_follow(struct copy *c)
{
    if (backup_is_part(c->wanted.backup) && backup_is_part(c->report.command.backup))
        c->report.command.backup->part.passed = c->wanted.backup->part.passed;
}

static void has_passed(struct background_job *bg, UNUSED void *arg)
{
    const struct copy_report *r = &copy_of(bg)->report;

    background_job_return(bg, r->command.backup->part.passed >= r->reached);
}

static void arrive(struct background_job *bg, void *barrier)
{
    struct copy *c = copy_of(bg);

    c->report.reached = *(const enum barrier *)barrier;
    has_passed(bg, NULL);
    copy_report_change(c);
}

int barrier_await(struct copy *c, enum barrier barrier)
{
    const mono_ns deadline = barrier == BARRIER_FROZEN ? uv_hrtime() + FROZEN_WAIT_NS : MONO_NEVER;

    if (!backup_is_part(c->report.command.backup))
        return 0;
    /* The leader opens a barrier only after all jobs have arrived. If it is open already, this job
     * has arrived before, and is being repeated after a restart of the daemon. The job must then
     * fail, because the other nodes may have unfrozen their tasks by now. */
    if (background_job_call(&c->job, arrive, &barrier) == 1)
        return errmsg_set(&c->job.errmsg, -ECANCELED,
                          "this node's daemon restarted during the backup, so the volumes "
                          "were not frozen together (captured at the same moment). "
                          "Run the backup again");
    while (background_job_call(&c->job, has_passed, NULL) == 0) {
        if (c->job.is_cancelled)
            return -ECANCELED;
        if (uv_hrtime() >= deadline)
            return errmsg_set(
                &c->job.errmsg, ERR_TIMEOUT,
                "a node did not answer in time, so the volumes were not frozen together "
                "(captured at the same moment). Run the backup again");
        uv_sleep(barrier == BARRIER_FROZEN ? FROZEN_POLL_MS : READY_POLL_MS);
    }
    return 0;
}
