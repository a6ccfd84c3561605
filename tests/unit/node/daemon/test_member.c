/* Becoming a member and ceasing to be one, with real links, overlay and runtime on loopback. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/daemon/member/member_report.h"
#include "support_hosts.h"
#include "tests/support/unit.h"

static struct hosts hosts;

static int close_hosts(UNUSED void **state)
{
    hosts_close(&hosts);
    return 0;
}

static int open_one(UNUSED void **state)
{
    hosts_open(&hosts, 1);
    return 0;
}

static int open_two(UNUSED void **state)
{
    hosts_open(&hosts, 2);
    return 0;
}

static int open_three(UNUSED void **state)
{
    hosts_open(&hosts, 3);
    return 0;
}

/* Somebody else has the port of the links. */
static int occupy_links_of(const struct host_node *n)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(2377) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(inet_pton(AF_INET, n->address, &address.sin_addr), 1);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(fd, 1), 0);
    return fd;
}

TEST(test_init_makes_a_cluster_of_one)
{
    struct host_node *n = &hosts.nodes[0];

    assert_int_equal(host_init(n), 0);
    assert_int_equal(member_state(n->member), MEMBER_ACTIVE);
    assert_true(hosts_leader(&hosts) == n);
    assert_int_equal(host_init(n), ERR_EXISTS);
}

TEST(test_an_init_that_fails_leaves_nothing_and_may_be_repeated)
{
    struct host_node *n = &hosts.nodes[0];
    int fd = occupy_links_of(n);

    assert_int_equal(host_init(n), -EADDRINUSE);
    assert_non_null(strstr(n->why, "127.0.0.1:2377"));
    assert_int_equal(member_state(n->member), MEMBER_NONE);
    assert_null(member_links(n->member));
    assert_null(member_agent(n->member));
    (void)close(fd);
    assert_int_equal(host_init(n), 0);
}

TEST(test_a_failed_init_is_forgotten_by_the_next_start)
{
    struct host_node *n = &hosts.nodes[0];
    int fd = occupy_links_of(n);

    assert_int_equal(host_init(n), -EADDRINUSE);
    host_node_stop(n);
    (void)close(fd);
    host_node_start(n);
    assert_int_equal(member_state(n->member), MEMBER_NONE);
}

TEST(test_a_join_that_cannot_start_leaves_nothing_and_may_be_repeated)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1];
    int fd;

    assert_int_equal(host_init(a), 0);
    fd = occupy_links_of(b);
    assert_int_equal(host_join(b, a, ROLE_WORKER), -EADDRINUSE);
    assert_int_equal(member_state(b->member), MEMBER_NONE);
    (void)close(fd);
    assert_int_equal(host_join(b, a, ROLE_WORKER), 0);
    assert_int_equal(member_state(b->member), MEMBER_ACTIVE);
}

/* What it was is still known, as a node that is down. */
TEST(test_a_worker_that_joins_again_is_another_node)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1];
    const struct node *old, *new;
    struct id first;

    assert_int_equal(host_init(a), 0);
    assert_int_equal(host_join(b, a, ROLE_WORKER), 0);
    first = *host_id(b);
    assert_int_equal(host_leave(b, LEAVE_CAREFULLY), 0);
    assert_int_equal(member_state(b->member), MEMBER_NONE);
    assert_int_equal(host_join(b, a, ROLE_WORKER), 0);
    old = store_node(manager_store(host_manager(a)), &first);
    new = store_node(manager_store(host_manager(a)), host_id(b));
    assert_ptr_not_equal(old, new);
    assert_memory_not_equal(old->static_key, new->static_key, CLUSTER_KEY_LEN);
    assert_memory_not_equal(old->identity_key, new->identity_key, CLUSTER_KEY_LEN);
}

static void on_init(void *owner, int err, const char *why)
{
    struct host_node *n = owner;

    if (err < 0)
        fail_msg("%s", why);
    n->is_done = true;
}

static void assert_addresses(const struct host_node *n, const char *link, const char *data)
{
    const struct node_description *d = member_description(n->member);

    assert_string_equal(d->link_addrs.items[0], link);
    assert_string_equal(d->data_addrs.items[0], data);
}

/* What the daemon's options leave open is taken from the request, and kept. */
TEST(test_addresses_given_at_init_are_kept)
{
    struct host_node *n = &hosts.nodes[0];
    struct cluster_spec spec = { 0 };

    host_node_stop(n);
    n->options.listen = n->options.advertise = NULL;
    n->options.data_port = 0;
    host_node_start(n);
    n->is_done = false;
    member_init(n->member,
                &(struct init_params){ .spec = &spec,
                                       .listen = "lo:2399",
                                       .advertise = "lo",
                                       .data_addr = "127.0.0.9",
                                       .data_port = 17999 },
                on_init, n);
    HOSTS_UNTIL(&hosts, n->is_done);
    assert_addresses(n, "127.0.0.1:2399", "127.0.0.9:17999");
    host_node_stop(n);
    host_node_start(n);
    assert_addresses(n, "127.0.0.1:2399", "127.0.0.9:17999");
}

