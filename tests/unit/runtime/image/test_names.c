/* What images are called, what manifests hold, what registries ask for. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "runtime/image/manifest.h"
#include "runtime/image/registry.h"
#include "tests/support/unit.h"

#define HEX64 "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(test_references_are_completed_as_docker_does)
{
    static const struct {
        const char *text, *full; /* NULL: refused */
    } cases[] = {
        { "web", "docker.io/library/web:latest" },
        { "web:1.2", "docker.io/library/web:1.2" },
        { "team/web", "docker.io/team/web:latest" },
        { "localhost/web", "localhost/web:latest" },
        { "host:5000/a/b_c/d__e.f:tag", "host:5000/a/b_c/d__e.f:tag" },
        { "[::1]:5000/web", "[::1]:5000/web:latest" },
        { "web@sha256:" HEX64, "docker.io/library/web@sha256:" HEX64 },
        { "web:1@sha256:" HEX64, "docker.io/library/web@sha256:" HEX64 },
        { "index.docker.io/web", "docker.io/library/web:latest" },
        { "", NULL },
        { "Web", NULL },
        { "web:", NULL },
        { "web:-x", NULL },
        { "web@sha256:123", NULL },
        { "a//b", NULL },
        { "../etc", NULL },
        { "web tag", NULL },
        { "a___b", NULL },
        { "-web", NULL },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char full[REFERENCE_TEXT_MAX];
        struct reference r;
        struct errmsg f;
        int rc = reference_parse(cases[i].text, &r, &f);

        print_message("  \"%s\"\n", cases[i].text);
        assert_int_equal(rc, cases[i].full == NULL ? ERR_INVALID : 0);
        if (rc < 0)
            continue;
        reference_format(&r, full);
        assert_string_equal(full, cases[i].full);
    }
}

#define CONFIG      "\"config\":{\"digest\":\"sha256:" HEX64 "\",\"size\":5}"
#define LAYER(type) "{\"mediaType\":\"" type "\",\"digest\":\"sha256:" HEX64 "\",\"size\":7}"

