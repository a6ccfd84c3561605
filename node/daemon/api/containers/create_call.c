/* node/daemon/api/containers/create_call.c - Serves POST /containers/create: it checks what concerns this
 * host, then has the runtime create the container. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/daemon/api/containers/change.h"
#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/containers/standalone.h"
#include "node/daemon/api/containers/volume_remove.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/manager/plan/names.h"
#include "node/shared/object/host_access.h"
#include "node/worker/local/local.h"
#include "node/worker/local/ports.h"
#include "runtime/spec/shared_mounts.h"
#include "runtime/volume/retired.h"

struct creation {
    char id[CONTAINER_ID_LEN_MAX + 1];
    char name[OBJECT_NAME_LEN_MAX + 1]; /* generated; "" = the client has given one */
    struct container_create msg;        /* until the image has been inspected */
    struct container_spec spec;         /* from then on, as is `record` */
    struct local_record record;
    size_t checked; /* the number of mounts whose volumes may be used here */
};

static void on_created(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct creation *c = r->state;
    const struct local_record *record = local_record(r->api->cfg.local, c->id);

    if (record != NULL && ports_published_count(record) > 0 &&
        !local_is_external(r->api->cfg.local, record))
        (void)json_array_append_new(r->warnings,
                                    json_string("Published ports are discarded with network mode "
                                                "host or none, and on internal networks"));
    reply_result_json(r, err, message, MHD_HTTP_CREATED,
                      err < 0 ? NULL
                              : json_pack("{s:s,s:O}", "Id", c->id, "Warnings", r->warnings));
}

/* Volumes are filled from the image at the first start of their owner; after it no other image may. */
static void keep_contents(const struct container_info *owner, struct container_spec *spec)
{
    for (size_t i = 0; owner->started != 0 && i < spec->mounts.count; i++) {
        struct container_mount *m = &spec->mounts.items[i];

        if (m->origin == ORIGIN_INHERITED && (container_mount_at(owner->spec, m->target) != NULL ||
                                              str_map_get(owner->volumes, m->target) != NULL))
            m->no_copy = true;
    }
}

/* "container", "container:ro" */
static int take_volumes_from(struct runtime *rt, const struct str_list *names,
                             struct container_spec *spec, struct errmsg *err)
{
    for (size_t i = 0; i < names->count; i++) {
        const char *text = names->items[i];
        size_t len = strcspn(text, ":");
        const char *mode = text[len] == ':' ? text + len + 1 : "rw";
        const struct container_info *info;
        char name[CONTAINER_NAME_LEN_MAX + 1];
        int rc;

        (void)snprintf(name, sizeof(name), "%.*s", (int)MIN(len, sizeof(name) - 1), text);
        info = runtime_container_inspect(rt, name);
        if (info == NULL) /* not 404, at which clients pull the image */
            return errmsg_set(err, ERR_INVALID, "No such container: %s", name);
        if (strcmp(mode, "ro") != 0 && strcmp(mode, "rw") != 0)
            return errmsg_set(err, ERR_INVALID,
                              "HostConfig.VolumesFrom: invalid mode: %.64s: must be ro or rw",
                              mode);
        rc = container_mounts_from(info->spec, info->volumes, strcmp(mode, "ro") == 0, spec);
        if (rc < 0)
            return errmsg_set(err, rc, "out of memory");
        keep_contents(info, spec);
    }
    return 0;
}

/* There the OCI runtime has its own mount namespace, from which only bind mounts lead to the host. */
static int check_propagation(struct runtime *rt, const struct container_spec *spec,
                             struct errmsg *err)
{
    if (strcmp(runtime_host(rt)->cgroup_layout, "hybrid") != 0)
        return 0;
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_VOLUME &&
            (m->propagation == CONTAINER_SHARED || m->propagation == CONTAINER_RSHARED))
            return errmsg_set(
                err, ERR_INVALID,
                "invalid mount config for type \"volume\": %.200s cannot be shared on a "
                "host with hybrid cgroups; use a bind mount",
                m->target);
    }
    return 0;
}

/* Docker refuses these options, but earlier versions ran such containers. Without memory a warning is lost. */
static void warn_of_unused(struct request *r, const struct container_spec *spec,
                           const struct local_record *record)
{
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];

        if (m->kind == CONTAINER_MOUNT_BIND && m->no_copy && m->origin != ORIGIN_INHERITED)
            (void)json_array_append_new(
                r->warnings,
                json_sprintf("%s: nocopy has no effect on a bind mount; leave it out", m->target));
    }
    if (record->publishes_all && record_shared_container(record) != NULL)
        (void)json_array_append_new(r->warnings,
                                    json_string("PublishAllPorts has no effect in the network of "
                                                "another container; publish the ports there"));
    IGNORE(warnings_of_labels(r, &spec->labels, LABEL_ON_LOCAL));
}

