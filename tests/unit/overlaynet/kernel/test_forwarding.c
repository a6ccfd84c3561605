/* The host's settings are changed and restored, each time in a new network namespace. */
#include "overlaynet/kernel/forwarding.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/settings.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

#define FORWARDS4(ifname) "ipv4/conf/" ifname "/forwarding"
#define FORWARDS6(ifname) "ipv6/conf/" ifname "/forwarding"
#define ACCEPTS(ifname)   "ipv6/conf/" ifname "/accept_ra"
#define TIMEOUT           "netfilter/nf_conntrack_tcp_timeout_close"

#define assert_setting(name, value) assert_int_equal(setting_read(name), value)

static char run_dir[64];

static void set(const char *name, int value)
{
    assert_int_equal(setting_write(name, value), 0);
    assert_setting(name, value);
}

static void add_interface(const char *name)
{
    struct netlink *nl = NULL;

    assert_int_equal(netlink_open(&nl), 0);
    assert_int_equal(netlink_add_bridge(nl, &(struct netlink_link){ .name = name }), 0);
    netlink_close(nl);
}

/* It has the interfaces lan and wan.7, and forwards nothing. */
static void enter_new_host(void)
{
    if (unshare(CLONE_NEWNET) < 0)
        SKIP("needs root and network namespaces");
    set(FORWARDS4("all"), 1); /* only a change resets what the namespace has inherited */
    set(FORWARDS4("all"), 0);
    set(FORWARDS6("all"), 0);
    set(ACCEPTS("default"), 1);
    add_interface("lan");
    add_interface("wan.7");
}

static int make_run_dir(UNUSED void **state)
{
    (void)snprintf(run_dir, sizeof(run_dir), "/tmp/shoal-forwarding.XXXXXX");
    return mkdtemp(run_dir) == NULL ? -1 : 0;
}

static int remove_run_dir(UNUSED void **state)
{
    settings_forget(run_dir);
    return rmdir(run_dir);
}

static void start(enum forwarding_host host)
{
    assert_int_equal(forwarding_begin(run_dir, host), 0);
    assert_int_equal(forwarding_enable(run_dir), 0);
    forwarding_forget_resets_soon(run_dir);
    assert_setting(FORWARDS4("lan"), 1);
    assert_setting(FORWARDS6("all"), 1);
}

static void restore(void)
{
    assert_int_equal(forwarding_restore(run_dir), 0);
}

static void assert_forwards_nothing(void)
{
    assert_setting(FORWARDS4("default"), 0);
    assert_setting(FORWARDS4("lan"), 0);
    assert_setting(FORWARDS4("wan.7"), 0);
    assert_setting(FORWARDS6("all"), 0);
    assert_setting(FORWARDS6("lan"), 0);
}

TEST(test_settings_are_restored_also_on_interfaces_that_came_later)
{
    enter_new_host();
    set(TIMEOUT, 7);
    start(FORWARDING_HOST_NEW);
    add_interface("later");
    start(FORWARDING_HOST_USED);
    assert_setting(FORWARDS4("later"), 1);
    assert_setting(ACCEPTS("later"), 2);
    assert_setting(TIMEOUT, 1);
    for (int i = 0; i < 2; i++) {
        restore();
        assert_forwards_nothing();
        assert_setting(FORWARDS4("later"), 0);
        assert_setting(ACCEPTS("later"), 1);
        assert_setting(ACCEPTS("lan"), 1);
        assert_setting(ACCEPTS("default"), 1);
        assert_setting(TIMEOUT, 7);
    }
}

TEST(test_what_the_administrator_has_set_for_one_interface_stays)
{
    enter_new_host();
    set(FORWARDS4("wan.7"), 1);
    set(FORWARDS6("wan.7"), 1);
    set(ACCEPTS("wan.7"), 2);
    set(ACCEPTS("lan"), 0);
    start(FORWARDING_HOST_NEW);
    start(FORWARDING_HOST_USED);
    set(TIMEOUT, 5);
    restore();
    assert_setting(FORWARDS4("wan.7"), 1);
    assert_setting(FORWARDS6("wan.7"), 1);
    assert_setting(ACCEPTS("wan.7"), 2);
    assert_setting(FORWARDS4("lan"), 0);
    assert_setting(FORWARDS6("lan"), 0);
    assert_setting(ACCEPTS("lan"), 0);
    assert_setting(TIMEOUT, 5);
}

TEST(test_a_default_of_the_administrator_is_not_taken_for_an_older_version)
{
    enter_new_host();
    set(FORWARDS4("default"), 1);
    set(FORWARDS6("all"), 1);
    set(FORWARDS6("default"), 0);
    start(FORWARDING_HOST_NEW);
    start(FORWARDING_HOST_USED);
    restore();
    assert_setting(FORWARDS4("default"), 1);
    assert_setting(FORWARDS6("all"), 1);
    assert_setting(FORWARDS4("lan"), 0);
}