/* All others get credentials over HTTPS only. */
TEST(test_which_registries_are_on_this_machine)
{
    static const struct {
        const char *registry;
        bool is_local;
    } cases[] = {
        { "localhost", true },
        { "localhost:5000", true },
        { "127.0.0.1:5000", true },
        { "127.1.2.3", true },
        { "[::1]:5000", true },
        { "127.example.com", false },
        { "127.0.0.1.example.com", false },
        { "localhost.example.com", false },
        { "10.0.0.1:5000", false },
        { "[::1", false },
        { "[::10]", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct reference r = { 0 };

        (void)snprintf(r.registry, sizeof(r.registry), "%s", cases[i].registry);
        assert_int_equal(reference_is_local(r.registry), cases[i].is_local);
    }
}

TEST(test_manifests_are_checked_whole)
{
    static const struct {
        const char *why, *text;
        int err;
    } cases[] = {
        { "an image",
          "{\"schemaVersion\":2," CONFIG ",\"layers\":[" LAYER(MEDIA_OCI_LAYER "+gzip") "]}", 0 },
        { "an index", "{\"schemaVersion\":2,\"manifests\":[" LAYER("x") "]}", 0 },
        { "both", "{\"schemaVersion\":2," CONFIG ",\"manifests\":[" LAYER("x") "]}",
          ERR_MALFORMED },
        { "neither", "{\"schemaVersion\":2}", ERR_MALFORMED },
        { "schema 1", "{\"schemaVersion\":1,\"fsLayers\":[]}", ERR_UNSUPPORTED },
        { "a layer that is elsewhere",
          "{\"schemaVersion\":2," CONFIG
          ",\"layers\":[" LAYER("application/vnd.example.artifact") "]}",
          ERR_UNSUPPORTED },
        { "a digest that is a path",
          "{\"schemaVersion\":2,\"config\":{\"digest\":\"sha256:../../../../../../../../../../../"
          "../"
          "../../../../../../../../etc/x\",\"size\":5}}",
          ERR_MALFORMED },
        { "no JSON", "]", ERR_MALFORMED },
        { "cut off", "{\"schemaVersion\":2," CONFIG, ERR_MALFORMED },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct manifest m;
        struct errmsg f = { "" };
        int rc = manifest_parse(slice_of_str(cases[i].text), &m, &f);

        print_message("  %s: %s\n", cases[i].why, f.text);
        assert_int_equal(rc, cases[i].err);
        if (rc == 0)
            fields_deinit(&manifest_type, &m);
    }
}

TEST(test_index_gives_the_manifest_of_the_platform)
{
    static const char text[] =
        "{\"schemaVersion\":2,\"manifests\":["
        "{\"digest\":\"sha256:" HEX64 "\",\"size\":1,\"platform\":{\"os\":\"linux\","
        "\"architecture\":\"arm64\",\"variant\":\"v7\"}},"
        "{\"digest\":\"sha256:" HEX64 "\",\"size\":2,\"platform\":{\"os\":\"linux\","
        "\"architecture\":\"arm64\",\"variant\":\"v8\"}},"
        "{\"digest\":\"sha256:" HEX64
        "\",\"size\":3,\"platform\":{\"os\":\"unknown\",\"architecture\":\"unknown\"}}]}";
    char os[] = "linux", arm[] = "arm64", v8[] = "v8", v9[] = "v9", s390[] = "s390x";
    const struct image_platform exact = { arm, os, v8 }, near = { arm, os, v9 },
                                none = { s390, os, NULL };
    struct manifest m;
    struct errmsg f;

    assert_int_equal(manifest_parse(slice_of_str(text), &m, &f), 0);
    assert_int_equal(manifest_choose(&m, &exact)->size, 2);
    assert_int_equal(manifest_choose(&m, &near)->size, 1);
    assert_null(manifest_choose(&m, &none));
    fields_deinit(&manifest_type, &m);
}

TEST(test_32_bit_images_run_on_64_bit_hosts)
{
    static const char text[] =
        "{\"schemaVersion\":2,\"manifests\":["
        "{\"digest\":\"sha256:" HEX64 "\",\"size\":1,\"platform\":{\"os\":\"linux\","
        "\"architecture\":\"arm\",\"variant\":\"v6\"}},"
        "{\"digest\":\"sha256:" HEX64 "\",\"size\":2,\"platform\":{\"os\":\"linux\","
        "\"architecture\":\"arm\",\"variant\":\"v7\"}},"
        "{\"digest\":\"sha256:" HEX64 "\",\"size\":3,\"platform\":{\"os\":\"linux\","
        "\"architecture\":\"386\"}}]}";
    char os[] = "linux", arm[] = "arm64", v8[] = "v8", amd[] = "amd64", risc[] = "riscv64";
    struct manifest m;
    struct errmsg f;

    assert_int_equal(manifest_parse(slice_of_str(text), &m, &f), 0);
    assert_int_equal(manifest_choose(&m, &(struct image_platform){ arm, os, v8 })->size, 2);
    assert_int_equal(manifest_choose(&m, &(struct image_platform){ amd, os, NULL })->size, 3);
    assert_null(manifest_choose(&m, &(struct image_platform){ risc, os, NULL }));
    fields_deinit(&manifest_type, &m);
}

TEST(test_challenges)
{
    struct auth_challenge c = { 0 };

    registry_parse_challenge(
        slice_of_str(
            " Bearer "
            "realm=\"https://auth.test/token\",service=\"reg\",scope=\"repository:a/b:pull,push\""),
        &c);
    assert_true(c.is_bearer);
    assert_string_equal(c.realm, "https://auth.test/token");
    assert_string_equal(c.service, "reg");
    assert_string_equal(c.scope, "repository:a/b:pull,push");
    memset(&c, 0, sizeof(c));
    registry_parse_challenge(slice_of_str("Basic realm=x"), &c);
    assert_true(c.is_basic);
    memset(&c, 0, sizeof(c));
    registry_parse_challenge(slice_of_str("Bearer realm=\"unclosed"), &c);
    assert_string_equal(c.realm, "unclosed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_references_are_completed_as_docker_does),
        cmocka_unit_test(test_which_registries_are_on_this_machine),
        cmocka_unit_test(test_manifests_are_checked_whole),
        cmocka_unit_test(test_index_gives_the_manifest_of_the_platform),
        cmocka_unit_test(test_32_bit_images_run_on_64_bit_hosts),
        cmocka_unit_test(test_challenges),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
