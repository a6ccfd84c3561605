/* node/worker/host/memory.h - Releases memory that is no longer needed, and reads what the machine has left. */
#ifndef NODE_WORKER_HOST_MEMORY_H
#define NODE_WORKER_HOST_MEMORY_H

#include <stdint.h>

uint64_t memory_available(void); /* in bytes; 0: unknown */
uint64_t memory_total(void);     /* the same */

/* The time that all processors together have worked since the machine started; 0: unknown. */
uint64_t processors_busy_ms(void);

/* Unmaps the code and constants of this program and its libraries; what is used comes back from the
 * page cache at the next touch, one short fault each. Binding symbols, running constructors and the
 * kernel's mapping of neighbouring pages leave most of them resident though a node at rest touches
 * few: of 20 MB resident, 17 are such. Data is not touched. Costs less than a millisecond. */
void memory_drop_start_pages(void);

/* Gives the kernel the pages that malloc holds unused, as after a burst of work. */
void memory_trim(void);

#endif /* NODE_WORKER_HOST_MEMORY_H */
