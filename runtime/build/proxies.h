/* runtime/build/proxies.h - Finds the arguments of a build that name proxies. RUN gets them without an ARG. Pure. */
#ifndef RUNTIME_BUILD_PROXIES_H
#define RUNTIME_BUILD_PROXIES_H

#include "base/fields/fields.h"

#define PROXY_NAMES 10
extern const char *const proxy_names[PROXY_NAMES];

/* Of that name, or else of the same in the other case; NULL: neither is given. */
const char *proxy_value(const struct str_map *args, size_t index);
bool proxies_need_host(const struct str_map *args); /* one is on the host's loopback address */

#endif /* RUNTIME_BUILD_PROXIES_H */
