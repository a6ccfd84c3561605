/* When a node may delete a volume or a copy, from the managers' records to the node's decision. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/needs.h"
#include "node/shared/object/volume_mirror.h"
#include "tests/support/oom.h"
#include "tests/unit/node/manager/support_state.h"

#define COPY_ID  "00000000" /* how the ids of state_id() begin */
#define MOVED    "a.moved-" COPY_ID
#define DIVERGED "a.diverged-" COPY_ID
#define REMOVED  "c.removed-" COPY_ID
#define LAST     "it may be the last copy of its data"

enum { HOLDER = 1, OTHER = 2 }; /* the numbers of the nodes */

enum {
    /* The claim of the volume "a" */
    HAS_SERVICE = 1 << 0,
    HAS_LATER_SLOT = 1 << 1, /* only the claim knows that the service mounts it */
    HAS_OTHER_SERVICE = 1 << 2,
    HAD_SERVICE = 1 << 3,
    HAS_MIRROR = 1 << 4,
    HAS_STANDBY = 1 << 5,
    HAS_BACKUPS = 1 << 6,
    MOVES = 1 << 7,
    IS_RESTORED = 1 << 8,
    IS_MISSING = 1 << 9,
    IS_UNRELATED = 1 << 10, /* its data does not continue the kept volume */
    HAS_LEFTOVER = 1 << 11,
    /* Its holder */
    HOLDER_DOWN = 1 << 12,
    HOLDER_REMOVED = 1 << 13,
    HOLDER_DISK_FAILS = 1 << 14,
    HOLDER_STALE = 1 << 15,
    HOLDER_LACKS_IT = 1 << 16,
    /* The other node */
    OTHER_LACKS_IT = 1 << 17,
    OTHER_INCOMPLETE = 1 << 18,
};

static void add_node(struct store *s, unsigned number, struct node_volumes volumes, unsigned facts)
{
    struct node n = state_node(number);

    assert_int_equal(fields_copy(&node_volumes_type, &volumes, &n.description.volumes), 0);
    n.status.state = facts & HOLDER_DOWN ? NODE_DOWN : NODE_READY;
    if (facts & HOLDER_DISK_FAILS)
        (void)state_condition(&n, CONDITION_DISK);
    state_add_node(s, &n);
}

static void add_service(struct store *s, const char *name, const char *volume)
{
    struct mount mount = { .type = MOUNT_VOLUME,
                           .source = unconst(volume),
                           .target = unconst("/d") };
    struct task_container c = { .image = unconst("db"), .mounts = { &mount, volume != NULL } };
    struct service service = { .id = state_id(30 + (unsigned)store_count(s, OBJECT_SERVICE)),
                               .spec = { .name = unconst(name), .task.container = &c } };

    state_add(s, OBJECT_SERVICE, service_object(&service));
}

static void add_claim(struct store *s, unsigned facts)
{
    struct backup_settings settings = { unconst("/b"), .password = unconst("word") };
    struct backup_job job = { state_id(21), state_id(HOLDER), BACKUP_FETCHING,
                              .command = { settings, .password_id = state_id(22) } };
    const struct volume_copy copy = { .id = state_id(23), .node_id = state_id(OTHER) };
    struct volume_move move = { .id = state_id(24), .copy = copy };
    struct volume_standby standby = { .copy = copy };
    struct volume_leftover leftover = { .copy_id = copy.id, .node_id = copy.node_id };
    struct volume_mirror mirror = { 0 };
    char *ancestors[] = { unconst("11111111"), unconst(COPY_ID) }, *user = unconst("db");
    struct volume v = { .id = state_id(20),
                        .name = unconst("a"),
                        .node_id = state_id(HOLDER),
                        .state = facts & IS_MISSING ? VOLUME_MISSING : VOLUME_BOUND,
                        .services = { &user, facts & (HAS_LATER_SLOT | HAD_SERVICE) ? 1 : 0 },
                        .move = facts & MOVES ? &move : NULL,
                        .standby = facts & HAS_STANDBY ? &standby : NULL,
                        .leftovers = { &leftover, facts & HAS_LEFTOVER ? 1 : 0 },
                        .mirror = facts & HAS_MIRROR ? &mirror : NULL,
                        .ancestors = { ancestors, facts & IS_UNRELATED ? 1 : 2 },
                        .backup = { .settings = facts & HAS_BACKUPS ? &settings : NULL,
                                    .job = facts & IS_RESTORED ? &job : NULL } };

    if (!(facts & IS_UNRELATED))
        v.backup.expiring = state_id(25);
    state_add(s, OBJECT_VOLUME, volume_object(&v));
}

