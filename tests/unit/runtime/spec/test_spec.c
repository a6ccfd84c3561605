/* The pure parts of a container's spec: refusals, users, signals, capabilities, validation. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "runtime/spec/caps.h"
#include "runtime/spec/container_spec.h"
#include "runtime/spec/refusal.h"
#include "runtime/spec/userdb.h"
#include "tests/support/unit.h"

TEST(test_refusals_have_dockers_exit_codes)
{
    static const struct {
        const char *words;
        int exit_code;
    } cases[] = {
        { "executable file `web` not found in $PATH: No such file or directory", 127 },
        { "executable file `/web` not found: No such file or directory", 127 },
        { "the path `/etc/passwd` exists but it is not executable: Operation not permitted", 126 },
        { "the path `/etc` is not a regular file: Operation not permitted", 126 },
        { "open executable: Permission denied", 126 },
        { "open executable: Not a directory", 126 },
        { "unable to start container process: exec: \"web\": executable file not found in $PATH",
          127 },
        { "unable to start container process: exec: \"/web\": stat /web: no such file or directory",
          127 },
        { "unable to start container process: exec: \"/etc\": is a directory", 126 },
        { "exec failed: unable to start container process: exec: \"/etc\": permission denied",
          126 },
        { "mount `/x` to `/y`: No such file or directory", 128 },
        { "volume back: not found", 128 },
        { "", 128 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg f;

        print_message("  \"%s\"\n", cases[i].words);
        assert_int_equal(refusal_exit_code(cases[i].words), cases[i].exit_code);
        IGNORE(errmsg_set(&f, 0, "%s", cases[i].words));
        assert_int_equal(refusal_explain(&f, "web"), cases[i].exit_code);
        if (cases[i].exit_code == REFUSAL_OTHER)
            assert_string_equal(f.text, cases[i].words);
        else if (cases[i].exit_code == REFUSAL_NOT_FOUND)
            assert_string_equal(f.text, "executable file not found in $PATH: \"web\"");
        else
            assert_string_equal(f.text, "permission denied: cannot execute \"web\"");
        IGNORE(errmsg_set(&f, 0, "%s", cases[i].words));
        assert_int_equal(refusal_explain(&f, "web --password secret"), cases[i].exit_code);
        assert_null(strstr(f.text, "secret"));
    }
}

TEST(test_users_are_looked_up_in_the_image)
{
    const struct slice passwd = slice_of_str("root:x:0:0:root:/root:/bin/sh\n"
                                             "broken line\n"
                                             "web:x:1000:1001::/home/web:/bin/sh");
    const struct slice group = slice_of_str("root:x:0:\nweb:x:1001:\nextra:x:2000:db,web\n");
    static const struct {
        const char *text;
        int err;
        uint32_t uid, gid;
        size_t groups;
        const char *home;
    } cases[] = {
        { "", 0, 0, 0, 0, "/root" },
        { "web", 0, 1000, 1001, 1, "/home/web" },
        { "1000", 0, 1000, 1001, 1, "/home/web" },
        { "web:root", 0, 1000, 0, 0, "/home/web" },
        { "4242", 0, 4242, 0, 0, "/" },
        { "4242:extra", 0, 4242, 2000, 0, "/" },
        { "nobody", ERR_INVALID, 0, 0, 0, "" },
        { "web:nogroup", ERR_INVALID, 0, 0, 0, "" },
        { "4294967295", ERR_INVALID, 0, 0, 0, "" }, /* means "no change" to the kernel */
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct str_list none = { 0 };
        struct user u;
        struct errmsg f;

        print_message("  \"%s\"\n", cases[i].text);
        assert_int_equal(user_resolve(cases[i].text, &none, passwd, group, &u, &f), cases[i].err);
        if (cases[i].err < 0)
            continue;
        assert_int_equal(u.uid, cases[i].uid);
        assert_int_equal(u.gid, cases[i].gid);
        assert_int_equal(u.group_count, cases[i].groups);
        assert_string_equal(u.home, cases[i].home);
    }
}

