/* node/shared/object/lease.h - The times of a task's lease: docs/decisions/leases.md. */
#ifndef NODE_SHARED_OBJECT_LEASE_H
#define NODE_SHARED_OBJECT_LEASE_H

#include "base/units.h"

/* A daemon that has crashed is back sooner. */
#define SHARE_LEASE_NS (15 * NS_PER_S)
/* The leader waits longer, because a frozen task's last writes have yet to reach the share. */
#define SHARE_LEASE_WAIT_NS (SHARE_LEASE_NS + 5 * NS_PER_S)
/* The leader needs 3 s to give a silent link up, and another second to mark its node as down. */
#define MIRROR_LEASE_NS (2500 * NS_PER_MS)
/* How often a node extends its leases. */
#define LEASE_TICK_NS (400 * NS_PER_MS)

#endif /* NODE_SHARED_OBJECT_LEASE_H */
