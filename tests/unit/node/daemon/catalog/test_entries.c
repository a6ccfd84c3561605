/* The tags of a catalog decide which backup is restored, and which snapshots may go. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/daemon/catalog/entries.h"
#include "node/daemon/catalog/missing.h"
#include "tests/support/unit.h"

#define SECONDS "000000000"

static const struct id ours = { "us" };

static void add(struct backup_history *h, const char *id, const char *tag, const char *another)
{
    struct snapshot_record *s = LIST_ADD(&h->list);

    assert_non_null(s);
    assert_int_equal(str_set(&s->id, id), 0);
    assert_int_equal(str_list_append(&s->tags, tag), 0);
    assert_int_equal(str_list_append(&s->tags, another), 0);
}

/* Returns the first letter of the ID, or an error. The time is 1000 s. */
static int choose(const struct backup_history *h, const char *stack, int64_t second)
{
    const struct catalog_request r = { .stack = unconst(stack),
                                       .time = second * (int64_t)NS_PER_S };
    struct catalog_answer all = { 0 };
    const struct catalog_row *row;
    int rc;

    assert_int_equal(entries_list(h, "", &all.backups), 0);
    rc = entries_choose(&all.backups, &r, 1000 * NS_PER_S, &row, &(struct errmsg){ "" });
    rc = rc < 0 ? rc : row->id[0];
    fields_deinit(&catalog_answer_type, &all);
    return rc;
}

TEST(test_a_restore_takes_the_last_backup_up_to_its_time)
{
    struct backup_history h = { 0 };

    add(&h, "i", "part-us", "images-1");
    assert_int_equal(choose(&h, "", 0), ERR_NOT_FOUND);
    add(&h, "f", "stack-shop", "taken-9000" SECONDS);
    assert_int_equal(choose(&h, "", 0), 'f');
    add(&h, "b", "stack-shop", "taken-20900000000");
    add(&h, "a", "stack-shop", "taken-10" SECONDS);
    assert_int_equal(choose(&h, "", 0), 'b');
    assert_int_equal(choose(&h, "", 20), 'b');
    assert_int_equal(choose(&h, "", 19), 'a');
    assert_int_equal(choose(&h, "", 9), ERR_NOT_FOUND);
    add(&h, "c", "stack-shop2", "taken-30" SECONDS);
    assert_int_equal(choose(&h, "", 0), ERR_INVALID);
    assert_int_equal(choose(&h, "shop", 0), 'b');
    assert_int_equal(choose(&h, "sho", 0), ERR_NOT_FOUND);
    fields_deinit(&backup_history_type, &h);
}

TEST(test_a_recent_backup_of_another_cluster_is_found)
{
    struct catalog_row chosen = { .id = unconst("b"), .stack = unconst("shop"), .time = 30 };
    struct backup_history h = { 0 };

    add(&h, "b", "stack-shop", "taken-20");
    assert_int_equal(str_list_append(&h.list.items[0].tags, "cluster-us"), 0);
    add(&h, "c", "stack-blog", "taken-15");
    assert_int_equal(entries_other_cluster(&h, &chosen), 0);
    add(&h, "a", "stack-shop", "taken-10");
    assert_int_equal(entries_other_cluster(&h, &chosen), 10);
    chosen.time = INT64_MAX;
    assert_int_equal(entries_other_cluster(&h, &chosen), 0);
    fields_deinit(&backup_history_type, &h);
}

static void add_backup(struct backup_history *h, const char *id, const char *cluster,
                       const char *taken, const char *since)
{
    add(h, id, "stack-shop", taken);
    assert_int_equal(str_list_append(&h->list.items[h->list.count - 1].tags, cluster), 0);
    assert_int_equal(str_list_append(&h->list.items[h->list.count - 1].tags, since), 0);
}

static int check_newest(const struct backup_history *h, const char *id, wall_ns time)
{
    return entries_check_newest(
        h, &(struct catalog_row){ .id = unconst(id), .stack = unconst("shop"), .time = time },
        &(struct errmsg){ "" });
}

TEST(test_the_newest_backup_is_in_doubt_only_while_two_clusters_have_the_stack)
{
    struct backup_history h = { 0 };

    add_backup(&h, "a", "cluster-old", "taken-10", "of-0.15");
    add_backup(&h, "b", "cluster-new", "taken-30", "since-20");
    assert_int_equal(check_newest(&h, "b", 30), 0);
    assert_int_equal(entries_rival(&h, "shop", "new", 20), 0);
    add_backup(&h, "c", "cluster-old", "taken-40", "since-10");
    assert_int_equal(check_newest(&h, "c", 40), ERR_INVALID);
    assert_int_equal(entries_rival(&h, "shop", "new", 30), 40);
    add_backup(&h, "d", "cluster-new", "taken-50", "since-20");
    assert_int_equal(check_newest(&h, "d", 50), ERR_INVALID);
    add_backup(&h, "e", "cluster-new", "taken-700000" SECONDS, "since-20");
    assert_int_equal(check_newest(&h, "e", 700000 * NS_PER_S), 0);
    fields_deinit(&backup_history_type, &h);
}

