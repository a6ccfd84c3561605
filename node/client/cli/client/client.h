/* node/client/cli/client/client.h - Sends requests to a node's API over its unix socket, SSH or TLS.
 *
 * A daemon of a release before the last one is refused: each request then returns ERR_UNSUPPORTED, and the
 * error is printed once. The answer to a read tells the daemon's version. If the first request may change
 * something, a ping precedes it. Servers that are not Shoal's, such as Docker, are never refused. */
#ifndef NODE_CLIENT_CLI_CLIENT_CLIENT_H
#define NODE_CLIENT_CLI_CLIENT_CLIENT_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

struct buf;
struct client;

/* `socket` is a URL of node/shared/remote/api_url.h.  ERR_UNSUPPORTED: it is not.  -ENOMEM */
NODISCARD int client_open(const char *socket, struct client **out);
void client_close(struct client *c);
const char *client_socket(struct client *c); /* where it calls; borrowed */

/* Calls another node from now on.  ERR_UNSUPPORTED: as above */
NODISCARD int client_point_at(struct client *c, const char *socket);

/* `choose` is called before the first request, and before each that follows a failed connection. It
 * points the client at a node, and may make requests. When it returns false, the request fails; it has
 * printed why, unless it is to be quiet. No request is repeated. NULL: the client stays with its node. */
typedef bool (*client_chooser)(struct client *c, bool is_quiet);
void client_set_chooser(struct client *c, client_chooser choose);
bool client_has_chooser(const struct client *c);

/* A line that follows the error if no connection can be made. Borrows. */
void client_set_advice(struct client *c, const char *text);

/* Lets the following requests reach a daemon of any version. */
void client_accept_any_version(struct client *c);

/* Whether the last answer to client_try() has said that the node is not a manager, or is locked. */
bool client_lacks_manager(const struct client *c);

/* `announce` is called once, before the first request that may change something. */
void client_before_change(struct client *c, void (*announce)(void));
void client_announce_change(struct client *c); /* now, for a change that is no request */

/* One more header line for the following requests of client_call, client_try and client_upload. Borrows; NULL: none. */
void client_set_header(struct client *c, const char *line);

/* One request with a JSON body (borrowed; NULL: none). `*out` (may be NULL) is the decoded answer,
 * owned by the caller, NULL when it was empty. Errors are printed as "shoal: ..": the API's message if it sent one. Returns the HTTP status, or a negative code. */
NODISCARD int client_call(struct client *c, const char *method, const char *path,
                          const json_t *body, json_t **out);

/* As client_call, without printing an error; `why` gets the API's message. */
NODISCARD int client_try(struct client *c, const char *method, const char *path, const json_t *body,
                         json_t **out, char *why, size_t why_len);

/* Appends the answer to a GET as it is, whatever its status. */
NODISCARD int client_get(struct client *c, const char *path, long timeout_s, struct buf *out);

/* Sends a file as the body, and prints "stream" and "error" lines of the answer as they come. */
NODISCARD int client_upload(struct client *c, const char *path, int fd, const char *type);

/* As client_upload(), but does not print the "stream" lines (the build output). */
NODISCARD int client_upload_quietly(struct client *c, const char *path, int fd, const char *type);

/* As client_upload(), with PUT instead of POST. */
NODISCARD int client_put(struct client *c, const char *path, int fd, const char *type);

/* Appends the value of a header of the answer to HEAD, if it is there.
 * Prints only errors of the connection. */
NODISCARD int client_head(struct client *c, const char *path, const char *name, struct buf *out);

/* From on_data: the daemon has said why it will cut the stream. `text` is then printed instead of a
 * complaint about the connection; it is borrowed. */
void client_expect_cut(struct client *c, const char *text);

/* Passes the answer on as it arrives; on_data returns false to stop. */
NODISCARD int client_stream(struct client *c, const char *path,
                            bool (*on_data)(void *ctx, const uint8_t *bytes, size_t len),
                            void *ctx);

/* As client_stream, for an answer that on_data prints: no status line is drawn. */
NODISCARD int client_follow(struct client *c, const char *path,
                            bool (*on_data)(void *ctx, const uint8_t *bytes, size_t len),
                            void *ctx);

/* A GET to a node that may be restarting: as client_try, but it gives up after CLIENT_POLL_S, and
 * puts a failure of the connection into `why` too. After status 503 the chooser is asked again. */
#define CLIENT_POLL_S 20
NODISCARD int client_poll(struct client *c, const char *path, json_t **out, char *why,
                          size_t why_len);

/* Percent-encoded, appended to a fixed path; returns owned memory (free) or NULL. */
char *client_escape(struct client *c, const char *text);

#endif /* NODE_CLIENT_CLI_CLIENT_CLIENT_H */
