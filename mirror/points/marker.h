/* mirror/points/marker.h - Writes and recognises the marker that an image has in its first sector
 * while a rewind changes it: docs/formats/mirrors.md. Pure. */
#ifndef MIRROR_POINTS_MARKER_H
#define MIRROR_POINTS_MARKER_H

#include "base/slice.h"
#include "base/units.h"

#define REWIND_MARKER_LEN 25

/* Encodes the marker that says that a rewind is in progress. If the rewind is interrupted, recovery
 * restores the point with the time `undo_point`:
 *   - Normally, pass the point taken just before the rewind. Recovery then undoes the rewind.
 *   - With `has_no_undo`, pass the rewind's target. Recovery then finishes the rewind. */
void rewind_marker_write(uint8_t out[REWIND_MARKER_LEN], wall_ns undo_point, bool has_no_undo);

/* Returns the time of the point to return to, or 0 if the sector has no marker. */
wall_ns rewind_marker_undo_point(struct slice sector);
bool rewind_marker_has_no_undo(struct slice sector);

#endif /* MIRROR_POINTS_MARKER_H */
