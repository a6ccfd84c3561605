/* What the cache key of a build step covers, and what it leaves out. */
#include "base/unconst.h"
#include "runtime/dockerfile/step_key.h"
#include "tests/support/unit.h"

enum {
    IS_RUN = 1 << 0,
    IS_NAMED = 1 << 1, /* no files of the second input were hashed */
    FROM_STAGE = 1 << 2,
    OTHER_PARENT = 1 << 3,
    OTHER_CONTENTS = 1 << 4,
    OTHER_PLACE = 1 << 5,
    OTHER_SOURCE_PATH = 1 << 6,
    OTHER_TARGET = 1 << 7,
    OTHER_OPTIONS = 1 << 8,
    OTHER_FIRST_INPUT = 1 << 9,
    UNPACKS = 1 << 10,
    EXCLUDES = 1 << 11,
};

struct keys {
    struct digest step, selection; /* the latter of the second input, in the parent's files */
};

static struct keys keys_of(unsigned facts)
{
    struct step_input inputs[] = {
        { .kind = INPUT_TEXT, .path = unconst(facts & OTHER_FIRST_INPUT ? "/y" : "/x") },
        { .place = unconst(facts & OTHER_PLACE ? "local:b" : "local:a"),
          .path = unconst(facts & OTHER_SOURCE_PATH ? "/b" : "/a"),
          .unpacks = facts & UNPACKS },
    };
    struct step_source sources[] = { { 0 }, { STEP_ORIGIN_CONTEXT, { "files" } } };
    char *pattern = unconst("*.o");
    const struct step_action action = { .kind = facts & IS_RUN ? STEP_RUNS : STEP_COPIES,
                                        .inputs = { inputs, ARRAY_LEN(inputs) },
                                        .path = unconst(facts & OTHER_TARGET ? "/u" : "/t"),
                                        .excludes = { &pattern, facts & EXCLUDES ? 1 : 0 } };
    struct step_key_parts parts = {
        &action, sources, slice_of_str(facts & OTHER_OPTIONS ? "2" : "1"), { "parent" }
    };
    struct errmsg why;
    struct keys keys;

    if (facts & IS_NAMED)
        sources[1].origin = STEP_ORIGIN_NAMED;
    if (facts & FROM_STAGE)
        sources[1].origin = STEP_ORIGIN_STAGE;
    if (facts & OTHER_CONTENTS)
        sources[1].contents = (struct digest){ "other" };
    if (facts & OTHER_PARENT)
        parts.parent = (struct digest){ "other" };
    assert_int_equal(step_key(&parts, &keys.step, &why), 0);
    assert_int_equal(step_selection_key(&action, 1, &parts.parent, &keys.selection, &why), 0);
    return keys;
}

TEST(test_a_key_changes_exactly_when_the_result_can)
{
    static const struct {
        const char *why;
        unsigned common, difference;
        bool changes_step, changes_selection;
    } cases[] = {
        { "the same step", 0, 0, false, false },
        { "other files below the step", 0, OTHER_PARENT, true, true },
        { "other contents of a source", 0, OTHER_CONTENTS, true, false },
        { "another commit of a repository", IS_NAMED, OTHER_CONTENTS, true, false },
        { "the same files from another place", 0, OTHER_PLACE, false, true },
        { "the same files from another path", 0, OTHER_SOURCE_PATH, false, true },
        { "the same files from another stage", FROM_STAGE, OTHER_PLACE, false, true },
        { "files of a stage keep their owners", 0, FROM_STAGE, true, false },
        { "another place of unhashed files", IS_NAMED, OTHER_PLACE, true, true },
        { "another path of unhashed files", IS_NAMED, OTHER_SOURCE_PATH, true, true },
        { "another option of the source", 0, UNPACKS, true, true },
        { "another first input", 0, OTHER_FIRST_INPUT, true, false },
        { "another target", 0, OTHER_TARGET, true, false },
        { "excluded files", 0, EXCLUDES, true, true },
        { "RUN in place of COPY", 0, IS_RUN, true, false },
        { "RUN observes the options of the build", IS_RUN, OTHER_OPTIONS, true, false },
        { "COPY does not observe them", 0, OTHER_OPTIONS, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct keys a = keys_of(cases[i].common),
                          b = keys_of(cases[i].common | cases[i].difference);

        print_message("  %s\n", cases[i].why);
        assert_int_equal(!digest_equal(&a.step, &b.step), cases[i].changes_step);
        assert_int_equal(!digest_equal(&a.selection, &b.selection), cases[i].changes_selection);
    }
}

/* A node keeps its build cache during an upgrade. */
TEST(test_the_keys_of_existing_caches_stay_valid)
{
    assert_string_equal(keys_of(IS_RUN).step.text,
                        "sha256:28cb96e17b6d05afbcbd0896d48de9ac83bde3fdd6b4a489e0691c7e8d5eb2e8");
    assert_string_equal(keys_of(IS_RUN).selection.text,
                        "sha256:7c930e0f998fa49c701cf606004ab4b344861d672bcca38de4fc6eb37d938638");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_changes_exactly_when_the_result_can),
        cmocka_unit_test(test_the_keys_of_existing_caches_stay_valid),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
