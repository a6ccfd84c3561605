/* node/client/setup/login.c - Runs ssh for one step of making a machine a node. Standard input and output
 * of ssh are one socket. Its errors collect in a file in memory. */
#include "node/client/setup/login.h"

#include <sodium.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/sys/socket.h"
#include "base/sys/temporary.h"
#include "node/shared/remote/dial.h"

#define OUTPUT_LEN_MAX MIB
#define EXIT_WAIT_MS   30000

int login_start(struct login *l, const struct api_url *url, const char *command, bool may_ask)
{
    const char *const options[] = { may_ask ? NULL : "-oBatchMode=yes", NULL };
    const char *argv[SSH_ARGUMENTS_MAX];
    int pair[2] = { -1, -1 }, rc;

    buf_init(&l->output, OUTPUT_LEN_MAX);
    dial_ssh_arguments(url, options, command, argv);
    l->errors_fd = temporary_open_memory("ssh", slice_of_str(""));
    if (l->errors_fd < 0)
        return l->errors_fd;
    rc = socket_pair(pair);
    if (rc == 0)
        rc = process_spawn(argv, NULL, process_inherit,
                           (const struct process_fds[]){ { STDIN_FILENO, pair[1] },
                                                         { STDOUT_FILENO, pair[1] },
                                                         { STDERR_FILENO, l->errors_fd } },
                           3, &l->pid);
    l->socket = pair[0];
    (void)close(pair[1]); /* nothing was written to any of these */
    if (rc < 0) {
        (void)close(pair[0]);
        (void)close(l->errors_fd);
    }
    return rc;
}

struct pollfd login_wanted(const struct login *l)
{
    return (struct pollfd){ .fd = l->socket,
                            .events = l->has_sent_all ? POLLIN : POLLIN | POLLOUT };
}

/* After an error the input ends early, which the script notices. */
static void send_more(struct login *l)
{
    uint8_t bytes[64 * KIB];
    bool is_input = l->input_sent < l->input.len;
    ssize_t len = is_input ? (ssize_t)(l->input.len - l->input_sent) : 0;

    if (!is_input && l->file >= 0)
        len = pread(l->file, bytes, sizeof(bytes), l->file_sent);
    if (len > 0)
        len = send(l->socket, is_input ? l->input.ptr + l->input_sent : bytes, (size_t)len,
                   MSG_DONTWAIT | MSG_NOSIGNAL);
    if (len > 0 && is_input) {
        l->input_sent += (size_t)len;
    } else if (len > 0) {
        l->file_sent += len;
    } else if (len == 0 || errno != EAGAIN) {
        l->has_sent_all = true;
        (void)shutdown(l->socket, SHUT_WR); /* fails if ssh has ended */
    }
}

bool login_advance(struct login *l, mono_ns now)
{
    uint8_t bytes[16 * KIB];
    ssize_t len;

    if (!l->has_sent_all)
        send_more(l);
    while ((len = recv(l->socket, bytes, sizeof(bytes), MSG_DONTWAIT)) > 0)
        if (buf_append(&l->output, bytes, (size_t)len) < 0)
            return false;
    l->has_ended = len == 0 || errno != EAGAIN;
    return !l->has_ended && now < l->deadline;
}

int login_end(struct login *l)
{
    int status = 0, rc = process_wait(l->pid, l->has_ended ? EXIT_WAIT_MS : 0, &status);

    dial_read_errors(l->errors_fd, &l->errors);
    (void)close(l->socket); /* ssh has ended */
    (void)close(l->errors_fd);
    if (rc < 0)
        return errmsg_set(&l->errors, rc, "the step did not end in time");
    return WIFEXITED(status) ? WEXITSTATUS(status) : ERR_CLOSED;
}

void login_deinit(struct login *l)
{
    buf_wipe(&l->input);
    buf_deinit(&l->output);
}
