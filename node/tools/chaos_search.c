/* Searches for failures by running one chaos lab after the other, and prints a line about each. */
#include "node/tools/chaos_search.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "chaos/scenario/report.h"
#include "chaos/scenario/search/shrink.h"

int chaos_try_seeds(struct lab_options *options, uint64_t count, struct record *record,
                    struct errmsg *why)
{
    for (uint64_t done = 1;; done++, options->seed++) {
        int rc = lab_run(options, record, why);

        if (rc < 0 || !record_passed(record) || done >= count)
            return rc;
        (void)printf("seed %llu: passed\n", (unsigned long long)options->seed);
        (void)fflush(stdout); /* people watch it */
        record_deinit(record);
    }
}

struct shrinking {
    struct lab_options options;
    struct scenario scenario;
    enum rule rule;
};

static int try_in_lab(void *ctx, struct slice text, size_t faults)
{
    struct shrinking *s = ctx;
    struct record record = { 0 };
    struct errmsg why = { "" };
    int rc = scenario_parse(text, &s->scenario, &why);
    bool fails;

    if (rc == 0)
        rc = lab_run(&s->options, &record, &why);
    fails = rc == 0 && record.phase_count > 0 && record_findings_of(&record, s->rule) > 0;
    record_deinit(&record);
    if (rc == -EINTR)
        return rc;
    (void)printf("  %zu fault%s: %s%s\n", faults, faults == 1 ? "" : "s",
                 rc < 0  ? "cannot run: "
                 : fails ? "broken"
                         : "holds",
                 rc < 0 ? why.text : "");
    (void)fflush(stdout); /* people watch it */
    return fails;
}

int chaos_shrink(const struct lab_options *options, struct slice text, const struct record *failed)
{
    struct shrinking *s;
    struct buf smallest;
    int rc = -ENOMEM;

    if (failed->finding_count == 0 || failed->fault_count == 0) {
        (void)printf("\nNothing to shrink: no fault has broken a rule.\n");
        return 0;
    }
    buf_init(&smallest, 2 * SCENARIO_TEXT_MAX);
    s = calloc(1, sizeof(*s));
    if (s != NULL) {
        s->options = *options;
        s->options.scenario = &s->scenario;
        s->options.progress = NULL;
        s->options.logs = NULL; /* those of the reported run stay */
        s->rule = record_earliest_finding(failed)->rule;
        (void)printf("\nShrinking, as long as this is broken: %s\n", rule_text(s->rule));
        (void)fflush(stdout); /* people watch it */
        rc = scenario_shrink(text, failed, try_in_lab, s, &smallest);
    }
    if (smallest.len > 0)
        (void)printf("\nThe smallest scenario that failed, with --seed %llu:\n\n%.*s",
                     (unsigned long long)options->seed, (int)smallest.len,
                     (const char *)smallest.ptr);
    else if (rc == 0)
        (void)printf("\nNo smaller scenario failed.\n");
    if (rc < 0 && rc != -EINTR)
        (void)fprintf(stderr, "shoal: cannot shrink the scenario: %s\n", err_text(rc));
    buf_deinit(&smallest);
    free(s);
    return rc;
}
