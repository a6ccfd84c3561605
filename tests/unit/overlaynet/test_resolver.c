/* What a sandbox is told about a name: query bytes in, reply bytes out. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "overlaynet/names/resolver_answer.h"
#include "support_services.h"
#include "tests/support/unit.h"

static struct services_table table;
static struct prng prng;
static struct id asker;

static int set_up(UNUSED void **state)
{
    services_make(&table);
    prng_init(&prng, 1);
    asker = (struct id){ "" };
    return 0;
}

static int tear_down(UNUSED void **state)
{
    services_table_deinit(&table);
    return 0;
}

static size_t make_query(const char *name, uint16_t type, uint8_t out[512])
{
    size_t at = 12;

    memset(out, 0, 512);
    out[0] = 0xab;
    out[1] = 0xcd;
    out[2] = 1; /* recursion desired */
    out[5] = 1;
    while (*name != '\0') {
        size_t len = strcspn(name, ".");

        out[at++] = (uint8_t)len;
        memcpy(out + at, name, len);
        at += len;
        name += len + (name[len] == '.');
    }
    at++;
    out[at + 1] = (uint8_t)type;
    out[at + 3] = DNS_CLASS_IN;
    return at + 4;
}

struct told {
    enum resolver_verdict verdict;
    int rcode;
    size_t answers, len;
    bool is_truncated;
    uint32_t ttl;
    char first[IP_TEXT_MAX];
};

static struct told ask_of(const char *name, uint16_t type, const struct id *networks, size_t count)
{
    const struct resolver_view view = {
        .table = &table, .networks = networks, .network_count = count, .endpoint_id = asker
    };
    uint8_t query[512], reply[512];
    struct told t = { .rcode = -1 };
    struct dns_query q;
    size_t len = make_query(name, type, query);

    t.verdict =
        resolver_answer(&view, slice_of(query, len), &prng, &q, reply, sizeof(reply), &t.len);
    if (t.verdict != RESOLVER_REPLY)
        return t;
    assert_int_equal(be_get16(reply), 0xabcd);
    assert_memory_equal(reply + 12, query + 12, len - 12);
    assert_int_equal(reply[2] & 0x81, 0x81); /* an answer, to a recursive question */
    t.rcode = reply[3] & 15;
    t.is_truncated = (reply[2] & 2) != 0;
    t.answers = (size_t)(reply[6] << 8 | reply[7]);
    if (t.answers > 0) {
        struct ip_addr addr = { .len = type == DNS_TYPE_AAAA ? IP6_LEN : IP4_LEN };

        memcpy(addr.bytes, reply + len + 12, addr.len);
        t.ttl = reply[len + 9];
        (void)ip_format(&addr, t.first);
    }
    return t;
}

static struct told ask(const char *name)
{
    const struct id networks[] = { services_id("blue") };

    return ask_of(name, DNS_TYPE_A, networks, 1);
}

TEST(test_names)
{
    const struct {
        const char *why, *name;
        int rcode; /* -1: forwarded */
        size_t answers;
        const char *first; /* NULL: any */
    } cases[] = {
        { "a service is its virtual IP", "web", 0, 1, "10.0.0.100" },
        { "case does not matter", "WeB", 0, 1, "10.0.0.100" },
        { "an alias is the service", "www", 0, 1, "10.0.0.100" },
        { "tasks. gives the ready backends", "tasks.web", 0, 2, NULL },
        { "tasks. of an alias too", "tasks.www", 0, 2, NULL },
        { "a slot is one backend", "2.web", 0, 1, "10.0.0.3" },
        { "a slot that is not ready is there, without address", "3.web", 0, 0, NULL },
        { "a slot that is not there is no name", "9.web", 3, 0, NULL },
        { "a task by its name", "web.1.aaa", 0, 1, "10.0.0.2" },
        { "an alias of tasks", "fast", 0, 1, "10.0.0.2" },
        { "round robin by names gives backends", "db", 0, 1, "10.0.0.9" },
        { "a service with its network", "web.shop_Blue", 0, 1, "10.0.0.100" },
        { "a task with its network", "web.1.aaa.shop_blue", 0, 1, "10.0.0.2" },
        { "a network alone has no address", "shop_blue", -1, 0, NULL },
        { "another network's service is not seen", "secret", -1, 0, NULL },
        { "other names are for others", "example.com", -1, 0, NULL },
        { "gateways have no names", "gateway", -1, 0, NULL },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct told t = ask(cases[i].name);

        print_message("  %s\n", cases[i].why);
        assert_int_equal(t.rcode, cases[i].rcode);
        assert_int_equal(t.answers, cases[i].answers);
        assert_true(t.ttl <= 5);
        if (cases[i].first != NULL)
            assert_string_equal(t.first, cases[i].first);
    }
}

