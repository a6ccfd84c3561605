/* Which points the undo log keeps. The simulator checks that an offered point is right; these tests check that a
 * promised point is still offered. */
#include "tests/unit/mirror/points/support_log.h"

TEST(test_thinning_follows_the_guide)
{
    static const struct {
        const char *rule, *history;
        int64_t now;
        unsigned percent_used;
        const char *kept;
    } rows[] = {
        { "one in ten minutes", "0 1 9 10 11 20 90+ 91.", 91, 100, "0 10 20 90 91" },
        { "half of the space is free", "0 1 9 10 11 20 90+ 91.", 91, 50, "0 1 9 10 11 20 90 91" },
        { "a little less is free", "0 1 10 90+ 91.", 91, 51, "0 10 90 91" },
        { "a marked point stays", "0 1 3* 4 10 90+ 91.", 91, 100, "0 3* 10 90 91" },
        { "also after six hours", "0 10 13* 20 60 500+ 501.", 501, 100, "0 13* 60 500 501" },
        { "a span covers the round time", "0 1 8-12 13 18-20 90+ 91.", 91, 100, "0 8 18 90 91" },
        { "the oldest point stays", "3 4 10 90+ 91.", 91, 100, "3 10 90 91" },
        { "the last hour is whole", "0 1 10 11 20 69+ 70.", 70, 100, "0 1 10 11 20 69 70" },
        { "a minute later", "0 1 10 11 20 69+ 70.", 71, 100, "0 10 11 20 69 70" },
        { "the last six hours", "0 10 50 60 419+ 420.", 420, 100, "0 10 50 60 419 420" },
        { "then one in an hour", "0 10 50 60 61 70 419+ 420.", 421, 100, "0 60 70 419 420" },
        { "a large point is merged", "0 1+ 2 10 90+ 91.", 91, 100, "0 10 90 91" },
        { "the newest point ends no run", "0 1+ 10.", 91, 100, "0 1 10" },
        { "half of the list is free", "0 1 2 3 4 5 6 7 8 9 10 91 92 93 94 95.", 95, 1,
          "0 1 2 3 4 5 6 7 8 9 10 91 92 93 94 95" },
        { "less of it is free", "0 1 2 3 4 5 6 7 8 9 10 91 92 93 94 95 96.", 96, 1,
          "0 2 3 4 5 6 7 8 9 10 91 92 93 94 95 96" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through(rows[i].history);
        set_policy((struct point_policy){ .keep = FOREVER,
                                          .budget = used() * 100 / rows[i].percent_used });
        settle(rows[i].now);
        assert_offers(rows[i].rule, rows[i].kept);
        reopen(true);
        assert_offers(rows[i].rule, rows[i].kept);
    }
}

TEST(test_the_oldest_points_go_for_age_and_space)
{
    enum { ALL = 4 * POINT_LEN + POINT_HEADER_LEN, NO_PIN = -1 };
    static const struct {
        const char *rule;
        int64_t keep_minutes, pin;
        uint64_t budget;
        bool is_disk_low;
        const char *kept;
    } rows[] = {
        { "all fit", 20, NO_PIN, ALL, false, "0 1 5 10 12" },
        { "merging cannot make them fit", 20, NO_PIN, 2 * POINT_LEN + POINT_HEADER_LEN, false,
          "5 10 12" },
        { "the current point takes no space", 20, NO_PIN, 1, false, "12" },
        { "it stands for the time until the next", 16, NO_PIN, ALL, false, "1 5 10 12" },
        { "a minute older", 15, NO_PIN, ALL, false, "5 10 12" },
        { "the current point does not age", 1, NO_PIN, ALL, false, "12" },
        { "points are turned off", 0, NO_PIN, ALL, false, "" },
        { "a pin beats age", 1, 4, ALL, false, "1 5 10 12" },
        { "the budget waits for a pin", 20, 5, 1, false, "0 1 5 10 12" },
        { "a low disk does not", 20, 5, 1, true, "5 10 12" },
        { "a low disk gets an eighth", 20, NO_PIN, ALL, true, "0 10 12" },
        { "a low disk does not raise the budget", 20, NO_PIN, ALL / 2, true, "5 12" },
        { "a pin beats a low disk", 20, 0, ALL, true, "0 1 5 10 12" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through("0 1-4 5 10 12.");
        set_policy(
            (struct point_policy){ .keep = rows[i].keep_minutes * MINUTE,
                                   .budget = rows[i].budget,
                                   .pin = rows[i].pin == NO_PIN ? 0 : time_of(rows[i].pin) });
        if (rows[i].is_disk_low)
            point_log_set_disk_low(copy.log, true);
        settle(20);
        assert_offers(rows[i].rule, rows[i].kept);
    }
}

/* A point that is followed by a write to all sectors has `BIG` bytes. */
TEST(test_pressure_costs_resolution_before_reach)
{
    enum { BIG = POINT_LEN + (SECTORS - 1) * SECTOR_LEN, EIGHT = POINT_LEN + 7 * SECTOR_LEN };
    static const struct {
        const char *rule, *history;
        uint64_t budget;
        const char *kept;
    } rows[] = {
        { "a burst is merged, and the point before it stays", "1 2 3+ 4+ 5+ 6 7.", BIG * 3 / 2,
          "1 2 3 6 7" },
        { "only as far as needed", "1 2 3+ 4+ 5+ 6 7.", BIG * 5 / 2, "1 2 3 5 6 7" },
        { "also if it nearly fills the budget", "1 2 3+ 4+ 5+ 6 7.", BIG + 5 * POINT_LEN,
          "1 2 3 6 7" },
        { "a migration keeps its deploy's point", "1* 2j+ 3j+ 4j+ 5.", BIG * 3 / 2, "1* 2* 5" },
        { "if need be, nothing else", "1* 2j+ 3j+ 4j+ 5.", BIG + POINT_LEN, "1* 5" },
        { "a job's point outlasts a minute's", "1+ 2j+ 3+ 4.", BIG * 5 / 2, "1 2* 4" },
        { "a round time outlasts another", "8+ 9+ 10+ 11.", BIG * 5 / 2, "8 10 11" },
        { "an old point goes before a young one", "1+ 2+ 3 7+ 8+ 9 11.", BIG * 7 / 2,
          "1 3 7 8 9 11" },
        { "the last deploys are not merged away", "1+ 2*+ 3+ 4*+ 5+ 6.", BIG * 9 / 2,
          "1 2* 4* 5 6" },
        { "they outlast the oldest point", "1+ 2*+ 3+ 4*+ 5+ 6.", BIG * 5 / 2, "2* 4* 6" },
        { "only five are the last", "1*+ 2*+ 3* 4* 5* 6* 7* 8.", BIG * 3 / 2,
          "1* 3* 4* 5* 6* 7* 8" },
        { "a rewind costs no earlier point", "1 2+ 3r+ 4r+ 5.", BIG * 3 / 2, "1 2 3* 4* 5" },
        { "nothing is merged in vain", "1n 2n 3n 4n 5n 6n 7.", EIGHT * 9 / 2, "3 4 5 6 7" },
        { "the open file will be merged", "1+ 2+", BIG * 3 / 2, "1 2" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through(rows[i].history);
        set_policy((struct point_policy){ .keep = FOREVER, .budget = rows[i].budget });
        settle(12);
        assert_offers(rows[i].rule, rows[i].kept);
    }
}

TEST(test_the_reach_is_predicted_from_the_rate)
{
    enum {
        EIGHT = POINT_RECORD_HEAD_LEN + 8 * SECTOR_LEN,
        FOUR_POINTS = 4 * EIGHT + POINT_HEADER_LEN
    };
    static const struct {
        const char *history;
        int64_t now, keep;
        uint64_t budget;
        int64_t reach;
    } rows[] = {
        { "0n 2n 4n 6n 8.", 8, 100, MIB, 0 }, /* too early */
        { "0n 5n 10n 15n 20.", 20, 100, MIB, 100 },
        { "0n 5n 10n 15n 20.", 20, 100, 2 * FOUR_POINTS, 30 },
        { "0n 5n 10n 15n 20.", 20, 25, 2 * FOUR_POINTS, 25 },
        { "0 5 10 15 20 25 30 35 40.", 40, 100, 2 * FOUR_POINTS / 3,
          100 }, /* the same sectors again and again */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct point_summary s;

        live_through(rows[i].history);
        set_policy(
            (struct point_policy){ .keep = rows[i].keep * MINUTE, .budget = rows[i].budget });
        settle(rows[i].now);
        s = point_log_summary(copy.log);
        assert_int_equal(s.used, used());
        assert_int_equal(s.reach, rows[i].reach * MINUTE);
        assert_int_equal(s.needed > rows[i].budget,
                         rows[i].reach != 0 && rows[i].reach < rows[i].keep);
    }
}

TEST(test_no_step_of_a_clock_makes_a_point_expire)
{
    live_through("0 1 3000! 3001.");
    set_policy((struct point_policy){ .keep = 10 * MINUTE, .budget = MIB });
    settle(3008);
    assert_offers("a step forward", "0 1 3000 3001");
    settle(3011);
    assert_offers("they still age", "3001");

    live_through("0 1.");
    reopen(true);
    set_policy((struct point_policy){ .keep = 10 * MINUTE, .budget = MIB });
    settle(3000);
    assert_int_equal(overwrite(3000, 0, 1), 0);
    take(3001);
    assert_offers("a restart with a wrong clock", "0 1 3001");
}

TEST(test_a_time_that_came_twice_means_the_later)
{
    static const struct {
        const char *history, *offered;
        int64_t minute;
        uint64_t number; /* 0: none */
    } rows[] = {
        { "0-60 2 3.", "0-1 2-2 3-", 1, 1 }, /* 0.14.0 ended a point by a wrong clock */
        { "0-60 2 4.", "0-1 2-2 4-", 3, 0 },
        { "0 61 62 3! 4.", "0-0 3-3 4-", 61, 5 },
        { "50 51 0! 53! 54.", "50-50 51-51 0-0 53-53 54-", 51, 2 },
        { "50 51 0! 53! 54.", "50-50 51-51 0-0 53-53 54-", 0, 3 },
        { "5 6 7 6! 8.", "5-5 6-6 8-", 7, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct point items[POINTS_MAX];
        struct point_list all = { .items = items, .cap = POINTS_MAX };
        const struct point *found;
        char text[256] = "";

        live_through(rows[i].history);
        assert_int_equal(points_list(&config.store, &all), 0);
        found = points_find(&all, time_of(rows[i].minute));
        assert_int_equal(found == NULL ? 0 : found->number, rows[i].number);
        points_withdraw_hidden(&all);
        for (const struct point *p = items; p < items + all.count; p++) {
            if (!p->is_confirmed)
                continue;
            (void)snprintf(text + strlen(text), 16, p == items ? "%d-" : " %d-",
                           (int)((p->since - time_of(0)) / MINUTE));
            if (p->until != 0)
                (void)snprintf(text + strlen(text), 16, "%d",
                               (int)((p->until - time_of(0)) / MINUTE));
        }
        assert_string_equal(text, rows[i].offered);
    }
}

TEST(test_a_check_drops_what_needs_a_damaged_file)
{
    static const struct {
        uint64_t file; /* 0: none */
        size_t byte;
        bool is_rewinding;
        const char *kept;
    } rows[] = {
        { 0, 0, false, "0 1 2 3" },
        { 1, POINT_LEN - 1, false, "1 2 3" },
        { 2, POINT_HEADER_LEN / 2, false, "2 3" },
        { 4, POINT_LEN - 1, false, "" },
        { 2, POINT_LEN - 1, true, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through("0 1 2 3");
        set_policy((struct point_policy){
            .keep = FOREVER, .budget = MIB, .is_rewinding = rows[i].is_rewinding });
        copy.files[rows[i].file].bytes[rows[i].byte] ^= 1;
        point_log_begin_check(copy.log);
        settle(4);
        assert_false(point_log_is_checking(copy.log));
        assert_int_equal(point_log_take_damage_count(copy.log), rows[i].file != 0);
        if (rows[i].kept != NULL)
            assert_offers("a check", rows[i].kept);
        else
            assert_int_equal(point_log_points(copy.log)->count, 4);
    }
}

TEST(test_a_reader_notices_a_merge_of_its_files)
{
    uint8_t buffer[POINT_RECORD_HEAD_LEN + sizeof(copy.image)];
    struct point_reader reader = { .store = config.store, .buffer = buffer };
    struct point_record record;

    live_through("0 1 10 90+ 91.");
    assert_int_equal(point_reader_start(&reader, 1), 0);
    assert_int_equal(point_reader_next(&reader, &record), 1);
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
    settle(91);
    copy.files[2] = copy.files[1]; /* as if a fetched point had got the free number */
    assert_int_equal(
        point_header_write(&config.store,
                           &(struct point){ .number = 2, .next = 3, .len = POINT_HEADER_LEN }),
        0);
    assert_int_equal(point_reader_next(&reader, &record), -ENOENT);
}

TEST(test_a_low_disk_costs_points_only_once)
{
    live_through("0n 1n 2n 3n 4n 5n 6n 7.");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB });
    point_log_set_disk_low(copy.log, true);
    settle(9);
    assert_int_equal(overwrite(9, 0, SECTORS), 0);
    take(10);
    assert_offers("after the shrinking", "1 2 3 4 5 6 7 10");
}

TEST(test_nothing_is_thinned_before_a_policy_or_with_a_pin)
{
    live_through("0 1 10 90+ 91.");
    settle(91);
    assert_offers("no policy", "0 1 10 90 91");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used(), .pin = time_of(90) });
    settle(91);
    assert_offers("a pin", "0 1 10 90 91");
}

TEST(test_a_pin_cancels_a_merge_at_any_step)
{
    for (int steps = 1; steps <= 3; steps++) {
        live_through("0 1+ 10 90+ 91.");
        set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
        for (int i = 0; i < steps; i++) {
            assert_true(i == 0 || run_syncs());
            assert_true(point_log_step(copy.log, (mono_ns)time_of(91)) >= 0);
        }
        assert_true(copy.files[1].len > POINT_LEN);
        set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB, .pin = time_of(1) });
        settle(91);
        assert_offers("a pin", "0 1 10 90 91");
        set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
        settle(91);
        assert_offers("after the pin", "0 10 90 91");
    }
}

