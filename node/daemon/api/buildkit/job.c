/* node/daemon/api/buildkit/job.c - Starts a build, cancels it, and reports and pushes its image. */
#include "node/daemon/api/buildkit/job.h"

#include <stdio.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/reference.h"
#include "node/worker/local/local_guest.h"

#define UNUSED_CACHE "a --cache-from is not used: only images are supported, and at most 64 of them"

void build_job_fail(struct build_job *j, int err)
{
    j->phase = JOB_ENDED;
    j->err = err;
}

static void end(struct build_job *j)
{
    grpc_drop(&j->call);
    tunnels_close(&j->tunnels);
    local_guest_close(j->network);
    j->network = NULL;
    j->phase = JOB_ENDED;
    actors_wake(j->actor->api);
}

/* --- Pushing: for each name, the client is asked for its login, and then the image is sent */

static struct path with_tag(const char *name)
{
    return path_of("%s%s", name, name[reference_untagged(name).len] == '\0' ? ":latest" : "");
}

static struct path name_to_push(const struct build_job *j)
{
    return with_tag(j->order.options.names.items[j->pushed_count]);
}

static void fail_push(struct build_job *j, int err, const char *message)
{
    j->err = errmsg_set(&j->why, err, "cannot push %.200s: %s", name_to_push(j).text,
                        str_or(message, err_text(err)));
    progress_end(&j->progress, j->why.text);
    end(j);
}

static void push_or_end(struct build_job *j)
{
    if (!j->order.pushes || j->pushed_count == j->order.options.names.count) {
        end(j);
        return;
    }
    progress_begin(&j->progress, "pushing ", name_to_push(j).text);
    if (j->is_cancelled || j->actor->api->closing || !needs_ask_login(j, name_to_push(j).text))
        fail_push(j, ERR_CLOSED, "the build was cancelled, or the client's session has closed");
}

static void on_push_progress(void *owner, const struct pull_progress *p)
{
    struct build_job *j = owner;

    if (p->phase != PUSH_SENDING)
        progress_done(&j->progress, p->digest, "", p->total);
    else if (!j->is_held)
        progress_count(&j->progress, p->digest, p->current, p->total);
}

static void on_pushed(void *owner, int err, const char *message, const char *digest,
                      UNUSED uint64_t size)
{
    struct build_job *j = owner;

    if (err < 0) {
        fail_push(j, err, message);
        return;
    }
    (void)snprintf(j->manifest.text, sizeof(j->manifest.text), "%s", digest);
    events_repository(j->actor->api, "push", name_to_push(j).text);
    progress_done(&j->progress, "pushing manifest ", digest, 0);
    progress_end(&j->progress, "");
    j->pushed_count++;
    push_or_end(j);
}

static void push_when_logged_in(struct build_job *j)
{
    struct registry_auth auth;
    struct errmsg why = { "the build was cancelled" };
    json_t *held = NULL;
    int rc;

    if (!j->is_cancelled && !j->call->is_over)
        return;
    rc = j->is_cancelled ? ERR_CLOSED
                         : needs_take_login(j, name_to_push(j).text, &auth, &held, &why);
    if (rc < 0)
        fail_push(j, rc, why.text);
    else
        runtime_image_push(j->actor->api->cfg.runtime, name_to_push(j).text, &auth,
                           on_push_progress, on_pushed, j);
    json_decref(held);
}

/* --- The build */

/* Events have the image's labels. */
static void on_inspected(void *owner, int err, UNUSED const char *message,
                         const struct image_info *image)
{
    struct build_job *j = owner;
    const struct str_list *names = &j->order.options.names;

    progress_begin(&j->progress, "exporting to image", "");
    progress_done(&j->progress, "writing image ", j->image_id.text, 0);
    if (err == 0) /* else it has been removed already */
        events_image_info(j->actor->api, "create", image, image->id);
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->items[i];

        progress_done(&j->progress, "naming to ", name, 0);
        if (err == 0)
            events_image_info(j->actor->api, "tag", image, with_tag(name).text);
    }
    progress_end(&j->progress, "");
    push_or_end(j);
}

static void on_end(void *owner, int err, const char *message, const struct build_result *result)
{
    struct build_job *j = owner;

    j->build = NULL;
    j->actor->api->actors->build_count--;
    j->err = errmsg_set(&j->why, err, "%s", str_or_empty(message));
    j->exit_code = result->exit_code;
    if (err < 0 || str_is_empty(result->image_id)) {
        end(j);
        return;
    }
    (void)snprintf(j->config.text, sizeof(j->config.text), "%s", result->image_id);
    if (j->order.options.output == BUILD_TO_OCI) {
        (void)snprintf(j->manifest.text, sizeof(j->manifest.text), "%s", result->manifest_digest);
        end(j);
        return;
    }
    j->image_id = j->config;
    runtime_image_inspect(j->actor->api->cfg.runtime, j->image_id.text, on_inspected, j);
}

