/* Findings from the reports of nodes, on both sides of each limit. */
#include <string.h>

#include "node/manager/explain/node_report.h"
#include "tests/support/unit.h"

#define AT(s) ((wall_ns)(1800000000 + (s)) * (wall_ns)NS_PER_S)
#define NONE  FINDING_LOCKED /* no report of a node leads to it */

static struct node_probe answered(struct node_report report)
{
    report.time = report.time == 0 ? AT(0) : report.time;
    return (struct node_probe){ .node = { "a" },
                                .result = PROBE_ANSWERED,
                                .report = report,
                                .asked_at = AT(0),
                                .answered_at = AT(3),
                                .applied = 1000 };
}

/* The row of the only finding. */
static enum finding_kind finding_of(struct node_probe *probes, size_t count)
{
    struct cluster_health health = { 0 };
    enum finding_kind code = NONE;

    assert_int_equal(survey_check(&(struct survey){ { probes, count } }, &health), 0);
    assert_in_range(health.findings.count, 0, 1);
    if (health.findings.count == 1) {
        code = health.findings.items[0].kind;
        assert_int_not_equal(code, NONE);
        assert_false(str_is_empty(health.findings.items[0].remedy));
    }
    fields_deinit(&cluster_health_type, &health);
    return code;
}

TEST(test_each_fault_has_one_finding)
{
    static char text[] = "text";
    static struct node_path paths[] = { { .name = text, .route = ROUTE_NONE },
                                        { .name = text, .route = ROUTE_TCP },
                                        { .name = text, .route = ROUTE_RELAY } };
    static struct refused_source refused = { .service = text, .count = UINT64_MAX };
    static struct refused_link link = { .name = text, .cause = REFUSAL_NO_MEMBER };
    static const struct {
        struct node_report report;
        enum finding_kind code;
    } rows[] = {
        { { .time = AT(5) }, NONE }, /* the answer took 3 s */
        { { .time = AT(6) }, FINDING_CLOCK_DIFFERS },
        { { .time = AT(-2) }, NONE },
        { { .time = AT(-3) }, FINDING_CLOCK_DIFFERS },
        { { .time = INT64_MIN }, FINDING_CLOCK_DIFFERS },
        { { .refused = { &refused, 1 } }, FINDING_REFUSED_BY_RULES },
        { { .disk = GIB, .disk_free = 256 * MIB }, NONE },
        { { .disk = GIB, .disk_free = 255 * MIB }, FINDING_DISK_FULL },
        { { .lacks_inodes = true }, FINDING_DISK_FULL },
        { { .cert_start = AT(-700), .cert_end = AT(100) }, NONE },
        { { .cert_start = AT(-701), .cert_end = AT(99) }, FINDING_CERTIFICATE_EXPIRES },
        { { .cert_start = INT64_MAX, .cert_end = INT64_MIN }, FINDING_CERTIFICATE_EXPIRED },
        { { .applied = 2000 }, NONE },
        { { .applied = 900 }, NONE },
        { { .applied = 899 }, FINDING_LOG_LAGS },
        { { .relayed_manager = text }, FINDING_MANAGER_RELAYED },
        { { .lacks_manager = true }, FINDING_NO_MANAGER },
        { { .lacks_manager = true, .refused_links = { &link, 1 } }, FINDING_SHUT_OUT },
        { { .refused_links = { &link, 1 } }, FINDING_LINK_REFUSED },
        { { .duplicate = text }, FINDING_DUPLICATE_IDENTITY },
        { { .foreign_addr = text }, FINDING_FOREIGN_ADDRESS },
        { { .firewall_error = text }, FINDING_FIREWALL },
        { { .paths = { &paths[0], 1 } }, FINDING_NO_PATH },
        { { .paths = { &paths[1], 1 } }, FINDING_TRAFFIC_OVER_TCP },
        { { .paths = { &paths[2], 1 } }, NONE },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct node_probe probe = answered(rows[i].report);

        if (finding_of(&probe, 1) != rows[i].code)
            fail_msg("row %zu", i);
    }
}

static void expect_remedy(char *source, const char *part)
{
    char service[] = "shop_db", protocol[] = "tcp";
    struct refused_source refused = {
        .service = service, .source = source, .protocol = protocol, .port = 5432
    };
    struct node_probe probe = answered((struct node_report){ .refused = { &refused, 1 } });
    struct cluster_health health = { 0 };

    assert_int_equal(survey_check(&(struct survey){ { &probe, 1 } }, &health), 0);
    assert_int_equal(health.findings.count, 1);
    assert_non_null(strstr(health.findings.items[0].remedy, part));
    fields_deinit(&cluster_health_type, &health);
}

TEST(test_the_remedy_for_a_refusal_works_in_a_stack_too)
{
    expect_remedy((char[]){ "shop_web" }, "--allow-add /shop_web:5432/tcp shop_db`");
    expect_remedy((char[]){ "10.0.1.7" }, "only services");
    expect_remedy((char[]){ "fd00::7" }, "only services");
}

