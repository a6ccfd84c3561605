/* Chooses the target time of a volume rewind, prints the plan, and starts the rewind. */
#include "node/client/cli/stacks/rewind.h"

#include <stdlib.h>
#include <string.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/plan/api.h"
#include "node/client/stack/plan/deploy.h"
#include "node/client/stack/plan/point_rows.h"
#include "node/client/stack/plan/rewind_rules.h"

#define SLIP_NS (60 * POINTS_INTERVAL_NS)

void rewind_plan_deinit(struct rewind_plan *plan)
{
    fields_deinit(&rewind_request_type, &plan->request);
    str_list_clear(&plan->unchanged);
}

/* Checks a time that the user gave without a date. Suppose that it is now 14:00:
 *   - "13:00" means today, and is accepted.
 *   - "14:05" is refused. A time up to SLIP_NS ahead probably comes from a typo or a fast clock.
 *   - "20:00" means yesterday, and is accepted with a warning. */
static bool check_day(const char *option, const char *text, wall_ns time, wall_ns now)
{
    const struct moment_text shown = moment_show(time);
    wall_ns next;

    if (moment_read(text, now + SLIP_NS, &next) && next > now)
        return stack_report("--%s %s: that time is in the future (it is now %s); if you mean the "
                            "day before, use --%s \"%s\"",
                            option, text, moment_show(now).text, option, shown.text);
    if (strncmp(shown.text, moment_show(now).text, strlen("2026-12-31")) != 0)
        (void)stack_report("warning: --%s %s means yesterday, %s", option, text, shown.text);
    return true;
}

bool moment_of_option(const struct args *a, const char *option, wall_ns *out)
{
    const char *text = args_text(a, option, "0s");
    const wall_ns now = clock_wall_exact();

    if (!moment_read(text, now, out))
        return stack_report("--%s %s: must be " MOMENT_FORMS, option, text);
    if (moment_is_time_of_day(text))
        return check_day(option, text, *out, now);
    return *out <= now + POINTS_INTERVAL_NS ||
           stack_report("--%s %s: %s lies in the future", option, text, moment_show(*out).text);
}

static bool fetch_past(struct invocation *in, const char *volume, struct point_spans *spans,
                       struct volume_points *points)
{
    json_auto_t *answer = get_json(in, "/cluster/volumes/%s/points", in_url(in, volume).text);
    struct volume v = { 0 };
    const bool is_good = answer_read(&point_spans_type, answer, spans) && get_claim(in, volume, &v);

    if (is_good && v.mirror != NULL) {
        *points = v.mirror->points;
        v.mirror->points = (struct volume_points){ 0 };
        /* `holder_lacks_past` says that the volume's node is missing older rewind points. This file
         * takes it to mean that the node is fetching them from the mirror. That is impossible while
         * the mirror is disconnected, so clear the flag in that case. */
        points->holder_lacks_past = points->holder_lacks_past && v.mirror->of_holder.is_connected;
    }
    fields_deinit(&volume_type, &v);
    return is_good;
}

bool pasts_fetch(struct invocation *in, const struct rewind_plan *plan, struct pasts *out)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    *out = (struct pasts){ .spans = calloc(targets->count, sizeof(*out->spans)),
                           .points = calloc(targets->count, sizeof(*out->points)) };
    if (out->spans == NULL || out->points == NULL) {
        (void)stack_report("out of memory");
        return false;
    }
    out->count = targets->count;
    for (size_t i = 0; i < out->count; i++)
        if (!fetch_past(in, targets->items[i].volume, &out->spans[i], &out->points[i]))
            return false;
    return true;
}

void pasts_deinit(struct pasts *all)
{
    for (size_t i = 0; i < all->count; i++) {
        fields_deinit(&point_spans_type, &all->spans[i]);
        fields_deinit(&volume_points_type, &all->points[i]);
    }
    free(all->spans);
    free(all->points);
}

/* --- Volumes */

