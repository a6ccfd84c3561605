/* The order of steps, and what is refused. A fact that a test names replaces the one of a bare machine. */
#include <stdio.h>

#include "node/client/setup/checks.h"
#include "node/client/setup/setup.h"
#include "tests/support/unit.h"

#define BARE                                                                                       \
    "Welcome\nstarted=yes\nsystem=debian12\narch=x86_64\ninit=systemd\ninstalled=none\nversion=\n" \
    "kernel=Linux 6.1.0-18\ntime=1000\nuid=0\nfree_kib=9000000\n"
#define DAEMON(swarm) \
    "installed=deb\nversion=1.4.0\ninfo={\"ServerVersion\":\"1.4.0\",\"Swarm\":{" swarm "}}\n"
#define ALONE    DAEMON("\"LocalNodeState\":\"inactive\"")
#define ENTERING DAEMON("\"LocalNodeState\":\"pending\"")
#define MEMBER   DAEMON("\"LocalNodeState\":\"active\",\"NodeID\":\"n\"")
#define MANAGER  DAEMON("\"LocalNodeState\":\"active\",\"NodeID\":\"n\",\"Cluster\":{\"ID\":\"c\"}")

static const char *const files[] = { "shoal_1.4.0~debian12_amd64.deb" };
static struct setup_machine machines[SETUP_AT_ONCE + 1];
static struct setup s;
static mono_ns now;

static void begin(enum setup_goal goal, size_t count)
{
    for (size_t i = 0; i < ARRAY_LEN(machines); i++)
        machines[i] = (struct setup_machine){ .name = "h" };
    s = (struct setup){ .goal = goal,
                        .machines = machines,
                        .count = count,
                        .version = "1.4.0",
                        .files = files,
                        .file_count = 1,
                        .has_looked = true,
                        .manager = "m:2377",
                        .cluster = "" };
    now = NS_PER_S;
}

static void begin_with_look(enum setup_goal goal, size_t count)
{
    begin(goal, count);
    s.has_looked = false;
}

static void expect(enum setup_step step, const struct setup_machine *m)
{
    struct setup_action a;

    assert_true(setup_next(&s, now, &a));
    assert_int_equal(a.step, step);
    assert_ptr_equal(a.machine, m);
}

static void expect_nothing(void)
{
    struct setup_action a;

    assert_false(setup_next(&s, now, &a));
}

static void end(size_t i, int status, const char *output)
{
    const wall_ns then = 1000 * (wall_ns)NS_PER_S;

    setup_on_script(&s, &machines[i],
                    &(struct script_result){ status, slice_of_str(output), "cause", then, then },
                    now);
}

static void report(size_t i, const char *facts)
{
    char output[1024];

    (void)snprintf(output, sizeof(output), BARE "machine=%zu\n%s", i, facts);
    end(i, 0, output);
}

static void inspect(size_t i, const char *facts)
{
    expect(STEP_INSPECT, &machines[i]);
    report(i, facts);
}

static void look(const char *id, const char *role, const char *status, const char *reachability)
{
    json_t *nodes =
        json_pack("[{s:s,s:{s:s},s:{s:s},s:{s:s,s:s},s:{s:s}}]", "ID", id, "Description",
                  "Hostname", "debian", "Spec", "Role", role, "Status", "State", status, "Addr",
                  "10.0.0.1", "ManagerStatus", "Reachability", reachability);

    now += NS_PER_S;
    expect(STEP_LOOK, NULL);
    setup_on_nodes(&s, nodes, now);
    json_decref(nodes);
}

static void expect_failure(size_t i, const char *words)
{
    expect_nothing();
    assert_true(setup_is_over(&s));
    assert_int_equal(machines[i].phase, PHASE_FAILED);
    if (strstr(machines[i].problem.text, words) == NULL)
        fail_msg("'%s' lacks '%s'", machines[i].problem.text, words);
}