TEST(test_a_full_list_of_refusals_says_that_there_may_be_more)
{
    struct refused_source refused[REPORT_REFUSED_MAX] = { 0 };

    for (size_t count = REPORT_REFUSED_MAX - 1; count <= REPORT_REFUSED_MAX; count++) {
        struct node_probe probe = answered((struct node_report){ .refused = { refused, count } });
        struct cluster_health health = { 0 };
        size_t notes = 0;

        assert_int_equal(survey_check(&(struct survey){ { &probe, 1 } }, &health), 0);
        for (size_t i = 0; i < health.findings.count; i++)
            notes += strstr(health.findings.items[i].message, "may have more") != NULL;
        assert_int_equal(notes, count == REPORT_REFUSED_MAX);
        fields_deinit(&cluster_health_type, &health);
    }
}

TEST(test_a_port_counts_as_blocked_only_if_the_other_node_runs)
{
    char b[] = "b";
    struct node_probe probes[] = { answered((struct node_report){ .silent_addr = b }),
                                   answered((struct node_report){ 0 }) };

    probes[1].node = (struct id){ "b" };
    assert_int_equal(finding_of(probes, 2), FINDING_GOSSIP_BLOCKED);
    probes[1].result = PROBE_NO_ANSWER;
    assert_int_equal(finding_of(probes, 2), FINDING_NO_REPORT);
}

TEST(test_consequences_of_a_lost_majority_are_not_repeated)
{
    struct node_probe probes[] = { answered((struct node_report){ .lacks_manager = true }),
                                   { .node = { "b" } } };
    struct cluster_health h = { .nodes_ready = 2 };

    finding_add(&h, FINDING_NO_LEADER, NULL, "m");
    finding_add(&h, FINDING_MANAGER_UNREACHABLE, &probes[1].node, "m");
    assert_int_equal(survey_check(&(struct survey){ { probes, 2 } }, &h), 0);
    assert_int_equal(h.findings.count, 2);
    assert_int_equal(h.nodes_ready, 1);
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_a_certificate_of_the_proxy_is_reported_when_it_is_missing_or_ends)
{
    static const struct {
        wall_ns start, end;
        enum finding_kind code;
    } rows[] = { { AT(-700), AT(100), NONE },
                 { AT(-701), AT(99), FINDING_HTTPS_EXPIRES },
                 { AT(-800), AT(-1), FINDING_HTTPS_EXPIRED },
                 { 0, 0, FINDING_HTTPS_MISSING } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct served_name name = { .host = (char[]){ "a.test" },
                                    .start = rows[i].start,
                                    .end = rows[i].end };
        struct served_name names[] = { name, name };
        struct node_probe p = answered((struct node_report){ .https.names = { names, 2 } });

        assert_int_equal(finding_of(&p, 1), rows[i].code);
    }
}

TEST(test_many_warnings_do_not_hide_an_error)
{
    struct cluster_health h = { 0 };

    for (size_t i = 0; i <= HEALTH_FINDINGS_MAX; i++)
        finding_add(&h, FINDING_NODE_DOWN, NULL, "m");
    finding_add(&h, FINDING_DISK_FULL, NULL, "m");
    assert_non_null(finding_find(&h, FINDING_DISK_FULL, NULL));
    assert_int_equal(h.findings.count, HEALTH_FINDINGS_MAX);
    assert_int_equal(h.findings_left_out, 2);
    assert_int_equal(h.err, 0);
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_the_encoding_of_a_report_stays)
{
    static const char golden[] = "\x84\x02\x32\x07\xc3\x0a\x09\x10\xcd\x1f\x0b";
    const struct node_report report = {
        .load = 50, .lacks_inodes = true, .applied = 9, .data_port = 7947
    };
    struct buf bytes;

    buf_init(&bytes, KIB);
    assert_int_equal(fields_encode(&node_report_type, &report, &bytes, NULL), 0);
    assert_int_equal(bytes.len, sizeof(golden) - 1);
    assert_memory_equal(bytes.ptr, golden, bytes.len);
    buf_deinit(&bytes);
}

TEST(test_a_manager_has_lost_grants_unless_it_lags_or_is_ahead)
{
    static const struct {
        uint64_t grants, applied;
        enum finding_kind finding;
    } cases[] = { { 2, 1000, NONE },
                  { 1, 1000, FINDING_GRANTS_LOST },
                  { 1, 950, FINDING_GRANTS_LOST },
                  { 1, 949, NONE },
                  { 1, 1001, NONE } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint64_t all = 2, own = cases[i].grants;
        struct node_probe probes[] = {
            answered((struct node_report){ .applied = 1000, .grants = &all, .newest_grant = 950 }),
            answered((struct node_report){ .applied = cases[i].applied, .grants = &own }),
            answered((struct node_report){ 0 }), /* a worker, or an older manager */
        };

        assert_int_equal(finding_of(probes, ARRAY_LEN(probes)), cases[i].finding);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_fault_has_one_finding),
        cmocka_unit_test(test_the_remedy_for_a_refusal_works_in_a_stack_too),
        cmocka_unit_test(test_a_full_list_of_refusals_says_that_there_may_be_more),
        cmocka_unit_test(test_a_port_counts_as_blocked_only_if_the_other_node_runs),
        cmocka_unit_test(test_consequences_of_a_lost_majority_are_not_repeated),
        cmocka_unit_test(test_a_certificate_of_the_proxy_is_reported_when_it_is_missing_or_ends),
        cmocka_unit_test(test_many_warnings_do_not_hide_an_error),
        cmocka_unit_test(test_the_encoding_of_a_report_stays),
        cmocka_unit_test(test_a_manager_has_lost_grants_unless_it_lags_or_is_ahead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
