/* Who gets a published port on which a program of the node listens. */
#include <netinet/in.h>
#include <stdlib.h>

#include "node/worker/agent/ports.h"
#include "tests/unit/node/worker/agent/support_agent.h"

static const struct cluster_ports own = { .link = 2377, .gossip = 2377, .data = 7947 };

static struct ports ports;
static mono_ns now;
static struct port port;
static struct port_wish wish;
static struct overlay_listener listener;
static struct overlay_host_address addresses[2];
static struct overlay_listeners found;

static struct ip_addr addr_of(const char *text)
{
    struct ip_addr addr = { 0 };

    assert_true(text[0] == '\0' || ip_parse(slice_of_str(text), &addr) == 0);
    return addr;
}

static int set_up(UNUSED void **state)
{
    ports_init(&ports);
    now = PORT_KEEP_NS * 2;
    port = (struct port){ .published_port = 22 };
    wish = (struct port_wish){ .service_id = id_of(1), .service = "git", .port = &port };
    listener = (struct overlay_listener){ .protocol = IPPROTO_TCP, .port = 22, .program = "sshd" };
    addresses[0] = (struct overlay_host_address){ addr_of("10.0.0.1"), "eth0" };
    addresses[1] = (struct overlay_host_address){ addr_of("10.9.0.1"), "wg0" };
    found = (struct overlay_listeners){ { &listener, 1 }, { addresses, 2 } };
    return 0;
}

static int tear_down(UNUSED void **state)
{
    ports_deinit(&ports);
    return 0;
}

static void start_over(void)
{
    (void)tear_down(NULL);
    (void)set_up(NULL);
}

static void pass(mono_ns time)
{
    mono_ns until = now + time;

    while (ports.check_at <= until) {
        now = MAX(now, ports.check_at);
        (void)ports_check(&ports, &found, &own, now);
    }
    now = until;
}

/* The rows have the port. Returns whether it is open. */
static bool publish(void)
{
    ports_begin(&ports, now);
    assert_int_equal(ports_want(&ports, &wish, now), 0);
    ports_end(&ports, /*has_ingress=*/true, now);
    pass(0);
    return ports_admit(&ports, &wish);
}

static void withdraw(bool has_ingress)
{
    ports_begin(&ports, now);
    ports_end(&ports, has_ingress, now);
}

static void reboot(void)
{
    struct saved_ports saved;

    assert_int_equal(ports_save(&ports, &saved), 0);
    ports_deinit(&ports);
    ports_init(&ports);
    now = NS_PER_S;
    assert_int_equal(ports_load(&ports, &saved, now), 0);
    fields_deinit(&saved_ports_type, &saved);
}

/* Of the only conflict; "": there is none. */
static const char *said(void)
{
    static char text[PORT_CONFLICT_TEXT_MAX];
    struct port_conflict_list all = { 0 };

    text[0] = '\0';
    assert_int_equal(ports_conflicts(&ports, &all), 0);
    assert_in_range(all.count, 0, 1);
    if (all.count == 1) {
        (void)port_conflict_text(&all.items[0], text);
        fields_deinit(&port_conflict_type, &all.items[0]);
    }
    free(all.items);
    return text;
}

#define LEFT   "port 22/tcp is left to sshd, which listens on it"
#define HIDES  "port 22/tcp is served, and hides sshd from the node's own processes"
#define SPARES "port 22/tcp is served, except on loopback, where it is left to sshd"

TEST(test_a_port_is_left_where_it_would_take_a_programs_clients)
{
    static const struct {
        const char *published, *listens;
        bool is_open;
        const char *said;
    } rows[] = {
        { "", "", false, LEFT },
        { "", "0.0.0.0", false, LEFT },
        { "", "10.0.0.1", false, LEFT },
        { "", "fd00::1", false, LEFT },
        { "", "127.0.0.53", true, SPARES },
        { "", "::1", true, SPARES },
        { "0.0.0.0", "", false, LEFT },
        { "0.0.0.0", "0.0.0.0", false, LEFT },
        { "::", "", false, LEFT },
        { "10.0.0.1", "", false, LEFT },
        { "10.0.0.1", "0.0.0.0", false, LEFT },
        { "10.0.0.1", "10.0.0.1", false, LEFT },
        { "10.0.0.1", "10.9.0.1", true, "" },
        { "10.0.0.1", "127.0.0.1", true, "" },
        { "10.0.0.2", "", false, "" }, /* of another node, until it moves here */
        { "fd00::1", "0.0.0.0", true, "" },
        { "127.0.0.1", "127.0.0.1", false, LEFT },
        { "127.0.0.2", "0.0.0.0", false, LEFT },
        { "127.0.0.1", "127.0.0.53", true, "" },
        { "wg0", "0.0.0.0", false, LEFT },
        { "wg0", "10.9.0.1", false, LEFT },
        { "wg0", "10.0.0.1", true, HIDES },
        { "wg0", "127.0.0.1", true, SPARES },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_over();
        wish.address = rows[i].published;
        listener.addr = addr_of(rows[i].listens);
        if (publish() != rows[i].is_open || strcmp(said(), rows[i].said) != 0)
            fail_msg("'%s' beside '%s': %s", rows[i].published, rows[i].listens, said());
    }
}

