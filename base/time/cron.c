#include "base/time/cron.h"

#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/calendar.h"
#include "base/time/time_text.h"

#define SPACE     " \t\r\n"
#define EVERY     "@every"
#define SECOND    ((int64_t)NS_PER_S)
#define YEAR_S    (INT64_C(366) * DAY_S)
#define HORIZON_S (8 * YEAR_S) /* from one 29 February to the next, at most */
#define ALL_HOURS ((UINT64_C(1) << 24) - 1)

static const struct range {
    const char *what;
    unsigned long low, high;
    const char *names; /* three letters each, from `low` on */
} ranges[CRON_FIELDS] = {
    { "minute", 0, 59, "" },
    { "hour", 0, 23, "" },
    { "day of the month", 1, 31, "" },
    { "month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec" },
    { "day of the week", 0, 7, "sunmontuewedthufrisat" },
    { "second", 0, 59, "" },
};

/* --- Text */

static bool skip(const char **at, char c)
{
    bool found = **at == c;

    *at += found;
    return found;
}

static bool take_value(const char **at, const struct range *r, unsigned long *out)
{
    uint64_t n;

    for (size_t i = 0; r->names[3 * i] != '\0'; i++)
        if (strncasecmp(*at, r->names + 3 * i, 3) == 0) {
            *at += 3;
            *out = r->low + i;
            return true;
        }
    if (!take_uint(at, r->low, r->high, &n))
        return false;
    *out = n;
    return true;
}

/* A star, "5" or "1-5", with or without "/2". */
static bool take_item(const char **at, enum cron_field field, struct cron *c)
{
    const struct range *r = &ranges[field];
    const struct range steps = { "step", 1, r->high + 1, "" };
    unsigned long first = r->low, last = r->high, step = 1;

    if (!((field == CRON_DAY || field == CRON_WEEKDAY) && skip(at, '?')) && !skip(at, '*')) {
        if (!take_value(at, r, &first))
            return false;
        last = **at == '/' ? r->high : first;
        if (skip(at, '-') && !take_value(at, r, &last))
            return false;
    }
    if (field == CRON_WEEKDAY && first > last) /* "sat-sun", "fri-mon" */
        last += 7;
    if (first > last || (skip(at, '/') && !take_value(at, &steps, &step)))
        return false;
    for (unsigned long v = first; v <= last; v += step)
        c->values[field] |= UINT64_C(1)
                            << (field == CRON_WEEKDAY ? v % 7 : v); /* Sunday is 0 and 7 */
    return true;
}

static int take_field(const char **at, enum cron_field field, struct cron *c, struct errmsg *why)
{
    bool is_good;

    if ((field == CRON_DAY || field == CRON_WEEKDAY) && (**at == '*' || **at == '?'))
        c->either_day = false;
    do
        is_good = take_item(at, field, c);
    while (is_good && skip(at, ','));
    if (!is_good || strcspn(*at, SPACE) != 0)
        return errmsg_set(why, ERR_INVALID,
                          "the %s must be %lu to %lu, *, or a form such as 1,3 or 1-5 or */2",
                          ranges[field].what, ranges[field].low, ranges[field].high);
    *at += strspn(*at, SPACE);
    return 0;
}

static struct slice first_word(const char *at)
{
    return slice_of(at, strcspn(at, SPACE));
}

static const char *next_word(const char *at)
{
    at += strcspn(at, SPACE);
    return at + strspn(at, SPACE);
}

static size_t count_words(const char *at)
{
    size_t count = 0;

    for (; *at != '\0'; at = next_word(at))
        count++;
    return count;
}