TEST(test_a_list_that_is_too_short_has_the_newest_points)
{
    struct point items[3];
    struct point_list all = { .items = items, .cap = ARRAY_LEN(items) };

    live_through("0 1 2 3 4.");
    for (int order = 0; order < 2; order++) {
        copy.lists_backwards = order == 1;
        assert_int_equal(points_list(&config.store, &all), 0);
        assert_int_equal(all.count, 3);
        for (size_t i = 0; i < all.count; i++)
            assert_int_equal(items[i].number, 3 + i);
    }
}

TEST(test_a_file_that_is_damaged_is_told_from_one_that_is_unfinished)
{
    static const struct {
        uint64_t next;
        size_t sector, count, cut, flipped_byte; /* 0: none is flipped */
        int result;
    } rows[] = {
        { 0, 63, 1, 0, 0, 1 },
        { 3, 0, 2, 0, 0, 1 },
        { 2, 0, 1, 0, 0, ERR_CORRUPT }, /* the chain does not lead on */
        { 1, 0, 1, 0, 0, ERR_CORRUPT },
        { 0, 63, 2, 0, 0, ERR_CORRUPT }, /* the record leaves its group */
        { 0, 0, 0, 0, 0, ERR_CORRUPT },
        { 0, 0, 1, 0, 20, ERR_CORRUPT },
        { 0, 0, 1, 0, POINT_LEN - 1, ERR_CORRUPT },
        { 0, 0, 1, 1, 0, 0 },
        { 0, 0, 1, SECTOR_LEN + 1, 0, 0 },
        { 3, 0, 1, 1, 0, ERR_CORRUPT },
        { 0, 0, 1, POINT_LEN - POINT_HEADER_LEN + 1, 0, -ENOENT },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        uint8_t buffer[POINT_RECORD_HEAD_LEN + sizeof(copy.image)];
        struct point_reader reader = { .store = config.store, .buffer = buffer };
        struct point_record record = { rows[i].sector, rows[i].count, copy.image };
        struct point p = { .number = 2, .next = rows[i].next, .len = POINT_HEADER_LEN };
        struct file *f = &copy.files[p.number];
        int rc;

        f->exists = true;
        p.len += point_record_encode(&record, SECTOR_LEN, &p, f->bytes + p.len);
        assert_int_equal(point_header_write(&config.store, &p), 0);
        f->len = p.len - rows[i].cut;
        f->bytes[rows[i].flipped_byte] ^= rows[i].flipped_byte != 0;
        rc = point_reader_start(&reader, p.number);
        assert_int_equal(rc < 0 ? rc : point_reader_next_in_file(&reader, &record), rows[i].result);
    }
}

