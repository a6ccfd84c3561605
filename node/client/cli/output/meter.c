/* Prints the progress of a step that takes long, line by line. */
#include "node/client/cli/output/meter.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "node/client/cli/output/printable.h"

#define FIRST_NS  (2 * NS_PER_S)
#define REPEAT_NS (5 * NS_PER_S)

void meter_begin(struct meter *m, mono_ns now, const char *format, ...)
{
    va_list args;

    *m = (struct meter){ .began = now, .due = mono_after(now, FIRST_NS) };
    va_start(args, format);
    (void)vsnprintf(m->step, sizeof(m->step), format, args);
    va_end(args);
    printable_printf(stdout, "%s\n", m->step);
    (void)fflush(stdout); /* people watch it */
}

void meter_show(struct meter *m, mono_ns now, uint64_t done)
{
    if (now < m->due)
        return;
    m->due = mono_after(now, REPEAT_NS);
    printable_printf(stdout, "%s (%" PRIu64 " s", m->step, (uint64_t)((now - m->began) / NS_PER_S));
    if (m->total > 0)
        (void)printf(", %.1f of %.1f MiB", (double)done / (double)MIB,
                     (double)m->total / (double)MIB);
    (void)puts(")");
    (void)fflush(stdout);
}
