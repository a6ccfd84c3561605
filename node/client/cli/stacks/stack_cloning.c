/* Asks the managers to clone a stack, and follows the clone's deploy. */
#include "node/client/cli/stacks/stack_cloning.h"

#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/stacks/rewind.h"
#include "node/client/stack/plan/deploy.h"
#include "node/shared/object/stack_clone.h"

static void print_copy(const char *volume, const char *source, wall_ns time)
{
    printable_printf(stdout, "volume %s gets the files of %s from %s\n", volume, source,
                     moment_show_exactly(time).text);
    (void)fflush(stdout);
}

static void print_answer(const struct clone_answer *a, wall_ns time)
{
    for (size_t i = 0; i < a->warnings.count; i++)
        (void)stack_report("warning: %s", a->warnings.items[i]);
    for (size_t i = 0; i < a->volumes.count; i++)
        print_copy(a->volumes.items[i].key, a->volumes.items[i].value, time);
    for (size_t i = 0; i < a->networks.count; i++)
        printable_printf(stdout, "+ network %s\n", a->networks.items[i]);
    for (size_t i = 0; i < a->services.count; i++)
        printable_printf(stdout, "+ service %s\n", a->services.items[i]);
}

/* Returns as stack_api_try(). */
static int ask(struct stack_api *api, const struct stack_clone *c, wall_ns time, json_t **out)
{
    struct stack_submission s = { 0 };
    json_auto_t *body = NULL;

    stack_submission_name(&s);
    if (fields_to_json(&clone_request_type,
                       &(struct clone_request){ unconst(c->from), time, c->keeps_egress,
                                                c->keeps_schedules, s.token },
                       FIELDS_JSON_PLAIN, &body) == 0)
        return stack_api_try(api, "POST", "stacks", c->to, "/clone", body, out);
    (void)stack_report("out of memory");
    return -1;
}

static bool make_clone(struct invocation *in, const struct stack_clone *c,
                       const struct rewind_plan *plan)
{
    const wall_ns time = plan->request.targets.items[0].time;
    struct stack_api api = { .client = in->client };
    struct clone_answer answer = { 0 };
    json_auto_t *json = NULL;
    bool is_good = stack_api_check(&api, ask(&api, c, time, &json), c->to) &&
                   answer_read(&clone_answer_type, json, &answer);

    print_answer(&answer, plan->name);
    is_good =
        is_good && stack_follow(&api, c->to, answer.revision, &(struct stack_submission){ 0 });
    fields_deinit(&clone_answer_type, &answer);
    return is_good;
}

int stack_clone_run(struct invocation *in)
{
    const struct stack_clone c = { .from = in->args.positional[0],
                                   .to = in->args.positional[1],
                                   .keeps_egress = args_flag(&in->args, "egress"),
                                   .keeps_schedules = args_flag(&in->args, "schedules") };
    struct rewind_plan plan = { 0 };
    wall_ns time;
    bool is_good;

    if (!moment_of_option(&in->args, "at", &time))
        return EXIT_USAGE;
    is_good = rewind_plan_add_stack(in, &plan, c.from) && rewind_plan_aim(in, &plan, time) &&
              make_clone(in, &c, &plan);
    rewind_plan_deinit(&plan);
    return is_good ? EXIT_OK : EXIT_ERROR;
}
