/* Chooses the target time of a volume rewind, prints the plan, and starts the rewind. */
#include "node/client/cli/stacks/rewind.h"

#include <stdlib.h>
#include <string.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/client/ready_wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/plan/api.h"
#include "node/client/stack/plan/deploy.h"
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

/* Reads the managers' part of a volume's past. The caller owns *out, even after an error. */
static bool fetch_record(struct invocation *in, const char *volume, struct volume_past *out)
{
    struct volume v = { 0 };
    const bool is_good = get_claim(in, volume, &v);

    out->created_at = v.created_at;
    if (is_good && v.mirror != NULL) {
        out->points = v.mirror->points;
        v.mirror->points = (struct volume_points){ 0 };
        /* `holder_lacks_past` says that the volume's node is missing older rewind points. This file
         * takes it to mean that the node is fetching them from the mirror. That is impossible while
         * the mirror is disconnected, so clear the flag in that case. */
        out->points.holder_lacks_past =
            out->points.holder_lacks_past && v.mirror->of_holder.is_connected;
    }
    fields_deinit(&volume_type, &v);
    return is_good;
}

/* The points come first, so that the record has each replacement that lies before one of them. */
static bool fetch_past(struct invocation *in, const char *volume, struct volume_past *out)
{
    json_auto_t *answer = get_json(in, "/cluster/volumes/%s/points", in_url(in, volume).text);

    return answer_read(&point_spans_type, answer, &out->spans) && fetch_record(in, volume, out);
}

static bool fetch_each(struct invocation *in, const struct rewind_plan *plan,
                       bool (*fetch)(struct invocation *, const char *, struct volume_past *),
                       struct pasts *out)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    *out = (struct pasts){ .items = calloc(targets->count, sizeof(*out->items)) };
    if (out->items == NULL) {
        (void)stack_report("out of memory");
        return false;
    }
    out->count = targets->count;
    for (size_t i = 0; i < out->count; i++)
        if (!fetch(in, targets->items[i].volume, &out->items[i]))
            return false;
    return true;
}

bool pasts_fetch(struct invocation *in, const struct rewind_plan *plan, struct pasts *out)
{
    return fetch_each(in, plan, fetch_past, out);
}

static void past_deinit(struct volume_past *v)
{
    fields_deinit(&point_spans_type, &v->spans);
    fields_deinit(&volume_points_type, &v->points);
}

