/* Reads and prints the members of any object, by its table of fields. */
#include "tests/scenario/node/manager/storage/notation.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/time/time_text.h"

#define WORD_MAX     256
#define TERMS_MAX    64
#define NEW_IDS_MAX  32
#define SKIPPED_MAX  4 /* members that a path may leave out in one place */
#define LONG_TEXT    2000
#define NAME_PADDING "0000000000000000000000000"

struct any_list {
    char *items;
    size_t count;
};

const char *present_row = "";

static struct {
    char name[32], settings[512];
} terms[TERMS_MAX];
static size_t term_count;

static struct id new_ids[NEW_IDS_MAX];
static size_t new_id_count;

void text_add(struct text *t, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    t->len += (size_t)vsnprintf(t->chars + t->len, sizeof(t->chars) - t->len, format, args);
    va_end(args);
    CHECK(t->len < sizeof(t->chars));
}

void give_up(const char *format, ...)
{
    va_list args;

    (void)fprintf(stderr, "%s\n    ", present_row);
    va_start(args, format);
    (void)vfprintf(stderr, format, args);
    va_end(args);
    (void)fputc('\n', stderr);
    abort();
}

/* --- Ids and times */

struct id id_named(const char *name)
{
    struct id id = { NAME_PADDING };

    memcpy(id.text, name, MIN(strlen(name), (size_t)ID_LEN));
    return id;
}

void id_print(struct text *out, const struct id *id)
{
    const char *padding = strstr(id->text, "0000000000");
    size_t i = 0;

    if (padding != NULL) {
        text_add(out, "%.*s", (int)(padding - id->text), id->text);
        return;
    }
    while (i < new_id_count && !id_equal(&new_ids[i], id))
        i++;
    CHECK(i < NEW_IDS_MAX);
    new_ids[i] = *id;
    new_id_count = MAX(new_id_count, i + 1);
    text_add(out, "new%zu", i + 1);
}

void id_forget_new(void)
{
    new_id_count = 0;
}

void duration_print(struct text *out, int64_t ns)
{
    char text[DURATION_TEXT_MAX];

    duration_format(ns, text);
    if (strstr(text, "h0m0s") != NULL)
        strchr(text, 'h')[1] = '\0';
    else if (strstr(text, "m0s") != NULL)
        strchr(text, 'm')[1] = '\0';
    text_add(out, "%s", text);
}

static int64_t duration_of(const char *text)
{
    int64_t ns;

    if (duration_parse(slice_of_str(text), &ns) < 0)
        give_up("%s is no duration", text);
    return ns;
}

static wall_ns time_of(const char *text)
{
    if (strncmp(text, "now", 3) != 0)
        return duration_of(text);
    return text[3] == '\0' ? NOW : NOW + (text[3] == '-' ? -1 : 1) * duration_of(text + 4);
}

/* --- Settings */

struct reader {
    setting_visitor each;
    void *ctx;
};

void term_define(const char *name, const char *settings)
{
    CHECK(term_count < TERMS_MAX && strlen(settings) < sizeof(terms[0].settings));
    (void)snprintf(terms[term_count].name, sizeof(terms[0].name), "%s", name);
    (void)snprintf(terms[term_count++].settings, sizeof(terms[0].settings), "%s", settings);
}

static const char *term_named(const char *name)
{
    for (size_t i = term_count; i-- > 0;)
        if (strcmp(terms[i].name, name) == 0)
            return terms[i].settings;
    return NULL;
}

/* Copies the text up to one of `ends`, and returns the rest. */
static const char *take(const char *text, const char *ends, char out[WORD_MAX])
{
    size_t len = strcspn(text, ends);

    CHECK(len < WORD_MAX);
    memcpy(out, text, len);
    out[len] = '\0';
    return text + len;
}

