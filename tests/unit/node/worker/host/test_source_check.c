/* What a check finds of paths and servers. */
#include <arpa/inet.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/worker/host/source_check.h"
#include "tests/support/unit.h"

/* Returns whether the source has no data. */
static bool expect(const char *name, enum source_state state, const char *server)
{
    struct source_check *c = source_check_begin(name);
    bool has_no_data;

    assert_non_null(c);
    while (source_check_result(c) == NULL)
        (void)sched_yield();
    assert_string_equal(source_check_result(c)->name, name);
    assert_int_equal(source_check_result(c)->state, state);
    assert_string_equal(source_check_result(c)->server, server);
    assert_false(source_check_result(c)->is_shared);
    has_no_data = source_check_result(c)->has_no_data;
    source_check_free(c);
    return has_no_data;
}

TEST(test_a_path_is_missing_empty_a_folder_or_a_file)
{
    char dir[] = "/tmp/shoal-source.XXXXXX";

    assert_non_null(mkdtemp(dir));
    expect(dir, SOURCE_EMPTY, "");
    expect(path_of("%s/link", dir).text, SOURCE_MISSING, "");
    assert_int_equal(mkfifo(path_of("%s/pipe", dir).text, 0600), 0);
    assert_int_equal(mkdir(path_of("%s/empty", dir).text, 0700), 0);
    assert_true(expect(dir, SOURCE_FOLDER, ""));
    assert_int_equal(rmdir(path_of("%s/empty", dir).text), 0);
    assert_int_equal(symlink("/dev/null", path_of("%s/link", dir).text), 0);
    assert_false(expect(dir, SOURCE_FOLDER, ""));
    assert_true(expect(path_of("%s/link", dir).text, SOURCE_FILE, ""));
    assert_false(expect("/proc/self/exe", SOURCE_FILE, ""));
    assert_int_equal(unlink(path_of("%s/pipe", dir).text), 0);
    assert_int_equal(unlink(path_of("%s/link", dir).text), 0);
    assert_int_equal(rmdir(dir), 0);
    expect("vendor.example/none=0", SOURCE_MISSING, "");
}

TEST(test_network_and_cluster_file_systems_are_shared)
{
    static const char *const shared[] = { "nfs4",     "cifs",           "fuse.glusterfs",
                                          "ceph",     "fuse.ceph-fuse", "ocfs2",
                                          "gfs2",     "lustre",         "9p",
                                          "virtiofs", "fuse.sshfs" };
    static const char *const local[] = { "ext4",    "xfs",           "btrfs", "zfs",
                                         "tmpfs",   "overlay",       "nfsd",  "fuse",
                                         "fuseblk", "fuse.mergerfs", "fuse.", "" };

    for (size_t i = 0; i < ARRAY_LEN(shared); i++)
        assert_true(source_type_is_shared(shared[i]));
    for (size_t i = 0; i < ARRAY_LEN(local); i++)
        assert_false(source_type_is_shared(local[i]));
}

TEST(test_a_server_must_accept_a_connection)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t len = sizeof(address);
    struct path name;

    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    name = path_of("%u 127.0.0.1", ntohs(address.sin_port));
    expect(name.text, SOURCE_MISSING, "127.0.0.1");
    assert_int_equal(listen(fd, 1), 0);
    expect(name.text, SOURCE_SERVER, "127.0.0.1");
    fd_close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_path_is_missing_empty_a_folder_or_a_file),
        cmocka_unit_test(test_network_and_cluster_file_systems_are_shared),
        cmocka_unit_test(test_a_server_must_accept_a_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