TEST(test_other_types_of_a_known_name_are_empty_not_unknown)
{
    const struct id networks[] = { services_id("blue") };
    struct told t;

    t = ask_of("web", DNS_TYPE_AAAA, networks, 1);
    assert_int_equal(t.verdict, RESOLVER_REPLY);
    assert_int_equal(t.rcode, DNS_NOERROR);
    assert_int_equal(t.answers, 0);
    t = ask_of("web", 15, networks, 1);
    assert_int_equal(t.rcode, DNS_NOERROR);
    assert_int_equal(t.answers, 0);
    t = ask_of("db", DNS_TYPE_AAAA, networks, 1);
    assert_int_equal(t.answers, 1);
    assert_string_equal(t.first, "fd00::9");
}

TEST(test_only_attached_networks_answer_and_in_their_order)
{
    const struct id both[] = { services_id("red"), services_id("blue") };

    assert_string_equal(ask_of("web", DNS_TYPE_A, both, 2).first, "10.9.0.100");
    assert_string_equal(ask_of("web", DNS_TYPE_A, both + 1, 1).first, "10.0.0.100");
    assert_string_equal(ask_of("db", DNS_TYPE_A, both, 2).first, "10.0.0.9");
    assert_int_equal(ask_of("web", DNS_TYPE_A, NULL, 0).verdict, RESOLVER_FORWARD);
}

TEST(test_backends_of_an_unreachable_node_are_not_told)
{
    const struct id far = services_id("far");

    assert_int_equal(services_table_reachable(&table, &far, false), 1);
    assert_int_equal(services_table_reachable(&table, &far, false), 0);
    assert_int_equal(ask("tasks.web").answers, 1);
    assert_string_equal(ask("tasks.web").first, "10.0.0.2");
    assert_int_equal(services_table_reachable(&table, &far, true), 1);
    assert_int_equal(ask("tasks.web").answers, 2);
}

TEST(test_removal_takes_the_names_along)
{
    const struct id net = services_id("blue"), web = services_id("web"), a = services_id("a");

    assert_int_equal(services_table_remove(&table, &net, &web), 1);
    assert_int_equal(services_table_remove(&table, &net, &web), 0);
    assert_int_equal(ask("web").verdict, RESOLVER_FORWARD);
    assert_int_equal(ask("tasks.web").verdict, RESOLVER_FORWARD);
    assert_int_equal(ask("web.1.aaa").answers, 1); /* the task is still there */
    assert_int_equal(services_table_remove_backend(&table, &net, &a), 1);
    assert_int_equal(ask("web.1.aaa").verdict, RESOLVER_FORWARD);
}

TEST(test_a_name_taken_twice_answers_for_the_first_until_that_goes)
{
    const struct id net = services_id("blue"), web = services_id("web");
    struct overlay_service twin = { .network_id = net,
                                    .service_id = services_id("twin"),
                                    .name = "web",
                                    .vip = services_ip("10.0.0.200") };

    assert_int_equal(services_table_set(&table, &twin), 1);
    assert_string_equal(ask("web").first, "10.0.0.100");
    assert_int_equal(services_table_remove(&table, &net, &web), 1);
    assert_string_equal(ask("web").first, "10.0.0.200");
}

TEST(test_more_backends_than_fit_are_cut_and_say_so)
{
    struct told t;

    for (unsigned i = 0; i < 100; i++)
        services_add_backend(&table, "blue", "big", 1000 + i, true);
    services_add_service(&table, "blue", "big", OVERLAY_DNSRR, NULL);
    t = ask("big");
    assert_true(t.is_truncated);
    assert_true(t.answers > 20 && t.answers < 100);
    assert_true(t.len <= 512);
}

TEST(test_every_backend_comes_first_sometimes)
{
    bool first = false, second = false;

    for (int i = 0; i < 100; i++) {
        struct told t = ask("tasks.web");

        first = first || strcmp(t.first, "10.0.0.2") == 0;
        second = second || strcmp(t.first, "10.0.0.3") == 0;
    }
    assert_true(first && second);
}

