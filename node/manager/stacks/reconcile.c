/* Decides which stack is reconciled next, and when. */
#include <errno.h>

#include "base/err.h"
#include "base/log.h"
#include "node/manager/claims/claims.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/hooks.h"

#define WATCH_NS (200 * NS_PER_MS) /* the interval between checks of a deploy's services */
#define SWEEP_NS (60 * NS_PER_S)
#define KEEP_NS  (600 * (int64_t)NS_PER_S) /* for the outcome of a deploy that has left nothing */

void stacks_start(struct stacks *all, mono_ns now)
{
    *all = (struct stacks){ .led_since = now, .may_release = true };
}

void stacks_changed(struct stacks *all, const struct store_change *change)
{
    const struct stack *before, *after;

    if (all->has_backups && (change->kind == OBJECT_VOLUME || change->kind == OBJECT_SERVICE ||
                             change->kind == OBJECT_SECRET))
        all->due = 0;
    if (change->kind != OBJECT_STACK)
        return;
    before = object_stack(change->before);
    after = object_stack(change->after);
    all->due = 0;
    /* Schedule the cleanup of volumes, data_release(), in two cases:
     *   - A deploy was working on volumes. The rewind points and volume copies that were kept for
     *     the deploy may now be unused.
     *   - The stack's first deploy has just succeeded. If the stack is a clone, its volumes are
     *     still marked as replaceable by a retry of the clone. That mark can now be cleared. */
    if (before != NULL && (before->deploy.data.phase != DATA_NONE ||
                           (before->good == 0 && after != NULL && after->good != 0)))
        all->may_release = true;
}

/* `docker stack rm` removes the parts one by one, and knows nothing of the history. */
static bool is_abandoned(const struct store *s, const struct stack *st, wall_ns now)
{
    struct store_iter it;

    if (stack_is_deploying(st) || stack_is_trial(st) || now - st->updated_at < KEEP_NS ||
        stack_has_proven_backup(st))
        return false;
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (is_of_stack(&service->spec.labels, st->name))
            return false;
    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++)
        STORE_EACH (&it, s, kind, struct object, o)
            if (is_of_stack(part_labels(kind, o), st->name))
                return false;
    return true;
}

static int sweep(struct admit *a)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_STACK, struct stack, st)
        if (is_abandoned(a->store, st, a->wall))
            return admit_stack_remove(a, st->name);
    return past_sweep(a);
}

/* Of the stacks after `changed_last`, or of the others. An error of one stack must not stop the rest. */
static int advance_one(struct stacks *all, struct admit *a, bool is_after, struct control_time now)
{
    wall_ns listens_since = now.wall - (wall_ns)(now.mono - all->led_since);
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_STACK, struct stack, st) {
        const bool protects = stack_last(st)->protection == STACK_PROTECTING;
        int rc;

        if ((!stack_is_deploying(st) && !protects) ||
            (id_cmp(&st->id, &all->changed_last) > 0) != is_after)
            continue;
        all->due = MIN(all->due, mono_after(now.mono, WATCH_NS));
        rc = (protects ? protect_advance : deploy_advance)(a, st, listens_since);
        if (rc == -ENOMEM)
            return rc;
        if (rc < 0) {
            log_warn_limited(st->id.text, "stacks", "cannot continue the deploy of %s: %s",
                             st->name, err_text(rc));
            fields_deinit(&transaction_type, a->out);
        }
        if (a->out->changes.count > 0) {
            all->changed_last = st->id;
            break;
        }
    }
    return 0;
}

static int advance_backups(struct stacks *all, struct admit *a, struct control_time now)
{
    struct store_iter it;

    all->has_backups = false;
    STORE_EACH (&it, a->store, OBJECT_STACK, struct stack, st) {
        wall_ns due = INT64_MAX;
        int rc;

        if (!backups_concern(a->store, st))
            continue;
        all->has_backups = true;
        rc = backups_advance(a, st, &due);
        if (rc == -ENOMEM)
            return rc;
        if (rc < 0) {
            log_warn_limited(st->id.text, "stacks", "cannot continue the backups of stack %s: %s",
                             st->name, err_text(rc));
            fields_deinit(&transaction_type, a->out);
        }
        if (a->out->changes.count > 0)
            break;
        all->due = MIN(all->due, mono_after(now.mono, (mono_ns)(due - now.wall)));
    }
    return 0;
}

int stacks_pass(struct stacks *all, const struct store *s, struct control_time now,
                struct prng *ids, struct transaction *out)
{
    struct errmsg why = { "" };
    struct admit a = { .store = s, .ids = ids, .wall = now.wall, .out = out, .err = &why };
    int rc;

    all->due = MONO_NEVER;
    rc = all->may_release ? data_release(&a) : 0;
    /* If data_release() has changed anything, call it again in the next pass, in case this
     * transaction fails to commit. */
    all->may_release = rc < 0 || out->changes.count > 0;
    /* Advance backups before deploys. A backup may have frozen tasks, and any delay keeps those
     * tasks frozen for longer. */
    if (!all->may_release)
        rc = advance_backups(all, &a, now);
    if (out->changes.count > 0)
        all->due = now.mono;
    else if (rc == 0)
        rc = advance_one(all, &a, /*is_after=*/true, now);
    if (rc == 0 && out->changes.count == 0)
        rc = advance_one(all, &a, /*is_after=*/false, now);
    if (rc == 0 && out->changes.count == 0 && now.mono >= all->sweep_at) {
        rc = sweep(&a);
        if (out->changes.count == 0)
            all->sweep_at = mono_after(now.mono, SWEEP_NS);
    }
    if (store_count(s, OBJECT_STACK) + store_count(s, OBJECT_STACK_CONTENT) > 0)
        all->due = MIN(all->due, all->sweep_at);
    if (rc < 0)
        fields_deinit(&transaction_type, out);
    return rc;
}
