/* Finds the kernel modules that Shoal needs and this machine lacks, without loading any. */
#include "node/worker/host/missing_modules.h"

#include <fcntl.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/units.h"
#include "node/shared/object/kernel_modules.h"

#define INDEX_LEN_MAX (16 * MIB)

/* Appends the lists of the modules that are built in, and of those that can be loaded. */
static bool read_index(struct buf *out)
{
    struct utsname kernel;

    return uname(&kernel) == 0 &&
           file_read(AT_FDCWD, path_of("/lib/modules/%s/modules.builtin", kernel.release).text,
                     out) == 0 &&
           file_read(AT_FDCWD, path_of("/lib/modules/%s/modules.dep", kernel.release).text, out) ==
               0;
}

int missing_modules_find(struct str_list *out)
{
    struct buf index;
    bool is_known;
    int rc = 0;

    buf_init(&index, INDEX_LEN_MAX);
    is_known = read_index(&index);
    for (size_t i = 0; is_known && i < kernel_module_count && rc == 0; i++) {
        const char *name = kernel_modules[i].name;
        bool is_loaded = access(path_of("/sys/module/%s", name).text, F_OK) == 0;

        if (!is_loaded && !kernel_module_is_listed(buf_slice(&index), name))
            rc = str_list_append(out, name);
    }
    buf_deinit(&index);
    return rc;
}
