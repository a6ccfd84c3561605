/* Headers of requests: the regular form, and those of released nodes. */
#include "base/err.h"
#include "node/worker/peer/compat.h"
#include "node/worker/peer/requests.h"
#include "tests/support/unit.h"

#define BYTES(text) slice_of(text, sizeof(text) - 1)
#define TASK   \
    "\x01\xb9" \
    "0123456789abcdefghijklmno"

/* The kind, or an error. */
static int decode(enum link_channel channel, struct slice header)
{
    enum peer_request kind;
    void *request;
    int rc = peer_request_decode(channel, header, &kind, &request);

    if (rc == 0)
        peer_request_free(kind, request);
    return rc < 0 ? rc : (int)kind;
}

static void assert_old_form(enum peer_request expected, struct slice header)
{
    enum peer_request kind;
    struct buf again;
    void *request;

    assert_int_equal(peer_request_decode(peer_rows[expected].channel, header, &kind, &request), 0);
    assert_int_equal(kind, expected);
    buf_init(&again, LINK_HEADER_LEN_MAX);
    assert_int_equal(compat_encode_header(kind, request, &again), 0);
    assert_true(slice_equal(buf_slice(&again), header));
    buf_deinit(&again);
    peer_request_free(kind, request);
}

TEST(test_the_forms_of_released_nodes_are_read_and_written)
{
    assert_old_form(PEER_IMAGE, BYTES("image web:1"));
    assert_old_form(PEER_RESOLVE, BYTES("resolve web:1"));
    assert_old_form(PEER_SOURCE, BYTES("source sha256:1"));
    assert_old_form(PEER_BLOB, BYTES("blob sha256:1"));
    assert_old_form(PEER_REPORT, BYTES(""));
    assert_old_form(PEER_LOGS, BYTES("\x81" TASK));
    assert_old_form(PEER_EXEC, BYTES("\x82" TASK "\x02\x91\xa2ls"));
    assert_old_form(PEER_FILES, BYTES("\x83" TASK "\x39\x01\x3a\xa1/"));
}

TEST(test_a_regular_header_names_its_row)
{
    assert_int_equal(decode(LINK_BLOBS, BYTES("\0blob\0\x81\x01\xa1x")), PEER_BLOB);
    assert_int_equal(decode(LINK_BLOBS, BYTES("\0task-api\0\x81" TASK)), PEER_TASK_API);
    assert_int_equal(decode(LINK_BLOBS, BYTES("\0task-tokens\0\x81" TASK)), PEER_TASK_TOKENS);
    assert_int_equal(decode(LINK_EXEC, BYTES("\0one-off\0\x81" TASK)), PEER_ONE_OFF);
    assert_int_equal(decode(LINK_EXEC, BYTES("\0connect\0\x82" TASK "\x02\x50")), PEER_CONNECT);
    assert_int_equal(decode(LINK_EXEC, BYTES("\0connect\0\x82" TASK "\x02\x00")), ERR_MALFORMED);
    assert_int_equal(decode(LINK_EXEC, BYTES("\0volume\0\x82\x01\xa1x\x02\xc3")), PEER_VOLUME);
    assert_int_equal(decode(LINK_LOGS, BYTES("\0report\0")), PEER_REPORT);
    assert_int_equal(decode(LINK_LOGS, BYTES("\0ports\0\x81\x01\x91\x81\x04\x02")), PEER_PORTS);
    assert_int_equal(decode(LINK_LOGS, BYTES("\0docker-volumes\0\x81\x01\x91\xa1x")),
                     PEER_DOCKER_VOLUMES);
    assert_int_equal(decode(LINK_LOGS, BYTES("\0logs\0\x80")), ERR_MALFORMED);
    assert_int_equal(decode(LINK_LOGS, BYTES("\0reports\0")), ERR_UNSUPPORTED);
}

TEST(test_a_request_is_refused_on_another_channel)
{
    assert_int_equal(decode(LINK_BLOBS, BYTES("\0logs\0\x81" TASK)), ERR_UNSUPPORTED);
    assert_int_equal(decode(LINK_BLOBS, BYTES("")), ERR_UNSUPPORTED);
    assert_int_equal(decode(LINK_EXEC, BYTES("image web:1")), ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_forms_of_released_nodes_are_read_and_written),
        cmocka_unit_test(test_a_regular_header_names_its_row),
        cmocka_unit_test(test_a_request_is_refused_on_another_channel),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
