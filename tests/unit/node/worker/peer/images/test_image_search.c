/* The search for a node that has an image. */
#include "node/worker/peer/images/image_search.h"

#include <stdio.h>

#include "base/err.h"
#include "tests/support/unit.h"

#define NODES 40

static struct id nodes[NODES];

static void open_cluster(struct image_search *c, size_t count, size_t linked)
{
    for (size_t i = 0; i < NODES; i++)
        (void)snprintf(nodes[i].text, sizeof(nodes[i].text), "%025zu", i);
    assert_int_equal(image_search_init(c, nodes, count, linked), 0);
}

static void open_search(struct image_search *c)
{
    open_cluster(c, NODES, NODES);
}

/* The nodes of one round, which are asked at once. */
static size_t ask_round(struct image_search *c, mono_ns now)
{
    size_t count = 0;
    struct id node;

    while (image_search_next(c, now, &node) == SEARCH_ASK)
        count++;
    return count;
}

static void answer_all(struct image_search *c, size_t from, size_t to, enum candidate_answer answer)
{
    for (size_t i = from; i < to; i++)
        image_search_answer(c, &nodes[i], answer);
}

TEST(test_every_node_is_asked_before_the_search_ends)
{
    struct image_search c;
    struct id node;

    open_search(&c);
    assert_int_equal(ask_round(&c, 5), 16);
    assert_int_equal(image_search_next(&c, 5, &node), SEARCH_WAIT);
    answer_all(&c, 0, 16, ANSWER_NO);
    assert_int_equal(ask_round(&c, 6), 16);
    answer_all(&c, 16, 32, ANSWER_NO);
    assert_int_equal(ask_round(&c, 7), 8);
    answer_all(&c, 32, 39, ANSWER_NO);
    assert_int_equal(image_search_next(&c, 8, &node), SEARCH_WAIT);
    image_search_answer(&c, &nodes[39], ANSWER_YES); /* the last of forty */
    assert_int_equal(image_search_next(&c, 9, &node), SEARCH_FETCH);
    assert_true(id_equal(&node, &nodes[39]));
    assert_int_equal(image_search_next(&c, 10, &node), SEARCH_NONE); /* fetching has failed */
    assert_int_equal(image_search_silent_count(&c), 0);
    image_search_deinit(&c);
}

TEST(test_a_silent_node_holds_up_one_round_only)
{
    struct image_search c;
    struct id node;

    open_search(&c);
    assert_int_equal(ask_round(&c, 5), 16);
    answer_all(&c, 1, 16, ANSWER_NO);
    assert_int_equal(image_search_next(&c, c.deadline - 1, &node), SEARCH_WAIT);
    assert_int_equal(image_search_next(&c, c.deadline, &node), SEARCH_ASK);
    assert_int_equal(image_search_silent_count(&c), 1);
    image_search_answer(&c, &nodes[0], ANSWER_YES); /* late, but welcome */
    assert_int_equal(image_search_next(&c, c.deadline, &node), SEARCH_FETCH);
    assert_true(id_equal(&node, &nodes[0]));
    image_search_deinit(&c);
}

TEST(test_the_next_one_that_has_it_follows_a_failure)
{
    struct image_search c;
    struct id node;

    open_search(&c);
    assert_int_equal(ask_round(&c, 5), 16);
    image_search_answer(&c, &nodes[7], ANSWER_YES);
    image_search_answer(&c, &nodes[3], ANSWER_YES);
    assert_int_equal(image_search_next(&c, 5, &node), SEARCH_FETCH);
    assert_true(id_equal(&node, &nodes[3])); /* the nearer one */
    assert_int_equal(image_search_next(&c, 5, &node), SEARCH_FETCH);
    assert_true(id_equal(&node, &nodes[7]));
    image_search_answer(&c, &nodes[7], ANSWER_YES); /* its failure counts */
    assert_int_equal(image_search_next(&c, 5, &node), SEARCH_WAIT);
    image_search_deinit(&c);
}

TEST(test_without_nodes_there_is_nobody_to_ask)
{
    struct image_search c;
    struct id node;

    assert_int_equal(image_search_init(&c, NULL, 0, 0), 0);
    assert_int_equal(image_search_next(&c, 5, &node), SEARCH_NONE);
    image_search_deinit(&c);
}

TEST(test_a_large_cluster_is_asked_in_growing_rounds)
{
    static const struct {
        size_t count, linked, rounds[5];
    } cases[] = {
        { NODES, 3, { 3, 3, 6, 12, 16 } },
        { NODES, 0, { 16, 16, 8 } },
        { 16, 3, { 16 } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct image_search c;

        open_cluster(&c, cases[i].count, cases[i].linked);
        for (size_t k = 0; k < ARRAY_LEN(cases[i].rounds); k++)
            assert_int_equal(ask_round(&c, c.deadline), cases[i].rounds[k]);
        image_search_deinit(&c);
    }
}

TEST(test_a_near_search_opens_no_link_in_a_large_cluster)
{
    static const struct {
        size_t count, linked, asked;
    } cases[] = { { NODES, 3, 3 }, { NODES, 0, 0 }, { NODES, NODES, 16 }, { 16, 3, 16 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct image_search c;
        struct id node;

        open_cluster(&c, cases[i].count, cases[i].linked);
        image_search_stay_near(&c);
        assert_int_equal(ask_round(&c, 0), cases[i].asked);
        assert_int_equal(image_search_next(&c, c.deadline, &node), SEARCH_NONE);
        image_search_deinit(&c);
    }
}

static void search_until_pull(struct image_search *c)
{
    struct id node;

    open_search(c);
    image_search_allow_pull(c);
    for (size_t from = 0; from < 32; from += 16) {
        assert_int_equal(ask_round(c, 0), 16);
        answer_all(c, from, from + 16, ANSWER_NO);
    }
    assert_int_equal(image_search_next(c, 0, &node), SEARCH_PULL);
}

TEST(test_a_silent_registry_only_pauses_the_search)
{
    struct image_search c;
    struct id node;

    search_until_pull(&c);
    assert_int_equal(image_search_next(&c, SEARCH_REGISTRY_NS - 1, &node), SEARCH_WAIT);
    assert_int_equal(ask_round(&c, SEARCH_REGISTRY_NS), 8);
    image_search_deinit(&c);
}

TEST(test_no_node_is_asked_while_the_registry_sends)
{
    struct image_search c;
    struct id node;

    search_until_pull(&c);
    image_search_pull_progressed(&c);
    assert_int_equal(image_search_next(&c, 100 * SEARCH_REGISTRY_NS, &node), SEARCH_WAIT);
    image_search_pull_ended(&c);
    assert_int_equal(ask_round(&c, 100 * SEARCH_REGISTRY_NS), 8);
    image_search_deinit(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_node_is_asked_before_the_search_ends),
        cmocka_unit_test(test_a_silent_node_holds_up_one_round_only),
        cmocka_unit_test(test_the_next_one_that_has_it_follows_a_failure),
        cmocka_unit_test(test_without_nodes_there_is_nobody_to_ask),
        cmocka_unit_test(test_a_large_cluster_is_asked_in_growing_rounds),
        cmocka_unit_test(test_a_near_search_opens_no_link_in_a_large_cluster),
        cmocka_unit_test(test_a_silent_registry_only_pauses_the_search),
        cmocka_unit_test(test_no_node_is_asked_while_the_registry_sends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
