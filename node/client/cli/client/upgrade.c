/* Carries a command's input and output over an upgraded HTTP connection. */
#include "node/client/cli/client/upgrade.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/units.h"
#include "node/client/cli/client/logs.h"
#include "node/client/cli/client/raw.h"
#include "node/client/cli/output/printable.h"

#define REFUSAL_LEN_MAX 16384

static volatile sig_atomic_t resized, signalled;

static void on_winch(int signal)
{
    (void)signal;
    resized = 1;
}

static void on_passed(int signal)
{
    signalled = signal;
}

/* Signals that a terminal or a service manager sends to stop a program. */
static void pass_signals(void (*handler)(int))
{
    static const int passed[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };

    for (size_t i = 0; i < ARRAY_LEN(passed); i++)
        (void)sigaction(passed[i], &(struct sigaction){ .sa_handler = handler }, NULL);
}

/* The body of any other answer has the error message. */
static int refuse(int fd, size_t len)
{
    char text[REFUSAL_LEN_MAX];
    ssize_t n = len == 0 ? 0 : recv(fd, text, MIN(len, sizeof(text)), MSG_WAITALL);
    json_auto_t *body = n <= 0 ? NULL : json_loadb(text, (size_t)n, 0, NULL);
    const char *message = json_string_value(json_object_get(body, "message"));

    printable_printf(stderr, "shoal: %s\n", message == NULL ? "the node refused" : message);
    return ERR_INVALID;
}

static bool take_output(const struct upgrade *u, struct buf *rest, const uint8_t *bytes, size_t len)
{
    if (!u->tty)
        return logs_print(rest, bytes, len);
    (void)fwrite(bytes, 1, len, stdout);
    (void)fflush(stdout);
    return true;
}

static void tell_size(const struct upgrade *u)
{
    struct winsize size;

    resized = 0;
    if (u->tty && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0)
        u->on_resize(u->ctx, size.ws_row, size.ws_col);
}

struct input {
    bool is_open;
    size_t begin, end; /* read, but not sent yet */
    uint8_t bytes[16384];
};

static void read_input(struct input *in, int fd)
{
    ssize_t n = read(STDIN_FILENO, in->bytes, sizeof(in->bytes));

    if (n > 0) {
        in->begin = 0;
        in->end = (size_t)n;
    } else if (n == 0 || errno != EINTR) {
        in->is_open = false;
        (void)shutdown(fd, SHUT_WR); /* the command reads end of file */
    }
}

/* Never blocks: the command may read nothing until its output has been taken. */
static void send_input(struct input *in, int fd)
{
    ssize_t n = send(fd, in->bytes + in->begin, in->end - in->begin, MSG_NOSIGNAL | MSG_DONTWAIT);

    if (n >= 0)
        in->begin += (size_t)n;
    else if (errno != EAGAIN && errno != EINTR)
        *in = (struct input){ .is_open = false };
}

static int carry(const struct upgrade *u, int fd, struct buf *rest)
{
    struct input in = { .is_open = u->input };

    for (;;) {
        bool is_sending = in.begin < in.end;
        struct pollfd p[] = { { .fd = fd, .events = is_sending ? POLLIN | POLLOUT : POLLIN },
                              { .fd = in.is_open && !is_sending ? STDIN_FILENO : -1,
                                .events = POLLIN } };
        uint8_t piece[32768];
        ssize_t n;

        if (resized)
            tell_size(u);
        if (signalled != 0 && u->on_signal != NULL) {
            int signal = signalled;

            signalled = 0;
            u->on_signal(u->ctx, signal);
        }
        if (poll(p, 2, -1) < 0) {
            if (errno == EINTR)
                continue;
            return -errno;
        }
        if (p[1].revents != 0)
            read_input(&in, fd);
        if (in.begin < in.end)
            send_input(&in, fd);
        if ((p[0].revents & ~POLLOUT) == 0)
            continue;
        n = read(fd, piece, sizeof(piece));
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return 0;
        if (!take_output(u, rest, piece, (size_t)n))
            return ERR_MALFORMED;
    }
}

static int carry_raw(const struct upgrade *u, int fd, struct buf *rest)
{
    bool raw = u->tty && u->input && isatty(STDIN_FILENO);
    struct termios before, now;
    int rc;

    raw = raw && tcgetattr(STDIN_FILENO, &before) == 0;
    if (raw) {
        now = before;
        cfmakeraw(&now);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &now);
        (void)signal(SIGWINCH, on_winch);
    }
    tell_size(u);
    rc = carry(u, fd, rest);
    if (raw)
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &before);
    return rc;
}

static int carry_opened(const struct upgrade *u, int fd)
{
    struct buf rest;
    int rc;

    buf_init(&rest, 64 * MIB);
    if (u->on_signal != NULL)
        pass_signals(on_passed);
    if (u->on_open != NULL && !u->on_open(u->ctx))
        rc = ERR_CLOSED;
    else
        rc = carry_raw(u, fd, &rest);
    if (u->on_signal != NULL)
        pass_signals(SIG_DFL);
    buf_deinit(&rest);
    return rc;
}

int upgrade_open(const char *socket, const char *path, const json_t *body)
{
    int fd = raw_connect(socket), rc;
    size_t len = 0;
    char *text;

    if (fd < 0)
        return fd;
    text = body == NULL ? strdup("{}") : json_dumps(body, JSON_COMPACT);
    rc = text == NULL ? -ENOMEM : raw_post(fd, RAW_UPGRADE, path, text, &len);
    free(text);
    if (rc == 101)
        return fd;
    if (rc < 0)
        (void)fprintf(stderr, "shoal: %s: %s\n", socket, err_text(rc));
    else
        rc = refuse(fd, len);
    close(fd);
    return rc;
}

int upgrade_run(const struct upgrade *u)
{
    int fd = upgrade_open(u->socket, u->path, u->body), rc;

    if (fd < 0)
        return fd;
    rc = carry_opened(u, fd);
    close(fd);
    return rc;
}
