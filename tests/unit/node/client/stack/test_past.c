/* Times as people give them, the point of a rollback, and the clone of a stack. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/time/time_text.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/plan/rewind_rules.h"
#include "tests/support/unit.h"
#include "tests/unit/node/client/stack/support_clone.h"

TEST(test_a_time_is_read_in_the_users_zone_and_lies_in_the_past)
{
    static const char *const rows[][2] = {
        { "14:06", "2026-12-31T13:06:00Z" },
        { "9:05:30", "2026-12-31T08:05:30Z" },
        { "23:50", "2026-12-30T22:50:00Z" },
        { "2026-07-01 14:06", "2026-07-01T12:06:00Z" },
        { "2026-12-31T14:06:00+02:00", "2026-12-31T12:06:00Z" },
        { "10m", "2026-12-31T13:50:00Z" },
        { "1d", "2026-12-30T14:00:00Z" },
        { "2026-12-31 14:06:00 CET", "2026-12-31T13:06:00Z" },
        { "2026-10-25 02:30:00 CEST", "2026-10-25T00:30:00Z" },
        { "2026-10-25 02:30:00 CET", "2026-10-25T01:30:00Z" },
        { "2026-07-01 14:06:00 CET", "2026-07-01T13:06:00Z" },
        { "2026-12-31 12:53:05.123 UTC", "2026-12-31T12:53:05.123Z" },
        { "2026-12-31 07:53:05.123 EST", "2026-12-31T12:53:05.123Z" },
        { "2026-12-31 12:53:05.123456+00", "2026-12-31T12:53:05.123456Z" },
        { "2026-12-31 12:53:05+05:30", "2026-12-31T07:23:05Z" },
        { "2026-12-31 09:53:05 -0330", "2026-12-31T13:23:05Z" },
        { "2026-12-31 12:53:05.5 +0100 CET", "2026-12-31T11:53:05.5Z" },
        { "2026-12-31 9:05", "2026-12-31T08:05:00Z" },
        { "20261231T125305Z", "2026-12-31T12:53:05Z" },
        { "11:53pm", "2026-12-30T22:53:00Z" },
        { "12:10 AM", "2026-12-30T23:10:00Z" },
        { "14:30 UTC", "2026-12-30T14:30:00Z" },
        { "02:00 NZDT", "2026-12-31T13:00:00Z" },
        { "2min", "2026-12-31T13:58:00Z" },
        { "3 hours ago", "2026-12-31T11:00:00Z" },
        { "1h30m ago", "2026-12-31T12:30:00Z" },
        { " 2026-12-31 12:53:05+00 \n", "2026-12-31T12:53:05Z" },
        { "Thu Dec 31 12:53:05.655651 2026 UTC", "2026-12-31T12:53:05.655651Z" },
        { "Tue Dec  1 12:53:05 CET 2026", "2026-12-01T11:53:05Z" },
        { "Thu 31 Dec 2026 01:53:05 PM UTC", "2026-12-31T13:53:05Z" },
        { "Thu, 31 Dec 2026 12:53:05 +0100", "2026-12-31T11:53:05Z" },
        { "Thu Dez 31 12:53:05 UTC 2026", NULL },
        { "Thu Dec 31 2026", NULL },
        { "2 months ago", NULL },
        { "2026-12-31 12:53:05 IST", NULL },
        { "2026-12-31 12:53:05 UTC+1", NULL },
        { "2026-12-31 12:53:05+1", NULL },
        { "13:00pm", NULL },
        { "12:5", NULL },
        { "12:534", NULL },
        { "25:00", NULL },
        { "2026-02-30 10:00", NULL },
        { "2026-12-31", NULL },
        { "-10m", NULL },
        { "", NULL },
    };
    char text[TIME_TEXT_MAX];
    wall_ns now, time;

    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    assert_int_equal(time_parse(slice_of_str("2026-12-31T14:00:00Z"), &now), 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(moment_read(rows[i][0], now, &time), rows[i][1] != NULL);
        if (rows[i][1] == NULL)
            continue;
        time_format(time, text);
        assert_string_equal(text, rows[i][1]);
    }
}

TEST(test_the_api_gets_a_time_in_its_own_form)
{
    static const char *const rows[][2] = {
        { "2026-12-31 12:53:05.123 UTC", "2026-12-31T12:53:05.123Z" },
        { "1d", "24h0m0s" },
        { "1798721585.5", "1798721585.5" },
        { "0", "0" },
        { "-5s", "-5s" },
        { "", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_string_equal(moment_for_api(rows[i][0], 1800000000 * (wall_ns)NS_PER_S).text,
                            rows[i][1]);
}

static json_t *service(void)
{
    return json_pack("{s:{s:s,s:s,s:s},s:{s:[{s:i}]},s:{s:{s:i}},s:{s:[{s:s}],s:{s:{s:s},s:[{s:s,s:"
                     "s},{s:s,s:s}]}}}",
                     "Labels", "team", "a", LABEL_HTTPS_HOSTS, "blog.test", LABEL_BACKUP_REPOSITORY,
                     "/backups", "EndpointSpec", "Ports", "PublishedPort", 80, "Mode", "Replicated",
                     "Replicas", 3, "TaskTemplate", "Networks", "Target", "mail", "ContainerSpec",
                     "Labels", LABEL_API_ACCESS, "read", "Mounts", "Type", "volume", "Source",
                     "blog_uploads", "Type", "bind", "Source", "/srv");
}

TEST(test_a_clone_shares_nothing_that_it_could_change_or_act_through)
{
    json_auto_t *stack = json_pack("{s:{s:o,s:{s:{s:s}}},s:{s:{s:b}}}", "services", "blog_web",
                                   service(), "blog_mail", "Labels", LABEL_SCHEDULE, "@daily",
                                   "After", "blog_web", "blog_mail", true);
    json_auto_t *clone = stack_clone(&(struct stack_clone){ .from = "blog", .to = "old" }, stack);
    json_auto_t *open = stack_clone(&(struct stack_clone){ "blog", "old", true, true }, stack);
    json_auto_t *labels = json_pack("{s:s,s:s}", "team", "a", STACK_LABEL, "old");
    const json_t *web = stack_get(clone, "services", "old_web"),
                 *mounts = at(web, STACK_CONTAINER ".Mounts");

    assert_int_equal(json_object_size(at(clone, "services")), 1);
    assert_int_equal(json_object_size(stack_get(clone, "After", "old_web")), 0);
    assert_true(json_equal(at(web, "Labels"), labels));
    assert_string_equal(stack_label(at(web, STACK_CONTAINER), LABEL_API_ACCESS), "");
    assert_null(at(web, "EndpointSpec.Ports"));
    assert_int_equal(number_at(web, "Mode.Replicated.Replicas"), 1);
    assert_string_equal(text_at(json_array_get(mounts, 0), "Source"), "old_uploads");
    assert_true(json_is_true(at(json_array_get(mounts, 1), "ReadOnly")));
    assert_string_equal(text_at(json_array_get(at(web, "TaskTemplate.Networks"), 0), "Target"),
                        "old_mail");
    assert_non_null(at(clone, "networks.old_mail"));
    assert_string_equal(stack_label(stack_get(open, "services", "old_mail"), LABEL_SCHEDULE),
                        "@daily");
}

TEST(test_a_clone_mounts_the_copies_of_templated_volumes_and_takes_no_route_of_a_proxy)
{
    static const char *const rows[][2] = {
        { "{{.Service.Name}}-{{.Task.Slot}}", "old_web-{{.Task.Slot}}" },
        { "data-{{ .Service.Name }}", "old_data-blog_web" },
        { "blog_data-{{.Task.Slot}}", "old_data-{{.Task.Slot}}" },
        { "a{{.Service.Name", "old_a{{.Service.Name" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *stack =
            json_pack("{s:{s:{s:{s:s},s:{s:{s:[{s:s,s:s}]}}}}}", "services", "blog_web", "Labels",
                      "traefik.enable", "true", "TaskTemplate", "ContainerSpec", "Mounts", "Type",
                      "volume", "Source", rows[i][0]);
        json_auto_t *clone =
            stack_clone(&(struct stack_clone){ .from = "blog", .to = "old" }, stack);
        const json_t *web = stack_get(clone, "services", "old_web");

        assert_string_equal(
            text_at(json_array_get(at(web, STACK_CONTAINER ".Mounts"), 0), "Source"), rows[i][1]);
        assert_string_equal(stack_label(web, "traefik.enable"), "");
    }
}

TEST(test_a_clone_cannot_act_on_its_host)
{
    static const struct {
        const char *source;
        size_t kept;
    } binds[] = { { "/var/run/docker.sock", 0 },
                  { "/srv/db/mysqld.socket", 0 },
                  { "/run", 0 },
                  { "/", 0 },
                  { "/dev/sda", 0 },
                  { "/etc/localtime", 1 },
                  { "/running", 1 } };

    for (size_t i = 0; i < ARRAY_LEN(binds); i++) {
        json_auto_t *stack =
            json_pack("{s:{s:{s:{s:{s:{s:s,s:s},s:[s,s,s],s:[{s:s,s:s}]}}}}}", "services",
                      "blog_web", "TaskTemplate", "ContainerSpec", "Labels", LABEL_PRIVILEGED,
                      "true", LABEL_DEVICES, "/dev/sda", "CapabilityAdd", "CAP_SYS_ADMIN",
                      "CAP_CHOWN", "all", "Mounts", "Type", "bind", "Source", binds[i].source);
        json_auto_t *clone =
            stack_clone(&(struct stack_clone){ .from = "blog", .to = "old" }, stack);
        json_auto_t *harmless = json_pack("[s]", "CAP_CHOWN");
        const json_t *container = at(stack_get(clone, "services", "old_web"), STACK_CONTAINER);

        assert_int_equal(json_array_size(at(container, "Mounts")), binds[i].kept);
        assert_true(json_equal(at(container, "CapabilityAdd"), harmless));
        assert_string_equal(stack_label(container, LABEL_PRIVILEGED), "");
        assert_string_equal(stack_label(container, LABEL_DEVICES), "");
    }
}

/* Revision N has its point at second N. The letters: d is a deploy, f one that was rolled back by
 * itself, u a rollback that was undone, and - a deploy without a point. */
