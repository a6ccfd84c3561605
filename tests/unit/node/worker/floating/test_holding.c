/* Three nodes on one LAN, whose managers move an address while the nodes lose their leader, carrier and hearing. */
#include <stdio.h>

#include "base/prng.h"
#include "node/worker/floating/holding.h"
#include "tests/support/unit.h"

#define NODES 3

struct lan {
    struct address_holding nodes[NODES];
    struct holding_input in[NODES];
    bool is_deaf[NODES];
    size_t assigned, in_cache; /* of a client */
    uint64_t epoch;
    mono_ns now;
};

static void claim(struct lan *l, size_t from, bool is_announcement)
{
    l->in_cache = from;
    for (size_t i = 0; i < NODES; i++) {
        l->in[i].was_claimed |= i != from && !l->is_deaf[i];
        l->in[i].was_announced |= i != from && !l->is_deaf[i] && is_announcement;
    }
}

static void run(struct lan *l, unsigned steps)
{
    for (size_t k = 0; k < (size_t)steps * NODES; k++) {
        const size_t i = k % NODES;
        struct holding_input *in = &l->in[i];
        struct holding_output out;

        l->now += HOLDING_STEP_MS * NS_PER_MS / NODES;
        if (in->has_leader) {
            in->epoch = l->epoch;
            in->is_assigned = i == l->assigned;
        }
        out = holding_step(&l->nodes[i], in, l->now);
        assert_true(!(out.announces || (out.renews && !in->is_leased)) ||
                    (in->has_leader && i == l->assigned));
        in->is_leased = (in->is_leased || out.renews) && !out.releases;
        in->was_claimed = in->was_announced = false;
        if (out.announces)
            claim(l, i, /*is_announcement=*/true);
    }
}

static struct lan begin(void)
{
    struct lan l = { .epoch = 1, .now = NS_PER_S };

    for (size_t i = 0; i < NODES; i++)
        l.in[i].has_leader = l.in[i].has_carrier = true;
    run(&l, 60);
    return l;
}

static void test_the_node_that_the_managers_name_has_the_last_word(UNUSED void **state)
{
    struct lan l = begin();
    struct prng random;

    prng_init(&random, 1);
    for (int round = 0; round < 5000; round++) {
        size_t i = prng_below(&random, NODES);

        l.is_deaf[i] = prng_chance(&random, 0.3);
        l.in[i].has_carrier = prng_chance(&random, 0.8);
        l.in[i].has_leader = !l.is_deaf[i] && prng_chance(&random, 0.7);
        if (prng_chance(&random, 0.3)) {
            l.assigned = i;
            l.epoch++;
        }
        if (l.in[i].is_leased && !l.is_deaf[l.assigned]) /* its kernel asks for a neighbour */
            claim(&l, i, /*is_announcement=*/false);
        run(&l, 7);
        if (l.in[l.assigned].has_leader && l.in[l.assigned].has_carrier) {
            assert_true(l.in[l.assigned].is_leased);
            if (l.nodes[l.assigned].owes_defence)
                run(&l, 40);
            assert_int_equal(l.in_cache, l.assigned);
        }
    }
}

static void test_without_a_leader_it_stays_until_another_node_announces_it(UNUSED void **state)
{
    struct lan l = begin();

    l.in[0].has_leader = false;
    l.nodes[0] = (struct address_holding){ 0 }; /* its daemon restarts */
    claim(&l, 1, /*is_announcement=*/false);
    run(&l, 1000);
    assert_true(l.in[0].is_leased);
    l.assigned = 1;
    l.epoch++;
    run(&l, 2);
    assert_false(l.in[0].is_leased);
}

static void test_a_new_address_that_is_in_use_is_not_taken(UNUSED void **state)
{
    struct lan l = begin();

    l.in[1].is_new = true;
    l.assigned = 1;
    l.epoch++;
    run(&l, 2);
    claim(&l, 2, /*is_announcement=*/false);
    run(&l, 100);
    assert_false(l.in[1].is_leased);
    assert_true(l.nodes[1].conflict_until > l.now);
}

/* --- One node */

enum {
    UNASSIGNED = 1 << 0,
    NO_LEADER = 1 << 1,
    NO_CARRIER = 1 << 2,
    IS_NEW = 1 << 3,
    LEASED = 1 << 4,
    CLAIMED = 1 << 5,
    ANNOUNCED = 1 << 6 | CLAIMED,
    NEXT_EPOCH = 1 << 7,
};

/* The inputs stay the same for `ms`. A list of phases ends with zeros. */
struct phase {
    unsigned facts, ms;
};

static struct holding_input input_of(unsigned facts)
{
    return (struct holding_input){ .epoch = facts & NEXT_EPOCH ? 2 : 1,
                                   .is_assigned = !(facts & UNASSIGNED),
                                   .is_new = facts & IS_NEW,
                                   .has_leader = !(facts & NO_LEADER),
                                   .has_carrier = !(facts & NO_CARRIER),
                                   .is_leased = facts & LEASED,
                                   .was_claimed = facts & CLAIMED,
                                   .was_announced = (facts & ANNOUNCED) == ANNOUNCED };
}

