/* Schedules and time zones, against the C library and against a clock that is watched. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/err.h"
#include "base/time/cron.h"
#include "base/time/time_text.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static const char *const zones[] = {
    "UTC",
    "Europe/Berlin",
    "Europe/Dublin",
    "America/Santiago",
    "America/Nuuk",
    "America/St_Johns",
    "Asia/Kathmandu",
    "Asia/Jerusalem",
    "Africa/Casablanca",
    "Australia/Lord_Howe",
    "Antarctica/Troll",
};

/* Valid until the next call. */
static struct time_zone load(const char *name)
{
    static uint8_t bytes[TIME_ZONE_LEN_MAX];
    struct time_zone z = { 0 };
    char path[128];
    size_t len;
    FILE *f;

    (void)snprintf(path, sizeof(path), "/usr/share/zoneinfo/%s", name);
    f = fopen(path, "re");
    if (f == NULL) {
        SKIP("the package tzdata is not installed");
        return z;
    }
    len = fread(bytes, 1, sizeof(bytes), f);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(time_zone_parse(slice_of(bytes, len - 1), &z), ERR_MALFORMED);
    assert_int_equal(time_zone_parse(slice_of(bytes, len), &z), 0);
    return z;
}

TEST(test_offsets_are_those_of_the_c_library)
{
    for (size_t i = 0; i < ARRAY_LEN(zones); i++) {
        struct time_zone z = load(zones[i]);

        assert_int_equal(setenv("TZ", zones[i], 1), 0); /* NOLINT(concurrency-mt-unsafe) */
        tzset();
        for (time_t at = 2129997600; at < 2180000000; at += 1800) { /* listed until 2037 */
            struct tm local;

            assert_non_null(localtime_r(&at, &local));
            assert_int_equal(time_zone_offset(&z, at), local.tm_gmtoff);
        }
    }
}

TEST(test_next_times_in_berlin)
{
    static const char *const cases[][3] = {
        { "0 3 * * *", "2027-01-10T03:00:00+01:00", "2027-01-11T03:00:00+01:00" },
        { "30 2 * * *", "2027-03-28T00:00:00+01:00", "2027-03-28T03:00:00+02:00" },
        { "30 2 * * *", "2027-10-31T02:30:00+02:00", "2027-11-01T02:30:00+01:00" },
        { "30 * * * *", "2027-10-31T02:30:00+02:00", "2027-10-31T02:30:00+01:00" },
        { "0 0 29 feb *", "2096-03-01T00:00:00Z", "2104-02-29T00:00:00+01:00" },
        { "0 0 13 * FRI", "2027-01-02T00:00:00Z", "2027-01-08T00:00:00+01:00" },
        { "5/20 1,9 * * sat-sun", "2027-01-03T09:05:00+01:00", "2027-01-03T09:25:00+01:00" },
        { "0 3 ? * fri-mon\n", "2027-01-03T04:00:00Z", "2027-01-04T03:00:00+01:00" },
        { "0 3 ? * fri-mon", "2027-01-04T04:00:00Z", "2027-01-08T03:00:00+01:00" },
        { "10,40 0 3 * * ?", "2027-01-04T03:00:10+01:00", "2027-01-04T03:00:40+01:00" },
        { "10,40 0 3 * * ?", "2027-01-04T03:00:40+01:00", "2027-01-05T03:00:10+01:00" },
        { "CRON_TZ=Europe/Berlin @daily ", "2027-06-02T00:00:00Z", "2027-06-03T00:00:00+02:00" },
        { "@every 1w1d\n", "2027-06-02T00:00:01Z", "2027-06-10T00:00:01Z" },
        { "@monthly", "2027-06-02T00:00:00Z", "2027-07-01T00:00:00+02:00" },
        { "@every 90s", "2027-06-02T00:00:01Z", "2027-06-02T00:01:31Z" },
    };
    struct time_zone z = load("Europe/Berlin");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        wall_ns after, next;
        struct errmsg why;
        struct cron c;

        print_message("  %s\n", cases[i][0]);
        assert_int_equal(cron_parse(cases[i][0], &c, &why), 0);
        assert_int_equal(time_parse(slice_of_str(cases[i][1]), &after), 0);
        assert_int_equal(time_parse(slice_of_str(cases[i][2]), &next), 0);
        assert_int_equal(cron_next(&c, &z, after), next);
    }
}

TEST(test_a_daily_job_runs_when_the_clock_first_reaches_its_time)
{
    for (uint64_t seed = 0; seed < 22; seed++) {
        struct time_zone z = load(zones[seed % ARRAY_LEN(zones)]);
        int64_t at, local;
        struct errmsg why;
        struct prng p;
        struct cron c;
        char text[32];

        prng_init(&p, seed);
        (void)snprintf(text, sizeof(text), "%d %d * * *", (int)prng_below(&p, 60),
                       (int)(23 + seed % 5) % 24);
        assert_int_equal(cron_parse(text, &c, &why), 0);
        at = cron_next(&c, &z, (seed % 2 ? 1798761600 : 2240611200) * SECOND) / SECOND;
        local = at + time_zone_offset(&z, at);
        for (int day = 0; day < 366; day++) {
            wall_ns next = cron_next(&c, &z, at * SECOND);

            local += DAY_S;
            for (at += INT64_C(21) * HOUR_S; at + time_zone_offset(&z, at) < local;)
                at += MINUTE_S;
            assert_int_equal(next, at * SECOND);
        }
    }
}

TEST(test_mistakes_are_refused)
{
    static const char *const cases[] = {
        "",           "* * * *",        "* * * * * * *", "0 12 * * ? *",
        "@daily x",   "@every 1d x",    "@every",        "CRON_TZ= 0 3 * * *",
        "60 * * * *", "*/0 * * * *",    "5-1 * * * *",   "1, * * * *",
        "* * 0 * *",  "* * * * monday", "@reboot",       "@every 0s"
    };
    struct errmsg why;
    struct cron c;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(cron_parse(cases[i], &c, &why), ERR_INVALID);
}

TEST(test_rare_forms_are_read)
{
    static const char *const forms[] = { " 0 3 * * sat-sun ", "@daily",          "@every 90m",
                                         "0 3 ? * *",         "0 3 * * 5-1",     "0 0 3 * * *",
                                         "@daily ",           "0 3 * * *\n",     "@every 1d",
                                         "@every  1h",        "TZ=UTC 0 3 * * *" };
    struct errmsg why;
    struct cron c;

    for (size_t i = 0; i < ARRAY_LEN(forms); i++)
        assert_int_equal(cron_parse(forms[i], &c, &why), 0);
    assert_true(slice_equal(cron_zone(" CRON_TZ=Asia/Tokyo @daily"), slice_of_str("Asia/Tokyo")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_offsets_are_those_of_the_c_library),
        cmocka_unit_test(test_next_times_in_berlin),
        cmocka_unit_test(test_a_daily_job_runs_when_the_clock_first_reaches_its_time),
        cmocka_unit_test(test_mistakes_are_refused),
        cmocka_unit_test(test_rare_forms_are_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
