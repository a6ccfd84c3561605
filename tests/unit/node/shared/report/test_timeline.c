/* The week of usage: what is kept, how managers agree on it, and what a report says. */
#include <stdio.h>
#include <stdlib.h>

#include "base/prng.h"
#include "node/shared/report/timeline_report.h"
#include "tests/support/unit.h"

#define START INT64_C(1800000000) /* a full hour */
#define SLOT  TIMELINE_SLOT_S
#define HOUR  3600

static void add_row(struct timeline_rows *rows, const char *name, uint64_t kib, uint64_t cpu_ms,
                    uint64_t restarts)
{
    char text[TIMELINE_NAME_LEN_MAX + 1];
    const struct timeline_row row = { TIMELINE_SERVICE, text, 0, 1, kib, kib, cpu_ms, restarts };

    (void)snprintf(text, sizeof(text), "%.*s", TIMELINE_NAME_LEN_MAX, name);
    assert_int_equal(timeline_rows_add(rows, &row), 0);
}

static void record(struct timeline *t, uint32_t source, int64_t now, uint64_t kib, uint64_t cpu_ms,
                   uint64_t restarts)
{
    struct timeline_rows rows = { 0 };

    add_row(&rows, "web", kib, cpu_ms, restarts);
    assert_int_equal(timeline_record(t, source, &rows, now), 0);
    fields_deinit(&timeline_rows_type, &rows);
}

/* Through the bytes of an answer. */
static void pull(struct timeline *to, const struct timeline *from, uint64_t *change, int64_t now)
{
    struct timeline_frame room[TIMELINE_PAGE_LEN];
    struct timeline page, copy;
    struct buf bytes;

    do {
        page = timeline_page(from, *change, now, room);
        buf_init(&bytes, 64 * KIB);
        assert_int_equal(fields_encode(&timeline_type, &page, &bytes, NULL), 0);
        assert_int_equal(fields_decode(&timeline_type, buf_slice(&bytes), &copy, NULL), 0);
        assert_int_equal(timeline_merge(to, &copy, 0, now), 0);
        *change = copy.change;
        fields_deinit(&timeline_type, &copy);
        buf_deinit(&bytes);
    } while (page.has_more);
}

static struct usage_report report_of(const struct timeline *t, const char *name, unsigned leaders)
{
    struct usage_report r;

    assert_int_equal(
        timeline_report(t, &(struct timeline_query){ 0, INT64_MAX, name, leaders }, &r), 0);
    return r;
}

static void expect_web(const struct timeline *t, uint64_t peak_kib, uint64_t cpu_ms,
                       uint64_t restarts)
{
    struct usage_report r = report_of(t, "web", 0);

    assert_int_equal(r.series.count, 1);
    assert_int_equal(r.series.items[0].memory_peak, peak_kib * KIB);
    assert_int_equal(r.series.items[0].cpu_ms, cpu_ms);
    assert_int_equal(r.series.items[0].restarts, restarts);
    fields_deinit(&usage_report_type, &r);
}

static void test_a_peak_of_one_sample_lasts_a_week_and_no_longer(UNUSED void **state)
{
    struct timeline t = { 0 };
    struct usage_report r;
    int64_t now = START;

    for (; now < START + TIMELINE_KEPT_S; now += SLOT) {
        record(&t, 1, now, now == START + 5 * SLOT ? 24100 : 100, 1500, 0);
        assert_int_equal(timeline_age(&t, now, TIMELINE_KEPT_S), 0);
        assert_true(t.frames.count < TIMELINE_FRAMES_MAX);
    }
    r = report_of(&t, "web", 1);
    assert_int_equal(r.series.items[0].peak_at, START * (wall_ns)NS_PER_S);
    assert_int_equal(r.series.items[0].steps.items[0].seconds, HOUR);
    assert_int_equal(r.series.items[0].steps.items[0].memory_peak, 24100 * KIB);
    assert_int_equal(r.series.items[0].steps.items[0].memory_mean, 200 * KIB);
    assert_int_equal(r.series.items[0].milli_cpus, 100);
    fields_deinit(&usage_report_type, &r);
    assert_int_equal(timeline_age(&t, now + HOUR, TIMELINE_KEPT_S), 0);
    expect_web(&t, 100, 1500 * (uint64_t)((TIMELINE_KEPT_S - HOUR) / SLOT), 0);
    fields_deinit(&timeline_type, &t);
}

