/* When a mirror takes over its volume, and what the managers record of the two nodes' reports. */
#include <stdlib.h>

#include "base/err.h"
#include "node/manager/storage/replication/mirror.h"
#include "tests/unit/node/manager/support_state.h"

#define SIZE    (64 * MIB)
#define VERSION 10
#define EPOCH   3

enum { HOLDER = 1, MIRROR = 2 }; /* the numbers of the nodes */

enum {
    /* The holder's node */
    DOWN = 1 << 0,
    REMOVED = 1 << 1,
    DISK_FAILS = 1 << 2,
    NO_LINK = 1 << 3,
    FAULT_IS_OVER = 1 << 4,
    DEPARTING = 1 << 5,
    SINCE_5_MINUTES = 1 << 6,
    /* The holder's copy */
    RESIGNS = 1 << 7,
    UNMOUNTED = 1 << 8,
    HOLDER_ERROR = 1 << 9,
    HOLDER_DOUBTED = 1 << 10,
    HOLDER_UNMADE = 1 << 11,
    /* The mirror */
    BEHIND = 1 << 12,
    PARTIAL = 1 << 13,
    DISCONNECTED = 1 << 14,
    MIRROR_ERROR = 1 << 15,
    MIRROR_DOUBTED = 1 << 16,
    MIRROR_DRAINED = 1 << 17,
    MIRROR_UNMADE = 1 << 18,
    MIRROR_EMPTY = 1 << 19, /* it has allocated nothing */
    /* The volume */
    FETCHES_BACKUP = 1 << 20,
    INSTALLS_BACKUP = 1 << 21,
    ADOPTS = 1 << 22,
    GROWS = 1 << 23,
    UNMOUNTING = 1 << 24,
    /* The report */
    SAYS_ERROR = 1 << 25,
    SAYS_LOST = 1 << 26,
    SAYS_OLDER_SET = 1 << 27,
    SAYS_NO_ROOM = 1 << 28,
};

static struct store *store;
static struct plan plan;
static struct prng rng;

static void add_nodes(unsigned facts)
{
    struct node holder = state_node(HOLDER), mirror = state_node(MIRROR);

    holder.status.state = facts & DOWN ? NODE_DOWN : NODE_READY;
    holder.status.since -= (facts & SINCE_5_MINUTES ? 300 : 299) * (int64_t)NS_PER_S;
    mirror.status.since = holder.status.since;
    holder.description.is_departing = facts & DEPARTING;
    if (facts & DISK_FAILS)
        state_condition(&holder, CONDITION_DISK)->is_over = facts & FAULT_IS_OVER;
    if (facts & NO_LINK)
        state_condition(&holder, CONDITION_LINK)->is_over = facts & FAULT_IS_OVER;
    if (facts & REMOVED)
        holder.id = state_id(9);
    if (facts & MIRROR_DRAINED)
        mirror.spec.availability = AVAILABILITY_DRAIN;
    state_add_node(store, &holder);
    state_add_node(store, &mirror);
}

static void begin(const char *why, unsigned facts)
{
    struct volume_mirror m = {
        .set = { EPOCH, VERSION, SIZE,
                 .holder = { state_id(11), state_id(HOLDER), { !(facts & HOLDER_UNMADE) } },
                 .mirror = { state_id(12), state_id(MIRROR), { !(facts & MIRROR_UNMADE) } },
                 .is_in_sync = !(facts & BEHIND) },
        .size = facts & GROWS ? 2 * SIZE : SIZE,
        .phase = facts & UNMOUNTING ? MIRROR_UNMOUNTING : MIRROR_ON,
        .of_holder = { .error = unconst(facts & HOLDER_ERROR ? "the holder fails" : ""),
                       .is_in_doubt = facts & HOLDER_DOUBTED },
        .of_mirror = { .error = unconst(facts & MIRROR_ERROR ? "the mirror fails" : ""),
                       .is_connected = !(facts & DISCONNECTED),
                       .is_whole = !(facts & PARTIAL),
                       .is_in_doubt = facts & MIRROR_DOUBTED,
                       .room = facts & MIRROR_EMPTY ? 0 : SIZE },
        .is_mounted = !(facts & UNMOUNTED),
        .resigns = facts & RESIGNS,
    };
    struct volume v = { .id = state_id(20),
                        .name = unconst("a"),
                        .node_id = state_id(HOLDER),
                        .node_name = unconst("h1"),
                        .epoch = 1,
                        .state = VOLUME_BOUND,
                        .mirror = &m };
    struct backup_job job = { state_id(21), state_id(HOLDER),
                              facts & INSTALLS_BACKUP ? BACKUP_INSTALLING : BACKUP_FETCHING,
                              .command = { { unconst("/b"), .password = unconst("word") },
                                           .password_id = state_id(24) } };
    struct volume_move move = { state_id(22),
                                { state_id(23), state_id(HOLDER), .phase = PHASE_INSTALLING },
                                .source = unconst("kept") };

    print_message("  %s\n", why);
    v.backup.job = facts & (FETCHES_BACKUP | INSTALLS_BACKUP) ? &job : NULL;
    v.move = facts & ADOPTS ? &move : NULL;
    store = state_new();
    add_nodes(facts);
    state_add(store, OBJECT_VOLUME, volume_object(&v));
    prng_init(&rng, 1);
    plan_init(&plan, store, (struct control_time){ .wall = STATE_NOW }, &rng);
}

