/* node/worker/host/memory.c - Locks and unmaps the pages of the program's files, and reads the machine's memory.
 *
 * Segments that are not writable are never changed, relocations included: those are in writable
 * ones, also where they are made read-only afterwards. So the file has the same bytes, and dropping
 * the mapping loses nothing. */
#include "node/worker/host/memory.h"

#include <link.h>
#include <malloc.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/text/parse.h"
#include "base/units.h"

/* mlockall() would also lock the heap, which then could not give memory back. */
static int lock_object(struct dl_phdr_info *info, UNUSED size_t size, UNUSED void *arg)
{
    for (unsigned i = 0; i < info->dlpi_phnum; i++) {
        const ElfW(Phdr) *p = &info->dlpi_phdr[i];

        if (p->p_type == PT_LOAD)
            /* NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers */
            (void)mlock2((const void *)(info->dlpi_addr + p->p_vaddr), p->p_filesz, MLOCK_ONFAULT);
    }
    return 0;
}

void memory_lock_code(void)
{
    (void)dl_iterate_phdr(lock_object, NULL);
}

static void drop(uintptr_t start, uintptr_t end, uintptr_t page)
{
    union {
        uintptr_t number;
        void *pointer;
    } at = { .number = (start + page - 1) / page * page };

    end = end / page * page;
    if (at.number >= end)
        return;
    /* The kernel refuses to drop locked pages. If either call fails, the pages merely stay. The
     * sanitizers replace munlock() by a function that does nothing. */
    (void)syscall(SYS_munlock, at.pointer, end - at.number);
    (void)madvise(at.pointer, end - at.number, MADV_DONTNEED);
}

static int drop_object(struct dl_phdr_info *info, UNUSED size_t size, void *arg)
{
    const uintptr_t *page = arg;

    /* Skip the program itself, which is the object without a name. Its code for elections and links
     * has run at the start, and should not have to be read from disk again in an emergency. */
    if (info->dlpi_name[0] == '\0')
        return 0;
    for (unsigned i = 0; i < info->dlpi_phnum; i++) {
        const ElfW(Phdr) *p = &info->dlpi_phdr[i];
        uintptr_t start = info->dlpi_addr + p->p_vaddr;

        if (p->p_type == PT_LOAD && (p->p_flags & PF_W) == 0)
            drop(start, start + p->p_memsz, *page);
    }
    return 0;
}

void memory_drop_start_pages(void)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

    (void)dl_iterate_phdr(drop_object, &page);
    memory_lock_code();
}

void memory_trim(void)
{
    (void)malloc_trim(0); /* says whether there were any */
}

static uint64_t read_meminfo(const char *key)
{
    char text[1024], *line; /* the keys in use are in the first three lines */

    IGNORE(file_read_text("/proc/meminfo", text, sizeof(text)));
    line = strstr(text, key);
    return line == NULL ? 0 : leading_uint(line + strlen(key)) * KIB;
}

uint64_t memory_available(void)
{
    return read_meminfo("MemAvailable:");
}

uint64_t memory_total(void)
{
    return read_meminfo("MemTotal:");
}

/* The line begins "cpu  USER NICE SYSTEM IDLE IOWAIT IRQ SOFTIRQ". */
uint64_t processors_busy_ms(void)
{
    char text[256] = "";
    const char *at = text + strlen("cpu");
    uint64_t busy = 0, ticks;

    IGNORE(file_read_text("/proc/stat", text, sizeof(text)));
    for (unsigned column = 0; column < 7; column++) {
        at += strspn(at, " ");
        if (!take_uint(&at, 0, UINT64_MAX, &ticks))
            return 0;
        busy += column == 3 || column == 4 ? 0 : ticks;
    }
    return busy * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);
}
