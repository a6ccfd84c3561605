/* Which rollbacks would delete the points that their rewind needs. */
#include <stdio.h>
#include <string.h>

#include "node/client/cli/rollback_guard.h"
#include "node/client/stack/file/stack.h"
#include "tests/support/unit.h"

#define HOUR (3600 * (json_int_t)NS_PER_S)

#define SURVIVE      "'" LABEL_SURVIVE "':'true'"
#define MIRROR       "'" LABEL_VOLUME_MIRROR "':'1G'"
#define REWIND(time) "'" LABEL_VOLUME_REWIND "':'" time "'"
#define SPACE(size)  "'" LABEL_VOLUME_REWIND_SPACE "':'" size "'"
#define CACHE        "'" LABEL_VOLUME_CACHE "':'true'"

/* A service that mounts the volume `s_data1`, unless it names another source. */
struct sketch {
    const char *name, *labels, *source, *mount_labels, *stack;
    bool is_global, mounts_in_sidecar;
};

struct row {
    const char *why;
    struct sketch now[2], then[2];
    enum points_loss loss;
    const char *service;
    bool is_mirrored_by_command;
};

static json_t *labels_of(const char *members)
{
    char text[512];
    json_t *labels;

    (void)snprintf(text, sizeof(text), "{%s}", str_or(members, ""));
    for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    labels = json_loads(text, 0, NULL);
    assert_non_null(labels);
    return labels;
}

static json_t *spec_from(const struct sketch *s)
{
    json_t *container = json_pack("{s:[{s:s,s:s,s:{s:o}}]}", "Mounts", "Type", "volume", "Source",
                                  str_or(s->source, "s_data1"), "VolumeOptions", "Labels",
                                  labels_of(s->mount_labels));
    json_t *spec = json_pack("{s:s,s:o,s:{s:{}}}", "Name", s->name, "Labels", labels_of(s->labels),
                             "Mode", s->is_global ? "Global" : "Replicated");

    (void)json_object_set_new(spec_at(spec, "Labels"), STACK_LABEL,
                              json_string(str_or(s->stack, "s")));
    if (s->mounts_in_sidecar)
        stack_put_sidecars(spec, json_pack("[{s:o}]", "ContainerSpec", container));
    else
        spec_put(spec, STACK_CONTAINER, container);
    return spec;
}

/* The volume keeps points for 24 hours, which take 100 MB, and is to go back by one hour. The services `a`
 * and `b` have used it. */
static void check_rows(const struct row *rows, size_t count)
{
    for (const struct row *r = rows; r < rows + count; r++) {
        json_auto_t *services = json_array(), *revision = stack_new("s");
        json_auto_t *row = json_pack("{s:s,s:[s,s]}", "Name", "s_data1", "Services", "a", "b");
        json_auto_t *claim = json_pack("{s:{s:i,s:{s:I}},s:{s:s}}", "Mirror", "Size", 1 << 30,
                                       "Points", "Keep", 24 * HOUR, "Protection", "Mirror",
                                       r->is_mirrored_by_command ? "none" : "labels");
        const struct guarded_volume v = { row, claim, .points_size = 100 << 20, .age = HOUR };
        const char *service = "";

        print_message("  %s\n", r->why);
        for (size_t i = 0; i < ARRAY_LEN(r->now); i++) {
            if (r->now[i].name != NULL)
                (void)json_array_append_new(services,
                                            json_pack("{s:o}", "Spec", spec_from(&r->now[i])));
            if (r->then[i].name != NULL)
                (void)json_object_set_new(spec_at(revision, "services"), r->then[i].name,
                                          spec_from(&r->then[i]));
        }
        assert_int_equal(rollback_loss_of(&v, services, revision, &service), r->loss);
        assert_string_equal(service, str_or(r->service, ""));
    }
}

#define S(service, ...)                        \
    {                                          \
        .name = service, .labels = __VA_ARGS__ \
    }
#define LOSES(what, because) .loss = LOSS_OF_##what, .service = because
#define STAYS                .loss = LOSS_OF_NOTHING

TEST(test_the_older_labels_must_keep_the_mirror_and_the_point)
{
    static const struct row rows[] = {
        { "the same labels", { S("a", SURVIVE) }, { S("a", SURVIVE) }, STAYS },
        { "no labels", { S("a", SURVIVE) }, { S("a", "") }, LOSES(POINTS, "a") },
        { "0s", { S("a", SURVIVE) }, { S("a", SURVIVE "," REWIND("0s")) }, LOSES(POINTS, "a") },
        { "no mirror", { S("a", SURVIVE) }, { S("a", REWIND("24h")) }, LOSES(MIRROR, "a") },
        { "a command's mirror",
          { S("a", SURVIVE) },
          { S("a", REWIND("24h")) },
          STAYS,
          .is_mirrored_by_command = true },
        { "the mount's mirror",
          { S("a", SURVIVE) },
          { S("a", REWIND("24h"), .mount_labels = MIRROR) },
          STAYS },
        { "time enough", { S("a", SURVIVE) }, { S("a", MIRROR "," REWIND("2h")) }, STAYS },
        { "the point would expire during the rollback",
          { S("a", SURVIVE) },
          { S("a", MIRROR "," REWIND("65m")) },
          LOSES(TIME, "a") },
        { "space enough", { S("a", SURVIVE) }, { S("a", SURVIVE "," SPACE("128M")) }, STAYS },
        { "too little space",
          { S("a", SURVIVE) },
          { S("a", SURVIVE "," SPACE("64M")) },
          LOSES(SPACE, "a") },
        { "no space for the writes during the rollback",
          { S("a", SURVIVE) },
          { S("a", SURVIVE "," SPACE("105M")) },
          LOSES(SPACE, "a") },
        { "a cache",
          { S("a", SURVIVE) },
          { S("a", SURVIVE, .mount_labels = CACHE) },
          LOSES(POINTS, "a") },
    };

    check_rows(rows, ARRAY_LEN(rows));
}

