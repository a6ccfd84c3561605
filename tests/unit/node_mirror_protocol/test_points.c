/* When the two copies take points, and what they report to a rewind. */
#include <stdio.h>
#include <stdlib.h>

#include "node/worker/mirror/points/marker.h"
#include "tests/unit/node_mirror_protocol/support_pair.h"

static wall_ns at_second(int64_t second)
{
    return FIRST_TIME + second * (int64_t)NS_PER_S;
}

static int second_of(wall_ns time)
{
    return (int)((time - FIRST_TIME) / (int64_t)NS_PER_S);
}

static void write_marker(wall_ns origin)
{
    uint8_t sector[SECTOR_LEN] = { 0 };

    rewind_marker_write(sector, origin);
    assert_int_not_equal(replica_write(pair.holder.replica, 0, slice_of(sector, sizeof(sector))),
                         0);
    replica_flush(pair.holder.replica);
    pair_settle(&pair.holder);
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
    else if (letter == 'k')
        points->keep = number * (int64_t)NS_PER_S;
    else if (letter == 'c')
        pair.is_cut = number != 0;
    else if (letter == 't')
        pair.set_back = number * (int64_t)NS_PER_S;
    else if (letter == 'b')
        pair_restart(&pair.mirror);
    pair_command();
}

/* A word of the story is a second, a letter, and perhaps a number: w writes, r writes the marker of a rewind with
 * that origin, m asks for a mark at that second, s begins that step of a rewind, k keeps points for so many seconds,
 * c1 cuts the connection and c0 mends it, b reboots the mirror, t sets the clock back by so many seconds,
 * and a full stop only waits. */
static void tell(const char *story)
{
    pair_begin(POINTS_OF_SURVIVOR_NS);
    for (char *end; *story != '\0'; story = end) {
        char letter;

        pair_run_until(1000 * strtoull(story, &end, 10));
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
        { "a mark at a minute", "5w 6m60 61.", "0-5 60-*", NULL },
        { "a mark after a minute", "5w 6m70 65w 71.", "0-5 60-65 70-*", NULL },
        { "a mark of the current point", "6m10 20w", "0-20*", NULL },
        { "a late mark begins after the last write", "15w 20m10", "0-15 15-*", NULL },
        { "a mark of a minute ago was served", "5w 70m10", "0-5 60-", NULL },
        { "a mark is served once", "6m10 20w 30.", "0-20*", NULL },
        { "the clock is set back", "130w 131t100 161.", "0-130 60-", NULL },
        { "points are turned off", "5w 6k0 61.", "", NULL },
        { "old points go", "5w 6k100 70w 121.", "60-70 120-", NULL },
        { "a mirror learns when its point ended", "10c1 20w 30c0 61.", "0-20 60-", NULL },
        { "also after a reboot", "10c1 11b 20w 30c0 61.", "0-20 60-", NULL },
        { "a mirror lacks the points of its absence", "10c1 20w 70w 130c0 131.", "0-20 60-70 120-",
          "0-20 120-" },
        { "a rewind marks its origin", "5w 10s3", "0-5 5-*", NULL },
        { "and takes no other point", "5w 10s3 20w 61.", "0-5 5-20*", NULL },
        { "nor while it writes", "5w 10s3 11s4 20w 61.", "0-5 5-20*", NULL },
        { "its result is a point at once", "10s3 11s4 20w 30s0", "0-20* 20-", NULL },
        { "also if it ends before it writes", "10s3 20w 30s0", "0-20* 20-", NULL },
        { "earlier steps change nothing", "5w 10s1 11s2 12s0 20s2 61.", "0-5 60-", NULL },
        { "no point of a half rewound image", "5r2 61.", "0-5", NULL },
        { "except as the origin of another rewind", "5r2 10s3", "0-5 5-*", NULL },
        { "a marker keeps its origin, and no more", "5w 70r65 71k0 80.", "60-70", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        tell(rows[i].story);
        assert_points(rows[i].rule, &pair.holder, rows[i].points);
        assert_points(rows[i].rule, &pair.mirror, str_or(rows[i].of_mirror, rows[i].points));
    }
}

TEST(test_a_marker_on_disk_keeps_its_origin_after_a_restart)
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
        int target, origin;
        bool has_target, has_origin;
        size_t files; /* that the rewind reads, without the current one */
    } rows[] = {
        { REWIND_NONE, 2, 2, false, false, 0 },     { REWIND_CHECKING, 2, 30, true, false, 2 },
        { REWIND_CHECKING, 65, 2, true, true, 1 },  { REWIND_CHECKING, 30, 125, false, true, 0 },
        { REWIND_STOPPING, 2, 30, true, false, 0 },
    };

    tell("5w 70w 121.");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct pair_file *files = pair.holder.files;
        const size_t lens[] = { 0, files[2].len + files[3].len,
                                files[1].len + files[2].len + files[3].len };
        struct points_status s;

        pair.command.points.step = rows[i].step;
        pair.command.points.target = at_second(rows[i].target);
        pair.command.points.origin = at_second(rows[i].origin);
        pair_command();
        s = HOLDER_STATUS.points;
        assert_int_equal(second_of(s.oldest), 0);
        assert_int_equal(s.current, rows[i].step == REWIND_NONE ? 0 : at_second(120));
        assert_int_equal(s.has_target, rows[i].has_target);
        assert_int_equal(s.has_origin, rows[i].has_origin);
        assert_int_equal(s.rewind_len, lens[rows[i].files]);
    }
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_both_copies_take_the_promised_points, pair_end),
        cmocka_unit_test_teardown(test_a_marker_on_disk_keeps_its_origin_after_a_restart, pair_end),
        cmocka_unit_test_teardown(test_the_status_has_what_a_rewind_needs, pair_end),
        cmocka_unit_test_teardown(test_a_point_is_not_reported_before_it_is_on_disk, pair_end),
        cmocka_unit_test_teardown(test_only_sequential_writes_are_saved_ahead, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
