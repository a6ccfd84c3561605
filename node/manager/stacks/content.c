/* Reads the specs of a stack's revision from the store, and writes them to it. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/removed.h"
#include "node/manager/stacks/impl.h"

static_assert((int)STACK_NETWORK == OBJECT_NETWORK && (int)STACK_SECRET == OBJECT_SECRET &&
                  (int)STACK_CONFIG == OBJECT_CONFIG,
              "the kind of a part is that of its object");

bool is_of_stack(const struct str_map *labels, const char *stack)
{
    return strcmp(str_or_empty(str_map_get(labels, STACK_LABEL)), stack) == 0;
}

const struct str_map *part_labels(unsigned kind, const struct object *o)
{
    static const struct str_map none;

    if (object_is_removed(kind, o))
        return &none; /* it is part of no stack */
    return kind == OBJECT_NETWORK  ? &object_network(o)->spec.labels
           : kind == OBJECT_SECRET ? &object_secret(o)->spec.labels
                                   : &object_config(o)->spec.labels;
}

bool parts_have(const struct stack_part_list *parts, unsigned kind, const char *name)
{
    for (size_t i = 0; i < parts->count; i++)
        if (parts->items[i].kind == kind && strcmp(parts->items[i].name, name) == 0)
            return true;
    return false;
}

int parts_add(struct stack_part_list *parts, unsigned kind, const char *name)
{
    struct stack_part *p;

    if (parts->count == STACK_PARTS_MAX || parts_have(parts, kind, name))
        return 0;
    p = LIST_ADD(parts);
    if (p == NULL)
        return -ENOMEM;
    p->kind = (enum stack_part_kind)kind;
    return str_set(&p->name, name);
}

void parts_clear(struct stack_part_list *parts)
{
    while (parts->count > 0)
        fields_deinit(&stack_part_type, &parts->items[--parts->count]);
}

const struct service *service_named(const struct store *s, const char *name)
{
    return object_service(store_find_name(s, OBJECT_SERVICE, name));
}

const struct stack_content *stack_content_of(const struct store *s, const struct stack *st,
                                             uint64_t number)
{
    static const struct stack_content empty;
    const struct stack_revision *r = stack_revision(st, number);
    const struct stack_content *c =
        r == NULL || id_is_none(&r->content) ? NULL : store_stack_content(s, &r->content);

    return c == NULL ? &empty : c;
}

static const struct stack_service *find_in(const struct stack_service_list *list, const char *name)
{
    for (size_t i = 0; list != NULL && i < list->count; i++)
        if (strcmp(list->items[i].name, name) == 0)
            return &list->items[i];
    return NULL;
}

const struct stack_service *content_find(const struct stack_content *c, const char *service)
{
    return find_in(&c->services, service);
}

bool stack_has_services(const struct store *s, const char *stack)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (is_of_stack(&service->spec.labels, stack))
            return true;
    return false;
}

bool content_has_used(const struct stack_content *c, const struct volume *v)
{
    for (size_t i = 0; i < v->services.count && !volume_is_of_slot(v); i++)
        if (content_find(c, v->services.items[i]) != NULL)
            return true;
    return false;
}

/* --- Names and ids */

/* `name` stays if the text is not the id of such an object. */
static int name_by_id(const struct store *s, unsigned kind, const char *text, char **name)
{
    struct id id;
    const struct object *o = id_parse(slice_of_str(text), &id) < 0 ? NULL : store_get(s, kind, &id);

    return o == NULL ? 0 : str_set(name, object_name(kind, o));
}

int spec_by_names(const struct store *s, const struct service_spec *spec, struct service_spec *out)
{
    struct data_reference ref;
    int rc = fields_copy(&service_spec_type, spec, out);

    for (size_t i = 0; rc == 0 && i < out->task.networks.count; i++) {
        char **target = &out->task.networks.items[i].target;

        rc = name_by_id(s, OBJECT_NETWORK, *target, target);
    }
    for (unsigned kind = OBJECT_SECRET; kind <= OBJECT_CONFIG; kind++)
        for (size_t i = 0; rc == 0 && data_reference_at(&out->task, kind, i, &ref); i++) {
            if (store_find_name(s, kind, *ref.name) == NULL) /* the API needs only the id */
                rc = name_by_id(s, kind, *ref.id, ref.name);
            if (rc == 0)
                rc = str_set(ref.id, STACK_NO_ID);
        }
    if (rc == 0 && autoscale_is_wanted(out) && out->mode.replicated != NULL) {
        free(out->mode.replicated->replicas);
        out->mode.replicated->replicas = NULL;
    }
    return rc;
}

