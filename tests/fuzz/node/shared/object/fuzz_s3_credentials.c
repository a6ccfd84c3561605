/* S3 credentials: the file that is written has one line for each key, and gives the same keys again. */
#include "base/check.h"
#include "node/shared/object/text/s3_credentials.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_authorities(struct slice file)
{
    struct buf first, again;

    buf_init(&first, file.len + 256);
    buf_init(&again, file.len + 256);
    CHECK(s3_credentials_write_authorities(file, &first) == 0);
    CHECK(s3_credentials_write_authorities(buf_slice(&first), &again) == 0);
    CHECK(slice_equal(buf_slice(&first), buf_slice(&again)));
    buf_deinit(&first);
    buf_deinit(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct s3_credentials first, again;
    struct errmsg why;
    struct buf text;
    size_t lines = 0;

    check_authorities(slice_of(data, len));
    if (s3_credentials_parse("s3", slice_of(data, len), &first, &why) < 0)
        return 0;
    buf_init(&text, len + 256);
    CHECK(s3_credentials_write(&first, &text) == 0);
    for (size_t i = 0; i < text.len; i++)
        lines += text.ptr[i] < ' ';
    CHECK(lines == 3u + (first.session_token.len > 0));
    CHECK(s3_credentials_parse("s3", buf_slice(&text), &again, &why) == 0);
    CHECK(slice_equal(first.key_id, again.key_id));
    CHECK(slice_equal(first.secret_key, again.secret_key));
    CHECK(slice_equal(first.session_token, again.session_token));
    buf_deinit(&text);
    return 0;
}
