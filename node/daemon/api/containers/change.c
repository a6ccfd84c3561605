/* node/daemon/api/containers/change.c - Serves the requests that rename an existing container, remove a
 * link to it, or update its limits and restart policy. */
#include "node/daemon/api/containers/change.h"

#include <stdio.h>

#include "base/err.h"
#include "node/daemon/api/containers/sent.h"
#include "node/daemon/api/http/server.h"
#include "node/worker/local/local.h"
#include "runtime/change.h"

FIELDS_DEFINE(update_restart, UPDATE_RESTART_FIELDS);
FIELDS_DEFINE(container_update, CONTAINER_UPDATE_FIELDS);

struct changing {
    char id[CONTAINER_ID_LEN_MAX + 1];
    char old_name[CONTAINER_NAME_LEN_MAX + 2];
    bool has_restart;
    struct local_restart restart;
};

/* NULL: answered. */
static const struct changing *begin_change(struct request *r)
{
    const struct container_info *info = request_container(r);
    struct changing *c = info == NULL ? NULL : request_state(r, sizeof(*c));

    if (c == NULL)
        return NULL;
    (void)snprintf(c->id, sizeof(c->id), "%s", info->spec->id);
    (void)snprintf(c->old_name, sizeof(c->old_name), "/%s",
                   str_or(info->spec->name, info->spec->id));
    return c;
}

static void on_renamed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct changing *c = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, c->id);

    if (err == 0 && info != NULL) {
        events_container(r->api, "rename", info, "oldName", c->old_name);
        local_container_renamed(r->api->cfg.local, c->id);
    }
    reply_result_empty(r, err, message, MHD_HTTP_NO_CONTENT);
}

void handle_container_rename(struct request *r)
{
    const struct changing *c = begin_change(r);
    const char *name = request_query(r, "name");

    if (c == NULL)
        return;
    name = name == NULL ? "" : name + (name[0] == '/');
    request_hold(r);
    runtime_container_rename(r->api->cfg.runtime, c->id, name, on_renamed, r);
}

static void on_unlinked(void *owner, int err, const char *message)
{
    reply_result_empty(owner, err, message, MHD_HTTP_NO_CONTENT);
}

void handle_container_unlink(struct request *r)
{
    const struct container_info *info = request_container(r);

    if (info == NULL)
        return;
    if (!request_flag(r, "link")) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "%s/%s is the name of a link; remove it with --link",
                     r->args[0], r->args[1]);
    } else if (local_unlink(r->api->cfg.local, info->spec->id, r->args[1]) < 0) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s/%s", r->args[0], r->args[1]);
    } else {
        request_hold(r);
        local_save(r->api->cfg.local, on_unlinked, r);
    }
}

void container_warn_of_limits(struct request *r, const struct container_limits *limits)
{
    const char *warning = runtime_host(r->api->cfg.runtime)->memory_warning;
    struct errmsg why;

    if (warning != NULL && (limits->memory_bytes > 0 || limits->memory_reservation_bytes > 0))
        (void)json_array_append_new(r->warnings, json_string(warning)); /* the log has it too */
    if (runtime_check_throttles(r->api->cfg.runtime, limits, &why) < 0)
        (void)json_array_append_new(r->warnings, json_string(why.text));
}

static void on_updated(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct changing *c = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, c->id);

    if (err == 0 && info != NULL)
        events_container(r->api, "update", info, NULL, NULL);
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      json_pack("{s:o}", "Warnings", request_warnings(r)));
}

/* The policy changes only if the limits could. */
static void on_limits_updated(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct changing *c = r->state;

    if (err == 0 && c->has_restart)
        local_container_set_restart(r->api->cfg.local, c->id, &c->restart, on_updated, r);
    else
        on_updated(r, err, message);
}

static int take_restart(struct request *r, const struct update_restart *given)
{
    struct changing *c = r->state;
    int policy;

    if (str_is_empty(given->name))
        return 0;
    if (enum_parse(&local_policy_names, given->name, &policy) < 0)
        return errmsg_set(
            &r->err, ERR_INVALID,
            "invalid restart policy \"%s\": must be no, always, unless-stopped or on-failure",
            given->name);
    c->has_restart = true;
    c->restart = (struct local_restart){ (enum local_policy)policy, given->count_max };
    return local_container_check_restart(r->api->cfg.local, c->id, &c->restart, &r->err);
}

void handle_container_update(struct request *r)
{
    const struct changing *c = begin_change(r);
    struct container_update msg = { 0 };
    struct container_limits limits;
    char *sent = NULL;
    int rc;

    if (c == NULL || !request_parse(r, &container_update_type, &msg))
        return;
    limits = (struct container_limits){ .memory_bytes = msg.memory,
                                        .memory_reservation_bytes = msg.reservation,
                                        .memory_swap_bytes = msg.memory_swap,
                                        .nano_cpus = msg.nano_cpus,
                                        .cpu_shares = msg.cpu_shares,
                                        .cpu_period_us = msg.cpu_period_us,
                                        .cpu_quota_us = msg.cpu_quota_us,
                                        .cpuset_cpus = msg.cpuset_cpus,
                                        .cpuset_mems = msg.cpuset_mems,
                                        .read_bps = msg.read_bps,
                                        .write_bps = msg.write_bps,
                                        .read_iops = msg.read_iops,
                                        .write_iops = msg.write_iops };
    if (msg.pids != NULL)
        limits.pids = *msg.pids > 0 ? *msg.pids : -1;
    container_warn_of_limits(r, &limits);
    request_hold(r);
    rc = take_restart(r, &msg.restart);
    if (rc == 0)
        rc = sent_update(runtime_container_inspect(r->api->cfg.runtime, c->id)->spec->request,
                         r->json, &sent);
    if (rc < 0)
        on_updated(r, rc, r->err.text);
    else
        runtime_container_update(r->api->cfg.runtime, c->id, &limits, sent, on_limits_updated, r);
    str_clear(&sent);
    fields_deinit(&container_update_type, &msg);
}
