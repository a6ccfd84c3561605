/* How a history orders, merges, forgets and hands out its notices. */
#include <errno.h>
#include <stdio.h>

#include "base/unconst.h"
#include "node/manager/history/history.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"

#define DAY (HISTORY_KEPT_NS / 30)

static struct notice notice_of(char id, const char *kind)
{
    return (struct notice){ .id = { { id } },
                            .kind = unconst(kind),
                            .code = unconst("down"),
                            .message = unconst("old"),
                            .count = 2 };
}

/* Returns the first letters of the ids. */
static const char *ids_of(const struct history *h)
{
    static char text[HISTORY_PAGE_LEN + 1];

    memset(text, 0, sizeof(text));
    for (size_t i = 0; i < h->notices.count; i++)
        text[i] = h->notices.items[i].id.text[0];
    return text;
}

TEST(test_notices_are_sorted_by_their_order_and_then_their_id)
{
    static const char *const cases[][2] = {
        { "a1b2c3", "abc" }, { "a3b2c1", "cba" }, { "a1b3c2", "acb" },
        { "c1a1b1", "abc" }, { "a1b1a1", "ab" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct history h = { 0 };

        for (const char *at = cases[i][0]; *at != '\0'; at += 2) {
            struct notice n = notice_of(at[0], NOTICE_TASK);

            n.order = (uint64_t)at[1];
            assert_int_equal(history_merge(&h, &n), 0);
        }
        assert_string_equal(ids_of(&h), cases[i][1]);
        fields_deinit(&history_type, &h);
    }
}

TEST(test_the_later_repeat_wins_and_only_common_debts_stay)
{
    static struct {
        const char *why;
        uint64_t count, owed[3];
        const char
            *result; /* its message, the receivers that it is owed to, and the history's changes */
    } cases[] = {
        { "the same notice", 2, { 1, 2, 3 }, "old 123 1" },
        { "an earlier repeat", 1, { 1, 2, 3 }, "old 123 1" },
        { "a later repeat", 3, { 1, 2, 3 }, "new 123 2" },
        { "the first receiver has it", 2, { 2, 3, 4 }, "old 23 2" },
        { "the last receiver has it", 2, { 1, 2 }, "old 12 2" },
        { "all have it", 1, { 0 }, "old  4" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct notice n = notice_of('a', NOTICE_TASK);
        struct history h = { 0 };
        const struct notice *own;
        char result[32];

        print_message("  %s\n", cases[i].why);
        n.owed = (struct u64_list){ (uint64_t[]){ 1, 2, 3 }, 3 };
        assert_int_equal(history_merge(&h, &n), 0);
        n.owed.items = cases[i].owed;
        n.count = cases[i].count;
        n.message = unconst("new");
        n.last_at = n.mark = 9;
        assert_int_equal(history_merge(&h, &n), 0);
        history_delivered(&h, &(struct id){ "unknown" }, 1);
        own = &h.notices.items[0];
        (void)snprintf(result, sizeof(result), "%s %s%s%s %d", own->message,
                       notice_is_owed(own, 1) ? "1" : "", notice_is_owed(own, 2) ? "2" : "",
                       notice_is_owed(own, 3) ? "3" : "", (int)h.change);
        assert_string_equal(result, cases[i].result);
        assert_false(notice_is_owed(own, 4));
        assert_int_equal(own->change, h.change);
        assert_int_equal(own->count, MAX(n.count, 2u));
        assert_int_equal(own->last_at + own->mark, n.count > 2 ? 18 : 0);
        fields_deinit(&history_type, &h);
    }
}

TEST(test_a_merge_without_memory_says_so)
{
    struct notice n = notice_of('a', NOTICE_TASK);
    struct history h = { 0 };
    bool was_short = true;

    for (unsigned fail_at = 1; was_short; fail_at++) {
        int rc;

        oom_fail_at(fail_at);
        rc = history_merge(&h, &n);
        was_short = oom_has_failed();
        assert_int_equal(rc, was_short ? -ENOMEM : 0);
        assert_int_equal(h.notices.count, !was_short);
    }
    n.count++;
    oom_fail_at(1);
    assert_int_equal(history_merge(&h, &n), -ENOMEM);
    assert_true(oom_has_failed());
    fields_deinit(&history_type, &h);
}

TEST(test_what_is_forgotten_after_thirty_days)
{
    static const struct {
        const char *why, *first, *second, *code, *subject; /* the last two: of the second notice */
        wall_ns newest, now;
        const char *kept;
    } cases[] = {
        { "old events", NOTICE_TASK, NOTICE_TASK, "down", "", 31 * DAY, 31 * DAY, "c" },
        { "not on the thirtieth day", NOTICE_TASK, NOTICE_TASK, "down", "", 31 * DAY, 30 * DAY,
          "abc" },
        { "not because the clock has jumped", NOTICE_TASK, NOTICE_TASK, "down", "", DAY, 99 * DAY,
          "abc" },
        { "a finding that has ended", NOTICE_BEGAN, NOTICE_ENDED, "down", "", 31 * DAY, 31 * DAY,
          "c" },
        { "not if another finding has ended", NOTICE_BEGAN, NOTICE_ENDED, "full", "", 31 * DAY,
          31 * DAY, "ac" },
        { "not if it has ended for another subject", NOTICE_BEGAN, NOTICE_ENDED, "down", "x",
          31 * DAY, 31 * DAY, "ac" },
        { "not if all are open", NOTICE_BEGAN, NOTICE_BEGAN, "full", "", 31 * DAY, 31 * DAY,
          "abc" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct notice all[] = { notice_of('a', cases[i].first), notice_of('b', cases[i].second),
                                notice_of('c', NOTICE_BEGAN) };
        struct history h = { 0 };

        print_message("  %s\n", cases[i].why);
        history_expire(&h, cases[i].now);
        assert_null(history_newest(&h, "down", &all[0].subject));
        all[1].code = unconst(cases[i].code);
        all[1].subject.text[0] = cases[i].subject[0];
        all[2].code = unconst("other");
        all[2].at = all[2].last_at = cases[i].newest;
        for (size_t k = 0; k < ARRAY_LEN(all); k++)
            assert_int_equal(history_merge(&h, &all[k]), 0);
        history_expire(&h, cases[i].now);
        assert_string_equal(ids_of(&h), cases[i].kept);
        fields_deinit(&history_type, &h);
    }
}

TEST(test_a_page_has_the_next_changes_in_their_order)
{
    static const struct {
        const char *why;
        uint64_t after, end;
        const char *ids;
    } cases[] = {
        { "a full page", 0, 33, "BCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`a" },
        { "the rest, with a notice that has changed again", 33, 35, "bA" },
        { "nothing is new", 35, 35, "" },
        { "the asker knew an earlier history", 36, 33, "BCDEFGHIJKLMNOPQRSTUVWXYZ[\\]^_`a" },
    };
    struct history h = { 0 };

    for (int i = 0; i <= 34; i++) {
        struct notice n = notice_of((char)('A' + i % 34), NOTICE_TASK);

        n.count = (uint64_t)i;
        assert_int_equal(history_merge(&h, &n), 0);
    }
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct notice room[HISTORY_PAGE_LEN];
        const struct history page = history_page(&h, cases[i].after, room);

        print_message("  %s\n", cases[i].why);
        assert_string_equal(ids_of(&page), cases[i].ids);
        assert_int_equal(page.change, cases[i].end);
    }
    fields_deinit(&history_type, &h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_notices_are_sorted_by_their_order_and_then_their_id),
        cmocka_unit_test(test_the_later_repeat_wins_and_only_common_debts_stay),
        cmocka_unit_test(test_a_merge_without_memory_says_so),
        cmocka_unit_test(test_what_is_forgotten_after_thirty_days),
        cmocka_unit_test(test_a_page_has_the_next_changes_in_their_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
