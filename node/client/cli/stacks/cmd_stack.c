/* Implements the `shoal stack` commands. A deploy plans the changes, prints them and submits them
 * to the managers. */
#include <string.h>

#include "base/sys/file.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/logs.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/services/service_listing.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/stacks/backup_notice.h"
#include "node/client/cli/stacks/rewind.h"
#include "node/client/cli/stacks/stack_files.h"
#include "node/client/cli/stacks/stack_import.h"
#include "node/client/cli/stacks/stack_steps.h"
#include "node/client/cli/stacks/way_out.h"
#include "node/client/stack/plan/convert.h"
#include "node/client/stack/plan/deploy.h"
#include "node/client/stack/plan/file_notes.h"
#include "node/client/stack/plan/networks.h"
#include "node/client/stack/plan/record.h"
#include "node/client/stack/plan/rewind_rules.h"

#define EXIT_DIFFERENT 3
#define ATTEMPTS_MAX   20 /* to begin a deploy while others change the stack */

static const struct option_def login_options[] = {
    { .name = "with-registry-auth",
      .kind = OPTION_FLAG,
      .help = "send the credentials of `docker login` for the images' registries" },
    OPTIONS_END,
};
static const struct option_def file_options[] = {
    { .name = "compose-file",
      .letter = 'c',
      .kind = OPTION_LIST,
      .placeholder = "FILE",
      .help = "compose file, or - for standard input; later files override earlier ones (default "
              "compose.yaml)" },
    { .name = "env-file",
      .kind = OPTION_LIST,
      .placeholder = "FILE",
      .help = "variables for the compose files (default: .env next to the first one)" },
    { .name = "profile",
      .kind = OPTION_LIST,
      .placeholder = "NAME",
      .help = "include the services of a profile" },
    { .name = "build",
      .kind = OPTION_FLAG,
      .help =
          "build every service that has `build`, even if it is unchanged or its `image` exists" },
    { .name = "no-build",
      .kind = OPTION_FLAG,
      .help = "build nothing; a service that has `build` and `image` runs that image" },
    { .name = "as-compose",
      .kind = OPTION_FLAG,
      .help = "redeploy a running stack, reading its file as Docker Compose would, and move its "
              "bind-mounted files into volumes. Needs `survive: true`" },
    { .name = "prune",
      .kind = OPTION_FLAG,
      .help = "remove the stack's services that are not in the files" },
    { .include = login_options },
    OPTIONS_END,
};
static const struct option_def pace_options[] = {
    { .name = "detach",
      .letter = 'd',
      .kind = OPTION_FLAG,
      .help = "wait only for the services that others depend on" },
    { .name = "timeout",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "fail a service that makes no progress for this long, plus its update delay (default "
              "10m; 0s = no limit)" },
    OPTIONS_END,
};
static const struct option_def deploy_options[] = {
    { .include = file_options },
    { .include = pace_options },
    { .name = "no-rollback",
      .kind = OPTION_FLAG,
      .help = "leave the stack as it is after a failure, for example to read its logs" },
    { .name = "replace",
      .kind = OPTION_FLAG,
      .help = "replace a deploy that is in progress, instead of waiting for it" },
    { .name = "start-empty",
      .kind = OPTION_LIST,
      .placeholder = "NAME",
      .help = "let this volume or service start without the data that it is expected to have" },
    OPTIONS_END,
};
static const struct option_def value_options[] = {
    { .name = "show-values",
      .kind = OPTION_FLAG,
      .help = "also print the values that may be secret, such as variables and commands" },
    OPTIONS_END,
};
static const struct option_def diff_options[] = {
    { .include = file_options },
    { .include = value_options },
    { .name = "exit-code", .kind = OPTION_FLAG, .help = "exit with status 3 if there are changes" },
    OPTIONS_END,
};
static const struct option_def rollback_options[] = {
    { .include = pace_options },
    { .include = login_options },
    { .name = "dry-run", .kind = OPTION_FLAG, .help = "only show the changes" },
    { .include = value_options },
    { .name = "with-data",
      .kind = OPTION_FLAG,
      .help = "also rewind the volumes to just before the earliest deploy that is reverted" },
    { .name = "yes",
      .letter = 'y',
      .kind = OPTION_FLAG,
      .help = "with --with-data: do not ask for confirmation" },
    { .name = "to",
      .kind = OPTION_TEXT,
      .placeholder = "N",
      .help = "a revision of `stack history` (default: the one before the last deploy)" },
    OPTIONS_END,
};

