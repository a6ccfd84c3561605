/* Decodes text files with libunistring, and quotes text for a shell. iconv() would load a module for
 * UTF-16, which the static client and the archive do not have. */
#include "base/text/encoding.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistr.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "base/text/scan.h"
#include "base/utf8.h"

/* --- Files */

bool text_is_utf16(struct slice start)
{
    return slice_strip(&start, "\xff\xfe") || slice_strip(&start, "\xfe\xff");
}

/* `wide` begins with a byte-order mark, which is its unit 0. */
static uint16_t unit_at(struct slice wide, size_t index)
{
    return (uint16_t)(wide.ptr[0] == 0xff ? le_get : be_get)(wide.ptr + 2 * index, 2);
}

/* Appends the text up to its first fault.  ERR_MALFORMED if there is one */
static int append_utf16(struct slice wide, struct buf *out)
{
    const size_t count = wide.len / 2, cap = 3 * count, size = count * sizeof(uint16_t) + cap;
    uint16_t *units = malloc(size);
    const uint16_t *fault;
    uint8_t *text;
    size_t len = cap;
    int rc;

    if (units == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++)
        units[i] = unit_at(wide, i);
    fault = u16_check(units, count);
    text = u16_to_u8(units + 1, (fault == NULL ? count : (size_t)(fault - units)) - 1,
                     (uint8_t *)(units + count), &len); /* it fits, so nothing is allocated */
    rc = buf_append(out, text, len);
    sodium_memzero(units, size); /* the text may be a password */
    free(units);
    return rc == 0 && (fault != NULL || wide.len % 2 != 0) ? ERR_MALFORMED : rc;
}

/* Any line may begin with a byte-order mark, because files are joined with `cat`. */
static int append_utf8(struct slice text, struct buf *out)
{
    int rc = 0;

    while (text.len > 0 && rc == 0) {
        const uint8_t *end;
        size_t len;

        (void)slice_strip(&text, "\xef\xbb\xbf");
        end = memchr(text.ptr, '\n', text.len);
        len = end == NULL ? text.len : (size_t)(end + 1 - text.ptr);
        rc = buf_append(out, text.ptr, len);
        text = slice_of(text.ptr + len, text.len - len);
    }
    return rc;
}

static int refuse(const char *name, const char *text, const char *at, const char *cause,
                  struct errmsg *why)
{
    size_t line = 1;

    for (; text < at; text++)
        line += *text == '\n';
    return errmsg_set(why, ERR_MALFORMED, "%.400s:%zu: %s", name, line, cause);
}

int text_decode(const char *name, struct slice bytes, struct buf *out, struct errmsg *why)
{
    const char *text;
    int rc, ended;

    rc = text_is_utf16(bytes) ? append_utf16(bytes, out) : append_utf8(bytes, out);
    ended = rc < 0 && rc != ERR_MALFORMED ? rc : buf_append_byte(out, '\0');
    if (ended < 0)
        return errmsg_system(why, ended, "%.400s", name);
    text = (const char *)out->ptr;
    if (strlen(text) != --out->len)
        return refuse(name, text, text + strlen(text),
                      "the line has a NUL character, so the file is binary, or is UTF-16 without "
                      "a byte-order mark; save it as UTF-8",
                      why);
    return rc == 0
               ? 0
               : refuse(name, text, text + out->len,
                        "the file begins as UTF-16, but this line is not; save it as UTF-8", why);
}

int text_check_lines(const char *name, const char *text, struct errmsg *why)
{
    for (const char *line = text; *line != '\0'; line += strspn(line, "\n")) {
        const size_t len = strcspn(line, "\n");

        if (line[strspn(line, " \t")] != '#' && !utf8_is_valid(slice_of(line, len)))
            return refuse(name, text, line, TEXT_NOT_UTF8, why);
        line += len;
    }
    return 0;
}

/* --- Keys */

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

static void trim_lines(struct buf *text)
{
    size_t len = 0;

    for (size_t i = 0; i < text->len; i++) {
        const uint8_t byte = text->ptr[i];

        while (byte == '\n' && len > 0 && is_blank(text->ptr[len - 1]))
            len--;
        if (len > 0 || !(byte == '\n' || is_blank(byte)))
            text->ptr[len++] = byte;
    }
    while (len > 0 && (text->ptr[len - 1] == '\n' || is_blank(text->ptr[len - 1])))
        len--;
    text->ptr[text->len = len] = '\0';
}

int text_decode_key(const char *name, struct slice bytes, struct buf *out, struct errmsg *why)
{
    const int rc = text_decode(name, bytes, out, why);

    if (rc == 0)
        trim_lines(out);
    return rc;
}

bool text_ends_line(struct slice start)
{
    if (text_is_utf16(start))
        return start.len % 2 == 0 && unit_at(start, start.len / 2 - 1) == '\n';
    return start.len > 0 && start.ptr[start.len - 1] == '\n';
}

/* --- Shells */

void text_put_shell_word(struct buf *out, const char *text)
{
    buf_put_byte(out, '\'');
    for (const char *c = text; *c != '\0'; c++)
        buf_put(out, *c == '\'' ? "'\\''" : c, *c == '\'' ? 4 : 1);
    buf_put_byte(out, '\'');
}