TEST(test_one_unfit_machine_keeps_all_unchanged)
{
    static const struct {
        const char *facts, *words;
    } cases[] = {
        { "kernel=Linux 5.11.9\n", "needs Linux 5.12" },
        { "kernel=FreeBSD 14.0\n", "needs Linux 5.12" },
        { "init=none\n", "does not run systemd" },
        { "arch=aarch64\n", "shoal-VERSION-linux-aarch64.tar.gz" },
        { "time=1061\n", "61 s ahead" },
        { "time=939\n", "61 s behind" },
        { "time=soon\n", "did not report its system" },
        { "free_kib=1048575\n", "1023 MiB free" },
        { "taken=2377/tcp\n", "port 2377/tcp" },
        { "cut_off=yes\n", "manager at m:2377" },
        { "missing= tar\n", "install them there: tar" },
        { "has_membership=yes\ninstalled=deb\n", "belongs to a cluster" },
        { DAEMON("\"LocalNodeState\":\"locked\""), "locked" },
        { "machine=0\n", "the same machine" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(SETUP_WORKERS, 2);
        inspect(0, "kernel=Linux 5.12\ntime=1060\n");
        inspect(1, cases[i].facts);
        expect_failure(1, cases[i].words);
        assert_int_equal(machines[0].phase, PHASE_SEEN);
    }
}

TEST(test_a_run_begins_where_an_earlier_one_stopped)
{
    static const struct {
        const char *facts;
        enum setup_step step;
    } cases[] = {
        { "", STEP_INSTALL },
        { "installed=deb\nversion=1.4.0\n", STEP_INSTALL },
        { ALONE "unfinished=yes\n", STEP_INSTALL },
        { ALONE "version=0.3.0\n", STEP_INSTALL },
        { ALONE, STEP_JOIN },
        { ALONE "init=none\n", STEP_JOIN },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(SETUP_WORKERS, 1);
        inspect(0, cases[i].facts);
        expect(cases[i].step, &machines[0]);
    }
}

TEST(test_the_modules_that_a_new_node_lacks_are_named)
{
    json_t *nodes =
        json_pack("[{s:s,s:{s:{s:[s,s],s:s,s:b}},s:{s:s}}]", "ID", "n", "Description", "Problems",
                  "MissingKernelModules", "tun", "loop", "CannotMountMirrors", "no loop",
                  "ReservesNoSpace", 1, "Status", "State", "ready");

    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, MEMBER);
    look("n", "worker", "down", "");
    now += NS_PER_S;
    expect(STEP_LOOK, NULL);
    setup_on_nodes(&s, nodes, now);
    json_decref(nodes);
    assert_int_equal(machines[0].phase, PHASE_READY);
    assert_string_equal(machines[0].missing_modules.text, " tun loop");
    assert_string_equal(machines[0].mirror_failure.text, "no loop");
    assert_true(machines[0].reserves_nothing);
}

TEST(test_a_join_under_way_is_awaited_and_a_member_is_left_alone)
{
    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, ENTERING);
    expect_nothing();
    now = setup_deadline(&s, now);
    inspect(0, MEMBER "version=0.3.0\ntime=1\n");
    look("n", "worker", "down", "");
    look("n", "worker", "ready", "");
    assert_true(setup_is_over(&s));
    assert_int_equal(machines[0].phase, PHASE_READY);
    assert_false(machines[0].is_changed);
}

TEST(test_members_of_other_clusters_are_refused)
{
    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, MEMBER);
    look("other", "worker", "ready", "");
    expect_failure(0, "another cluster");

    begin(SETUP_FIRST_MANAGER, 1);
    inspect(0, MEMBER);
    expect_failure(0, "a worker");

    begin(SETUP_FIRST_MANAGER, 1);
    s.cluster = "other";
    inspect(0, MANAGER);
    expect_failure(0, "another cluster");
}

