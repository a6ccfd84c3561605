/* node/worker/peer/compat.c - Encodes and decodes requests between nodes as released versions do. */
#include "node/worker/peer/compat.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"

enum form {
    FORM_NONE,
    FORM_VERB,   /* the name, a space and the text */
    FORM_FIELDS, /* no name: the required fields tell the requests of a channel apart */
    FORM_EMPTY,
};

static const enum form forms[PEER_REQUEST_COUNT] = {
    [PEER_IMAGE] = FORM_VERB,  [PEER_RESOLVE] = FORM_VERB, [PEER_SOURCE] = FORM_VERB,
    [PEER_BLOB] = FORM_VERB,   [PEER_LOGS] = FORM_FIELDS,  [PEER_REPORT] = FORM_EMPTY,
    [PEER_EXEC] = FORM_FIELDS, [PEER_FILES] = FORM_FIELDS,
};

bool compat_has_form(enum peer_request kind)
{
    return forms[kind] != FORM_NONE;
}

bool compat_has_text_answer(enum peer_request kind)
{
    return kind == PEER_IMAGE || kind == PEER_SOURCE;
}

int compat_refusal(enum link_channel channel)
{
    return channel == LINK_BLOBS ? ERR_UNSUPPORTED : ERR_MALFORMED;
}

int compat_encode_text(const struct peer_text *text, struct buf *out)
{
    buf_put_str(out, str_or_empty(text->text));
    return buf_error(out);
}

int compat_decode_text(struct slice bytes, struct peer_text *out)
{
    char text[4096] = "";

    if (bytes.len >= sizeof(text))
        return ERR_UNSUPPORTED;
    if (bytes.len > 0)
        memcpy(text, bytes.ptr, bytes.len);
    return strlen(text) == bytes.len ? str_set(&out->text, text) : ERR_UNSUPPORTED;
}

int compat_encode_header(enum peer_request kind, const void *request, struct buf *out)
{
    if (forms[kind] == FORM_FIELDS)
        return fields_encode(peer_rows[kind].request, request, out, NULL);
    if (forms[kind] == FORM_EMPTY)
        return 0;
    buf_putf(out, "%s ", peer_rows[kind].name);
    return compat_encode_text(request, out);
}

int compat_decode_header(enum peer_request kind, struct slice header, void *request)
{
    const struct peer_row *row = &peer_rows[kind];
    size_t len = strlen(row->name) + 1;

    if (forms[kind] == FORM_FIELDS) {
        int rc = fields_decode(row->request, header, request, NULL);

        return rc == 0 || rc == -ENOMEM ? rc : ERR_UNSUPPORTED;
    }
    if (forms[kind] == FORM_VERB && header.len > len &&
        memcmp(header.ptr, row->name, len - 1) == 0 && header.ptr[len - 1] == ' ')
        return compat_decode_text(slice_of(header.ptr + len, header.len - len), request);
    return forms[kind] == FORM_EMPTY && header.len == 0 ? 0 : ERR_UNSUPPORTED;
}
