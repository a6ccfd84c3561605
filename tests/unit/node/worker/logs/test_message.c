/* Messages byte for byte, and the queue that holds them. */
#include <jansson.h>

#include "node/worker/logs/message.h"
#include "node/worker/logs/origin.h"
#include "node/worker/logs/queue.h"
#include "tests/support/unit.h"

#define TIME (UINT64_C(1795394407) * NS_PER_S + 250000000) /* 2026-11-23T00:40:07.25Z */

static struct str_map_item extra[] = { { (char[]){ "a-b" }, (char[]){ "1" } } };
static const struct log_origin origin = { .id = "0123456789abcdef",
                                          .name = "web.1",
                                          .image = "web:1",
                                          .image_id = "sha256:aa",
                                          .command = "httpd -f",
                                          .tag = "tag",
                                          .hostname = "h1",
                                          .extra = { extra, 1 } };

static struct log_line line_of(const char *text)
{
    return (struct log_line){ .time = (wall_ns)TIME, .offset_s = 3600, .text = slice_of_str(text) };
}

static void assert_bytes(struct buf *got, const char *want, size_t len)
{
    assert_int_equal(got->len, len);
    assert_memory_equal(got->ptr, want, len);
    buf_deinit(got);
}

TEST(test_syslog)
{
    const struct {
        enum syslog_format format;
        const char *want;
    } rows[] = {
        { SYSLOG_LOCAL, "<30>Nov 23 01:40:07 tag: text\n" },
        { SYSLOG_RFC3164, "<30>Nov 23 01:40:07 h1 tag: text\n" },
        { SYSLOG_RFC5424, "<30>1 2026-11-23T00:40:07Z h1 tag - tag - text\n" },
        { SYSLOG_RFC5424_MICRO, "<30>1 2026-11-23T00:40:07.250000Z h1 tag - tag - text\n" },
    };
    struct log_line line = line_of("text");

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct log_collector to = { .facility = 3, .format = rows[i].format };
        struct buf got;

        buf_init(&got, 1000);
        assert_int_equal(syslog_message(&to, &origin, &line, &got), 0);
        assert_bytes(&got, rows[i].want, strlen(rows[i].want));
    }
}

TEST(test_journald)
{
    static const char want[] =
        "MESSAGE=text\nPRIORITY=3\nCONTAINER_ID=0123456789ab\n"
        "CONTAINER_ID_FULL=0123456789abcdef\nCONTAINER_NAME=web.1\n"
        "CONTAINER_TAG=tag\nIMAGE_NAME=web:1\nSYSLOG_IDENTIFIER=tag\nA_B=1\n";
    static const char binary[] = "MESSAGE\n\x03\0\0\0\0\0\0\0a\nb\nPRIORITY=6\n";
    struct log_line line = line_of("text");
    struct buf got;

    buf_init(&got, 1000);
    line.is_error = true;
    assert_int_equal(journald_message(&origin, &line, &got), 0);
    assert_bytes(&got, want, sizeof(want) - 1);
    line = line_of("a\nb");
    assert_int_equal(journald_message(&origin, &line, &got), 0);
    got.len = sizeof(binary) - 1;
    assert_bytes(&got, binary, sizeof(binary) - 1);
}

TEST(test_fluentd)
{
    static const char start[] = "\x93\xa3tag\xce\x6b\x03\x8b\x67\x85\xac"
                                "container_id";
    static const char fractions[] = "\x93\xa3tag\xd7\x00\x6b\x03\x8b\x67\x0e\xe6\xb2\x80\x85";
    struct log_line line = line_of("text");
    struct buf got;

    buf_init(&got, 1000);
    assert_int_equal(fluentd_message(&(struct log_collector){ 0 }, &origin, &line, &got), 0);
    got.len = sizeof(start) - 1;
    assert_bytes(&got, start, sizeof(start) - 1);
    assert_int_equal(
        fluentd_message(&(struct log_collector){ .has_fractions = true }, &origin, &line, &got), 0);
    got.len = sizeof(fractions) - 1;
    assert_bytes(&got, fractions, sizeof(fractions) - 1);
}

static void join(void *ctx, struct slice packet)
{
    struct buf *all = ctx;

    assert_true(packet.len <= 1420);
    assert_memory_equal(packet.ptr, "\x1e\x0f", 2);
    assert_int_equal(buf_append(all, packet.ptr + 12, packet.len - 12), 0);
}

TEST(test_gelf)
{
    struct log_line line = line_of("broken \xff text");
    struct buf message, joined;
    json_t *json;
    char *text = calloc(1, 100001);

    buf_init(&message, LOG_MESSAGE_MAX);
    buf_init(&joined, LOG_MESSAGE_MAX);
    assert_int_equal(gelf_message(&origin, &line, &message), 0);
    json = json_loadb((const char *)message.ptr, message.len, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(json, "short_message")),
                        "broken \xef\xbf\xbd text");
    assert_string_equal(json_string_value(json_object_get(json, "_a-b")), "1");
    assert_true(json_real_value(json_object_get(json, "timestamp")) > 1795394407.2);
    json_decref(json);
    buf_clear(&message);
    memset(text, 'x', 100000);
    line = line_of(text);
    assert_int_equal(gelf_message(&origin, &line, &message), 0);
    assert_int_equal(gelf_packets(buf_slice(&message), 7, join, &joined), 0);
    assert_int_equal(joined.len, message.len);
    assert_memory_equal(joined.ptr, message.ptr, message.len);
    buf_deinit(&message);
    buf_deinit(&joined);
    free(text);
}

