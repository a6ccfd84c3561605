/* The rate is the mean since the copy began, so that the time left does not jump with each burst. */
#include "node/client/stack/plan/copy_lines.h"

#include <stdio.h>

#include "base/sys/clock.h"
#include "node/client/cli/output/terminal.h"
#include "node/client/stack/plan/progress.h"
#include "node/shared/object/text/pace_words.h"

#define PERIOD_NS (5 * NS_PER_S)

struct copy_lines copy_lines_begin(const char *subject, const char *verb, uint64_t total)
{
    const mono_ns now = clock_mono();

    return (struct copy_lines){
        .subject = subject, .verb = verb, .total = total, .began_at = now, .said_at = now
    };
}

void copy_lines_add(struct copy_lines *c, uint64_t bytes)
{
    struct errmsg line;

    if (c == NULL)
        return;
    c->done += bytes;
    line = copy_lines_take(c, clock_mono());
    if (line.text[0] == '\0')
        return;
    terminal_status_reset();
    stack_say(c->subject, line.text);
    (void)fflush(stdout);
}

struct errmsg copy_lines_take(struct copy_lines *c, mono_ns now)
{
    const uint64_t ms = (now - c->began_at) / NS_PER_MS;
    struct errmsg line = { "" };

    if (now - c->said_at < PERIOD_NS)
        return line;
    if (c->done == c->said_done) {
        errmsg_set(&line, 0, "%s (%.0f MB, %us so far)", c->verb, (double)c->done / 1e6,
                   (unsigned)(ms / 1000));
    } else {
        const struct copy_pace pace = { c->done, c->total, MAX(c->done * 1000 / ms, 1u) };

        errmsg_set(&line, 0, "%s, %.200s", c->verb, pace_words(&pace).text);
    }
    c->said_at = now;
    c->said_done = c->done;
    return line;
}
