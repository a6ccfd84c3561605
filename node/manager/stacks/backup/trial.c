/* Tests the last backup of a stack with a trial restore. The leader restores the backup as a
 * temporary, isolated stack, and waits until all its services are healthy. The temporary stack is
 * then removed with its volumes.
 *
 * Invariants:
 *   - A trial restores only backups that this cluster has written. Other backups are not trusted,
 *     because anyone with the repository's password and credentials can add them.
 *   - Only one trial at a time runs in a cluster.
 *   - The cleanup removes only objects that carry the temporary stack's name.
 *   - The temporary stack's record is removed last, because the cleanup runs only while that record
 *     exists. If a node with one of the trial's volumes is down, the record stays, so that the
 *     volume is deleted when the node returns. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "node/manager/admission/impl.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/backup_jobs.h"

/* Returns whether `name` is the temporary stack of a running trial restore. If `name` is NULL,
 * returns whether any trial is running. */
static bool is_trial_running(const struct store *s, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st)
        if (name == NULL ? !str_is_empty(st->backups.trial.stack)
                         : strcmp(str_or_empty(st->backups.trial.stack), name) == 0)
            return true;
    return false;
}

/* --- Removing */

/* Tries to remove the stack's networks, secrets and configs. Any that are still in use stay for a
 * later pass. Returns 1 if it found something to remove, 0 if nothing was left, or -ENOMEM. */
static int remove_parts(struct admit *a, const char *stack)
{
    struct store_iter it;
    bool has_any = false;

    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++)
        STORE_EACH (&it, a->store, kind, struct object, o) {
            if (!is_of_stack(part_labels(kind, o), stack))
                continue;
            has_any = true;
            if ((kind == OBJECT_NETWORK ? admit_network_remove(a, &o->id)
                                        : admit_data_remove(a, kind, &o->id)) == -ENOMEM)
                return -ENOMEM;
        }
    return has_any;
}

static bool is_of(const struct node_volume *v, const struct stack *st)
{
    return !v->is_removed && !v->has_options && strcmp(str_or_empty(v->stack), st->name) == 0;
}

static bool has_volumes(const struct store *s, const struct stack *st)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < n->description.volumes.list.count; i++)
            if (is_of(&n->description.volumes.list.items[i], st))
                return true;
    return false;
}

void trial_each_leftover(const struct store *s,
                         void (*each)(void *ctx, const struct node *n, const char *volume),
                         void *ctx)
{
    struct store_iter stacks, nodes;

    STORE_EACH (&stacks, s, OBJECT_STACK, struct stack, st) {
        if (!stack_is_trial(st) || stack_is_deploying(st) || stack_has_services(s, st->name))
            continue;
        STORE_EACH (&nodes, s, OBJECT_NODE, struct node, n)
            for (size_t i = 0;
                 n->status.state == NODE_READY && i < n->description.volumes.list.count; i++)
                if (is_of(&n->description.volumes.list.items[i], st))
                    each(ctx, n, n->description.volumes.list.items[i].name);
    }
}

/* Returns whether a node is still working on the volume: it is running a backup or restore job, or
 * has yet to confirm the volume's creation. Meanwhile the volume's record must not be deleted. */
static bool awaits_node(const struct store *s, const struct volume *v)
{
    return v->backup.job != NULL ||
           (v->state == VOLUME_BOUND && v->made_at == 0 && store_node(s, &v->node_id) != NULL);
}

static int end_deploy(struct admit *a, const struct stack *st)
{
    struct stack next;
    int rc = fields_copy(&stack_type, st, &next);

    if (rc == 0)
        rc = history_end(&next, OUTCOME_FAILED, "its trial has ended", a->wall);
    if (rc == 0)
        rc = history_write(a, st, &next);
    fields_deinit(&stack_type, &next);
    return rc;
}

