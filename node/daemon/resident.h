/* node/daemon/resident.h - Keeps the daemon's code in memory.
 *
 * Before the kernel kills a process for lack of memory, it evicts all pages that it can read again, and those include the
 * code of running programs. A daemon that waits for its code misses heartbeats, and does not end the wait of a mirrored
 * volume. A protection in its unit would not do: MemoryMin= counts only if system.slice has it too. */
#ifndef NODE_DAEMON_RESIDENT_H
#define NODE_DAEMON_RESIDENT_H

/* Each page of the program and its libraries stays once it has been used. Without CAP_IPC_LOCK, some may not. */
void resident_keep_code(void);

#endif /* NODE_DAEMON_RESIDENT_H */