/* Nodes 0 to 2 are managers, and 0 leads. Each is away for up to ten minutes at a time, and forgets what it has
 * asked. Node 2 has links only to the managers. */
static void test_managers_count_each_sample_once_whatever_they_miss_or_repeat(UNUSED void **state)
{
    enum { NODES = 5, MANAGERS = 3 };

    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct timeline own[NODES] = { 0 }, all[MANAGERS] = { 0 };
        uint64_t asked[MANAGERS][2][NODES] = { 0 }, peak = 0, cpu = 0, restarts = 0;
        int64_t away_until[NODES] = { 0 }, end = START + 5 * HOUR;
        struct prng p;

        prng_init(&p, seed);
        for (int64_t now = START; now < end + HOUR / 4; now += SLOT) {
            uint64_t memory = 0;

            for (uint32_t n = 0; n < NODES && now < end; n++) {
                uint64_t kib = prng_below(&p, 1000000), ms = prng_below(&p, 15000),
                         again = prng_below(&p, 2);

                record(&own[n], n + 1, now, kib, ms, again);
                assert_int_equal(timeline_age(&own[n], now, TIMELINE_OWN_KEPT_S), 0);
                memory += kib;
                cpu += ms;
                restarts += again;
                if (now % (HOUR / 4) == 0 && prng_chance(&p, 0.4))
                    away_until[n] = now + (int64_t)prng_below(&p, 600);
            }
            peak = MAX(peak, memory);
            for (size_t m = 0; m < MANAGERS; m++) {
                assert_int_equal(timeline_age(&all[m], now, TIMELINE_KEPT_S), 0);
                for (size_t n = 0; n < (m == 2 ? MANAGERS : NODES); n++) {
                    if (prng_chance(&p, 0.005))
                        asked[m][0][n] = asked[m][1][n] = 0;
                    if (n != m && (now < away_until[n] || now < away_until[m]))
                        continue;
                    pull(&all[m], &own[n], &asked[m][0][n], now);
                    if (n < MANAGERS && n != m)
                        pull(&all[m], &all[n], &asked[m][1][n], now);
                }
            }
        }
        for (size_t n = 0; n < NODES; n++)
            fields_deinit(&timeline_type, &own[n]);
        for (size_t m = 0; m < MANAGERS; m++) {
            expect_web(&all[m], peak, cpu, restarts);
            fields_deinit(&timeline_type, &all[m]);
        }
    }
}

static void test_the_two_sides_of_a_long_partition_are_added(UNUSED void **state)
{
    struct timeline a = { 0 }, b = { 0 }, fresh = { 0 };
    int64_t now = START;

    for (; now < START + 6 * HOUR; now += SLOT) {
        record(&a, 1, now, 100, 1, 0);
        record(&b, 2, now, 50, 2, 0);
        assert_int_equal(timeline_age(&a, now, TIMELINE_KEPT_S), 0);
        assert_int_equal(timeline_age(&b, now, TIMELINE_KEPT_S), 0);
    }
    pull(&a, &b, &(uint64_t){ 0 }, now);
    pull(&b, &a, &(uint64_t){ 0 }, now);
    pull(&fresh, &b, &(uint64_t){ 0 }, now);
    expect_web(&fresh, 150, 3 * 6 * HOUR / SLOT, 0);
    fields_deinit(&timeline_type, &a);
    fields_deinit(&timeline_type, &b);
    fields_deinit(&timeline_type, &fresh);
}

static void test_a_young_frame_gives_up_no_node_to_one_that_has_more(UNUSED void **state)
{
    struct timeline own = { 0 }, other = { 0 };

    record(&own, 1, START, 1, 0, 0);
    record(&own, 2, START, 2, 0, 0);
    record(&other, 1, START, 1, 0, 0);
    record(&other, 3, START, 4, 0, 0);
    record(&other, 4, START, 8, 0, 0);
    pull(&own, &other, &(uint64_t){ 0 }, START + TIMELINE_OWN_KEPT_S - 1);
    expect_web(&own, 1 + 2, 0, 0);
    pull(&own, &other, &(uint64_t){ 0 }, START + TIMELINE_OWN_KEPT_S);
    expect_web(&own, 1 + 4 + 8, 0, 0);
    fields_deinit(&timeline_type, &own);
    fields_deinit(&timeline_type, &other);
}