static void end(void)
{
    assert_int_equal(plan.err, 0);
    plan_deinit(&plan);
    store_free(store);
}

static struct volume *volume(void)
{
    const struct id id = state_id(20);

    return plan_edit_volume(&plan, &id);
}

static struct mirror_status status_of(unsigned facts)
{
    struct mirror_status s = { .set = volume()->mirror->set,
                               .key = { 7 },
                               .is_connected = !(facts & DISCONNECTED),
                               .is_partial = facts & PARTIAL,
                               .is_lost = facts & SAYS_LOST,
                               .room = facts & SAYS_NO_ROOM ? SIZE : 2 * SIZE };

    s.set.version -= facts & SAYS_OLDER_SET ? 1 : 0;
    return s;
}

static void send_status(unsigned node, struct mirror_status s, unsigned facts)
{
    struct mirror_command command = { .unmounts = facts & UNMOUNTING };
    const struct copy_report r = {
        { state_id(10 + node), .action = COPY_MIRROR, .mirror = &command }, .mirror = &s
    };

    assert_true(mirror_reported(&plan, volume(), &r, facts & SAYS_ERROR ? "it fails" : ""));
}

static void assert_held_by(unsigned node)
{
    assert_string_equal(volume()->node_id.text, state_id(node).text);
    assert_string_equal(volume()->mirror->set.holder.node_id.text, state_id(node).text);
    assert_string_equal(volume()->node_name, node == HOLDER ? "h1" : "h2");
    assert_int_equal(volume()->epoch, 1 + (node == MIRROR));
    assert_int_equal(volume()->mirror->set.epoch, EPOCH + (node == MIRROR));
    if (node == MIRROR) { /* the reports of the former roles no longer count */
        assert_false(volume()->mirror->is_mounted || volume()->mirror->resigns);
        assert_false(volume()->mirror->set.is_in_sync);
    }
}

TEST(test_a_mirror_takes_over_only_whole_data_of_a_lost_holder)
{
    static const struct {
        const char *why;
        unsigned facts, holder;
    } cases[] = {
        { "a working holder keeps the volume", 0, HOLDER },
        { "the holder is down", DOWN, MIRROR },
        { "the holder is removed", REMOVED, MIRROR },
        { "the holder's disk fails", DISK_FAILS, MIRROR },
        { "the holder's disk works again", DISK_FAILS | FAULT_IS_OVER, HOLDER },
        { "the holder resigns", RESIGNS, MIRROR },
        { "the holder has lost its links and its mirror", NO_LINK | DISCONNECTED, MIRROR },
        { "a holder without links still reaches its mirror", NO_LINK, HOLDER },
        { "only the mirror has lost the holder", DISCONNECTED, HOLDER },
        { "the holder's links work again", NO_LINK | FAULT_IS_OVER | DISCONNECTED, HOLDER },
        { "a holder that stays has unmounted the volume", UNMOUNTED, HOLDER },
        { "a departing holder has unmounted the volume", DEPARTING | UNMOUNTED, MIRROR },
        { "a departing holder still has it mounted", DEPARTING | DISCONNECTED, HOLDER },
        { "a departed holder still flushes", DEPARTING | DOWN, HOLDER },
        { "a departed holder has disconnected", DEPARTING | DOWN | DISCONNECTED, MIRROR },
        { "a departed holder has had its time to flush", DEPARTING | DOWN | SINCE_5_MINUTES,
          MIRROR },
        { "the mirror is behind", DOWN | BEHIND, HOLDER },
        { "the mirror reports an error", DOWN | SAYS_ERROR, HOLDER },
        { "the mirror's error is over", DOWN | MIRROR_ERROR, MIRROR },
        { "the mirror's node is drained", DOWN | MIRROR_DRAINED, MIRROR },
        { "the holder may know a newer set", DOWN | HOLDER_DOUBTED, HOLDER },
        { "a restore is half installed", DOWN | INSTALLS_BACKUP, HOLDER },
        { "a restore has written nothing yet", DOWN | FETCHES_BACKUP, MIRROR },
        { "an adoption is half installed", DOWN | ADOPTS, HOLDER },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why, cases[i].facts);
        send_status(MIRROR, status_of(cases[i].facts), cases[i].facts);
        assert_held_by(cases[i].holder);
        assert_int_equal(volume()->last_move.is_failover, cases[i].holder == MIRROR);
        assert_false(volume()->mirror->is_misplaced);
        end();
    }
}

