#include "mirror/points/marker.h"

#include <string.h>

#include "base/byte_order.h"

/* The marker begins the image, where an ext4 file system has zeros. */
static const char magic[16] = "shoal rewinding";

void rewind_marker_write(uint8_t out[REWIND_MARKER_LEN], wall_ns undo_point, bool has_no_undo)
{
    memcpy(out, magic, sizeof(magic));
    (void)be_put(out + sizeof(magic), (uint64_t)undo_point, 8);
    out[REWIND_MARKER_LEN - 1] = has_no_undo;
}

wall_ns rewind_marker_undo_point(struct slice sector)
{
    if (sector.len < REWIND_MARKER_LEN || memcmp(sector.ptr, magic, sizeof(magic)) != 0)
        return 0;
    return (wall_ns)(be_get(sector.ptr + sizeof(magic), 8) & INT64_MAX);
}

bool rewind_marker_has_no_undo(struct slice sector)
{
    return rewind_marker_undo_point(sector) != 0 && sector.ptr[REWIND_MARKER_LEN - 1] == 1;
}
