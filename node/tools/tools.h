/* node/tools/tools.h - The commands that need Linux, because they use the runtime or the chaos lab of this
 * machine and not only the API. main.c adds them to the client's commands. */
#ifndef NODE_TOOLS_TOOLS_H
#define NODE_TOOLS_TOOLS_H

#include "node/shared/options/command.h"

extern const struct command chaos_commands[], copy_commands[];

int run_offline_logs(struct invocation *in);

#endif /* NODE_TOOLS_TOOLS_H */
