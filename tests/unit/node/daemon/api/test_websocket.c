/* Frames of a WebSocket. */
#include "base/err.h"
#include "node/daemon/api/http/websocket.h"
#include "tests/support/unit.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

TEST(test_heads_have_the_shortest_length)
{
    uint8_t head[WEBSOCKET_HEAD_MAX];

    assert_int_equal(websocket_head(WEBSOCKET_BINARY, 125, head), 2);
    assert_memory_equal(head, "\x82\x7d", 2);
    assert_int_equal(websocket_head(WEBSOCKET_BINARY, 126, head), 4);
    assert_memory_equal(head, "\x82\x7e\0\x7e", 4);
    assert_int_equal(websocket_head(WEBSOCKET_BINARY, 65536, head), 10);
    assert_memory_equal(head, "\x82\x7f\0\0\0\0\0\1\0\0", 10);
}

TEST(test_frames_are_read_byte_by_byte)
{
    const struct {
        struct slice frames;
        int rc;
        const char *data;
    } rows[] = {
        { BYTES("\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"), 0, "Hello" },
        { BYTES("\x02\x81\0\0\0\0x\x8a\x80\0\0\0\0\x80\xfe\0\1\0\0\0\0y"), 0, "xy" },
        { BYTES("\x82\xff\0\0\0\0\0\0\0\1\0\0\0\0x"), 0, "x" },
        { BYTES("\x88\x80\0\0\0\0\x82\x81\0\0\0\0x"), ERR_CLOSED, "" },
        { BYTES("\x82\x01x"), ERR_MALFORMED, "" }, /* not masked */
        { BYTES("\xc2\x80"), ERR_MALFORMED, "" },  /* an extension */
        { BYTES("\x83\x80"), ERR_MALFORMED, "" },  /* no such opcode */
        { BYTES("\x89\xfe"), ERR_MALFORMED, "" },  /* a long ping */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct websocket w = { 0 };
        struct buf data, answers;
        int rc = 0;

        buf_init(&data, 100);
        buf_init(&answers, 100);
        for (size_t k = 0; k < rows[i].frames.len; k++)
            rc = websocket_read(&w, slice_of(rows[i].frames.ptr + k, 1), &data, &answers);
        assert_int_equal(rc, rows[i].rc);
        assert_int_equal(buf_append_byte(&data, 0), 0);
        assert_string_equal((const char *)data.ptr, rows[i].data);
        assert_int_equal(answers.len, 0);
        buf_deinit(&data);
        buf_deinit(&answers);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_heads_have_the_shortest_length),
        cmocka_unit_test(test_frames_are_read_byte_by_byte),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
