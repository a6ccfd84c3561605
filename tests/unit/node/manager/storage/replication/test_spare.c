/* How a mirror is replaced by way of a spare. chaos/sim/cluster/mirror_moves.c adds the nodes and the faults. */
#include <string.h>

#include "base/err.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/storage/replication/mirror.h"
#include "tests/unit/node/manager/support_state.h"

#define SIZE (64 * MIB)

enum { HOLDER = 1, MIRROR = 2, THIRD = 3 }; /* the numbers of the nodes */

static struct store *store;
static struct plan plan;
static struct prng rng;

static int begin(UNUSED void **state)
{
    struct volume_mirror m = {
        .set = { 3, 10, SIZE, .holder = { state_id(11), state_id(HOLDER), { 1 } },
                 .mirror = { state_id(12), state_id(MIRROR), { 2 } }, .is_in_sync = true },
        .size = SIZE,
        .of_mirror = { .is_connected = true, .is_whole = true },
        .points.keep = POINTS_OF_SURVIVOR_NS,
        .compared_at = STATE_NOW,
        .is_mounted = true
    };
    struct volume v = { .id = state_id(20),
                        .name = unconst("a"),
                        .node_id = state_id(HOLDER),
                        .node_name = unconst("h1"),
                        .epoch = 1,
                        .state = VOLUME_BOUND,
                        .mirror = &m };

    store = state_new();
    for (unsigned i = HOLDER; i <= THIRD; i++) {
        struct node n = state_node(i);

        n.status.since -= 3600 * (int64_t)NS_PER_S;
        state_add_node(store, &n);
    }
    state_add(store, OBJECT_CLUSTER, cluster_object(&(struct cluster){ .id = state_id(30) }));
    state_add(store, OBJECT_VOLUME, volume_object(&v));
    prng_init(&rng, 1);
    plan_init(&plan, store, (struct control_time){ .wall = STATE_NOW }, &rng);
    return 0;
}

static int end(UNUSED void **state)
{
    assert_int_equal(plan.err, 0);
    plan_deinit(&plan);
    store_free(store);
    return 0;
}

static struct volume *volume(void)
{
    const struct id id = state_id(20);

    return plan_edit_volume(&plan, &id);
}

#define SET (volume()->mirror->set)

static struct node *node(unsigned number)
{
    const struct id id = state_id(number);

    return plan_edit_node(&plan, &id);
}

static void reconcile(void)
{
    mirror_reconcile(&plan, &volume()->id);
}

static void report(struct id copy, struct mirror_status s, const char *error)
{
    struct mirror_command command = { 0 };

    assert_true(mirror_reported(
        &plan, volume(),
        &(struct copy_report){ { copy, .action = COPY_MIRROR, .mirror = &command }, .mirror = &s },
        error));
    reconcile();
}

static void report_spare(bool lacks_past)
{
    report(SET.spare.id,
           (struct mirror_status){ .set = SET,
                                   .protocol = 5,
                                   .key = { 3 },
                                   .is_connected = true,
                                   .points.lacks_past = lacks_past },
           "");
}

static void report_holder(enum mirror_wish wish, struct spare_status spare)
{
    report(SET.holder.id,
           (struct mirror_status){
               .set = SET, .wish = wish, .is_serving = true, .is_mounted = true, .spare = spare },
           "");
}

static void fill_spare(void)
{
    report_spare(/*lacks_past=*/true);
    report_holder(WISH_NONE, (struct spare_status){ .is_supported = true, .wish = WISH_ADD });
}

static void drain_mirror(void)
{
    node(MIRROR)->spec.availability = AVAILABILITY_DRAIN;
    reconcile();
}

/* 0: no node */
static void assert_copies(unsigned mirror, unsigned spare)
{
    assert_string_equal(SET.mirror.node_id.text, state_id(mirror).text);
    assert_string_equal(SET.spare.node_id.text, spare == 0 ? "" : state_id(spare).text);
}

