/* A long copy tells how far it is, and no time limit ends it while it advances. */
#include <string.h>

#include "node/manager/admission/impl.h"
#include "node/manager/claims/copying.h"
#include "node/manager/operations/operations.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_moves.h"

#define MB UINT64_C(1000000)

static struct lab l;
static struct copy_pace pace;

TEST(test_a_pace_tells_only_what_is_known)
{
    static const struct {
        struct copy_pace pace;
        const char *text;
    } cases[] = {
        { { 120 * MB, 500 * MB, 20 * MB }, "120 of 500 MB, 20.0 MB/s, 19s left" },
        { { 1 * MB, 500000 * MB, 100 * MB }, "1 of 500000 MB, 100.0 MB/s, 1h24m0s left" },
        { { 500 * MB, 500 * MB, 20 * MB }, "500 of 500 MB, 20.0 MB/s" },
        { { 510 * MB, 500 * MB, 20 * MB }, "510 MB, 20.0 MB/s" },
        { { 120 * MB, 0, MB / 2 }, "120 MB, 0.5 MB/s" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(pace_text(&cases[i].pace).text, cases[i].text);
    assert_string_equal(pace_text(NULL).text, "");
}

static void tell_pace(UNUSED void *ctx, const struct id *node, const struct copy_command *command)
{
    struct copy_report r = { .command = *command, .pace = pace };

    if (command->action == COPY_SEND_LAST)
        assert_int_equal(
            control_reported(l.w.control, node, &(struct report){ .copies = { &r, 1 } }, l.w.now),
            0);
}

/* Only the second volume of the move has much to copy. */
static void copy_for(int minutes, uint64_t rate)
{
    for (int i = 0; i < minutes; i++) {
        world_advance(&l.w, 60 * SECOND);
        pace = (struct copy_pace){ pace.done + 60 * rate, 9000 * MB, rate };
        volume_each_command(claim_of(&l.w, "b"), tell_pace, NULL);
        (void)world_settle(&l.w);
    }
}

static void begin_last_pass(void)
{
    lab_init(&l);
    pace = (struct copy_pace){ 0 };
    assert_int_equal(request(&l, REQUEST_MOVE, "a", (holder(&l) + 1) % NODES), 0);
    for (int i = 0; i < 20 && phase(&l) != PHASE_FINAL_SYNC; i++) {
        for (l.volume = 0; l.volume < ARRAY_LEN(names); l.volume++)
            volume_each_command(claim_of(&l.w, names[l.volume]), obey, &l);
        (void)world_settle(&l.w);
        world_agents(&l.w);
    }
    assert_int_equal(phase(&l), PHASE_FINAL_SYNC);
}

TEST(test_the_last_pass_of_a_move_ends_only_when_it_stands_still)
{
    begin_last_pass();
    copy_for(30, MB);
    assert_int_equal(phase(&l), PHASE_FINAL_SYNC);
    copy_for(11, 0);
    assert_null(claim_of(&l.w, "a")->move);
    assert_non_null(strstr(claim_of(&l.w, "a")->last_move.error, "took too long"));
    world_deinit(&l.w);
}

static bool move_says(const char *text)
{
    struct operation op = { 0 };
    bool says;

    assert_int_equal(
        operations_get(l.w.store, l.w.now.wall, ACCESS_READ, "move:b", &op, &world_error), 0);
    says = strstr(op.message, text) != NULL;
    fields_deinit(&operation_type, &op);
    return says;
}

TEST(test_an_operation_shows_the_pace_until_its_node_falls_silent)
{
    begin_last_pass();
    copy_for(1, 100 * MB);
    assert_true(move_says("6000 of 9000 MB, 100.0 MB/s, 30s left"));
    world_advance(&l.w, 30 * SECOND);
    assert_false(move_says("MB/s"));
    world_deinit(&l.w);
}

TEST(test_a_repeated_pace_costs_no_log_entry)
{
    uint64_t index;

    begin_last_pass();
    copy_for(1, MB);
    index = l.w.index;
    world_advance(&l.w, SECOND);
    volume_each_command(claim_of(&l.w, "b"), tell_pace, NULL);
    (void)world_settle(&l.w);
    assert_int_equal(l.w.index, index);
    world_deinit(&l.w);
}

TEST(test_a_first_copy_that_waits_for_its_turn_does_not_stand_still)
{
    struct copy_report r = { .command.action = COPY_MIRROR };
    struct plan p;
    struct id id;

    lab_init(&l);
    id = claim_of(&l.w, "a")->id;
    admit_plan_begin(world_admit(&l.w), &p);
    copying_reported(&p, &id, &r);
    assert_int_equal(plan_get_volume(&p, &id)->copying.advanced_at, 0);
    r.is_queued = true;
    copying_reported(&p, &id, &r);
    assert_int_equal(plan_get_volume(&p, &id)->copying.advanced_at, p.now.wall);
    assert_null(copying_pace(plan_get_volume(&p, &id), p.now.wall));
    r.command.action = COPY_SEND_LIVE;
    p.now.wall += 10 * SECOND;
    copying_reported(&p, &id, &r);
    assert_int_equal(plan_get_volume(&p, &id)->copying.advanced_at, p.now.wall);
    plan_deinit(&p);
    world_deinit(&l.w);
}

static void tell_wait(void *is_queued, const struct id *node, const struct copy_command *command)
{
    struct copy_report r = { .command = *command, .is_queued = *(bool *)is_queued };

    if (command->action == COPY_SEND_LAST)
        assert_int_equal(
            control_reported(l.w.control, node, &(struct report){ .copies = { &r, 1 } }, l.w.now),
            0);
}

TEST(test_a_move_says_that_it_waits_until_it_has_its_turn)
{
    begin_last_pass();
    for (int i = 0; i < 2; i++) {
        bool is_queued = i == 0;

        volume_each_command(claim_of(&l.w, "b"), tell_wait, &is_queued);
        (void)world_settle(&l.w);
        assert_int_equal(move_says("waiting for other backups"), is_queued);
    }
    world_deinit(&l.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_move_says_that_it_waits_until_it_has_its_turn),
        cmocka_unit_test(test_a_pace_tells_only_what_is_known),
        cmocka_unit_test(test_the_last_pass_of_a_move_ends_only_when_it_stands_still),
        cmocka_unit_test(test_an_operation_shows_the_pace_until_its_node_falls_silent),
        cmocka_unit_test(test_a_repeated_pace_costs_no_log_entry),
        cmocka_unit_test(test_a_first_copy_that_waits_for_its_turn_does_not_stand_still),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
