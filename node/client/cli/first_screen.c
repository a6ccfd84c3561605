/* Holds the first screen of the help. A test checks that each command exists, and that the screen stays small. */
#include "node/client/cli/first_screen.h"

const struct first_screen_row first_screen_rows[] = {
    { NULL, "Set up a cluster" },
    { "init", "create a cluster, here or on a machine over SSH" },
    { "node add", "install Shoal on more machines, and join them" },
    { "https enable", "serve host names with certificates" },
    { "address create", "add an address that moves to a healthy machine" },

    { NULL, "Run an application" },
    { "stack deploy", "create or update a stack from compose files" },
    { "stack import", "move a running Compose project in, with its data" },
    { "stack diff", "show what a deploy would change" },
    { "stack rollback", "undo the last deploy" },
    { "stack rm", "remove a stack, but not its volumes" },

    { NULL, "See what happens" },
    { "stack ps", "list the tasks of a stack" },
    { "logs", "show the logs of a service" },
    { "doctor", "list problems, with remedies" },
    { "ui", "show the cluster in a browser" },

    { NULL, "Work in a service" },
    { "exec", "run a command in a running task" },
    { "service run", "run a command once, in a new container" },
    { "service forward", "reach a port of a service from this machine" },

    { NULL, "Keep the data safe" },
    { "survival", "show what the loss of each machine would cost" },
    { "stack rewind", "take the data back to a minute of the past" },
    { "stack backup", "back up a stack with its volumes, secrets and images" },
    { "stack restore", "bring a stack back from a backup, also on a new machine" },
    { "notify add", "get a message when a problem begins or ends" },

    { NULL, "Look after the machines" },
    { "node ls", "list the machines" },
    { "node reboot", "reboot machines, one by one" },
    { "upgrade", "install a newer version on all machines" },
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
