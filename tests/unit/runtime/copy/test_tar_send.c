/* A file that changes while it is packed. */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "runtime/copy/tar.h"
#include "tests/support/unit.h"

struct change {
    int file, reader;
    off_t len;
};

/* The channel asks this before each piece that it sends. */
static bool change_file(void *arg)
{
    const struct change *c = arg;
    static uint8_t sent[MIB];

    assert_int_equal(ftruncate(c->file, c->len), 0);
    (void)recv(c->reader, sent, sizeof(sent), MSG_DONTWAIT);
    return false;
}

static int send_while_resized(off_t len, struct errmsg *why)
{
    struct change c = { .file = memfd_create("rows", MFD_CLOEXEC), .len = len };
    int fds[2], rc;

    assert_int_equal(ftruncate(c.file, MIB), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    c.reader = fds[1];
    rc = tar_send(c.file, "rows",
                  &(struct channel){ .socket = fds[0], .is_cancelled = change_file, .arg = &c },
                  why);
    fd_close(fds[0]);
    fd_close(fds[1]);
    fd_close(c.file);
    return rc;
}

TEST(test_a_file_may_grow_but_is_never_filled_with_zeros)
{
    struct errmsg why;

    assert_int_equal(send_while_resized(2 * MIB, &why), 0);
    assert_int_equal(send_while_resized(MIB / 2, &why), ERR_CONFLICT);
    assert_string_equal(why.text, "rows became shorter while it was read; repeat the copy");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_may_grow_but_is_never_filled_with_zeros),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
