/* What the first line of a request is about. */
#include "node/worker/task_api/request_line.h"
#include "tests/support/unit.h"

TEST(test_a_line_names_its_container_or_command)
{
    static const struct {
        const char *line;
        enum request_subject subject;
        const char *name;
    } rows[] = {
        { "GET /containers/web/js", SUBJECT_UNDECIDED, NULL },
        { "GET /_ping HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "GET /v1.44/containers/json?all=1 HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "GET /containers/json/ HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "POST /containers/create?name=a/b HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "DELETE /containers/web/link HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "GET /images/containers/web/json HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "\r\nGET /containers/web/json HTTP/1.1\r\n", SUBJECT_OTHER, NULL },
        { "GET /v1.24/containers/web/json?size=1 HTTP/1.1\r\n", SUBJECT_INSPECTION, "web" },
        { "GET /containers/json/json HTTP/1.0\n", SUBJECT_INSPECTION, "json" },
        { "GET http://docker/containers//web/json HTTP/1.1\r\n", SUBJECT_INSPECTION, "web" },
        { "GET /containers/%2Fweb/logs?follow=1 HTTP/1.1\r\n", SUBJECT_CONTAINER, "web" },
        { "POST /containers/a_b.c-1/restart HTTP/1.1\r\nHost: x\r\n", SUBJECT_ORDER, "a_b.c-1" },
        { "DELETE /v1.49/containers/web?force=1 HTTP/1.1\r\n", SUBJECT_REMOVAL, "web" },
        { "POST /containers/web/stop?t=1 HTTP/1.1\r\n", SUBJECT_ORDER, "web" },
        { "POST /containers/web/start HTTP/1.1\r\n", SUBJECT_ORDER, "web" },
        { "POST /containers/web/kill HTTP/1.1\r\n", SUBJECT_CONTAINER, "web" },
        { "GET /containers/web/stats HTTP/1.1\r\n", SUBJECT_CONTAINER, "web" },
        { "POST /v1.41/exec/0abc/start HTTP/1.1\r\n", SUBJECT_EXEC, "0abc" },
    };
    char name[REQUEST_NAME_MAX];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(request_line_read(slice_of_str(rows[i].line), name), rows[i].subject);
        if (rows[i].name != NULL)
            assert_string_equal(name, rows[i].name);
    }
}

TEST(test_a_long_line_is_decided_by_its_beginning)
{
    static const char start[] = "GET /containers/web/logs?since=";
    char line[2 * REQUEST_LINE_PEEK], name[REQUEST_NAME_MAX];

    memset(line, '0', sizeof(line));
    memcpy(line, start, sizeof(start) - 1);
    assert_int_equal(request_line_read(slice_of(line, REQUEST_LINE_PEEK - 1), name),
                     SUBJECT_UNDECIDED);
    assert_int_equal(request_line_read(slice_of(line, sizeof(line)), name), SUBJECT_CONTAINER);
    memset(line + strlen("GET /containers/"), 'x', REQUEST_NAME_MAX);
    assert_int_equal(request_line_read(slice_of(line, sizeof(line)), name), SUBJECT_OTHER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_line_names_its_container_or_command),
        cmocka_unit_test(test_a_long_line_is_decided_by_its_beginning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
