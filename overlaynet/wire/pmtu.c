#include "overlaynet/wire/pmtu.h"

#include <assert.h>

#include "base/attr.h"

/* Ethernet with PPPoE, and with what tunnels and clouds take from 1500 or 9000; down to the least.
 */
static const uint32_t ladder[] = { 8951, 8900, 8500, 4352, 1500, 1492, 1480, 1472,
                                   1460, 1450, 1430, 1420, 1400, 1360, 1320, PMTU_MIN };
static_assert(ARRAY_LEN(ladder) < PMTU_PROBES_MAX, "with the goal");

void pmtu_init(struct pmtu *p, uint32_t top)
{
    top = MIN(top, (uint32_t)PMTU_MAX);
    *p = (struct pmtu){
        .top = top, .size = MIN(top, (uint32_t)PMTU_MIN), .limit = top, .next_at = MONO_NEVER
    };
}

void pmtu_start(struct pmtu *p, mono_ns now)
{
    p->tries = 0;
    p->next_at = p->raise_at = now;
}

static void end_round(struct pmtu *p, mono_ns now)
{
    p->tries = 0;
    p->next_at = mono_after(now, p->best == 0 ? PMTU_RETRY_NS : PMTU_CHECK_NS);
    if (p->best == 0)
        return;
    p->size = p->limit = p->best;
    if (p->goal == p->top)
        p->raise_at = mono_after(now, PMTU_RAISE_NS);
}

size_t pmtu_on_timer(struct pmtu *p, mono_ns now, uint32_t out[PMTU_PROBES_MAX])
{
    size_t count = 0;

    if (now < p->next_at)
        return 0;
    if (p->tries == PMTU_TRIES) {
        end_round(p, now);
        return 0;
    }
    if (p->tries == 0) {
        p->goal = now >= p->raise_at ? p->top : p->size;
        p->best = 0;
    }
    out[count++] = p->goal;
    for (size_t i = 0; i < ARRAY_LEN(ladder) && p->tries > 0; i++)
        if (ladder[i] < p->goal && ladder[i] > p->best)
            out[count++] = ladder[i];
    p->tries++;
    p->next_at = mono_after(now, PMTU_WAIT_NS);
    return count;
}

void pmtu_on_ack(struct pmtu *p, uint32_t size, mono_ns now)
{
    if (p->next_at == MONO_NEVER || size > p->goal)
        return;
    p->best = MAX(p->best, size);
    p->size = MAX(p->size, size); /* also if the answer comes after its round */
    p->limit = MAX(p->limit, size);
    if (size == p->goal)
        end_round(p, now);
}
