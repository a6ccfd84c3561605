/* node/daemon/api/cluster/stacks.c - This file answers /stacks, which Docker does not have: docs/formats/stack.md. */
#include "node/manager/stacks/stacks.h"

#include <errno.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/fields/json_each.h"
#include "base/previous/announce.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/daemon/api/cluster/port_warnings.h"
#include "node/daemon/api/cluster/zone_file.h"
#include "node/daemon/api/http/old_client.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/daemon/api/images/pin.h"
#include "node/daemon/api/images/platforms.h"
#include "node/manager/explain/denied.h"
#include "node/manager/explain/names.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/kept_volumes.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/stacks/backup/life.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/manager/stacks/data/unmatched.h"
#include "node/manager/storage/survival/exposure.h"
#include "node/manager/storage/volumes/first_use.h"
#include "node/shared/object/answers.h"

static int put_fields(struct json_builder *b, const struct fields *type, const void *obj)
{
    json_auto_t *json = NULL;
    const int rc = fields_to_json(type, obj, FIELDS_JSON_PLAIN, &json);

    EACH_FIELD (m, json)
        json_put(b, m.key, json_incref(m.value));
    return rc;
}

static int put_support(const struct store *store, const char *name, struct json_builder *b)
{
    struct stack_support support = { .is_managed = PREVIOUS_EXPECTS,
                                     .reads_as_compose = PREVIOUS_EXPECTS,
                                     .pins_points = PREVIOUS_EXPECTS,
                                     .fills_once = PREVIOUS_EXPECTS,
                                     .backs_up = PREVIOUS_EXPECTS };
    int rc = stack_former_services(store, name, &support.former_services);

    if (rc == 0)
        rc = str_set(&support.former_reading, stack_former_reading(store, name));
    if (rc == 0)
        rc = stack_list_given_up(store, name, &support.given_up);
    if (rc == 0)
        rc = stack_unkept_services(store, name, &support.unkept_services);
    if (rc == 0)
        rc = put_fields(b, &stack_support_type, &support);
    fields_deinit(&stack_support_type, &support);
    return rc;
}

static int put_status(const struct store *store, const struct stack *st, struct json_builder *b)
{
    struct stack_standing standing = { .is_busy = stack_is_busy(st),
                                       .is_stuck = stack_is_stuck(store, st, clock_wall()) };
    int rc = stack_is_partial(store, st, clock_wall(), &standing.is_partial);

    standing.rollback_to = stack_rollback_target(st, standing.is_partial);
    if (rc == 0)
        rc = stack_lacks_protection(store, st, &standing.is_unprotected);
    if (rc == 0)
        rc = put_fields(b, &stack_type, st);
    return rc < 0 ? rc : put_fields(b, &stack_standing_type, &standing);
}

/* A stack without a history is no error. */
void handle_stack_inspect(struct request *r)
{
    const struct store *store = request_store(r);
    const struct stack *st = stack_named(store, r->args[0]);
    struct json_builder b = { 0 };
    struct stack shown = { 0 };
    json_t *json;
    int rc = put_support(store, r->args[0], &b);

    if (rc == 0 && st != NULL)
        rc = stack_read(store, st, clock_wall(), &shown);
    if (rc == 0 && st != NULL)
        rc = put_status(store, &shown, &b);
    fields_deinit(&stack_type, &shown);
    json = json_built(&b);
    if (rc == 0) {
        reply_json(r, MHD_HTTP_OK, request_shown(r, &stack_type, json));
        return;
    }
    json_decref(json);
    reply_error(r, rc, NULL);
}

