/* A node finds Docker's data by the names of volumes, and leaves it as it is. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/unconst.h"
#include "node/worker/peer/docker_volumes.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

#define VOLUMES "/var/lib/docker/volumes"

static char root[32];
static struct docker_volumes found;

static void put(const char *dir, const char *name, const char *text)
{
    const struct timespec old[2] = { { .tv_sec = 1000 }, { .tv_sec = 1000 } };
    const struct path file = path_of("%s%s/%s", root, dir, name);

    assert_int_equal(dir_make(path_of("%s%s", root, dir).text, 0700), 0);
    assert_int_equal(file_write(file.text, slice_of_str(text), 0600), 0);
    assert_int_equal(utimensat(AT_FDCWD, file.text, old, 0), 0);
    assert_int_equal(utimensat(AT_FDCWD, path_of("%s%s", root, dir).text, old, 0), 0);
}

static size_t look(const char *name, mono_ns deadline)
{
    char *names[] = { unconst(name) };

    fields_deinit(&docker_volumes_type, &found);
    assert_int_equal(docker_volumes_read(root, root,
                                         &(struct docker_question){ .names = { names, 1 } },
                                         deadline, &found),
                     0);
    return found.list.count;
}

static int set_up(UNUSED void **state)
{
    (void)snprintf(root, sizeof(root), "/tmp/shoal-docker.XXXXXX");
    return mkdtemp(root) == NULL;
}

static int tear_down(UNUSED void **state)
{
    fields_deinit(&docker_volumes_type, &found);
    return tree_remove(root);
}

TEST(test_a_volume_is_measured_without_a_trace)
{
    struct stat st;

    assert_int_equal(look("db", UINT64_MAX), 0);
    put(VOLUMES "/db/_data/base", "rows", "1");
    put(VOLUMES "/db/_data", "version", "15");
    assert_int_equal(look("db", UINT64_MAX), 1);
    assert_string_equal(found.list.items[0].name, "db");
    assert_true(found.list.items[0].size > 0);
    assert_int_equal(found.list.items[0].written_at, 1000 * NS_PER_S);
    assert_false(found.list.items[0].is_partial);
    assert_int_equal(stat(path_of("%s" VOLUMES "/db/_data/base", root).text, &st), 0);
    assert_int_equal(st.st_atime, 1000);
    assert_int_equal(look("db", 0), 1);
    assert_true(found.list.items[0].is_partial);
}

TEST(test_an_empty_volume_and_a_path_are_not_reported)
{
    assert_int_equal(dir_make(path_of("%s" VOLUMES "/empty/_data", root).text, 0700), 0);
    put("/var/lib/docker/_data", "file", "1");
    assert_int_equal(look("empty", UINT64_MAX), 0);
    assert_int_equal(look("..", UINT64_MAX), 0);
    assert_int_equal(look("empty/../..", UINT64_MAX), 0);
}

TEST(test_the_settings_of_docker_say_where_its_data_is)
{
    put("/big/volumes/db/_data", "rows", "1");
    put("/etc/docker", "daemon.json", "{\"data-root\": \"/big\"");
    assert_int_equal(look("db", UINT64_MAX), 0);
    put("/etc/docker", "daemon.json", "{\"data-root\": \"/big\"}");
    assert_int_equal(look("db", UINT64_MAX), 1);
}

TEST(test_the_answer_names_the_volumes_that_shoal_has_on_the_node)
{
    assert_int_equal(look("db", MONO_NEVER) + found.of_shoal.count, 0);
    assert_int_equal(dir_make(path_of("%s/runtime/volumes/db/_data", root).text, 0700), 0);
    assert_int_equal(look("db", MONO_NEVER), 0);
    assert_true(str_list_has(&found.of_shoal, "db"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_the_answer_names_the_volumes_that_shoal_has_on_the_node, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_volume_is_measured_without_a_trace, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_an_empty_volume_and_a_path_are_not_reported, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_the_settings_of_docker_say_where_its_data_is, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
