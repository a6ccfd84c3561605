/* libmicrohttpd calls on_access() for the headers of a request, for each piece of its body, and for its
 * end. The answer is sent at the end, because clients do not read while they send; only a client
 * that is not admitted gets it at once. */
#include "runtime/serve/server.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "runtime/serve/call.h"
#include "runtime/serve/htpasswd.h"
#include "runtime/serve/logins.h"

#define DEFAULT_LISTEN    "127.0.0.1:5000"
#define FILE_BYTES_MAX    MIB /* passwords, certificates, key */
#define CONNECTION_MEMORY (256 * KIB)

struct server {
    struct registry_serve config;
    struct image_store *store;
    const atomic_bool *cancel;
    struct pushes pushes;
    struct buf certificate, key; /* PEM */
    struct MHD_Daemon *daemon;
    atomic_bool is_disk_full;
    uint8_t mark_key[crypto_generichash_KEYBYTES];
    pthread_mutex_t mutex; /* guards `logins` */
    struct logins logins;
};

static int read_text(const char *path, struct buf *out, struct errmsg *f)
{
    int rc;

    buf_init(out, FILE_BYTES_MAX);
    rc = file_read(AT_FDCWD, path, out);
    if (rc == 0)
        rc = buf_append_byte(out, 0);
    return rc < 0 ? errmsg_system(f, rc, "%s", path) : 0;
}

/* --- Requests */

/* An IPv6 host has a whole /64. */
static struct login_address address_of(const struct call *c)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(c->conn, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    const void *client = info == NULL ? NULL : info->client_addr;
    const struct sockaddr_in *four = client;
    const struct sockaddr_in6 *six = client;
    struct login_address a = { { 0 } };

    if (client != NULL && four->sin_family == AF_INET)
        memcpy(a.bytes, &four->sin_addr, sizeof(four->sin_addr));
    else if (client != NULL)
        memcpy(a.bytes, &six->sin6_addr, IN6_IS_ADDR_V4MAPPED(&six->sin6_addr) ? 16 : 8);
    return a;
}

static bool may_try(struct server *s, const struct call *c)
{
    struct login_address from = address_of(c);
    bool may;

    pthread_mutex_lock(&s->mutex);
    may = logins_may_try(&s->logins, &from, uv_hrtime());
    pthread_mutex_unlock(&s->mutex);
    return may;
}

static struct login_mark mark_of(const struct server *s, const char *const texts[3])
{
    crypto_generichash_state state;
    struct login_mark mark;

    /* These fail only for wrong sizes. */
    (void)crypto_generichash_init(&state, s->mark_key, sizeof(s->mark_key), sizeof(mark.bytes));
    for (size_t i = 0; i < 3; i++)
        (void)crypto_generichash_update(&state, (const uint8_t *)texts[i], strlen(texts[i]) + 1);
    (void)crypto_generichash_final(&state, mark.bytes, sizeof(mark.bytes));
    return mark;
}

static bool accepts(struct server *s, const struct call *c, const char *users, const char *user,
                    const char *password)
{
    struct login_mark mark = mark_of(s, (const char *[]){ users, user, password });
    struct login_address from = address_of(c);
    bool ok;

    pthread_mutex_lock(&s->mutex);
    ok = logins_is_accepted(&s->logins, &mark);
    pthread_mutex_unlock(&s->mutex);
    if (ok || user[0] == '\0') /* clients without a login send an empty one */
        return ok;
    ok = htpasswd_accepts(users, user, password);
    pthread_mutex_lock(&s->mutex);
    if (ok)
        logins_accept(&s->logins, &mark);
    else
        logins_fail(&s->logins, &from, uv_hrtime());
    pthread_mutex_unlock(&s->mutex);
    return ok;
}

static bool has_password(struct server *s, struct call *c)
{
    char *password = NULL, *user = MHD_basic_auth_get_username_password(c->conn, &password);
    struct buf users;
    int rc = read_text(s->config.htpasswd, &users, &c->errmsg);
    bool ok = rc == 0 && user != NULL && password != NULL &&
              accepts(s, c, (const char *)users.ptr, user, password);

    if (rc < 0)
        log_warn_limited("htpasswd", "registry", "%s; all logins fail", c->errmsg.text);
    buf_deinit(&users);
    MHD_free(user);
    MHD_free(password);
    return ok;
}

