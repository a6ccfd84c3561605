/* What one review of the points decides and predicts, on both sides of each limit. */
#include "tests/support/oom.h"
#include "tests/unit/mirror/points/support_headers.h"

/* A decision is one of these, or the minute of the point that is merged away. */
enum { NOTHING = -1, DROPS = -2, SURVEYS = -3 };

#define WHOLE_LEN (POINT_HEADER_LEN + SECTORS * RECORD_LEN) /* a record for each sector */

static void set_survey(uint64_t least_len, int64_t span)
{
    copy.log->survey = (struct survey){ .is_valid = least_len != 0, .span = span };
    copy.log->all.items[0].least_len = least_len;
}

static int64_t decide(struct point_policy policy, int64_t elapsed)
{
    struct point_log *l = copy.log;
    const size_t count = l->all.count;

    l->cfg.step_len = 0; /* a job begins, but reads no records */
    set_policy(policy);
    assert_true(step_after(elapsed) >= 0);
    if (l->job.kind == JOB_MERGE)
        return (header_of(l->job.subject).since - time_of(0)) / MINUTE;
    return l->all.count < count ? DROPS : l->job.kind == JOB_SURVEY ? SURVEYS : NOTHING;
}

static int64_t decide_within(uint64_t budget, int64_t elapsed)
{
    return decide((struct point_policy){ .keep = FOREVER, .budget = budget }, elapsed);
}

TEST(test_a_point_of_an_earlier_epoch_than_the_first_is_not_merged)
{
    start_from("2/600 1/600 3/600 4.");
    copy.log->all.items[0].epoch = 2;
    (void)decide_within(MIB, MINUTE);
    assert_true(copy.log->all.items[1].is_precious);
    assert_false(copy.log->all.items[2].is_precious);
}