static void assert_only_deleted_on(unsigned number)
{
    assert_int_equal(volume()->leftovers.count, 1);
    assert_true(volume()->leftovers.items[0].discards);
    assert_string_equal(volume()->leftovers.items[0].node_id.text, state_id(number).text);
}

TEST(test_a_drained_mirror_stays_in_sync_until_its_successor_has_the_data_and_the_points)
{
    SET.needs_both = true;
    drain_mirror();
    fill_spare();
    assert_copies(MIRROR, THIRD);
    assert_true(SET.is_in_sync && SET.is_spare_in_sync);
    assert_int_equal(volume()->leftovers.count, 0);

    report_spare(/*lacks_past=*/false);
    assert_copies(THIRD, 0);
    assert_true(SET.is_in_sync);
    assert_only_deleted_on(MIRROR);
}

TEST(test_a_growth_that_was_refused_is_tried_again_with_the_next_mirror)
{
    volume()->mirror->refused_size = 2 * SIZE;
    drain_mirror();
    fill_spare();
    assert_int_equal(volume()->mirror->refused_size, 2 * SIZE);
    report_spare(/*lacks_past=*/false);
    assert_int_equal(volume()->mirror->refused_size, 0);

    volume()->mirror->refused_size = 2 * SIZE;
    mirror_replace(&plan, volume(), state_id(MIRROR)); /* as without a spare */
    assert_int_equal(volume()->mirror->refused_size, 0);
}

TEST(test_a_drain_warns_if_the_mirror_leaves_a_holder_that_is_short_of_points)
{
    struct errmsg text;

    drain_mirror();
    fill_spare();
    volume()->mirror->points.is_short = true;
    assert_false(drain_concerns_points(&plan, volume(), node(MIRROR), &text));
    report_spare(/*lacks_past=*/false);
    assert_copies(THIRD, 0);
    assert_false(drain_concerns_points(&plan, volume(), node(THIRD), &text));
    assert_true(drain_concerns_points(&plan, volume(), node(MIRROR), &text));
    assert_non_null(strstr(text.text, "because h1 has too little free space"));

    mirror_replace(&plan, volume(), state_id(MIRROR)); /* as without a spare */
    assert_true(drain_concerns_points(&plan, volume(), node(THIRD), &text));
    volume()->mirror->points.is_short = false;
    mirror_replace(&plan, volume(), state_id(THIRD));
    volume()->mirror->points.is_short = true;
    assert_false(drain_concerns_points(&plan, volume(), node(MIRROR), &text));
}

static void report_shortages(enum points_shortage holder, enum points_shortage mirror,
                             enum points_shortage spare)
{
    struct mirror_status s = {
        .set = SET, .protocol = 5, .is_connected = true, .points.shortage = mirror
    };

    report(SET.mirror.id, s, "");
    report(SET.holder.id,
           (struct mirror_status){ .set = SET,
                                   .is_serving = true,
                                   .is_mounted = true,
                                   .spare.is_supported = true,
                                   .points = { .oldest = 1, .shortage = holder } },
           "");
    s.points.shortage = spare;
    if (mirror_has_spare(volume()->mirror))
        report(SET.spare.id, s, "");
}

