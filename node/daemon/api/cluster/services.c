/* node/daemon/api/cluster/services.c - This file answers the requests below /services. */
#include "node/daemon/api/cluster/services.h"

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "node/daemon/api/cluster/certificates.h"
#include "node/daemon/api/cluster/defaults.h"
#include "node/daemon/api/cluster/port_warnings.h"
#include "node/daemon/api/cluster/zone_file.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/daemon/api/images/pin.h"
#include "node/daemon/api/images/platforms.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/explain/explain.h"
#include "node/manager/explain/health.h"
#include "node/manager/explain/names.h"
#include "node/manager/explain/node_report.h"
#include "node/manager/images/follow/follow.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/stacks/backup/life.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/manager/stacks/data/unmatched.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/survival/exposure.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/work.h"
#include "node/worker/local/local.h"

/* What `service ls` prints. */
static json_t *status_json(const struct store *store, const struct service *s)
{
    struct service_counts count;

    health_count_tasks(store, s, &count);
    return json_pack("{s:I,s:I,s:I}", "RunningTasks", (json_int_t)count.running, "DesiredTasks",
                     (json_int_t)count.desired, "CompletedTasks", (json_int_t)count.completed);
}

static json_t *service_json(const struct service *s)
{
    json_t *json = NULL;

    if (fields_to_json(&service_type, s, FIELDS_JSON_PLAIN, &json) < 0)
        return NULL;
    image_platforms_hide(json_object_get(json_object_get(json, "Spec"), "TaskTemplate"));
    image_platforms_hide(json_object_get(json_object_get(json, "PreviousSpec"), "TaskTemplate"));
    return json;
}

/* Enough to list it, and to replace its spec by another. */
static json_t *quarantined_json(const struct service *s)
{
    const struct service bare = { .id = s->id,
                                  .version = s->version,
                                  .created_at = s->created_at,
                                  .updated_at = s->updated_at,
                                  .spec = { .name = s->spec.name,
                                            .labels = s->spec.labels,
                                            .mode = s->spec.mode,
                                            .task.container = &(struct task_container){ 0 } } };

    return service_json(&bare);
}

static json_t *listed_json(const struct store *store, const struct service *s, bool with_status)
{
    json_t *json =
        work_begin(WORK_API, &s->id, s->spec_version) ? service_json(s) : quarantined_json(s);

    if (with_status && json_object_set_new(json, "ServiceStatus", status_json(store, s)) < 0) {
        json_decref(json);
        json = NULL;
    }
    work_end();
    return json;
}

static const char *mode_text(const struct service_mode *m)
{
    return m->global != NULL           ? "global"
           : m->replicated_job != NULL ? "replicated-job"
           : m->global_job != NULL     ? "global-job"
                                       : "replicated";
}

static bool is_wanted(const struct filters *f, const struct service *s)
{
    return !s->pending_delete && filters_prefix(f, "id", s->id.text) &&
           filters_prefix(f, "name", s->spec.name) &&
           filters_exact(f, "mode", mode_text(&s->spec.mode)) &&
           filters_exact(f, "runtime", "container") && filters_labels(f, "label", &s->spec.labels);
}

void handle_service_list(struct request *r)
{
    static const char *const known[] = { "id", "label", "mode", "name", "runtime", NULL };
    const struct store *store = request_store(r);
    bool with_status = request_flag(r, "status");
    struct filters f;
    struct store_iter it;
    json_t *list;

    if (!request_filters(r, &f, known))
        return;
    list = json_array();
    STORE_EACH_STORED (&it, store, OBJECT_SERVICE, struct service, s)
        if (is_wanted(&f, s) && scoped_sees(r, OBJECT_SERVICE, service_object(s)))
            list_json_add(&list, listed_json(store, s, with_status));
    filters_deinit(&f);
    reply_json(r, MHD_HTTP_OK, request_shown(r, &service_type, list));
}

/* Admission knows only the cluster's networks: it would call one that `network ls` shows unknown. */
static int refuse_local_networks(struct request *r, const struct service_spec *spec)
{
    const struct network_target_list *targets = service_networks(spec);

    for (size_t i = 0; i < targets->count; i++) {
        const char *key = str_or_empty(targets->items[i].target);
        const struct network *n;
        const struct object *found;
        struct errmsg ignored;

        if (key[0] == '\0' || strcmp(key, "host") == 0)
            continue;
        n = local_network(r->api->cfg.local, key);
        if (n != NULL &&
            admit_resolve(request_store(r), OBJECT_NETWORK, key, &found, &ignored) == ERR_NOT_FOUND)
            return errmsg_set(&r->err, ERR_FORBIDDEN,
                              "network %.64s cannot be used with services: it exists only on this "
                              "host; use a network with the driver overlay",
                              n->spec.name);
    }
    return 0;
}

