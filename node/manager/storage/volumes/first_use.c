/* Finds the data that the tasks of a deploy will get, by the rules of scheduler/tie.c, and the data of the same name
 * that they will not get. */
#include "node/manager/storage/volumes/first_use.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/owner.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/claims/stray.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/volumes/findings.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/volume_mirror.h"

#define SLOTS_MAX        FIRST_USES_MAX
#define WARNINGS_MAX     32
#define QUESTION_LEN_MAX (12 * KIB) /* the names travel in the header of a stream */

FIELDS_DEFINE(first_use, FIRST_USE_FIELDS);
FIELDS_DEFINE(first_uses, FIRST_USES_FIELDS);

struct search {
    struct plan p;
    struct first_uses *out;
    struct service next;        /* borrows the spec of the deploy */
    const struct service *live; /* NULL: the service is new */
};

static void warn(struct search *f, const struct errmsg *warning)
{
    if (f->out->warnings.count < WARNINGS_MAX &&
        str_list_append(&f->out->warnings, warning->text) < 0)
        f->p.err = -ENOMEM;
}

static const struct first_use *use_named(const struct first_uses *uses, const char *name)
{
    for (size_t i = 0; i < uses->list.count; i++)
        if (strcmp(uses->list.items[i].name, name) == 0)
            return &uses->list.items[i];
    return NULL;
}

/* A global service claims no volumes. Like several replicas, it has a directory on each node. */
static struct wanted_volumes volumes_of(struct plan *p, const struct service *s, uint64_t slot)
{
    struct service replicated = *s; /* borrows */
    struct wanted_volumes all;

    if (!service_is_global(&s->spec))
        return volumes_of_slot(p, s, slot);
    replicated.spec.mode = (struct service_mode){ 0 };
    all = volumes_of_slot(p, &replicated, slot);
    for (size_t i = 0; i < all.count; i++)
        all.items[i].is_shared = true;
    return all;
}

/* --- The data that a task gets */

static bool is_mounted_already(struct search *f, const char *name, uint64_t slot)
{
    struct wanted_volumes all;

    if (f->live == NULL || slot > service_replicas(&f->live->spec))
        return false;
    all = volumes_of(&f->p, f->live, slot);
    return wanted_find(&all, name) != NULL;
}

/* The service's constraints exclude the holder, so it gets a directory of its own. */
static bool is_apart(const struct search *f, const struct wanted_volume *w, const struct volume *v)
{
    const struct node *holder = store_node(f->p.store, &v->node_id);

    if (holder == NULL || node_is_drained(holder) || service_suits_node(&f->next, holder) ||
        w->is_to_survive || volume_serves(v, f->next.spec.name))
        return false;
    for (size_t i = 0; i < v->services.count; i++)
        if (store_find_name(f->p.store, OBJECT_SERVICE, v->services.items[i]) != NULL)
            return true;
    return false;
}

static const struct node *node_with_largest_copy(const struct search *f, const char *name)
{
    const struct node *best = NULL;
    struct store_iter it;
    uint64_t most = 0;

    STORE_EACH (&it, f->p.store, OBJECT_NODE, struct node, n) {
        const struct node_volume *copy = node_copy(n, name);

        if (copy != NULL && service_suits_node(&f->next, n) &&
            (best == NULL || copy->size > most)) {
            best = n;
            most = copy->size;
        }
    }
    return best;
}

/* Returns NULL if the scheduler has a choice. */
static const struct node *only_suitable_node(const struct search *f)
{
    const struct node *found = NULL;
    struct store_iter it;

    STORE_EACH (&it, f->p.store, OBJECT_NODE, struct node, n) {
        if (!node_takes_tasks(n) || !service_suits_node(&f->next, n))
            continue;
        if (found != NULL)
            return NULL;
        found = n;
    }
    return found;
}

/* --- The data that it does not get */

/* A failed start leaves empty directories, which are not worth a warning. But a volume that is younger than the
 * claim was made on purpose, and may not have been measured yet. */