TEST(test_each_rule_for_space_begins_at_its_limit)
{
    static const struct {
        const char *rule, *points;
        uint64_t budget, least_len;
        int64_t elapsed, decision;
    } rows[] = {
        { "the budget is just enough", "1/500 2/436 3.", 1000, 100, MINUTE, NOTHING },
        { "a byte too much", "1/500 2/437 3.", 1000, 100, MINUTE, 2 },
        { "a survey comes first", "1/500 2/437 3.", 1000, 0, MINUTE, SURVEYS },
        { "but not for young points that fit", "1/500 2/436 3.", 1000, 0, MINUTE, NOTHING },
        { "an undo point is free", "1/500 2/436 3r/900 4.", 1000, 100, MINUTE, NOTHING },
        { "merged, they just fit", "1/100 2/1000 3.", 1000, 1000, MINUTE, 2 },
        { "merged, they do not", "1/100 2/1000 3.", 1000, 1001, MINUTE, DROPS },
        { "a steady load within three quarters", "1/600 2/600 3.", 1000, 750, MINUTE, 2 },
        { "a steady load beyond", "1/600 2/600 3.", 1000, 751, MINUTE, DROPS },
        { "a deploy's point stays even then", "1*/600 2/600 3.", 1000, 751, MINUTE, 2 },
        { "the oldest has half the mean cost", "1/200 2/936 3.", 1000, 800, MINUTE, DROPS },
        { "it has less", "1/199 2/937 3.", 1000, 800, MINUTE, 2 },
        { "a costly one of two", "1/1000 3.", 1000, 800, MINUTE, DROPS },
        { "readers get time", "1/600 2/600 3.", 1000, 100, MINUTE / 16 - 1, NOTHING },
        { "they have had it", "1/600 2/600 3.", 1000, 100, MINUTE / 16, 2 },
        { "an empty file is not waited for", "1/1000 2 3.", 1000, 100, 0, DROPS },
        { "the successor is unconfirmed", "1/1000 2 3u", 1000, 100, MINUTE, DROPS },
        { "eight times as much is not waited for", "1/100 2/900 3/871 4.", 1000, 100, 0, 2 },
        { "more is", "1/100 2/900 3/872 4.", 1000, 100, 0, NOTHING },
        { "two files lead to it", "1/600>3 2*/600 3/600 4.", 1000, 100, MINUTE, DROPS },
        { "a branch frees all its bytes", "1/100>4 2*/100 3/100 4/100>6 5/900 6.", 1000, 100,
          MINUTE, 5 },
        { "a branch may be the oldest", "2/600>3 1/600 3.", 1000, 100, MINUTE, DROPS },
        { "not if it is unconfirmed", "2/600>3 1u/600 3.", 1000, 100, MINUTE, 1 },
        { "nor if an earlier one precedes it", "3/600>4 1/600>4 2/600 4.", 1000, 100, MINUTE, 2 },
        { "the chain is in order whatever its times", "2/600 1/600 3.", 1000, 100, MINUTE, 1 },
        { "an unconfirmed deploy", "1/600 2*u/600 3.", 1000, 100, MINUTE, 2 },
        { "a deploy that was taken twice", "1/600 2*/600 2* 3.", 1000, 100, MINUTE, 2 },
        { "the fifth deploy", "1/600 2*/600 3* 4* 5* 6*.", 1000, 100, MINUTE, DROPS },
        { "the sixth", "1/600 2*/600 3* 4* 5* 6* 7*.", 1000, 100, MINUTE, 2 },
        { "a redated one does not count", "1/600 2*/600 3* 4*d 5* 6* 7*.", 1000, 100, MINUTE,
          DROPS },
        { "nor does a rewind", "1/600 2*/600 3* 4r 5* 6* 7*.", 1000, 100, MINUTE, DROPS },
        { "a point after a gap goes last", "1/600 2l/600 3/100 4.", 1000, 100, MINUTE, 3 },
        { "another is waited for", "1/600 2l/600 3/100 4.", 1000, 100, 0, NOTHING },
        { "it goes if no other can", "1/600 2l/600 3.", 1000, 100, MINUTE, 2 },
        { "not under a reader", "1/600 2l/600 3.", 1000, 100, 0, DROPS },
        { "nor where two files meet", "1/600>3 2* 3l/600 4l.", 1000, 100, MINUTE, DROPS },
        { "nor if it was just fetched", "1/600>3 2l/600 3.", 1000, 100, MINUTE, DROPS },
        { "it was fetched earlier", "1/600>3 2l/600 3l.", 1000, 100, MINUTE, 2 },
        { "an hour of such points fits in half", "1/9000 2/100 4*/9000 5j/200 6.", 12200, 100,
          57 * MINUTE, 5 },
        { "it does not", "1/9000 2/100 4*/9000 5j/200 6.", 12199, 100, 57 * MINUTE, 2 },
        { "the hour is over", "1/9000 2/100 4*/9000 5j/200 6.", 12200, 100, 57 * MINUTE + 1, 2 },
        { "the first of an old run", "1 2 3 10 99.", 400, 100, 0, 2 },
        { "an unconfirmed mark is thinned", "1 2ju 10 99.", 400, 100, 0, 2 },
        { "a confirmed one is not", "1 2j 10 99.", 400, 100, 0, NOTHING },
        { "an unconfirmed round time is thinned", "1 10u 20 99.", 400, 100, 0, 10 },
        { "a point after a gap is not", "1 2l 10 99.", 400, 100, 0, NOTHING },
        { "three quarters of the list",
          "0 1 2r 3r 4r 5r 6r 7r 8r 9r 10r 11r 12r 13r 14r 15r 16r 17r 18r 19r 20r 21r 22r 23.",
          MIB, 100, 0, NOTHING },
        { "more of it",
          "0 1 2r 3r 4r 5r 6r 7r 8r 9r 10r 11r 12r 13r 14r 15r 16r 17r 18r 19r 20r 21r 22r 23r 24.",
          MIB, 100, 0, 1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        int64_t decision;

        start_from(rows[i].points);
        set_survey(rows[i].least_len, FOREVER);
        decision = decide_within(rows[i].budget, rows[i].elapsed);
        if (decision != rows[i].decision)
            fail_msg("%s: the decision is %d", rows[i].rule, (int)decision);
    }
}

/* The merit is the freed bytes times the age, over the worth and the square of the gap; both times count a minute more.
 * The second and the fourth point of each row have the same merit. */
TEST(test_the_point_with_the_most_merit_is_merged)
{
    static const struct {
        const char *points;
        int64_t second, fourth;
    } rows[] = {
        { "1/9000 2/600 3*/9000 4/1000 5.", 2, 4 },
        { "1/9000 2/600 3*/1000 4/9000 5.", 2, 4 },
        { "1/9000 2/600 3*/9000 4/1600 6.", 2, 4 },
        { "1/9000 2j/2880 3*/9000 4/300 5.", 2, 4 },
        { "9/9000 10/1800 11*/9000 12/1000 13.", 10, 12 },
        { "59/9000 60/4800 61*/9000 62/1000 63.", 60, 62 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        for (uint64_t less = 0; less <= 1; less++) {
            start_from(rows[i].points);
            set_survey(100, FOREVER);
            copy.log->all.items[1].len -= less;
            assert_int_equal(decide_within(1000, MINUTE),
                             less == 0 ? rows[i].second : rows[i].fourth);
        }
    }
}

TEST(test_a_point_expires_by_measured_time)
{
    static const struct {
        const char *points;
        int64_t minutes; /* until the oldest has expired */
    } rows[] = { { "0", 10 },      { "0-3", 13 },         { "0-3?", 10 },
                 { "0 4.", 10 },   { "0 1 4.", 7 },       { "0 1? 4.", 10 },
                 { "0 5 4.", 10 }, { "0 1>4 90? 4.", 7 }, { "0 1>4 2? 4.", 9 } };
    const struct point_policy policy = { .keep = 10 * MINUTE, .budget = MIB };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_from(rows[i].points);
        assert_int_equal(decide(policy, rows[i].minutes * MINUTE - 1), NOTHING);
        assert_int_equal(decide(policy, rows[i].minutes * MINUTE), DROPS);
    }
}

TEST(test_an_idle_log_is_reviewed_each_second_and_expired_points_are_not_missed)
{
    start_from("0 4#9l.");
    assert_int_equal(decide((struct point_policy){ .keep = MINUTE, .budget = MIB }, MINUTE - 1),
                     NOTHING);
    assert_int_equal(step_after(MINUTE + MINUTE / 60 - 2), 0);
    assert_true(copy.files[1].exists);
    assert_int_equal(step_after(MINUTE + MINUTE / 60 - 1), 1);
    assert_false(copy.files[1].exists || header_of(9).lacks_past);
}

/* The points have cost 3000 bytes in 20 minutes. They may fill three quarters of the budget. */
TEST(test_the_needed_budget_and_the_reach_follow_the_rate)
{
    static const struct {
        const char *rule;
        int64_t keep;
        uint64_t budget;
        struct growth_sample survey, earlier;
        uint64_t recorded_since, needed;
        int64_t reach;
    } rows[] = {
        { "no survey is needed", 40, 8000, { 0 }, { 0 }, 0, 8000, 40 },
        { "one is due", 40, 7999, { 0 }, { 0 }, 0, 0, 0 },
        { "no more than the volume is added",
          999,
          (3000 + WHOLE_LEN) * 4 / 3 + 1,
          { 0 },
          { 0 },
          0,
          (3000 + WHOLE_LEN) * 4 / 3,
          999 },
        { "what exists is needed", 10, MIB, { 0 }, { 0 }, 0, 4000, 10 },
        { "merging halves them", 40, 3200, { 1500, 20 }, { 0 }, 0, 4000, 32 },
        { "they never need more than they have", 40, 8000, { 5000, 20 }, { 0 }, 0, 8000, 40 },
        { "the budget is exceeded already", 40, 1000, { 1500, 20 }, { 0 }, 0, 4000, 10 },
        { "a survey of half the time", 40, 4000, { 1500, 10 }, { 0 }, 0, 8000, 20 },
        { "one of less", 40, 4000, { 1500, 9 }, { 0 }, 0, 0, 0 },
        { "one of points that are gone", 40, 4000, { 1500, 30 }, { 0 }, 0, 4000, 40 },
        { "an eighth was written since", 40, 4000, { 1500, 20 }, { 0 }, 500, 4000, 40 },
        { "more was", 40, 4000, { 1500, 20 }, { 0 }, 501, 0, 0 },
        { "the growth has halved", 40, 2400, { 1500, 20 }, { 1125, 10 }, 0, 3000, 28 },
        { "that does not lengthen the past", 40, 1000, { 1500, 20 }, { 1125, 10 }, 0, 3000, 10 },
        { "it has risen", 40, 3200, { 1500, 20 }, { 100, 10 }, 0, 4000, 32 },
        { "it has ended", 40, 2000, { 1500, 20 }, { 2000, 10 }, 0, 2000, 40 },
        { "a sample of the same time", 40, 3200, { 1500, 20 }, { 1500, 20 }, 0, 4000, 32 },
        { "a sample of no time", 40, 3200, { 1500, 20 }, { 1500, 0 }, 0, 4000, 32 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct point_summary s;

        start_from("0/2936 20.");
        set_survey(rows[i].survey.len, rows[i].survey.span * MINUTE);
        copy.log->survey.recorded = 700;
        copy.log->recorded = 700 + rows[i].recorded_since;
        copy.log->growth =
            (struct growth){ 1, .earlier = { rows[i].earlier.len, rows[i].earlier.span * MINUTE } };
        (void)decide(
            (struct point_policy){ .keep = rows[i].keep * MINUTE, .budget = rows[i].budget }, 0);
        s = point_log_summary(copy.log);
        if (s.needed != rows[i].needed || s.reach != rows[i].reach * MINUTE)
            fail_msg("%s: needs %d, reaches %d", rows[i].rule, (int)s.needed, (int)s.reach);
    }
}

TEST(test_the_growth_of_a_point_that_is_gone_predicts_nothing)
{
    start_from("0#2/2936 20.");
    set_survey(1500, 20 * MINUTE);
    copy.log->growth = (struct growth){ 1, .earlier = { 1500, 10 * MINUTE } };
    (void)decide((struct point_policy){ .keep = 40 * MINUTE }, 0);
    assert_int_equal(point_log_summary(copy.log).needed, 4000);
    assert_int_equal(point_log_summary(copy.log).reach, 1); /* 0 would mean "not known" */
}

TEST(test_each_deploy_needs_at_most_the_whole_volume)
{
    start_from("0/9000 1/9000 20*/9000 21.");
    (void)decide((struct point_policy){ .keep = 21 * MINUTE, .budget = MIB }, 0);
    assert_int_equal(point_log_summary(copy.log).needed, 2 * WHOLE_LEN * 4 / 3);
}

TEST(test_predictions_begin_after_ten_minutes_or_half_of_the_time_to_keep)
{
    for (int64_t keep = 6; keep <= 60; keep *= 10) {
        const struct point_policy policy = { .keep = keep * MINUTE, .budget = MIB };
        const int64_t begin = (keep == 6 ? 3 : 10) * MINUTE;

        start_from("0.");
        (void)decide(policy, begin - 1);
        assert_int_equal(point_log_summary(copy.log).reach, 0);
        (void)decide(policy, begin);
        assert_int_equal(point_log_summary(copy.log).reach, policy.keep);
    }
}

TEST(test_only_the_budget_is_remembered_as_the_cause_of_a_merge)
{
    start_from("1/600 2/600 3.");
    set_survey(100, FOREVER);
    assert_int_equal(decide_within(1000, MINUTE), 2);
    assert_int_equal(copy.log->all.items[2].crowded_at, 1000);

    start_from("1/600>3 2l/600 3.");
    set_survey(100, FOREVER);
    point_log_set_disk_low(copy.log, true);
    assert_int_equal(decide_within(MIB, MINUTE), 2);
    assert_int_equal(copy.log->all.items[2].crowded_at, 0);
    assert_true(header_of(3).lacks_past);
}

TEST(test_a_low_disk_gets_an_eighth_of_all_files)
{
    for (uint64_t less = 0; less <= 1; less++) {
        struct point_policy policy = AMPLE;

        policy.pin = time_of(3);
        start_from(less == 0 ? "1/199 2/537 3r/800 4." : "1/198 2/538 3r/800 4.");
        point_log_set_disk_low(copy.log, true); /* to a byte more than 1400 */
        assert_int_equal(decide(policy, 0), DROPS);
        assert_int_equal(decide(policy, 0), less == 0 ? NOTHING : DROPS);
    }
    start_from("1/600 2.");
    point_log_set_disk_low(copy.log, true);
    point_log_set_disk_low(copy.log, false);
    assert_int_equal(decide(AMPLE, 0), NOTHING);
}

TEST(test_points_are_dropped_for_the_budget_while_merging_pauses)
{
    start_from("1/500 2/436 3.");
    job_give_up(copy.log);
    assert_int_equal(decide_within(1000, MINUTE - 1), NOTHING);
    assert_int_equal(decide_within(999, MINUTE - 1), DROPS);
}

static void survey_at(int64_t minute)
{
    settle(minute);
    survey_begin(copy.log);
    settle(minute);
    assert_true(copy.log->survey.is_valid);
}

TEST(test_a_survey_counts_a_sector_once_between_deploys)
{
    static const struct {
        const char *history;
        size_t records, sectors;
    } rows[] = { { "0 1 2 3 4 5.", 3, 3 }, { "0+ 1 5.", 2, 64 },   { "0 1+ 5.", 1, 64 },
                 { "0+ 1*+ 5.", 2, 128 },  { "0+ 1j+ 5.", 1, 64 }, { "0 1r+ 5.", 1, 1 },
                 { "0 5", 2, 2 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        live_through(rows[i].history);
        set_policy(AMPLE);
        copy.read_len = 0;
        survey_at(5);
        assert_int_equal(copy.log->all.items[0].least_len,
                         POINT_HEADER_LEN + rows[i].records * POINT_RECORD_HEAD_LEN +
                             rows[i].sectors * SECTOR_LEN);
        assert_true(copy.read_len < sizeof(copy.image) / 4);
        assert_null(copy.log->seen.bits);
    }
}

TEST(test_growth_is_sampled_whenever_the_age_has_doubled)
{
    static const int64_t rows[][3] = {
        { 4, 0, 4 }, { 7, 0, 4 }, { 8, 4, 8 }, { 15, 4, 8 }, { 17, 8, 17 }
    };

    live_through("0 1.");
    set_policy(AMPLE);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        survey_at(rows[i][0]);
        assert_int_equal(copy.log->growth.earlier.span, rows[i][1] * MINUTE);
        assert_int_equal(copy.log->growth.later.span, rows[i][2] * MINUTE);
    }
}

TEST(test_a_merge_across_a_step_of_the_clock_adds_no_age)
{
    static const struct {
        const char *points; /* the one before the newest is merged into the oldest */
        bool is_unmeasured;
    } rows[] = { { "1 2 3.", false },       { "2 2 2.", false },      { "1 2? 3.", true },
                 { "2 1 3.", true },        { "1 4 3.", true },       { "1>3 2>4 3 4.", false },
                 { "1>3 2?>4 3 4.", true }, { "1>3 2>4 3? 4.", true } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start_from(rows[i].points);
        merge_begin(copy.log, newest_point(copy.log) - 1);
        assert_int_equal(header_of(1).is_unmeasured, rows[i].is_unmeasured);
    }
}

TEST(test_a_branch_goes_once_the_header_that_skips_it_is_synced)
{
    struct point_sync which;

    start_from("0 1>5 2>5 3 4.");
    merge_begin(copy.log, &copy.log->all.items[3]);
    which = begin_sync();
    assert_covers(which, 2, 3, false);
    assert_true(copy.files[4].exists);
    end_sync(which);
    assert_false(copy.files[4].exists);
}

TEST(test_a_second_merge_into_a_file_does_not_read_it_again)
{
    live_through("0+ 1 2 3.");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
    for (size_t i = 0; i < 3; i++)
        copy.log->all.items[i].added = MIB << i;
    for (int merges = 0; merges < 2; merges++) {
        copy.read_len = 0;
        merge_begin(copy.log, &copy.log->all.items[1]);
        assert_false(job_wants_sync(copy.log));
        settle(3);
        assert_int_equal(copy.read_len > sizeof(copy.image), merges == 0);
    }
    assert_offers("merged", "0 3");
    assert_int_equal(header_of(1).added, 7 * MIB);
    assert_int_equal(header_of(1).len,
                     POINT_HEADER_LEN + POINT_RECORD_HEAD_LEN + sizeof(copy.image));
}

TEST(test_a_merge_that_fails_keeps_its_victim)
{
    enum { OF_SYNC, OF_HEADER, OF_SPACE };

    for (int failure = OF_SYNC; failure <= OF_SPACE; failure++) {
        live_through("0 1 3.");
        set_policy(AMPLE);
        merge_begin(copy.log, &copy.log->all.items[1]);
        assert_int_equal(step_after(3 * MINUTE), 0);
        copy.bad_file = failure == OF_HEADER;
        copy.disk_len = used();
        if (failure == OF_SPACE)
            assert_int_equal(overwrite(3, 0, 1), 0);
        else
            assert_int_equal(
                point_log_synced(copy.log, begin_sync(), failure == OF_SYNC ? -EIO : 0), 0);
        settle(3);
        assert_int_equal(copy.log->merge_at, time_of(4));
        assert_int_equal(copy.log->all.count, 3);
        assert_reads_back(&copy.log->all.items[0]);
    }
}

TEST(test_a_job_without_memory_pauses_for_a_minute)
{
    enum { MERGE, SURVEY, SURVEY_AT_DEPLOY };

    oom_fail_at(1);
    assert_int_equal(point_log_open(&config, /*is_trusted=*/true, &copy.log), -ENOMEM);
    for (int job = MERGE; job <= SURVEY_AT_DEPLOY; job++) {
        start_from("0 1 2* 3.");
        oom_fail_at(job == SURVEY_AT_DEPLOY ? 2 : 1);
        if (job == MERGE)
            merge_begin(copy.log, &copy.log->all.items[1]);
        else
            survey_begin(copy.log);
        settle(0);
        assert_true(oom_has_failed());
        assert_int_equal(copy.log->merge_at, time_of(1));
        assert_int_equal(copy.log->seen.count, 0);
        assert_offers("no memory", "0 1 2* 3");
    }
}

TEST(test_a_job_ends_with_its_file_and_its_sync_no_longer_matters)
{
    struct point_sync which;

    live_through("0 1 2 3.");
    merge_begin(copy.log, &copy.log->all.items[1]);
    job_step(copy.log);
    which = begin_sync();
    assert_covers(which, 1, 1, false);
    log_drop_oldest(copy.log);
    assert_int_equal(copy.log->job.kind, JOB_NONE);
    assert_int_equal(point_log_synced(copy.log, which, -EIO), 0);
    assert_int_equal(copy.log->merge_at, 0);
    job_begin(copy.log, JOB_CHECK, 3);
    assert_true(job_read_file(copy.log, 3));
    for (int drops = 1; drops <= 2; drops++) {
        log_drop_oldest(copy.log);
        assert_int_equal(copy.log->job.kind, drops == 1 ? JOB_CHECK : JOB_NONE);
    }
}

TEST(test_a_merge_that_was_cancelled_copies_all_records_again)
{
    live_through("0 1 2 3.");
    set_policy((struct point_policy){ .keep = FOREVER, .budget = used() });
    for (int merges = 0; merges < 3; merges++) {
        merge_begin(copy.log, &copy.log->all.items[1]);
        job_step(copy.log);
        if (merges == 1)
            job_cancel(copy.log);
        settle(3);
    }
    assert_offers("merged", "0 3");
    assert_int_equal(copy.log->seen.of_file, 1);
    log_drop_oldest(copy.log); /* a fetched point may get its number */
    assert_int_equal(copy.log->seen.of_file, 0);
}

TEST(test_a_check_waits_for_drops_but_not_for_a_pin)
{
    live_through("0 1+ 2+ 3.");
    set_policy((struct point_policy){ .keep = MINUTE, .budget = MIB, .pin = time_of(1) });
    point_log_begin_check(copy.log);
    copy.read_len = 0;
    assert_int_equal(step_after(3 * MINUTE), 1);
    assert_int_equal(copy.read_len, 0);
    settle(3);
    assert_false(point_log_is_checking(copy.log));
}

TEST(test_a_full_list_loses_surplus_points_before_large_ones)
{
    start_from("0 1 2r/900 99/90000 100r 101r 102r 103r 104r 105r 106r 107r 108r 109r 110r 111r "
               "112r 113r 114r 115r 116r 117r/90000 118/90000 119r 120.");
    assert_int_equal(decide_within(MIB, 0), 1);
}

TEST(test_a_survey_takes_many_long_records_in_one_step)
{
    live_through("0+ 1+ 2+ 3.");
    survey_begin(copy.log);
    job_step(copy.log);
    assert_true(copy.log->survey.is_valid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_point_of_an_earlier_epoch_than_the_first_is_not_merged,
                                  stop),
        cmocka_unit_test_teardown(test_each_rule_for_space_begins_at_its_limit, stop),
        cmocka_unit_test_teardown(test_the_point_with_the_most_merit_is_merged, stop),
        cmocka_unit_test_teardown(test_a_point_expires_by_measured_time, stop),
        cmocka_unit_test_teardown(
            test_an_idle_log_is_reviewed_each_second_and_expired_points_are_not_missed, stop),
        cmocka_unit_test_teardown(test_the_needed_budget_and_the_reach_follow_the_rate, stop),
        cmocka_unit_test_teardown(test_the_growth_of_a_point_that_is_gone_predicts_nothing, stop),
        cmocka_unit_test_teardown(test_each_deploy_needs_at_most_the_whole_volume, stop),
        cmocka_unit_test_teardown(
            test_predictions_begin_after_ten_minutes_or_half_of_the_time_to_keep, stop),
        cmocka_unit_test_teardown(test_only_the_budget_is_remembered_as_the_cause_of_a_merge, stop),
        cmocka_unit_test_teardown(test_a_low_disk_gets_an_eighth_of_all_files, stop),
        cmocka_unit_test_teardown(test_points_are_dropped_for_the_budget_while_merging_pauses,
                                  stop),
        cmocka_unit_test_teardown(test_a_survey_counts_a_sector_once_between_deploys, stop),
        cmocka_unit_test_teardown(test_growth_is_sampled_whenever_the_age_has_doubled, stop),
        cmocka_unit_test_teardown(test_a_merge_across_a_step_of_the_clock_adds_no_age, stop),
        cmocka_unit_test_teardown(test_a_branch_goes_once_the_header_that_skips_it_is_synced, stop),
        cmocka_unit_test_teardown(test_a_second_merge_into_a_file_does_not_read_it_again, stop),
        cmocka_unit_test_teardown(test_a_merge_that_fails_keeps_its_victim, stop),
        cmocka_unit_test_teardown(test_a_job_without_memory_pauses_for_a_minute, stop),
        cmocka_unit_test_teardown(test_a_job_ends_with_its_file_and_its_sync_no_longer_matters,
                                  stop),
        cmocka_unit_test_teardown(test_a_merge_that_was_cancelled_copies_all_records_again, stop),
        cmocka_unit_test_teardown(test_a_check_waits_for_drops_but_not_for_a_pin, stop),
        cmocka_unit_test_teardown(test_a_full_list_loses_surplus_points_before_large_ones, stop),
        cmocka_unit_test_teardown(test_a_survey_takes_many_long_records_in_one_step, stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
