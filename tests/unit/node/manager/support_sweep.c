#include "tests/unit/node/manager/support_sweep.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/fields/impl.h"
#include "tests/support/unit.h"

#define UNLIMITED_LEN (128 * 1024) /* of a text whose table has no limit */

enum value_variant { EMPTY, SHORT, LEAST, MOST, BEYOND, VALUE_VARIANTS };
enum shape_variant { ABSENT, ONE_EMPTY, FULL, OVERFULL, SHAPE_VARIANTS };

char sweep_case[256];

/* --- One value */

static void set_text(const struct field *f, void *value, size_t variant)
{
    size_t max = (size_t)MIN(f->max, (uint64_t)(f->kind == FIELD_STR ? UNLIMITED_LEN : MIB) - 1);
    size_t len = variant < MOST ? 0 : max + 1;
    char *longest = calloc(1, len + 2);
    const char *const texts[] = { "", "a", "/../ =:,\n\xc3\xa9", longest + 1, longest };

    assert_non_null(longest);
    memset(longest, 'a', len);
    if (f->kind == FIELD_STR)
        assert_int_equal(str_set(value, texts[variant]), 0);
    else
        assert_int_equal(bytes_set(value, slice_of_str(texts[variant])), 0);
    free(longest);
}

static void set_number(const struct field *f, void *value, size_t variant)
{
    bool is_signed = f->kind != FIELD_U32 && f->kind != FIELD_U64;
    uint64_t top = (f->size == sizeof(uint32_t) ? UINT32_MAX : UINT64_MAX) >> is_signed;
    uint64_t max = MIN(f->max, top);
    const uint64_t numbers[] = { 0, 1, (uint64_t)(is_signed ? f->min : MAX(f->min, 0)), max,
                                 max + 1 };

    if (f->kind == FIELD_F64)
        *(double *)value = (double)numbers[variant];
    else if (f->size == sizeof(uint32_t))
        *(uint32_t *)value = (uint32_t)numbers[variant];
    else
        *(uint64_t *)value = numbers[variant];
}

static void set_value(const struct field *f, void *value, size_t variant)
{
    if (f->kind == FIELD_STR || f->kind == FIELD_BYTES) {
        set_text(f, value, variant);
    } else if (f->kind == FIELD_BOOL) {
        *(bool *)value = variant != EMPTY;
    } else if (f->kind == FIELD_ENUM) {
        *(int *)value = f->names->rows[variant].value;
    } else if (f->kind == FIELD_ID) {
        memset(value, variant == EMPTY ? 0 : 'z', ID_LEN);
    } else if (f->kind == FIELD_FIXED) {
        memset(value, variant == EMPTY ? 0 : 0xff, f->size);
    } else if (f->kind != FIELD_STRUCT) {
        set_number(f, value, variant);
    } else {
        for (uint32_t i = 0; i < f->type->count; i++) { /* the least that its table allows */
            const struct field *row = &f->type->rows[i];

            if ((row->presence & FIELD_PRESENCE_MASK) == FIELD_REQUIRED && row->shape == FIELD_ONE)
                set_value(row, member_of(row, value), SHORT);
        }
    }
}

/* --- One member */

static void clear(const struct field *f, void *member)
{
    struct field row = *f;
    struct any_list held = { 0 };
    size_t size = f->shape == FIELD_POINTER ? sizeof(void *) : sizeof(held);

    row.offset = 0;
    memcpy(&held, member, size);
    fields_deinit(&(struct fields){ .rows = &row, .count = 1, .size = sizeof(held) }, &held);
    memset(member, 0, size);
}

static void *add_value(const struct field *f, void *member)
{
    struct any_list *list = member;
    char key[16], *item;

    if (f->shape == FIELD_POINTER)
        item = *(void **)member = calloc(1, f->size);
    else
        item = fields_list_add(&list->items, &list->count, f->stride);
    assert_non_null(item);
    if (f->shape == FIELD_MAP) { /* after all others */
        (void)snprintf(key, sizeof(key), "z%06zu", list->count);
        *(char **)(void *)item = strdup(key);
        item += sizeof(char *);
    }
    set_value(f, item, f->kind == FIELD_ENUM ? EMPTY : SHORT);
    return item;
}

