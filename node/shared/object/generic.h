/* node/shared/object/generic.h - Generic resources are GPUs and other things that nodes offer and tasks reserve.
 *
 * A node has each kind either as one count or as names. A task reserves a count, and is assigned that
 * count or so many names: docs/guides/special-containers.md. Pure. */
#ifndef NODE_SHARED_OBJECT_GENERIC_H
#define NODE_SHARED_OBJECT_GENERIC_H

#include "base/slice.h"
#include "node/shared/object/task_spec.h"

static inline const char *generic_kind(const struct generic_resource *r)
{
    const char *kind = r->named != NULL ? r->named->kind : r->discrete->kind;

    return str_or_empty(kind);
}

static inline int64_t generic_amount(const struct generic_resource *r)
{
    return r->named != NULL ? 1 : r->discrete->value;
}

/* Borrows. */
static inline struct generic_resource_list generic_reserved(const struct task_spec *spec)
{
    if (spec->resources == NULL || spec->resources->reservations == NULL)
        return (struct generic_resource_list){ 0 };
    return spec->resources->reservations->generic;
}

/* Appends what a node offers, each text being "KIND=COUNT" or "KIND=NAME". The caller frees *out also
 * after an error.  ERR_INVALID: `err` begins with the text; -ENOMEM */
NODISCARD int generic_parse(const struct str_list *texts, struct generic_resource_list *out,
                            struct errmsg *err);

/* Whether a service may reserve these.  ERR_INVALID */
NODISCARD int generic_check_reserved(const struct generic_resource_list *list, struct errmsg *err);

#endif /* NODE_SHARED_OBJECT_GENERIC_H */
