/* This file submits the plan of a stack to the managers, and prints the progress of their deploy. */
#include "node/client/stack/plan/deploy.h"

#include <string.h>
#include <unistd.h>

#include "base/fields/json_builder.h"
#include "base/previous/announce.h"
#include "base/sys/clock.h"
#include "node/client/cli/client/service_progress.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/file/content.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/plan/kept.h"
#include "node/client/stack/plan/progress.h"
#include "node/client/stack/plan/warnings.h"
#include "node/shared/object/operation.h"

static const char *const part_kinds[] = { "networks", "secrets", "configs" };

/* --- Reading */

void stack_status_deinit(struct stack_status *status)
{
    fields_deinit(&stack_support_type, &status->support);
    fields_deinit(&stack_standing_type, &status->standing);
    fields_deinit(&stack_type, &status->stack);
}

bool stack_status_read(struct stack_api *api, const char *name, struct stack_status *out)
{
    json_auto_t *json = NULL;
    int code;

    *out = (struct stack_status){ 0 };
    /* A name that is empty or has a slash cannot be put in the URL, so report an empty status. */
    if (*name == '\0' || strchr(name, '/') != NULL)
        return true;
    code = stack_api_try(api, "GET", "stacks", name, "", NULL, &json);
    return stack_api_check(api, code, name) &&
           answer_read(&stack_support_type, json, &out->support) &&
           answer_read(&stack_standing_type, json, &out->standing) &&
           answer_read(&stack_type, json, &out->stack);
}

uint64_t stack_status_last(const struct stack_status *status)
{
    const struct stack_revision *last = stack_last(&status->stack);

    return last == NULL ? 0 : last->number;
}

bool stack_status_is_running(const struct stack_status *status)
{
    const struct stack_revision *last = stack_last(&status->stack);

    return last != NULL &&
           (stack_is_deploying(&status->stack) || last->protection == STACK_PROTECTING);
}

struct idle {
    struct stack_api *api;
    const char *name;
    struct stack_status *status;
};

static int look_for_idle(struct waiter *w)
{
    struct idle *i = w->ctx;

    stack_status_deinit(i->status);
    if (!stack_status_read(i->api, i->name, i->status))
        return EXIT_ERROR;
    if (!i->status->standing.is_busy || i->status->standing.is_stuck)
        return EXIT_OK;
    wait_say(w,
             "waiting for revision %llu of the stack, which is being deployed; use --replace to "
             "deploy without waiting",
             (unsigned long long)stack_status_last(i->status));
    return WAIT_AGAIN;
}

bool stack_status_await_idle(struct stack_api *api, const char *name, struct stack_status *out)
{
    *out = (struct stack_status){ 0 };
    return wait_without_id(&(struct waiter){ .look = look_for_idle,
                                             .ctx = &(struct idle){ api, name, out } }) == EXIT_OK;
}

bool stack_services_read(struct stack_api *api, const char *name, struct service_rows *out)
{
    json_auto_t *json = stack_api_list(api, "services", name);

    return answer_read(&service_rows_type, json, out);
}

json_t *stack_revision_read(struct stack_api *api, const char *name, uint64_t revision)
{
    json_auto_t *content = NULL;
    char suffix[48];

    (void)snprintf(suffix, sizeof(suffix), "/revisions/%llu", (unsigned long long)revision);
    content = stack_api_get(api, "stacks", name, suffix);
    return content == NULL ? NULL : stack_from_content(name, content);
}

/* --- Submitting */

static json_t *part_json(const char *kind, const char *name)
{
    return json_pack("{s:s, s:s}", "Kind", kind, "Name", name);
}

/* With the digests of its images, unless it is only to be checked: a diff has built none of them. */
static json_t *resolve(struct stack_api *api, const json_t *wanted, bool may_start_empty,
                       const struct stack_submission *s)
{
    json_auto_t *spec = json_deep_copy(wanted), *answer = NULL;
    int status;

    stack_drop_autoscaled(spec);
    for (size_t i = 0; i < STACK_DATA_KINDS; i++)
        EACH_ITEM (ref, at(spec, stack_data_kinds[i].references))
            spec_put(ref.value, stack_data_kinds[i].id, json_string(STACK_NO_ID));
    if (s->is_check)
        return json_incref(spec);
    status = stack_api_post(api, "stacks", NULL,
                            s->is_rollback    ? "/resolve?rollback=1"
                            : may_start_empty ? "/resolve?startEmpty=1"
                                              : "/resolve",
                            spec, &answer);
    if (!stack_api_check(api, status, text_at(spec, "Name")))
        return NULL;
    return json_incref(spec_at(answer, "Spec"));
}

