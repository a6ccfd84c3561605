/* Whichever step of an import fails, the project or the stack serves afterwards, and no write is lost. */
#include <stdio.h>
#include <string.h>

#include "node/client/stack/import/steps.h"
#include "tests/support/unit.h"

#define BIT(step) (1u << IMPORT_##step)
#define PREPARED  "bring copy check copy copy save observe "
#define SWITCHED  PREPARED "stop-project copy-last start-stack prove "

static const char *const names[] = {
    "bring",       "copy",  "check",      "save",      "observe", "stop-project", "copy-last",
    "start-stack", "prove", "open",       "deploy",    "confirm", "stop-stack",   "start-project",
    "clean",       "MOVED", "UNFINISHED", "NOT-MOVED", "STOPPED", "OCCUPIED",
};

struct row {
    unsigned failing;     /* a bit for each step */
    unsigned interrupted; /* from the first of these steps on */
    bool shares_files;
    const char *expected;
};

/* Returns the steps as text. `seconds` has the length of each round. */
static const char *run(const struct row *row, const unsigned seconds[4])
{
    static char text[512];
    struct import_steps s = { .shares_files = row->shares_files };
    bool is_interrupted = false;
    size_t len = 0;

    for (;;) {
        const unsigned bit = 1u << s.step;

        assert_true(len < sizeof(text) - 20);
        len += (size_t)snprintf(text + len, 20, "%s%s", len == 0 ? "" : " ", names[s.step]);
        if (import_has_ended(&s))
            return text;
        is_interrupted = is_interrupted || (row->interrupted & bit) != 0;
        import_advance(&s, (struct import_outcome){ (row->failing & bit) == 0, is_interrupted,
                                                    seconds[s.rounds % 4] * NS_PER_S });
    }
}

static const unsigned quick[4] = { 0 };

TEST(test_each_failure_has_its_way_out)
{
    static const struct row rows[] = {
        { 0, 0, false, SWITCHED "open deploy confirm MOVED" },
        { BIT(BRING), 0, false, "bring clean NOT-MOVED" },
        { BIT(COPY), 0, false, "bring copy clean NOT-MOVED" },
        { BIT(CHECK), 0, false, "bring copy check clean NOT-MOVED" },
        { BIT(SAVE), 0, false, "bring copy check copy copy save clean NOT-MOVED" },
        { BIT(OBSERVE), 0, false, PREPARED "clean NOT-MOVED" },
        { BIT(STOP_PROJECT), 0, true, PREPARED "stop-project start-project clean NOT-MOVED" },
        { BIT(COPY_LAST), 0, true,
          PREPARED "stop-project copy-last start-project clean NOT-MOVED" },
        { BIT(START_STACK), 0, false,
          PREPARED "stop-project copy-last start-stack stop-stack start-project clean NOT-MOVED" },
        { BIT(PROVE), 0, true, SWITCHED "stop-stack start-project clean NOT-MOVED" },
        { BIT(OPEN), 0, false, SWITCHED "open deploy confirm MOVED" },
        { BIT(DEPLOY), 0, false, SWITCHED "open deploy UNFINISHED" },
        { BIT(CONFIRM), 0, false, SWITCHED "open deploy confirm UNFINISHED" },
        { BIT(PROVE) | BIT(STOP_STACK), 0, false,
          SWITCHED "stop-stack start-project clean NOT-MOVED" },
        { BIT(PROVE) | BIT(STOP_STACK), 0, true, SWITCHED "stop-stack OCCUPIED" },
        { BIT(PROVE) | BIT(START_PROJECT), 0, false,
          SWITCHED "stop-stack start-project clean STOPPED" },
        { BIT(PROVE) | BIT(CLEAN), 0, false, SWITCHED "stop-stack start-project clean NOT-MOVED" },
        { 0, BIT(COPY), false, "bring copy clean NOT-MOVED" },
        { 0, BIT(OBSERVE), false, PREPARED "clean NOT-MOVED" },
        { 0, BIT(STOP_PROJECT), false, SWITCHED "open deploy confirm MOVED" },
    };

    assert_int_equal(ARRAY_LEN(names), IMPORT_NOT_MOVED_OCCUPIED + 1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_string_equal(run(&rows[i], quick), rows[i].expected);
}

TEST(test_no_set_of_failures_opens_the_ports_unproven_or_goes_back_after_that)
{
    for (unsigned failing = 0; failing < 1u << IMPORT_MOVED; failing++) {
        const char *steps = run(&(struct row){ failing, 0, true, NULL }, quick);
        const bool has_opened = strstr(steps, "open") != NULL;

        assert_int_equal(has_opened, (failing & (BIT(OPEN) - 1)) == 0);
        assert_false(has_opened && (strstr(steps, "start-project") || strstr(steps, "clean")));
        if (strstr(steps, "stop-project") != NULL && !has_opened)
            assert_true(strstr(steps, "start-project") || strstr(steps, "OCCUPIED"));
    }
}

TEST(test_a_fourth_round_is_made_only_while_the_rounds_get_much_shorter)
{
    static const struct {
        unsigned seconds[4];
        const char *rounds;
    } rows[] = {
        { { 90, 8, 4, 2 }, "check copy copy copy save" },
        { { 90, 8, 5 }, "check copy copy save" },
        { { 90, 8, 1 }, "check copy copy save" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_non_null(strstr(run(&(struct row){ 0 }, rows[i].seconds), rows[i].rounds));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_failure_has_its_way_out),
        cmocka_unit_test(test_no_set_of_failures_opens_the_ports_unproven_or_goes_back_after_that),
        cmocka_unit_test(test_a_fourth_round_is_made_only_while_the_rounds_get_much_shorter),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
