/* Leaves out the total and the time left where they are not known. */
#include "node/shared/object/text/pace_words.h"

#include "base/time/time_text.h"

#define LEFT_MAX_S (UINT64_C(10000) * 3600)

/* Rounds up, to seconds, or to minutes if it is long. */
static int64_t time_left(const struct copy_pace *pace)
{
    const uint64_t seconds = MIN((pace->total - pace->done - 1) / pace->rate + 1, LEFT_MAX_S);

    return (int64_t)((seconds < 120 ? seconds : (seconds + 59) / 60 * 60) * NS_PER_S);
}

struct errmsg pace_rate_words(const struct copy_pace *pace)
{
    char left[DURATION_TEXT_MAX];
    struct errmsg text = { "" };

    if (pace->done >= pace->total) {
        errmsg_set(&text, 0, "%.1f MB/s", (double)pace->rate / 1e6);
        return text;
    }
    duration_format(time_left(pace), left);
    errmsg_set(&text, 0, "%.1f MB/s, %s left", (double)pace->rate / 1e6, left);
    return text;
}

struct errmsg pace_words(const struct copy_pace *pace)
{
    struct errmsg text = { "" };

    if (pace->done <= pace->total)
        errmsg_set(&text, 0, "%.0f of %.0f MB, %.100s", (double)pace->done / 1e6,
                   (double)pace->total / 1e6, pace_rate_words(pace).text);
    else
        errmsg_set(&text, 0, "%.0f MB, %.100s", (double)pace->done / 1e6,
                   pace_rate_words(pace).text);
    return text;
}
