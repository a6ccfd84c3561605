/* Asks the managers to clone a stack, and follows the clone's deploy. If a manager or a volume's
 * node is older than 0.15.0, the client copies the volumes and deploys the clone itself. */
#include "node/client/cli/stacks/stack_cloning.h"

#include <string.h>

#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/stacks/rewind.h"
#include "node/client/cli/stacks/stack_steps.h"
#include "node/client/stack/file/clone.h"
#include "node/client/stack/plan/deploy.h"

#define DEPLOY_TIMEOUT_NS (600 * (int64_t)NS_PER_S)

static void print_copy(const char *volume, const char *source, wall_ns time)
{
    printable_printf(stdout, "volume %s gets the files of %s from %s\n", volume, source,
                     moment_show_exactly(time).text);
    (void)fflush(stdout);
}

/* --- With older nodes */

/* Returns the specs that the stack had at `time`. The caller owns the result. The specs come from
 * the first of these sources that exists:
 *   - the last successful deploy at or before `time`
 *   - the oldest successful deploy in the history
 *   - the stack as it runs now */
static json_t *read_specs(struct stack_api *api, const char *stack,
                          const struct stack_status *status, wall_ns time)
{
    uint64_t chosen = 0;

    for (size_t i = 0; i < status->stack.revisions.count; i++) {
        const struct stack_revision *r = &status->stack.revisions.items[i];

        if (r->state == OUTCOME_DONE && (chosen == 0 || r->ended_at <= time))
            chosen = r->number;
    }
    if (chosen != 0)
        (void)stack_report(
            "warning: the clone's services are copied from revision %llu of the "
            "stack, and lack any later changes made by `shoal service update`. "
            "To include such changes in a clone, upgrade all nodes to Shoal 0.15.0 or later",
            (unsigned long long)chosen);
    return chosen == 0 ? stack_api_fetch(api, stack) : stack_revision_read(api, stack, chosen);
}

static bool check_stack_is_new(struct stack_api *api, const char *name)
{
    json_auto_t *services = stack_api_list(api, "services", name);

    return services != NULL &&
           (json_array_size(services) == 0 ||
            stack_report("stack %s exists; remove it and its volumes, or choose another name",
                         name));
}

static bool has_volume(const struct volume_rows *rows, const char *name)
{
    for (size_t i = 0; i < rows->list.count; i++)
        if (strcmp(rows->list.items[i].name, name) == 0)
            return true;
    return false;
}

/* Checks that the clone's volume names are all unused.
 *
 * The check includes volumes that are not copied because they have no rewind points. Such a volume
 * should start empty in the clone. If its name were taken, for example by a volume of an earlier
 * clone, the new clone would mount that old data. */
static bool check_volumes_are_new(struct invocation *in, const struct stack_clone *c)
{
    const size_t len = strlen(c->from);
    struct volume_rows rows;
    bool is_good = get_volume_rows(in, &rows);

    for (size_t i = 0; i < rows.list.count; i++) {
        const struct str_list *users = &rows.list.items[i].services;
        const struct clone_name name = stack_clone_name(c, rows.list.items[i].name);

        for (size_t k = 0; is_good && k < users->count; k++)
            if (strncmp(users->items[k], c->from, len) == 0 && users->items[k][len] == '_' &&
                has_volume(&rows, name.text))
                is_good =
                    stack_report("volume %s exists; remove it with `shoal volume rm`, or choose "
                                 "another name for the clone",
                                 name.text);
    }
    fields_deinit(&volume_rows_type, &rows);
    return is_good;
}

/* Checks whether the managers know of the clone's new volume yet. The deploy must wait until they
 * do. Otherwise they could schedule a task on another node, where it would get an empty volume. */
static int look_for_volume(struct waiter *w)
{
    json_auto_t *json = wait_get(w, "/cluster/volumes");
    struct volume_rows rows;
    const int result = !answer_read(&volume_rows_type, json, &rows) ? EXIT_ERROR
                       : has_volume(&rows, w->ctx)                  ? EXIT_OK
                                                                    : WAIT_AGAIN;

    fields_deinit(&volume_rows_type, &rows);
    return result;
}

static bool copy_volume(struct invocation *in, const struct stack_clone *c,
                        const struct rewind_target *t, wall_ns shown)
{
    struct clone_name name = stack_clone_name(c, t->volume);

    print_copy(name.text, t->volume, shown);
    return exit_of(call(in, "POST", NULL, NULL, "/cluster/volumes/%s/points/copy?time=%s&as=%s",
                        in_url(in, t->volume).text, exact_time(t->time).text,
                        in_url(in, name.text).text)) == EXIT_OK &&
           wait_without_id(&(struct waiter){
               .client = in->client, .look = look_for_volume, .ctx = name.text }) == EXIT_OK;
}

static bool clone_by_client(struct invocation *in, const struct stack_clone *c,
                            const struct stack_status *status, const struct rewind_plan *plan)
{
    struct stack_api api = { .client = in->client };
    json_auto_t *specs =
        check_stack_is_new(&api, c->to) && check_volumes_are_new(in, c)
            ? read_specs(&api, c->from, status, plan->request.targets.items[0].time)
            : NULL;
    json_auto_t *clone = specs == NULL ? NULL : stack_clone(c, specs);
    bool is_good = clone != NULL;

    for (size_t i = 0; i < plan->unchanged.count && is_good; i++)
        (void)stack_report("warning: %s, so its clone starts empty", plan->unchanged.items[i]);
    for (size_t i = 0; i < plan->request.targets.count && is_good; i++)
        is_good = copy_volume(in, c, &plan->request.targets.items[i], plan->name);
    return is_good && stack_deploy(&api, clone,
                                   &(struct stack_settings){ .keeps_failure = true,
                                                             .timeout = DEPLOY_TIMEOUT_NS },
                                   NULL);
}

/* --- By the managers */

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
    struct stack_status status;
    json_auto_t *json = NULL;
    bool is_good = stack_status_read(&api, c->from, &status);
    const int code =
        is_good && status.support.pins_points ? ask(&api, c, time, &json) : HTTP_NOT_IMPLEMENTED;

    if (code == HTTP_NOT_IMPLEMENTED) {
        is_good = is_good && clone_by_client(in, c, &status, plan);
    } else {
        is_good =
            stack_api_check(&api, code, c->to) && answer_read(&clone_answer_type, json, &answer);
        print_answer(&answer, plan->name);
        is_good =
            is_good && stack_follow(&api, c->to, answer.revision, &(struct stack_submission){ 0 });
    }
    fields_deinit(&clone_answer_type, &answer);
    stack_status_deinit(&status);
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