static void on_event(void *owner, const struct build_event *event)
{
    struct build_job *j = owner;

    if (j->on_event != NULL)
        j->on_event(j, event);
    else
        progress_event(&j->progress, event);
}

void build_job_start(struct build_job *j, struct actor *owner, int archive_fd)
{
    j->phase = JOB_WAITING;
    j->actor = owner;
    j->archive_fd = archive_fd;
    j->tunnels = (struct tunnels){ .api = owner->api, .session = j->order.session };
    list_init(&j->tunnels.all);
    actors_wake(owner->api);
}

/* buildx also offers a policy without rules. Only that one answers an empty question without an error. */
static int refuse_policy(struct build_job *j)
{
    if (j->call == NULL)
        return needs_ask(
                   j, "/moby.buildkit.v1.sourcepolicy.policysession.PolicyVerifier/CheckPolicy", "")
                   ? 0
                   : ERR_CLOSED;
    if (!j->call->is_over)
        return 0;
    if (j->call->err < 0)
        return errmsg_set(&j->why, ERR_UNSUPPORTED, "a policy: " ORDER_WAY_OUT);
    grpc_drop(&j->call);
    j->order.may_have_policy = false;
    actors_wake(j->actor->api);
    return 0;
}

static int run_when_connected(struct build_job *j)
{
    const struct build_callbacks callbacks = { j, needs_begin, on_event, on_end };
    const char *key = session_claim(j->actor->api, j->order.session);

    if (j->is_cancelled)
        return errmsg_set(&j->why, ERR_CLOSED, "the build was cancelled");
    if (key == NULL && !str_is_empty(j->order.session))
        return !actor_is_late(j->actor)
                   ? 0
                   : errmsg_set(&j->why, ERR_NOT_FOUND,
                                "session %.128s: is not connected; a proxy in front of this node "
                                "must forward POST /session",
                                j->order.session);
    if (j->order.may_have_policy)
        return refuse_policy(j);
    if (j->request == NULL && j->actor->api->actors->build_count >= BUILD_COUNT_MAX)
        return 0; /* a bake starts all its targets at once */
    if (str_set(&j->order.options.client_key, key) < 0)
        return -ENOMEM;
    if (!str_is_empty(j->order.upload) &&
        (j->archive_fd = tunnels_add_upload(&j->tunnels, j->order.upload)) < 0)
        return errmsg_system(&j->why, j->archive_fd,
                             "cannot receive the build context from the client's standard input");
    if (j->order.names_cache)
        on_event(j,
                 &(struct build_event){ .kind = BUILD_WARNS, .text = slice_of_str(UNUSED_CACHE) });
    j->phase = JOB_RUNNING;
    j->is_held = false;
    j->actor->api->actors->build_count++;
    j->build = runtime_build_start(j->actor->api->cfg.runtime, &j->order.options, j->archive_fd,
                                   &callbacks);
    return 0;
}

static void hold(struct build_job *j, bool is_held)
{
    if (j->is_held == (is_held && !j->is_cancelled))
        return;
    j->is_held = !j->is_held;
    runtime_build_hold(j->build, j->is_held);
}

void build_job_turn(struct build_job *j, bool is_held)
{
    int rc = j->phase == JOB_WAITING ? run_when_connected(j) : 0;

    if (rc < 0) {
        j->err = rc;
        fd_close(j->archive_fd);
        end(j);
    }
    if (j->build == NULL) {
        j->is_held = is_held;
        if (j->phase == JOB_RUNNING && j->call != NULL)
            push_when_logged_in(j);
        return;
    }
    tunnels_turn(&j->tunnels);
    needs_turn(j);
    hold(j, is_held);
}

void build_job_cancel(struct build_job *j)
{
    if (j->build != NULL && !j->is_cancelled) {
        runtime_build_cancel(j->build);
        tunnels_close(&j->tunnels);
    }
    j->is_cancelled = true;
}

bool build_job_is_busy(const struct build_job *j)
{
    return j->phase == JOB_WAITING || j->phase == JOB_RUNNING;
}

void build_job_deinit(struct build_job *j)
{
    order_deinit(&j->order);
    progress_deinit(&j->progress);
}