TEST(test_signals)
{
    int n;

    assert_int_equal(container_signal_parse("SIGTERM", &n), 0);
    assert_int_equal(n, 15);
    assert_int_equal(container_signal_parse("kill", &n), 0);
    assert_int_equal(n, 9);
    assert_int_equal(container_signal_parse("37", &n), 0);
    assert_int_equal(n, 37);
    assert_int_equal(container_signal_parse("RTMIN+3", &n), 0);
    assert_int_equal(n, 37);
    assert_int_equal(container_signal_parse("0", &n), ERR_INVALID);
    assert_int_equal(container_signal_parse("65", &n), ERR_INVALID);
    assert_int_equal(container_signal_parse("SIGNONE", &n), ERR_INVALID);
    assert_int_equal(container_signal_parse("RTMAX-99", &n), ERR_INVALID);
}

static cap_set caps_of(const char *add, const char *drop)
{
    struct str_list a = { 0 }, d = { 0 };
    const char *unknown;
    cap_set set = 0;

    assert_int_equal(add == NULL ? 0 : str_list_append(&a, add), 0);
    assert_int_equal(drop == NULL ? 0 : str_list_append(&d, drop), 0);
    assert_int_equal(cap_set_of(&a, &d, &set, &unknown), 0);
    str_list_clear(&a);
    str_list_clear(&d);
    return set;
}

TEST(test_capabilities)
{
    assert_int_equal(caps_of(NULL, NULL), 0xa80425fb);
    assert_int_equal(caps_of("net_admin", NULL), 0xa80425fb | 1 << 12);
    assert_int_equal(caps_of("NET_ADMIN", "ALL"), 1 << 12);
    assert_int_equal(caps_of("ALL", "CAP_CHOWN"), (UINT64_C(1) << CAP_COUNT) - 2);
    assert_int_equal(caps_of(NULL, "ALL"), 0);
}

TEST(test_specs_are_checked_beyond_the_table)
{
    static const struct {
        const char *field;
        const char *json;
    } cases[] = {
        { "ID", "{\"ID\":\"../x\",\"Image\":\"i\"}" },
        { "Name", "{\"ID\":\"a\",\"Image\":\"i\",\"Name\":\"-x\"}" },
        { "Dir", "{\"ID\":\"a\",\"Image\":\"i\",\"Dir\":\"rel\"}" },
        { "StopSignal", "{\"ID\":\"a\",\"Image\":\"i\",\"StopSignal\":\"SIGWHAT\"}" },
        { "Hosts[0]", "{\"ID\":\"a\",\"Image\":\"i\",\"Hosts\":[\"1.2.3.4 a\\n6.6.6.6 b\"]}" },
        { "Mounts[0].Target",
          "{\"ID\":\"a\",\"Image\":\"i\",\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"/\"}]}" },
        { "Mounts[0].Target", "{\"ID\":\"a\",\"Image\":\"i\",\"Mounts\":[{\"Type\":\"tmpfs\","
                              "\"Target\":\"/a/../..\"}]}" },
        { "Mounts[0].Source",
          "{\"ID\":\"a\",\"Image\":\"i\",\"Mounts\":[{\"Type\":\"volume\",\"Target\":\"/v\","
          "\"Source\":\"../etc\"}]}" },
        { "Mounts[1].Target",
          "{\"ID\":\"a\",\"Image\":\"i\",\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"/t\"},"
          "{\"Type\":\"tmpfs\",\"Target\":\"/t\"}]}" },
        { "CapAdd", "{\"ID\":\"a\",\"Image\":\"i\",\"CapAdd\":[\"FLY\"]}" },
        { "Ulimits[0].Name",
          "{\"ID\":\"a\",\"Image\":\"i\",\"Ulimits\":[{\"Name\":\"x\",\"Soft\":1,\"Hard\":1}]}" },
        { "Limits.MemoryBytes",
          "{\"ID\":\"a\",\"Image\":\"i\",\"Limits\":{\"MemoryBytes\":4096}}" },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct container_spec spec;
        struct errmsg err = { "" };

        assert_int_equal(fields_from_json_text(&container_spec_type, slice_of_str(cases[i].json),
                                               FIELDS_JSON_STRICT, &spec, &err),
                         0);
        assert_int_equal(container_spec_validate(&spec, &err), ERR_INVALID);
        print_message("  %s\n", err.text);
        assert_int_equal(strncmp(err.text, cases[i].field, strlen(cases[i].field)), 0);
        fields_deinit(&container_spec_type, &spec);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_refusals_have_dockers_exit_codes),
        cmocka_unit_test(test_users_are_looked_up_in_the_image),
        cmocka_unit_test(test_signals),
        cmocka_unit_test(test_capabilities),
        cmocka_unit_test(test_specs_are_checked_beyond_the_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
