/* node/daemon/shutdown.h - Carries out `shoal daemon --shut-down`. When it returns, nothing of Shoal runs,
 * and the kernel has none of Shoal's settings, rules, interfaces, mounts and control groups. The
 * state directory stays.
 *
 * Called before the host shuts down, by systemd (packaging/shoal-containers.service) or a script of
 * another init, and before Shoal is removed. A running daemon gets SIGPWR, stops its containers and
 * exits. Containers that still run, because there was no daemon or it was killed, are stopped by this
 * process: each by its stop signal and within its grace period. It may be called in any state of the
 * host, and again after a failure. Returns the exit status. */
#ifndef NODE_DAEMON_SHUTDOWN_H
#define NODE_DAEMON_SHUTDOWN_H

#include "node/worker/host/daemon_options.h"

int shutdown_main(const struct daemon_options *options);

#endif /* NODE_DAEMON_SHUTDOWN_H */
