/* This file sends requests to the API with libcurl, and turns failures into messages for users. */
#include "node/client/cli/client/client.h"

#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/previous/api_errors.h"
#include "base/previous/previous.h"
#include "base/text/scan.h"
#include "base/units.h"
#include "base/version.h"
#include "base/web/web_call.h"
#include "node/client/cli/client/raw.h"
#include "node/client/cli/client/remote.h"
#include "node/client/cli/client/upload_watch.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/terminal.h"
#include "node/shared/remote/api_headers.h"
#include "node/shared/remote/api_url.h"
#include "node/shared/remote/credential.h"
#include "node/shared/remote/dial.h"

#define ANSWER_LEN_MAX   (256 * MIB)
#define MB               1000000
#define HOST             "http://shoal"
#define HTTP_PORT        80
#define PORTS            60000
#define HTTP_UNAVAILABLE 503

#define VERSION_CAP 64

enum daemon_check {
    DAEMON_UNSEEN,
    DAEMON_UNNAMED, /* it is Shoal's, and its answer has no version: GET /version must tell */
    DAEMON_ASKED,   /* during that request */
    DAEMON_ACCEPTED,
    DAEMON_TOO_OLD,
};

/* What the header lines of an answer have said. */
struct answer_head {
    bool is_of_shoal, lacks_manager;
    char version[VERSION_CAP];
};

struct client {
    const char *cut_text; /* NULL: no cut of a stream is expected */
    CURL *curl;
    enum api_scheme scheme;
    char socket[API_URL_MAX];
    struct client_remote remote;
    const char *header, *advice;
    unsigned moves; /* by client_point_at() */
    client_chooser choose;
    void (*announce)(void);
    upload_watcher watch;
    void *watch_ctx;
    CURLcode code;     /* of the last transfer */
    bool is_quiet;     /* during client_poll() */
    bool is_printing;  /* during client_follow() */
    bool has_answered; /* this node, in the last transfer */
    curl_off_t moved;  /* bytes of this transfer, when they were last shown */
    bool lacks_node;   /* only with `choose` */

    struct curl_slist *headers; /* of this request */
    struct answer_head head;    /* of its answer */
    const char *wanted_name;    /* during client_head() */
    struct buf *wanted_value;
    bool is_streaming; /* the answer is passed on as it arrives */
    int failure;       /* of the ping before this request, which is then not sent; else 0 */

    enum daemon_check check; /* of this node */
    struct errmsg refusal;   /* with DAEMON_TOO_OLD */
    bool accepts_any_version, has_printed_refusal;
};

int client_open(const char *socket, struct client **out)
{
    struct client *c = calloc(1, sizeof(*c));
    int rc = c == NULL ? -ENOMEM : client_point_at(c, socket);

    if (rc == 0 && raw_token() != NULL && !access_token_is_whole(raw_token())) {
        (void)fputs("shoal: " ACCESS_TOKEN_VARIABLE " is not a token from `shoal access grant`\n",
                    stderr);
        rc = ERR_UNSUPPORTED;
    }
    if (rc == 0 &&
        (curl_global_init(CURL_GLOBAL_DEFAULT) != 0 || (c->curl = curl_easy_init()) == NULL))
        rc = -ENOMEM;
    if (rc < 0)
        free(c);
    else
        *out = c;
    return rc;
}

void client_close(struct client *c)
{
    if (c == NULL)
        return;
    curl_easy_cleanup(c->curl);
    curl_slist_free_all(c->headers);
    free(c);
}

int client_point_at(struct client *c, const char *socket)
{
    struct api_url url;
    struct errmsg why;

    if (api_url_parse(socket, &url, &why) < 0) {
        (void)fprintf(stderr, "shoal: %s\n", why.text);
        return ERR_UNSUPPORTED;
    }
    (void)snprintf(c->socket, sizeof(c->socket), "%s",
                   url.scheme == API_UNIX ? url.socket : socket);
    c->scheme = url.scheme;
    c->has_answered = false;
    c->check = c->accepts_any_version ? DAEMON_ACCEPTED : DAEMON_UNSEEN;
    c->moves++;
    return 0;
}

void client_set_chooser(struct client *c, client_chooser choose)
{
    c->choose = choose;
    c->lacks_node = choose != NULL;
}

bool client_has_chooser(const struct client *c)
{
    return c->choose != NULL;
}

void client_set_advice(struct client *c, const char *text)
{
    c->advice = text;
}

