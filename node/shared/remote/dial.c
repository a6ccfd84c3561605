/* node/shared/remote/dial.c - Connects a client to a node's API, directly or through a child process. */
#include "node/shared/remote/dial.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/sys/process.h"
#include "base/sys/socket.h"
#include "base/sys/temporary.h"
#include "base/text/encoding.h"
#include "base/unconst.h"
#include "base/units.h"
#include "node/shared/remote/relay.h"
#include "node/shared/remote/tcp.h"
#include "node/shared/remote/tls.h"

#define SSH_LOCAL_WAIT_MS 10000 /* for a call of ssh that does not log in */

static int held_errors = -1;

static int dial_unix(const struct api_url *url, struct errmsg *why)
{
    int fd = socket_connect(url->socket);

    if (fd >= 0)
        return fd;
    return errmsg_set(why, fd,
                      "is `shoal daemon` running, and do you have permission to use the socket?");
}

/* Reaps the children of earlier connections, and no others. NULL: there is no room to note another. */
static pid_t *place_for_child(void)
{
    static pid_t children[64];
    pid_t *place = NULL;

    for (size_t i = 0; i < ARRAY_LEN(children); i++)
        if (children[i] <= 0 || waitpid(children[i], NULL, WNOHANG) != 0) {
            children[i] = 0;
            place = &children[i];
        }
    return place;
}

/* Calls `run` in a child whose standard input and output are the other end of the returned socket. */
static int start_child(void (*run)(void *arg), void *arg, struct errmsg *why)
{
    int pair[2], rc = socket_pair(pair);
    pid_t pid, *place = place_for_child();

    if (rc < 0)
        return errmsg_system(why, rc, "cannot create a socket");
    pid = fork();
    if (pid == 0) {
        /* Ctrl-C is for the command, which may pass it on and wait for the container's output. */
        (void)signal(SIGINT, SIG_IGN);
        (void)signal(SIGQUIT, SIG_IGN);
        (void)signal(SIGTERM, SIG_DFL);
        if (process_end_with_parent() == 0 && dup2(pair[1], STDIN_FILENO) >= 0 &&
            dup2(pair[1], STDOUT_FILENO) >= 0)
            run(arg);
        _exit(0);
    }
    if (place != NULL)
        *place = pid;
    rc = pid < 0 ? errmsg_system(why, err_errno(), "cannot start a process") : pair[0];
    (void)close(pair[1]); /* nothing was written to either */
    if (rc < 0)
        (void)close(pair[0]);
    return rc;
}

/* --- SSH */

static void put_arguments(const struct api_url *url, const char *control_path,
                          const char *const *options, const char *command,
                          const char *argv[SSH_ARGUMENTS_MAX])
{
    size_t count = 0;

    argv[count++] = "ssh";
    argv[count++] = "-T";
    argv[count++] = "-oConnectTimeout=30";
    argv[count++] = "-oServerAliveInterval=15";
    if (control_path != NULL) {
        argv[count++] = "-oControlMaster=auto";
        argv[count++] = "-oControlPersist=15m"; /* matters only if end_logins() is killed */
        argv[count++] = control_path;
    }
    for (size_t i = 0; options != NULL && options[i] != NULL; i++) {
        CHECK(i < SSH_OPTIONS_MAX);
        argv[count++] = options[i];
    }
    if (url->user[0] != '\0') {
        argv[count++] = "-l";
        argv[count++] = url->user;
    }
    if (url->at.port[0] != '\0') {
        argv[count++] = "-p";
        argv[count++] = url->at.port;
    }
    argv[count++] = "--";
    argv[count++] = url->at.host;
    argv[count++] = command;
    argv[count] = NULL;
}

static int end_login(void *dir, int dir_fd, const char *name)
{
    struct path path = path_of("%s/%s", (const char *)dir, name);
    const char *const argv[] = { "ssh", "-F/dev/null", "-Oexit", "-S", path.text, "unused", NULL };
    int status;
    pid_t pid;

    if (process_spawn(argv, NULL, process_inherit, NULL, 0, &pid) == 0)
        IGNORE(process_wait(pid, SSH_LOCAL_WAIT_MS, &status));
    (void)unlinkat(dir_fd, name, 0); /* ssh may have been first */
    return 0;
}

