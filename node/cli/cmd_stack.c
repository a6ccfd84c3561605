/* The commands of stacks: files become a wanted stack, which is planned, shown, recorded and applied. */
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/time/time_text.h"
#include "node/cli/commands.h"
#include "node/cli/service_listing.h"
#include "node/cli/spec/text_file.h"
#include "node/stack/file/file.h"
#include "node/stack/plan/apply.h"
#include "node/stack/plan/record.h"

#define EXIT_DIFFERENT 3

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
      .help =
          "time after which a service without progress has failed (default 10m; 0s = no limit)" },
    OPTIONS_END,
};
static const struct option_def deploy_options[] = {
    { .include = file_options },
    { .include = pace_options },
    { .name = "no-rollback",
      .kind = OPTION_FLAG,
      .help = "leave the stack as it is after a failure, for example to read its logs" },
    OPTIONS_END,
};
static const struct option_def diff_options[] = {
    { .include = file_options },
    { .name = "exit-code", .kind = OPTION_FLAG, .help = "exit with status 3 if there are changes" },
    OPTIONS_END,
};
static const struct option_def rollback_options[] = {
    { .include = pace_options },
    { .include = login_options },
    { .name = "dry-run", .kind = OPTION_FLAG, .help = "only show the changes" },
    OPTIONS_END,
};

/* --- Files */

static int read_text(void *ctx, const char *path, struct buf *out)
{
    enum text_encoding encoding = TEXT_UTF8;
    int rc = text_file_read(strcmp(path, "-") == 0 ? "/dev/stdin" : path, out, &encoding);

    (void)ctx;
    if (rc == 0 && encoding == TEXT_WINDOWS_1252)
        (void)stack_report("warning: %s is not UTF-8; it is read as Windows-1252", path);
    return rc;
}

static int read_bytes(void *ctx, const char *path, struct buf *out)
{
    (void)ctx;
    return file_read(AT_FDCWD, path, out);
}

static void warn(void *ctx, const char *text)
{
    (void)ctx;
    (void)stack_report("warning: %s", text);
}

static json_t *read_files(const struct args *a)
{
    static const char *const usual[] = { "compose.yaml", "compose.yml", "docker-compose.yaml",
                                         "docker-compose.yml" };
    char dir[PATH_MAX];
    const struct compose_host host = { .dir = getcwd(dir, sizeof(dir)),
                                       .read_text = read_text,
                                       .read_bytes = read_bytes,
                                       .warn = warn };
    struct compose_request request = { .name = a->count > 0 ? a->positional[0] : NULL,
                                       .files = *args_list(a, "compose-file"),
                                       .env_files = *args_list(a, "env-file"),
                                       .profiles = *args_list(a, "profile"),
                                       .environment = environ };

    for (size_t i = 0; i < ARRAY_LEN(usual) && request.files.count == 0; i++)
        if (access(usual[i], F_OK) == 0)
            request.files = (struct str_list){ .items = unconst(&usual[i]), .count = 1 };
    if (host.dir == NULL)
        (void)stack_report("cannot find the working directory; change to one that exists");
    else if (request.files.count == 0)
        (void)stack_report("no compose.yaml in this directory; name a file with -c");
    else
        return stack_file_read(&host, &request);
    return NULL;
}

/* --- Changes */

static bool read_pace(const struct args *a, struct stack_pace *pace)
{
    const char *text = args_text(a, "timeout", "10m");
    int64_t ns;

    if (duration_parse(slice_of_str(text), &ns) < 0 || ns < 0)
        return stack_report("--timeout %s: must be a length of time, such as 90s or 10m", text);
    pace->timeout_ns = (mono_ns)ns;
    pace->detaches = args_flag(a, "detach");
    return true;
}

static bool show_plan(struct stack_api *api, struct stack_plan *plan, const struct args *a)
{
    if (plan->wanted == NULL)
        return false;
    if (args_flag(a, "with-registry-auth") && !stack_api_read_logins(api, plan->wanted))
        return false;
    if (!stack_plan_make(api, plan))
        return false;
    stack_plan_print(plan);
    return true;
}

/* The record comes first, so that a deploy that is interrupted can be rolled back too. */
static bool deploy(struct stack_api *api, const struct stack_plan *plan,
                   const struct stack_pace *pace, const struct args *a)
{
    const char *name = text_at(plan->wanted, "Name");
    bool is_new = json_object_size(at(plan->current, "services")) == 0;

    if (!stack_record_write(api, plan))
        return false;
    if (stack_apply(api, plan, pace)) {
        stack_apply_clean(api, plan);
        return true;
    }
    if (!args_flag(a, "no-rollback")) {
        (void)puts("rolling back");
        if (stack_apply_undo(api, plan, *pace))
            return stack_report(
                "stack %s was rolled back; --no-rollback keeps a failed deploy and its logs", name);
    }
    return stack_report("stack %s is deployed in part; deploy again, or run `shoal stack %s %s`",
                        name, is_new ? "rm" : "rollback", name);
}

