/* Allocates the texts and lists of a Dockerfile, and keeps the first error. */
#include "runtime/dockerfile/reading.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"

#define MEMORY_MAX (256 * MIB)
#define EFFORT_MAX 200000000

void reading_init(struct reading *r)
{
    *r = (struct reading){ .escape = '\\' };
    arena_init(&r->arena, MEMORY_MAX);
}

void reading_deinit(struct reading *r)
{
    arena_deinit(&r->arena);
}

void reading_fail(struct reading *r, const char *format, ...)
{
    va_list args;

    if (r->err < 0)
        return;
    r->err = ERR_INVALID;
    r->error_line = r->line;
    va_start(args, format);
    (void)vsnprintf(r->why.text, sizeof(r->why.text), format, args);
    va_end(args);
}

void reading_check(struct reading *r, int rc)
{
    if (rc >= 0 || r->err < 0)
        return;
    reading_fail(r,
                 "the Dockerfile needs too much memory; the limits are %d MiB for one value and %d "
                 "MiB for all values",
                 (int)(DOCKERFILE_BYTES_MAX / MIB), (int)(MEMORY_MAX / MIB));
    r->err = rc == ERR_TOO_LARGE ? rc : -ENOMEM;
}

bool reading_spend(struct reading *r, size_t steps)
{
    r->effort += steps;
    if (r->effort > EFFORT_MAX)
        reading_fail(
            r,
            "the Dockerfile takes too long to read; use fewer or shorter variables and patterns");
    return r->err == 0;
}

static void *allocate(struct reading *r, size_t count, size_t size)
{
    void *memory = r->err < 0 ? NULL : arena_alloc(&r->arena, count, size);

    reading_check(r, memory == NULL ? ERR_TOO_LARGE : 0);
    return memory;
}

char *reading_text(struct reading *r, const char *format, ...)
{
    va_list args;
    size_t size;
    char *text;

    va_start(args, format);
    size = (size_t)vsnprintf(NULL, 0, format, args) + 1;
    va_end(args);
    text = allocate(r, size, 1);
    if (text == NULL)
        return unconst("");
    va_start(args, format);
    (void)vsnprintf(text, size, format, args);
    va_end(args);
    return text;
}

char *reading_copy(struct reading *r, const void *bytes, size_t len)
{
    char *text = len == 0 ? NULL : allocate(r, len + 1, 1);

    return text == NULL ? unconst("") : memcpy(text, bytes, len);
}

char *reading_take(struct reading *r, struct buf *text)
{
    char *copy;

    reading_check(r, buf_error(text));
    copy = reading_copy(r, text->ptr, text->len);
    buf_deinit(text);
    return copy;
}

char *reading_join(struct reading *r, const struct str_list *words)
{
    struct buf text;

    buf_init(&text, DOCKERFILE_BYTES_MAX);
    for (size_t i = 0; i < words->count; i++)
        buf_putf(&text, "%s%s", i == 0 ? "" : " ", words->items[i]);
    return reading_take(r, &text);
}

struct str_list reading_split(struct reading *r, const char *text)
{
    struct str_list words = { 0 };

    while (*(text += strspn(text, BLANKS)) != '\0') {
        char *word = reading_copy(r, text, strcspn(text, BLANKS));

        READING_ADD(r, &words, &word);
        text += strcspn(text, BLANKS);
    }
    return words;
}

char *reading_path(struct reading *r, const char *dir, const char *path)
{
    char *whole = reading_text(r, "/%s/%s", path[0] == '/' ? "" : dir, path);
    size_t len = 0;

    if (r->err < 0)
        return whole;
    for (const char *at = whole; *(at += strspn(at, "/")) != '\0';) {
        size_t part = strcspn(at, "/");

        if (part == 2 && strncmp(at, "..", 2) == 0) {
            while (len > 0 && whole[--len] != '/')
                continue;
        } else if (part != 1 || at[0] != '.') {
            memmove(whole + len, at - 1, part + 1);
            len += part + 1;
        }
        at += part;
    }
    whole[MAX(len, 1u)] = '\0';
    if (len > DOCKERFILE_PATH_LEN_MAX)
        reading_fail(r, "the path %.60s... is longer than %d bytes", whole,
                     DOCKERFILE_PATH_LEN_MAX);
    return whole;
}

/* A list has room up to the next power of two. */
void reading_add(struct reading *r, void *items, size_t *count, const void *item, size_t size)
{
    char *old, *all;

    memcpy(&old, items, sizeof(old));
    all = (*count & (*count - 1)) != 0 ? old : allocate(r, MAX(2 * *count, 1u), size);
    if (all == NULL)
        return;
    if (all != old && *count > 0)
        memcpy(all, old, *count * size);
    memcpy(all + (*count)++ * size, item, size);
    memcpy(items, &all, sizeof(all));
}

void reading_add_text(struct reading *r, struct str_list *list, const char *text)
{
    char *copy = reading_copy(r, text, strlen(text));

    READING_ADD(r, list, &copy);
}

const char *text_after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}
