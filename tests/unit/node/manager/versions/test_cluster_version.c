/* When the leader raises the cluster's version, and what `shoal doctor` says about it. */
#include "node/manager/versions/cluster_version.h"
#include "tests/unit/node/manager/support_sketch.h"

#define CURRENT  "0.17"
#define PREVIOUS "0.16"

#define UPGRADED  "z1 h1.engine.version=" CURRENT ".0 h2.engine.version=" CURRENT ".0 "
#define BEHIND    " h2.engine.version=" PREVIOUS ".0 "
#define RAISED    " z1.oldest_release=" CURRENT " "
#define UPGRADE   " m1.run=x1 m1.action=upgrade "
#define OLD_MOUNT " v1.mirror.is_mounted v1.of_holder.refuses_spare "

TEST(test_the_version_rises_once_nothing_needs_the_last_release)
{
    static const struct sketch_case cases[] = {
        { "all nodes are upgraded", "", RAISED },
        { "a later patch does not matter", "h2.engine.version=" CURRENT ".3", RAISED },
        { "it has risen", RAISED, "" },
        { "it never falls", "z1.oldest_release=9.1", "" },
        { "a node is behind", BEHIND, "" },
        { "a lost node is behind", BEHIND "h2.state=down", "" },
        { "it is removed", BEHIND "h2.state=down | -h2", RAISED },
        { "a node has never described itself", "h3", "" },
        { "a node has gone back in this pass", "|" BEHIND, "" },
        { "an upgrade checks the nodes", UPGRADE "m1.state=checking", "" },
        { "an upgrade runs", UPGRADE "m1.state=running", "" },
        { "it is done", UPGRADE "m1.state=done", RAISED },
        { "it was stopped", UPGRADE "m1.state=stopped", RAISED },
        { "a reboot runs", "m1.run=x1 m1.action=reboot m1.state=running", RAISED },
        { "a mount has protocol 4", OLD_MOUNT, "" },
        { "or an earlier one", "v1.mirror.is_mounted v1.of_holder.has_old_mount", "" },
        { "it is unmounted", OLD_MOUNT "v1.mirror.is_mounted=", RAISED },
        { "a mount has today's protocol", "v1.mirror.is_mounted", RAISED },
    };

    assert_string_equal(release_name(release_current()).text, CURRENT);
    check_effects(UPGRADED, cases, cluster_version_reconcile);
}

static void ask_doctor(struct plan *p)
{
    struct cluster_health h = { 0 };

    cluster_version_check(p->store, &h);
    p->err = h.err;
    for (size_t i = 0; i < h.findings.count && h.err == 0; i++)
        say("%s%s; ", h.findings.items[i].severity == SEVERITY_ERROR ? "error: " : "",
            h.findings.items[i].message);
    fields_deinit(&cluster_health_type, &h);
}

TEST(test_doctor_names_each_node_that_is_behind)
{
#define DIFFERS(version) "h1 runs version " CURRENT ".0, h2 runs version " version "; "
#define STAYS(node, version) \
    "the cluster's version stays " PREVIOUS ", because node " node " has version " version "; "
    static const struct sketch_case cases[] = {
        { "all nodes are upgraded", "", "" },
        { "a node is behind", BEHIND, STAYS("h2", PREVIOUS ".0") DIFFERS(PREVIOUS ".0") },
        { "a lost node is behind", BEHIND "h2.state=down",
          STAYS("h2", PREVIOUS ".0") DIFFERS(PREVIOUS ".0") },
        { "an upgrade will reach it", BEHIND UPGRADE "m1.state=running", DIFFERS(PREVIOUS ".0") },
        { "a node has never described itself", "h3", STAYS("h3", "unknown") },
        { "that does not matter after the raise", RAISED "h3", "" },
        { "a node has gone back after the raise", RAISED BEHIND,
          "error: node h2 has version " PREVIOUS
          ".0, and counts as down, because the cluster needs " CURRENT
          " or later; " DIFFERS(PREVIOUS ".0") },
        { "a node is older than the last release", "h2.engine.version=0.14.0",
          "error: node h2 has version 0.14.0, and counts as down, because the cluster "
          "needs " PREVIOUS " or later; " DIFFERS("0.14.0") },
    };

    check_answers(UPGRADED, cases, ask_doctor);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_version_rises_once_nothing_needs_the_last_release),
        cmocka_unit_test(test_doctor_names_each_node_that_is_behind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
