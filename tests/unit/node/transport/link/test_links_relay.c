/* Two nodes that cannot dial each other, and a third that has links to both. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "support_cluster.h"
#include "tests/support/unit.h"

static struct test_cluster cluster;
static struct test_node a, b, relay;
static size_t datagram_count;
static struct id datagram_from;

static void on_datagram(UNUSED void *ctx, const struct id *from, struct slice datagram)
{
    assert_memory_equal(datagram.ptr, "yes", 3);
    datagram_from = *from;
    datagram_count++;
}

static bool may_forward(UNUSED void *ctx, struct slice datagram)
{
    return datagram.ptr[0] == 'y';
}

/* The address that `a` has for `b` leads to another node, as a private address behind a NAT may. */
static void start(enum node_role relay_role)
{
    const char *wrong;

    datagram_count = 0;
    cluster_init(&cluster, 1);
    node_init(&a, &cluster, ROLE_WORKER);
    node_init(&b, &cluster, ROLE_WORKER);
    node_init(&relay, &cluster, relay_role);
    b.cfg.events.on_datagram = on_datagram;
    relay.cfg.events.may_forward = may_forward;
    node_start(&a);
    node_start(&b);
    node_start(&relay);
    node_knows(&a, &relay, LINK_WANTED);
    node_knows(&b, &relay, LINK_WANTED);
    RUN_UNTIL(&cluster.loop, node_has_link(&a, &relay) && node_has_link(&b, &relay));
    wrong = links_address(relay.links);
    assert_int_equal(
        link_set_peer(a.links, node_id(&b),
                      &(struct link_peer_hint){ .addresses = &wrong, .address_count = 1 }),
        0);
    links_set_hub(a.links, node_id(&relay));
}

static void stop(void)
{
    node_stop(&a);
    node_stop(&b);
    if (!relay.is_down)
        node_stop(&relay);
    cluster_deinit(&cluster);
}

TEST(test_a_link_goes_through_a_manager_and_carries_more_than_its_windows)
{
    uint8_t *bytes = malloc(LINK_MESSAGE_LEN_MAX);

    for (size_t i = 0; i < LINK_MESSAGE_LEN_MAX; i++)
        bytes[i] = (uint8_t)(i * 7 + i / 999);
    start(ROLE_MANAGER);
    assert_int_equal(
        link_send(a.links, node_id(&b), LINK_BLOBS, slice_of(bytes, LINK_MESSAGE_LEN_MAX)), 0);
    RUN_UNTIL(&cluster.loop, b.message_count == 1);
    assert_memory_equal(b.messages.ptr, bytes, LINK_MESSAGE_LEN_MAX);
    assert_true(id_equal(&b.last_from, node_id(&a)));
    assert_int_equal(relay.message_count, 0);
    assert_true(links_counters(relay.links)->forwarded_bytes > LINK_MESSAGE_LEN_MAX);
    stop();
    free(bytes);
}

TEST(test_its_streams_end_with_the_relay)
{
    struct test_stream s;

    start(ROLE_MANAGER);
    test_stream_open(&s, &a, node_id(&b), LINK_BLOBS);
    RUN_UNTIL(&cluster.loop, b.stream != NULL);
    node_stop(&relay);
    RUN_UNTIL(&cluster.loop, s.is_closed && b.is_closed);
    assert_true(s.close_reason < 0);
    test_stream_deinit(&s);
    stop();
}

TEST(test_a_direct_link_replaces_it)
{
    start(ROLE_MANAGER);
    link_wish(a.links, node_id(&b));
    RUN_UNTIL(&cluster.loop, node_has_link(&a, &b));
    assert_non_null(strstr(a.last_up.address, node_id(&relay)->text));
    node_knows(&a, &b, LINK_ON_DEMAND);
    RUN_UNTIL(&cluster.loop, strcmp(a.last_up.address, links_address(b.links)) == 0);
    stop();
}

TEST(test_datagrams_pass_if_the_hub_allows_it)
{
    start(ROLE_MANAGER);
    link_send_datagram(a.links, node_id(&b), slice_of_str("no!"));
    link_send_datagram(a.links, node_id(&b), slice_of_str("yes"));
    RUN_UNTIL(&cluster.loop, datagram_count == 1);
    assert_true(id_equal(&datagram_from, node_id(&a)));
    assert_int_equal(links_counters(relay.links)->datagrams_dropped, 1);
    assert_false(node_has_link(&a, &b));
    stop();
}

TEST(test_a_worker_forwards_nothing)
{
    struct test_stream s;

    start(ROLE_WORKER);
    link_send_datagram(a.links, node_id(&b), slice_of_str("yes"));
    test_stream_open(&s, &a, node_id(&b), LINK_BLOBS);
    RUN_UNTIL(&cluster.loop, s.is_closed && links_counters(relay.links)->datagrams_dropped == 1);
    assert_int_equal(s.close_reason, ERR_UNAVAILABLE);
    test_stream_deinit(&s);
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_link_goes_through_a_manager_and_carries_more_than_its_windows),
        cmocka_unit_test(test_its_streams_end_with_the_relay),
        cmocka_unit_test(test_a_direct_link_replaces_it),
        cmocka_unit_test(test_datagrams_pass_if_the_hub_allows_it),
        cmocka_unit_test(test_a_worker_forwards_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
