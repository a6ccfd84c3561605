/* Chains of nodes that want the same blob. */
#include <stdio.h>

#include "node/worker/peer/images/image_relay.h"
#include "tests/support/unit.h"

/* Nodes are letters; 0 is the source. */
static char join(struct image_relay *r, const char *digest, char node, mono_ns now)
{
    return image_relay_join(r, digest, &(struct id){ { node } }, now).text[0];
}

TEST(test_each_node_follows_the_one_before_it)
{
    static struct image_relay r;

    assert_int_equal(join(&r, "x", 'a', 1), 0);
    assert_int_equal(join(&r, "y", 'b', 1), 0);
    assert_int_equal(join(&r, "x", 'b', 1), 'a');
    assert_int_equal(join(&r, "x", 'c', 1), 'b');
    assert_int_equal(join(&r, "x", 'c', 1), 0); /* never itself */
    assert_int_equal(join(&r, "x", 'd', 1 + RELAY_CHAIN_NS), 0);
}

TEST(test_a_full_table_forgets_the_oldest_chain)
{
    static struct image_relay r;
    char digest[16];

    for (unsigned i = 0; i <= RELAY_CHAINS_MAX; i++) {
        (void)snprintf(digest, sizeof(digest), "%u", i);
        assert_int_equal(join(&r, digest, 'a', i), 0);
    }
    assert_int_equal(join(&r, "1", 'b', NS_PER_S), 'a');
    assert_int_equal(join(&r, "0", 'b', NS_PER_S), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_node_follows_the_one_before_it),
        cmocka_unit_test(test_a_full_table_forgets_the_oldest_chain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
