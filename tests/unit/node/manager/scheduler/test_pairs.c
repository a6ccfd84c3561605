/* The rating of pairs of nodes, and what follows from it after the first day: replacements and swaps. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/scheduler/schedule.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/manager/storage/replication/rebalance.h"
#include "node/manager/storage/volumes/findings.h"
#include "node/shared/object/stack.h"
#include "tests/unit/node/manager/support_sketch.h"

#define G_1  "1073741824"
#define G_10 "10737418240"
#define G_40 "42949672960"

/* A volume of 1 GiB that only its service mounts. */
#define PAIRED(v, s, holder, mirror)                                                            \
    " " #v ".node_id=" #holder " .made_at=-1h " #v ".services.0=" #s " " #v ".mirror.size=" G_1 \
    " .is_mounted " #v ".set.epoch=1 .version=1 .size=" G_1 " .is_in_sync " #v                  \
    ".set.holder.id=x1 .node_id=" #holder " .key=1 " #v ".set.mirror.id=x2 .node_id=" #mirror   \
    " .key=2 " #v ".of_holder.is_connected " #v ".of_mirror.is_connected .is_whole " #s         \
    ".spec.labels[" LABEL_SURVIVE "]=true" MOUNTS(s, 0, v)
#define OF_STACK(s, name) " " #s ".spec.labels[" STACK_LABEL "]=" name " "
#define ROOM(h, bytes)    " " #h ".disk_room=" bytes " "
#define MEMORY(h, bytes)  " " #h ".resources.memory_bytes=" bytes " "
#define NODE(h)           " " #h ".since=-1h" ROOM(h, G_40)
#define CLUSTER           "z1" NODE(h1) NODE(h2) NODE(h3)
#define FAR(h, from, ms)  " " #h ".distant.0.node_id=" #from " .round_trip_ms=" #ms " "
#define ZONE(h, name)     " " #h ".spec.labels[" LABEL_ZONE "]=" name " "

static const struct node *node(const struct plan *p, const char *name)
{
    return object_node(sketch_get(p, name));
}

/* --- The rating */

static void say_better_mirror(struct plan *p)
{
    const struct pairs *all = pairs_survey(p, (struct pair_needs){ .bytes = GIB, .stack = "a" });
    struct pair_rating second, third;
    int order;

    if (all == NULL)
        return;
    second = pair_rate(all, node(p, "h1"), node(p, "h2"));
    third = pair_rate(all, node(p, "h1"), node(p, "h3"));
    order = pair_compare(&second, &third);
    assert_int_equal(order, -pair_compare(&third, &second));
    say("%s", order == 0 ? "either" : order < 0 ? "h2" : "h3");
}

static void say_first_holder(struct plan *p)
{
    struct schedule *s = schedule_new(p);
    const struct volume *v;

    if (s != NULL)
        schedule_task(s, p, &sketch_get(p, "t1")->id);
    v = volume_named(p, "v2");
    if (v != NULL && p->err == 0)
        say_whether(id_equal(&v->node_id, &node(p, "h1")->id));
}

TEST(test_a_new_volume_joins_its_stack_only_where_its_first_size_fits)
{
    static const struct sketch_case cases[] = {
        { "it fits", ROOM(h1, "200000000"), "yes" },
        { "only the least size of a mirror would", ROOM(h1, "100000000"), "no" },
    };

    check_answers("z1" ROOM(h2, G_1) ROOM(h3, G_1) PAIRED(v1, s1, h1, h2)
                      OF_STACK(s1, "a") "s2.spec.labels[" LABEL_SURVIVE "]=true" OF_STACK(s2, "a")
                          MOUNTS(s2, 0, v2) "t1.service_id=s2 .node_id= .state=pending",
                  cases, say_first_holder);
}

