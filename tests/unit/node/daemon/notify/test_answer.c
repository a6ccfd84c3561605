/* What the answer of a receiver's server means. */
#include "base/text/scan.h"
#include "base/unconst.h"
#include "node/daemon/notify/answer.h"
#include "tests/support/unit.h"

#define ANSWERS "the receiver's server answers with the status "
#define SENT    "220 a\n250-b\n250 c\n250 d\n250 e\n354 f\n"

static struct delivery_report judge(enum receiver_format format, const char *lines,
                                    const char *body)
{
    const struct receiver to = { .format = format,
                                 .url = unconst("https://u:word@a.test/hook/topic-of-mine?key=k1"),
                                 .to = unconst("c@d.test") };
    struct answer a = { 0 };

    for (struct slice left = slice_of_str(lines); left.len > 0;) {
        if (format == RECEIVER_MAIL)
            answer_take_reply(&a, slice_cut(&left, '\n'));
        else
            answer_take_header(&a, slice_cut(&left, '\n'), 0);
    }
    answer_take_body(&a, slice_of_str(body));
    return answer_judge(&a, &to, OUTSIDE_UNREACHED, "it broke off");
}

TEST(test_an_answer_has_a_kind_and_the_servers_words)
{
    static const struct {
        enum receiver_format format;
        const char *lines, *body;
        enum outside_kind kind;
        bool is_of_content;
        const char *why;
    } cases[] = {
        { RECEIVER_SLACK, "HTTP/2 200", "OK (not found)", OUTSIDE_DONE, false, "" },
        { RECEIVER_SLACK, "HTTP/1.1 100 Continue", "", OUTSIDE_LATER, false, "it broke off" },
        { RECEIVER_SLACK, "HTTP/1.1 400 Bad", "no_text\nmore", OUTSIDE_REFUSED, true,
          ANSWERS "400 and \"no_text\"" },
        { RECEIVER_NTFY, "HTTP/2 403", "{\n  \"error\": 1\n}", OUTSIDE_REFUSED, true,
          ANSWERS "403 and \"{ \"error\": 1 }\"" },
        { RECEIVER_WEBHOOK, "HTTP/2 502", "<html>\n<title>Bad Gateway</title>", OUTSIDE_LATER,
          false, ANSWERS "502 and \"Bad Gateway\"" },
        { RECEIVER_WEBHOOK, "HTTP/2 404", "no hook /hook?key=k1, topic-of-mine, word",
          OUTSIDE_REFUSED, false, ANSWERS "404 and \"no hook /****?key=**, *************, ****\"" },
        { RECEIVER_HEARTBEAT, "HTTP/2 200", "OK", OUTSIDE_DONE, false, "" },
        { RECEIVER_HEARTBEAT, "HTTP/2 200", "OK (not found)", OUTSIDE_REFUSED, false,
          ANSWERS "200 and \"OK (not found)\"" },
        { RECEIVER_HEARTBEAT, "HTTP/2 400", "", OUTSIDE_REFUSED, false, ANSWERS "400" },
        { RECEIVER_MAIL, SENT "250 taken\n421 bye", "", OUTSIDE_DONE, false, "" },
        { RECEIVER_MAIL, SENT, "", OUTSIDE_LATER, false, "it broke off" },
        { RECEIVER_MAIL, "220 a\n502 no EHLO\n250 b", "", OUTSIDE_LATER, false, "it broke off" },
        { RECEIVER_MAIL, SENT "554-spam\n554 more\n221 bye", "", OUTSIDE_REFUSED, true,
          ANSWERS "554 and \"spam\"" },
        { RECEIVER_MAIL, "220 a\n550 <C@d.test> unknown\n221 bye", "", OUTSIDE_REFUSED, false,
          ANSWERS "550 and \"<********> unknown\"" },
        { RECEIVER_MAIL, "220 a\n451 greylisted", "", OUTSIDE_LATER, false,
          ANSWERS "451 and \"greylisted\"" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct delivery_report r = judge(cases[i].format, cases[i].lines, cases[i].body);

        print_message("  case %zu\n", i);
        assert_string_equal(r.why, cases[i].why);
        assert_int_equal(r.result.kind, cases[i].kind);
        assert_int_equal(r.result.is_of_content, cases[i].is_of_content);
    }
}

TEST(test_retry_after_is_read)
{
    assert_int_equal(judge(RECEIVER_SLACK, "HTTP/2 429\nretry-After: 20\r", "").result.wait,
                     20 * NS_PER_S);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_answer_has_a_kind_and_the_servers_words),
        cmocka_unit_test(test_retry_after_is_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
