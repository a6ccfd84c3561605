/* Runs the stages of a build side by side. Each thread takes the first stage that none has taken. A stage
 * waits only for earlier ones, which therefore have a thread. The first failure cancels the rest. */
#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "runtime/build/builder_impl.h"
#include "runtime/host/utf8_locale.h"

const struct stack *stages_await(struct builder *b, const char *place)
{
    const char *index = text_after(place, PLACE_STAGE);
    const struct stage_run *s;

    if (index == NULL)
        return places_find(b, place);
    s = &b->stages[leading_uint(index)];
    uv_mutex_lock(&b->mutex);
    while (!s->has_ended)
        uv_cond_wait(&b->stage_ended, &b->mutex);
    uv_mutex_unlock(&b->mutex);
    return atomic_load(&b->cancel) ? NULL : &s->stack;
}

bool stage_is_uncached(const struct builder *b, const struct stage *s)
{
    for (size_t i = 0; i < b->options.uncached_stages.count; i++)
        if (strcasecmp(b->options.uncached_stages.items[i], s->name) == 0)
            return true;
    return b->options.no_cache;
}

/* Of several that fail at once, the one that cancels the others has the cause. */
static void fail(struct step_run *s, const struct step *step, int err)
{
    struct builder *b = s->b;
    bool is_cause = !atomic_exchange(&b->cancel, true);
    const char *why = is_cause ? str_or(s->f->text, err_text(err)) : "context canceled";

    if (is_cause) {
        b->exit_code = s->exit_code;
        b->err = errmsg_set(&b->why, err, "%.100s, line %u: %.160s%s: %s", b->recipe.request.name,
                            step->line, step->text, strlen(step->text) > 160 ? "..." : "", why);
    }
    if (is_cause && s->exit_code != 0 &&
        b->options.is_classic) /* its clients look for these words */
        errmsg_set(&b->why, err,
                   "%.100s, line %u: The command '%.400s' returned a non-zero code: %d",
                   b->recipe.request.name, step->line, step->command, s->exit_code);
    s->event.kind = BUILD_STEP_FAILS;
    s->event.text = slice_of_str(why);
}

/* In a classic build, any instruction that changes has the later steps repeated. 1: it was seen before. */
static int note_setting(struct builder *b, struct stack *stack, const struct step *step)
{
    struct digest seen = digest_of(slice_of_str(step->history));

    stack->identity = digest_chain(&stack->identity, &seen);
    if (build_cache_recall(&b->rt->build_cache, &stack->identity, &seen))
        return !b->options.no_cache;
    build_cache_note(&b->rt->build_cache, &stack->identity, &seen);
    return 0;
}

/* It begins once the stages that it reads have ended. */
static void run_step(struct builder *b, size_t index, const struct step *step,
                     const struct build_event *event)
{
    struct step_run s = {
        .b = b, .action = &step->action, .event = *event, .f = &(struct errmsg){ "" }
    };
    int rc = 0;

    for (size_t i = 0; i < s.action->inputs.count; i++)
        if (input_reads_place(&s.action->inputs.items[i]) &&
            stages_await(b, s.action->inputs.items[i].place) == NULL)
            return;
    b->tell(b, &s.event);
    if (s.action->kind != STEP_SETS)
        rc = step_take(&s, &b->stages[index].stack,
                       stage_is_uncached(b, &b->recipe.stages.items[index]));
    else if (b->options.is_classic && step->history != NULL)
        rc = note_setting(b, &b->stages[index].stack, step);
    s.event.kind = rc == 1 ? BUILD_STEP_IS_CACHED : BUILD_STEP_IS_DONE;
    if (rc < 0)
        fail(&s, step, rc);
    b->tell(b, &s.event);
}

static void run_stage(struct builder *b, size_t index)
{
    const struct stage *s = &b->recipe.stages.items[index];
    const struct stack *base = s->base == NULL ? NULL : stages_await(b, s->base);
    struct build_event event = { .step = b->stages[index].steps_before,
                                 .step_count = b->step_count };
    unsigned number = 0;
    char name[32] = "";

    if (base != NULL)
        b->stages[index].stack = *base;
    if (b->recipe.stages.count > 1)
        (void)snprintf(name, sizeof(name), "stage-%zu", index);
    event.stage = str_or(s->name, name);
    for (size_t i = 0; i < s->steps.count; i++)
        event.number_count += i == 0 || s->steps.items[i].action.kind != STEP_SETS;
    for (size_t i = 0; i < s->steps.count && !atomic_load(&b->cancel); i++) {
        if (i == 1 && s->trigger_count > 0 && b->options.is_classic)
            builder_warn(b, path_of("# Executing %zu build trigger%s", s->trigger_count,
                                    s->trigger_count == 1 ? "" : "s")
                                .text);
        event.step++;
        event.number = i == 0 || s->steps.items[i].action.kind != STEP_SETS ? ++number : 0;
        event.instruction = s->steps.items[i].text;
        run_step(b, index, &s->steps.items[i], &event);
    }
}

static void run_thread(void *builder)
{
    struct builder *b = builder;

    (void)utf8_locale_use();
    if (unshare(CLONE_FS) == 0) /* the daemon's own must not show in an image */
        (void)umask(022);
    uv_mutex_lock(&b->mutex);
    while (b->next_stage < b->recipe.stages.count) {
        size_t index = b->next_stage++;

        uv_mutex_unlock(&b->mutex);
        run_stage(b, index);
        uv_mutex_lock(&b->mutex);
        b->stages[index].has_ended = true;
        uv_cond_broadcast(&b->stage_ended);
    }
    uv_mutex_unlock(&b->mutex);
}

int stages_run(struct builder *b, struct errmsg *f)
{
    size_t count = 0,
           wanted = b->options.is_classic ? 1 : MIN(b->recipe.stages.count, BUILD_STAGES_AT_ONCE);
    uv_thread_t threads[BUILD_STAGES_AT_ONCE];

    b->stages = calloc(b->recipe.stages.count, sizeof(*b->stages));
    if (b->stages == NULL)
        return errmsg_system(f, -ENOMEM, "build");
    for (size_t i = 0; i < b->recipe.stages.count; i++) {
        b->stages[i].steps_before = b->step_count;
        b->step_count += (unsigned)b->recipe.stages.items[i].steps.count;
    }
    while (count < wanted && uv_thread_create(&threads[count], run_thread, b) == 0)
        count++;
    if (count == 0)
        return errmsg_system(f, -EAGAIN, "a thread for the build");
    while (count > 0)
        (void)uv_thread_join(&threads[--count]);
    *f = b->why;
    return b->err == 0 && atomic_load(&b->cancel) ? ERR_CLOSED : b->err;
}
