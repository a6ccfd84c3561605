/* node/daemon/api/http/server.c - Runs the API's HTTP server, libmicrohttpd, on the event loop.
 *
 * libmicrohttpd runs without threads; its epoll descriptor is watched by libuv, and its deadline
 * is a timer. A connection whose answer takes a while is suspended, which makes libmicrohttpd deaf
 * for it: that the client has gone is then seen only by the sweep, once a second, and only matters
 * for streams, whose sources would otherwise run for ever. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <sodium.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/socket.h"
#include "node/daemon/api/http/audit.h"
#include "node/daemon/api/http/identity.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/upgraded.h"
#include "node/daemon/api/http/viewer.h"

#define SWEEP_INTERVAL_MS 1000
/* libmicrohttpd's per connection. Query and headers must fit, and dockerode repeats a whole spec there. */
#define CONNECTION_MEMORY (128 * KIB)
#define LISTEN_BACKLOG    256
#define SOCKET_MODE       0660

/* --- Running libmicrohttpd ------------------------------------------------------------------ */

static void run(struct api *api);

static void on_deadline(uv_timer_t *timer)
{
    run(timer->data);
}

static void run(struct api *api)
{
    MHD_UNSIGNED_LONG_LONG wait_ms = 0;

    api->running = true;
    (void)MHD_run(api->daemon); /* fails only for daemons that have threads */
    api->running = false;
    if (MHD_get_timeout(api->daemon, &wait_ms) == MHD_YES)
        (void)uv_timer_start(&api->timer, on_deadline, wait_ms, 0); /* not closing, callback set */
    else
        (void)uv_timer_stop(&api->timer);
}

void api_kick(struct api *api)
{
    if (!api->closing && api->daemon != NULL)
        (void)uv_timer_start(&api->timer, on_deadline, 0, 0); /* not closing, callback set */
}

static void on_poll(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    run(poll->data);
}

void request_suspend(struct request *r)
{
    CHECK(!r->suspended && r->conn != NULL);
    r->suspended = true;
    MHD_suspend_connection(r->conn);
}

void request_resume(struct request *r)
{
    if (!r->suspended)
        return;
    r->suspended = false;
    MHD_resume_connection(r->conn);
    api_kick(r->api);
}

/* --- One request ---------------------------------------------------------------------------- */

static enum MHD_Result send_answer(struct request *r)
{
    enum MHD_Result rc;

    r->queued = true;
    audit_end(r);
    if (r->route != NULL)
        log_debug("api", "%s /%s: %u", r->route->method, r->route->pattern, r->status);
    if (viewer_is_client(r) && r->status != MHD_HTTP_SWITCHING_PROTOCOLS)
        reply_header(r, "Connection", "close"); /* the next request may be for another node */
    rc = MHD_queue_response(r->conn, r->status, r->response);
    return rc;
}

/* Roles below admin have only these methods, so their clients cannot make the daemon keep a body. */
static bool ignores_body(const struct route *route)
{
    return strcmp(route->method, "GET") == 0 || strcmp(route->method, "HEAD") == 0;
}

static enum MHD_Result on_body(struct request *r, const char *bytes, size_t *len)
{
    if (r->is_anonymous)
        return MHD_NO; /* its requests have no body */
    if (r->upload.fd >= 0) {
        upload_bytes(r, bytes, len);
        return MHD_YES;
    }
    if (r->refusal != 0 || ignores_body(r->route)) {
        r->discarded += *len;
        if (r->discarded > DISCARD_MAX)
            return MHD_NO;
    } else if ((r->route->flags & ROUTE_UPLOAD) == 0) { /* else its reader has gone */
        int rc = buf_append(&r->body, bytes, *len);

        if (rc < 0) {
            r->refusal =
                rc == ERR_TOO_LARGE ? MHD_HTTP_CONTENT_TOO_LARGE : MHD_HTTP_INTERNAL_SERVER_ERROR;
            (void)snprintf(r->message, sizeof(r->message), "request body: %s (limit %llu bytes)",
                           err_text(rc), (unsigned long long)r->body.limit);
            buf_deinit(&r->body);
        }
    }
    *len = 0;
    return MHD_YES;
}

