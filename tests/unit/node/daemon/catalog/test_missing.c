/* A backup records the volumes without a claim whose data it lacks, and their last backups stay for a while. */
#include <inttypes.h>
#include <string.h>

#include "base/unconst.h"
#include "node/daemon/catalog/entries.h"
#include "node/daemon/catalog/missing.h"
#include "tests/support/unit.h"

#define DAY (86400 * (wall_ns)NS_PER_S)

static struct backup_history catalog;
static struct stack_manifest last;
static struct saved_volume unsaved;
static wall_ns restored_from;

/* The volume "v" of that node. `anonymous` may be NULL. */
static struct saved_volume on(const char *node, const char *anonymous)
{
    struct saved_volume v = {
        .name = unconst("v"), .files = 1, .stand_in = { "x" }, .anonymous = unconst(anonymous)
    };

    memcpy(v.node_id.text, node, strlen(node) + 1);
    return v;
}

static struct saved_volume further(struct saved_volume v)
{
    v.copy_of = v.name;
    v.name = unconst("v.on-h");
    return v;
}

static void remove_expired(void)
{
    size_t kept = 0;

    for (size_t i = 0; i < catalog.list.count; i++)
        if (catalog.list.items[i].is_expired)
            fields_deinit(&snapshot_record_type, &catalog.list.items[i]);
        else
            catalog.list.items[kept++] = catalog.list.items[i];
    catalog.list.count = kept;
}

/* With `keep-last: 1`. */
static void back_up(int day, struct saved_volume *parts, size_t count)
{
    struct snapshot_record *s;
    struct stack_manifest m;
    struct errmsg tag;

    assert_int_equal(
        fields_copy(&stack_manifest_type,
                    &(struct stack_manifest){ .stack = unconst("s"),
                                              .taken_at = day * DAY,
                                              .volumes = { parts, count },
                                              .unsaved = { &unsaved, unsaved.name != NULL } },
                    &m),
        0);
    assert_int_equal(missing_follow(&m, &last, &catalog, restored_from), 0);
    fields_deinit(&stack_manifest_type, &last);
    last = m;
    for (size_t i = 0; i < catalog.list.count; i++)
        catalog.list.items[i].is_expired = true;
    assert_non_null(s = LIST_ADD(&catalog.list));
    s->time = m.taken_at;
    errmsg_set(&tag, 0, TAG_TAKEN "%" PRId64, m.taken_at);
    assert_int_equal(str_list_append(&s->tags, tag.text), 0);
    assert_int_equal(str_list_append(&s->tags, TAG_STACK "s"), 0);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(str_list_append(&s->tags, entries_copy_tag(&parts[i]).text), 0);
    assert_int_equal(missing_spare(&catalog, &last), 0);
    remove_expired();
}
#define BACK_UP(day, ...)                                \
    back_up(day, (struct saved_volume[]){ __VA_ARGS__ }, \
            ARRAY_LEN(((struct saved_volume[]){ __VA_ARGS__ })))

/* `days` are those of the remaining backups. The last one says `words`, or nothing if that is "". */
static void expect(const char *days, const char *words)
{
    struct str_list sentences = { 0 };
    struct errmsg text = { "" };

    for (size_t i = 0; i < catalog.list.count; i++) {
        const struct errmsg before = text;

        errmsg_set(&text, 0, "%s%s%" PRId64, before.text, i > 0 ? " " : "",
                   catalog.list.items[i].time / DAY);
    }
    assert_string_equal(text.text, days);
    assert_int_equal(missing_describe(&last, &catalog, &sentences), 0);
    text = missing_summarize("s", &sentences);
    str_list_clear(&sentences);
    if (words[0] == '\0' ? text.text[0] != '\0' : strstr(text.text, words) == NULL)
        fail_msg("it says: %s", text.text);
}

