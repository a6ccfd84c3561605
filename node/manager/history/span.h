/* node/manager/history/span.h - Writes a length of time as people read it. Pure. */
#ifndef NODE_MANAGER_HISTORY_SPAN_H
#define NODE_MANAGER_HISTORY_SPAN_H

#include <stdint.h>

/* A rounded length of time, such as "14 s" or "3 min". */
struct span_text {
    char text[24];
};
struct span_text span_text(int64_t ns);

#endif /* NODE_MANAGER_HISTORY_SPAN_H */
