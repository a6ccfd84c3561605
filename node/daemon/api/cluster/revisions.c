/* Serves what Docker lacks: the outcome of a service's change, its history, rollbacks to it, promotion,
 * restarts and suspension. */
#include "node/manager/orchestrator/revisions.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/daemon/api/cluster/services.h"
#include "node/daemon/api/http/replicas.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/admission/suspend.h"

/* False: answered. */
static bool request_revision(struct request *r, const struct service *s, uint64_t *out)
{
    int64_t number;

    if (parse_int(str_or_empty(request_query(r, "revision")), 1, (int64_t)s->spec_version,
                  &number)) {
        *out = (uint64_t)number;
        return true;
    }
    reply_status(r, MHD_HTTP_BAD_REQUEST,
                 "revision: must be a number from 1 to %llu, the current revision of service %s",
                 (unsigned long long)s->spec_version, s->spec.name);
    return false;
}

static const char *state_text(enum outcome_state state)
{
    return enum_text(&outcome_state_names, (int)state);
}

void handle_service_outcome(struct request *r)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    struct change_outcome v;
    uint64_t revision = 0;
    int rc;

    if (s == NULL || (request_query(r, "revision") != NULL && !request_revision(r, s, &revision)))
        return;
    rc = outcome_read(request_store(r), clock_wall(), s, revision, &v);
    if (rc < 0) {
        reply_error(r, rc, NULL);
        return;
    }
    reply_json(r, MHD_HTTP_OK,
               json_pack("{s:I,s:s,s:s,s:I,s:I}", "Revision",
                         (json_int_t)(revision != 0 ? revision : v.revision), "State",
                         state_text(v.state), "Reason", v.reason, "Done", (json_int_t)v.done,
                         "Wanted", (json_int_t)v.wanted));
}

/* NULL: no memory. */
static json_t *revision_json(const struct service *s, const struct revision *r)
{
    struct service_spec spec = { 0 };
    json_t *json = NULL;
    int rc = revision_spec(s, r->number, &spec);
    bool is_kept = rc == 0;

    if (rc == 0 || rc == ERR_NOT_FOUND)
        rc = fields_to_json(&revision_type, r, FIELDS_JSON_PLAIN, &json);
    if (rc == 0)
        rc = json_object_set_new(json, "Kept", json_boolean(is_kept));
    if (rc == 0 && spec.task.container != NULL)
        rc = json_object_set_new(json, "Image", json_string(spec.task.container->image));
    fields_deinit(&service_spec_type, &spec);
    if (rc == 0)
        return json;
    json_decref(json);
    return NULL;
}

void handle_service_history(struct request *r)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    struct revision present = { 0 }; /* borrows */
    struct change_outcome v;
    json_t *list;
    int rc;

    if (s == NULL)
        return;
    rc = outcome_read(request_store(r), clock_wall(), s, 0, &v);
    if (rc < 0) {
        reply_error(r, rc, NULL);
        return;
    }
    list = json_array();
    for (size_t i = 0; i < s->revisions.count; i++)
        if (s->revisions.items[i].number == s->spec_version)
            present = s->revisions.items[i];
        else
            list_json_add(&list, revision_json(s, &s->revisions.items[i]));
    present.number = s->spec_version;
    present.outcome = OUTCOME_DONE;
    if (v.state != OUTCOME_ROLLED_BACK) { /* that was the revision before it */
        present.outcome = v.state;
        present.reason = v.reason;
    }
    list_json_add(&list, revision_json(s, &present));
    reply_json(r, MHD_HTTP_OK, list);
}

void handle_service_rollback(struct request *r)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    struct admit a = { 0 };
    uint64_t version, revision;
    int rc;

    if (s == NULL || !request_version(r, &version) || !request_revision(r, s, &revision))
        return;
    request_admit(r, &a);
    rc = admit_service_restore(&a, &s->id, version, revision);
    if (rc == 0)
        rc = services_keep_backups(r);
    request_commit(r, rc, MHD_HTTP_OK,
                   json_pack("{s:I}", "Revision", (json_int_t)s->spec_version + 1));
}

void handle_service_promote(struct request *r)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    struct admit a = { 0 };
    uint64_t version;

    if (s == NULL || !request_version(r, &version))
        return;
    request_admit(r, &a);
    request_commit(r, admit_service_promote(&a, &s->id, version), MHD_HTTP_OK,
                   json_pack("{s:I}", "Revision", (json_int_t)s->spec_version));
}

void handle_service_restart(struct request *r)
{
    struct replicas which;
    const struct service *s = request_replicas(r, &which);
    struct admit a = { 0 };

    if (s == NULL)
        return;
    request_admit(r, &a);
    request_commit(
        r, admit_service_restart(&a, &which), MHD_HTTP_OK,
        json_pack("{s:s,s:I}", "ID", s->id.text, "Revision", (json_int_t)s->spec_version + 1));
}

static void set_suspended(struct request *r, bool suspends)
{
    const struct service *s = object_service(request_object(r, OBJECT_SERVICE));
    struct admit a = { 0 };

    if (s == NULL)
        return;
    request_admit(r, &a);
    request_commit(r, admit_service_suspend(&a, s, suspends), MHD_HTTP_NO_CONTENT, NULL);
}

void handle_service_suspend(struct request *r)
{
    set_suspended(r, true);
}

void handle_service_resume(struct request *r)
{
    set_suspended(r, false);
}