static bool may_have_data(const struct node_volume *copy, const struct volume *v)
{
    return copy != NULL && (copy->size > 0 || v == NULL || copy->made_at > v->created_at);
}

/* The former holder of a volume lists its name for a while, as its mirror or as a leftover. Adopting that
 * would go back to older data. */
static bool is_own_copy(const struct volume *v, const struct node *n)
{
    return v != NULL &&
           (id_equal(volume_mirror_node(v), &n->id) || volume_has_leftover_on(v, &n->id) ||
            (volume_is_mirrored(v) && (id_equal(&v->mirror->former.node_id, &n->id) ||
                                       id_equal(&v->mirror->set.spare.node_id, &n->id))));
}

static void warn_of_copy(struct search *f, const struct first_use *use, const struct node *n,
                         const struct node_volume *copy)
{
    const struct data_facts facts = copy_facts(copy, f->p.now.wall);
    struct errmsg text;

    if (first_use_is_new(use))
        errmsg_set(&text, 0,
                   "volume %s starts empty, although %s has a volume of that name (%s); to use "
                   "that data, let the service run on that node",
                   use->name, node_name(n), facts.text);
    else
        errmsg_set(&text, 0,
                   "volume %s has its data on %s (%s), but %s has another volume of that name "
                   "(%s); `shoal volume adopt --node %s %s` continues with that one, which lacks "
                   "what was written on %s",
                   use->name, use->node, use->facts, node_name(n), facts.text, node_name(n),
                   use->name, use->node);
    warn(f, &text);
}

static void warn_of_kept(struct search *f, const struct first_use *use, const struct node *n)
{
    const struct node_volume_list *all = &n->description.volumes.list;
    const size_t len = strlen(use->name);
    struct errmsg text;

    for (const struct node_volume *v = all->items; v != NULL && v < all->items + all->count; v++) {
        if (v->is_removed || strncmp(v->name, use->name, len) != 0 || v->name[len] != '.' ||
            strcmp(kept_name_of(v->name).of, use->name) != 0)
            continue;
        errmsg_set(&text, 0,
                   "volume %s starts empty, although %s keeps former data of it (%s); `shoal "
                   "volume adopt %s` continues with that",
                   use->name, node_name(n), copy_facts(v, f->p.now.wall).text, v->name);
        warn(f, &text);
    }
}

/* `source` is the node whose data the task gets, or NULL. */
static void warn_of_others(struct search *f, const struct first_use *use, const struct volume *v,
                           const struct node *source)
{
    struct store_iter it;

    STORE_EACH (&it, f->p.store, OBJECT_NODE, struct node, n) {
        const struct node_volume *copy = node_copy(n, use->name);

        if (n != source && may_have_data(copy, v) && !is_own_copy(v, n))
            warn_of_copy(f, use, n, copy);
        if (first_use_is_new(use))
            warn_of_kept(f, use, n);
    }
}

/* Without a claim that ties the tasks to the data, each takes the directory of its own node. */
static void warn_of_other_nodes(struct search *f, const struct first_use *use)
{
    struct errmsg text;

    errmsg_set(&text, 0,
               "volume %s has data on %s (%s), but a task on a node without that volume starts "
               "with an empty one; to prevent that, add the constraint node.hostname==%s",
               use->name, use->node, use->facts, use->node);
    warn(f, &text);
}

static bool suits_node_without(const struct search *f, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, f->p.store, OBJECT_NODE, struct node, n)
        if (node_takes_tasks(n) && service_suits_node(&f->next, n) && node_copy(n, name) == NULL)
            return true;
    return false;
}

/* --- The search */

/* Returns NULL if memory is short. `n` may be NULL. */
static struct first_use *add_use(struct search *f, const char *name, const struct node *n,
                                 const char *facts)
{
    struct first_use *use = LIST_ADD(&f->out->list);

    if (use != NULL && str_set(&use->name, name) == 0 && str_set(&use->facts, facts) == 0 &&
        str_set(&use->node, n == NULL ? "" : node_name(n)) == 0)
        return use;
    f->p.err = -ENOMEM;
    return NULL;
}