void pasts_deinit(struct pasts *all)
{
    for (size_t i = 0; i < all->count; i++)
        past_deinit(&all->items[i]);
    free(all->items);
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

/* Returns whether a service of the stack uses the volume, and warns if other services do too. */
static bool is_of_stack(const struct volume_row *row, const struct str_list *services)
{
    const char *other = NULL;
    bool is_used = false;

    for (size_t i = 0; i < row->services.count; i++) {
        if (str_list_has(services, row->services.items[i]))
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
    for (size_t i = 0; i < targets->count; i++) {
        const struct volume_past *v = &pasts->items[i];
        const struct point_span_list *spans = &v->spans.spans;

        if (v->points.holder_lacks_past && past_find_span(v, time) == NULL)
            return report_fetching(targets->items[i].volume, time);
        if (spans->count == 0)
            return stack_report("volume %s has no points; `shoal volume status` may say why",
                                targets->items[i].volume);
        if (time < spans->items[0].since)
            return stack_report("volume %s can go back only to %s; choose a later time",
                                targets->items[i].volume,
                                moment_show(mark_time_from(spans->items[0].since)).text);
    }
    return stack_report(
        "there is no time at or before %s for which every volume has a saved point. All volumes "
        "must be rewound to the same time, so choose a later one",
        moment_show(time).text);
}

static bool report_lost_mark(const char *volume, const struct volume_past *v, wall_ns time)
{
    return v->points.holder_lacks_past
               ? report_fetching(volume, time)
               : stack_report("volume %s: " POINT_IS_MISSING, volume, moment_show(time).text);
}

/* Drops the volumes created after `time` from the plan. They have no state to return to, and would
 * make the whole rewind fail.
 *
 * If all volumes are too new, one stays in the plan. The user then gets an error that says how far
 * back that volume can go. */
static bool leave_out_younger(struct invocation *in, struct rewind_plan *plan, wall_ns time)
{
    const struct rewind_target_list *targets = &plan->request.targets;
    struct pasts all;
    bool is_good = fetch_each(in, plan, fetch_record, &all);

    for (size_t i = all.count; is_good && i-- > 0 && targets->count > 1;)
        if (all.items[i].created_at > time)
            is_good = leave_out(plan, i, "did not exist then");
    pasts_deinit(&all);
    return is_good;
}

/* A backup is known by the time at which it began, and its point follows a moment later. */
static void warn_of_backup_after(const struct pasts *all, wall_ns asked, wall_ns chosen)
{
    wall_ns last = 0;

    for (const struct volume_past *v = all->items; v < all->items + all->count; v++) {
        for (size_t i = 0; i < v->points.marks.count; i++) {
            const struct point_mark *m = &v->points.marks.items[i];

            if (m->cause == MARK_BACKUP && m->time > asked &&
                m->time < asked + 3 * (wall_ns)NS_PER_S)
                last = MAX(last, m->time);
        }
    }
    if (last != 0 && pasts_choose(all, last).time > chosen)
        (void)stack_report("warning: this is the point from %s; a backup has its point just "
                           "after that time, at %s",
                           moment_show_exactly(pasts_name(all, chosen)).text,
                           moment_show_exactly(pasts_name(all, last)).text);
}

static bool choose(struct rewind_plan *plan, const struct pasts *all, wall_ns asked)
{
    struct rewind_target_list *targets = &plan->request.targets;
    const struct point_choice choice = pasts_choose(all, asked);

    if (choice.lacking != NULL)
        return report_lost_mark(targets->items[choice.lacking - all->items].volume, choice.lacking,
                                asked);
    if (choice.late != NULL)
        return stack_report(
            "volume %s saved its point of %s late, so its data does not fit that of "
            "the other volumes. Choose a time that `shoal stack points` lists, or "
            "rewind each volume with `shoal volume rewind`",
            targets->items[choice.late - all->items].volume, moment_show(asked).text);
    if (choice.time == 0)
        return report_no_point(targets, all, asked);
    for (size_t i = 0; i < targets->count; i++)
        targets->items[i].time = choice.time;
    plan->name = pasts_name(all, choice.time);
    if (choice.replacement != NULL)
        (void)stack_report(
            "warning: the data was being replaced at %s; using the point before that, from %s",
            moment_show(asked).text, moment_show_exactly(plan->name).text);
    else if (asked - choice.time > POINTS_INTERVAL_NS)
        (void)stack_report(
            "warning: there is no point at %s; using the closest earlier point, from %s",
            moment_show(asked).text, moment_show_exactly(plan->name).text);
    else if (asked - choice.time >= (wall_ns)NS_PER_S)
        warn_of_backup_after(all, asked, choice.time);
    return true;
}

bool rewind_plan_aim(struct invocation *in, struct rewind_plan *plan, wall_ns time)
{
    struct pasts all = { 0 };
    const bool is_good = leave_out_younger(in, plan, time) && pasts_fetch(in, plan, &all) &&
                         choose(plan, &all, time);

    pasts_deinit(&all);
    return is_good;
}

bool rewind_plan_aim_at_mark(struct invocation *in, struct rewind_plan *plan, wall_ns time)
{
    return rewind_plan_aim(in, plan, time) &&
           (plan->request.targets.items[0].time == time ||
            stack_report("not all volumes have a point from %s any more; `shoal stack points` "
                         "lists the available times",
                         moment_show(time).text));
}

static bool aim_at_undo(struct rewind_plan *plan, const struct pasts *all)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    for (size_t i = 0; i < all->count && all->count > 1; i++)
        if (undo_is_forgotten(&all->items[i].points))
            return stack_report("cannot undo for the whole stack, because the last rewind has "
                                "failed or is still running, and there is no record "
                                "of which volumes were rewound before. "
                                "`shoal stack points` lists "
                                "the time before that rewind; use it with --to");
    for (size_t i = all->count; i-- > 0;) {
        struct rewind_target *t = &targets->items[i];
        const bool is_included = undo_includes(all, i);

        t->time = is_included ? all->items[i].points.undo_to : 0;
        if (t->time == 0 && targets->count == 1)
            return stack_report("volume %s is not currently rewound, so there is nothing to undo",
                                t->volume);
        if (t->time == 0 &&
            !leave_out(plan, i,
                       is_included ? "has not been rewound" : "was not part of the last rewind"))
            return false;
    }
    return true;
}

bool rewind_plan_aim_at_undo(struct invocation *in, struct rewind_plan *plan)
{
    struct pasts all;
    const bool is_good = fetch_each(in, plan, fetch_record, &all) && aim_at_undo(plan, &all);

    pasts_deinit(&all);
    return is_good;
}

bool rewind_plan_aim_at_present(struct invocation *in, struct rewind_plan *plan)
{
    const struct rewind_target_list *targets = &plan->request.targets;
    struct pasts all;
    bool is_good = fetch_each(in, plan, fetch_record, &all);

    for (size_t i = all.count; is_good && i-- > 0;) {
        targets->items[i].time = all.items[i].points.present;
        if (targets->items[i].time != 0)
            continue;
        is_good = targets->count > 1
                      ? leave_out(plan, i, "has no record of its state before a rewind")
                      : stack_report("--present has nothing to return to: Shoal has no record of a "
                                     "rewind of %s. A "
                                     "rewind is forgotten when it is undone or when the data saved "
                                     "before it expires. "
                                     "Choose a "
                                     "time with --to instead",
                                     in->args.positional[0]);
    }
    pasts_deinit(&all);
    return is_good;
}

/* --- Going back */

static void warn_of_eviction(struct invocation *in, const struct rewind_target *t)
{
    json_auto_t *answer = get_json(in, "/cluster/volumes/%s/points", in_url(in, t->volume).text);
    struct point_spans spans = { 0 };
    struct volume v = { 0 };

    if (answer_read(&point_spans_type, answer, &spans) && get_claim(in, t->volume, &v) &&
        v.mirror != NULL &&
        points_undo_may_evict(&spans, marks_resolve(&v.mirror->points, t->time),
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

/* An undo point has a time of its own on each volume. People know it by the mark of its rewind. */
static wall_ns name_undo_point(struct invocation *in, const struct rewind_target *t)
{
    struct volume_past v = { 0 };
    wall_ns name = t->time;

    (void)fetch_record(in, t->volume, &v); /* without marks, its own time names it */
    for (size_t i = 0; i < v.points.marks.count; i++)
        if (v.points.marks.items[i].cause == MARK_REWIND &&
            marks_holder_time(&v.points, v.points.marks.items[i].time) == t->time)
            name = mark_time_from(v.points.marks.items[i].time);
    past_deinit(&v);
    return name;
}

void rewind_plan_print(struct invocation *in, const struct rewind_plan *plan)
{
    const struct rewind_target_list *targets = &plan->request.targets;

    for (size_t i = 0; i < targets->count; i++)
        printable_printf(stdout, "volume %s gets the data of %s\n", targets->items[i].volume,
                         moment_show_exactly(
                             plan->name != 0 ? plan->name : name_undo_point(in, &targets->items[i]))
                             .text);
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

void rewind_plan_await_tasks(struct invocation *in, const struct rewind_plan *plan)
{
    struct str_list volumes = { 0 };

    for (size_t i = 0; i < plan->request.targets.count; i++)
        if (str_list_append(&volumes, plan->request.targets.items[i].volume) < 0)
            (void)stack_report("out of memory");
    ready_await_users(in, &volumes);
    str_list_clear(&volumes);
}

int rewind_plan_run(struct invocation *in, const struct rewind_plan *plan, const char *undo)
{
    const bool detaches = args_flag(&in->args, "detach");
    json_auto_t *body = NULL;
    struct volume_past first = { 0 };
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
        rewind_plan_await_tasks(in, plan);
        return EXIT_OK;
    }
    rewind_print_done(undo);
    if (fetch_record(in, plan->request.targets.items[0].volume, &first) &&
        first.points.present != 0 && first.points.present != first.points.undo_to)
        printable_printf(stdout,
                         "to undo this whole series of rewinds instead of only the last one, run "
                         "`shoal %s --present`\n",
                         undo);
    past_deinit(&first);
    rewind_plan_await_tasks(in, plan);
    return EXIT_OK;
}