int spec_find_data(struct admit *a, struct service_spec *spec)
{
    struct data_reference ref;

    for (unsigned kind = OBJECT_SECRET; kind <= OBJECT_CONFIG; kind++)
        for (size_t i = 0; data_reference_at(&spec->task, kind, i, &ref); i++) {
            const struct object *o = store_find_name(a->store, kind, *ref.name);

            if (o == NULL && a->sees_removed)
                o = removed_find_name(a->store, kind, *ref.name);
            if (o == NULL)
                return refuse(a, ERR_NOT_FOUND, "%s %.64s not found", object_kind_text(kind),
                              *ref.name);
            if (str_set(ref.id, o->id.text) < 0)
                return -ENOMEM;
        }
    return 0;
}

/* --- The present state */

static int capture_service(const struct store *s, const struct service *service,
                           const struct stack_service_list *order, struct stack_content *out)
{
    const struct stack_service *ordered = find_in(order, service->spec.name);
    const struct revision *present = revision_present(service);
    struct stack_service *item = LIST_ADD(&out->services);
    int rc = item == NULL ? -ENOMEM : str_set(&item->name, service->spec.name);

    for (size_t i = 0; rc == 0 && ordered != NULL && i < ordered->after.count; i++)
        rc = str_list_append(&item->after, ordered->after.items[i]);
    for (size_t i = 0; rc == 0 && ordered != NULL && i < ordered->after_start.count; i++)
        rc = str_list_append(&item->after_start, ordered->after_start.items[i]);
    if (rc < 0)
        return rc;
    item->id = service->id;
    item->revision = present == NULL ? 0 : present->number;
    item->since = present == NULL ? 0 : present->made_at;
    item->spec = calloc(1, sizeof(*item->spec));
    return item->spec == NULL ? -ENOMEM : spec_by_names(s, &service->spec, item->spec);
}

int content_capture(const struct store *s, const struct stack *st,
                    const struct stack_service_list *order, struct stack_content *out)
{
    struct store_iter it;
    int rc = 0;

    *out = (struct stack_content){ 0 };
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (rc == 0 && is_of_stack(&service->spec.labels, st->name))
            rc = capture_service(s, service, order, out);
    for (unsigned kind = OBJECT_NETWORK; kind <= OBJECT_CONFIG; kind++)
        STORE_EACH (&it, s, kind, struct object, o)
            if (rc == 0 && is_of_stack(part_labels(kind, o), st->name) &&
                !parts_have(&st->created, kind, object_name(kind, o)))
                rc = parts_add(&out->parts, kind, object_name(kind, o));
    return rc;
}

/* A sum, because a service that is created again takes another place in the list. */
uint64_t content_hash(const struct stack_content *c)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < c->services.count; i++)
        if (c->services.items[i].spec != NULL)
            sum += fields_hash(&service_spec_type, c->services.items[i].spec);
    return sum;
}

int content_store(struct admit *a, const struct stack_content *c, struct id *out_id)
{
    struct stack_content named = *c; /* borrows */
    struct change_list *changes = &a->out->changes;
    int rc;

    named.id = admit_fresh_id(a);
    rc = transaction_create(a->out, OBJECT_STACK_CONTENT, stack_content_object(&named));
    if (rc == 0 && changes->items[changes->count - 1].object.len > STACK_CONTENT_LEN_MAX) {
        fields_deinit(&change_type, &changes->items[--changes->count]);
        rc = ERR_TOO_LARGE;
    }
    if (rc == 0)
        *out_id = named.id;
    if (rc == 0 || rc == -ENOMEM)
        return rc;
    return refuse(a, ERR_TOO_LARGE,
                  "a stack can have at most %d services, whose specs take at most %d KiB; split it",
                  STACK_SERVICES_MAX, STACK_CONTENT_LEN_MAX / 1024);
}
