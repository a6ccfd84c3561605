/* The file with mirrors, proxies and insecure registries, and the directory of certificates. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/image/registry_config.h"
#include "tests/support/unit.h"

static char dir[] = "/tmp/shoal-registries.XXXXXX";
static char path[64];

static void write_file(const char *name, const char *text)
{
    FILE *f = fopen(name, "w");

    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static int read_config(const char *text, struct registry_config *out, struct errmsg *f)
{
    write_file(path, text);
    return registry_config_read(path, out, f);
}

TEST(test_a_missing_file_is_an_empty_one)
{
    struct registry_config config;
    struct errmsg f;

    assert_int_equal(registry_config_read("/nonexistent/registries.json", &config, &f), 0);
    assert_int_equal(config.mirrors.count, 0);
    assert_int_equal(registry_config_read(NULL, &config, &f), 0);
    assert_int_equal(read_config("", &config, &f), 0);
    assert_int_equal(read_config(" \r\n", &config, &f), 0);
}

TEST(test_mistakes_are_named_with_the_file)
{
    static const struct {
        const char *text, *why;
    } cases[] = {
        { "{", "registries.json" },
        { "{\"insecure-registry\":[\"a\"]}", "insecure-registry" },
        { "{\"insecure-registries\":\"a\"}", "insecure-registries" },
        { "{\"registry-mirrors\":[\"mirror.example\"]}", "must begin with https://" },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct registry_config config;
        struct errmsg f;

        assert_int_equal(read_config(cases[i].text, &config, &f), ERR_INVALID);
        print_message("  %s\n", f.text);
        assert_non_null(strstr(f.text, cases[i].why));
        assert_non_null(strstr(f.text, path));
    }
}

TEST(test_insecure_are_loopback_and_what_is_listed)
{
    static const struct {
        const char *host;
        bool is_insecure;
    } cases[] = {
        { "localhost:5000", true },          { "127.0.0.1", true },
        { "registry.lan:5000", true },       { "registry.lan", false },
        { "registry.lan:5001", false },      { "10.20.3.4:5000", true },
        { "10.21.3.4:5000", false },         { "docker.io", false },
        { "localhost.evil.example", false },
    };
    struct registry_config config;
    struct errmsg f;

    assert_int_equal(
        read_config("{\"insecure-registries\":[\"registry.lan:5000\",\"10.20.0.0/16\"]}", &config,
                    &f),
        0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        print_message("  %s\n", cases[i].host);
        assert_int_equal(registry_is_insecure(&config, cases[i].host), cases[i].is_insecure);
    }
    fields_deinit(&registry_config_type, &config);
}

TEST(test_certificates_are_those_of_the_host)
{
    struct registry_config config = { .certificates = dir };
    struct registry_certificates c;
    char name[128];
    struct errmsg f;

    (void)snprintf(name, sizeof(name), "mkdir -p %s/a:5000 %s/b", dir, dir);
    assert_int_equal(system(name), 0);
    (void)snprintf(name, sizeof(name), "%s/a:5000/ca.crt", dir);
    write_file(name, "ROOT");
    (void)snprintf(name, sizeof(name), "%s/b/client.cert", dir);
    write_file(name, "CLIENT");
    assert_int_equal(registry_certificates_read(&config, "a:5000", &c, &f), 0);
    assert_true(slice_equal(buf_slice(&c.roots), slice_of_str("ROOT\n")));
    assert_string_equal(c.client, "");
    registry_certificates_deinit(&c);
    assert_int_equal(registry_certificates_read(&config, "b", &c, &f), ERR_INVALID);
    assert_non_null(strstr(f.text, "client.key"));
    assert_int_equal(registry_certificates_read(&config, "none", &c, &f), 0);
    assert_int_equal(c.roots.len, 0);
    registry_certificates_deinit(&c);
}

static int set_up(UNUSED void **state)
{
    if (mkdtemp(dir) == NULL)
        return -1;
    (void)snprintf(path, sizeof(path), "%s/registries.json", dir);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    char command[64];

    (void)snprintf(command, sizeof(command), "rm -r %s", dir);
    return system(command);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_missing_file_is_an_empty_one),
        cmocka_unit_test(test_mistakes_are_named_with_the_file),
        cmocka_unit_test(test_insecure_are_loopback_and_what_is_listed),
        cmocka_unit_test(test_certificates_are_those_of_the_host),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