static const char *expand(const char *text)
{
    static const char *const forms[][2] = {
        { "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
        { "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
        { "@annually", "0 0 1 1 *" },
    };

    for (size_t i = 0; i < ARRAY_LEN(forms) && count_words(text) == 1; i++)
        if (slice_equal(first_word(text), slice_of_str(forms[i][0])))
            return forms[i][1];
    return text;
}

static int parse_interval(const char *at, struct cron *c, struct errmsg *why)
{
    if (count_words(at) != 2 || duration_parse_days(first_word(next_word(at)), &c->every_ns) < 0 ||
        c->every_ns < SECOND || c->every_ns > YEAR_S * SECOND)
        return errmsg_set(why, ERR_INVALID,
                          "the interval must be 1s to a year, such as @every 90m");
    return 0;
}

static int parse_fields(const char *at, struct cron *c, struct errmsg *why)
{
    size_t count = count_words(at);
    int rc = 0;

    if (*at == '@' || (count != CRON_FIELDS && count != CRON_FIELDS - 1))
        return errmsg_set(why, ERR_INVALID,
                          "must be minute, hour, day, month and weekday, such as \"0 3 * * *\", or "
                          "@hourly, @daily, @weekly, @monthly, @yearly or @every TIME");
    c->either_day = true;
    if (count == CRON_FIELDS)
        rc = take_field(&at, CRON_SECOND, c, why);
    else
        c->values[CRON_SECOND] = 1;
    for (enum cron_field field = CRON_MINUTE; field <= CRON_WEEKDAY && rc == 0; field++)
        rc = take_field(&at, field, c, why);
    return rc;
}

struct slice cron_zone(const char *text)
{
    text += strspn(text, SPACE);
    if (strncmp(text, "CRON_TZ=", 8) != 0 && strncmp(text, "TZ=", 3) != 0)
        return slice_of_str("");
    return first_word(text + strcspn(text, "=") + 1);
}

int cron_parse(const char *text, struct cron *out, struct errmsg *why)
{
    const char *at = text + strspn(text, SPACE);
    struct cron c = { 0 };
    int rc;

    if (cron_zone(at).len > 0)
        at = next_word(at);
    if (slice_equal(first_word(at), slice_of_str(EVERY)))
        rc = parse_interval(at, &c, why);
    else
        rc = parse_fields(expand(at), &c, why);
    if (rc == 0)
        *out = c;
    return rc;
}

/* --- Times, in seconds */

static bool has(const struct cron *c, enum cron_field field, int64_t value)
{
    return (c->values[field] >> value & 1) != 0;
}

/* The length of the day, hour or minute around a local time that does not match; 0: it matches. */
static int64_t mismatch(const struct cron *c, int64_t local)
{
    struct civil date = civil_from_days(local / DAY_S);
    bool day = has(c, CRON_DAY, date.day);
    bool weekday = has(c, CRON_WEEKDAY, weekday_from_days(local / DAY_S));

    if (!has(c, CRON_MONTH, date.month) || !(c->either_day ? day || weekday : day && weekday))
        return DAY_S;
    if (!has(c, CRON_HOUR, local % DAY_S / HOUR_S))
        return HOUR_S;
    return has(c, CRON_MINUTE, local % HOUR_S / MINUTE_S) ? 0 : MINUTE_S;
}

static bool fires(const struct cron *c, const struct time_zone *z, int64_t at)
{
    int64_t offset = time_zone_offset(z, at), back = time_zone_offset(z, at - DAY_S) - offset;

    if (c->values[CRON_HOUR] == ALL_HOURS)
        return mismatch(c, at + offset) == 0;
    if (back > 0 && time_zone_offset(z, at - back) != offset)
        return false; /* the clock shows this time again */
    for (int64_t o = time_zone_offset(z, at - MINUTE_S); o <= offset; o += MINUTE_S)
        if (mismatch(c, at + o) == 0)
            return true;
    return false;
}

/* To the next minute that may fire; never across a change of the offset. */
static int64_t stride(const struct cron *c, const struct time_zone *z, int64_t at)
{
    int64_t offset = time_zone_offset(z, at), unit = mismatch(c, at + offset);
    int64_t minutes = unit == 0 ? 1 : (unit - (at + offset) % unit) / MINUTE_S;

    while (minutes > 1 && time_zone_offset(z, at + minutes * MINUTE_S) != offset)
        minutes /= 2;
    return MAX(minutes, 1) * MINUTE_S;
}

wall_ns cron_next(const struct cron *c, const struct time_zone *z, wall_ns after)
{
    /* Local times must not be negative, also on a machine whose clock is not set. */
    int64_t first = MAX(after / SECOND, INT64_C(2) * DAY_S) + 1;

    if (first > INT64_MAX / SECOND - HORIZON_S - MINUTE_S)
        return 0;
    if (c->every_ns != 0)
        return after + c->every_ns;
    for (int64_t at = first - first % MINUTE_S; at < first + HORIZON_S; at += stride(c, z, at)) {
        if (!fires(c, z, at))
            continue;
        for (int64_t second = MAX(first - at, 0); second < MINUTE_S; second++)
            if (has(c, CRON_SECOND, second))
                return (at + second) * SECOND;
    }
    return 0;
}
