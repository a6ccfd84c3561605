/* A backup says when it cannot record all the symbolic links that restic loses. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/worker/storage/backup/links.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

static struct path dir;

static int set_up(UNUSED void **state)
{
    dir = path_of("/tmp/shoal-links.XXXXXX");
    return mkdtemp(dir.text) == NULL ? -1 : dir_make(path_of("%s/data", dir.text).text, 0700);
}

static int tear_down(UNUSED void **state)
{
    return tree_remove(dir.text);
}

/* Adds links whose targets are 1 KiB of Latin-1. */
static int save_with(int first, int count)
{
    static const atomic_bool is_cancelled;
    const struct volume_sync sync = { .copy_id = { "aaaaaaaaaaaaaaaaaaaaaaaaa" } };
    char target[KIB] = "";
    struct buf labels;

    memset(target, 0xe9, sizeof(target) - 1);
    for (int i = first; i < first + count; i++)
        assert_int_equal(symlink(target, path_of("%s/data/%d", dir.text, i).text), 0);
    buf_init(&labels, KIB);
    assert_int_equal(fields_encode(&volume_sync_type, &sync, &labels, NULL), 0);
    assert_int_equal(file_write(path_of("%s/labels", dir.text).text, buf_slice(&labels), 0600), 0);
    buf_deinit(&labels);
    return links_save(dir.text, &is_cancelled);
}

TEST(test_links_beyond_the_limit_are_not_left_out_in_silence)
{
    assert_int_equal(save_with(0, 400), 0);
    assert_int_equal(save_with(400, 200), LINKS_LEFT_OUT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_links_beyond_the_limit_are_not_left_out_in_silence,
                                        set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
