/* What a host decides for its standalone containers: restarts, ports, subnets, addresses; and its file. */
#include "base/err.h"
#include "node/worker/local/policy.h"
#include "node/worker/local/ports.h"
#include "node/worker/local/subnets.h"
#include "tests/support/unit.h"

TEST(test_restart_policies_are_dockers)
{
    static const struct {
        const char *why;
        struct local_record record;
        int exit_code;
        bool at_exit, at_start;
    } cases[] = {
        { "no policy", { .restart = { LOCAL_NEVER, 0 } }, 1, false, false },
        { "always", { .restart = { LOCAL_ALWAYS, 0 } }, 0, true, true },
        { "always, stopped",
          { .restart = { LOCAL_ALWAYS, 0 }, .is_stopped = true },
          0,
          false,
          true },
        { "unless-stopped", { .restart = { LOCAL_UNLESS_STOPPED, 0 } }, 0, true, true },
        { "unless-stopped, stopped",
          { .restart = { LOCAL_UNLESS_STOPPED, 0 }, .is_stopped = true },
          1,
          false,
          false },
        { "success", { .restart = { LOCAL_ON_FAILURE, 0 } }, 0, false, false },
        { "last attempt",
          { .restart = { LOCAL_ON_FAILURE, 2 }, .restart_count = 1 },
          1,
          true,
          true },
        { "no attempt left",
          { .restart = { LOCAL_ON_FAILURE, 2 }, .restart_count = 2 },
          1,
          false,
          false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct local_record *r = &cases[i].record;

        print_message("  %s\n", cases[i].why);
        assert_int_equal(policy_restarts(r, POLICY_AT_EXIT, cases[i].exit_code), cases[i].at_exit);
        assert_int_equal(policy_restarts(r, POLICY_AT_DAEMON_START, cases[i].exit_code),
                         cases[i].at_start);
    }
}

TEST(test_the_delay_doubles_up_to_a_minute_until_a_long_run)
{
    assert_int_equal(policy_delay(0, 0), 100 * NS_PER_MS);
    assert_int_equal(policy_delay(NS_PER_S, 0), 2 * NS_PER_S);
    assert_int_equal(policy_delay(40 * NS_PER_S, 0), 60 * NS_PER_S);
    assert_int_equal(policy_delay(40 * NS_PER_S, POLICY_STABLE_NS), 100 * NS_PER_MS);
}

TEST(test_malformed_ports_are_refused)
{
    static const char *const cases[][3] = {
        { "0", "", "" },       { "65536", "", "" },  { "4294967376", "", "" },
        { "80/sctp", "", "" }, { "80", "here", "" }, { "80", "", "90-80" },
        { "80", "", "80-" },   { "80", "", "-1" },
    };
    struct local_record r = { 0 };
    struct errmsg why;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(ports_bind(&r, cases[i][0], cases[i][1], cases[i][2], &why), ERR_INVALID);
}

static int all_but_one(void *ctx, const struct overlay_publish *port, struct errmsg *why)
{
    return port->host_port == *(uint16_t *)ctx ? errmsg_set(why, -EADDRINUSE, "taken") : 0;
}

TEST(test_a_port_stays_the_same_while_it_is_free)
{
    uint16_t taken = 8000;
    struct ports_host host = { .check = all_but_one, .ctx = &taken };
    struct local_record r = { 0 };
    struct errmsg why;

    assert_int_equal(ports_bind(&r, "80", "", "8000-8001", &why), 0);
    assert_int_equal(ports_choose(&r, &host, &why), 0);
    taken = 0;
    assert_int_equal(ports_choose(&r, &host, &why), 0);
    assert_int_equal(r.ports.items[0].chosen, 8001);
    taken = 8001;
    assert_int_equal(ports_choose(&r, &host, &why), 0);
    assert_int_equal(r.ports.items[0].chosen, 8000);
    assert_int_equal(ports_bind(&r, "81", "127.0.0.1", "8000", &why), 0);
    assert_int_equal(ports_choose(&r, &host, &why), -EADDRINUSE);
    fields_deinit(&local_record_type, &r);
}

TEST(test_a_chosen_port_is_not_one_that_the_container_names)
{
    uint16_t taken = 0;
    struct ports_host host = { .check = all_but_one, .ctx = &taken };
    struct local_record r = { 0 };
    struct errmsg why;

    assert_int_equal(ports_bind(&r, "80", "", "", &why), 0);
    assert_int_equal(ports_bind(&r, "81", "", "32768", &why), 0);
    assert_int_equal(ports_choose(&r, &host, &why), 0);
    assert_int_equal(r.ports.items[0].chosen, 32769);
    fields_deinit(&local_record_type, &r);
}

static void assert_subnet(struct ipam *ipam, const char *name, const char *route,
                          const char *expected)
{
    struct network n = { 0 };
    struct ip_prefix prefix;
    struct errmsg why;

    assert_int_equal(ip_prefix_parse(slice_of_str(route), &prefix), 0);
    assert_int_equal(str_set(&n.spec.name, name), 0);
    assert_int_equal(subnets_admit(ipam, &n, &prefix, 1, &why), 0);
    assert_string_equal(n.subnets.items[0].subnet, expected);
    fields_deinit(&network_type, &n);
}

TEST(test_automatic_subnets_avoid_routes_and_each_other)
{
    struct ipam *ipam;

    assert_int_equal(ipam_new(&(struct ipam_config){ 0 }, &ipam), 0);
    assert_subnet(ipam, "a", "172.17.5.0/24", "172.18.0.0/16");
    assert_subnet(ipam, "b", "172.17.5.0/24", "172.19.0.0/16");
    assert_subnet(ipam, "c", "172.16.0.0/12", "192.168.0.0/24");
    assert_subnet(ipam, "d", "128.0.0.0/1", "172.17.0.0/16");
    ipam_free(ipam);
}

TEST(test_the_file_keeps_its_tags)
{
    static const uint8_t bytes[] = { 0x81, 2,    0x91, 0x86, 1,    0xa1, 'c', 2,    0xa1, 'n',
                                     4,    0x91, 0x81, 1,    0xa1, 'n',  5,   0x91, 0x82, 2,
                                     80,   7,    81,   9,    0x81, 1,    2,   12,   0xc3 };
    const struct local_record *r;
    struct local_file file;

    assert_int_equal(fields_decode(&local_file_type, slice_of(bytes, sizeof(bytes)), &file, NULL),
                     0);
    r = &file.containers.items[0];
    assert_non_null(record_endpoint(r, "n"));
    assert_int_equal(r->ports.items[0].chosen, 81);
    assert_int_equal(r->restart.policy, LOCAL_UNLESS_STOPPED);
    assert_true(r->is_stopped);
    fields_deinit(&local_file_type, &file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_restart_policies_are_dockers),
        cmocka_unit_test(test_the_delay_doubles_up_to_a_minute_until_a_long_run),
        cmocka_unit_test(test_malformed_ports_are_refused),
        cmocka_unit_test(test_a_port_stays_the_same_while_it_is_free),
        cmocka_unit_test(test_a_chosen_port_is_not_one_that_the_container_names),
        cmocka_unit_test(test_automatic_subnets_avoid_routes_and_each_other),
        cmocka_unit_test(test_the_file_keeps_its_tags),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