TEST(test_a_pair_is_rated_by_reach_size_distance_and_the_stack)
{
    static const struct sketch_case cases[] = {
        { "equal machines", "", "either" },
        { "a small disk", ROOM(h2, G_10), "h3" },
        { "half is not small", ROOM(h2, "21474836480"), "either" },
        { "nor is a disk that Shoal has filled",
          ROOM(h2, G_10) PAIRED(v1, s1, h2, h9) "v1.set.size=" G_40, "either" },
        { "nor one that has more left than the others",
          ROOM(h1, "5000000000") ROOM(h2, G_10) ROOM(h3, "5000000000")
              PAIRED(v1, s1, h1, h3) "v1.set.size=" G_40,
          "either" },
        { "nor one that is ample", ROOM(h1, G_40 "0") ROOM(h2, G_10 "0") ROOM(h3, G_40 "0"),
          "either" },
        { "one giant makes no other small", ROOM(h3, G_40 "0"), "either" },
        { "a drained node sets no standard", ROOM(h2, G_10) "h1.availability=drain", "either" },
        { "little memory", MEMORY(h1, G_10) MEMORY(h2, G_1) MEMORY(h3, G_10), "h3" },
        { "ample memory", MEMORY(h1, G_40) MEMORY(h2, G_10) MEMORY(h3, G_40), "either" },

        { "the holder needs a relay", "h1.observed.relayed.0=h2", "h3" },
        { "the mirror does", "h2.observed.relayed.0=h1", "h3" },
        { "one that can dial suffices", "h2.observed.relayed.0=h1 h1.direct.0=h2", "either" },
        { "the traffic of both is relayed", "h1.needs_relay h2.needs_relay", "h3" },
        { "that of one says nothing", "h2.needs_relay", "either" },
        { "another volume has found out", PAIRED(v1, s1, h2, h1) "v1.is_relayed h1.direct.0=h2",
          "h3" },
        { "or has left that node", PAIRED(v1, s1, h1, h3) "v1.relayed_nodes.0=h2", "h3" },
        { "a small node beats a relay", "h1.observed.relayed.0=h2" ROOM(h3, G_10), "h3" },
        { "one without room does not", "h1.observed.relayed.0=h2" ROOM(h3, "1000"), "h2" },

        { "a distant manager", FAR(h1, h2, 10) FAR(h3, h2, 10), "h3" },
        { "a more distant one", FAR(h2, h1, 39) FAR(h3, h1, 40), "h2" },
        { "workers that are equally far from a manager", FAR(h1, h9, 50) FAR(h3, h9, 55), "h3" },
        { "a distant node beats a small one", FAR(h2, h1, 90) ROOM(h3, G_10), "h2" },
        { "and one in the same zone", FAR(h2, h1, 90) ZONE(h1, "a") ZONE(h3, "a"), "h2" },

        { "the stack's other mirror", PAIRED(v1, s1, h1, h3) OF_STACK(s1, "a"), "h3" },
        { "not that of another stack", PAIRED(v1, s1, h1, h3) OF_STACK(s1, "b"), "either" },
        { "a near node comes first", PAIRED(v1, s1, h1, h3) OF_STACK(s1, "a") FAR(h3, h1, 20),
          "h2" },
    };

    check_answers(CLUSTER, cases, say_better_mirror);
}

/* --- Replacements */

#define DUE        " v1.used_percent=51 "
#define FULL(h)    ROOM(h, "100000000")
#define RELAYED    " v1.is_relayed .relayed_since=-10m "
#define LACKS_PAST " v1.points.keep=24h .holder_lacks_past "

static void follow_fitness(struct plan *p)
{
    struct volume *v = plan_edit_volume(p, &sketch_get(p, "v1")->id);

    if (v == NULL)
        return;
    mirror_follow_fitness(p, v);
    say("h%c", (mirror_has_spare(v->mirror) ? v->mirror->set.spare : v->mirror->set.mirror)
                   .node_id.text[2]);
    for (size_t i = 0; i < v->mirror->relayed_nodes.count; i++)
        say(", not h%c", v->mirror->relayed_nodes.items[i].text[2]);
}

TEST(test_a_mirror_that_blocks_growth_gives_way_to_a_node_with_room)
{
    static const struct sketch_case cases[] = {
        { "it blocks", DUE FULL(h2), "h3" },
        { "no growth is due", "v1.used_percent=50" FULL(h2), "h2" },
        { "a step still fits", DUE ROOM(h2, "134217728"), "h2" },
        { "the holder blocks", DUE FULL(h1), "h2" },
        { "the other node would block too", DUE FULL(h2) ROOM(h3, "1300000000"), "h2" },
        { "the tasks would not start there", DUE FULL(h2) "h3.disk_full", "h2" },
        { "a relay is better than failing writes", DUE FULL(h2) "h1.observed.relayed.0=h3", "h3" },
        { "the owner has set the size", DUE FULL(h2) "s1.spec.labels[" LABEL_VOLUME_MIRROR "]=1G",
          "h2" },
        { "writes need both copies", DUE FULL(h2) "v1.needs_both", "h3" },
        { "and would wait", DUE FULL(h2) "v1.needs_both v1.of_holder.refuses_spare", "h2" },
        { "it has points that the holder lacks", DUE FULL(h2) LACKS_PAST, "h2" },
        { "the last replacement is not over", DUE FULL(h2) "v1.mirror.former.id=x5 .node_id=h4",
          "h2" },
    };

    check_answers(CLUSTER PAIRED(v1, s1, h1, h2), cases, follow_fitness);
}

