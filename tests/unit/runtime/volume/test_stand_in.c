/* A stand-in lists a removed volume's image, and only its removal lets that image be deleted. */
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/host/tree.h"
#include "runtime/volume/mirrored.h"
#include "tests/support/unit.h"

#define IMAGE MIRRORS_DIR "/id"
#define DATA  "v/_data"

static struct errmsg why;
static struct path top;

static void write_empty(const char *path)
{
    assert_int_equal(file_write(path, slice_of("", 0), 0600), 0);
}

static int begin(UNUSED void **state)
{
    top = path_of("/tmp/shoal-stand-in.XXXXXX");
    assert_non_null(mkdtemp(top.text));
    assert_int_equal(chdir(top.text), 0);
    assert_int_equal(dir_make(IMAGE, 0700), 0);
    write_empty(IMAGE "/" MIRROR_REMOVED);
    return mirrored_set_stand_in(DATA, "id");
}

static int end(UNUSED void **state)
{
    return chdir("/") < 0 ? -1 : tree_remove(top.text);
}

TEST(test_it_is_refused_until_it_has_files_also_when_the_image_has_gone)
{
    assert_int_equal(unlink(IMAGE "/" MIRROR_REMOVED) | rmdir(IMAGE), 0);
    assert_int_equal(mirrored_check(DATA, &why), ERR_UNAVAILABLE);
    write_empty(DATA "/file");
    assert_int_equal(mirrored_check(DATA, &why), 0);
}

TEST(test_only_the_removal_of_a_stand_in_dismisses_the_image)
{
    assert_int_equal(dir_make("w/_data", 0700), 0);
    assert_int_equal(mirrored_set("w/_data", "id"), 0);
    assert_int_equal(mirrored_note_removal("w/_data"), 0);
    assert_false(mirrored_is_dismissed(IMAGE));
    assert_int_equal(mirrored_note_removal(DATA), 0);
    assert_true(mirrored_is_dismissed(IMAGE));
}

TEST(test_an_image_that_is_in_service_again_is_not_dismissed)
{
    assert_int_equal(unlink(IMAGE "/" MIRROR_REMOVED), 0);
    assert_int_equal(mirrored_note_removal(DATA), 0);
    assert_int_equal(access(IMAGE "/" MIRROR_REMOVED, F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_it_is_refused_until_it_has_files_also_when_the_image_has_gone, begin, end),
        cmocka_unit_test_setup_teardown(test_only_the_removal_of_a_stand_in_dismisses_the_image,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_an_image_that_is_in_service_again_is_not_dismissed,
                                        begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
