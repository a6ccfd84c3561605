/* Has nodes pre-pull the images of an update while the old tasks still serve. */
#include "node/manager/orchestrator/prepull.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/sidecar.h"

/* --- Answers */

enum answer { FETCHING, FETCHED, FETCH_FAILED };

static bool has_command(const struct service *s, const struct task *t)
{
    return t->prepull != NULL && t->prepull->spec_version == s->spec_version;
}

static const struct fetch_status *status_of(const struct service *s, const struct task *t)
{
    static const struct fetch_status none;
    const struct fetch_status *status = t->status.prepull;

    return status != NULL && status->spec_version == s->spec_version ? status : &none;
}

const char *prepull_error(const struct service *s, const struct task *t)
{
    return str_or_empty(status_of(s, t)->err);
}

static enum answer answer_of(const struct service *s, const struct task *t)
{
    if (!status_of(s, t)->has_ended)
        return FETCHING;
    return str_is_empty(prepull_error(s, t)) ? FETCHED : FETCH_FAILED;
}

bool prepull_is_pending(const struct service *s, const struct task *t)
{
    return has_command(s, t) && answer_of(s, t) != FETCHED;
}

void prepull_describe(struct plan *p, const struct service *s, const struct task *t,
                      char out[PREPULL_TEXT_MAX])
{
    const char *detail = str_or(status_of(s, t)->message, prepull_error(s, t));

    (void)snprintf(out, PREPULL_TEXT_MAX, "%s %s the new image%s%s",
                   node_name(plan_get_node(p, &t->node_id)),
                   answer_of(s, t) == FETCH_FAILED ? "cannot fetch" : "is fetching",
                   str_is_empty(detail) ? "" : ": ", detail);
    utf8_repair(out);
}

/* --- Who fetches */

static bool can_fetch_for(const struct service *s, const struct node *n)
{
    return n != NULL && node_takes_tasks(n) && node_is_fit(n) && service_suits_node(s, n) &&
           node_has_platform(n, s->spec.task.placement);
}

/* Returns the task that an update of the slot would stop, if that task should keep serving until
 * its node has the new images. Otherwise returns NULL. */
static const struct task *task_to_keep(struct plan *p, const struct service *s,
                                       const struct slot *slot)
{
    const struct task *live = plan_get_task(p, &slot->live), *t = live;

    if (live == NULL || live->spec_version == s->spec_version || canary_is_active(s))
        return NULL;
    if (!id_is_none(&slot->older))
        t = plan_get_task(p, &slot->older);
    return t != NULL && task_is_live(t) && task_is_ready(t) &&
                   task_images_may_differ(&t->spec, &s->spec.task) &&
                   update_is_dirty(s, live, plan_get_node(p, &live->node_id)) &&
                   can_fetch_for(s, plan_get_node(p, &t->node_id))
               ? t
               : NULL;
}

static int compare_nodes(const void *a, const void *b)
{
    return id_cmp(&((const struct fetcher *)a)->node_id, &((const struct fetcher *)b)->node_id);
}

/* Sorts by node, with each node's fetcher first. The fetcher is the task that carries the node's
 * command to pre-pull: the task that has the command already, or else the task that will be
 * replaced last. */
static int compare_fetchers(const void *a, const void *b)
{
    const struct fetcher *x = a, *y = b;
    int command = compare_nodes(a, b);

    if (command == 0)
        command = y->has_command - x->has_command;
    return command != 0 ? command : (y->slot > x->slot) - (y->slot < x->slot);
}

/* Lists the possible fetchers, at most one for each slot. */
static struct prepull list_candidates(struct plan *p, const struct service *s,
                                      const struct slots *slots)
{
    struct prepull a = { 0 };

    for (size_t i = 0; i < slots->count; i++) {
        const struct task *t = task_to_keep(p, s, &slots->items[i]);

        if (t == NULL)
            continue;
        if (a.items == NULL)
            a.items = arena_alloc(&p->arena, slots->count, sizeof(*a.items));
        if (a.items == NULL) {
            p->err = -ENOMEM;
            break;
        }
        a.items[a.count++] = (struct fetcher){
            .node_id = t->node_id, .task_id = t->id, .slot = i, .has_command = has_command(s, t)
        };
    }
    return a;
}

struct prepull prepull_read(struct plan *p, const struct service *s, const struct slots *slots)
{
    struct prepull all = list_candidates(p, s, slots), a = { .items = all.items };

    if (all.count == 0)
        return a;
    qsort(all.items, all.count, sizeof(*all.items), compare_fetchers);
    for (size_t i = 0; i < all.count; i++) {
        if (a.count == 0 || compare_nodes(&all.items[i], &a.items[a.count - 1]) != 0)
            a.items[a.count++] = all.items[i];
        a.items[a.count - 1].slot_count++;
    }
    for (size_t i = 0; i < a.count; i++) {
        const struct task *t = plan_get_task(p, &a.items[i].task_id);

        a.changed_at = MAX(a.changed_at, t->updated_at);
        if (a.awaited == NULL && answer_of(s, t) == FETCHING)
            a.awaited = t;
    }
    return a;
}

static const struct fetcher *fetcher_on(const struct prepull *a, const struct id *node)
{
    return a->count == 0 ? NULL
                         : bsearch(&(struct fetcher){ .node_id = *node }, a->items, a->count,
                                   sizeof(*a->items), compare_nodes);
}

