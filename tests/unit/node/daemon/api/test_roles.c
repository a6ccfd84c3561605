/* Every route with every role, and the grants that give roles. */
#include <jansson.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "base/text/parse.h"
#include "node/daemon/api/routes/routes.h"
#include "node/shared/remote/credential.h"
#include "tests/unit/node/daemon/api/support_api.h"

#define TOKEN   "shoal_1"
#define BEARER  "Authorization: Bearer " TOKEN "\r\n"
#define KEY     "\"Digest\":\"1111111111111111111111111111111111111111111111111111111111111111\""
#define SSH_KEY "{\"Kind\":\"ssh-key\"," KEY "}"
#define LATER   ",\"ExpiresAt\":\"2200-01-01T00:00:00Z\""
#define CLOSED  0

static int serve(struct world *w, enum access_role role)
{
    int pair[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    assert_int_equal(api_serve(w->api, pair[1], role, "test", "here"), 0);
    return pair[0];
}

/* The status of what comes next, or CLOSED. */
static int await(struct world *w, int fd)
{
    char bytes[8192] = "";

    while (recv(fd, bytes, sizeof(bytes) - 1, MSG_DONTWAIT) < 0 && errno == EAGAIN) {
        (void)uv_run(&w->loop, UV_RUN_NOWAIT);
        (void)usleep(200); /* the loop does not watch `fd` */
    }
    return bytes[0] == '\0' ? CLOSED : (int)leading_int(bytes + strlen("HTTP/1.1 "));
}

static int status_of(struct world *w, int fd, const char *line, const char *headers,
                     const char *body)
{
    char rest[8192];

    while (recv(fd, rest, sizeof(rest), MSG_DONTWAIT) > 0) { /* of the answer before */
    }
    assert_true(dprintf(fd, "%s HTTP/1.1\r\nHost: api\r\n%sContent-Length: %zu\r\n\r\n%s", line,
                        headers, strlen(body), body) > 0);
    return await(w, fd);
}

static void format_request(const struct route *route, char out[128])
{
    size_t len = (size_t)snprintf(out, 128, "%s /%s", route->method, route->pattern);

    for (size_t i = 0; i < len; i++)
        if (out[i] == '*')
            out[i] = 'x';
}

TEST(test_every_route_serves_its_role_and_those_above)
{
    const struct route *route;

    for (size_t i = 0; (route = route_at(i)) != NULL; i++) {
        struct world w;
        char line[128];

        assert_in_range(route->role, ACCESS_DISCOVER, ACCESS_ADMIN);
        format_request(route, line);
        world_open(&w);
        for (enum access_role role = 0; role <= ACCESS_ADMIN; role++) {
            int fd = serve(&w, role), status = status_of(&w, fd, line, "", "");

            if (status == CLOSED || (status == 403) != (role < route->role))
                fail_msg("%s with role %d: status %d", line, (int)role, status);
            assert_int_equal(close(fd), 0);
        }
        world_close(&w);
    }
}

static enum access_role role_of(const char *pattern)
{
    const struct route *route;

    for (size_t i = 0; (route = route_at(i)) != NULL; i++)
        if (strcmp(route->method, "GET") == 0 && strcmp(route->pattern, pattern) == 0)
            return route->role;
    return 0;
}

TEST(test_only_an_admin_changes_things_or_gets_files_and_keys)
{
    static const char *const for_admins[] = {
        "swarm/backup",         "swarm/backupkey",     "swarm/unlockkey",  "access/grants",
        "containers/*/archive", "containers/*/export", "containers/*/top", "containers/*/attach/ws",
        "exec/*/json",          "images/get",          "images/**/get",    "images/**/history",
        "distribution/**/json",
    };
    static const char *const for_readers[] = {
        "stacks/*/logs",      "services/*/logs", "tasks/*/logs", "containers/*/logs",
        "containers/*/stats", "services/*/why",  "metrics",
    };
    const struct route *route;

    for (size_t i = 0; (route = route_at(i)) != NULL; i++)
        if (strcmp(route->method, "GET") != 0 && strcmp(route->pattern, "_ping") != 0)
            assert_int_equal(route->role, ACCESS_ADMIN);
    for (size_t i = 0; i < ARRAY_LEN(for_admins); i++)
        assert_int_equal(role_of(for_admins[i]), ACCESS_ADMIN);
    for (size_t i = 0; i < ARRAY_LEN(for_readers); i++)
        assert_int_equal(role_of(for_readers[i]), ACCESS_READ);
}

/* --- Grants */

static void open_cluster(struct world *w)
{
    world_open_member(w);
}

static struct id grant_token(struct world *w, enum access_role role)
{
    struct grant g = { .name = (char[]){ "ci" },
                       .role = role,
                       .credential.kind = CREDENTIAL_TOKEN,
                       .expires_at = INT64_MAX };
    struct transaction t = { 0 };
    struct errmsg err;
    struct admit a = { .store = w->store, .out = &t, .err = &err };
    struct id id;

    access_token_digest(TOKEN, g.credential.digest);
    assert_int_equal(admit_grant_create(&a, &g, &id), 0);
    assert_int_equal(world_apply(w, &t), 0);
    return id;
}

static void revoke_token(struct world *w)
{
    json_decref(ask_json(w, "DELETE", "/access/grants/ci", NULL, 204));
}

TEST(test_a_bad_grant_is_refused_with_its_cause)
{
    static const struct {
        const char *body;
        int status;
        const char *message;
    } rows[] = {
        { "{\"Name\":\"a\",\"Role\":\"read\",\"Credential\":{\"Kind\":\"token\"," KEY "}" LATER "}",
          409, "exists" },
        { "{\"Name\":\"b\",\"Role\":\"admin\",\"Credential\":" SSH_KEY "}", 409,
          "has the grant a" },
        { "{\"Name\":\"b\",\"Role\":\"root\",\"Credential\":" SSH_KEY "}", 400, "Role" },
        { "{\"Name\":\"b\",\"Credential\":" SSH_KEY "}", 400, "Role" },
        { "{\"Name\":\"b c\",\"Role\":\"read\",\"Credential\":" SSH_KEY "}", 400, "name" },
        { "{\"Name\":\"b\",\"Role\":\"read\",\"Credential\":{\"Kind\":\"token\"}" LATER "}", 400,
          "Digest" },
        { "{\"Name\":\"b\",\"Role\":\"read\",\"Credential\":{\"Kind\":\"token\"," KEY "}}", 400,
          "must expire" },
        { "{\"Name\":\"b\",\"Role\":\"read\",\"Credential\":" SSH_KEY ",\"Expires\":1}", 400,
          "Expires" },
    };
    static const char first[] = "{\"Name\":\"a\",\"Role\":\"read\",\"Credential\":" SSH_KEY "}";
    struct world w;

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/access/grants", first, 201));
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_refused(&w, "POST", "/access/grants", rows[i].body, rows[i].status, rows[i].message);
    assert_refused(&w, "DELETE", "/access/grants/b", NULL, 404, "shoal access ls");
    world_close(&w);
}

static int apply_as(struct world *w, struct id grant)
{
    struct transaction t = { .grant = grant };

    assert_int_equal(
        transaction_update(&t, OBJECT_CLUSTER, cluster_object(store_the_cluster(w->store))), 0);
    return world_apply(w, &t);
}

TEST(test_the_log_refuses_a_change_whose_grant_is_gone_or_lesser)
{
    struct world w;
    struct id id;

    open_cluster(&w);
    id = grant_token(&w, ACCESS_ADMIN);
    assert_int_equal(apply_as(&w, id), 0);
    revoke_token(&w);
    assert_int_equal(apply_as(&w, id), ERR_FORBIDDEN);
    assert_int_equal(apply_as(&w, grant_token(&w, ACCESS_READ)), ERR_FORBIDDEN);
    world_close(&w);
}

TEST(test_a_revocation_overtakes_a_request_that_was_let_in)
{
    static const char request[] =
        "POST /networks/create HTTP/1.1\r\nHost: api\r\n" BEARER
        "Content-Length: 31\r\n\r\n{\"Name\":\"a\",\"Driver\":\"overlay\"}";
    struct transaction t = { 0 };
    struct world w;
    struct id id;
    int fd;

    open_cluster(&w);
    id = grant_token(&w, ACCESS_ADMIN);
    fd = serve(&w, ACCESS_ADMIN);
    w.silent = 1; /* it waits at the read barrier */
    assert_true(dprintf(fd, request) > 0);
    while (w.pending == NULL)
        (void)uv_run(&w.loop, UV_RUN_ONCE);
    assert_int_equal(transaction_remove(&t, OBJECT_GRANT, store_get(w.store, OBJECT_GRANT, &id)),
                     0);
    assert_int_equal(world_apply(&w, &t), 0);
    world_run_pending(&w);
    assert_int_equal(w.proposals, 1);
    assert_null(store_find_name(w.store, OBJECT_NETWORK, "a"));
    assert_int_equal(close(fd), 0);
    world_close(&w);
}

TEST(test_a_token_counts_for_one_request_and_raises_no_role)
{
    struct world w;
    int fd;

    open_cluster(&w);
    (void)grant_token(&w, ACCESS_READ);
    fd = serve(&w, ACCESS_ADMIN);
    assert_int_equal(status_of(&w, fd, "GET /access/grants", BEARER, ""), 403);
    assert_int_equal(status_of(&w, fd, "GET /log-level", BEARER, ""), 200);
    assert_int_equal(status_of(&w, fd, "GET /log-level", "Authorization: bearer  shoal_2\r\n", ""),
                     403);
    assert_int_equal(
        status_of(&w, fd, "GET /log-level", "Authorization: Bearer of-a-proxy\r\n", ""), 200);
    w.fail_grants = ERR_TIMEOUT;
    assert_int_equal(status_of(&w, fd, "GET /log-level", BEARER, ""), 503);
    w.fail_grants = 0;
    assert_int_equal(close(fd), 0);
    fd = serve(&w, ACCESS_DISCOVER);
    assert_int_equal(status_of(&w, fd, "GET /log-level", BEARER, ""), 403);
    assert_int_equal(close(fd), 0);
    world_close(&w);
}

TEST(test_a_connection_that_has_assumed_a_key_keeps_it)
{
    struct world w;
    int fd;

    open_cluster(&w);
    (void)grant_token(&w, ACCESS_ADMIN);
    fd = socket_connect(w.socket);
    assert_int_equal(status_of(&w, fd, "POST /access/assume", "", "{\"Kind\":\"token\"," KEY "}"),
                     400);
    assert_int_equal(status_of(&w, fd, "POST /access/assume", "", SSH_KEY), 204);
    assert_int_equal(status_of(&w, fd, "GET /version", "", ""), 403);
    json_decref(ask_json(&w, "POST", "/access/grants",
                         "{\"Name\":\"a\",\"Role\":\"admin\",\"Credential\":" SSH_KEY "}", 201));
    assert_int_equal(status_of(&w, fd, "GET /version", "", ""), 200);
    assert_int_equal(status_of(&w, fd, "GET /version", BEARER, ""), 403);
    assert_int_equal(status_of(&w, fd, "POST /access/assume", "", SSH_KEY), 403);
    assert_int_equal(close(fd), 0);
    world_close(&w);
}

/* Five renewals take longer than a lease. */
TEST(test_a_stream_lasts_while_its_own_grant_is_confirmed)
{
    struct world w;
    char byte;
    int fd;

    open_cluster(&w);
    (void)grant_token(&w, ACCESS_READ);
    fd = serve(&w, ACCESS_ADMIN);
    assert_int_equal(status_of(&w, fd, "GET /events?filters={\"type\":[\"none\"]}", BEARER, ""),
                     200);
    while (w.grant_questions <= 5) {
        (void)uv_run(&w.loop, UV_RUN_ONCE);
        assert_int_equal(recv(fd, &byte, 1, MSG_DONTWAIT), -1);
    }
    revoke_token(&w);
    (void)grant_token(&w, ACCESS_DISCOVER);
    assert_int_equal(await(&w, fd), CLOSED);
    assert_int_equal(close(fd), 0);
    world_close(&w);
}

TEST(test_a_refused_request_does_not_free_a_connection_from_its_grant)
{
    struct world w;
    int fd;

    open_cluster(&w);
    (void)grant_token(&w, ACCESS_READ);
    fd = serve(&w, ACCESS_ADMIN);
    assert_int_equal(status_of(&w, fd, "GET /version", BEARER, ""), 200);
    assert_int_equal(status_of(&w, fd, "GET /version", "Authorization: Bearer shoal_2\r\n", ""),
                     403);
    revoke_token(&w);
    assert_int_equal(await(&w, fd), CLOSED);
    assert_true(w.grant_questions > 2); /* by a renewal, and not for being idle */
    assert_int_equal(close(fd), 0);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_route_serves_its_role_and_those_above),
        cmocka_unit_test(test_only_an_admin_changes_things_or_gets_files_and_keys),
        cmocka_unit_test(test_a_bad_grant_is_refused_with_its_cause),
        cmocka_unit_test(test_the_log_refuses_a_change_whose_grant_is_gone_or_lesser),
        cmocka_unit_test(test_a_revocation_overtakes_a_request_that_was_let_in),
        cmocka_unit_test(test_a_token_counts_for_one_request_and_raises_no_role),
        cmocka_unit_test(test_a_connection_that_has_assumed_a_key_keeps_it),
        cmocka_unit_test(test_a_stream_lasts_while_its_own_grant_is_confirmed),
        cmocka_unit_test(test_a_refused_request_does_not_free_a_connection_from_its_grant),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
