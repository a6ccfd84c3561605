/* The first line is a receiver's URL, and the rest is its server's answer. A failure has a printable cause. */
#include <string.h>

#include "base/check.h"
#include "base/text/scan.h"
#include "base/utf8.h"
#include "node/daemon/notify/answer.h"
#include "node/shared/object/text/receiver_url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct slice left = slice_of(data, len), first = slice_cut(&left, '\n');
    char text[256] = "";
    struct receiver to = { .format = RECEIVER_HEARTBEAT, .url = text };
    struct delivery_report r;
    struct receiver_url url;
    struct answer a = { 0 };

    if (first.len > 0)
        memcpy(text, first.ptr, MIN(first.len, sizeof(text) - 1));
    if (receiver_url_parse(text, &url) && url.is_mail) {
        struct buf out;

        buf_init(&out, 4096);
        receiver_url_put_mail(&out, &url, "[192.0.2.1]");
        CHECK(buf_error(&out) == 0);
        buf_deinit(&out);
        to.format = RECEIVER_MAIL;
    }
    while (left.len > 0) {
        struct slice line = slice_cut(&left, '\n');

        if (to.format == RECEIVER_MAIL) {
            answer_take_reply(&a, line);
        } else if (line.len > 0) {
            answer_take_header(&a, line, 0);
        } else {
            answer_take_body(&a, left);
            break;
        }
    }
    r = answer_judge(&a, &to, OUTSIDE_UNREACHED, "it broke off");
    CHECK((r.result.kind == OUTSIDE_DONE) == (r.why[0] == '\0'));
    CHECK(utf8_is_valid(slice_of_str(r.why)));
    CHECK(strpbrk(r.why, "\n\r\x1b") == NULL);
    return 0;
}
