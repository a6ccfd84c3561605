/* base/fields/walk.c - Visits all structs inside an object. */
#include "base/fields/walk.h"

#include "base/fields/impl.h"

bool field_is_set(const struct field *f, const void *obj)
{
    return !field_is_zero(f, obj);
}

static int walk_member(const struct field *f, const void *member, fields_visitor visit, void *ctx)
{
    const struct any_list *list = member;
    int rc = 0;

    if (f->shape == FIELD_ONE)
        return fields_walk(f->type, member, visit, ctx);
    if (f->shape == FIELD_POINTER)
        return fields_walk(f->type, *(void *const *)member, visit, ctx);
    for (size_t i = 0; rc == 0 && i < list->count; i++)
        rc = fields_walk(f->type,
                         f->shape == FIELD_MAP ? map_value(f, list, i) : list_item(f, list, i),
                         visit, ctx);
    return rc;
}

int fields_walk(const struct fields *type, const void *obj, fields_visitor visit, void *ctx)
{
    int rc = visit(ctx, type, obj);

    for (const struct field *f = type->rows; rc == 0 && f < type->rows + type->count; f++)
        if (f->kind == FIELD_STRUCT && field_is_set(f, obj))
            rc = walk_member(f, member_const(f, obj), visit, ctx);
    return rc;
}
