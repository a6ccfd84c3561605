/* The survivor of two machines takes over only from a lost machine, and with its newest copies. */
#include <errno.h>

#include "base/unconst.h"
#include "node/manager/storage/takeover/takeover.h"
#include "node/shared/object/volume_mirror.h"
#include "tests/unit/node/manager/support_sketch.h"

#define MIRRORED                                                                         \
    " v1.node_id=h2 .node_name=h2 v1.mirror.size=67108864 .phase=on v1.set.holder.id=x1" \
    " .node_id=h2 .key=1 v1.set.mirror.id=x2 .node_id=h1 .key=2 v1.of_mirror.is_whole "
#define COPIED  " h1.list.0.name=v1.copied-aaaaaaaa .made_at=-1h "
#define PENDING " h1.pending.0.name=v1.copied-aaaaaaaa "

static struct survivor manager_h1(const struct plan *p)
{
    const struct node *self = object_node(sketch_get(p, "h1"));

    return (struct survivor){ .id = self->id,
                              .store = p->store,
                              .volumes = &self->description.volumes };
}

static void check(struct plan *p)
{
    const struct survivor s = manager_h1(p);

    say_whether(takeover_check(&s, &(struct errmsg){ "" }) == 0);
}

TEST(test_a_manager_with_a_leader_takes_over_only_from_a_worker_that_is_down)
{
    static const struct sketch_case cases[] = {
        { "it is down", "h2.state=down", "yes" },
        { "it is up", "h2", "no" },
        { "it is a manager", "h2.state=down h2.spec.role=manager", "no" },
        { "it is removed already", "", "yes" },
        { "three machines", "h2.state=down h3.state=down", "no" },
    };

    check_answers("h1.spec.role=manager", cases, check);
}

TEST(test_a_worker_takes_over_only_from_a_silent_only_manager)
{
    const struct survivor refused[] = {
        { .others = 1 },
        { .others = 2, .lacks_leader = true },
        { .others = 1, .lacks_leader = true, .meets_refusals = true },
        { .others = 1, .lacks_leader = true, .has_lost_log = true },
    };
    struct errmsg why;

    assert_int_equal(takeover_check(&(struct survivor){ .others = 1, .lacks_leader = true }, &why),
                     0);
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_true(takeover_check(&refused[i], &why) < 0);
}

static void say_begun(struct plan *p)
{
    const struct takeover t = { .lost = sketch_id("h2") };

    say("%d%d%d", takeover_has_begun(&t, true, p->store), takeover_has_begun(&t, false, p->store),
        takeover_has_begun(&(struct takeover){ 0 }, false, p->store));
}

/* The digits: from a manager, from a worker, and from a node that was removed before. */
TEST(test_a_takeover_has_begun_once_the_lost_node_is_demoted_or_removed)
{
    static const struct sketch_case cases[] = {
        { "a manager", "h2.spec.role=manager", "000" },
        { "a worker", "h2", "100" },
        { "removed", "", "110" },
    };

    check_answers("h1.spec.role=manager", cases, say_begun);
}

static void say_copies(const struct takeover *t)
{
    for (size_t i = 0; i < t->copies.count; i++) {
        const struct takeover_copy *c = &t->copies.items[i];

        say("%s%s%s%s %s", i == 0 ? "" : ", ", enum_text(&takeover_kind_names, (int)c->kind),
            c->is_behind ? " behind" : "", c->time != 0 ? " dated" : "",
            enum_text(&takeover_state_names, (int)c->state));
    }
}

static void choose(struct plan *p)
{
    const struct survivor s = manager_h1(p);
    struct takeover t = { 0 };

    if (takeover_choose(&t, &s) < 0)
        p->err = -ENOMEM;
    else
        say_copies(&t);
    fields_deinit(&takeover_type, &t);
}

