/* node/worker/agent/agent_driver_operation.c - Starts the operations that the agent has decided on. Each
 * kind has one function, which makes its requests of the runtime or the overlay network. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/shared/object/audience.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/project_files.h"
#include "node/worker/agent/agent_driver_impl.h"
#include "node/worker/agent/data.h"
#include "node/worker/agent/login.h"
#include "runtime/spec/shared_mounts.h"

#define NETNS_PATH_MAX OVERLAY_PATH_MAX

/* --- Image: here, or fetched */

static void inspect_image(struct driver_operation *op);

static void on_image_present(void *owner, int err, const char *message)
{
    struct driver_operation *op = owner;

    /* A volume that is new to the managers may have its files, as after a restore. The runtime knows. */
    if (err < 0 && op->image_index >= op->needed_count) {
        log_info("agent", "task %s: cannot fetch the first files of a volume: %s", op->task_id.text,
                 message);
        err = 0;
        message = "";
    }
    if (err < 0 || op->driver == NULL || ++op->image_index == op->images.count)
        operation_done(op, err, message);
    else
        inspect_image(op);
}

/* Fetches with the credentials of the task's service, if it has any. */
static void fetch_image(struct driver_operation *op)
{
    const struct agent_driver *d = op->driver;
    const char *image = op->images.items[op->image_index];
    const char *main_image = op->kind == AGENT_IMAGE_PREPULL
                                 ? op->task.prepull->images.items[MAIN_CONTAINER]
                                 : op->task.spec.container->image;
    struct image_login login = { 0 };
    struct registry_auth auth;
    const struct assigned *row;
    char key[64];

    (void)snprintf(key, sizeof(key), "secret/%s", op->task.service_id.text);
    row = agent_row(d->agent, key);
    if (row != NULL && row->secret != NULL && login_applies(main_image, image) &&
        fields_decode(&image_login_type, bytes_slice(&row->secret->spec.data), &login, NULL) < 0)
        log_warn("agent", "task %s: cannot read its credentials for the registry",
                 op->task_id.text);
    auth = login_auth(&login);
    d->cfg.fetch_image(d->cfg.ctx, image, &auth, operation_note_progress, on_image_present, op);
    fields_deinit(&image_login_type, &login);
}

static void on_image_inspected(void *owner, int err, const char *message,
                               UNUSED const struct image_info *image)
{
    struct driver_operation *op = owner;
    struct agent_driver *d = op->driver;

    if (err != ERR_NOT_FOUND || d == NULL) {
        on_image_present(op, err, message);
        return;
    }
    fetch_image(op);
}

static void inspect_image(struct driver_operation *op)
{
    runtime_image_inspect(op->driver->cfg.runtime, op->images.items[op->image_index],
                          on_image_inspected, op);
}

static int list_first_fills(struct driver_operation *op, const struct task_container *c)
{
    struct str_map fills = { 0 };
    int rc = container_list_first_fills(c, &fills);

    for (size_t i = 0; rc == 0 && i < fills.count; i++) {
        const struct task_volume *v = task_volume_find(&op->task.volumes, fills.items[i].key);

        if (v == NULL || !v->is_filled)
            rc = str_list_append(&op->images, fills.items[i].value);
    }
    str_map_clear(&fills);
    return rc;
}

static int list_images(struct driver_operation *op)
{
    const struct sidecar *s = sidecars_get(&op->sidecars, op->container);
    const struct task_container *c = s == NULL ? op->task.spec.container : &s->container;
    const int rc = op->kind == AGENT_IMAGE_PREPULL
                       ? str_list_append(&op->images, op->task.prepull->images.items[op->container])
                       : container_list_images(c, &op->images);

    op->needed_count = op->images.count;
    return rc < 0 || op->kind == AGENT_IMAGE_PREPULL ? rc : list_first_fills(op, c);
}

