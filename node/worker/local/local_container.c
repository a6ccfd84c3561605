/* node/worker/local/local_container.c - Defines the calls that create, start, connect and disconnect a
 * standalone container, each as its list of steps. The record is on disk before anything is
 * created, so the next daemon knows what a crash has left. */
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/unconst.h"
#include "node/worker/local/local_impl.h"
#include "runtime/change.h"

#define STEPS(...) ((const call_step[]){ __VA_ARGS__, NULL })

/* --- Steps of several calls. Those about the sandbox do nothing while the container has none. */

static int save(struct call *call)
{
    local_save(call->container->local, call_continue, call);
    return STEP_WAITS;
}

static int lease(struct call *call)
{
    return call->container->record.is_connected ? sandbox_lease(call->container, &call->why) : 0;
}

static int await_answers(struct call *call)
{
    return call->container->record.is_connected ? cluster_await(call, uv_hrtime() + LOCAL_ANSWER_NS)
                                                : 0;
}

static int set_names(struct call *call)
{
    return call->container->record.is_connected ? sandbox_set_names(call->container, &call->why)
                                                : 0;
}

static int set_sandbox(struct call *call)
{
    if (!call->container->record.is_connected)
        return 0;
    sandbox_create(call->container, call_continue, call);
    return STEP_WAITS;
}

static int set_resolver(struct call *call)
{
    if (!call->container->record.is_connected)
        return 0;
    sandbox_attach(call->container, call_continue, call);
    return STEP_WAITS;
}

static void submit(struct standalone *c, const struct call_kind *kind, runtime_done done,
                   void *owner)
{
    struct call *call = call_new(c, kind, done, owner);

    if (call != NULL)
        call_submit(call);
}

/* --- Creation */

static int create_container(struct call *call)
{
    runtime_container_create(call->container->local->cfg.runtime, &call->spec, call_continue, call);
    return STEP_WAITS;
}

static int forget_container(struct call *call)
{
    call->container->is_removed = true;
    return 0;
}

static const struct call_kind creation = { STEPS(save, create_container), STEPS(forget_container) };

void local_container_create(struct local *l, struct container_spec *spec,
                            struct local_record *record, runtime_done done, void *owner)
{
    struct errmsg why = { "" };
    struct standalone *c = NULL;
    struct call *call = NULL;
    int rc = l->phase == LOCAL_CLOSING ? ERR_CLOSED : local_admit_container(l, spec, record, &why);
    struct container_spec taken = *spec; /* `done` may free the caller's memory */

    *spec = (struct container_spec){ 0 };
    if (rc == 0)
        rc = standalone_add(l, record, &c);
    if (rc == ERR_FULL)
        (void)errmsg_set(&why, rc, "this node has %d containers already; remove some",
                         LOCAL_CONTAINERS_MAX);
    fields_deinit(&local_record_type, record);
    if (rc < 0)
        done(owner, rc, why.text);
    else
        call = call_new(c, &creation, done, owner);
    if (call != NULL) {
        call->spec = taken;
        call_submit(call);
        return;
    }
    fields_deinit(&container_spec_type, &taken);
    if (c != NULL)
        standalone_free(c);
}

/* --- Start */

static int skip_if_running(struct call *call)
{
    if (standalone_is_running(call->container))
        call->next = NULL;
    call->container->restart_at = MONO_NEVER;
    return 0;
}

static int reset_policy(struct call *call)
{
    call->container->record.is_stopped = false;
    call->container->record.restart_count = 0;
    call->container->delay_ns = 0;
    return 0;
}

/* The other container did not exist at the creation. */
static int join_late(struct call *call, const struct container_spec *own,
                     const struct container_spec *other)
{
    struct container_spec spec = { 0 };
    int rc = fields_copy(&container_spec_type, own, &spec);

    if (rc == 0)
        rc = local_share_network(other, &spec, &call->why);
    if (rc == 0)
        rc = record_share_container(&call->container->record, other->id);
    if (rc == 0)
        runtime_container_set_network(call->container->local->cfg.runtime, &spec, call_continue,
                                      call);
    fields_deinit(&container_spec_type, &spec);
    return rc < 0 ? rc : STEP_WAITS;
}