/* --- Changes */

static bool read_settings(const struct args *a, struct stack_settings *out)
{
    const char *text = args_text(a, "timeout", "10m");

    if (duration_parse(slice_of_str(text), &out->timeout) < 0 || out->timeout < 0)
        return stack_report("--timeout %s: must be a length of time, such as 90s or 10m", text);
    out->detaches = args_flag(a, "detach");
    return true;
}

/* A deploy that has failed may have sent all its specs. */
static bool is_unfinished(const struct stack_status *status)
{
    return status->standing.is_partial && !stack_status_is_running(status);
}

static bool is_unprotected(const struct stack_status *status)
{
    return status->standing.is_unprotected && !stack_status_is_running(status);
}

static bool read_policy(const struct args *a, enum stack_build_policy *out)
{
    if (args_flag(a, "build") && args_flag(a, "no-build"))
        return stack_report("--build cannot be combined with --no-build");
    *out = args_flag(a, "build")      ? STACK_BUILD_ALWAYS
           : args_flag(a, "no-build") ? STACK_BUILD_NEVER
                                      : STACK_BUILD_MISSING;
    return true;
}

/* A service that is sent its spec starts the tasks that it had given up. */
static void plan_restarts(struct stack_plan *plan, const struct str_list *given_up)
{
    for (size_t i = 0; i < given_up->count; i++)
        if (stack_get(plan->wanted, "services", given_up->items[i]) != NULL &&
            json_object_get(plan->changed, given_up->items[i]) == NULL)
            (void)json_object_set_new(
                plan->changed, given_up->items[i],
                json_pack("[s]",
                          "a task has failed for good or was left stopped, and is started again"));
}

static bool show_plan(struct stack_api *api, struct stack_plan *plan,
                      const struct stack_status *status, const struct args *a)
{
    if (plan->wanted == NULL || !stack_read_logins(api, plan->wanted, a) ||
        !stack_plan_make(api, plan))
        return false;
    if (plan->is_deploy)
        plan_restarts(plan, &status->support.given_up);
    stack_plan_print(plan);
    if (stack_plan_is_empty(plan))
        (void)puts(is_unfinished(status)    ? "no spec differs, but the last deploy has failed"
                   : is_unprotected(status) ? "no spec differs, but a volume is not protected"
                                            : "no changes");
    return true;
}

enum attempt { ATTEMPT_FAILED, ATTEMPT_DONE, ATTEMPT_OVERTAKEN };

