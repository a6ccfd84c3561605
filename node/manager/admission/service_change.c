/* Admits changes of a service. Each begins a revision, and decides what a rollback returns to. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/admission/issuer.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/removed.h"
#include "node/shared/object/kept_mounts.h"

struct change_of {
    const struct service *old;
    struct change_outcome before;
    struct service next; /* a copy; end() frees it */
    bool stays_paused;
};

int service_find(struct admit *a, const struct id *id, uint64_t version, const struct service **out)
{
    *out = store_service(a->store, id);
    if (*out == NULL)
        return refuse(a, ERR_NOT_FOUND, "service %s not found", id->text);
    return check_spec_version(a, &(*out)->version, (*out)->spec_since, version);
}

static enum update_state state_of(const struct service *s)
{
    return s->update_status == NULL ? UPDATE_NONE : s->update_status->state;
}

static void forget_update(struct service *s)
{
    if (s->update_status == NULL)
        return;
    fields_deinit(&update_status_type, s->update_status);
    free(s->update_status);
    s->update_status = NULL;
}

/* A pause is for a user to end, unless changes of this very cause have brought it about: the next
 * version of a secret is how a wrong one is mended. */
static bool keeps_pause(const struct service *s, enum revision_cause cause)
{
    if (state_of(s) != UPDATE_PAUSED && state_of(s) != UPDATE_ROLLBACK_PAUSED)
        return false;
    for (size_t i = s->revisions.count; i-- > 0;) {
        const struct revision *r = &s->revisions.items[i];

        if (r->outcome == OUTCOME_DONE || r->cause == REVISION_CREATE)
            return false;
        if (r->cause != cause && r->cause != REVISION_REVERT)
            return true;
    }
    return true;
}

/* Leaves `next` without a spec; the old one is its previous spec. */
static int begin(struct admit *a, struct change_of *c, enum revision_cause cause, bool keeps_tasks)
{
    bool is_automatic = cause == REVISION_ROTATION || cause == REVISION_ROUTES;
    struct service *s = &c->next;
    int rc = outcome_read(a->store, a->wall, c->old, 0, &c->before);

    if (rc == 0)
        rc = fields_copy(&service_type, c->old, s);
    if (rc == 0)
        rc = revision_begin(s, &c->before,
                            (struct revision_start){ .cause = cause,
                                                     .author = a->author,
                                                     .at = a->wall,
                                                     .carries_on = is_automatic || keeps_tasks });
    if (rc < 0)
        return rc;
    if (s->previous_spec != NULL)
        fields_deinit(&service_spec_type, s->previous_spec);
    else
        s->previous_spec = calloc(1, sizeof(*s->previous_spec));
    if (s->previous_spec == NULL)
        return -ENOMEM;
    *s->previous_spec = s->spec;
    s->spec = (struct service_spec){ 0 };
    s->skips_run = s->skips_run && is_automatic;
    if (!c->stays_paused && (!is_automatic || !keeps_pause(c->old, cause)))
        forget_update(s);
    if (s->canary != NULL) {
        s->canary->is_proven = false;
        s->canary->is_over = s->canary->is_over || cause == REVISION_ROLLBACK;
    }
    return 0;
}

static int end(struct admit *a, struct change_of *c, int rc)
{
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_SERVICE, service_object(&c->next));
    fields_deinit(&service_type, &c->next);
    return rc;
}

/* Whether the previous spec is a better target for a rollback than the present one. Without a record
 * of the change, tasks that fail may have nothing to do with it. */
static bool is_unproven(const struct change_of *c)
{
    enum update_state state = state_of(c->old);

    if (c->old->previous_spec == NULL || state == UPDATE_ROLLBACK_STARTED ||
        c->before.state == OUTCOME_DONE || c->before.state == OUTCOME_ROLLED_BACK)
        return false;
    return state != UPDATE_NONE || revision_present(c->old) != NULL;
}

/* Last, because the checks of a spec compare it with the previous one. */
static int spare_target(const struct admit *a, struct change_of *c)
{
    struct admit quiet = { .store = a->store, .err = &(struct errmsg){ "" } };

    if (!is_unproven(c) || service_is_job(&c->old->spec) ||
        check_data_references(&quiet, c->old->previous_spec->task.container, DATA_KEPT) < 0)
        return 0;
    fields_deinit(&service_spec_type, c->next.previous_spec);
    return fields_copy(&service_spec_type, c->old->previous_spec, c->next.previous_spec);
}

/* --- Updates */

static bool same_mode(const struct service_mode *a, const struct service_mode *b)
{
    return (a->global == NULL) == (b->global == NULL) &&
           (a->replicated_job == NULL) == (b->replicated_job == NULL) &&
           (a->global_job == NULL) == (b->global_job == NULL);
}

static bool only_scales(const struct service_spec *old, const struct service_spec *spec)
{
    return !fields_equal(&service_mode_type, &old->mode, &spec->mode) &&
           !update_specs_differ(&old->task, &spec->task);
}

