/* runtime/calls/arrival_call.h - Declares the state of an arrival, an image whose blobs are being
 * received, for the calls that ingest its blobs and register it. Use it on the loop's thread. */
#ifndef RUNTIME_CALLS_ARRIVAL_CALL_H
#define RUNTIME_CALLS_ARRIVAL_CALL_H

#include "runtime/arrival.h"
#include "runtime/container/job.h"
#include "runtime/image/intake.h"

struct image_arrival {
    struct job job;        /* first; of its removal */
    struct open_call open; /* linked while opens > 0 */
    size_t opens, holds;
    struct digest digest; /* these two do not change: a holder's thread may read them */
    struct intake *intake;
};

/* The open one of that digest, or NULL. */
struct image_arrival *arrival_find(struct runtime *rt, const char *digest);
/* It stays from the one to the other. Both accept NULL; the first returns its argument. */
struct image_arrival *arrival_hold(struct image_arrival *a);
void arrival_release(struct image_arrival *a);

#endif /* RUNTIME_CALLS_ARRIVAL_CALL_H */