TEST(test_a_drained_mirror_stays_only_while_no_other_copy_has_as_much_room_for_points)
{
    static const struct {
        enum points_shortage holder, mirror, spare;
        bool stays;
    } rows[] = {
        { SHORT_OF_DISK, SHORT_OF_NOTHING, SHORT_OF_DISK, true },
        { SHORT_OF_BUDGET, SHORT_OF_NOTHING, SHORT_OF_DISK, true },
        { SHORT_OF_DISK, SHORT_OF_BUDGET, SHORT_OF_DISK, true },
        { SHORT_OF_DISK, SHORT_OF_NOTHING, SHORT_OF_NOTHING, false },
        { SHORT_OF_NOTHING, SHORT_OF_NOTHING, SHORT_OF_DISK, false },
        { SHORT_OF_BUDGET, SHORT_OF_BUDGET, SHORT_OF_BUDGET, false }, /* a label limits all */
        { SHORT_OF_DISK, SHORT_OF_DISK, SHORT_OF_DISK, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct errmsg text = { "" };

        drain_mirror();
        fill_spare();
        report_shortages(rows[i].holder, rows[i].mirror, rows[i].spare);
        assert_copies(rows[i].stays ? MIRROR : THIRD, rows[i].stays ? THIRD : 0);
        assert_int_equal(drain_judge_copies(&plan, volume(), node(MIRROR), &text), OUTCOME_DONE);
        assert_int_equal(drain_concerns_points(&plan, volume(), node(MIRROR), &text),
                         rows[i].stays);
        assert_int_equal(strstr(text.text, "stays on h2") != NULL, rows[i].stays);
        (void)end(state);
        (void)begin(state);
    }
}

static void give_holder_room(void)
{
    report_shortages(SHORT_OF_NOTHING, SHORT_OF_NOTHING, SHORT_OF_DISK);
}

static void keep_mirror_for_its_points(void)
{
    drain_mirror();
    fill_spare();
    report_shortages(SHORT_OF_DISK, SHORT_OF_NOTHING, SHORT_OF_DISK);
    assert_copies(MIRROR, THIRD);
}

/* Meanwhile holder and spare get room, and try to fetch. */
static void turn_mirror_off(void)
{
    node(MIRROR)->status.state = NODE_DOWN;
    assert_true(mirror_set_drop(&SET));
    report_spare(/*lacks_past=*/true);
    report(SET.holder.id,
           (struct mirror_status){ .set = SET,
                                   .is_serving = true,
                                   .is_mounted = true,
                                   .spare.is_supported = true,
                                   .points.lacks_past = true },
           "");
    assert_copies(MIRROR, THIRD);
}

static void leave_mirror_off(void)
{
    turn_mirror_off();
    plan.now.wall += 3600 * (int64_t)NS_PER_S;
    reconcile();
    reconcile();
}

static int ask_for_third(bool drops_points)
{
    struct errmsg why = { "" };
    const int rc = mirror_request(&plan, volume(), node(THIRD),
                                  &(struct mirror_request){ .drops_points = drops_points }, &why);

    assert_int_equal(strstr(why.text, "--drop-points") != NULL, rc < 0);
    reconcile();
    return rc;
}

static void name_the_node(void)
{
    assert_int_equal(ask_for_third(/*drops_points=*/false), ERR_CONFLICT);
    assert_copies(MIRROR, THIRD);
    assert_int_equal(ask_for_third(/*drops_points=*/true), 0);
}

TEST(test_a_mirror_that_a_user_moves_stays_if_its_successor_cannot_take_the_points)
{
    static const struct {
        enum points_shortage holder, spare;
        bool drops_points, stays;
    } rows[] = {
        { SHORT_OF_DISK, SHORT_OF_DISK, false, true },
        { SHORT_OF_DISK, SHORT_OF_DISK, true, false },
        { SHORT_OF_DISK, SHORT_OF_NOTHING, false, false },
        { SHORT_OF_NOTHING, SHORT_OF_DISK, false, true },
        { SHORT_OF_NOTHING, SHORT_OF_BUDGET, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(ask_for_third(rows[i].drops_points), 0);
        fill_spare();
        report_shortages(rows[i].holder, SHORT_OF_NOTHING, rows[i].spare);
        assert_copies(rows[i].stays ? MIRROR : THIRD, 0);
        assert_int_equal(strstr(str_or_empty(volume()->mirror->failure), "--drop-points") != NULL,
                         rows[i].stays);
        (void)end(state);
        (void)begin(state);
    }
}

TEST(test_a_mirror_that_stays_for_its_points_leaves_with_room_or_in_time_or_on_request)
{
    static void (*const events[])(void) = { give_holder_room, leave_mirror_off, name_the_node };

    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        keep_mirror_for_its_points();
        events[i]();
        assert_copies(THIRD, 0);
        (void)end(state);
        (void)begin(state);
    }
}

static void require_both_copies(void)
{
    SET.needs_both = true;
    reconcile();
}

static void shut_holder_down(void)
{
    node(HOLDER)->description.is_departing = true;
    reconcile();
    node(HOLDER)->description.is_departing = false;
}

static void restart_holder(void)
{
    node(HOLDER)->status.state = NODE_DOWN;
    reconcile();
    node(HOLDER)->status.state = NODE_READY;
}

static void let_minutes_pass(int64_t minutes)
{
    plan.now.wall += minutes * 60 * (int64_t)NS_PER_S;
    reconcile();
}

TEST(test_such_a_mirror_that_is_away_yields_in_need_and_returns_with_its_points)
{
    static void (*const events[])(void) = { require_both_copies, shut_holder_down, restart_holder };

    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        keep_mirror_for_its_points();
        turn_mirror_off();
        events[i]();
        let_minutes_pass(1);
        assert_copies(THIRD, MIRROR);

        node(MIRROR)->status.state = NODE_READY;
        let_minutes_pass(1); /* its error lasts until it reports */
        report_spare(/*lacks_past=*/false);
        assert_copies(THIRD, MIRROR);
        SET.is_spare_in_sync = true;
        report_shortages(SHORT_OF_DISK, SHORT_OF_DISK, SHORT_OF_NOTHING);
        assert_string_equal(SET.mirror.id.text, state_id(12).text);
        (void)end(state);
        (void)begin(state);
    }
}

