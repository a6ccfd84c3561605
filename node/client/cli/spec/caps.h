/* node/client/cli/spec/caps.h - The options --cap-add and --cap-drop change the Linux capabilities of a service's
 * containers. */
#ifndef NODE_CLIENT_CLI_SPEC_CAPS_H
#define NODE_CLIENT_CLI_SPEC_CAPS_H

#include "node/client/cli/spec/value.h"

#define SPEC_CAP_NAME_MAX 64

/* "net_admin" to "CAP_NET_ADMIN"; ALL and RESET stay as they are. False: it is not a name. */
bool spec_caps_name(const char *text, char out[SPEC_CAP_NAME_MAX]);

/* `--cap-add` and `--cap-drop`, with the same meaning in create and update: adding a capability
 * removes it from the dropped ones and vice versa, and the others stay unchanged. A capability given
 * to both is added. RESET clears the list first.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_caps_apply(const struct args *a, json_t *container);

#endif /* NODE_CLIENT_CLI_SPEC_CAPS_H */