static json_t *service_json(struct stack_api *api, const struct stack_plan *plan, const char *name,
                            const json_t *spec, const struct stack_submission *s)
{
    const char *login = stack_api_login(api, text_at(spec, STACK_CONTAINER ".Image"));
    json_auto_t *after_start = json_array();
    json_t *resolved = NULL, *after;
    struct json_builder b = { 0 };

    if (json_object_get(plan->changed, name) != NULL) {
        resolved = resolve(api, spec, stack_may_start_empty(plan, spec), s);
        if (resolved == NULL)
            return NULL;
        /* Only for the warning about an image that a single node has. */
        if (s->is_check && !s->is_quiet && strcmp(stack_label(spec, LABEL_SURVIVE), "true") == 0 &&
            stack_get(plan->wanted, "Builds", name) == NULL)
            (void)stack_api_post(api, "stacks", NULL, "/resolve", resolved, NULL);
        json_put(&b, "Spec", resolved);
        if (login != NULL)
            json_put_text(&b, "RegistryAuth", login + strlen(STACK_LOGIN_HEADER));
    }
    after = json_array();
    EACH_FIELD (dependency, stack_get(plan->wanted, "After", name)) {
        (void)json_array_append_new(after, json_string(dependency.key));
        if (json_is_false(dependency.value))
            (void)json_array_append_new(after_start, json_string(dependency.key));
    }
    json_put_text(&b, "Name", name);
    json_put(&b, "After", after);
    if (json_array_size(after_start) > 0)
        json_put(&b, "AfterStart", json_incref(after_start));
    return json_built(&b);
}

/* The managers remove services only by pruning. To remove just the renamed ones, the request prunes,
 * and lists everything else that the stack has. */
static void prune_only_renamed(const struct stack_plan *plan, json_t *request)
{
    EACH_FIELD (m, at(plan->current, "services")) {
        if (stack_get(plan->wanted, "services", m.key) == NULL &&
            json_object_get(plan->removed, m.key) == NULL)
            (void)json_array_append_new(spec_array(request, "Services"),
                                        json_pack("{s:s}", "Name", m.key));
    }
    for (size_t i = 0; i < ARRAY_LEN(part_kinds); i++)
        EACH_FIELD (m, at(plan->current, part_kinds[i])) {
            if (stack_get(plan->wanted, part_kinds[i], m.key) == NULL)
                (void)json_array_append_new(spec_array(request, "Parts"),
                                            part_json(part_kinds[i], m.key));
        }
    spec_put(request, "Settings.Prune", json_true());
}

static json_t *request_json(struct stack_api *api, const struct stack_plan *plan,
                            const struct stack_status *status, const struct stack_submission *s)
{
    json_auto_t *request = json_object();
    json_t *settings = NULL;

    EACH_FIELD (m, at(plan->wanted, "services")) {
        if (json_array_append_new(spec_array(request, "Services"),
                                  service_json(api, plan, m.key, m.value, s)) < 0)
            return NULL;
    }
    for (size_t i = 0; i < ARRAY_LEN(part_kinds); i++)
        EACH_FIELD (m, at(plan->wanted, part_kinds[i]))
            (void)json_array_append_new(spec_array(request, "Parts"),
                                        part_json(part_kinds[i], m.key));
    if (fields_to_json(&stack_settings_type, &s->settings, FIELDS_JSON_PLAIN, &settings) < 0) {
        (void)stack_report("out of memory");
        return NULL;
    }
    spec_put(request, "Settings", settings);
    if (!plan->prunes && json_object_size(plan->removed) > 0)
        prune_only_renamed(plan, request);
    spec_put(request, "Created", json_incref(s->created));
    spec_put(request, "StartEmpty", json_incref(spec_at(plan->wanted, "StartEmpty")));
    spec_put(request, "Sequence", json_integer((json_int_t)status->stack.sequence));
    spec_put(request, "Token", json_string(s->token));
    spec_put(request, "KnowsSurvive", json_boolean(PREVIOUS_EXPECTS));
    if (s->is_rollback)
        spec_put(request, "RollbackTo", json_integer((json_int_t)s->rollback_to));
    for (size_t i = 0; s->rewind != NULL && i < s->rewind->targets.count; i++) {
        json_t *target = NULL;

        if (fields_to_json(&rewind_target_type, &s->rewind->targets.items[i], FIELDS_JSON_PLAIN,
                           &target) < 0 ||
            json_array_append_new(spec_array(request, "Rewind"), target) < 0) {
            (void)stack_report("out of memory");
            return NULL;
        }
    }
    return json_incref(request);
}