TEST(test_queries_that_make_no_sense)
{
    const struct resolver_view view = { .table = &table };
    uint8_t query[512], reply[512];
    struct dns_query q;
    size_t len = make_query("web", DNS_TYPE_A, query), out = 0;

    assert_int_equal(resolver_answer(&view, slice_of(query, 11), &prng, &q, reply, 512, &out),
                     RESOLVER_DROP);
    query[2] |= 0x80; /* a reply */
    assert_int_equal(resolver_answer(&view, slice_of(query, len), &prng, &q, reply, 512, &out),
                     RESOLVER_DROP);
    query[2] = 0x10; /* a status request */
    assert_int_equal(resolver_answer(&view, slice_of(query, len), &prng, &q, reply, 512, &out),
                     RESOLVER_REPLY);
    assert_int_equal(reply[3] & 15, DNS_NOTIMP);
    query[2] = 0;
    assert_int_equal(resolver_answer(&view, slice_of(query, len - 3), &prng, &q, reply, 512, &out),
                     RESOLVER_REPLY);
    assert_int_equal(reply[3] & 15, DNS_FORMERR);
    assert_int_equal(out, DNS_HEADER_LEN);
    query[12] = 0xc0; /* a question's name has no pointers */
    assert_int_equal(resolver_answer(&view, slice_of(query, len), &prng, &q, reply, 512, &out),
                     RESOLVER_REPLY);
    assert_int_equal(reply[3] & 15, DNS_FORMERR);
}

TEST(test_addresses_have_names)
{
    static const struct {
        const char *why, *name, *expected; /* NULL: forwarded */
    } cases[] = {
        { "a task", "2.0.0.10.in-addr.arpa", "web.1.aaa.shop_blue" },
        { "a service", "100.0.0.10.in-addr.arpa", "web.shop_blue" },
        { "case does not matter", "2.0.0.10.IN-ADDR.ARPA", "web.1.aaa.shop_blue" },
        { "a task without a name", "3.0.0.10.in-addr.arpa", NULL },
        { "another network", "100.0.9.10.in-addr.arpa", NULL },
        { "others", "1.1.1.1.in-addr.arpa", NULL },
        { "no address", "256.0.0.10.in-addr.arpa", NULL },
        { "too short", "0.0.10.in-addr.arpa", NULL },
        { "too long", "1.2.0.0.10.in-addr.arpa", NULL },
    };
    const struct id networks[] = { services_id("blue") };
    const struct resolver_view view = { .table = &table, .networks = networks, .network_count = 1 };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint8_t query[512], reply[512];
        size_t len = make_query(cases[i].name, DNS_TYPE_PTR, query), out = 0, at;
        struct dns_query q;
        enum resolver_verdict verdict =
            resolver_answer(&view, slice_of(query, len), &prng, &q, reply, sizeof(reply), &out);
        char text[256] = "";

        print_message("  %s\n", cases[i].why);
        assert_int_equal(verdict, cases[i].expected == NULL ? RESOLVER_FORWARD : RESOLVER_REPLY);
        if (cases[i].expected == NULL)
            continue;
        assert_int_equal(reply[7], 1);
        for (at = len + 12; reply[at] != 0; at += reply[at] + 1U)
            (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%.*s",
                           text[0] == '\0' ? "" : ".", reply[at], (const char *)reply + at + 1);
        assert_int_equal(at + 1, out);
        assert_string_equal(text, cases[i].expected);
    }
}

TEST(test_addresses_of_ip6_in_reverse)
{
    static const char name[] =
        "9.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.F.ip6.arpa";
    struct ip_addr expected = services_ip("fd00::9"), got = dns_reverse_address(slice_of_str(name));

    assert_true(ip_equal(&got, &expected));
    got = dns_reverse_address(slice_of_str(name + 2));
    assert_true(ip_is_none(&got));
}

