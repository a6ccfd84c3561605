/* Runs the tables of one file, and compares each row's outcome with the lines below the row: README.md.
 * With REWRITE=1 it writes the outcomes into the file instead. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/scenario/node/manager/storage/rig.h"

#define INDENT    "    "
#define WIDTH     120
#define FILE_MAX  (256 * 1024)
#define LINES_MAX 1000

struct table {
    struct text given, when;
    struct text first, last; /* outcomes of earlier rows */
};

struct script {
    char text[FILE_MAX];
    char *lines[LINES_MAX + 1];
    size_t count;
};

static void read_script(const char *path, struct script *s)
{
    FILE *file = fopen(path, "r");

    if (file == NULL)
        give_up("cannot read %s", path);
    CHECK(fread(s->text, 1, sizeof(s->text), file) < sizeof(s->text));
    (void)fclose(file);
    for (char *line = s->text, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        if (s->count == LINES_MAX)
            give_up("%s is too long; split it", path);
        *end = '\0';
        s->lines[s->count++] = line;
    }
}

static const char *after(const char *line, const char *prefix)
{
    return strncmp(line, prefix, strlen(prefix)) == 0 ? line + strlen(prefix) : NULL;
}

/* Takes a line that is neither a row nor an outcome. Returns false for a row. */
static bool read_heading(struct table *t, const char *line)
{
    const char *rest;
    char name[32];

    if (line[0] == '\0' || line[0] == '#')
        return true;
    if (strchr(line, '|') != NULL)
        return false;
    if ((rest = after(line, "let ")) != NULL && sscanf(rest, "%31s", name) == 1) {
        term_define(name, rest + strlen(name));
    } else if ((rest = after(line, "when ")) != NULL) {
        *t = (struct table){ 0 };
        text_add(&t->when, "%s", rest);
    } else if ((rest = after(line, "given ")) != NULL) {
        text_add(&t->given, "%s ", rest);
    } else {
        give_up("this is neither a row nor a heading");
    }
    return true;
}

/* Writes an outcome as the file has it: its parts joined, wrapped and indented. */
static void lay_out(struct table *t, const struct text *outcome, struct text *out)
{
    bool is_long = outcome->len > 50;
    const char *rest = is_long && strcmp(outcome->chars, t->first.chars) == 0  ? "as the first\n"
                       : is_long && strcmp(outcome->chars, t->last.chars) == 0 ? "as the last\n"
                                                                               : outcome->chars;
    size_t column = strlen(INDENT);

    text_add(out, INDENT);
    while (*rest != '\0') {
        size_t len = strcspn(rest, " \n"), part = strcspn(rest + len + 1, "\n");
        bool ends_part = rest[len] == '\n';

        text_add(out, "%.*s", (int)len, rest);
        column += len + 1 + ends_part;
        rest += len + 1;
        if (*rest == '\0') {
            text_add(out, "\n");
        } else if (column + (ends_part ? part : strcspn(rest, " \n")) <= WIDTH) {
            text_add(out, "%s", ends_part ? "; " : " ");
        } else {
            text_add(out, "\n" INDENT "%s", ends_part ? "" : "  ");
            column = strlen(INDENT) + (ends_part ? 0 : 2);
        }
    }
    if (t->first.len == 0)
        t->first = *outcome;
    t->last = *outcome;
}

enum mode { COMPARE, REWRITE, WITHOUT_MEMORY };

static void run_row(struct table *t, const char *row, enum mode mode, struct text *out)
{
    const char *own = strchr(row, '|') + 1, *bar = strchr(own, '|');
    const char *action = bar != NULL ? bar + 1 : t->when.chars;
    struct text settings = t->given, outcome;

    text_add(&settings, "%.*s", (int)strcspn(own, "|"), own);
    rig_run(settings.chars, action, &outcome);
    if (mode == WITHOUT_MEMORY)
        rig_run_without_memory(settings.chars, action, outcome.chars);
    lay_out(t, &outcome, out);
}

/* Returns whether every row has its outcome. With REWRITE, writes the script to `file`. */
static bool run_script(const struct script *s, enum mode mode, FILE *file)
{
    static struct table table;
    bool passes = true;

    for (size_t i = 0; i < s->count;) {
        struct text expected = { 0 }, actual = { 0 };

        present_row = s->lines[i++];
        if (!read_heading(&table, present_row))
            run_row(&table, present_row, mode, &actual);
        while (i < s->count && after(s->lines[i], INDENT) != NULL)
            text_add(&expected, "%s\n", s->lines[i++]);
        if (mode == REWRITE) {
            (void)fprintf(file, "%s\n%s", present_row, actual.chars);
        } else if (strcmp(expected.chars, actual.chars) != 0) {
            (void)fprintf(stderr, "%s\n  expected:\n%s  got:\n%s", present_row, expected.chars,
                          actual.chars);
            passes = false;
        }
    }
    return passes;
}

static bool rewrite(const struct script *s, const char *path)
{
    /* A row may end the program, so the file is replaced only after the last one. */
    FILE *scratch = tmpfile(), *file;
    int c;

    CHECK(scratch != NULL);
    (void)run_script(s, REWRITE, scratch);
    if (fseek(scratch, 0, SEEK_SET) < 0)
        give_up("cannot read the scratch file");
    file = fopen(path, "w");
    CHECK(file != NULL);
    while ((c = fgetc(scratch)) != EOF)
        (void)fputc(c, file);
    (void)fclose(scratch);
    return fclose(file) == 0;
}

int main(int argc, char **argv)
{
    static struct script script;

    if (argc != 2)
        give_up("usage: %s FILE", argv[0]);
    rig_define_terms();
    read_script(argv[1], &script);
    if (getenv("REWRITE") != NULL)
        return rewrite(&script, argv[1]) ? 0 : 1;
    return run_script(&script, COMPARE, NULL) && run_script(&script, WITHOUT_MEMORY, NULL) ? 0 : 1;
}
