/* Sentences that are too long are truncated. Each is left as valid UTF-8, whatever it quotes and wherever
 * it is cut, because neither JSON nor a message to another node can carry other text. None shows the
 * password of a URL. */
#include "base/errmsg.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/url_password.h"
#include "base/utf8.h"

int errmsg_set(struct errmsg *f, int err, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(f->text, sizeof(f->text), format, args); /* cut is fine */
    va_end(args);
    url_password_hide(f->text);
    utf8_repair(f->text);
    return err;
}

/* Adds what fits. */
static void append(struct errmsg *f, const char *text)
{
    size_t len = strlen(f->text), more = strlen(text);

    more = MIN(more, sizeof(f->text) - 1 - len);
    memcpy(f->text + len, text, more);
    f->text[len + more] = '\0';
    utf8_repair(f->text);
}

int errmsg_system(struct errmsg *f, int err, const char *what_format, ...)
{
    va_list args;

    va_start(args, what_format);
    (void)vsnprintf(f->text, sizeof(f->text), what_format, args); /* cut is fine */
    va_end(args);
    url_password_hide(f->text);
    append(f, ": ");
    append(f, err_text(err));
    return err;
}

int errmsg_prefix(struct errmsg *f, int err, const char *format, ...)
{
    struct errmsg rest = *f;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(f->text, sizeof(f->text), format, args); /* cut is fine */
    va_end(args);
    url_password_hide(f->text);
    append(f, ": ");
    append(f, rest.text);
    return err;
}
