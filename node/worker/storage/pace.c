/* Turns readings of a copy's bytes into the pace that its node reports. */
#include "node/worker/storage/pace.h"

/* The newest period counts for one part in so many, or the time left would jump with each burst. */
#define SMOOTHING 4

void pace_measure(struct pace_meter *m, uint64_t done, uint64_t total, mono_ns now,
                  struct copy_pace *pace)
{
    uint64_t rate;

    if (done == 0 && total == 0) {
        *m = (struct pace_meter){ 0 };
        *pace = (struct copy_pace){ 0 };
        return;
    }
    if (m->since == 0 || done < m->done)
        *m = (struct pace_meter){ now, done };
    if (now - m->since < PACE_PERIOD_NS)
        return;
    rate = (done - m->done) * 1000 / ((now - m->since) / NS_PER_MS);
    if (pace->rate != 0)
        rate = (rate + (SMOOTHING - 1) * pace->rate) / SMOOTHING;
    *pace = done == m->done ? (struct copy_pace){ 0 }
                            : (struct copy_pace){ done, total, MAX(rate, 1u) };
    *m = (struct pace_meter){ now, done };
}
