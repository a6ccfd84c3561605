/* Asks the user a question and reads the answer. */
#include "node/client/cli/prompt.h"

#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/text/encoding.h"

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

bool prompt_read_key(char *out, int len)
{
    const bool is_typed = isatty(STDIN_FILENO);
    struct errmsg why;
    struct buf raw, key;
    int byte, rc = 0;

    buf_init(&raw, 2 * (size_t)len);
    buf_init(&key, 4 * (size_t)len);
    do {
        byte = getchar();
        if (byte != EOF && buf_append_byte(&raw, (uint8_t)byte) < 0)
            byte = EOF;
        if (byte == EOF || text_ends_line(buf_slice(&raw)))
            rc = text_decode_key("standard input", buf_slice(&raw), &key, &why);
    } while (rc == 0 && byte != EOF && key.len == 0 &&
             !(is_typed && text_ends_line(buf_slice(&raw))));
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s\n", why.text);
    rc = rc == 0 && raw.len > 0;
    (void)snprintf(out, (size_t)len, "%s", rc ? (const char *)key.ptr : "");
    buf_wipe(&raw);
    buf_wipe(&key);
    return rc;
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
    is_read = prompt_read_key(out, len);
    if (is_terminal && tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown) == 0)
        (void)fputc('\n', stderr);
    return is_read;
}
