/* chaos/scenario/search/shrink.c - Steps as text, and the search among them. */
#include "chaos/scenario/search/shrink.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "chaos/scenario/plan.h"
#include "chaos/scenario/words.h"

#define SHORTEST (500 * NS_PER_MS) /* below it a run gets no easier to read */
#define TICK     (10 * NS_PER_MS)

struct step {
    const struct scenario_fault *fault;
    mono_ns at, length;
    uint64_t nodes; /* that the first run chose; 0 = not known */
};

struct search {
    struct slice text;
    const struct scenario *scenario;
    struct step *best, *next; /* by phase and time: what has failed; what is tried */
    size_t count;             /* of `best` */
    shrink_try *try;
    void *ctx;
    struct buf *out;
};

/* --- Text */

static void put_time(struct buf *out, const char *before, mono_ns time)
{
    char text[DURATION_TEXT_MAX];

    duration_format((int64_t)(time < TICK ? time : time / TICK * TICK), text);
    buf_putf(out, "%s %s", before, text);
}

/* A draw would choose other nodes when the lines before it change. Who leads, or runs a task, is no
 * draw, and may be what matters. */
static bool is_drawn(const struct step *s)
{
    const struct selector *nodes = &s->fault->nodes;

    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->terms[i].role == SELECT_LEADER || nodes->terms[i].role == SELECT_OTHERS ||
            nodes->terms[i].aim.kind != AIM_NONE)
            return false;
    return nodes->count > 0 && s->nodes != 0 && s->fault->kind != FAULT_JOIN &&
           __builtin_popcountll(s->nodes) <= SELECTOR_TERMS_MAX;
}

static void put_fault(struct buf *out, const struct step *s)
{
    const char *text = s->fault->text, *separator = "";
    struct selector skipped;
    struct errmsg why;
    struct words w;

    if (s->fault->kind == FAULT_COMMAND || words_split(&w, text, strlen(text)) < 0) {
        buf_putf(out, " %s\n", text);
        return;
    }
    buf_putf(out, " %s", w.items[w.at++]);
    if (is_drawn(s) && selector_parse(&skipped, w.items, w.count, &w.at, &why) == 0)
        for (uint64_t left = s->nodes; left != 0; left &= left - 1, separator = " and")
            buf_putf(out, "%s h%d", separator, __builtin_ctzll(left) + 1);
    for (; w.at < w.count; w.at++)
        if (strcmp(w.items[w.at], "for") == 0)
            w.at++;
        else
            buf_putf(out, " %s", w.items[w.at]);
    if (s->length > 0)
        put_time(out, " for", s->length);
    buf_put_str(out, "\n");
}

/* Only `then` begins a later phase, and has no time: the others count from it.  false: no step */
static bool put_phase(struct buf *out, const struct step *steps, size_t count, unsigned phase)
{
    const struct step *first = NULL;

    for (const struct step *s = steps; s < steps + count; s++) {
        if (s->fault->phase != phase)
            continue;
        first = first == NULL ? s : first;
        if (phase > 0 && s == first)
            buf_put_str(out, "then");
        else
            put_time(out, "at", s->at - (phase > 0 ? first->at : 0));
        put_fault(out, s);
    }
    return first != NULL;
}

static bool has_fault(const struct words *w)
{
    const char *word = w->items[0];

    return strcmp(word, "at") == 0 || strcmp(word, "then") == 0 ||
           (word[0] >= '0' && word[0] <= '9');
}

static bool expects_output(const struct words *w)
{
    return strcmp(w->items[0], "expect") == 0 && w->count > 1 && strspn(w->items[1], "\"'") > 0;
}

/* The first text, with the steps of each phase in the place of its faults. */
static void put_scenario(const struct search *s, size_t count, struct buf *out)
{
    const char *at = (const char *)s->text.ptr, *end = at + s->text.len;
    size_t faults = 0;
    bool has_steps = true;

    for (size_t len = 0; at < end; at += MIN(len + 1, (size_t)(end - at))) {
        struct words w;

        for (len = 0; at + len < end && at[len] != '\n' && at[len] != '\r';)
            len++;
        if (words_split(&w, at, len) < 0 || (w.count == 0 && !w.is_comment))
            continue;
        if (w.count > 0 && has_fault(&w)) {
            const struct scenario_fault *f = &s->scenario->faults[faults++];

            if (faults == 1 || f[-1].phase != f->phase)
                has_steps = put_phase(out, s->next, count, f->phase);
        } else if (w.count == 0 ||
                   (strcmp(w.items[0], "random") != 0 && (has_steps || !expects_output(&w)))) {
            buf_putf(out, "%s\n", w.line);
        }
    }
}

