/* A client recognises the volumes that a restore has mounted in place of folders. */
#include "node/shared/object/saved_folders.h"
#include "tests/support/unit.h"

#define OF_SRV "s_srv_folder-7556e86b"

TEST(test_a_volume_stands_only_for_what_it_was_saved_from)
{
    static const struct {
        const char *volume, *source;
        bool does;
    } rows[] = {
        { OF_SRV, "/srv", true },     { OF_SRV, "/srv/", true },
        { OF_SRV, "/srv/a/b", true }, { OF_SRV ".on-h2", "/srv", true },
        { OF_SRV, "/srv2", false },   { OF_SRV, "/x/srv", false },
        { OF_SRV, "", false },        { "m.on-h2", "m", true },
        { "m", "m", false },          { "mm.on-h2", "m", false },
    };

    assert_true(folder_is_volume_name(OF_SRV) && !folder_is_volume_name("s_my_folder-old"));
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (restored_stands_for("s", rows[i].volume, rows[i].source) != rows[i].does)
            fail_msg("%s for %s", rows[i].volume, rows[i].source);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_volume_stands_only_for_what_it_was_saved_from),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