/* The task of a lost volume waits, and `doctor` tells the rest. */
static void look_at_claim(struct search *f, const struct volume *v)
{
    const struct store *s = f->p.store;
    const struct node *holder = store_node(s, &v->node_id);
    const struct first_use *use =
        volume_is_lost(s, v) || claim_is_in_use(s, v)
            ? NULL
            : add_use(f, v->name, holder, claim_facts(s, v, f->p.now.wall).text);

    if (use != NULL)
        warn_of_others(f, use, v, holder);
}

/* A stack labels the volumes that it defines. A name from a template cannot be expected to exist. */
static int match_external(void *first_use, const struct mount *m)
{
    struct first_use *use = first_use;

    if (strcmp(m->source, use->name) == 0 && !mount_has_options(m) &&
        (m->volume_options == NULL || str_map_get(&m->volume_options->labels, STACK_LABEL) == NULL))
        use->is_external = true;
    return 0;
}

static bool is_on_any_node(const struct store *s, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_copy(n, name) != NULL)
            return true;
    return false;
}

static bool has_files_anywhere(const struct store *s, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_copy(n, name) != NULL && node_copy(n, name)->size > 0)
            return true;
    return false;
}

/* `v` is NULL, or a claim that does not tie this task. */
static void look_at_copies(struct search *f, const struct wanted_volume *w, const struct volume *v,
                           uint64_t slot)
{
    const struct node *source = node_with_largest_copy(f, w->name);
    const bool is_tied = !w->is_shared && (v == NULL || v->state != VOLUME_UNBOUND);
    struct first_use *use;

    if (source != NULL && is_mounted_already(f, w->name, slot))
        return;
    use = source == NULL ? add_use(f, w->name, only_suitable_node(f), "")
                         : add_use(f, w->name, source,
                                   copy_facts(node_copy(source, w->name), f->p.now.wall).text);
    if (use == NULL)
        return;
    use->is_per_node = w->is_shared;
    use->is_elsewhere = source == NULL && is_on_any_node(f->p.store, w->name);
    use->has_data_elsewhere =
        source == NULL && !w->is_shared && has_files_anywhere(f->p.store, w->name);
    /* Whoever unbinds a volume has chosen to do without its data. */
    use->may_be_empty = w->is_cache || (v != NULL && v->state == VOLUME_UNBOUND);
    if (volumes_each_mount(&f->next.spec.task, match_external, use) < 0)
        f->p.err = -ENOMEM;
    if (source != NULL)
        use->filled_on = source->id;
    if (source == NULL || is_tied)
        warn_of_others(f, use, NULL, source);
    else if (suits_node_without(f, w->name))
        warn_of_other_nodes(f, use);
}

static bool warn_of_stray(struct search *f, const struct wanted_volume *w)
{
    const struct stray_copy copy = stray_copy_awaited(f->p.store, w);
    struct errmsg text;

    if (copy.node == NULL)
        return false;
    errmsg_set(&text, 0, "service %s waits for volume %s: %s", f->next.spec.name, w->name,
               stray_copy_advice(&copy).text);
    warn(f, &text);
    return true;
}

static bool goes_on(const struct search *f)
{
    return f->p.err == 0 && f->out->list.count < FIRST_USES_MAX;
}

/* Returns whether the next slot has other volumes. */
static bool look_at_slot(struct search *f, uint64_t slot)
{
    const struct wanted_volumes all = volumes_of(&f->p, &f->next, slot);
    bool has_own = false;

    for (size_t i = 0; i < all.count && goes_on(f); i++) {
        const struct wanted_volume *w = &all.items[i];
        const struct volume *v = volume_named(&f->p, w->name);

        has_own = has_own || !w->is_of_replicas;
        if (use_named(f->out, w->name) != NULL || warn_of_stray(f, w))
            continue;
        if (v != NULL && v->state != VOLUME_UNBOUND && !w->is_shared && !is_apart(f, w, v))
            look_at_claim(f, v);
        else if (v != NULL || volume_may_be_claimed(&f->p, w->name)) /* else it is a share */
            look_at_copies(f, w, v, slot);
    }
    return has_own;
}

