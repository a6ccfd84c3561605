/* Which background work of a node runs, and which waits. */
#include <ctype.h>

#include "node/worker/storage/queue_rules.h"
#include "tests/support/unit.h"

#define TURNS_MAX 16

/* `script` has a word for each event. "bx5" adds a backup to host x for a job that began at 5, and "-2" removes
 * the third turn. The other kinds are q, r and f; the host "." is none. `expected` has a letter for each turn:
 * it Runs, waits, or is gone. */
static void check(const char *script, const char *expected)
{
    static const char kinds[] = "qrfb";
    struct queue_turn turns[TURNS_MAX];
    char states[TURNS_MAX + 1] = "";
    struct queue q;
    size_t count = 0;

    turns_init(&q);
    for (const char *word = script; *word != '\0'; word += strspn(word, " ")) {
        if (word[0] == '-') {
            turns_remove(&q, &turns[word[1] - '0']);
            states[word[1] - '0'] = '-';
        } else {
            turns[count] = (struct queue_turn){
                .kind = (enum queue_kind)(strchr(kinds, word[0]) - kinds),
                .host = slice_of(word + 1, word[1] != '.'),
                .since = isdigit((unsigned char)word[2]) ? (mono_ns)word[2] : 0,
            };
            turns_add(&q, &turns[count++]);
        }
        word += strcspn(word, " ");
    }
    for (size_t i = 0; i < count; i++)
        if (states[i] != '-')
            states[i] = turns[i].has_begun ? 'R' : 'w';
    if (strcmp(states, expected) != 0)
        fail_msg("%s: %s, not %s", script, states, expected);
}

TEST(test_a_host_gets_three_connections)
{
    check("qx qx qx qx qy", "RRRwR");
    check("qx qx qx qx qx -1", "R-RRw");
    check("bx bx rx qx", "RRRw");
}

TEST(test_a_node_does_four_long_things_and_any_number_of_brief_ones)
{
    check("bx by f. rz rv qw", "RRRRwR");
    check("qx qy qz qv bw", "RRRRR");
}

TEST(test_no_kind_of_long_work_takes_the_last_place)
{
    check("bx bx bx rx", "RRwR");
    check("rx rx rx qx", "RRwR");
    check("bx by bz bv rw", "RRRwR");
    check("f. f. f. f. bx", "RRRwR");
}

TEST(test_turns_begin_by_kind_and_then_by_the_age_of_their_jobs)
{
    check("bx by f. f. bz f. rz -0", "-RRRwwR");
    check("bx by f. f. bz f. -0", "-RRRwR");
    check("bx bx bx7 bx5 bx5 -0", "-RwRw");
}

TEST(test_a_turn_that_waits_holds_up_nobody_and_may_leave)
{
    check("bx bx bx by", "RRwR");
    check("bx bx bx bx -2", "RR-w");
    check("bx bx bx bx -2 -0", "-R-R");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_host_gets_three_connections),
        cmocka_unit_test(test_a_node_does_four_long_things_and_any_number_of_brief_ones),
        cmocka_unit_test(test_no_kind_of_long_work_takes_the_last_place),
        cmocka_unit_test(test_turns_begin_by_kind_and_then_by_the_age_of_their_jobs),
        cmocka_unit_test(test_a_turn_that_waits_holds_up_nobody_and_may_leave),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
