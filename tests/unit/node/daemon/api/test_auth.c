/* Credentials by registry, as builds send them. */
#include <sodium.h>

#include "node/daemon/api/images/auth.h"
#include "tests/support/unit.h"

TEST(test_a_registry_gets_only_its_own_credentials)
{
    static const char config[] =
        "{\"https://index.docker.io/v1/"
        "\":{\"username\":\"hub\"},\"r.example:5000\":{\"username\":\"own\"}}";
    static const char *const cases[][2] = { { "team/web", "hub" },
                                            { "r.example:5000/web", "own" },
                                            { "r.example/web", "" },
                                            { "r.example:500/web", "" },
                                            { "Wrong", "" } };
    char header[256];

    sodium_bin2base64(header, sizeof(header), (const uint8_t *)config, strlen(config),
                      sodium_base64_VARIANT_URLSAFE);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct registry_auth auth;
        json_t *held = auth_parse_config(header, cases[i][0], &auth);

        assert_string_equal(auth.username == NULL ? "" : auth.username, cases[i][1]);
        json_decref(held);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_registry_gets_only_its_own_credentials),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