static int run_deploy(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    struct stack_plan plan = { .prunes = args_flag(&in->args, "prune") };
    struct stack_pace pace = { 0 };
    bool is_good;

    if (!read_pace(&in->args, &pace))
        return EXIT_USAGE;
    plan.wanted = read_files(&in->args);
    is_good = show_plan(&api, &plan, &in->args) &&
              (stack_plan_is_empty(&plan) || deploy(&api, &plan, &pace, &in->args));
    stack_plan_deinit(&plan);
    json_decref(api.logins);
    return is_good ? EXIT_OK : EXIT_ERROR;
}

static int run_diff(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    struct stack_plan plan = { .wanted = read_files(&in->args),
                               .prunes = args_flag(&in->args, "prune") };
    int result = show_plan(&api, &plan, &in->args) ? EXIT_OK : EXIT_ERROR;

    if (result == EXIT_OK && args_flag(&in->args, "exit-code") && !stack_plan_is_empty(&plan))
        result = EXIT_DIFFERENT;
    stack_plan_deinit(&plan);
    json_decref(api.logins);
    return result;
}

static json_t *fetch_existing(struct stack_api *api, const char *name)
{
    json_t *stack = stack_api_fetch(api, name);

    EACH_MEMBER (objects, stack) {
        if (json_object_size(objects.value) > 0)
            return stack;
    }
    if (stack != NULL)
        (void)stack_report("stack %s not found; `shoal stack ls` lists the stacks", name);
    json_decref(stack);
    return NULL;
}

/* The record comes last, so that a rollback that is interrupted can be repeated. */
static int run_rollback(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    struct stack_plan plan = { .prunes = true };
    struct stack_pace pace = { .restores = true };
    json_auto_t *current = NULL;
    bool is_good;

    if (!read_pace(&in->args, &pace))
        return EXIT_USAGE;
    current = fetch_existing(&api, in->args.positional[0]);
    plan.wanted = current == NULL ? NULL : stack_record_read(current);
    is_good = show_plan(&api, &plan, &in->args);
    if (is_good && !stack_plan_is_empty(&plan) && !args_flag(&in->args, "dry-run")) {
        is_good = stack_apply(&api, &plan, &pace) && stack_record_write(&api, &plan);
        if (is_good)
            stack_apply_clean(&api, &plan);
    }
    stack_plan_deinit(&plan);
    json_decref(api.logins);
    return is_good ? EXIT_OK : EXIT_ERROR;
}

static int run_remove(struct invocation *in)
{
    struct stack_api api = { .client = in->client };
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        json_auto_t *stack = fetch_existing(&api, in->args.positional[i]);
        bool is_gone = stack != NULL;

        EACH_MEMBER (objects, stack) { /* services come first */
            EACH_MEMBER (m, objects.value)
                is_gone &= stack_api_remove(&api, objects.key, m.key);
        }
        if (is_gone)
            (void)puts(in->args.positional[i]);
        else
            result = EXIT_ERROR;
    }
    return result;
}

/* --- Lists */

static void add_stack(struct listing *t, const char *name, const json_t *services)
{
    long long count = 0, running = 0, desired = 0;

    EACH_ITEM (s, services) {
        if (strcmp(stack_label(at(s.value, "Spec"), STACK_LABEL), name) != 0)
            continue;
        count++;
        if (stack_is_job(at(s.value, "Spec")))
            continue;
        running += number_at(s.value, "ServiceStatus.RunningTasks");
        desired += number_at(s.value, "ServiceStatus.DesiredTasks");
    }
    listing_add(t, name);
    listing_addf(t, "%lld", count);
    listing_addf(t, "%lld/%lld", running, desired);
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "SERVICES", "TASKS", NULL };
    struct stack_api api = { .client = in->client };
    json_auto_t *services =
        stack_api_filter(&api, "services", json_pack("{s:[s]}", "label", STACK_LABEL));
    struct str_map names = { 0 }; /* sorted */
    bool is_good = services != NULL;
    struct listing t;

    EACH_ITEM (s, services) {
        if (str_map_set(&names, stack_label(at(s.value, "Spec"), STACK_LABEL), "") < 0)
            is_good = stack_report("out of memory");
    }
    listing_init(&t, titles);
    for (size_t i = 0; i < names.count; i++)
        add_stack(&t, names.items[i].key, services);
    if (is_good)
        listing_print(&t, format_of(in));
    listing_deinit(&t);
    str_map_clear(&names);
    return is_good ? EXIT_OK : EXIT_ERROR;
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
    json_auto_t *services = fetch_services(in);
    struct str_list ids = { 0 };
    bool is_good = services != NULL;

    EACH_ITEM (s, services) {
        if (str_list_append(&ids, text_at(s.value, "ID")) < 0)
            is_good = stack_report("out of memory");
    }
    is_good = is_good && service_listing_print_tasks(in, ids.items, ids.count) == EXIT_OK;
    str_list_clear(&ids);
    return is_good ? EXIT_OK : EXIT_ERROR;
}

const struct command stack_commands[] = {
    { .name = "stack deploy",
      .usage = "[STACK]",
      .help = "create or update a stack from compose files",
      .options = deploy_options,
      .max_args = 1,
      .run = run_deploy },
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
      .options = list_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_tasks },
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
