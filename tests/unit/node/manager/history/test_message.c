/* What each kind of receiver gets. */
#include <errno.h>
#include <stdio.h>

#include <jansson.h>
#include <sodium.h>

#include "base/unconst.h"
#include "node/manager/history/message.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"

#define NOW       (INT64_C(1700000000) * 1000000000)
#define DATE      "2023-11-14 22:13:20 UTC, "
#define FOOTER    "Cluster cccccccccccc, manager h1"
#define TEXT      DATE "error: down\n  start it\n" FOOTER
#define JSON_TEXT DATE "error: down\\n  start it\\n" FOOTER

static char written[128 * 1024]; /* the headers, an empty line, and the body */
static bool is_brief;

static struct notice notice_of(const char *severity, const char *message)
{
    return (struct notice){ .id = { "0000000000000000000000001" },
                            .at = NOW,
                            .kind = unconst(NOTICE_BEGAN),
                            .severity = unconst(severity),
                            .message = unconst(message) };
}

static int try_write(enum receiver_format format, const struct notice *all, size_t count)
{
    const struct receiver to = { .format = format,
                                 .from = unconst("a@b.test"),
                                 .to = unconst("c@d.test"),
                                 .key = { 1 },
                                 .number = 7 };
    const struct notice *notices[128];
    struct str_list headers = { 0 };
    struct buf body;
    size_t len = 0;
    int rc;

    for (size_t i = 0; i < count; i++)
        notices[i] = &all[i];
    buf_init(&body, MIB);
    rc = message_write(&to,
                       &(struct message_content){
                           { "ccccccccccccccccccccccccc" }, "h1", NOW, notices, count, is_brief },
                       &headers, &body);
    for (size_t i = 0; i < headers.count; i++)
        len += (size_t)snprintf(written + len, sizeof(written) - len, "%s\n", headers.items[i]);
    (void)snprintf(written + len, sizeof(written) - len, "\n%.*s", (int)body.len,
                   body.len == 0 ? "" : (const char *)body.ptr);
    str_list_clear(&headers);
    buf_deinit(&body);
    return rc;
}

/* Returns the text that the receiver shows. */
static const char *text_of(enum receiver_format format, const struct notice *all, size_t count)
{
    static char text[sizeof(written)];
    const char *body;
    size_t len;

    assert_int_equal(try_write(format, all, count), 0);
    body = strstr(written, format == RECEIVER_MAIL ? "\r\n\r\n" : "\n\n") + 2;
    if (format == RECEIVER_MAIL) {
        assert_int_equal(sodium_base642bin((uint8_t *)text, sizeof(text) - 1, body, strlen(body),
                                           "\r\n", &len, NULL, sodium_base64_VARIANT_ORIGINAL),
                         0);
        text[len] = '\0';
    } else if (format == RECEIVER_NTFY) {
        return body;
    } else {
        json_auto_t *json = json_loads(body, 0, NULL);
        const char *key = format == RECEIVER_SLACK     ? "text"
                          : format == RECEIVER_DISCORD ? "content"
                                                       : "Text";

        assert_non_null(json);
        (void)snprintf(text, sizeof(text), "%s", json_string_value(json_object_get(json, key)));
    }
    return text;
}

TEST(test_the_text_begins_with_the_incident_and_counts_its_symptoms)
{
    struct notice all[] = { notice_of("error", "no spare manager"), notice_of("warning", "disk"),
                            notice_of("warning", "h2 is down.") };

    all[0].memo.is_symptom = true;
    all[2].kind = unconst(NOTICE_INCIDENT);
    assert_string_equal(text_of(RECEIVER_NTFY, all, 3),
                        DATE "warning: h2 is down.\n" DATE
                             "warning: disk\n1 more are in shoal history.\n" FOOTER);
    assert_non_null(strstr(written, "Title: Shoal warning: h2 is down.\nPriority: default"));
    assert_string_equal(text_of(RECEIVER_WEBHOOK, all, 1), DATE "error: no spare manager\n" FOOTER);
}

