/* Which outside name server is asked when, and whose reply counts. */
#include <stdio.h>
#include <string.h>

#include "overlaynet/names/lookup.h"
#include "tests/support/unit.h"

TEST(test_resolv_conf_is_read_as_glibc_reads_it)
{
    const struct {
        const char *text, *expected; /* servers, timeout, attempts */
    } cases[] = {
        { "", "127.0.0.1 5 2" },
        { "nameserver 10.0.0.1\r\nnameserver\t10.0.0.2#b\n", "10.0.0.1 10.0.0.2 5 2" },
        { "#nameserver 10.0.0.1\nnameserver\nnameserver dns\nnameserver ::1", "::1 5 2" },
        { "nameserver fe80::1%eth0\nnameserver fe80::2%a-name-that-is-too-long",
          "fe80::1eth0 5 2" },
        { "options ndots:2 timeout:1\noptions attempts:3 # timeout:9", "127.0.0.1 1 3" },
        { "options timeout:0 attempts:0", "127.0.0.1 1 1" },
        { "options timeout:99 attempts:99", "127.0.0.1 30 5" },
        { "options timeout:soon use-vc", "127.0.0.1 5 2 tcp" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct resolv_conf conf = resolv_conf_read(slice_of_str(cases[i].text));
        char seen[256], ip[IP_TEXT_MAX];
        int len = 0;

        for (size_t k = 0; k < conf.server_count; k++)
            len += sprintf(seen + len, "%s%s ", ip_format(&conf.servers[k].addr, ip),
                           conf.servers[k].zone);
        (void)sprintf(seen + len, "%u %u%s", (unsigned)(conf.timeout / NS_PER_S), conf.attempts,
                      conf.uses_tcp ? " tcp" : "");
        assert_string_equal(seen, cases[i].expected);
    }
}

TEST(test_only_a_reply_to_the_query_has_an_outcome)
{
    static const uint8_t query[] = { 7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 'a', 0, 0, 1, 0, 1 };
    const struct {
        const char *why;
        uint8_t id, flags[2], answers, name, len;
        enum dns_outcome expected;
    } cases[] = {
        { "records", 7, { 0x81, 0x80 }, 1, 'a', 19, DNS_FOUND },
        { "the name in capitals", 7, { 0x81, 0x80 }, 1, 'A', 19, DNS_FOUND },
        { "truncated", 7, { 0x83, 0x80 }, 0, 'a', 19, DNS_FOUND },
        { "no such record", 7, { 0x81, 0x80 }, 0, 'a', 19, DNS_DENIED },
        { "no such name", 7, { 0x81, 0x83 }, 0, 'a', 19, DNS_DENIED },
        { "the client must ask without EDNS", 7, { 0x81, 0x81 }, 0, 'a', 12, DNS_DENIED },
        { "a failure", 7, { 0x81, 0x82 }, 0, 'a', 19, DNS_FAILED },
        { "a refusal without the question", 7, { 0x81, 0x05 }, 0, 'a', 12, DNS_FAILED },
        { "empty, from a server that does not recurse", 7, { 0x81, 0 }, 0, 'a', 19, DNS_FAILED },
        { "another id", 8, { 0x81, 0x80 }, 1, 'a', 19, DNS_NO_REPLY },
        { "another name", 7, { 0x81, 0x80 }, 1, 'b', 19, DNS_NO_REPLY },
        { "a part of the question", 7, { 0x81, 0x80 }, 1, 'a', 18, DNS_NO_REPLY },
        { "the query itself", 7, { 1, 0 }, 0, 'a', 19, DNS_NO_REPLY },
    };
    struct dns_query q;

    assert_int_equal(dns_query_read(slice_of(query, sizeof(query)), &q), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint8_t reply[sizeof(query)];

        print_message("  %s\n", cases[i].why);
        memcpy(reply, query, sizeof(query));
        memcpy(reply + 2, cases[i].flags, 2);
        reply[1] = cases[i].id;
        reply[7] = cases[i].answers;
        reply[13] = cases[i].name;
        assert_int_equal(
            dns_outcome_of(slice_of(reply, cases[i].len), slice_of(query, sizeof(query)), &q),
            cases[i].expected);
    }
}

TEST(test_a_name_without_an_ipv6_address_is_found)
{
    static const uint8_t query[] = { 7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 'a', 0, 0, 28, 0, 1 };
    uint8_t reply[sizeof(query)];
    struct dns_query q;

    assert_int_equal(dns_query_read(slice_of(query, sizeof(query)), &q), 0);
    memcpy(reply, query, sizeof(query));
    reply[2] = 0x81;
    reply[3] = 0x80;
    assert_int_equal(
        dns_outcome_of(slice_of(reply, sizeof(reply)), slice_of(query, sizeof(query)), &q),
        DNS_FOUND);
}

struct server {
    enum dns_outcome outcome;
    unsigned after_ms;
    bool is_known_silent;
};

#define FINDS(ms)            \
    {                        \
        DNS_FOUND, ms, false \
    }
#define DENIES(ms)            \
    {                         \
        DNS_DENIED, ms, false \
    }
#define FAILS(ms)             \
    {                         \
        DNS_FAILED, ms, false \
    }
#define SILENT                 \
    {                          \
        DNS_NO_REPLY, 0, false \
    }
#define KNOWN_SILENT          \
    {                         \
        DNS_NO_REPLY, 0, true \
    }

/* Describes each step but the waits, with its time in ms. */
static void play(const struct resolv_conf *conf, const struct server *servers, char *out)
{
    struct server_silence silences[NAME_SERVERS_MAX] = { 0 };
    struct lookup l;

    for (size_t i = 0; i < conf->server_count; i++)
        silences[i].misses = servers[i].is_known_silent ? SILENCE_MISSES : 0;
    lookup_init(&l, conf, silences, 1, 0);
    for (mono_ns now = 0;;) {
        const struct lookup_step step = lookup_next(&l, now);
        size_t replier = NAME_SERVERS_MAX;

        if (step.action != LOOKUP_WAIT) {
            out += sprintf(out, "%u:", (unsigned)(now / NS_PER_MS));
            if (step.action == LOOKUP_FAIL)
                (void)sprintf(out, "fail");
            else
                out += sprintf(out, step.action == LOOKUP_ASK ? "ask%zu " : "use%zu", step.server);
            if (step.action == LOOKUP_ASK)
                continue;
            return;
        }
        assert_true(step.until > now);
        now = step.until;
        for (size_t i = 0; i < conf->server_count; i++) {
            const mono_ns at = l.servers[i].asked_at + servers[i].after_ms * NS_PER_MS;

            if (lookup_awaits(&l, i) && servers[i].outcome != DNS_NO_REPLY && at <= now) {
                now = at;
                replier = i;
            }
        }
        if (replier < NAME_SERVERS_MAX)
            lookup_note(&l, replier, servers[replier].outcome);
    }
}

TEST(test_a_container_resolves_what_its_host_resolves_and_no_later)
{
    /* clang-format off */
    const struct {
        const char *why;
        unsigned timeout_s, count;
        struct server servers[3];
        const char *expected;
    } cases[] = {
        { "a sound server is the only one to see the query", 5, 2, { FINDS(20), FINDS(1) },
          "0:ask0 20:use0" },
        { "and its denial is final", 5, 2, { DENIES(20), FINDS(1) }, "0:ask0 20:use0" },
        { "a refusal costs no time", 5, 2, { FAILS(1), FINDS(1) }, "0:ask0 1:ask1 2:use1" },
        { "silence costs less than the host's timeout", 5, 2, { SILENT, FINDS(1) },
          "0:ask0 400:ask1 2000:ask0 4500:use1" },
        { "and once it is known, the head start", 5, 2, { KNOWN_SILENT, FINDS(1) },
          "0:ask0 400:ask1 401:use1" },
        { "all servers fit into a short timeout", 1, 3, { SILENT, SILENT, FINDS(1) },
          "0:ask0 250:ask1 500:ask2 750:use2" },
        { "a slow server may still reply", 5, 2, { FINDS(900), SILENT },
          "0:ask0 400:ask1 900:use0" },
        { "it overrules a later server's denial", 5, 3, { FINDS(900), DENIES(1), FINDS(1) },
          "0:ask0 400:ask1 900:use0" },
        { "or its records", 5, 2, { FINDS(4400), FINDS(1) }, "0:ask0 400:ask1 2000:ask0 4400:use0" },
        { "also with a denial", 5, 2, { DENIES(900), FINDS(1) }, "0:ask0 400:ask1 900:use0" },
        { "or a failure", 5, 2, { FINDS(900), FAILS(1) }, "0:ask0 400:ask1 900:use0" },
        { "a denial arrives before the container's timeout", 1, 2, { SILENT, DENIES(1) },
          "0:ask0 375:ask1 750:use1" },
        { "it does not wait for a server that is known to be silent", 5, 2,
          { KNOWN_SILENT, DENIES(1) }, "0:ask0 400:ask1 401:use1" },
        { "or that has failed", 5, 2, { FAILS(600), DENIES(1) }, "0:ask0 400:ask1 600:use1" },
        { "a patient host has patient containers", 10, 1, { FINDS(15000) },
          "0:ask0 2000:ask0 15000:use0" },
        { "all fail", 5, 2, { FAILS(1), FAILS(1) }, "0:ask0 1:ask1 2:fail" },
        { "all are silent", 5, 2, { SILENT, SILENT },
          "0:ask0 400:ask1 2000:ask0 2400:ask1 10000:fail" },
    };
    /* clang-format on */

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct resolv_conf conf = { .server_count = cases[i].count,
                                          .timeout = cases[i].timeout_s * NS_PER_S,
                                          .attempts = 2 };
        char seen[256];

        print_message("  %s\n", cases[i].why);
        play(&conf, cases[i].servers, seen);
        assert_string_equal(seen, cases[i].expected);
    }
}