TEST(test_a_relayed_mirror_tries_each_other_node_once)
{
    static const struct sketch_case cases[] = {
        { "another node may do", RELAYED, "h3, not h2" },
        { "the relay is new", "v1.is_relayed", "h2" },
        { "it is over", "v1.relayed_since=-1h", "h2" },
        { "the other node is known to need one", RELAYED "h3.observed.relayed.0=h1", "h2" },
        { "it was tried", RELAYED "v1.relayed_nodes.0=h3", "h2, not h3" },
        { "a further one was not", RELAYED "v1.relayed_nodes.0=h3" NODE(h4), "h4, not h3, not h2" },
        { "a direct way ends the search", "v1.relayed_nodes.0=h3", "h2" },
        { "the volume could not grow there", RELAYED ROOM(h3, "1300000000"), "h2" },
        { "it has points that the holder lacks", RELAYED LACKS_PAST, "h2" },
    };

    check_answers(CLUSTER PAIRED(v1, s1, h1, h2), cases, follow_fitness);
}

/* --- Swaps */

static void say_moves(const struct plan *p)
{
    const struct volume *last = NULL;

    for (char name[] = "v1"; name[1] <= '9'; name[1]++) {
        const struct volume *v = object_volume(sketch_get(p, name));

        if (v == NULL || v->move == NULL)
            continue;
        say("%s%s>h%c",
            last == NULL                              ? ""
            : id_equal(&last->move->id, &v->move->id) ? "+"
                                                      : " ",
            name, v->move->copy.node_id.text[2]);
        last = v;
    }
}

static void leave_full_holders(struct plan *p)
{
    mirrors_leave_full_holders(p);
    say_moves(p);
}

TEST(test_a_holder_gives_way_only_if_that_keeps_writes_from_failing)
{
    static const struct sketch_case cases[] = {
        { "it blocks", "", "v1>h2" },
        { "there is time", "v1.used_percent=69", "" },
        { "it has room", ROOM(h1, G_1), "" },
        { "no third node has room", FULL(h3), "" },
        { "the mirror has to go first", FULL(h2), "" },
        { "the mirror is behind", "v1.set.is_in_sync=", "" },
        { "a move has just failed", "v1.last_move.error=a .ended_at=-1s", "" },
    };

    check_answers(CLUSTER PAIRED(v1, s1, h1, h2) FULL(h1) "v1.used_percent=70", cases,
                  leave_full_holders);
}

#define TWO  CLUSTER PAIRED(v1, s1, h1, h2) PAIRED(v2, s2, h1, h2)
#define MORE PAIRED(v3, s3, h1, h2) PAIRED(v4, s4, h1, h2)

static void ask(struct plan *p)
{
    struct begun_moves begun = { 0 };

    if (rebalance_request(p, &begun.moves) < 0)
        p->err = -ENOMEM;
    say_moves(p);
    fields_deinit(&begun_moves_type, &begun);
}