/* There is one OCI runtime; /info has its name. */
static int check_runtime(struct runtime *rt, const char *name, struct errmsg *err)
{
    const struct runtime_host *host = runtime_host(rt);
    const char *ours = host == NULL || host->oci_runtime == NULL ? "" : host->oci_runtime;
    size_t len = strcspn(ours, " ");

    if (str_is_empty(name) || (strlen(name) == len && strncmp(name, ours, len) == 0))
        return 0;
    return errmsg_set(err, ERR_INVALID,
                      "unknown or invalid runtime name: %.64s; this host has %.*s", name, (int)len,
                      ours);
}

static int check_host(struct request *r, struct runtime *rt, const struct create_host *host,
                      struct container_spec *spec)
{
    int rc = check_runtime(rt, host->runtime, &r->err);

    if (rc == 0)
        rc = check_propagation(rt, spec, &r->err);
    if (rc == 0)
        rc = container_create_access(rt, host, &spec->access, &r->err);
    container_warn_of_limits(r, &spec->limits);
    return rc < 0 ? rc : take_volumes_from(rt, &host->volumes_from, spec, &r->err);
}

/* Watchtower and Portainer replace a container by a copy with the same labels and mounts. If it was a
 * task's, the managers replace it too, and both successors would write to its files. */
static int check_is_no_second_writer(const struct container_spec *spec, struct errmsg *err)
{
    if (str_map_get(&spec->labels, "com.docker.swarm.task.id") == NULL)
        return 0;
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];

        if (!m->read_only && !str_is_empty(m->source) &&
            (m->kind == CONTAINER_MOUNT_VOLUME ||
             (m->kind == CONTAINER_MOUNT_BIND && !host_access_is_system_path(m->source))))
            return errmsg_set(
                err, ERR_CONFLICT,
                "this container is a copy of a task, and would write to %.200s beside its service. "
                "Use `shoal service update` to replace a task, or leave out the label "
                "com.docker.swarm.task.id if two writers are safe",
                m->source);
    }
    return 0;
}

/* Other requests count too: the runtime gets their containers only after the record has been saved. */
static bool is_name_taken(const struct request *r, const char *name)
{
    LIST_EACH (it, &r->api->requests) {
        const struct request *other = CONTAINER_OF(it, struct request, link);
        const struct creation *c = other->state;

        if (other != r && other->route == r->route && c != NULL && strcmp(c->name, name) == 0)
            return true;
    }
    return runtime_container_inspect(r->api->cfg.runtime, name) != NULL;
}

static const char *choose_name(struct request *r)
{
    const char *given = request_query(r, "name");
    struct creation *c = r->state;
    unsigned attempt = 0;

    /* An inspection has a slash before the name, and Watchtower and Portainer send it back. */
    if (!str_is_empty(given))
        return given + (given[0] == '/' && given[1] != '\0');
    do
        name_make(&r->api->ids, attempt++, c->name);
    while (is_name_taken(r, c->name));
    return c->name;
}

static int build_spec(struct request *r, struct runtime *rt, const char *id,
                      struct container_create *msg, struct container_spec *spec)
{
    int rc = container_create_spec(msg, id, choose_name(r), spec, &r->err);

    if (rc < 0)
        return rc;
    rc = container_create_sent(r->json, &msg->host, spec);
    if (rc == 0)
        rc = check_host(r, rt, &msg->host, spec);
    if (rc == 0)
        rc = check_is_no_second_writer(spec, &r->err);
    if (rc < 0)
        fields_deinit(&container_spec_type, spec);
    return rc;
}

/* An inspection has the image's volumes too, in spellings that a request may not have. */
static void drop_volumes_of(const char *image_config, struct container_create *msg)
{
    json_t *image = json_loads(str_or_empty(image_config), 0, NULL);
    json_t *volumes = json_object_get(json_object_get(image, "config"), "Volumes");

    for (void *it = json_object_iter(volumes); it != NULL; it = json_object_iter_next(volumes, it))
        fields_map_remove(&create_empty_type, &msg->volumes, json_object_iter_key(it));
    json_decref(image);
}

static int prepare(struct request *r, struct container_create *msg, const char *image_config)
{
    struct creation *c = r->state;
    int rc = r->api->cfg.local == NULL
                 ? 0
                 : standalone_record(r->json, &msg->host, image_config, &c->record, &r->err);

    drop_volumes_of(image_config, msg);
    if (rc == 0)
        rc = build_spec(r, r->api->cfg.runtime, c->id, msg, &c->spec);
    if (rc == 0)
        warn_of_unused(r, &c->spec, &c->record);
    return rc;
}