static bool create_parts(struct stack_api *api, const struct stack_plan *plan, json_t *created)
{
    EACH_FIELD (objects, plan->created) {
        EACH_FIELD (m, objects.value) {
            if (!stack_api_create(api, objects.key, m.value))
                return false;
            (void)json_array_append_new(created, part_json(objects.key, m.key));
        }
    }
    return true;
}

static json_int_t give_up(struct stack_api *api, const struct stack_submission *s)
{
    EACH_ITEM (part, s->created)
        (void)stack_api_remove(api, text_at(part.value, "Kind"), text_at(part.value, "Name"));
    return -1;
}

/* Ends the printed plan with what only the managers know. `unplaced` may be NULL. */
static void print_answer(const struct stack_plan *plan, const json_t *answer, json_t *unplaced)
{
    json_auto_t *warnings =
        stack_join_warnings(at(answer, "Warnings"), at(plan->wanted, "services"));

    EACH_ITEM (v, at(answer, "NewVolumes")) {
        const char *name = text_at(v.value, "Name"), *node = text_at(v.value, "Node");
        const bool is_per_node = json_is_true(at(v.value, "PerNode"));

        if (stack_paths_fill(plan->wanted, name))
            /* The plan's output has already shown this volume, and where its files come from. */
            continue;
        printable_printf(stdout, "+ volume %s (new, empty, on %s)\n", name,
                         str_or(node, is_per_node ? "each node that gets a task"
                                                  : "the node that gets its task"));
        if (node[0] == '\0' && !is_per_node && unplaced != NULL)
            (void)json_array_append_new(unplaced, json_string(name));
    }
    (void)fflush(stdout);
    EACH_ITEM (warning, warnings)
        (void)stack_report("warning: %s", text_at(warning.value, ""));
}

void stack_submission_name(struct stack_submission *s)
{
    (void)snprintf(s->token, sizeof(s->token), "%x-%llx", (unsigned)getpid(),
                   (unsigned long long)clock_mono());
}

json_int_t stack_submit(struct stack_api *api, const struct stack_plan *plan,
                        const struct stack_status *status, struct stack_submission *s)
{
    const char *name = text_at(plan->wanted, "Name");
    json_auto_t *request = NULL, *answer = NULL;
    int code;

    if (s->created == NULL) {
        stack_submission_name(s);
        s->created = json_array();
        s->unplaced = json_array();
    }
    request = request_json(api, plan, status, s);
    if (request == NULL || !create_parts(api, plan, s->created))
        return give_up(api, s);
    code = stack_api_try(api, "POST", "stacks", name, "/deploy", request, &answer);
    print_answer(plan, answer, s->unplaced);
    if (code == HTTP_CONFLICT || code == HTTP_OUT_OF_SEQUENCE)
        return 0;
    if (stack_api_check(api, code, name))
        return number_at(answer, "Revision");
    return code < 0 || code == HTTP_UNAVAILABLE ? -1 : give_up(api, s); /* it may have begun */
}