const struct task *prepull_lacking(struct plan *p, const struct service *s, const struct prepull *a,
                                   const struct slot *slot)
{
    const struct task *t = a->count == 0 ? NULL : task_to_keep(p, s, slot);
    const struct fetcher *f = t == NULL ? NULL : fetcher_on(a, &t->node_id);

    t = f == NULL ? NULL : plan_get_task(p, &f->task_id);
    return t != NULL && answer_of(s, t) != FETCHED ? t : NULL;
}

bool prepull_holds(struct plan *p, const struct service *s, const struct prepull *a,
                   const struct slot *slot)
{
    return a->awaited != NULL && prepull_lacking(p, s, a, slot) != NULL;
}

enum prepull_role prepull_role_of(struct plan *p, const struct service *s, const struct slot *slot,
                                  struct id *out_node)
{
    const struct task *kept = task_to_keep(p, s, slot);
    const struct task *both[] = { plan_get_task(p, &slot->live), plan_get_task(p, &slot->older) };
    enum prepull_role role = PREPULL_NONE;

    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        const struct task *t = both[i];

        if (t == NULL || (t != kept && t->prepull == NULL))
            continue;
        *out_node = t->node_id;
        if (role != PREPULL_NONE || answer_of(s, t) == FETCH_FAILED ||
            (!has_command(s, t) && (t->prepull != NULL || answer_of(s, t) != FETCHING)))
            return PREPULL_IRREGULAR;
        if (t != kept)
            role = PREPULL_IDLE;
        else if (t->prepull == NULL)
            role = PREPULL_WANTS;
        else
            role = answer_of(s, t) == FETCHED ? PREPULL_FETCHED : PREPULL_FETCHES;
    }
    return role;
}

/* --- Commands */

static int list_images(const struct task_spec *spec, struct str_list *out)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(spec, &sidecars, &(struct errmsg){ "" });

    if (rc != -ENOMEM) /* the new task reports any other error */
        rc = str_list_append(out, spec->container->image);
    for (size_t i = 0; i < sidecars.count && rc == 0; i++)
        rc = str_list_append(out, sidecars.items[i].container.image);
    sidecars_clear(&sidecars);
    return rc;
}

/* Takes the command to pre-pull away from the task. Returns the task for editing, or NULL if
 * memory runs out. */
static struct task *withdraw(struct plan *p, const struct id *task_id)
{
    struct task *t = plan_edit_task(p, task_id);

    if (t != NULL && t->prepull != NULL) {
        fields_deinit(&fetch_command_type, t->prepull);
        free(t->prepull);
        t->prepull = NULL;
    }
    return t;
}

static void give_command(struct plan *p, const struct service *s, const struct id *task_id)
{
    struct task *t = withdraw(p, task_id);

    if (t == NULL)
        return;
    t->prepull = calloc(1, sizeof(*t->prepull));
    if (t->prepull == NULL || list_images(&s->spec.task, &t->prepull->images) < 0)
        p->err = -ENOMEM;
    else
        t->prepull->spec_version = s->spec_version;
}

/* Withdraws the task's command if another task has become its node's fetcher, or if the command
 * is outdated. A node may have no fetcher for a while, as when its daemon restarts. The command
 * then stays, so that the node keeps the images. */
static void withdraw_if_superseded(struct plan *p, const struct service *s, const struct prepull *a,
                                   const struct id *task_id)
{
    const struct task *t = id_is_none(task_id) ? NULL : plan_get_task(p, task_id);
    const struct fetcher *f;

    if (t == NULL || t->prepull == NULL)
        return;
    f = fetcher_on(a, &t->node_id);
    if ((f == NULL ? !has_command(s, t) : !id_equal(&f->task_id, task_id)) && plan_step(p))
        (void)withdraw(p, task_id); /* p->err says if it failed */
}

/* A task that is stopping keeps its command, so that its node keeps the images for the task's
 * successor. */
struct prepull prepull_reconcile(struct plan *p, const struct service *s, const struct slots *slots)
{
    struct prepull a = prepull_read(p, s, slots);

    for (size_t i = 0; i < slots->count; i++) {
        withdraw_if_superseded(p, s, &a, &slots->items[i].live);
        withdraw_if_superseded(p, s, &a, &slots->items[i].older);
    }
    for (size_t i = 0; i < a.count && p->err == 0; i++) {
        if (a.items[i].has_command || !plan_step(p))
            continue;
        give_command(p, s, &a.items[i].task_id);
        a.has_new_commands = true;
    }
    return a;
}

/* --- Failures */

static void add_rejected(struct plan *p, const struct service *s, const struct slot *slot,
                         const struct fetcher *f)
{
    struct task *fetcher = plan_edit_task(p, &f->task_id);
    struct task *t = fetcher == NULL ? NULL : service_new_task(p, s, slot, TASK_SHUTDOWN, 0, 0);

    if (t == NULL)
        return;
    fetcher->prepull->is_rejected = true;
    t->node_id = f->node_id;
    t->status.state = TASK_REJECTED;
    t->status.cause = TASK_CAUSE_IMAGE;
    if (str_set(&t->status.message, "preparing") < 0 ||
        str_set(&t->status.err, prepull_error(s, fetcher)) < 0)
        p->err = -ENOMEM;
}

size_t prepull_reject(struct plan *p, const struct service *s, const struct slots *slots,
                      const struct prepull *a)
{
    size_t others = 0;

    for (size_t i = 0; i < a->count && p->err == 0; i++) {
        const struct fetcher *f = &a->items[i];
        const struct task *t = plan_get_task(p, &f->task_id);

        if (answer_of(s, t) != FETCH_FAILED)
            continue;
        if (has_command(s, t) && !t->prepull->is_rejected && plan_step(p))
            add_rejected(p, s, &slots->items[f->slot], f);
        others += f->slot_count - 1;
    }
    return others;
}