/* No byte of the body is read before the client is known. After a suspension, libmicrohttpd calls again. */
static enum MHD_Result on_headers(struct request *r)
{
    if (r->response != NULL) /* the daemon is stopping */
        return r->queued ? MHD_YES : send_answer(r);
    if (!r->is_identified) {
        request_suspend(r);
        return MHD_YES;
    }
    r->has_begun = true;
    if (r->refusal == 0 && (r->route->flags & ROUTE_UPLOAD) != 0)
        request_ready(r);
    return MHD_YES;
}

static enum MHD_Result on_access(void *cls, struct MHD_Connection *conn, const char *url,
                                 const char *method, UNUSED const char *http_version,
                                 const char *bytes, size_t *len, void **state)
{
    struct api *api = cls;
    struct request *r = *state;

    if (r == NULL) {
        if (api->closing || remote_client_of(conn) == NULL)
            return MHD_NO;
        *state = r = request_new(api, conn, method, url);
        if (r == NULL)
            return MHD_NO;
    }
    if (!r->has_begun)
        return on_headers(r);
    if (*len > 0)
        return on_body(r, bytes, len);
    if (!r->body_done) {
        r->body_done = true;
        if (r->upload.fd >= 0)
            upload_end(r, 0);
        if (r->refusal != 0)
            reply_status(r, r->refusal, "%s", r->message);
        else if ((r->route->flags & ROUTE_UPLOAD) == 0)
            request_ready(r);
    }
    if (r->queued)
        return MHD_YES;
    if (r->response != NULL)
        return send_answer(r);
    if (!r->suspended)
        request_suspend(r);
    return MHD_YES;
}

/* libmicrohttpd calls this last for every request. */
static void on_completed(UNUSED void *cls, UNUSED struct MHD_Connection *conn, void **state,
                         UNUSED enum MHD_RequestTerminationCode why)
{
    struct request *r = *state;

    *state = NULL;
    if (r == NULL)
        return;
    r->conn = NULL;
    r->suspended = false;
    upload_end(r, ERR_CLOSED);
    if (r->stream.open) {
        r->stream.open = false;
        if (r->stream.on_gone != NULL)
            r->stream.on_gone(r);
    }
    request_release(r);
}

/* Ends idle streams whose client has disconnected, or was cut off. */
static void on_sweep(uv_timer_t *timer)
{
    struct api *api = timer->data;

    identity_sweep(api);
    LIST_EACH_SAFE (it, &api->requests) {
        struct request *r = CONTAINER_OF(it, struct request, link);
        const union MHD_ConnectionInfo *info;
        struct pollfd p = { .events = POLLRDHUP };

        if (!r->stream.open || !r->suspended)
            continue;
        info = MHD_get_connection_info(r->conn, MHD_CONNECTION_INFO_CONNECTION_FD);
        p.fd = info != NULL ? info->connect_fd : -1;
        if (poll(&p, 1, 0) == 1 && (p.revents & (POLLRDHUP | POLLHUP | POLLERR)) != 0)
            stream_end(r, ERR_CLOSED);
        else if (r->stream.on_sweep != NULL && !r->stream.ended)
            r->stream.on_sweep(r);
    }
    upgraded_sweep(api);
}

/* --- Opening and closing -------------------------------------------------------------------- */

/* The group that may use the socket: docker's where it exists. */
static void set_owner(const char *path)
{
    const struct group *g = getgrnam("docker");

    if (g != NULL && chown(path, (uid_t)-1, g->gr_gid) < 0)
        log_warn("api", "cannot give the docker group access to the socket path=%s cause=%s", path,
                 err_text(err_errno()));
}