int first_uses_find(const struct store *s, const struct stack_service_list *services, wall_ns now,
                    struct first_uses *out)
{
    struct search f = { .out = out };
    int rc = 0;

    *out = (struct first_uses){ 0 };
    for (size_t i = 0; i < services->count && rc == 0; i++) {
        const struct stack_service *wanted = &services->items[i];
        uint64_t slot = 1;

        if (wanted->spec == NULL)
            continue;
        plan_init(&f.p, s, (struct control_time){ .wall = now }, NULL);
        f.live = object_service(store_find_name(s, OBJECT_SERVICE, wanted->name));
        f.next = (struct service){ .spec = *wanted->spec };
        if (f.live != NULL)
            f.next.id = f.live->id;
        while (slot <= MIN(service_replicas(wanted->spec), (uint64_t)SLOTS_MAX) && goes_on(&f) &&
               look_at_slot(&f, slot))
            slot++;
        rc = f.p.err;
        plan_deinit(&f.p);
    }
    return rc;
}

/* --- Docker's volumes */

/* Data that a user has put into a new volume beside Docker's is most likely a copy of it, as after `stack import`. */
static int plan_node(const struct node *n, const struct first_uses *uses, struct survey *out)
{
    struct node_probe *p = NULL;
    size_t len = 0;

    for (size_t i = 0; i < uses->list.count && len < QUESTION_LEN_MAX; i++) {
        const struct first_use *use = &uses->list.items[i];

        if (id_equal(&use->filled_on, &n->id) || strlen(use->name) > VOLUME_NAME_LEN_MAX ||
            (uses->is_of_service && (!first_use_is_new(use) || use->may_be_empty)))
            continue;
        if (p == NULL) {
            p = LIST_ADD(&out->probes);
            if (p == NULL || str_set(&p->name, node_name(n)) < 0)
                return -ENOMEM;
            p->node = n->id;
            p->wants_docker = calloc(1, sizeof(*p->wants_docker));
        }
        if (p->wants_docker == NULL || str_list_append(&p->wants_docker->names, use->name) < 0)
            return -ENOMEM;
        len += strlen(use->name) + 2;
    }
    return 0;
}

int survey_plan_docker(const struct store *s, const struct first_uses *uses, struct survey *out)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->status.state == NODE_READY && out->probes.count < SURVEY_NODES_MAX &&
            plan_node(n, uses, out) < 0)
            return -ENOMEM;
    return 0;
}

static struct errmsg describe_docker(const struct docker_volume *found, wall_ns now)
{
    const struct data_facts facts =
        data_facts_of(MAX(found->size, (uint64_t)1), found->is_partial ? "written" : "last written",
                      found->written_at, now);
    struct errmsg text;

    errmsg_set(&text, 0, "%s%s", found->is_partial ? "at least " : "", facts.text);
    return text;
}

static int warn_of_docker(const struct first_use *use, const char *node,
                          const struct docker_volume *found, wall_ns now, struct str_list *out)
{
    struct errmsg text;

    errmsg_set(&text, 0,
               "volume %s has its data on %s (%s), but Docker on %s has another volume of that "
               "name (%s); to use Docker's data instead, which lacks what was written in the "
               "cluster, remove the stack and its volumes, and run `shoal stack import` on %s",
               use->name, use->node, use->facts, node, describe_docker(found, now).text, node);
    return str_list_append(out, text.text);
}

/* Silence would read as "Docker has no such data there". */
static int warn_of_silent_node(const struct node_probe *p, const struct first_uses *uses,
                               struct str_list *out)
{
    struct errmsg text;

