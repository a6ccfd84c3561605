/* Any bytes as an outline: reading it to its end gives the blob or an error. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "base/unconst.h"
#include "runtime/host/tree.h"
#include "runtime/image/outline.h"

#define BLOB "headcontentstail"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static char root[] = "/tmp/shoal-fuzz-outline-XXXXXX";

static void remove_root(void)
{
    IGNORE(tree_remove(root));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static int root_fd = -1;
    FILE *file = len == 0 ? NULL : fmemopen(unconst(data), len, "r");
    struct outline_head head;
    uint8_t bytes[4096];

    if (file == NULL)
        return 0;
    if (root_fd < 0) {
        CHECK(mkdtemp(root) != NULL);
        (void)atexit(remove_root);
        CHECK(file_write(path_of("%s/file", root).text, slice_of_str("contents"), 0600) == 0);
        root_fd = open(root, O_PATH | O_CLOEXEC);
    }
    if (outline_read_head(file, &head) == 0 && head.size <= sizeof(bytes)) {
        struct outline_reader r = { .file = file,
                                    .root_fd = root_fd,
                                    .size = head.size,
                                    .digest = digest_of(slice_of_str(BLOB)) };

        outline_rewind(&r);
        if (outline_read(&r, bytes, (size_t)head.size) == 0)
            CHECK(head.size == strlen(BLOB) && memcmp(bytes, BLOB, strlen(BLOB)) == 0);
        outline_rewind(&r);
    }
    (void)fclose(file);
    return 0;
}
