#include "tests/unit/node/manager/support_explain.h"

#include <source_dir.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/support/unit.h"

#define SENTENCES    SOURCE_DIR "/tests/unit/node/manager/sentences.txt"
#define LINES_MAX    128
#define LINE_LEN_MAX 2048

struct service_why explain(struct world *w, const struct id *service)
{
    struct service_why why = { 0 };

    assert_int_equal(explain_service(w->store, w->now.wall, service, &why), 0);
    return why;
}

/* --- The file of sentences */

static char lines[LINES_MAX][LINE_LEN_MAX];
static size_t line_count;

static void read_lines(void)
{
    FILE *f = fopen(SENTENCES, "r");

    assert_non_null(f);
    line_count = 0;
    while (line_count < LINES_MAX && fgets(lines[line_count], LINE_LEN_MAX, f) != NULL) {
        lines[line_count][strcspn(lines[line_count], "\n")] = '\0';
        line_count++;
    }
    (void)fclose(f);
}

static void write_lines(void)
{
    FILE *f = fopen(SENTENCES, "w");

    assert_non_null(f);
    for (size_t i = 0; i < line_count; i++)
        (void)fprintf(f, "%s\n", lines[i]);
    assert_int_equal(fclose(f), 0);
}

static char *find_line(const char *name)
{
    size_t len = strlen(name);

    for (size_t i = 0; i < line_count; i++)
        if (strncmp(lines[i], name, len) == 0 && lines[i][len] == ':')
            return lines[i];
    return NULL;
}

void assert_sentence(const char *name, const char *sentence)
{
    char wanted[LINE_LEN_MAX], *line;

    read_lines();
    line = find_line(name);
    (void)snprintf(wanted, sizeof(wanted), "%s: %s", name, sentence);
    if (getenv("REWRITE") != NULL) {
        assert_true(line != NULL || line_count < LINES_MAX);
        (void)snprintf(line != NULL ? line : lines[line_count++], LINE_LEN_MAX, "%s", wanted);
        write_lines();
        return;
    }
    assert_string_equal(wanted, line == NULL ? "no such line: run the test with REWRITE=1" : line);
}

/* --- Reasons */

void assert_why(struct world *w, const struct id *service, enum why_code code, const char *name)
{
    struct service_why why = explain(w, service);
    const struct why_reason_list *list = why.slots.count > 0 ? &why.slots : &why.reasons;

    assert_true(list->count > 0);
    assert_string_equal(enum_text(&why_code_names, (int)list->items[0].code),
                        enum_text(&why_code_names, (int)code));
    assert_sentence(name, list->items[0].message);
    fields_deinit(&service_why_type, &why);
}

void assert_converged(struct world *w, const struct id *service)
{
    struct service_why why = explain(w, service);

    assert_true(why.as_desired);
    assert_int_equal(why.reasons.count + why.slots.count, 0);
    assert_sentence("converged", why.message);
    fields_deinit(&service_why_type, &why);
}

void report_cause(struct world *w, const struct task *t, enum task_state state, const char *err,
                  enum task_cause cause)
{
    struct reported row = { .task_id = t->id };
    struct report r = { .sequence = 1, .tasks = { .items = &row, .count = 1 } };
    char *text = err == NULL ? NULL : strdup(err);

    row.status = (struct task_status){
        .state = state, .timestamp = w->now.wall, .err = text, .cause = cause
    };
    assert_int_equal(control_reported(w->control, &t->node_id, &r, w->now), 0);
    free(text);
    (void)world_settle(w);
}

void report(struct world *w, const struct task *t, enum task_state state, const char *err)
{
    report_cause(w, t, state, err, TASK_CAUSE_UNKNOWN);
}

void run_all(struct world *w)
{
    world_agents(w);
    world_agents(w);
}