    for (size_t i = 0; i < uses->list.count; i++) {
        if (!first_use_is_new(&uses->list.items[i]))
            continue;
        errmsg_set(&text, 0,
                   "volume %s starts empty, and %s has not answered whether Docker has a volume of "
                   "that name there",
                   uses->list.items[i].name, str_or_empty(p->name));
        return str_list_append(out, text.text);
    }
    return 0;
}

int survey_warn_of_docker(const struct survey *survey, const struct first_uses *uses, wall_ns now,
                          struct str_list *out)
{
    const size_t count_max = out->count + WARNINGS_MAX;

    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct node_probe *p = &survey->probes.items[i];

        if (p->result == PROBE_NO_ANSWER && out->count < count_max &&
            warn_of_silent_node(p, uses, out) < 0)
            return -ENOMEM;
        for (size_t k = 0; k < p->docker.list.count && out->count < count_max; k++) {
            const struct docker_volume *found = &p->docker.list.items[k];
            const struct first_use *use = use_named(uses, str_or_empty(found->name));

            if (use != NULL && !first_use_is_new(use) &&
                warn_of_docker(use, str_or_empty(p->name), found, now, out) < 0)
                return -ENOMEM;
        }
    }
    return 0;
}

/* --- Refusals */

void first_uses_allow(struct first_uses *uses, const struct str_list *names)
{
    for (size_t i = 0; i < uses->list.count; i++)
        if (str_list_has(names, uses->list.items[i].name) || str_list_has(names, "*"))
            uses->list.items[i].may_be_empty = true;
}

/* A node may have a volume for a moment before the managers hear of it. */
static bool is_just_created(const struct first_use *use, const struct survey *survey)
{
    for (size_t i = 0; i < survey->probes.count && !use->is_elsewhere; i++)
        if (str_list_has(&survey->probes.items[i].docker.of_shoal, use->name))
            return true;
    return false;
}

static int check_use(const struct first_use *use, bool is_of_service, const struct survey *survey,
                     wall_ns now, struct errmsg *why)
{
    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct node_probe *p = &survey->probes.items[i];

        for (size_t k = 0; k < p->docker.list.count; k++)
            if (strcmp(str_or_empty(p->docker.list.items[k].name), use->name) == 0)
                return errmsg_set(why, ERR_INVALID,
                                  "volume %s would start empty, although Docker on %s has a volume "
                                  "of that name (%s); to move in with that data, run `shoal stack "
                                  "import` on %s. To do without it, %s %s`",
                                  use->name, p->name,
                                  describe_docker(&p->docker.list.items[k], now).text, p->name,
                                  is_of_service ? "first run `shoal volume create"
                                                : "deploy with `--start-empty",
                                  use->name);
    }
    if (use->has_data_elsewhere && !use->is_external && !is_of_service)
        return errmsg_set(why, ERR_INVALID,
                          "volume %s would start empty, because its data is on a node on which its "
                          "service may not run; see `shoal volume ls --cluster`, and let the "
                          "service run there. To do without that data, deploy with "
                          "`--start-empty %s`",
                          use->name, use->name);
    if (!use->is_external || is_of_service)
        return 0;
    return errmsg_set(why, ERR_INVALID,
                      "the external volume %s %s; check its name, create it with `shoal volume "
                      "create`, or deploy with `--start-empty %s`",
                      use->name,
                      use->is_elsewhere ? "is on no node on which its service may run"
                                        : "does not exist",
                      use->name);
}

int first_uses_check(const struct first_uses *uses, const struct survey *survey, wall_ns now,
                     struct errmsg *why)
{
    for (size_t i = 0; i < uses->list.count; i++) {
        const struct first_use *use = &uses->list.items[i];

        if (first_use_is_new(use) && !use->may_be_empty && !is_just_created(use, survey) &&
            check_use(use, uses->is_of_service, survey, now, why) < 0)
            return ERR_INVALID;
    }
    return 0;
}
