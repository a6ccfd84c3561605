/* Tells encodings apart, converts them to UTF-8, and quotes text for a shell. */
#include "base/text/encoding.h"

#include <string.h>

#include "base/err.h"
#include "base/utf8.h"

/* --- Characters */

static int append_character(uint32_t c, struct buf *out)
{
    uint8_t bytes[4];
    size_t len = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

    if (len == 1)
        return buf_append_byte(out, (uint8_t)c);
    for (size_t i = len; i-- > 1; c >>= 6)
        bytes[i] = (uint8_t)(0x80 | (c & 0x3f));
    bytes[0] = (uint8_t)((0xf00u >> len) | c); /* as many ones as bytes */
    return buf_append(out, bytes, len);
}

/* Windows-1252 is Latin-1 with these in the place of control characters; 0: unused. */
static uint32_t character_1252(uint8_t byte)
{
    static const uint16_t high[] = {
        0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
        0x2039, 0x0152, 0,      0x017d, 0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178,
    };
    uint32_t c = byte >= 0x80 && byte < 0xa0 ? high[byte - 0x80] : byte;

    return c != 0 ? c : 0xfffd;
}

/* --- Encodings */

enum order { ORDER_NONE, ORDER_LITTLE, ORDER_BIG };

/* Without a mark, every second byte of plain English text is zero. */
static enum order order_of(struct slice s)
{
    if (s.len < 2 || s.len % 2 != 0)
        return ORDER_NONE;
    if ((s.ptr[0] == 0xff && s.ptr[1] == 0xfe) || (s.ptr[0] != 0 && s.ptr[1] == 0))
        return ORDER_LITTLE;
    if ((s.ptr[0] == 0xfe && s.ptr[1] == 0xff) || (s.ptr[0] == 0 && s.ptr[1] != 0))
        return ORDER_BIG;
    return ORDER_NONE;
}

static uint32_t unit_at(struct slice s, size_t i, enum order order)
{
    uint32_t a = s.ptr[i], b = s.ptr[i + 1];

    return order == ORDER_LITTLE ? b << 8 | a : a << 8 | b;
}

static int decode_utf16(struct slice s, enum order order, struct buf *out)
{
    int rc = 0;

    for (size_t i = 0; i < s.len && rc == 0; i += 2) {
        uint32_t c = unit_at(s, i, order);

        if (c >= 0xd800 && c < 0xdc00 && i + 2 < s.len) {
            uint32_t low = unit_at(s, i += 2, order);

            if (low < 0xdc00 || low >= 0xe000)
                return ERR_MALFORMED;
            c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
        } else if (c >= 0xd800 && c < 0xe000) {
            return ERR_MALFORMED;
        }
        if (c != 0xfeff || i > 0)
            rc = append_character(c, out);
    }
    return rc;
}

int text_decode(struct slice bytes, struct buf *out, enum text_encoding *encoding)
{
    enum order order = order_of(bytes);
    int rc = 0;

    if (order != ORDER_NONE) {
        *encoding = TEXT_UTF16;
        rc = decode_utf16(bytes, order, out);
    } else if (utf8_is_valid(bytes)) {
        bool has_mark = bytes.len >= 3 && memcmp(bytes.ptr, "\xef\xbb\xbf", 3) == 0;

        *encoding = TEXT_UTF8;
        if (bytes.len > 0)
            rc = buf_append(out, bytes.ptr + 3 * has_mark, bytes.len - 3 * has_mark);
    } else {
        *encoding = TEXT_WINDOWS_1252;
        for (size_t i = 0; i < bytes.len && rc == 0; i++)
            rc = append_character(character_1252(bytes.ptr[i]), out);
    }
    return rc == 0 ? buf_append_byte(out, 0) : rc;
}

/* --- Keys */

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

static void trim_lines(struct buf *text, size_t start)
{
    size_t len = start;

    for (size_t i = start; i < text->len; i++) {
        const uint8_t byte = text->ptr[i];

        while (byte == '\n' && len > start && is_blank(text->ptr[len - 1]))
            len--;
        if (len > start || !(byte == '\n' || is_blank(byte)))
            text->ptr[len++] = byte;
    }
    while (len > start && (text->ptr[len - 1] == '\n' || is_blank(text->ptr[len - 1])))
        len--;
    text->len = len;
}

int text_decode_key(struct slice bytes, struct buf *out)
{
    const enum order order = order_of(bytes);
    const size_t start = out->len,
                 mark = bytes.len >= 3 && memcmp(bytes.ptr, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    int rc = order == ORDER_NONE ? ERR_MALFORMED : decode_utf16(bytes, order, out);
    const bool is_wide = rc == 0;

    if (rc == ERR_MALFORMED) {
        out->len = start;
        rc = bytes.len == 0 ? 0 : buf_append(out, bytes.ptr + mark, bytes.len - mark);
    }
    trim_lines(out, start);
    return rc < 0 ? rc : is_wide;
}

bool text_ends_line(struct slice start)
{
    const enum order order = start.len < 2 ? ORDER_NONE : order_of(slice_of(start.ptr, 2));

    if (order != ORDER_NONE)
        return start.len % 2 == 0 && unit_at(start, start.len - 2, order) == '\n';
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
