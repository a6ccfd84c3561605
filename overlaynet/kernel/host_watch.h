/* overlaynet/kernel/host_watch.h - Reports when the firewall rules or the forwarding settings of
 * the host were changed.
 *
 * The kernel reports transactions of nf_tables, and changes of forwarding and of routing rules. The
 * tables of iptables-legacy are not reported: their size is compared every few seconds, if there are
 * any. Own changes are reported too. */
#ifndef OVERLAYNET_KERNEL_HOST_WATCH_H
#define OVERLAYNET_KERNEL_HOST_WATCH_H

#include "base/attr.h"

#define HOST_WATCH_DELAY_MS  100  /* a firewall's restart is a series of changes */
#define HOST_WATCH_PAUSE_MS  1000 /* between two calls */
#define HOST_WATCH_LEGACY_MS 2000

struct host_watch;
struct uv_loop_s;

/* Watches the thread's network namespace. `changed` is called on the loop, after a change and once
 * more if others followed.  -ENOMEM, errors of socket(2) */
NODISCARD int host_watch_new(struct uv_loop_s *loop, void (*changed)(void *ctx), void *ctx,
                             struct host_watch **out);
/* Accepts NULL, and then calls back at once. */
void host_watch_close(struct host_watch *w, void (*closed)(void *ctx), void *ctx);

#endif /* OVERLAYNET_KERNEL_HOST_WATCH_H */
