/* node/client/cli/commands.h - Declares the table of commands that each cmd_*.c file defines. */
#ifndef NODE_CLIENT_CLI_COMMANDS_H
#define NODE_CLIENT_CLI_COMMANDS_H

#include "node/client/cli/client/calls.h"

/* Each file's commands. */
extern const struct command cluster_commands[], node_commands[], service_commands[],
    network_commands[], secret_commands[], image_commands[], container_commands[],
    volume_commands[], volume_copy_commands[], volume_backup_commands[], address_commands[],
    notify_commands[], exec_commands[], run_commands[], system_commands[], stack_commands[],
    https_commands[], backup_commands[], recover_commands[], upgrade_commands[], reboot_commands[],
    access_commands[], context_commands[], machine_commands[], operation_commands[],
    identity_commands[], usage_commands[], point_commands[], stack_backup_commands[],
    retire_commands[];

/* `init ssh://..`. `request` is the body of POST /swarm/init. Afterwards in->client calls that node. */
extern const struct option_def package_options[];
int init_over_ssh(struct invocation *in, json_t *request);

/* The containers of this node: `ps`, also as `container ps`. */
extern const struct option_def ps_options[];
int run_ps(struct invocation *in);

#endif /* NODE_CLIENT_CLI_COMMANDS_H */
