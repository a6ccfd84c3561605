/* tests/gate/tsan_close.c - Shows ThreadSanitizer that libuv has closed a descriptor.
 *
 * libuv closes with syscall(SYS_close), which the sanitizer does not see. When openat() or
 * pidfd_open() then returns the same number in another thread, it reports a race with the last use of
 * the old descriptor. Programs of the `tsan` build have this syscall() in place of the C library's. */
#include <dlfcn.h>
#include <stdarg.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYSCALL_ARGS 6

static long (*real_syscall)(long number, ...);

/* Before there are threads or children, in which dlsym() would not be safe. */
__attribute__((constructor)) static void find_real_syscall(void)
{
    void *found = dlsym(RTLD_NEXT, "syscall");

    memcpy(&real_syscall, &found, sizeof(real_syscall));
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the library's is reserved */
long syscall(long number, ...)
{
    long a[SYSCALL_ARGS];
    va_list args;

    va_start(args, number);
    for (int i = 0; i < SYSCALL_ARGS; i++)
        a[i] = va_arg(args, long);
    va_end(args);
    if (number == SYS_close)
        return close((int)a[0]);
    if (real_syscall == NULL) /* the constructor of a library has come first */
        find_real_syscall();
    return real_syscall(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