TEST(test_installations_run_side_by_side_and_a_failure_stops_only_its_machine)
{
    begin(SETUP_WORKERS, SETUP_AT_ONCE + 1);
    for (size_t i = 0; i < s.count; i++)
        inspect(i, "");
    for (size_t i = 0; i < SETUP_AT_ONCE; i++)
        expect(STEP_INSTALL, &machines[i]);
    expect_nothing();
    end(0, 1, "started=yes\n");
    assert_string_equal(machines[0].problem.text, "cause");
    expect(STEP_INSTALL, &machines[SETUP_AT_ONCE]);
    report(1, ALONE);
    expect(STEP_JOIN, &machines[1]);
}

TEST(test_a_manager_joins_when_the_one_before_takes_part)
{
    begin(SETUP_MANAGERS, 2);
    inspect(0, ALONE);
    inspect(1, ALONE);
    expect(STEP_JOIN, &machines[0]);
    expect_nothing();
    report(0, MEMBER);
    look("n", "manager", "ready", "unknown");
    expect_nothing();
    look("n", "manager", "ready", "reachable");
    expect(STEP_DIAL, &machines[0]);
    expect_nothing();
    setup_on_dialed(&machines[0], NULL);
    expect(STEP_JOIN, &machines[1]);
}

TEST(test_every_wait_ends)
{
    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, ENTERING);
    now += SETUP_PATIENCE_S * NS_PER_S;
    inspect(0, ENTERING);
    expect_failure(0, "still entering");

    begin(SETUP_WORKERS, 1);
    inspect(0, ALONE);
    expect(STEP_JOIN, &machines[0]);
    report(0, MEMBER);
    now += SETUP_PATIENCE_S * NS_PER_S;
    look("n", "worker", "down", "");
    expect_failure(0, "not ready");

    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, MEMBER);
    for (int i = 0; i < SETUP_LOOKS_LOST_MAX; i++) {
        now = MAX(now, setup_deadline(&s, now));
        expect(STEP_LOOK, NULL);
        setup_on_nodes(&s, NULL, now);
    }
    expect_failure(0, "does not list");
}

TEST(test_files_are_looked_for_once_and_only_if_a_machine_needs_one)
{
    begin(SETUP_WORKERS, 1);
    s.may_find = true;
    inspect(0, "");
    expect(STEP_INSTALL, &machines[0]);

    begin(SETUP_WORKERS, 1);
    s.may_find = true;
    inspect(0, "system=debian13\n");
    expect(STEP_FIND, NULL);
    expect_nothing();
    setup_on_found(&s, "not installed");
    expect_failure(0, "--package: not installed");
}

TEST(test_logins_that_need_the_terminal_get_it_one_by_one)
{
    begin(SETUP_WORKERS, 2);
    s.has_terminal = true;
    expect(STEP_INSPECT, &machines[0]);
    expect(STEP_INSPECT, &machines[1]);
    end(0, 255, "");
    end(1, 255, "");
    expect(STEP_INSPECT, &machines[0]);
    assert_true(machines[0].may_ask);
    expect_nothing();
    report(0, "");
    expect(STEP_INSPECT, &machines[1]);
    end(1, 255, "");
    expect_failure(1, "ssh cannot log in: cause");
}

TEST(test_an_address_is_chosen_only_among_several_and_never_that_of_a_tunnel)
{
    assert_string_equal(
        checks_address(&(struct facts){ .address = "10.0.0.2", .address_count = 2 }), "10.0.0.2");
    assert_string_equal(
        checks_address(&(struct facts){ .address = "10.0.0.2", .address_count = 1 }), "");
    assert_string_equal(
        checks_address(&(struct facts){ .address = "127.0.0.1", .address_count = 2 }), "");
}

TEST(test_a_manager_that_another_cannot_dial_is_not_ready)
{
    begin(SETUP_MANAGERS, 1);
    inspect(0, MANAGER);
    look("n", "manager", "ready", "reachable");
    expect(STEP_DIAL, &machines[0]);
    setup_on_dialed(&machines[0], "h1");
    expect_failure(0, "h1 cannot connect");
}

