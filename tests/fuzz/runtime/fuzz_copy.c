/* Archives that are copied into a container: nothing appears next to its root. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "runtime/copy/tar.h"
#include "runtime/host/tree.h"
#include "tests/support/privileges.h"

#define STEPS_MAX 200 /* so that a compressed input cannot fill the disk */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static bool is_cancelled(void *steps)
{
    return ++*(int *)steps > STEPS_MAX;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char outer[] = "/tmp/shoal-fuzz-copy.XXXXXX";
    int fds[2], steps = 0;
    struct channel from = { .is_cancelled = is_cancelled, .arg = &steps };
    struct tar_target target = { .dir = "/" };
    struct path root;
    struct errmsg f;

    if (privileges_missing() != NULL)
        return 0; /* only root can remove what has any owner and mode */
    CHECK(mkdtemp(outer) != NULL);
    root = path_of("%s/root", outer);
    CHECK(dir_make(root.text, 0700) == 0);
    target.root_fd = open(root.text, O_PATH | O_CLOEXEC);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) == 0);
    CHECK(send(fds[1], data, len, MSG_DONTWAIT) >= 0);
    close(fds[1]);
    from.socket = fds[0];
    if (tar_receive(&target, &from, &f) < 0)
        CHECK(f.text[0] != '\0');
    close(fds[0]);
    close(target.root_fd);
    CHECK(tree_remove(root.text) == 0);
    CHECK(rmdir(outer) == 0);
    return 0;
}
