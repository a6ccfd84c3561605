/* Prints rows in aligned columns, or as lines of JSON. */
#include "node/client/cli/output/listing.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/slice.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/terminal.h"

#define GAP          3
#define NARROW_GAP   2
#define SHORT_ID_LEN 12
#define INDENT       "    "

void listing_init(struct listing *t, const char *const *titles)
{
    *t = (struct listing){ .titles = titles };
    while (titles[t->column_count] != NULL)
        t->column_count++;
    CHECK(t->column_count <= LISTING_COLUMNS_MAX);
}

void listing_deinit(struct listing *t)
{
    str_list_clear(&t->cells);
}

void listing_add(struct listing *t, const char *text)
{
    if (str_list_append(&t->cells, str_or_empty(text)) == 0)
        return;
    (void)fputs("shoal: out of memory\n", stderr);
    exit(1);
}

void listing_addf(struct listing *t, const char *format, ...)
{
    char text[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    listing_add(t, text);
}

struct layout {
    size_t width[LISTING_COLUMNS_MAX];  /* 0: the column's cells stand below their rows */
    size_t filled[LISTING_COLUMNS_MAX]; /* cells that are not empty */
    size_t gap;
};

static struct layout measure(const struct listing *t, size_t gap)
{
    struct layout l = { .gap = gap };

    for (size_t c = 0; c < t->column_count; c++) {
        l.width[c] = printable_width(t->titles[c]);
        for (size_t i = c; i < t->cells.count; i += t->column_count) {
            l.width[c] = MAX(l.width[c], printable_width(t->cells.items[i]));
            l.filled[c] += t->cells.items[i][0] != '\0';
        }
    }
    return l;
}

static bool fits(const struct layout *l, size_t columns)
{
    size_t total = 0;

    for (size_t c = 0; c < ARRAY_LEN(l->width); c++)
        total += l->width[c] > 0 ? l->width[c] + l->gap : 0;
    return columns == 0 || total <= columns + l->gap;
}

/* Every command takes the beginning of an ID for the whole. */
static void shorten(const char *title, char *text)
{
    size_t len = strspn(text, "0123456789abcdefghijklmnopqrstuvwxyz");
    char *digest = strstr(text, "@sha256:");

    if (strcmp(title, "ID") == 0 && len > SHORT_ID_LEN)
        memmove(text + SHORT_ID_LEN, text + len, strlen(text + len) + 1);
    else if (strcmp(title, "IMAGE") == 0 && digest != NULL)
        *digest = '\0';
}

/* Takes out the column that frees the most room for each line that it adds. Those that name a row stay. */
static bool take_column_out(const struct listing *t, struct layout *l)
{
    size_t best = 0;

    for (size_t c = strcmp(t->titles[0], "ID") == 0 ? 2 : 1; c < t->column_count; c++)
        if (l->width[c] > 0 &&
            (best == 0 || l->width[c] * l->filled[best] >= l->width[best] * l->filled[c]))
            best = c;
    if (best > 0)
        l->width[best] = 0;
    return best > 0;
}

static void print_row(const struct layout *l, const char *const *cells, size_t count)
{
    size_t padding = 0;

    for (size_t c = 0; c < count; c++) {
        if (l->width[c] == 0)
            continue;
        (void)printf("%*s", (int)padding, "");
        printable_put(cells[c], stdout);
        padding = l->width[c] - printable_width(cells[c]) + l->gap;
    }
    (void)putchar('\n');
}

static void print_below(const char *title, char *text, size_t columns)
{
    size_t used = strlen(INDENT ":") + strlen(title);

    (void)printf(INDENT "%s:", title);
    for (const char *word = strsep(&text, " "); word != NULL; word = strsep(&text, " ")) {
        size_t width = printable_width(word);
        bool breaks = used + 1 + width > columns;

        (void)fputs(breaks ? "\n" INDENT : " ", stdout);
        printable_put(word, stdout);
        used = (breaks ? strlen(INDENT) : used + 1) + width;
    }
    (void)putchar('\n');
}

static struct layout narrow(struct listing *t, size_t columns)
{
    struct layout whole, l;

    for (size_t c = 0; c < t->column_count; c++)
        for (size_t i = c; i < t->cells.count; i += t->column_count)
            shorten(t->titles[c], t->cells.items[i]);
    l = whole = measure(t, NARROW_GAP);
    while (!fits(&l, columns) && take_column_out(t, &l))
        continue;
    for (size_t c = 0; c < t->column_count;
         c++) { /* the last may have made room for an earlier one */
        struct layout wider = l;

        wider.width[c] = whole.width[c];
        if (l.filled[c] > 0 && fits(&wider, columns))
            l = wider;
    }
    return l;
}

static void print_aligned(struct listing *t, size_t columns)
{
    struct layout l = measure(t, GAP);

    if (!fits(&l, columns))
        l = narrow(t, columns);
    print_row(&l, t->titles, t->column_count);
    for (size_t row = 0; row + t->column_count <= t->cells.count; row += t->column_count) {
        char **cells = t->cells.items + row;

        print_row(&l, (const char *const *)cells, t->column_count);
        for (size_t c = 0; c < t->column_count; c++)
            if (l.width[c] == 0 && cells[c][0] != '\0')
                print_below(t->titles[c], cells[c], columns);
    }
}

static void print_json(const struct listing *t)
{
    for (size_t row = 0; row + t->column_count <= t->cells.count; row += t->column_count) {
        json_auto_t *object = json_object();
        char *text;

        for (size_t c = 0; c < t->column_count; c++)
            (void)json_object_set_new(object, t->titles[c], json_string(t->cells.items[row + c]));
        text = json_dumps(object, JSON_COMPACT);
        if (text != NULL)
            (void)puts(text);
        free(text);
    }
}

void listing_print(struct listing *t, enum listing_format format)
{
    switch (format) {
    case LISTING_ALIGNED:
        print_aligned(t, terminal_columns(STDOUT_FILENO));
        return;
    case LISTING_JSON:
        print_json(t);
        return;
    case LISTING_QUIET:
        for (size_t i = 0; i < t->cells.count; i += t->column_count) {
            printable_put(t->cells.items[i], stdout);
            (void)putchar('\n');
        }
        return;
    }
}
