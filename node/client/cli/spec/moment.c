/* Reads and prints a past time in the user's time zone. */
#include "node/client/cli/spec/moment.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/time/time_text.h"

#define DATE_LEN   10 /* "2026-12-31" */
#define MINUTE_LEN 5  /* "14:06" */

/* time_parse() checks the form and the calendar, as if the time were in UTC. */
static bool read_local(const char *date, const char *clock, wall_ns *out)
{
    char text[TIME_TEXT_MAX];
    struct tm local;
    time_t seconds;

    if (strlen(clock) != MINUTE_LEN && strlen(clock) != MINUTE_LEN + strlen(":00"))
        return false;
    (void)snprintf(text, sizeof(text), "%.10sT%.8s%sZ", date, clock,
                   strlen(clock) == MINUTE_LEN ? ":00" : "");
    if (time_parse(slice_of_str(text), out) < 0)
        return false;
    seconds = (time_t)(*out / (wall_ns)NS_PER_S);
    if (gmtime_r(&seconds, &local) == NULL)
        return false;
    local.tm_isdst = -1;
    seconds = mktime(&local);
    if (seconds <= 0 || seconds >= INT64_MAX / (wall_ns)NS_PER_S)
        return false;
    *out = (wall_ns)seconds * (wall_ns)NS_PER_S;
    return true;
}

static bool read_time_of_day(const char *text, wall_ns now, wall_ns *out)
{
    char clock[sizeof("014:06:00")];

    if (strlen(text) > strlen("14:06:00"))
        return false;
    (void)snprintf(clock, sizeof(clock), "%s%.8s", text[0] != '\0' && text[1] == ':' ? "0" : "",
                   text);
    return read_local(moment_show(now).text, clock, out) &&
           (*out <= now ||
            read_local(moment_show(now - 24 * 3600 * (wall_ns)NS_PER_S).text, clock, out));
}

bool moment_read(const char *text, wall_ns now, wall_ns *out)
{
    int64_t age;

    if (time_parse(slice_of_str(text), out) == 0)
        return *out > 0;
    if (duration_parse_days(slice_of_str(text), &age) == 0) {
        if (age < 0 || age >= now)
            return false;
        *out = now - age;
        return true;
    }
    if (strlen(text) > DATE_LEN && (text[DATE_LEN] == ' ' || text[DATE_LEN] == 'T'))
        return read_local(text, text + DATE_LEN + 1, out);
    return read_time_of_day(text, now, out);
}

struct moment_text moment_show(wall_ns time)
{
    const time_t seconds = (time_t)(time / (wall_ns)NS_PER_S);
    struct moment_text shown = { "" };
    struct tm local;

    if (localtime_r(&seconds, &local) != NULL)
        (void)strftime(shown.text, sizeof(shown.text), "%Y-%m-%d %H:%M:%S %Z",
                       &local); /* it fits */
    return shown;
}