/* Without its pause, such an update would go on to the replicas that still work. */
static bool shrinks_while_failing(const struct admit *a, const struct service *old,
                                  const struct service_spec *spec)
{
    struct store_iter it;

    if ((state_of(old) != UPDATE_PAUSED && state_of(old) != UPDATE_ROLLBACK_PAUSED) ||
        old->canary != NULL || !only_scales(&old->spec, spec) || service_replicas(spec) == 0 ||
        service_replicas(spec) >= service_replicas(&old->spec))
        return false;
    STORE_EACH_OF_SERVICE (&it, a->store, &old->id, t)
        if (task_is_live(t) && task_is_ready(t) && !update_specs_differ(&t->spec, &spec->task))
            return false;
    return true;
}

static int update(struct admit *a, const struct id *id, uint64_t version,
                  const struct service_spec *spec, enum revision_cause cause)
{
    struct change_of c = { 0 };
    int rc = service_find(a, id, version, &c.old);

    if (rc == 0)
        rc = check_service_spec(a, spec, id);
    if (rc == 0 && strcmp(spec->name, c.old->spec.name) != 0)
        rc = refuse(a, ERR_INVALID, "renaming services is not supported");
    if (rc == 0 && !same_mode(&spec->mode, &c.old->spec.mode))
        rc = refuse(a, ERR_INVALID, "service mode change is not allowed");
    c.stays_paused = rc == 0 && shrinks_while_failing(a, c.old, spec);
    if (rc == 0)
        rc = begin(a, &c,
                   cause == REVISION_UPDATE && only_scales(&c.old->spec, spec) ? REVISION_SCALE
                                                                               : cause,
                   !service_is_job(spec) && !update_specs_differ(&c.old->spec.task, &spec->task));
    if (rc == 0)
        rc = service_take_spec(a, spec, &c.next);
    if (rc == 0 && cause == REVISION_UPDATE)
        rc = follow_note(c.old, follow_digest_of(spec), &c.next);
    if (rc == 0 &&
        (canary_is_active(c.old) || fields_equal(&service_spec_type, &c.old->spec, &c.next.spec)))
        rc = spare_target(a, &c); /* other canaries, or another attempt */
    if (rc == 0 &&
        (canary_is_active(c.old) || update_specs_differ(&c.old->spec.task, &c.next.spec.task)))
        rc = admit_canaries(a, &c.next, c.old->spec_version);
    return end(a, &c, rc);
}

int admit_service_update(struct admit *a, const struct id *id, uint64_t version,
                         const struct service_spec *spec)
{
    return update(a, id, version, spec, REVISION_UPDATE);
}

int admit_service_return(struct admit *a, const struct id *id, uint64_t version,
                         const struct service_spec *spec)
{
    return update(a, id, version, spec, REVISION_ROLLBACK);
}

int admit_service_follow(struct admit *a, const struct service *s, const struct service_spec *spec)
{
    struct change_of c = { .old = s };
    int rc = begin(a, &c, REVISION_ROTATION, false);

    if (rc == 0)
        rc = fields_copy(&service_spec_type, spec, &c.next.spec);
    return end(a, &c, rc < 0 ? rc : spare_target(a, &c));
}

int admit_service_refresh(struct admit *a, const struct service *s)
{
    struct change_of c = { .old = s };
    int rc = check_service_spec(a, &s->spec, &s->id);

    if (rc == 0)
        rc = begin(a, &c, REVISION_ROUTES, false);
    if (rc == 0)
        rc = service_take_spec(a, &s->spec, &c.next);
    return end(a, &c, rc < 0 ? rc : spare_target(a, &c));
}

int service_begin_restart(struct admit *a, const struct service *s, uint64_t force_update)
{
    struct change_of c = { .old = s };
    int rc =
        begin(a, &c, REVISION_RESTART, /*keeps_tasks=*/force_update == s->spec.task.force_update);

    if (rc == 0)
        rc = fields_copy(&service_spec_type, &s->spec, &c.next.spec);
    c.next.spec.task.force_update = force_update;
    return end(a, &c, rc < 0 ? rc : spare_target(a, &c));
}

/* --- Rollbacks */

static int check_previous(struct admit *a, const struct service *s)
{
    if (s->previous_spec == NULL)
        return refuse(a, ERR_INVALID, "service %s does not have a previous spec", s->id.text);
    if (check_data_references(a, s->previous_spec->task.container, DATA_KEPT) < 0)
        return refuse(a, ERR_INVALID,
                      "cannot roll back %s: its previous spec uses a secret or config that was "
                      "removed or replaced; update the service, secret or config instead, or name "
                      "a revision of `shoal service history` with --to",
                      s->spec.name);
    return admit_audiences(a, s->previous_spec);
}

/* What was rotated may have leaked, so it returns only if nothing else is to be undone. */
static int keep_rotations(const struct admit *a, const struct service_spec *present,
                          struct service_spec *target)
{
    struct service_spec rotated;
    int rc = fields_copy(&service_spec_type, target, &rotated);

