/* The files of an installation are on disk before the file that says there is one. */
#include <stdlib.h>

#include "node/daemon/maintenance/machine.h"
#include "node/daemon/maintenance/package_cache/package_cache.h"
#include "tests/support/flushes.h"

TEST(test_a_job_exists_only_with_all_its_files)
{
    const struct path top = in_top("");
    char name[] = "shoal_99.0.0~debian12_amd64.deb";
    char digest[] =
        "sha256:6b86b273ff34fce19d6b804eff5a3f5747ada4eaa22f1d49c01e52ddb7875b4b"; /* of "1" */
    struct maintenance_file file = { .name = name, .digest = digest };
    struct maintenance_command command = { .run = { "a000000000000000000000000" }, .file = &file };
    struct machine m = { .state_dir = top.text, .is_service = true };
    struct errmsg why;

    assert_int_equal(setenv("PATH", top.text, 1), 0); /* so that no installer can start */
    assert_int_equal(package_cache_put(top.text, &file, slice_of_str("1"), &why), 0);
    expect_saved("*", name);
    assert_int_equal(machine_install(&m, &command, /*is_proven=*/false, &why), COMMAND_FAILED);
    expect_flush("create */new/*.deb", "flush */new", "rename * */run");
    expect_saved("job", "shoal-install");
    expect_saved("job", "guard.sh");
    expect_saved("job", "run");
    expect_saved("job", "result");

    command.run.text[0] = 'b';
    assert_int_equal(machine_install(&m, &command, /*is_proven=*/false, &why), COMMAND_FAILED);
    expect_flush("remove */run", "flush */job", "remove */guard.sh");
    assert_int_equal(file_rename("upgrade/job/result", "result"), 0);
    assert_int_equal(machine_install(&m, &command, /*is_proven=*/true, &why), COMMAND_PENDING);
    expect_saved("job", "confirmed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_job_exists_only_with_all_its_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