static bool check(struct stack_api *api, const struct stack_plan *plan,
                  const struct stack_status *status, bool warns)
{
    const char *name = text_at(plan->wanted, "Name");
    json_auto_t *created = json_array(), *request = NULL, *answer = NULL;
    int code;

    EACH_FIELD (objects, plan->created) {
        EACH_FIELD (m, objects.value)
            (void)json_array_append_new(created, part_json(objects.key, m.key));
    }
    request = request_json(api, plan, status,
                           &(struct stack_submission){ .settings.prunes = plan->prunes,
                                                       .is_check = true,
                                                       .is_quiet = !warns,
                                                       .created = created });
    if (request == NULL)
        return false;
    code = stack_api_try(api, "POST", "stacks", name, "/check", request, &answer);
    if (warns)
        print_answer(plan, answer, NULL);
    /* A diff also works with the role read, and during another deploy. */
    if (code == HTTP_FORBIDDEN)
        (void)stack_report("warning: the managers would not accept this deploy from you: %s",
                           api->why);
    return code == HTTP_FORBIDDEN || code == HTTP_CONFLICT || stack_api_check(api, code, name);
}

bool stack_check(struct stack_api *api, const struct stack_plan *plan,
                 const struct stack_status *status)
{
    return check(api, plan, status, true);
}

bool stack_check_quietly(struct stack_api *api, const struct stack_plan *plan,
                         const struct stack_status *status)
{
    return check(api, plan, status, false);
}

/* --- Following */

struct display {
    struct stack_api *api;
    const char *name;
    uint64_t revision;
    bool detaches;
    /* Maps each service name to a SAID_* value: how much of its progress has been printed. */
    json_t *seen;
    json_t *unplaced; /* names of new volumes whose node is not known yet; may be NULL */
    /* A hash of the deploy's last seen progress. When the hash changes, a new volume may have been
     * assigned to a node, so show_placed() fetches the list of volumes again. */
    uint64_t deploy_hash;
    bool is_undoing, has_awaited_volumes;
    mono_ns started_at, explain_at;
};

enum { SAID_NOTHING, SAID_START, SAID_END };

static void explain(struct display *d, const char *service)
{
    json_auto_t *why = NULL;
    const json_t *first;

    (void)stack_api_try(d->api, "GET", "services", service, "/why", NULL, &why); /* only a hint */
    first = json_array_get(at(why, "Places"), 0);
    if (first != NULL)
        stack_say(service_replica_name(why, first).text, text_at(first, "Message"));
    else if ((first = json_array_get(at(why, "Reasons"), 0)) != NULL)
        stack_say(service, text_at(first, "Message"));
}

static void show_step(struct display *d, const struct stack_step *step, bool explains)
{
    json_int_t said = json_integer_value(json_object_get(d->seen, step->name));

    if (step->state == STEP_BLOCKED || said == SAID_END)
        return;
    if (said == SAID_NOTHING && step->is_changed)
        stack_say_started(step->name, step->is_new);
    said = step->state == STEP_DONE ? SAID_END : SAID_START;
    if (said == SAID_END && step->skips_run)
        stack_say(step->name, "restored, and not run again");
    else if (said == SAID_END)
        stack_say_ready(step->name, step->is_job);
    else if (explains && step->state == STEP_WAITING)
        explain(d, step->name);
    (void)json_object_set_new(d->seen, step->name, json_integer(said));
}

/* Names the node of each new volume once the scheduler has chosen it. The list of all volumes may be long, so it
 * is read only when the deploy has moved, or is to be explained. The role deploy may not read it. */
static void show_placed(struct display *d, const struct stack_deploy *deploy)
{
    const uint64_t hash = fields_hash(&stack_deploy_type, deploy);
    json_auto_t *json = NULL;
    struct volume_rows all;

    if (json_array_size(d->unplaced) == 0 ||
        (hash == d->deploy_hash && clock_mono() <= d->explain_at))
        return;
    d->deploy_hash = hash;
    if (stack_api_try(d->api, "GET", "cluster", "volumes", "", NULL, &json) == HTTP_FORBIDDEN)
        (void)json_array_clear(d->unplaced);
    (void)answer_read(&volume_rows_type, json, &all); /* a failure leaves it empty */
    for (size_t k = 0; k < all.list.count; k++) {
        const struct volume_row *v = &all.list.items[k];

        if (strcmp(v->state, "new") != 0 && strcmp(v->state, "held") != 0)
            continue;
        for (size_t i = json_array_size(d->unplaced); i-- > 0;) {
            if (!text_is(json_array_get(d->unplaced, i), "", v->name))
                continue;
            printable_printf(stdout, "volume %s: new, empty, on %s\n", v->name, v->node);
            (void)json_array_remove(d->unplaced, i);
        }
    }
    fields_deinit(&volume_rows_type, &all);
}

