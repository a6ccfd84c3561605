/* tests/support/privileges.h - Whether a test may mount, make namespaces and set trusted attributes. */
#ifndef TESTS_SUPPORT_PRIVILEGES_H
#define TESTS_SUPPORT_PRIVILEGES_H

#include <linux/capability.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Returns the reason for a skip, or NULL. SHOAL_LACKS has the result of ./dev's fuller probe. */
static inline const char *privileges_missing(void)
{
    const char *probed = getenv("SHOAL_LACKS");
    struct statfs tmp;

    if (probed != NULL && *probed != '\0')
        return probed;
    if (geteuid() != 0 || prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN) != 1)
        return "needs root with all privileges";
    if (statfs("/tmp", &tmp) == 0 && tmp.f_type == OVERLAYFS_SUPER_MAGIC)
        return "needs a /tmp that is not on overlayfs";
    return NULL;
}

#endif /* TESTS_SUPPORT_PRIVILEGES_H */