void client_accept_any_version(struct client *c)
{
    c->accepts_any_version = true;
    c->check = DAEMON_ACCEPTED;
}

bool client_lacks_manager(const struct client *c)
{
    return c->head.lacks_manager;
}

void client_before_change(struct client *c, void (*announce)(void))
{
    c->announce = announce;
}

void client_announce_change(struct client *c)
{
    if (c->announce != NULL)
        c->announce();
    c->announce = NULL;
}

static void choose_node(struct client *c)
{
    client_chooser choose = c->choose;
    const char *header = c->header;

    if (!c->lacks_node)
        return;
    client_set_chooser(c, NULL);
    c->header = NULL;
    c->lacks_node = !choose(c, c->is_quiet);
    c->choose = choose;
    c->header = header;
    if (c->lacks_node)
        c->socket[0] = '\0';
}

const char *client_socket(struct client *c)
{
    choose_node(c);
    return c->socket;
}

char *client_escape(struct client *c, const char *text)
{
    char *escaped = curl_easy_escape(c->curl, text, 0), *copy = NULL;

    if (escaped != NULL)
        copy = strdup(escaped);
    curl_free(escaped);
    return copy;
}

/* --- The daemon's version */

static void judge_version(struct client *c, const char *version)
{
    c->check = release_or_previous(release_of(version)) < RELEASE_PREVIOUS ? DAEMON_TOO_OLD
                                                                           : DAEMON_ACCEPTED;
    if (c->check == DAEMON_TOO_OLD)
        errmsg_set(&c->refusal, 0,
                   "the daemon at %.150s runs Shoal %s, and this client (%s) needs %s or later. "
                   "Upgrade the "
                   "cluster to %s first, with the `shoal` command of that release",
                   c->socket, version, shoal_version, release_name(RELEASE_PREVIOUS).text,
                   release_name(RELEASE_PREVIOUS).text);
}

/* Appends the answer to a GET that the caller has not asked for, and so leaves its header out. */
static int probe(struct client *c, const char *path, struct buf *out)
{
    const char *header = c->header;
    const struct answer_head head = c->head;
    int status;

    c->header = NULL;
    status = client_get(c, path, c->is_quiet ? CLIENT_POLL_S : 0, out);
    c->header = header;
    c->head = head;
    return status;
}

/* Call after a transfer. A daemon that refuses to tell its version counts as one of the last release. */
static int check_version(struct client *c)
{
    if (c->check == DAEMON_UNNAMED) {
        [[gnu::cleanup(buf_deinit)]] struct buf answer;

        buf_init(&answer, MIB);
        c->check = DAEMON_ASKED;
        const int status = probe(c, "/version", &answer);

        c->check = DAEMON_UNSEEN;
        if (status < 0)
            return status;
        json_auto_t *json = json_loadb((const char *)answer.ptr, answer.len, 0, NULL);

        judge_version(c, json_string_value(json_object_get(json, "Version")));
    }
    if (c->check != DAEMON_TOO_OLD)
        return 0;
    if (!c->is_quiet && !c->has_printed_refusal)
        printable_printf(stderr, "shoal: %s\n", c->refusal.text);
    c->has_printed_refusal |= !c->is_quiet;
    return ERR_UNSUPPORTED;
}

static int check_before_change(struct client *c)
{
    [[gnu::cleanup(buf_deinit)]] struct buf answer;

    buf_init(&answer, MIB);
    const int status = c->check == DAEMON_ACCEPTED ? 0 : probe(c, "/_ping", &answer);

    return MIN(status, 0);
}

/* --- One transfer */

/* If the line is the header `name`, sets *out to its value. */
static bool read_header(struct slice line, const char *name, struct slice *out)
{
    const struct slice key = slice_cut(&line, ':');

    if (key.len != strlen(name) || strncasecmp((const char *)key.ptr, name, key.len) != 0)
        return false;
    (void)slice_strip(&line, " "); /* it may have none */
    *out = slice_cut(&line, '\r');
    return true;
}

/* False: the body must not be passed on, or not yet. */
static bool end_head(struct client *c)
{
    if (c->check == DAEMON_UNSEEN && c->head.is_of_shoal && c->head.version[0] == '\0')
        c->check = DAEMON_UNNAMED;
    else if (c->check == DAEMON_UNSEEN)
        judge_version(c, c->head.version);
    return !c->is_streaming || c->check == DAEMON_ACCEPTED;
}

