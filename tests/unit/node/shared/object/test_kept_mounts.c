/* A spec from before a conversion gets the volumes that have the service's data now. */
#include <jansson.h>
#include <stdio.h>

#include "node/shared/object/image_volumes.h"
#include "node/shared/object/kept_mounts.h"
#include "node/shared/object/project_files.h"
#include "tests/support/unit.h"

/* `mounts` are words of the form TARGET=SOURCE. A source that begins with a slash is a bind, and one
 * that ends with "_dir" is the volume of a project's path. */
static json_t *container_of(const char *mounts)
{
    json_auto_t *files = json_array();
    json_t *list = json_array();
    char target[32], source[32], text[512] = "";

    for (int len; sscanf(mounts, " %31[^=]=%31s%n", target, source, &len) == 2; mounts += len) {
        json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "Type",
                                              source[0] == '/' ? "bind" : "volume", "Source",
                                              source, "Target", target));
        if (strstr(source, "_dir") != NULL)
            json_array_append_new(files, json_pack("{s:s, s:s, s:s}", "Target", target, "Path",
                                                   "./p", "Use", "data"));
    }
    (void)json_dumpb(files, text, sizeof(text) - 1, JSON_COMPACT);
    return json_pack("{s:s, s:o, s:{s:s}}", "Image", "i", "Mounts", list, "Labels", LABEL_FILES,
                     text);
}

static struct service_spec spec_of(const char *mounts, bool is_compose, bool is_sidecar)
{
    json_auto_t *sidecars =
                    json_pack("[{s:s, s:o}]", "Name", "a", "ContainerSpec", container_of(mounts)),
                *json = json_pack("{s:{s:o}}", "TaskTemplate", "ContainerSpec",
                                  container_of(is_sidecar ? "" : mounts));
    struct service_spec spec;
    char text[2048] = "";

    (void)json_dumpb(sidecars, text, sizeof(text) - 1, JSON_COMPACT);
    assert_int_equal(fields_from_json(&service_spec_type, json, 0, &spec, &(struct errmsg){ "" }),
                     0);
    if (is_sidecar)
        assert_int_equal(str_map_set(&spec.task.container->labels, LABEL_SIDECARS, text), 0);
    if (is_compose)
        assert_int_equal(str_map_set(&spec.labels, LABEL_STACK_READING, "compose"), 0);
    return spec;
}

static void assert_mounts(const struct task_container *c, const char *expected)
{
    struct project_file_list files;
    size_t of_project = 0;
    char text[256] = "";

    for (size_t i = 0; i < c->mounts.count; i++) {
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s=%s",
                       i == 0 ? "" : " ", c->mounts.items[i].target, c->mounts.items[i].source);
        of_project += strstr(c->mounts.items[i].source, "_dir") != NULL;
    }
    assert_string_equal(text, expected);
    assert_int_equal(project_files_read(c, &files, &(struct errmsg){ "" }), 0);
    assert_int_equal(files.count, of_project);
    project_files_clear(&files);
}

TEST(test_only_the_volumes_of_a_conversion_are_carried)
{
    static const struct {
        const char *present, *earlier;
        bool was_compose;
        const char *expected; /* NULL: as `earlier` */
    } rows[] = {
        { "/a=s_dir", "/a/=/srv /b=/etc", false, "/a=s_dir /b=/etc" },
        { "/a=s_dir /b=t_dir", "/a=/srv /b=t_dir", true, "/a=s_dir /b=t_dir" },
        { "/a=s_dir /a/in=t_dir /ab=u_dir", "/a=/srv", false, "/a=s_dir /a/in=t_dir" },
        { "/a=s_db-a_volume", "", false, "/a=s_db-a_volume" },
        { "/a=s_db-a_volume", "", true, NULL },
        { "/a=s_db-a_volume", "/a=named", false, NULL },
        { "/a=named", "/a=/srv", false, NULL },
        { "/a=s_dir", "/a=named", true, NULL },
        { "/a=s_dir", "/b=/srv", false, NULL },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        const bool is_sidecar = i % 2 == 1, changes = rows[i / 2].expected != NULL;
        struct service_spec present = spec_of(rows[i / 2].present, true, is_sidecar),
                            earlier =
                                spec_of(rows[i / 2].earlier, rows[i / 2].was_compose, is_sidecar);
        struct errmsg why = { "" };
        struct sidecar_list sidecars;

        assert_int_equal(kept_mounts_carry(&present, &earlier, &why) > 0, changes);
        assert_int_equal(sidecars_read(&earlier.task, &sidecars, &why), 0);
        assert_mounts(is_sidecar ? &sidecars.items[0].container : earlier.task.container,
                      changes ? rows[i / 2].expected : rows[i / 2].earlier);
        assert_int_equal(service_is_read_as_compose(&earlier), changes || rows[i / 2].was_compose);
        assert_int_equal(kept_mounts_carry(&present, &earlier, &why), 0);
        sidecars_clear(&sidecars);
        fields_deinit(&service_spec_type, &present);
        fields_deinit(&service_spec_type, &earlier);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_volumes_of_a_conversion_are_carried),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
