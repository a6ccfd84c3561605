/* chaos/sim/cluster/volumes.h - Simulates named volumes without files: one number stands for all of
 * a volume's data. */
#ifndef SIM_CLUSTER_VOLUMES_H
#define SIM_CLUSTER_VOLUMES_H

#include <stdint.h>

#include "base/id.h"
#include "base/units.h"

#define SIM_VOLUME_NAME_MAX 24
/* The host's folder that stands in for volume 0, and the path at which a volume without a name does. */
#define SIM_DATA_FOLDER  "/srv/v0"
#define SIM_UNNAMED_PATH "/v0"

struct computer;

/* On a computer's disk. */
struct sim_volume {
    wall_ns made_at;                /* 0: it is not here */
    uint64_t content;               /* the number of the last write; 0: it is empty */
    bool is_vacant;                 /* as in runtime/volume/retired.h */
    char name[SIM_VOLUME_NAME_MAX]; /* of a host's folder: its path */
};

/* What a computer's disk has of one copy. */
struct sim_copy {
    struct id id;
    enum { STAGED_NOTHING, STAGED_COMPLETE, STAGED_INSTALLED } staged;
    uint64_t content;
    uint64_t epoch; /* as in staging.h */
    char volume[SIM_VOLUME_NAME_MAX];
    mono_ns condemned_at; /* when the first command to discard it arrived */
    bool is_given_up;     /* by a user */
};

/* A volume NAME.moved-ID, NAME.diverged-ID or NAME.copied-ID. */
struct sim_kept {
    char name[2 * SIM_VOLUME_NAME_MAX];
    uint64_t content;
    wall_ns made_at;
};

/* What tasks have written to the volumes of one name. */
struct sim_data {
    uint64_t content;          /* the last write that counts, .. */
    const struct computer *at; /* .. where it was made (NULL: there is none) .. */
    uint64_t epoch;            /* .. and under which claim */
    uint64_t unbound_epoch;
    wall_ns task_made_at; /* of the task that has made that write */
    /* The leader has known that `at` has files, while only a task there was to run. */
    bool is_reported;
};

#endif /* SIM_CLUSTER_VOLUMES_H */
