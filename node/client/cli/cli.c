/* Finds the command by its longest name, parses its options, runs it. */
#include "node/client/cli/cli.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "node/client/cli/client/destination.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/first_screen.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"
#include "node/shared/options/complete.h"
#include "node/shared/options/help.h"
#include "node/shared/options/suggest.h"

static struct command_groups groups; /* all commands, set by cli_main() */

/* The number of words of argv that are the command's name; 0: another command. */
static size_t matches(const struct command *c, int argc, char **argv)
{
    const char *space = strchr(c->name, ' ');
    size_t len = space == NULL ? strlen(c->name) : (size_t)(space - c->name);

    if (argc >= 2 && strcmp(c->name, "volume unbind") == 0 && strcmp(argv[0], "volume") == 0 &&
        strcmp(argv[1], "abandon") == 0) /* Scripts use this second name, which help omits. */
        return 2;
    if (argc < 1 || strlen(argv[0]) != len || strncmp(argv[0], c->name, len) != 0)
        return 0;
    if (space == NULL)
        return 1;
    return argc >= 2 && strcmp(argv[1], space + 1) == 0 ? 2 : 0;
}

static const struct command *find(int argc, char **argv, size_t *words)
{
    for (size_t g = 0; g < groups.count; g++)
        for (const struct command *c = groups.items[g]; c->name != NULL; c++) {
            *words = matches(c, argc, argv);
            if (*words > 0)
                return c;
        }
    return NULL;
}

static int unknown(int argc, char **argv)
{
    const char *second = argc > 1 ? argv[1] : "",
               *meant = suggest_command(&groups, argv[0], second);

    if (argv[0][0] == '-') {
        printable_printf(
            stderr,
            "shoal: %s: only --host URL, --socket PATH or --context NAME may precede a command\n",
            argv[0]);
        return EXIT_USAGE;
    }
    printable_printf(stderr, "shoal: unknown command '%s%s%s': `shoal help` lists them\n", argv[0],
                     argc > 1 ? " " : "", second);
    if (meant != NULL)
        (void)fprintf(stderr, "shoal: did you mean `shoal %s`?\n", meant);
    return EXIT_USAGE;
}

static int check_count(const struct invocation *in)
{
    const struct command *c = in->command;

    if (in->args.count >= c->min_args && in->args.count <= c->max_args)
        return 0;
    (void)fprintf(stderr, "shoal: %s: expected %s\n", c->name,
                  c->usage == NULL ? "no arguments" : c->usage);
    return ERR_INVALID;
}

static int run(const struct command *c, int argc, char **argv, struct destination to,
               const struct cli_program *program)
{
    struct invocation in = { .command = c, .program = program };
    struct errmsg err = { "out of memory" };
    int result = EXIT_USAGE;

    if (args_parse(&in.args, c->options, argc, argv, c->stop_at_first, &err) < 0) {
        (void)fprintf(stderr, "shoal: %s: %s\n", c->name, err.text);
    } else if (in.args.help) {
        help_command(c, stdout);
        result = EXIT_OK;
    } else if (check_count(&in) == 0 && format_is_usable(&in)) {
        result = destination_open(to, &in);
        if (result == EXIT_OK)
            result = c->run(&in);
    }
    if (shortfall_report() && result == EXIT_OK)
        result = EXIT_ERROR;
    client_close(in.client);
    args_deinit(&in.args);
    return result;
}

/* Reads one option before the command's name. Returns the number of its words; 0: it is none. */
static int read_destination(int argc, char **argv, struct destination *to)
{
    const struct {
        const char *name, **value;
    } options[] = { { "--host", &to->host },
                    { "-H", &to->host },
                    { "--socket", &to->host },
                    { "--context", &to->context } };

    for (size_t i = 0; argc > 0 && i < ARRAY_LEN(options); i++) {
        size_t len = strlen(options[i].name);

        if (strncmp(argv[0], options[i].name, len) == 0 && argv[0][len] == '=') {
            *options[i].value = argv[0] + len + 1;
            return 1;
        }
        if (strcmp(argv[0], options[i].name) == 0 && argc > 1) {
            *options[i].value = argv[1];
            return 2;
        }
    }
    return 0;
}

