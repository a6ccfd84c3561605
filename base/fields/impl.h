/* base/fields/impl.h - Declares the helpers with which the codecs reach the fields of any struct
 * that a field table describes. Private to this folder.
 *
 * Members are accessed by address: a row has the member's offset, its shape, and the kind of its
 * values. The untyped structs below have the same layout as the typed ones of FIELDS_STRUCT. */
#ifndef BASE_FIELDS_IMPL_H
#define BASE_FIELDS_IMPL_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/fields/fields.h"
#include "base/unconst.h"

/* Any x_list or x_map. A map's item is a `char *` key, then the value. */
struct any_list {
    char *items;
    size_t count;
};

static inline const void *member_const(const struct field *f, const void *obj)
{
    return (const char *)obj + f->offset;
}

static inline void *member_of(const struct field *f, void *obj)
{
    return (char *)obj + f->offset;
}

static inline void *list_item(const struct field *f, const struct any_list *list, size_t i)
{
    return list->items + i * f->stride;
}

static inline char **map_key(const struct field *f, const struct any_list *map, size_t i)
{
    return list_item(f, map, i);
}

static inline void *map_value(const struct field *f, const struct any_list *map, size_t i)
{
    return (char *)list_item(f, map, i) + sizeof(char *);
}

static inline enum field_presence presence_of(const struct field *f)
{
    return f->presence & FIELD_PRESENCE_MASK;
}

static inline bool is_secret(const struct field *f)
{
    return (f->presence & FIELD_IS_SECRET) != 0;
}

/* NULL if the field is not in JSON. */
static inline const char *json_name(const struct field *f)
{
    return f->json == NULL || (f->json[0] == '-' && f->json[1] == '\0') ? NULL : f->json;
}

/* --- Texts */

/* What all empty STR members point to. It is never freed or written. */
extern const char fields_empty_text[1];

static inline char *empty_text(void)
{
    return unconst(fields_empty_text);
}

static inline void text_free(char *text)
{
    if (text != fields_empty_text)
        free(text);
}

__extension__ typedef unsigned __int128 row_set; /* bit i: row i */
static_assert(sizeof(row_set) * 8 >= FIELDS_COUNT_MAX);

/* The lowest row of a set that is not empty. */
static inline int first_row(row_set rows)
{
    return (uint64_t)rows != 0 ? __builtin_ctzll((uint64_t)rows)
                               : 64 + __builtin_ctzll((uint64_t)(rows >> 64));
}

/* Gives the texts of absent fields, also those inside an absent STRUCT, their empty string. */
void fill_absent_texts(const struct fields *type, void *obj, row_set present);

/* The memory that decoding `encoded_len` bytes may allocate. */
static inline uint64_t fields_alloc_budget(size_t encoded_len)
{
    return FIELDS_ALLOC_BASE + (uint64_t)encoded_len * FIELDS_ALLOC_FACTOR;
}

/* The common case of value_check() for integers. */
static inline bool unsigned_in_range(const struct field *f, uint64_t v)
{
    return v <= f->max && (f->min <= 0 || v >= (uint64_t)f->min);
}

static inline bool signed_in_range(const struct field *f, int64_t v)
{
    return v >= f->min && (v < 0 || (uint64_t)v <= f->max);
}

/* --- Zero; inline because encoding asks it of every field */

static inline bool all_zero(const uint8_t *bytes, size_t len)
{
    uint8_t any = 0;

    for (size_t i = 0; i < len; i++)
        any |= bytes[i];
    return any == 0;
}

static inline bool value_is_zero(const struct field *f, const void *value)
{
    switch ((enum field_kind)f->kind) {
    case FIELD_BOOL:
        return !*(const bool *)value;
    case FIELD_U32:
    case FIELD_I32:
    case FIELD_ENUM:
        return *(const uint32_t *)value == 0;
    case FIELD_U64:
    case FIELD_I64:
    case FIELD_TIME:
        return *(const uint64_t *)value == 0;
    case FIELD_F64:
        return *(const double *)value == 0; /* -0 too */
    case FIELD_STR:
        return *(char *const *)value == NULL || **(char *const *)value == '\0';
    case FIELD_BYTES:
        return ((const struct bytes *)value)->len == 0;
    case FIELD_FIXED:
        return all_zero(value, f->size);
    case FIELD_ID:
        return id_is_none(value);
    case FIELD_STRUCT:
        return fields_is_zero(f->type, value);
    }
    UNREACHABLE("tables have no other kinds");
}

static inline bool field_is_zero(const struct field *f, const void *obj)
{
    const void *member = member_const(f, obj);

    if (f->shape == FIELD_POINTER)
        return *(void *const *)member == NULL;
    if (f->shape != FIELD_ONE)
        return ((const struct any_list *)member)->count == 0;
    if (f->size == sizeof(uint64_t)) { /* spares most absent fields the jump by kind */
        uint64_t word;

        memcpy(&word, member, sizeof(word));
        if (word == 0)
            return true;
    }
    return value_is_zero(f, member);
}

/* The path to a field, for errors: a chain on the stack, outermost last. */
struct field_path {
    const struct field_path *up; /* NULL at the top */
    const struct field *field;
    const char *key; /* of a map's item, or NULL */
    size_t key_len;
    size_t index; /* of a list's item, or NO_INDEX */
};
#define NO_INDEX SIZE_MAX

/* Writes "path: reason" and returns `code`. `err` may be NULL, as may `at`: the whole object. */
int field_fail(struct errmsg *err, int code, const struct field_path *at, const char *format, ...)
    PRINTF_LIKE(4, 5);

/* Checks a value against the limits of its row, and that a text is UTF-8 without NUL bytes.
 * Does not check the fields of STRUCT values. ERR_INVALID */
NODISCARD int value_check(const struct field *f, const void *value, const struct field_path *at,
                          struct errmsg *err);
NODISCARD int text_check(const struct field *f, struct slice text, const struct field_path *at,
                         struct errmsg *err);
NODISCARD int key_check(const char *key, size_t len, const struct field_path *at,
                        struct errmsg *err);
NODISCARD int count_check(const struct field *f, size_t count, const struct field_path *at,
                          struct errmsg *err);

/* Checks presence and the type's one-of rule for the object itself, not for objects inside it. */
NODISCARD int struct_check(const struct fields *type, const void *obj, const struct field_path *at,
                           struct errmsg *err);

#endif /* BASE_FIELDS_IMPL_H */