TEST(test_only_the_firewall_of_a_new_manager_is_opened)
{
    static const struct {
        const char *facts;
        enum setup_goal goal;
        bool keeps;
        enum setup_step step;
    } cases[] = {
        { ALONE "firewall=ufw\n", SETUP_FIRST_MANAGER, false, STEP_PREPARE },
        { ALONE "firewall=ufw\n", SETUP_MANAGERS, false, STEP_PREPARE },
        { ALONE "firewall=ufw\n", SETUP_MANAGERS, true, STEP_JOIN },
        { ALONE "firewall=ufw\n", SETUP_WORKERS, false, STEP_JOIN },
        { MANAGER "firewall=ufw\n", SETUP_FIRST_MANAGER, false, STEP_CREATE },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].goal, 1);
        s.keeps_firewall = cases[i].keeps;
        inspect(0, cases[i].facts);
        expect(cases[i].step, &machines[0]);
    }
}

TEST(test_a_clone_is_named_after_its_url)
{
    static const struct {
        const char *url, *facts, *name;
    } cases[] = {
        { "a:2222", "name=debian\n", "a-2222" },
        { "b", "name=twin\n", "b" },
        { "twin", "name=twin\n", "" },
        { "d", "name=b\n", "d" },
        { "e", "name=unique\naddress=10.0.0.1\n", "" },
    };

    begin_with_look(SETUP_WORKERS, ARRAY_LEN(cases));
    for (size_t i = 0; i < s.count; i++) {
        machines[i].name = cases[i].url;
        inspect(i, cases[i].facts);
    }
    look("n", "manager", "ready", "reachable");
    for (size_t i = 0; i < s.count; i++) {
        assert_string_equal(machines[i].new_name, cases[i].name);
        expect(STEP_INSTALL, &machines[i]);
    }
}

TEST(test_a_wiped_machine_does_not_become_a_second_node)
{
    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, "name=new\naddress=10.0.0.1\n");
    look("n", "manager", "down", "");
    expect_failure(0, "`shoal node demote n; shoal node rm --force n`");

    begin_with_look(SETUP_WORKERS, 1);
    machines[0].name = "debian";
    inspect(0, "name=debian\n");
    look("n", "worker", "ready", "");
    expect_failure(0, "`shoal node rm --force n`");
}

TEST(test_a_member_that_lacks_the_program_gets_it_and_does_not_join)
{
    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, "name=debian\nhas_membership=yes\n");
    look("n", "worker", "down", "");
    expect(STEP_INSTALL, &machines[0]);
    report(0, ENTERING "has_membership=yes\n");
    inspect(0, MEMBER);
    look("n", "worker", "ready", "");
    assert_int_equal(machines[0].phase, PHASE_READY);

    for (int is_listed = 0; is_listed <= 1; is_listed++) {
        begin_with_look(SETUP_MANAGERS, 1);
        inspect(0, "name=debian\nhas_membership=yes\n");
        look("n", "worker", "down", "");
        expect(STEP_INSTALL, &machines[0]);
        report(0, ENTERING "has_membership=yes\n");
        inspect(0, MEMBER);
        look(is_listed ? "n" : "other", "worker", "ready", "");
        expect_failure(0, is_listed ? "node promote" : "another cluster");
    }

    begin_with_look(SETUP_WORKERS, 1);
    inspect(0, "name=stranger\nhas_membership=yes\n");
    look("n", "worker", "down", "");
    expect_failure(0, "does not list the machine");
}

TEST(test_each_machine_gets_its_own_file_and_all_are_fetched_before_a_change)
{
    static const char *const all[] = { "shoal_1.4.0~debian12_arm64.deb",
                                       "shoal-1.4.0-linux-x86_64.tar.gz",
                                       "shoal-1.4.0-linux-aarch64.tar.gz" };

    begin(SETUP_WORKERS, 3);
    s.files = all;
    s.file_count = ARRAY_LEN(all);
    s.must_fetch = true;
    inspect(0, "arch=aarch64\n");
    inspect(1, "system=ubuntu24.04\n");
    inspect(2, "system=rocky9.4\narch=aarch64\n");
    expect(STEP_FETCH, NULL);
    for (size_t i = 0; i < s.count; i++)
        assert_int_equal(machines[i].file, i);
    setup_on_failure(&machines[2], "checksum");
    setup_on_fetched(&s);
    expect_failure(2, "checksum");
}

