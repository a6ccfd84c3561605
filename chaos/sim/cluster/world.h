/* chaos/sim/cluster/world.h - Simulates whole clusters in one thread, from one seed.
 *
 * Three to 512 computers run the real node/daemon/member, with its manager, agent, links and gossip.
 * What is simulated is what they stand on: clock and event loop, disks, sockets, the container
 * runtime and the overlay network. Users create, scale, update and remove services, drain nodes, and
 * make computers join, leave and shut down; an adversary cuts, kills, cuts power, pauses and ends
 * containers.
 *
 * First a safety phase: rules that must hold all the time. Then everything is healed, and the
 * cluster must become what its users asked for, within a bound.
 *
 *     cluster_options_draw(&o, seed)    everything follows from the seed
 *     cluster_world_run(&o, &result)    equal options give equal hashes */
#ifndef SIM_CLUSTER_WORLD_H
#define SIM_CLUSTER_WORLD_H

#include <stdint.h>
#include <stdio.h>

#include "base/units.h"
#include "chaos/sim/program.h"

/* Columns; faults are weights, 0 = never. X(name, meaning) */
#define CLUSTER_OPTIONS(X)                                                                \
    X(computers, "computers: seeds draw 3 to 16, and 512 may be set")                     \
    X(managers, "of them managers: 1, 3 or 5")                                            \
    X(services, "services that users work on")                                            \
    X(duration_ms, "length of the safety phase")                                          \
    X(think_ms, "mean pause of a user")                                                   \
    X(delay_us, "mean one-way delay")                                                     \
    X(loss, "packets lost, of 1000")                                                      \
    X(repeat, "packets repeated, of 1000")                                                \
    X(nat, "the last computers: each is behind NAT; no seed draws it")                    \
    X(disk_us, "mean time of a disk operation")                                           \
    X(key_period_s, "life time of a gossip key")                                          \
    X(cert_s, "life time of a certificate; 0: the default")                               \
    X(fault_gap_ms, "mean time between acts of the adversary")                            \
    X(partition, "weight: parts the network in two")                                      \
    X(one_way, "weight: one computer hears nothing, or is not heard")                     \
    X(kill, "weight: kills a daemon, containers stay")                                    \
    X(kill_leader, "weight: kills the leading manager's daemon")                          \
    X(power, "weight: a computer loses power")                                            \
    X(restart, "weight: stops a daemon politely and starts it again")                     \
    X(pause, "weight: a daemon stands still")                                             \
    X(container, "weight: a container ends by itself")                                    \
    X(disk_error, "weight: a disk fails all writes for a while")                          \
    X(drain, "weight: a user drains or activates a node")                                 \
    X(roles, "weight: a user promotes or demotes a node")                                 \
    X(shutdown, "weight: a computer shuts down and starts again")                         \
    X(leave, "weight: a node leaves, and joins again")                                    \
    X(carrier, "weight: a computer loses its carrier on the address's LAN")               \
    X(outage, "weight: a computer is off for 15 to 60 s")                                 \
    X(joiners, "the last computers: they join by token during the run")                   \
    X(volumes, "one more service has data: 1 by name, 2 per slot, 3 unnamed, 4 a folder") \
    X(mix, "1: three more users mix all kinds of change; 2: clumsily")                    \
    X(recovery, "1: the only user keeps and recovers data; no seed draws it")             \
    X(addresses, "a floating address: 1 on the cluster's network, 2 on another")          \
    X(mirrors, "1: the only user has a mirrored volume; 2: its steps fail")               \
    X(shares, "one more service writes to a share: 1 alone, 2 a folder per slot")         \
    X(members, "three members are drilled: 1 with volumes, 2 without")                    \
    X(receivers, "1: the managers send notifications to a receiver")                      \
    X(takeover, "1: one of two computers is lost, and the other takes over")              \
    X(year, "so many acts of an owner, each followed by the loss of each machine")        \
    X(story, "1: tells the story of the demo, without random faults")                     \
    X(overload, "processors are so many times slower for duration_ms")                    \
    X(restarts, "then: 1 the workers restart, 2 all do, 3 all are killed")                \
    X(bad_images, "chance of 1000 that an update brings a bad image")