static void advance(struct request *r, int rc);

/* The container would get an empty volume in place of the cluster's. Without a leader it is created all the
 * same, because standalone containers must not depend on the managers. */
static void on_holder(void *owner, const struct volume_needs *needs)
{
    struct request *r = owner;
    struct creation *c = r->state;
    const char *name = c->spec.mounts.items[c->checked++].source;
    int rc = 0;

    if (needs != NULL && needs->is_claimed)
        rc = errmsg_set(&r->err, ERR_CONFLICT,
                        "volume %s is on node %s; run the container there, or run `shoal volume "
                        "create %s` to use a separate, empty volume on this node",
                        name, str_or_empty(needs->other_node), name);
    advance(r, rc);
}

static void on_volume(void *owner, int err, UNUSED const char *message, const struct volume_info *v)
{
    struct request *r = owner;
    const struct creation *c = r->state;

    if (!request_is_over(r) &&
        (err == ERR_NOT_FOUND || (err == 0 && retired_is_vacant(v->mountpoint))))
        request_volume_needs(r, c->spec.mounts.items[c->checked].source, on_holder);
    else
        on_holder(r, NULL);
}

/* Checks the next named volume. After the last one it creates the container, and on_created() follows. */
static void advance(struct request *r, int rc)
{
    struct creation *c = r->state;
    struct container_spec spec = c->spec; /* the answer may free `r` */
    struct local_record record = c->record;

    if (request_is_over(r))
        rc = ERR_CLOSED;
    for (; rc == 0 && c->checked < spec.mounts.count; c->checked++) {
        const struct container_mount *m = &spec.mounts.items[c->checked];

        if (m->kind == CONTAINER_MOUNT_VOLUME && !str_is_empty(m->source) &&
            m->driver_options.count == 0) {
            runtime_volume_inspect(r->api->cfg.runtime, m->source, on_volume, r);
            return;
        }
    }
    if (rc < 0)
        on_created(r, rc, r->err.text);
    else if (r->api->cfg.local != NULL)
        local_container_create(r->api->cfg.local, &spec, &record, on_created, r);
    else
        runtime_container_create(r->api->cfg.runtime, &spec, on_created, r);
    fields_deinit(&container_spec_type, &spec);
    fields_deinit(&local_record_type, &record);
}

/* The image has the ports that -P publishes. The runtime reports a missing one, after errors of the request. */
static void on_image(void *owner, int err, UNUSED const char *message,
                     const struct image_info *image)
{
    struct request *r = owner;
    struct container_create msg = ((struct creation *)r->state)->msg; /* the answer may free `r` */
    struct reference name;
    int rc;

    if (request_is_over(r))
        rc = ERR_CLOSED;
    else if (err == ERR_NOT_FOUND && reference_parse(msg.image, &name, &r->err) < 0)
        rc = errmsg_set(&r->err, ERR_INVALID, "invalid reference format");
    else
        rc = prepare(r, &msg, err < 0 ? NULL : image->config);
    fields_deinit(&container_create_type, &msg);
    advance(r, rc);
}

/* Watchtower replaces a container by a copy. The task's service replaces it too, so two would write to its
 * volumes, or the copy would serve from empty ones. True: answered. */
static bool refuse_copy_of_task(struct request *r)
{
    const json_t *labels = json_object_get(r->json, "Labels");

    if (id_is_none(&r->viewer) || json_object_get(labels, "com.docker.swarm.task.id") == NULL)
        return false;
    reply_status(
        r, MHD_HTTP_CONFLICT,
        "this would be a copy of a task of service %.100s, which starts its tasks itself; "
        "to update its image, deploy its stack, or give it the label " LABEL_FOLLOW,
        str_or_empty(json_string_value(json_object_get(labels, "com.docker.swarm.service.name"))));
    return true;
}

void handle_container_create(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct creation *c = rt != NULL ? request_state(r, sizeof(*c)) : NULL;
    unsigned char random[CONTAINER_ID_LEN_MAX / 2];

    if (c == NULL || request_json(r) == NULL)
        return;
    if (container_check_phrases(r->json, &r->err) < 0) {
        reply_error(r, ERR_INVALID, r->err.text);
        return;
    }
    if (refuse_copy_of_task(r) || !request_parse(r, &container_create_type, &c->msg))
        return;
    randombytes_buf(random, sizeof(random));
    (void)sodium_bin2hex(c->id, sizeof(c->id), random, sizeof(random));
    request_hold(r);
    runtime_image_inspect(rt, c->msg.image, on_image, r);
}
