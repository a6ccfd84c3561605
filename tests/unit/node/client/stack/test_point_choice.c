/* Which moment of a stack a time stands for, what the list shows, and which volumes an undo changes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/client/stack/plan/point_rows.h"
#include "node/client/stack/plan/rewind_rules.h"
#include "tests/support/unit.h"

#define MS ((wall_ns)NS_PER_MS)

static wall_ns take_time(char **at)
{
    return (wall_ns)(strtod(*at, at) * 1000 + 0.5) * MS;
}

/* A story has words, with times in seconds. A bar begins the next volume.
 *   10-20   10-   10-20*   10-20:5    a point; a current one; a marked one; one before 5 changed bytes
 *   d10  d10=12  d10!                 the mark of a deploy; whose point has another time; that was missed
 *   d10=12L                           that of a deploy, whose point was late
 *   w10=8>14   w10=8  o10             that of a rewind and its end; as 0.15.0 has it; of another volume's
 *   r10>14  r10>                      that of a restore; of one that goes on
 *   c10                               when the volume was created */
static struct pasts tell(const char *story)
{
    static struct point_span spans[3][8];
    static struct point_mark marks[3][4];
    static struct volume_past volumes[3];
    struct volume_past *v = volumes;
    char text[256], *at = text;

    (void)snprintf(text, sizeof(text), "%s", story);
    for (size_t i = 0; i < ARRAY_LEN(volumes); i++)
        volumes[i] = (struct volume_past){ .spans = { .spans.items = spans[i], .now = 900000 * MS },
                                           .points.marks.items = marks[i] };
    while (*(at += strspn(at, " ")) != '\0') {
        const char letter = *at;

        at += letter > '9';
        if (letter == '|') {
            v++;
        } else if (letter == 'c') {
            v->created_at = take_time(&at);
        } else if (letter > '9') {
            struct point_mark *m = &v->points.marks.items[v->points.marks.count++];

            *m = (struct point_mark){ .time = take_time(&at),
                                      .cause = letter == 'd'   ? MARK_DEPLOY
                                               : letter == 'r' ? MARK_RESTORE
                                                               : MARK_REWIND,
                                      .is_for_other = letter == 'o' };
            m->state = *at == '!' ? MARK_MISSED : MARK_TAKEN;
            at += *at == '!';
            if (*at == '=' && at++)
                m->holder_time = take_time(&at);
            m->is_late = *at == 'L';
            at += m->is_late;
            if (*at == '>' && at++) {
                m->is_replacing = *at == ' ' || *at == '\0';
                m->replaced_at = m->is_replacing ? 0 : take_time(&at);
            }
        } else {
            struct point_span *s = &v->spans.spans.items[v->spans.spans.count++];

            *s = (struct point_span){ .since = take_time(&at) };
            at++;
            s->until = *at >= '0' && *at <= '9' ? take_time(&at) : 0;
            s->is_marked = *at == '*';
            at += *at == '*';
            s->changed = *at == ':' ? strtoull(at + 1, &at, 10) : 0;
        }
    }
    return (struct pasts){ volumes, (size_t)(v - volumes) + 1 };
}

static double seconds(wall_ns time)
{
    return (double)time / 1e9;
}

