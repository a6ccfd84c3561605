/* Finds peers that do not answer new connections, long before a keep-alive is missed. Data-path threads
 * read no clock for it: a SYN is overdue when two checks in a row have seen it. Without SYNs there are no
 * checks. */
#include "overlaynet/control/overlay_impl.h"

#define SILENCE_CHECK_NS (100 * NS_PER_MS)

void overlay_silence_watch(struct overlay *o, mono_ns now)
{
    if (o->silence_at == 0)
        o->silence_at = mono_after(now, SILENCE_CHECK_NS);
}

static bool advance(struct peer *p, enum fabric_syn from, enum fabric_syn to)
{
    return atomic_compare_exchange_strong(&p->fabric.syn, &from, to);
}

/* Reports one peer at a time: when this node is cut off, all of them are silent. */
void overlay_silence_check(struct overlay *o, mono_ns now)
{
    const struct peer *silent = NULL;
    struct map_iter it = { 0 };

    if (o->silence_at == 0 || now < o->silence_at)
        return;
    o->silence_at = 0;
    atomic_store(&o->fabric.has_sent_syn, false);
    while (map_next(&o->peers, &it)) {
        struct peer *p = it.value;

        if (atomic_load(&p->fabric.syn) == FABRIC_SYN_ANSWERED)
            continue;
        overlay_silence_watch(o, now);
        if (advance(p, FABRIC_SYN_SENT, FABRIC_SYN_WAITING))
            continue;
        if (silent == NULL && advance(p, FABRIC_SYN_WAITING, FABRIC_SYN_ANSWERED))
            silent = p;
    }
    if (silent != NULL)
        overlay_emit(o, OVERLAY_PEER_SILENT, &silent->fabric.node_id, 0, 0, "");
}