/* What shows that seeds have tried each kind of change. X(constant, text) */
#define TALLY_LIST(X)                                        \
    X(TALLY_UPDATES, "good updates")                         \
    X(TALLY_BAD_UPDATES, "bad updates")                      \
    X(TALLY_CANARIES, "updates with canaries")               \
    X(TALLY_PROMOTIONS, "promotions")                        \
    X(TALLY_CHECKS, "checks of canaries")                    \
    X(TALLY_ROLLBACKS, "rollbacks")                          \
    X(TALLY_REVERTS, "automatic rollbacks")                  \
    X(TALLY_PAUSES, "pauses")                                \
    X(TALLY_HOLDS, "updates held")                           \
    X(TALLY_HALTED_REPAIRS, "repairs in a halted update")    \
    X(TALLY_SECRETS, "secrets")                              \
    X(TALLY_ROTATIONS, "rotations")                          \
    X(TALLY_SCALINGS, "scalings")                            \
    X(TALLY_PORTS, "changes of ports")                       \
    X(TALLY_ZONES, "changes of zones")                       \
    X(TALLY_DONE, "changes seen to be done")                 \
    X(TALLY_DRAINS, "drains")                                \
    X(TALLY_STOPS, "working tasks stopped")                  \
    X(TALLY_MEMBER_STOPS, "members stopped")                 \
    X(TALLY_PREPULLS, "replacements with the image there")   \
    X(TALLY_JOBS, "changes of jobs")                         \
    X(TALLY_SCHEDULED_RUNS, "scheduled runs")                \
    X(TALLY_JOB_STARTS, "starts of jobs")                    \
    X(TALLY_DEPLOYS, "deploys")                              \
    X(TALLY_DEPLOYS_DONE, "deploys done")                    \
    X(TALLY_DEPLOYS_REVERTED, "deploys rolled back")         \
    X(TALLY_DEPLOYS_FAILED, "deploys whose rollback failed") \
    X(TALLY_MOVE_REQUESTS, "requests to move a volume")      \
    X(TALLY_MOVED_STARTS, "starts on a moved volume")        \
    X(TALLY_REFRESHES, "standby copies made")                \
    X(TALLY_FAILOVERS, "failovers")                          \
    X(TALLY_ADOPTIONS, "adoptions")                          \
    X(TALLY_TAKEOVERS, "takeovers")                          \
    X(TALLY_RESTORES, "restores of the cluster")             \
    X(TALLY_LOST_DISKS, "lost disks")                        \
    X(TALLY_SPARED, "volumes spared")                        \
    X(TALLY_DELETIONS, "deletions of data")                  \
    X(TALLY_ADDRESS_MOVES, "moves of the address")           \
    X(TALLY_MIRRORED_WRITES, "mirrored writes")              \
    X(TALLY_THAWS, "tasks thawed")                           \
    X(TALLY_VOLUME_RESTORES, "restores of a volume")         \
    X(TALLY_EXITS, "exits that doctor advised")              \
    X(TALLY_OUTAGES_TOLD, "outages told")                    \
    X(TALLY_OUTAGES_ENDED, "outages called over")            \
    X(TALLY_REPLACED_MACHINES, "machines replaced")          \
    X(TALLY_VERDICTS, "verdicts")                            \
    X(TALLY_SURVIVALS, "verdicts \"survives\"")              \
    X(TALLY_GLOOMY, "needlessly gloomy verdicts")            \
    X(TALLY_UNINSTALLS, "hand-overs undone")

#define TALLY_CONSTANT(constant, text) constant,
enum tally { TALLY_LIST(TALLY_CONSTANT) TALLIES };
extern const char *const tally_names[TALLIES];

struct scenario;

struct cluster_options {
    uint64_t seed;
    const struct scenario *scenario; /* its faults instead of random ones; NULL = none; borrowed */
#define CLUSTER_OPTION_MEMBER(name, text) uint64_t name;
    CLUSTER_OPTIONS(CLUSTER_OPTION_MEMBER)
#undef CLUSTER_OPTION_MEMBER
    uint64_t skip; /* bit i: the adversary's act i (of the first 64) does not happen */
    FILE *text;    /* the trace for people; NULL = none */
};

struct cluster_result {
    bool failed;
    char violation[320]; /* the first rule that was broken */
    mono_ns failed_at;
    uint64_t hash; /* of the whole run */
    uint64_t events;
    mono_ns simulated; /* virtual time that passed */
    mono_ns healed_in; /* from the last fault to the wanted state */
    uint64_t acts, entries, acknowledged, refused, unknown, starts, moves, kills, elections;
    uint64_t joins, failed_joins, leaves; /* commands */
    uint64_t shutdowns, renewals;
    uint64_t volume_starts, unbinds;
    uint64_t tallies[TALLIES];
};

extern const struct sim_column cluster_columns[];

void cluster_options_draw(struct cluster_options *o, uint64_t seed);

void cluster_world_run(const struct cluster_options *o, struct cluster_result *out);

/* Lowers what can be lowered while the run still fails, within `runs` tries. */
void cluster_minimise(struct cluster_options *o, struct cluster_result *result, unsigned runs);

#endif /* SIM_CLUSTER_WORLD_H */