TEST(test_only_the_services_that_mount_the_volume_count)
{
    static const struct row rows[] = {
        { "no service mounts it", { S("a", SURVIVE) }, { { 0 } }, STAYS },
        { "another volume", { S("a", SURVIVE) }, { S("a", "", .source = "s_data") }, STAYS },
        { "a global service", { S("a", SURVIVE) }, { S("b", "", .is_global = true) }, STAYS },
        { "a sidecar",
          { S("a", SURVIVE) },
          { S("a", "", .mounts_in_sidecar = true) },
          LOSES(POINTS, "a") },
        { "a template",
          { S("a", SURVIVE) },
          { S("a", "", .source = "s_data{{.Task.Slot}}") },
          LOSES(POINTS, "a") },
        { "another beginning",
          { S("a", SURVIVE) },
          { S("a", "", .source = "s_logs{{.Task.Slot}}") },
          STAYS },
        { "another end",
          { S("a", SURVIVE) },
          { S("a", "", .source = "s_{{.Task.Slot}}x") },
          STAYS },
        { "a namesake of the volume",
          { S("a", SURVIVE), S("c", "", .stack = "t") },
          { { 0 } },
          STAYS },
    };

    check_rows(rows, ARRAY_LEN(rows));
}

TEST(test_the_points_must_outlast_each_order_of_the_changes)
{
    static const struct row rows[] = {
        { "renamed", { S("a", SURVIVE) }, { S("b", SURVIVE) }, STAYS },
        { "renamed, without labels", { S("a", SURVIVE) }, { S("b", "") }, LOSES(POINTS, "b") },
        { "a new user", { S("a", SURVIVE) }, { S("c", "") }, LOSES(POINTS, "c") },
        { "the asker goes", { S("a", SURVIVE), S("b", "") }, { S("b", "") }, LOSES(POINTS, "b") },
        { "the asker stays",
          { S("a", SURVIVE), S("b", SURVIVE) },
          { S("a", SURVIVE), S("b", "") },
          STAYS },
        { "the label changes its service",
          { S("a", SURVIVE), S("b", "") },
          { S("a", ""), S("b", SURVIVE) },
          LOSES(POINTS, "a") },
        { "the newer spec is alone for a while",
          { S("a", SURVIVE), S("b", "") },
          { S("b", SURVIVE) },
          LOSES(POINTS, "b") },
        { "0s overrides the other service",
          { S("a", SURVIVE) },
          { S("a", SURVIVE), S("b", REWIND("0s")) },
          LOSES(POINTS, "b") },
        { "each service has one label",
          { S("a", MIRROR), S("b", REWIND("24h")) },
          { S("a", MIRROR), S("b", REWIND("24h")) },
          STAYS },
        { "another stack asks",
          { S("a", SURVIVE), S("b", SURVIVE, .stack = "t") },
          { S("a", "") },
          STAYS },
        { "another stack is left",
          { S("a", SURVIVE), S("b", "", .stack = "t") },
          { { 0 } },
          LOSES(POINTS, "b") },
        { "the asker has never used it",
          { S("a", SURVIVE), S("c", SURVIVE) },
          { S("a", ""), S("c", SURVIVE) },
          LOSES(POINTS, "a") },
    };

    check_rows(rows, ARRAY_LEN(rows));
}

TEST(test_a_limit_that_is_tight_already_is_a_risk_and_needs_no_more)
{
    const struct points_limits limits = { .keep = HOUR, .space = 1000 };
    const struct points_limits needed = points_limits_needed(limits, HOUR, 950);

    assert_int_equal(needed.keep, HOUR);
    assert_int_equal(needed.space, 1000);
    assert_int_equal(points_risks_of(limits, HOUR * 3 / 4, 800), 0);
    assert_int_equal(points_risks_of(limits, HOUR * 3 / 4 + 1, 800), RISK_OF_EXPIRY);
    assert_int_equal(points_risks_of(limits, 0, 801), RISK_OF_EVICTION);
    assert_int_equal(points_risks_of(limits, HOUR, 950), RISK_OF_EXPIRY | RISK_OF_EVICTION);
}

TEST(test_a_point_ages_from_the_end_of_its_span)
{
    struct point_span spans[] = { { .since = 10, .until = 20 }, { .since = 30 } };
    const struct point_spans points = { .spans = { .items = spans, .count = 2 }, .now = 100 };

    assert_int_equal(point_age_of(&points, 9), -1);
    assert_int_equal(point_age_of(&points, 10), 80);
    assert_int_equal(point_age_of(&points, 20), 80);
    assert_int_equal(point_age_of(&points, 21), -1);
    assert_int_equal(point_age_of(&points, 30), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_older_labels_must_keep_the_mirror_and_the_point),
        cmocka_unit_test(test_only_the_services_that_mount_the_volume_count),
        cmocka_unit_test(test_the_points_must_outlast_each_order_of_the_changes),
        cmocka_unit_test(test_a_limit_that_is_tight_already_is_a_risk_and_needs_no_more),
        cmocka_unit_test(test_a_point_ages_from_the_end_of_its_span),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
