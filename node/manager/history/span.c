/* Writes a length of time as people read it. */
#include "node/manager/history/span.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/units.h"

struct span_text span_text(int64_t ns)
{
    const int64_t s = MAX(ns / (int64_t)NS_PER_S, 1), hours = s / 3600;
    struct span_text out;

    (void)snprintf(out.text, sizeof(out.text), "%" PRId64 " %s",
                   s < 120     ? s
                   : hours < 2 ? s / 60
                               : hours,
                   s < 120     ? "s"
                   : hours < 2 ? "min"
                               : "h");
    return out;
}
