/* Parses and prints past times in the user's time zone.
 *
 * In this file, a "reading" is what a wall clock shows: a date and time without a zone. It is
 * stored as if it were UTC. */
#include "node/client/cli/spec/moment.h"

#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"

#define DIGITS    "0123456789"
#define SPACES    " \t\r\n"
#define DATE_LEN  10 /* "2026-12-31" */
#define SECOND_NS ((wall_ns)NS_PER_S)
#define MINUTE_NS (60 * SECOND_NS)
#define HOUR_NS   (60 * MINUTE_NS)
#define DAY_NS    (24 * HOUR_NS)

/* --- Zones */

/* Converts `reading`, a date and time in the local zone, to an absolute time. `is_dst` is as in
 * struct tm. */
static bool from_local(wall_ns reading, int is_dst, wall_ns *out)
{
    time_t seconds = (time_t)(reading / SECOND_NS);
    struct tm local;

    if (gmtime_r(&seconds, &local) == NULL)
        return false;
    local.tm_isdst = is_dst;
    seconds = mktime(&local);
    if (seconds <= 0 || seconds >= INT64_MAX / SECOND_NS)
        return false;
    *out = (wall_ns)seconds * SECOND_NS + reading % SECOND_NS;
    return true;
}

/* Converts a local date and time, `reading`, to an absolute time. Fails unless `name` is the local
 * zone's abbreviation at that time, such as CET in winter or CEST in summer.
 *
 * When daylight saving time ends, one hour occurs twice. `name` says which occurrence is meant. */
static bool from_own_zone(wall_ns reading, const char *name, wall_ns *out)
{
    for (int is_dst = 0; is_dst <= 1; is_dst++) {
        char shown[TIME_TEXT_MAX], wanted[sizeof(struct moment_text)];

        time_format(reading, shown);
        (void)snprintf(wanted, sizeof(wanted), "%.10s %.8s %.16s", shown, shown + DATE_LEN + 1,
                       name);
        if (from_local(reading, is_dst, out) && strcasecmp(moment_show(*out).text, wanted) == 0)
            return true;
    }
    return false;
}

/* Parses a number that has at least `len_min` digits and at most two, and advances *at past it.
 * Fails if the number exceeds `max`. */
static bool take_number(const char **at, uint64_t max, size_t len_min, wall_ns *out)
{
    const size_t len = MIN(strspn(*at, DIGITS), (size_t)2);

    *out = 0;
    for (size_t i = 0; i < len; i++)
        *out = 10 * *out + (*(*at)++ - '0');
    return len >= len_min && *out <= (wall_ns)max;
}

/* Parses a time zone into its UTC offset: "+01", "+0530", "-03:30", Go's "+0100 CET", or a name.
 * Names of other zones than the user's are accepted, because a time may be pasted from a distant
 * server's log. The table omits CST and IST, because each names three zones. */
