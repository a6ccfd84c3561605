/* When a receiver gets which notices. */
#include <stdio.h>

#include "base/unconst.h"
#include "node/manager/history/outbox.h"
#include "tests/support/unit.h"

#define RECEIVER 7

/* Ids sort as their numbers do. */
static struct id id_of(unsigned number)
{
    struct id id = { "" };

    (void)snprintf(id.text, sizeof(id.text), "%025u", number);
    return id;
}

static void add(struct history *h, const char *code, uint64_t receiver)
{
    const struct notice n = { .id = id_of(1000 + (unsigned)h->notices.count),
                              .kind = unconst(NOTICE_BEGAN),
                              .code = unconst(code),
                              .subject = id_of(2),
                              .owed = { &receiver, 1 } };

    assert_int_equal(history_merge(h, &n), 0);
}

TEST(test_notices_are_gathered_and_a_failed_message_is_repeated_as_it_was)
{
    static const struct {
        const char *why;
        unsigned notices[6]; /* the seconds at which they are recorded; 0: none */
        unsigned leads_from, failures;
        const char *attempts; /* SECOND:NOTICES */
    } cases[] = {
        { "a notice waits seven seconds for others", { 1 }, 0, 0, " 8:1" },
        { "another notice extends the wait", { 1, 5 }, 0, 0, " 12:2" },
        { "the wait ends after twenty seconds", { 1, 7, 13, 19, 25 }, 0, 0, " 21:4 32:1" },
        { "a notice right after a message gets the whole wait",
          { 1, 7, 13, 19, 22 },
          0,
          0,
          " 21:4 29:1" },
        { "a new leader sends at once what it inherits", { 1 }, 3, 0, " 3:1" },
        { "a follower sends nothing", { 1 }, 999, 0, "" },
        { "later notices wait for a failed message", { 1, 9 }, 0, 2, " 8:1 13:1 23:1 31:1" },
        { "retries slow down to one in 50 seconds",
          { 1 },
          0,
          11,
          " 8:1 13:1 23:1 38:1 58:1 83:1 113:1 148:1 188:1 233:1 283:1 333:1" },
    };
    const struct id self = id_of(1);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct notice *batch[MESSAGE_NOTICES_MAX];
        unsigned failures = cases[i].failures;
        struct history h = { 0 };
        struct outbox o = { 0 };
        char attempts[256] = "";

        print_message("  %s\n", cases[i].why);
        add(&h, "node_down", RECEIVER + 1);
        add(&h, "no_leader", RECEIVER); /* another manager sends it */
        for (unsigned second = 1, next = 0; second < 400; second++) {
            size_t count, len = strlen(attempts);

            if (cases[i].notices[next] == second) {
                add(&h, "node_down", RECEIVER);
                next++;
            }
            count = outbox_take(&o, &h, RECEIVER, &self, second >= cases[i].leads_from,
                                second * NS_PER_S, batch);
            if (count == 0)
                continue;
            (void)snprintf(attempts + len, sizeof(attempts) - len, " %u:%zu", second, count);
            for (size_t k = 0; failures == 0 && k < count; k++)
                history_delivered(&h, &batch[k]->id, RECEIVER);
            outbox_sent(&o, outside_sort(OUTSIDE_HTTP, failures == 0 ? 200 : 503, 0),
                        second * NS_PER_S);
            failures -= failures > 0;
        }
        assert_string_equal(attempts, cases[i].attempts);
        fields_deinit(&history_type, &h);
    }
}

TEST(test_each_kind_of_failure_has_its_own_answer)
{
    static const struct {
        const char *why;
        int statuses[4]; /* of the first attempts; then 200 */
        unsigned retry_after_s;
        const char *attempts; /* SECOND, with b if it is brief, and . if its notice is settled */
    } cases[] = {
        { "refused content is sent once more without texts", { 400 }, 0, " 8 13b. 21." },
        { "and then set aside", { 413, 413 }, 0, " 8 13b. 21." },
        { "a brief message outlasts an outage", { 400, 503 }, 0, " 8 13b 23b. 31." },
        { "a refused login loses nothing", { 401, 401 }, 0, " 8 13 23. 31." },
        { "Retry-After is obeyed", { 429 }, 120, " 8 128. 136." },
        { "a receiver that still works gets time", { 423 }, 0, " 8 58. 66." },
    };
    const struct id self = id_of(1);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct notice *batch[MESSAGE_NOTICES_MAX];
        struct history h = { 0 };
        struct outbox o = { 0 };
        char attempts[256] = "";
        int status = 200;

        print_message("  %s\n", cases[i].why);
        for (unsigned second = 1, next = 0; second < 400; second++) {
            size_t count, len = strlen(attempts);
            bool is_brief, is_settled;

            if (second == 1 || second == 9)
                add(&h, "node_down", RECEIVER);
            count = outbox_take(&o, &h, RECEIVER, &self, true, second * NS_PER_S, batch);
            assert_int_equal(outbox_is_failing(&o), status != 200);
            if (count == 0)
                continue;
            status = cases[i].statuses[next] == 0 ? 200 : cases[i].statuses[next++];
            is_brief = o.is_brief;
            is_settled = outbox_sent(
                &o, outside_sort(OUTSIDE_HTTP, status, cases[i].retry_after_s * NS_PER_S),
                second * NS_PER_S);
            if (is_settled)
                history_delivered(&h, &batch[0]->id, RECEIVER);
            (void)snprintf(attempts + len, sizeof(attempts) - len, " %u%s%s", second,
                           is_brief ? "b" : "", is_settled ? "." : "");
        }
        assert_string_equal(attempts, cases[i].attempts);
        fields_deinit(&history_type, &h);
    }
}

TEST(test_a_message_has_a_bounded_number_of_notices)
{
    const struct notice *batch[MESSAGE_NOTICES_MAX + 1];
    const struct id self = id_of(1);
    struct outbox o = { .follows = true };
    struct history h = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(batch); i++)
        add(&h, "node_down", RECEIVER);
    assert_int_equal(outbox_take(&o, &h, RECEIVER, &self, true, NS_PER_S, batch),
                     MESSAGE_NOTICES_MAX);
    fields_deinit(&history_type, &h);
}

TEST(test_a_manager_without_a_leader_gathers_its_own_notice)
{
    const struct notice *batch[MESSAGE_NOTICES_MAX];
    const struct id self = id_of(2);
    struct outbox o = { .follows = true };
    struct history h = { 0 };

    add(&h, "no_leader", RECEIVER);
    assert_int_equal(outbox_take(&o, &h, RECEIVER, &self, false, NS_PER_S, batch), 0);
    assert_int_equal(outbox_take(&o, &h, RECEIVER, &self, false, 8 * NS_PER_S, batch), 1);
    fields_deinit(&history_type, &h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_notices_are_gathered_and_a_failed_message_is_repeated_as_it_was),
        cmocka_unit_test(test_each_kind_of_failure_has_its_own_answer),
        cmocka_unit_test(test_a_message_has_a_bounded_number_of_notices),
        cmocka_unit_test(test_a_manager_without_a_leader_gathers_its_own_notice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
