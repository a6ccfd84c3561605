/* Admits requests about stacks. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/impl.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/kept_volumes.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/hooks.h"
#include "node/shared/object/audience.h"
#include "node/shared/oidc/issuer.h"

FIELDS_DEFINE(stack_request, STACK_REQUEST_FIELDS);

static int check_service(struct admit *a, const char *stack, const struct stack_service *wanted)
{
    const struct service *live = service_named(a->store, wanted->name);
    const struct service_spec *spec = wanted->spec;

    if (live != NULL && !is_of_stack(&live->spec.labels, stack))
        return refuse(a, ERR_INVALID,
                      "service %s exists, but not as a part of this stack; remove it, or use "
                      "another name",
                      wanted->name);
    if (spec != NULL &&
        (strcmp(str_or_empty(spec->name), wanted->name) != 0 || !is_of_stack(&spec->labels, stack)))
        return refuse(a, ERR_INVALID,
                      "Services: the Spec of %s must have that Name, and the label " STACK_LABEL
                      "=%s",
                      wanted->name, stack);
    /* Its own step would find this only after the migrations have run. */
    if (spec != NULL && tokens_are_wanted(&spec->task) && issuer_of(a->store) == NULL)
        return refuse(a, ERR_INVALID, "service %s: " ISSUER_IS_OFF, wanted->name);
    return 0;
}

/* Unlike the name of a service it may end with '-' or '_': it is only their first part. */
int check_stack_name(struct admit *a, const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");

    if (len > 0 && len <= OBJECT_NAME_LEN_MAX && name[len] == '\0')
        return 0;
    return refuse(a, ERR_INVALID,
                  "invalid stack name: use 1 to %d letters, digits, '-', '_' and '.'",
                  OBJECT_NAME_LEN_MAX);
}

static int check_request(struct admit *a, const char *name, const struct stack *stored,
                         const struct stack_request *r)
{
    int rc = check_stack_name(a, name);

    if (rc == 0 && r->rewind.count > 0 && (r->rollback_to == NULL || r->settings.detaches))
        rc = refuse(a, ERR_INVALID,
                    "a request that sets the field Rewind must also set RollbackTo, and must not "
                    "set Detach");
    if (rc == 0 && stored != NULL && stored->sequence != r->sequence)
        rc = refuse(a, ERR_CONFLICT, "another deploy has changed stack %s meanwhile; try again",
                    name);
    for (size_t i = 0; rc == 0 && i < r->services.count; i++)
        rc = check_service(a, name, &r->services.items[i]);
    return rc;
}

static int add_found(struct stack *st, wall_ns now)
{
    const struct stack_revision *found = history_add(st, STACK_EXTERNAL_CHANGE, now);

    if (found == NULL)
        return -ENOMEM;
    st->good = found->number;
    return history_end(st, OUTCOME_DONE, "", now);
}

/* Makes the present state the one that a failure returns to. It is a revision of its own if other
 * commands have changed the services. */
static int keep_present(struct admit *a, struct stack *st, const struct stack_request *r)
{
    const struct stack_content *good = stack_content_of(a->store, st, st->good);
    struct stack_content live;
    int rc = content_capture(a->store, st, &good->services, &live);

    if (rc == 0 && live.services.count == 0) {
        st->good = st->previous = 0;
    } else if (rc == 0 && content_hash(&live) != content_hash(good)) {
        fields_deinit(&stack_content_type, &live);
        rc = content_capture(a->store, st, &r->services, &live);
        if (rc == 0)
            rc = add_found(st, a->wall);
    }
    for (size_t i = 0; rc == 0 && i < st->revisions.count; i++)
        if (st->revisions.items[i].number == st->good)
            rc = content_store(a, &live, &st->revisions.items[i].content);
    fields_deinit(&stack_content_type, &live);
    return rc;
}

static int add_revision(struct admit *a, struct stack *st, const struct stack_request *r)
{
    const struct stack_content wanted = { .services = r->services, .parts = r->parts };
    struct stack_revision *revision =
        history_add(st, r->rollback_to != NULL ? STACK_ROLLBACK : STACK_DEPLOY, a->wall);
    int rc = revision == NULL ? -ENOMEM : str_set(&revision->token, r->token);

    if (rc < 0)
        return rc;
    revision->source = r->rollback_to != NULL ? *r->rollback_to : 0;
    rc = set_text(&revision->author, str_or_empty(a->author), REVISION_AUTHOR_LEN_MAX);
    return rc < 0 ? rc : content_store(a, &wanted, &revision->content);
}

