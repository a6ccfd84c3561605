/* Which snapshots are restored and removed, for the volumes "a" and "b" of one task. */
#include <string.h>

#include "base/err.h"
#include "node/worker/storage/backup/history.h"
#include "tests/support/unit.h"

#define ADD(h, id, ...) add(h, id, (const char *const[]){ __VA_ARGS__, NULL })
#define SET(n)          ("set-" #n), "member-a", "member-b"

static const struct id cluster = { "c" };
static struct backup_history both[2], *const a = &both[0], *const b = &both[1];
static struct set_history all;

static struct snapshot_record *add(struct backup_history *h, const char *id,
                                   const char *const *tags)
{
    struct snapshot_record *s = LIST_ADD(&h->list);

    assert_non_null(s);
    assert_int_equal(str_set(&s->id, id), 0);
    for (; *tags != NULL; tags++)
        assert_int_equal(str_list_append(&s->tags, *tags), 0);
    s->is_expired = true;
    return s;
}

/* One letter for each snapshot: k is kept. */
static void assert_kept(const struct backup_history *h, const char *expected)
{
    assert_int_equal(h->list.count, strlen(expected));
    for (size_t i = 0; i < h->list.count; i++)
        assert_int_equal(h->list.items[i].is_expired ? '-' : 'k', expected[i]);
}

static void assert_chosen(const char *id, const char *volume, int result, const char *expected)
{
    const struct snapshot_record *s;

    assert_int_equal(history_choose(&all, id, &cluster, volume, &s, &(struct errmsg){ "" }),
                     result);
    assert_string_equal(s == NULL ? "" : s->id, expected);
}

TEST(test_only_the_clusters_newest_snapshot_of_the_same_lineage_is_a_parent)
{
    ADD(a, "1", "cluster-c");
    assert_null(history_parent(a, &cluster, ""));
    ADD(a, "2", "cluster-c", "lineage-x");
    ADD(a, "3", "part-c", "lineage-y");
    ADD(a, "4", "cluster-other", "lineage-y");
    assert_ptr_equal(history_parent(a, &cluster, "y"), &a->list.items[2]);
    assert_null(history_parent(a, &cluster, "x"));
}

static void assert_checks(wall_ns day, unsigned number, unsigned count)
{
    a->listed_at = day * 86400 * (wall_ns)NS_PER_S;
    assert_int_equal(history_part_to_check(a).number, number);
    assert_int_equal(history_part_to_check(a).count, count);
}

TEST(test_a_large_repository_is_read_in_daily_parts_and_damage_until_it_is_gone)
{
    ADD(a, "1", "size-60000000");
    assert_checks(0, 1, 1);
    ADD(a, "2", "size-60000000");
    assert_checks(0, 0, 32);
    assert_checks(1, 2, 32);
    assert_checks(32, 1, 32);
    ADD(a, "3", "damaged-2f00");
    assert_checks(0, 16, 32);
    ADD(a, "4", "damaged-index");
    assert_checks(1, 2, 32);
}

TEST(test_the_snapshots_around_a_shrink_stay)
{
    ADD(a, "1", "cluster-c", "size-400");
    ADD(a, "2", "cluster-c", "size-100");
    ADD(a, "3", "cluster-other", "size-30");
    ADD(a, "4", "companion-c", "size-24");
    ADD(a, "5", "cluster-c", "size-24");
    ADD(a, "6", "cluster-c", "size-1");
    ADD(a, "7", "cluster-c", "size-0");
    ADD(a, "8", "cluster-c", "size-0");
    history_spare_shrinks(a, &cluster);
    assert_kept(a, "-k-kkkk-");
}

TEST(test_a_set_stays_while_any_of_its_volumes_may_want_it)
{
    ADD(a, "a0", "cluster-c");
    ADD(a, "a1", "companion-c", SET(1));
    ADD(b, "b1", "cluster-c", SET(1))->is_expired = false;
    ADD(a, "a2", "cluster-c", SET(2));
    ADD(b, "b2", "companion-c", SET(2));
    ADD(a, "a3", "cluster-c", SET(3));
    ADD(a, "a4", "cluster-c", SET(4), "member-absent");
    history_spare_sets(a, &all);
    assert_kept(a, "-k--k");
    assert_int_equal(str_set(&b->error, "wrong password"), 0);
    history_spare_sets(a, &all);
    assert_kept(a, "-kkkk");
}

TEST(test_a_restore_takes_the_newest_whole_set)
{
    ADD(a, "a1", "companion-c", SET(1));
    ADD(b, "b1", "cluster-c", SET(1));
    ADD(a, "a2", "cluster-c", SET(2));
    ADD(b, "b3", "cluster-c", SET(3));
    ADD(a, "a4", "cluster-other");
    assert_chosen("", "a", 0, "a1");
    assert_chosen("", "b", 0, "b1");
    assert_chosen("a2", "a", ERR_NOT_FOUND, "");
    assert_chosen("b1", "a", ERR_NOT_FOUND, "");
    assert_chosen("a4", "a", 0, "a4");
}