/* Only if its networks change: scaling a service is no occasion. `now` may be NULL. */
static int warn_of_names(struct request *r, const struct service *now, struct service_spec *spec)
{
    struct stack_service changed = { .name = spec->name, .spec = spec };
    struct task_spec before = { 0 }, after = { .networks = *service_networks(spec) };
    struct str_list texts = { 0 };
    int rc = 0;

    if (now != NULL)
        before.networks = *service_networks(&now->spec);
    if (!fields_equal(&task_spec_type, &before, &after))
        rc = names_warn(request_store(r), &(struct stack_service_list){ &changed, 1 }, &texts);
    return warnings_add_all(r, rc, &texts, NULL);
}

/* The service stays in its stack's backups if a pipeline asks; services_keep_backups() says so. */
static int warn_of_backups(struct request *r, const struct service *s,
                           const struct service_spec *spec)
{
    struct str_list texts = { 0 };

    return role_has_scope(r->role)
               ? 0
               : warnings_add_all(r,
                                  stack_backup_warn_of_leaving(request_store(r), s, spec, &texts),
                                  &texts, NULL);
}

static int warn_of_spec(struct request *r, const struct service_spec *spec)
{
    struct str_list texts = { 0 };
    int rc = warnings_add_all(r, writers_warn(request_store(r), spec, spec->update, &texts), &texts,
                              NULL);

    if (rc == 0)
        rc = warnings_add_all(r, exposure_warn(request_store(r), spec, &texts), &texts, NULL);
    if (rc == 0)
        rc = warnings_add_all(r, exposure_warn_of_cluster(request_store(r), spec, &texts), &texts,
                              NULL);
    if (rc == 0)
        rc = warnings_add_all(r, follow_warn(request_store(r), spec, &texts), &texts, NULL);
    return rc < 0 ? rc : warnings_of_service(r, spec, NULL);
}

/* The scope comes first, because these refusals tell of other data. A rollback returns to what has run before. */
static int check_data(struct request *r, const struct service_spec *spec)
{
    struct str_list texts = {};
    int rc = services_keep_backups(r);

    if (rc == 0)
        rc = scoped_check_changes(r);
    if (rc < 0 || request_flag(r, "rollback"))
        return rc;
    if (r->objection.text[0] != '\0')
        return errmsg_set(&r->err, ERR_INVALID, "%s", r->objection.text);
    return warnings_add_all(r, unmatched_check_marks(request_store(r), spec, &texts, &r->err),
                            &texts, NULL);
}

static int warn_of_rollback(struct request *r, const struct service *s)
{
    const struct service_spec *spec = s->previous_spec;
    struct str_list texts = { 0 };
    int rc;

    if (spec == NULL)
        return 0;
    rc = writers_warn(request_store(r), spec, spec->rollback, &texts);
    if (rc == 0)
        rc = exposure_warn_of_rollback(request_store(r), spec, &texts);
    return warnings_add_all(r, rc, &texts, NULL);
}

int services_keep_backups(struct request *r)
{
    struct str_list texts = { 0 };

    if (!role_has_scope(r->role))
        return 0;
    return warnings_add_all(r, backup_life_keep_in(request_store(r), &r->txn, &texts), &texts,
                            NULL);
}

void handle_service_create(struct request *r)
{
    struct service_spec spec = { 0 };
    struct admit a = { 0 };
    struct id id = { 0 };
    int rc;

    if (!request_parse(r, &service_spec_type, &spec) || !images_keep_login(r, NULL, &spec) ||
        !images_pin(r, NULL, &spec) || !port_warnings_of_service(r, NULL, &spec))
        return;
    request_admit(r, &a);
    rc = refuse_local_networks(r, &spec);
    if (rc == 0)
        rc = zone_file_attach(&spec);
    if (rc == 0)
        rc = admit_service_create(&a, &spec, &id);
    if (rc == 0)
        rc = certificates_warn_of_spec(r, &spec);
    if (rc == 0)
        rc = warn_of_spec(r, &spec);
    if (rc == 0)
        rc = warn_of_names(r, NULL, &spec);
    if (rc == 0)
        rc = check_data(r, &spec);
    fields_deinit(&service_spec_type, &spec);
    request_commit(r, rc, MHD_HTTP_CREATED,
                   json_pack("{s:s,s:o,s:s*}", "ID", id.text, "Warnings", request_warnings(r),
                             "Unchecked", images_unchecked(r)));
}