/* Returns the leader's owned answer to `node`. The node OTHER lists `name`. */
static struct volume_needs needs_of(unsigned node, const char *name, unsigned facts)
{
    struct node_volume held = { .name = unconst(facts & HOLDER_LACKS_IT ? "z" : "a") },
                       kept = { .name = unconst(facts & OTHER_LACKS_IT ? "z" : name) };
    const struct id id = state_id(node);
    struct volume_needs needs = { 0 };
    struct store *s = state_new();

    if (!(facts & HOLDER_REMOVED))
        add_node(s, HOLDER,
                 (struct node_volumes){ { &held, 1 }, true, .is_stale = facts & HOLDER_STALE },
                 facts);
    add_node(s, OTHER,
             (struct node_volumes){ { &kept, 1 }, !(facts & OTHER_INCOMPLETE), .is_stale = false },
             0);
    add_claim(s, facts);
    if (facts & (HAS_SERVICE | HAS_LATER_SLOT))
        add_service(s, "db", facts & HAS_SERVICE ? name : "a{{.Task.Slot}}");
    if (facts & (HAS_OTHER_SERVICE | HAD_SERVICE))
        add_service(s, "web", "b");
    if (facts & HAD_SERVICE)
        add_service(s, "db", NULL);
    assert_int_equal(volume_needs_of_node(s, &id, &needs), 0);
    store_free(s);
    return needs;
}

