/* Keeps the daemon's code in memory. */
#include "node/daemon/resident.h"

#include <link.h>
#include <sys/mman.h>

#include "base/attr.h"

/* mlockall() would also lock the heap, which then could not give memory back. */
static int lock_segments(struct dl_phdr_info *object, UNUSED size_t size, UNUSED void *ctx)
{
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];

        if (segment->p_type == PT_LOAD)
            /* NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers */
            (void)mlock2((const void *)(object->dlpi_addr + segment->p_vaddr), segment->p_filesz,
                         MLOCK_ONFAULT);
    }
    return 0;
}

void resident_keep_code(void)
{
    (void)dl_iterate_phdr(lock_segments, NULL);
}
