/* How long a node waits for a registry that was slow or silent before. */
#include "node/worker/peer/images/registry_silence.h"
#include "tests/support/unit.h"

#define PATIENCE REGISTRY_PATIENCE_NS
#define GIVE_UP  REGISTRY_GIVE_UP_NS
#define HALF     (REGISTRY_MEMORY_NS / 2)

TEST(test_only_a_silent_registry_loses_its_time_to_answer)
{
    const struct {
        const char *why;
        enum registry_conduct first, then;
        const char *asked;
        mono_ns at, patience, give_up;
    } cases[] = {
        { "it answers", REGISTRY_ANSWERED, REGISTRY_ANSWERED, "a", HALF, PATIENCE, GIVE_UP },
        { "it is slow", REGISTRY_SLOW, REGISTRY_SLOW, "a", HALF, 0, GIVE_UP },
        { "it turns out to be silent", REGISTRY_SLOW, REGISTRY_SILENT, "a", HALF, 0, PATIENCE },
        { "and stays so", REGISTRY_SILENT, REGISTRY_SLOW, "a", HALF, 0, PATIENCE },
        { "it is back", REGISTRY_SILENT, REGISTRY_ANSWERED, "a", HALF, PATIENCE, GIVE_UP },
        { "a minute later", REGISTRY_SILENT, REGISTRY_SILENT, "a", 2 * HALF, PATIENCE, GIVE_UP },
        { "another one", REGISTRY_SILENT, REGISTRY_SILENT, "b", HALF, PATIENCE, GIVE_UP },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct registry_silence s = { .next = 0 };
        struct registry_wait wait;

        print_message("  %s\n", cases[i].why);
        registry_silence_note(&s, "a", cases[i].first, 0);
        registry_silence_note(&s, "a", cases[i].then, HALF);
        wait = registry_silence_wait(&s, cases[i].asked, cases[i].at);
        assert_int_equal(wait.patience_end - cases[i].at, cases[i].patience);
        assert_int_equal(wait.give_up_at - cases[i].at, cases[i].give_up);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_silent_registry_loses_its_time_to_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
