/* node/shared/remote/log_position.c - Tells new lines of a log from those that were read before. */
#include "node/shared/remote/log_position.h"

#include <stdio.h>
#include <string.h>

#include "base/text/parse.h"

struct log_position log_position_at(wall_ns floor)
{
    return (struct log_position){ .floor = floor, .time = floor };
}

void log_position_rewind(struct log_position *p)
{
    p->is_repeating = true;
    p->repeated = 0;
}

/* Times are compared only until the first new line, because the node's clock may step back. */
bool log_position_advance(struct log_position *p, wall_ns time)
{
    if (p->is_repeating && (time < p->time || (time == p->time && p->repeated++ < p->count)))
        return false;
    p->is_repeating = false;
    if (time >= p->floor) {
        p->count = time == p->time ? p->count + 1 : 1;
        p->time = time;
    }
    return true;
}

size_t log_mark_format(const struct log_mark *m, char out[LOG_MARK_LEN_MAX])
{
    return (size_t)snprintf(out, LOG_MARK_LEN_MAX, "%lld %s", (long long)m->time,
                            m->container.text);
}

bool log_mark_parse(struct slice text, struct log_mark *out)
{
    char copy[LOG_MARK_LEN_MAX] = "";
    const char *at = copy;

    *out = (struct log_mark){ 0 };
    if (text.len == 0 || text.len >= sizeof(copy))
        return false;
    memcpy(copy, text.ptr, text.len);
    return take_int(&at, INT64_MIN, INT64_MAX, &out->time) && *at++ == ' ' &&
           (*at == '\0' || id_parse(slice_of_str(at), &out->container) == 0);
}