static enum attempt attempt_of(bool is_good)
{
    return is_good ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

static enum attempt hand_over(struct stack_api *api, const struct stack_plan *plan,
                              const struct stack_status *status, struct stack_submission *s)
{
    json_auto_t *updated = file_notes_prepare(api, plan);
    json_int_t revision = stack_submit(api, plan, status, s);

    if (revision <= 0)
        return revision == 0 ? ATTEMPT_OVERTAKEN : ATTEMPT_FAILED;
    if (!stack_follow(api, text_at(plan->wanted, "Name"), (uint64_t)revision, s))
        return ATTEMPT_FAILED;
    if (s->settings.detaches)
        file_notes_refer(updated);
    else
        file_notes_print(api, plan, updated, s->is_rollback);
    return ATTEMPT_DONE;
}

/* Frees what the attempts have shared. */
static int exit_after(enum attempt last, struct stack_api *api, struct stack_submission *s)
{
    if (last == ATTEMPT_OVERTAKEN)
        (void)stack_report("%s", api->why);
    json_decref(api->logins);
    json_decref(s->created);
    json_decref(s->unplaced);
    return last == ATTEMPT_DONE ? EXIT_OK : EXIT_ERROR;
}

static enum attempt try_deploy(struct stack_api *api, struct stack_plan *plan,
                               const struct stack_status *status, struct stack_submission *s,
                               const struct args *a)
{
    const char *name = text_at(plan->wanted, "Name");
    const uint64_t last = stack_status_last(status);

    if (!show_plan(api, plan, status, a))
        return ATTEMPT_FAILED;
    if (!stack_plan_is_empty(plan) || is_unfinished(status) || is_unprotected(status) ||
        status->standing.is_busy)
        return hand_over(api, plan, status, s);
    if (stack_status_is_running(status)) /* to the same specs */
        return attempt_of(stack_follow(api, name, last, s));
    if (last != 0)
        stack_warn_of_volumes(api, name, last);
    file_notes_print(api, plan, NULL, s->is_rollback);
    return ATTEMPT_DONE;
}

bool stack_deploy(struct stack_api *api, const json_t *wanted,
                  const struct stack_settings *settings, const struct args *a)
{
    const bool replaces = a != NULL && args_flag(a, "replace");
    struct stack_submission s = { .settings = *settings };
    enum attempt last = ATTEMPT_OVERTAKEN;

    for (int i = 0; i < ATTEMPTS_MAX && last == ATTEMPT_OVERTAKEN; i++) {
        struct stack_plan plan = { .wanted = json_deep_copy(wanted),
                                   .prunes = s.settings.prunes,
                                   .is_deploy = true };
        struct stack_status status;

        last = (replaces ? stack_status_read
                         : stack_status_await_idle)(api, text_at(wanted, "Name"), &status)
                   ? try_deploy(api, &plan, &status, &s, a)
                   : ATTEMPT_FAILED;
        if (last == ATTEMPT_DONE)
            backup_notice_print(plan.wanted, &status);
        stack_status_deinit(&status);
        stack_plan_deinit(&plan);
    }
    return exit_after(last, api, &s) == EXIT_OK;
}

static int run_deploy(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    struct stack_settings settings = { .prunes = args_flag(&in->args, "prune"),
                                       .keeps_failure = args_flag(&in->args, "no-rollback") };
    struct stack_builds builds = { 0 };
    json_auto_t *wanted = NULL, *writers = NULL;
    const struct str_list *empty = args_list(&in->args, "start-empty");
    bool is_deployed;

    if (!read_settings(&in->args, &settings) || !read_policy(&in->args, &builds.policy))
        return EXIT_USAGE;
    if (args_flag(&in->args, "as-compose") && (settings.detaches || settings.keeps_failure)) {
        (void)stack_report("--as-compose cannot be combined with --detach or --no-rollback");
        return EXIT_USAGE;
    }
    wanted = stack_read_wanted(&api, &in->args, &builds, &writers);
    for (size_t i = 0; wanted != NULL && i < empty->count; i++)
        (void)json_array_append_new(spec_array(wanted, "StartEmpty"), json_string(empty->items[i]));
    is_deployed = wanted != NULL && stack_adopt_networks(&api, wanted, /*is_dry=*/false) &&
                  stack_deploy(&api, wanted, &settings, &in->args);
    if (wanted == NULL)
        json_decref(api.logins);
    api.logins = NULL;
    if (!is_deployed)
        stack_convert_resume(&api, writers);
    else
        stack_convert_resume_others(&api, writers, wanted);
    return is_deployed ? EXIT_OK : EXIT_ERROR;
}

static int run_diff(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    struct stack_plan plan = { .prunes = args_flag(&in->args, "prune"),
                               .shows_values = args_flag(&in->args, "show-values") };
    struct stack_builds builds = { .is_dry = true };
    struct stack_status status = { 0 };
    json_auto_t *writers = NULL;
    int result;

    if (!read_policy(&in->args, &builds.policy))
        return EXIT_USAGE;
    plan.wanted = stack_read_wanted(&api, &in->args, &builds, &writers);
    result = plan.wanted != NULL && stack_adopt_networks(&api, plan.wanted, /*is_dry=*/true) &&
                     stack_status_read(&api, text_at(plan.wanted, "Name"), &status) &&
                     show_plan(&api, &plan, &status, &in->args)
                 ? EXIT_OK
                 : EXIT_ERROR;
    if (result == EXIT_OK && !stack_plan_is_empty(&plan) && !stack_check(&api, &plan, &status))
        result = EXIT_ERROR;
    if (result == EXIT_OK && args_flag(&in->args, "exit-code") &&
        (builds.count > 0 || !stack_plan_is_empty(&plan)))
        result = EXIT_DIFFERENT;
    stack_status_deinit(&status);
    stack_plan_deinit(&plan);
    json_decref(api.logins);
    return result;
}

static json_t *fetch_existing(struct stack_api *api, const char *name)
{
    json_t *stack = stack_api_fetch(api, name);

    EACH_FIELD (objects, stack) {
        if (json_object_size(objects.value) > 0)
            return stack;
    }
    if (stack != NULL)
        (void)stack_report("stack %s not found; `shoal stack ls` lists the stacks", name);
    json_decref(stack);
    return NULL;
}

/* A deploy that is done removes the record, so one that exists is newer than the history. */
static json_t *read_target(struct stack_api *api, const char *name,
                           const struct stack_status *status, uint64_t *revision)
{
    json_auto_t *current = fetch_existing(api, name);

    if (current == NULL)
        return NULL;
    if (*revision == 0 && (status->standing.is_partial || !stack_record_exists(current)))
        *revision = status->standing.rollback_to;
    return *revision == 0 ? stack_record_read(current) : stack_revision_read(api, name, *revision);
}

struct rollback {
    uint64_t revision; /* the revision to return to; 0: the previous one */
    /* The rewind that the managers perform along with the rollback, or NULL. */
    const struct rewind_request *rewind;
    bool is_dry;
};

static enum attempt try_rollback(struct stack_api *api, struct stack_plan *plan,
                                 const struct stack_status *status, struct stack_submission *s,
                                 const struct args *a, const struct rollback *r)
{
    plan->wanted = read_target(api, a->positional[0], status, &s->rollback_to);
    if (!show_plan(api, plan, status, a))
        return ATTEMPT_FAILED;
    if (r->is_dry ||
        (stack_plan_is_empty(plan) && !status->standing.is_partial && r->rewind == NULL))
        return ATTEMPT_DONE;
    return hand_over(api, plan, status, s);
}

static bool read_revision(const struct args *a, uint64_t *out)
{
    const char *text = args_text(a, "to", NULL), *end = text;

    return text == NULL || (take_uint(&end, 1, INT64_MAX, out) && *end == '\0') ||
           stack_report("--to %s: must be a revision that `shoal stack history` lists", text);
}

static int roll_back_specs(struct invocation *in, const struct rollback *r)
{
    struct stack_api api = { .client = in->client };
    struct stack_submission s = { .settings.prunes = true,
                                  .is_rollback = true,
                                  .rewind = r->rewind };
    enum attempt last = ATTEMPT_OVERTAKEN;

    if (!read_settings(&in->args, &s.settings))
        return EXIT_USAGE;
    for (int i = 0; i < ATTEMPTS_MAX && last == ATTEMPT_OVERTAKEN; i++) {
        struct stack_plan plan = { .prunes = true,
                                   .is_rollback = true,
                                   .shows_values = args_flag(&in->args, "show-values") };
        struct stack_status status;

        s.rollback_to = r->revision;
        last = stack_status_read(&api, in->args.positional[0], &status)
                   ? try_rollback(&api, &plan, &status, &s, &in->args, r)
                   : ATTEMPT_FAILED;
        stack_status_deinit(&status);
        stack_plan_deinit(&plan);
    }
    return exit_after(last, &api, &s);
}

static int roll_back_with_data(struct invocation *in, const struct stack_status *status,
                               uint64_t asked, struct rewind_plan *plan)
{
    const struct rollback_aim aim = rollback_aim_find(&status->stack, &status->standing, asked);
    const struct path undo = path_of("stack rewind %.300s", in->args.positional[0]);
    struct rollback specs = { .revision = aim.revision, .is_dry = true };
    int result;

    if (!rewind_plan_add_stack(in, plan, in->args.positional[0]))
        return EXIT_ERROR;
    if (aim.time == 0) {
        (void)stack_report(
            "cannot roll back the data, because no point was saved before the deploy that you are "
            "undoing. Run `shoal stack rollback` without --with-data. Then rewind the data to a "
            "time of your choice with `shoal stack rewind STACK --to TIME`");
        return EXIT_ERROR;
    }
    if (!rewind_plan_aim_at_mark(in, plan, aim.time))
        return EXIT_ERROR;
    if (!aim.has_specs && (result = roll_back_specs(in, &specs)) != EXIT_OK)
        return result;
    rewind_plan_print(in, plan);
    if (args_flag(&in->args, "dry-run"))
        return EXIT_OK;
    if (!prompt_confirm(in, "Roll back the services and rewind their data?"))
        return EXIT_ERROR;
    specs.is_dry = false;
    if (aim.has_specs)
        return rewind_plan_run(in, plan, undo.text);
    specs.rewind = &plan->request;
    result = roll_back_specs(in, &specs);
    if (result != EXIT_OK)
        return result;
    rewind_print_done(undo.text);
    rewind_plan_await_tasks(in, plan);
    return EXIT_OK;
}

static int run_rollback(struct invocation *in)
{
    struct rewind_plan plan = { 0 };
    struct stack_status status;
    uint64_t asked = 0;
    int result;

    if (!read_revision(&in->args, &asked))
        return EXIT_USAGE;
    if (!args_flag(&in->args, "with-data"))
        return roll_back_specs(
            in, &(struct rollback){ .revision = asked, .is_dry = args_flag(&in->args, "dry-run") });
    if (args_flag(&in->args, "detach")) {
        (void)stack_report("--with-data cannot be combined with --detach");
        return EXIT_USAGE;
    }
    result = stack_status_read(&(struct stack_api){ .client = in->client }, in->args.positional[0],
                               &status)
                 ? roll_back_with_data(in, &status, asked, &plan)
                 : EXIT_ERROR;
    stack_status_deinit(&status);
    rewind_plan_deinit(&plan);
    return result;
}

static void warn_of_unkept(struct stack_api *api, const char *name)
{
    struct stack_status status;
    const struct str_list *unkept = &status.support.unkept_services;

    if (stack_status_read(api, name, &status) && unkept->count > 0)
        (void)stack_report(
            "warning: stack %s is being removed, but its definition is too large to save in full. "
            "If "
            "you clone the stack later, `shoal stack clone` cannot recreate the latest version of "
            "%zu of its services, including service %s",
            name, unkept->count, unkept->items[0]);
    stack_status_deinit(&status);
}

/* First, or a deploy would go on creating services. */
static bool forget(struct stack_api *api, const char *name)
{
    struct stack_status status;
    const bool is_read = stack_status_read(api, name, &status),
               has_history = stack_status_last(&status) != 0;
    int code;

    stack_status_deinit(&status);
    if (!has_history)
        return is_read;
    code = stack_api_try(api, "DELETE", "stacks", name, "", NULL, NULL);
    if (code != HTTP_NOT_FOUND && !stack_api_check(api, code, name))
        return false;
    warn_of_unkept(api, name);
    return true;
}

/* Returns what the stack had, or NULL if not all of it is gone. The caller owns it. */
static json_t *remove_all(struct stack_api *api, const char *name)
{
    json_auto_t *stack = forget(api, name) ? fetch_existing(api, name) : NULL;
    bool is_gone = true;

    EACH_FIELD (objects, stack) { /* services come first */
        EACH_FIELD (m, objects.value)
            is_gone &= stack_api_remove(api, objects.key, m.key);
    }
    return is_gone ? json_incref(stack) : NULL;
}

bool stack_remove(struct stack_api *api, const char *name)
{
    json_auto_t *removed = remove_all(api, name);

    return removed != NULL;
}

static int run_remove(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        json_auto_t *removed = remove_all(&api, in->args.positional[i]);

        if (removed == NULL) {
            result = EXIT_ERROR;
            continue;
        }
        (void)puts(in->args.positional[i]);
        way_out_print_volumes(&api, at(removed, "services"));
        backup_notice_print_end(in->args.positional[i], removed);
    }
    return result;
}

