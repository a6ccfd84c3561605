/* Runs the program that has a provider route a floating address to this node. */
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
    /* If only a repeat fails, the provider still routes to this node. */
    h->unfit_until =
        h->failures < HOOK_FAILURES_MAX || h->acquired == h->epoch ? 0 : now + UNFIT_NS;
    if (error == NULL)
        h->acquired = h->epoch;
    else /* only here: its output may have a token */
        log_warn("floating", "the hook for %s has failed: %s", address, error);
}

void address_hook_step(struct address_hook *h, const char *program, const char *address,
                       uint64_t epoch, mono_ns now)
{
    struct errmsg why = { "" };
    int rc;

    if (h->child.pid != 0) {
        if (epoch != h->epoch || now >= h->due_at)
            (void)kill(-h->child.pid, SIGKILL); /* with its children; else the next step does */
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
