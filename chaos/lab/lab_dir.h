/* chaos/lab/lab_dir.h - Makes and removes the folder and the control groups of one lab.
 *
 * Everything that outlives a process lies in one folder or carries the lab's name, so that removing
 * them is one call. A lock says that the lab lives; what a killed one left is found by it. */
#ifndef CHAOS_LAB_LAB_DIR_H
#define CHAOS_LAB_LAB_DIR_H

#include <stddef.h>

#include "base/attr.h"
#include "base/errmsg.h"

enum { LAB_PATH_MAX = 128 };

#define LAB_VOLUMES "state/runtime/volumes" /* in a node's folder */

struct lab_dir {
    char path[LAB_PATH_MAX]; /* /tmp/shoal-lab.XXXXXX */
    char group[64];          /* name of its control groups, below the root of each hierarchy */
    int lock;                /* held as long as a process of the lab has it open */
};

/* Removes what dead labs left, then makes a new folder.  Errors of mkdtemp(3) and flock(2) */
NODISCARD int lab_dir_make(struct lab_dir *d, struct errmsg *why);

/* Kills what is left in the control groups and removes them and the folder. Returns -EBUSY when a
 * process does not die within some seconds. */
int lab_dir_remove(const struct lab_dir *d);

/* "FOLDER/NODE/name"; returns `out`. */
const char *lab_path(const struct lab_dir *d, size_t node, const char *name, char *out, size_t len);

/* Calls back with each folder of the control group `name`, one per hierarchy. */
void lab_each_group(const char *name, void (*each)(void *ctx, const char *path), void *ctx);

/* With version 1 of control groups, the processes of a frozen container do not die until it is thawed. */
void lab_thaw_groups(const char *name);

#endif /* CHAOS_LAB_LAB_DIR_H */