/* False: answered. */
static bool admit(struct server *s, struct call *c)
{
    const char *host = call_header(c, "Host");

    if (!str_is_empty(s->config.htpasswd)) {
        if (!may_try(s, c)) {
            answer_error(c, MHD_HTTP_TOO_MANY_REQUESTS, "TOOMANYREQUESTS",
                         "too many wrong passwords from this address; try again in a minute");
            return false;
        }
        if (has_password(s, c))
            return true;
        answer_error(c, MHD_HTTP_UNAUTHORIZED, "UNAUTHORIZED",
                     "user name or password is missing or wrong; use `docker login`");
        answer_header(c, "WWW-Authenticate", "Basic realm=\"shoal\"");
        return false;
    }
    /* A web page can reach loopback through a name of its own. */
    if (s->config.anonymous || (host != NULL && reference_is_local(host)))
        return true;
    answer_error(
        c, MHD_HTTP_FORBIDDEN, "DENIED",
        "without \"htpasswd\" or \"anonymous\" this registry must be addressed as localhost");
    return false;
}

static void serve_root(struct call *c)
{
    answer_json(c, MHD_HTTP_OK, json_object());
}

static void begin(struct call *c, const char *method, const char *path)
{
    static const struct {
        enum resource_kind kind;
        const char *method;
        void (*begin)(struct call *c), (*finish)(struct call *c);
    } handlers[] = {
        { RESOURCE_ROOT, "GET", NULL, serve_root },
        { RESOURCE_ROOT, "HEAD", NULL, serve_root },
        { RESOURCE_TAGS, "GET", NULL, serve_tags },
        { RESOURCE_MANIFEST, "GET", NULL, serve_manifest },
        { RESOURCE_MANIFEST, "HEAD", NULL, serve_manifest },
        { RESOURCE_MANIFEST, "PUT", NULL, serve_manifest_put },
        { RESOURCE_BLOB, "GET", NULL, serve_blob },
        { RESOURCE_BLOB, "HEAD", NULL, serve_blob_check },
        { RESOURCE_UPLOADS, "POST", serve_upload_begin, serve_upload_post },
        { RESOURCE_UPLOAD, "GET", serve_upload_resume, serve_upload_status },
        { RESOURCE_UPLOAD, "PATCH", serve_upload_resume, serve_upload_patch },
        { RESOURCE_UPLOAD, "PUT", serve_upload_resume, serve_upload_commit },
        { RESOURCE_UPLOAD, "DELETE", serve_upload_resume, serve_upload_cancel },
    };

    if (!resource_parse(path, &c->resource)) {
        answer_error(
            c, MHD_HTTP_NOT_FOUND, "UNSUPPORTED",
            "path: must be /v2/NAME/ and manifests, blobs or tags, with a lower-case name");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(handlers); i++) {
        if (handlers[i].kind != c->resource.kind || strcmp(handlers[i].method, method) != 0)
            continue;
        c->finish = handlers[i].finish;
        if (handlers[i].begin != NULL)
            handlers[i].begin(c);
        return;
    }
    answer_error(
        c, MHD_HTTP_METHOD_NOT_ALLOWED, "UNSUPPORTED",
        "this method is not supported; to delete an image, use `docker image rm` on the node");
}

static void refuse_upload(struct call *c)
{
    blob_write_abort(&c->store->blobs, &c->upload->writer);
    answer_error(c, MHD_HTTP_INSUFFICIENT_STORAGE, "BLOB_UPLOAD_INVALID",
                 "this node has less free space than --disk-min-free; remove images there");
}

static void take_body(const struct server *s, struct call *c, struct slice bytes)
{
    if (c->status != 0)
        return;
    if (c->upload != NULL && atomic_load(&s->is_disk_full))
        refuse_upload(c);
    else if (c->upload != NULL)
        serve_upload_bytes(c, bytes);
    else if (buf_append_slice(&c->body, bytes) < 0)
        answer_error(c, MHD_HTTP_CONTENT_TOO_LARGE, "SIZE_INVALID",
                     "manifest: must be at most 4 MiB");
}

