/* base/outside.h - Sorts the result of a call to an outside service or program, so that each caller
 * reacts to the same three kinds of failure.
 *
 *     struct outside_result r = outside_sort(OUTSIDE_HTTP, status, retry_after);
 *
 *     if (r.kind == OUTSIDE_LATER)
 *         due = now + outside_wait(r, backoff_doubling(FIRST_NS, MAX_NS, failures));
 *
 * The table of cases is in outside.c. */
#ifndef BASE_OUTSIDE_H
#define BASE_OUTSIDE_H

#include <stddef.h>

#include "base/slice.h"
#include "base/units.h"

#define OUTSIDE_WAIT_MAX_NS (6 * 3600 * NS_PER_S) /* Docker Hub counts pulls over six hours */
#define OUTSIDE_WORDS_MAX   200                   /* a size for the buffer of outside_words() */

enum outside_kind {
    OUTSIDE_DONE,
    OUTSIDE_REFUSED, /* The same call would get the same answer. Change it, or tell the user. */
    OUTSIDE_LATER,   /* The same call may succeed later, but not before `wait` has passed. */
    OUTSIDE_WORKING, /* The other side has the request and may still carry it out. */
};

struct outside_result {
    enum outside_kind kind;
    mono_ns wait; /* what the other side has asked for; 0: it has named no time */
    bool
        is_of_content; /* a refusal that may be of what was sent, and not of who sent it or where */
};

/* What the code of outside_sort() is. */
enum outside_source {
    OUTSIDE_HTTP,      /* a status */
    OUTSIDE_SMTP,      /* a reply before the message: to the greeting, the login or an address */
    OUTSIDE_SMTP_DATA, /* the reply to the message */
    OUTSIDE_PROGRAM,   /* an exit status, read as in sysexits.h; above 128, a signal */
    OUTSIDE_RESTIC,    /* an exit status of restic */
    OUTSIDE_SILENCE,   /* an enum outside_silence */
};

/* Why there is no code from the other side. */
enum outside_silence {
    OUTSIDE_UNREACHED, /* no name, no connection, or it broke off */
    OUTSIDE_UNUSABLE, /* a malformed URL, a forbidden protocol, a certificate that is not trusted */
    OUTSIDE_UNANSWERED, /* it has the whole request, and our time limit has passed */
};

/* `retry_after` is from outside_retry_after(), or 0. */
struct outside_result outside_sort(enum outside_source source, long code, mono_ns retry_after);

/* The pause before the next try: the caller's own, or the other side's if that is longer. */
mono_ns outside_wait(struct outside_result r, mono_ns own);

/* The value of a header Retry-After, in seconds or as a date: RFC 9110, 10.2.3. The result is at most
 * OUTSIDE_WAIT_MAX_NS, and 0 for a time that has passed or cannot be read. */
mono_ns outside_retry_after(struct slice value, wall_ns now);

/* Writes the first line of `answer` that is not blank, as valid UTF-8 without control characters, and
 * cuts it to fit. `cap` is at least 1. Returns `out`. */
const char *outside_words(struct slice answer, char *out, size_t cap);

#endif /* BASE_OUTSIDE_H */