TEST(test_a_storm_of_one_code_leaves_room_for_another)
{
    struct notice all[128];

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        all[i] = notice_of("warning", "a service has not converged");
    all[127] = notice_of("warning", "backups fail");
    all[127].code = unconst("volume_backup");
    assert_non_null(strstr(text_of(RECEIVER_DISCORD, all, 128), "backups fail"));
}

TEST(test_an_end_says_how_long_the_problem_has_lasted)
{
    struct notice all[] = { notice_of("note", "h2 is back."), notice_of("note", "disk") };

    all[0].kind = unconst(NOTICE_INCIDENT);
    all[1].kind = unconst(NOTICE_ENDED);
    all[1].memo.since = NOW - 200 * (int64_t)NS_PER_S;
    assert_string_equal(text_of(RECEIVER_NTFY, all, 2),
                        DATE "over: h2 is back.\n" DATE
                             "over: disk (this has ended, after 3 min)\n" FOOTER);
}

TEST(test_each_format_is_written_whole_or_not_at_all)
{
    static const char *const expected[] = {
        [RECEIVER_WEBHOOK] =
            "Content-Type: application/json\nwebhook-id: msg_3134b8586fe201d1\nwebhook-timestamp: "
            "1700000000\n"
            "webhook-signature: v1,6ZD9E7/3aaPvYP+6LW/oT6GAbltBpEWZiyQnU2LOf7I=\n\n"
            "{\"ClusterID\":\"ccccccccccccccccccccccccc\",\"Manager\":\"h1\",\"Text\":\"" JSON_TEXT
            "\",\"Notices\":[{\"ID\":\"0000000000000000000000001\","
            "\"Time\":\"2023-11-14T22:13:20Z\",\"Kind\":\"began\",\"Severity\":\"error\","
            "\"Message\":\"down\",\"Remedy\":\"start "
            "it\",\"Count\":0,\"LastTime\":\"0001-01-01T00:00:00Z\"}]}",
        [RECEIVER_SLACK] = "Content-Type: application/json\n\n{\"text\":\"" JSON_TEXT
                           "\",\"mrkdwn\":false,\"unfurl_links\":false}",
        [RECEIVER_DISCORD] = "Content-Type: application/json\n\n{\"content\":\"" JSON_TEXT
                             "\",\"allowed_mentions\":{\"parse\":[]},\"flags\":4}",
        [RECEIVER_NTFY] = "Title: Shoal error: down\nPriority: high\nContent-Type: text/plain; "
                          "charset=utf-8\n\n" TEXT,
        [RECEIVER_MAIL] =
            "\nDate: 14 Nov 2023 22:13:20 +0000\r\nFrom: Shoal <a@b.test>\r\nTo: "
            "<c@d.test>\r\nSubject: Shoal error: down\r\n"
            "Message-ID: <3134b8586fe201d1.7@b.test>\r\nAuto-Submitted: "
            "auto-generated\r\nMIME-Version: 1.0\r\n"
            "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n"
            "MjAyMy0xMS0xNCAyMjoxMzoyMCBVVEMsIGVycm9yOiBkb3duDQogIHN0YXJ0IGl0DQpDbHVzdGVy\r\nIGNjY2"
            "NjY2NjY2NjYywgbWFuYWdlciBoMQ==\r\n",
        [RECEIVER_HEARTBEAT] = "\n",
    };
    struct notice n = notice_of("error", "down");

    n.remedy = unconst("start it");
    for (enum receiver_format f = RECEIVER_WEBHOOK; f <= RECEIVER_HEARTBEAT; f++) {
        bool was_short = true;

        for (unsigned fail_at = 1; was_short; fail_at++) {
            int rc;

            oom_fail_at(fail_at);
            rc = try_write(f, &n, 1);
            was_short = oom_has_failed();
            assert_int_equal(rc, was_short ? -ENOMEM : 0);
        }
        assert_string_equal(written, expected[f]);
    }
}