TEST(test_a_user_can_force_a_failover_to_any_consistent_copy)
{
    static const struct {
        const char *why;
        unsigned facts;
        const char *refusal;
        bool keeps_former_holder; /* as the mirror, which overwrites its copy */
    } cases[] = {
        { "the mirror is in sync", DOWN, NULL, true },
        { "a mirror in sync is consistent", DOWN | PARTIAL, NULL, true },
        { "the mirror is behind, but consistent", DOWN | BEHIND, NULL, false },
        { "the holder may know a newer set", DOWN | HOLDER_DOUBTED, NULL, false },
        { "the holder cannot mount the volume", UNMOUNTED | HOLDER_ERROR, NULL, true },
        { "the holder works", 0, "is not down", false },
        { "the holder has unmounted the volume", UNMOUNTED, "is not down", false },
        { "the holder serves despite an error", HOLDER_ERROR, "is not down", false },
        { "the mirror's node is drained", DOWN | MIRROR_DRAINED, "its mirror: node h2", false },
        { "a restore is half installed", DOWN | INSTALLS_BACKUP, "a part of the files", false },
        { "the mirror is catching up", DOWN | BEHIND | PARTIAL, "has not caught up", false },
        { "the mirror has not reported since a recovery", DOWN | MIRROR_DOUBTED,
          "has not caught up", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct errmsg why = { "" };
        struct id id = { "" };

        begin(cases[i].why, cases[i].facts);
        assert_int_equal(mirror_force_failover(&plan, volume(), &id, &why),
                         cases[i].refusal == NULL ? 0 : ERR_CONFLICT);
        assert_non_null(strstr(why.text, str_or_empty(cases[i].refusal)));
        assert_held_by(cases[i].refusal == NULL ? MIRROR : HOLDER);
        assert_string_equal(volume()->last_move.id.text, id.text);
        assert_int_equal(id_is_none(&id), cases[i].refusal != NULL);
        if (cases[i].refusal == NULL)
            assert_string_equal(volume()->mirror->set.mirror.node_id.text,
                                cases[i].keeps_former_holder ? state_id(HOLDER).text : "");
        end();
    }
}

TEST(test_a_move_swaps_the_roles_only_with_a_healthy_mirror_on_its_target)
{
    static const struct {
        const char *why;
        unsigned facts, target;
        enum copy_phase phase;
        int result; /* 1: swap; 0: wait */
    } cases[] = {
        { "the mirror is in sync on the target", 0, MIRROR, PHASE_STOPPING, 1 },
        { "the mirror is on another node", 0, 3, PHASE_COPYING, 0 },
        { "the mirror catches up while the tasks run", BEHIND, MIRROR, PHASE_WAITING, 0 },
        { "the mirror falls behind while they stop", BEHIND, MIRROR, PHASE_STOPPING, ERR_CONFLICT },
        { "the holder has an error", HOLDER_ERROR, MIRROR, PHASE_COPYING, ERR_CONFLICT },
        { "the mirror has an error", MIRROR_ERROR, MIRROR, PHASE_COPYING, ERR_CONFLICT },
        { "a mirror that will be replaced has an error", MIRROR_ERROR, 3, PHASE_COPYING, 0 },
        { "the set is in doubt", MIRROR_DOUBTED, MIRROR, PHASE_COPYING, ERR_CONFLICT },
        { "the mirror is being changed", UNMOUNTING, MIRROR, PHASE_COPYING, ERR_CONFLICT },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct volume_move move = { .copy = { .node_id = state_id(cases[i].target),
                                              .phase = cases[i].phase } };
        struct errmsg why;
        struct volume v;

        begin(cases[i].why, cases[i].facts);
        v = *volume(); /* borrows */
        v.move = &move;
        assert_int_equal(mirror_check_swap(&v, &why), cases[i].result);
        end();
    }
}

enum {
    IS_MISSING = 1 << 0,
    IS_GIVEN_UP = 1 << 1,
    IS_IN_DOUBT = 1 << 2,
    GROWTH_IS_REFUSED = 1 << 3,
    KEY_IS_NOTED = 1 << 4,
    EPOCH_BEGINS = 1 << 5,
    MIRROR_IS_REPLACED = 1 << 6,
};

static unsigned effects(void)
{
    const struct volume_mirror *m = volume()->mirror;
    const struct id first_mirror = state_id(12);

    if (m->phase == MIRROR_OFF)
        return IS_GIVEN_UP;
    assert_int_equal(str_is_empty(m->failure), m->refused_size == 0);
    return (volume()->state == VOLUME_MISSING ? IS_MISSING : 0u) |
           (mirror_is_in_doubt(m) ? IS_IN_DOUBT : 0u) |
           (m->refused_size != 0 && m->size == SIZE ? GROWTH_IS_REFUSED : 0u) |
           (m->set.holder.key[0] == 7 || m->set.mirror.key[0] == 7 ? KEY_IS_NOTED : 0u) |
           (m->set.epoch > EPOCH ? EPOCH_BEGINS : 0u) |
           (id_equal(&m->set.mirror.id, &first_mirror) ? 0u : MIRROR_IS_REPLACED);
}

TEST(test_a_report_has_only_the_effects_that_its_conditions_call_for)
{
    static const struct {
        const char *why;
        unsigned from, facts, effects;
    } cases[] = {
        { "the holder works", HOLDER, 0, 0 },
        { "the holder is alone", HOLDER, BEHIND, 0 },
        { "the only current copy is lost", HOLDER, SAYS_LOST | BEHIND, IS_MISSING },
        { "the holder's copy is lost, but the mirror has the data", HOLDER, SAYS_LOST, 0 },
        { "a lost mirror is kept while the holder fails", MIRROR, SAYS_LOST | HOLDER_ERROR, 0 },

        { "the holder confirms the set", HOLDER, HOLDER_DOUBTED, 0 },
        { "the mirror confirms the set", MIRROR, MIRROR_DOUBTED, 0 },
        { "one node cannot confirm it for the other", HOLDER, MIRROR_DOUBTED | MIRROR_EMPTY,
          IS_IN_DOUBT },
        { "an older set confirms nothing", MIRROR, MIRROR_DOUBTED | SAYS_OLDER_SET, IS_IN_DOUBT },
        { "a lost mirror knows no newer set", MIRROR,
          MIRROR_DOUBTED | SAYS_OLDER_SET | SAYS_LOST | HOLDER_ERROR, 0 },
        { "a lost holder may have known one", HOLDER, HOLDER_DOUBTED | SAYS_OLDER_SET | SAYS_LOST,
          IS_IN_DOUBT },
        { "both copies are lost", HOLDER,
          HOLDER_DOUBTED | SAYS_OLDER_SET | SAYS_LOST | MIRROR_EMPTY, IS_GIVEN_UP },
        { "only the mirror is lost", HOLDER, HOLDER_DOUBTED | SAYS_OLDER_SET | MIRROR_EMPTY,
          IS_IN_DOUBT },
        { "the mirror has yet to report", HOLDER, MIRROR_DOUBTED | SAYS_LOST | MIRROR_EMPTY,
          IS_IN_DOUBT },

        { "a node has no room to grow", MIRROR, GROWS | SAYS_ERROR | SAYS_NO_ROOM,
          GROWTH_IS_REFUSED },
        { "a node is still allocating", MIRROR, GROWS | SAYS_NO_ROOM, 0 },
        { "an error is unrelated to the growth", HOLDER, GROWS | SAYS_ERROR, 0 },
        { "the holder cannot unmount to grow", HOLDER, GROWS | SAYS_ERROR | UNMOUNTING,
          GROWTH_IS_REFUSED },
        { "the mirror fails while the holder unmounts", MIRROR, GROWS | SAYS_ERROR | UNMOUNTING,
          0 },
        { "no growth was requested", HOLDER, SAYS_ERROR | UNMOUNTING, 0 },

        { "the holder has made its copy", HOLDER, HOLDER_UNMADE, KEY_IS_NOTED | EPOCH_BEGINS },
        { "it has made it during a recovery", HOLDER, HOLDER_UNMADE | MIRROR_DOUBTED,
          KEY_IS_NOTED | EPOCH_BEGINS | IS_IN_DOUBT },
        { "the holder cannot make its copy", HOLDER, HOLDER_UNMADE | SAYS_ERROR, IS_GIVEN_UP },
        { "the mirror has made its copy", MIRROR, MIRROR_UNMADE, KEY_IS_NOTED },
        { "the mirror cannot make its copy", MIRROR, MIRROR_UNMADE | SAYS_ERROR, 0 },
        { "a new mirror does not change a set in doubt", MIRROR, MIRROR_UNMADE | HOLDER_DOUBTED,
          IS_IN_DOUBT },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why, cases[i].facts);
        send_status(cases[i].from, status_of(cases[i].facts), cases[i].facts);
        assert_int_equal(effects(), cases[i].effects);
        end();
    }
}