static void ensure_image(struct driver_operation *op)
{
    struct errmsg why = { "" };
    int rc = sidecars_read(&op->task.spec, &op->sidecars, &why);

    if (rc < 0)
        operation_done(op, rc, why.text);
    else if (op->task.spec.container == NULL)
        operation_done(op, ERR_INVALID, "the task has no ContainerSpec");
    else if ((rc = list_images(op)) < 0)
        operation_done(op, rc, err_text(rc));
    else
        inspect_image(op);
}

/* --- Sandbox: the namespace, then resolver, virtual IPs and rules in it */

bool wants_host_network(const struct task *task)
{
    for (size_t i = 0; i < task->spec.networks.count; i++)
        if (strcmp(task->spec.networks.items[i].target, "host") == 0)
            return true;
    return false;
}

/* The rules are those of the present row: a change since the operation began has found no sandbox. */
static void attach_sandbox(struct driver_operation *op)
{
    const struct task *present = agent_driver_task(op->driver, op->task_id.text);
    struct overlay_allow *allow = NULL;
    struct task_sandbox wanted;
    struct errmsg why = { "" };
    int rc = sandbox_of_task(op->driver, &op->task, &wanted, &why);

    if (rc == 0)
        rc = allow_of_task(present != NULL ? present : &op->task, &allow);
    if (rc < 0)
        operation_done(op, rc, str_or(why.text, err_text(rc)));
    else
        overlay_services_attach(op->driver->cfg.services, &wanted.sandbox, allow, operation_done,
                                op);
    free(allow);
}

static void on_sandbox_made(void *owner, int err, const char *message)
{
    struct driver_operation *op = owner;

    if (err < 0 || op->driver == NULL || op->driver->cfg.services == NULL)
        operation_done(op, err, message);
    else
        attach_sandbox(op);
}

static void create_sandbox(struct driver_operation *op)
{
    struct task_sandbox wanted;
    struct errmsg why = { "" };
    int rc;

    if (wants_host_network(&op->task)) {
        operation_done(op, 0, "");
        return;
    }
    rc = sandbox_of_task(op->driver, &op->task, &wanted, &why);
    if (rc < 0) {
        operation_done(op, rc, why.text);
        return;
    }
    overlay_sandbox_create(op->driver->cfg.overlay, &wanted.sandbox, on_sandbox_made, op);
}

static void destroy_sandbox(struct driver_operation *op)
{
    if (op->driver->cfg.services != NULL)
        overlay_services_detach(op->driver->cfg.services, &op->task_id);
    overlay_sandbox_destroy(op->driver->cfg.overlay, &op->task_id, operation_done, op);
}

/* --- Container */

static int translate(struct driver_operation *op, struct container_spec *spec, struct errmsg *why)
{
    struct agent_driver *d = op->driver;
    char netns[NETNS_PATH_MAX], gateway[IP_TEXT_MAX];
    bool host_network = wants_host_network(&op->task);
    struct str_list addresses = { 0 };
    struct translate_input in = {
        .context = { .task = &op->task, .node_id = &d->cfg.node_id, .node = d->cfg.description },
        .find = agent_find_data,
        .owner = d->agent,
        .sidecars = op->sidecars,
        .container = op->container,
        .netns_path = host_network ? "host" : netns,
        .resolver = host_network || d->cfg.services == NULL ? NULL : OVERLAY_RESOLVER_ADDRESS,
        .addresses = &addresses,
        .host_gateway = task_host_gateway(d, host_network, gateway),
        .api_socket_dir = d->cfg.api_socket_dir,
        .tokens_dir = d->cfg.tokens_dir,
    };
    int rc = task_addresses(d, &op->task, host_network, &addresses);

    overlay_sandbox_netns(d->cfg.overlay, &op->task_id, netns);
    if (rc == 0)
        rc = translate_task(&in, spec, why);
    str_list_clear(&addresses);
    return rc;
}

static int share_volumes(const struct driver_operation *op, struct container_spec *spec,
                         struct errmsg *why)
{
    const struct sidecar *s = sidecars_get(&op->sidecars, op->container);
    const struct container_info *from;

