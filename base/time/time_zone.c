/* A file has a block with 32-bit times, the same with 64-bit times, and a line with the rule for all
 * later times, such as "CET-1CEST,M3.5.0,M10.5.0/3". */
#include "base/time/time_zone.h"

#include <ctype.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/calendar.h"

enum { HEADER_LEN = 44, TYPE_LEN = 6, RULE_LEN_MAX = 128, OFFSET_MAX = 26 * HOUR_S };

static int64_t offset_of_type(const struct time_zone *z, size_t type)
{
    return (int32_t)be_get(z->types + type * TYPE_LEN, 4);
}

static bool take_block(struct slice *file, size_t time_len, struct time_zone *z)
{
    enum { UT, STANDARD, LEAPS, TIMES, TYPES, NAMES, COUNTS };
    uint64_t n[COUNTS], len;

    if (file->len < HEADER_LEN || memcmp(file->ptr, "TZif", 4) != 0)
        return false;
    for (size_t i = 0; i < COUNTS; i++)
        n[i] = be_get(file->ptr + 20 + 4 * i, 4);
    len = HEADER_LEN + n[TIMES] * (time_len + 1) + n[TYPES] * TYPE_LEN + n[NAMES] + n[STANDARD] +
          n[UT];
    if (len > file->len || n[LEAPS] > 0 || n[TYPES] == 0)
        return false;
    z->count = (size_t)n[TIMES];
    z->times = file->ptr + HEADER_LEN;
    z->type_of = z->times + z->count * time_len;
    z->types = z->type_of + z->count;
    for (size_t i = 0; i < z->count; i++)
        if (z->type_of[i] >= n[TYPES])
            return false;
    for (size_t i = 0; i < n[TYPES]; i++)
        if (offset_of_type(z, i) < -OFFSET_MAX || offset_of_type(z, i) > OFFSET_MAX)
            return false;
    *file = slice_of(file->ptr + len, file->len - (size_t)len);
    return true;
}

/* --- The rule */

static bool skip(const char **at, char c)
{
    bool found = **at == c;

    *at += found;
    return found;
}

static bool take_number(const char **at, int64_t low, int64_t high, int64_t *out)
{
    return isdigit((unsigned char)**at) && take_int(at, low, high, out);
}

/* "CET", "<+0530>" */
static bool skip_name(const char **at)
{
    const char *first = *at;

    if (skip(at, '<')) {
        *at += strcspn(*at, ">");
        return skip(at, '>');
    }
    while (isalpha((unsigned char)**at))
        ++*at;
    return *at > first;
}

/* "-5:30" */
static bool take_time(const char **at, int64_t hours_max, int64_t *out)
{
    bool negative = !skip(at, '+') && skip(at, '-');
    int64_t hours, minutes = 0;

    if (!take_number(at, 0, hours_max, &hours) ||
        (skip(at, ':') && !take_number(at, 0, 59, &minutes)))
        return false;
    *out = (hours * HOUR_S + minutes * MINUTE_S) * (negative ? -1 : 1);
    return true;
}

static bool take_change(const char **at, struct zone_change *c)
{
    c->time = INT64_C(2) * HOUR_S;
    return skip(at, ',') && skip(at, 'M') && take_number(at, 1, 12, &c->month) && skip(at, '.') &&
           take_number(at, 1, 5, &c->week) && skip(at, '.') && take_number(at, 0, 6, &c->weekday) &&
           (!skip(at, '/') || take_time(at, 167, &c->time));
}

static bool take_rule(const char *at, struct time_zone *z)
{
    int64_t west;

    if (!skip(&at, '\n') || !skip_name(&at) || !take_time(&at, 24, &west))
        return false;
    z->standard = z->summer = -west;
    if (*at == '\n')
        return true;
    west -= HOUR_S;
    if (!skip_name(&at) || (*at != ',' && !take_time(&at, 24, &west)))
        return false;
    z->summer = -west;
    return take_change(&at, &z->begins) && take_change(&at, &z->ends) && *at == '\n';
}

int time_zone_parse(struct slice file, struct time_zone *out)
{
    struct time_zone z = { 0 };
    char rule[RULE_LEN_MAX + 1] = "";

    if (!take_block(&file, 4, &z) || !take_block(&file, 8, &z) || file.len > RULE_LEN_MAX)
        return ERR_MALFORMED;
    memcpy(rule, file.ptr, file.len);
    if (!take_rule(rule, &z))
        return ERR_MALFORMED;
    *out = z;
    return 0;
}

/* --- Offsets */

static int64_t local_time_of(const struct zone_change *c, int64_t year)
{
    int64_t first = days_from_civil((struct civil){ .year = year, .month = c->month, .day = 1 });
    int64_t day = first + (c->weekday - weekday_from_days(first) + 7) % 7 + 7 * (c->week - 1);

    if (civil_from_days(day).month != c->month) /* week 5 is the last one */
        day -= 7;
    return day * DAY_S + c->time;
}

static int64_t offset_by_rule(const struct time_zone *z, int64_t at)
{
    int64_t year = civil_from_days((at + z->standard) / DAY_S).year;
    int64_t begins = local_time_of(&z->begins, year) - z->standard;
    int64_t ends = local_time_of(&z->ends, year) - z->summer;
    bool is_summer = begins < ends ? at >= begins && at < ends : at >= begins || at < ends;

    return is_summer ? z->summer : z->standard;
}

int64_t time_zone_offset(const struct time_zone *z, int64_t at)
{
    size_t past = 0, high = z->count;

    while (past < high) {
        size_t middle = past + (high - past) / 2;

        if ((int64_t)be_get(z->times + 8 * middle, 8) <= at)
            past = middle + 1;
        else
            high = middle;
    }
    if (past < z->count)
        return offset_of_type(z, past == 0 ? 0 : z->type_of[past - 1]);
    return z->summer == z->standard ? z->standard : offset_by_rule(z, at);
}