void handle_stack_revision(struct request *r)
{
    const struct store *store = request_store(r);
    const struct stack *st = stack_named(store, r->args[0]);
    const struct stack_revision *revision = NULL;
    const struct stack_content *content = NULL;
    const char *digits = r->args[1];
    json_t *json = NULL;
    uint64_t number;

    if (st != NULL && take_uint(&digits, 1, UINT64_MAX, &number) && *digits == '\0')
        revision = stack_revision(st, number);
    if (revision != NULL && revision->state == OUTCOME_DONE)
        content = store_stack_content(store, &revision->content);
    else if (strcmp(r->args[1], "former") == 0)
        content = stack_former_content(store, r->args[0]);
    if (content == NULL) {
        reply_status(r, MHD_HTTP_NOT_FOUND,
                     "revision %.32s is not kept, or its deploy has not succeeded; `shoal stack "
                     "history %.64s` lists the revisions",
                     r->args[1], r->args[0]);
        return;
    }
    if (fields_to_json(&stack_content_type, content, FIELDS_JSON_PLAIN, &json) == 0) {
        EACH_ITEM (s, json_object_get(json, "Services"))
            image_platforms_hide(json_object_get(json_object_get(s.value, "Spec"), "TaskTemplate"));
    }
    reply_json(r, MHD_HTTP_OK, request_shown(r, &stack_content_type, json));
}

/* As POST /services/create: no field is accepted and then ignored. */
static int check_fields(struct request *r, json_t *spec)
{
    if (r->warnings == NULL)
        r->warnings = json_array();
    return api_fields_check(r->api->router->api_fields("POST", "services/create")->body, spec,
                            r->warnings, &r->err);
}

/* Registries are slow, so a deploy has its images resolved before, one service at a time. */
void handle_stack_resolve(struct request *r)
{
    struct service_spec spec = { 0 };
    const struct service *now;
    json_t *json = NULL;
    int rc;

    if (request_json(r) == NULL)
        return;
    rc = r->state == NULL ? check_fields(r, r->json) : 0; /* it is called again for each image */
    if (rc < 0) {
        reply_error(r, rc, r->err.text);
        return;
    }
    if (!request_parse(r, &service_spec_type, &spec))
        return;
    now = object_service(store_find_name(request_store(r), OBJECT_SERVICE, spec.name));
    if (now != NULL && !scoped_sees(r, OBJECT_SERVICE, service_object(now)))
        now = NULL; /* its login and its digest are not for this client */
    if (!images_keep_login(r, now, &spec) || !images_pin(r, now, &spec))
        return;
    if (fields_to_json(&service_spec_type, &spec, FIELDS_JSON_PLAIN, &json) == 0)
        json = json_pack("{s:o,s:o,s:s*}", "Spec", json, "Warnings", request_warnings(r),
                         "Unchecked", images_unchecked(r));
    fields_deinit(&service_spec_type, &spec);
    reply_json(r, MHD_HTTP_OK, json);
}

/* What POST /services/create does with a spec before admission. */
static int complete_spec(struct request *r, json_t *json, struct stack_service *s)
{
    const char *login = json_string_value(json_object_get(json, "RegistryAuth"));
    struct str_list texts = { 0 };
    int rc = check_fields(r, json_object_get(json, "Spec"));

    if (rc == 0)
        rc = zone_file_attach(s->spec);
    if (rc == 0)
        rc = warnings_of_service(r, s->spec, s->name);
    if (rc == 0)
        rc = warnings_add_all(r, writers_warn(request_store(r), s->spec, s->spec->update, &texts),
                              &texts, s->name);
    if (rc == 0)
        rc = warnings_add_all(r, exposure_warn(request_store(r), s->spec, &texts), &texts, s->name);
    if (rc == 0)
        rc = warnings_add_all(r, exposure_warn_of_cluster(request_store(r), s->spec, &texts),
                              &texts, NULL);
    if (rc == 0)
        rc = warnings_add_all(r, denied_warn(request_store(r), s->spec, &texts), &texts, s->name);
    if (rc == 0)
        rc = warnings_add_all(r, follow_warn(request_store(r), s->spec, &texts), &texts, s->name);
    if (rc == 0)
        rc =
            warnings_add_all(r, successor_warn(request_store(r), s->spec, &texts), &texts, s->name);
    if (rc == 0 && str_map_get(&s->spec->labels, LABEL_BACKUP_STACK) != NULL)
        rc =
            warnings_add_all(r, stack_backup_warn(request_store(r), s->spec, &texts), &texts, NULL);
    if (rc == 0 && login != NULL)
        rc = images_read_login(login, s->spec);
    if (rc == ERR_TOO_LARGE)
        (void)errmsg_set(&r->err, rc, "RegistryAuth: the credentials are too long");
    return rc < 0 && rc != -ENOMEM ? errmsg_prefix(&r->err, rc, "%s", s->name) : rc;
}

