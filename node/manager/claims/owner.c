/* Says which stack a volume belongs to.
 *
 * A stack's volumes are called STACK_NAME, and a stack's name may itself contain '_'. So the volume
 * `eu_db` of the stack `shop` and the volume `db` of the stack `shop_eu` have the same name. Only such
 * names have an owner here. A name without its stack's prefix was chosen in order to be shared.
 *
 * The owner is the stack that has used the volume first. Three records tell that, in this order:
 *   1. The volume's claim, which outlasts the stack.
 *   2. The label that a node has given its copy. It stands for volumes without a claim, such as those
 *      of replicas, of a global service or of a Compose project.
 *   3. The specs that mount it, also those that a deploy or its rollback has yet to apply. They stand for a volume
 *      that no task has made yet.
 *
 * Invariant: the owner in a claim never changes. It ends with the claim, when the volume is removed. */
#include "node/manager/claims/owner.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/unconst.h"
#include "node/manager/claims/slot_claims.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/stack.h"

static bool is_named_after(const char *stack, const char *name)
{
    const size_t len = strlen(stack);

    return len > 0 && strncmp(stack, name, len) == 0 && name[len] == '_';
}

/* Returns whether the template could expand to `name`, or to what `name` expands to. */
static bool may_expand_to(const char *template, const char *name)
{
    const size_t fixed = strcspn(template, "{");
    const char *rest = name + MIN(strlen(name), fixed);

    if (template[fixed] == '\0' || strncmp(template, name, fixed) != 0)
        return false;
    /* A slot is a number. Any other template could expand to any text. */
    rest += strspn(rest, "0123456789");
    return strcmp(template + fixed, "{{.Task.Slot}}") != 0 || *rest == '{' ||
           (*rest == '\0' && rest > name + fixed);
}

static bool may_be_same(const char *a, const char *b)
{
    return strcmp(a, b) == 0 || may_expand_to(a, b) || may_expand_to(b, a);
}

static int each_in(const struct task_container *c, int (*each)(void *ctx, const struct mount *m),
                   void *ctx)
{
    int rc = 0;

    for (size_t i = 0; c != NULL && rc == 0 && i < c->mounts.count; i++)
        if (mount_is_named_volume(&c->mounts.items[i]))
            rc = each(ctx, &c->mounts.items[i]);
    return rc;
}

int volumes_each_mount(const struct task_spec *task, int (*each)(void *ctx, const struct mount *m),
                       void *ctx)
{
    struct sidecar_list sidecars;
    int rc = sidecars_read(task, &sidecars, &(struct errmsg){ "" });

    /* Other errors mean that the sidecars are invalid. Such sidecars never run, so they mount nothing. */
    if (rc != -ENOMEM)
        rc = each_in(task->container, each, ctx);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = each_in(&sidecars.items[i].container, each, ctx);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- The owner */

struct search {
    const char *source;
    const struct str_list *stacks;
    const char *user; /* the stack whose specs are being read */
    struct volume_owner found;
};

static bool is_asking(const struct search *q, const char *stack)
{
    for (size_t i = 0; i < q->stacks->count; i++)
        if (strcmp(q->stacks->items[i], stack) == 0)
            return true;
    return false;
}

static void consider(struct search *q, const char *stack, const char *name)
{
    if (!is_named_after(str_or_empty(stack), name) || !may_be_same(q->source, name))
        return;
    if (is_asking(q, stack))
        q->found.is_own = true;
    else
        q->found.other = stack;
}

static int consider_mount(void *search, const struct mount *m)
{
    struct search *q = search;

    consider(q, q->user, m->source);
    return 0;
}

/* A task of an earlier spec may still run, as when its update is paused. */
static int consider_service(struct search *q, const struct store *s, const struct service *service)
{
    int rc = volumes_each_mount(&service->spec.task, consider_mount, q);
    struct store_iter it;

    if (rc == 0 && service->previous_spec != NULL)
        rc = volumes_each_mount(&service->previous_spec->task, consider_mount, q);
    STORE_EACH_OF_SERVICE (&it, s, &service->id, t)
        if (rc == 0 && t->spec_version != service->spec_version &&
            !task_state_is_terminal(t->status.state))
            rc = volumes_each_mount(&t->spec, consider_mount, q);
    return rc;
}

/* `r` may be NULL. */
static int consider_revision(struct search *q, const struct store *s,
                             const struct stack_revision *r)
{
    const struct stack_content *c = r == NULL ? NULL : store_stack_content(s, &r->content);
    int rc = 0;

    for (size_t i = 0; c != NULL && rc == 0 && i < c->services.count; i++)
        if (c->services.items[i].spec != NULL)
            rc = volumes_each_mount(&c->services.items[i].spec->task, consider_mount, q);
    return rc;
}

/* Searches the specs of the stacks in q->stacks if `of_own` is set, and otherwise those of all
 * other stacks. A stack's last good revision counts, because a failed deploy returns to it.
 * Another stack's deploy in progress counts too, because the leader applies its specs later
 * without checking the owner again. */
static int consider_specs(struct search *q, const struct store *s, bool of_own)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        q->user = stack_of(&service->spec);
        if (rc == 0 && is_named_after(q->user, q->source) && is_asking(q, q->user) == of_own)
            rc = consider_service(q, s, service);
    }
    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st) {
        q->user = st->name;
        if (rc != 0 || !is_named_after(q->user, q->source) || is_asking(q, q->user) != of_own)
            continue;
        rc = consider_revision(q, s, stack_revision(st, st->good));
        if (rc == 0 && !of_own && stack_is_deploying(st))
            rc = consider_revision(q, s, stack_last(st));
    }
    return rc;
}