/* curl_easy_header() would need libcurl 7.83. */
static size_t on_header(char *bytes, size_t size, size_t count, void *ctx)
{
    struct client *c = ctx;
    const struct slice line = slice_of(bytes, size * count);
    struct slice value;

    if (line.len <= strlen("\r\n"))
        return end_head(c) ? line.len : 0;
    if (read_header(line, "Server", &value))
        c->head.is_of_shoal = slice_equal(value, slice_of_str(API_SERVER_NAME));
    else if (read_header(line, API_HEADER_VERSION, &value))
        (void)snprintf(c->head.version, VERSION_CAP, "%.*s", (int)value.len,
                       (const char *)value.ptr);
    else if (read_header(line, API_HEADER_ERROR, &value))
        c->head.lacks_manager = slice_equal(value, slice_of_str(API_ERROR_NOT_MANAGER)) ||
                                slice_equal(value, slice_of_str(API_ERROR_LOCKED));
    else if (c->wanted_name != NULL && read_header(line, c->wanted_name, &value))
        return buf_append_slice(c->wanted_value, value) < 0 ? 0 : line.len;
    return line.len;
}

static void add_header(struct client *c, const char *line)
{
    struct curl_slist *longer = curl_slist_append(c->headers, line);

    if (longer == NULL)
        c->failure = -ENOMEM;
    else
        c->headers = longer;
}

static size_t on_answer(char *bytes, size_t size, size_t count, void *ctx)
{
    struct buf *answer = ctx;

    return buf_append(answer, bytes, size * count) < 0 ? 0 : size * count;
}

