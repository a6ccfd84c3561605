/* tests/unit/node/client/cli/support_stack_file.h - Runs tables of compose files, each with a part of its stack or a message. */
#ifndef TESTS_UNIT_NODE_CLIENT_CLI_SUPPORT_STACK_FILE_H
#define TESTS_UNIT_NODE_CLIENT_CLI_SUPPORT_STACK_FILE_H

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/unconst.h"
#include "node/client/stack/file/file.h"
#include "node/client/stack/file/stack.h"
#include "node/client/stack/plan/warnings.h"
#include "tests/support/unit.h"

#define WEB(keys) "services:\n  web:\n    image: web\n    " keys "\n"
#define SPEC      "services.s_web."
#define CONTAINER SPEC STACK_CONTAINER "."

struct row {
    const char *a, *b;           /* -c a -c b */
    const char *dotenv, *other;  /* .env and sub/other */
    const char *path, *expected; /* JSON with ' for "; no path: the files are refused */
    const char *message;         /* a part of what is printed; NULL: nothing is */
    bool is_unnamed;             /* no -c; the usual file is a */
    bool has_override;           /* b is its override file */
    bool is_compose;             /* it is read as Compose does */
    bool prints_one_line;
};

static inline int read_file(void *ctx, const char *path, struct buf *out)
{
    const struct row *row = ctx;
    const char *const files[][2] = { { "/app/a", row->a },
                                     { "/app/b", row->b },
                                     { "/app/.env", row->dotenv },
                                     { "/app/sub/other", row->other } };

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (files[i][1] != NULL && strcmp(files[i][0], path) == 0)
            return buf_append_str(out, files[i][1]);
    return -ENOENT;
}

static inline void warn(UNUSED void *ctx, const char *text)
{
    (void)stack_report("%s", text);
}

static inline json_t *parse(const char *text)
{
    char *copy = strdup(text);
    json_t *json;

    for (char *c = copy; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    json = json_loads(copy, JSON_DECODE_ANY, NULL);
    free(copy);
    assert_non_null(json);
    return json;
}

static inline void expect_json(const json_t *json, const char *text)
{
    json_t *expected = parse(text);

    if (!json_equal(json == NULL ? json_null() : json, expected))
        fail_msg("expected %s, got %s", text, json_dumps(json, JSON_ENCODE_ANY));
    json_decref(expected);
}

static inline json_t *load(const struct row *row)
{
    char *names[] = { (char[]){ "a" }, (char[]){ "b" } }, printed[4096] = "";
    char *environment[] = { (char[]){ "SET=shell" }, (char[]){ "EMPTY=" }, NULL };
    const struct compose_host host = { "/app", unconst(row), read_file, warn };
    const struct compose_request request = {
        .name = "s",
        .files = { .items = names, .count = row->is_unnamed ? 0 : 1 + (row->b != NULL) },
        .usual_file = "a",
        .override_file = row->has_override ? "b" : NULL,
        .reading = row->is_compose ? COMPOSE_AS_COMPOSE : COMPOSE_AS_SWARM,
        .environment = environment
    };
    FILE *errors = stderr;
    json_t *stack;

    stderr = fmemopen(printed, sizeof(printed) - 1, "w");
    stack = stack_read_counting_warnings(&host, &request);
    (void)fclose(stderr);
    stderr = errors;
    if (row->message == NULL ? printed[0] != '\0' : strstr(printed, row->message) == NULL)
        fail_msg("%s\nprinted '%s'", row->a, printed);
    if (row->prints_one_line && strchr(printed, '\n') != strrchr(printed, '\n'))
        fail_msg("%s\nprinted several lines: '%s'", row->a, printed);
    return stack;
}

static inline void check(const struct row *rows, size_t count)
{
    for (const struct row *row = rows; row < rows + count; row++) {
        json_t *stack = load(row);

        assert_int_equal(stack != NULL, row->path != NULL);
        if (row->path != NULL)
            expect_json(at(stack, row->path), row->expected);
        json_decref(stack);
    }
}

#endif /* TESTS_UNIT_NODE_CLIENT_CLI_SUPPORT_STACK_FILE_H */