TEST(test_a_thinning_that_finds_no_space_waits_for_a_minute)
{
    live_through("0 1 10 90+ 91.");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
    copy.disk_len = used() + POINT_RECORD_HEAD_LEN;
    settle(91);
    copy.disk_len = 0;
    settle(91);
    assert_offers("too early", "0 1 10 90 91");
    settle(92);
    assert_offers("after a minute", "0 10 90 91");
}

TEST(test_a_write_fails_for_the_past_only_if_a_rewind_may_need_it)
{
    enum policy { NONE, PLAIN, PINNED, REWINDING };
    static const struct {
        const char *rule;
        enum policy policy;
        size_t sectors;
        int write_error, result;
        const char *kept;
    } rows[] = {
        { "the oldest point makes room", PLAIN, 1, 0, 0, "1 2 3" },
        { "as many as are needed", PLAIN, 4, 0, 0, "2 3" },
        { "all go if that is too little", PLAIN, SECTORS, 0, 0, "" },
        { "all go if the disk fails", PLAIN, 1, -EIO, 0, "" },
        { "a pin alone fails no write", PINNED, 1, 0, 0, "" },
        { "a rewind", REWINDING, 1, 0, -ENOSPC, "0 1 2 3" },
        { "a rewind and a failed disk", REWINDING, 1, -EIO, -EIO, "0 1 2 3" },
        { "no policy yet", NONE, 1, 0, -ENOSPC, "0 1 2 3" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const enum policy policy = rows[i].policy;

        live_through("0 1 2 3.");
        if (policy != NONE)
            set_policy((struct point_policy){ .keep = FOREVER,
                                              .budget = MIB,
                                              .pin = policy == PLAIN ? 0 : time_of(0),
                                              .is_rewinding = policy == REWINDING });
        copy.disk_len = used();
        copy.write_error = rows[i].write_error;
        assert_int_equal(overwrite(3, 0, rows[i].sectors), rows[i].result);
        assert_offers(rows[i].rule, rows[i].kept);
        assert_int_equal(point_log_step(copy.log, (mono_ns)time_of(3)), rows[i].result);
    }
}

TEST(test_a_new_point_takes_the_room_of_the_oldest_unless_that_is_pinned)
{
    live_through("0 1 2");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB, .pin = time_of(0) });
    copy.disk_len = used();
    assert_false(take_at(3));
    assert_offers("a full disk and a pin", "0 1 2");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB });
    take(3);
    assert_offers("a full disk", "1 2 3");

    copy.disk_len = 0;
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB, .pin = time_of(0) });
    for (int64_t minute = 4; minute <= POINTS_MAX; minute++)
        take(minute);
    assert_false(take_at(40));
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB });
    assert_true(take_at(40));
    assert_int_equal(point_log_points(copy.log)->count, POINTS_MAX);
    assert_int_equal(point_log_points(copy.log)->items[0].since, time_of(2));
}

