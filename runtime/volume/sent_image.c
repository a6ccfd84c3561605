/* Hashes a sent file, and reads the rules of an image of project files. */
#include "runtime/volume/sent_image.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/host/digest.h"
#include "runtime/spec/sent_compare.h"

#define RULES_LEN_MAX (256 * MIB)

static int open_for_reading(int path_fd)
{
    return open(path_of("/proc/self/fd/%d", path_fd).text, O_RDONLY | O_CLOEXEC);
}

static int digest_file(int path_fd, struct digest_state *state, bool *out_is_binary)
{
    const int fd = open_for_reading(path_fd);
    uint8_t piece[16 * KIB];
    ssize_t n = -1;
    int rc;

    for (bool is_start = true; fd >= 0 && (n = read(fd, piece, sizeof(piece))) > 0;
         is_start = false) {
        if (is_start)
            *out_is_binary = sent_is_binary(slice_of(piece, MIN((size_t)n, SENT_START_LEN)));
        digest_update(state, slice_of(piece, (size_t)n));
    }
    rc = n < 0 ? -errno : 0;
    fd_close(fd);
    return rc;
}

int sent_file_read(int dir_fd, const char *name, const char *path, struct sent_file *out)
{
    struct digest_state state;
    struct path target = { "" };
    int fd, rc;

    *out = (struct sent_file){ 0 };
    if (dir_fd < 0)
        return -ENOENT;
    fd = openat(dir_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    rc = fd < 0 || fstat(fd, &out->st) < 0 ? err_errno() : 0;
    digest_begin(&state);
    digest_add_part(&state, slice_of_str(path));
    if (rc == 0 && S_ISREG(out->st.st_mode)) {
        rc = digest_file(fd, &state, &out->is_binary);
        out->digest = digest_end(&state);
    } else if (rc == 0 && S_ISLNK(out->st.st_mode)) {
        rc = readlinkat(fd, "", target.text, sizeof(target.text) - 1) < 0 ? -errno : 0;
        digest_add_part(&state, slice_of_str(target.text));
        out->digest = digest_end(&state);
    }
    fd_close(fd);
    return rc;
}

int sent_rules_read(int dir_fd, json_t **out)
{
    struct buf text;
    struct stat st;
    int rc;

    *out = NULL;
    if (dir_fd < 0)
        return 0;
    if (fstatat(dir_fd, SENT_RULES_ENTRY, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (!S_ISREG(st.st_mode))
        return ERR_MALFORMED;
    buf_init(&text, RULES_LEN_MAX);
    rc = file_read(dir_fd, SENT_RULES_ENTRY, &text);
    if (rc == 0 && (*out = json_loadb((const char *)text.ptr, text.len, 0, NULL)) == NULL)
        rc = ERR_MALFORMED;
    buf_deinit(&text);
    return rc;
}