TEST(test_edns_size_is_read_and_answered)
{
    static const uint8_t opt[] = { 0, 0, DNS_TYPE_OPT, 0x10, 0, 0, 0, 0, 0, 0, 0 };
    uint8_t query[512], reply[512];
    struct dns_query q;
    size_t len = make_query("web", DNS_TYPE_A, query);

    memcpy(query + len, opt, sizeof(opt));
    query[11] = 1;
    assert_int_equal(dns_query_read(slice_of(query, len + sizeof(opt)), &q), 0);
    assert_true(q.has_edns);
    assert_int_equal(q.udp_size, 4096);
    assert_int_equal(resolver_udp_max(&q), DNS_UDP_MAX);
    assert_int_equal(resolver_refuse(slice_of(query, len), &q, DNS_SERVFAIL, reply, sizeof(reply)),
                     len + sizeof(opt));
    assert_int_equal(reply[11], 1);
    assert_int_equal(reply[3] & 15, DNS_SERVFAIL);
}

TEST(test_a_starting_task_is_found_by_its_own_names_and_by_its_peers)
{
    const struct id networks[] = { services_id("blue") };
    struct overlay_backend b = { .network_id = networks[0],
                                 .endpoint_id = services_id("new"),
                                 .service_id = services_id("web"),
                                 .ip4 = services_ip("10.0.0.77"),
                                 .slot = 7,
                                 .hostname = "web-7",
                                 .aliases = (const char *const[]){ "shared" },
                                 .alias_count = 1,
                                 .starting = true };

    assert_int_equal(services_table_set_backend(&table, &b), 1);
    assert_string_equal(ask("web-7").first, "10.0.0.77");
    assert_string_equal(ask("7.web").first, "10.0.0.77");
    assert_int_equal(ask("shared").answers, 0);
    assert_int_equal(ask("tasks.web").answers, 2);
    asker = services_id("a");
    assert_int_equal(ask("tasks.web").answers, 3);

    b.service_id = services_id("db"); /* round robin; the asker is a client now */
    assert_int_equal(services_table_set_backend(&table, &b), 1);
    assert_int_equal(ask("tasks.db").answers, 1);
    asker = b.endpoint_id;
    assert_int_equal(ask("tasks.db").answers, 2);
    assert_int_equal(ask("db").answers, 1);

    b.endpoint_id = services_id("old"); /* a ready one hides it */
    b.ip4 = services_ip("10.0.0.78");
    b.starting = false;
    b.ready = true;
    assert_int_equal(services_table_set_backend(&table, &b), 1);
    assert_int_equal(ask("web-7").answers, 1);
    assert_string_equal(ask("web-7").first, "10.0.0.78");
    assert_int_equal(ask("7.db").answers, 1);
    assert_string_equal(ask("7.db").first, "10.0.0.78");
}

static void add_api(const char *network, const char *name, const char *stack, const char *vip)
{
    const char *aliases[] = { "api", "API" };
    const struct overlay_service s = { .network_id = services_id(network),
                                       .service_id = services_id(name),
                                       .name = name,
                                       .stack = stack,
                                       .aliases = aliases,
                                       .alias_count = 2,
                                       .vip = services_ip(vip) };

    assert_int_equal(services_table_set(&table, &s), 1);
}

TEST(test_a_shared_alias_leads_to_all_owners_that_have_ready_backends)
{
    add_api("blue", "old", NULL, "10.0.0.201");
    add_api("blue", "new", NULL, "10.0.0.202");
    assert_string_equal(ask("api").first, "10.0.0.201");
    services_add_backend(&table, "blue", "new", 22, true);
    assert_int_equal(ask("api").answers, 1);
    assert_string_equal(ask("api").first, "10.0.0.202");
    assert_string_equal(ask("22.api").first, "10.0.0.22");
    services_add_backend(&table, "blue", "old", 21, true);
    assert_int_equal(ask("api").answers, 2);
    assert_int_equal(ask("api").ttl, RESOLVER_TTL_TASK_S);
    assert_int_equal(ask("tasks.api").answers, 2);
}

TEST(test_the_own_stack_wins_even_while_it_has_nothing_ready)
{
    const struct id both[] = { services_id("blue"), services_id("red") };

    add_api("blue", "theirs", "admin", "10.0.0.201");
    services_add_backend(&table, "blue", "theirs", 21, true);
    add_api("red", "ours", "shop", "10.9.0.202");
    services_add_backend(&table, "red", "ours", 22, false);
    assert_string_equal(ask_of("api", DNS_TYPE_A, both, 2).first, "10.0.0.201");
    asker = services_id("ours22");
    assert_string_equal(ask_of("api", DNS_TYPE_A, both, 2).first, "10.0.0.22");
    assert_int_equal(ask_of("tasks.api", DNS_TYPE_A, both, 2).answers, 0);
    assert_string_equal(ask_of("api.shop_blue", DNS_TYPE_A, both, 2).first, "10.0.0.201");
    assert_string_equal(ask_of("theirs", DNS_TYPE_A, both, 2).first, "10.0.0.201");
}

