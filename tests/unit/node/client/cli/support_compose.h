/* tests/unit/node/client/cli/support_compose.h - Runs tables of Compose projects, each with its tree of values or a message. */
#ifndef TESTS_UNIT_NODE_CLIENT_CLI_SUPPORT_COMPOSE_H
#define TESTS_UNIT_NODE_CLIENT_CLI_SUPPORT_COMPOSE_H

#include <errno.h>
#include <stdio.h>

#include "base/unconst.h"
#include "node/client/stack/compose/project.h"
#include "tests/support/unit.h"

struct row {
    const char *a;    /* the usual file, in the working directory */
    const char *tree; /* without blanks and quotes, and with ~ for null; NULL: it is not compared */
    const char *refusal; /* a part of the error; NULL: the project loads */
    const char *warning; /* a part of the warnings; NULL: there is none */
    const char *name;
    const char *files[6][2];                           /* further paths, each with its text */
    const char *given[3], *env_files[3], *profiles[3]; /* from the command line */
    const char *dir;                                   /* NULL: /app */
    const char *override;
    enum compose_reading reading;
    int error; /* of every other path; 0: -ENOENT */
};

struct fixture {
    const struct row *row;
    struct compose c;
    struct compose_project project;
    char warnings[2048];
};

/* A ^ stands for a NUL. */
static inline int read_file(void *ctx, const char *path, struct buf *out)
{
    const struct fixture *f = ctx;
    const size_t len = strlen(f->c.host.dir);
    const char *text = NULL;

    if (strncmp(path, f->c.host.dir, len) == 0 && strcmp(path + len, "/a") == 0)
        text = f->row->a;
    for (size_t i = 0; i < ARRAY_LEN(f->row->files); i++)
        if (f->row->files[i][0] != NULL && strcmp(f->row->files[i][0], path) == 0)
            text = f->row->files[i][1];
    if (text == NULL)
        return f->row->error != 0 ? f->row->error : -ENOENT;
    assert_int_equal(buf_append_str(out, text), 0);
    if (strchr(text, '^') != NULL)
        out->ptr[strcspn(text, "^")] = '\0';
    return 0;
}

static inline void keep_warning(void *ctx, const char *text)
{
    struct fixture *f = ctx;
    const size_t len = strlen(f->warnings);

    (void)snprintf(f->warnings + len, sizeof(f->warnings) - len, "%s\n", text);
}

static inline struct str_list list_of(const char *const *texts)
{
    struct str_list list = { .items = unconst(texts) };

    while (texts[list.count] != NULL)
        list.count++;
    return list;
}

/* Only `memory` bytes of the limit are left. The caller ends f->c. */
static inline int load(struct fixture *f, const struct row *row, size_t memory)
{
    static const char *const environment[] = { "SET=shell", "EMPTY=",     "BARE",
                                               "A_1=x",     "LATIN=\xe9", NULL };
    const struct compose_request request = { .files = list_of(row->given),
                                             .usual_file = row->a == NULL ? NULL : "a",
                                             .override_file = row->override,
                                             .env_files = list_of(row->env_files),
                                             .profiles = list_of(row->profiles),
                                             .environment = unconst(environment),
                                             .reading = row->reading };

    *f = (struct fixture){ .row = row };
    compose_init(&f->c, &(struct compose_host){ row->dir == NULL ? "/app" : row->dir, f, read_file,
                                                keep_warning });
    f->c.expanded_len = COMPOSE_MEMORY_MAX - memory;
    return compose_load(&f->c, &request, &f->project);
}

static inline void print_tree(const struct compose_value *v, FILE *out)
{
    static const char *const before[] = { "~", "", "[", "{" }, *const after[] = { "", "", "]",
                                                                                  "}" };
    size_t count = 0;

    (void)fprintf(out, "%s%s", before[v->kind], v->text);
    COMPOSE_EACH (entry, v) {
        (void)fputs(count++ == 0 ? "" : ",", out);
        if (v->kind == COMPOSE_MAP)
            (void)fprintf(out, "%s:", entry->key);
        print_tree(entry, out);
        assert_int_equal(entry == v->last, entry->next == NULL);
    }
    assert_int_equal(v->count, count);
    (void)fputs(after[v->kind], out);
}

static inline bool says(const char *text, const char *part)
{
    return part == NULL ? *text == '\0' : strstr(text, part) != NULL;
}

static inline void expect_outcome(const struct fixture *f, int rc)
{
    const struct row *row = f->row;
    char error[sizeof(f->c.why.text) + 2] = "", tree[1024] = "";

    if (f->c.why.text[0] != '\0') /* so that a row can ask for its start or end */
        (void)snprintf(error, sizeof(error), "\n%s\n", f->c.why.text);
    if (rc == 0 && row->tree != NULL) {
        FILE *out = fmemopen(tree, sizeof(tree) - 1, "w");

        print_tree(f->project.root, out);
        (void)fclose(out);
    }
    if ((row->refusal == NULL ? rc != 0 : rc >= 0) || !says(error, row->refusal) ||
        !says(f->warnings, row->warning) || (row->tree != NULL && strcmp(tree, row->tree) != 0))
        fail_msg("%.300s\ngave %d: %s %s %s", row->a == NULL ? "" : row->a, rc, tree, error,
                 f->warnings);
    if (row->name != NULL)
        assert_string_equal(f->project.name, row->name);
}

static inline void check(const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct fixture f;
        const int rc = load(&f, &rows[i], COMPOSE_MEMORY_MAX);

        expect_outcome(&f, rc);
        compose_deinit(&f.c);
    }
}

#endif /* TESTS_UNIT_NODE_CLIENT_CLI_SUPPORT_COMPOSE_H */
