/* Scenario files: what is read, and what is said of mistakes. */
#include "chaos/scenario/scenario.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "chaos/scenario/check.h"
#include "tests/support/unit.h"

static struct scenario *parsed; /* too large for the stack */

static int set_up(UNUSED void **state)
{
    parsed = calloc(1, sizeof(*parsed));
    return parsed == NULL;
}

static int tear_down(UNUSED void **state)
{
    free(parsed);
    return 0;
}

static const struct scenario *parse(const char *text)
{
    struct errmsg why = { "" };
    int rc = scenario_parse(slice_of_str(text), parsed, &why);

    if (rc < 0)
        print_message("  %s\n", why.text);
    assert_int_equal(rc, 0);
    return parsed;
}

TEST(test_a_whole_scenario)
{
    const struct scenario *s =
        parse("# The leader loses power.\n"
              "cluster managers=5 workers=4 disk=256m disk-latency=1ms disk-bandwidth=250m\n"
              "service web replicas=6 port=8080 command=sh -c \"echo a=b\"\n"
              "probe http web every=50ms\n"
              "load register clients=3\n"
              "at 2s  power leader for 5s\n"
              "at 3s  link 2 workers loss=20% delay=50ms for 1m # slow\n"
              "then   cut leader and h4 from others flap=1s for 8s\n"
              "random 60s every=4s\n"
              "    3 kill node for 3s\n"
              "    1 kill-task web\n"
              "expect recovery=20s lost=0.5%\n");

    assert_string_equal(s->title, "The leader loses power.");
    assert_int_equal(s->managers, 5);
    assert_int_equal(s->workers, 4);
    assert_int_equal(s->disk, 256 * MIB);
    assert_int_equal(s->disk_latency, NS_PER_MS);
    assert_int_equal(s->disk_bandwidth, 250 * MIB);
    assert_string_equal(s->services[0].command, "sh -c \"echo a=b\"");
    assert_int_equal(s->services[0].replicas, 6);
    assert_int_equal(s->probes[0].every, 50 * NS_PER_MS);
    assert_int_equal(s->probes[1].clients, 3);
    assert_int_equal(s->phase_count, 3);
    assert_int_equal(s->fault_count, 5);
    assert_int_equal(s->faults[0].kind, FAULT_POWER);
    assert_int_equal(s->faults[0].at, 2 * NS_PER_S);
    assert_int_equal(s->faults[0].length, 5 * NS_PER_S);
    assert_int_equal(s->faults[1].options[OPTION_LOSS], 200000);
    assert_true(fault_has(&s->faults[1], OPTION_DELAY));
    assert_false(fault_has(&s->faults[1], OPTION_JITTER));
    assert_string_equal(s->faults[1].text, "link 2 workers loss=20% delay=50ms for 1m");
    assert_int_equal(s->faults[2].phase, 1);
    assert_int_equal(s->faults[2].nodes.count, 2);
    assert_int_equal(s->faults[2].nodes.terms[1].node, 4);
    assert_int_equal(s->faults[3].weight, 3);
    assert_int_equal(s->phases[2].random_every, 4 * NS_PER_S);
    assert_int_equal(s->recovery, 20 * NS_PER_S);
    assert_int_equal(s->lost, 5000);
}

TEST(test_commands_keep_their_words_and_their_phase)
{
    const struct scenario *s = parse("service web\n"
                                     "options web --env A='b # c' # a comment\n"
                                     "options web --user \"\"\n"
                                     "expect '1/1' in shoal service ls\n"
                                     "then shoal service rm for $HOME\n"
                                     "expect \"it's\" in shoal info\n");

    assert_int_equal(s->services[0].options.count, 4);
    assert_string_equal(arguments_at(&s->services[0].options, 1), "A=b # c");
    assert_int_equal(s->faults[0].phase, 1);
    assert_string_equal(arguments_at(&s->faults[0].command, 3), "$HOME");
    assert_int_equal(s->expectations[0].phase, 0);
    assert_int_equal(s->expectations[1].phase, 1);
    assert_string_equal(s->expectations[1].expected, "it's");
    assert_string_equal(arguments_at(&s->expectations[1].arguments, 0), "info");
}

