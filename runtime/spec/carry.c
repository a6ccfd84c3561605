#include "runtime/spec/carry.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fields/impl.h"

static int carry_number(const struct field *f, const void *from, const struct field *t, void *to)
{
    int64_t n;

    CHECK(f->kind == FIELD_I64 || f->kind == FIELD_U64);
    CHECK(t->kind == FIELD_I64 || t->kind == FIELD_U64 || t->kind == FIELD_U32);
    n = f->kind == FIELD_I64 ? *(const int64_t *)from
                             : (int64_t)MIN(*(const uint64_t *)from, (uint64_t)INT64_MAX);
    n = MAX(n, t->kind == FIELD_I64 ? t->min : MAX(t->min, 0));
    if (n > 0 && (uint64_t)n > t->max)
        n = (int64_t)t->max;
    if (t->kind == FIELD_U32)
        *(uint32_t *)to = (uint32_t)MIN(n, (int64_t)UINT32_MAX);
    else
        *(int64_t *)to = n;
    return 0;
}

static int carry_value(const struct field *f, const void *from, const struct field *t, void *to)
{
    if (f->kind != t->kind)
        return carry_number(f, from, t, to);
    if (f->kind == FIELD_STRUCT)
        return carry_members(f->type, from, t->type, to, NULL);
    if (f->kind == FIELD_STR)
        return str_set(to, *(char *const *)from);
    if (f->kind == FIELD_ENUM)
        return enum_parse(t->names, enum_text(f->names, *(const int *)from), to);
    CHECK(f->kind != FIELD_BYTES && f->size == t->size);
    memcpy(to, from, t->size);
    return 0;
}

static int carry_items(const struct field *f, const struct any_list *from, const struct field *t,
                       struct any_list *to)
{
    struct field row = *t;
    const struct fields alone = { .rows = &row, .count = 1, .size = sizeof(*to) };
    int rc = 0;

    CHECK(f->shape == t->shape && f->kind == t->kind);
    row.offset = 0;
    fields_deinit(&alone, to);
    if (f->type == t->type)
        return fields_copy(&alone, from, to);
    CHECK(f->shape == FIELD_LIST);
    for (size_t i = 0; i < from->count && rc == 0; i++) {
        void *item = fields_list_add(&to->items, &to->count, t->stride);

        rc = item == NULL ? -ENOMEM : carry_value(f, list_item(f, from, i), t, item);
    }
    return rc;
}

static int carry_member(const struct field *f, const void *from, const struct field *t, void *to)
{
    if (t->shape == FIELD_LIST || t->shape == FIELD_MAP)
        return carry_items(f, from, t, to);
    CHECK(f->shape == FIELD_ONE || f->shape == FIELD_POINTER);
    if (f->shape == FIELD_POINTER)
        from = *(void *const *)from;
    if (from == NULL)
        return 0;
    if (t->shape == FIELD_POINTER) {
        void **value = to;

        if (*value == NULL)
            *value = calloc(1, t->size);
        to = *value;
    }
    return to == NULL ? -ENOMEM : carry_value(f, from, t, to);
}

static bool is_among(const char *const *names, const char *name)
{
    while (names != NULL && *names != NULL && strcmp(*names, name) != 0)
        names++;
    return names != NULL && *names != NULL;
}

int carry_members(const struct fields *from_type, const void *from, const struct fields *to_type,
                  void *to, const char *const *except)
{
    int rc = 0;

    for (const struct field *f = from_type->rows; f < from_type->rows + from_type->count; f++) {
        for (const struct field *t = to_type->rows; t < to_type->rows + to_type->count; t++) {
            if (rc == 0 && strcmp(f->name, t->name) == 0 && !is_among(except, f->name))
                rc = carry_member(f, member_const(f, from), t, member_of(t, to));
        }
    }
    return rc;
}
