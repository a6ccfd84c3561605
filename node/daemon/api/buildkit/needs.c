/* node/daemon/api/buildkit/needs.c - Answers the needs of a build, one at a time. */
#include <sodium.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/reference.h"
#include "node/daemon/api/buildkit/job.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/images/pull.h"
#include "node/worker/local/local_guest.h"

static void answer(struct build_job *j, const struct build_answer *a)
{
    progress_end(&j->progress, a->err < 0 ? a->message : "");
    grpc_drop(&j->call);
    j->need = NULL;
    runtime_build_answer(j->build, a);
}

static void answer_with(struct build_job *j, int err, const char *message)
{
    answer(j, &(struct build_answer){ .err = err, .message = str_or(message, err_text(err)) });
}

bool needs_ask(struct build_job *j, const char *method, const char *name)
{
    Bk__Text question = BK__TEXT__INIT;

    j->call = session_call(j->actor->api, j->order.session, method, NULL);
    if (j->call == NULL)
        return false;
    question.text = unconst(name);
    grpc_send(j->call, &question);
    grpc_shut(j->call);
    return true;
}

/* --- Images */

/* A pull cannot be stopped, and its registry may keep it waiting for minutes. So it outlasts a build that is
 * cancelled, which would otherwise keep its place among the BUILD_COUNT_MAX. */
struct build_pull {
    struct build_job *job; /* NULL: it has been cancelled */
    struct api *api;
    struct request *request; /* held; or NULL */
};

static void on_pull_progress(void *owner, const struct pull_progress *p)
{
    struct build_job *j = ((struct build_pull *)owner)->job;

    if (j == NULL)
        return;
    if (p->phase == PULL_DONE && p->digest[0] != '\0')
        progress_done(&j->progress, p->digest, "", p->total);
    else if (p->digest[0] != '\0' && !j->is_held)
        progress_count(&j->progress, p->digest, p->current, p->total);
}

/* With `pulls` only the registry's image will do. */
static const char *advice_for(const struct build_job *j, int err)
{
    if (j->order.pulls || err == ERR_INVALID || err == -ENOSPC || err == -ENOMEM)
        return "";
    return "; if no registry has it, upload the image with `shoal image send NAME`, or from an "
           "archive with `shoal image send --input FILE`";
}

static void answer_image(struct build_job *j, int err, const char *message)
{
    struct errmsg why;

    errmsg_set(&why, err, "%s%s", str_or(message, err_text(err)), advice_for(j, err));
    answer_with(j, err, why.text);
}

static void on_pulled(void *owner, int err, const char *message)
{
    struct build_pull *p = owner;

    if (p->job != NULL) {
        p->job->pull = NULL;
        answer_image(p->job, err, message);
    }
    if (p->request != NULL)
        request_release(p->request);
    api_forget(p->api);
    free(p);
}

static void abandon_pull(struct build_job *j)
{
    j->pull->job = NULL;
    j->pull = NULL;
    answer_with(j, ERR_CLOSED, NULL);
}

/* Takes `credentials`, from which `auth` borrows. */
static void pull(struct build_job *j, json_t *credentials, struct registry_auth auth)
{
    struct build_pull *p = malloc(sizeof(*p));
    const struct pull_client client = {
        .api = j->actor->api,
        .request = j->order.options.is_classic ? j->request : NULL,
        .credentials = credentials,
        .auth = auth,
        .on_progress = on_pull_progress,
        .done = on_pulled,
        .owner = p,
    };

    if (p == NULL) {
        json_decref(credentials);
        answer_with(j, -ENOMEM, NULL);
        return;
    }
    *p = (struct build_pull){ j, client.api, client.request };
    j->pull = p;
    p->api->pending++;
    if (p->request != NULL)
        request_hold(p->request);
    progress_begin(&j->progress, "[internal] pull ", j->need->name);
    image_pull_for(&client, j->need->name, j->order.pulls ? PULL_ALWAYS : PULL_IF_MISSING);
}

