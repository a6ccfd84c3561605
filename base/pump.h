/* base/pump.h - Moves bytes from a source to a sink that may be slower.
 *
 *     source -> pump_put() -> queue -> write() -> sink
 *
 * Back-pressure follows the level of the queue, not its changes: above `high` every put is answered
 * with hold(true), so a source that missed one is told again. No byte is lost without an error: the
 * last callback is end(), exactly once, and its outcome is 0 only if the sink has taken every byte.
 *
 * Callbacks run inside the calls below and may make these calls themselves, but write() must not put.
 * end() comes as the outermost call returns, and may free the pump. Calls after it do nothing. */
#ifndef BASE_PUMP_H
#define BASE_PUMP_H

#include "base/buf.h"

struct pump;

struct pump_ops {
    /* Returns how many bytes the sink has taken; 0: it needs more at once, as for half a frame;
     * ERR_FULL: none until pump_run(); any other error ends the pump. */
    int (*write)(struct pump *p, struct slice bytes);
    void (*hold)(struct pump *p, bool is_held); /* NULL: the source has a limit of its own */
    void (*end)(struct pump *p, int outcome);   /* NULL: the owner reads `outcome` */
};

struct pump {
    const struct pump_ops *ops;
    struct buf queue;
    size_t high;
    int outcome;                        /* may be read */
    bool is_held, is_finished, is_over; /* may be read */
    bool is_aborted, is_running, is_due;
};

/* The source is held above `high` bytes and resumed at a quarter of it. More than `max` end the pump
 * with ERR_TOO_LARGE. Allocates nothing. */
void pump_init(struct pump *p, const struct pump_ops *ops, size_t high, size_t max);
void pump_deinit(struct pump *p); /* without end(); not needed after it */

/* Queues a copy of both. False: they were not queued, and end() has come or will. */
bool pump_put(struct pump *p, struct slice head, struct slice bytes);
void pump_run(struct pump *p); /* the sink may have room again */

/* The source has no more; the end follows the queued bytes. ERR_MALFORMED if the sink needs more. */
void pump_finish(struct pump *p, int outcome);
void pump_abort(struct pump *p, int err); /* drops the queue; the first error is the outcome */

#endif /* BASE_PUMP_H */