bool rewind_plan_add(struct rewind_plan *plan, const char *volume)
{
    struct rewind_target *t = LIST_ADD(&plan->request.targets);

    return (t != NULL && str_set(&t->volume, volume) == 0) || stack_report("out of memory");
}

static bool note_unchanged(struct rewind_plan *plan, const char *volume, const char *reason)
{
    return str_list_append(&plan->unchanged, path_of("volume %.300s %s", volume, reason).text) ==
               0 ||
           stack_report("out of memory");
}

static bool leave_out(struct rewind_plan *plan, size_t index, const char *reason)
{
    struct rewind_target_list *targets = &plan->request.targets;
    struct rewind_target *t = &targets->items[index];

    if (!note_unchanged(plan, t->volume, reason))
        return false;
    fields_deinit(&rewind_target_type, t);
    memmove(t, t + 1, (--targets->count - index) * sizeof(*t));
    return true;
}

static bool has_name(const struct str_list *names, const char *name)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->items[i], name) == 0)
            return true;
    return false;
}

/* Returns whether a service of the stack uses the volume, and warns if other services do too. */
static bool is_of_stack(const struct volume_row *row, const struct str_list *services)
{
    const char *other = NULL;
    bool is_used = false;

    for (size_t i = 0; i < row->services.count; i++) {
        if (has_name(services, row->services.items[i]))
            is_used = true;
        else
            other = row->services.items[i];
    }
    if (is_used && other != NULL)
        (void)stack_report(
            "warning: volume %s has also been used by service %s, which is not part of this stack",
            row->name, other);
    return is_used;
}

/* Lists the names of a stack's services. For a removed stack, lists the services that it last had.
 * The caller owns *out. */
static bool name_services(struct invocation *in, const char *stack, struct str_list *out)
{
    struct stack_api api = { .client = in->client };
    struct stack_status status = { 0 };
    struct service_rows all;
    bool is_good = stack_services_read(&api, stack, &all);

    if (is_good && all.list.count == 0)
        is_good = stack_status_read(&api, stack, &status);
    *out = status.support.former_services;
    status.support.former_services = (struct str_list){ 0 };
    for (size_t i = 0; is_good && i < all.list.count; i++)
        is_good =
            str_list_append(out, all.list.items[i].spec.name) == 0 || stack_report("out of memory");
    fields_deinit(&service_rows_type, &all);
    stack_status_deinit(&status);
    return is_good &&
           (out->count > 0 ||
            stack_report("stack %s not found; `shoal stack ls` lists the stacks", stack));
}

bool rewind_plan_add_stack(struct invocation *in, struct rewind_plan *plan, const char *stack)
{
    struct volume_rows rows = { 0 };
    struct str_list services;
    bool is_good = name_services(in, stack, &services) && get_volume_rows(in, &rows);

    for (size_t i = 0; is_good && i < rows.list.count; i++) {
        const struct volume_row *row = &rows.list.items[i];

        if (is_of_stack(row, &services))
            is_good = row->keeps_points ? rewind_plan_add(plan, row->name)
                                        : note_unchanged(plan, row->name, "keeps no points");
    }
    fields_deinit(&volume_rows_type, &rows);
    str_list_clear(&services);
    return is_good &&
           (plan->request.targets.count > 0 ||
            stack_report(
                "no volume of stack %s keeps points (saved past states). To start saving points, "
                "add `x-shoal: {survive: true}` to the Compose file and deploy the stack again",
                stack));
}

/* --- Times */

static bool report_fetching(const char *volume, wall_ns time)
{
    return stack_report("the data of volume %s as of %s is not available yet, because the volume's "
                        "node is still copying older points from the mirror. Try again later",
                        volume, moment_show(time).text);
}

