/* node/shared/object/kernel_modules.h - Lists the kernel modules that a node needs, and what needs each. Pure. */
#ifndef NODE_SHARED_OBJECT_KERNEL_MODULES_H
#define NODE_SHARED_OBJECT_KERNEL_MODULES_H

#include <stddef.h>

#include "base/slice.h"

struct kernel_module {
    const char *name;
    const char *needed_for; /* "mirrored volumes" */
};

extern const struct kernel_module kernel_modules[];
extern const size_t kernel_module_count;

/* NULL: this version does not know the module, which a newer node may have reported. */
const struct kernel_module *kernel_module_named(const char *name);

/* `index` is the text of a kernel's modules.dep or modules.builtin, in which each line begins with the path
 * of a module. */
bool kernel_module_is_listed(struct slice index, const char *name);

#endif /* NODE_SHARED_OBJECT_KERNEL_MODULES_H */