    if (s == NULL || s->no_volumes)
        return 0;
    from = runtime_container_inspect(op->driver->cfg.runtime, op->task_id.text);
    if (from == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "the main container is no longer on this host");
    return container_mounts_from(from->spec, from->volumes, /*read_only=*/false, spec);
}

static void create_container(struct driver_operation *op)
{
    struct container_spec spec = { 0 };
    struct errmsg why = { "" };
    char option[ALLOW_OPTION_MAX];
    int rc = sidecars_read(&op->task.spec, &op->sidecars, &why);

    /* The managers may have placed it before the daemon restarted with other options. */
    if (rc == 0 && host_access_is_denied(&op->task.spec, op->driver->cfg.description, option))
        rc = errmsg_set(&why, ERR_INVALID, "this node's daemon needs the option %s", option);
    if (rc == 0)
        rc = translate(op, &spec, &why);
    if (rc == 0)
        rc = share_volumes(op, &spec, &why);
    if (rc < 0)
        operation_done(op, rc, why.text);
    else
        runtime_container_create(op->driver->cfg.runtime, &spec, operation_done, op);
    fields_deinit(&container_spec_type, &spec);
}

static void on_tokens(void *owner, int err, const char *message)
{
    struct driver_operation *op = owner;

    if (err < 0)
        operation_done(op, err, message);
    else if (op->driver == NULL || op->driver->phase != AGENT_RUNNING)
        operation_done(op, ERR_UNAVAILABLE, "the node is shutting down");
    else
        runtime_container_start(op->driver->cfg.runtime, op->container_id.text, operation_done, op);
}

static void start_container(struct driver_operation *op)
{
    const struct agent_driver_config *cfg = &op->driver->cfg;

    if (tokens_are_wanted(&op->task.spec))
        cfg->fetch_tokens(cfg->ctx, &op->task_id, on_tokens, op);
    else
        runtime_container_start(cfg->runtime, op->container_id.text, operation_done, op);
}

/* NULL: no memory. */
static struct driver_operation *new_operation(const struct agent_operation *request)
{
    struct driver_operation *op = calloc(1, sizeof(*op));

    if (op == NULL)
        return NULL;
    if (request->task != NULL && fields_copy(&task_type, request->task, &op->task) < 0) {
        free(op);
        return NULL;
    }
    op->token = request->token;
    op->kind = request->kind;
    op->task_id = request->task_id;
    op->container = request->container;
    op->container_id = task_container_id(&op->task_id, op->container);
    return op;
}

void operation_start(struct agent_driver *d, const struct agent_operation *request)
{
    struct driver_operation *op;

    if (request->row != NULL) {
        network_row(d, request);
        return;
    }
    if (request->kind == AGENT_IMAGE_PULL_CANCEL)
        return; /* a fetch continues: the next task may need the image */
    op = new_operation(request);
    if (op == NULL) {
        struct agent_result r = { .token = request->token, .err = -ENOMEM };

        agent_result(d->agent, &r, uv_hrtime(), clock_wall());
        d->awake = true;
        return;
    }
    op->driver = d;
    list_push_back(&d->operations, &op->link);
    switch (op->kind) {
    case AGENT_IMAGE_ENSURE:
    case AGENT_IMAGE_PREPULL:
        ensure_image(op);
        return;
    case AGENT_SANDBOX_CREATE:
        create_sandbox(op);
        return;
    case AGENT_CONTAINER_CREATE:
        create_container(op);
        return;
    case AGENT_CONTAINER_START:
        start_container(op);
        return;
    case AGENT_CONTAINER_STOP:
        stop_begin(op, uv_hrtime());
        return;
    case AGENT_CONTAINER_REMOVE:
        runtime_container_remove(d->cfg.runtime, op->container_id.text, REMOVE_FORCE_VOLUMES,
                                 operation_done, op);
        return;
    case AGENT_SANDBOX_DESTROY:
        destroy_sandbox(op);
        return;
    case AGENT_NETWORK_SET:
    case AGENT_NETWORK_REMOVE:
    case AGENT_IMAGE_PULL_CANCEL:
        break;
    }
    UNREACHABLE("handled above");
}