static bool report_no_point(const struct rewind_target_list *targets, const struct pasts *pasts,
                            wall_ns time)
{
    const struct point_spans *all = pasts->spans;

    for (size_t i = 0; i < targets->count; i++) {
        if (pasts->points[i].holder_lacks_past && points_common_time(&all[i], 1, time) != time)
            return report_fetching(targets->items[i].volume, time);
        if (all[i].spans.count == 0)
            return stack_report("volume %s has no points; `shoal volume status` may say why",
                                targets->items[i].volume);
        if (points_common_time(&all[i], 1, time) == 0)
            return stack_report("volume %s can go back only to %s; choose a later time",
                                targets->items[i].volume,
                                moment_show(all[i].spans.items[0].since + (wall_ns)NS_PER_S).text);
    }
    return stack_report(
        "there is no time at or before %s for which every volume has a saved point. All volumes "
        "must be rewound to the same time, so choose a later one",
        moment_show(time).text);
}

struct claim_times {
    wall_ns created_at, undo_to, present;
    struct last_rewind last;
};

static bool fetch_times(struct invocation *in, const char *volume, struct claim_times *out)
{
    struct volume v;
    const bool is_read = get_claim(in, volume, &v);
    const struct volume_points *p =
        v.mirror != NULL ? &v.mirror->points : &(struct volume_points){ 0 };

    *out = (struct claim_times){ v.created_at,
                                 p->undo_to,
                                 p->present,
                                 { .ended_at = p->rewind.since,
                                   .has_failed = !str_is_empty(p->rewind.error),
                                   .can_be_undone = p->undo_to != 0 } };
    fields_deinit(&volume_type, &v);
    return is_read;
}

/* Drops the volumes created after `time` from the plan. They have no state to return to, and would
 * make the whole rewind fail.
 *
 * If all volumes are too new, one stays in the plan. The user then gets an error that says how far
 * back that volume can go. */
static bool leave_out_younger(struct invocation *in, struct rewind_plan *plan, wall_ns time)
{
    const struct rewind_target_list *targets = &plan->request.targets;
    struct claim_times times;

    for (size_t i = targets->count; i-- > 0 && targets->count > 1;)
        if (!fetch_times(in, targets->items[i].volume, &times) ||
            (times.created_at > time && !leave_out(plan, i, "did not exist then")))
            return false;
    return true;
}

/* Checks that every volume still has the rewind point that the managers requested at `time`, for
 * example just before a deploy.
 *
 * If that point is gone, it is not safe to use the closest point before `time` instead. The reason
 * is that `time` comes from the managers' clock, while each node stamps its points by its own
 * clock. If a node's clock is slow, a point stamped before `time` may have been saved after the
 * deploy. */
static bool check_mark(const struct rewind_target_list *targets, const struct pasts *all,
                       wall_ns time)
{
    for (size_t i = 0; i < all->count; i++) {
        const wall_ns own = marks_holder_time(&all->points[i], time);

        if (points_common_time(&all->spans[i], 1, own) == own)
            continue;
        if (all->points[i].holder_lacks_past)
            return report_fetching(targets->items[i].volume, time);
        return stack_report("volume %s: " POINT_IS_MISSING, targets->items[i].volume,
                            moment_show(time).text);
    }
    return true;
}

/* Returns the time to rewind to, or 0 after printing an error. Normally this is the latest time at
 * or before `asked` for which every volume has a rewind point.
 *
 * The exception is a point that the managers requested, because it can have two times. Suppose that
 * they requested it at 14:00, and the volume's node stamped it 14:02 by its own clock. The user
 * sees it listed as 14:00, but a search backwards from 14:00 would miss it. So if the user asks for
 * 14:00, this function only checks that the point still exists, and returns 14:00. */
static wall_ns choose_time(const struct rewind_target_list *targets, const struct pasts *all,
                           wall_ns asked)
{
    const wall_ns time = point_rows_exact_time(all->spans, all->points, all->count, asked);
    wall_ns common;

    for (size_t i = 0; i < all->count; i++)
        if (marks_holder_time(&all->points[i], time) != time)
            return check_mark(targets, all, time) ? time : 0;
    common = points_common_time(all->spans, all->count, time);
    if (common == 0)
        (void)report_no_point(targets, all, time);
    else if (time - common > POINTS_INTERVAL_NS)
        (void)stack_report(
            "warning: there is no point at %s; using the closest earlier point, from %s",
            moment_show(time).text, moment_show_exactly(common).text);
    return common;
}