TEST(test_a_mirror_that_has_yielded_returns_unless_its_stand_in_has_points_for_the_holder)
{
    for (int is_short = 0; is_short <= 1; is_short++) {
        struct volume_mirror *m;

        keep_mirror_for_its_points();
        turn_mirror_off();
        restart_holder();
        node(MIRROR)->status.state = NODE_READY;
        m = volume()->mirror;
        m->of_holder.is_connected = m->points.holder_lacks_past = true;
        m->of_mirror.points_shortage = is_short ? SHORT_OF_DISK : SHORT_OF_NOTHING;
        m->set.is_spare_in_sync = true;
        assert_true(mirror_has_more_past(m));
        report_spare(/*lacks_past=*/false);
        assert_copies(is_short ? MIRROR : THIRD, is_short ? 0 : MIRROR);
        (void)end(state);
        (void)begin(state);
    }
}

TEST(test_a_mirror_that_has_yielded_is_deleted_if_it_stays_away)
{
    keep_mirror_for_its_points();
    turn_mirror_off();
    restart_holder();
    let_minutes_pass(1);
    assert_copies(THIRD, MIRROR);
    let_minutes_pass(60);
    assert_copies(THIRD, 0);
    assert_only_deleted_on(MIRROR);
}

TEST(test_a_move_waits_for_points_only_if_the_holder_has_some)
{
    struct volume_mirror *m = volume()->mirror;
    struct errmsg why = { "" };
    struct id move;

    assert_int_equal(move_request(&plan, volume(), node(MIRROR), &move, &why), 0);
    m->of_holder.is_connected = m->points.mirror_lacks_past = true;
    m->points.oldest = 1;
    assert_int_equal(mirror_check_swap(volume(), &why), 0);
    m->points.oldest = 0;
    assert_int_equal(mirror_check_swap(volume(), &why), 1);
}

