/* runtime/log/log_marks.h - Finds where in a container's log file the records since a given time
 * begin.
 *
 * The clock may step back, so the times in a file are not sorted and cannot be bisected. Instead the
 * file is read once as it grows, and gets marks: each says how late the latest record before it is.
 * They are an extended attribute of the file, so they follow it through rotations
 * (docs/formats/runtime.md). Without them, readers begin at its start. Both functions block. */
#ifndef RUNTIME_LOG_LOG_MARKS_H
#define RUNTIME_LOG_LOG_MARKS_H

#include <stdint.h>
#include <sys/types.h>

#include "base/units.h"

#define LOG_MARK_STEP (256 * KIB) /* between the newest marks; older ones are further apart */

/* Reads on from the last mark and sets new ones, if more than `unmarked_max` bytes follow it. A
 * failure only costs readers time, and is not reported. */
void log_marks_update(const char *path, uint64_t unmarked_max);

/* The start of a line before which all records are older than `since`; 0 if none is known. */
off_t log_marks_find(int fd, wall_ns since);

#endif /* RUNTIME_LOG_LOG_MARKS_H */