TEST(test_the_backup_of_a_replaced_volume_is_named_for_30_days_and_then_goes)
{
    static const char *const nodes[] = { "n1", "n2" };

    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        BACK_UP(1, on("n1", "a"));
        BACK_UP(100, on(nodes[i], "b"));
        assert_true(missing_has_news(&last));
        BACK_UP(129, on(nodes[i], "b"));
        assert_false(missing_has_news(&last));
        expect("1 129", "started empty; restore its data with `--at 1970-01-02T00:00:00Z` (that "
                        "backup stays at least until 1970-05-11)");
        BACK_UP(130, on(nodes[i], "b"));
        expect("130", "");
        BACK_UP(131, on(nodes[i], "b"));
        assert_int_equal(last.missing.count, 0);
        fields_deinit(&stack_manifest_type, &last);
        fields_deinit(&backup_history_type, &catalog);
    }
}

TEST(test_the_backup_of_a_node_that_is_down_has_no_end_until_the_node_is_removed)
{
    BACK_UP(1, on("n1", NULL));
    unsaved = on("n1", NULL);
    back_up(2, NULL, 0);
    back_up(100, NULL, 0);
    expect("1 100", "is no longer saved; restore its data with `--at 1970-01-02T00:00:00Z` (that "
                    "backup stays)");
    unsaved.name = NULL;
    back_up(101, NULL, 0);
    expect("1 101", "at least until");
    back_up(131, NULL, 0);
    expect("131", "");
}

TEST(test_a_node_that_returns_ends_the_record_only_if_it_has_kept_the_volume)
{
    BACK_UP(1, on("n1", NULL));
    unsaved = on("n1", NULL);
    back_up(2, NULL, 0);
    unsaved.name = NULL;
    BACK_UP(3, on("n1", NULL));
    expect("3", "");
    back_up(4, NULL, 0);
    BACK_UP(5, on("n1", NULL));
    expect("3 5", "--at 1970-01-04T");
}

TEST(test_a_volume_that_has_lost_its_name_to_another_nodes_is_named_until_it_has_it_again)
{
    BACK_UP(1, on("n1", NULL));
    BACK_UP(2, on("n2", NULL), further(on("n1", NULL)));
    BACK_UP(3, on("n2", NULL), further(on("n1", NULL)));
    expect("1 3", "on node n1 was replaced");
    BACK_UP(4, on("n1", NULL), further(on("n2", NULL)));
    expect("3 4", "on node n2 was replaced");
}

TEST(test_no_data_is_missing_if_the_volume_was_empty_or_was_restored_or_has_got_a_claim)
{
    struct saved_volume empty = on("n1", "a"), claimed = on("n3", NULL);

    empty.files = 0;
    claimed.stand_in = (struct id){ "" };
    BACK_UP(1, empty);
    BACK_UP(2, on("n2", "b"));
    expect("2", "");
    restored_from = 2 * DAY;
    BACK_UP(3, on("n3", NULL));
    expect("3", "");
    BACK_UP(4, claimed);
    expect("4", "");
}

TEST(test_a_summary_counts_what_it_has_no_room_for)
{
    static const char *const names[] = { "a", "b", "c", "d", "e", "f" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        BACK_UP((int)i + 1, on("n1", names[i]));
    expect("1 2 3 4 5 6", "`shoal stack backups s` names 3 more");
}

static int tear_down(UNUSED void **state)
{
    fields_deinit(&stack_manifest_type, &last);
    fields_deinit(&backup_history_type, &catalog);
    unsaved.name = NULL;
    restored_from = 0;
    return 0;
}

#define CASE(test) cmocka_unit_test_teardown(test, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(test_the_backup_of_a_replaced_volume_is_named_for_30_days_and_then_goes),
        CASE(test_the_backup_of_a_node_that_is_down_has_no_end_until_the_node_is_removed),
        CASE(test_a_node_that_returns_ends_the_record_only_if_it_has_kept_the_volume),
        CASE(test_a_volume_that_has_lost_its_name_to_another_nodes_is_named_until_it_has_it_again),
        CASE(test_no_data_is_missing_if_the_volume_was_empty_or_was_restored_or_has_got_a_claim),
        CASE(test_a_summary_counts_what_it_has_no_room_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
