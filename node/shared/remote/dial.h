/* node/shared/remote/dial.h - Connects a client to a node's API, on this machine or another. It blocks, so
 * it is for the command line only.
 *
 * The caller always gets a unix socket. For a remote node a child process is at its other end: ssh,
 * or a copy of this process that speaks TLS. The child prints its errors, and exits when the socket
 * is closed or the program exits. The program has one thread. */
#ifndef NODE_SHARED_REMOTE_DIAL_H
#define NODE_SHARED_REMOTE_DIAL_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"
#include "node/shared/remote/api_url.h"

/* Returns the socket. `url`: see api_url.h. Certificates are in $SHOAL_CERT_PATH, else
 * $DOCKER_CERT_PATH, else ~/.docker. `limit_s` is as for tcp_connect(); ssh connects after the
 * call has returned.  ERR_INVALID, ERR_UNAUTHENTICATED, errors of connect(2) */
NODISCARD int dial(const char *url, long limit_s, struct errmsg *why);

/* An ssh that dial() starts between these two calls prints nothing; the second returns what it said. */
void dial_hold_errors(void);
void dial_take_errors(struct errmsg *out);

/* The end of a file with the errors of ssh, as one line. */
void dial_read_errors(int fd, struct errmsg *out);

enum { SSH_OPTIONS_MAX = 4, SSH_ARGUMENTS_MAX = SSH_OPTIONS_MAX + 15 };

/* Appends the command that runs `shoal` on the machine of an ssh:// URL, and a NUL. `arguments` are
 * quoted for a shell. Fails as buf_put(). */
void dial_put_shoal_command(const struct api_url *url, const char *arguments, struct buf *out);

/* The call of the system's ssh that runs `command` on the machine of an ssh:// URL. `options` is NULL,
 * or ends with NULL. `argv` borrows from all arguments. All calls of this process for one machine share
 * one login, which ends with the process, unless the user has configured a ControlPath. */
void dial_ssh_arguments(const struct api_url *url, const char *const *options, const char *command,
                        const char *argv[SSH_ARGUMENTS_MAX]);

#endif /* NODE_SHARED_REMOTE_DIAL_H */