static void prepare(struct client *c, const char *method, const char *path)
{
    const bool may_change = strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0;
    char url[8192], version[sizeof(API_HEADER_VERSION) + VERSION_CAP];

    choose_node(c);
    if (may_change && !c->lacks_node)
        client_announce_change(c);
    c->failure = may_change && !c->lacks_node ? check_before_change(c) : 0;
    c->head = (struct answer_head){};
    c->wanted_name = NULL;
    c->is_streaming = false;
    curl_slist_free_all(c->headers);
    c->headers = NULL;
    (void)snprintf(version, sizeof(version), API_HEADER_VERSION ": %s", shoal_version);
    add_header(c, version);
    if (c->header != NULL)
        add_header(c, c->header);
    /* libcurl keeps connections by host and port, and one to an earlier node must not be used. */
    (void)snprintf(url, sizeof(url), HOST ":%u%s", HTTP_PORT + (c->moves - 1) % PORTS, path);
    curl_easy_reset(c->curl); /* options of curl_easy_setopt below cannot fail but for memory */
    web_call_set_up(c->curl, &(struct web_call){ .url = url, .avoids_proxy = true });
    /* Daemons know this client by the lack of that header. */
    (void)curl_easy_setopt(c->curl, CURLOPT_USERAGENT, NULL);
    if (c->scheme == API_UNIX)
        (void)curl_easy_setopt(c->curl, CURLOPT_UNIX_SOCKET_PATH, c->socket);
    else
        client_remote_prepare(&c->remote, c->curl, c->socket);
    (void)curl_easy_setopt(c->curl, CURLOPT_CUSTOMREQUEST, method);
    if (raw_token() != NULL) {
        (void)curl_easy_setopt(c->curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        (void)curl_easy_setopt(c->curl, CURLOPT_XOAUTH2_BEARER, raw_token());
    }
}

static int on_tick(void *ctx, UNUSED curl_off_t to_receive, curl_off_t received,
                   UNUSED curl_off_t to_send, curl_off_t sent)
{
    struct client *c = ctx;

    if (c->watch != NULL)
        c->watch(c->watch_ctx, (uint64_t)sent);
    if (MAX(sent, received) >= c->moved + MB) {
        c->moved = MAX(sent, received);
        terminal_status_set("%s %lld MB", sent > received ? "sent" : "received",
                            (long long)(c->moved / MB));
    }
    /* Until then ssh may be asking a question, which the line would erase. */
    if (c->scheme != API_SSH || c->has_answered || received > 0 || c->moved > 0)
        terminal_status_tick();
    return 0;
}

static CURLcode transfer(struct client *c)
{
    (void)curl_easy_setopt(c->curl, CURLOPT_XFERINFOFUNCTION, on_tick);
    (void)curl_easy_setopt(c->curl, CURLOPT_XFERINFODATA, c);
    (void)curl_easy_setopt(c->curl, CURLOPT_NOPROGRESS, (long)c->is_printing);
    (void)curl_easy_setopt(c->curl, CURLOPT_HTTPHEADER, c->headers);
    (void)curl_easy_setopt(c->curl, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(c->curl, CURLOPT_HEADERDATA, c);
    c->moved = 0;
    terminal_status_reset();
    c->code = c->lacks_node ? CURLE_COULDNT_CONNECT : curl_easy_perform(c->curl);
    c->has_answered = c->code == CURLE_OK;
    terminal_status_reset();
    return c->code;
}

static int report(struct client *c, CURLcode code)
{
    if (c->lacks_node)
        return ERR_UNAVAILABLE;
    c->lacks_node = c->choose != NULL;
    if (c->is_quiet)
        return ERR_UNAVAILABLE;
    if (c->remote.error.text[0] != '\0')
        printable_printf(stderr, "shoal: %s\n", c->remote.error.text);
    else if (code == CURLE_COULDNT_CONNECT)
        (void)fprintf(
            stderr,
            "shoal: cannot connect to %s: is `shoal daemon` running, and do you have permission to "
            "use the socket?\n",
            c->socket);
    else if (c->scheme == API_SSH) /* ssh has printed the cause */
        (void)fprintf(
            stderr,
            "shoal: no answer from %s: check that ssh can log in and run `shoal version` there\n",
            c->socket);
    else /* also when the daemon is killed during the request */
        (void)fprintf(stderr, "shoal: lost connection to %s: %s; see the daemon's log\n", c->socket,
                      curl_easy_strerror(code));
    if (code == CURLE_COULDNT_CONNECT && c->advice != NULL)
        (void)fprintf(stderr, "shoal: %s\n", c->advice);
    return ERR_UNAVAILABLE;
}

static int perform(struct client *c, long *status)
{
    if (c->failure < 0)
        return c->failure;
    if (transfer(c) != CURLE_OK)
        return report(c, c->code);
    (void)curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, status);
    return check_version(c);
}

static void take_why(const struct buf *answer, long status, char *why, size_t why_len)
{
    json_auto_t *json = json_loadb((const char *)answer->ptr, answer->len, 0, NULL);
    const char *message = json_string_value(json_object_get(json, "message"));

    if (message != NULL)
        (void)snprintf(why, why_len, "%s", message);
    else
        (void)snprintf(why, why_len, "the node replied with HTTP status %ld", status);
}

void client_set_header(struct client *c, const char *line)
{
    c->header = line;
}

static int exchange(struct client *c, const char *body, struct buf *answer, long *status)
{
    if (body != NULL) {
        add_header(c, "Content-Type: application/json");
        (void)curl_easy_setopt(c->curl, CURLOPT_POSTFIELDS, body);
    }
    (void)curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, on_answer);
    (void)curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, answer);
    return perform(c, status);
}

/* Call after prepare(). 0: no limit. */
static void set_limit(struct client *c, long limit_s)
{
    (void)curl_easy_setopt(c->curl, CURLOPT_TIMEOUT, limit_s);
    c->remote.limit_s = limit_s;
}

int client_get(struct client *c, const char *path, long timeout_s, struct buf *out)
{
    long status = 0;
    int rc;

    prepare(c, "GET", path);
    set_limit(c, timeout_s);
    rc = exchange(c, NULL, out, &status);
    return rc < 0 ? rc : (int)status;
}

int client_head(struct client *c, const char *path, const char *name, struct buf *out)
{
    long status = 0;
    int rc;

    prepare(c, "HEAD", path);
    (void)curl_easy_setopt(c->curl, CURLOPT_NOBODY, 1L);
    c->wanted_name = name;
    c->wanted_value = out;
    rc = perform(c, &status);
    return rc < 0 ? rc : (int)status;
}