TEST(test_a_sector_is_saved_once_for_each_point_and_zeros_take_no_space)
{
    live_through("0.");
    assert_int_equal(overwrite(0, 2, 2), 0);
    assert_int_equal(point_log_unsaved(copy.log, 1, 4), 0x9);
    settle(0);
    take(1);
    assert_int_equal(point_log_unsaved(copy.log, 1, 4), 0xf);
    memset(copy.image, 0, 3 * SECTOR_LEN);
    assert_int_equal(overwrite(1, 0, 4), 0);
    assert_int_equal(copy.files[2].len, POINT_LEN + POINT_RECORD_HEAD_LEN);
}

TEST(test_a_restart_keeps_the_points_that_it_can_trust)
{
    static const struct {
        const char *rule;
        bool is_trusted;
        uint64_t damaged_file; /* in its header; 0: none */
        const char *kept;
    } rows[] = {
        { "nothing has happened", true, 0, "0 1* 2 3" },
        { "another program may have written", false, 0, "" },
        { "the chain is broken", true, 2, "2 3" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through("0 1* 2 3");
        copy.files[rows[i].damaged_file].bytes[POINT_HEADER_LEN / 2] ^= 1;
        reopen(rows[i].is_trusted);
        assert_offers(rows[i].rule, rows[i].kept);
    }
}

TEST(test_a_time_finds_the_point_that_covers_it)
{
    static const struct {
        int64_t minute;
        uint64_t number; /* 0: none */
    } rows[] = { { 0, 0 }, { 1, 1 }, { 4, 1 }, { 5, 0 }, { 6, 2 }, { 8, 3 }, { 99, 3 } };

    live_through("1-4 6-8 8.");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct point *p = points_find(point_log_points(copy.log), time_of(rows[i].minute));

        assert_int_equal(p == NULL ? 0 : p->number, rows[i].number);
    }
    assert_true(take_at(100));
    assert_null(points_find(point_log_points(copy.log), time_of(100))); /* it is not on disk yet */
}

