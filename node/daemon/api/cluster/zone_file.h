/* node/daemon/api/cluster/zone_file.h - A scheduled job gets the rules of its time zone from this machine's tzdata. */
#ifndef NODE_DAEMON_API_CLUSTER_ZONE_FILE_H
#define NODE_DAEMON_API_CLUSTER_ZONE_FILE_H

#include "node/shared/object/service.h"

/* Copies the file of the zone that the labels name into the spec, so that all managers compute the
 * same times. Without such a file the spec gets none, and admission refuses it.  -ENOMEM */
NODISCARD int zone_file_attach(struct service_spec *spec);

#endif /* NODE_DAEMON_API_CLUSTER_ZONE_FILE_H */
