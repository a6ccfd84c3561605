/* Which manager an agent talks to. */
#include <stdio.h>

#include "node/worker/peer/finder.h"
#include "tests/support/unit.h"

static struct id manager(unsigned n)
{
    struct id id = { "" };

    (void)snprintf(id.text, sizeof(id.text), "%025u", n);
    return id;
}

static void served_by(struct finder *f, unsigned n)
{
    struct id id = manager(n);

    finder_init(f);
    finder_add(f, &id);
    assert_true(finder_turn(f, 1));
    finder_served(f, &id);
    assert_int_equal(f->deadline, MONO_NEVER);
}

TEST(test_a_served_agent_is_content)
{
    struct finder f;

    served_by(&f, 1);
    assert_false(finder_turn(&f, NS_PER_S));
}

TEST(test_a_redirect_is_followed_at_once)
{
    struct id other = manager(2);
    struct finder f;

    served_by(&f, 1);
    finder_redirect(&f, &other, 5);
    assert_true(finder_turn(&f, 5));
    assert_true(id_equal(&f.target, &other));
}

/* A leader that lost its majority and has it again knows nothing of those it served before. */
TEST(test_the_same_leader_elected_anew_is_asked_again)
{
    struct id same = manager(1);
    struct finder f;

    served_by(&f, 1);
    finder_redirect(&f, &same, 5);
    assert_true(finder_turn(&f, 5));
    assert_true(id_equal(&f.target, &same));
    assert_int_equal(f.state, FINDER_ASKING);
}

/* It answers a HELLO that came too early with its own name: that is no reason for the next. */
TEST(test_a_leader_that_is_being_asked_is_not_asked_twice)
{
    struct id same = manager(1);
    struct finder f;

    finder_init(&f);
    finder_add(&f, &same);
    assert_true(finder_turn(&f, 1));
    finder_redirect(&f, &same, 5);
    assert_false(finder_turn(&f, 5));
}

TEST(test_a_leader_is_asked_also_when_the_list_is_full)
{
    struct id leader = manager(1000);
    struct finder f;

    finder_init(&f);
    for (unsigned i = 0; i < FINDER_MANAGERS_MAX; i++) {
        struct id former = manager(i);

        finder_add(&f, &former);
    }
    finder_redirect(&f, &leader, 5);
    assert_true(finder_turn(&f, 5));
    assert_true(id_equal(&f.target, &leader));
}

TEST(test_a_distant_manager_has_longer_to_answer)
{
    struct id id = manager(1);
    struct finder f;

    finder_init(&f);
    finder_add(&f, &id);
    assert_true(finder_turn(&f, 0));
    finder_measured(&f, NS_PER_MS);
    assert_int_equal(f.deadline, FINDER_ANSWER_NS);
    finder_measured(&f, NS_PER_S);
    assert_false(finder_turn(&f, 5 * NS_PER_S));
    assert_int_equal(f.state, FINDER_ASKING);
    assert_false(finder_turn(&f, 6 * NS_PER_S));
    assert_int_equal(f.state, FINDER_IDLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_served_agent_is_content),
        cmocka_unit_test(test_a_redirect_is_followed_at_once),
        cmocka_unit_test(test_the_same_leader_elected_anew_is_asked_again),
        cmocka_unit_test(test_a_leader_that_is_being_asked_is_not_asked_twice),
        cmocka_unit_test(test_a_leader_is_asked_also_when_the_list_is_full),
        cmocka_unit_test(test_a_distant_manager_has_longer_to_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