static bool aim_at_common_time(struct invocation *in, struct rewind_plan *plan, wall_ns asked)
{
    struct rewind_target_list *targets = &plan->request.targets;
    struct pasts all;
    const wall_ns time = pasts_fetch(in, plan, &all) ? choose_time(targets, &all, asked) : 0;

    for (size_t i = 0; i < targets->count; i++)
        targets->items[i].time = time;
    pasts_deinit(&all);
    return time != 0;
}

bool rewind_plan_aim(struct invocation *in, struct rewind_plan *plan, wall_ns time)
{
    return leave_out_younger(in, plan, time) && aim_at_common_time(in, plan, time);
}

static bool leave_out_earlier_rewinds(struct invocation *in, struct rewind_plan *plan)
{
    const struct rewind_target_list *targets = &plan->request.targets;
    struct last_rewind *all = calloc(targets->count, sizeof(*all));
    bool is_good = true;

    if (all == NULL)
        return stack_report("out of memory");
    for (size_t i = 0; i < targets->count && is_good; i++) {
        struct claim_times times;

        is_good = fetch_times(in, targets->items[i].volume, &times);
        all[i] = times.last;
    }
    if (is_good && !undo_choose_volumes(all, targets->count))
        is_good =
            stack_report("cannot undo for the whole stack, because the last rewind has failed. The "
                         "failed attempt changed no data, but it overwrote the record of which "
                         "volumes were rewound before. To undo the earlier rewind, run `shoal "
                         "volume rewind --undo VOLUME` for each volume that it changed");
    for (size_t i = targets->count; i-- > 0 && is_good;)
        if (all[i].is_earlier)
            is_good = leave_out(plan, i, "was not part of the last rewind");
    free(all);
    return is_good;
}

bool rewind_plan_aim_at_undo(struct invocation *in, struct rewind_plan *plan)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    if (!leave_out_earlier_rewinds(in, plan))
        return false;
    for (size_t i = targets->count; i-- > 0;) {
        struct rewind_target *t = &targets->items[i];
        struct claim_times times;

        if (!fetch_times(in, t->volume, &times))
            return false;
        t->time = times.undo_to;
        if (t->time == 0 && targets->count == 1)
            return stack_report("volume %s is not currently rewound, so there is nothing to undo",
                                t->volume);
        if (t->time == 0 && !leave_out(plan, i, "has not been rewound"))
            return false;
    }
    return true;
}

bool rewind_plan_aim_at_present(struct invocation *in, struct rewind_plan *plan)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    for (size_t i = targets->count; i-- > 0;) {
        struct rewind_target *t = &targets->items[i];
        struct claim_times times;

        if (!fetch_times(in, t->volume, &times))
            return false;
        t->time = times.present;
        if (t->time == 0 && targets->count == 1)
            return stack_report(
                "--present has nothing to return to: Shoal has no record of a rewind of %s. A "
                "rewind is forgotten when it is undone or when the data saved before it expires. "
                "Versions before 0.15.0 did not keep this record. Choose a time with --to instead",
                in->args.positional[0]);
        if (t->time == 0 && !leave_out(plan, i, "has no record of its state before a rewind"))
            return false;
    }
    return true;
}

/* --- Going back */

static void warn_of_eviction(struct invocation *in, const struct rewind_target *t)
{
    json_auto_t *answer = get_json(in, "/cluster/volumes/%s/points", in_url(in, t->volume).text);
    struct point_spans spans = { 0 };
    struct volume v = { 0 };

    if (answer_read(&point_spans_type, answer, &spans) && get_claim(in, t->volume, &v) &&
        v.mirror != NULL &&
        points_undo_may_evict(&spans, marks_holder_time(&v.mirror->points, t->time),
                              v.mirror->set.size))
        (void)stack_report("warning: the rewind saves the current data of volume %s for a later "
                           "--undo. This may leave node %s with less free space than its "
                           "--disk-min-free setting. Shoal would then delete older points to make "
                           "room. To keep those points, free some space on that node first",
                           t->volume, v.node_name);
    fields_deinit(&point_spans_type, &spans);
    fields_deinit(&volume_type, &v);
}

