/* runtime/host/apparmor.h - Loads the default AppArmor profile of containers into the kernel, and
 * checks that a profile is loaded. Blocks.
 *
 * It denies what Docker's "docker-default" denies. It has its own name, so that it does not replace the
 * profile of a dockerd on the same host. */
#ifndef RUNTIME_HOST_APPARMOR_H
#define RUNTIME_HOST_APPARMOR_H

#include "base/errmsg.h"

#define APPARMOR_DEFAULT "shoal-default"

bool apparmor_is_enabled(void);

/* Loads or replaces APPARMOR_DEFAULT; its text is written to `dir`. */
NODISCARD int apparmor_load_default(const char *dir, struct errmsg *f);

/*   ERR_INVALID: the kernel does not have that profile */
NODISCARD int apparmor_check_loaded(const char *name, struct errmsg *f);

#endif /* RUNTIME_HOST_APPARMOR_H */
