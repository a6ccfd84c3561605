/* What the guard does with a lease that has ended. A plain file stands for the container's freezer. */
#include "mirror/guard.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "tests/support/unit.h"

static void put(const char *dir, const char *name, struct slice bytes)
{
    assert_int_equal(file_write(path_of("%s/%s", dir, name).text, bytes, 0700), 0);
}

/* A script stands for `sync`. It notes the freezer's state, and then ends the guard by removing the leases. */
TEST(test_the_writer_of_a_share_is_frozen_and_then_its_writes_are_flushed)
{
    static const char *const names[] = { "cgroup.freeze", "fenced", "sync", "seen" };
    char dir[] = "/tmp/shoal-guard.XXXXXX", seen[8] = "";
    struct path freezer, mark;
    struct held_lease ended = { .number = 1, .share_until = 1 };
    struct fence fence;
    struct buf bytes;
    int status;
    pid_t guard;

    assert_non_null(mkdtemp(dir));
    freezer = path_of("%s/cgroup.freeze", dir);
    mark = path_of("%s/fenced", dir);
    fence = (struct fence){ freezer.text, mark.text };
    ended.fences = (struct fence_list){ &fence, 1 };
    buf_init(&bytes, KIB);
    assert_int_equal(
        fields_encode(&leases_type, &(struct leases){ { &ended, 1 } }, &bytes, &(struct errmsg){}),
        0);
    put(dir, LEASES_FILE, buf_slice(&bytes));
    buf_deinit(&bytes);
    put(dir, "cgroup.freeze", slice_of_str("0"));
    put(dir, "sync",
        slice_of_str(
            path_of("#!/bin/sh\ncd %s; cat cgroup.freeze >seen; rm " LEASES_FILE "\n", dir).text));

    guard = fork();
    if (guard == 0) {
        (void)alarm(30);
        if (setenv("PATH", path_of("%s:/usr/bin:/bin", dir).text, 1) < 0 ||
            dup2(open(dir, O_RDONLY | O_CLOEXEC), GUARD_DIR_FD) < 0)
            _exit(1);
        guard_leases();
        _exit(0);
    }
    assert_int_equal(waitpid(guard, &status, 0), guard);
    assert_int_equal(status, 0);
    assert_true(file_read_text(path_of("%s/seen", dir).text, seen, sizeof(seen)) >= 0);
    assert_string_equal(seen, "1");
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(unlink(path_of("%s/%s", dir, names[i]).text), 0);
    assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_writer_of_a_share_is_frozen_and_then_its_writes_are_flushed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
