/* A long report tells each cause once. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/client/cli/output/alike.h"
#include "node/client/cli/system/doctor.h"
#include "node/client/cli/system/survival.h"
#include "tests/support/unit.h"

TEST(test_texts_are_alike_if_only_names_and_numbers_differ)
{
    static const struct {
        const char *a, *b;
        bool are_alike;
    } cases[] = {
        { "volume a is full; see `shoal volume status a`",
          "volume b.c is full; see `shoal volume status b.c`", true },
        { "volume a has used 91% of 20 MiB", "volume b has used 100% of 4000 MiB", true },
        { "stack a: service web mounts a_data.", "stack b: service db mounts b_files.", true },
        { "volume a waits for h1", "volume b waits for h2", false },
        { "volume a waits for node 1", "volume b waits for node 2", false },
        { "volume a: no space left", "volume b: no such file", false },
        { "volume a: run `shoal volume move`", "volume b: run `shoal volume rm`", false },
        { "volume a: the volume grows", "volume b: the volume shrinks", false },
        { "volume a is on ab", "volume c is on cb", false },
        { "the quorum is lost", "the quorum is lost", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct alike alike;

        alike_init(&alike);
        alike_add(&alike, NULL, (const char *const[]){ cases[i].a, NULL });
        alike_add(&alike, NULL, (const char *const[]){ cases[i].b, NULL });
        assert_false(alike_is_repetition(&alike, 0));
        if (alike_is_repetition(&alike, 1) != cases[i].are_alike)
            fail_msg("%s", cases[i].b);
        alike_deinit(&alike);
    }
}

TEST(test_a_folded_row_counts_those_that_it_stands_for)
{
    static const char *const titles[] = { "STACK", "PORT", "WHY", NULL };
    static const char *const cells[] = { "a", "http", "volume a_x fails over",
                                         "b", "dns",  "no quorum",
                                         "c", "ssh",  "volume c_y fails over" };
    static const char *const folded[] = { "a and 1 more", "http",     "volume a_x fails over", "b",
                                          "dns",          "no quorum" };
    struct listing t;

    listing_init(&t, titles);
    for (size_t i = 0; i < ARRAY_LEN(cells); i++)
        listing_add(&t, cells[i]);
    alike_fold_rows(&t, 2);
    assert_int_equal(t.cells.count, ARRAY_LEN(folded));
    for (size_t i = 0; i < ARRAY_LEN(folded); i++)
        assert_string_equal(t.cells.items[i], folded[i]);
    listing_deinit(&t);
}

static void add_finding(json_t *all, const char *severity, const char *message)
{
    assert_int_equal(
        json_array_append_new(all, json_pack("{ssssssss}", "Code", "code", "Severity", severity,
                                             "Message", message, "Remedy", "mend it")),
        0);
}

/* Returns, owned, what doctor prints for so many volumes without their mirror, and a damaged one. */
static char *doctor_on(unsigned volumes, bool lists_all)
{
    json_auto_t *all = json_array();
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);

    for (unsigned i = 0; i < volumes; i++)
        add_finding(all, "warning", path_of("volume v%u has only one copy", i).text);
    add_finding(all, "error", "volume x is damaged");
    doctor_print_findings(all, lists_all, out);
    assert_int_equal(fclose(out), 0);
    return text;
}

TEST(test_doctor_tells_a_cause_of_many_findings_once)
{
    char *text = doctor_on(80, /*lists_all=*/false);

    assert_string_equal(text, "error: volume x is damaged\n    mend it\n"
                              "warning: volume v0 has only one copy\n    mend it\n"
                              "    likewise: v1, v2, v3 and 76 more\n"
                              "`shoal doctor --all` lists these 81 findings one by one\n");
    free(text);
}

TEST(test_doctor_lists_each_finding_if_they_are_few_or_on_request)
{
    char *few = doctor_on(9, /*lists_all=*/false), *all = doctor_on(80, /*lists_all=*/true);

    assert_non_null(strstr(few, "volume v8 has"));
    assert_non_null(strstr(all, "volume v79 has"));
    assert_null(strstr(all, "--all"));
    free(few);
    free(all);
}

/* The stack app7 would lose data, and app9 has the oldest backup. */
static json_t *stack_numbered(unsigned n)
{
    const struct path volume = path_of("app%u_data", n);

    return json_pack(
        "{ss s[{ss ss ss}] s[{ss ss}]}", "Name", path_of("app%u", n).text, "Losses", "Node", "h1",
        "Cost", n == 7 ? "data" : "seconds", "Reason",
        path_of("volume %.20s %s", volume.text, n == 7 ? "has no mirror" : "fails over to h2").text,
        "Backups", "Volume", volume.text, "BackedUpAt",
        n == 9 ? "2001-01-01T00:00:00Z" : "2003-01-01T00:00:00Z");
}

/* Returns the number of lines. */
static size_t survival_of(unsigned stacks, bool lists_all, char *out, size_t len)
{
    json_auto_t *answer = json_pack("{s[] s[ss]}", "Stacks", "Nodes", "h1", "h2");
    const int shown = dup(STDOUT_FILENO);
    FILE *file = tmpfile();
    size_t lines = 0;

    for (unsigned n = 0; n < stacks; n++)
        assert_int_equal(
            json_array_append_new(json_object_get(answer, "Stacks"), stack_numbered(n)), 0);
    assert_non_null(file);
    assert_int_equal(fflush(stdout), 0);
    assert_true(dup2(fileno(file), STDOUT_FILENO) >= 0);
    survival_print(answer, lists_all);
    assert_int_equal(fflush(stdout), 0);
    assert_true(dup2(shown, STDOUT_FILENO) >= 0);
    assert_int_equal(close(shown), 0);
    assert_int_equal(fseek(file, 0, SEEK_SET), 0);
    out[fread(out, 1, len - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    for (const char *c = out; *c != '\0'; c++)
        lines += *c == '\n';
    return lines;
}

TEST(test_survival_of_many_stacks_fits_a_screen_and_shows_the_worst)
{
    char out[16384];

    assert_in_range(survival_of(30, /*lists_all=*/false, out, sizeof(out)), 1, 24);
    assert_non_null(strstr(out, "volume app7_data has no mirror"));
    assert_non_null(strstr(out, "app7 depends on a single machine"));
    assert_non_null(strstr(out, "app9_data and 29 more"));
    assert_true(survival_of(30, /*lists_all=*/true, out, sizeof(out)) > 90);
    assert_null(strstr(out, " more"));
    (void)survival_of(5, /*lists_all=*/false, out, sizeof(out));
    assert_null(strstr(out, " more"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts_are_alike_if_only_names_and_numbers_differ),
        cmocka_unit_test(test_a_folded_row_counts_those_that_it_stands_for),
        cmocka_unit_test(test_doctor_tells_a_cause_of_many_findings_once),
        cmocka_unit_test(test_doctor_lists_each_finding_if_they_are_few_or_on_request),
        cmocka_unit_test(test_survival_of_many_stacks_fits_a_screen_and_shows_the_worst),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