/* --- Lists */

static void add_stack(struct listing *t, const char *name,
                      const struct counted_service_list *services)
{
    unsigned long long count = 0, running = 0, desired = 0;

    for (size_t i = 0; i < services->count; i++) {
        const struct counted_service *s = &services->items[i];

        if (strcmp(stack_of(&s->spec), name) != 0)
            continue;
        count++;
        if (service_is_job(&s->spec))
            continue;
        running += s->tasks.running;
        desired += s->tasks.desired;
    }
    listing_add(t, name);
    listing_addf(t, "%llu", count);
    listing_addf(t, "%llu/%llu", running, desired);
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "SERVICES", "TASKS", NULL };
    struct stack_api api = { .client = in->client };
    json_auto_t *json =
        stack_api_filter(&api, "services", json_pack("{s:[s]}", "label", STACK_LABEL));
    struct str_map names = { 0 }; /* sorted */
    struct counted_services services;
    bool is_good = answer_read(&counted_services_type, json, &services);
    struct listing t;

    for (size_t i = 0; i < services.list.count; i++)
        if (str_map_set(&names, stack_of(&services.list.items[i].spec), "") < 0)
            is_good = stack_report("out of memory");
    listing_init(&t, titles);
    for (size_t i = 0; i < names.count; i++)
        add_stack(&t, names.items[i].key, &services.list);
    if (is_good)
        listing_print(&t, format_of(in));
    listing_deinit(&t);
    str_map_clear(&names);
    fields_deinit(&counted_services_type, &services);
    return is_good ? EXIT_OK : EXIT_ERROR;
}