/* Detaches as the logins do, so that it also works when the command is killed with its children. */
static void end_logins(void *dir)
{
    char byte;

    (void)signal(SIGTERM, SIG_IGN);
    (void)setsid(); /* a new child leads no group */
    if (fork() > 0)
        return;
    (void)dup2(STDOUT_FILENO, STDERR_FILENO); /* a reader of the command's errors must not wait */
    process_close_from(STDERR_FILENO + 1);
    while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR)
        continue;
    IGNORE(dir_each(dir, end_login, dir));
    (void)rmdir(dir);
}

/* NULL: each connection must log in. The TMPDIR of macOS is too long for the path of a socket. */
static const char *own_control_path(void)
{
    static char option[64];
    char dir[] = "/tmp/shoal-ssh.XXXXXX";
    struct errmsg why;

    if (option[0] == '\0' && mkdtemp(dir) != NULL) {
        if (start_child(end_logins, dir, &why) >= 0) /* the socket closes with this process */
            (void)snprintf(option, sizeof(option), "-oControlPath=%s/%%C", dir);
        else
            (void)rmdir(dir);
    }
    return str_or(option, NULL);
}

static bool has_users_control_path(const struct api_url *url)
{
    static struct api_url asked;
    static bool has_one;
    const char *argv[SSH_ARGUMENTS_MAX];
    struct buf settings;
    int status;

    if (strcmp(url->user, asked.user) == 0 && memcmp(&url->at, &asked.at, sizeof(url->at)) == 0)
        return has_one;
    asked = *url;
    put_arguments(url, NULL, (const char *const[]){ "-G", NULL }, NULL, argv);
    buf_init(&settings, MIB);
    has_one = process_run(argv, process_inherit, -1, SSH_LOCAL_WAIT_MS, &settings, &status) == 0 &&
              buf_append(&settings, "", 1) == 0 &&
              strstr((const char *)settings.ptr, "\ncontrolpath ") != NULL;
    buf_deinit(&settings);
    return has_one;
}

void dial_ssh_arguments(const struct api_url *url, const char *const *options, const char *command,
                        const char *argv[SSH_ARGUMENTS_MAX])
{
    put_arguments(url, has_users_control_path(url) ? NULL : own_control_path(), options, command,
                  argv);
}

void dial_hold_errors(void)
{
    held_errors = temporary_open_memory("ssh", slice_of_str("")); /* or else they are printed */
}

void dial_take_errors(struct errmsg *out)
{
    dial_read_errors(held_errors, out);
    fd_close(held_errors);
    held_errors = -1;
}

void dial_read_errors(int fd, struct errmsg *out)
{
    enum { SHOWN = 480 };
    char *text = out->text;
    off_t size = lseek(fd, 0, SEEK_END);
    ssize_t len = pread(fd, text, SHOWN, MAX(size - SHOWN, 0));
    size_t kept = 0;

    for (ssize_t i = 0; i < len; i++)
        if (text[i] != '\r')
            text[kept++] = (char)(text[i] == '\n' ? ' ' : text[i]);
    while (kept > 0 && (text[kept - 1] == ' ' || text[kept - 1] == '.'))
        kept--;
    text[kept] = '\0';
}

static void run_ssh(void *argv)
{
    sigset_t interrupt;

    /* An ssh that shares a login handles SIGINT even if it was ignored. None of these can fail. */
    (void)sigemptyset(&interrupt);
    (void)sigaddset(&interrupt, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &interrupt, NULL);
    if (held_errors >= 0)
        (void)dup2(held_errors, STDERR_FILENO);
    (void)execvp("ssh", argv); /* returns only on failure */
    (void)fprintf(stderr, "shoal: cannot run ssh: %s\n", err_text(err_errno()));
}

/* The PATH of sudo lacks /usr/local/bin on some systems. */
void dial_put_shoal_command(const struct api_url *url, const char *arguments, struct buf *out)
{
    struct buf plain;

    buf_init(&plain, out->limit);
    buf_putf(&plain, "%sshoal%s%s %s", url->uses_sudo ? "PATH=$PATH:/usr/local/bin; exec " : "",
             url->socket[0] == '\0' ? "" : " --socket ", url->socket, arguments);
    buf_put_byte(&plain, '\0');
    if (buf_error(&plain) < 0) {
        out->error = buf_error(&plain);
    } else if (url->uses_sudo) {
        buf_put_str(out, "sudo -n sh -c ");
        text_put_shell_word(out, (const char *)plain.ptr);
    } else {
        buf_put_str(out, (const char *)plain.ptr);
    }
    buf_put_byte(out, '\0');
    buf_deinit(&plain);
}