static void test_the_smallest_of_too_many_rows_become_one(UNUSED void **state)
{
    struct timeline_rows rows = { 0 };
    struct timeline t = { 0 };
    struct usage_report r;
    uint64_t total = 0;

    for (unsigned i = 1; i <= 1000; i++) {
        char name[32];

        (void)snprintf(name, sizeof(name), "service-%u", i);
        add_row(&rows, name, i, 0, i == 1);
    }
    assert_int_equal(timeline_record(&t, 1, &rows, START), 0);
    r = report_of(&t, NULL, 2);
    assert_in_range(r.series.count, 200, 400);
    assert_string_equal(r.series.items[0].name, TIMELINE_OTHERS);
    assert_string_equal(r.series.items[1].name, "service-1000");
    assert_string_equal(r.series.items[r.series.count - 1].name,
                        "service-1"); /* it has restarted */
    for (size_t i = 0; i < r.series.count; i++) {
        total += r.series.items[i].memory_peak / KIB;
        assert_int_equal(r.series.items[i].steps.count, i < 2 || i == r.series.count - 1);
    }
    assert_int_equal(total, 500500);
    fields_deinit(&usage_report_type, &r);
    fields_deinit(&timeline_rows_type, &rows);
    fields_deinit(&timeline_type, &t);
}

static void test_wrong_clocks_neither_hide_figures_nor_exceed_the_size(UNUSED void **state)
{
    struct timeline_frame room[TIMELINE_PAGE_LEN];
    struct timeline own = { 0 }, t = { 0 }, page;

    record(&own, 1, START + 2 * HOUR, 7, 1, 0);
    page = timeline_page(&own, 0, START + 2 * HOUR, room);
    assert_int_equal(timeline_merge(&t, &page, 0, START), 0);
    assert_int_equal(t.frames.count, 0);
    assert_int_equal(timeline_merge(&t, &page, timeline_shift(&page, START), START), 0);
    assert_int_equal(t.frames.items[0].start, START);
    for (int64_t day = 1; day < 2 * TIMELINE_FRAMES_MAX; day++)
        record(&t, 1, START - day * 24 * HOUR, 7, 1, 0);
    assert_int_equal(t.frames.count, TIMELINE_FRAMES_MAX);
    assert_int_equal(t.frames.items[0].start, START - (2 * TIMELINE_FRAMES_MAX - 1) * 24 * HOUR);
    fields_deinit(&timeline_type, &own);
    fields_deinit(&timeline_type, &t);
}

static void test_a_file_is_read_in_full_whatever_the_clock_was_or_is(UNUSED void **state)
{
    static const int64_t clocks[] = { 0, START + SLOT };
    struct timeline file = { 0 };

    record(&file, 1, START + 4 * TIMELINE_KEPT_S, 5, 1, 0); /* while the clock was wrong */
    record(&file, 1, START, 7, 2, 0);
    for (size_t i = 0; i < ARRAY_LEN(clocks); i++) {
        struct timeline t = { 0 };

        assert_int_equal(timeline_restore(&t, &file, clocks[i]), 0);
        expect_web(&t, 7, 1 + 2, 0);
        fields_deinit(&timeline_type, &t);
    }
    fields_deinit(&timeline_type, &file);
}

static void test_a_node_whose_clock_is_set_back_goes_on_reporting(UNUSED void **state)
{
    struct timeline own = { 0 }, t = { 0 };
    uint64_t asked;

    for (int64_t now = START; now < START + 20 * SLOT; now += SLOT)
        record(&own, 1, now, 5, 1, 0);
    asked = own.change;
    timeline_drop_from(&own, START + SLOT + 1);
    assert_int_equal(own.frames.count, 1);
    record(&own, 1, START + SLOT + 1, 7, 2, 0);
    pull(&t, &own, &asked, START + SLOT + 1);
    expect_web(&t, 7, 2, 0);
    fields_deinit(&timeline_type, &own);
    fields_deinit(&timeline_type, &t);
}

