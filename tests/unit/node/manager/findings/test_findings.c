/* The table of findings, and the page of the manual that is made from it. */
#include <jansson.h>
#include <source_dir.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/utf8.h"
#include "node/manager/explain/health.h"
#include "tests/support/generated.h"
#include "tests/support/unit.h"

#define PAGE SOURCE_DIR "/docs/reference/findings.md"
#define MARK "<!-- The rest is made from node/manager/findings/findings.h. -->\n"

#define ROW_OF(constant, code, severity, sentence, remedy) { code, severity, sentence, remedy },

static const struct row {
    const char *code;
    enum finding_severity severity;
    const char *sentence, *remedy;
} rows[] = { FINDING_TABLE(ROW_OF) };

static void put_table(struct buf *page)
{
    buf_put_str(page, "\n| code | severity | meaning | way out |\n|---|---|---|---|\n");
    for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++) {
        buf_putf(page, "| `%s` | %s | %s | ", r->code,
                 enum_text(&finding_severity_names, (int)r->severity), r->sentence);
        for (const char *c = r->remedy; *c != '\0'; c++)
            if (*c != '{' && *c != '}')
                buf_put(page, c, 1);
        buf_put_str(page, " |\n");
    }
}

TEST(test_the_manual_has_the_table)
{
    struct buf page;

    buf_init(&page, MIB);
    put_table(&page);
    assert_int_equal(page.error, 0);
    assert_generated(PAGE, MARK, buf_slice(&page));
    buf_deinit(&page);
}

TEST(test_each_row_gives_its_code_its_severity_and_a_whole_way_out)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct cluster_health h = { .is_healthy = true };
        json_auto_t *json = NULL;
        const char *code, *remedy, *severity;

        finding_add_with(&h, (enum finding_kind)i, NULL, PARTICULARS("a", "b", "c", "d"), "m");
        assert_int_equal(h.is_healthy, rows[i].severity != SEVERITY_ERROR);
        assert_int_equal(fields_to_json(&cluster_health_type, &h, FIELDS_JSON_PLAIN, &json), 0);
        assert_int_equal(json_unpack(json, "{s:[{s:s,s:s,s:s}]}", "Findings", "Code", &code,
                                     "Severity", &severity, "Remedy", &remedy),
                         0);
        assert_string_equal(code, rows[i].code);
        assert_string_equal(severity, enum_text(&finding_severity_names, (int)rows[i].severity));
        assert_false(str_is_empty(remedy));
        assert_null(strpbrk(remedy, "{}"));
        fields_deinit(&cluster_health_type, &h);
    }
}

TEST(test_particulars_fill_the_way_out_in_order_and_stay_text)
{
    struct cluster_health h = { 0 };

    finding_add_with(&h, FINDING_KEPT_COPY, NULL, PARTICULARS("{NODE}%s", "a", "h1"), "m");
    assert_string_equal(h.findings.items[0].remedy,
                        "use that data with `shoal volume adopt {NODE}%s`, or delete it with "
                        "`shoal volume rm a` on h1");
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_texts_that_are_too_long_are_cut_and_stay_valid)
{
    static char text[2 * OBJECT_TEXT_LEN_MAX + 1];
    struct cluster_health h = { 0 };

    for (size_t i = 0; i + 1 < sizeof(text); i++)
        text[i] = "\xc3\xa4"[i % 2];
    finding_add_with(&h, FINDING_VOLUME_DOWN, NULL, PARTICULARS(text, text, text), "%s", text);
    assert_int_equal(strlen(h.findings.items[0].message), OBJECT_TEXT_LEN_MAX - 1);
    assert_int_equal(strlen(h.findings.items[0].remedy), OBJECT_TEXT_LEN_MAX - 1);
    assert_true(utf8_is_valid(slice_of_str(h.findings.items[0].message)));
    assert_true(utf8_is_valid(slice_of_str(h.findings.items[0].remedy)));
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_a_finding_is_found_by_any_row_of_its_code)
{
    struct cluster_health h = { 0 };

    finding_add(&h, FINDING_EXCLUDED, NULL, "m");
    assert_non_null(finding_find(&h, FINDING_NO_LEADER, NULL));
    assert_null(finding_find(&h, FINDING_NO_MANAGER, NULL));
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_a_full_report_drops_its_least_severe_finding)
{
    static const struct {
        const char *why;
        enum finding_kind first, others, added, dropped;
    } cases[] = {
        { "a note goes before later warnings", FINDING_NODE_RECOVERS, FINDING_NODE_DOWN,
          FINDING_NO_MAJORITY, FINDING_NODE_RECOVERS },
        { "a warning displaces a note", FINDING_NODE_RECOVERS, FINDING_NO_MAJORITY,
          FINDING_NODE_DOWN, FINDING_NODE_RECOVERS },
        { "of equals the last goes", FINDING_LABEL, FINDING_NODE_DOWN, FINDING_NO_MAJORITY,
          FINDING_NODE_DOWN },
        { "an equal finding is not listed", FINDING_NODE_DOWN, FINDING_NO_MAJORITY, FINDING_LABEL,
          FINDING_LABEL },
        { "a milder finding is not listed", FINDING_NODE_DOWN, FINDING_NO_MAJORITY,
          FINDING_NODE_RECOVERS, FINDING_NODE_RECOVERS },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct cluster_health h = { 0 };
        size_t left = 0;

        print_message("  %s\n", cases[i].why);
        for (size_t k = 0; k < HEALTH_FINDINGS_MAX; k++)
            finding_add_with(&h, k == 0 ? cases[i].first : cases[i].others, NULL,
                             PARTICULARS("a", "b"), "m");
        finding_add_with(&h, cases[i].added, NULL, PARTICULARS("a", "b"), "m");
        for (size_t k = 0; k < h.findings.count; k++)
            left += h.findings.items[k].kind == cases[i].dropped;
        assert_int_equal(left, cases[i].dropped == cases[i].others ? HEALTH_FINDINGS_MAX - 2 : 0);
        assert_int_equal(h.findings.count, HEALTH_FINDINGS_MAX);
        assert_int_equal(h.findings_left_out, 1);
        fields_deinit(&cluster_health_type, &h);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_manual_has_the_table),
        cmocka_unit_test(test_each_row_gives_its_code_its_severity_and_a_whole_way_out),
        cmocka_unit_test(test_particulars_fill_the_way_out_in_order_and_stay_text),
        cmocka_unit_test(test_texts_that_are_too_long_are_cut_and_stay_valid),
        cmocka_unit_test(test_a_finding_is_found_by_any_row_of_its_code),
        cmocka_unit_test(test_a_full_report_drops_its_least_severe_finding),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
