/* The order of an import's steps, and how a failure of each is rolled back. */
#include "node/client/stack/import/steps.h"

#include "base/check.h"

#define ROUNDS_MIN     3
#define ROUNDS_MAX     4
#define QUICK_ROUND_NS (2 * NS_PER_S)

bool import_has_ended(const struct import_steps *s)
{
    return s->step >= IMPORT_MOVED;
}

bool import_is_interruptible(const struct import_steps *s)
{
    return s->step < IMPORT_STOP_PROJECT;
}

/* Chooses the step that follows a round of copying. Each round copies what has changed since the
 * previous one, so that little is left to copy while the application is stopped.
 *
 * There are at least ROUNDS_MIN rounds, and at most ROUNDS_MAX. Within those limits, the rounds end
 * in two cases:
 *   - The round took less than QUICK_ROUND_NS, which is short enough.
 *   - The round took more than half as long as the previous one, so the rounds are no longer
 *     getting much shorter. A large file that keeps changing has that effect. */
static enum import_step after_round(struct import_steps *s, mono_ns took)
{
    const bool is_worth_another = took >= QUICK_ROUND_NS && took <= s->last_round / 2;

    s->last_round = took;
    if (++s->rounds == 1)
        return IMPORT_CHECK;
    return s->rounds < ROUNDS_MIN || (s->rounds < ROUNDS_MAX && is_worth_another) ? IMPORT_COPY
                                                                                  : IMPORT_SAVE;
}

static enum import_step next_step(struct import_steps *s, struct import_outcome o)
{
    if (import_is_interruptible(s) && (!o.is_good || o.is_interrupted))
        return IMPORT_CLEAN;
    switch (s->step) {
    case IMPORT_BRING:
    case IMPORT_CHECK:
        return IMPORT_COPY;
    case IMPORT_COPY:
        return after_round(s, o.took);
    case IMPORT_SAVE:
        return IMPORT_OBSERVE;
    case IMPORT_OBSERVE:
        return IMPORT_STOP_PROJECT;
    case IMPORT_STOP_PROJECT:
        return o.is_good ? IMPORT_COPY_LAST : IMPORT_START_PROJECT;
    case IMPORT_COPY_LAST:
        return o.is_good ? IMPORT_START_STACK : IMPORT_START_PROJECT;
    case IMPORT_START_STACK:
        return o.is_good ? IMPORT_PROVE : IMPORT_STOP_STACK;
    case IMPORT_PROVE:
        return o.is_good ? IMPORT_OPEN : IMPORT_STOP_STACK;
    case IMPORT_OPEN: /* continue even after a failure: DEPLOY opens the remaining ports */
        return IMPORT_DEPLOY;
    case IMPORT_DEPLOY:
        return o.is_good ? IMPORT_CONFIRM : IMPORT_MOVED_UNFINISHED;
    case IMPORT_CONFIRM:
        return o.is_good ? IMPORT_MOVED : IMPORT_MOVED_UNFINISHED;
    case IMPORT_STOP_STACK:
        return o.is_good || !s->shares_files ? IMPORT_START_PROJECT : IMPORT_NOT_MOVED_OCCUPIED;
    case IMPORT_START_PROJECT:
        s->is_left_stopped = !o.is_good;
        return IMPORT_CLEAN;
    case IMPORT_CLEAN:
        return s->is_left_stopped ? IMPORT_NOT_MOVED_STOPPED : IMPORT_NOT_MOVED;
    case IMPORT_MOVED:
    case IMPORT_MOVED_UNFINISHED:
    case IMPORT_NOT_MOVED:
    case IMPORT_NOT_MOVED_STOPPED:
    case IMPORT_NOT_MOVED_OCCUPIED:
        break;
    }
    return s->step;
}

void import_advance(struct import_steps *s, struct import_outcome outcome)
{
    DCHECK(!import_has_ended(s));
    s->step = next_step(s, outcome);
}