/* Drops those of an attempt that lost a race; those of the survey came before the first. */
static void reset_warnings(struct request *r)
{
    const size_t kept = ((const struct stack_inquiry *)r->state)->warning_count;

    while (json_array_size(r->warnings) > kept)
        (void)json_array_remove(r->warnings, kept); /* it is there */
}

/* Returns why the deploy must not begin, or "". A rollback returns to what has run before. */
static struct errmsg refusal_of(const struct request *r, const struct stack_request *request)
{
    struct errmsg why = r->objection;

    for (size_t i = 0; why.text[0] == '\0' && i < request->services.count; i++) {
        const struct stack_service *s = &request->services.items[i];

        if (s->spec != NULL && !str_list_has(&request->start_empty, s->name) &&
            kept_volumes_check_mounts(request_store(r), s->spec, &why) == -ENOMEM)
            errmsg_set(&why, 0, "%s", err_text(-ENOMEM));
    }
    return request->rollback_to != NULL ? (struct errmsg){} : why;
}

static int check_entries(struct request *r, const struct stack_service_list *services)
{
    struct str_list texts = {};
    int rc = warnings_add_all(
        r, unmatched_check_backups(request_store(r), services, &texts, &r->err), &texts, NULL);

    for (size_t i = 0; rc == 0 && i < services->count; i++) {
        const struct stack_service *s = &services->items[i];

        if (s->spec != NULL)
            rc = warnings_add_all(r,
                                  unmatched_check_marks(request_store(r), s->spec, &texts, &r->err),
                                  &texts, s->name);
        if (rc == ERR_INVALID)
            (void)errmsg_prefix(&r->err, rc, "%s", s->name);
    }
    return rc;
}

/* Fills the request's transaction. The scope comes before the specs, whose refusals may name other objects. */
static int admit_request(struct request *r, struct stack_request *request, uint64_t *out_revision)
{
    struct str_list texts = { 0 };
    struct admit a = { 0 };
    int rc;

    /* Such a client ignores `survive` in the Compose file, and its deploy would end the protection. */
    if (!request->knows_key && request_is_of_shoal(r))
        return old_client_refuse(&r->err);
    /* A deploy that rewinds volumes needs the same role as POST /volumes/rewind. Check the role
     * first, so that an unauthorized client cannot learn from other errors which volumes exist. */
    if (request->rewind.count > 0 && !role_includes(r->role, ACCESS_ADMIN))
        return errmsg_set(&r->err, ERR_FORBIDDEN,
                          "Rewind: a rollback that also rewinds volumes needs the role admin");
    request_admit(r, &a);
    rc = stack_keep_mounts(request_store(r), r->args[0], request, &r->err);
    if (rc == 0 && role_has_scope(r->role))
        rc = warnings_add_all(r, backup_life_keep(request_store(r), &request->services, &texts),
                              &texts, NULL);
    for (size_t i = 0; rc == 0 && i < request->services.count; i++)
        if (request->services.items[i].spec != NULL)
            rc = complete_spec(r, json_array_get(json_object_get(r->json, "Services"), i),
                               &request->services.items[i]);
    if (rc == 0)
        rc = warnings_add_all(r, names_warn(request_store(r), &request->services, &texts), &texts,
                              NULL);
    if (rc == 0)
        rc = warnings_add_all(
            r, stack_backup_warn_of_end(request_store(r), r->args[0], &request->services, &texts),
            &texts, NULL);
    if (rc == 0)
        rc = admit_stack_deploy(&a, r->args[0], request, out_revision);
    if (rc == 0)
        rc = scoped_check_changes(r);
    if (rc == 0)
        rc = admit_stack_specs(&a, r->args[0], request);
    return rc < 0 || request->rollback_to != NULL ? rc : check_entries(r, &request->services);
}