/* Warns if a rewind with --no-undo may lose rewind points older than its target.
 *
 * Each point is stored as differences from a newer one. Such a rewind discards the points after the
 * target, and with them any older point that is based on one of those (see
 * mirror/points/forgo.c). The volume's node can fetch the older points again, but only
 * from a mirror that is connected, in sync and has all its points. */
static void warn_of_missing_mirror(struct invocation *in, const struct rewind_target *t)
{
    struct volume v = { 0 };

    if (get_claim(in, t->volume, &v) && v.mirror != NULL &&
        (!v.mirror->set.is_in_sync || !v.mirror->of_holder.is_connected ||
         v.mirror->points.mirror_lacks_past))
        (void)stack_report(
            "warning: with --no-undo, volume %s may also lose points older than the target time. "
            "The rewind can delete those points on the volume's node, and the mirror may be unable "
            "to restore them because it is disconnected or not up to date. To keep the points, do "
            "not rewind until `shoal volume status %s` shows that the mirror is in sync and is not "
            "missing older points",
            t->volume, t->volume);
    fields_deinit(&volume_type, &v);
}

void rewind_plan_print(struct invocation *in, const struct rewind_plan *plan)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    for (size_t i = 0; i < targets->count; i++)
        printable_printf(stdout, "volume %s gets the data of %s\n", targets->items[i].volume,
                         moment_show_exactly(targets->items[i].time).text);
    for (size_t i = 0; i < plan->unchanged.count; i++)
        printable_printf(stdout, "%s, and stays as it is\n", plan->unchanged.items[i]);
    (void)printf("the tasks of the rewound volumes will restart; the current data %s\n",
                 plan->request.has_no_undo ? "and all points after the target time are lost"
                                           : "is kept as a point");
    (void)fflush(stdout);
    for (size_t i = 0; i < targets->count; i++) {
        if (plan->request.has_no_undo)
            warn_of_missing_mirror(in, &targets->items[i]);
        else
            warn_of_eviction(in, &targets->items[i]);
    }
}

void rewind_print_done(const char *undo)
{
    printable_printf(
        stdout,
        "the data has gone back, and the tasks start again; `shoal %s --undo` reverts that\n",
        undo);
}

int rewind_plan_run(struct invocation *in, const struct rewind_plan *plan, const char *undo)
{
    const bool detaches = args_flag(&in->args, "detach");
    json_auto_t *body = NULL;
    struct claim_times times;
    int result;

    if (fields_to_json(&rewind_request_type, &plan->request, FIELDS_JSON_PLAIN, &body) < 0) {
        (void)stack_report("out of memory");
        return EXIT_ERROR;
    }
    result = exit_of(call(in, "POST", body, NULL, "/volumes/rewind"));
    /* The managers rewind all volumes in lockstep, so it is enough to wait for the first volume. */
    if (result == EXIT_OK)
        result = operation_wait(in, SHOWS_FAILURE, detaches, "mirror:%s:rewind",
                                plan->request.targets.items[0].volume);
    if (result != EXIT_OK || detaches)
        return result;
    if (plan->request.has_no_undo) {
        (void)puts("the data has gone back, and the tasks start again");
        return EXIT_OK;
    }
    rewind_print_done(undo);
    if (fetch_times(in, plan->request.targets.items[0].volume, &times) && times.present != 0 &&
        times.present != times.undo_to)
        printable_printf(stdout,
                         "to undo this whole series of rewinds instead of only the last one, run "
                         "`shoal %s --present`\n",
                         undo);
    return EXIT_OK;
}
