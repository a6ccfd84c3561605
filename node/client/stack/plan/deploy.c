/* This file submits the plan of a stack to the managers, and prints the progress of their deploy. */
#include "node/client/stack/plan/deploy.h"

#include <string.h>
#include <unistd.h>

#include "base/fields/json_builder.h"
#include "base/sys/clock.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/plan/progress.h"
#include "node/client/stack/plan/warnings.h"

static const char *const part_kinds[] = { "networks", "secrets", "configs" };

/* --- Reading */

json_t *stack_status(struct stack_api *api, const char *name)
{
    json_t *status = NULL;
    int code;

    if (*name == '\0' || strchr(name, '/') != NULL) /* no path names it, so it has no history */
        return json_object();
    code = stack_api_try(api, "GET", "stacks", name, "", NULL, &status);
    if (code != HTTP_NOT_FOUND && stack_api_check(api, code, name))
        return status;
    json_decref(status);
    return code == HTTP_NOT_FOUND ? json_object() : NULL;
}

bool stack_status_is_managed(const json_t *status)
{
    return json_is_true(at(status, "Managed"));
}

const json_t *stack_status_last(const json_t *status)
{
    const json_t *all = at(status, "Revisions");

    return json_array_get(all, json_array_size(all) - 1);
}

bool stack_status_is_running(const json_t *status)
{
    const json_t *last = stack_status_last(status);

    return text_is(last, "State", "in_progress") || text_is(last, "State", "held") ||
           text_is(last, "Protection", "protecting");
}

struct idle {
    struct stack_api *api;
    const char *name;
    json_t *status;
};

static int look_for_idle(struct waiter *w)
{
    struct idle *i = w->ctx;

    json_decref(i->status);
    i->status = stack_status(i->api, i->name);
    if (!json_is_true(at(i->status, "Busy")))
        return EXIT_OK;
    wait_say(
        w,
        "waiting for revision %lld of the stack, which is being deployed; --replace does not wait",
        (long long)number_at(stack_status_last(i->status), "Revision"));
    return WAIT_AGAIN;
}

json_t *stack_status_when_idle(struct stack_api *api, const char *name)
{
    struct idle i = { api, name, NULL };

    (void)wait_without_id(&(struct waiter){ .look = look_for_idle, .ctx = &i });
    return i.status;
}

json_t *stack_revision_read(struct stack_api *api, const char *name, json_int_t revision)
{
    json_auto_t *content = NULL;
    char suffix[48];
    json_t *stack;

    (void)snprintf(suffix, sizeof(suffix), "/revisions/%lld", (long long)revision);
    content = stack_api_get(api, "stacks", name, suffix);
    if (content == NULL)
        return NULL;
    stack = stack_new(name);
    EACH_ITEM (s, at(content, "Services")) {
        const char *service = text_at(s.value, "Name");
        json_t *after = json_object();

        EACH_ITEM (dependency, at(s.value, "After"))
            (void)json_object_set_new(after, text_at(dependency.value, ""), json_true());
        EACH_ITEM (dependency, at(s.value, "AfterStart"))
            (void)json_object_set_new(after, text_at(dependency.value, ""), json_false());
        (void)json_object_set_new(spec_at(stack, "After"), service, after);
        (void)json_object_set(spec_at(stack, "services"), service, spec_at(s.value, "Spec"));
    }
    EACH_ITEM (part, at(content, "Parts"))
        (void)json_object_set_new(spec_at(stack, text_at(part.value, "Kind")),
                                  text_at(part.value, "Name"), json_object());
    return stack;
}

/* --- Submitting */

static json_t *part_json(const char *kind, const char *name)
{
    return json_pack("{s:s, s:s}", "Kind", kind, "Name", name);
}

