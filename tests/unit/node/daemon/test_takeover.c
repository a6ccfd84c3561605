/* A takeover that was interrupted before its first step continues only if the other machine is still lost. */
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/member/member_impl.h"
#include "support_hosts.h"

static struct hosts hosts;
static struct host_node *const lost = &hosts.nodes[0], *const survivor = &hosts.nodes[1];
static struct id cluster;

static int open_two(UNUSED void **state)
{
    hosts_open(&hosts, 2);
    return 0;
}

static int close_hosts(UNUSED void **state)
{
    hosts_close(&hosts);
    return 0;
}

static bool has_choice(void)
{
    return access(path_of("%s/takeover", survivor->state_dir).text, F_OK) == 0;
}

static void on_taken_over(UNUSED void *owner, int err, const char *why,
                          UNUSED const struct takeover *t)
{
    if (err != ERR_CLOSED)
        fail_msg("the takeover was not interrupted: %s", why);
}

static void begin_takeover(enum node_role role)
{
    assert_int_equal(host_init(lost), 0);
    assert_int_equal(host_join(survivor, lost, role), 0);
    if (role == ROLE_MANAGER)
        HOSTS_UNTIL(&hosts, host_manager(survivor) != NULL &&
                                manager_voter_count(host_manager(survivor)) == 2);
    cluster = survivor->member->identity.cert.cluster;
    host_node_stop(lost);
    HOSTS_UNTIL(&hosts, role == ROLE_WORKER ? survivor->member->is_searching
                                            : manager_leader(host_manager(survivor)) == NULL);
    member_take_over(survivor->member, false, on_taken_over, NULL);
    HOSTS_UNTIL(&hosts, has_choice());
}

static void interrupt_takeover(enum node_role role)
{
    begin_takeover(role);
    host_node_stop(survivor);
    assert_true(has_choice());
}

TEST(test_a_worker_stays_with_a_manager_that_has_returned)
{
    interrupt_takeover(ROLE_WORKER);
    host_node_start(lost);
    host_node_start(survivor);
    HOSTS_UNTIL(&hosts, !has_choice());
    assert_null(host_manager(survivor));
    assert_true(id_equal(&survivor->member->identity.cert.cluster, &cluster));
}

TEST(test_a_manager_keeps_a_manager_that_has_returned)
{
    interrupt_takeover(ROLE_MANAGER);
    host_node_start(lost);
    host_node_start(survivor);
    HOSTS_UNTIL(&hosts, !has_choice());
    assert_int_equal(host_count_managers(survivor), 2);
}

TEST(test_a_manager_that_is_still_alone_continues)
{
    interrupt_takeover(ROLE_MANAGER);
    host_node_start(survivor);
    HOSTS_UNTIL(&hosts, survivor->member->takeover.listens_until != 0);
    survivor->member->takeover.listens_until = 0;
    HOSTS_UNTIL(&hosts, !has_choice());
    assert_int_equal(store_count(manager_store(host_manager(survivor)), OBJECT_NODE), 1);
}

TEST(test_the_time_limit_of_a_recent_join_does_not_end_it)
{
    begin_takeover(ROLE_MANAGER);
    HOSTS_UNTIL(&hosts, survivor->member->recovery.is_demoting);
    join_is_late(survivor->member);
    assert_true(has_choice());
    assert_non_null(survivor->member->done);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_worker_stays_with_a_manager_that_has_returned,
                                        open_two, close_hosts),
        cmocka_unit_test_setup_teardown(test_a_manager_keeps_a_manager_that_has_returned, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_a_manager_that_is_still_alone_continues, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_the_time_limit_of_a_recent_join_does_not_end_it,
                                        open_two, close_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
