/* node/manager/storage/volumes/findings.h - Tells what nodes hold of volumes, for findings and reasons. Pure. */
#ifndef NODE_MANAGER_STORAGE_VOLUMES_FINDINGS_H
#define NODE_MANAGER_STORAGE_VOLUMES_FINDINGS_H

#include "node/manager/storage/hooks.h"

/* Each returns a text such as "1.9 MB, created 3 days ago". `event` is what happened at the time `at`. */
struct data_facts {
    char text[96];
};
struct data_facts data_facts_of(uint64_t size, const char *event, wall_ns at, wall_ns now);
struct data_facts copy_facts(const struct node_volume *copy, wall_ns now);
struct data_facts claim_facts(const struct store *s, const struct volume *v, wall_ns now);

/* Whether a task is meant to run with the claim on its holder. */
bool claim_is_in_use(const struct store *s, const struct volume *v);

void health_check_activities(const struct store *s, const struct volume *v, wall_ns now,
                             struct cluster_health *out);
/* `v` has a record of a mirror. */
void health_check_mirror(const struct store *s, const struct volume *v, struct cluster_health *out);
void health_check_balance(const struct store *s, wall_ns now, struct cluster_health *out);

#endif /* NODE_MANAGER_STORAGE_VOLUMES_FINDINGS_H */
