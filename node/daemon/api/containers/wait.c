/* node/daemon/api/containers/wait.c - Serves POST /containers/ID/wait, which answers when a container has
 * stopped or been removed.
 *
 * The head of the answer goes out at once, as clients expect that start the container only then;
 * its body follows when what they wait for has happened. */
#include "node/daemon/api/containers/wait.h"

#include <stdio.h>
#include <sys/socket.h>

#include "node/daemon/api/http/remote_clients.h"
#include "node/daemon/api/http/server.h"

enum wait_condition { WAIT_NOT_RUNNING, WAIT_NEXT_EXIT, WAIT_REMOVED };

struct wait {
    char id[CONTAINER_ID_LEN_MAX + 1];
    enum wait_condition condition;
    struct wait_client client;
};

struct wait_client wait_client_of(const struct request *r)
{
    const struct remote_client *remote = remote_client_of(r->conn);
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(r->conn, MHD_CONNECTION_INFO_CONNECTION_FD);
    struct ucred peer = { 0 };
    struct wait_client client;

    if (remote->kind == CLIENT_LOCAL && info != NULL) /* after a failure, the pid is 0 */
        (void)getsockopt(info->connect_fd, SOL_SOCKET, SO_PEERCRED, &peer,
                         &(socklen_t){ sizeof(peer) });
    (void)snprintf(client.name, sizeof(client.name), "%d %s", peer.pid, remote->user);
    return client;
}

static void answer(struct request *r, int exit_code, const char *error)
{
    json_t *why = error == NULL ? json_null() : json_pack("{s:s}", "Message", error);

    (void)stream_json(r, json_pack("{s:i,s:o}", "StatusCode", exit_code, "Error", why));
    stream_end(r, 0);
}

/* As dockerd answers. `docker wait` would print the -1 and succeed. */
static bool tell_failure(struct request *r, const char *why)
{
    if (!stream_may_just_end(r, why))
        return false;
    answer(r, -1, why);
    return true;
}

/* False: answered. */
static bool parse_condition(struct request *r, enum wait_condition *out)
{
    static const char *const names[] = { [WAIT_NOT_RUNNING] = "not-running",
                                         [WAIT_NEXT_EXIT] = "next-exit",
                                         [WAIT_REMOVED] = "removed" };
    const char *text = request_query(r, "condition");

    *out = WAIT_NOT_RUNNING;
    if (text == NULL || text[0] == '\0')
        return true;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(text, names[i]) == 0) {
            *out = (enum wait_condition)i;
            return true;
        }
    }
    reply_status(r, MHD_HTTP_BAD_REQUEST,
                 "invalid condition: \"%.64s\": must be not-running, next-exit or removed", text);
    return false;
}

void handle_container_wait(struct request *r)
{
    const struct container_info *info = request_container(r);
    enum wait_condition condition;
    struct wait *w;

    if (info == NULL || !parse_condition(r, &condition))
        return;
    w = request_state(r, sizeof(*w));
    if (w == NULL)
        return;
    (void)snprintf(w->id, sizeof(w->id), "%s", info->spec->id);
    w->condition = condition;
    w->client = wait_client_of(r);
    r->stream.tell_failure = tell_failure;
    if (stream_open(r, "application/json") && condition == WAIT_NOT_RUNNING &&
        (info->state == CONTAINER_CREATED || info->state == CONTAINER_EXITED))
        answer(r, info->exit_code, NULL);
}

static void tell(struct request *r, enum container_event_kind kind,
                 const struct container_info *info)
{
    const struct wait *w = r->state;
    bool for_removal = w->condition == WAIT_REMOVED;

    if (kind == (for_removal ? CONTAINER_EVENT_REMOVED : CONTAINER_EVENT_EXITED))
        answer(r, info->exit_code, NULL);
    else if (kind == CONTAINER_EVENT_REMOVED)
        answer(r, info->exit_code, "the container was removed before it stopped");
}

static bool waits_for(const struct request *r, const char *id)
{
    return r->route != NULL && r->route->handle == handle_container_wait && r->stream.open &&
           !r->stream.ended && strcmp(((const struct wait *)r->state)->id, id) == 0;
}

void waits_on_container(struct api *api, enum container_event_kind kind,
                        const struct container_info *info)
{
    LIST_EACH_SAFE (it, &api->requests) {
        struct request *r = CONTAINER_OF(it, struct request, link);

        if (waits_for(r, info->spec->id))
            tell(r, kind, info);
    }
}

void waits_fail(struct api *api, const char *id, const struct wait_client *client, const char *why)
{
    LIST_EACH_SAFE (it, &api->requests) {
        struct request *r = CONTAINER_OF(it, struct request, link);
        const struct wait *w = r->state;

        if (waits_for(r, id) && strcmp(w->client.name, client->name) == 0)
            answer(r, -1, why);
    }
}
