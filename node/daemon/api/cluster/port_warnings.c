/* Asks the nodes before a change whether their programs listen on the ports of a spec, and whether
 * Docker has data in the volumes that a stack or a service is about to use. */
#include "node/daemon/api/cluster/port_warnings.h"

#include <stdlib.h>

#include "base/sys/clock.h"
#include "base/unconst.h"
#include "node/manager/explain/node_report.h"
#include "node/manager/storage/volumes/first_use.h"
#include "node/shared/object/image_volumes.h"

struct inquiry {
    struct request *request;
    struct survey survey;
    struct first_uses uses;
};

static void on_surveyed(void *owner)
{
    struct inquiry *q = owner;
    struct request *r = q->request;
    struct stack_inquiry *of_stack = q->uses.is_of_service ? NULL : r->state;
    struct str_list warnings = { 0 };
    bool goes_on = !request_is_over(r);

    IGNORE(survey_warn_of_ports(&q->survey, &warnings)); /* then there are fewer */
    IGNORE(survey_warn_of_docker(&q->survey, &q->uses, clock_wall(), &warnings));
    IGNORE(survey_check_ports(&q->survey, &r->objection));
    IGNORE(first_uses_check(&q->uses, &q->survey, clock_wall(), &r->objection));
    if (of_stack != NULL)
        of_stack->warning_count = json_array_size(r->warnings) + warnings.count;
    fields_deinit(&survey_type, &q->survey);
    fields_deinit(&first_uses_type, &q->uses);
    free(q);
    if (r->warnings == NULL) /* only routes of Docker have the array from the start */
        r->warnings = json_array();
    for (size_t i = 0; goes_on && i < warnings.count; i++)
        goes_on = request_warn(r, warnings.items[i]);
    str_list_clear(&warnings);
    r->attempts++;
    if (goes_on)
        request_ready(r);
    request_release(r);
}

static bool should_ask(const struct request *r)
{
    return r->attempts == 0 && r->api->cfg.backend.survey != NULL;
}

/* Takes `survey` and `uses`. False: it was not started. The nodes protect their ports without it, so that is no
 * reason to refuse the change. */
static bool start(struct request *r, struct survey *survey, struct first_uses *uses, int rc)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct inquiry *q = rc < 0 || survey->probes.count == 0 ? NULL : malloc(sizeof(*q));

    if (q != NULL) {
        *q = (struct inquiry){ .request = r, .survey = *survey, .uses = *uses };
        if (b->survey(b->ctx, &q->survey, on_surveyed, q) == 0) {
            request_hold(r);
            return true;
        }
    }
    fields_deinit(&survey_type, survey);
    fields_deinit(&first_uses_type, uses);
    free(q);
    return false;
}

bool port_warnings_of_service(struct request *r, const struct service *now,
                              struct service_spec *spec)
{
    struct stack_service changed = { .name = unconst(str_or_empty(spec->name)), .spec = spec };
    struct survey survey = { 0 };
    struct str_list mounted = {};
    struct first_uses uses;
    int rc;

    if (!should_ask(r))
        return true;
    rc = first_uses_find(request_store(r), &(struct stack_service_list){ &changed, 1 },
                         clock_wall(), &uses);
    uses.is_of_service = true;
    if (rc == 0 && now != NULL) /* its earlier volumes may have been allowed to start empty */
        rc = image_volumes_list(&now->spec, &mounted);
    first_uses_allow(&uses, &mounted);
    str_list_clear(&mounted);
    if (rc == 0)
        rc = survey_plan_ports(request_store(r), now, spec, &survey);
    if (rc == 0)
        rc = survey_plan_docker(request_store(r), &uses, &survey);
    if (!start(r, &survey, &uses, rc))
        return true;
    fields_deinit(&service_spec_type, spec);
    return false;
}

/* Adds the questions about volumes to `survey`, which it takes. */
static bool ask_for_stack(struct request *r, struct stack_request *request, struct survey *survey,
                          int rc)
{
    struct first_uses uses = { 0 };

    if (r->state == NULL && request_state(r, sizeof(struct stack_inquiry)) == NULL) {
        fields_deinit(&survey_type, survey);
        fields_deinit(&stack_request_type, request);
        return false;
    }
    if (rc == 0 && should_ask(r))
        rc = first_uses_find(request_store(r), &request->services, clock_wall(), &uses);
    first_uses_allow(&uses, &request->start_empty);
    if (rc == 0)
        rc = survey_plan_docker(request_store(r), &uses, survey);
    if (!start(r, survey, &uses, rc))
        return true;
    fields_deinit(&stack_request_type, request);
    return false;
}

bool docker_warnings_of_stack(struct request *r, struct stack_request *request)
{
    return ask_for_stack(r, request, &(struct survey){ 0 }, 0);
}

bool port_warnings_of_stack(struct request *r, struct stack_request *request)
{
    const struct store *store = request_store(r);
    struct survey survey = { 0 };
    int rc = 0;

    for (size_t i = 0; should_ask(r) && rc == 0 && i < request->services.count; i++) {
        const struct stack_service *s = &request->services.items[i];
        const struct service *now = object_service(store_find_name(store, OBJECT_SERVICE, s->name));

        if (s->spec != NULL || now != NULL)
            rc = survey_plan_ports(store, now, s->spec != NULL ? s->spec : &now->spec, &survey);
    }
    return ask_for_stack(r, request, &survey, rc);
}