/* Frees `h`. The snapshots that are to expire have IDs that begin with x. */
static void assert_expired(struct backup_history *h)
{
    for (size_t i = 0; i < h->list.count; i++)
        if (h->list.items[i].is_expired != (h->list.items[i].id[0] == 'x'))
            fail_msg("%s", h->list.items[i].id);
    fields_deinit(&backup_history_type, h);
}

TEST(test_only_our_parts_that_no_backup_needs_expire)
{
    struct backup_history catalog = { 0 }, volume = { 0 };

    add(&catalog, "x-backup", "backup-1", "uses-x-images");
    catalog.list.items[0].is_expired = true;
    add(&catalog, "kept", "backup-3", "uses-images");
    add(&catalog, "x-images", "part-us", "images-1");
    add(&catalog, "images", "part-us", "images-2");
    add(&catalog, "foreign", "part-them", "images-3");
    add(&volume, "of-a-lost-catalog", "part-us", "backup-0");
    add(&volume, "x-expired", "part-us", "backup-1");
    add(&volume, "x-failed", "part-us", "backup-2");
    add(&volume, "kept", "part-us", "backup-3");
    add(&volume, "of-another-stack", "part-us", "backup-5");
    add(&volume, "foreign", "part-them", "backup-4");
    add(&volume, "of-the-volume-alone", "cluster-us", "job-1");
    entries_expire_images(&catalog, &ours);
    entries_expire_parts(&volume, &catalog, &ours,
                         &(struct str_list){ (char *[]){ (char[]){ "5" } }, 1 });
    assert_expired(&catalog);
    assert_expired(&volume);
}

TEST(test_the_last_backup_of_a_copy_stays_while_the_new_one_lacks_it)
{
    struct saved_volume first = { .name = unconst("g"), .node_id = { "n3" } },
                        further = { .name = unconst("g.on-h2"),
                                    .copy_of = unconst("g"),
                                    .node_id = { "n2" } },
                        heir = { .name = unconst("g"), .node_id = { "n2" } };
    struct backup_history h = { 0 };

    add(&h, "a", entries_copy_tag(&first).text, entries_copy_tag(&further).text);
    add(&h, "b", entries_copy_tag(&first).text, entries_copy_tag(&further).text);
    add(&h, "c", "stack-s", entries_copy_tag(&further).text);
    for (size_t i = 0; i < h.list.count; i++)
        h.list.items[i].is_expired = true;
    assert_int_equal(missing_spare(&h, &(struct stack_manifest){ .volumes = { &heir, 1 } }), 0);
    for (size_t i = 0; i < h.list.count; i++)
        assert_int_equal(h.list.items[i].is_expired, i != 1);
    fields_deinit(&backup_history_type, &h);
}

TEST(test_an_incomplete_backup_displaces_no_complete_one)
{
    /* From the oldest: complete or incomplete, and in capitals if it stays. */
    static const char *const rows[][2] = {
        { "ccIIC", "CCIIC" }, { "cccIC", "ccCIC" }, { "ciC", "ciC" },
        { "cCIC", "CCIC" },   { "IcC", "IcC" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct backup_history h = { 0 };

        for (const char *c = rows[i][0]; *c != '\0'; c++) {
            add(&h, "a", "stack-shop", *c == 'i' || *c == 'I' ? TAG_INCOMPLETE "1" : "size-1");
            h.list.items[h.list.count - 1].is_expired = *c >= 'a';
        }
        entries_spare_complete(&h);
        for (size_t k = 0; k < h.list.count; k++)
            assert_int_equal(h.list.items[k].is_expired, rows[i][1][k] >= 'a');
        fields_deinit(&backup_history_type, &h);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_incomplete_backup_displaces_no_complete_one),
        cmocka_unit_test(test_a_restore_takes_the_last_backup_up_to_its_time),
        cmocka_unit_test(test_a_recent_backup_of_another_cluster_is_found),
        cmocka_unit_test(test_the_newest_backup_is_in_doubt_only_while_two_clusters_have_the_stack),
        cmocka_unit_test(test_only_our_parts_that_no_backup_needs_expire),
        cmocka_unit_test(test_the_last_backup_of_a_copy_stays_while_the_new_one_lacks_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