static const struct service *find_service(struct request *r)
{
    return object_service(request_object(r, OBJECT_SERVICE));
}

void handle_service_inspect(struct request *r)
{
    const struct service *s = find_service(r);
    json_t *json;

    if (s == NULL)
        return;
    /* Not a part of its spec: clients would send that back as an update. */
    if (!work_begin(WORK_API, &s->id, s->spec_version)) {
        reply_status(r, MHD_HTTP_INTERNAL_SERVER_ERROR, "service %s: %s", s->spec.name,
                     work_quarantine_text(WORK_API));
        return;
    }
    json = service_json(s);
    if (json != NULL && request_flag(r, "insertDefaults") && defaults_insert(json) < 0) {
        json_decref(json);
        json = NULL;
    }
    work_end();
    reply_json(r, MHD_HTTP_OK, request_shown(r, &service_type, json));
}

/* Returns the address of the port of `old` that `p` continues: the one with its number, or else one with
 * its target that `spec` no longer has. */
static const char *former_address(const struct service_spec *old, const struct service_spec *spec,
                                  const struct port *p)
{
    const char *address = "";

    for (size_t i = 0; old->endpoint != NULL && i < old->endpoint->ports.count; i++) {
        const struct port *was = &old->endpoint->ports.items[i];
        bool is_replaced = was->target_port == p->target_port;

        if (was->protocol != p->protocol)
            continue;
        if (was->published_port == p->published_port)
            return host_access_port_address(&old->task, was);
        for (size_t k = 0; k < spec->endpoint->ports.count; k++)
            is_replaced &= spec->endpoint->ports.items[k].published_port != was->published_port ||
                           spec->endpoint->ports.items[k].protocol != was->protocol;
        if (is_replaced)
            address = str_or(address, host_access_port_address(&old->task, was));
    }
    return address;
}

static int keep_addresses(struct request *r, const struct service_spec *old,
                          struct service_spec *spec)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && spec->endpoint != NULL && i < spec->endpoint->ports.count; i++) {
        const struct port *p = &spec->endpoint->ports.items[i];
        const char *address = former_address(old, spec, p);
        char key[PUBLISH_LABEL_MAX];

        if (*address == '\0' || *host_access_port_address(&spec->task, p) != '\0')
            continue;
        if (p->published_port == 0)
            return errmsg_set(&r->err, ERR_INVALID,
                              "the port with the target %u is open only at %s, which needs a "
                              "published number; give it one, or use `shoal stack deploy`",
                              p->target_port, address);
        host_access_port_label(p->published_port, enum_text(&port_protocol_names, (int)p->protocol),
                               key);
        rc = str_map_set(&spec->task.container->labels, key, address);
        if (rc == 0)
            rc = warnings_add(r,
                              json_sprintf("port %u stays open only at %s, because Docker's client "
                                           "sends no addresses; to change that, use `shoal stack "
                                           "deploy` or `shoal service update --publish-add`",
                                           p->published_port, address));
    }
    return rc;
}

/* Prevents `docker stack deploy` from dropping what it ignores in a Compose file: the addresses of
 * ports, and the `x-shoal` section with service labels such as `survive`.
 *
 * Requests from `docker service update` are left alone. Of the two commands, only that one sends
 * the query parameter registryAuthFrom. */
static int keep_from_docker(struct request *r, const struct service *s, struct service_spec *spec)
{
    struct str_list texts = { 0 };
    int rc;

    if (!request_is_of_docker(r) || request_query(r, "registryAuthFrom") != NULL)
        return 0;
    rc = spec->task.container == NULL ? 0 : keep_addresses(r, &s->spec, spec);
    if (rc < 0 || !stack_has_deployed_key(request_store(r), &s->spec))
        return rc;
    return warnings_add_all(r, stack_keep_key(request_store(r), spec, &texts, &r->err), &texts,
                            NULL);
}