/* `path` begins with the names of one or more objects. */
static void visit(const struct reader *r, const char *path, const char *value)
{
    char objects[WORD_MAX], object[WORD_MAX], own[2 * WORD_MAX];
    const char *mark = value == NULL ? NULL : strchr(value, '$');

    path = take(path, ".", objects);
    for (const char *rest = objects; *rest != '\0'; rest += *rest == ',') {
        rest = take(rest, ",", object);
        if (mark != NULL)
            (void)snprintf(own, sizeof(own), "%.*s%s%s", (int)(mark - value), value, object,
                           mark + 1);
        r->each(r->ctx, object, path + (*path == '.'), mark != NULL ? own : value);
    }
}

/* Reads up to the closing brace or the end, and returns the rest. */
static const char *read_block(const struct reader *r, const char *prefix, const char *text)
{
    for (text += strspn(text, " "); *text != '\0' && *text != '}'; text += strspn(text, " ")) {
        char word[WORD_MAX], value[WORD_MAX], path[2 * WORD_MAX];
        bool is_cleared = *text == '!';

        text = take(text + is_cleared, " ={}", word);
        (void)snprintf(path, sizeof(path), "%.200s%s%s", prefix, *prefix == '\0' ? "" : ".", word);
        if (*text == '{') {
            text = read_block(r, path, text + 1);
            if (*text++ != '}')
                give_up("the brace after %s is not closed", word);
        } else if (*text == '=') {
            text = text[1] == '"' ? take(text + 2, "\"", value) + 1 : take(text + 1, " }", value);
            visit(r, path, value);
        } else if (!is_cleared && term_named(word) != NULL) {
            (void)read_block(r, prefix, term_named(word));
        } else {
            visit(r, path, is_cleared ? NULL : "true");
        }
    }
    return text;
}

void settings_read(const char *settings, setting_visitor each, void *ctx)
{
    if (*read_block(&(struct reader){ each, ctx }, "", settings) != '\0')
        give_up("a brace is not opened");
}

/* --- Setting members */

/* Returns the member of `type` that has the name, or that has such a member `depth` levels below. */
static const struct field *way_to(const struct fields *type, const char *name, int depth)
{
    for (const struct field *f = type->rows; f < type->rows + type->count; f++)
        if (depth == 0 ? strcmp(f->name, name) == 0
                       : f->kind == FIELD_STRUCT && f->shape <= FIELD_POINTER &&
                             way_to(f->type, name, depth - 1) != NULL)
            return f;
    return NULL;
}

/* Returns an owned text. `*N` stands for a text of N bytes, and `\n` for the end of a line. */
static char *text_of(const char *value)
{
    size_t len = value[0] == '*' ? strtoull(value + 1, NULL, 10) : 0;
    char *text = calloc(1, len + strlen(value) + 1), *to = text;

    CHECK(text != NULL);
    memset(text, 'x', len);
    for (; len == 0 && *value != '\0'; value++) {
        bool ends_line = value[0] == '\\' && value[1] == 'n';

        *to++ = (char)(ends_line ? '\n' : *value);
        value += ends_line;
    }
    return text;
}

static void clear_value(const struct field *f, void *at)
{
    if (f->kind == FIELD_STRUCT)
        fields_deinit(f->type, at);
    else if (f->kind == FIELD_STR)
        str_clear(at);
    else if (f->kind == FIELD_BYTES)
        bytes_clear(at);
    else
        memset(at, 0, f->size);
}

