/* The first row that matches decides. A code without a row counts as "later": a needless retry costs
 * less than work that is given up by mistake. */
#include "base/outside.h"

#include <string.h>

#include "base/attr.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "base/time/calendar.h"
#include "base/utf8.h"

#define WAIT_MAX_S (OUTSIDE_WAIT_MAX_NS / NS_PER_S)

static const struct {
    enum outside_source source;
    int first, last;
    enum outside_kind kind;
    bool is_of_content;
} cases[] = {
    { OUTSIDE_HTTP, 200, 299, OUTSIDE_DONE, false },
    { OUTSIDE_HTTP, 300, 399, OUTSIDE_REFUSED, false }, /* a redirect that was not followed */
    { OUTSIDE_HTTP, 401, 402, OUTSIDE_REFUSED, false },
    { OUTSIDE_HTTP, 404, 405, OUTSIDE_REFUSED, false },
    { OUTSIDE_HTTP, 407, 407, OUTSIDE_REFUSED, false }, /* the proxy wants a login */
    { OUTSIDE_HTTP, 408, 408, OUTSIDE_LATER, false },
    { OUTSIDE_HTTP, 410, 410, OUTSIDE_REFUSED, false },
    { OUTSIDE_HTTP, 423, 423, OUTSIDE_WORKING, false }, /* locked by an earlier request */
    { OUTSIDE_HTTP, 425, 425, OUTSIDE_LATER, false },
    { OUTSIDE_HTTP, 429, 429, OUTSIDE_LATER, false },
    { OUTSIDE_HTTP, 400, 499, OUTSIDE_REFUSED, true }, /* web firewalls answer 403 or 406 */

    /* RFC 5321, 4.2.1 */
    { OUTSIDE_SMTP, 200, 299, OUTSIDE_DONE, false },
    { OUTSIDE_SMTP, 500, 599, OUTSIDE_REFUSED, false },
    { OUTSIDE_SMTP_DATA, 200, 299, OUTSIDE_DONE, false },
    { OUTSIDE_SMTP_DATA, 500, 599, OUTSIDE_REFUSED, true },

    { OUTSIDE_PROGRAM, 0, 0, OUTSIDE_DONE, false },
    { OUTSIDE_PROGRAM, 64, 64, OUTSIDE_REFUSED, false }, /* EX_USAGE */
    { OUTSIDE_PROGRAM, 75, 75, OUTSIDE_WORKING, false }, /* EX_TEMPFAIL: it asks to be run again */
    { OUTSIDE_PROGRAM, 77, 78, OUTSIDE_REFUSED, false }, /* EX_NOPERM, EX_CONFIG */
    { OUTSIDE_PROGRAM, 126, 127, OUTSIDE_REFUSED, false }, /* it cannot be run */

    /* Before 0.17, restic exits with 1 in the last three cases. */
    { OUTSIDE_RESTIC, 0, 0, OUTSIDE_DONE, false },
    { OUTSIDE_RESTIC, 10, 10, OUTSIDE_REFUSED, false }, /* there is no repository */
    { OUTSIDE_RESTIC, 11, 11, OUTSIDE_WORKING, false }, /* another restic has the lock */
    { OUTSIDE_RESTIC, 12, 12, OUTSIDE_REFUSED, false }, /* the password is wrong */

    { OUTSIDE_SILENCE, OUTSIDE_UNUSABLE, OUTSIDE_UNUSABLE, OUTSIDE_REFUSED, false },
    { OUTSIDE_SILENCE, OUTSIDE_UNANSWERED, OUTSIDE_UNANSWERED, OUTSIDE_WORKING, false },
};

struct outside_result outside_sort(enum outside_source source, long code, mono_ns retry_after)
{
    struct outside_result r = { .kind = OUTSIDE_LATER };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        if (cases[i].source == source && code >= cases[i].first && code <= cases[i].last) {
            r.kind = cases[i].kind;
            r.is_of_content = cases[i].is_of_content;
            break;
        }
    }
    if (r.kind == OUTSIDE_DONE || retry_after == 0)
        return r;
    /* A refusal that names a time is not for good: GitHub limits rates with 403, and see RFC 9110, 15.5.14. */
    return (struct outside_result){ .kind = r.kind == OUTSIDE_REFUSED ? OUTSIDE_LATER : r.kind,
                                    .wait = MIN(retry_after, OUTSIDE_WAIT_MAX_NS) };
}

