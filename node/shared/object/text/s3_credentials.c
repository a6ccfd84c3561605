/* Reads and writes AWS credentials files. Comments and quotes follow go-ini, the library with which restic
 * reads them, so that a file has the same keys for both. */
#include "node/shared/object/text/s3_credentials.h"

#include "base/err.h"

#define KEY_ID        "aws_access_key_id"
#define SECRET_KEY    "aws_secret_access_key"
#define SESSION_TOKEN "aws_session_token"
#define PEM_BEGIN     "-----BEGIN CERTIFICATE-----"
#define PEM_END       "-----END CERTIFICATE-----"

static bool is_among(uint8_t byte, const char *bytes)
{
    return byte != 0 && strchr(bytes, byte) != NULL;
}

static struct slice skip(struct slice s, size_t len)
{
    return len >= s.len ? slice_of("", 0) : slice_of(s.ptr + len, s.len - len);
}

/* Returns the part before the first of `bytes`, or all of `s`. */
static struct slice before(struct slice s, const char *bytes)
{
    size_t len = 0;

    while (len < s.len && !is_among(s.ptr[len], bytes))
        len++;
    return slice_of(s.ptr, len);
}

static struct slice trim(struct slice s)
{
    while (s.len > 0 && is_among(s.ptr[0], " \t\r"))
        s = skip(s, 1);
    while (s.len > 0 && is_among(s.ptr[s.len - 1], " \t\r"))
        s.len--;
    return s;
}

static bool is(struct slice s, const char *text)
{
    return slice_equal(s, slice_of_str(text));
}

static bool begins_with(struct slice s, const char *text)
{
    return s.len >= strlen(text) && is(slice_of(s.ptr, strlen(text)), text);
}

/* Only backquotes and triple quotes keep a '#' or ';' from beginning a comment. */
static struct slice value_of(struct slice text)
{
    const char *quote = begins_with(text, "`") ? "`" : "\"\"\"";

    if (begins_with(text, quote)) {
        text = skip(text, strlen(quote));
        for (size_t len = text.len; len-- > 0;)
            if (begins_with(skip(text, len), quote))
                return slice_of(text.ptr, len);
        return slice_of("", 0);
    }
    text = trim(before(text, "#;"));
    if (text.len >= 2 && is_among(text.ptr[0], "'\"") && text.ptr[text.len - 1] == text.ptr[0])
        return slice_of(text.ptr + 1, text.len - 2);
    return text;
}

/* Even in quotes, go-ini replaces "%(NAME)s" by another value, which may be empty or refer back. */
static bool is_literal(struct slice value)
{
    for (size_t i = 0; i < value.len; i++)
        if (value.ptr[i] < ' ' || value.ptr[i] == 0x7f || begins_with(skip(value, i), "%("))
            return false;
    return true;
}

/* False: the line names a program. To skip it would silently change which credentials are used. */
static bool read_setting(struct slice line, struct s3_credentials *c)
{
    const struct slice left = before(line, "=:"), key = trim(left);
    const struct slice value = value_of(trim(skip(line, left.len + 1)));

    if (is(key, KEY_ID))
        c->key_id = value;
    else if (is(key, SECRET_KEY))
        c->secret_key = value;
    else if (is(key, SESSION_TOKEN))
        c->session_token = value;
    return !is(key, "credential_process");
}

int s3_credentials_parse(const char *name, struct slice file, struct s3_credentials *out,
                         struct errmsg *why)
{
    struct slice rest = file;
    struct s3_credentials c = { 0 };
    bool is_default = false;

    while (rest.len > 0) {
        const struct slice whole = before(rest, "\n"), line = trim(whole);

        rest = skip(rest, whole.len + 1);
        if (begins_with(line, "["))
            is_default = is(trim(before(skip(line, 1), "]")), "default");
        else if (is_default && !read_setting(line, &c))
            return errmsg_set(why, ERR_INVALID,
                              "secret %s: credential_process is not supported; remove that line, "
                              "and give " KEY_ID " and " SECRET_KEY,
                              name);
    }
    if (c.key_id.len == 0 || c.secret_key.len == 0)
        return errmsg_set(
            why, ERR_INVALID,
            "secret %s must have the lines [default], " KEY_ID "=ID and " SECRET_KEY "=KEY", name);
    if (!is_literal(c.key_id) || !is_literal(c.secret_key) || !is_literal(c.session_token))
        return errmsg_set(why, ERR_INVALID,
                          "secret %s: its keys must not contain a control character or \"%%(\"",
                          name);
    *out = c;
    return 0;
}

static void put_setting(struct buf *out, const char *key, struct slice value)
{
    const char *quote = before(value, " #;'\"`\\").len < value.len ? "`" : "";

    for (size_t i = 0; i < value.len; i++)
        if (value.ptr[i] > '~') /* go-ini also trims the spaces of Unicode */
            quote = "`";
    buf_putf(out, "%s = %s%.*s%s\n", key, quote, (int)value.len, (const char *)value.ptr, quote);
}

int s3_credentials_write(const struct s3_credentials *c, struct buf *out)
{
    buf_put_str(out, "[default]\n");
    put_setting(out, KEY_ID, c->key_id);
    put_setting(out, SECRET_KEY, c->secret_key);
    if (c->session_token.len > 0)
        put_setting(out, SESSION_TOKEN, c->session_token);
    return buf_error(out);
}

int s3_credentials_write_authorities(struct slice file, struct buf *out)
{
    struct slice rest = file;
    size_t whole_len = out->len;
    bool is_inside = false;

    while (rest.len > 0) {
        const struct slice whole = before(rest, "\n"), line = trim(whole);

        rest = skip(rest, whole.len + 1);
        if (is(line, PEM_BEGIN)) {
            out->len = whole_len;
            is_inside = true;
        }
        if (is_inside && line.len > 0 && is_literal(line))
            buf_putf(out, "%.*s\n", (int)line.len, (const char *)line.ptr);
        if (is_inside && is(line, PEM_END)) {
            whole_len = out->len;
            is_inside = false;
        }
    }
    out->len = whole_len;
    return buf_error(out);
}
