/* Escapes text from other nodes, so that it cannot control the terminal. */
#include "node/client/cli/output/printable.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define ESCAPE_MAX 8

static const char *name_of(unsigned char c)
{
    switch (c) {
    case '\n':
        return "\\n";
    case '\t':
        return "\\t";
    case '\r':
        return "\\r";
    default:
        return NULL;
    }
}

/* The bytes of a control character at `text`, and its escape; 0: it is none. */
static size_t escape(const char *text, char out[ESCAPE_MAX])
{
    unsigned char c = (unsigned char)text[0], next = c == '\0' ? 0 : (unsigned char)text[1];
    const char *name = name_of(c);

    if (name != NULL)
        (void)snprintf(out, ESCAPE_MAX, "%s", name);
    else if (c < 0x20 || c == 0x7f)
        (void)snprintf(out, ESCAPE_MAX, "\\x%02x", c);
    else if (c == 0xc2 && next >= 0x80 && next < 0xa0) /* U+0080 to U+009F */
        (void)snprintf(out, ESCAPE_MAX, "\\u%04x", next);
    else
        return 0;
    return c == 0xc2 ? 2 : 1;
}

/* Ordinary text is written in one piece: standard error has no buffer, and may be shared. */
static void put_escaped(const char *text, const char *kept, FILE *out)
{
    const char *plain = text;
    char escaped[ESCAPE_MAX];

    while (*text != '\0') {
        size_t len = strchr(kept, *text) != NULL ? 0 : escape(text, escaped);

        if (len > 0) {
            (void)fprintf(out, "%.*s%s", (int)(text - plain), plain, escaped);
            plain = text + len;
        }
        text += len > 0 ? len : 1;
    }
    (void)fputs(plain, out);
}

void printable_put(const char *text, FILE *out)
{
    put_escaped(text, "", out);
}

void printable_printf(FILE *out, const char *format, ...)
{
    va_list args;
    char *text;
    int len;

    va_start(args, format);
    len = vasprintf(&text, format, args);
    va_end(args);
    if (len < 0) {
        (void)fputs("shoal: out of memory\n", stderr);
        exit(1);
    }
    put_escaped(text, "\n\t", out);
    free(text);
}

size_t printable_width(const char *text)
{
    char escaped[ESCAPE_MAX];
    size_t width = 0;

    while (*text != '\0') {
        size_t len = escape(text, escaped);

        width += len > 0 ? strlen(escaped) : ((unsigned char)*text & 0xc0) != 0x80;
        text += len > 0 ? len : 1;
    }
    return width;
}