static void set_value(const struct field *f, void *at, const char *path, const char *value)
{
    char *text;

    if (f->kind == FIELD_STRUCT && *path != '\0') {
        member_set(f->type, at, path, value);
        return;
    }
    if (*path != '\0')
        give_up("%s has no members", f->name);
    if (value == NULL) {
        clear_value(f, at);
        return;
    }
    text = text_of(value);
    if (f->kind == FIELD_BOOL)
        *(bool *)at = true;
    else if (f->kind == FIELD_U32)
        *(uint32_t *)at = (uint32_t)strtoull(text, NULL, 10);
    else if (f->kind == FIELD_U64)
        *(uint64_t *)at = strtoull(text, NULL, 10);
    else if (f->kind == FIELD_I64 || f->kind == FIELD_TIME)
        *(int64_t *)at = time_of(text);
    else if (f->kind == FIELD_ID)
        *(struct id *)at = id_named(text);
    else if (f->kind == FIELD_FIXED)
        memset(at, text[0], f->size);
    else if (f->kind == FIELD_STR)
        CHECK(str_set(at, text) == 0);
    else if (f->kind == FIELD_BYTES)
        CHECK(bytes_set(at, slice_of_str(text)) == 0);
    else if (f->kind != FIELD_ENUM || enum_parse(f->names, text, at) < 0)
        give_up("%s cannot be %s", f->name, text);
    free(text);
}

static void set_pointer(const struct field *f, void **at, const char *path, const char *value)
{
    if (*at == NULL)
        *at = calloc(1, f->size);
    CHECK(*at != NULL);
    set_value(f, *at, path, value);
    if (*path == '\0' && value == NULL) {
        free(*at);
        *at = NULL;
    }
}

/* Texts that a list lacks before the given index are set to their indexes. */
static void set_item(const struct field *f, struct any_list *list, const char *path,
                     const char *value)
{
    char *rest, number[24];
    size_t index = strtoull(path, &rest, 10);

    if (*path == '\0' && value == NULL) {
        while (list->count > 0)
            clear_value(f, list->items + --list->count * f->stride);
        free(list->items);
        list->items = NULL;
        return;
    }
    if (rest == path)
        give_up("%s needs an index", f->name);
    while (list->count <= index) {
        void *item;

        (void)snprintf(number, sizeof(number), "%zu", list->count);
        item = fields_list_add(&list->items, &list->count, f->stride);
        CHECK(item != NULL && (f->kind != FIELD_STR || str_set(item, number) == 0));
    }
    set_value(f, list->items + index * f->stride, rest + (*rest == '.'), value);
}

static void set_key(struct str_map *map, const char *key, const char *value)
{
    char *text = value == NULL ? NULL : text_of(value);

    if (text == NULL)
        str_map_remove(map, key);
    else
        CHECK(str_map_set(map, key, text) == 0);
    free(text);
}

void member_set(const struct fields *type, void *obj, const char *path, const char *value)
{
    char name[WORD_MAX];
    const char *rest = take(path, ".", name);
    const struct field *f = way_to(type, name, 0);
    void *at;

    rest = f != NULL ? rest + (*rest == '.') : path;
    for (int depth = 1; f == NULL && depth <= SKIPPED_MAX; depth++)
        f = way_to(type, name, depth);
    if (f == NULL)
        give_up("a %s has no member %s", type->name, name);
    at = (char *)obj + f->offset;
    if (f->shape == FIELD_ONE)
        set_value(f, at, rest, value);
    else if (f->shape == FIELD_POINTER)
        set_pointer(f, at, rest, value);
    else if (f->shape == FIELD_LIST)
        set_item(f, at, rest, value);
    else
        set_key(at, rest, value);
}

/* --- Printing */

/* Larger than any struct that is printed. */
static const union {
    max_align_t alignment;
    char bytes[4096];
} zeros;

static void print_text(struct text *out, const char *text)
{
    struct id id;

    if (id_parse(slice_of_str(text), &id) == 0)
        id_print(out, &id);
    else if (strlen(text) > LONG_TEXT)
        text_add(out, "*%zu", strlen(text));
    else
        text_add(out, strchr(text, ' ') != NULL ? "\"%s\"" : "%s", text);
}

static void print_time(struct text *out, wall_ns time)
{
    if (time < NOW / 2) {
        duration_print(out, time);
        return;
    }
    text_add(out, "now%s", time == NOW ? "" : time < NOW ? "-" : "+");
    if (time != NOW)
        duration_print(out, time < NOW ? NOW - time : time - NOW);
}