TEST(test_another_number_or_protocol_is_no_conflict_and_needs_no_timer)
{
    listener.port = 23;
    assert_true(publish());
    assert_true(ports.check_at == MONO_NEVER);
    start_over();
    listener.protocol = IPPROTO_UDP;
    assert_true(publish());
    port.protocol = PORT_UDP;
    assert_false(publish());
}

TEST(test_of_a_range_only_the_programs_ports_are_left)
{
    struct overlay_listener two[] = { listener, listener };

    two[1].port = 24;
    found.all.items = two;
    found.all.count = 2;
    for (port.published_port = 20; port.published_port < 30; port.published_port++)
        assert_int_equal(ports_want(&ports, &wish, now), 0);
    assert_true(ports_check(&ports, &found, &own, now));
    for (port.published_port = 20; port.published_port < 30; port.published_port++)
        assert_int_equal(ports_admit(&ports, &wish),
                         port.published_port != 22 && port.published_port != 24);
    assert_string_equal(said(), "port 22/tcp (and 1 more) is left to sshd, which listens on it");
}

TEST(test_a_served_port_stays_served_also_after_a_boot)
{
    found.all.count = 0;
    assert_true(publish());
    found.all.count = 1;
    assert_true(publish());
    reboot();
    assert_true(publish());
    assert_string_equal(said(), "");
}

TEST(test_a_left_port_stays_left_while_its_program_starts)
{
    assert_false(publish());
    reboot();
    for (int restarts = 0; restarts < 3; restarts++) {
        found.all.count = 0;
        assert_false(publish());
        pass(PORT_RELEASE_NS - PORT_CHECK_NS);
        assert_false(publish());
        assert_string_equal(said(),
                            "port 22/tcp is left to sshd, which has stopped listening on it");
        found.all.count = 1;
        pass(PORT_CHECK_NS);
        assert_string_equal(said(), LEFT);
    }
}

TEST(test_a_port_goes_to_the_service_when_its_program_stays_away)
{
    assert_false(publish());
    found.all.count = 0;
    pass(PORT_RELEASE_NS + PORT_CHECK_NS);
    assert_true(ports.has_released && ports_is_released(&ports, &wish));
    assert_true(ports.check_at == MONO_NEVER);
    ports_released_are_open(&ports);
    assert_false(ports.has_released || ports_is_released(&ports, &wish));
    assert_true(ports_admit(&ports, &wish));
}