static bool read_offset(const char *text, wall_ns *out)
{
    static const struct {
        const char *names;
        int minutes;
    } zones[] = {
        { " Z UTC GMT WET ", 0 },
        { " CET WEST BST WAT ", 60 },
        { " EET CEST SAST CAT ", 120 },
        { " EEST MSK EAT IDT ", 180 },
        { " PKT ", 300 },
        { " WIB ", 420 },
        { " HKT AWST ", 480 },
        { " JST KST ", 540 },
        { " ACST ", 570 },
        { " AEST ", 600 },
        { " ACDT ", 630 },
        { " AEDT ", 660 },
        { " NZST ", 720 },
        { " NZDT ", 780 },
        { " ADT ", -180 },
        { " AST EDT ", -240 },
        { " EST CDT ", -300 },
        { " MDT ", -360 },
        { " MST PDT ", -420 },
        { " PST AKDT ", -480 },
        { " AKST ", -540 },
        { " HST ", -600 },
    };
    const char *at = text + 1;
    wall_ns hours, minutes = 0;
    char word[16];

    (void)snprintf(word, sizeof(word), " %.8s ", text);
    for (size_t i = 0; strchr(text, ' ') == NULL && i < ARRAY_LEN(zones); i++) {
        *out = zones[i].minutes * MINUTE_NS;
        if (strcasestr(zones[i].names, word) != NULL)
            return true;
    }
    if ((*text != '+' && *text != '-') || !take_number(&at, 23, 2, &hours))
        return false;
    if (*at != '\0' && *at != ' ') {
        at += *at == ':';
        if (!take_number(&at, 59, 2, &minutes))
            return false;
    }
    *out = (*text == '-' ? -1 : 1) * (hours * HOUR_NS + minutes * MINUTE_NS);
    return *at == '\0' ||
           (*at == ' ' && at[1 + strspn(at + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0');
}

static bool from_zone(wall_ns reading, const char *zone, wall_ns *out)
{
    wall_ns offset;

    if (*zone == '\0')
        return from_local(reading, -1, out);
    return from_own_zone(reading, zone, out) ||
           (read_offset(zone, &offset) && !ckd_sub(out, reading, offset) && *out > 0);
}

/* --- Dates and times of day */

/* Parses "9:05", "09:05:30.25" or "9:05 pm", and advances *at past it and any spaces. */
static bool take_clock(const char **at, wall_ns *out)
{
    wall_ns hours, minutes, seconds = 0, fraction = 0;

    if (!take_number(at, 23, 1, &hours) || **at != ':')
        return false;
    ++*at;
    if (!take_number(at, 59, 2, &minutes))
        return false;
    if (**at == ':') {
        ++*at;
        if (!take_number(at, 59, 2, &seconds))
            return false;
        if (**at == '.' && strspn(*at + 1, DIGITS) > 0) {
            ++*at;
            for (wall_ns unit = SECOND_NS / 10; **at >= '0' && **at <= '9'; ++*at, unit /= 10)
                fraction += (**at - '0') * unit;
        }
    }
    *at += strspn(*at, " ");
    if (strncasecmp(*at, "am", 2) == 0 || strncasecmp(*at, "pm", 2) == 0) {
        if (hours == 0 || hours > 12)
            return false;
        hours = hours % 12 + (strncasecmp(*at, "pm", 2) == 0 ? 12 : 0);
        *at += 2 + strspn(*at + 2, " ");
    }
    *out = hours * HOUR_NS + minutes * MINUTE_NS + seconds * SECOND_NS + fraction;
    return true;
}

/* Parses the YYYY-MM-DD at the start of `text`. *out is 00:00 on that date, as if in UTC. */
static bool read_date(const char *text, wall_ns *out)
{
    char midnight[TIME_TEXT_MAX];

    (void)snprintf(midnight, sizeof(midnight), "%.10sT00:00:00Z", text);
    return time_parse(slice_of_str(midnight), out) == 0 && *out > 0 &&
           *out < INT64_MAX - 2 * DAY_NS;
}

static bool read_date_and_time(const char *text, wall_ns *out)
{
    const char *at = text + DATE_LEN + 1;
    wall_ns day, clock;

    return read_date(text, &day) && take_clock(&at, &clock) && from_zone(day + clock, at, out);
}

static bool read_time_of_day(const char *text, wall_ns now, wall_ns *out)
{
    wall_ns today, clock;

    if (!read_date(moment_show(now).text, &today) || !take_clock(&text, &clock))
        return false;
    /* Find the latest occurrence of this time of day that is not in the future. Start with
     * tomorrow's date, because the given zone may be a day ahead of ours. */
    for (int days = 1; days >= -2; days--)
        if (from_zone(today + days * DAY_NS + clock, text, out) && *out <= now)
            return true;
    return false;
}

/* Parses the form "20261231T140600Z", which is used in the names of backups. */
static bool read_compact(const char *t, wall_ns *out)
{
    char text[TIME_TEXT_MAX];

    if (strlen(t) != strlen("20261231T140600Z"))
        return false;
    (void)snprintf(text, sizeof(text), "%.4s-%.2s-%.5s:%.2s:%.3s", t, t + 4, t + 6, t + 11, t + 13);
    return time_parse(slice_of_str(text), out) == 0 && *out > 0;
}

/* Parses "Thu Dec 31 14:06:00 CET 2026", as `date` prints it. The day may also come before the
 * month, and the year before the zone. PostgreSQL and mail headers use such forms. */
static bool read_with_names(const char *text, wall_ns *out)
{
    static const char months[] = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec ";
    char month[5] = "", day[3] = "", year[5] = "", rest[48] = "", iso[80];
    const char *at = text + strcspn(text, " "), *found;

    while (*(at += strspn(at, " ")) != '\0') {
        const size_t len = strcspn(at, " "), digits = strspn(at, DIGITS), used = strlen(rest);

        if (len == digits && len <= 2 && day[0] == '\0')
            (void)snprintf(day, sizeof(day), "%s%.*s", len == 1 ? "0" : "", (int)len, at);
        else if (len == digits && len == 4 && year[0] == '\0')
            (void)snprintf(year, sizeof(year), "%.4s", at);
        else if (len == 3 && month[0] == '\0')
            (void)snprintf(month, sizeof(month), "%.3s ", at);
        else if (used + len + 2 <= sizeof(rest))
            (void)snprintf(rest + used, sizeof(rest) - used, " %.*s", (int)len, at);
        else
            return false;
        at += len;
    }
    if (month[0] == '\0' || rest[0] == '\0' || day[0] == '\0' || year[0] == '\0' ||
        (found = strstr(months, month)) == NULL)
        return false;
    (void)snprintf(iso, sizeof(iso), "%s-%02d-%s%s", year, (int)(found - months) / 4 + 1, day,
                   rest);
    return read_date_and_time(iso, out);
}

/* --- Ages */

/* Reads "1h30m", "2min" or "3 hours", with or without " ago". */
static bool read_age(const char *text, int64_t *out)
{
    static const char *const units[] = { " s sec secs second seconds ",
                                         " m min mins minute minutes ", " h hr hrs hour hours ",
                                         " d day days ", " w week weeks " };
    const size_t digits = strspn(text, DIGITS "."), start = digits + strspn(text + digits, " ");
    size_t len = strlen(text);
    char word[32], plain[32];

    if (len > strlen(" ago") && strcmp(text + len - strlen(" ago"), " ago") == 0)
        len -= strlen(" ago");
    if (duration_parse_days(slice_of(text, len), out) == 0)
        return true;
    if (digits == 0 || start >= len || len > 24 || memchr(text + start, ' ', len - start) != NULL)
        return false;
    (void)snprintf(word, sizeof(word), " %.*s ", (int)(len - start), text + start);
    for (size_t i = 0; i < ARRAY_LEN(units); i++) {
        (void)snprintf(plain, sizeof(plain), "%.*s%c", (int)digits, text, units[i][1]);
        if (strstr(units[i], word) != NULL)
            return duration_parse_days(slice_of_str(plain), out) == 0;
    }
    return false;
}

/* Strips leading and trailing spaces, because a time pasted from a table may have them. Returns an
 * empty text if the input is too long to be a time. */
static struct moment_text trimmed(const char *text)
{
    const char *start = text + strspn(text, SPACES);
    struct moment_text result = { "" };
    size_t len = strlen(start);

    while (len > 0 && strchr(SPACES, start[len - 1]) != NULL)
        len--;
    if (len < sizeof(result.text))
        memcpy(result.text, start, len);
    return result;
}

bool moment_read(const char *given, wall_ns now, wall_ns *out)
{
    const struct moment_text plain = trimmed(given);
    const char *text = plain.text;
    int64_t age;

    if (time_parse(slice_of_str(text), out) == 0)
        return *out > 0;
    if (read_age(text, &age)) {
        if (age < 0 || age >= now)
            return false;
        *out = now - age;
        return true;
    }
    if (strlen(text) > DATE_LEN && text[4] == '-' &&
        (text[DATE_LEN] == ' ' || text[DATE_LEN] == 'T'))
        return read_date_and_time(text, out);
    return read_compact(text, out) || read_with_names(text, out) ||
           read_time_of_day(text, now, out);
}

bool moment_is_time_of_day(const char *given)
{
    const struct moment_text plain = trimmed(given);
    const char *at = plain.text;

    return take_clock(&at, &(wall_ns){ 0 });
}

struct moment_text moment_for_api(const char *text, wall_ns now)
{
    struct moment_text result;
    double seconds;
    wall_ns time;
    int64_t age;

    /* A plain number, or text that cannot be parsed, is sent unchanged. An age such as "2h ago" is
     * sent as a duration, so that the node counts back from its own clock, which may differ from
     * ours. Any other time is sent as a timestamp. */
    if (parse_real(text, 0, 9e9, &seconds) || !moment_read(text, now, &time))
        (void)snprintf(result.text, sizeof(result.text), "%s", text);
    else if (read_age(trimmed(text).text, &age))
        duration_format(age, result.text);
    else
        time_format(time, result.text);
    return result;
}

/* --- Printing */

static struct moment_text format_local(wall_ns time, bool is_exact, bool is_word)
{
    const time_t seconds = (time_t)(time / SECOND_NS);
    char clock[24] = "", zone[16] = "", utc[TIME_TEXT_MAX];
    struct moment_text shown = { "" };
    const char *decimals;
    struct tm local;

    time_format(time, utc);
    decimals = is_exact ? utc + strcspn(utc, ".Z") : "";
    if (localtime_r(&seconds, &local) == NULL)
        return shown;
    /* They fit. */
    (void)strftime(clock, sizeof(clock), "%Y-%m-%d %H:%M:%S", &local);
    if (is_word) {
        const long minutes = labs(local.tm_gmtoff) / 60;

        clock[DATE_LEN] = 'T';
        (void)snprintf(zone, sizeof(zone), "%c%02d:%02d", local.tm_gmtoff < 0 ? '-' : '+',
                       (int)(minutes / 60 % 24), (int)(minutes % 60));
    } else {
        (void)strftime(zone, sizeof(zone), " %Z", &local);
    }
    (void)snprintf(shown.text, sizeof(shown.text), "%s%.*s%s", clock,
                   (int)MIN(strcspn(decimals, "Z"), (size_t)10), decimals,
                   is_word && local.tm_gmtoff == 0 ? "Z" : zone);
    return shown;
}

struct moment_text moment_show(wall_ns time)
{
    return format_local(time, /*is_exact=*/false, /*is_word=*/false);
}

struct moment_text moment_show_exactly(wall_ns time)
{
    return format_local(time, /*is_exact=*/true, /*is_word=*/false);
}

struct moment_text moment_as_argument(wall_ns time)
{
    return format_local(time, /*is_exact=*/true, /*is_word=*/true);
}

struct moment_message moment_localize(const char *message)
{
    struct moment_message out = { "" };
    bool is_in_command = false;
    size_t used = 0;

    for (const char *at = message;
         *at != '\0' && used + sizeof(struct moment_text) < sizeof(out.text);) {
        const size_t len = at == message || at[-1] == ' ' ? strspn(at, DIGITS "-:.T") : 0;
        wall_ns time;

        if (at[len] == 'Z' && time_parse(slice_of(at, len + 1), &time) == 0 && time > 0) {
            used += (size_t)snprintf(out.text + used, sizeof(out.text) - used, "%s",
                                     (is_in_command ? moment_as_argument : moment_show)(time).text);
            at += len + 1;
        } else {
            is_in_command = is_in_command != (*at == '`');
            out.text[used++] = *at++;
        }
    }
    return out;
}
