/* Numbers stay within their bounds, and the parts of a text within the text. */
#include "base/check.h"
#include "base/text/encoding.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "base/text/reference.h"
#include "base/text/url_password.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_key(struct slice bytes)
{
    struct errmsg why;
    struct buf key;

    buf_init(&key, 2 * bytes.len);
    if (text_decode_key("f", bytes, &key, &why) == 0 && key.len > 0) {
        CHECK(key.ptr[0] != '\n' && key.ptr[key.len - 1] != '\n');
        CHECK(strlen((const char *)key.ptr) == key.len);
        CHECK(text_check_lines("f", (const char *)key.ptr, &why) == 0 || !text_is_utf16(bytes));
    }
    (void)text_ends_line(bytes);
    buf_deinit(&key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char text[1024] = "", full[REFERENCE_TEXT_MAX];
    const char *at = text;
    struct endpoint_text e;
    struct reference r;
    struct errmsg why;
    uint64_t n, last;

    if (len == 0 || len >= sizeof(text))
        return 0;
    check_key(slice_of(data, len));
    memcpy(text, data, len);
    if (parse_uint(text, 1, 1000, &n))
        CHECK(n >= 1 && n <= 1000 && parse_size(text, &last) && last == n);
    if (parse_size(text, &n))
        CHECK(n <= INT64_MAX);
    if (take_range(&at, UINT16_MAX, &n, &last))
        CHECK(n <= last && last <= UINT16_MAX && at > text && at <= text + len);
    if (endpoint_split(text, &e))
        CHECK(e.host.len + (e.has_brackets ? 2 : 0) + (e.port == NULL ? 0 : 1 + strlen(e.port)) ==
              strlen(text));
    CHECK(reference_untagged(text).len <= len);
    if (reference_is_local(text))
        CHECK(strchr("1l[", text[0]) != NULL);
    if (reference_parse(text, &r, &why) == 0) {
        reference_format(&r, full);
        CHECK(reference_untagged(full).len == strlen(r.registry) + 1 + strlen(r.repository));
    }
    url_password_hide(text);
    CHECK(strlen(text) <= len);
    return 0;
}