/* Appends the volumes that will start empty to `list`, and warns of other data with the names of volumes. */
static int describe_volumes(struct request *r, const struct stack_request *request, json_t *list)
{
    struct first_uses uses;
    int rc = first_uses_find(request_store(r), &request->services, clock_wall(), &uses);

    rc = warnings_add_all(r, rc, &uses.warnings, NULL);
    for (size_t i = 0; rc == 0 && i < uses.list.count; i++) {
        json_t *row = NULL;

        if (!first_use_is_new(&uses.list.items[i]))
            continue;
        rc = fields_to_json(&first_use_type, &uses.list.items[i], FIELDS_JSON_PLAIN, &row);
        if (rc == 0 && json_array_append_new(list, row) < 0)
            rc = -ENOMEM;
    }
    fields_deinit(&first_uses_type, &uses);
    return rc;
}

/* The transaction is never proposed. */
void handle_stack_check(struct request *r)
{
    json_auto_t *volumes = json_array();
    struct stack_request request;
    struct errmsg refusal;
    uint64_t revision;
    int rc;

    if (!request_parse(r, &stack_request_type, &request) || !docker_warnings_of_stack(r, &request))
        return;
    rc = admit_request(r, &request, &revision);
    if (rc == 0)
        rc = describe_volumes(r, &request, volumes);
    refusal = refusal_of(r, &request);
    if (rc == 0 && refusal.text[0] != '\0' && !request_warn(r, refusal.text)) {
        fields_deinit(&stack_request_type, &request);
        return;
    }
    fields_deinit(&stack_request_type, &request);
    if (rc < 0)
        reply_error(r, rc, r->err.text);
    else
        reply_json(r, MHD_HTTP_OK,
                   json_pack("{s:O,s:o}", "NewVolumes", volumes, "Warnings", request_warnings(r)));
}

void handle_stack_deploy(struct request *r)
{
    json_auto_t *volumes = json_array();
    struct stack_request request;
    uint64_t revision = 0;
    int rc;

    if (!request_parse(r, &stack_request_type, &request) || !port_warnings_of_stack(r, &request))
        return;
    reset_warnings(r);
    rc = admit_request(r, &request, &revision);
    if (rc == 0 && (r->err = refusal_of(r, &request)).text[0] != '\0')
        rc = ERR_INVALID;
    if (rc == 0)
        rc = describe_volumes(r, &request, volumes);
    fields_deinit(&stack_request_type, &request);
    request_commit(r, rc, MHD_HTTP_CREATED,
                   json_pack("{s:I,s:O,s:o}", "Revision", (json_int_t)revision, "NewVolumes",
                             volumes, "Warnings", request_warnings(r)));
}

void handle_stack_clone(struct request *r)
{
    struct clone_request request;
    struct clone_answer answer;
    struct admit a = { 0 };
    json_t *json = NULL;
    int rc;

    if (!request_parse(r, &clone_request_type, &request))
        return;
    request_admit(r, &a);
    rc = admit_stack_clone(&a, r->args[0], &request, &answer);
    if (rc == 0)
        rc = fields_to_json(&clone_answer_type, &answer, FIELDS_JSON_PLAIN, &json);
    fields_deinit(&clone_request_type, &request);
    fields_deinit(&clone_answer_type, &answer);
    request_commit(r, rc, MHD_HTTP_CREATED, json);
}

void handle_stack_remove(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(
        r, (role_has_scope(r->role) ? admit_stack_retire : admit_stack_remove)(&a, r->args[0]),
        MHD_HTTP_NO_CONTENT, NULL);
}
