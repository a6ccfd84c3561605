/* Checks what the managers do if they have given a new mirror to a holder that lacks writes. */
#include "base/unconst.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

static void mirror_on(const char *volume, size_t node)
{
    assert_int_equal(
        ask(volume, (struct mirror_request){ .node = unconst(t.l.w.nodes[node].text) }), 0);
}

/* The mirror leaves, but the managers hear of that only after they have promoted it and replaced its peer. */
static void promote_and_replace(void)
{
    struct mirror_set a, b;

    begin(2);
    a = mirror_of("a")->set;
    b = mirror_of("b")->set;
    set_down(&t.l, t.holder, true);
    assert_held_by(t.mirror);
    mirror_on("a", t.third);
    t.left_in[0] = a;
    t.left_in[1] = b;
}

TEST(test_the_replaced_copy_gets_its_role_back)
{
    struct id former;

    promote_and_replace();
    former = t.left_in[0].holder.id;
    run(5);
    assert_false(mirror_of("a")->is_mounted);
    set_down(&t.l, t.holder, false);
    assert_held_by(t.holder);
    assert_true(id_equal(&mirror_of("a")->set.holder.id, &former));
}

TEST(test_a_user_can_accept_the_loss_whether_or_not_that_copy_was_kept)
{
    for (int is_kept = 0; is_kept < 2; is_kept++) {
        promote_and_replace();
        for (size_t i = 0; i < 2 && !is_kept; i++)
            t.left_in[i].holder.id.text[0] ^= 1;
        run(5);
        assert_false(mirror_of("a")->is_mounted);
        assert_int_equal(mirror_node("a"), is_kept ? t.holder : t.third);
        mirror_on("a", t.third);
        run(5);
        assert_true(mirror_of("a")->is_mounted);
        assert_int_equal(holder(&t.l), t.mirror);
        (void)end(NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_replaced_copy_gets_its_role_back, end),
        cmocka_unit_test(test_a_user_can_accept_the_loss_whether_or_not_that_copy_was_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
