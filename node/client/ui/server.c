/* Answers the HTTP requests for the cluster's web page, in the process of `shoal ui`. */
#include "node/client/ui/server.h"

#include <errno.h>
#include <microhttpd.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/select.h>
#include <unistd.h>

#include "base/unconst.h"
#include "node/client/ui/access.h"
#include "node/shared/remote/tcp.h"

#define CONNECTIONS_MAX 64U
#define IDLE_TIMEOUT_S  30U
#define PLAIN_TEXT      "text/plain; charset=utf-8"

struct ui_server {
    struct ui_config cfg;
    struct MHD_Daemon *daemon;
    char token[UI_TOKEN_LEN + 1];
    char url[TCP_ADDRESS_MAX + UI_TOKEN_LEN + 16];
};

static enum MHD_Result reply(struct MHD_Connection *conn, unsigned status, const char *type,
                             struct slice body)
{
    const char *const headers[][2] = {
        { "Content-Type", type },
        { "Cache-Control", "no-store" },
        { "Referrer-Policy", "no-referrer" },
        { "X-Content-Type-Options", "nosniff" },
        { "Content-Security-Policy",
          "default-src 'none'; script-src 'self'; style-src 'self'; "
          "img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
          "frame-ancestors 'none'; require-trusted-types-for 'script'" },
    };
    struct MHD_Response *response =
        MHD_create_response_from_buffer(body.len, unconst(body.ptr), MHD_RESPMEM_MUST_COPY);
    enum MHD_Result rc = MHD_YES;

    if (response == NULL)
        return MHD_NO;
    for (size_t i = 0; i < ARRAY_LEN(headers) && rc == MHD_YES; i++)
        rc = MHD_add_response_header(response, headers[i][0], headers[i][1]);
    if (rc == MHD_YES)
        rc = MHD_queue_response(conn, status, response);
    MHD_destroy_response(response);
    return rc;
}

static enum MHD_Result forward(const struct ui_server *s, struct MHD_Connection *conn,
                               const char *path)
{
    static const char silent[] = "The node does not answer. The terminal of shoal ui shows why.";
    enum MHD_Result rc;
    struct buf answer;
    int status;

    buf_init(&answer, UI_ANSWER_MAX);
    status = s->cfg.get(s->cfg.ctx, path, &answer);
    if (status < 0)
        rc = reply(conn, MHD_HTTP_BAD_GATEWAY, PLAIN_TEXT, slice_of_str(silent));
    else
        rc = reply(conn, (unsigned)status, PLAIN_TEXT, buf_slice(&answer));
    buf_deinit(&answer);
    return rc;
}

static enum MHD_Result on_request(void *cls, struct MHD_Connection *conn, const char *url,
                                  const char *method, const char *version, const char *body,
                                  size_t *body_len, void **state)
{
    const struct ui_server *s = cls;
    const struct ui_request request = {
        .method = method,
        .host = MHD_lookup_connection_value(conn, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST),
        .path = url,
    };
    struct ui_decision d = ui_decide(&request, s->token);

    (void)version;
    (void)body;
    (void)state;
    *body_len = 0;
    if (d.refusal != NULL)
        return reply(conn, d.status, PLAIN_TEXT, slice_of_str(d.refusal));
    if (d.file == NULL)
        return forward(s, conn, d.api_path);
    return reply(conn, MHD_HTTP_OK, d.file->type, slice_of_str(d.file->text));
}

int ui_open(const struct ui_config *cfg, struct ui_server **out, struct errmsg *why)
{
    uint8_t random[UI_TOKEN_LEN / 2];
    char address[TCP_ADDRESS_MAX];
    struct ui_server *s;
    int fd = tcp_listen(cfg->address, why);

    if (fd < 0)
        return fd;
    s = sodium_init() < 0 ? NULL : calloc(1, sizeof(*s));
    if (s != NULL)
        s->daemon =
            MHD_start_daemon(MHD_NO_FLAG, 0, NULL, NULL, on_request, s, MHD_OPTION_LISTEN_SOCKET,
                             fd, MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX,
                             MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT_S, MHD_OPTION_END);
    if (s == NULL || s->daemon == NULL) {
        (void)close(fd); /* nothing was written */
        free(s);
        return errmsg_system(why, -ENOMEM, "cannot start the web server");
    }
    s->cfg = *cfg;
    randombytes_buf(random, sizeof(random));
    (void)sodium_bin2hex(s->token, sizeof(s->token), random, sizeof(random));
    tcp_address(fd, TCP_LOCAL, address);
    (void)snprintf(s->url, sizeof(s->url), "http://%s/%s/", address, s->token);
    *out = s;
    return 0;
}

void ui_close(struct ui_server *s)
{
    MHD_stop_daemon(s->daemon);
    free(s);
}

const char *ui_url(const struct ui_server *s)
{
    return s->url;
}

/* MHD_run_wait() does this since libmicrohttpd 0.9.73. */
void ui_serve(struct ui_server *s)
{
    while (MHD_run(s->daemon) == MHD_YES) {
        fd_set reads, writes, errors;
        MHD_UNSIGNED_LONG_LONG ms = 0; /* IDLE_TIMEOUT_S at most */
        bool has_limit = MHD_get_timeout(s->daemon, &ms) == MHD_YES;
        struct timeval limit = { (time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000) };
        int last = 0;

        FD_ZERO(&reads);
        FD_ZERO(&writes);
        FD_ZERO(&errors);
        if (MHD_get_fdset(s->daemon, &reads, &writes, &errors, &last) != MHD_YES ||
            (select(last + 1, &reads, &writes, &errors, has_limit ? &limit : NULL) < 0 &&
             errno != EINTR))
            return;
    }
}