TEST(test_rebalancing_swaps_whole_stacks_until_the_load_is_even)
{
    static const struct sketch_case cases[] = {
        { "one of two", "", "v1>h2" },
        { "two of four", MORE, "v1>h2 v2>h2" },
        { "one of three", PAIRED(v3, s3, h1, h2), "v1>h2" },
        { "it is even", PAIRED(v3, s3, h2, h1), "" },
        { "a stack moves as one", MORE OF_STACK(s1, "a") OF_STACK(s3, "a"), "v1>h2+v3>h2" },
        { "and is not split", OF_STACK(s1, "a") OF_STACK(s2, "a"), "" },
        { "each to its own mirror", PAIRED(v3, s3, h1, h3), "v1>h2 v3>h3" },
        { "never to a small node", ROOM(h2, G_10), "" },
        { "always from one", ROOM(h1, G_10), "v1>h2 v2>h2" },
        { "a mirror is behind", "v1.set.is_in_sync=", "v2>h2" },
        { "so is one of the stack",
          MORE OF_STACK(s1, "a") OF_STACK(s3, "a") "v3.set.is_in_sync=", "v2>h2 v4>h2" },
        { "a service opts out", "s1.spec.labels[" LABEL_REBALANCE "]=false", "v2>h2" },
        { "or is being updated", "s1.update_status.state=updating", "v2>h2" },
        { "the node is drained", "h2.availability=drain", "" },
        { "it has just returned", "h2.since=-1s", "v1>h2" },
    };

    check_answers(TWO, cases, ask);
}

#define WINDOW(text) " z1.labels[" LABEL_MIRROR_REBALANCE_WINDOW "]='" text "' "

static void pass(struct plan *p)
{
    rebalance_in_window(p);
    say_moves(p);
}

TEST(test_only_an_open_window_swaps_unasked)
{
    static const struct sketch_case cases[] = {
        { "no window", "", "" },
        { "it is open", WINDOW("* * * * *"), "v1>h2" },
        { "it is closed", WINDOW("* * 29 2 *"), "" },
        { "rebalancing is off", WINDOW("* * * * *") "z1.labels[" LABEL_REBALANCE "]=false", "" },
        { "the node has just returned", WINDOW("* * * * *") "h2.since=-1m", "" },
        { "a swap has failed in it", WINDOW("* * * * *") "v1.last_move.error=a .ended_at=-1h",
          "v2>h2" },
    };

    check_answers(TWO, cases, pass);
}

TEST(test_a_window_names_minutes_in_utc)
{
    static const char *const texts[] = { "* 3 * * sun", "soon", "@every 1h", "* * 30 2 *",
                                         "CRON_TZ=Europe/Berlin * 3 * * *" };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        const struct str_map labels = {
            &(struct str_map_item){ unconst(LABEL_MIRROR_REBALANCE_WINDOW), unconst(texts[i]) }, 1
        };

        assert_int_equal(rebalance_check_window(&labels, &(struct errmsg){ "" }),
                         i == 0 ? 0 : ERR_INVALID);
    }
}

/* --- Findings */

static void say_findings(struct plan *p)
{
    struct cluster_health health = { 0 };

    health_check_mirror(p->store, object_volume(sketch_get(p, "v1")), &health);
    health_check_balance(p->store, p->now.wall, &health);
    if (health.err < 0)
        p->err = health.err;
    for (size_t i = 0; i < health.findings.count && p->err == 0; i++)
        say("%s", health.findings.items[i].message);
    fields_deinit(&cluster_health_type, &health);
}

TEST(test_doctor_names_the_small_disk_and_the_node_that_carries_everything)
{
    static const struct sketch_case cases[] = {
        { "one note for a node", MORE,
          "node h1 holds 4 of the mirrored volumes and node h2 holds 0. The volumes would be "
          "better placed if node h2 held volume v1" },
        { "not while the other has just returned", "h2.since=-1m", "" },
        { "nor if rebalancing is off", "z1.labels[" LABEL_REBALANCE "]=false", "" },
        { "a small disk", "-v2 v1.used_percent=80" FULL(h2),
          "volume v1 has used 80% of its 1024 MiB and cannot grow, because node h2 has too little "
          "free disk space" },
    };

    check_answers(TWO, cases, say_findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_new_volume_joins_its_stack_only_where_its_first_size_fits),
        cmocka_unit_test(test_a_pair_is_rated_by_reach_size_distance_and_the_stack),
        cmocka_unit_test(test_a_mirror_that_blocks_growth_gives_way_to_a_node_with_room),
        cmocka_unit_test(test_a_relayed_mirror_tries_each_other_node_once),
        cmocka_unit_test(test_a_holder_gives_way_only_if_that_keeps_writes_from_failing),
        cmocka_unit_test(test_rebalancing_swaps_whole_stacks_until_the_load_is_even),
        cmocka_unit_test(test_only_an_open_window_swaps_unasked),
        cmocka_unit_test(test_a_window_names_minutes_in_utc),
        cmocka_unit_test(test_doctor_names_the_small_disk_and_the_node_that_carries_everything),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