static int listen_at(const char *path, struct errmsg *why)
{
    struct sockaddr_un addr = { .sun_family = AF_UNIX };
    struct stat st;
    mode_t mask;
    int fd, rc;

    if (strlen(path) >= sizeof(addr.sun_path))
        return errmsg_set(why, ERR_TOO_LARGE, "socket %s: the path is longer than %zu bytes", path,
                          sizeof(addr.sun_path) - 1);
    memcpy(addr.sun_path, path, strlen(path) + 1);
    if (socket_probe(path) > 0)
        return errmsg_set(
            why, ERR_EXISTS,
            "socket %s: another program is listening; stop it, or choose another path "
            "with --socket",
            path);
    if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode))
        (void)unlink(path); /* a failure shows at bind */
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return err_errno();
    mask = umask(0777 & ~SOCKET_MODE);
    rc = bind(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0 ? err_errno() : 0;
    (void)umask(mask); /* cannot fail */
    if (rc == 0)
        set_owner(path);
    if (rc == 0 && listen(fd, LISTEN_BACKLOG) < 0)
        rc = err_errno();
    if (rc < 0) {
        errmsg_system(why, rc, "socket %s", path);
        (void)close(fd); /* nothing was written */
        return rc;
    }
    return fd;
}

static void on_log(UNUSED void *cls, const char *format, va_list args)
{
    char line[256];

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* libmicrohttpd's own */
    (void)vsnprintf(line, sizeof(line), format, args);
#pragma GCC diagnostic pop
    line[strcspn(line, "\n")] = '\0';
    /* It takes the socket pairs of TLS clients for TCP, and complains at every answer. */
    if (strstr(line, "Setting TCP_") == line || strstr(line, "Failed to push the data") == line)
        return;
    if (strstr(line, "Failed to send") == line ||
        strstr(line, "Connection was closed while sending") == line)
        log_debug("api", "%s", line); /* the client has gone: `docker run` does so every time */
    else
        log_warn_limited("http", "api", "%s", line);
}

static unsigned connections_max(const struct api *api)
{
    return api->streams_limit + 2 * SPARE_CONNECTIONS;
}

static void on_connection(void *cls, struct MHD_Connection *conn, void **context,
                          enum MHD_ConnectionNotificationCode code)
{
    struct api *api = cls;

    if (code != MHD_CONNECTION_NOTIFY_STARTED)
        api->connection_count--;
    else if (++api->connection_count == connections_max(api))
        log_warn_limited("connections", "api",
                         "the limit of %u connections is reached; further clients wait",
                         connections_max(api));
    remote_clients_notify(api, conn, context, code);
}

static unsigned find_streams_limit(void)
{
    struct rlimit files;

    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    return (unsigned)MIN(MAX(files.rlim_cur / 2, STREAMS_LIMIT_MIN), STREAMS_LIMIT_MAX);
}

static int start_daemon(struct api *api)
{
    unsigned flags =
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_ALLOW_UPGRADE | MHD_USE_ERROR_LOG;

    api->daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, on_access, api, MHD_OPTION_EXTERNAL_LOGGER, on_log, NULL,
        MHD_OPTION_LISTEN_SOCKET, api->listen_fd, MHD_OPTION_NOTIFY_COMPLETED, on_completed, api,
        MHD_OPTION_CONNECTION_LIMIT, connections_max(api), MHD_OPTION_CONNECTION_TIMEOUT,
        (unsigned)API_IDLE_TIMEOUT_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CONNECTION_MEMORY,
        MHD_OPTION_NOTIFY_CONNECTION, on_connection, api, MHD_OPTION_END);
    return api->daemon == NULL ? -ENOMEM : 0;
}

static void finish_close(struct api *api)
{
    if (api->open_handles > 0 || api->pending > 0 || !api->closing)
        return;
    events_deinit(&api->events);
    api->router->on_closed(api);
    if (api->on_closed != NULL)
        api->on_closed(api->closed_ctx);
    free(api);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct api *api = handle->data;

    api->open_handles--;
    finish_close(api);
}

static void close_handle(uv_handle_t *handle)
{
    if (!uv_is_closing(handle))
        uv_close(handle, on_handle_closed);
}

void api_forget(struct api *api)
{
    CHECK(api->pending > 0);
    api->pending--;
    finish_close(api);
}

