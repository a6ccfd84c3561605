/* Which missing paths are surely new. */
#include <stdlib.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/worker/peer/absent_path.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

TEST(test_a_path_is_absent_only_if_no_mount_could_supply_it)
{
    static const char *const dirs[] = { "etc",       "proc/self", "srv",         "mnt/disk",
                                        "mnt/nas/a", "tank",      "opt/app/old", "listed/stray" };
    static const struct {
        const char *path;
        enum path_presence expected;
    } rows[] = {
        { "/srv/app/data", PATH_IS_ABSENT }, { "/opt/app/new", PATH_IS_ABSENT },
        { "/volume1/x", PATH_IS_ABSENT },    { "/mnt/disk/x", PATH_IS_ABSENT },
        { "/opt/app/old", PATH_MAY_EXIST },  { "/opt/app", PATH_MAY_EXIST },
        { "/mnt/usb/x", PATH_IS_AWAY },      { "/mnt/nas/x", PATH_MAY_EXIST },
        { "/tank/x", PATH_IS_AWAY },         { "/listed/x", PATH_IS_AWAY },
        { "/unmade/x", PATH_IS_AWAY },       { "/link/x", PATH_MAY_EXIST },
        { "relative", PATH_MAY_EXIST },      { "/", PATH_MAY_EXIST },
    };
    char root[] = "/tmp/shoal-absent.XXXXXX";

    assert_non_null(mkdtemp(root));
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        assert_int_equal(dir_make(path_of("%s/%s", root, dirs[i]).text, 0755), 0);
    assert_int_equal(symlink("gone", path_of("%s/link", root).text), 0);
    assert_int_equal(file_write(path_of("%s/etc/fstab", root).text,
                                slice_of_str("/dev/b /mnt/disk ext4 rw 0 0\n"
                                             "/dev/c /listed/ ext4 nofail 0 0\n"
                                             "nas:/y /unmade nfs rw 0 0\n"),
                                0644),
                     0);
    assert_int_equal(file_write(path_of("%s/proc/self/mounts", root).text,
                                slice_of_str("/dev/b /mnt/disk ext4 rw 0 0\n"
                                             "nas:/x /mnt/nas nfs4 rw 0 0\n"),
                                0644),
                     0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        print_message("  %s\n", rows[i].path);
        assert_int_equal(path_presence(root, rows[i].path), rows[i].expected);
    }
    assert_int_equal(tree_remove(root), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_path_is_absent_only_if_no_mount_could_supply_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