TEST(test_a_manager_lists_the_copy_that_each_volume_would_get)
{
    static const struct sketch_case cases[] = {
        { "its own plain volume", "v1", "" },
        { "no copy", "v1.node_id=h2", "none chosen" },
        { "a mirror", MIRRORED "v1.set.is_in_sync", "mirror chosen" },
        { "one that fell behind", MIRRORED "v1.alone_since=-1h", "mirror behind dated chosen" },
        { "a standby copy that is newer",
          MIRRORED "v1.alone_since=-1h" STANDBY "v1.standby.copy.node_id=h1",
          "standby dated chosen" },
        { "a leftover of a known volume", MIRRORED "v1.set.is_in_sync" COPIED, "mirror chosen" },
        { "a leftover alone", COPIED, "leftover dated chosen" },
        { "it has a volume of that name", "h1.list.0.name=v1 h1.list.1.name=v1.copied-aaaaaaaa",
          "leftover unused" },
        { "two leftovers", COPIED "h1.list.1.name=v1.copied-bbbbbbbb",
          "leftover dated failed, leftover unused" },
    };

    check_answers("h1.spec.role=manager h2.state=down", cases, choose);
}

/* A worker has a leftover from the time 9, a standby copy from 5, and a mirror. */
static void expect_choice(bool is_in_sync, wall_ns mirrored_at, const char *expected)
{
    struct copy_command all[] = {
        { .copy_id = state_id(2), .action = COPY_KEEP },
        { .copy_id = state_id(3),
          .action = COPY_MIRROR,
          .mirror = &(struct mirror_command){ .set.is_in_sync = is_in_sync } },
    };
    const struct disk_copy copies[] = {
        { state_id(1), "v", "v.copied-1", .time = 9, .is_image = true },
        { state_id(2), "v", "v.copied-2", .time = 5 },
        { state_id(3), "v", "v.copied-3", .time = mirrored_at, .is_image = true },
    };
    const struct survivor s = { .volumes = &(struct node_volumes){ .is_complete = true } };
    struct takeover t = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(copies); i++)
        assert_int_equal(takeover_add_copy(&t, &s,
                                           &(struct copy_command_list){ all, ARRAY_LEN(all) },
                                           &copies[i]),
                         0);
    assert_int_equal(takeover_choose(&t, &s), 0);
    for (size_t i = 0; i < t.copies.count; i++)
        assert_int_equal(t.copies.items[i].state, strcmp(t.copies.items[i].source, expected) == 0
                                                      ? TAKEOVER_CHOSEN
                                                      : TAKEOVER_UNUSED);
    fields_deinit(&takeover_type, &t);
}

TEST(test_a_worker_chooses_the_newest_copy_that_its_cluster_has_kept)
{
    expect_choice(/*is_in_sync=*/true, 1, "v.copied-3");
    expect_choice(/*is_in_sync=*/false, 6, "v.copied-3");
    expect_choice(/*is_in_sync=*/false, 4, "v.copied-2");
}

static void step(struct plan *p, const char *source)
{
    static const char *const steps[] = { "waits", "proposes", "ends" };
    const struct id self = sketch_id("h1");
    const struct takeover_copy copy = { .volume = (char[]){ "v1" },
                                        .source = unconst(source),
                                        .state = TAKEOVER_CHOSEN,
                                        .move = sketch_id("x9") };
    struct takeover t = { .lost = sketch_id("h2") };
    struct takeover_copy *added = LIST_ADD(&t.copies);
    struct transaction out = { 0 };
    struct errmsg why = { "" };
    struct admit a = {
        .store = p->store, .ids = p->rng, .wall = p->now.wall, .out = &out, .err = &why
    };
    int rc = added == NULL ? -ENOMEM : fields_copy(&takeover_copy_type, &copy, added);

    if (rc == 0)
        rc = takeover_next(&a, &self, /*is_patient=*/true, &t);
    if (rc < 0)
        p->err = rc;
    else
        say("%s %s", steps[rc], enum_text(&takeover_state_names, (int)t.copies.items[0].state));
    fields_deinit(&transaction_type, &out);
    fields_deinit(&takeover_type, &t);
}

