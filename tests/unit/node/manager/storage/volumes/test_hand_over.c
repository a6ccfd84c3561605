/* A worker that leaves hands its last copies over, and is refused only if that cannot be done. */
#include <errno.h>

#include "node/manager/storage/volumes/last_copies.h"
#include "tests/unit/node/manager/support_sketch.h"

/* h1 asks, h3 waits too, and nothing has been heard of h4 since. */
static void ask_after(struct plan *p, int64_t seconds)
{
    struct id h3 = sketch_id("h3"), h4 = sketch_id("h4");
    const struct leave_wish wish = { .node = object_node(sketch_get(p, "h1")),
                                     .since = STATE_NOW - seconds * (int64_t)NS_PER_S,
                                     .asking = &(struct id_list){ &h3, 1 },
                                     .silent = &(struct id_list){ &h4, 1 } };
    struct errmsg why = { "" };
    const int rc = last_copies_hand_over(p, &wish, &why);
    const struct volume_move *m = object_volume(sketch_get(p, "v1"))->move;

    if (rc == -ENOMEM)
        p->err = rc;
    say("%s", rc == 0 ? "leaves" : rc == LEAVE_MUST_WAIT ? "waits" : "stays");
    if (rc == LEAVE_MUST_WAIT && m != NULL && m->copy.max_pause == 0)
        say(" for %s", node_name(plan_get_node(p, &m->copy.node_id)));
}

static void ask_to_leave(struct plan *p)
{
    ask_after(p, 90);
}

static void begin_to_ask(struct plan *p)
{
    ask_after(p, 2);
}

TEST(test_a_last_copy_moves_before_its_node_leaves)
{
    static const struct sketch_case cases[] = {
        { "another node can take it", "", "waits for h2" },
        { "it moves", MOVE, "waits for h2" },
        { "a drain limits the pause", MOVE ".max_pause=1s v1.move.is_drain", "waits for h2" },
        { "it has moved", "v1.node_id=h2", "leaves" },
        { "the old data has its name",
          "v1.node_id=h2 v1.last_move.ended_at=-1s" LEFTOVER ".node_id=h1", "waits" },
        { "and keeps it", "v1.node_id=h2 v1.last_move.ended_at=-1m" LEFTOVER ".node_id=h1",
          "leaves" },
        { "it moves to this node", "v1.node_id=h2" MOVE ".node_id=h1", "waits for h1" },
        { "no service needs it", "-s1", "leaves" },
        { "the other node is paused", "h2.availability=pause", "stays" },
        { "the other node leaves too", "-h2 h3", "stays" },
        { "its move has failed", "v1.last_move.ended_at=-1s .error=a", "stays" },
        { "that was before", "v1.last_move.ended_at=-1h .error=a", "waits for h2" },
        { "the copy of a lost holder", STANDBY ".node_id=h1 v1.node_id=h2 h2.state=down", "stays" },
    };

    check_answers("h1 h2 s1 v1.services.0=s1", cases, ask_to_leave);
}

#define MIRRORED(holder, mirror)                                             \
    " v1.node_id=" #holder " v1.mirror.set.epoch=1 .holder.node_id=" #holder \
    " v1.mirror.set.mirror.node_id=" #mirror " v1.mirror.set.is_in_sync "

TEST(test_another_copy_counts_only_if_its_node_was_heard_after_the_request)
{
    static const struct sketch_case at_first[] = {
        { "the mirror was heard", MIRRORED(h1, h2), "leaves" },
        { "the mirror is silent", MIRRORED(h1, h4), "waits" },
        { "the holder was heard", MIRRORED(h2, h1), "leaves" },
        { "the holder is silent", MIRRORED(h4, h1), "waits" },
        { "the silent node has no copy", "v1.node_id=h2", "leaves" },
    };
    static const struct sketch_case at_last[] = {
        { "the holder is silent, but never down", MIRRORED(h4, h1), "stays" },
    };

    check_answers("h1 h2 h4 s1 v1.services.0=s1", at_first, begin_to_ask);
    check_answers("h1 h2 h4 s1 v1.services.0=s1", at_last, ask_to_leave);
}

TEST(test_a_lost_target_does_not_end_the_handover)
{
    static const struct sketch_case cases[] = {
        { "a silent target gets nothing yet", "-h2", "waits" },
        { "it is down", "h4.state=down", "waits for h2" },
        { "it was lost during the move",
          "h4.state=down v1.last_move.ended_at=-1s .error=a .node_id=h4", "waits for h2" },
        { "and no other is left",
          "-h2 h4.state=down v1.last_move.ended_at=-1s .error=a .node_id=h4", "stays" },
        { "it is not down yet", "v1.last_move.ended_at=-1s .error=a .node_id=h4", "waits" },
        { "a target that is up has failed", "v1.last_move.ended_at=-1s .error=a .node_id=h2",
          "stays" },
    };

    check_answers("h1 h2 h4 s1 v1.services.0=s1", cases, begin_to_ask);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_last_copy_moves_before_its_node_leaves),
        cmocka_unit_test(test_another_copy_counts_only_if_its_node_was_heard_after_the_request),
        cmocka_unit_test(test_a_lost_target_does_not_end_the_handover),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
