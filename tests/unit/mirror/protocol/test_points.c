/* When the two copies take points, and what they report to a rewind. */
#include <stdio.h>
#include <stdlib.h>

#include "mirror/points/marker.h"
#include "mirror/points/transfer.h"
#include "tests/unit/mirror/protocol/support_pair.h"

static wall_ns at_second(int64_t second)
{
    return FIRST_TIME + second * (int64_t)NS_PER_S;
}

static int second_of(wall_ns time)
{
    return (int)((time - FIRST_TIME) / (int64_t)NS_PER_S);
}

static void write_marker(wall_ns undo_point)
{
    uint8_t sector[SECTOR_LEN] = { 0 };

    rewind_marker_write(sector, undo_point, /*has_no_undo=*/false);
    assert_int_not_equal(replica_write(pair.holder.replica, 0, slice_of(sector, sizeof(sector))),
                         0);
    replica_flush(pair.holder.replica);
    pair_settle(&pair.holder);
}

static void lose_points(struct side *s)
{
    memset(s->files, 0, sizeof(s->files));
    pair_restart(s);
    pair_disconnect();
    pair_command();
    pair_run(300);
    if (s == &pair.holder)
        mirror_set_begin_epoch(&pair.command.set);
}

static void act(char letter, int64_t number)
{
    struct points_command *points = &pair.command.points;

    if (letter == 'w')
        (void)pair_write(0, 1, (uint8_t)(pair.now / NS_PER_S));
    else if (letter == 'r')
        write_marker(at_second(number));
    else if (letter == 'm')
        points->mark_at = at_second(number);
    else if (letter == 's')
        points->step = (uint32_t)number;
    else if (letter == 'i')
        points->is_replaced = number != 0;
    else if (letter == 'k')
        points->keep = number * (int64_t)NS_PER_S;
    else if (letter == 'c')
        pair.is_cut = number != 0;
    else if (letter == 't')
        pair.set_back = number * (int64_t)NS_PER_S;
    else if (letter == 'v')
        pair.protocol = (unsigned)number;
    else if (letter == 'b')
        pair_restart(&pair.mirror);
    else if (letter == 'l')
        point_log_set_disk_low(pair.mirror.log, number != 0);
    else if (letter == 'n')
        lose_points(&pair.mirror);
    else if (letter == 'N')
        lose_points(&pair.holder);
    pair_command();
}

/* A word of the story is a second, a letter, and perhaps a number: w writes, r writes the marker of a rewind with
 * that undo point, m asks for a mark at that second, s begins that step of a rewind, k keeps points for so many seconds,
 * c1 cuts the connection and c0 mends it, b reboots the mirror, t sets the clock back by so many seconds,
 * i1 begins to install other files and i0 ends that, l1 finds the mirror's disk low and l0 does not,
 * v speaks that version, n and N take the points of the mirror and the holder away, and a full stop only waits. */
static void tell(const char *story)
{
    pair_begin(DAY_OF_POINTS);
    for (char *end; *story != '\0'; story = end) {
        char letter;

        pair_idle(1000 * strtoull(story, &end, 10) - pair.now / NS_PER_MS);
        letter = *end++;
        act(letter, *end == ' ' ? 0 : strtoll(end, &end, 10));
    }
    pair_run(100);
}

/* "60-70*" is a marked point from second 60 to 70, and "60-" a current one. */
static void assert_points(const char *rule, const struct side *s, const char *expected)
{
    const struct point_list *all = point_log_points(s->log);
    char text[256] = "";
    size_t len = 0;

    for (const struct point *p = all->items; p < all->items + all->count; p++) {
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%d-%.0d%s", len == 0 ? "" : " ",
                                second_of(p->since), p->until == 0 ? 0 : second_of(p->until),
                                p->is_marked ? "*" : "");
        assert_true(p->is_confirmed);
    }
    if (strcmp(text, expected) != 0)
        fail_msg("%s: the %s has \"%s\", not \"%s\"", rule, s == &pair.holder ? "holder" : "mirror",
                 text, expected);
}

