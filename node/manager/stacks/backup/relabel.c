/* Rewrites the copies of a stack's backup settings in the labels of its services.
 *
 * The settings belong to the stack. Each service has a copy, which clients and managers of all
 * releases read. A deploy rewrites that copy in place: the service gets no revision, and the deploy
 * does not wait for it. */
#include <errno.h>
#include <string.h>

#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/protection/protection.h"

/* Once the services in a transaction take this many bytes, no more are added. */
#define SERVICES_LEN_MAX (256 * KIB)

enum which_labels { ALL_BACKUP_LABELS, LABELS_OF_STACK /* without a service's own commands */ };

static bool is_among(const char *key, enum which_labels which)
{
    return strncmp(key, LABEL_BACKUP_PREFIX, strlen(LABEL_BACKUP_PREFIX)) == 0 &&
           (which == ALL_BACKUP_LABELS || !label_is_backup_command(key));
}

static bool has_labels_of(const struct str_map *a, const struct str_map *b, enum which_labels which)
{
    for (size_t i = 0; i < b->count; i++) {
        const char *value = str_map_get(a, b->items[i].key);

        if (is_among(b->items[i].key, which) &&
            (value == NULL || strcmp(value, b->items[i].value) != 0))
            return false;
    }
    return true;
}

static bool agree(const struct service_spec *a, const struct service_spec *b,
                  enum which_labels which)
{
    return has_labels_of(&a->labels, &b->labels, which) &&
           has_labels_of(&b->labels, &a->labels, which);
}

static int take_labels(struct service_spec *to, const struct service_spec *from,
                       enum which_labels which)
{
    const struct str_map *all = &from->labels;

    for (size_t i = to->labels.count; i-- > 0;)
        if (is_among(to->labels.items[i].key, which))
            str_map_remove(&to->labels, to->labels.items[i].key);
    for (size_t i = 0; i < all->count; i++)
        if (is_among(all->items[i].key, which) &&
            str_map_set(&to->labels, all->items[i].key, all->items[i].value) < 0)
            return -ENOMEM;
    return 0;
}

/* --- Before the deploy */

/* Leaves out the platforms, which follow from the image. The result borrows. */
static struct placement placement_of(const struct service_spec *spec)
{
    struct placement p = { 0 };

    if (spec->task.placement != NULL)
        p = *spec->task.placement;
    p.platforms.count = 0;
    return p;
}

static bool is_same_spec(const struct service_spec *old, const struct service_spec *spec)
{
    const struct placement was = placement_of(old), is = placement_of(spec);
    struct service_spec same = *spec; /* borrows */

    same.task = old->task;               /* which may lack members that are empty */
    same.image_login = old->image_login; /* a deploy may bring a new token each time */
    return !update_specs_differ(&old->task, &spec->task) &&
           fields_equal(&placement_type, &was, &is) && fields_equal(&service_spec_type, old, &same);
}

/* Sets *out to the service as an update would leave it, with defaults and with ids for names. The
 * caller owns *out, also after an error. */
static int admit_on_trial(const struct admit *real, const struct service *live,
                          const struct service_spec *wanted, struct service *out)
{
    struct transaction changes = { 0 };
    struct admit a = *real;
    struct service_spec spec;
    int rc = fields_copy(&service_spec_type, wanted, &spec);

    a.out = &changes;
    a.err = &(struct errmsg){ "" };
    if (rc == 0)
        rc = spec_find_data(&a, &spec);
    if (rc == 0)
        rc = admit_service_update(&a, &live->id, live->version.index, &spec);
    if (rc == 0) /* the service comes last */
        rc = fields_decode(&service_type,
                           bytes_slice(&changes.changes.items[changes.changes.count - 1].object),
                           out, NULL);
    fields_deinit(&transaction_type, &changes);
    fields_deinit(&service_spec_type, &spec);
    return rc;
}

