/* Who may have a link, and as what. */
#include "base/err.h"
#include "node/daemon/member/member_list.h"
#include "tests/support/unit.h"

static const struct id m1 = { "0000000000000000000000001" }, m2 = { "0000000000000000000000002" },
                       w3 = { "0000000000000000000000003" }, w4 = { "0000000000000000000000004" };

/* The role that a peer with a certificate of `cert` gets, or why it gets no link. */
static int admit(const struct member_list *l, const struct id *node, enum node_role cert)
{
    enum node_role role = cert;
    int rc = member_list_admit(l, node, &role);

    return rc < 0 ? rc : (int)role;
}

static void fill(struct member_list *l)
{
    member_list_init(l);
    assert_int_equal(member_list_set(l, &(struct peer){ .id = m1, .role = ROLE_MANAGER }), 0);
    assert_int_equal(member_list_set(l, &(struct peer){ .id = m2, .role = ROLE_MANAGER }), 0);
    assert_int_equal(member_list_set(l, &(struct peer){ .id = w3, .role = ROLE_WORKER }), 0);
    member_list_complete(l);
}

TEST(test_before_the_first_assignment_certificates_count)
{
    struct member_list l;

    member_list_init(&l);
    assert_int_equal(admit(&l, &m1, ROLE_MANAGER), ROLE_MANAGER);
    assert_int_equal(admit(&l, &w3, ROLE_WORKER), ROLE_WORKER);
    member_list_deinit(&l);
}

TEST(test_the_lower_role_of_certificate_and_list_counts)
{
    struct member_list l;

    fill(&l);
    assert_int_equal(admit(&l, &m1, ROLE_MANAGER), ROLE_MANAGER);
    assert_int_equal(admit(&l, &m1, ROLE_WORKER), ROLE_WORKER);
    assert_int_equal(admit(&l, &w3, ROLE_MANAGER), ROLE_WORKER);
    assert_int_equal(admit(&l, &w4, ROLE_WORKER), ERR_UNAVAILABLE); /* it may have just joined */
    member_list_deinit(&l);
}

TEST(test_a_removed_node_stays_out)
{
    struct member_list l;

    fill(&l);
    member_list_remove(&l, &m2);
    assert_int_equal(admit(&l, &m2, ROLE_MANAGER), ERR_REMOVED);
    member_list_set_leader(&l, &m2); /* a redirect from before the removal */
    assert_int_equal(admit(&l, &m2, ROLE_MANAGER), ERR_REMOVED);
    member_list_remove(&l, &w4); /* never was in the list */
    assert_int_equal(admit(&l, &w4, ROLE_WORKER), ERR_UNAVAILABLE);
    member_list_deinit(&l);
}

TEST(test_the_leader_is_a_manager_whatever_the_list_has)
{
    struct member_list l;

    fill(&l);
    member_list_set_leader(&l, &w3); /* promoted and elected since the last assignment */
    assert_int_equal(admit(&l, &w3, ROLE_MANAGER), ROLE_MANAGER);
    assert_int_equal(admit(&l, &w3, ROLE_WORKER), ROLE_WORKER); /* not without a certificate */
    member_list_set_leader(&l, &m1);
    assert_int_equal(admit(&l, &w3, ROLE_MANAGER), ROLE_WORKER);
    member_list_set_leader(&l, &w4);
    assert_int_equal(admit(&l, &w4, ROLE_MANAGER), ROLE_MANAGER);
    member_list_deinit(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_before_the_first_assignment_certificates_count),
        cmocka_unit_test(test_the_lower_role_of_certificate_and_list_counts),
        cmocka_unit_test(test_a_removed_node_stays_out),
        cmocka_unit_test(test_the_leader_is_a_manager_whatever_the_list_has),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