TEST(test_the_spare_takes_over_if_the_holder_is_lost_while_such_a_mirror_is_away)
{
    keep_mirror_for_its_points();
    turn_mirror_off();
    node(HOLDER)->status.state = NODE_DOWN;
    reconcile();
    report(SET.mirror.id, (struct mirror_status){ .set = SET }, "");
    assert_string_equal(volume()->node_id.text, state_id(THIRD).text);
    let_minutes_pass(1);
    assert_copies(HOLDER, MIRROR);
}

TEST(test_a_spare_of_an_older_release_is_not_trusted_to_have_taken_the_points)
{
    keep_mirror_for_its_points();
    report(SET.spare.id, (struct mirror_status){ .set = SET, .protocol = 4, .is_connected = true },
           "");
    assert_copies(MIRROR, THIRD);
}

TEST(test_a_drain_does_not_warn_if_the_next_mirror_has_the_points_that_the_holder_lacks)
{
    drain_mirror();
    fill_spare();
    report(SET.holder.id,
           (struct mirror_status){ .set = SET,
                                   .is_serving = true,
                                   .is_mounted = true,
                                   .spare.is_supported = true,
                                   .points.shortage = SHORT_OF_DISK },
           "");
    volume()->mirror->points.is_short = true;
    report_spare(/*lacks_past=*/false);
    assert_copies(THIRD, 0);
    assert_false(drain_concerns_points(&plan, volume(), node(MIRROR), &(struct errmsg){ "" }));
}

TEST(test_a_drain_that_ends_leaves_the_mirror_as_it_was)
{
    drain_mirror();
    node(MIRROR)->spec.availability = AVAILABILITY_ACTIVE;
    reconcile();
    assert_copies(MIRROR, 0);
    assert_true(SET.is_in_sync);
    assert_only_deleted_on(THIRD);
}

TEST(test_a_drained_mirror_takes_over_while_its_successor_is_filled)
{
    drain_mirror();
    node(HOLDER)->status.state = NODE_DOWN;
    report(SET.mirror.id, (struct mirror_status){ .set = SET }, "");
    assert_string_equal(volume()->node_id.text, state_id(MIRROR).text);
    assert_true(volume_outlasts_drain(volume()));
    assert_copies(HOLDER, THIRD);
}

TEST(test_a_drained_mirror_takes_over_without_a_successor)
{
    node(THIRD)->status.state = NODE_DOWN;
    node(MIRROR)->spec.availability = AVAILABILITY_DRAIN;
    reconcile();
    assert_copies(MIRROR, 0);
    node(HOLDER)->status.state = NODE_DOWN;
    report(SET.mirror.id, (struct mirror_status){ .set = SET }, "");
    assert_string_equal(volume()->node_id.text, state_id(MIRROR).text);
}

static void lose_mirror_for_an_hour(void)
{
    node(MIRROR)->status.state = NODE_DOWN;
    SET.is_in_sync = volume()->mirror->of_mirror.is_connected = false;
    volume()->mirror->unfit_since = STATE_NOW - 3600 * (int64_t)NS_PER_S;
    reconcile();
    assert_copies(MIRROR, THIRD);
}

TEST(test_a_mirror_that_returns_late_keeps_its_copy)
{
    lose_mirror_for_an_hour();
    node(MIRROR)->status.state = NODE_READY;
    report(SET.mirror.id, (struct mirror_status){ .set = SET, .is_connected = true }, "");
    assert_copies(MIRROR, 0);
    assert_string_equal(SET.mirror.id.text, state_id(12).text);
}

TEST(test_the_successor_of_a_lost_mirror_does_not_wait_for_the_points)
{
    lose_mirror_for_an_hour();
    fill_spare();
    assert_copies(THIRD, 0);
    assert_true(SET.is_in_sync);
}

TEST(test_the_former_mirror_returns_when_the_target_of_a_move_is_lost)
{
    struct id move;

    assert_int_equal(move_request(&plan, volume(), node(THIRD), &move, &(struct errmsg){ "" }), 0);
    reconcile();
    fill_spare();
    report_spare(/*lacks_past=*/false);
    assert_copies(THIRD, MIRROR);

    node(THIRD)->status.state = NODE_DOWN;
    (move_machine.fail)(&plan, volume(), "the target is down");
    reconcile();
    assert_copies(MIRROR, 0);
    assert_true(SET.is_in_sync);
    assert_only_deleted_on(THIRD);
}

