/* chaos/sim/mirror/world.h - Simulates a mirrored volume: real replicas on three hosts, disks that lose any
 * part of what was not synced, connections that stall and break, and managers that suspect at random.
 *
 * Each write puts a new number into its sectors. The rules:
 *   - At all times, the disk of each member of the in-sync set is a state that a crash could leave: each sector
 *     is as at the last acknowledged flush, or from a later write.
 *   - A former holder acknowledges only what its successor began with, and its later writes appear nowhere.
 *   - A read returns the last write.
 *   - After the faults the copies become equal and lose their marks, and a comparison mends a damaged block. */
#ifndef CHAOS_SIM_MIRROR_WORLD_H
#define CHAOS_SIM_MIRROR_WORLD_H

#include "chaos/sim/program.h"
#include "chaos/sim/trace.h"
#include "node/worker/mirror/protocol/replica.h"

#define HOSTS       3
#define EXTENTS     12
#define SECTORS     (4 * EXTENTS) /* two in a block */
#define SECTOR_LEN  sizeof(uint32_t)
#define MARKS_LEN   ((EXTENTS + 7) / 8)
#define WIRE_LEN    256
#define HISTORY_LEN 16
#define STEPS_MAX   20000

/* All but the first two are chances in 10000 steps. */
struct mirror_options {
    uint64_t steps, needs_both;
    uint64_t writes, power, kill, disk_error, stall, reset, promote, replace, leap;
};

struct image {
    uint32_t sectors[SECTORS];
};

struct flush {
    uint64_t number;
    struct image view;
    uint32_t next_write;
};

struct wire {
    struct {
        uint8_t bytes[64];
        size_t len;
    } messages[WIRE_LEN];
    size_t first, count;
};

enum stall { STALL_NETWORK, STALL_DISK, STALL_COMMANDS, STALL_REPORTS, STALL_COUNT };

struct host {
    struct mirror_world *world;
    struct replica *replica; /* NULL: it does not run */
    bool is_stalled[STALL_COUNT];

    struct mirror_copy copy;
    struct image cache, syncing, disk;
    struct replica_state state;
    uint8_t marks[MARKS_LEN], saved_marks[MARKS_LEN];
    bool is_syncing;
    unsigned good_calls; /* the disk fails when it reaches 1; 0: never */

    struct host *peer;
    uint64_t connection; /* 0: none; both ends have the same number */
    struct wire inbox;
    uint8_t hello[REPLICA_HELLO_LEN];
    bool is_greeting;

    /* The file system */
    uint64_t epoch; /* 0: it is not mounted */
    struct image view, of_successor;
    bool has_successor;
    struct flush flushes[4];
    size_t flush_count;
};

struct mirror_world {
    struct mirror_options options;
    struct prng random;
    struct sim_trace trace;
    mono_ns now;
    const char *violation;
    struct host hosts[HOSTS];
    uint64_t connections, acknowledged, promotions;

    struct mirror_command command; /* as committed */
    struct mirror_command commands[HISTORY_LEN];
    struct mirror_status reports[HISTORY_LEN];

    struct flush last_flush;
    uint32_t next_write;
    bool is_forked[2 * STEPS_MAX]; /* by write */
};

/* world.c; only the options are set */
void mirror_world_run(struct mirror_world *w, uint64_t seed, FILE *text);

/* host.c */
void host_start_replica(struct host *h);
void host_stop_replica(struct host *h, bool loses_power);
void host_write_back(struct host *h);
void host_end_sync(struct host *h);
void host_use_network(struct host *h);
struct host *host_with(struct mirror_world *w, const struct mirror_copy *c); /* NULL: none */

#endif /* CHAOS_SIM_MIRROR_WORLD_H */