TEST(test_a_log_that_has_failed_takes_no_point)
{
    live_through("0 1.");
    copy.write_error = -EIO;
    assert_int_equal(overwrite(1, 0, 1), -EIO);
    copy.write_error = 0;
    assert_false(take_at(2));
    assert_offers("after the failure", "0 1");
}

/* 0.14.0 refuses the header of version 2, and would misread a packed record under any other. */
TEST(test_records_are_packed_only_when_allowed_and_under_a_new_header)
{
    const struct point_list *all;

    live_through("");
    all = point_log_points(copy.log);
    for (size_t i = 0; i < SECTORS; i++)
        memset(copy.image + i * SECTOR_LEN + 1, 0, SECTOR_LEN - 1);
    for (int minute = 0; minute < 3; minute++) {
        set_policy((struct point_policy){ .keep = FOREVER, .budget = 100000, .packs = minute > 0 });
        take(minute);
        assert_int_equal(overwrite(minute, (size_t)minute, 1), 0);
    }
    take(10);
    assert_offers("both forms", "0 1 2 10");
    assert_int_equal(copy.files[all->items[0].number].bytes[11], 1);
    assert_int_equal(all->items[0].len, POINT_LEN);
    assert_int_equal(copy.files[all->items[1].number].bytes[11], 2);
    assert_int_equal(all->items[1].len, POINT_LEN - SECTOR_LEN + 5);

    assert_int_equal(overwrite(10, 0, 1), 0);
    take(90);
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() * 3 / 2, .packs = true });
    settle(100);
    assert_offers("merged", "0 10 90");
    assert_int_equal(copy.files[all->items[0].number].bytes[11], 2);
    assert_int_equal(all->items[0].len, POINT_LEN + 2 * (POINT_RECORD_HEAD_LEN + 5));
}

