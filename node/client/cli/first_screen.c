/* Holds the first screen of the help. A test checks that each command exists, and that the screen stays small. */
#include "node/client/cli/first_screen.h"

const struct first_screen_row first_screen_rows[] = {
    { NULL, "Join and leave" },
    { "init", "create a cluster, here or on a machine over SSH" },
    { "node add", "install Shoal on more machines, and join them" },
    { "join", "join this machine to a cluster" },
    { "leave", "take this machine out of its cluster" },
    { "node ls", "list the machines" },

    { NULL, "Run replicated services" },
    { "service create", "run a container image with a number of replicas" },
    { "service scale", "change the number of replicas" },
    { "service update", "change a service, and replace its tasks step by step" },
    { "stack deploy", "create or update the services of a Compose file" },
    { "stack rollback", "undo the last deploy" },

    { NULL, "Connect containers across machines" },
    { "network create", "create an encrypted network" },
    { "https enable", "serve host names with certificates" },
    { "address create", "add an address that moves to a healthy machine" },

    { NULL, "Run chaos tests" },
    { "chaos lab", "inject faults into real nodes on this machine" },
    { "chaos run", "inject faults into your own cluster, and revert them" },

    { NULL, "See what happens" },
    { "service ps", "list the tasks of a service" },
    { "logs", "show the logs of a service" },
    { "exec", "run a command in a running task" },
    { "doctor", "list problems, with remedies" },
    { "ui", "show the cluster in a browser" },

    { NULL, "Keep the data safe" },
    { "survival", "show what the loss of each machine would cost" },
    { "stack rewind", "take the data back to an earlier minute" },
    { "stack backup", "back up a stack with its volumes, secrets and images" },
    { "stack restore", "bring a stack back from a backup, also on a new machine" },
    { NULL, NULL },
};

void first_screen_print(FILE *out)
{
    (void)fputs("usage: shoal [--socket PATH | --host URL | --context NAME] COMMAND\n", out);
    for (const struct first_screen_row *r = first_screen_rows; r->text != NULL; r++) {
        if (r->command == NULL)
            (void)fprintf(out, "\n%s\n", r->text);
        else
            (void)fprintf(out, "  %-16s  %s\n", r->command, r->text);
    }
    (void)fputs("\n`shoal help` lists all commands, and `shoal help volume` those of one group.\n"
                "`shoal COMMAND --help` shows the options of a command.\n",
                out);
}