TEST(test_the_former_mirror_returns_after_a_move_if_only_it_has_the_points)
{
    for (int is_short = 0; is_short <= 1; is_short++) {
        struct id move;

        assert_int_equal(move_request(&plan, volume(), node(THIRD), &move, &(struct errmsg){ "" }),
                         0);
        reconcile();
        fill_spare();
        report_shortages(SHORT_OF_DISK, SHORT_OF_NOTHING,
                         is_short ? SHORT_OF_DISK : SHORT_OF_NOTHING);
        assert_copies(THIRD, MIRROR);
        move_machine.enter(&plan, volume(), MOVE_HANDED_OVER);
        assert_copies(HOLDER, is_short ? MIRROR : 0);
        SET.is_spare_in_sync = is_short;
        reconcile();
        assert_copies(is_short ? MIRROR : HOLDER, 0);
        (void)end(state);
        (void)begin(state);
    }
}

static void assert_warns_of_points(bool warns)
{
    const struct operation_view view = { .store = store, .now = STATE_NOW };
    struct operation op = { 0 };

    assert_int_equal(operation_init(&op, OPERATION_MIRROR, "a", ""), 0);
    assert_int_equal(operation_of_volume(&view, volume(), &op), 0);
    assert_int_equal(op.state, OUTCOME_DONE);
    assert_int_equal(op.details.count, warns);
    if (warns)
        assert_non_null(strstr(op.details.items[0], "volume a can now go back only to"));
    fields_deinit(&operation_type, &op);
}

TEST(test_a_user_learns_that_the_named_node_could_not_take_the_points)
{
    for (int is_short = 0; is_short <= 1; is_short++) {
        assert_int_equal(mirror_request(&plan, volume(), node(THIRD),
                                        &(struct mirror_request){ .drops_points = true },
                                        &(struct errmsg){ "" }),
                         0);
        fill_spare();
        volume()->mirror->of_holder.points_shortage = SHORT_OF_DISK;
        volume()->mirror->points.is_short = true;
        report(SET.spare.id,
               (struct mirror_status){ .set = SET,
                                       .protocol = 5,
                                       .is_connected = true,
                                       .points.shortage =
                                           is_short ? SHORT_OF_DISK : SHORT_OF_NOTHING },
               "");
        assert_copies(THIRD, 0);
        assert_warns_of_points(is_short);
        (void)end(state);
        (void)begin(state);
    }
}

TEST(test_a_user_learns_that_naming_a_node_gives_up_the_points_of_a_mirror_that_is_away)
{
    for (unsigned named = THIRD; named <= THIRD + 1; named++) {
        struct node fourth = state_node(THIRD + 1);

        keep_mirror_for_its_points();
        turn_mirror_off();
        restart_holder();
        state_add_node(store, &fourth);
        volume()->mirror->points.is_short = true;
        assert_int_equal(mirror_request(&plan, volume(), node(named), &(struct mirror_request){ 0 },
                                        &(struct errmsg){ "" }),
                         ERR_CONFLICT);
        assert_int_equal(mirror_request(&plan, volume(), node(named),
                                        &(struct mirror_request){ .drops_points = true },
                                        &(struct errmsg){ "" }),
                         0);
        if (named != THIRD) {
            fill_spare();
            volume()->mirror->of_holder.points_shortage = SHORT_OF_DISK;
            volume()->mirror->points.is_short = true;
            report_spare(/*lacks_past=*/false);
        }
        assert_copies(named, 0);
        assert_warns_of_points(true);
        (void)end(state);
        (void)begin(state);
    }
}

