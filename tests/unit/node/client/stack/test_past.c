/* Times as people give them, the point of a rollback, the volumes of an undo, and the clone of a stack. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/time/time_text.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/stack/file/clone.h"
#include "node/client/stack/plan/point_rows.h"
#include "node/client/stack/plan/rewind_rules.h"
#include "tests/support/unit.h"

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
    assert_true(json_is_true(at(clone, "networks.old_mail.Internal")));
    assert_true(json_is_false(at(open, "networks.old_mail.Internal")));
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

TEST(test_older_managers_get_no_rollback_that_lowers_the_labels_of_points)
{
    static const struct {
        const char *key, *present, *older; /* NULL: the revision lacks the service */
        bool is_refused;
    } rows[] = {
        { LABEL_SURVIVE, "true", "true", false },
        { LABEL_SURVIVE, "true", "false", true },
        { LABEL_SURVIVE, "true", NULL, true },
        { LABEL_VOLUME_REWIND, "1h", "2h", false },
        { LABEL_VOLUME_REWIND, "2h", "1h", true },
        { LABEL_VOLUME_REWIND_SPACE, "2G", "1G", true },
        { LABEL_VOLUME_MIRROR, "1G", NULL, true },
        { "team", "a", NULL, false },
        { LABEL_VOLUME_REWIND_SPACE, "1G", "2G", false },
        { LABEL_VOLUME_REWIND_SPACE, "", "2G", true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_auto_t *services =
            json_pack("[{s:{s:s,s:{s:s},s:{s:{s:[{}]}}}}]", "Spec", "Name", "db", "Labels",
                      rows[i].key, rows[i].present, "TaskTemplate", "ContainerSpec", "Mounts");
        json_auto_t *stack = rows[i].older == NULL
                                 ? json_object()
                                 : json_pack("{s:{s:{s:{s:s}}}}", "services", "db", "Labels",
                                             rows[i].key, rows[i].older);
        struct stack_content older;
        struct service_rows present;

        assert_true(answer_read(&service_rows_type, services, &present));
        assert_true(stack_to_content(stack, &older));
        assert_int_equal(rollback_find_lowered(&present.list, &older) != NULL, rows[i].is_refused);
        fields_deinit(&service_rows_type, &present);
        fields_deinit(&stack_content_type, &older);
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

#define GOOD(time)                              \
    {                                           \
        .ended_at = time, .can_be_undone = true \
    }
#define FAILED(time)                                                \
    {                                                               \
        .ended_at = time, .has_failed = true, .can_be_undone = true \
    }

TEST(test_an_undo_changes_only_the_volumes_of_the_last_rewind)
{
    static const struct {
        const char *why;
        size_t count;
        struct last_rewind volumes[2];
        const char *chosen; /* y or n for each volume; NULL: the undo is refused */
    } rows[] = {
        { "rewound together", 2, { GOOD(5), GOOD(5) }, "yy" },
        { "rewound one after the other", 2, { GOOD(7), GOOD(5) }, "yn" },
        { "one was never rewound", 2, { { 0 }, GOOD(5) }, "ny" },
        { "a failure hides a rewind that may be the last", 2, { FAILED(7), GOOD(5) }, NULL },
        { "a failure hides the records of both", 2, { FAILED(7), FAILED(7) }, NULL },
        { "a failure before the last rewind", 2, { FAILED(3), GOOD(5) }, "ny" },
        { "a failure that hides nothing", 2, { { 7, .has_failed = true }, GOOD(5) }, "yy" },
        { "neither was rewound", 2, { { 0 }, { 0 } }, "yy" },
        { "a single volume", 1, { FAILED(7) }, "y" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct last_rewind volumes[] = { rows[i].volumes[0], rows[i].volumes[1] };

        print_message("  %s\n", rows[i].why);
        assert_int_equal(undo_choose_volumes(volumes, rows[i].count), rows[i].chosen != NULL);
        for (size_t k = 0; rows[i].chosen != NULL && k < rows[i].count; k++)
            assert_int_equal(volumes[k].is_earlier, rows[i].chosen[k] == 'n');
    }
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

#define MS(n) ((wall_ns)(n) * (wall_ns)NS_PER_MS)

/* A row is NAME:CHANGED/VOLUME, then m if it has a mark, ? if its cause is unknown, and ! if a point is missing. */
static void expect_list(const struct point_spans *spans, const struct volume_points *points,
                        size_t count, const char *expected)
{
    struct point_rows rows;
    char text[256] = "";

    assert_int_equal(point_rows_make(spans, points, count, &rows), 0);
    for (size_t i = 0; i < rows.count; i++) {
        const struct point_row *r = &rows.items[i];

        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%d:%d/%zu%s%s ",
                       (int)(r->name / MS(1)), (int)r->changed, r->volume,
                       r->mark != NULL ? "m"
                       : r->is_marked  ? "?"
                                       : "",
                       r->lacks_point ? "!" : "");
    }
    free(rows.items);
    assert_string_equal(text, expected);
}

TEST(test_a_list_gives_each_change_to_the_last_time_before_it)
{
    struct point_span db[] = { { MS(10000), MS(130000), false, 1, 0 }, /* idle for two minutes */
                               { MS(150200), MS(151000), true, 20, 30 },
                               { MS(180000), MS(180100), false, 2, 0 },
                               { MS(239500), MS(239600), true, 3, 0 },
                               { MS(240000), 0, false, 0, 0 } },
                      files[] = { { MS(120000), MS(185000), true, 7, 0 } };
    struct point_mark marks[] = { { .time = MS(5000) },
                                  { .time = MS(150200) },
                                  { .time = MS(200300) } },
                      shifted[] = { { .time = MS(150200), .holder_time = MS(125000) } };
    const struct point_spans spans[] = { { .spans = { db, ARRAY_LEN(db) } },
                                         { .spans = { files, 1 } } };
    const struct volume_points points[] = { { .marks = { marks, ARRAY_LEN(marks) } },
                                            { .marks = { shifted, 1 } } };

    expect_list(
        spans, points, 2,
        "10000:0/0 120000:1/0 151000:50/0m 180000:9/1 201000:0/0m! 239500:3/0? 240000:0/0 ");
    assert_int_equal(point_rows_exact_time(spans, points, 2, MS(151000)), MS(150200));
    assert_int_equal(point_rows_exact_time(spans, points, 2, MS(150000)), MS(150000));
    assert_int_equal(point_rows_exact_time(spans, points, 2, MS(201000)), MS(201000));
    db[2].since = MS(150900);
    assert_int_equal(point_rows_exact_time(spans, points, 2, MS(151000)), MS(151000));
}

TEST(test_points_and_marks_share_rows_and_keep_names_that_select_them)
{
#define SPAN(from, to, bytes)             \
    {                                     \
        MS(from), MS(to), false, bytes, 0 \
    }
#define ASKED(from)             \
    {                           \
        MS(from), 0, true, 0, 0 \
    }
#define MARK(at)       \
    {                  \
        .time = MS(at) \
    }
    static struct {
        const char *expected;
        struct point_span spans[3][2]; /* by volume */
        struct point_mark marks[3][2];
    } rows[] = {
        { "", .marks = { { MARK(1000) } } },
        { "1000:5/0m ", { { SPAN(1000, 0, 5) } }, .marks = { { MARK(1000) } } },
        { "2000:5/0m ", { { SPAN(1000, 2000, 5) } }, .marks = { { MARK(2000) } } },
        { "1000:5/0m ",
          { { SPAN(3000, 0, 5) } },
          .marks = { { { .time = MS(1000), .holder_time = MS(3000) } } } },
        /* The oldest time has a row if it is a minute before the next. */
        { "60000:0/0 120000:5/0 ", .spans = { { SPAN(60000, 120000, 5) } } },
        { "120000:5/0 ", .spans = { { SPAN(60001, 120000, 5) } } },
        { "1000:1/0 120000:5/0 ", .spans = { { SPAN(1000, 2000, 1), SPAN(3000, 120000, 5) } } },
        { "1000:0/0m 60000:5/0 70000:0/0m! ",
          { { { MS(1000), MS(61000), true, 5, 0 } } },
          .marks = { { MARK(1000), MARK(70000) } } },
        /* A name is not rounded up to the next mark or point. */
        { "1200:0/0m 2000:5/0m ",
          { { SPAN(1000, 0, 5) } },
          .marks = { { MARK(1200), MARK(2000) } } },
        { "1200:1/0 60000:2/1 ", .spans = { { SPAN(1200, 0, 1) }, { SPAN(2000, 60000, 2) } } },
        { "2000:1/0 60000:2/1 ", .spans = { { SPAN(1200, 0, 1) }, { SPAN(2001, 60000, 2) } } },
        /* Volumes share a row. */
        { "1000:9/1 ",
          .spans = { { SPAN(1000, 0, 1) }, { SPAN(1000, 0, 5) }, { SPAN(1000, 0, 3) } } },
        { "1000:4/0 ", .spans = { { SPAN(1000, 0, 2) }, { SPAN(1000, 0, 2) } } },
        { "1000:0/0? ", .spans = { { SPAN(1000, 0, 0) }, { ASKED(1000) }, { SPAN(1000, 0, 0) } } },
        { "1000:0/1 3000:0/0m! ",
          { { SPAN(3000, 0, 0) }, { SPAN(1000, 2000, 0) }, { SPAN(3000, 0, 0) } },
          .marks = { [1] = { MARK(3000) } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct point_spans spans[3] = { 0 };
        struct volume_points points[3] = { 0 };

        for (size_t v = 0; v < ARRAY_LEN(spans); v++) {
            spans[v].spans.items = rows[i].spans[v];
            points[v].marks.items = rows[i].marks[v];
            for (size_t k = 0; k < 2; k++) {
                spans[v].spans.count += rows[i].spans[v][k].since != 0;
                points[v].marks.count += rows[i].marks[v][k].time != 0;
            }
        }
        expect_list(spans, points, ARRAY_LEN(spans), rows[i].expected);
    }
}

TEST(test_a_rounded_time_selects_the_last_mark_up_to_it)
{
    struct point_mark marks[] = { { .time = MS(1200), .holder_time = MS(5000) }, MARK(2000) };
    struct volume_points points = { .marks = { marks, 1 } };
    const struct point_spans spans = { 0 };

    assert_int_equal(point_rows_exact_time(&spans, &points, 1, MS(2000)), MS(1200));
    points.marks.count = 2;
    assert_int_equal(point_rows_exact_time(&spans, &points, 1, MS(2000)), MS(2000));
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
        cmocka_unit_test(test_older_managers_get_no_rollback_that_lowers_the_labels_of_points),
        cmocka_unit_test(test_an_answer_may_have_new_names_and_states_and_lack_old_names),
        cmocka_unit_test(test_an_undo_changes_only_the_volumes_of_the_last_rewind),
        cmocka_unit_test(test_the_times_of_a_message_are_shown_in_the_users_zone),
        cmocka_unit_test(test_a_list_gives_each_change_to_the_last_time_before_it),
        cmocka_unit_test(test_points_and_marks_share_rows_and_keep_names_that_select_them),
        cmocka_unit_test(test_a_rounded_time_selects_the_last_mark_up_to_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
