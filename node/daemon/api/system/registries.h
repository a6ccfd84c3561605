/* node/daemon/api/system/registries.h - Shows in /info how this host reaches registries. Pure. */
#ifndef NODE_DAEMON_API_SYSTEM_REGISTRIES_H
#define NODE_DAEMON_API_SYSTEM_REGISTRIES_H

#include "base/fields/json_builder.h"
#include "runtime/image/registry_config.h"

/* Puts RegistryConfig and the proxies. Every role may read /info, so logins in addresses are masked. */
void registries_put(struct json_builder *info, const struct registry_config *config);

#endif /* NODE_DAEMON_API_SYSTEM_REGISTRIES_H */