TEST(test_each_format_escapes_only_its_own_markup)
{
    static const struct {
        enum receiver_format format;
        const char *text;
    } cases[] = {
        { RECEIVER_WEBHOOK, DATE "info: <a>&*b*  \xc3\xa4\n" FOOTER },
        { RECEIVER_SLACK, DATE "info: &lt;a&gt;&amp;*b*  \xc3\xa4\n" FOOTER },
        { RECEIVER_DISCORD, DATE "info: \\<a\\>&\\*b\\*  \xc3\xa4\n" FOOTER },
        { RECEIVER_NTFY, DATE "info: <a>&*b*  \xc3\xa4\n" FOOTER },
        { RECEIVER_MAIL, DATE "info: <a>&*b*  \xc3\xa4\r\n" FOOTER },
    };
    const struct notice n = notice_of("info", "<a>&*b*\x1f\x7f\xc3\xa4");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(text_of(cases[i].format, &n, 1), cases[i].text);
}

TEST(test_the_title_is_that_of_the_most_urgent_notice)
{
    static const struct {
        const char *why, *first, *second, *kind, *message, *headers;
    } cases[] = {
        { "an error before a warning", "warning", "error", NOTICE_BEGAN, "a",
          "error: b\nPriority: high" },
        { "in either order", "error", "warning", NOTICE_BEGAN, "a", "error: a\nPriority: high" },
        { "a warning before the rest", "info", "warning", NOTICE_BEGAN, "a",
          "warning: b\nPriority: default" },
        { "the first of equals", "info", "info", NOTICE_BEGAN, "a", "info: a\nPriority: default" },
        { "an end is called over", "info", "info", NOTICE_ENDED, "a",
          "over: a\nPriority: default" },
        { "only printable ASCII", "info", "info", NOTICE_BEGAN, "\x1f ~\x7f=?\xc3\xa4",
          "info: _ ~_=___\nPriority: default" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct notice all[] = { notice_of(cases[i].first, cases[i].message),
                                notice_of(cases[i].second, "b") };

        print_message("  %s\n", cases[i].why);
        all[0].kind = unconst(cases[i].kind);
        assert_int_equal(try_write(RECEIVER_NTFY, all, 2), 0);
        *strstr(written, "\nContent-Type") = '\0';
        assert_string_equal(written + strlen("Title: Shoal "), cases[i].headers);
    }
}

TEST(test_a_long_text_is_cut_between_characters_and_counts_the_rest)
{
    /* The lines have 32 bytes in addition to their message, and a mail's have 33. */
    static const struct {
        const char *why;
        enum receiver_format format;
        size_t message_len, count, shown, len;
    } cases[] = {
        { "Discord has room for 1680 bytes of lines", RECEIVER_DISCORD, 80, 20, 15, 1680 },
        { "a line that begins before that is shown", RECEIVER_DISCORD, 78, 20, 16, 1760 },
        { "a long line ends at 1840 bytes", RECEIVER_DISCORD, 600, 4, 3, 1842 },
        { "others have room for 3680 bytes", RECEIVER_NTFY, 60, 50, 40, 3680 },
        { "and cut a line at 3840 bytes", RECEIVER_SLACK, 610, 7, 6, 3842 },
        { "a mail has room for 59680 bytes", RECEIVER_MAIL, 564, 101, 100, 59700 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char message[NOTICE_TEXT_MAX] = "", tail[128];
        struct notice all[128];

        print_message("  %s\n", cases[i].why);
        for (size_t at = 0; at < cases[i].message_len; at += 2)
            memcpy(message + at, "\xc3\xa4", 3);
        for (size_t k = 0; k < cases[i].count; k++)
            all[k] = notice_of("info", message);
        (void)snprintf(tail, sizeof(tail), "%zu more are in shoal history.%s\n" FOOTER,
                       cases[i].count - cases[i].shown,
                       cases[i].format == RECEIVER_MAIL ? "\r" : "");
        assert_string_equal(text_of(cases[i].format, all, cases[i].count) + cases[i].len, tail);
    }
}

TEST(test_a_mail_that_fills_its_last_line_has_no_empty_one_after_it)
{
    const struct notice n = notice_of("info", "These forty-nine bytes make up exactly two lines.");

    assert_int_equal(strlen(text_of(RECEIVER_MAIL, &n, 1)), 2 * 57);
    assert_int_equal(strlen(strstr(written, "\r\n\r\n") + 4), 2 * (76 + 2));
}

TEST(test_the_id_of_a_message_follows_from_its_notices)
{
    struct notice all[] = { notice_of("info", "a"), notice_of("info", "b") };
    char ids[3][64];

    all[1].id.text[0] = '2';
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        all[0].count = i;
        assert_int_equal(try_write(RECEIVER_WEBHOOK, all, i == 2 ? 2 : 1), 0);
        (void)snprintf(ids[i], sizeof(ids[i]), "%.20s", strstr(written, "msg_"));
    }
    assert_string_equal(ids[0], ids[1]);
    assert_string_not_equal(ids[0], ids[2]);
}

TEST(test_a_brief_message_quotes_nothing)
{
    struct notice n = notice_of("error", "banned");

    n.remedy = n.message;
    n.code = unconst("node_down");
    is_brief = true;
    for (enum receiver_format f = RECEIVER_WEBHOOK; f < RECEIVER_HEARTBEAT; f++) {
        assert_non_null(
            strstr(text_of(f, &n, 1), "down (the text was refused; see shoal history)"));
        assert_null(strstr(written, "banned"));
        assert_null(strstr(written, "3134b8586fe201d1")); /* the ID of the full message */
    }
    is_brief = false;
}

TEST(test_a_webhook_has_less_than_20_kb)
{
    const struct notice *notices[128];
    struct notice all[128];

    for (size_t len = 1; len < NOTICE_TEXT_MAX; len += 71) {
        char message[NOTICE_TEXT_MAX] = "";
        size_t count;

        memset(message, '"', len);
        for (size_t i = 0; i < ARRAY_LEN(all); i++) {
            all[i] = notice_of("info", message);
            notices[i] = &all[i];
        }
        count = message_capacity(&(struct receiver){ .format = RECEIVER_WEBHOOK }, notices, 128);
        for (int pass = 0; pass < 2; pass++) {
            is_brief = pass == 0;
            assert_int_equal(try_write(RECEIVER_WEBHOOK, all, count), 0);
            assert_in_range(strlen(written), 1, 20000);
        }
        assert_true(strlen(written) > 10000);
    }
    assert_int_equal(message_capacity(&(struct receiver){ .format = RECEIVER_MAIL }, notices, 128),
                     128);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_text_begins_with_the_incident_and_counts_its_symptoms),
        cmocka_unit_test(test_a_storm_of_one_code_leaves_room_for_another),
        cmocka_unit_test(test_an_end_says_how_long_the_problem_has_lasted),
        cmocka_unit_test(test_each_format_is_written_whole_or_not_at_all),
        cmocka_unit_test(test_each_format_escapes_only_its_own_markup),
        cmocka_unit_test(test_the_title_is_that_of_the_most_urgent_notice),
        cmocka_unit_test(test_a_long_text_is_cut_between_characters_and_counts_the_rest),
        cmocka_unit_test(test_a_mail_that_fills_its_last_line_has_no_empty_one_after_it),
        cmocka_unit_test(test_the_id_of_a_message_follows_from_its_notices),
        cmocka_unit_test(test_a_brief_message_quotes_nothing),
        cmocka_unit_test(test_a_webhook_has_less_than_20_kb),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
