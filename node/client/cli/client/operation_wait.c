/* This file has the look (wait.h) that needs only the record of an operation. */
#include "node/client/cli/client/operation_wait.h"

#include <stdarg.h>
#include <string.h>

#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"

struct followed {
    struct invocation *in;
    enum operation_shown shown;
    enum outcome_state good_end;
    char id[OPERATION_ID_LEN_MAX + 1];
    json_t *details; /* an object whose keys are the lines that were printed */
};

static bool is_maintenance(const char *id)
{
    return strncmp(id, "upgrade:", 8) == 0 || strncmp(id, "reboot:", 7) == 0;
}

const char *operation_progress(const json_t *record, char *out, size_t len)
{
    out[0] = '\0';
    if (number_at(record, "Total") > 0)
        (void)snprintf(out, len, "%lld of %lld %s", (long long)number_at(record, "Done"),
                       (long long)number_at(record, "Total"), text_at(record, "Unit"));
    return out;
}

static void show_details(const struct followed *f, const json_t *record, FILE *out)
{
    EACH_ITEM (detail, at(record, "Details")) {
        const char *line = text_at(detail.value, "");

        if (json_object_get(f->details, line) == NULL)
            printable_printf(out, "%s%s\n", out == stderr ? "shoal: " : "",
                             moment_localize(line).text);
        (void)json_object_set(f->details, line, json_true()); /* or it is shown twice */
    }
    (void)fflush(stdout); /* An error may follow. */
}

static void show(struct waiter *w, const struct followed *f, const json_t *record, int status)
{
    char numbers[64], line[OPERATION_TEXT_MAX + 512] = "";
    const struct moment_message message = moment_localize(text_at(record, "Message"));
    const char *parts[] = { f->id, text_at(record, "State"), text_at(record, "Phase"),
                            operation_progress(record, numbers, sizeof(numbers)), message.text };

    if (f->shown < (status == EXIT_ERROR ? SHOWS_FAILURE
                    : status == EXIT_OK  ? SHOWS_RESULT
                                         : SHOWS_PROGRESS)) {
        /* `f->shown` suppresses this status line. But the details tell the user what is holding the
         * operation up, so still print them with SHOWS_RESULT, or if the operation reports an
         * error. */
        if (f->shown == SHOWS_RESULT || at(record, "Error") != NULL)
            show_details(f, record, stderr);
        return;
    }
    for (size_t i = f->shown == SHOWS_RECORD ? 0 : ARRAY_LEN(parts) - 1; i < ARRAY_LEN(parts); i++)
        if (parts[i][0] != '\0')
            (void)snprintf(line + strlen(line), sizeof(line) - strlen(line), "%s%s",
                           line[0] == '\0' ? "" : ": ", parts[i]);
    if (is_maintenance(f->id)) /* Its details are steps, which come before the end. */
        show_details(f, record, stdout);
    if (status == EXIT_ERROR)
        printable_printf(stderr, "shoal: %s\n", line);
    else if (line[0] != '\0')
        wait_say(w, "%s", line);
    show_details(f, record, status == EXIT_ERROR ? stderr : stdout);
}

static int look(struct waiter *w)
{
    struct followed *f = w->ctx;
    json_auto_t *record = wait_get(w, "/operations/%.1024s", in_url(f->in, f->id).text);
    int state, status;

    if (record == NULL)
        return EXIT_ERROR;
    /* An ID without its instance must not come to mean a later operation. */
    (void)snprintf(f->id, sizeof(f->id), "%s", text_at(record, "ID"));
    if (enum_parse(&outcome_state_names, text_at(record, "State"), &state) < 0)
        state = OUTCOME_UNKNOWN;
    status = state == (int)f->good_end ? EXIT_OK : wait_exit_status((enum outcome_state)state);
    show(w, f, record, status);
    return status;
}

static int follow(struct followed *f, bool detaches)
{
    json_auto_t *details = json_object();

    f->details = details;
    return wait_for(
        &(struct waiter){ f->in->client, look, f, detaches, .may_reboot = is_maintenance(f->id) },
        "%s", f->id);
}

int operation_wait(struct invocation *in, enum operation_shown shown, bool detaches,
                   const char *format, ...)
{
    struct followed f = { .in = in, .shown = shown, .good_end = OUTCOME_DONE };
    va_list args;

    va_start(args, format);
    (void)vsnprintf(f.id, sizeof(f.id), format, args);
    va_end(args);
    return follow(&f, detaches);
}

int operation_await_return(struct invocation *in, const char *id, enum outcome_state end,
                           bool detaches)
{
    struct followed f = { .in = in, .shown = SHOWS_PROGRESS, .good_end = end };

    (void)snprintf(f.id, sizeof(f.id), "%s", id);
    return follow(&f, detaches);
}
