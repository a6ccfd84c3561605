/* This file follows a change of a service. */
#include "node/client/cli/client/service_progress.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/progress_display.h"
#include "node/client/cli/output/terminal.h"

#define QUIET_NS    NS_PER_S /* a shorter wait needs no explanation */
#define REASONS_MAX 8        /* lines; `service why` has all */

static bool is_job(const json_t *service)
{
    return at(service, "Spec.Mode.ReplicatedJob") != NULL ||
           at(service, "Spec.Mode.GlobalJob") != NULL;
}

static bool is_same_reason(const json_t *a, const json_t *b)
{
    return text_is(a, "Code", text_at(b, "Code")) && text_is(a, "Err", text_at(b, "Err"));
}

struct errmsg service_replica_name(const json_t *why, const json_t *reason)
{
    struct errmsg name;

    if (number_at(reason, "Slot") > 0)
        errmsg_set(&name, 0, "%s.%lld", text_at(why, "Name"), (long long)number_at(reason, "Slot"));
    else
        errmsg_set(&name, 0, "%s on %s", text_at(why, "Name"), text_at(reason, "Node"));
    return name;
}

json_t *service_progress_reasons(const json_t *why)
{
    const json_t *slots = at(why, "Places");
    json_t *lines = json_object();

    for (size_t i = 0; i < json_array_size(slots) && json_object_size(lines) < REASONS_MAX; i++) {
        const json_t *first = json_array_get(slots, i);
        size_t count = 0;
        char key[512], others[48] = "";

        (void)snprintf(key, sizeof(key), "%s %s", text_at(first, "Code"), text_at(first, "Err"));
        if (json_object_get(lines, key) != NULL)
            continue;
        for (size_t k = i; k < json_array_size(slots); k++)
            count += is_same_reason(first, json_array_get(slots, k));
        if (count > 1)
            (void)snprintf(others, sizeof(others), " (and %zu more)", count - 1);
        (void)json_object_set_new_nocheck(lines, key,
                                          json_sprintf("%s%s: %s",
                                                       service_replica_name(why, first).text,
                                                       others, text_at(first, "Message")));
    }
    return lines;
}

/* --- The wait */

struct change {
    struct waiter wait;
    struct url_part name;
    json_t *service; /* as the first look found it */
    const char *id;
    json_int_t revision; /* 0: the first that a manager names */
    mono_ns began;
    struct progress_display display;
    size_t done, wanted;
    enum outcome_state state;
    char reason[OUTCOME_REASON_LEN_MAX + 1];
};

/* False: the error was printed. */
static bool fetch_outcome(struct change *c)
{
    json_auto_t *v = NULL;
    char query[32] = "";
    int state;

    if (c->revision != 0)
        (void)snprintf(query, sizeof(query), "?revision=%lld", (long long)c->revision);
    v = wait_get(&c->wait, "/services/%s/verdict%s", c->id, query);
    if (v == NULL)
        return false;
    if (enum_parse(&outcome_state_names, text_at(v, "State"), &state) < 0)
        state = OUTCOME_UNKNOWN;
    c->state = (enum outcome_state)state;
    c->revision = number_at(v, "Revision");
    c->done = (size_t)number_at(v, "Done");
    c->wanted = (size_t)number_at(v, "Wanted");
    (void)snprintf(c->reason, sizeof(c->reason), "%s", text_at(v, "Reason"));
    return true;
}

static void show(struct change *c)
{
    const char *next_run = text_at(c->service, "ScheduleStatus.NextRun");
    mono_ns now = clock_mono();
    bool explains = c->state == OUTCOME_IN_PROGRESS && now >= c->began + QUIET_NS;
    json_auto_t *why = explains ? wait_get(&c->wait, "/services/%s/why", c->id) : NULL;
    json_auto_t *reasons = service_progress_reasons(why);
    char headline[96];

    if (next_run[0] != '\0')
        (void)snprintf(headline, sizeof(headline), "next scheduled run: %.19sZ", next_run);
    else
        (void)snprintf(headline, sizeof(headline), "%zu of %zu tasks %s", c->done, c->wanted,
                       is_job(c->service) ? "completed" : "running");
    c->display.columns = terminal_columns(STDOUT_FILENO);
    progress_display_show(&c->display, headline, reasons, now);
}

static void report(const struct change *c, const char *name)
{
    FILE *out = c->state == OUTCOME_AWAITING_PROMOTION ? stdout : stderr;

    if (c->state == OUTCOME_DONE && c->reason[0] != '\0') {
        printable_printf(stderr, "shoal: warning: service %s: ", name);
        printable_put(c->reason, stderr);
        (void)fputc('\n', stderr);
    }
    if (c->state == OUTCOME_DONE || c->state == OUTCOME_IN_PROGRESS)
        return;
    printable_printf(out, "%sservice %s: the change %s: ", out == stderr ? "shoal: " : "", name,
                     outcome_phrase(c->state));
    printable_put(c->reason, out);
    if (c->state == OUTCOME_AWAITING_PROMOTION)
        printable_printf(out, "; run `shoal service promote %s` or `shoal service rollback %s`\n",
                         name, name);
    else
        printable_printf(out, "; see `shoal service why %s`\n", name);
}

static int look(struct waiter *w)
{
    struct change *c = w->ctx;

    if (c->service == NULL) {
        c->service = wait_get(w, "/services/%s", c->name.text);
        c->id = text_at(c->service, "ID");
    }
    if (c->service == NULL || !fetch_outcome(c))
        return EXIT_ERROR;
    show(c);
    report(c, text_at(c->service, "Spec.Name"));
    return wait_exit_status(c->state);
}

int service_progress_wait(struct invocation *in, const char *name, json_int_t revision)
{
    struct change c = { .wait = { .client = in->client,
                                  .look = look,
                                  .ctx = &c,
                                  .detaches = args_flag(&in->args, "detach") },
                        .name = in_url(in, name),
                        .revision = revision,
                        .began = clock_mono(),
                        .display.out = stdout };
    int status =
        wait_for(&c.wait, "update:%s%s%.0lld", name, revision == 0 ? "" : ":", (long long)revision);

    progress_display_deinit(&c.display);
    json_decref(c.service);
    return status;
}