int client_try(struct client *c, const char *method, const char *path, const json_t *body,
               json_t **out, char *why, size_t why_len)
{
    char *text = body == NULL ? NULL : json_dumps(body, JSON_COMPACT);
    struct buf answer;
    long status = 0;
    int rc;

    buf_init(&answer, ANSWER_LEN_MAX);
    prepare(c, method, path);
    if (c->is_quiet)
        set_limit(c, CLIENT_POLL_S);
    if (body == NULL && strcmp(method, "POST") == 0)
        text = strdup("");
    why[0] = '\0';
    rc = exchange(c, text, &answer, &status);
    if (rc == 0 && status >= 400)
        take_why(&answer, status, why, why_len);
    if (c->head.version[0] == '\0')
        c->head.lacks_manager = previous_says_no_manager(why);
    if (rc == 0 && status < 400 && out != NULL)
        *out = answer.len == 0
                   ? NULL
                   : json_loadb((const char *)answer.ptr, answer.len, JSON_DECODE_ANY, NULL);
    buf_deinit(&answer);
    free(text);
    return rc < 0 ? rc : (int)status;
}

int client_call(struct client *c, const char *method, const char *path, const json_t *body,
                json_t **out)
{
    char why[2048];
    int status = client_try(c, method, path, body, out, why, sizeof(why));

    if (status >= 400) {
        (void)fputs("shoal: ", stderr);
        printable_put(why, stderr);
        (void)fputc('\n', stderr);
    }
    return status;
}

/* --- Uploads */

void client_watch_uploads(struct client *c, upload_watcher watch, void *ctx)
{
    c->watch = watch;
    c->watch_ctx = ctx;
}

static size_t on_read(char *bytes, size_t size, size_t count, void *ctx)
{
    ssize_t n = read(*(int *)ctx, bytes, size * count);

    return n < 0 ? CURL_READFUNC_ABORT : (size_t)n;
}

/* A download sends thousands of lines for progress bars. False: this is none of them. */
static bool show_partial(const json_t *line, const char *status)
{
    const json_t *detail = json_object_get(line, "progressDetail");
    long long current = json_integer_value(json_object_get(detail, "current"));
    long long total = json_integer_value(json_object_get(detail, "total"));

    if (current <= 0 || current == total)
        return false;
    terminal_status_set("%.20s: %lld of %lld MB", status, current / MB, MAX(current, total) / MB);
    return true;
}

/* Prints progress messages, given as one JSON object per line. Returns false if any of them is an
 * error. Build output goes to `output`, unless that is NULL. */
static bool print_progress(struct slice lines, FILE *output)
{
    const char *at = (const char *)lines.ptr, *end = at + lines.len;
    bool good = true;

    while (at < end) {
        const char *line_end = memchr(at, '\n', (size_t)(end - at));
        size_t len = line_end == NULL ? (size_t)(end - at) : (size_t)(line_end - at);
        json_auto_t *line = json_loadb(at, len, JSON_ALLOW_NUL, NULL);
        const char *stream = json_string_value(json_object_get(line, "stream"));
        const char *status = json_string_value(json_object_get(line, "status"));
        const char *error = json_string_value(json_object_get(line, "error"));

        at += len + 1;
        if (status != NULL && show_partial(line, status))
            continue;
        terminal_status_reset();
        if (stream != NULL && output != NULL)
            (void)fwrite(stream, 1, json_string_length(json_object_get(line, "stream")), output);
        if (status != NULL)
            printable_printf(stdout, "%s\n", status);
        (void)fflush(stdout);
        if (error != NULL) {
            printable_printf(stderr, "shoal: %s\n", error);
            good = false;
        }
    }
    return good;
}

struct progress {
    CURL *curl;
    struct buf *answer; /* what has not been printed */
    FILE *output;
    bool has_failed;
};

static size_t on_progress(char *bytes, size_t size, size_t count, void *ctx)
{
    struct progress *p = ctx;
    size_t taken = on_answer(bytes, size, count, p->answer), len = p->answer->len;
    long status = 0;

    (void)curl_easy_getinfo(p->curl, CURLINFO_RESPONSE_CODE, &status);
    while (len > 0 && p->answer->ptr[len - 1] != '\n')
        len--;
    if (status < 400 && len > 0) {
        p->has_failed |= !print_progress(slice_of(p->answer->ptr, len), p->output);
        buf_consume(p->answer, len);
    }
    return taken;
}