/* Returns whether the log asks the other copy for a point before its oldest. The other copy has none. */
static bool asks_for_earlier_points(void)
{
    struct point_request request;

    if (!point_fetch_begin(copy.log, &request))
        return false;
    assert_int_equal(request.before.since, point_log_points(copy.log)->items[0].since);
    point_fetch_end(copy.log, POINT_NONE, NULL);
    return true;
}

static void live_beside_a_copy(const char *history, uint64_t budget, int64_t now)
{
    config.gap_len = 4;
    live_through(history);
    config.gap_len = 0;
    set_policy((struct point_policy){ .keep = FOREVER, .budget = budget });
    settle(now);
    (void)asks_for_earlier_points();
}

TEST(test_points_that_went_for_space_are_asked_for_when_it_returns)
{
    live_beside_a_copy("0n 1n 2n 3n 4n 5n 6n 7.", MIB, 8);
    point_log_set_disk_low(copy.log, true);
    settle(8);
    assert_false(point_log_lacks_past(copy.log));
    point_log_set_disk_low(copy.log, false);
    assert_true(point_log_lacks_past(copy.log));
    assert_false(asks_for_earlier_points());
    settle(9);
    assert_true(asks_for_earlier_points());
    settle(20);
    assert_false(asks_for_earlier_points());

    live_beside_a_copy("0n 1n 2n 3n 4n 5n 6n 7.", 32 * SECTOR_LEN, 8);
    settle(20);
    assert_false(asks_for_earlier_points());
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB });
    settle(20);
    assert_true(asks_for_earlier_points());
}

TEST(test_no_drain_waits_for_a_disk_that_each_fetch_fills)
{
    struct point_request request;

    live_beside_a_copy("0n 1n 2n 3n 4n 5n 6n 7.", MIB, 8);
    for (int64_t relapses = 0; relapses <= 3; relapses++) {
        point_log_set_disk_low(copy.log, true);
        settle(8 + 2 * relapses);
        point_log_set_disk_low(copy.log, false);
        assert_int_equal(point_log_lacks_past(copy.log), relapses < 3);
        settle(10 + 2 * relapses);
        assert_true(point_fetch_begin(copy.log, &request));
        point_fetch_add(copy.log, &(struct point_record){ .count = 1 });
    }
}

TEST(test_a_point_that_is_not_shared_yet_is_tried_again)
{
    struct point_request request;

    live_beside_a_copy("0", MIB, 1);
    point_log_set_absent(copy.log, true);
    take(5);
    for (int64_t refusals = 0; refusals < 10; refusals++) {
        settle(5 + 3 * refusals);
        assert_int_equal(point_log_lacks_past(copy.log), refusals < 8);
        assert_true(point_fetch_begin(copy.log, &request));
        point_fetch_end(copy.log, POINT_NOT_SHARED, NULL);
        assert_false(point_fetch_begin(copy.log, &request));
    }
}