static void *first_value(const struct field *f, void *member)
{
    const struct any_list *list = member;

    if (f->shape == FIELD_ONE)
        return member;
    if (f->shape == FIELD_POINTER)
        return *(void **)member != NULL ? *(void **)member : add_value(f, member);
    if (list->count == 0)
        return add_value(f, member);
    return (char *)list->items + (f->shape == FIELD_MAP ? sizeof(char *) : 0);
}

static void set_shape(const struct field *f, void *member, size_t variant)
{
    if (variant <= ONE_EMPTY)
        clear(f, member);
    if (variant == ONE_EMPTY)
        (void)add_value(f, member);
    while (variant >= FULL &&
           ((struct any_list *)member)->count < f->count_max + (variant == OVERFULL))
        (void)add_value(f, member);
}

static size_t count_of_shape(const struct field *f)
{
    return f->shape == FIELD_ONE ? 0 : f->shape == FIELD_POINTER ? FULL : SHAPE_VARIANTS;
}

static size_t count_of_type(const struct fields *type, enum sweep_form form);

static size_t count_of_member(const struct field *f, enum sweep_form form)
{
    size_t count = count_of_shape(f);

    if (form == SWEEP_JSON && f->json == NULL)
        return 0;
    if (f->kind == FIELD_STRUCT)
        return count + count_of_type(f->type, form);
    if (f->kind == FIELD_BOOL || f->kind == FIELD_ID || f->kind == FIELD_FIXED)
        return count + 2;
    return count + (f->kind == FIELD_ENUM ? f->names->count : VALUE_VARIANTS);
}

static size_t count_of_type(const struct fields *type, enum sweep_form form)
{
    size_t count = 0;

    for (uint32_t i = 0; i < type->count; i++)
        count += count_of_member(&type->rows[i], form);
    return count;
}

static void vary(const struct fields *type, void *object, enum sweep_form form, size_t number)
{
    const struct field *f = type->rows;
    size_t len = strlen(sweep_case);

    for (; number >= count_of_member(f, form); f++)
        number -= count_of_member(f, form);
    (void)snprintf(sweep_case + len, sizeof(sweep_case) - len, ".%s#%zu", f->name, number);
    if (number < count_of_shape(f))
        set_shape(f, member_of(f, object), number);
    else if (f->kind == FIELD_STRUCT)
        vary(f->type, first_value(f, member_of(f, object)), form, number - count_of_shape(f));
    else
        set_value(f, first_value(f, member_of(f, object)), number - count_of_shape(f));
}

/* --- All members */

static bool transfer(const struct fields *type, const void *from, enum sweep_form form, void *to)
{
    struct errmsg why = { "" };
    struct buf text;
    bool is_read;

    buf_init(&text, 16 * MIB);
    if (form == SWEEP_JSON)
        is_read = fields_to_json_text(type, from, FIELDS_JSON_SECRETS, &text) == 0 &&
                  fields_from_json_text(type, buf_slice(&text), FIELDS_JSON_PLAIN, to, &why) == 0;
    else
        is_read = fields_encode(type, from, &text, &why) == 0 &&
                  fields_decode(type, buf_slice(&text), to, &why) == 0;
    buf_deinit(&text);
    return is_read;
}

/* Many variants are equal: 0 is often also the least value. */
static bool is_new(uint64_t hash, uint64_t *seen, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (seen[i] == hash)
            return false;
    seen[count] = hash;
    return true;
}

size_t sweep(const struct fields *type, const void *base, enum sweep_form form,
             void (*use)(const void *variant))
{
    void *written = malloc(type->size), *read = malloc(type->size);
    size_t used = 0, count = count_of_type(type, form);
    uint64_t *seen = calloc(count, sizeof(*seen));

    assert_true(written != NULL && read != NULL && seen != NULL);
    for (size_t number = 0; number < count; number++) {
        (void)snprintf(sweep_case, sizeof(sweep_case), "%s", type->name);
        assert_int_equal(fields_copy(type, base, written), 0);
        vary(type, written, form, number);
        if (transfer(type, written, form, read)) {
            if (is_new(fields_hash(type, read), seen, used)) {
                use(read);
                used++;
            }
            fields_deinit(type, read);
        }
        fields_deinit(type, written);
    }
    sweep_case[0] = '\0';
    free(seen);
    free(written);
    free(read);
    return used;
}
