/* A container's /etc/resolv.conf, from its spec and the host's file, and its own lines of /etc/hosts. */
#include <string.h>

#include "base/fields/fields.h"
#include "runtime/spec/spec.h"
#include "tests/support/unit.h"

TEST(test_what_a_container_reads)
{
    static const struct {
        const char *why, *spec, *host, *expected;
    } cases[] = {
        { "the resolver of a sandbox knows names without dots: they are not searched first",
          "\"DNSServers\":[\"127.0.0.11\"]", "nameserver 10.0.0.2\nsearch corp.example\n",
          "nameserver 127.0.0.11\nsearch corp.example\noptions ndots:0\n" },
        { "other options of the host stay", "\"DNSServers\":[\"127.0.0.11\"]",
          "options edns0 trust-ad\n",
          "nameserver 127.0.0.11\noptions edns0 trust-ad\noptions ndots:0\n" },
        { "ndots of the host stays", "\"DNSServers\":[\"127.0.0.11\"]", "options edns0 ndots:2\n",
          "nameserver 127.0.0.11\noptions edns0 ndots:2\n" },
        { "that of the spec comes first",
          "\"DNSServers\":[\"127.0.0.11\"],\"DNSOptions\":[\"ndots:3\"]", "options ndots:2\n",
          "nameserver 127.0.0.11\noptions ndots:3\n" },
        { "options of the spec replace the host's",
          "\"DNSServers\":[\"127.0.0.11\"],\"DNSOptions\":[\"rotate\"]", "options edns0\n",
          "nameserver 127.0.0.11\noptions rotate\noptions ndots:0\n" },
        { "a single dot: no search domains",
          "\"DNSServers\":[\"127.0.0.11\"],\"DNSSearch\":[\".\"]", "search corp.example\n",
          "nameserver 127.0.0.11\noptions ndots:0\n" },
        { "other servers know nothing of services", "\"DNSServers\":[\"9.9.9.9\"]",
          "search corp.example\n", "nameserver 9.9.9.9\nsearch corp.example\n" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct container_spec spec = { 0 };
        struct errmsg err;
        struct buf json, out;

        print_message("  %s\n", cases[i].why);
        buf_init(&json, 4096);
        buf_init(&out, 4096);
        assert_int_equal(buf_printf(&json, "{\"ID\":\"c1\",\"Image\":\"web:1\",%s}", cases[i].spec),
                         0);
        if (fields_from_json_text(&container_spec_type, buf_slice(&json), FIELDS_JSON_STRICT, &spec,
                                  &err) < 0)
            fail_msg("%s", err.text);
        assert_int_equal(spec_resolv_text(&spec, slice_of_str(cases[i].host), &out), 0);
        assert_int_equal(buf_append_byte(&out, '\0'), 0);
        assert_string_equal((const char *)out.ptr, cases[i].expected);
        fields_deinit(&container_spec_type, &spec);
        buf_deinit(&json);
        buf_deinit(&out);
    }
}

TEST(test_only_the_lines_that_a_container_has_added_are_its_own)
{
    struct buf own;

    buf_init(&own, KIB);
    assert_int_equal(
        spec_own_hosts_text(slice_of_str("127.0.0.1\tlocalhost\n10.0.0.2\tdb\n10.0.0.3\tstopped\n\n"
                                         "10.0.0.4\tdb2\n192.0.2.7 printer"),
                            slice_of_str("10.0.0.3\tstopped\n"),
                            slice_of_str("127.0.0.1\tlocalhost\n10.0.0.9\tdb\n"), &own),
        0);
    assert_true(slice_equal(buf_slice(&own), slice_of_str("10.0.0.4\tdb2\n192.0.2.7 printer\n")));
    buf_deinit(&own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_a_container_reads),
        cmocka_unit_test(test_only_the_lines_that_a_container_has_added_are_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
