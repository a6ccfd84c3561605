/* When a node requests a new certificate, in virtual time. */
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/attr.h"
#include "node/shared/identity/ca.h"
#include "node/shared/identity/renewal.h"
#include "tests/support/unit.h"

#define DAY  (INT64_C(24) * 3600 * (wall_ns)NS_PER_S)
#define HOUR (INT64_C(3600) * (wall_ns)NS_PER_S)
#define NOW  (INT64_C(1790000000) * (wall_ns)NS_PER_S)
#define BOOT (7 * NS_PER_S) /* of the monotonic clock at NOW */

static struct ca ca;

static struct cert issue(uint8_t number, wall_ns validity)
{
    const uint8_t random[ID_RANDOM_LEN] = { number };
    struct cert c = { .cluster = id_from_random(random), .node = id_from_random(random) };

    assert_int_equal(ca_issue_valid(&ca, &c, NOW, validity), 0);
    return c;
}

static struct renewal_target fitting(const struct cert *c)
{
    struct renewal_target target = { .is_known = true, .role = c->role };

    memcpy(target.root, c->issuer, CLUSTER_KEY_LEN);
    return target;
}

TEST(test_renewal_is_due_between_half_and_two_thirds_of_the_validity)
{
    const wall_ns validities[] = { HOUR, DAY, 90 * DAY, 3650 * DAY };

    for (size_t i = 0; i < ARRAY_LEN(validities); i++) {
        for (uint8_t n = 1; n < 100; n++) {
            struct cert c = issue(n, validities[i]);
            wall_ns whole = c.not_after - c.not_before, at = renewal_at(&c);

            assert_true(at >= c.not_before + whole / 2);
            assert_true(at <= c.not_before + whole / 3 * 2);
            assert_true(at > NOW + validities[i] / 3); /* back-dating does not make it due */
            assert_int_equal(at, renewal_at(&c));
        }
    }
}

TEST(test_nodes_that_joined_together_renew_at_different_times)
{
    unsigned per_day[20] = { 0 };

    for (uint8_t n = 0; n < 200; n++) {
        struct cert c = issue(n, 90 * DAY);
        wall_ns after_half = renewal_at(&c) - cert_renew_at(&c);

        per_day[after_half / DAY]++;
    }
    for (size_t day = 0; day < 15; day++)
        assert_in_range(per_day[day], 1, 40); /* 200 of them in 15 days */
}

/* The daemon waits until the returned time and calls again: it must not miss the renewal. */
TEST(test_a_daemon_that_waits_until_the_returned_time_renews_in_time)
{
    struct cert c = issue(1, 90 * DAY);
    struct renewal_target target = fitting(&c);
    struct renewal r = { 0 };
    wall_ns wall = NOW;
    mono_ns mono = BOOT;
    unsigned questions = 0;

    for (;;) {
        mono_ns wait = renewal_wait(&r, &c, &target, wall, mono);

        if (wait == 0)
            break;
        assert_true(wait <= RENEWAL_LOOK_NS);
        wall += (wall_ns)wait;
        mono += wait;
        questions++;
    }
    assert_int_equal(wall, renewal_at(&c));
    assert_in_range(questions, 45 * 24, 61 * 24);
    target.is_known = false; /* also before the managers have sent anything */
    assert_int_equal(renewal_wait(&r, &c, &target, wall, mono), 0);
}

TEST(test_a_clock_change_is_noticed_within_an_hour)
{
    struct cert c = issue(1, 90 * DAY);
    struct renewal_target target = fitting(&c);
    struct renewal r = { 0 };

    assert_int_equal(renewal_wait(&r, &c, &target, NOW, BOOT), RENEWAL_LOOK_NS);
    assert_int_equal(renewal_wait(&r, &c, &target, NOW + 80 * DAY, BOOT + RENEWAL_LOOK_NS), 0);
    assert_int_equal(renewal_wait(&r, &c, &target, NOW + 300 * DAY, BOOT + RENEWAL_LOOK_NS), 0);
}

TEST(test_a_certificate_that_is_not_valid_yet_is_due_at_once)
{
    struct cert c = issue(1, 90 * DAY);
    struct renewal_target target = fitting(&c);
    struct renewal r = { 0 };

    assert_int_equal(renewal_wait(&r, &c, &target, c.not_before, BOOT), RENEWAL_LOOK_NS);
    assert_int_equal(renewal_wait(&r, &c, &target, c.not_before - 1, BOOT), 0);
}

TEST(test_a_changed_role_is_requested_at_once)
{
    struct cert c = issue(1, 90 * DAY);
    struct renewal_target target = fitting(&c);
    struct renewal r = { 0 };

    target.role = ROLE_MANAGER;
    assert_int_equal(renewal_wait(&r, &c, &target, NOW, BOOT), 0);
    target.is_known = false;
    assert_true(renewal_wait(&r, &c, &target, NOW, BOOT) > 0);
}