TEST(test_a_rewind_without_an_undo_to_a_fetched_point_asks_for_the_earlier_ones)
{
    struct point_request request;

    live_beside_a_copy("0 1", MIB, 1);
    point_log_set_absent(copy.log, true);
    take(5);
    assert_true(point_fetch_begin(copy.log, &request));
    point_fetch_end(copy.log, POINT_SENT,
                    &(struct point){ .since = time_of(3), .until = time_of(3), .epoch = 1 });
    settle(5);
    assert_true(point_fetch_begin(copy.log, &request));
    point_fetch_end(copy.log, POINT_NONE, NULL);

    assert_int_equal(point_log_forgo_after(copy.log, time_of(3)), 0);
    assert_true(point_log_step(copy.log, (mono_ns)time_of(6)) >= 0);
    assert_int_equal(point_log_points(copy.log)->count, 4);
    settle(7);
    settle(8);
    assert_int_equal(point_log_points(copy.log)->items[0].since, time_of(3));
    assert_true(asks_for_earlier_points());
}

TEST(test_a_corrected_time_is_no_age_after_a_crash)
{
    static struct file unsynced;

    live_through("0 1 2 3.");
    unsynced = copy.files[3];
    assert_int_equal(point_log_redate(copy.log, 4, 900 * MINUTE), 0);
    copy.files[3] = unsynced;
    reopen(true);
    set_policy((struct point_policy){ .keep = 20 * MINUTE, .budget = MIB });
    settle(4);
    assert_offers("after the crash", "0 1 2 903");
}

TEST(test_a_load_that_has_stopped_growing_is_not_projected)
{
    live_through("0n 5n 10n 15n 20.");
    set_policy((struct point_policy){ .keep = 1000 * MINUTE, .budget = 2 * used() });
    settle(20);
    assert_true(point_log_summary(copy.log).reach < 40 * MINUTE);
    assert_int_equal(overwrite(45, 0, 1), 0);
    take(46);
    assert_int_equal(point_log_summary(copy.log).reach, 1000 * MINUTE);
}

TEST(test_a_point_that_lacks_its_past_is_merged_before_the_oldest_goes)
{
    live_beside_a_copy("0+", MIB, 1);
    point_log_set_absent(copy.log, true);
    take(5);
    assert_int_equal(overwrite(5, 0, SECTORS), 0);
    take(6);
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() * 3 / 4 });
    settle(8);
    assert_offers("merged", "0 6");
    assert_true(point_log_lacks_past(copy.log));
}

TEST(test_a_deploys_point_is_not_merged_because_it_lacks_its_past)
{
    live_beside_a_copy("0+", MIB, 1);
    point_log_set_absent(copy.log, true);
    take(5);
    assert_int_equal(point_log_mark(copy.log, POINT_FOR_DEPLOY), 0);
    assert_int_equal(overwrite(5, 0, SECTORS), 0);
    point_log_set_absent(copy.log, true);
    take(6);
    assert_int_equal(overwrite(6, 0, SECTORS), 0);
    take(7);
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() * 19 / 20 });
    settle(9);
    assert_offers("the next one is merged instead", "0 5* 7");
}

TEST(test_no_point_is_taken_if_its_predecessor_cannot_be_linked_to_it)
{
    live_through("0 1");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB });
    copy.bad_file = 2;
    assert_false(take_at(2));
    assert_offers("all are dropped", "");
}

TEST(test_a_log_without_points_promises_no_reach)
{
    live_through("0n 5n 10n 15n 20.");
    set_policy((struct point_policy){ .keep = 100 * MINUTE, .budget = MIB });
    settle(20);
    assert_int_not_equal(point_log_summary(copy.log).reach, 0);
    copy.write_error = -EIO;
    assert_int_equal(overwrite(20, 0, 1), 0);
    settle(21);
    assert_int_equal(point_log_summary(copy.log).reach, 0);
}

TEST(test_a_removal_is_synced_only_once)
{
    live_through("0");
    set_policy((struct point_policy){ .keep = 0 });
    settle(1);
    copy.blocking_syncs = 0;
    assert_true(take_at(2));
    settle(2);
    assert_offers("points are off", "");
    assert_int_equal(copy.blocking_syncs, 1);
}

TEST(test_a_merge_that_waits_for_its_sync_asks_for_no_step)
{
    struct point_sync which;

    live_through("0 1+ 10 90+ 91.");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
    assert_true(point_log_step(copy.log, (mono_ns)time_of(91)) >= 0);
    assert_true(point_log_next_sync(copy.log, &which) && which.is_background);
    assert_int_equal(point_log_step(copy.log, (mono_ns)time_of(91)), 0);
}

