/* node/client/cli/client/cli_context.h - Keeps the saved contexts: the clusters that this client knows by name.
 *
 * They are in $XDG_CONFIG_HOME/shoal, by default in ~/.config, and hold no secret:
 *
 *     cluster.json          the one named "default"
 *     clusters/NAME.json    each other one
 *     current               the name of the one in use; without the file, "default"
 *
 * Most functions concern the selected context. Functions that fail have printed why. */
#ifndef NODE_CLIENT_CLI_CLIENT_CLI_CONTEXT_H
#define NODE_CLIENT_CLI_CLIENT_CLI_CONTEXT_H

#include "base/fields/fields.h"
#include "node/client/cli/client/client.h"

#define CLI_CONTEXT_DEFAULT      "default"
#define CLI_CONTEXT_MANAGERS_MAX 64

/* Managers are URLs, in the order in which they are tried. */
#define CLI_CONTEXT_FIELDS(X, S)                        \
    X(S, 1, STR, LEN(64), cluster, "Cluster", REQUIRED) \
    X(S, 2, LIST_STR, COUNT(CLI_CONTEXT_MANAGERS_MAX), managers, "Managers", REQUIRED)
FIELDS_STRUCT(cli_context, CLI_CONTEXT_FIELDS);

/* For this process. Copies; NULL: the one in use. It need not exist. False: that cannot be a name. */
bool cli_context_select(const char *name);
const char *cli_context_name(void);

/* Makes it the one in use. */
NODISCARD int cli_context_use(void);

/* Adds the name of each saved context, with its first manager; "" if its file is damaged. Prints nothing. */
NODISCARD int cli_context_list(struct str_map *out);

bool cli_context_exists(void);

/* Without a file, *out has no managers. fields_deinit() in any case. */
NODISCARD int cli_context_load(struct cli_context *out);

/* Removes the file if there are no managers. */
NODISCARD int cli_context_save(const struct cli_context *r);

/* Adds the URL at the end unless it is there.  -ENOMEM */
NODISCARD int cli_context_add(struct cli_context *r, const char *url);

/* False: it was not there. */
bool cli_context_drop(struct cli_context *r, const char *url);

/* For a client that uses the context, before that node goes: points the client at another manager if there is
 * one. *out_url is the node's URL in the context, or NULL; the caller owns it. */
void cli_context_avoid(struct client *c, const char *node_id, char **out_url);

/* For client_set_chooser(): the first that answers as a manager of the cluster and has a leader, or
 * else the first without a leader. One with a leader is tried first from then on. */
bool cli_context_choose(struct client *c, bool is_quiet);

#endif /* NODE_CLIENT_CLI_CLIENT_CLI_CONTEXT_H */