static void consider_copy(struct search *q, const struct node_volume *v)
{
    if (v == NULL || v->is_removed)
        return;
    consider(q, v->stack, v->name);
    if (str_is_empty(v->stack) && may_be_same(q->source, v->name))
        q->found.has_unlabelled_copy = true;
}

/* Searches the nodes' volumes. A plain name is looked up directly; a name with a template has to
 * be compared with every volume and every claim. */
static void consider_volumes(struct search *q, const struct store *s)
{
    const bool has_template = strchr(q->source, '{') != NULL;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volumes *all = &n->description.volumes;

        consider_copy(q, node_volume_find(all, q->source));
        for (size_t i = 0; has_template && i < all->list.count; i++)
            consider_copy(q, &all->list.items[i]);
    }
    if (!has_template)
        return;
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        consider(q, v->stack, v->name);
}

int volume_find_owner(const struct store *s, const char *source, const struct str_list *stacks,
                      struct volume_owner *out)
{
    /* Data that was set aside has the owner of the volume that it came from. */
    const struct kept_name kept = kept_name_of(source);
    struct search q = { .source = kept.how == KEPT_NOT ? source : kept.of, .stacks = stacks };
    const struct volume *claim = object_volume(store_find_name(s, OBJECT_VOLUME, q.source));
    int rc = 0;

    *out = q.found;
    /* A name with a single '_' can be split into STACK_NAME in only one way, so no other stack
     * can own it. This spares most deploys the search. */
    for (size_t i = 0; i < stacks->count; i++)
        if (is_named_after(stacks->items[i], source) && strchr(source, '_') == strrchr(source, '_'))
            return 0;
    if (claim != NULL && !str_is_empty(claim->stack)) {
        consider(&q, claim->stack, claim->name);
    } else {
        consider_volumes(&q, s);
        rc = consider_specs(&q, s, /*of_own=*/false);
    }
    *out = q.found;
    return rc;
}

int volume_is_used_by(const struct store *s, const char *source, const struct str_list *stacks)
{
    struct search q = { .source = source, .stacks = stacks };
    int rc = consider_specs(&q, s, /*of_own=*/true);

    return rc < 0 ? rc : q.found.is_own;
}

void volume_note_owner(struct plan *p, const struct volume *v, const struct service *service)
{
    char *stack = unconst(stack_of(&service->spec));
    struct volume_owner owner;
    struct volume *edited;

    if (v == NULL || volume_is_folder(v) || !str_is_empty(v->stack) ||
        !is_named_after(stack, v->name))
        return;
    if (volume_find_owner(p->store, v->name, &(struct str_list){ &stack, 1 }, &owner) < 0)
        p->err = -ENOMEM;
    /* If another stack has used the volume before it had a claim, this service is not the owner,
     * and nothing is recorded. That other stack is recorded later, when one of its own services
     * has the claim. */
    if (p->err != 0 || (owner.other != NULL && !owner.is_own))
        return;
    edited = plan_edit_volume(p, &v->id);
    if (edited != NULL && str_set(&edited->stack, stack) < 0)
        p->err = -ENOMEM;
}

/* --- Mix-ups */

struct inquiry {
    const struct store *store;
    char *stack;
    struct volume_mixup *out;
};

/* Checks whether a mount names a volume of another stack. External volumes are skipped. They are
 * recognized by the lack of the stack's label, which both Docker's client and Shoal's give to
 * all other volumes. */
static int inquire(void *inquiry, const struct mount *m)
{
    struct inquiry *q = inquiry;
    const struct str_list stack = { &q->stack, 1 };
    struct volume_owner owner;
    int rc;

    if (m->volume_options == NULL || str_map_get(&m->volume_options->labels, STACK_LABEL) == NULL ||
        !is_named_after(q->stack, m->source) || (q->out->name[0] != '\0' && !q->out->is_in_use))
        return 0;
    rc = volume_find_owner(q->store, m->source, &stack, &owner);
    if (rc < 0 || owner.other == NULL)
        return rc;
    rc = volume_is_used_by(q->store, m->source, &stack);
    *q->out = (struct volume_mixup){ .owner = owner.other, .is_in_use = rc == 1 };
    (void)snprintf(q->out->name, sizeof(q->out->name), "%s", m->source);
    return MIN(rc, 0);
}

int volume_find_mixup(const struct store *s, const struct service_spec *spec,
                      struct volume_mixup *out)
{
    struct inquiry q = { s, unconst(stack_of(spec)), out };

    *out = (struct volume_mixup){ .name = "" };
    return volumes_each_mount(&spec->task, inquire, &q);
}