int needs_take_login(struct build_job *j, const char *image, struct registry_auth *out,
                     json_t **out_held, struct errmsg *why)
{
    Bk__Login *login;
    json_t *both;
    const char *user, *secret;

    if (j->call->err < 0 && j->call->err != ERR_UNSUPPORTED) {
        int rc = j->call->err;

        *why = j->call->why;
        errmsg_prefix(why, rc, "the client's login for %.200s", image);
        grpc_drop(&j->call);
        return rc;
    }
    login = MESSAGE_UNPACK(login, grpc_message(j->call));
    both = login != NULL ? json_pack("[ss]", login->user, login->secret) : NULL;
    user = str_or(json_string_value(json_array_get(both, 0)), NULL);
    secret = str_or(json_string_value(json_array_get(both, 1)), NULL);
    message_free(login);
    grpc_drop(&j->call);
    *out_held = both;
    *out = user != NULL ? (struct registry_auth){ .username = user, .password = secret }
                        : (struct registry_auth){ .identity_token = secret };
    return 0;
}

static void take_login(struct build_job *j)
{
    struct registry_auth auth;
    struct errmsg why;
    json_t *held;
    int rc = needs_take_login(j, j->need->name, &auth, &held, &why);

    if (rc < 0)
        answer_with(j, rc, why.text);
    else
        pull(j, held, auth);
}

bool needs_ask_login(struct build_job *j, const char *image)
{
    struct reference name;
    struct errmsg ignored; /* the pull or push reports it */

    return reference_parse(image, &name, &ignored) == 0 &&
           needs_ask(j, "/moby.filesync.v1.Auth/Credentials",
                     strcmp(name.registry, "docker.io") == 0 ? "registry-1.docker.io"
                                                             : name.registry);
}

static void on_inspected(void *owner, int err, UNUSED const char *message,
                         UNUSED const struct image_info *image)
{
    struct build_job *j = owner;
    bool is_id = strncmp(j->need->name, "sha256:", strlen("sha256:")) == 0;
    struct registry_auth auth = { 0 };
    json_t *credentials = NULL;

    if (j->is_cancelled || is_id || (err == 0 && !j->order.pulls)) {
        answer_image(j, j->is_cancelled ? ERR_CLOSED : err, NULL);
        return;
    }
    if (j->request != NULL)
        credentials = pull_credentials(j->request, j->need->name, &auth);
    if (auth.password == NULL && auth.identity_token == NULL && auth.registry_token == NULL &&
        needs_ask_login(j, j->need->name))
        json_decref(credentials);
    else
        pull(j, credentials, auth);
}

/* --- The network */

static void on_connected(void *owner, int err, const char *message)
{
    struct build_job *j = owner;
    struct errmsg why;

    if (err < 0 && !str_is_empty(j->order.options.network_name))
        answer_with(j, err, message);
    else if (err < 0)
        answer_with(j,
                    errmsg_set(&why, err,
                               "%s; to build without a network of its own, use --network host",
                               message),
                    why.text);
    else
        answer(j, &(struct build_answer){ .netns = local_guest_netns(j->network),
                                          .name_server = local_guest_name_server() });
}

/* --- Secrets and agents */

static void take_secret(struct build_job *j)
{
    Bk__Bytes *secret = j->call->err == 0 ? MESSAGE_UNPACK(bytes, grpc_message(j->call)) : NULL;
    int err = j->call->err == ERR_UNSUPPORTED ? ERR_NOT_FOUND : j->call->err;
    struct errmsg why = j->call->why;

    if (secret == NULL) {
        answer_with(j, err < 0 ? err : ERR_MALFORMED, why.text);
        return;
    }
    answer(j, &(struct build_answer){ .bytes = message_slice(secret->data) });
    if (secret->data.len > 0)
        sodium_memzero(secret->data.data, secret->data.len);
    message_free(secret);
}

static void answer_without_client(struct build_job *j, int err)
{
    if (j->need->kind == BUILD_NEEDS_AGENT)
        fd_close(j->need->fd);
    answer_with(j, err, NULL);
}

static void take_agent(struct build_job *j)
{
    if (j->call->err < 0) /* an unknown name has no code of its own */
        answer_without_client(j, j->call->err == ERR_CLOSED ? ERR_CLOSED : ERR_NOT_FOUND);
    else
        answer_with(j, tunnels_add_agent(&j->tunnels, j->need->fd, j->need->name), NULL);
}

/* A step must not run without an optional secret just because the client has gone: it would be cached. */
static void ask_by_name(struct build_job *j, const char *method)
{
    if (!needs_ask(j, method, j->need->name))
        answer_without_client(j, str_is_empty(j->order.session) ? ERR_NOT_FOUND : ERR_CLOSED);
}

/* --- Files */