/* Prints nothing for a value that is zero. */
static void print_value(struct text *out, const struct field *f, const void *at)
{
    if (f->kind == FIELD_STRUCT) {
        text_add(out, "{");
        (void)members_print(out, f->type, NULL, at);
        text_add(out, "}");
    } else if (f->kind == FIELD_ENUM) {
        print_text(out, enum_text(f->names, *(const int *)at));
    } else if (memcmp(at, &zeros, f->size) == 0) {
        return;
    } else if (f->kind == FIELD_STR) {
        print_text(out, *(char *const *)at);
    } else if (f->kind == FIELD_U32) {
        text_add(out, "%" PRIu32, *(const uint32_t *)at);
    } else if (f->kind == FIELD_U64) {
        text_add(out, "%" PRIu64, *(const uint64_t *)at);
    } else if (f->kind == FIELD_I64 || f->kind == FIELD_TIME) {
        print_time(out, *(const int64_t *)at);
    } else if (f->kind == FIELD_ID) {
        id_print(out, at);
    } else {
        text_add(out, "true");
    }
}

static void print_member(struct text *out, const struct field *f, const void *at)
{
    const struct any_list *list = at;

    out->len = 0;
    out->chars[0] = '\0';
    if (f->shape == FIELD_ONE)
        print_value(out, f, at);
    else if (f->shape == FIELD_POINTER && *(void *const *)at != NULL)
        print_value(out, f, *(void *const *)at);
    for (size_t i = 0; f->shape >= FIELD_LIST && i < list->count; i++) {
        const char *item = list->items + i * f->stride;

        text_add(out, "%s", i == 0 ? "[" : " ");
        if (f->shape == FIELD_MAP)
            text_add(out, "%s=", *(char *const *)(const void *)item);
        print_value(out, f, f->shape == FIELD_MAP ? item + sizeof(char *) : item);
        text_add(out, "%s", i + 1 == list->count ? "]" : "");
    }
}

/* Prints one member if it has changed, after `space`. */
static bool print_change(struct text *out, const char *space, const struct field *f,
                         const void *before, const void *after)
{
    struct text old, new;

    if (f->kind == FIELD_STRUCT && f->shape <= FIELD_POINTER) {
        const void *from = f->shape == FIELD_ONE ? before : *(void *const *)before;
        const void *to = f->shape == FIELD_ONE ? after : *(void *const *)after;
        size_t count;

        if (from == to || (from != NULL && to != NULL && fields_equal(f->type, from, to)))
            return false;
        new.len = 0;
        new.chars[0] = '\0';
        if (to == NULL || (f->shape == FIELD_ONE && fields_is_zero(f->type, to))) {
            text_add(out, "%s!%s", space, f->name);
            return true;
        }
        count = members_print(&new, f->type, from, to);
        text_add(out, count == 1 && new.chars[0] != '!' ? "%s%s.%s" : "%s%s{%s}", space, f->name,
                 new.chars);
        return true;
    }
    print_member(&old, f, before);
    print_member(&new, f, after);
    if (strcmp(old.chars, new.chars) == 0)
        return false;
    if (new.len == 0 || f->kind == FIELD_BOOL)
        text_add(out, "%s%s%s", space, new.len == 0 ? "!" : "", f->name);
    else
        text_add(out, "%s%s=%s", space, f->name, new.chars);
    return true;
}

size_t members_print(struct text *out, const struct fields *type, const void *before,
                     const void *after)
{
    const char *from = before != NULL ? before : zeros.bytes;
    size_t count = 0;

    CHECK(type->size <= sizeof(zeros));
    for (const struct field *f = type->rows; f < type->rows + type->count; f++)
        count += print_change(out, count == 0 ? "" : " ", f, from + f->offset,
                              (const char *)after + f->offset);
    return count;
}