/* A detached deploy that has sent everything has left a whole state, which its user has accepted. */
static bool is_accepted(const struct stack *st, const struct stack_request *r)
{
    return r->rollback_to == NULL && stack_is_deploying(st) &&
           stack_last(st)->state == OUTCOME_IN_PROGRESS && !stack_is_busy(st);
}

/* Undoing would remove a stack whose first deploy has failed, though its user chose to keep it. */
static bool must_stay(const struct stack *st)
{
    return st->good == 0 &&
           (st->deploy.settings.keeps_failure || stack_last(st)->state == OUTCOME_FAILED);
}

static int begin(struct admit *a, struct stack *st, const struct stack_request *r)
{
    struct stack_settings settings = r->settings;
    bool is_partial;
    int rc = stack_is_partial(a->store, st, a->wall, &is_partial);

    is_partial = is_partial && !is_accepted(st, r);
    settings.keeps_failure |= is_partial && must_stay(st);
    /* A deploy that is being undone has failed already, and its cause must not be lost. */
    if (rc == 0 && stack_is_deploying(st) && !str_is_empty(st->deploy.failure))
        rc = history_end(st, OUTCOME_FAILED, st->deploy.failure, a->wall);
    else if (rc == 0 && stack_is_deploying(st))
        rc = history_end(st, OUTCOME_REPLACED, "another deploy began before this one had ended",
                         a->wall);
    if (rc == 0 && stack_last(st) != NULL && stack_last(st)->protection == STACK_PROTECTING)
        rc = protect_end(st, "another deploy began before the volumes of this one were protected",
                         a->wall);
    if (!is_partial)
        parts_clear(&st->created);
    for (size_t i = 0; rc == 0 && i < r->created.count; i++)
        rc = parts_add(&st->created, r->created.items[i].kind, r->created.items[i].name);
    if (rc == 0 && !is_partial)
        rc = keep_present(a, st, r);
    if (rc == 0)
        rc = add_revision(a, st, r);
    fields_deinit(&stack_deploy_type, &st->deploy);
    st->deploy.settings = settings;
    st->deploy.data.can_undo = r->rewind.count > 0 && !is_partial;
    st->sequence++;
    return rc < 0 ? rc : deploy_prepare(a, st, &r->services, is_partial ? AIM_FINISH : AIM_CHANGE);
}

/* Now, because a deploy that fails may never reach the service, which would then follow its tag there. */
static int note_digest(struct admit *a, const struct stack_service *wanted)
{
    const struct service *live = service_named(a->store, wanted->name);
    struct service next = { 0 };
    int rc;

    if (live == NULL || wanted->spec == NULL || !follow_is_wanted(&live->spec))
        return 0;
    rc = fields_copy(&service_type, live, &next);
    if (rc == 0)
        rc = follow_note(live, follow_digest_of(wanted->spec), &next);
    if (rc == 0)
        rc = transaction_update(a->out, OBJECT_SERVICE, service_object(&next));
    fields_deinit(&service_type, &next);
    return rc;
}

const struct stack_revision *request_find_token(const struct stack *st, const char *token)
{
    for (size_t i = 0; st != NULL && !str_is_empty(token) && i < st->revisions.count; i++)
        if (strcmp(st->revisions.items[i].token, token) == 0)
            return &st->revisions.items[i];
    return NULL;
}

int request_begin(struct admit *a, const char *name, const struct stack_request *r,
                  const struct clone_source *source, uint64_t *out_revision)
{
    const struct stack *stored = stack_named(a->store, name);
    const struct stack_revision *repeated = request_find_token(stored, r->token);
    struct stack next = { .id = admit_fresh_id(a) };
    int rc;

    if (repeated != NULL) { /* a transaction cannot be empty */
        *out_revision = repeated->number;
        return history_write(a, stored, stored);
    }
    rc = check_request(a, name, stored, r);
    if (rc == 0)
        rc = internal_begin(a, name, r);
    if (rc == 0)
        rc = stored == NULL ? str_set(&next.name, name) : fields_copy(&stack_type, stored, &next);
    if (rc == 0 && source == NULL)
        backups_inherit_end(a->store, &r->services, &next);
    if (rc == 0)
        rc = begin(a, &next, r);
    if (rc == 0 && source != NULL)
        rc = data_begin_clone(a, &next, source);
    else if (rc == 0 && r->rewind.count > 0)
        rc = data_begin_rollback(a, &next, &r->rewind);
    for (size_t i = 0; rc == 0 && r->rollback_to == NULL && i < r->services.count; i++)
        rc = note_digest(a, &r->services.items[i]);
    if (rc == 0)
        rc = history_write(a, stored, &next);
    if (rc == 0)
        *out_revision = history_last(&next)->number;
    fields_deinit(&stack_type, &next);
    return rc;
}