TEST(test_only_managers_in_doubt_adopt_a_newer_set)
{
    static const struct {
        const char *why;
        unsigned facts, holder;
    } cases[] = {
        { "the mirror was promoted after the backup", MIRROR_DOUBTED, MIRROR },
        { "the managers are current", 0, HOLDER },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct mirror_status s;

        begin(cases[i].why, cases[i].facts);
        s = status_of(0);
        assert_true(mirror_set_promote(&s.set));
        send_status(MIRROR, s, 0);
        assert_held_by(cases[i].holder);
        assert_int_equal(volume()->mirror->of_holder.is_in_doubt, cases[i].holder == MIRROR);
        end();
    }
}

TEST(test_a_volume_that_is_being_unmounted_counts_as_mounted_until_it_is_detached)
{
    static const struct {
        const char *why;
        unsigned facts;
        bool is_mounted, is_attached, counts;
    } cases[] = {
        { "it is mounted", 0, true, true, true },
        { "it is attached, and not mounted yet", 0, false, true, false },
        { "it is unmounted, and still attached", UNMOUNTING, false, true, true },
        { "it is detached", UNMOUNTING, false, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why, cases[i].facts);
        send_status(HOLDER,
                    (struct mirror_status){ .is_mounted = cases[i].is_mounted,
                                            .is_attached = cases[i].is_attached },
                    cases[i].facts);
        assert_int_equal(volume()->mirror->is_mounted, cases[i].counts);
        end();
    }
}

