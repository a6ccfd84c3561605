/* node/daemon/api/images/auth_check.c - Serves POST /auth, which checks credentials for a registry.
 * `docker login` stores what this accepts. */
#include "base/err.h"
#include "base/slice.h"
#include "node/daemon/api/http/messages.h"
#include "node/daemon/api/http/server.h"

static void on_checked(void *owner, int err, const char *why)
{
    struct request *r = owner;

    if (!request_is_over(r) && err == ERR_UNAUTHENTICATED)
        reply_status(r, MHD_HTTP_UNAUTHORIZED, "unauthorized: incorrect username or password: %s",
                     why);
    reply_result_json(
        r, err, why, MHD_HTTP_OK,
        err < 0 ? NULL : json_pack("{s:s,s:s}", "Status", "Login Succeeded", "IdentityToken", ""));
}

void handle_auth(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct registry_login login;
    struct registry_auth auth;

    if (rt == NULL || !request_parse(r, &registry_login_type, &login))
        return;
    auth = (struct registry_auth){ .username = str_or(login.username, NULL),
                                   .password = str_or(login.password, NULL),
                                   .identity_token = str_or(login.identity_token, NULL) };
    request_hold(r);
    runtime_registry_login(rt, login.server, &auth, on_checked, r);
    fields_deinit(&registry_login_type, &login);
}