int admit_stack_deploy(struct admit *a, const char *name, const struct stack_request *r,
                       uint64_t *out_revision)
{
    return request_begin(a, name, r, NULL, out_revision);
}

int admit_stack_specs(struct admit *a, const char *name, const struct stack_request *r)
{
    /* The deploy of a repeated request is under way, so the answer has to stay the same. */
    if (r->rollback_to != NULL || request_find_token(stack_named(a->store, name), r->token) != NULL)
        return 0;
    return rehearse(a, name, r);
}

static int set_image(struct admit *a, struct stack_service *s, const char *image,
                     const struct str_list *volumes)
{
    const struct service *live = service_named(a->store, s->name);
    const struct image_volumes in = { .now = live == NULL ? NULL : &live->spec,
                                      .declared = { volumes } };

    if (image != NULL)
        return str_set(&s->spec->task.container->image, image) < 0
                   ? -ENOMEM
                   : kept_volumes_name(a->store, in, s->spec, a->err);
    fields_deinit(&service_spec_type, s->spec);
    free(s->spec);
    s->spec = NULL;
    return 0;
}

/* A stack from Docker's client has no history yet, and so no order. */
int admit_stack_images(struct admit *a, const char *name, const struct str_map *images,
                       const struct str_list *volumes)
{
    const struct stack fresh = { .name = unconst(name),
                                 .deploy.settings.timeout = TIMEOUT_DEFAULT_NS };
    const struct stack *stored = stack_named(a->store, name),
                       *st = stored != NULL ? stored : &fresh;
    struct stack_request r = { .sequence = st->sequence,
                               .settings.timeout = st->deploy.settings.timeout };
    struct stack_content live;
    uint64_t revision;
    int rc =
        content_capture(a->store, st, &stack_content_of(a->store, st, st->good)->services, &live);

    r.services = live.services;
    for (size_t i = 0; rc == 0 && i < r.services.count; i++)
        rc = set_image(a, &r.services.items[i], str_map_get(images, r.services.items[i].name),
                       volumes);
    if (rc == 0)
        rc = admit_stack_deploy(a, name, &r, &revision);
    fields_deinit(&stack_content_type, &live);
    return rc;
}

int admit_stack_cancel(struct admit *a, const struct stack *st)
{
    struct stack next = *st; /* borrows */

    if (st->deploy.data.phase == DATA_NONE || st->deploy.data.phase == DATA_REWINDING)
        return refuse(a, ERR_CONFLICT,
                      "stack %s has no operation that can be cancelled now. A clone or restore can "
                      "be cancelled only while its volumes are being copied. A rollback that "
                      "rewinds volumes can be cancelled only before the rewind begins",
                      st->name);
    next.deploy.data.is_cancelled = true;
    return history_write(a, st, &next);
}

int admit_stack_retire(struct admit *a, const char *name)
{
    const struct stack *st = stack_named(a->store, name);
    struct stack next = { 0 };
    int rc;

    if (st == NULL || !stack_has_proven_backup(st))
        return admit_stack_remove(a, name);
    rc = fields_copy(&stack_type, st, &next);
    if (rc == 0 && stack_is_deploying(st))
        rc = history_end(&next, OUTCOME_FAILED, "the stack was removed during the deploy", a->wall);
    if (rc == 0)
        rc = history_write(a, st, &next);
    fields_deinit(&stack_type, &next);
    return rc;
}

int admit_stack_remove(struct admit *a, const char *name)
{
    const struct stack *st = stack_named(a->store, name);
    bool is_kept;
    int rc;

    if (st == NULL)
        return refuse(a, ERR_NOT_FOUND, "stack %.64s has no history", name);
    rc = past_keep(a, st);
    is_kept = rc == 1;
    if (rc >= 0)
        rc = backups_forget(a, st);
    if (rc >= 0)
        rc = transaction_remove(a->out, OBJECT_STACK, stack_object(st));
    for (size_t i = 0; rc == 0 && i < st->revisions.count; i++) {
        const struct stack_revision *r = &st->revisions.items[i];
        const struct object *content = store_get(a->store, OBJECT_STACK_CONTENT, &r->content);

        if (content != NULL && !(is_kept && r->state == OUTCOME_DONE))
            rc = transaction_remove(a->out, OBJECT_STACK_CONTENT, content);
    }
    return rc;
}
