/* chaos/lab/image.c - A root file system as tar (ustar, POSIX.1-1988). */
#include "chaos/lab/image.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"

enum { BLOCK = 512, CHECKSUM_AT = 148, CHECKSUM_LEN = 8 };

struct header {
    char name[100], mode[8], uid[8], gid[8], size[12], time[12], checksum[8], type, link[100],
        magic[8], rest[247];
};
static_assert(sizeof(struct header) == BLOCK, "a header is one block");

static int put_header(struct buf *tar, const char *name, char type, const char *link, size_t size)
{
    struct header h = { .type = type, .uid = "0000000", .gid = "0000000", .time = "00000000000" };
    unsigned sum = 0;

    (void)snprintf(h.name, sizeof(h.name), "%s", name);
    (void)snprintf(h.link, sizeof(h.link), "%s", link);
    (void)snprintf(h.mode, sizeof(h.mode), "0000755");
    (void)snprintf(h.size, sizeof(h.size), "%011zo", size);
    memcpy(h.magic, "ustar\00000", sizeof(h.magic));
    memset(h.checksum, ' ', sizeof(h.checksum));
    for (size_t i = 0; i < sizeof(h); i++)
        sum += ((const unsigned char *)&h)[i];
    (void)snprintf(h.checksum, sizeof(h.checksum), "%06o", sum);
    return buf_append(tar, &h, sizeof(h));
}

static int put_file(struct buf *tar, const char *name, const char *path)
{
    struct stat st;
    uint8_t *at;
    int fd = open(path, O_RDONLY | O_CLOEXEC), rc;
    size_t size, padded;

    if (fd < 0 || fstat(fd, &st) < 0) {
        rc = err_errno();
        goto out;
    }
    size = (size_t)st.st_size;
    padded = (size + BLOCK - 1) / BLOCK * BLOCK;
    rc = put_header(tar, name, '0', "", size);
    if (rc == 0)
        rc = buf_extend(tar, padded, &at);
    if (rc < 0)
        goto out;
    memset(at, 0, padded);
    for (size_t done = 0; done < size;) {
        ssize_t n = read(fd, at + done, size - done);

        if (n <= 0) {
            rc = n < 0 ? err_errno() : -EIO;
            goto out;
        }
        done += (size_t)n;
    }
out:
    if (fd >= 0)
        (void)close(fd); /* read only */
    return rc;
}

int image_make(struct buf *tar, struct errmsg *why)
{
    static const char *const folders[] = {
        "bin/", "dev/", "etc/", "proc/", "sys/", "tmp/", "www/"
    };
    static const char *const applets[] = { "sh",    "sleep", "echo", "httpd", "wget",
                                           "mkdir", "cat",   "true", "nc",    "hostname" };
    static const char page[BLOCK + 1] = "A service of a lab.\n";
    static const uint8_t end[2 * BLOCK];
    struct path busybox;
    char name[64];
    int rc = 0;

    if (!process_find("busybox", busybox.text, sizeof(busybox.text)))
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "busybox is not installed, of which the services' image is made: install "
                          "busybox-static, or name images in the scenario");
    for (size_t i = 0; i < ARRAY_LEN(folders) && rc == 0; i++)
        rc = put_header(tar, folders[i], '5', "", 0);
    if (rc == 0)
        rc = put_file(tar, "bin/busybox", busybox.text);
    if (rc == 0)
        rc = put_header(tar, "www/index.html", '0', "", strlen(page));
    if (rc == 0)
        rc = buf_append(tar, page, BLOCK);
    for (size_t i = 0; i < ARRAY_LEN(applets) && rc == 0; i++) {
        (void)snprintf(name, sizeof(name), "bin/%s", applets[i]);
        rc = put_header(tar, name, '2', "busybox", 0);
    }
    if (rc == 0)
        rc = buf_append(tar, end, sizeof(end));
    return rc < 0 ? errmsg_system(why, rc, "cannot make the services' image") : 0;
}
