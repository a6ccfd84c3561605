/* What an inspection says about a container's configuration. */
#include <jansson.h>
#include <stdio.h>

#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/containers/json.h"
#include "tests/support/unit.h"

static const char image_config[] =
    "{\"config\":{\"Env\":[\"PATH=/bin\",\"A=image\",\"GONE=1\"],\"Entrypoint\":[\"/start\"],"
    "\"Cmd\":[\"serve\"],\"Labels\":{\"by\":\"image\",\"own\":\"image\"},"
    "\"ExposedPorts\":{\"80/tcp\":{}},\"WorkingDir\":\"/srv\",\"User\":\"web\"}}";

static void assert_member(const json_t *json, const char *name, const char *expected)
{
    char *text = json_dumps(json_object_get(json, name), JSON_ENCODE_ANY | JSON_COMPACT);

    assert_string_equal(text, expected);
    free(text);
}

static json_t *config_of(struct container_spec *spec)
{
    struct container_info info = { .spec = spec };
    struct image_info image = { .config = image_config };
    json_t *json = container_config_json(&info, &image);

    assert_non_null(json);
    return json;
}

TEST(test_what_is_not_asked_for_is_the_images)
{
    struct container_spec spec = { .image = (char[]){ "docker.io/library/web:1" } };
    json_t *json = config_of(&spec);

    assert_member(json, "Image", "\"web:1\"");
    assert_member(json, "Env", "[\"PATH=/bin\",\"A=image\",\"GONE=1\"]");
    assert_member(json, "Entrypoint", "[\"/start\"]");
    assert_member(json, "Cmd", "[\"serve\"]");
    assert_member(json, "ExposedPorts", "{\"80/tcp\":{}}");
    assert_member(json, "WorkingDir", "\"/srv\"");
    assert_member(json, "User", "\"web\"");
    json_decref(json);
}

TEST(test_what_is_asked_for_comes_before_the_images)
{
    struct container_spec spec = { .image = (char[]){ "web" }, .user = (char[]){ "me" } };
    json_t *json;

    assert_int_equal(str_list_append(&spec.env, "A=own"), 0);
    assert_int_equal(str_list_append(&spec.env, "GONE"), 0);
    assert_int_equal(str_list_append(&spec.command, "sh"), 0);
    assert_int_equal(str_map_set(&spec.labels, "own", "1"), 0);
    json = config_of(&spec);
    assert_member(json, "Env", "[\"PATH=/bin\",\"A=own\",\"GONE\"]");
    assert_member(json, "Entrypoint", "[\"sh\"]");
    assert_member(json, "Cmd", "null"); /* the image's would go to its own entrypoint */
    assert_member(json, "User", "\"me\"");
    assert_string_equal(json_string_value(json_object_get(json_object_get(json, "Labels"), "own")),
                        "1");
    assert_string_equal(json_string_value(json_object_get(json_object_get(json, "Labels"), "by")),
                        "image");
    json_decref(json);
    spec.image = spec.user = NULL;
    fields_deinit(&container_spec_type, &spec);
}

static bool has_member(const struct fields *type, const char *name)
{
    for (uint32_t i = 0; i < type->count; i++) {
        if (strcmp(type->rows[i].name, name) == 0)
            return true;
    }
    return false;
}

static void assert_carried_except(const struct fields *type, const char *translated)
{
    for (uint32_t i = 0; i < type->count; i++) {
        const char *name = type->rows[i].name;
        char word[64];

        (void)snprintf(word, sizeof(word), " %s ", name);
        if (strstr(translated, word) != NULL || has_member(&container_spec_type, name))
            continue;
        if (type != &create_host_type || (!has_member(&container_limits_type, name) &&
                                          !has_member(&container_access_type, name)))
            fail_msg("struct container_spec has no member %s", name);
    }
}

/* A member with a name of its own would be accepted and then ignored. */
TEST(test_each_member_is_carried_by_its_name_or_translated)
{
    assert_carried_except(&container_create_type, " stop_seconds host volumes ");
    assert_carried_except(&create_host_type, " binds tmpfs log network_mode auto_remove "
                                             "extra_hosts security device_requests runtime "
                                             "masked_paths read_only_paths ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_not_asked_for_is_the_images),
        cmocka_unit_test(test_what_is_asked_for_comes_before_the_images),
        cmocka_unit_test(test_each_member_is_carried_by_its_name_or_translated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