mono_ns outside_wait(struct outside_result r, mono_ns own)
{
    return MAX(r.wait, own);
}

/* --- Retry-After */

static bool is_separator(uint8_t c)
{
    return c <= ' ' || c == ',' || c == '-' || c == ':';
}

static struct slice take_word(struct slice *text)
{
    size_t start = 0, end;
    struct slice word;

    while (start < text->len && is_separator(text->ptr[start]))
        start++;
    for (end = start; end < text->len && !is_separator(text->ptr[end]);)
        end++;
    word = slice_of(text->ptr + start, end - start);
    *text = slice_of(text->ptr + end, text->len - end);
    return word;
}

/* -1: it is no number of up to four digits. */
static int64_t number_of(struct slice word)
{
    uint64_t n;

    return word.len > 0 && leading_digits(word, 4, &n) == word.len ? (int64_t)n : -1;
}

/* 0: it is no month. */
static int64_t month_of(struct slice word)
{
    static const char names[] = "JanFebMarAprMayJunJulAugSepOctNovDec";

    for (size_t i = 0; i < 12 && word.len == 3; i++)
        if (memcmp(word.ptr, names + 3 * i, 3) == 0)
            return (int64_t)i + 1;
    return 0;
}

/* Seconds since 1970, or 0. RFC 9110, 5.6.7 has three forms:
 *     Sun, 06 Nov 1994 08:49:37 GMT      Sunday, 06-Nov-94 08:49:37 GMT      Sun Nov  6 08:49:37 1994 */
static int64_t date_of(struct slice text)
{
    struct slice words[7];
    const struct slice *time;
    int64_t hour, minute, second;
    struct civil day;
    bool is_asctime;

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        words[i] = take_word(&text);
    is_asctime = month_of(words[1]) != 0;
    day = (struct civil){ .year = number_of(words[is_asctime ? 6 : 3]),
                          .month = month_of(words[is_asctime ? 1 : 2]),
                          .day = number_of(words[is_asctime ? 2 : 1]) };
    time = &words[is_asctime ? 3 : 4];
    hour = number_of(time[0]);
    minute = number_of(time[1]);
    second = number_of(time[2]);
    if (day.year < 0 || day.month == 0 || day.day < 1 || day.day > 31 || hour < 0 || hour > 23 ||
        minute < 0 || minute > 59 || second < 0 || second > 60)
        return 0;
    if (day.year < 100)
        day.year += day.year < 70 ? 2000 : 1900;
    return ((days_from_civil(day) * 24 + hour) * 60 + minute) * 60 + second;
}

mono_ns outside_retry_after(struct slice value, wall_ns now)
{
    uint64_t seconds;
    int64_t left;

    while (slice_strip(&value, " ") || slice_strip(&value, "\t"))
        continue;
    if (value.len == 0)
        return 0;
    if (leading_digits(value, 19, &seconds) == 0) {
        left = date_of(value);
        left -= left == 0 ? 0 : now / (wall_ns)NS_PER_S;
        seconds = (uint64_t)MAX(left, 0);
    } else if (memchr(value.ptr, '.', value.len) != NULL) {
        seconds++; /* some servers send a fraction */
    }
    return MIN(seconds, WAIT_MAX_S) * NS_PER_S;
}

/* --- The other side's words */

/* Terminals also obey the controls U+0080 to U+009F. */
static bool is_blank(const uint8_t *at, size_t len)
{
    return len == 1 ? at[0] <= ' ' || at[0] == 127 : len == 2 && at[0] == 0xc2 && at[1] < 0xa0;
}

const char *outside_words(struct slice answer, char *out, size_t cap)
{
    size_t len = 0, kept = 0;

    for (size_t at = 0; at < answer.len && (len == 0 || answer.ptr[at] != '\n');) {
        size_t valid = utf8_sequence_len(slice_of(answer.ptr + at, answer.len - at));
        bool is_space = is_blank(answer.ptr + at, valid);
        struct slice piece = is_space     ? slice_of(" ", 1)
                             : valid == 0 ? slice_of("?", 1)
                                          : slice_of(answer.ptr + at, valid);

        at += MAX(valid, (size_t)1);
        if (is_space && (len == 0 || len > kept))
            continue;
        if (len + piece.len >= cap)
            break;
        memcpy(out + len, piece.ptr, piece.len);
        len += piece.len;
        kept = is_space ? kept : len;
    }
    out[kept] = '\0';
    return out;
}