static void add_revision(struct listing *t, const struct stack_revision *r)
{
    char when[64];

    listing_addf(t, "%llu", (unsigned long long)r->number);
    listing_add(t, ago(exact_time(r->made_at).text, when, sizeof(when)));
    listing_add(t, r->author);
    if (r->source != 0)
        listing_addf(t, "rollback to %llu", (unsigned long long)r->source);
    else
        listing_add(t, answer_text(&stack_cause_names, (int)r->cause));
    listing_add(t, r->protection != STACK_PROTECTION_SETTLED
                       ? answer_text(&stack_protection_names, (int)r->protection)
                       : answer_text(&outcome_state_names, (int)r->state));
    listing_add(t, r->reason);
}

static int print_history(struct invocation *in, struct stack_api *api,
                         const struct stack_status *status)
{
    static const char *const titles[] = { "REVISION", "CREATED", "AUTHOR", "CAUSE",
                                          "OUTCOME",  "REASON",  NULL };
    json_auto_t *current = NULL;
    struct listing t;

    if (stack_status_last(status) == 0) {
        current = fetch_existing(api, in->args.positional[0]);
        if (current == NULL)
            return EXIT_ERROR;
    }
    listing_init(&t, titles);
    for (size_t i = 0; i < status->stack.revisions.count; i++)
        add_revision(&t, &status->stack.revisions.items[i]);
    return print_listing(in, &t);
}

