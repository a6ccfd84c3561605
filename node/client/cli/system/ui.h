/* node/client/cli/system/ui.h - Serves the cluster's web page for `shoal ui`, until the command is stopped. */
#ifndef NODE_CLIENT_CLI_SYSTEM_UI_H
#define NODE_CLIENT_CLI_SYSTEM_UI_H

#include "node/client/cli/client/calls.h"

extern const struct option_def ui_options[];
int ui_run(struct invocation *in);

#endif /* NODE_CLIENT_CLI_SYSTEM_UI_H */
