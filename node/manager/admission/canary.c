/* This file decides which services can have canaries, and which changes begin or end them. */
#include "node/manager/orchestrator/canary.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/revisions.h"

/* Continues "the service .."; NULL: nothing. -ENOMEM is in *rc. */
static const char *obstacle(const struct store *store, const struct service_spec *spec, int *rc)
{
    bool keeps_data, has_members;
    struct plan p;

    plan_init(&p, store, (struct control_time){}, NULL); /* only for reading */
    keeps_data = replace_keeps_data(&p, &spec->task);
    has_members = service_has_members(&p, &(struct service){ .spec = *spec });
    *rc = p.err;
    plan_deinit(&p);
    if (service_is_job(spec) || service_is_global(spec))
        return "is not replicated";
    if (has_members)
        return NULL;
    if (keeps_data)
        return "mounts a named volume or a writable host path";
    if (service_uses_host_network(spec))
        return "uses the host's network";
    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->ports.count; i++)
        if (spec->endpoint->ports.items[i].publish_mode == PUBLISH_HOST)
            return "publishes a port in host mode";
    return NULL;
}

int check_canary_labels(struct admit *a, const struct service_spec *spec)
{
    const char *check = str_map_get(&spec->labels, LABEL_CANARY_CHECK), *why;
    int64_t count = label_number(&spec->labels, LABEL_CANARY);
    int rc;

    if (check != NULL && (count == 0 || check[0] == '\0' || strlen(check) > TASK_ARGUMENT_LEN_MAX))
        return refuse(a, ERR_INVALID,
                      "label " LABEL_CANARY_CHECK " (--canary-check): must be a shell command, and "
                      "needs " LABEL_CANARY " (--canary)");
    if (count == 0)
        return 0;
    if (check != NULL && count > CANARY_CHECKED_MAX)
        return refuse(a, ERR_INVALID,
                      "label " LABEL_CANARY
                      " (--canary): must be at most %d with --canary-check, because the check gets "
                      "the addresses of all canaries in one variable",
                      CANARY_CHECKED_MAX);
    /* A loop over no addresses would succeed, and promote any canary. */
    if (check != NULL && strstr(check, CANARY_ADDRESSES_VARIABLE) != NULL &&
        spec->task.networks.count == 0)
        return refuse(a, ERR_INVALID,
                      "label " LABEL_CANARY_CHECK " (--canary-check): " CANARY_ADDRESSES_VARIABLE
                      " would be empty, because the service has no network; add one first");
    why = obstacle(a->store, spec, &rc);
    if (why != NULL)
        return refuse(
            a, ERR_INVALID,
            "canaries run beside the old tasks, but the service %s; remove the label " LABEL_CANARY
            " (--canary 0)",
            why);
    return rc;
}

/* Both belong to the service as a whole, so the old tasks would lose theirs. */
static bool is_reached_alike(const struct service_spec *a, const struct service_spec *b)
{
    static const struct endpoint_spec none;
    const struct task_spec x = { .networks = a->task.networks },
                           y = { .networks = b->task.networks };

    return fields_equal(&task_spec_type, &x, &y) &&
           fields_equal(&endpoint_spec_type, a->endpoint == NULL ? &none : a->endpoint,
                        b->endpoint == NULL ? &none : b->endpoint);
}

int admit_canaries(struct admit *a, struct service *s, uint64_t base_version)
{
    const struct service_spec *base = s->previous_spec;
    bool is_wanted = revision_present(s)->cause != REVISION_ROLLBACK &&
                     canary_count(&s->spec) > 0 && service_replicas(base) > 0 &&
                     update_specs_differ(&base->task, &s->spec.task);

    if (is_wanted && !is_reached_alike(base, &s->spec))
        return refuse(a, ERR_INVALID,
                      "canaries cannot have other ports or networks than the old tasks; make that "
                      "change without the label " LABEL_CANARY " (--canary 0)");
    if (canary_is_active(s)) {
        s->canary->is_over = !is_wanted;
        return 0;
    }
    if (!is_wanted)
        return 0;
    if (s->canary == NULL)
        s->canary = calloc(1, sizeof(*s->canary));
    if (s->canary == NULL)
        return -ENOMEM;
    s->canary->base_version = base_version;
    s->canary->is_over = false;
    return 0;
}

int admit_service_promote(struct admit *a, const struct id *id, uint64_t version)
{
    const struct service *s;
    struct service copy;
    int rc = service_find(a, id, version, &s);

    if (rc < 0)
        return rc;
    if (!canary_is_active(s))
        return refuse(a, ERR_CONFLICT, "service %s has no canaries; update it with --canary first",
                      s->spec.name);
    if (s->update_status != NULL && s->update_status->state == UPDATE_PAUSED)
        return refuse(a, ERR_CONFLICT,
                      "the canaries of service %s have failed; update it or roll it back",
                      s->spec.name);
    if (!s->canary->is_proven)
        return refuse(a, ERR_CONFLICT,
                      "the canaries of service %s have not run for the monitor time yet; see "
                      "`shoal service why %s`",
                      s->spec.name, s->spec.name);
    rc = fields_copy(&service_type, s, &copy);
    if (rc == 0)
        rc = canary_promote(&copy, a->wall);
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_SERVICE, service_object(&copy));
    fields_deinit(&service_type, &copy);
    return rc;
}