/* Lists what a new daemon does as "SECONDS:LETTERS": it takes, releases, probes or announces the address. */
static void play(const struct phase *phases, char *out, size_t cap)
{
    bool is_leased = phases[0].facts & LEASED;
    struct address_holding h = { 0 };
    unsigned ms = 0, renewed_ms = 0;

    for (const struct phase *p = phases; p->ms > 0; p++) {
        for (unsigned end = ms + p->ms; ms < end; ms += HOLDING_STEP_MS) {
            const struct holding_input in =
                input_of((p->facts & ~(unsigned)LEASED) | (is_leased ? LEASED : 0));
            const struct holding_output o = holding_step(&h, &in, 100 * NS_PER_S + ms * NS_PER_MS);
            const bool takes = o.renews && !is_leased;
            const size_t len = strlen(out);

            if (takes || o.releases || o.probes || o.announces)
                (void)snprintf(out + len, cap - len, "%s%g:%s%s%s%s", len > 0 ? " " : "",
                               ms / 1000.0, takes ? "t" : "", o.releases ? "r" : "",
                               o.probes ? "p" : "", o.announces ? "a" : "");
            is_leased = (is_leased || o.renews) && !o.releases;
            assert_true(!o.renews || ms == 0 || o.announces || ms - renewed_ms == 1000);
            renewed_ms = o.renews ? ms : renewed_ms;
            assert_true(!is_leased || ms - renewed_ms < 1000);
        }
    }
}

TEST(test_a_node_probes_takes_announces_and_releases_an_address_on_time)
{
    static const struct {
        const char *why;
        struct phase phases[5];
        const char *actions;
    } cases[] = {
        { "a known address is taken after a second with a leader",
          { { 0, 72000 } },
          "1:ta 2:a 3:a 11:pa 26:p 41:p 56:p 71:pa" },
        { "a new address is probed first", { { IS_NEW, 2500 } }, "1:p 1.25:p 1.5:p 1.75:p 2:ta" },
        { "an address of another node is left alone", { { UNASSIGNED | IS_NEW, 20000 } }, "" },
        { "a new assignment counts at once",
          { { UNASSIGNED, 250 }, { NEXT_EPOCH, 250 } },
          "0.25:ta" },
        { "it does not count without a leader",
          { { UNASSIGNED, 250 }, { NEXT_EPOCH | NO_LEADER, 3000 } },
          "" },
        { "the second begins with the leader", { { NO_LEADER, 2000 }, { 0, 1000 } }, "2.75:ta" },
        { "the second begins with the carrier", { { NO_CARRIER, 2000 }, { 0, 1000 } }, "2.75:ta" },
        { "a restarted daemon keeps the address", { { LEASED | IS_NEW, 500 } }, "0:a" },
        { "it keeps it silently without a leader",
          { { LEASED | NO_LEADER | CLAIMED, 30000 } },
          "" },
        { "it then yields to an announcement",
          { { LEASED | NO_LEADER, 500 }, { NO_LEADER | ANNOUNCED, 500 } },
          "0.5:r" },
        { "just after a move it defends the address twice a second",
          { { LEASED, 5000 }, { ANNOUNCED, 1250 } },
          "0:a 1:a 2:a 5:a 5.5:a 6:a" },
        { "later it defends it at once, and then once in ten seconds",
          { { LEASED, 12000 }, { ANNOUNCED, 12000 }, { 0, 15000 } },
          "0:a 1:a 2:a 10:pa 12:a 22:a 25:p 32:a" },
        { "it releases an address that has moved",
          { { LEASED, 500 }, { UNASSIGNED, 500 } },
          "0:a 0.5:r" },
        { "it releases the address with the carrier",
          { { LEASED, 500 }, { NO_CARRIER, 500 } },
          "0:a 0.5:r" },
        { "a new epoch is announced without a probe",
          { { LEASED, 500 }, { NEXT_EPOCH | IS_NEW, 500 } },
          "0:a 0.5:a" },
        { "probing stops without a leader",
          { { IS_NEW, 1250 }, { IS_NEW | NO_LEADER, 5000 } },
          "1:p" },
        { "an answer to a probe delays it by 45 seconds",
          { { IS_NEW, 1250 }, { IS_NEW | CLAIMED, 250 }, { IS_NEW, 45000 } },
          "1:p 1.25:p 1.5:p 1.75:p 2:p 17:p 32:p 46.25:ta" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char actions[256] = "";

        print_message("  %s\n", cases[i].why);
        play(cases[i].phases, actions, sizeof(actions));
        assert_string_equal(actions, cases[i].actions);
    }
}

TEST(test_a_claim_shows_a_conflict_only_after_the_former_holders_lease)
{
    static const struct {
        const char *why;
        enum holding_state state;
        unsigned age_ms, facts;
        bool has_conflict;
    } cases[] = {
        { "the former holder may still answer", HOLDING_HELD, 9999, CLAIMED, false },
        { "its lease has expired", HOLDING_HELD, 10000, CLAIMED, true },
        { "no machine claims the address", HOLDING_HELD, 10000, 0, false },
        { "the claim answers a probe", HOLDING_PROBING, 0, CLAIMED, true },
        { "the address is another node's", HOLDING_IDLE, 10000, CLAIMED | UNASSIGNED, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct holding_input in = input_of(cases[i].facts);
        const mono_ns now = NS_PER_S + cases[i].age_ms * NS_PER_MS;
        struct address_holding h = { .state = cases[i].state, .epoch = 1, .since = NS_PER_S };

        print_message("  %s\n", cases[i].why);
        (void)holding_step(&h, &in, now);
        assert_int_equal(h.conflict_until > now, cases[i].has_conflict);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_node_that_the_managers_name_has_the_last_word),
        cmocka_unit_test(test_without_a_leader_it_stays_until_another_node_announces_it),
        cmocka_unit_test(test_a_new_address_that_is_in_use_is_not_taken),
        cmocka_unit_test(test_a_node_probes_takes_announces_and_releases_an_address_on_time),
        cmocka_unit_test(test_a_claim_shows_a_conflict_only_after_the_former_holders_lease),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