static json_t *status_of(const char *history, int rollback_to)
{
    json_t *revisions = json_array();

    for (int n = 1; history[n - 1] != '\0'; n++) {
        const char kind = history[n - 1];

        assert_int_equal(
            json_array_append_new(
                revisions,
                json_pack("{s:i,s:s,s:s,s:o*}", "Revision", n, "Cause",
                          kind == 'u' ? "rollback" : "deploy", "State",
                          kind == 'f' || kind == 'u' ? "rolled_back" : "done", "PointAt",
                          kind == '-' || kind == 'u' ? NULL
                                                     : json_sprintf("1970-01-01T00:00:0%dZ", n))),
            0);
    }
    return json_pack("{s:o,s:i}", "Revisions", revisions, "RollbackTo", rollback_to);
}

TEST(test_a_rollback_takes_the_point_of_the_deploy_that_it_reverts)
{
    static const struct {
        const char *history;
        int rollback_to, asked, point; /* 0: it is refused */
        bool has_specs;
    } rows[] = {
        { "-d", 1, 0, 2, false },  { "-dd", 2, 1, 2, false }, { "-df", 1, 0, 3, true },
        { "-fd", 1, 0, 3, false }, { "-f", 0, 1, 2, false },  { "--d", 2, 1, 0, false },
        { "-d", 1, 2, 0, false },  { "-", 0, 0, 0, false },   { "-du", 1, 0, 2, false },
        { "", 0, 0, 0, false },    { "dd", 0, 0, 1, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *status = status_of(rows[i].history, rows[i].rollback_to);
        struct stack_standing standing;
        struct rollback_aim aim;
        struct stack st;

        assert_true(answer_read(&stack_standing_type, status, &standing));
        assert_true(answer_read(&stack_type, status, &st));
        aim = rollback_aim_find(&st, &standing, (uint64_t)rows[i].asked);
        fields_deinit(&stack_type, &st);
        assert_int_equal(aim.time, rows[i].point * (wall_ns)NS_PER_S);
        assert_int_equal(aim.has_specs, rows[i].has_specs);
    }
}

TEST(test_an_answer_may_have_new_names_and_states_and_lack_old_names)
{
    json_auto_t *json =
        json_pack("{s:i,s:[{s:s,s:s,s:o}]}", "Later", 1, "Revisions", "State", "postponed", "Cause",
                  "rollback", "Author", json_sprintf("%0999d", 1));
    json_auto_t *wrong = json_pack("{s:s}", "Revisions", "none");
    struct stack st;

    assert_true(answer_read(&stack_type, json, &st));
    assert_string_equal(st.name, "");
    assert_string_equal(answer_text(&outcome_state_names, (int)stack_last(&st)->state), "unknown");
    assert_false(stack_is_deploying(&st));
    assert_int_equal(stack_last(&st)->cause, STACK_ROLLBACK);
    assert_int_equal(strlen(stack_last(&st)->author), 999);
    fields_deinit(&stack_type, &st);
    assert_false(answer_read(&stack_type, wrong, &st));
    assert_false(answer_read(&stack_type, NULL, &st));
}

TEST(test_the_times_of_a_message_are_shown_in_the_users_zone)
{
    static const char *const rows[][2] = {
        { "as of 2026-12-31T13:06:00.25Z.", "as of 2026-12-31 09:36:00 NST." },
        { "`rewind --to 2026-12-31T13:06:00.25Z` or 2026-12-31T01:00:00Z",
          "`rewind --to 2026-12-31T09:36:00.25-03:30` or 2026-12-30 21:30:00 NST" },
        { "Z 2026-13-31T13:06:00Z db-2026-12-31T13:06:00Z 12",
          "Z 2026-13-31T13:06:00Z db-2026-12-31T13:06:00Z 12" },
    };
    const wall_ns time = 1798722360123456789;
    wall_ns read;

    assert_int_equal(setenv("TZ", "NST3:30", 1), 0);
    tzset();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_string_equal(moment_localize(rows[i][0]).text, rows[i][1]);
    assert_true(moment_read(moment_as_argument(time).text, time, &read) && read == time);
    assert_true(moment_read(moment_show_exactly(time).text, time, &read) && read == time);
    assert_true(moment_is_time_of_day(" 9:05 pm UTC"));
    assert_false(moment_is_time_of_day("2026-12-31 14:06") || moment_is_time_of_day("10m"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_time_is_read_in_the_users_zone_and_lies_in_the_past),
        cmocka_unit_test(test_the_api_gets_a_time_in_its_own_form),
        cmocka_unit_test(test_a_clone_shares_nothing_that_it_could_change_or_act_through),
        cmocka_unit_test(
            test_a_clone_mounts_the_copies_of_templated_volumes_and_takes_no_route_of_a_proxy),
        cmocka_unit_test(test_a_clone_cannot_act_on_its_host),
        cmocka_unit_test(test_a_rollback_takes_the_point_of_the_deploy_that_it_reverts),
        cmocka_unit_test(test_an_answer_may_have_new_names_and_states_and_lack_old_names),
        cmocka_unit_test(test_the_times_of_a_message_are_shown_in_the_users_zone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