static void fail_over(struct plan *p)
{
    step(p, "");
}

TEST(test_each_step_of_a_manager_follows_from_the_store)
{
    static const struct sketch_case cases[] = {
        { "the lost node is being demoted", "h2.manager.raft_id=2", "waits chosen" },
        { "it is removed", "h2 v1", "proposes chosen" },
        { "the survivor is activated", "h1.availability=drain v1", "proposes chosen" },
        { "a failover", MIRRORED, "proposes chosen" },
        { "the mirror has not reported", MIRRORED "v1.of_mirror.is_in_doubt", "waits chosen" },
        { "it is under way", MIRRORED MOVE "v1.move.is_failover", "waits chosen" },
        { "it is done", "v1", "ends done" },
        { "it has failed", MIRRORED "v1.last_move.id=x9 .error=no", "ends failed" },
        { "an earlier one has failed", MIRRORED "v1.last_move.id=x8 .error=no", "proposes chosen" },
        { "there is no copy", "v1.node_id=h2", "ends failed" },
        { "it needs both copies", MIRRORED "v1.node_id=h1 v1.set.needs_both", "ends failed" },
    };

    check_answers("h1.spec.role=manager", cases, fail_over);
}

static void say_result(struct plan *p)
{
    const struct id self = sketch_id("h1");
    struct takeover_copy c = { .volume = (char[]){ "v1" },
                               .kind = TAKEOVER_MIRROR,
                               .time = NS_PER_S + 1,
                               .is_behind = true,
                               .state = TAKEOVER_CHOSEN };
    const int rc = takeover_next(&(struct admit){ .store = p->store }, &self, /*is_patient=*/true,
                                 &(struct takeover){ .copies = { &c, 1 } });

    if (rc < 0)
        p->err = rc;
    else
        say("%s", c.message);
    str_clear(&c.message);
}

TEST(test_the_result_says_when_the_copy_lacks_writes)
{
    static const struct sketch_case cases[] = {
        { "a mirror that was behind", "v1",
          "volume v1 is on h1; its copy was behind, and lacks what was written after "
          "1970-01-01T00:00:01Z" },
    };

    check_answers("h1.spec.role=manager", cases, say_result);
}

static void adopt(struct plan *p)
{
    step(p, "v1.copied-aaaaaaaa");
}

TEST(test_only_the_chosen_copy_is_adopted_and_replaces_nothing)
{
    static const struct sketch_case cases[] = {
        { "it is a volume", COPIED, "proposes chosen" },
        { "not yet", PENDING, "waits chosen" },
        { "it cannot become one", PENDING ".error=no", "ends failed" },
        { "only another one is listed", "h1.list.0.name=v1.copied-bbbbbbbb", "waits chosen" },
        { "a user has made the volume meanwhile", COPIED "v1", "ends unused" },
        { "it was adopted before a restart", "v1", "ends done" },
    };

    check_answers("h1.spec.role=manager", cases, adopt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_result_says_when_the_copy_lacks_writes),
        cmocka_unit_test(test_a_manager_with_a_leader_takes_over_only_from_a_worker_that_is_down),
        cmocka_unit_test(test_a_worker_takes_over_only_from_a_silent_only_manager),
        cmocka_unit_test(test_a_takeover_has_begun_once_the_lost_node_is_demoted_or_removed),
        cmocka_unit_test(test_a_manager_lists_the_copy_that_each_volume_would_get),
        cmocka_unit_test(test_a_worker_chooses_the_newest_copy_that_its_cluster_has_kept),
        cmocka_unit_test(test_each_step_of_a_manager_follows_from_the_store),
        cmocka_unit_test(test_only_the_chosen_copy_is_adopted_and_replaces_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
