/* Joins standard input and output to the API's socket.
 * One thread per direction, so that neither waits for the other. */
#include "node/client/cli/client/dial_stdio.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/units.h"
#include "node/client/cli/client/raw.h"
#include "node/shared/object/grant.h"
#include "node/shared/remote/credential.h"

#define HTTP_NO_CONTENT 204

/* Until end of file, or until the reader has gone, which is noticed also while nothing is sent. */
static void copy(int from, int to)
{
    struct pollfd p[] = { { .fd = from, .events = POLLIN }, { .fd = to } };
    char bytes[64 * KIB];

    while (poll(p, ARRAY_LEN(p), -1) > 0 && p[1].revents == 0) {
        ssize_t len = read(from, bytes, sizeof(bytes)), n = 0;

        for (ssize_t done = 0; done < len && n >= 0; done += n)
            n = write(to, bytes + done, (size_t)(len - done));
        if (n <= 0)
            return;
    }
}

static void *copy_input(void *arg)
{
    const int *fd = arg;

    copy(STDIN_FILENO, *fd);
    (void)shutdown(*fd, SHUT_WR); /* fails if the daemon has closed it */
    return NULL;
}

const struct option_def dial_stdio_options[] = {
    { .name = "ssh-key",
      .placeholder = "FINGERPRINT",
      .help = "allow only what the grant of this SSH key allows" },
    OPTIONS_END,
};

/* Before any byte of the client. A daemon that cannot restrict the connection gets none. */
static int assume_grant(int fd, const char *fingerprint)
{
    struct credential key = { .kind = CREDENTIAL_SSH_KEY };
    struct buf json;
    int rc;

    if (ssh_fingerprint_parse(fingerprint, key.digest) < 0) {
        (void)fputs("shoal: --ssh-key must be a fingerprint, as `ssh-keygen -l` prints it\n",
                    stderr);
        return ERR_INVALID;
    }
    buf_init(&json, KIB);
    rc = fields_to_json_text(&credential_type, &key, FIELDS_JSON_PLAIN, &json);
    if (rc == 0)
        rc = buf_append_byte(&json, '\0');
    if (rc == 0)
        rc = raw_post(fd, RAW_KEEP, "/access/assume", (const char *)json.ptr, NULL);
    buf_deinit(&json);
    if (rc == HTTP_NO_CONTENT)
        return 0;
    (void)fprintf(stderr, "shoal: the daemon cannot restrict this connection to a grant: %s\n",
                  rc < 0 ? err_text(rc) : "it refused the request; see the daemon's log");
    return ERR_UNAVAILABLE;
}

int dial_stdio_run(struct invocation *in)
{
    static int fd; /* the thread runs until the process exits */
    const char *key = args_text(&in->args, "ssh-key", NULL);
    pthread_t input;
    int err;

    fd = raw_connect(client_socket(in->client));
    if (fd < 0 || (key != NULL && assume_grant(fd, key) < 0))
        return EXIT_ERROR;
    (void)signal(SIGPIPE, SIG_IGN); /* output may follow after the daemon has stopped reading */
    err = pthread_create(&input, NULL, copy_input, &fd);
    if (err != 0) {
        (void)fprintf(stderr, "shoal: cannot start a thread: %s\n", err_text(-err));
        return EXIT_ERROR;
    }
    (void)pthread_detach(input); /* cannot fail */
    copy(fd, STDOUT_FILENO);
    return EXIT_OK;
}
