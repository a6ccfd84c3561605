/* Runs the address hook: the user's program that asks a cloud provider to route a floating address
 * to this node. Most clouds ignore ARP, so announcing the address is not enough there.
 *
 * Invariants:
 *   - At most one run of the hook exists for an address.
 *   - A run is killed when its epoch is over. A former holder's late call to the provider would
 *     take the route from the new holder.
 *   - Such a call may already be on its way, so the holder repeats the hook every REPEAT_NS. */
#include "node/worker/floating/hook.h"

#include <inttypes.h>
#include <signal.h>

#include "base/log.h"

#define LIMIT_NS  (30 * NS_PER_S)
#define REPEAT_NS (60 * NS_PER_S)
#define RETRY_NS  NS_PER_S
#define UNFIT_NS  (300 * NS_PER_S)

static void note_result(struct address_hook *h, const char *address, const char *error, mono_ns now)
{
    h->failures = error == NULL ? 0 : h->failures + 1;
    h->due_at = now + (error == NULL ? REPEAT_NS : MIN(h->failures * RETRY_NS, REPEAT_NS));
    /* After several failures, report the node as unfit, so that another node is tried. But if a run
     * in this epoch has succeeded, the provider still routes to this node, and an outage of the
     * provider's API must not take a working address down. */
    h->unfit_until =
        h->failures < HOOK_FAILURES_MAX || h->acquired == h->epoch ? 0 : now + UNFIT_NS;
    if (error == NULL)
        h->acquired = h->epoch;
    else /* the output may contain an API token, so it goes only to this node's log */
        log_warn("floating", "the hook for %s has failed: %s", address, error);
}

void address_hook_step(struct address_hook *h, const char *program, const char *address,
                       uint64_t epoch, mono_ns now)
{
    struct errmsg why = { "" };
    int rc;

    if (h->child.pid != 0) {
        /* Kill the whole process group. If setsid has not created the group yet, the next step
         * tries again. */
        if (epoch != h->epoch || now >= h->due_at)
            (void)kill(-h->child.pid, SIGKILL);
        rc = process_child_poll(&h->child, &why);
        if (rc <= 0 && epoch == h->epoch)
            note_result(h, address, rc == 0 ? NULL : why.text, now);
        else if (rc <= 0)
            h->due_at = now;
    } else if (epoch != 0 && (epoch != h->epoch || now >= h->due_at)) {
        h->epoch = epoch;
        h->due_at = now + LIMIT_NS;
        if (process_child_start(&h->child,
                                (const char *[]){ "setsid", program, "acquire", address,
                                                  path_of("%" PRIu64, epoch).text, NULL },
                                NULL, 0, &why) < 0)
            note_result(h, address, why.text, now);
    }
}
