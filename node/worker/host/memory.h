/* node/worker/host/memory.h - Keeps the code that the daemon uses in memory, releases the rest, and reads
 * what the machine has left. */
#ifndef NODE_WORKER_HOST_MEMORY_H
#define NODE_WORKER_HOST_MEMORY_H

#include <stdint.h>

uint64_t memory_available(void); /* in bytes; 0: unknown */
uint64_t memory_total(void);     /* the same */

/* The time that all processors together have worked since the machine started; 0: unknown. */
uint64_t processors_busy_ms(void);

/* Makes each page of the program and its libraries stay in memory once it has been used. Without
 * CAP_IPC_LOCK, some may not.
 *
 * Before the kernel kills a process for lack of memory, it evicts all pages that it can read again, and
 * those include the code of running programs. A daemon that waits for its code misses heartbeats,
 * and cannot unblock a mirrored volume whose flushes wait for the managers. MemoryMin= in the
 * daemon's systemd unit would not help, because it counts only if system.slice sets it too. */
void memory_lock_code(void);

/* Unmaps the code and constants of the libraries, and then calls memory_lock_code(). Binding symbols
 * and running constructors have made most of these pages resident, though a node uses few of them
 * later. A page that is used again comes back from the page cache, and then stays. */
void memory_drop_start_pages(void);

/* Gives the kernel the pages that malloc holds unused, as after a burst of work. */
void memory_trim(void);

#endif /* NODE_WORKER_HOST_MEMORY_H */