TEST(test_commands_and_options_need_a_lab)
{
    assert_null(scenario_needs_lab(parse("service a\nexpect lost=0%")));
    assert_non_null(scenario_needs_lab(parse("service a\noptions a --init")));
    assert_non_null(scenario_needs_lab(parse("daemon --log-level debug")));
    assert_non_null(scenario_needs_lab(parse("setup shoal info")));
    assert_non_null(scenario_needs_lab(parse("expect 'a' in shoal info")));
    assert_int_equal(fault_flags(FAULT_COMMAND) & (FAULT_SIMULATED | FAULT_REMOTE), 0);
}

TEST(test_an_empty_scenario_is_a_cluster_without_faults)
{
    const struct scenario *s = parse("");

    assert_int_equal(s->managers, 3);
    assert_int_equal(s->workers, 2);
    assert_int_equal(s->fault_count, 0);
    assert_int_equal(s->lost, -1);
}

TEST(test_mistakes_are_explained_with_their_line)
{
    static const struct {
        const char *text, *says;
    } cases[] = {
        { "\nkil leader", "line 2: a line must begin with" },
        { "at 5s kil leader", "a fault must be one of kill, stop" },
        { "at 5s", "a time and a fault are missing" },
        { "at soon kill leader", "a time and a fault are missing" },
        { "at 5s pause", "nodes are missing" },
        { "at 5s pause boss for 5s", "not 'boss'" },
        { "at 5s pause leader", "the length is missing" },
        { "at 5s pause leader for ever", "must follow 'for'" },
        { "at 5s cut leader for 5s", "'from' is missing" },
        { "at 5s cut leader from others loss=5% for 5s", "'loss=5%' is not known here" },
        { "at 5s link leader loss=5 for 5s", "loss must be a value such as 20%" },
        { "at 5s link leader loss=200% for 5s", "out of its range" },
        { "at 5s scale web", "the number is missing" },
        { "at 100000h kill leader", "line 1: at 100000h: a time is at most 24h" },
        { "at 1s kill leader for 25h", "up to 24h" },
        { "\nrandom 24h every=1s\n1 kill leader", "line 2: at most 8000 random faults" },
        { "at 1s cpu leader for 1s", "the share is missing" },
        { "at 1s kill-task db.0", "a slot from 1" },
        { "at 1s power db.x for 1s", "a slot from 1" },
        { "at 1s power primary for 1s", "'of' and a name must follow 'primary'" },
        { "at 1s power node of", "the name of a service is missing" },
        { "at 1s kill-task boss of db", "not 'boss'" },
        { "at 1s kill-task holder of data", "name a service or a replica" },
        { "at 1s update db.2", "name a whole service" },
        { "at 1s join leader", "join worker" },
        { "at 1s retire worker for 5s", "takes no 'for'" },
        { "at 1s join 20 workers\nthen join 8 workers", "line 2: a lab has at most 32 machines" },
        { "primary db", "primary SERVICE COMMAND" },
        { "primary db a\nprimary db b", "given twice" },
        { "cluster managers=0", "out of its range" },
        { "cluster disk-latency=2s", "out of its range" },
        { "cluster disk-bandwidth=1k", "out of its range" },
        { "cluster nodes=3", "there are: managers=, workers=, disk=" },
        { "3 kill leader", "a weight belongs below" },
        { "random 5s", "random faults are missing" },
        { "setup ls -l", "a command is missing" },
        { "then shoal", "a command is missing" },
        { "then shoal service rm 'a", "a closing quote is missing" },
        { "options a --init", "there is no service 'a' above" },
        { "daemon", "options are missing" },
        { "expect '' in shoal info", "must have the form" },
        { "load cpu", "must be writes or register" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg why = { "" };

        assert_true(scenario_parse(slice_of_str(cases[i].text), parsed, &why) < 0);
        print_message("  %s\n", why.text);
        assert_non_null(strstr(why.text, cases[i].says));
    }
}

TEST(test_names_are_checked_without_a_lab)
{
    static const struct known_service services[] = {
        { .name = "db", .slots = 3, .has_primary_check = true },
        { .name = "cache", .slots = 2, .has_port = true },
        { .name = "agent" },
    };
    static const char *const rows[][2] = {
        { "service a\nat 5s kill-task b",
          "line 2: kill-task b: there is no service 'b', only a, db, cache, agent" },
        { "service a\nprobe http b", "line 2: there is no service 'b'" },
        { "\ndata dv write $N\ndata dv list all", "line 2: there is no service 'dv'" },
        { "at 1s cut leader from node of dv for 1s", "there is no service 'dv'" },
        { "at 1s kill leader\nprimary dv true", "line 2: there is no service 'dv'" },
        { "setup shoal node ls\nat 1s kill-task dv\nthen shoal service create dv",
          "no service 'dv'" },
        { "at 1s kill-task db.4", "the last replica is db.3" },
        { "at 1s kill-task agent.1", "no numbered replicas" },
        { "at 1s kill-task secondary of cache", "primary cache COMMAND" },
        { "at 1s power holder of dat for 1s", "no service has a volume 'dat'" },
        { "at 1s kill h6", "only the nodes h1 to h5" },
        { "probe http db", "with a published port" },
        { "service a\nat 1s kill-task a.1\nthen kill-task lab_db.3\nprobe http cache", NULL },
        { "at 1s kill-task primary of db\nthen kill-task primary of cache\nprimary cache true",
          NULL },
        { "at 1s power holder of data and holder of part-2 for 1s", NULL },
        { "at 1s scale db replicas=4\nthen kill-task db.4", NULL },
        { "at 2s kill-task new\nat 0s shoal service create --name new lab:1", NULL },
        { "at 1s join worker\nthen kill h6", NULL },
    };
    struct stack_names stack = { .services = services, .service_count = ARRAY_LEN(services) };

    arguments_add(&stack.volumes, "data");
    arguments_add(&stack.volumes, "part-{{.Task.Slot}}");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg why = { "" };
        const int rc = scenario_check_names(parse(rows[i][0]), &stack, &why);

        print_message("  %zu: %s\n", i, why.text);
        assert_int_equal(rc, rows[i][1] == NULL ? 0 : ERR_INVALID);
        assert_non_null(strstr(why.text, str_or_empty(rows[i][1])));
    }
}

TEST(test_a_long_command_is_read_whole_or_refused)
{
    char text[2 * SCENARIO_LINE_MAX];
    struct errmsg why;
    int len = snprintf(text, sizeof(text), "at 1s shoal %0600d", 0);

    for (int i = 0; i < 100; i++)
        len += snprintf(text + len, sizeof(text) - (size_t)len, " a");
    assert_int_equal(parse(text)->faults[0].command.count, 101);
    assert_int_equal(strlen(arguments_at(&parsed->faults[0].command, 0)), 600);
    (void)snprintf(text, sizeof(text), "at 1s shoal %0*d", SCENARIO_LINE_MAX, 0);
    assert_int_equal(scenario_parse(slice_of_str(text), parsed, &why), ERR_TOO_LARGE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_whole_scenario),
        cmocka_unit_test(test_commands_keep_their_words_and_their_phase),
        cmocka_unit_test(test_commands_and_options_need_a_lab),
        cmocka_unit_test(test_an_empty_scenario_is_a_cluster_without_faults),
        cmocka_unit_test(test_mistakes_are_explained_with_their_line),
        cmocka_unit_test(test_names_are_checked_without_a_lab),
        cmocka_unit_test(test_a_long_command_is_read_whole_or_refused),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
