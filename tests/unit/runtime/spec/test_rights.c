/* Limits and confinement, as far as they are decided without a host. */
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base/err.h"
#include "runtime/spec/access.h"
#include "runtime/spec/resources.h"
#include "runtime/spec/seccomp.h"
#include "runtime/spec/seccomp_profile.h"
#include "runtime/spec/spec.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"

TEST(test_a_cpuset_is_a_list_of_available_ranges)
{
    static const char *const good[] = { "0", "0-3", "9,1-2", "8-11,3" };
    static const char *const bad[] = { "",   "4",  "3-8", "2-1", "1,",
                                       ",1", "1-", " 1",  "1x",  "18446744073709551617" };

    for (size_t i = 0; i < ARRAY_LEN(good); i++)
        assert_true(resources_cpuset_within(good[i], "0-3,8-11"));
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(resources_cpuset_within(bad[i], "0-3,8-11"));
}

TEST(test_a_device_rule_has_a_type_numbers_and_permissions)
{
    static const char *const bad[] = { "",         "c 1:3",    "d 1:3 r",        "c 1*:3 r",
                                       "c -1:3 r", "c 1:3 rx", "c 123456789:3 r" };
    struct device_rule rule;

    assert_true(access_parse_rule("c 188:* rw", &rule));
    assert_true(rule.major == 188 && rule.minor == -1);
    assert_string_equal(rule.permissions, "rw");
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(access_parse_rule(bad[i], &rule));
}

TEST(test_a_seccomp_rule_applies_when_its_conditions_hold)
{
    static const struct {
        const char *condition;
        int rules; /* or an error */
    } cases[] = {
        { "\"includes\":{}", 1 },
        { "\"includes\":{\"caps\":[\"CAP_KILL\"]}", 1 },
        { "\"includes\":{\"caps\":[\"CAP_KILL\",\"CAP_SYS_ADMIN\"]}", 0 },
        { "\"excludes\":{\"caps\":[\"CAP_KILL\",\"CAP_SYS_ADMIN\"]}", 0 },
        { "\"excludes\":{\"caps\":[\"CAP_SYS_ADMIN\"]}", 1 },
        { "\"includes\":{\"arches\":[\"s390x\"]}", 0 },
        { "\"includes\":{\"arches\":[\"amd64\",\"arm64\",\"riscv64\"]}", 1 },
        { "\"includes\":{\"minKernel\":\"6.2\"}", 1 },
        { "\"includes\":{\"minKernel\":\"6.10\"}", 0 },
        { "\"includes\":{\"minKernel\":\"new\"}", ERR_INVALID },
        { "\"includes\":{\"caps\":\"CAP_SYS_ADMIN\"}", ERR_INVALID },
        { "\"names\":[\"read\"]", ERR_INVALID },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *profile = NULL;
        struct errmsg f;
        char text[256];
        int rc;

        print_message("  %s\n", cases[i].condition);
        (void)snprintf(text, sizeof(text),
                       "{\"defaultAction\":\"A\",\"syscalls\":[{\"name\":\"mount\",%s}]}",
                       cases[i].condition);
        rc = seccomp_profile_resolve(text, UINT64_C(1) << CAP_BIT_KILL,
                                     seccomp_kernel_version("6.2.0-1-amd64"), &profile, &f);
        assert_int_equal(rc < 0 ? rc : (int)json_array_size(json_object_get(profile, "syscalls")),
                         cases[i].rules);
        json_decref(profile);
    }
}

static bool default_profile_names(cap_set caps, const char *call)
{
    json_t *profile = seccomp_default(caps);
    char *text = json_dumps(profile, JSON_COMPACT);
    bool is_named;

    assert_non_null(text);
    is_named = strstr(text, call) != NULL;
    free(text);
    json_decref(profile);
    return is_named;
}

TEST(test_calls_of_security_modules_need_sys_admin)
{
    static const char *const calls[] = { "\"lsm_get_self_attr\"", "\"lsm_list_modules\"",
                                         "\"lsm_set_self_attr\"" };
    const cap_set admin = UINT64_C(1) << CAP_BIT_SYS_ADMIN;

    for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
        print_message("  %s\n", calls[i]);
        assert_true(default_profile_names(admin, calls[i]));
        assert_false(default_profile_names(~admin, calls[i]));
    }
}

TEST(test_the_config_has_what_the_host_calls_for)
{
    static const char *const expected[] = {
        "\"apparmorProfile\":\"strict\"",
        "/cpu1/thermal_throttle",
        "\"soft\":1024,\"hard\":524288",
        "\"statmount\"",
        "\"listmount\"",
        "\"getxattrat\"",
        "\"setxattrat\"",
        "\"listxattrat\"",
        "\"removexattrat\"",
        "\"uretprobe\"",
        "\"-9223372036854775808\"",
    };
    static const struct image_config image;
    static const struct user user;
    struct container_spec spec = { .limits.memory_bytes = 1 << 30 };
    const struct spec_input in = { .spec = &spec,
                                   .image = &image,
                                   .user = &user,
                                   .rootfs = "/r",
                                   .cgroup_path = "/c",
                                   .hosts_path = "/h",
                                   .resolv_path = "/r",
                                   .hostname_path = "/n",
                                   .apparmor_profile = "strict",
                                   .host = { .thermal_cpu_count = 2, .open_files_max = 1 << 20 } };
    struct errmsg f;
    struct buf text;

    buf_init(&text, MIB);
    assert_int_equal(str_set(&spec.id, "a"), 0);
    assert_int_equal(str_list_append(&spec.command, "-9223372036854775808"),
                     0); /* SPEC_UINT64_MAX */
    assert_int_equal(spec_config_json(&in, &text, &f), 0);
    assert_int_equal(buf_append_byte(&text, 0), 0);
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        if (strstr((const char *)text.ptr, expected[i]) == NULL)
            fail_msg("no %s", expected[i]);
    }
    assert_null(strstr((const char *)text.ptr, "\"memory\"")); /* the host has no such controller */
    /* Without memory there is no config that lacks a piece. The buffer first grows in a key. */
    for (unsigned fail_at = 1, was_short = 1; was_short; fail_at++) {
        const size_t used = 4096 - strlen("{\"");
        struct buf other;
        uint8_t *start;
        int rc;

        buf_init(&other, MIB);
        assert_int_equal(buf_reserve(&other, 4096), 0);
        assert_int_equal(buf_extend(&other, used, &start), 0);
        oom_fail_at(fail_at);
        rc = spec_config_json(&in, &other, &f);
        was_short = oom_has_failed();
        assert_true(rc < 0 || other.len == used + text.len - 1);
        buf_deinit(&other);
    }
    buf_deinit(&text);
    fields_deinit(&container_spec_type, &spec);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cpuset_is_a_list_of_available_ranges),
        cmocka_unit_test(test_a_device_rule_has_a_type_numbers_and_permissions),
        cmocka_unit_test(test_a_seccomp_rule_applies_when_its_conditions_hold),
        cmocka_unit_test(test_calls_of_security_modules_need_sys_admin),
        cmocka_unit_test(test_the_config_has_what_the_host_calls_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
