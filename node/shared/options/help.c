/* node/shared/options/help.c - Prints --help and the manual page from the tables of the commands. */
#include "node/shared/options/help.h"

#include <string.h>

#include "base/slice.h"
#include "base/version.h"

static void print_line(const struct command *c, FILE *out)
{
    (void)fprintf(out, "  %-20s  %s\n", c->name, c->help);
}

void help_overview(const struct command_groups *groups, FILE *out)
{
    (void)fputs("usage: shoal [--socket PATH | --host URL | --context NAME] COMMAND\n"
                "       shoal --version\n\n"
                "  daemon                run a node\n",
                out);
    for (size_t g = 0; g < groups->count; g++) {
        (void)fputc('\n', out);
        for (const struct command *c = groups->items[g]; c->name != NULL; c++)
            print_line(c, out);
    }
    (void)fputs("\n`shoal COMMAND --help` shows the options of a command.\n", out);
}

static bool begins_with(const struct command *c, const char *word)
{
    size_t len = strlen(word);

    return strncmp(c->name, word, len) == 0 && c->name[len] == ' ';
}

/* Prints the title before the first command. Returns whether there was one. */
static bool print_part(const struct command_groups *groups, const char *word, bool emergencies,
                       FILE *out)
{
    bool found = false;

    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++) {
            if (!begins_with(c, word) || c->is_for_emergencies != emergencies)
                continue;
            if (!found && emergencies)
                (void)fputs("\nFor emergencies:\n", out);
            else if (!found)
                (void)fprintf(out, "usage: shoal %s COMMAND\n\n", word);
            found = true;
            print_line(c, out);
        }
    return found;
}

bool help_group(const struct command_groups *groups, const char *word, FILE *out)
{
    if (!print_part(groups, word, /*emergencies=*/false, out))
        return false;
    (void)print_part(groups, word, /*emergencies=*/true, out);
    return true;
}

static void print_option(const struct option *o, FILE *out)
{
    const char *placeholder = option_placeholder(o);
    bool has_letter = o->def->letter != 0 && o->form == OPTION_ITSELF;
    char name[OPTION_NAME_MAX], left[160];

    option_name(o, name);
    (void)snprintf(left, sizeof(left), "%c%c%s --%s %s", has_letter ? '-' : ' ',
                   has_letter ? o->def->letter : ' ', has_letter ? "," : " ", name,
                   str_or_empty(placeholder));
    (void)fprintf(out, "  %-44s %s\n", left, option_help(o));
}

void help_command(const struct command *c, FILE *out)
{
    struct options options;

    options_expand(c->options, &options);
    (void)fprintf(out, "usage: shoal %s [OPTIONS] %s\n\n%s\n\n", c->name, str_or_empty(c->usage),
                  c->help);
    for (size_t i = 0; i < options.count; i++)
        print_option(&options.items[i], out);
}

/* --- The manual page */

/* Text as text: a hyphen stays one that can be copied, and nothing becomes a request. */
static void put_roff(const char *text, FILE *out)
{
    (void)fputs("\\&", out);
    for (; *text != '\0'; text++) {
        if (*text == '\\')
            (void)fputs("\\e", out);
        else if (*text == '-')
            (void)fputs("\\-", out);
        else
            (void)fputc(*text, out);
    }
}

static void put_bold(const char *text, FILE *out)
{
    (void)fputs("\\fB", out);
    put_roff(text, out);
    (void)fputs("\\fR", out);
}

static void put_option(const struct option *o, FILE *out)
{
    char name[OPTION_NAME_MAX];

    option_name(o, name);
    (void)fputs(".TP\n", out);
    if (o->def->letter != 0 && o->form == OPTION_ITSELF)
        (void)fprintf(out, "\\fB\\-%c\\fR, ", o->def->letter);
    (void)fputs("\\fB\\-\\-\\fR", out);
    put_bold(name, out);
    if (option_placeholder(o) != NULL) {
        (void)fputs(" \\fI", out);
        put_roff(option_placeholder(o), out);
        (void)fputs("\\fR", out);
    }
    (void)fputc('\n', out);
    put_roff(option_help(o), out);
    (void)fputc('\n', out);
}

static void put_command(const struct command *c, FILE *out)
{
    struct options options;

    options_expand(c->options, &options);
    (void)fputs(".SS shoal ", out);
    put_roff(c->name, out);
    (void)fputs("\n.B shoal ", out);
    put_roff(c->name, out);
    (void)fputs(options.count == 0 ? "\n" : " [\\fIOPTIONS\\fR]\n", out);
    if (c->usage != NULL) {
        put_roff(c->usage, out);
        (void)fputc('\n', out);
    }
    (void)fputs(".PP\n", out);
    put_roff(c->help, out);
    (void)fputs("\n", out);
    for (size_t i = 0; i < options.count; i++)
        put_option(&options.items[i], out);
}

void help_manual(const struct command_groups *groups, FILE *out)
{
    (void)fputs(
        ".TH SHOAL 1\n.SH NAME\nshoal \\- a cluster of machines that run containers\n"
        ".SH SYNOPSIS\n.B shoal\n[\\fB\\-\\-socket\\fR \\fIPATH\\fR] \\fICOMMAND\\fR\n"
        ".SH DESCRIPTION\nThe commands are clients of the daemon of this machine, "
        "shoal\\-daemon(8). "
        "Commands about services, networks,\nsecrets and configs need a manager; containers and "
        "images are those of this machine.\n"
        ".TP\n\\fB\\-\\-socket\\fR \\fIPATH\\fR\nthe daemon's socket\n"
        ".TP\n\\fB\\-\\-context\\fR \\fINAME\\fR\na cluster that shoal cluster ls lists\n"
        ".TP\n\\fB\\-\\-version\\fR\nprint the version and the commit of this program\n"
        ".TP\n\\fB\\-H\\fR, \\fB\\-\\-host\\fR \\fIURL\\fR\na node on another machine: "
        "ssh://[USER@]HOST[:PORT], or tcp://HOST[:PORT] for TLS\n.SH COMMANDS\n",
        out);
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++)
            put_command(c, out);
    (void)fputs(
        ".SH ENVIRONMENT\n.TP\n.B SHOAL_HOST\nthe daemon's socket, or a node's URL\n"
        ".TP\n.B DOCKER_HOST\nthe same, where SHOAL_HOST is not set\n"
        ".TP\n.B SHOAL_CONTEXT\nthe name of a cluster, where neither of those is set\n"
        ".TP\n.B DOCKER_CONTEXT\nthe same, where SHOAL_CONTEXT is not set\n"
        ".TP\n.B SHOAL_CERT_PATH\ndirectory with ca.pem, cert.pem and key.pem for TLS "
        "(default: DOCKER_CERT_PATH, else ~/.docker)\n"
        ".TP\n.B SHOAL_ACCESS_TOKEN\na token from shoal access grant, sent with each request\n"
        ".TP\n.B SHOAL_RELEASES\nfolder or URL of the release files for new machines\n"
        ".SH EXIT STATUS\n0: success. 1: failure; the reason is on standard error. "
        "2: wrong command line.\n"
        ".SH SEE ALSO\nshoal\\-daemon(8)\n",
        out);
}

void help_version(const char *commit, FILE *out)
{
    if (commit[0] == '\0')
        (void)fprintf(out, "shoal %s\n", shoal_version);
    else
        (void)fprintf(out, "shoal %s (commit %s)\n", shoal_version, commit);
}
