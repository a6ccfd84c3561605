/* Defines the types of leases.h. */
#include "mirror/state/leases.h"

FIELDS_DEFINE(fence, FENCE_FIELDS);
FIELDS_DEFINE(held_lease, HELD_LEASE_FIELDS);
FIELDS_DEFINE(leases, LEASES_FIELDS);