static void return_upload(struct call *c)
{
    if (c->upload != NULL)
        pushes_return(c->pushes, c->upload, uv_hrtime());
    c->upload = NULL;
}

static enum MHD_Result send_answer(struct call *c)
{
    return_upload(c); /* the next request may come on another connection */
    answer_header(c, "Docker-Distribution-API-Version", "registry/2.0");
    answer_header(c, "X-Content-Type-Options", "nosniff");
    return c->response == NULL ? MHD_NO : MHD_queue_response(c->conn, c->status, c->response);
}

static enum MHD_Result on_access(void *cls, struct MHD_Connection *conn, const char *path,
                                 const char *method, UNUSED const char *version, const char *bytes,
                                 size_t *len, void **state)
{
    struct server *s = cls;
    struct call *c = *state;

    if (c == NULL) {
        *state = c = malloc(sizeof(*c));
        if (c == NULL)
            return MHD_NO;
        *c = (struct call){
            .store = s->store, .pushes = &s->pushes, .cancel = s->cancel, .conn = conn
        };
        buf_init(&c->body, MANIFEST_BYTES_MAX);
        if (!admit(s, c))
            return send_answer(c);
        begin(c, method, path);
        return MHD_YES;
    }
    if (*len > 0) {
        take_body(s, c, slice_of(bytes, *len));
        *len = 0;
        return MHD_YES;
    }
    if (c->status == 0) {
        /* Unpacking can take longer than a connection may be idle. Neither call fails. */
        (void)MHD_set_connection_option(conn, MHD_CONNECTION_OPTION_TIMEOUT, 0u);
        c->finish(c);
        (void)MHD_set_connection_option(conn, MHD_CONNECTION_OPTION_TIMEOUT,
                                        (unsigned)SERVER_IDLE_TIMEOUT_S);
    }
    return send_answer(c);
}

static void on_completed(UNUSED void *cls, UNUSED struct MHD_Connection *conn, void **state,
                         UNUSED enum MHD_RequestTerminationCode why)
{
    struct call *c = *state;

    if (c == NULL)
        return;
    if (c->upload != NULL) /* the connection broke within the body */
        blob_write_abort(&c->store->blobs, &c->upload->writer);
    return_upload(c);
    if (c->response != NULL)
        MHD_destroy_response(c->response);
    buf_deinit(&c->body);
    free(c);
    *state = NULL;
}

/* --- Start and stop */

static bool parse_address(const char *text, struct sockaddr_storage *out)
{
    struct endpoint_text e;
    char host[65];
    int64_t port;

    if (!endpoint_split(text, &e) || !endpoint_host(&e, host, sizeof(host)) || e.port == NULL ||
        !parse_int(e.port, 1, UINT16_MAX, &port))
        return false;
    return e.has_brackets ? uv_ip6_addr(host, (int)port, (struct sockaddr_in6 *)out) == 0
                          : uv_ip4_addr(host, (int)port, (struct sockaddr_in *)out) == 0;
}

/* Returns the socket. */
static int listen_at(const struct registry_serve *config, struct errmsg *f)
{
    struct sockaddr_storage address = { 0 };
    int fd, rc;

    if (!parse_address(config->listen, &address))
        return errmsg_set(f, ERR_INVALID, "serve.listen \"%s\": must be an IP address and a port",
                          config->listen);
    if (!reference_is_local(config->listen) && str_is_empty(config->htpasswd) && !config->anonymous)
        return errmsg_set(f, ERR_INVALID,
                          "serve.listen %s: other hosts could replace images; set \"htpasswd\", or "
                          "\"anonymous\": true",
                          config->listen);
    fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) == 0 &&
        bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    rc = errmsg_system(f, err_errno(), "cannot listen on %s", config->listen);
    fd_close(fd);
    return rc;
}