int relabel_suffices(const struct admit *a, const struct service *live,
                     const struct service_spec *wanted)
{
    struct service next = { 0 };
    int rc;

    if (agree(&live->spec, wanted, ALL_BACKUP_LABELS))
        return 0;
    rc = admit_on_trial(a, live, wanted, &next);
    if (rc == 0)
        rc = take_labels(&next.spec, &live->spec, ALL_BACKUP_LABELS);
    if (rc == 0)
        rc = is_same_spec(&live->spec, &next.spec);
    fields_deinit(&service_type, &next);
    return rc == -ENOMEM ? rc : rc == 1; /* a refusal is for the service's step to report */
}

/* --- During the deploy */

static const struct service_spec *find_settings(const struct stack_content *wanted)
{
    for (size_t i = 0; i < wanted->services.count; i++) {
        const struct service_spec *spec = wanted->services.items[i].spec;

        if (spec != NULL && protection_is_of_stack(spec))
            return spec;
    }
    return NULL;
}

/* `own` is the spec that the service was not sent, and `of_stack` one with the stack's settings.
 * Either may be NULL. */
static int relabel(struct admit *a, const struct service *live, const struct service_spec *own,
                   const struct service_spec *of_stack)
{
    struct service next;
    int rc = fields_copy(&service_type, live, &next);

    if (rc == 0 && own != NULL)
        rc = take_labels(&next.spec, own, ALL_BACKUP_LABELS);
    else if (rc == 0 && of_stack != NULL)
        rc = take_labels(&next.spec, of_stack, LABELS_OF_STACK);
    if (rc == 0 && own != NULL && own->image_login.len > 0)
        rc = bytes_set(&next.spec.image_login, bytes_slice(&own->image_login));
    if (rc == 0 && next.previous_spec != NULL && protection_is_of_stack(&next.spec))
        rc = take_labels(next.previous_spec, &next.spec, LABELS_OF_STACK);
    next.spec_since = live->version.index + 1;
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_SERVICE, service_object(&next));
    fields_deinit(&service_type, &next);
    return rc;
}

static int follow(struct admit *a, const struct stack_step *step, const struct service *live,
                  const struct stack_service *wanted, const struct service_spec *of_stack)
{
    const struct service_spec *own = wanted == NULL ? NULL : wanted->spec;
    const bool is_member = protection_is_of_stack(&live->spec);

    if (step != NULL && step->is_changed && step->revision == 0)
        return 0; /* its spec has yet to be sent */
    if (step != NULL && !step->is_changed && own != NULL &&
        !agree(&live->spec, own, ALL_BACKUP_LABELS))
        return relabel(a, live, own, NULL);
    if (is_member && step == NULL && of_stack != NULL &&
        !agree(&live->spec, of_stack, LABELS_OF_STACK))
        return relabel(a, live, NULL, of_stack);
    return is_member && live->previous_spec != NULL &&
                   !agree(&live->spec, live->previous_spec, LABELS_OF_STACK)
               ? relabel(a, live, NULL, NULL)
               : 0;
}

int relabel_services(struct admit *a, const struct stack *st, const struct stack_content *wanted)
{
    const struct service_spec *of_stack = find_settings(wanted);
    const struct change_list *changes = &a->out->changes;
    bool has_labels = false;
    struct store_iter it;
    size_t len = 0;
    int rc = 0;

    for (size_t i = 0; i < wanted->services.count && !has_labels; i++)
        has_labels =
            wanted->services.items[i].spec != NULL &&
            labels_first_of(&wanted->services.items[i].spec->labels, LABEL_BACKUP_PREFIX) != NULL;
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s) {
        const size_t before = changes->count;

        if (rc < 0 || len >= SERVICES_LEN_MAX || !is_of_stack(&s->spec.labels, st->name) ||
            (!has_labels && labels_first_of(&s->spec.labels, LABEL_BACKUP_PREFIX) == NULL))
            continue;
        rc = follow(a, steps_find(&st->deploy.steps, s->spec.name), s,
                    content_find(wanted, s->spec.name), of_stack);
        if (changes->count > before)
            len += changes->items[before].object.len;
    }
    return rc;
}
