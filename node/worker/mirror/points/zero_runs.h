/* node/worker/mirror/points/zero_runs.h - Packs bytes by leaving out their runs of zeros: docs/formats/mirrors.md. Pure.
 *
 * The blocks of ext4's journal, which are most of what a quiet volume overwrites, are nearly all zeros. */
#ifndef NODE_WORKER_MIRROR_POINTS_ZERO_RUNS_H
#define NODE_WORKER_MIRROR_POINTS_ZERO_RUNS_H

#include <stdbool.h>

#include "base/slice.h"

/* Packs `in` into `out`, which must have room for `in.len` bytes. Returns the packed length, which
 * is at least 4, or 0 if packing saves no space. */
size_t zero_runs_pack(struct slice in, uint8_t *out);

/* Unpacks in place. False: the first `packed_len` bytes are not the packed form of `len` bytes. */
bool zero_runs_unpack(uint8_t *bytes, size_t packed_len, size_t len);

#endif /* NODE_WORKER_MIRROR_POINTS_ZERO_RUNS_H */
