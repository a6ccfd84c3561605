/* What `service ls` shows, and what the wait for a service shows. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/client/cli/client/service_progress.h"
#include "node/client/cli/output/progress_display.h"
#include "node/client/cli/services/service_listing.h"
#include "tests/support/unit.h"

TEST(test_the_table_has_dockers_words)
{
    static const struct {
        const char *service, *mode, *replicas;
    } rows[] = {
        { "{'Spec':{'Mode':{'Replicated':{'Replicas':3}}},'ServiceStatus':{'RunningTasks':2,"
          "'DesiredTasks':3}}",
          "replicated", "2/3" },
        { "{'Spec':{'Mode':{'Replicated':{'Replicas':3}},'TaskTemplate':{'Placement':{'MaxReplicas'"
          ":"
          "1}}},'ServiceStatus':{'RunningTasks':2,'DesiredTasks':3}}",
          "replicated", "2/3 (max 1 per node)" },
        { "{'Spec':{'Mode':{'Global':{}}},'ServiceStatus':{'RunningTasks':2,'DesiredTasks':2}}",
          "global", "2/2" },
        { "{'Spec':{'Mode':{'ReplicatedJob':{'MaxConcurrent':3,'TotalCompletions':3}}},"
          "'ServiceStatus':{'RunningTasks':0,'DesiredTasks':3,'CompletedTasks':0}}",
          "replicated job", "0/3 (0/3 completed)" },
        { "{'Spec':{'Mode':{'GlobalJob':{}}},'ServiceStatus':{'RunningTasks':1,'DesiredTasks':2,"
          "'CompletedTasks':1}}",
          "global job", "1/2 (1/3 completed)" },
    };
    char text[128];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char *copy = strdup(rows[i].service);
        json_t *service;

        for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
            *quote = '"';
        service = json_loads(copy, 0, NULL);
        assert_non_null(service);
        assert_string_equal(service_mode_text(service), rows[i].mode);
        assert_string_equal(service_replicas_text(service, text, sizeof(text)), rows[i].replicas);
        json_decref(service);
        free(copy);
    }
}

/* Five tasks download an image, and one has no node. */
static void show(struct progress_display *d, const char *download, mono_ns now)
{
    json_t *slots = json_pack("[{s:s,s:s,s:s}]", "Node", "h1", "Code", "no_suitable_node",
                              "Message", "no\033 node");
    json_t *why = json_pack("{s:s,s:o}", "Name", "db", "Places", slots), *reasons;

    for (int i = 0; i < 5; i++)
        json_array_append_new(slots, json_pack("{s:i,s:s,s:s}", "Slot", i + 2, "Code",
                                               "waits_for_node", "Message", download));
    reasons = service_progress_reasons(why);
    progress_display_show(d, "0 of 6", reasons, now);
    json_decref(reasons);
    json_decref(why);
}

#define FIRST_LINES "0 of 6\n  db on h1: no\\x1b node\n"

TEST(test_a_pipe_gets_each_reason_once_and_new_figures_seldom)
{
    char text[512] = "";
    struct progress_display d = { .out = fmemopen(text, sizeof(text), "w") };

    show(&d, "1 MB", 0);
    show(&d, "2 MB", PROGRESS_REPEAT_NS - 1);
    show(&d, "3 MB", PROGRESS_REPEAT_NS);
    assert_string_equal(text, FIRST_LINES "  db.2 (and 4 more): 1 MB\n  db.2 (and 4 more): 3 MB\n");
    progress_display_deinit(&d);
    fclose(d.out);
}

TEST(test_a_terminal_is_updated_in_place_also_where_lines_wrap)
{
    char text[512] = "";
    struct progress_display d = { .out = fmemopen(text, sizeof(text), "w"), .columns = 15 };

    show(&d, "1 MB", 0);
    show(&d, "2 MB", 1);
    assert_string_equal(text, FIRST_LINES "  db.2 (and 4 more): 1 MB\n\033[5A\033[J" FIRST_LINES
                                          "  db.2 (and 4 more): 2 MB\n");
    progress_display_deinit(&d);
    fclose(d.out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_table_has_dockers_words),
        cmocka_unit_test(test_a_pipe_gets_each_reason_once_and_new_figures_seldom),
        cmocka_unit_test(test_a_terminal_is_updated_in_place_also_where_lines_wrap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