/* Any other may be down, or be the former self of the node that joins. Managers are listed by id. */
TEST(test_a_new_node_first_asks_the_manager_that_admitted_it)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1], *c = &hosts.nodes[2], *last;

    assert_int_equal(host_init(a), 0);
    assert_int_equal(host_join(b, a, ROLE_MANAGER), 0);
    last = id_cmp(host_id(a), host_id(b)) > 0 ? a : b;
    host_join_start(c, last, ROLE_WORKER);
    HOSTS_UNTIL(&hosts, !id_is_none(&c->member->finder.target));
    assert_string_equal(c->member->finder.target.text, host_id(last)->text);
    HOSTS_UNTIL(&hosts, c->is_done);
    assert_int_equal(c->err, 0);
}

TEST(test_a_worker_finds_the_managers_that_have_replaced_those_it_knew)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1], *c = &hosts.nodes[2];

    assert_int_equal(host_init(a), 0);
    assert_int_equal(host_join(c, a, ROLE_WORKER), 0);
    host_node_stop(c);
    assert_int_equal(host_join(b, a, ROLE_MANAGER), 0);
    HOSTS_UNTIL(&hosts, host_set_role(b, host_id(a), ROLE_WORKER) == 0); /* or a plan was first */
    HOSTS_UNTIL(&hosts, a->member->identity.cert.role == ROLE_WORKER);
    host_node_start(c);
    HOSTS_UNTIL(&hosts, c->member->finder.state == FINDER_SERVED);
    assert_string_equal(c->member->finder.target.text, host_id(b)->text);
}

static bool reports_foreign_address(const struct host_node *n)
{
    struct node_report report = { 0 };
    bool is_foreign;

    assert_int_equal(member_report(n->member, &report), 0);
    is_foreign = !str_is_empty(report.foreign_addr);
    fields_deinit(&node_report_type, &report);
    return is_foreign;
}

/* No interface has 127.0.0.2, but packets to it arrive, as behind 1:1 NAT. */
TEST(test_an_address_is_not_foreign_once_a_peer_has_reached_it)
{
    struct host_node *n = &hosts.nodes[1];

    assert_int_equal(host_init(n), 0);
    assert_true(reports_foreign_address(n));
    assert_int_equal(host_join(&hosts.nodes[0], n, ROLE_WORKER), 0);
    HOSTS_UNTIL(&hosts, !reports_foreign_address(n));
}

static void set_flag(void *flag)
{
    *(bool *)flag = true;
}

/* The daemon has stopped waiting, and would close its parts a second time. */
TEST(test_a_stop_that_is_confirmed_during_the_close_is_not_reported)
{
    struct host_node *n = &hosts.nodes[0];
    struct cluster_record confirmation;
    bool is_announced = false, is_closed = false;

    assert_int_equal(host_init(n), 0);
    HOSTS_UNTIL(&hosts,
                n->member->has_record && member_announce_stop(n->member, set_flag, &is_announced));
    member_close(n->member, set_flag, &is_closed);
    assert_int_equal(fields_copy(&cluster_record_type, &n->member->record, &confirmation), 0);
    confirmation.stopped = true;
    role_on_cluster(n->member, &confirmation); /* the agent closes after the manager */
    fields_deinit(&cluster_record_type, &confirmation);
    HOSTS_UNTIL(&hosts, is_closed);
    n->member = NULL;
    assert_false(is_announced);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_init_makes_a_cluster_of_one, open_one, close_hosts),
        cmocka_unit_test_setup_teardown(test_an_init_that_fails_leaves_nothing_and_may_be_repeated,
                                        open_one, close_hosts),
        cmocka_unit_test_setup_teardown(test_a_failed_init_is_forgotten_by_the_next_start, open_one,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(
            test_a_join_that_cannot_start_leaves_nothing_and_may_be_repeated, open_two,
            close_hosts),
        cmocka_unit_test_setup_teardown(test_a_worker_that_joins_again_is_another_node, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_addresses_given_at_init_are_kept, open_one,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_a_new_node_first_asks_the_manager_that_admitted_it,
                                        open_three, close_hosts),
        cmocka_unit_test_setup_teardown(
            test_a_worker_finds_the_managers_that_have_replaced_those_it_knew, open_three,
            close_hosts),
        cmocka_unit_test_setup_teardown(test_an_address_is_not_foreign_once_a_peer_has_reached_it,
                                        open_two, close_hosts),
        cmocka_unit_test_setup_teardown(
            test_a_stop_that_is_confirmed_during_the_close_is_not_reported, open_one, close_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
