/* Finding a module in the lists that a kernel's package installs. */
#include "node/shared/object/kernel_modules.h"
#include "tests/support/unit.h"

TEST(test_a_module_is_listed_only_by_a_line_of_its_own)
{
    const struct {
        const char *why, *index;
        bool is_listed;
    } cases[] = {
        { "built in", "kernel/fs/ext4/ext4.ko\nkernel/drivers/net/tun.ko\n", true },
        { "loadable and compressed", "kernel/drivers/net/tun.ko.xz: kernel/lib/crc.ko.xz\n", true },
        { "in a last line without its end", "kernel/a.ko:\nkernel/drivers/net/tun.ko:", true },
        { "a longer name", "kernel/net/ipv4/tunnel4.ko:\nkernel/net/ip_tun.ko:\n", false },
        { "only as a dependency", "kernel/vhost_net.ko: kernel/drivers/net/tun.ko\n", false },
        { "as a folder", "kernel/tun/other.ko:\n", false },
        { "empty lines", "\n\n", false },
        { "no lines", "", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (kernel_module_is_listed(slice_of_str(cases[i].index), "tun") != cases[i].is_listed)
            fail_msg("%s", cases[i].why);
}

TEST(test_a_module_of_a_newer_version_is_unknown)
{
    assert_string_equal(kernel_module_named("fuse")->needed_for, "mirrored volumes");
    assert_null(kernel_module_named("ublk_drv"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_module_is_listed_only_by_a_line_of_its_own),
        cmocka_unit_test(test_a_module_of_a_newer_version_is_unknown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
