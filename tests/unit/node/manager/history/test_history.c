/* Managers that copy from each other agree, a receiver gets each notice, and texts stay text. */
#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "base/prng.h"
#include "base/unconst.h"
#include "node/manager/history/message.h"
#include "node/manager/history/outbox.h"
#include "tests/support/unit.h"

#define MANAGERS 3
#define RECEIVER 7

static struct notice notice_of(unsigned number, const char *kind, const char *message)
{
    static uint64_t owed[] = { RECEIVER };
    struct notice n = { .at = number,
                        .kind = unconst(kind),
                        .code = unconst(kind),
                        .severity = unconst("error"),
                        .message = unconst(message),
                        .count = 1,
                        .last_at = number,
                        .order = number,
                        .owed = { owed, 1 } };

    (void)snprintf(n.id.text, sizeof(n.id.text), "%025u", number);
    return n;
}

static void add(struct history *h, unsigned number, const char *kind)
{
    const struct notice n = notice_of(number, kind, "");

    assert_int_equal(history_merge(h, &n), 0);
}

/* True: there was something to copy. */
static bool copy(struct history *to, const struct history *from, uint64_t *cursor)
{
    struct notice room[HISTORY_PAGE_LEN];
    const struct history page = history_page(from, *cursor, room);

    for (size_t i = 0; i < page.notices.count; i++)
        assert_int_equal(history_merge(to, &page.notices.items[i]), 0);
    *cursor = page.change;
    return page.notices.count > 0;
}

static void test_changes_of_leader_and_failed_deliveries_lose_no_notice(UNUSED void **state)
{
    enum { NOTICES = 300 };
    struct history all[MANAGERS] = { 0 };
    struct outbox boxes[MANAGERS] = { 0 };
    uint64_t cursors[MANAGERS][MANAGERS] = { 0 };
    unsigned received[NOTICES] = { 0 }, made = 0, changes = 0, repeats = 0;
    const struct notice *batch[MESSAGE_NOTICES_MAX];
    bool has_copied = false;
    struct prng random;
    size_t leader = 0;

    prng_init(&random, 1);
    for (mono_ns now = NS_PER_S; now < 9000 * NS_PER_S; now += 2 * NS_PER_S) {
        bool is_change = prng_chance(&random, 0.02), is_up = prng_chance(&random, 0.7);

        leader = (leader + is_change) % MANAGERS;
        changes += is_change;
        if (made < NOTICES && prng_chance(&random, 0.1))
            add(&all[leader], made++, NOTICE_OPERATION);
        has_copied = false;
        for (size_t i = 0; i < MANAGERS; i++) {
            size_t count = outbox_take(&boxes[i], &all[i], RECEIVER, &(struct id){ "" },
                                       i == leader, now, batch);

            repeats += count > 0 && is_up && received[batch[0]->order] > 0;
            for (size_t k = 0; k < count && is_up; k++) {
                received[batch[k]->order]++;
                history_delivered(&all[i], &batch[k]->id, RECEIVER);
            }
            if (count > 0)
                outbox_sent(&boxes[i], outside_sort(OUTSIDE_HTTP, is_up ? 200 : 503, 0), now);
            for (size_t k = 0; k < MANAGERS; k++)
                has_copied = (k != i && copy(&all[i], &all[k], &cursors[i][k])) || has_copied;
        }
    }
    assert_false(has_copied);
    assert_true(repeats <= changes);
    for (size_t k = 0; k < NOTICES; k++)
        assert_in_range(received[k], 1, 2);
    for (size_t i = 0; i < MANAGERS; i++) {
        assert_int_equal(all[i].notices.count, NOTICES);
        fields_deinit(&history_type, &all[i]);
    }
}

static void test_a_new_leader_gathers_only_new_notices(UNUSED void **state)
{
    const struct notice *batch[MESSAGE_NOTICES_MAX];
    const struct id self = { "" };
    struct history h = { 0 };
    struct outbox o = { 0 };

    add(&h, 1, NOTICE_BEGAN);
    assert_int_equal(outbox_take(&o, &h, RECEIVER, &self, false, NS_PER_S, batch), 0);
    assert_int_equal(outbox_take(&o, &h, RECEIVER, &self, true, 2 * NS_PER_S, batch), 1);
    history_delivered(&h, &batch[0]->id, RECEIVER);
    outbox_sent(&o, outside_sort(OUTSIDE_HTTP, 200, 0), 2 * NS_PER_S);
    add(&h, 2, NOTICE_BEGAN);
    assert_int_equal(outbox_take(&o, &h, RECEIVER, &self, true, 3 * NS_PER_S, batch), 0);
    fields_deinit(&history_type, &h);
}

static void test_the_history_is_bounded_and_keeps_what_is_open(UNUSED void **state)
{
    struct notice late = notice_of(NOTICES_MAX + 10, NOTICE_TASK, "");
    struct history h = { 0 };

    for (unsigned i = 0; i < NOTICES_MAX + 10; i++)
        add(&h, i, i == 0 ? NOTICE_BEGAN : NOTICE_TASK);
    assert_int_equal(h.notices.count, NOTICES_MAX);
    late.at = late.last_at = 2 * HISTORY_KEPT_NS;
    assert_int_equal(history_merge(&h, &late), 0);
    history_expire(&h, late.at);
    assert_int_equal(h.notices.count, 2);
    assert_true(notice_is_open(&h, &h.notices.items[0]));
    fields_deinit(&history_type, &h);
}

static void test_a_users_text_becomes_no_markup_mention_or_header(UNUSED void **state)
{
    const struct notice n =
        notice_of(1, NOTICE_BEGAN, "\xc3\xa4\r\nBcc: x <!here> [a](b) =?x?= @everyone");
    const struct notice *many[MESSAGE_NOTICES_MAX];

    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        many[i] = &n;
    for (enum receiver_format f = RECEIVER_SLACK; f <= RECEIVER_MAIL; f++) {
        const struct receiver to = { .format = f, .from = unconst("a@b"), .to = unconst("c@d") };
        struct str_list headers = { 0 };
        const char *text;
        struct buf body;
        json_t *json;

        buf_init(&body, MIB);
        assert_int_equal(message_write(&to,
                                       &(struct message_content){ .sender = "h1",
                                                                  .notices = many,
                                                                  .count = ARRAY_LEN(many) },
                                       &headers, &body),
                         0);
        buf_put_byte(&body, 0);
        text = (const char *)body.ptr;
        json = json_loads(text, 0, NULL);
        assert_null(strstr(text, "\nBcc"));
        for (size_t i = 0; i < headers.count; i++)
            assert_null(strpbrk(headers.items[i], "\r\n?"));
        assert_true(f != RECEIVER_SLACK ||
                    (strchr(text, '<') == NULL && json_is_false(json_object_get(json, "mrkdwn"))));
        assert_true(f != RECEIVER_DISCORD ||
                    (strstr(text, "\\\\[a\\\\]") != NULL && strstr(text, "\"parse\":[]") != NULL &&
                     json_string_length(json_object_get(json, "content")) <= 2000));
        assert_true(f != RECEIVER_NTFY || body.len <= 4096);
        json_decref(json);
        str_list_clear(&headers);
        buf_deinit(&body);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes_of_leader_and_failed_deliveries_lose_no_notice),
        cmocka_unit_test(test_a_new_leader_gathers_only_new_notices),
        cmocka_unit_test(test_the_history_is_bounded_and_keeps_what_is_open),
        cmocka_unit_test(test_a_users_text_becomes_no_markup_mention_or_header),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