/* With the digests of its images, unless it is only to be checked: a diff has built none of them. */
static json_t *resolve(struct stack_api *api, const json_t *wanted, bool is_check)
{
    json_auto_t *spec = json_deep_copy(wanted), *answer = NULL;
    int status;

    stack_drop_autoscaled(spec);
    for (size_t i = 0; i < STACK_DATA_KINDS; i++)
        EACH_ITEM (ref, at(spec, stack_data_kinds[i].references))
            spec_put(ref.value, stack_data_kinds[i].id, json_string(STACK_NO_ID));
    if (is_check)
        return json_incref(spec);
    status = stack_api_post(api, "stacks", NULL, "/resolve", spec, &answer);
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
        resolved = resolve(api, spec, s->is_check);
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

static json_t *request_json(struct stack_api *api, const struct stack_plan *plan,
                            const json_t *status, const struct stack_submission *s)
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
    spec_put(request, "Created", json_incref(s->created));
    spec_put(request, "Sequence", json_integer(number_at(status, "Sequence")));
    spec_put(request, "Token", json_string(s->token));
    spec_put(request, "KnowsSurvive", json_true());
    if (s->is_rollback)
        spec_put(request, "RollbackTo", json_integer(s->rollback_to));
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
            continue; /* the line of its path has named it */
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

json_int_t stack_submit(struct stack_api *api, const struct stack_plan *plan, const json_t *status,
                        struct stack_submission *s)
{
    const char *name = text_at(plan->wanted, "Name");
    json_auto_t *request = NULL, *answer = NULL;
    int code;

    if (s->created == NULL) {
        (void)snprintf(s->token, sizeof(s->token), "%x-%llx", (unsigned)getpid(),
                       (unsigned long long)clock_mono());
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

static bool check(struct stack_api *api, const struct stack_plan *plan, const json_t *status,
                  bool warns)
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
    /* A diff also works with an older manager, with the role read, and during another deploy. */
    if (code == HTTP_FORBIDDEN)
        (void)stack_report("warning: the managers would not accept this deploy from you: %s",
                           api->why);
    return code == HTTP_NOT_FOUND || code == HTTP_FORBIDDEN || code == HTTP_CONFLICT ||
           stack_api_check(api, code, name);
}

bool stack_check(struct stack_api *api, const struct stack_plan *plan, const json_t *status)
{
    return check(api, plan, status, true);
}

bool stack_check_quietly(struct stack_api *api, const struct stack_plan *plan, const json_t *status)
{
    return check(api, plan, status, false);
}

/* --- Following */

struct display {
    struct stack_api *api;
    const char *name;
    json_int_t revision;
    bool detaches;
    json_t *seen;     /* service -> how much has been said of it */
    json_t *unplaced; /* as in struct stack_submission; may be NULL */
    json_t *deploy;   /* as it was when their nodes were last looked up; owned */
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
    if (first == NULL)
        first = json_array_get(at(why, "Reasons"), 0);
    if (first != NULL)
        stack_say(service, text_at(first, "Message"));
}

static void show_step(struct display *d, const json_t *step, bool explains)
{
    const char *name = text_at(step, "Name");
    json_int_t said = json_integer_value(json_object_get(d->seen, name));

    if (text_is(step, "State", "blocked") || said == SAID_END)
        return;
    if (said == SAID_NOTHING && json_is_true(at(step, "Changed")))
        stack_say_started(name, json_is_true(at(step, "New")));
    said = text_is(step, "State", "done") ? SAID_END : SAID_START;
    if (said == SAID_END && json_is_true(at(step, "NotRun")))
        stack_say(name, "restored, and not run again");
    else if (said == SAID_END)
        stack_say_ready(name, json_is_true(at(step, "Job")));
    else if (explains && text_is(step, "State", "waiting"))
        explain(d, name);
    (void)json_object_set_new(d->seen, name, json_integer(said));
}

/* Names the node of each new volume once the scheduler has chosen it. The list of all volumes may be long, so it
 * is read only when the deploy has moved, or is to be explained. The role deploy may not read it. */
static void show_placed(struct display *d, json_t *deploy)
{
    json_auto_t *all = NULL;

    if (json_array_size(d->unplaced) == 0 ||
        (json_equal(deploy, d->deploy) && clock_mono() <= d->explain_at))
        return;
    json_decref(d->deploy);
    d->deploy = json_incref(deploy);
    if (stack_api_try(d->api, "GET", "cluster", "volumes", "", NULL, &all) == HTTP_FORBIDDEN)
        (void)json_array_clear(d->unplaced);
    EACH_ITEM (v, all) {
        if (!text_is(v.value, "State", "new") && !text_is(v.value, "State", "held"))
            continue;
        for (size_t i = json_array_size(d->unplaced); i-- > 0;) {
            if (!json_equal(json_array_get(d->unplaced, i), at(v.value, "Name")))
                continue;
            printable_printf(stdout, "volume %s: new, empty, on %s\n", text_at(v.value, "Name"),
                             text_at(v.value, "Node"));
            (void)json_array_remove(d->unplaced, i);
        }
    }
}

/* Returns whether all specs are sent. */
static bool show(struct display *d, const json_t *deploy)
{
    mono_ns now = clock_mono();
    bool explains = now > d->explain_at, is_sent = at(deploy, "Removals") == NULL;

    if (json_is_true(at(deploy, "RollingBack")) && !d->is_undoing) {
        d->is_undoing = true;
        (void)json_object_clear(d->seen);
        (void)fflush(stdout);
        (void)stack_report("%s", text_at(deploy, "Failure"));
        (void)puts("rolling back");
    }
    if (explains)
        d->explain_at = now + (now - d->started_at);
    EACH_ITEM (step, at(deploy, "Steps")) { /* first, because others may have waited for them */
        if (text_is(step.value, "State", "done"))
            show_step(d, step.value, explains);
    }
    EACH_ITEM (step, at(deploy, "Steps")) {
        show_step(d, step.value, explains);
        is_sent = is_sent && !text_is(step.value, "State", "blocked");
    }
    return is_sent && !d->is_undoing;
}

/* Returns owned, or NULL. It only adds explanations, so an error is not printed. */
static json_t *read_operation(const struct display *d)
{
    json_t *op = NULL;
    char id[OBJECT_NAME_LEN_MAX + 32];

    (void)snprintf(id, sizeof(id), "deploy:%s:%lld", d->name, (long long)d->revision);
    (void)stack_api_try(d->api, "GET", "operations", id, "", NULL, &op);
    return op;
}

static void show_volumes(struct waiter *w, struct display *d)
{
    json_auto_t *op = read_operation(d);

    if (!text_is(op, "Phase", "protecting") || text_at(op, "Message")[0] == '\0')
        return;
    d->has_awaited_volumes = true;
    wait_say(w, "%s", text_at(op, "Message"));
}

/* The details of a deploy are the present problems of its volumes. Returns their number. */
static size_t report_volumes(const struct display *d, const char *prefix)
{
    json_auto_t *op = read_operation(d);

    (void)fflush(stdout);
    EACH_ITEM (line, at(op, "Details"))
        (void)stack_report("%s%s", prefix, text_at(line.value, ""));
    return json_array_size(at(op, "Details"));
}

void stack_warn_of_volumes(struct stack_api *api, const char *name, json_int_t revision)
{
    (void)report_volumes(&(struct display){ .api = api, .name = name, .revision = revision },
                         "warning: ");
}

/* Reports a deploy whose services are done. */
static bool report_done(const struct display *d, const json_t *revision)
{
    const char *reason = text_at(revision, "Reason");

    if (!text_is(revision, "Protection", "unprotected")) {
        if (d->has_awaited_volumes)
            stack_say(d->name, "its volumes have their copies");
        stack_warn_of_volumes(d->api, d->name, d->revision);
        if (reason[0] != '\0')
            (void)stack_report("warning: stack %s: %s", d->name, reason);
        return true;
    }
    if (report_volumes(d, "") == 0)
        (void)stack_report("%s", reason);
    return stack_report(
        "the services of stack %s are deployed, but its data is not protected; correct "
        "the file or the cause, and deploy again",
        d->name);
}

static bool report(const struct display *d, const char *name, const json_t *status,
                   const json_t *revision)
{
    const char *reason = text_at(revision, "Reason");

    if (text_is(revision, "State", "done"))
        return report_done(d, revision);
    if (text_is(revision, "State", "held")) {
        stack_say(name, "the deploy awaits promotion, and the old tasks still run");
        stack_say(name, reason);
        return true;
    }
    if (revision == NULL)
        return stack_report("stack %s was removed during the deploy", name);
    if (text_is(revision, "State", "replaced"))
        return stack_report("the deploy of stack %s was replaced: %s", name, reason);
    if (!d->is_undoing || !text_is(revision, "State", "rolled_back"))
        (void)stack_report("%s", reason);
    if (at(revision, "PointAt") != NULL && text_is(revision, "Cause", "deploy"))
        (void)stack_report("the volumes keep what the failed deploy wrote; `shoal stack rewind %s "
                           "--to %s` takes them back to before the deploy",
                           name, text_at(revision, "PointAt"));
    return text_is(revision, "State", "rolled_back")
               ? stack_report_rolled_back(name)
               : stack_report_partial(name, number_at(status, "RollbackTo") == 0 &&
                                                text_is(revision, "Cause", "deploy"));
}

static const json_t *find_revision(const json_t *status, json_int_t number)
{
    EACH_ITEM (r, at(status, "Revisions")) {
        if (number_at(r.value, "Revision") == number)
            return r.value;
    }
    return NULL;
}

static int look(struct waiter *w)
{
    struct display *d = w->ctx;
    json_auto_t *status = stack_status(d->api, d->name);
    const json_t *revision = find_revision(status, d->revision);
    bool is_sent;

    w->is_lost = status == NULL;
    if (w->is_lost)
        return EXIT_ERROR;
    show_placed(d, spec_at(status, "Deploy"));
    is_sent = revision == stack_status_last(status) && show(d, at(status, "Deploy"));
    if (text_is(revision, "Protection", "protecting"))
        show_volumes(w, d);
    else if (!text_is(revision, "State", "in_progress"))
        return report(d, d->name, status, revision) ? EXIT_OK : EXIT_ERROR;
    w->detaches = is_sent && d->detaches;
    return w->detaches ? EXIT_OK : WAIT_AGAIN;
}

bool stack_follow(struct stack_api *api, const char *name, json_int_t number,
                  const struct stack_submission *s)
{
    json_auto_t *seen = json_object();
    struct display d = {
        api, name, number, s->settings.detaches, seen, s->unplaced, .started_at = clock_mono()
    };
    int status;

    d.explain_at = d.started_at + STACK_EXPLAIN_NS;
    status = wait_for(&(struct waiter){ .look = look, .ctx = &d }, "deploy:%s:%lld", name,
                      (long long)number);
    json_decref(d.deploy);
    return status == EXIT_OK;
}