TEST(test_both_copies_take_the_promised_points)
{
    static const struct {
        const char *rule, *story, *points;
        const char *of_mirror; /* NULL: the same */
    } rows[] = {
        { "an idle volume has one point", "130.", "0-", NULL },
        { "none before the full minute", "5w 59.", "0-5", NULL },
        { "the first full minute after a write", "5w 30w 70w 130.", "0-5 60-70 120-", NULL },
        { "a point lasts until the next write", "5w 130w 181.", "0-5 60-130 180-", NULL },
        { "a mark between minutes", "5w 6m10 9w 20w 61.", "0-5 10-20* 60-", NULL },
        { "a mark at a minute", "5w 50m60 61.", "0-5 60-*", NULL },
        { "a mark after a minute", "5w 58m70 65w 71.", "0-5 60-65 70-*", NULL },
        { "a mark of the current point", "6m10 20w", "0-20*", NULL },
        { "a late mark begins after the last write", "15w 20m10", "0-15 15-*", NULL },
        { "a holder whose clock is ahead serves a mark", "5w 70m10", "0-5 60-*", NULL },
        { "one whose clock is behind waits for 15 s", "5w 6m3600 20w 22w", "0-5 21-22*", NULL },
        { "a mark is served once", "6m10 20w 30.", "0-20*", NULL },
        { "a short step of the clock is ignored", "100t-3600 101w 110t0 121.", "0-101 120-", NULL },
        { "also one back", "100t90 101w 110t0 121.", "0-101 120-", NULL },
        { "a step is followed after five minutes", "400t100 699. 701.", "0-700 600-", NULL },
        { "or after the time that the copy had run", "10t-100 21.", "0-20 120-", NULL },
        { "points get their right time when it is taken back", "10t-120 25w 61w 70t0 71.",
          "0-20 20-25 60-61 70-", NULL },
        { "no step is followed during a rewind", "9s1 10t-100 30.", "0-", NULL },
        { "each rewind has its undo point", "10s3 11w 12s0 13w 14s3", "0-11* 11-13 13-*", NULL },
        { "a catch-up adds no point to a rewind", "10s3 11c1 20w 30c0 31.", "0-20*", NULL },
        { "a mark waits for a rewind", "5w 6s4 7m10 81s0", "0-5 5-*", NULL },
        { "for a minute after its 15 s", "5w 6s4 7m10 83s0", "0-5 5-", NULL },
        { "protocol 2 has no points", "1v2 2c1 6w 9c0 61.", "0-6 60-", "0-" },
        { "points are turned off", "5w 6k0 61.", "", NULL },
        { "old points go", "5w 6k60 70w 121.", "60-70 120-", NULL },
        { "a mirror learns when its point ended", "10c1 20w 30c0 61.", "0-20 20-", NULL },
        { "also after a reboot", "10c1 11b 20w 30c0 61.", "0-20 20-", NULL },
        { "it fetches the points of its absence", "10c1 20w 70w 130w 190c0 192.",
          "0-20 60-70 120-130 180-", NULL },
        { "with their marks", "10c1 20w 21m25 30w 70c0 72.", "0-20 25-30* 60-", NULL },
        { "not from a holder of 0.14.0", "9v3 10c1 20w 70w 130c0 132.", "0-20 60-70 120-",
          "0-20 120-" },
        { "a new mirror gets all points", "5w 70w 130n 133.", "0-5 60-70 120-", NULL },
        { "so does a holder", "5w 70w 130N 135.", "0-5 60-70 120-120 130-", NULL },
        { "a low disk makes a gap", "5w 70w 130l1 150.", "0-5 60-70 120-", "0-5 120-" },
        { "which is filled again", "5w 70w 130l1 131l0 150.", "0-5 60-70 120-", NULL },
        { "also after a reboot", "5w 70w 130l1 131b 150.", "0-5 60-70 120-", NULL },
        { "then it costs the oldest point", "5w 70w 130l1 131l1 132l1 150.", "0-5 60-70 120-",
          "120-" },
        { "which a reboot does not forget", "5w 70w 130l1 131l1 132l1 133b 150.", "0-5 60-70 120-",
          NULL },
        { "a rewind marks its undo point", "5w 10s3", "0-5 5-*", NULL },
        { "and takes no other point", "5w 10s3 20w 61.", "0-5 5-20*", NULL },
        { "nor while it writes", "5w 10s3 11s4 20w 61.", "0-5 5-20*", NULL },
        { "its result is a point at once", "10s3 11s4 20w 30s0", "0-20* 20-", NULL },
        { "also if it ends before it writes", "10s3 20w 30s0", "0-20* 20-", NULL },
        { "earlier steps change nothing", "5w 10s1 11s2 12s0 20s2 61.", "0-5 60-", NULL },
        { "no point of a half restored image", "5i1 6w 61.", "0-6", NULL },
        { "the restored one is a point at once", "5i1 6w 70w 80i0", "0-6 70-", NULL },
        { "no point of a half rewound image", "5r2 61.", "0-5", NULL },
        { "except as the undo point of another rewind", "5r2 10s3", "0-5 5-*", NULL },
        { "a marker keeps its undo point, and no more", "5w 70r65 71k0 80.", "60-70", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        tell(rows[i].story);
        assert_points(rows[i].rule, &pair.holder, rows[i].points);
        assert_points(rows[i].rule, &pair.mirror, str_or(rows[i].of_mirror, rows[i].points));
    }
}

TEST(test_a_marker_on_disk_keeps_its_undo_point_after_a_restart)
{
    tell("5r2 6k0");
    pair_restart(&pair.mirror);
    pair_command();
    pair_run(5000);
    assert_points("a restart", &pair.mirror, "0-5");
}

TEST(test_the_status_has_what_a_rewind_needs)
{
    static const struct {
        enum rewind_step step;
        int target, undo_point;
        bool has_target, has_undo_point;
        size_t files; /* that the rewind reads, without the current one */
    } rows[] = {
        { REWIND_NONE, 2, 2, false, false, 0 },     { REWIND_CHECKING, 2, 30, true, false, 2 },
        { REWIND_CHECKING, 65, 2, true, true, 1 },  { REWIND_CHECKING, 30, 125, false, true, 0 },
        { REWIND_STOPPING, 2, 30, true, false, 0 },
    };

    tell("5w 70w 121.");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct pair_file *files = pair.holder.files + GAP_LEN;
        const size_t lens[] = { 0, files[2].len + files[3].len,
                                files[1].len + files[2].len + files[3].len };
        struct points_status s;

        pair.command.points.step = rows[i].step;
        pair.command.points.target = at_second(rows[i].target);
        pair.command.points.undo_point = at_second(rows[i].undo_point);
        pair_command();
        s = HOLDER_STATUS.points;
        assert_int_equal(second_of(s.oldest), 0);
        assert_int_equal(s.current, rows[i].step == REWIND_NONE ? 0 : at_second(120));
        assert_int_equal(s.has_target, rows[i].has_target);
        assert_int_equal(s.has_undo_point, rows[i].has_undo_point);
        assert_int_equal(s.rewind_len, lens[rows[i].files]);
    }
}