TEST(test_a_check_reads_little_in_each_step)
{
    live_through("0.");
    for (size_t sector = 0; sector < SECTORS; sector += 8)
        assert_int_equal(overwrite(0, sector, 4), 0);
    set_policy((struct point_policy){ .keep = FOREVER, .budget = MIB });
    take(1);
    point_log_begin_check(copy.log);
    for (int steps = 0; steps < 100; steps++) {
        copy.read_len = 0;
        assert_true(point_log_step(copy.log, (mono_ns)time_of(1)) >= 0);
        assert_in_range(copy.read_len, 0, 2 * config.step_len);
    }
    assert_false(point_log_is_checking(copy.log));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_thinning_follows_the_guide, stop),
        cmocka_unit_test_teardown(test_the_oldest_points_go_for_age_and_space, stop),
        cmocka_unit_test_teardown(test_pressure_costs_resolution_before_reach, stop),
        cmocka_unit_test_teardown(test_the_reach_is_predicted_from_the_rate, stop),
        cmocka_unit_test_teardown(test_no_step_of_a_clock_makes_a_point_expire, stop),
        cmocka_unit_test_teardown(test_a_time_that_came_twice_means_the_later, stop),
        cmocka_unit_test_teardown(test_a_check_drops_what_needs_a_damaged_file, stop),
        cmocka_unit_test_teardown(test_a_reader_notices_a_merge_of_its_files, stop),
        cmocka_unit_test_teardown(test_a_low_disk_costs_points_only_once, stop),
        cmocka_unit_test_teardown(test_nothing_is_thinned_before_a_policy_or_with_a_pin, stop),
        cmocka_unit_test_teardown(test_a_pin_cancels_a_merge_at_any_step, stop),
        cmocka_unit_test_teardown(test_a_list_that_is_too_short_has_the_newest_points, stop),
        cmocka_unit_test_teardown(test_a_file_that_is_damaged_is_told_from_one_that_is_unfinished,
                                  stop),
        cmocka_unit_test_teardown(test_a_thinning_that_finds_no_space_waits_for_a_minute, stop),
        cmocka_unit_test_teardown(test_a_write_fails_for_the_past_only_if_a_rewind_may_need_it,
                                  stop),
        cmocka_unit_test_teardown(
            test_a_new_point_takes_the_room_of_the_oldest_unless_that_is_pinned, stop),
        cmocka_unit_test_teardown(
            test_a_sector_is_saved_once_for_each_point_and_zeros_take_no_space, stop),
        cmocka_unit_test_teardown(test_a_restart_keeps_the_points_that_it_can_trust, stop),
        cmocka_unit_test_teardown(test_a_time_finds_the_point_that_covers_it, stop),
        cmocka_unit_test_teardown(test_records_are_packed_only_when_allowed_and_under_a_new_header,
                                  stop),
        cmocka_unit_test_teardown(test_a_log_that_has_failed_takes_no_point, stop),
        cmocka_unit_test_teardown(test_points_that_went_for_space_are_asked_for_when_it_returns,
                                  stop),
        cmocka_unit_test_teardown(
            test_a_rewind_without_an_undo_to_a_fetched_point_asks_for_the_earlier_ones, stop),
        cmocka_unit_test_teardown(test_no_drain_waits_for_a_disk_that_each_fetch_fills, stop),
        cmocka_unit_test_teardown(test_a_point_that_is_not_shared_yet_is_tried_again, stop),
        cmocka_unit_test_teardown(test_a_corrected_time_is_no_age_after_a_crash, stop),
        cmocka_unit_test_teardown(test_a_load_that_has_stopped_growing_is_not_projected, stop),
        cmocka_unit_test_teardown(test_a_point_that_lacks_its_past_is_merged_before_the_oldest_goes,
                                  stop),
        cmocka_unit_test_teardown(test_a_deploys_point_is_not_merged_because_it_lacks_its_past,
                                  stop),
        cmocka_unit_test_teardown(test_no_point_is_taken_if_its_predecessor_cannot_be_linked_to_it,
                                  stop),
        cmocka_unit_test_teardown(test_a_log_without_points_promises_no_reach, stop),
        cmocka_unit_test_teardown(test_a_removal_is_synced_only_once, stop),
        cmocka_unit_test_teardown(test_a_merge_that_waits_for_its_sync_asks_for_no_step, stop),
        cmocka_unit_test_teardown(test_a_check_reads_little_in_each_step, stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