static int run_history(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    struct stack_status status;
    const int result = stack_status_read(&api, in->args.positional[0], &status)
                           ? print_history(in, &api, &status)
                           : EXIT_ERROR;

    stack_status_deinit(&status);
    return result;
}

static json_t *fetch_services(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    json_t *services = stack_api_list(&api, "services", in->args.positional[0]);

    if (services == NULL || json_array_size(services) > 0)
        return services;
    (void)stack_report("stack %s not found; `shoal stack ls` lists the stacks",
                       in->args.positional[0]);
    json_decref(services);
    return NULL;
}

static int run_services(struct invocation *in)
{
    return service_listing_print(in, fetch_services(in));
}

static int run_tasks(struct invocation *in)
{
    json_auto_t *json = fetch_services(in);
    struct str_list ids = { 0 };
    struct service_rows services;
    bool is_good = answer_read(&service_rows_type, json, &services);

    for (size_t i = 0; i < services.list.count; i++)
        if (str_list_append(&ids, services.list.items[i].id.text) < 0)
            is_good = stack_report("out of memory");
    fields_deinit(&service_rows_type, &services);
    is_good = is_good && service_listing_print_tasks(in, ids.items, ids.count) == EXIT_OK;
    str_list_clear(&ids);
    return is_good ? EXIT_OK : EXIT_ERROR;
}

static int run_logs(struct invocation *in)
{
    return logs_run(in, "/stacks");
}

const struct command stack_commands[] = {
    { .name = "stack deploy",
      .usage = "[STACK]",
      .help = "build, and create or update a stack from compose files",
      .options = deploy_options,
      .max_args = 1,
      .run = run_deploy },
    { .name = "stack import",
      .usage = "[PROJECT]",
      .help = "turn a project that Docker Compose runs on this node's machine into a stack, with "
              "its data",
      .options = stack_import_options,
      .max_args = 1,
      .run = stack_import_run },
    { .name = "stack diff",
      .usage = "[STACK]",
      .help = "show what a deploy would change",
      .options = diff_options,
      .max_args = 1,
      .run = run_diff },
    { .name = "stack ls", .help = "list the stacks", .options = list_options, .run = run_list },
    { .name = "stack services",
      .usage = "STACK",
      .help = "list the services of a stack",
      .options = list_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_services },
    { .name = "stack ps",
      .usage = "STACK",
      .help = "list the tasks of a stack",
      .options = task_list_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_tasks },
    { .name = "stack logs",
      .usage = "STACK",
      .help = "show the logs of all services of a stack",
      .options = logs_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_logs },
    { .name = "stack history",
      .usage = "STACK",
      .help = "list the last revisions of a stack, and how they ended",
      .options = list_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_history },
    { .name = "stack rollback",
      .usage = "STACK",
      .help = "revert a stack to its state before the last deploy",
      .options = rollback_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_rollback },
    { .name = "stack rm",
      .usage = "STACK..",
      .help = "remove stacks, but not their volumes",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    COMMANDS_END,
};