TEST(test_only_the_family_that_another_program_turned_on_later_stays_on)
{
    enter_new_host();
    start(FORWARDING_HOST_NEW);
    set(FORWARDS4("all"), 1);
    start(FORWARDING_HOST_USED);
    restore();
    assert_setting(FORWARDS4("lan"), 1);
    assert_setting(FORWARDS4("default"), 1);
    assert_setting(FORWARDS6("all"), 0);

    enter_new_host();
    settings_forget(run_dir);
    start(FORWARDING_HOST_NEW);
    set(FORWARDS6("all"), 1);
    restore();
    assert_setting(FORWARDS4("lan"), 0);
    assert_setting(FORWARDS6("all"), 1);
    assert_setting(ACCEPTS("lan"), 2); /* or it would lose its default route */
}

TEST(test_a_router_stays_one_without_the_interface_that_it_left_out)
{
    enter_new_host();
    set(FORWARDS4("all"), 1);
    set(FORWARDS6("all"), 1);
    set(FORWARDS4("lan"), 0);
    start(FORWARDING_HOST_NEW);
    restore();
    assert_setting(FORWARDS4("wan.7"), 1);
    assert_setting(FORWARDS4("default"), 1);
    assert_setting(FORWARDS6("all"), 1);
    assert_setting(FORWARDS4("lan"), 0);
}

TEST(test_a_router_that_was_turned_off_meanwhile_stays_off)
{
    enter_new_host();
    set(FORWARDS4("all"), 1);
    set(FORWARDS6("all"), 1);
    start(FORWARDING_HOST_NEW);
    set(FORWARDS4("all"), 0);
    set(FORWARDS6("all"), 0);
    start(FORWARDING_HOST_USED);
    restore();
    assert_forwards_nothing();
}

TEST(test_a_host_without_a_record_stops_forwarding_with_and_without_a_new_daemon)
{
    for (int has_started = 0; has_started < 2; has_started++) {
        enter_new_host();
        settings_forget(run_dir);
        start(FORWARDING_HOST_NEW);
        settings_forget(run_dir);
        if (has_started)
            start(FORWARDING_HOST_USED);
        restore();
        assert_forwards_nothing();
        assert_setting(TIMEOUT, 10);
    }
}

TEST(test_nothing_is_changed_that_cannot_be_recorded)
{
    enter_new_host();
    assert_true(forwarding_enable("/dev/null") < 0);
    assert_forwards_nothing();
    assert_setting(ACCEPTS("lan"), 1);
}

TEST(test_only_an_interface_that_forwarded_before_does_so_for_others)
{
    enter_new_host();
    set(FORWARDS4("wan.7"), 1);
    start(FORWARDING_HOST_NEW);
    add_interface("later");
    assert_true(forwarding_read_interface(run_dir, "wan.7").for_others4);
    assert_false(forwarding_read_interface(run_dir, "wan.7").for_others6);
    assert_false(forwarding_read_interface(run_dir, "lan").for_others4);
    assert_false(forwarding_read_interface(run_dir, "later").for_others4);
    set(FORWARDS4("wan.7"), 0);
    start(FORWARDING_HOST_USED);
    assert_false(forwarding_read_interface(run_dir, "wan.7").for_others4);
}

TEST(test_interfaces_keep_their_role_in_ip6_also_after_an_older_version)
{
    enter_new_host();
    set(FORWARDS6("wan.7"), 1);
    start(FORWARDING_HOST_NEW);
    assert_setting(FORWARDS6("lan"), 0);
    assert_setting(FORWARDS6("wan.7"), 1);
    assert_false(forwarding_read(run_dir).for_others6);
    set(FORWARDS6("lan"), 1);
    start(FORWARDING_HOST_USED);
    assert_setting(FORWARDS6("lan"), 1);
    settings_forget(run_dir);
    start(FORWARDING_HOST_USED);
    assert_setting(FORWARDS6("lan"), 0);
}

#define WITH_DIR(test) cmocka_unit_test_setup_teardown(test, make_run_dir, remove_run_dir)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_DIR(test_settings_are_restored_also_on_interfaces_that_came_later),
        WITH_DIR(test_what_the_administrator_has_set_for_one_interface_stays),
        WITH_DIR(test_a_default_of_the_administrator_is_not_taken_for_an_older_version),
        WITH_DIR(test_only_the_family_that_another_program_turned_on_later_stays_on),
        WITH_DIR(test_a_router_stays_one_without_the_interface_that_it_left_out),
        WITH_DIR(test_a_router_that_was_turned_off_meanwhile_stays_off),
        WITH_DIR(test_a_host_without_a_record_stops_forwarding_with_and_without_a_new_daemon),
        WITH_DIR(test_nothing_is_changed_that_cannot_be_recorded),
        WITH_DIR(test_only_an_interface_that_forwarded_before_does_so_for_others),
        WITH_DIR(test_interfaces_keep_their_role_in_ip6_also_after_an_older_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
