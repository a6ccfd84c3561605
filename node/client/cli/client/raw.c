/* Sends a request without libcurl, so that the caller can keep using its connection. */
#include "node/client/cli/client/raw.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "base/version.h"
#include "node/shared/remote/api_headers.h"
#include "node/shared/remote/credential.h"
#include "node/shared/remote/dial.h"

#define REQUEST_LEN_MAX 65536
#define HEAD_LEN_MAX    16384
#define STATUS_AT       (sizeof("HTTP/1.1 ") - 1)
#define LENGTH_HEADER   "\r\nContent-Length: "

const char *raw_token(void)
{
    return str_or(getenv(ACCESS_TOKEN_VARIABLE), NULL);
}

int raw_connect(const char *socket)
{
    struct errmsg why;
    int fd = dial(socket, 0, &why);

    if (fd >= 0)
        return fd;
    (void)fprintf(stderr, "shoal: %s\n", why.text);
    return ERR_UNAVAILABLE;
}

static int send_all(int fd, const void *bytes, size_t len)
{
    const char *at = bytes;

    while (len > 0) {
        ssize_t n = send(fd, at, len, MSG_NOSIGNAL);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        at += n;
        len -= (size_t)n;
    }
    return 0;
}

/* Byte by byte, because what follows the empty line is the caller's. */
static int read_head(int fd, size_t *out_len)
{
    char head[HEAD_LEN_MAX + 1] = "";
    const char *length;
    size_t len = 0;

    while (len < 4 || memcmp(head + len - 4, "\r\n\r\n", 4) != 0) {
        ssize_t n;

        if (len == HEAD_LEN_MAX)
            return ERR_TOO_LARGE;
        n = read(fd, head + len, 1);
        if (n > 0)
            len++;
        else if (n == 0 || errno != EINTR)
            return n < 0 ? -errno : ERR_UNAVAILABLE;
    }
    length = strcasestr(head, LENGTH_HEADER);
    if (out_len != NULL)
        *out_len = length == NULL ? 0 : (size_t)leading_uint(length + strlen(LENGTH_HEADER));
    return len < STATUS_AT + 4 ? ERR_MALFORMED : (int)leading_int(head + STATUS_AT);
}

int raw_post(int fd, enum raw_mode mode, const char *path, const char *json, size_t *out_len)
{
    struct buf request;
    int rc;

    buf_init(&request, REQUEST_LEN_MAX);
    buf_putf(&request, "POST %s HTTP/1.%d\r\nHost: shoal\r\n", path, mode != RAW_UNTIL_CLOSE);
    buf_putf(&request, API_HEADER_VERSION ": %s\r\n", shoal_version);
    if (raw_token() != NULL)
        buf_putf(&request, "Authorization: Bearer %s\r\n", raw_token());
    if (mode == RAW_UPGRADE)
        buf_put_str(&request, "Connection: Upgrade\r\nUpgrade: tcp\r\n");
    buf_putf(&request, "Content-Type: application/json" LENGTH_HEADER "%zu\r\n\r\n%s", strlen(json),
             json);
    rc = buf_error(&request);
    if (rc == 0)
        rc = send_all(fd, request.ptr, request.len);
    buf_deinit(&request);
    return rc < 0 ? rc : read_head(fd, out_len);
}