    if (rc < 0)
        return rc;
    rc = data_catch_up(a->store, OBJECT_SECRET, &present->task, &rotated.task);
    if (rc == 0)
        rc = data_catch_up(a->store, OBJECT_CONFIG, &present->task, &rotated.task);
    if (rc < 0 || fields_equal(&service_spec_type, &rotated, present)) {
        fields_deinit(&service_spec_type, &rotated);
        return rc;
    }
    fields_deinit(&service_spec_type, target);
    *target = rotated;
    return 0;
}

/* A rollback also withdraws the restarts of single replicas that are still waiting. */
static int begin_rollback(struct admit *a, struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, a->store, &s->id, t) {
        struct task kept = *t; /* borrows */

        kept.is_restart_wanted = false;
        if (t->is_restart_wanted && task_is_live(t) &&
            transaction_update(a->out, OBJECT_TASK, task_object(&kept)) < 0)
            return -ENOMEM;
    }
    s->update_status = calloc(1, sizeof(*s->update_status));
    if (s->update_status == NULL)
        return -ENOMEM;
    s->update_status->state = UPDATE_ROLLBACK_STARTED;
    s->update_status->started_at = s->update_status->progressed_at = a->wall;
    return str_set(&s->update_status->message, "rollback in progress");
}

/* A second rollback reverts the first. */
int admit_service_rollback(struct admit *a, const struct id *id, uint64_t version)
{
    struct change_of c = { 0 };
    int rc = service_find(a, id, version, &c.old);

    if (rc == 0)
        rc = check_previous(a, c.old);
    if (rc == 0)
        rc = begin(a, &c, REVISION_ROLLBACK, false);
    if (rc == 0)
        rc = fields_copy(&service_spec_type, c.old->previous_spec, &c.next.spec);
    if (rc < 0)
        return end(a, &c, rc);
    autoscale_keep_replicas(&c.old->spec, &c.next.spec);
    rc = keep_rotations(a, &c.old->spec, &c.next.spec);
    if (rc == 0)
        rc = kept_mounts_carry(&c.old->spec, &c.next.spec, a->err);
    if (rc < 0)
        return end(a, &c, rc);
    return end(a, &c,
               service_is_job(&c.next.spec) ? service_begin_iteration(a, &c.next)
                                            : begin_rollback(a, &c.next));
}

/* The history keeps no secret alive: one that was rotated must go away. */
static int renew_references(struct admit *a, unsigned kind, struct service_spec *spec)
{
    struct data_reference ref;

    for (size_t i = 0; data_reference_at(&spec->task, kind, i, &ref); i++) {
        const struct object *named = store_find_name(a->store, kind, str_or_empty(*ref.name));
        struct id id;
        const struct object *had =
            id_parse(slice_of_str(*ref.id), &id) < 0 ? NULL : store_get(a->store, kind, &id);

        if (had != NULL && !object_is_removed(kind, had))
            continue;
        if (named == NULL)
            return refuse(a, ERR_INVALID,
                          "cannot roll back %s: that revision uses the %s %.64s, which was "
                          "removed; create it again",
                          spec->name, object_kind_text(kind), str_or_empty(*ref.name));
        if (str_set(ref.id, named->id.text) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int read_revision(struct admit *a, const struct service *s, uint64_t revision,
                         struct service_spec *out)
{
    int rc = revision_spec(s, revision, out);

    if (rc == ERR_NOT_FOUND)
        return refuse(a, ERR_INVALID,
                      "service %s keeps no spec of revision %" PRIu64
                      "; `shoal service history` lists the revisions that are kept",
                      s->spec.name, revision);
    if (rc == 0)
        rc = bytes_set(&out->image_login, bytes_slice(&s->spec.image_login));
    if (rc == 0)
        rc = renew_references(a, OBJECT_SECRET, out);
    if (rc == 0)
        rc = renew_references(a, OBJECT_CONFIG, out);
    if (rc < 0)
        return rc;
    autoscale_keep_replicas(&s->spec, out);
    rc = keep_rotations(a, &s->spec, out);
    if (rc == 0)
        rc = kept_mounts_carry(&s->spec, out, a->err);
    return rc < 0 ? rc : check_service_spec(a, out, &s->id); /* another may have its ports now */
}

int admit_service_restore(struct admit *a, const struct id *id, uint64_t version, uint64_t revision)
{
    struct service_spec spec = { 0 };
    struct change_of c = { 0 };
    int rc = service_find(a, id, version, &c.old);

    if (rc == 0)
        rc = read_revision(a, c.old, revision, &spec);
    if (rc == 0)
        rc = begin(a, &c, REVISION_ROLLBACK, false);
    if (rc == 0)
        rc = service_take_spec(a, &spec, &c.next);
    if (rc == 0 && !service_is_job(&spec))
        rc = begin_rollback(a, &c.next);
    fields_deinit(&service_spec_type, &spec);
    return end(a, &c, rc);
}
