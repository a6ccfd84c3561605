/* Names of release files, and the choice among them. */
#include "node/shared/release/release.h"

#include "base/err.h"
#include "node/shared/release/installer.h"
#include "tests/support/unit.h"

#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static const char *const files[] = {
    "SHA256SUMS",
    "out/shoal-0.4.0-linux-x86_64.tar.gz",
    "out/shoal_0.4.0~debian12_amd64.deb",
    "out/shoal_0.4.0~debian13_amd64.deb",
};

TEST(test_names_give_version_system_and_arch)
{
    struct release_file f;

    assert_true(release_file_parse("/a_b/shoal_0.4.0~rc1+2026.ab~ubuntu24.04_arm64.deb", &f));
    assert_int_equal(f.kind, RELEASE_DEB);
    assert_string_equal(f.version, "0.4.0~rc1+2026.ab");
    assert_string_equal(f.system, "ubuntu24.04");
    assert_string_equal(f.arch, "aarch64");

    assert_true(release_file_parse("shoal-0.4.0-1-linux-x86_64.tar.gz", &f));
    assert_int_equal(f.kind, RELEASE_ARCHIVE);
    assert_string_equal(f.version, "0.4.0-1");
    assert_string_equal(f.system, "");
    assert_string_equal(f.arch, "x86_64");
}

TEST(test_other_names_are_refused)
{
    static const char *const names[] = {
        "",
        "shoal_0.4.0_amd64.deb",
        "shoal_~debian12_amd64.deb",
        "shoal_0.4.0~_amd64.deb",
        "shoal_0.4.0~debian12_amd64.deb/",
        "shoal_0.4 0~debian12_amd64.deb",
        "shoal-..-linux-x86_64.tar.gz",
        "shoal-0.4.0-darwin-x86_64.tar.gz",
        "shoal-0.4.0-linux-.tar.gz",
        ("shoal-" SUM "-linux-x86_64.tar.gz"),
    };
    struct release_file f;

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_false(release_file_parse(names[i], &f));
}

TEST(test_a_machine_is_read_among_other_lines)
{
    struct release_machine m;

    assert_true(release_machine_parse(slice_of_str("Welcome!\nsystem=debian12\r\narch=x86_64\n"
                                                   "init=systemd\ninstalled=deb\nversion=0.4.0"),
                                      &m));
    assert_string_equal(m.system, "debian12");
    assert_string_equal(m.arch, "x86_64");
    assert_true(m.has_systemd);
    assert_int_equal(m.installed, RELEASE_DEB);
    assert_string_equal(m.version, "0.4.0");

    assert_false(release_machine_parse(slice_of_str(NULL), &m));
    assert_false(release_machine_parse(slice_of_str("system=a\narch=b\n"), &m));
    assert_false(release_machine_parse(slice_of_str("system=a\narch=b\ninstalled=rpm\n"), &m));
    assert_false(release_machine_parse(slice_of_str("system=a b\narch=b\ninstalled=deb\n"), &m));
}

TEST(test_a_machine_keeps_its_kind_and_a_bare_one_prefers_its_package)
{
    static const struct {
        struct release_machine machine;
        int index;
        const char *why;
    } cases[] = {
        { { "debian12", "x86_64", true, RELEASE_NONE, "" }, 2, "" },
        { { "debian13", "x86_64", true, RELEASE_DEB, "" }, 3, "" },
        { { "fedora42", "x86_64", true, RELEASE_NONE, "" }, 1, "" },
        { { "debian12", "x86_64", true, RELEASE_ARCHIVE, "" }, 1, "" },
        { { "debian12", "x86_64", true, RELEASE_SOURCE, "" }, 1, "" },
        { { "debian11", "x86_64", true, RELEASE_DEB, "" }, ERR_NOT_FOUND, "~debian11_amd64.deb" },
        { { "debian12", "aarch64", true, RELEASE_NONE, "" }, ERR_NOT_FOUND, "aarch64.tar.gz" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char why[RELEASE_WHY_CAP] = "";

        assert_int_equal(release_choose(&cases[i].machine, files, ARRAY_LEN(files), why),
                         cases[i].index);
        assert_non_null(strstr(why, cases[i].why));
    }
}

TEST(test_a_checksum_is_found_by_the_whole_name)
{
    struct slice sums = slice_of_str("12  short\n" SUM "  a.deb\n" SUM " *b.deb\n");
    char sum[RELEASE_SUM_CAP];

    assert_true(release_sum(sums, "out/a.deb", sum));
    assert_string_equal(sum, SUM);
    assert_true(release_sum(sums, "b.deb", sum));
    assert_false(release_sum(sums, ".deb", sum));
    assert_false(release_sum(sums, "short", sum));
}

TEST(test_the_installer_is_there_whole)
{
    const char *text = release_installer();

    assert_memory_equal(text, "#!/bin/sh\n", 10);
    assert_string_equal(text + strlen(text) - 5, "esac\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_give_version_system_and_arch),
        cmocka_unit_test(test_other_names_are_refused),
        cmocka_unit_test(test_a_machine_is_read_among_other_lines),
        cmocka_unit_test(test_a_machine_keeps_its_kind_and_a_bare_one_prefers_its_package),
        cmocka_unit_test(test_a_checksum_is_found_by_the_whole_name),
        cmocka_unit_test(test_the_installer_is_there_whole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