TEST(test_a_mark_is_reported_with_the_holders_time_once_it_is_on_disk)
{
    static const struct {
        const char *story;
        int asked, time;
    } rows[] = {
        { "5w 6m10 11.", 10, 10 },
        { "6m10 11.", 10, 10 },
        { "15w 20m10 21.", 10, 15 },
        { "5w 6m3600 22.", 3600, 21 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        tell(rows[i].story);
        assert_true(HOLDER_STATUS.points.confirms_marks);
        assert_int_equal(HOLDER_STATUS.points.mark_served, at_second(rows[i].asked));
        assert_int_equal(second_of(HOLDER_STATUS.points.mark_time), rows[i].time);
        assert_true(points_find(point_log_points(pair.holder.log), HOLDER_STATUS.points.mark_time)
                        ->is_marked);
    }
    tell("5w 6m10");
    pair.holder.hangs = true;
    pair_run_until(11000);
    assert_int_equal(HOLDER_STATUS.points.mark_served, 0);
}

static void assert_same_records(wall_ns time)
{
    const struct point *own = points_find(point_log_points(pair.holder.log), time),
                       *other = points_find(point_log_points(pair.mirror.log), time);
    uint8_t buffers[2][POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * SECTOR_LEN];
    struct point_reader a = { .store = pair_store(&pair.holder), .buffer = buffers[0] },
                        b = { .store = pair_store(&pair.mirror), .buffer = buffers[1] };
    struct point_record x, y;

    assert_true(own != NULL && other != NULL);
    assert_int_equal(point_reader_start(&a, own->number) | point_reader_start(&b, other->number),
                     0);
    assert_int_equal(point_reader_next(&a, &x), 1);
    assert_int_equal(point_reader_next(&b, &y), 1);
    assert_memory_equal(x.data, y.data, SECTOR_LEN);
}

TEST(test_a_comparison_repairs_the_points_of_either_copy)
{
    for (int i = 0; i < 4; i++) {
        struct side *s = i % 2 == 0 ? &pair.holder : &pair.mirror;
        const struct point *p;

        tell("5w 70w 130w");
        p = points_find(point_log_points(s->log), at_second(i < 2 ? 60 : 120));
        s->files[p->number].bytes[p->len - 1] ^= 1;
        pair.command.comparison = 1;
        pair.command.is_comparison_urgent = true;
        pair_command();
        while (HOLDER_STATUS.comparison == 0 && pair.now < 150 * NS_PER_S)
            pair_run(TICK_MS);
        assert_int_equal(HOLDER_STATUS.comparison, 1);
        assert_int_equal(HOLDER_STATUS.points.damaged, 1);
        assert_points("a repair", s, "0-5 60-70 120-130 130-");
        assert_same_records(at_second(i < 2 ? 60 : 120));
    }
}

TEST(test_a_copy_says_that_it_lacks_points_until_it_has_them)
{
    tell("5w 70w 130.");
    assert_false(HOLDER_STATUS.points.lacks_past || MIRROR_STATUS.points.lacks_past);
    act('n', 0);
    while (MIRROR_STATUS.points.lacks_past && pair.now < 150 * NS_PER_S)
        pair_run(TICK_MS);
    assert_points("it no longer lacks any", &pair.mirror, "0-5 60-70 120-");
}

TEST(test_a_point_is_not_reported_before_it_is_on_disk)
{
    tell("5w 6k0 7.");
    pair.holder.hangs = true;
    act('k', 3600);
    act('s', REWIND_MARKING);
    pair_run(100);
    assert_int_equal(HOLDER_STATUS.points.oldest | HOLDER_STATUS.points.current, 0);
    pair.holder.hangs = false;
    pair_run(100);
    assert_int_equal(second_of(HOLDER_STATUS.points.oldest), 5);
    assert_int_equal(second_of(HOLDER_STATUS.points.current), 5);
}

/* A commit that needs a new record costs a second sync. */
TEST(test_only_sequential_writes_are_saved_ahead)
{
    static const struct {
        int stride;
        size_t streams, syncs, saved_sectors;
    } rows[] = {
        { 1, 1, 4, 15 }, { 1, 2, 8, 30 }, { 2, 1, 12, 12 }, { -1, 1, 12, 12 }, { 0, 1, 1, 1 }
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        tell("1.");
        (void)pair_write(0, 128, 9);
        pair_run_until(61000);
        pair.holder.costs.files_syncs = 0;
        for (int n = 0; n < 12; n++) {
            for (size_t stream = 0; stream < rows[i].streams; stream++) {
                (void)pair_write((size_t)(12 + n * rows[i].stride) + 26 * stream, 1, 1);
                pair_run(30);
            }
        }
        assert_int_equal(pair.holder.costs.files_syncs, rows[i].syncs);
        assert_int_equal(64 - __builtin_popcountll(point_log_unsaved(pair.holder.log, 0, 64)),
                         rows[i].saved_sectors);
    }
}

TEST(test_each_blank_sector_that_gets_data_is_counted_once)
{
    static const struct {
        size_t sector, count;
        uint8_t byte;
        size_t added; /* so far */
    } writes[] = { { 9, 1, 7, 0 },  { 10, 1, 7, 1 }, { 11, 1, 7, 2 }, { 11, 1, 8, 2 },
                   { 12, 1, 0, 2 }, { 11, 2, 7, 3 }, { 60, 8, 7, 11 } };

    tell("1.");
    (void)pair_write(9, 1, 1);
    pair_run_until(61000);
    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        (void)pair_write(writes[i].sector, writes[i].count, writes[i].byte);
        pair_run(100);
        assert_int_equal(point_log_points(pair.holder.log)->items[1].added,
                         writes[i].added * SECTOR_LEN);
    }
}

TEST(test_a_mirror_that_has_the_present_point_has_missed_none)
{
    tell("5w 70w 130.");
    assert_false(point_log_was_absent(pair.mirror.log));
    assert_int_equal(point_log_current(pair.mirror.log)->number,
                     point_log_points(pair.mirror.log)->items[1].number + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_both_copies_take_the_promised_points, pair_end),
        cmocka_unit_test_teardown(test_a_marker_on_disk_keeps_its_undo_point_after_a_restart,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_status_has_what_a_rewind_needs, pair_end),
        cmocka_unit_test_teardown(test_a_mark_is_reported_with_the_holders_time_once_it_is_on_disk,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_comparison_repairs_the_points_of_either_copy, pair_end),
        cmocka_unit_test_teardown(test_a_copy_says_that_it_lacks_points_until_it_has_them,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_point_is_not_reported_before_it_is_on_disk, pair_end),
        cmocka_unit_test_teardown(test_only_sequential_writes_are_saved_ahead, pair_end),
        cmocka_unit_test_teardown(test_each_blank_sector_that_gets_data_is_counted_once, pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_has_the_present_point_has_missed_none,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
