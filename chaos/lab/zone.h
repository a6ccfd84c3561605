/* chaos/lab/zone.h - Stands in for the DNS provider of floating names. A hook on each node writes a name's record
 * to a file, and clients read it before each request, so the record has a lifetime of zero. */
#ifndef CHAOS_LAB_ZONE_H
#define CHAOS_LAB_ZONE_H

#include "chaos/lab/sites/sites.h"

/* Gives the daemons that hook, if a client of the scenario knows only a name.  Errors of write(2) */
NODISCARD int zone_make(const struct lab *lab, struct keeper_config *config, struct errmsg *why);

/* Returns the `address=` of these clients as an IP address; "" if it is a name without a record. */
struct address_text zone_resolve(const struct lab *lab, const struct scenario_data *d);

#endif /* CHAOS_LAB_ZONE_H */
