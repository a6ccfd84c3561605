/* node/daemon/api/buildkit/progress.c - Turns the events of a build into steps, counts, logs and warnings. */
#include "node/daemon/api/buildkit/progress.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/sys/clock.h"
#include "base/text/digest.h"

#define COUNT_INTERVAL (100 * (wall_ns)NS_PER_MS)
#define TASK_STRIDE    (UINT64_C(1) << 32) /* instructions have the numbers below */

static struct digest id_of(struct progress *p, uint64_t number)
{
    struct digest id;

    if (p->salt == 0)
        randombytes_buf(&p->salt, sizeof(p->salt));
    (void)snprintf(id.text, sizeof(id.text), "sha256:%032" PRIx64 "%032" PRIx64, p->salt, number);
    return id;
}

/* `error` is NULL while it runs. */
static void send_step(struct progress *p, struct progress_step *s, bool is_cached,
                      const char *error)
{
    Bk__Time began = message_time(s->began), now = message_time(clock_wall());
    struct digest id = id_of(p, s->number);
    Bk__Status status = BK__STATUS__INIT;
    Bk__Step step = BK__STEP__INIT;

    step.id = id.text;
    step.name = s->name;
    step.is_cached = is_cached;
    step.began = &began;
    step.ended = error != NULL ? &now : NULL;
    step.error = unconst(error);
    status.step = &step;
    p->send(p->owner, &status);
}

static void send_log(struct progress *p, unsigned number, struct slice text)
{
    Bk__Time now = message_time(clock_wall());
    struct digest id = id_of(p, number);
    Bk__Status status = BK__STATUS__INIT;
    Bk__Log log = BK__LOG__INIT;

    log.step = id.text;
    log.time = &now;
    log.stream = 1;
    log.text = message_bytes(text);
    status.log = &log;
    p->send(p->owner, &status);
}

void progress_warn(struct progress *p, struct slice text)
{
    struct progress_step step = { .began = clock_wall(), .name = "[internal] warnings" };
    struct digest id = id_of(p, step.number);
    Bk__Warning warning = BK__WARNING__INIT;
    Bk__Status status = BK__STATUS__INIT;

    send_step(p, &step, /*is_cached=*/false, NULL);
    warning.step = id.text;
    warning.level = 1;
    warning.text = message_bytes(text);
    status.warning = &warning;
    p->send(p->owner, &status);
    send_step(p, &step, /*is_cached=*/false, "");
}

/* Clients match the end of a step to its beginning by this time. */
static wall_ns began_of(struct progress *p, unsigned step)
{
    if (step >= p->began_count) {
        size_t count = 2 * (size_t)step + 1;
        wall_ns *grown = reallocarray(p->began, count, sizeof(*grown));

        if (grown == NULL)
            return clock_wall();
        memset(grown + p->began_count, 0, (count - p->began_count) * sizeof(*grown));
        p->began = grown;
        p->began_count = count;
    }
    if (p->began[step] == 0)
        p->began[step] = clock_wall();
    return p->began[step];
}

static void send_instruction(struct progress *p, const struct build_event *e)
{
    struct progress_step step = { .number = e->step, .began = began_of(p, e->step) };
    struct errmsg error = { "" };

    (void)snprintf(step.name, sizeof(step.name), "[%s%s%u/%u] %.*s", e->stage,
                   e->stage[0] != '\0' ? " " : "", e->number, e->number_count,
                   (int)strcspn(e->instruction, "\n"), e->instruction);
    if (e->kind == BUILD_STEP_FAILS)
        errmsg_set(&error, 0, "%.*s", (int)e->text.len, (const char *)e->text.ptr);
    send_step(p, &step, e->kind == BUILD_STEP_IS_CACHED,
              e->kind == BUILD_STEP_BEGINS ? NULL : error.text);
}

void progress_event(struct progress *p, const struct build_event *event)
{
    if (event->kind == BUILD_WARNS)
        progress_warn(p, event->text);
    else if (event->kind == BUILD_STEP_PRINTS)
        send_log(p, event->step, event->text);
    else if (event->number > 0 && event->kind != BUILD_STEP_HAS_CONTAINER &&
             event->kind != BUILD_STEP_DROPS_CONTAINER)
        send_instruction(p, event);
}

/* --- Tasks */

void progress_begin(struct progress *p, const char *what, const char *name)
{
    if (p->send == NULL)
        return;
    p->task.number += TASK_STRIDE;
    p->task.began = p->counted = clock_wall();
    (void)snprintf(p->task.name, sizeof(p->task.name), "%s%s", what, name);
    send_step(p, &p->task, /*is_cached=*/false, NULL);
}

static void send_count(struct progress *p, const char *name, uint64_t current, uint64_t total,
                       bool is_done)
{
    Bk__Time began = message_time(p->task.began), now = message_time(clock_wall());
    struct digest id = id_of(p, p->task.number);
    Bk__Status status = BK__STATUS__INIT;
    Bk__Count count = BK__COUNT__INIT;

    count.name = unconst(name);
    count.step = id.text;
    count.current = current;
    count.total = total;
    count.time = &now;
    count.began = &began;
    count.ended = is_done ? &now : NULL;
    status.count = &count;
    if (p->task.began != 0)
        p->send(p->owner, &status);
}

void progress_count(struct progress *p, const char *name, uint64_t current, uint64_t total)
{
    if (clock_wall() - p->counted < COUNT_INTERVAL)
        return;
    p->counted = clock_wall();
    send_count(p, name, current, total, /*is_done=*/false);
}

void progress_done(struct progress *p, const char *what, const char *name, uint64_t count)
{
    char text[sizeof(p->task.name)];

    (void)snprintf(text, sizeof(text), "%s%s", what, name);
    send_count(p, text, count, 0, /*is_done=*/true);
}

void progress_end(struct progress *p, const char *error)
{
    if (p->task.began != 0)
        send_step(p, &p->task, /*is_cached=*/false, error);
    p->task.began = 0;
}

void progress_deinit(struct progress *p)
{
    free(p->began);
}