/* --- The search */

/* Tries the first `count` of s->next, and keeps them if they fail. Returns as shrink_try. */
static int attempt(struct search *s, size_t count)
{
    struct buf text;
    int rc;

    if (count > SCENARIO_FAULTS_MAX) /* more than a text can have; a part of them may do */
        return 0;
    buf_init(&text, 2 * SCENARIO_TEXT_MAX);
    put_scenario(s, count, &text);
    rc = buf_error(&text);
    if (rc == 0)
        rc = s->try(s->ctx, buf_slice(&text), count);
    if (rc == 1) {
        memcpy(s->best, s->next, count * sizeof(*s->best));
        s->count = count;
        buf_clear(s->out);
        buf_put(s->out, text.ptr, text.len);
    }
    buf_deinit(&text);
    return rc;
}

static int try_without(struct search *s, size_t from, size_t group)
{
    size_t count = 0;

    for (size_t i = 0; i < s->count; i++)
        if (i < from || i >= from + group || s->best[i].fault->kind == FAULT_COMMAND)
            s->next[count++] = s->best[i];
    return count == s->count || count == 0 ? 0 : attempt(s, count);
}

static int leave_out(struct search *s)
{
    for (size_t group = s->count; group > 1;) {
        group = (MIN(group, s->count) + 1) / 2;
        for (size_t from = 0; from < s->count;) {
            int rc = try_without(s, from, group);

            if (rc < 0)
                return rc;
            from += rc == 1 ? 0 : group;
        }
    }
    return 0;
}

static int halve_length(struct search *s, size_t step)
{
    memcpy(s->next, s->best, s->count * sizeof(*s->best));
    s->next[step].length /= 2;
    return s->next[step].length < SHORTEST ? 0 : attempt(s, s->count);
}

/* Takes away all of the time before a step, or half of it; the later ones of its phase move along. */
static int start_earlier(struct search *s, size_t step, unsigned divisor)
{
    unsigned phase = s->best[step].fault->phase;
    bool is_first = step == 0 || s->best[step - 1].fault->phase != phase;
    mono_ns gain = (s->best[step].at - (is_first ? 0 : s->best[step - 1].at)) / divisor;

    if (gain < SHORTEST || (is_first && phase > 0))
        return 0;
    memcpy(s->next, s->best, s->count * sizeof(*s->best));
    for (size_t i = step; i < s->count && s->next[i].fault->phase == phase; i++)
        s->next[i].at -= gain;
    return attempt(s, s->count);
}

static int shorten(struct search *s, size_t step)
{
    int rc = start_earlier(s, step, 1);

    if (rc == 0)
        while ((rc = start_earlier(s, step, 2)) == 1)
            ;
    if (rc >= 0)
        while ((rc = halve_length(s, step)) == 1)
            ;
    return rc;
}

static int take_steps(struct search *s, const struct record *failed)
{
    struct fault_plan plan;
    int rc = fault_plan_make(s->scenario, failed->seed, &plan);

    s->best = calloc(2 * plan.count + 1, sizeof(*s->best));
    if (s->best == NULL)
        rc = -ENOMEM;
    for (size_t i = 0; rc == 0 && i < plan.count; i++) {
        const struct scenario_fault *f = &s->scenario->faults[plan.events[i].fault];

        /* The lab records faults in the order of the plan. */
        s->best[s->count++] =
            (struct step){ f, plan.events[i].at, f->length,
                           i < failed->fault_count ? failed->faults[i].nodes : 0 };
    }
    s->next = rc == 0 ? s->best + plan.count : NULL;
    fault_plan_deinit(&plan);
    return rc;
}

int scenario_shrink(struct slice text, const struct record *failed, shrink_try *try, void *ctx,
                    struct buf *out)
{
    struct search s = { text, failed->scenario, .try = try, .ctx = ctx, .out = out };
    int rc = take_steps(&s, failed);

    if (rc == 0)
        rc = leave_out(&s);
    for (size_t i = 0; rc == 0 && i < s.count; i++)
        rc = shorten(&s, i);
    free(s.best);
    return rc < 0 ? rc : buf_error(out);
}