TEST(test_a_user_learns_why_the_new_mirror_has_failed)
{
    assert_int_equal(mirror_request(&plan, volume(), node(THIRD), &(struct mirror_request){ 0 },
                                    &(struct errmsg){ "" }),
                     0);
    report(SET.spare.id, (struct mirror_status){ 0 }, "no space");
    assert_copies(MIRROR, 0);
    assert_string_equal(volume()->mirror->failure, "no space");
}

TEST(test_no_spare_is_deleted_while_the_holder_is_down)
{
    drain_mirror();
    node(HOLDER)->status.state = NODE_DOWN;
    node(MIRROR)->spec.availability = AVAILABILITY_ACTIVE;
    reconcile();
    assert_copies(MIRROR, THIRD);
}

TEST(test_the_process_of_an_older_release_gets_its_new_mirror_at_once)
{
    drain_mirror();
    report_holder(WISH_NONE, (struct spare_status){ 0 });
    assert_copies(THIRD, 0);
    assert_string_equal(volume()->mirror->former.id.text, state_id(12).text);
}

#define WITH_VOLUME(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_VOLUME(test_a_mirror_that_a_user_moves_stays_if_its_successor_cannot_take_the_points),
        WITH_VOLUME(
            test_a_drained_mirror_stays_in_sync_until_its_successor_has_the_data_and_the_points),
        WITH_VOLUME(test_a_drain_warns_if_the_mirror_leaves_a_holder_that_is_short_of_points),
        WITH_VOLUME(
            test_a_drained_mirror_stays_only_while_no_other_copy_has_as_much_room_for_points),
        WITH_VOLUME(
            test_a_mirror_that_stays_for_its_points_leaves_with_room_or_in_time_or_on_request),
        WITH_VOLUME(
            test_a_drain_does_not_warn_if_the_next_mirror_has_the_points_that_the_holder_lacks),
        WITH_VOLUME(test_such_a_mirror_that_is_away_yields_in_need_and_returns_with_its_points),
        WITH_VOLUME(
            test_a_mirror_that_has_yielded_returns_unless_its_stand_in_has_points_for_the_holder),
        WITH_VOLUME(test_a_mirror_that_has_yielded_is_deleted_if_it_stays_away),
        WITH_VOLUME(test_a_move_waits_for_points_only_if_the_holder_has_some),
        WITH_VOLUME(test_the_spare_takes_over_if_the_holder_is_lost_while_such_a_mirror_is_away),
        WITH_VOLUME(test_a_spare_of_an_older_release_is_not_trusted_to_have_taken_the_points),
        WITH_VOLUME(test_a_growth_that_was_refused_is_tried_again_with_the_next_mirror),
        WITH_VOLUME(test_a_drain_that_ends_leaves_the_mirror_as_it_was),
        WITH_VOLUME(test_a_drained_mirror_takes_over_while_its_successor_is_filled),

        WITH_VOLUME(test_a_drained_mirror_takes_over_without_a_successor),
        WITH_VOLUME(test_a_mirror_that_returns_late_keeps_its_copy),
        WITH_VOLUME(test_the_successor_of_a_lost_mirror_does_not_wait_for_the_points),
        WITH_VOLUME(test_the_former_mirror_returns_when_the_target_of_a_move_is_lost),
        WITH_VOLUME(test_the_former_mirror_returns_after_a_move_if_only_it_has_the_points),
        WITH_VOLUME(test_a_user_learns_that_the_named_node_could_not_take_the_points),
        WITH_VOLUME(
            test_a_user_learns_that_naming_a_node_gives_up_the_points_of_a_mirror_that_is_away),
        WITH_VOLUME(test_a_user_learns_why_the_new_mirror_has_failed),
        WITH_VOLUME(test_no_spare_is_deleted_while_the_holder_is_down),
        WITH_VOLUME(test_the_process_of_an_older_release_gets_its_new_mirror_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
