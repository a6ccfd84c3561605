/* node/worker/host/journal.h - Finds out whether systemd's journal reads what the program writes:
 * systemd.exec(5), JOURNAL_STREAM. The journal then adds time and process to every line. */
#ifndef NODE_WORKER_HOST_JOURNAL_H
#define NODE_WORKER_HOST_JOURNAL_H

/* False also when the variable was inherited, but `fd` was redirected since. */
bool journal_reads(int fd);

#endif /* NODE_WORKER_HOST_JOURNAL_H */