static void begin_transfer(struct build_job *j, struct files *files, const char *method,
                           const struct grpc_header *headers)
{
    j->call = session_call(j->actor->api, j->order.session, method, headers);
    if (j->call != NULL && files != NULL) {
        j->transfer = (struct transfer){ .api = j->actor->api, .files = files };
        return;
    }
    if (files == NULL)
        answer_with(j, -ENOMEM, NULL);
    else
        answer_with(
            j, ERR_CLOSED,
            "cannot transfer files: the client has no session; open one with POST /session");
    files_free(files);
}

static void receive_files(struct build_job *j)
{
    const struct build_need *n = j->need;
    const struct grpc_header headers[] = { GRPC_HEADER("dir-name", n->name),
                                           { "followpaths", n->paths },
                                           { "exclude-patterns", n->excludes },
                                           { 0 } };
    bool is_rules = n->paths.count == 1 && strcmp(n->paths.items[0], ".dockerignore") == 0;

    progress_begin(&j->progress, "[internal] load ", is_rules ? n->paths.items[0] : n->name);
    begin_transfer(j,
                   files_receiver(n->dir_fd, (struct files_reuse){ !j->order.options.no_cache,
                                                                   FILES_SMALL_RESENT }),
                   "/moby.filesync.v1.FileSync/DiffCopy", headers);
}

static void continue_transfer(struct build_job *j)
{
    struct errmsg why;
    int rc = transfer_turn(&j->transfer, j->call, j->is_cancelled, &why);

    if (rc > 0 && !j->is_held)
        progress_count(&j->progress, "transferring:", j->transfer.data_len, 0);
    if (rc > 0)
        return;
    progress_done(&j->progress, "transferring:", "", j->transfer.data_len);
    errmsg_prefix(&why, rc, "%.100s",
                  j->need->kind == BUILD_NEEDS_FILES ? j->need->name : "output");
    answer_with(j, rc, why.text);
}

/* --- All of them */

void needs_begin(void *job, const struct build_need *need)
{
    struct build_job *j = job;
    const struct api_config *cfg = &j->actor->api->cfg;

    j->need = need;
    if (j->is_cancelled || j->actor->api->closing) {
        answer_without_client(j, ERR_CLOSED);
        return;
    }
    switch (need->kind) {
    case BUILD_NEEDS_IMAGE:
        if (j->on_image != NULL)
            j->on_image(j);
        if (j->request != NULL && scoped_check_image(j->request, need->name, IMAGE_TO_RUN) < 0)
            answer_with(j, ERR_FORBIDDEN, j->request->err.text);
        else
            runtime_image_inspect(cfg->runtime, need->name, on_inspected, j);
        break;
    case BUILD_NEEDS_FILES:
        receive_files(j);
        break;
    case BUILD_NEEDS_SECRET:
        ask_by_name(j, "/moby.buildkit.secrets.v1.Secrets/GetSecret");
        break;
    case BUILD_NEEDS_AGENT:
        ask_by_name(j, "/moby.sshforward.v1.SSH/CheckAgent");
        break;
    case BUILD_NEEDS_NETWORK:
        if (cfg->local != NULL)
            local_guest_open(cfg->local, j->order.options.network_name, &j->network, on_connected,
                             j);
        else if (!str_is_empty(j->order.options.network_name))
            answer_with(j, ERR_UNAVAILABLE, "this node has no networks; build without --network");
        else
            answer_with(j, 0, NULL);
        break;
    case BUILD_NEEDS_EXPORT:
        progress_begin(&j->progress, "exporting to client directory", "");
        begin_transfer(j, files_sender(need->dir_fd), "/moby.filesync.v1.FileSend/DiffCopy", NULL);
        break;
    case BUILD_NEEDS_DELIVERY:
        progress_begin(&j->progress, "exporting to client tarball", "");
        begin_transfer(j, files_archive_sender(need->fd), "/moby.filesync.v1.FileSend/DiffCopy",
                       NULL);
        break;
    }
}

void needs_turn(struct build_job *j)
{
    if (j->pull != NULL && j->is_cancelled)
        abandon_pull(j);
    if (j->network != NULL)
        local_guest_turn(j->network, j->is_cancelled);
    if (j->call == NULL)
        return;
    if (j->transfer.files != NULL)
        continue_transfer(j);
    else if (j->is_cancelled)
        answer_without_client(j, ERR_CLOSED);
    else if (j->call->is_over && j->need->kind == BUILD_NEEDS_IMAGE)
        take_login(j);
    else if (j->call->is_over && j->need->kind == BUILD_NEEDS_SECRET)
        take_secret(j);
    else if (j->call->is_over)
        take_agent(j);
}