TEST(test_a_task_finds_itself_by_its_service_s_names_until_a_task_is_ready)
{
    static const char *const names[] = { "shop_api", "api", "API" };
    const struct overlay_backend replica = { .network_id = services_id("blue"),
                                             .endpoint_id = services_id("replica"),
                                             .service_id = services_id("shop_api"),
                                             .ip4 = services_ip("10.0.0.24"),
                                             .starting = true,
                                             .replica = true };

    add_api("blue", "shop_api", "shop", "10.0.0.201");
    services_add_backend(&table, "blue", "shop_api", 22, false);
    assert_int_equal(services_table_set_backend(&table, &replica), 1);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        asker = services_id("shop_api22");
        assert_string_equal(ask(names[i]).first, "10.0.0.22");
        assert_int_equal(ask(names[i]).ttl, RESOLVER_TTL_TASK_S);
        asker = services_id("a"); /* of another service */
        assert_string_equal(ask(names[i]).first, "10.0.0.201");
        asker = replica.endpoint_id; /* it looks for the primary */
        assert_string_equal(ask(names[i]).first, "10.0.0.201");
    }
    asker = services_id("shop_api22"); /* a new member of a cluster must find the others */
    services_add_backend(&table, "blue", "shop_api", 23, true);
    assert_string_equal(ask("api").first, "10.0.0.201");

    services_add_service(&table, "blue", "plain", OVERLAY_DNSRR, NULL);
    services_add_backend(&table, "blue", "plain", 25, false);
    asker = services_id("plain25");
    assert_string_equal(ask("plain").first, "10.0.0.25");
}

TEST(test_a_fallback_gets_clients_only_while_no_backend_is_ready)
{
    struct overlay_backend b = { .network_id = services_id("blue"),
                                 .endpoint_id = services_id("early"),
                                 .service_id = services_id("plain"),
                                 .ip4 = services_ip("10.0.0.24"),
                                 .starting = true };
    const struct map *backends;

    services_add_service(&table, "blue", "plain", OVERLAY_DNSRR, NULL);
    assert_int_equal(services_table_set_backend(&table, &b), 1);
    assert_int_equal(ask("plain").answers, 0);
    b.fallback = true;
    assert_int_equal(services_table_set_backend(&table, &b), 1);
    backends = &services_table_net(&table, &b.network_id)->backends;
    assert_string_equal(ask("plain").first, "10.0.0.24");
    assert_true(services_table_prefers(&table, map_get(backends, id_slice(&b.endpoint_id))));
    services_add_backend(&table, "blue", "plain", 25, true);
    assert_int_equal(ask("plain").answers, 1);
    assert_string_equal(ask("plain").first, "10.0.0.25");
    assert_false(services_table_prefers(&table, map_get(backends, id_slice(&b.endpoint_id))));
    services_add_backend(&table, "blue", "plain", 25, false);
    assert_string_equal(ask("plain").first, "10.0.0.24");
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_names),
        CASE(test_other_types_of_a_known_name_are_empty_not_unknown),
        CASE(test_only_attached_networks_answer_and_in_their_order),
        CASE(test_backends_of_an_unreachable_node_are_not_told),
        CASE(test_removal_takes_the_names_along),
        CASE(test_a_name_taken_twice_answers_for_the_first_until_that_goes),
        CASE(test_more_backends_than_fit_are_cut_and_say_so),
        CASE(test_every_backend_comes_first_sometimes),
        CASE(test_queries_that_make_no_sense),
        CASE(test_addresses_have_names),
        CASE(test_addresses_of_ip6_in_reverse),
        CASE(test_edns_size_is_read_and_answered),
        CASE(test_a_starting_task_is_found_by_its_own_names_and_by_its_peers),
        CASE(test_a_shared_alias_leads_to_all_owners_that_have_ready_backends),
        CASE(test_the_own_stack_wins_even_while_it_has_nothing_ready),
        CASE(test_a_task_finds_itself_by_its_service_s_names_until_a_task_is_ready),
        CASE(test_a_fallback_gets_clients_only_while_no_backend_is_ready),
    };

    return cmocka_run_group_tests_name("resolver", tests, NULL, NULL);
}