/* Returns whether all specs are sent. */
static bool show(struct display *d, const struct stack_deploy *deploy)
{
    const struct stack_step_list *steps = &deploy->steps;
    mono_ns now = clock_mono();
    bool explains = now > d->explain_at, is_sent = deploy->removals.count == 0;

    if (deploy->is_undoing && !d->is_undoing) {
        d->is_undoing = true;
        (void)json_object_clear(d->seen);
        (void)fflush(stdout);
        (void)stack_report("%s", deploy->failure);
        (void)puts("rolling back");
    }
    if (explains)
        d->explain_at = now + (now - d->started_at);
    /* Print the finished steps first. If step B has waited for step A, the end of A then appears
     * before the start of B. */
    for (size_t i = 0; i < steps->count; i++)
        if (steps->items[i].state == STEP_DONE)
            show_step(d, &steps->items[i], explains);
    for (size_t i = 0; i < steps->count; i++) {
        show_step(d, &steps->items[i], explains);
        is_sent = is_sent && steps->items[i].state != STEP_BLOCKED;
    }
    return is_sent && !d->is_undoing;
}

/* Fetches the deploy's operation, the record in which the managers track its progress. The
 * caller owns *out. If the request fails, *out is empty and no error is printed, because the
 * record only adds detail to the output. */
static void read_operation(const struct display *d, struct operation *out)
{
    json_auto_t *json = NULL;
    char id[OBJECT_NAME_LEN_MAX + 32];

    (void)snprintf(id, sizeof(id), "deploy:%s:%llu", d->name, (unsigned long long)d->revision);
    (void)stack_api_try(d->api, "GET", "operations", id, "", NULL, &json);
    (void)answer_read(&operation_type, json, out);
}

static void show_volumes(struct waiter *w, struct display *d)
{
    struct operation op;

    read_operation(d, &op);
    if (strcmp(str_or_empty(op.phase), "protecting") == 0 && !str_is_empty(op.message)) {
        d->has_awaited_volumes = true;
        wait_say(w, "%s", op.message);
    }
    fields_deinit(&operation_type, &op);
}

/* The details of a deploy are the present problems of its volumes. Returns their number. */
static size_t report_volumes(const struct display *d, const char *prefix)
{
    struct operation op;
    size_t count;

    read_operation(d, &op);
    (void)fflush(stdout);
    for (count = 0; count < op.details.count; count++)
        (void)stack_report("%s%s", prefix, op.details.items[count]);
    fields_deinit(&operation_type, &op);
    return count;
}

void stack_warn_of_volumes(struct stack_api *api, const char *name, uint64_t revision)
{
    (void)report_volumes(&(struct display){ .api = api, .name = name, .revision = revision },
                         "warning: ");
}

/* Reports a deploy whose services are done. */
static bool report_done(const struct display *d, const struct stack *st,
                        const struct stack_revision *r)
{
    if (r->protection != STACK_UNPROTECTED) {
        if (d->has_awaited_volumes)
            stack_say(d->name, "its volumes have their copies");
        stack_warn_of_volumes(d->api, d->name, d->revision);
        if (!str_is_empty(r->reason))
            (void)stack_report("warning: stack %s: %s", d->name, moment_localize(r->reason).text);
        return true;
    }
    if (!str_is_empty(st->backups.new_keys.error))
        (void)stack_report("%s", st->backups.new_keys.error);
    if (!str_is_empty(st->backups.new_keys.error) || report_volumes(d, "") == 0)
        (void)stack_report("%s", r->reason);
    return stack_report(
        "the services of stack %s are deployed, but its data is not protected; correct "
        "the file or the cause, and deploy again",
        d->name);
}