TEST(test_nodes_renew_at_different_times_after_a_new_root)
{
    unsigned halves[2] = { 0 };

    for (uint8_t n = 0; n < 100; n++) {
        struct cert c = issue(n, 90 * DAY);
        struct renewal_target target = fitting(&c);
        struct renewal r = { 0 };
        mono_ns wait;

        assert_true(renewal_wait(&r, &c, &target, NOW, BOOT) > RENEWAL_ROOT_SPREAD_NS);
        target.root[0] ^= 1;
        wait = renewal_wait(&r, &c, &target, NOW, BOOT);
        assert_in_range(wait, 0, RENEWAL_ROOT_SPREAD_NS);
        halves[wait > RENEWAL_ROOT_SPREAD_NS / 2]++;
        /* Another call does not start the delay again. */
        assert_int_equal(renewal_wait(&r, &c, &target, NOW, BOOT + wait / 2), wait - wait / 2);
        assert_int_equal(renewal_wait(&r, &c, &target, NOW, BOOT + wait), 0);
        /* A cancelled rotation has no further effect. */
        target.root[0] ^= 1;
        assert_true(renewal_wait(&r, &c, &target, NOW, BOOT + wait) > RENEWAL_ROOT_SPREAD_NS);
    }
    assert_in_range(halves[0], 25, 75);
}

TEST(test_failures_are_retried_with_growing_pauses)
{
    struct cert c = issue(1, 90 * DAY);
    struct renewal_target target = fitting(&c);
    struct renewal r = { 0 };
    mono_ns mono = BOOT, longest = 0;

    target.role = ROLE_MANAGER;
    for (unsigned i = 0; i < 1000; i++) {
        mono_ns wait;

        assert_int_equal(renewal_wait(&r, &c, &target, NOW, mono), 0);
        renewal_failed(&r, mono, i * UINT64_C(0x9e3779b97f4a7c15));
        wait = renewal_wait(&r, &c, &target, NOW, mono);
        assert_in_range(wait, RENEWAL_PAUSE_MIN_NS / 2, RENEWAL_PAUSE_MAX_NS);
        longest = MAX(longest, wait);
        mono += wait;
    }
    assert_true(longest > RENEWAL_PAUSE_MAX_NS / 2);
    renewal_done(&r);
    renewal_failed(&r, mono, 0);
    assert_in_range(renewal_wait(&r, &c, &target, NOW, mono), 0, RENEWAL_PAUSE_MIN_NS);
}

TEST(test_a_certificate_of_an_older_root_does_not_replace_a_newer_one)
{
    const uint8_t seed[CLUSTER_KEY_LEN] = { 2 };
    struct cert of_old = issue(1, 90 * DAY), of_new = of_old;
    struct renewal_target target = fitting(&of_old);
    struct trust shown = { .root_count = 2, .roots[1] = ca_root(&ca) };
    struct ca next;

    ca_init(&next, seed);
    assert_int_equal(ca_issue(&next, &of_new, NOW), 0);
    shown.roots[0] = ca_root(&next);
    assert_false(renewal_accepts(&of_old, &of_new, &shown, &target));
    shown.roots[0] = ca_cross_sign(&ca, &of_old.cluster, &next);
    assert_true(renewal_accepts(&of_old, &of_new, &shown, &target)); /* it was away */
    assert_true(renewal_accepts(&of_old, &of_old, &shown, &target));
    memcpy(target.root, next.root, CLUSTER_KEY_LEN);
    assert_true(renewal_accepts(&of_old, &of_new, &shown, &target));
    assert_true(renewal_accepts(&of_old, &of_old, &shown, &target)); /* as old as the present one */
    assert_true(renewal_accepts(&of_new, &of_new, &shown, &target));
    assert_false(renewal_accepts(&of_new, &of_old, &shown, &target));
}

static int make_ca(UNUSED void **state)
{
    const uint8_t seed[CLUSTER_KEY_LEN] = { 1 };

    ca_init(&ca, seed);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_renewal_is_due_between_half_and_two_thirds_of_the_validity),
        cmocka_unit_test(test_nodes_that_joined_together_renew_at_different_times),
        cmocka_unit_test(test_a_daemon_that_waits_until_the_returned_time_renews_in_time),
        cmocka_unit_test(test_a_clock_change_is_noticed_within_an_hour),
        cmocka_unit_test(test_a_certificate_that_is_not_valid_yet_is_due_at_once),
        cmocka_unit_test(test_a_changed_role_is_requested_at_once),
        cmocka_unit_test(test_nodes_renew_at_different_times_after_a_new_root),
        cmocka_unit_test(test_failures_are_retried_with_growing_pauses),
        cmocka_unit_test(test_a_certificate_of_an_older_root_does_not_replace_a_newer_one),
    };

    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, make_ca, NULL);
}
