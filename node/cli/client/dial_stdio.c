/* One thread per direction, so that neither waits for the other. */
#include "node/cli/client/dial_stdio.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/units.h"
#include "node/cli/client/raw.h"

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

int dial_stdio_run(struct invocation *in)
{
    static int fd; /* the thread runs until the process exits */
    pthread_t input;
    int err;

    fd = raw_connect(client_socket(in->client));
    if (fd < 0)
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
