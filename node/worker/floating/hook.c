/* Runs the address hook: the user's program that asks a cloud provider to route a floating address
 * to this node. Most clouds ignore ARP, so announcing the address is not enough there. If the address is
 * a name, the program changes its record in DNS.
 *
 * Invariants:
 *   - At most one run of the hook exists for an address.
 *   - A run is killed when its epoch is over. A former holder's late call to the provider would
 *     take the route from the new holder.
 *   - Such a call may already be on its way, so the holder repeats the hook every minute. */
#include "node/worker/floating/hook.h"

#include <inttypes.h>
#include <signal.h>

#include "base/log.h"

static void note_result(struct address_hook *h, enum outside_kind result, mono_ns limit,
                        const char *address, const char *error, mono_ns now)
{
    hook_schedule_end(&h->schedule, result, limit, now);
    /* The output may contain an API token, so it goes only to this node's log. */
    if (result != OUTSIDE_DONE)
        log_warn("floating", "the hook for %s has failed: %s", address, error);
}

void address_hook_step(struct address_hook *h, const char *program, mono_ns limit,
                       const char *address, const char *public_address, uint64_t epoch, mono_ns now)
{
    struct hook_schedule *s = &h->schedule;
    struct errmsg why = { "" };
    int rc;

    if (h->child.pid != 0) {
        /* Kill the whole process group. If setsid has not created the group yet, the next step
         * tries again. */
        if (epoch != s->epoch || now >= s->due_at)
            (void)kill(-h->child.pid, SIGKILL);
        rc = process_child_poll(&h->child, &why);
        if (rc > 0)
            return;
        if (epoch != s->epoch)
            s->due_at = now;
        else if (h->child.exit_code < 0 && now >= s->due_at)
            note_result(h, OUTSIDE_WORKING, limit, address,
                        "it has not ended within --address-hook-timeout", now);
        else
            note_result(h, outside_sort(OUTSIDE_PROGRAM, h->child.exit_code, 0).kind, limit,
                        address, why.text, now);
    } else if (epoch != 0 && (epoch != s->epoch || now >= s->due_at)) {
        hook_schedule_begin(s, epoch, limit, now);
        if (process_child_start(
                &h->child,
                (const char *[]){ "env", path_of("SHOAL_PUBLIC_ADDRESS=%s", public_address).text,
                                  "setsid", program, "acquire", address,
                                  path_of("%" PRIu64, epoch).text, NULL },
                NULL, 0, &why) < 0)
            note_result(h, OUTSIDE_LATER, limit, address, why.text, now);
    }
}
