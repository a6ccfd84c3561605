/* Waits for the exit code of a container, with a request that is sent before its start. */
#include "node/client/cli/client/exit_wait.h"

#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "node/client/cli/client/raw.h"
#include "node/client/cli/output/printable.h"

#define ANSWER_LEN_MAX (64 * KIB)

int exit_wait_begin(const char *socket, const char *id, bool removed)
{
    char path[256];
    int fd = raw_connect(socket), status;

    if (fd < 0)
        return fd;
    (void)snprintf(path, sizeof(path), "/containers/%.200s/wait?condition=%s", id,
                   removed ? "removed" : "next-exit");
    status = raw_post(fd, RAW_UNTIL_CLOSE, path, "", NULL);
    if (status == 200)
        return fd;
    printable_printf(stderr, "shoal: cannot wait for container %s to exit: %s\n", id,
                     status < 0 ? err_text(status) : "the node refused");
    (void)close(fd); /* only read */
    return ERR_UNAVAILABLE;
}

bool exit_wait_is_over(int connection, int ms)
{
    struct pollfd p = { .fd = connection, .events = POLLIN };

    return poll(&p, 1, ms) == 1;
}

static int parse(const struct buf *answer)
{
    json_auto_t *body =
        json_loadb((const char *)answer->ptr, answer->len, JSON_DISABLE_EOF_CHECK, NULL);
    const char *error =
        json_string_value(json_object_get(json_object_get(body, "Error"), "Message"));
    const json_t *code = json_object_get(body, "StatusCode");
    int result =
        json_is_integer(code) && error == NULL ? (int)json_integer_value(code) : ERR_UNAVAILABLE;

    if (result < 0)
        printable_printf(stderr, "shoal: exit status unknown: %s\n",
                         error == NULL ? "lost connection to the node" : error);
    return result;
}

int exit_wait_end(int connection)
{
    struct buf answer;
    int rc;

    buf_init(&answer, ANSWER_LEN_MAX);
    rc = file_read_fd(connection, &answer);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: exit status unknown: %s\n", err_text(rc));
    else
        rc = parse(&answer);
    buf_deinit(&answer);
    (void)close(connection); /* read to its end */
    return rc;
}