/* Each recorded number is an entry of the log. */
TEST(test_progress_is_recorded_in_sixteenths_of_the_volume)
{
    static const struct {
        const char *why;
        uint64_t before, reported, after;
    } cases[] = {
        { "the work grows", MIB, 2 * MIB, 2 * MIB },
        { "a sixteenth is done", 20 * MIB, 16 * MIB, 20 * MIB },
        { "more is done", 20 * MIB, 15 * MIB, 15 * MIB },
        { "all is done", MIB, 0, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why, 0);
        volume()->mirror->remaining = cases[i].before;
        send_status(HOLDER, (struct mirror_status){ .remaining = cases[i].reported }, 0);
        assert_int_equal(volume()->mirror->remaining, cases[i].after);
        end();
    }
}

TEST(test_a_volume_that_a_user_removes_on_its_holder_loses_its_copies)
{
    begin("the holder reports the removal", 0);
    volume()->standby = calloc(1, sizeof(struct volume_standby));
    volume()->standby->copy =
        (struct volume_copy){ .id = state_id(25), .node_id = state_id(MIRROR) };
    send_status(HOLDER, (struct mirror_status){ .is_removed = true }, 0);
    assert_false(volume_is_mirrored(volume()));
    assert_int_equal(volume()->leftovers.count, 3); /* both images, and the standby copy */
    assert_int_equal(volume()->state, VOLUME_UNBOUND);
    end();
}

