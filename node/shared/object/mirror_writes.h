/* node/shared/object/mirror_writes.h - Says when the writes to a mirrored volume reach its mirror, and what a
 * failover may therefore lose. Pure. */
#ifndef NODE_SHARED_OBJECT_MIRROR_WRITES_H
#define NODE_SHARED_OBJECT_MIRROR_WRITES_H

#include "base/errmsg.h"
#include "node/shared/object/task_spec.h"
#include "node/shared/object/volume_mirror.h"

/* What the volume's label in this mount asks for. */
enum write_mode mount_write_mode(const struct mount *m);

/* Names the writes that may be missing if the holder is lost now, such as "unsynced writes of the last 1 s". */
struct errmsg mirror_writes_at_risk(const struct volume_mirror *m);

#endif /* NODE_SHARED_OBJECT_MIRROR_WRITES_H */