TEST(test_a_node_deletes_a_volume_unasked_only_if_the_cluster_cannot_need_it)
{
    static const struct {
        const char *why;
        unsigned node;
        const char *name;
        enum deletion_cause cause;
        unsigned facts;
        const char *refusal;
    } cases[] = {
        { "an unused volume", HOLDER, "a", DELETION_PRUNED, 0, "" },
        { "a service mounts it", HOLDER, "a", DELETION_PRUNED, HAS_SERVICE, "a service mounts it" },
        { "a service mounts another", HOLDER, "a", DELETION_PRUNED, HAS_OTHER_SERVICE, "" },
        { "its service no longer mounts any", HOLDER, "a", DELETION_PRUNED, HAD_SERVICE, "" },
        { "a later slot mounts it", HOLDER, "a", DELETION_PRUNED, HAS_LATER_SLOT,
          "a service mounts it" },
        { "it has a mirror", HOLDER, "a", DELETION_PRUNED, HAS_MIRROR, "it is protected" },
        { "it has a standby copy", HOLDER, "a", DELETION_PRUNED, HAS_STANDBY, "it is protected" },
        { "it has backups", HOLDER, "a", DELETION_PRUNED, HAS_BACKUPS, "it is protected" },
        { "the holder's list lacks it", HOLDER, "a", DELETION_PRUNED, HAS_BACKUPS | HOLDER_LACKS_IT,
          "it is protected" },
        { "it moves", HOLDER, "a", DELETION_PRUNED, MOVES, LAST },
        { "it is being restored", HOLDER, "a", DELETION_PRUNED, IS_RESTORED, LAST },
        { "only kept data expires", HOLDER, "a", DELETION_EXPIRED, 0, LAST },

        { "another node holds that name", OTHER, "a", DELETION_PRUNED, 0, LAST },
        { "the protection is the holder's", OTHER, "a", DELETION_PRUNED,
          HAS_MIRROR | HAS_STANDBY | HAS_BACKUPS, LAST },
        { "the node's complete list lacks it", OTHER, "a", DELETION_PRUNED, OTHER_LACKS_IT, "" },
        { "the node's list is incomplete", OTHER, "a", DELETION_PRUNED,
          OTHER_LACKS_IT | OTHER_INCOMPLETE, LAST },
        { "it may arrive by a move", OTHER, "a", DELETION_PRUNED, OTHER_LACKS_IT | MOVES, LAST },
        { "a move has left it there", OTHER, "a", DELETION_PRUNED, OTHER_LACKS_IT | HAS_LEFTOVER,
          LAST },
        { "a volume without a claim", OTHER, "c", DELETION_PRUNED, HAS_OTHER_SERVICE, "" },
        { "a service mounts that", OTHER, "c", DELETION_PRUNED, HAS_SERVICE,
          "a service mounts it" },
        { "its name only resembles a kept one", OTHER, "a.moved-1", DELETION_PRUNED, 0, "" },

        { "the holder continues moved data", OTHER, MOVED, DELETION_EXPIRED, 0, "" },
        { "a prune takes that too", OTHER, MOVED, DELETION_PRUNED, 0, "" },
        { "the holder has other data", OTHER, MOVED, DELETION_EXPIRED, IS_UNRELATED, LAST },
        { "a prune spares that too", OTHER, MOVED, DELETION_PRUNED, IS_UNRELATED, LAST },
        { "the holder is down", OTHER, MOVED, DELETION_EXPIRED, HOLDER_DOWN, LAST },
        { "the holder is removed", OTHER, MOVED, DELETION_EXPIRED, HOLDER_REMOVED, LAST },
        { "the holder's disk fails", OTHER, MOVED, DELETION_EXPIRED, HOLDER_DISK_FAILS, LAST },
        { "the holder's list is stale", OTHER, MOVED, DELETION_EXPIRED, HOLDER_STALE, LAST },
        { "the holder does not list the volume", OTHER, MOVED, DELETION_EXPIRED, HOLDER_LACKS_IT,
          LAST },
        { "the volume is missing", OTHER, MOVED, DELETION_EXPIRED, IS_MISSING, LAST },
        { "the volume moves again", OTHER, MOVED, DELETION_EXPIRED, MOVES, LAST },
        { "the volume is being restored", OTHER, MOVED, DELETION_EXPIRED, IS_RESTORED, LAST },
        { "the volume has no claim", OTHER, "c.moved-" COPY_ID, DELETION_EXPIRED, 0, LAST },
        { "a former standby copy never expires", OTHER, "a.copied-" COPY_ID, DELETION_EXPIRED, 0,
          LAST },
        { "what a restore has replaced expires", OTHER, DIVERGED, DELETION_EXPIRED, 0, "" },
        { "a prune spares it", OTHER, DIVERGED, DELETION_PRUNED, 0,
          "it is needed to undo a restore" },
        { "the data of a removed volume expires", OTHER, REMOVED, DELETION_EXPIRED, 0, "" },
        { "unless a service mounts it", OTHER, REMOVED, DELETION_EXPIRED, HAS_SERVICE,
          "a service mounts it" },
        { "a prune spares it", OTHER, REMOVED, DELETION_PRUNED, 0,
          "it holds the data of a removed volume, in case you want that data back" },
        { "other diverged data stays", OTHER, "a.diverged-11111111", DELETION_EXPIRED, 0, LAST },
        { "a prune spares that as a last copy", OTHER, DIVERGED, DELETION_PRUNED, IS_UNRELATED,
          LAST },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct volume_needs needs = needs_of(cases[i].node, cases[i].name, cases[i].facts);
        const struct deletion d = { .cause = cases[i].cause,
                                    .volume = cases[i].name,
                                    .needs = &needs };

        print_message("  %s\n", cases[i].why);
        assert_string_equal(str_or_empty(deletion_refusal(&d)), cases[i].refusal);
        fields_deinit(&volume_needs_type, &needs);
    }
}

TEST(test_a_copy_is_deleted_only_on_evidence)
{
    static const struct {
        const char *why;
        struct deletion deletion;
        bool may;
    } cases[] = {
        { "no command mentions it", { .cause = DELETION_UNWANTED }, false },
        { "it is worthless", { DELETION_UNWANTED, .is_worthless = true }, true },
        { "a user has named it", { .cause = DELETION_NAMED }, true },
        { "no leader has answered", { DELETION_PRUNED, .volume = "a" }, false },
        { "the command is of its epoch", { DELETION_COMMANDED, .own = 2, .other = 2 }, true },
        { "the command is newer", { DELETION_COMMANDED, .own = 2, .other = 3 }, true },
        { "the command is older", { DELETION_COMMANDED, .own = 2, .other = 1 }, false },
        { "the command has no epoch", { DELETION_COMMANDED, .own = 2 }, true },
        { "a newer copy is complete", { DELETION_REPLACED, .own = 2, .other = 3 }, true },
        { "it is the newest complete copy", { DELETION_REPLACED, .own = 2, .other = 2 }, false },
        { "no copy is complete", { DELETION_REPLACED, .own = 2 }, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].why);
        assert_int_equal(deletion_refusal(&cases[i].deletion) == NULL, cases[i].may);
    }
}

