/* Lists the points (saved past states) to which volumes can be rewound. For each point, shows why
 * it was saved and how much data changed after it. */
#include "node/client/cli/stacks/point_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/sys/file.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/file/stack.h"
#include "node/client/stack/plan/point_rows.h"

#define ANY_CAUSE "before a deploy, job, backup, restore or rewind"
#define BAR       "##########"

/* --- A row for each point */

static struct path describe_mark(const struct pasts *all, const struct point_mark *m)
{
    const unsigned long long revision = m->revision;

    switch (m->cause) {
    case MARK_DEPLOY:
        return path_of("before deploying revision %llu of %.128s", revision, m->name);
    case MARK_JOB:
        return path_of("before job %.128s, while deploying revision %llu", m->name, revision);
    case MARK_RESTORE:
        return str_is_empty(m->name)
                   ? path_of("before restoring the backup from %s", moment_show(m->target).text)
                   : path_of("before adopting %.128s", m->name);
    case MARK_BACKUP:
        return str_is_empty(m->name) ? path_of("for a backup") : path_of("backup %.128s", m->name);
    case MARK_REWIND:
        return path_of("before a rewind to %s", moment_show(pasts_name(all, m->target)).text);
    }
    return path_of(ANY_CAUSE);
}

static void add_note(struct listing *t, const struct pasts *all, const struct point_row *row)
{
    if (row->mark == NULL)
        listing_add(t, row->is_marked ? ANY_CAUSE : "");
    else
        listing_add(t, describe_mark(all, row->mark).text);
}

static void add_change(struct listing *t, uint64_t changed, uint64_t most)
{
    const double share = (double)changed / (double)MAX(most, (uint64_t)MIB);

    if (changed == 0)
        listing_add(t, "");
    else if (changed < MIB / 10)
        listing_add(t, "  < 0.1 MiB");
    else
        listing_addf(t, "%7.1f MiB %.*s", (double)changed / (double)MIB,
                     (int)(share * (sizeof(BAR) - 1)), BAR);
}

static int print_rows(struct invocation *in, const struct rewind_target_list *volumes,
                      const struct pasts *all, const struct point_rows *rows, bool is_stack)
{
    static const char *const of_volume[] = { "TIME", "THEN CHANGED", "NOTE", NULL },
                             *const of_stack[] = { "TIME", "THEN CHANGED", "MOSTLY IN", "NOTE",
                                                   NULL },
                             *const of_json[] = { "TIME", "CHANGED", "VOLUME", "NOTE", NULL };
    const bool is_for_people = format_of(in) == LISTING_ALIGNED;
    uint64_t most = 0;
    struct listing t;

    listing_init(&t, !is_for_people ? of_json : is_stack ? of_stack : of_volume);
    for (size_t i = 0; i < rows->count; i++)
        most = MAX(most, rows->items[i].changed);
    for (size_t i = 0; i < rows->count; i++) {
        const struct point_row *row = &rows->items[i];

        if (is_for_people) {
            listing_add(&t, moment_show_exactly(row->name).text);
            add_change(&t, row->changed, most);
        } else {
            listing_add(&t, exact_time(row->time).text);
            listing_addf(&t, "%llu", (unsigned long long)row->changed);
        }
        if (is_stack)
            listing_add(&t, row->changed == 0 ? "" : volumes->items[row->volume].volume);
        add_note(&t, all, row);
    }
    return print_listing(in, &t);
}

/* --- A row for each run of points, for programs */

/* Returns the last rewind point of the table row that begins with `first`. Each row shows a series
 * of consecutive points. A new row begins:
 *   - after a gap longer than POINTS_INTERVAL_NS;
 *   - at a point that was saved on request (`is_marked`), for example before a deploy. */
static const struct point_span *end_of_run(const struct point_span *first,
                                           const struct point_span *end)
{
    const struct point_span *last = first;

    while (last + 1 < end && !last[1].is_marked &&
           last[1].since - last->until <= POINTS_INTERVAL_NS)
        last++;
    return last;
}

static int print_runs(struct invocation *in, const struct point_span_list *all)
{
    static const char *const titles[] = { "FROM", "TO", "POINTS", "NOTE", "CHANGED", NULL };
    struct listing t;

    listing_init(&t, titles);
    for (size_t i = 0; i < all->count;) {
        const struct point_span *first = &all->items[i],
                                *last = end_of_run(first, all->items + all->count);
        unsigned long long changed = 0;

        for (; &all->items[i] <= last; i++)
            changed += all->items[i].changed;
        listing_add(&t, exact_time(first->since).text);
        listing_add(&t, last->until == 0 ? "now" : exact_time(last->until).text);
        listing_addf(&t, "%td", last - first + 1);
        listing_add(&t, first->is_marked ? ANY_CAUSE : "");
        listing_addf(&t, "%llu", changed);
    }
    return print_listing(in, &t);
}

static int print_pasts(struct invocation *in, const struct rewind_plan *plan,
                       const struct pasts *all, bool is_stack)
{
    struct point_rows rows;
    int result;

    if (!is_stack && format_of(in) != LISTING_ALIGNED)
        return print_runs(in, &all->items[0].spans.spans);
    if (point_rows_make(all, &rows) < 0) {
        (void)stack_report("out of memory");
        return EXIT_ERROR;
    }
    result = print_rows(in, &plan->request.targets, all, &rows, is_stack);
    free(rows.items);
    return result;
}

int point_list_print(struct invocation *in, const struct rewind_plan *plan, bool is_stack)
{
    struct pasts all;
    const int result =
        pasts_fetch(in, plan, &all) ? print_pasts(in, plan, &all, is_stack) : EXIT_ERROR;

    for (size_t i = 0; i < plan->unchanged.count; i++)
        (void)stack_report("%s", plan->unchanged.items[i]);
    pasts_deinit(&all);
    return result;
}
