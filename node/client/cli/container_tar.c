/* Saves a tar archive that the API sends, without unpacking it. */
#include "node/client/cli/container_tar.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/temporary.h"
#include "node/client/cli/client/calls.h"

struct output {
    int fd, err;
};

static bool write_piece(void *ctx, const uint8_t *bytes, size_t len)
{
    struct output *out = ctx;

    out->err = file_write_all(out->fd, slice_of(bytes, len));
    return out->err == 0;
}

int container_tar_save(struct client *c, const char *url, int fd)
{
    struct output out = { .fd = fd };
    int status;

    if (isatty(fd) != 0) {
        (void)fputs("shoal: cannot write an archive to a terminal; redirect the output\n", stderr);
        return EXIT_USAGE;
    }
    status = client_stream(c, url, write_piece, &out);
    if (out.err == 0)
        return exit_of(status);
    (void)fprintf(stderr, "shoal: cannot write the archive: %s\n", err_text(out.err));
    return EXIT_ERROR;
}

int container_tar_save_as(struct client *c, const char *url, const char *file, mode_t mode)
{
    struct path temporary;
    int result, fd = temporary_open_beside(file, &temporary);

    if (fd >= 0)
        (void)fchmod(fd, mode); /* not every file system has modes */
    result = fd < 0 ? EXIT_ERROR : container_tar_save(c, url, fd);
    if (fd < 0 || close(fd) < 0 || (result == EXIT_OK && file_rename(temporary.text, file) < 0)) {
        (void)fprintf(stderr, "shoal: %s: %s\n", file, strerror(errno));
        result = EXIT_ERROR;
    }
    if (fd >= 0 && result != EXIT_OK)
        (void)unlink(temporary.text);
    return result;
}