TEST(test_a_removal_names_the_protection_that_it_ends)
{
    static const struct {
        unsigned facts;
        const char *protection;
    } cases[] = {
        { 0, "" },
        { HAS_MIRROR, "its mirror" },
        { HAS_MIRROR | HAS_STANDBY, "its mirror and its other protection" },
        { HAS_MIRROR | HAS_BACKUPS, "its mirror and its other protection" },
        { HAS_STANDBY, "its standby copy" },
        { HAS_STANDBY | HAS_BACKUPS, "its standby copy and its backups" },
        { HAS_BACKUPS, "its backups" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct volume_needs needs = needs_of(HOLDER, "a", cases[i].facts);

        assert_string_equal(str_or_empty(volume_protection(&needs, "a")), cases[i].protection);
        assert_null(volume_protection(&needs, "b"));
        assert_int_equal(needs.list.count, cases[i].facts != 0);
        fields_deinit(&volume_needs_type, &needs);
    }
}

TEST(test_the_leader_answers_only_a_node_that_has_listed_its_volumes)
{
    static const struct {
        const char *why;
        unsigned node, listed;
        bool is_complete, is_stale;
        int result;
    } cases[] = {
        { "it has no volumes", HOLDER, 0, true, false, 0 },
        { "it has listed some", HOLDER, 1, false, false, 0 },
        { "it has listed nothing yet", HOLDER, 0, false, false, ERR_UNAVAILABLE },
        { "its list is stale", HOLDER, 1, true, true, ERR_UNAVAILABLE },
        { "it is no member", OTHER, 1, true, false, ERR_UNAVAILABLE },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct node_volume listed = { .name = unconst("a") };
        const struct id id = state_id(cases[i].node);
        struct volume_needs needs = { 0 };
        struct store *s = state_new();

        print_message("  %s\n", cases[i].why);
        add_node(s, HOLDER,
                 (struct node_volumes){ { &listed, cases[i].listed },
                                        cases[i].is_complete,
                                        .is_stale = cases[i].is_stale },
                 0);
        assert_int_equal(volume_needs_of_node(s, &id, &needs), cases[i].result);
        fields_deinit(&volume_needs_type, &needs);
        store_free(s);
    }
}

/* An answer that lacks a volume would allow its deletion. */
TEST(test_without_memory_the_leader_gives_no_partial_answer)
{
    struct node_volume listed = { .name = unconst("c") };
    const struct id id = state_id(HOLDER);
    struct store *s = state_new();
    int rc = -ENOMEM;

    add_node(s, HOLDER, (struct node_volumes){ { &listed, 1 }, .is_complete = true }, 0);
    add_claim(s, HAS_BACKUPS);
    add_service(s, "db", "c");
    for (unsigned nth = 1; rc == -ENOMEM; nth++) {
        struct volume_needs needs = { 0 };

        oom_fail_at(nth);
        rc = volume_needs_of_node(s, &id, &needs);
        assert_int_equal(rc, oom_has_failed() ? -ENOMEM : 0);
        assert_true(rc == -ENOMEM || (nth > 1 && needs.list.count == 2));
        fields_deinit(&volume_needs_type, &needs);
    }
    store_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_deletes_a_volume_unasked_only_if_the_cluster_cannot_need_it),
        cmocka_unit_test(test_a_copy_is_deleted_only_on_evidence),
        cmocka_unit_test(test_a_removal_names_the_protection_that_it_ends),
        cmocka_unit_test(test_the_leader_answers_only_a_node_that_has_listed_its_volumes),
        cmocka_unit_test(test_without_memory_the_leader_gives_no_partial_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
