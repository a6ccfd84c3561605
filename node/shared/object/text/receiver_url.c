/* Takes the URL of a receiver apart. */
#include "node/shared/object/text/receiver_url.h"

#include <string.h>

#include "base/text/parse.h"
#include "base/text/scan.h"

static bool read_server(struct receiver_url *url)
{
    struct slice left = url->server;
    uint64_t port;

    if (slice_strip(&left, "[")) {
        if (memchr(left.ptr, ']', left.len) == NULL)
            return false;
        url->host = slice_cut(&left, ']');
        if (left.len > 0 && !slice_strip(&left, ":"))
            return false;
    } else {
        url->host = slice_cut(&left, ':');
    }
    return url->host.len > 0 && leading_digits(left, 5, &port) == left.len && port <= UINT16_MAX;
}

bool receiver_url_parse(const char *text, struct receiver_url *out)
{
    struct slice left = slice_of_str(text);
    size_t login_len;

    *out = (struct receiver_url){ .is_mail = slice_strip(&left, "smtp") };
    if (!out->is_mail && !slice_strip(&left, "http"))
        return false;
    out->has_tls = slice_strip(&left, "s");
    if (!slice_strip(&left, "://"))
        return false;
    text = (const char *)left.ptr;
    login_len = out->is_mail ? left.len : strcspn(text, "/?#");
    while (login_len > 0 && text[login_len - 1] != '@')
        login_len--;
    out->has_login = login_len > 0;
    out->password = out->login = slice_of(text, login_len - out->has_login);
    (void)slice_cut(&out->password, ':');
    text += login_len;
    out->server = slice_of(text, strcspn(text, "/?#"));
    out->rest = slice_of_str(text + out->server.len);
    return read_server(out);
}

/* What is encoded already stays so, and ";AUTH=" still names a mechanism, as in RFC 5092. */
static void put_encoded(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        bool names_mechanism = slice_is_any_case(
            slice_of(text.ptr + i, MIN(text.len - i, strlen(";AUTH="))), ";AUTH=");

        if (strchr("/?#@[];", text.ptr[i]) != NULL && !names_mechanism)
            buf_putf(out, "%%%02X", text.ptr[i]);
        else
            buf_put_byte(out, text.ptr[i]);
    }
}

void receiver_url_put_mail(struct buf *out, const struct receiver_url *url, const char *greeting)
{
    buf_put_str(out, url->has_tls ? "smtps://" : "smtp://");
    put_encoded(out, url->login);
    buf_put_str(out, url->has_login ? "@" : "");
    buf_put(out, url->server.ptr, url->server.len);
    if (url->rest.len > 1 && url->rest.ptr[0] == '/') {
        buf_put(out, url->rest.ptr, url->rest.len);
    } else {
        buf_put_byte(out, '/');
        put_encoded(out, slice_of_str(greeting));
    }
    buf_put_byte(out, '\0');
}