TEST(test_a_server_is_silent_only_after_several_misses_in_a_row)
{
    /* clang-format off */
    const struct {
        const char *why;
        struct { char name; unsigned at_s; } events[5]; /* a miss after 4 s, or '+': a reply */
        bool expected;
    } cases[] = {
        { "one miss", { { 'a', 0 } }, false },
        { "three", { { 'a', 0 }, { 'b', 5 }, { 'c', 10 } }, true },
        { "at once", { { 'a', 0 }, { 'b', 0 }, { 'c', 1 } }, false },
        { "a client's attempts", { { 'a', 0 }, { 'a', 5 }, { 'a', 10 }, { 'a', 15 } }, false },
        { "a node's only name", { { 'a', 0 }, { 'a', 40 }, { 'a', 80 } }, true },
        { "a reply between", { { 'a', 0 }, { 'b', 5 }, { '+', 10 }, { 'c', 11 } }, false },
        { "a reply during the first", { { '+', 1 }, { 'a', 0 }, { 'b', 5 }, { 'c', 10 } }, false },
        { "it is back", { { 'a', 0 }, { 'b', 5 }, { 'c', 10 }, { '+', 15 } }, false },
    };
    /* clang-format on */

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct server_silence s = { 0 };

        print_message("  %s\n", cases[i].why);
        for (size_t k = 0; cases[i].events[k].name != '\0'; k++) {
            const struct dns_query query = { .name = { cases[i].events[k].name } };
            const mono_ns at = cases[i].events[k].at_s * NS_PER_S;

            if (query.name[0] == '+')
                server_silence_note_reply(&s, at);
            else
                server_silence_note_miss(&s, &query, at, at + 4 * NS_PER_S);
        }
        assert_int_equal(server_silence_is_known(&s), cases[i].expected);
    }
}

