/* node/daemon/api/http/audit.c - Writes the audit log's lines about requests that change or reveal
 * something. */
#include "node/daemon/api/http/audit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/log.h"
#include "base/slice.h"
#include "node/daemon/api/http/server.h"
#include "node/manager/scope/scope.h"

#define NO_LOGIN "4294967295"

struct audit {
    char user[288]; /* "uid:0", "uid:0,login:1000", "cert:/CN=alice", "grant:bob" */
    char from[80];  /* "pid:4711", "10.0.0.9:50312" */
    char name[256]; /* from the query */
};

/* Keys, the cluster's state, the files of a volume or a container, among which are its secrets; or its input. */
static bool hands_out_secrets(const struct route *route)
{
    return strncmp(route->pattern, "swarm/", 6) == 0 ||
           (strcmp(route->method, "GET") == 0 &&
            (strcmp(route->pattern, "containers/*/archive") == 0 ||
             strcmp(route->pattern, "containers/*/attach/ws") == 0 ||
             strcmp(route->pattern, "cluster/volumes/*/points/file") == 0 ||
             strcmp(route->pattern, "containers/*/export") == 0));
}

static bool is_audited(const struct route *route)
{
    if (strcmp(route->method, "GET") == 0 || strcmp(route->method, "HEAD") == 0)
        return hands_out_secrets(route);
    return (route->flags & ROUTE_UNAUDITED) == 0;
}

/* The user who logged in, whom sudo and su do not change; "" if there is none. */
static void read_login(pid_t pid, char *out, int cap)
{
    char path[64];
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/loginuid", pid);
    f = fopen(path, "re");
    if (f == NULL || fgets(out, cap, f) == NULL || strcmp(out, NO_LOGIN) == 0)
        out[0] = '\0';
    if (f != NULL)
        (void)fclose(f); /* was only read */
}

static void note_local_client(struct audit *a, struct MHD_Connection *conn)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(conn, MHD_CONNECTION_INFO_CONNECTION_FD);
    struct ucred peer;
    socklen_t len = sizeof(peer);
    char login[16];

    if (info == NULL || getsockopt(info->connect_fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
        return;
    read_login(peer.pid, login, sizeof(login));
    (void)snprintf(a->user, sizeof(a->user), "uid:%u%s%s", peer.uid,
                   login[0] == '\0' ? "" : ",login:", login);
    (void)snprintf(a->from, sizeof(a->from), "pid:%d", peer.pid);
}

static void write_line(const struct request *r, const struct audit *a, bool is_start);

int audit_begin(struct request *r)
{
    static const char *const names[] = { "name", "fromImage", "repo", "level", "path", "port" };
    const struct remote_client *remote = remote_client_of(r->conn);
    struct audit *a;

    if (!is_audited(r->route))
        return 0;
    r->audit = a = calloc(1, sizeof(*a));
    if (a == NULL)
        return -ENOMEM;
    if (remote->kind == CLIENT_LOCAL) {
        note_local_client(a, r->conn);
    } else {
        (void)snprintf(a->user, sizeof(a->user), "%s", remote->user);
        (void)snprintf(a->from, sizeof(a->from), "%s", remote->address);
    }
    if (!id_is_none(&r->grant))
        (void)snprintf(a->user, sizeof(a->user), SCOPE_AUTHOR "%s", remote->lease.name);
    for (size_t i = 0; i < ARRAY_LEN(names) && a->name[0] == '\0'; i++) {
        const char *name = request_query(r, names[i]);

        (void)snprintf(a->name, sizeof(a->name), "%s", str_or_empty(name));
    }
    write_line(r, a, /*is_start=*/true);
    return 0;
}

const char *audit_user(const struct request *r)
{
    return r->audit == NULL ? NULL : r->audit->user;
}

/* As in a URL, so that it stays one word of the line and cannot pass for a field. */
static void encode_argument(const char *text, char *out, size_t cap)
{
    size_t len = 0;

    for (; *text != '\0' && len + sizeof("%20") <= cap; text++) {
        if (strchr(" =\"%", *text) != NULL)
            len += (size_t)snprintf(out + len, cap - len, "%%%02X", (unsigned)*text);
        else
            out[len++] = *text;
    }
    out[len] = '\0';
}

/* "POST /services/web/update": the router has cut the path into pieces. */
static void format_action(const struct request *r, bool is_start, char *out, size_t cap)
{
    const char *pattern = r->route->pattern;

    (void)snprintf(out, cap, "%s%s /", is_start ? "begin " : "", r->route->method);
    for (size_t i = 0; *pattern != '\0'; i++) {
        size_t before = strcspn(pattern, "*"), len = strlen(out);
        char argument[260];

        encode_argument(pattern[before] == '\0' ? "" : r->args[i], argument, sizeof(argument));
        (void)snprintf(out + len, cap - len, "%.*s%s", (int)before, pattern, argument);
        pattern += before + strspn(pattern + before, "*");
    }
}

static void write_line(const struct request *r, const struct audit *a, bool is_start)
{
    const char *in_body = json_string_value(json_object_get(r->json, "Name"));
    const char *name = in_body != NULL ? in_body : a->name;
    struct log_field fields[4] = { LOG_STR("user", a->user), LOG_STR("from", a->from) };
    size_t count = 2;
    char action[640];

    if (!log_is_enabled(LOG_LEVEL_ERROR))
        return;
    if (!is_start)
        fields[count++] = (struct log_field)LOG_U64("status", r->status);
    if (name[0] != '\0')
        fields[count++] = (struct log_field)LOG_STR("name", name);
    format_action(r, is_start, action, sizeof(action));
    log_fields(LOG_SITE(LOG_LEVEL_INFO, "audit", NULL), action, fields, count);
}

void audit_end(struct request *r)
{
    if (r->audit != NULL)
        write_line(r, r->audit, /*is_start=*/false);
    free(r->audit);
    r->audit = NULL;
}