TEST(test_a_full_queue_drops_the_newest_and_counts)
{
    struct log_queue q;

    log_queue_init(&q, 10, 0);
    log_queue_push(&q, (struct log_offset){ 1, 0 }, slice_of_str("longer than it all"));
    log_queue_push(&q, (struct log_offset){ 2, 0 }, slice_of_str("a"));
    assert_int_equal(q.dropped, 1);
    assert_int_equal(log_queue_first(&q)->resume.time, 1);
    log_queue_pop(&q);
    assert_null(log_queue_first(&q));
    log_queue_push(&q, (struct log_offset){ 3, 0 }, slice_of_str("12345"));
    log_queue_push(&q, (struct log_offset){ 4, 0 }, slice_of_str("12345"));
    log_queue_push(&q, (struct log_offset){ 5, 0 }, slice_of_str("1"));
    assert_int_equal(q.dropped, 2);
    assert_int_equal(log_queue_first(&q)->resume.time, 3);
    log_queue_deinit(&q);
}

TEST(test_a_queue_may_count_lines)
{
    struct log_queue q;

    log_queue_init(&q, 100, 2);
    for (int i = 0; i < 3; i++)
        log_queue_push(&q, (struct log_offset){ i, 0 }, slice_of_str("line"));
    log_queue_pop(&q);
    log_queue_push(&q, (struct log_offset){ 3, 0 }, slice_of_str("line"));
    assert_int_equal(q.dropped, 1);
    log_queue_deinit(&q);
}

static void add_len(void *ctx, struct slice packet)
{
    *(size_t *)ctx += packet.len;
}

static size_t gelf_len(const char *text, int level)
{
    const struct log_collector to = { .driver = LOG_GELF, .is_gzip = true, .gzip_level = level };
    struct log_line line = line_of(text);
    size_t len = 0;

    assert_int_equal(log_message_send(&to, &origin, &line, add_len, &len), 0);
    return len;
}

TEST(test_gelf_leaves_out_empty_lines_and_compresses_as_asked)
{
    assert_int_equal(gelf_len("", -1), 0);
    assert_true(gelf_len("text", 9) < gelf_len("text", 0));
}

TEST(test_fluentd_can_join_the_parts_of_a_line)
{
    static const char last[] = "\xafpartial_ordinal\xa1"
                               "2\xacpartial_last\xa4true";
    struct log_line line = line_of("text");
    struct buf got;

    log_part_advance(&line.part, 5, /*ends_line=*/true);
    assert_int_equal(line.part.number, 0);
    log_part_advance(&line.part, 7, /*ends_line=*/false);
    assert_true(line.part.line == 7 && line.part.number == 1 && !line.part.is_last);
    log_part_advance(&line.part, 8, /*ends_line=*/true);
    assert_int_equal(line.part.line, 7);
    buf_init(&got, 1000);
    assert_int_equal(fluentd_message(&(struct log_collector){ 0 }, &origin, &line, &got), 0);
    assert_int_equal(got.ptr[10], 0x89); /* members */
    assert_non_null(memmem(got.ptr, got.len, last, sizeof(last) - 1));
    buf_deinit(&got);
    log_part_advance(&line.part, 7, /*ends_line=*/false);
    assert_true(line.part.line != 7 && line.part.number == 1);
}

TEST(test_labels_and_variables_are_chosen_by_name_or_pattern)
{
    const struct log_collector to = {
        .tag = "t", .labels = "x,b", .labels_pattern = "^com", .env_pattern = "^APP_"
    };
    struct container_spec spec = { 0 };
    struct log_origin o;

    assert_true(str_set(&spec.id, "1") == 0 && str_set(&spec.image, "web") == 0);
    assert_true(str_map_set(&spec.labels, "b", "1") == 0 &&
                str_map_set(&spec.labels, "com.a", "2") == 0 &&
                str_map_set(&spec.labels, "a.com", "no") == 0);
    assert_true(str_list_append(&spec.env, "APP_A=3") == 0 &&
                str_list_append(&spec.env, "APP_B") == 0 &&
                str_list_append(&spec.env, "KEY=APP_") == 0);
    assert_int_equal(
        log_origin_init(&o, &(struct container_info){ .spec = &spec, .image_id = "" }, &to), 0);
    assert_int_equal(o.extra.count, 3);
    assert_string_equal(str_map_get(&o.extra, "com.a"), "2");
    assert_string_equal(str_map_get(&o.extra, "APP_A"), "3");
    log_origin_deinit(&o);
    fields_deinit(&container_spec_type, &spec);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_syslog),
        cmocka_unit_test(test_journald),
        cmocka_unit_test(test_fluentd),
        cmocka_unit_test(test_gelf),
        cmocka_unit_test(test_gelf_leaves_out_empty_lines_and_compresses_as_asked),
        cmocka_unit_test(test_fluentd_can_join_the_parts_of_a_line),
        cmocka_unit_test(test_labels_and_variables_are_chosen_by_name_or_pattern),
        cmocka_unit_test(test_a_queue_may_count_lines),
        cmocka_unit_test(test_a_full_queue_drops_the_newest_and_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