static int configure(struct server *s, const struct registry_serve *config, struct errmsg *f)
{
    int rc;

    s->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    randombytes_buf(s->mark_key, sizeof(s->mark_key));
    if (str_is_empty(config->certificate) != str_is_empty(config->key))
        return errmsg_set(f, ERR_INVALID,
                          "serve: must have both \"certificate\" and \"key\", or neither");
    if (!str_is_empty(config->htpasswd) && config->anonymous)
        return errmsg_set(f, ERR_INVALID,
                          "serve: must not have both \"htpasswd\" and \"anonymous\"");
    if (fields_copy(&registry_serve_type, config, &s->config) < 0 ||
        (str_is_empty(config->listen) && str_set(&s->config.listen, DEFAULT_LISTEN) < 0))
        return errmsg_system(f, -ENOMEM, "serve");
    if (str_is_empty(config->key))
        return 0;
    rc = read_text(config->certificate, &s->certificate, f);
    return rc < 0 ? rc : read_text(config->key, &s->key, f);
}

static int start_daemon(struct server *s, struct errmsg *f)
{
    bool has_tls = !str_is_empty(s->config.key);
    int fd = listen_at(&s->config, f);
    struct MHD_OptionItem options[] = {
        { MHD_OPTION_LISTEN_SOCKET, fd, NULL }, /* it closes the socket, also on failure */
        { MHD_OPTION_CONNECTION_LIMIT, SERVER_CONNECTIONS_MAX, NULL },
        { MHD_OPTION_PER_IP_CONNECTION_LIMIT, SERVER_CONNECTIONS_MAX / 2, NULL },
        { MHD_OPTION_CONNECTION_TIMEOUT, SERVER_IDLE_TIMEOUT_S, NULL },
        { MHD_OPTION_CONNECTION_MEMORY_LIMIT, (intptr_t)CONNECTION_MEMORY, NULL },
        { has_tls ? MHD_OPTION_HTTPS_MEM_CERT : MHD_OPTION_END, 0, s->certificate.ptr },
        { MHD_OPTION_HTTPS_MEM_KEY, 0, s->key.ptr },
        { MHD_OPTION_END, 0, NULL },
    };
    unsigned flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC;

    if (fd < 0)
        return fd;
    s->daemon = MHD_start_daemon(has_tls ? flags | MHD_USE_TLS : flags, 0, NULL, NULL, on_access, s,
                                 MHD_OPTION_ARRAY, options, MHD_OPTION_NOTIFY_COMPLETED,
                                 on_completed, NULL, MHD_OPTION_END);
    if (s->daemon == NULL && has_tls)
        return errmsg_set(f, ERR_INVALID, "%s and %s: must be a certificate and its key, in PEM",
                          s->config.certificate, s->config.key);
    if (s->daemon == NULL)
        return errmsg_system(f, -ENOMEM, "serve");
    log_info("registry", "listening on http%s://%s", has_tls ? "s" : "", s->config.listen);
    return 0;
}

int server_start(const struct registry_serve *config, struct image_store *store,
                 const atomic_bool *cancel, struct server **out, struct errmsg *f)
{
    struct server *s = calloc(1, sizeof(*s));
    int rc;

    if (s == NULL)
        return errmsg_system(f, -ENOMEM, "serve");
    s->store = store;
    s->cancel = cancel;
    pushes_init(&s->pushes, &store->blobs);
    rc = configure(s, config, f);
    if (rc == 0)
        rc = start_daemon(s, f);
    if (rc == 0)
        *out = s;
    else
        server_stop(s);
    return rc;
}

void server_expire(struct server *s)
{
    pushes_expire(&s->pushes, uv_hrtime());
}

void server_stop(struct server *s)
{
    if (s == NULL)
        return;
    if (s->daemon != NULL)
        MHD_stop_daemon(s->daemon);
    pushes_deinit(&s->pushes);
    buf_wipe(&s->key);
    buf_deinit(&s->certificate);
    fields_deinit(&registry_serve_type, &s->config);
    free(s);
}

void server_set_disk_full(struct server *s, bool is_full)
{
    atomic_store(&s->is_disk_full, is_full);
}
