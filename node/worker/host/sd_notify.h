/* node/worker/host/sd_notify.h - Reports the daemon's state to systemd: sd_notify(3). Does nothing when
 * NOTIFY_SOCKET is not set. */
#ifndef NODE_WORKER_HOST_SD_NOTIFY_H
#define NODE_WORKER_HOST_SD_NOTIFY_H

/* Whether a service manager has started this process, and waits for its state. */
bool sd_notify_is_expected(void);

/* `state` is "READY=1", "STOPPING=1", "STATUS=..". Failures are not reported: a daemon that cannot
 * report that it is ready is still ready. */
void sd_notify_state(const char *state);

#endif /* NODE_WORKER_HOST_SD_NOTIFY_H */