int stack_trial_clean(struct admit *a, const struct stack *st)
{
    struct store_iter it;
    int rc;

    if (is_trial_running(a->store, st->name))
        return 0;
    if (stack_is_deploying(st))
        return end_deploy(a, st);
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (is_of_stack(&s->spec.labels, st->name))
            return admit_service_remove(a, &s->id);
    if ((rc = remove_parts(a, st->name)) != 0 || has_volumes(a->store, st))
        return MIN(rc, 0);
    STORE_EACH (&it, a->store, OBJECT_VOLUME, struct volume, v)
        if (strcmp(v->stack, st->name) == 0)
            return awaits_node(a->store, v)
                       ? 0
                       : transaction_remove(a->out, OBJECT_VOLUME, volume_object(v));
    return admit_stack_remove(a, st->name);
}

/* --- The record */

int stack_trial_end(struct backup_pass *b, const char *error)
{
    struct stack_trial *t = &b->st.backups.trial;

    /* If the trial ended before its temporary stack was created, remove its networks, secrets and
     * configs here. They are created ahead of the stack, so they may already exist. The usual
     * cleanup, stack_trial_clean(), runs only for existing stacks. */
    if (stack_named(b->a->store, t->stack) == NULL && remove_parts(b->a, t->stack) < 0)
        return -ENOMEM;
    str_clear(&t->stack);
    t->job = (struct id){ "" };
    t->ended_at = b->a->wall;
    t->next_at = backup_next_time(b->st.backups.settings->trial, b->a->wall);
    if (error[0] == '\0' && str_set(&t->proven, t->snapshot) < 0)
        return -ENOMEM;
    /* If a backup has ended during the trial, only the volumes of the previous trial count as tried. */
    if (strcmp(str_or_empty(t->snapshot), str_or_empty(b->st.backups.snapshot)) == 0 ||
        t->volumes.count == 0) {
        t->taken_at = b->st.backups.good_at;
        str_list_clear(&t->volumes);
        for (size_t i = 0; i < b->st.backups.volumes.count; i++)
            if (str_list_append(&t->volumes, b->st.backups.volumes.items[i]) < 0)
                return -ENOMEM;
    }
    return copy_error_set(&t->error, error);
}

static int begin(struct backup_pass *b)
{
    struct stack_trial *t = &b->st.backups.trial;
    char name[OBJECT_NAME_LEN_MAX + 1];

    t->job = admit_fresh_id(b->a);
    t->is_asked = false;
    t->number++;
    (void)snprintf(name, sizeof(name), "trial-%s", t->job.text + ID_LEN - 8);
    if (str_set(&t->stack, name) < 0 || str_set(&t->snapshot, b->st.backups.snapshot) < 0)
        return -ENOMEM;
    return str_is_empty(t->snapshot) ? stack_trial_end(b, "the stack has no backup yet") : 0;
}

static int watch(struct backup_pass *b)
{
    struct stack_trial *t = &b->st.backups.trial;
    const struct stack *copy = stack_named(b->a->store, t->stack);
    const struct stack_revision *last = copy == NULL ? NULL : stack_last(copy);

    if (last == NULL || !last->is_trial)
        return id_is_none(&t->job)
                   ? stack_trial_end(b, "the backup was being tested in a temporary stack, and a "
                                        "user removed or redeployed that stack")
                   : 0;
    t->job = (struct id){ "" };
    if (stack_is_deploying(copy))
        return 0;
    return stack_trial_end(
        b, last->state == OUTCOME_DONE ? "" : str_or(last->reason, "its deploy has failed"));
}

int stack_trial_advance(struct backup_pass *b)
{
    const struct stack_backups *all = &b->st.backups;

    if (!str_is_empty(all->trial.stack))
        return watch(b);
    if (all->saving.phase != SAVING_NONE ||
        !(all->trial.is_asked ||
          (!str_is_empty(all->snapshot) && !str_is_empty(all->settings->trial) &&
           backups_are_due(b, all->trial.next_at))))
        return 0;
    return is_trial_running(b->a->store, NULL) ? 0 : begin(b);
}