static int dial_ssh(const struct api_url *url, struct errmsg *why)
{
    const char *argv[SSH_ARGUMENTS_MAX];
    struct buf command;
    int rc;

    buf_init(&command, sizeof(url->socket) + 128);
    dial_put_shoal_command(url, "system dial-stdio", &command);
    rc = buf_error(&command);
    dial_ssh_arguments(url, NULL, (const char *)command.ptr, argv);
    rc = rc < 0 ? errmsg_system(why, rc, "cannot run ssh")
                : start_child(run_ssh, unconst(argv), why);
    buf_deinit(&command);
    return rc;
}

/* --- TLS */

static void run_relay(void *ssl)
{
    struct relay r = { .ssl = ssl, .plain = STDIN_FILENO };
    int fd = SSL_get_fd(ssl), rc;

    /* Copies of the parent's other sockets would keep them open. */
    for (int other = STDERR_FILENO + 1; other < fd; other++)
        (void)close(other);
    process_close_from(fd + 1);
    (void)fcntl(fd, F_SETFL, O_NONBLOCK); /* cannot fail for a socket */
    relay_init(&r);
    while ((rc = relay_step(&r)) == 0) {
        struct pollfd p[] = {
            { .fd = r.tls_events == 0 ? -1 : fd, .events = (short)r.tls_events },
            { .fd = r.plain_events == 0 ? -1 : r.plain, .events = (short)r.plain_events },
        };

        (void)poll(p, ARRAY_LEN(p), -1); /* a step too many does no harm */
    }
    relay_deinit(&r);
    if (rc != ERR_CLOSED && !r.has_sent_all)
        (void)fprintf(stderr, "shoal: TLS: %s\n", tls_failure(ssl));
}

static int load_certificates(SSL_CTX **out, struct errmsg *why)
{
    const char *dir = getenv("SHOAL_CERT_PATH"), *home = getenv("HOME");
    char in_home[PATH_MAX];
    struct errmsg cause;
    int rc;

    if (dir == NULL || dir[0] == '\0')
        dir = getenv("DOCKER_CERT_PATH");
    (void)snprintf(in_home, sizeof(in_home), "%s/.docker", str_or_empty(home));
    dir = str_or(dir, in_home);
    rc = str_is_empty(getenv(ACCESS_TOKEN_VARIABLE)) ? tls_context(dir, out, &cause)
                                                     : tls_guest_context(dir, out, &cause);
    if (rc < 0)
        return errmsg_set(
            why, rc, "%s; set SHOAL_CERT_PATH to a directory with ca.pem, cert.pem and key.pem",
            cause.text);
    return 0;
}

static int start_tls(SSL_CTX *ctx, int fd, const char *host, struct errmsg *why)
{
    void (*on_pipe)(int) = signal(SIGPIPE, SIG_IGN); /* OpenSSL uses write(2); also for the child */
    SSL *ssl = SSL_new(ctx);
    int rc;

    tcp_set_interactive(fd);
    if (ssl == NULL || SSL_set_fd(ssl, fd) != 1 || SSL_set1_host(ssl, host) != 1 ||
        SSL_connect(ssl) != 1)
        rc = errmsg_set(why, ERR_UNAUTHENTICATED, "TLS: %s", tls_failure(ssl));
    else
        rc = start_child(run_relay, ssl, why);
    SSL_free(ssl);
    (void)signal(SIGPIPE, on_pipe);
    return rc;
}

static int dial_tls(const struct api_url *url, long limit_s, struct errmsg *why)
{
    SSL_CTX *ctx = NULL;
    int fd, rc = load_certificates(&ctx, why);

    if (rc < 0)
        return rc;
    rc = fd = tcp_connect(&url->at, limit_s, why);
    if (fd >= 0) {
        rc = start_tls(ctx, fd, url->at.host, why);
        (void)close(fd); /* the child has its copy */
    }
    SSL_CTX_free(ctx);
    return rc;
}

int dial(const char *url, long limit_s, struct errmsg *why)
{
    struct api_url parts;
    int rc = api_url_parse(url, &parts, why);

    if (rc < 0)
        return rc;
    if (parts.scheme == API_SSH)
        rc = dial_ssh(&parts, why);
    else
        rc = parts.scheme == API_TLS ? dial_tls(&parts, limit_s, why) : dial_unix(&parts, why);
    return rc < 0 ? errmsg_prefix(why, rc, "cannot connect to %s", url) : rc;
}
