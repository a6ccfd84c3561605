/* Asks the user a question and reads the answer. */
#include "node/client/cli/prompt.h"

#include <stdio.h>
#include <termios.h>
#include <unistd.h>

bool prompt_confirm(const struct invocation *in, const char *question)
{
    char answer[16] = "";

    if (args_flag(&in->args, "yes"))
        return true;
    if (!isatty(STDIN_FILENO)) {
        (void)fprintf(stderr, "shoal: %s: confirm with --yes\n", in->command->name);
        return false;
    }
    (void)printf("%s [y/N] ", question);
    (void)fflush(stdout);
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

bool prompt_secret(const char *label, char *out, int len)
{
    struct termios shown, hidden;
    bool is_terminal = tcgetattr(STDIN_FILENO, &shown) == 0, is_read;

    if (is_terminal) {
        (void)fprintf(stderr, "%s: ", label);
        hidden = shown;
        hidden.c_lflag &= ~(tcflag_t)ECHO;
        is_terminal = tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden) == 0;
    }
    is_read = fgets(out, len, stdin) != NULL;
    if (is_terminal && tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown) == 0)
        (void)fputc('\n', stderr);
    return is_read;
}