static void test_processor_time_is_that_of_one_slot(UNUSED void **state)
{
    assert_int_equal(timeline_cpu_per_slot(14000, 14 * NS_PER_S), 15000);
    assert_int_equal(timeline_cpu_per_slot(16000, 16 * NS_PER_S), 15000);
    assert_int_equal(timeline_cpu_per_slot(300000, 300 * NS_PER_S), 15000); /* after a stall */
    assert_int_equal(timeline_cpu_per_slot(2000, 2 * NS_PER_S), 2000);      /* after a start */
    assert_int_equal(timeline_cpu_per_slot(7, 0), 7);
}

static void test_a_long_name_finds_the_figures_under_its_beginning(UNUSED void **state)
{
    char name[100] = "";
    struct timeline_rows rows = { 0 };
    struct timeline t = { 0 };
    struct usage_report r;

    memset(name, 'n', sizeof(name) - 1);
    add_row(&rows, name, 7, 0, 0);
    assert_int_equal(timeline_record(&t, 1, &rows, START), 0);
    r = report_of(&t, name, 0);
    assert_int_equal(r.series.count, 1);
    fields_deinit(&usage_report_type, &r);
    fields_deinit(&timeline_rows_type, &rows);
    fields_deinit(&timeline_type, &t);
}

static void test_a_report_written_in_pieces_is_the_same_json(UNUSED void **state)
{
    struct timeline_rows rows = { 0 };
    struct timeline t = { 0 };

    for (unsigned count = 0; count < 3; count++) {
        struct usage_report r = report_of(&t, NULL, 1);
        struct buf whole, pieces;

        buf_init(&whole, MIB);
        buf_init(&pieces, MIB);
        assert_int_equal(fields_to_json_text(&usage_report_type, &r, FIELDS_JSON_PLAIN, &whole), 0);
        assert_int_equal(usage_report_write(&r, &pieces), 0);
        assert_int_equal(pieces.len, whole.len);
        assert_memory_equal(pieces.ptr, whole.ptr, whole.len);
        buf_deinit(&whole);
        buf_deinit(&pieces);
        fields_deinit(&usage_report_type, &r);
        add_row(&rows, count == 0 ? "web" : "db", 7, 1, 0);
        assert_int_equal(timeline_record(&t, 1, &rows, START + count * SLOT), 0);
    }
    fields_deinit(&timeline_rows_type, &rows);
    fields_deinit(&timeline_type, &t);
}

static void test_the_bytes_of_a_file_never_change(UNUSED void **state)
{
    static const uint8_t golden[] = { 0x82, 2, 1,    3,    0x91, 0x86, 1,   0xce, 0x6b, 0x49, 0xd2,
                                      0,    2, 15,   3,    0x91, 9,    4,   1,    5,    0xc4, 19,
                                      0x81, 1, 0x91, 0x86, 2,    0xa3, 'w', 'e',  'b',  4,    1,
                                      5,    7, 6,    7,    7,    8,    8,   2,    6,    1 };
    struct timeline t = { 0 };
    struct buf bytes;

    record(&t, 9, START + 1, 7, 8, 2);
    buf_init(&bytes, KIB);
    assert_int_equal(fields_encode(&timeline_type, &t, &bytes, NULL), 0);
    assert_int_equal(bytes.len, sizeof(golden));
    assert_memory_equal(bytes.ptr, golden, sizeof(golden));
    buf_deinit(&bytes);
    fields_deinit(&timeline_type, &t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_peak_of_one_sample_lasts_a_week_and_no_longer),
        cmocka_unit_test(test_managers_count_each_sample_once_whatever_they_miss_or_repeat),
        cmocka_unit_test(test_the_two_sides_of_a_long_partition_are_added),
        cmocka_unit_test(test_a_young_frame_gives_up_no_node_to_one_that_has_more),
        cmocka_unit_test(test_the_smallest_of_too_many_rows_become_one),
        cmocka_unit_test(test_wrong_clocks_neither_hide_figures_nor_exceed_the_size),
        cmocka_unit_test(test_a_file_is_read_in_full_whatever_the_clock_was_or_is),
        cmocka_unit_test(test_a_node_whose_clock_is_set_back_goes_on_reporting),
        cmocka_unit_test(test_processor_time_is_that_of_one_slot),
        cmocka_unit_test(test_a_long_name_finds_the_figures_under_its_beginning),
        cmocka_unit_test(test_a_report_written_in_pieces_is_the_same_json),
        cmocka_unit_test(test_the_bytes_of_a_file_never_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