TEST(test_a_newer_version_is_replaced_only_on_request)
{
    static const char installed[] = "installed=deb\nversion=1.10.0\n",
                      running[] =
                          "installed=deb\nversion=1.10.0\ninfo={\"ServerVersion\":\"1.10.0\","
                          "\"Swarm\":{\"LocalNodeState\":\"inactive\"}}\n";

    begin(SETUP_FIRST_MANAGER, 1);
    inspect(0, running);
    expect(STEP_CREATE, &machines[0]);

    begin(SETUP_WORKERS, 1);
    inspect(0, running);
    expect(STEP_JOIN, &machines[0]);

    begin(SETUP_FIRST_MANAGER, 1);
    inspect(0, installed);
    expect_failure(0, "Shoal 1.10.0, which is newer than 1.4.0");

    begin(SETUP_FIRST_MANAGER, 1);
    s.may_downgrade = true;
    inspect(0, running);
    expect(STEP_INSTALL, &machines[0]);
}

TEST(test_no_machine_enters_with_a_release_before_the_last_one)
{
    static const enum setup_goal goals[] = { SETUP_FIRST_MANAGER, SETUP_MANAGERS, SETUP_WORKERS };
    static const char old_member[] =
        "installed=deb\nversion=0.15.0\ninfo={\"ServerVersion\":\"0.15.0\","
        "\"Swarm\":{\"LocalNodeState\":\"active\",\"NodeID\":\"n\"}}\n";

    for (size_t i = 0; i < ARRAY_LEN(goals); i++) {
        begin(goals[i], 1);
        s.version = "0.15.0";
        inspect(0, "");
        expect_failure(0, "it would run Shoal 0.15.0, but a node needs");

        begin(goals[i], 1);
        inspect(0, old_member);
        expect_failure(0, "it is in a cluster and runs Shoal 0.15.0");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_newer_version_is_replaced_only_on_request),
        cmocka_unit_test(test_no_machine_enters_with_a_release_before_the_last_one),
        cmocka_unit_test(test_one_unfit_machine_keeps_all_unchanged),
        cmocka_unit_test(test_a_run_begins_where_an_earlier_one_stopped),
        cmocka_unit_test(test_the_modules_that_a_new_node_lacks_are_named),
        cmocka_unit_test(test_a_join_under_way_is_awaited_and_a_member_is_left_alone),
        cmocka_unit_test(test_members_of_other_clusters_are_refused),
        cmocka_unit_test(test_installations_run_side_by_side_and_a_failure_stops_only_its_machine),
        cmocka_unit_test(test_a_manager_joins_when_the_one_before_takes_part),
        cmocka_unit_test(test_every_wait_ends),
        cmocka_unit_test(test_files_are_looked_for_once_and_only_if_a_machine_needs_one),
        cmocka_unit_test(test_logins_that_need_the_terminal_get_it_one_by_one),
        cmocka_unit_test(test_an_address_is_chosen_only_among_several_and_never_that_of_a_tunnel),
        cmocka_unit_test(test_a_manager_that_another_cannot_dial_is_not_ready),
        cmocka_unit_test(test_only_the_firewall_of_a_new_manager_is_opened),
        cmocka_unit_test(test_a_clone_is_named_after_its_url),
        cmocka_unit_test(test_a_wiped_machine_does_not_become_a_second_node),
        cmocka_unit_test(test_a_member_that_lacks_the_program_gets_it_and_does_not_join),
        cmocka_unit_test(test_each_machine_gets_its_own_file_and_all_are_fetched_before_a_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
