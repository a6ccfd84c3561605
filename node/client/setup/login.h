/* node/client/setup/login.h - Runs the system's ssh once, without blocking, to carry out one step of
 * making a machine a node. */
#ifndef NODE_CLIENT_SETUP_LOGIN_H
#define NODE_CLIENT_SETUP_LOGIN_H

#include <poll.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/units.h"
#include "node/shared/remote/api_url.h"

struct login {
    /* From the caller */
    struct buf input; /* the script, then perhaps a token; wiped at the end */
    int file;         /* sent after the input, or -1; borrowed */
    mono_ns deadline;

    struct buf output;
    struct errmsg errors; /* the end of standard error, as one line; after login_end() */

    pid_t pid;
    int socket, errors_fd;
    size_t input_sent;
    off_t file_sent;
    bool has_sent_all, has_ended;
};

/* `may_ask`: ssh may use the terminal. After a failure there is only login_deinit() to call. */
NODISCARD int login_start(struct login *l, const struct api_url *url, const char *command,
                          bool may_ask);

struct pollfd login_wanted(const struct login *l);

/* Sends and receives what it can. False: ssh has ended, or the deadline has passed. */
bool login_advance(struct login *l, mono_ns now);

/* Returns the exit status of ssh, or a negative number if it had to be killed. */
int login_end(struct login *l);

void login_deinit(struct login *l);

#endif /* NODE_CLIENT_SETUP_LOGIN_H */