TEST(test_with_rotate_each_lookup_begins_with_the_next_server)
{
    const struct resolv_conf conf = resolv_conf_read(
        slice_of_str("nameserver ::1\nnameserver ::2\nnameserver ::3\noptions rotate"));
    const struct server_silence silences[] = { { .misses = SILENCE_MISSES }, { 0 }, { 0 } };
    static const size_t orders[][3] = { { 0, 1, 2 }, { 1, 2, 0 }, { 2, 0, 1 }, { 0, 1, 2 } };
    struct lookup l;

    for (size_t number = 0; number < ARRAY_LEN(orders); number++) {
        lookup_init(&l, &conf, silences, number, 0);
        for (size_t i = 0; i < conf.server_count; i++) {
            assert_int_equal(l.servers[i].index, orders[number][i]);
            assert_int_equal(l.servers[i].is_silent, orders[number][i] == 0);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_resolv_conf_is_read_as_glibc_reads_it),
        cmocka_unit_test(test_only_a_reply_to_the_query_has_an_outcome),
        cmocka_unit_test(test_a_name_without_an_ipv6_address_is_found),
        cmocka_unit_test(test_a_container_resolves_what_its_host_resolves_and_no_later),
        cmocka_unit_test(test_a_server_is_silent_only_after_several_misses_in_a_row),
        cmocka_unit_test(test_with_rotate_each_lookup_begins_with_the_next_server),
    };

    return cmocka_run_group_tests_name("lookup", tests, NULL, NULL);
}