static bool report_failure(const struct display *d, const struct stack_status *status,
                           const struct stack_revision *r)
{
    if (!d->is_undoing || r->state != OUTCOME_ROLLED_BACK)
        (void)stack_report("%s", moment_localize(r->reason).text);
    if (!str_is_empty(status->stack.deploy.data.fetch.error))
        (void)stack_report("%s", status->stack.deploy.data.fetch.error);
    if (!str_is_empty(r->backup_of))
        return stack_report("the restore of stack %s has failed; fix the cause and run the command "
                            "again. Volumes that are already fully restored will be kept",
                            d->name);
    if (!str_is_empty(r->clone_of))
        return stack_report("cloning has failed, so stack %s is incomplete. To replace that stack, "
                            "run the same `shoal stack clone` command again",
                            d->name);
    if (r->data_at != 0 && r->state == OUTCOME_ROLLED_BACK)
        return stack_report(
            "the command failed and was undone: stack %s has the same services and data as before",
            d->name);
    if (r->point_at != 0 && r->cause == STACK_DEPLOY && r->without_point.count == 0)
        (void)stack_report("the volumes keep what the failed deploy wrote; `shoal stack rewind %s "
                           "--to %s` takes them back to before the deploy",
                           d->name, moment_as_argument(r->point_at).text);
    return r->state == OUTCOME_ROLLED_BACK
               ? stack_report_rolled_back(d->name)
               : stack_report_partial(d->name, status->standing.rollback_to == 0 &&
                                                   r->cause == STACK_DEPLOY);
}

static bool report(const struct display *d, const struct stack_status *status,
                   const struct stack_revision *r)
{
    if (r == NULL)
        return stack_report("stack %s was removed during the deploy", d->name);
    for (size_t i = 0; i < r->without_point.count; i++)
        (void)stack_report(
            "warning: the deploy could not save a point of volume %s, because the volume's node "
            "was out of disk space or did not answer in time. You may be unable to restore the "
            "data as it was just before this deploy or one of its jobs. Run `shoal stack points "
            "%s` to see the times to which you can rewind",
            r->without_point.items[i], d->name);
    if (r->state == OUTCOME_DONE)
        return report_done(d, &status->stack, r);
    if (r->state == OUTCOME_AWAITING_PROMOTION) {
        stack_say(d->name, "the deploy awaits promotion: the old tasks keep running until the "
                           "first new tasks (the canaries) are approved");
        stack_say(d->name, r->reason);
        return r->cause != STACK_ROLLBACK || r->data_at == 0 ||
               stack_report("the data of stack %s has not been rewound yet, because the rollback "
                            "is waiting for you to promote its first new tasks (the canaries)",
                            d->name);
    }
    if (r->state == OUTCOME_REPLACED)
        return stack_report("the deploy of stack %s was replaced: %s", d->name, r->reason);
    return report_failure(d, status, r);
}

static int judge(struct waiter *w, struct display *d, const struct stack_status *status)
{
    const struct stack_deploy *deploy = &status->stack.deploy;
    const struct stack_revision *r = stack_revision(&status->stack, d->revision);
    bool is_sent;

    show_placed(d, deploy);
    is_sent = r == stack_last(&status->stack) && show(d, deploy);
    if (r != NULL && r->protection == STACK_PROTECTING)
        show_volumes(w, d);
    else if (r == NULL || r->state != OUTCOME_IN_PROGRESS)
        return report(d, status, r) ? EXIT_OK : EXIT_ERROR;
    else if (deploy->data.phase != DATA_NONE && !str_is_empty(r->reason))
        wait_say(w, "%s", r->reason);
    w->detaches = is_sent && d->detaches;
    return w->detaches ? EXIT_OK : WAIT_AGAIN;
}

static int look(struct waiter *w)
{
    struct display *d = w->ctx;
    struct stack_status status;
    int result;

    w->is_lost = !stack_status_read(d->api, d->name, &status);
    result = w->is_lost ? EXIT_ERROR : judge(w, d, &status);
    stack_status_deinit(&status);
    return result;
}

bool stack_follow(struct stack_api *api, const char *name, uint64_t revision,
                  const struct stack_submission *s)
{
    json_auto_t *seen = json_object();
    struct display d = {
        api, name, revision, s->settings.detaches, seen, s->unplaced, .started_at = clock_mono()
    };

    d.explain_at = d.started_at + STACK_EXPLAIN_NS;
    return wait_for(&(struct waiter){ .look = look, .ctx = &d }, "deploy:%s:%llu", name,
                    (unsigned long long)revision) == EXIT_OK;
}