TEST(test_only_the_catalog_makes_a_part_a_backup)
{
    struct backup_history catalog = { 0 };
    struct errmsg why = { "" };

    ADD(a, "a0", "cluster-c");
    assert_false(history_has_parts(a));
    ADD(a, "a1", "part-c", "backup-x", SET(1));
    ADD(b, "b1", "part-c", "backup-x", SET(1));
    ADD(a, "a2", "part-c", "backup-failed", SET(2));
    ADD(b, "b2", "part-c", "backup-failed", SET(2));
    ADD(&catalog, "images", "part-c");
    ADD(&catalog, "manifest", "cluster-c", "backup-x");
    assert_true(history_has_parts(a));
    assert_int_equal(history_drop_unlisted(a, &catalog, &why), 0);
    assert_chosen("", "a", 0, "a1");
    assert_chosen("", "b", 0, "b1");
    fields_deinit(&backup_history_type, &catalog);
    assert_int_equal(history_drop_unlisted(a, &catalog, &why), 0);
    assert_chosen("", "a", 0, "a0");
    assert_int_equal(history_drop_unlisted(b, &catalog, &why), ERR_NOT_FOUND);
    assert_non_null(strstr(why.text, "b2"));
}

TEST(test_a_repository_that_cannot_be_opened_does_not_count_as_empty)
{
    ADD(a, "a0", "cluster-c");
    ADD(a, "a1", "cluster-c", SET(1));
    assert_int_equal(str_set(&b->error, "wrong password"), 0);
    assert_chosen("", "a", ERR_UNAVAILABLE, "");
    assert_chosen("a0", "a", 0, "a0");
    assert_chosen("a0", "b", 0, "");
}

TEST(test_future_dates_take_no_places_and_are_restored_last)
{
    const int64_t second = (int64_t)NS_PER_S, day = 86400 * second;

    a->listed_at = 100 * day + second;
    ADD(a, "a1", "cluster-c")->time = a->listed_at - day;
    ADD(a, "a2", "cluster-c")->time = a->listed_at + second;
    ADD(a, "a3", "cluster-c")->time = a->listed_at + 60 * day;
    ADD(a, "a4", "cluster-c")->time = a->listed_at + 61 * day;
    ADD(a, "a5", "cluster-c")->time = a->listed_at + 68 * day;
    ADD(a, "a6", "companion-c")->time = a->listed_at + 200 * day;
    ADD(a, "a7", "cluster-other")->time = a->listed_at + 300 * day;
    assert_int_equal(history_keep_count(a, &cluster, 0, KEEP_LAST), 0);
    assert_int_equal(history_keep_count(a, &cluster, 10, KEEP_LAST), 14);
    assert_int_equal(history_keep_count(a, &cluster, 10, KEEP_DAILY), 13);
    assert_int_equal(history_keep_count(a, &cluster, 10, KEEP_WEEKLY), 12);
    assert_int_equal(history_keep_count(a, &cluster, 10, KEEP_MONTHLY), 11);
    assert_chosen("", "a", 0, "a2");
    assert_chosen("a4", "a", 0, "a4");
    a->listed_at = day;
    assert_chosen("", "a", 0, "a6");
}

static int set_up(UNUSED void **state)
{
    all = (struct set_history){ { both, ARRAY_LEN(both) } };
    b->is_companion = true;
    return str_set(&a->volume, "a") < 0 ? -1 : str_set(&b->volume, "b");
}

static int tear_down(UNUSED void **state)
{
    fields_deinit(&backup_history_type, a);
    fields_deinit(&backup_history_type, b);
    return 0;
}

TEST(test_a_snapshot_without_a_claim_is_local_only_to_its_node)
{
    const struct id node = { "n" };

    assert_true(snapshot_is_local(ADD(a, "1", "local-c", "node-n"), &cluster, &node));
    assert_false(snapshot_is_local(ADD(a, "2", "local-c", "node-m"), &cluster, &node));
    assert_false(snapshot_is_local(ADD(a, "3", "local-d", "node-n"), &cluster, &node));
    assert_true(snapshot_is_local(ADD(a, "4", "local-c"), &cluster, &node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_snapshot_without_a_claim_is_local_only_to_its_node,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_only_the_clusters_newest_snapshot_of_the_same_lineage_is_a_parent, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_future_dates_take_no_places_and_are_restored_last,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_snapshots_around_a_shrink_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_large_repository_is_read_in_daily_parts_and_damage_until_it_is_gone, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_a_set_stays_while_any_of_its_volumes_may_want_it,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_restore_takes_the_newest_whole_set, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_only_the_catalog_makes_a_part_a_backup, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_repository_that_cannot_be_opened_does_not_count_as_empty, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