/* `help`, `help --roff`, `help --complete WORD..`, `help service`, `help service create` */
static int help(int argc, char **argv)
{
    const struct command *c;
    size_t words;

    if (argc == 0) {
        help_overview(&groups, stdout);
        return EXIT_OK;
    }
    if (strcmp(argv[0], "--roff") == 0) {
        help_manual(&groups, stdout);
        return EXIT_OK;
    }
    if (strcmp(argv[0], "--complete") == 0) {
        complete_words(&groups, (size_t)argc - 1, argv + 1, stdout);
        return EXIT_OK;
    }
    c = find(argc, argv, &words);
    if (c != NULL)
        help_command(c, stdout);
    else if (argc > 1 || !help_group(&groups, argv[0], stdout))
        return unknown(argc, argv);
    return EXIT_OK;
}

static bool is_help_option(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

/* `service` and `service --help` list the commands of the group. */
static int without_command(int argc, char **argv)
{
    bool asked = argc == 2 && is_help_option(argv[1]);

    if ((argc == 1 || asked) && help_group(&groups, argv[0], asked ? stdout : stderr))
        return asked ? EXIT_OK : EXIT_USAGE;
    return unknown(argc, argv);
}

static int dispatch(int argc, char **argv, const struct cli_program *program)
{
    struct destination to = { 0 };
    const struct command *c;
    size_t words;

    for (int used = 1; used > 0; used = read_destination(argc, argv, &to)) {
        argc -= used;
        argv += used;
    }
    if (argc == 0) {
        first_screen_print(stderr);
        return EXIT_USAGE;
    }
    if (strcmp(argv[0], "--version") == 0) {
        help_version(program->commit, stdout);
        return EXIT_OK;
    }
    if (argc == 1 && is_help_option(argv[0])) {
        first_screen_print(stdout);
        return EXIT_OK;
    }
    if (strcmp(argv[0], "help") == 0 || is_help_option(argv[0]))
        return help(argc - 1, argv + 1);
    c = find(argc, argv, &words);
    if (c == NULL)
        return without_command(argc, argv);
    return run(c, argc - (int)words, argv + words, to, program);
}

/* A socket would take the number of a closed stream, and get what is printed. */
static void fill_closed_streams(void)
{
    int fd;

    do
        fd = open("/dev/null", O_RDWR); /* children inherit it */
    while (fd >= 0 && fd <= STDERR_FILENO);
    if (fd >= 0)
        close(fd);
}

/* A reader that has left, such as head(1), has got all that it wanted. */
static bool has_lost_output(void)
{
    struct pollfd gone = { .fd = STDOUT_FILENO };

    (void)fflush(stdout); /* ferror() has this failure and all earlier ones */
    return ferror(stdout) && poll(&gone, 1, 0) != 1;
}

int cli_main(int argc, char **argv, const struct cli_program *program)
{
    const struct command *const tables[] = {
        cluster_commands,
        context_commands,
        machine_commands,
        retire_commands,
        node_commands,
        reboot_commands,
        service_commands,
        stack_commands,
        https_commands,
        network_commands,
        secret_commands,
        image_commands,
        run_commands,
        exec_commands,
        container_commands,
        program->copy_commands,
        volume_commands,
        volume_copy_commands,
        volume_backup_commands,
        point_commands,
        stack_backup_commands,
        address_commands,
        notify_commands,
        system_commands,
        program->chaos_commands,
        backup_commands,
        recover_commands,
        upgrade_commands,
        access_commands,
        identity_commands,
        operation_commands,
        usage_commands,
    };
    int status;

    groups = (struct command_groups){ tables, ARRAY_LEN(tables) };
    fill_closed_streams();
    status = dispatch(argc, argv, program);
    groups = (struct command_groups){ 0 };
    if (status != EXIT_OK || !has_lost_output())
        return status;
    (void)fprintf(stderr, "shoal: the output is incomplete, because standard output could not be "
                          "written; the command's changes stay in effect. Check that the disk has "
                          "room, or that the pipe is in blocking mode\n");
    return EXIT_ERROR;
}
