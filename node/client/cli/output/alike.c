/* Gathers texts that tell the same about different volumes, services or stacks. */
#include "node/client/cli/output/alike.h"

#include <ctype.h>
#include <string.h>

#include "base/buf.h"
#include "base/units.h"
#include "node/client/cli/output/printable.h"

#define NAMES_MAX    16 /* in the texts of one member; further ones count as differences */
#define OTHERS_SHOWN 3

struct names {
    struct slice items[NAMES_MAX];
    size_t count;
};

static bool is_in_word(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '-';
}

/* Returns the word at `text`, which may be empty. A dot counts only within it. */
static struct slice word_at(const char *text)
{
    size_t len = 0;

    while (is_in_word(text[len]) || (len > 0 && text[len] == '.' && is_in_word(text[len + 1])))
        len++;
    return slice_of(text, len);
}

static bool is_among(struct slice word, const char *const *words)
{
    for (; *words != NULL; words++)
        if (slice_equal(word, slice_of_str(*words)))
            return true;
    return false;
}

/* A name follows its kind, except in "the volume has" and "shoal volume status". */
static void find_names(const char *text, struct names *out)
{
    static const char *const kinds[] = { "volume", "service", "stack", NULL };
    static const char *const no_kind_after[] = { "the",  "a",  "this",  "that", "its",
                                                 "each", "no", "shoal", NULL };
    struct slice last = { 0 }, before_last = { 0 };

    while (*text != '\0' && out->count < NAMES_MAX) {
        const struct slice word = word_at(text);

        if (word.len == 0) {
            if (*text++ != ' ')
                last = word;
            continue;
        }
        if (is_among(last, kinds) && !is_among(before_last, no_kind_after))
            out->items[out->count++] = word;
        before_last = last;
        last = word;
        text += word.len;
    }
}

/* The parts of a stack begin with its name. */
static bool is_particular(struct slice word, const struct names *names)
{
    for (size_t i = 0; i < names->count; i++) {
        const struct slice name = names->items[i];

        if (word.len >= name.len && slice_equal(slice_of(word.ptr, name.len), name) &&
            (word.len == name.len || word.ptr[name.len] == '_'))
            return true;
    }
    return isdigit(word.ptr[0]);
}

static void append_masked(struct buf *key, const char *text, const struct names *names)
{
    struct slice last = { 0 };

    while (*text != '\0') {
        const struct slice word = word_at(text), part = slice_of(text, MAX(word.len, (size_t)1));
        const bool is_node = slice_equal(last, slice_of_str("node"));

        if (word.len > 0 && !is_node && is_particular(word, names))
            buf_put_byte(key, '*');
        else
            buf_put(key, part.ptr, part.len);
        last = word.len > 0 ? word : last;
        text += part.len;
    }
    buf_put_byte(key, '\n');
}

/* Returns NULL if the member is like no other. */
static json_t *join_group(json_t *groups, const char *name, const char *const *texts)
{
    struct names names = { .items = { slice_of_str(str_or_empty(name)) },
                           .count = !str_is_empty(name) };
    json_t *group = NULL;
    struct buf key;

    for (size_t i = 0; texts[i] != NULL; i++)
        find_names(texts[i], &names);
    buf_init(&key, MIB);
    for (size_t i = 0; texts[i] != NULL; i++)
        append_masked(&key, texts[i], &names);
    buf_put_byte(&key, '\0');
    if (names.count > 0 && buf_error(&key) == 0) {
        const char *text = (const char *)buf_slice(&key).ptr;

        if (json_object_get(groups, text) == NULL)
            (void)json_object_set_new_nocheck(groups, text, json_array());
        group = json_object_get(groups, text);
    }
    buf_deinit(&key);
    return json_array_append_new(group, json_stringn_nocheck((const char *)names.items[0].ptr,
                                                             names.items[0].len)) < 0
               ? NULL
               : group;
}

void alike_init(struct alike *a)
{
    *a = (struct alike){ json_object(), json_array(), 0 };
}

void alike_deinit(struct alike *a)
{
    json_decref(a->groups);
    json_decref(a->firsts);
}

void alike_add(struct alike *a, const char *name, const char *const *texts)
{
    json_t *group;

    if (json_array_size(a->firsts) !=
        a->count++) /* memory has run out, and the numbers would be wrong */
        return;
    group = texts == NULL ? NULL : join_group(a->groups, name, texts);
    (void)json_array_append(a->firsts, group == NULL                 ? json_null()
                                       : json_array_size(group) == 1 ? group
                                                                     : json_false());
}

bool alike_is_repetition(const struct alike *a, size_t member)
{
    const json_t *first = json_array_get(a->firsts, member);

    return json_is_false(first);
}

void alike_print_others(const struct alike *a, size_t member, FILE *out)
{
    const json_t *group = json_array_get(a->firsts, member);
    const size_t count = json_array_size(group), end = MIN(count, (size_t)OTHERS_SHOWN + 1);

    if (count < 2)
        return;
    for (size_t i = 1; i < end; i++)
        printable_printf(out, "%s%s", i == 1 ? "    likewise: " : ", ",
                         json_string_value(json_array_get(group, i)));
    if (count > end)
        (void)fprintf(out, " and %zu more", count - end);
    (void)fputc('\n', out);
}

void alike_fold_rows(struct listing *t, size_t from)
{
    const size_t columns = t->column_count;
    struct listing folded;
    struct alike rows;

    alike_init(&rows);
    for (size_t first = 0; first < t->cells.count; first += columns) {
        const char *texts[LISTING_COLUMNS_MAX + 1] = { NULL };

        for (size_t i = from; i < columns; i++)
            texts[i - from] = t->cells.items[first + i];
        alike_add(&rows, t->cells.items[first], texts);
    }
    listing_init(&folded, t->titles);
    for (size_t i = 0; i < t->cells.count; i++) {
        const size_t count = json_array_size(json_array_get(rows.firsts, i / columns));

        if (i % columns == 0 && count > 1)
            listing_addf(&folded, "%s and %zu more", t->cells.items[i], count - 1);
        else if (!alike_is_repetition(&rows, i / columns))
            listing_add(&folded, t->cells.items[i]);
    }
    alike_deinit(&rows);
    listing_deinit(t);
    *t = folded;
}