TEST(test_only_a_container_that_ends_at_once_hands_its_port_over)
{
    static const struct {
        mono_ns lasts;
        bool is_container, is_host_mode, reboots, is_open;
    } rows[] = {
        { 0, true, true, false, true },
        { PORT_HANDOVER_NS / 2, true, true, false, true },
        { PORT_HANDOVER_NS, true, true, false, false },
        { 0, false, true, false, false },
        { 0, true, false, false, false },
        { 0, true, true, true, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_over();
        if (rows[i].is_container)
            listener = (struct overlay_listener){ .protocol = IPPROTO_TCP,
                                                  .port = 22,
                                                  .program = OVERLAY_PROGRAM_CONTAINER };
        if (rows[i].is_host_mode)
            port.publish_mode = PUBLISH_HOST;
        assert_false(publish());
        pass(rows[i].lasts);
        if (rows[i].reboots)
            reboot();
        found.all.count = 0;
        assert_false(publish());
        pass(PORT_CHECK_NS);
        assert_int_equal(ports_is_released(&ports, &wish), rows[i].is_open);
    }
}

TEST(test_loopback_is_spared_until_its_program_stays_away)
{
    listener.addr = addr_of("127.0.0.53");
    assert_true(publish() && ports_spares_loopback(&ports, &wish));
    reboot();
    listener.addr = addr_of("0.0.0.0");
    assert_true(publish());
    pass(2 * PORT_RELEASE_NS);
    assert_true(publish() && ports_spares_loopback(&ports, &wish));
    ports_released_are_open(&ports); /* those of other services */
    found.all.count = 0;
    pass(PORT_RELEASE_NS + PORT_CHECK_NS);
    assert_true(ports.has_released && ports_is_released(&ports, &wish));
    assert_false(ports_spares_loopback(&ports, &wish));
}

TEST(test_loopback_is_not_spared_with_the_label_or_in_host_mode)
{
    listener.addr = addr_of("127.0.0.53");
    wish.is_overridden = true;
    assert_true(publish() && !ports_spares_loopback(&ports, &wish));
    wish.is_overridden = false;
    assert_true(publish() && ports_spares_loopback(&ports, &wish));
    port.publish_mode = PUBLISH_HOST;
    assert_true(publish());
    assert_string_equal(said(), HIDES);
    start_over();
    listener.addr = addr_of("127.0.0.53");
    port.publish_mode = PUBLISH_HOST;
    assert_true(publish());
    assert_string_equal(said(), HIDES);
}

TEST(test_the_label_takes_a_port_and_without_it_the_port_is_judged_again)
{
    for (size_t listeners = 0; listeners < 2; listeners++) {
        start_over();
        assert_false(publish());
        wish.is_overridden = true;
        assert_true(publish());
        assert_string_equal(said(), "");
        assert_true(ports.check_at == MONO_NEVER);
        found.all.count = listeners;
        wish.is_overridden = false;
        assert_int_equal(publish(), listeners == 0);
    }
}

TEST(test_the_clusters_ports_are_kept_before_they_are_open_and_against_the_label)
{
    found.all.count = 0;
    wish.is_overridden = true;
    port = (struct port){ .protocol = PORT_UDP, .published_port = 7947 };
    assert_false(publish());
    pass(2 * PORT_RELEASE_NS);
    assert_false(publish());
    assert_string_equal(said(), "port 7947/udp is left to Shoal, which needs it for the cluster");
    port.protocol = PORT_TCP;
    assert_true(publish());
    port.published_port = 2377;
    assert_false(publish());
}

TEST(test_a_result_outlasts_a_gap_in_the_rows_but_not_the_ports_removal)
{
    static const struct {
        enum publish_mode mode;
        bool has_ingress;
        mono_ns gap;
        bool is_kept;
    } rows[] = {
        { PUBLISH_HOST, true, PORT_KEEP_NS, true },
        { PUBLISH_HOST, true, PORT_KEEP_NS + 1, false },
        { PUBLISH_INGRESS, false, PORT_KEEP_NS, true },
        { PUBLISH_INGRESS, true, 0, false },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        bool was_open = i % 2 == 0;

        start_over();
        port.publish_mode = rows[i / 2].mode;
        found.all.count = !was_open;
        assert_int_equal(publish(), was_open);
        withdraw(rows[i / 2].has_ingress);
        assert_string_equal(said(), "");
        pass(rows[i / 2].gap);
        found.all.count = was_open;
        assert_int_equal(publish(), rows[i / 2].is_kept == was_open);
    }
}

TEST(test_a_port_is_closed_until_the_listeners_can_be_read)
{
    assert_int_equal(ports_want(&ports, &wish, now), 0);
    assert_false(ports_check(&ports, NULL, &own, now));
    assert_false(ports_admit(&ports, &wish));
    found.all.count = 0;
    pass(PORT_CHECK_NS);
    assert_true(ports_is_released(&ports, &wish));
}

#define ON_NODE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_NODE(test_only_a_container_that_ends_at_once_hands_its_port_over),
        ON_NODE(test_a_port_is_left_where_it_would_take_a_programs_clients),
        ON_NODE(test_another_number_or_protocol_is_no_conflict_and_needs_no_timer),
        ON_NODE(test_of_a_range_only_the_programs_ports_are_left),
        ON_NODE(test_a_served_port_stays_served_also_after_a_boot),
        ON_NODE(test_a_left_port_stays_left_while_its_program_starts),
        ON_NODE(test_a_port_goes_to_the_service_when_its_program_stays_away),
        ON_NODE(test_loopback_is_spared_until_its_program_stays_away),
        ON_NODE(test_loopback_is_not_spared_with_the_label_or_in_host_mode),
        ON_NODE(test_the_label_takes_a_port_and_without_it_the_port_is_judged_again),
        ON_NODE(test_the_clusters_ports_are_kept_before_they_are_open_and_against_the_label),
        ON_NODE(test_a_result_outlasts_a_gap_in_the_rows_but_not_the_ports_removal),
        ON_NODE(test_a_port_is_closed_until_the_listeners_can_be_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
