#include "node/control/timers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct timer {
    mono_ns at;
    struct id id;
    uint8_t key[sizeof(mono_ns) + sizeof(struct id)]; /* both, the time big-endian */
};

static struct slice key_of(const struct timer *timer)
{
    return slice_of(timer->key, sizeof(timer->key));
}

static void drop(struct timers *t, struct timer *timer)
{
    if (timer != NULL)
        (void)omap_remove(&t->by_time, key_of(timer));
    free(timer);
}

void timers_clear(struct timers *t)
{
    for (const struct omap_node *n = omap_first(&t->by_id); n != NULL; n = omap_next(n))
        free(omap_value(n));
    omap_deinit(&t->by_id);
    omap_deinit(&t->by_time);
    *t = (struct timers){ 0 };
}

int timers_set(struct timers *t, const struct id *id, mono_ns at)
{
    struct timer *old = omap_get(&t->by_id, id_slice(id)), *timer;

    if (old != NULL && old->at == at)
        return 0;
    timer = malloc(sizeof(*timer));
    if (timer == NULL)
        return -ENOMEM;
    *timer = (struct timer){ .at = at, .id = *id };
    for (size_t i = 0; i < sizeof(at); i++)
        timer->key[i] = (uint8_t)(at >> (56 - 8 * i));
    memcpy(timer->key + sizeof(at), id->text, id_slice(id).len);
    if (omap_set(&t->by_time, key_of(timer), timer) < 0 ||
        omap_set(&t->by_id, id_slice(id), timer) < 0) {
        drop(t, timer);
        return -ENOMEM;
    }
    drop(t, old);
    return 0;
}

void timers_cancel(struct timers *t, const struct id *id)
{
    drop(t, omap_remove(&t->by_id, id_slice(id)));
}

bool timers_has(const struct timers *t, const struct id *id)
{
    return omap_get(&t->by_id, id_slice(id)) != NULL;
}

static const struct timer *earliest(const struct timers *t)
{
    const struct omap_node *n = omap_first(&t->by_time);

    return n == NULL ? NULL : omap_value(n);
}

mono_ns timers_next(const struct timers *t)
{
    const struct timer *first = earliest(t);

    return first == NULL ? MONO_NEVER : first->at;
}

bool timers_due(const struct timers *t, mono_ns now, struct id *out)
{
    const struct timer *first = earliest(t);

    if (first == NULL || first->at > now)
        return false;
    *out = first->id;
    return true;
}
