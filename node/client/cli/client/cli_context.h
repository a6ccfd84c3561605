/* node/client/cli/client/cli_context.h - Keeps the cluster that commands go to when the user names no node.
 *
 * `shoal init ssh://..` writes it to $XDG_CONFIG_HOME/shoal/cluster.json, by default in ~/.config.
 * It holds no secret. Functions that fail have printed why. */
#ifndef NODE_CLIENT_CLI_CLIENT_CLI_CONTEXT_H
#define NODE_CLIENT_CLI_CLIENT_CLI_CONTEXT_H

#include "base/fields/fields.h"
#include "node/client/cli/client/client.h"

#define CLI_CONTEXT_MANAGERS_MAX 64

/* Managers are URLs, in the order in which they are tried. */
#define CLI_CONTEXT_FIELDS(X, S)                        \
    X(S, 1, STR, LEN(64), cluster, "Cluster", REQUIRED) \
    X(S, 2, LIST_STR, COUNT(CLI_CONTEXT_MANAGERS_MAX), managers, "Managers", REQUIRED)
FIELDS_STRUCT(cli_context, CLI_CONTEXT_FIELDS);

bool cli_context_exists(void);

/* Without a file, *out has no managers. fields_deinit() in any case. */
NODISCARD int cli_context_load(struct cli_context *out);

/* Removes the file if there are no managers. */
NODISCARD int cli_context_save(const struct cli_context *r);

/* Adds the URL at the end unless it is there.  -ENOMEM */
NODISCARD int cli_context_add(struct cli_context *r, const char *url);

/* False: it was not there. */
bool cli_context_drop(struct cli_context *r, const char *url);

/* For client_set_chooser(): the first that answers as a manager of the cluster and has a leader, or
 * else the first without a leader. One with a leader is tried first from then on. */
bool cli_context_choose(struct client *c, bool is_quiet);

#endif /* NODE_CLIENT_CLI_CLIENT_CLI_CONTEXT_H */