static int check_shared_network(struct call *call)
{
    const char *id = record_shared_container(&call->container->record);
    const struct container_info *own = standalone_info(call->container), *other;

    if (id == NULL)
        return 0;
    other = runtime_container_inspect(call->container->local->cfg.runtime, id);
    if (other == NULL || other->pid == 0)
        return errmsg_set(&call->why, ERR_CONFLICT,
                          "cannot join network namespace of a non running container: %s%s",
                          other == NULL ? "No such container: " : "", id);
    if (own == NULL || !str_is_empty(own->spec->netns_path))
        return record_share_container(&call->container->record, other->spec->id);
    return join_late(call, own->spec, other->spec);
}

static int take_ports(struct call *call)
{
    struct local_record *r = &call->container->record;
    struct local *l = call->container->local;
    int rc;

    if (id_is_none(&r->sandbox_id))
        return 0;
    rc = local_open_networks(l, &call->why);
    if (rc == 0 && record_endpoint(r, LOCAL_DEFAULT_NETWORK) != NULL)
        rc = local_default_network(l, &call->why);
    if (rc == 0)
        rc = sandbox_choose_ports(call->container, &call->why);
    r->is_connected = rc == 0;
    return rc;
}

/* The namespace is below the run directory, which may be another one than at the creation. */
static int follow_namespace(struct call *call)
{
    const struct standalone *c = call->container;
    struct runtime *runtime = c->local->cfg.runtime;
    const char *shared = record_shared_container(&c->record), *path = NULL;
    const struct container_info *own = standalone_info(c);
    const struct container_info *other =
        shared == NULL ? NULL : runtime_container_inspect(runtime, shared);
    char sandbox[OVERLAY_PATH_MAX];
    struct container_spec moved; /* borrows */

    if (other != NULL) {
        path = other->spec->netns_path;
    } else if (!id_is_none(&c->record.sandbox_id)) {
        overlay_sandbox_netns(c->local->overlay, &c->record.sandbox_id, sandbox);
        path = sandbox;
    }
    if (own == NULL || path == NULL || strcmp(path, own->spec->netns_path) == 0)
        return 0;
    moved = *own->spec;
    moved.netns_path = unconst(path);
    runtime_container_set_network(runtime, &moved, call_continue, call);
    return STEP_WAITS;
}

static int update_linkers(struct call *call)
{
    names_update_linkers(call->container);
    return 0;
}

static int start_container(struct call *call)
{
    struct standalone *c = call->container;
    int rc;

    if (c->record.is_stopped)
        return errmsg_set(&call->why, ERR_CONFLICT, "the container was stopped during its start");
    rc = names_write_hosts(c, &call->why);
    if (rc < 0)
        return rc;
    names_update_linkers(c);
    runtime_container_start(c->local->cfg.runtime, c->record.id, call_continue, call);
    return STEP_WAITS;
}

static int keep_error(struct call *call)
{
    IGNORE(str_set(&call->container->start_error, call->failure.text)); /* it is only shown */
    return 0;
}

/* The user has the error, and decides. */
static int stay_stopped(struct call *call)
{
    local_container_stopping(call->container->local, call->container->record.id);
    return 0;
}

/* After a reboot, an address or another container may not be there yet. */
static int try_again(struct call *call)
{
    call->container->has_exited = true;
    call->container->ran_ns = 0;
    return 0;
}

#define START                                                                             \
    check_shared_network, take_ports, lease, await_answers, save, set_sandbox, set_names, \
        set_resolver, follow_namespace, start_container

static const struct call_kind start = { STEPS(skip_if_running, reset_policy, START),
                                        STEPS(keep_error, stay_stopped) };
static const struct call_kind restart = { STEPS(skip_if_running, START),
                                          STEPS(keep_error, try_again) };
static const struct call_kind renaming = { STEPS(lease, set_names, update_linkers), NULL };

void local_container_start(struct local *l, const char *id, runtime_done done, void *owner)
{
    submit(standalone_find(l, id), &start, done, owner);
}

void standalone_restart(struct standalone *c)
{
    submit(c, &restart, NULL, NULL);
}

void local_container_renamed(struct local *l, const char *id)
{
    submit(standalone_find(l, id), &renaming, NULL, NULL);
}

/* --- Networks */

static int add_endpoint(struct call *call)
{
    struct standalone *c = call->container;
    size_t count = c->record.endpoints.count;
    int rc = local_admit_endpoint(c->local, &c->record, &call->endpoint,
                                  /*replaces=*/!c->record.is_connected, &call->why);

    call->has_added = c->record.endpoints.count > count;
    return rc;
}