static int upload(struct client *c, const char *method, const char *path, int fd, const char *type,
                  FILE *output)
{
    struct buf answer;
    struct progress progress = { .curl = c->curl, .answer = &answer, .output = output };
    long status = 0;
    char why[1024];
    int rc;

    buf_init(&answer, ANSWER_LEN_MAX);
    prepare(c, method, path);
    add_header(c, type);
    add_header(c, "Transfer-Encoding: chunked");
    add_header(c, "Expect:");
    (void)curl_easy_setopt(c->curl, CURLOPT_POST, 1L);
    (void)curl_easy_setopt(c->curl, CURLOPT_READFUNCTION, on_read);
    (void)curl_easy_setopt(c->curl, CURLOPT_READDATA, &fd);
    (void)curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, on_progress);
    (void)curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, &progress);
    rc = perform(c, &status);
    if (rc == 0 && status >= 400) {
        take_why(&answer, status, why, sizeof(why));
        printable_printf(stderr, "shoal: %s\n", why);
    } else if (rc == 0 && (!print_progress(buf_slice(&answer), output) || progress.has_failed)) {
        rc = ERR_INVALID;
    }
    buf_deinit(&answer);
    return rc < 0 ? rc : (int)status;
}

int client_upload(struct client *c, const char *path, int fd, const char *type)
{
    return upload(c, "POST", path, fd, type, stdout);
}

int client_upload_quietly(struct client *c, const char *path, int fd, const char *type)
{
    return upload(c, "POST", path, fd, type, NULL);
}

int client_put(struct client *c, const char *path, int fd, const char *type)
{
    return upload(c, "PUT", path, fd, type, stdout);
}

/* --- Streams */

struct streaming {
    CURL *curl;
    bool (*on_data)(void *ctx, const uint8_t *bytes, size_t len);
    void *ctx;
    struct buf error;
};

static size_t on_piece(char *bytes, size_t size, size_t count, void *ctx)
{
    struct streaming *s = ctx;
    size_t len = size * count;
    long status = 0;

    (void)curl_easy_getinfo(s->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 400)
        return buf_append(&s->error, bytes, len) < 0 ? 0 : len;
    return s->on_data(s->ctx, (const uint8_t *)bytes, len) ? len : 0;
}

void client_expect_cut(struct client *c, const char *text)
{
    c->cut_text = text;
}

int client_stream(struct client *c, const char *path,
                  bool (*on_data)(void *ctx, const uint8_t *bytes, size_t len), void *ctx)
{
    struct streaming s = { .curl = c->curl, .on_data = on_data, .ctx = ctx };
    long status = 0;
    CURLcode code;
    char why[1024];

    buf_init(&s.error, MIB);
    prepare(c, "GET", path);
    (void)curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, on_piece);
    (void)curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, &s);
    c->is_streaming = true;
    code = transfer(c);
    if (c->check == DAEMON_UNNAMED || (c->check == DAEMON_TOO_OLD && code == CURLE_WRITE_ERROR)) {
        const int rc = check_version(c); /* end_head() has held the body back */

        return rc < 0 ? rc : client_stream(c, path, on_data, ctx);
    }
    (void)curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 400) {
        take_why(&s.error, status, why, sizeof(why));
        printable_printf(stderr, "shoal: %s\n", why);
    }
    buf_deinit(&s.error);
    if (code == CURLE_PARTIAL_FILE && c->cut_text != NULL) {
        (void)fprintf(stderr, "shoal: %s\n", c->cut_text);
        return ERR_UNAVAILABLE;
    }
    if (code != CURLE_OK && code != CURLE_WRITE_ERROR)
        return report(c, code);
    return (int)status;
}

int client_follow(struct client *c, const char *path,
                  bool (*on_data)(void *ctx, const uint8_t *bytes, size_t len), void *ctx)
{
    int status;

    c->is_printing = true;
    status = client_stream(c, path, on_data, ctx);
    c->is_printing = false;
    return status;
}

int client_poll(struct client *c, const char *path, json_t **out, char *why, size_t why_len)
{
    struct errmsg of_ssh;
    int status;

    c->is_quiet = true;
    dial_hold_errors();
    status = client_try(c, "GET", path, NULL, out, why, why_len);
    dial_take_errors(&of_ssh);
    c->is_quiet = false;
    if (status == ERR_UNSUPPORTED)
        (void)snprintf(why, why_len, "%s", c->refusal.text);
    else if (status < 0)
        (void)snprintf(
            why, why_len, "no answer from %s: %s", str_or(c->socket, "the saved context"),
            str_or(c->remote.error.text, str_or(of_ssh.text, curl_easy_strerror(c->code))));
    else if (status == HTTP_UNAVAILABLE) /* it is cut off, locked, or no longer a manager */
        c->lacks_node = c->choose != NULL;
    return status;
}