TEST(test_a_time_stands_for_a_moment_that_all_volumes_had)
{
#define GAPS     "10-20 40-45 60- | 15-30 50-55 70-"
#define REWOUND  "8-10.5 11-21 w10=8>20 | 9-15 18-22 w10=9>20"
#define RESTORED "5-11 60-60.1 70-75 r10>71 | 5-"
    static const struct {
        const char *why, *story;
        int asked_ms;
        const char
            *expected; /* the moment and its name, or the volume that lacks the marked point */
    } rows[] = {
        { "all have it", GAPS, 70000, "70 70" },
        { "it steps back over the gaps of all", GAPS, 69000, "20 20" },
        { "to the first common time", GAPS, 15000, "15 15" },
        { "and no further", GAPS, 14000, "none" },
        { "the future is the present", GAPS, 999000, "900 900" },
        { "a younger volume does not count", "10-20 | c30 30-", 15000, "15 15" },
        { "unless all are", "c30 10- | c30 30-", 15000, "none" },

        { "within a rewind", REWOUND, 12000, "10 10" },
        { "also when all are written", REWOUND, 19000, "10 10" },
        { "after it", REWOUND, 20000, "20 20" },
        { "a rewind by 0.15.0", "8-10.5 11-21 w10=8 | 9-15 18-22 w10=9", 12000, "10.5 10" },
        { "its result", "8-10.5 11-21 w10=8 | 9-15 18-22 w10=9", 19000, "19 19" },
        { "holders whose clocks are ahead", "38-41 42-51 w10=38>20 | 39-45 48-52 w10=39>20", 43000,
          "41 41" },
        { "a volume that was not rewound", "8-10.5 11- w10=8>20 | 5-40 o10", 30000, "30 30" },
        { "within a restore", RESTORED, 60000, "10 10" },
        { "after it", RESTORED, 72000, "72 72" },
        { "while it goes on", "5-11 60- r10>", 80000, "10 10" },
        { "a restore without its point", "5-7 60-61 r10!>71", 60000, "7 7" },
        { "a deploy within it has no point", "5-11 60-61 r10>71 d60!", 60000, "lacking 0" },

        { "a mark", "10-11 d10 | 5- d10", 10000, "10 10" },
        { "that a volume has missed", "10-11 d10 | 1-2 d10!", 10000, "lacking 1" },
        { "or was not asked for", "1-11 d10 | 1-2", 10000, "lacking 1" },
        { "or has lost", "1-11 d10=30", 10000, "lacking 0" },
        { "also by its name", "1-11 d9.5 | 1-2", 10000, "lacking 1" },
        { "a later time passes it", "1-11 d10 | 1-2", 11000, "2 2" },
        { "a holder whose clock is ahead", "1-2 10-11 d10 | 1-2 25-26 d10=25", 10000, "10 10" },
        { "which a later time finds too", "1-2 10-11 d10 | 1-2 25-26 d10=25", 30000, "10 10" },
        { "a late point", "1-2 10-11 d10 | 1-2 25-26 d10=25L", 10000, "late 1" },
        { "which a later time passes", "1-2 10-11 d10 | 1-2 25-26 d10=25L", 30000, "2 2" },
        { "two late points", "13-14 d10=13L | 11-12 d10=11L", 10000, "late 0" },
        { "that have a time in common", "12-14 d10=12L | 11-12 d10=11L", 10000, "10 10" },
        { "a late point beside an idle volume", "10- d10 | 25-26 d10=25L", 10000, "10 10" },
        { "or alone", "25-26 d10=25L", 10000, "10 10" },
        { "during another's rewind", "8-10.5 11- w10=8>20 | 12-13 o10=12L", 10000, "10 10" },
        { "after that rewind", "8-10.5 11- w10=8>20 | 22-23 o10=22L", 10000, "late 1" },
        { "before another's restore", "5-11 r10>71 | 12-13 d10=12L", 10000, "late 1" },

        { "a name is the second before", "60-60.2 | 60-60.3", 70000, "60.2 60" },
        { "or after", "60.1-60.2", 70000, "60.2 61" },
        { "as for a mark", "5-9.6 d9.5", 9500, "9.5 10" },
        { "that selects it", "1-2 50- d9.5=50", 10000, "9.5 10" },
        { "but not past a later point", "5-9.6 10- d9.5", 10000, "10 10" },
        { "then the one before names it", "5-9.6 10- d9.5", 9500, "9.5 9" },
        { "or only its decimals", "9.5-9.6 10- d9.5", 9500, "9.5 9.5" },
        { "a quick rewind keeps its name", "9.1-9.3 9.4-9.9 w9.2=9.1>9.6", 10000, "9.2 10" },
        { "and its result gets the next", "9.1-9.3 9.4-9.9 w9.2=9.1>9.6", 30000, "9.9 11" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct pasts all = tell(rows[i].story);
        const struct point_choice c = pasts_choose(&all, rows[i].asked_ms * MS);
        char text[64] = "none";

        if (c.lacking != NULL)
            (void)snprintf(text, sizeof(text), "lacking %td", c.lacking - all.items);
        if (c.late != NULL)
            (void)snprintf(text, sizeof(text), "late %td", c.late - all.items);
        if (c.time != 0)
            (void)snprintf(text, sizeof(text), "%g %g", seconds(c.time),
                           seconds(pasts_name(&all, c.time)));
        if (strcmp(text, rows[i].expected) != 0)
            fail_msg("%s: \"%s\", not \"%s\"", rows[i].why, text, rows[i].expected);
    }
}

TEST(test_a_list_has_only_moments_and_gives_each_change_to_the_last_one_before_it)
{
    /* A row is NAME:CHANGED/VOLUME, then m if it has a mark, and ? if its cause is unknown. */
    static const char *const rows[][2] = {
        { "d1", "" },
        { "1-:5 d1", "1:5/0m " },
        { "1-2:5 d2", "2:5/0m " },
        { "3-:5 d1=3", "1:5/0m " },
        /* The oldest time has a row if it is a minute before the next. */
        { "60-120:5", "60:0/0 120:5/0 " },
        { "60.001-120:5", "120:5/0 " },
        { "1-2:1 3-120:5", "1:1/0 120:5/0 " },
        { "1-61*:5 d1 d70", "1:0/0m 60:5/0 " },
        /* Volumes share a row. */
        { "1-:1 | 1-:5 | 1-:3", "1:9/1 " },
        { "1-:2 | 1-:2", "1:4/0 " },
        { "1- | 1-* | 1-", "1:0/0? " },
        /* What only some volumes have is not listed. */
        { "1.2-:1 | 2-60:2", "60:2/1 " },
        { "1-2:1 10-11:4 d10 | 1-2:2", "1:7/0 " },
        { "1-2 10-11 d10 | c5 10-11 d10", "1:0/0 10:0/0m " },
        { REWOUND, "10:0/0m " },
        { RESTORED, "5:0/1 10:0/0m " },
        { "10-130:1 150.2-151*:50 180-180.1:2 239.5-239.6*:3 240- d5 d150.2 d200.3 | 120-185*:7 "
          "d150.2=125",
          "120:1/0 151:50/0m 180:12/1 " },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct pasts all = tell(rows[i][0]);
        struct point_rows list;
        char text[256] = "";

        assert_int_equal(point_rows_make(&all, &list), 0);
        for (const struct point_row *r = list.items; r < list.items + list.count; r++)
            (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%g:%d/%zu%s ",
                           seconds(r->name), (int)r->changed, r->volume,
                           r->mark != NULL ? "m"
                           : r->is_marked  ? "?"
                                           : "");
        free(list.items);
        if (strcmp(text, rows[i][1]) != 0)
            fail_msg("%s: \"%s\", not \"%s\"", rows[i][0], text, rows[i][1]);
    }
}

#define GOOD(name, time) .rewind = { .id = { name }, .since = time }, .undo_to = 1
#define FAILED           .rewind = { .id = { "f" }, .since = 9, .error = error }

TEST(test_an_undo_changes_only_the_volumes_of_the_last_successful_rewind)
{
    static char error[] = "full";
    static const struct {
        const char *why;
        struct volume_points volumes[2];
        const char *chosen; /* y or n for each volume, or ? if its rewind is forgotten */
    } rows[] = {
        { "rewound together", { { GOOD("a", 5) }, { GOOD("a", 5) } }, "yy" },
        { "one after the other", { { GOOD("b", 7) }, { GOOD("a", 5) } }, "yn" },
        { "apart, at the same time", { { GOOD("b", 5) }, { GOOD("a", 5) } }, "yn" },
        { "one was never rewound", { { 0 }, { GOOD("a", 5) } }, "ny" },
        { "neither was", { { 0 }, { FAILED } }, "yy" },
        { "a failure changes nothing",
          { { FAILED, .undo_to = 1, .earlier_rewind = { { "a" }, 5 } }, { GOOD("a", 5) } },
          "yy" },
        { "nor does it bring a volume in",
          { { FAILED, .undo_to = 1, .earlier_rewind = { { "b" }, 3 } }, { GOOD("a", 5) } },
          "ny" },
        { "an older leader forgets", { { FAILED, .undo_to = 1 }, { GOOD("a", 5) } }, "?y" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume_past volumes[] = { { .points = rows[i].volumes[0] },
                                         { .points = rows[i].volumes[1] } };

        for (size_t k = 0; k < ARRAY_LEN(volumes); k++)
            if (rows[i].chosen[k] != (undo_is_forgotten(&volumes[k].points)             ? '?'
                                      : undo_includes(&(struct pasts){ volumes, 2 }, k) ? 'y'
                                                                                        : 'n'))
                fail_msg("%s: volume %zu", rows[i].why, k);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_time_stands_for_a_moment_that_all_volumes_had),
        cmocka_unit_test(
            test_a_list_has_only_moments_and_gives_each_change_to_the_last_one_before_it),
        cmocka_unit_test(test_an_undo_changes_only_the_volumes_of_the_last_successful_rewind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