TEST(test_a_mirror_ends_only_when_its_files_are_extracted)
{
    static const struct {
        const char *why, *error;
        bool has_ended, stays, is_cancelled;
    } cases[] = {
        { "the extraction continues", "", false, true, false },
        { "the extraction has failed", "no space", true, true, false },
        { "the extraction has succeeded", "", true, false, false },
        { "the holder has kept its image", "it stays mirrored", true, true, true },
        { "a request to cancel has come too late", "", true, true, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct copy_report r = { { state_id(11), .action = COPY_INSTALL,
                                         .mirror = &(struct mirror_command){ .room = SIZE } },
                                       .has_ended = cases[i].has_ended };

        begin(cases[i].why, 0);
        plan_edit_volume(&plan, &volume()->id)->mirror->size = cases[i].is_cancelled ? SIZE : 0;
        assert_true(mirror_reported(&plan, volume(), &r, cases[i].error));
        assert_int_equal(volume_is_mirrored(volume()), cases[i].stays);
        if (cases[i].stays) {
            const struct id image = state_id(11);

            assert_string_equal(str_or_empty(volume()->mirror->failure),
                                cases[i].is_cancelled ? "it was cancelled" : cases[i].error);
            assert_int_equal(id_equal(&volume()->mirror->set.holder.id, &image),
                             !cases[i].has_ended || cases[i].error[0] != '\0');
        }
        end();
    }
}

TEST(test_a_report_without_a_status_changes_no_role_and_makes_no_copy)
{
    const struct copy_report r = { { state_id(11), .action = COPY_MIRROR,
                                     .mirror = &(struct mirror_command){ .room = SIZE } },
                                   .has_ended = true };

    begin("the holder cannot start its mirror process", 0);
    assert_true(mirror_reported(&plan, volume(), &r, "it fails"));
    assert_string_equal(volume()->mirror->of_holder.error, "it fails");
    assert_held_by(HOLDER);
    end();
    begin("without a status, no copy counts as made", HOLDER_UNMADE);
    assert_true(mirror_reported(&plan, volume(), &r, ""));
    assert_int_equal(effects(), IS_GIVEN_UP);
    end();
}

TEST(test_a_standby_copy_on_the_new_holder_passes_to_the_former_one)
{
    begin("the mirror's node also has the standby copy", DOWN);
    volume()->standby = calloc(1, sizeof(struct volume_standby));
    volume()->standby->copy = (struct volume_copy){ state_id(25), state_id(MIRROR), .epoch = 1 };
    send_status(MIRROR, status_of(0), 0);
    assert_held_by(MIRROR);
    assert_string_equal(volume()->standby->copy.node_id.text, state_id(HOLDER).text);
    end();
}

/* The store would refuse a longer list. */
TEST(test_a_new_image_becomes_an_ancestor_only_while_the_list_has_room)
{
    for (size_t count = VOLUME_ANCESTORS_MAX - 1; count <= VOLUME_ANCESTORS_MAX; count++) {
        begin("the holder has made its copy", HOLDER_UNMADE);
        while (volume()->ancestors.count < count)
            assert_int_equal(str_list_append(&volume()->ancestors, "earlier"), 0);
        send_status(HOLDER, status_of(0), 0);
        assert_int_equal(volume()->ancestors.count, VOLUME_ANCESTORS_MAX);
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_mirror_takes_over_only_whole_data_of_a_lost_holder),
        cmocka_unit_test(test_a_user_can_force_a_failover_to_any_consistent_copy),
        cmocka_unit_test(test_a_move_swaps_the_roles_only_with_a_healthy_mirror_on_its_target),
        cmocka_unit_test(test_a_report_has_only_the_effects_that_its_conditions_call_for),
        cmocka_unit_test(test_only_managers_in_doubt_adopt_a_newer_set),
        cmocka_unit_test(
            test_a_volume_that_is_being_unmounted_counts_as_mounted_until_it_is_detached),
        cmocka_unit_test(test_progress_is_recorded_in_sixteenths_of_the_volume),
        cmocka_unit_test(test_a_volume_that_a_user_removes_on_its_holder_loses_its_copies),
        cmocka_unit_test(test_a_mirror_ends_only_when_its_files_are_extracted),
        cmocka_unit_test(test_a_report_without_a_status_changes_no_role_and_makes_no_copy),
        cmocka_unit_test(test_a_standby_copy_on_the_new_holder_passes_to_the_former_one),
        cmocka_unit_test(test_a_new_image_becomes_an_ancestor_only_while_the_list_has_room),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