static int start_handles(struct api *api)
{
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(api->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    int rc;

    if (info == NULL)
        return ERR_UNSUPPORTED;
    rc = uv_timer_init(api->cfg.loop, &api->timer);
    if (rc < 0)
        return rc;
    api->timer.data = api;
    api->open_handles++;
    rc = uv_timer_init(api->cfg.loop, &api->sweep_timer);
    if (rc < 0)
        return rc;
    api->sweep_timer.data = api;
    api->open_handles++;
    rc = uv_poll_init(api->cfg.loop, &api->poll, info->epoll_fd);
    if (rc < 0)
        return rc;
    api->poll.data = api;
    api->open_handles++;
    return uv_timer_start(&api->sweep_timer, on_sweep, SWEEP_INTERVAL_MS, SWEEP_INTERVAL_MS);
}

void api_start(struct api *api)
{
    (void)uv_poll_start(&api->poll, UV_READABLE, on_poll); /* the descriptor has no other handle */
}

int server_open(const struct api_config *cfg, const struct router *router, struct api **out,
                struct errmsg *why)
{
    struct api *api = calloc(1, sizeof(*api));
    uint64_t seed;
    int rc;

    errmsg_system(why, -ENOMEM, "the API cannot start");
    if (api == NULL)
        return -ENOMEM;
    api->cfg = *cfg;
    api->router = router;
    api->streams_limit = find_streams_limit();
    list_init(&api->requests);
    list_init(&api->execs);
    list_init(&api->upgraded);
    list_init(&api->remote.all);
    randombytes_buf(&seed, sizeof(seed));
    prng_init(&api->ids, seed);
    rc = listen_at(cfg->socket, why);
    if (rc < 0) {
        free(api);
        return rc;
    }
    api->listen_fd = rc;
    rc = start_daemon(api);
    if (rc < 0) {
        (void)close(api->listen_fd); /* nothing was written */
        free(api);
        return rc;
    }
    rc = start_handles(api);
    rc = rc < 0 ? errmsg_system(why, rc, "the API cannot start") : remote_clients_listen(api, why);
    if (rc < 0) {
        api_close(api, NULL, NULL);
        return rc;
    }
    api_kick(api);
    *out = api;
    return 0;
}

/* Build, pull and push: clients take the end of the stream for success. */
static bool has_progress(const struct request *r)
{
    return (r->route->flags & (ROUTE_UPLOAD | ROUTE_PROGRESS)) != 0;
}

/* Answers waiting requests with an error and ends streams. */
static void end_requests(struct api *api)
{
    LIST_EACH_SAFE (it, &api->requests) {
        struct request *r = CONTAINER_OF(it, struct request, link);

        if (r->stream.open && has_progress(r))
            api->router->fail_progress(r, ERR_CLOSED, "the daemon is stopping");
        else if (r->stream.open)
            stream_fail(r, ERR_CLOSED, "the daemon is stopping");
        else if (r->conn != NULL && r->response == NULL)
            reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE, "the daemon is stopping%s",
                         r->commit_status == 0
                             ? ""
                             : ", and the change may have been made: check before you repeat it");
        request_resume(r);
    }
}

/* Each run of libmicrohttpd sends one chunk of a stream. No run waits for a slow client. */
static void send_last_bytes(struct api *api)
{
    enum { RUNS_MAX = 16 };

    for (int i = 0; i < RUNS_MAX; i++) {
        (void)MHD_run(api->daemon); /* fails only for a daemon with threads */
        if (list_is_empty(&api->requests))
            return;
    }
}

void api_close(struct api *api, void (*on_closed)(void *ctx), void *ctx)
{
    CHECK(!api->closing);
    api->on_closed = on_closed;
    api->closed_ctx = ctx;
    end_requests(api);
    api->closing = true;
    if (api->daemon != NULL) {
        upgraded_close(api);
        send_last_bytes(api);
        (void)unlink(api->cfg.socket);
        api->pending++; /* not freed while libmicrohttpd lets go of its connections */
        if (api->poll.data != NULL)
            (void)uv_poll_stop(&api->poll); /* before its descriptor is closed; cannot fail */
        MHD_stop_daemon(api->daemon);
        api->daemon = NULL;
    } else {
        api->pending++;
    }
    remote_clients_close(api);
    if (api->timer.data != NULL)
        close_handle((uv_handle_t *)&api->timer);
    if (api->sweep_timer.data != NULL)
        close_handle((uv_handle_t *)&api->sweep_timer);
    if (api->poll.data != NULL)
        close_handle((uv_handle_t *)&api->poll);
    api_forget(api);
}