/* If it had the latest address, the next endpoint gets that: connecting again keeps it, as in Docker. */
static void drop_endpoint(struct standalone *c, struct local_endpoint *e)
{
    struct slice key = slice_of_str(e->network);
    struct ipam_position at = ipam_position(c->local->ipam, key);

    if (!e->is_of_cluster && !str_is_empty(e->leased.ip4) && at.next4 > 0) {
        at.next4--;
        ipam_set_position(c->local->ipam, key, at);
    }
    sandbox_release_endpoint(c, e);
    record_remove_endpoint(&c->record, e);
}

static int remove_added(struct call *call)
{
    const struct local_endpoint_list *endpoints = &call->container->record.endpoints;

    if (call->has_added)
        drop_endpoint(call->container, &endpoints->items[endpoints->count - 1]);
    else
        call->next = NULL;
    return 0;
}

/* The network of a stopped container may have been removed. */
static int remove_endpoint(struct call *call)
{
    struct standalone *c = call->container;
    const char *key = call->endpoint.network;
    const struct network *n = local_network(c->local, key);
    struct local_endpoint *e = record_endpoint(&c->record, n != NULL ? n->spec.name : key);

    if (e == NULL && n == NULL && c->local->cfg.answers(c->local->cfg.ctx) == NULL)
        return errmsg_set(&call->why, ERR_NOT_FOUND, "network %s not found", key);
    if (e == NULL)
        return errmsg_set(&call->why, ERR_FORBIDDEN,
                          "container %.12s is not connected to network %s", c->record.id, key);
    drop_endpoint(c, e);
    return 0;
}

static const struct call_kind connection = {
    STEPS(add_endpoint, lease, await_answers, save, set_sandbox, set_names, set_resolver),
    STEPS(remove_added, lease, set_sandbox, set_resolver, save),
};
static const struct call_kind disconnection = {
    STEPS(remove_endpoint, lease, set_sandbox, set_resolver, save), NULL
};

static void submit_endpoint(struct standalone *c, const struct call_kind *kind,
                            struct local_endpoint *e, runtime_done done, void *owner)
{
    struct local_endpoint taken = *e;
    struct call *call;

    *e = (struct local_endpoint){ 0 };
    call = call_new(c, kind, done, owner);
    if (call == NULL) {
        fields_deinit(&local_endpoint_type, &taken);
        return;
    }
    call->endpoint = taken;
    call_submit(call);
}

void local_connect(struct local *l, const char *id, struct local_endpoint *e, runtime_done done,
                   void *owner)
{
    submit_endpoint(standalone_find(l, id), &connection, e, done, owner);
}

void local_disconnect(struct local *l, const char *id, struct local_endpoint *e, runtime_done done,
                      void *owner)
{
    submit_endpoint(standalone_find(l, id), &disconnection, e, done, owner);
}

/* --- Adoption: after the daemon's start, and when a network of the cluster has been lost */

/* That of a container that has exited is then removed, as after any exit. */
static int keep_sandbox(struct call *call)
{
    struct standalone *c = call->container;
    int rc;

    if (!c->record.is_connected || !standalone_is_running(c))
        call->next = NULL;
    if (!c->record.is_connected)
        return 0;
    rc = local_open_networks(c->local, &call->why);
    return rc < 0 ? rc : overlay_sandbox_keep(c->local->overlay, &c->record.sandbox_id);
}

static int drop_refused(struct call *call)
{
    struct standalone *c = call->container;

    for (size_t i = c->record.endpoints.count; i-- > 0;) {
        struct local_endpoint *e = &c->record.endpoints.items[i];
        struct errmsg why;

        if (!e->is_of_cluster || cluster_take_answer(c, e, &why) != ERR_FORBIDDEN)
            continue;
        log_warn("local", "container %.12s: %s; disconnecting it", c->record.id, why.text);
        drop_endpoint(c, e);
        local_changed(c->local);
    }
    return 0;
}

/* A locked node has its assignment only after it has been unlocked. */
static int await_assignment(struct call *call)
{
    return cluster_await(call, MONO_NEVER);
}

static const struct call_kind adoption = {
    STEPS(keep_sandbox, drop_refused, lease, set_names, await_assignment, set_sandbox,
          set_resolver),
    NULL,
};

void standalone_adopt(struct standalone *c)
{
    submit(c, &adoption, NULL, NULL);
}
