/* Removes the networks, secrets and configs (the "parts") that a stack no longer needs: after a
 * deploy was undone, the parts that it has created; after a deploy has succeeded, the obsolete
 * parts.
 *
 * Invariants:
 *   - Only parts with the stack's label are removed.
 *   - A part stays while a service uses it, or while a successful revision in the stack's history
 *     does. Otherwise a rollback to that revision would fail. */
#include <errno.h>
#include <string.h>

#include "node/manager/policy/data_versions.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/requests.h"

#define REMOVALS_MAX 1024 /* in one transaction */

static bool spec_uses(const struct store *s, const struct service_spec *spec, unsigned kind,
                      const char *name)
{
    struct data_reference ref;

    if (kind == OBJECT_NETWORK) {
        for (size_t i = 0; i < spec->task.networks.count; i++)
            if (strcmp(spec->task.networks.items[i].target, name) == 0)
                return true;
        return false;
    }
    for (size_t i = 0; data_reference_at(&spec->task, kind, i, &ref); i++)
        if (strcmp(*ref.name, name) == 0)
            return true;
    return kind == OBJECT_SECRET && protection_uses_secret(s, spec, name);
}

static bool content_uses(const struct store *s, const struct stack_content *c, unsigned kind,
                         const char *name)
{
    for (size_t i = 0; i < c->services.count; i++)
        if (c->services.items[i].spec != NULL &&
            spec_uses(s, c->services.items[i].spec, kind, name))
            return true;
    return false;
}

static bool history_uses(const struct store *s, const struct stack *st, unsigned kind,
                         const char *name)
{
    for (size_t i = 0; i < st->revisions.count; i++) {
        const struct stack_revision *r = &st->revisions.items[i];

        if (r->state == OUTCOME_DONE &&
            content_uses(s, stack_content_of(s, st, r->number), kind, name))
            return true;
    }
    return false;
}

/* Admission refuses to remove a part that a service uses. A refusal is not an error here: the part
 * just stays. */
static int remove_unused(struct admit *a, const struct stack *st, unsigned kind,
                         const struct object *o)
{
    int rc;

    if (a->out->changes.count >= REMOVALS_MAX ||
        history_uses(a->store, st, kind, object_name(kind, o)))
        return 0;
    rc = kind == OBJECT_NETWORK ? admit_network_remove(a, &o->id)
                                : admit_data_remove(a, kind, &o->id);
    return rc == -ENOMEM ? rc : 0;
}

int clean_created(struct admit *a, const struct stack *st)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < st->created.count; i++) {
        const struct stack_part *p = &st->created.items[i];
        const struct object *o = store_find_name(a->store, p->kind, p->name);

        if (o != NULL && is_of_stack(part_labels(p->kind, o), st->name))
            rc = remove_unused(a, st, p->kind, o);
    }
    return rc;
}

/* Returns the name that all versions of a secret or config have in common. */
static const char *first_name(unsigned kind, const struct object *o)
{
    return str_or(str_map_get(part_labels(kind, o), LABEL_STACK_VERSION_OF), object_name(kind, o));
}

/* Returns whether the stack now uses another version of the same part. */
static bool has_successor(const struct store *s, const struct stack_content *wanted, unsigned kind,
                          const struct object *o)
{
    for (size_t i = 0; i < wanted->parts.count; i++) {
        const struct stack_part *p = &wanted->parts.items[i];
        const struct object *other = p->kind == kind ? store_find_name(s, kind, p->name) : NULL;

        if (other != NULL && strcmp(first_name(kind, other), first_name(kind, o)) == 0)
            return true;
    }
    return false;
}

/* A part that the stack no longer lists is obsolete if the deploy prunes, or if another version has
 * replaced the part. A config with LABEL_STACK_RECORD is always obsolete. A client that runs a
 * deploy itself stores the state for a rollback in such a config, and the stack's history now has
 * that state. */
static bool is_obsolete(const struct store *s, const struct stack *st,
                        const struct stack_content *wanted, unsigned kind, const struct object *o)
{
    if (str_map_get(part_labels(kind, o), LABEL_STACK_RECORD) != NULL)
        return true;
    return !parts_have(&wanted->parts, kind, object_name(kind, o)) &&
           (st->deploy.settings.prunes || has_successor(s, wanted, kind, o));
}

int clean_obsolete(struct admit *a, const struct stack *st, const struct stack_content *wanted)
{
    struct store_iter it;
    int rc = 0;

    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++)
        STORE_EACH (&it, a->store, kind, struct object, o)
            if (rc == 0 && is_of_stack(part_labels(kind, o), st->name) &&
                is_obsolete(a->store, st, wanted, kind, o))
                rc = remove_unused(a, st, kind, o);
    return rc;
}
