/* Any packets, into an empty directory and into what they have left; then to a sender. Nothing appears beside it. */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "node/daemon/api/buildkit/files.h"
#include "runtime/host/tree.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void run(struct files *f, struct slice frames)
{
    if (files_step(f, slice_of("", 0)) == 0 && files_step(f, frames) == 0)
        CHECK(!f->is_complete || f->out.len > 0);
    files_free(f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char outer[] = "/tmp/shoal-fuzz-XXXXXX";
    struct path root;
    int fd;

    CHECK(mkdtemp(outer) != NULL);
    root = path_of("%s/root", outer);
    CHECK(mkdir(root.text, 0700) == 0);
    fd = open(root.text, O_RDONLY | O_CLOEXEC);
    run(files_receiver(fd, (struct files_reuse){ .is_allowed = true, .small_resent = 1 }),
        slice_of(data, len));
    run(files_receiver(fd, (struct files_reuse){ .is_allowed = true, .small_resent = 1 }),
        slice_of(data + len / 2, len - len / 2));
    run(files_sender(fd), slice_of(data + len / 2, len - len / 2));
    fd_close(fd);
    CHECK(tree_remove(root.text) == 0 && rmdir(outer) == 0);
    return 0;
}