void handle_service_update(struct request *r)
{
    const char *rollback = request_query(r, "rollback");
    const struct service *s = find_service(r);
    struct service_spec spec = { 0 };
    struct admit a = { 0 };
    uint64_t version;
    int rc;

    if (s == NULL || !request_version(r, &version))
        return;
    if (rollback != NULL && rollback[0] != '\0' && strcmp(rollback, "none") != 0) {
        if (strcmp(rollback, "previous") != 0) {
            reply_status(r, MHD_HTTP_BAD_REQUEST, "unrecognized rollback option %.64s", rollback);
            return;
        }
        request_admit(r, &a);
        rc = admit_service_rollback(&a, &s->id, version);
        if (rc == 0)
            rc = warn_of_rollback(r, s);
        if (rc == 0)
            rc = services_keep_backups(r);
    } else {
        if (!request_parse(r, &service_spec_type, &spec) || !images_keep_login(r, s, &spec) ||
            !images_pin(r, s, &spec) || !port_warnings_of_service(r, s, &spec))
            return;
        request_admit(r, &a);
        rc = refuse_local_networks(r, &spec);
        if (rc == 0)
            rc = zone_file_attach(&spec);
        if (rc == 0)
            rc = keep_from_docker(r, s, &spec);
        if (rc == 0)
            rc = admit_service_update(&a, &s->id, version, &spec);
        if (rc == 0)
            rc = certificates_warn_of_spec(r, &spec);
        if (rc == 0)
            rc = warn_of_spec(r, &spec);
        if (rc == 0)
            rc = warn_of_names(r, s, &spec);
        if (rc == 0)
            rc = warn_of_backups(r, s, &spec);
        if (rc == 0)
            rc = check_data(r, &spec);
        fields_deinit(&service_spec_type, &spec);
    }
    request_commit(r, rc, MHD_HTTP_OK,
                   json_pack("{s:o,s:s*,s:I}", "Warnings", request_warnings(r), "Unchecked",
                             images_unchecked(r), "Revision", (json_int_t)s->spec_version + 1));
}

void handle_service_remove(struct request *r)
{
    const struct service *s = find_service(r);
    struct admit a = { 0 };

    if (s == NULL)
        return;
    request_admit(r, &a);
    request_commit(r, admit_service_remove(&a, &s->id), MHD_HTTP_OK, NULL);
}

struct explanation {
    struct service_why why;
    struct survey survey;
};

static void on_listeners_known(void *owner)
{
    struct request *r = owner;
    struct explanation *e = r->state;
    const int rc = survey_explain_listeners(&e->survey, &e->why);

    if (!request_is_over(r) && rc < 0)
        reply_error(r, rc, NULL);
    else if (!request_is_over(r))
        reply_object(r, &service_why_type, &e->why);
    fields_deinit(&service_why_type, &e->why);
    fields_deinit(&survey_type, &e->survey);
    request_release(r);
}

/* Not in Docker: why the service has not converged. A node is asked only on request, because
 * commands that show their progress ask this often. */
void handle_service_why(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct service *s = find_service(r);
    struct explanation *e = s == NULL ? NULL : request_state(r, sizeof(*e));
    int rc;

    if (e == NULL)
        return;
    rc = explain_service(request_store(r), clock_wall(), &s->id, &e->why);
    if (rc < 0) {
        reply_error(r, rc, NULL);
        return;
    }
    request_hold(r);
    if (!request_flag(r, "ports") || b->survey == NULL ||
        survey_plan_listeners(request_store(r), s, &e->survey) < 0 || e->survey.probes.count == 0 ||
        b->survey(b->ctx, &e->survey, on_listeners_known, r) < 0)
        on_listeners_known(r);
}

/* Not in Docker. It ignores the body, so a webhook cannot choose the image. */
void handle_service_refresh(struct request *r)
{
    const struct service *s = find_service(r);
    char when[TIME_TEXT_MAX];
    struct admit a = { 0 };
    wall_ns at = 0;
    json_t *answer;
    int rc;

    if (s == NULL)
        return;
    request_admit(r, &a);
    rc = admit_follow_refresh(&a, s, &at);
    time_format(at, when);
    answer = json_pack("{s:s}", "RefreshAt", when);
    if (rc == 0 && r->txn.changes.count == 0)
        reply_json(r, MHD_HTTP_ACCEPTED, answer);
    else
        request_commit(r, rc, MHD_HTTP_ACCEPTED, answer);
}
