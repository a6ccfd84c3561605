/* chaos/sim/cluster/sim.h - Declares the computers and daemons of a simulated cluster, for the
 * files that make up that simulation.
 *
 * A computer has a disk, containers and a place in the network; it survives. A daemon is one life
 * of the program on it: the real node/daemon/member with all that it opens, over simulated libuv, disk,
 * runtime and overlay. A killed daemon's memory is given back by closing its member cut off from the
 * world, so that no crash leaks and closing is tested, too. */
#ifndef SIM_CLUSTER_SIM_H
#define SIM_CLUSTER_SIM_H

#include "base/buf.h"
#include "base/collections/omap.h"
#include "chaos/sim/cluster/uv.h"
#include "chaos/sim/cluster/volumes.h"
#include "chaos/sim/cluster/world.h"
#include "chaos/sim/disk_mem.h"
#include "chaos/sim/nat.h"
#include "chaos/sim/net.h"
#include "chaos/sim/trace.h"
#include "node/daemon/member/member_impl.h"
#include "overlaynet/overlay.h"
#include "overlaynet/wire/neigh.h"
#include "runtime/runtime.h"

#define STATE_DIR "/simulated"

/* The most computers that a random seed chooses, and that a scenario may have. */
enum { FAULTY_COMPUTERS_MAX = 16 };
enum { COMPUTERS_MAX = SIM_NET_MAX, SERVICES_MAX = 8, VOLUMES_MAX = 8 };

struct world;
struct daemon;

/* The agent's file: see assignment.c. */
struct saved_rows {
    const struct buf *journal; /* of the daemon that wrote it; NULL: there is no file */
    size_t len;
    uint64_t version;
};

/* A computer's interface on the LAN of the floating address: see lan.c. */
struct sim_lan {
    mono_ns leased_until, no_carrier_until;
    const struct computer *announcer; /* of the last announcement that has arrived; may be NULL */
    bool is_listening;                /* the daemon has a packet socket for `address` */
    struct ip_addr address;
    enum neigh_claim claim; /* the strongest that waits in that socket */
    unsigned claimant;      /* the index of its sender */
};

/* How a computer differs from the others: see machine.c. All zero is an ordinary one. */
struct sim_machine {
    uint64_t disk, memory;   /* bytes; 0: as much as anybody needs */
    unsigned site;           /* computers with the same number, other than 0, share a LAN */
    bool is_closed;          /* a firewall lets no TCP connection in */
    bool has_files;          /* the paths of the owner: SIM_FILE and SIM_FOLDER */
    bool has_device;         /* SIM_DEVICE */
    bool is_far_from_server; /* it does not reach SIM_SERVER */
};

#define SIM_FILE               "/srv/settings"
#define SIM_FOLDER             "/srv/media"
#define SIM_SHARE              "/mnt/gluster" /* the same files on every computer */
#define SIM_DEVICE             "/dev/stick"
#define SIM_SERVER             "10.9.9.9" /* of network shares, outside the cluster */
#define IMAGE_WITHOUT_REGISTRY "loaded"   /* in the name of an image */
#define IMAGE_WITH_VOLUME      "declares" /* the same */

struct computer {
    struct world *world;
    unsigned index;
    char hostname[16], address[32];
    struct daemon_options options;
    struct prng prng;
    bool powered;
    struct daemon *daemon; /* NULL: the program does not run */
    unsigned lives;
    mono_ns ran_at;              /* when its daemon was last seen to run */
    mono_ns off_until;           /* nothing switches it on earlier */
    mono_ns network_fails_until; /* it cannot set its firewall rules */
    struct sim_lan lan;
    struct sim_machine machine;

    mono_ns disk_fails_until; /* all writes do */
    struct disk_mem *raft_disk;
    struct omap stored; /* copy of the store: kind and id -> struct bytes *, owned */
    uint64_t stored_applied;
    struct saved_rows assignment;
    struct omap files; /* path -> struct buf *, owned */

    /* As its files say. */
    bool is_outside; /* it is no node, and `cert` does not count */
    bool is_manager;
    struct cert cert;
    mono_ns joined_at, certified_at, cert_ends;

    struct list containers; /* struct sim_container, in order of creation */
    struct leases leases;   /* that its guard enforces; owned */
    struct omap sandboxes;  /* id -> struct sim_sandbox *, owned */
    struct sim_volume volumes[VOLUMES_MAX];
    struct omap copies; /* id -> struct sim_copy *, owned */
    struct omap kept;   /* name -> struct sim_kept *, owned */
    struct omap images; /* names that are here */
    struct omap routes; /* backends that requests from here go to: services.c */
};

/* What a task of a job does: another task with the same values repeats it. */
struct sim_run {
    struct id service, node; /* the node only of a global job */
    uint64_t iteration, slot;
};

struct sim_container {
    struct list link;
    struct container_spec spec; /* owned */
    enum container_state state;
    int exit_code;
    struct start_fault start_fault;
    uint64_t starts;
    bool exit_untold; /* the daemon does not know yet */
    struct id task, service;
    uint64_t slot;
    uint64_t epoch; /* of the claim of its volume; 0: none */
    wall_ns task_made_at;
    mono_ns started;
    uint32_t port; /* on which its program listens; 0: none */
    bool is_bad;   /* its program fails soon */
    bool is_job, runs_once;
    struct sim_run run;
};

struct daemon {
    struct world *world;
    struct computer *computer;
    struct daemon *next; /* all that ever lived, until the world ends */
    struct sim_loop loop;
    struct prng prng;
    struct member *member;     /* NULL before its start and after its end */
    uv_stream_t *listener;     /* NULL: none */
    uv_udp_t *udp;             /* the same */
    struct buf unread;         /* the packets that wait in it: see udp.c */
    struct notifier *notifier; /* the same */
    struct runtime *runtime;
    void (*on_volumes)(void *owner); /* of the runtime; may be NULL */
    void *volumes_owner;
    struct copier *copier; /* NULL: none */
    uint64_t copy_jobs;    /* that it has begun */
    struct overlay *overlay;
    struct overlay_services *services;
    struct buf journal;  /* of the agent's rows; kept until the world ends */
    uint64_t store_hash; /* of the manager's store; 0: not known */
    uint64_t added_hash; /* of the objects that the last entry wrote, as encoded for the disk */
    bool has_whole_rows; /* the last frame has ended an assignment whose sum was right */
    bool stopping;       /* asked to end */
    bool has_departed;   /* its containers were stopped for a shutdown */
    bool is_closing, is_closed;
};

struct world {
    struct cluster_options options;
    struct cluster_result result;
    struct sim_clock clock;
    struct sim_trace trace;
    struct sim_net net;              /* gossip's packets; its cuts are also those of links */
    bool is_behind_nat[SIM_NET_MAX]; /* by computer, each with a gateway of its own */
    struct sim_nat nats[SIM_NET_MAX];
    struct prng adversary, workload, lives, links_prng;
    struct computer computers[COMPUTERS_MAX];
    unsigned computer_count;
    unsigned founder_count; /* the first ones; the others join by token */
    struct daemon *daemons;
    struct list sockets;
    struct computer *victim; /* of the adversary's present act; NULL: any */
    unsigned birth_step;
    bool is_born, over, healing;
    bool is_split;      /* by a takeover: the rules for one cluster and one log no longer apply */
    bool has_adversary; /* the users have finished their preparations, and faults may happen */
    mono_ns calm_since; /* no fault of network or process from then on */
    mono_ns accident;   /* the last time that a program ended by itself */
    struct {
        struct id id;
        mono_ns since; /* it has had enough replicas, and no accident */
    } served[SERVICES_MAX];
    mono_ns overlap_since; /* two tasks of a slot write to mirrored volumes; 0: none do */
    bool allows_no_overlap;
    struct sim_data data[VOLUMES_MAX];
    uint64_t slowdown;      /* of every daemon's loop: see uv.h */
    uint64_t elections_max; /* that an overload may bring the total to */
    unsigned last_compared; /* the computer whose assignment was checked last */
    struct {
        bool is_open;
        int err;
        struct errmsg why;
    } answer; /* to the request of a drill */
    struct {
        const struct computer *holder; /* the last that was the only one; may be NULL */
        const struct computer *former; /* the holder at the beginning of the present drill */
        mono_ns excused_at;            /* when it last had one holder, or a daemon was away */
    } address;

    struct checks *checks;
    struct change_rules *change_rules;
    struct mix *mix;               /* NULL: no such users */
    struct recovery *recovery;     /* the same */
    struct mirrors *mirrors;       /* the same */
    struct sim_receiver *receiver; /* the same */
    struct year *year;             /* the same */
    struct lineage *lineage;
    struct joins *joins;
    struct operator* operators;
};

/* The first broken rule counts. */
void world_fail(struct world *w, const char *format, ...) PRINTF_LIKE(2, 3);
void world_run_until(struct world *w, mono_ns until);
/* Runs the world until `unmet` returns NULL. If that takes too long, its text is the broken rule. */
void world_await(struct world *w, const char *(*unmet)(struct world *w), mono_ns within,
                 const char *when);
struct computer *computer_by_id(const struct world *w, const struct id *id);
struct computer *computer_of_loop(const uv_loop_t *loop);
struct daemon *daemon_of_loop(const uv_loop_t *loop);
struct daemon *running_daemon(void);
struct manager *manager_of(const struct daemon *d); /* NULL: none; accepts NULL */

/* --- daemon.c: one life */
void daemon_start(struct computer *c);
void daemon_kill(struct computer *c, enum disk_mem_crash_mode mode); /* the kernel lives on */
void daemon_stop(struct computer *c);                                /* politely; takes a while */
void daemon_shut_down(struct computer *c); /* the computer too; it comes back */
void daemon_deinit_all(struct world *w);   /* ends them; */
void daemons_free(struct world *w);        /* once nothing on the clock refers to them */
void power_off(struct computer *c, enum disk_mem_crash_mode mode);
void power_on(struct computer *c);
struct daemon *leading_daemon(struct world *w);     /* of the highest term; NULL: none */
const struct store *leading_store(struct world *w); /* of that daemon; NULL: none */

/* --- tcp.c, udp.c */
int address_of(const struct computer *c, uint16_t port, struct sockaddr *out, int *len);
/* Computer N has 10.0.0.0 plus N, and its gateway, if it has one, 10.1.0.0 plus N. */
enum { GATEWAY_BIT = 0x10000 };
bool passes_gateway(const struct computer *c, const struct computer *peer); /* that of `c` */
bool computer_reaches(const struct computer *from, const struct computer *to);
struct computer *computer_at(struct world *w, const struct sockaddr *address);
void udp_deliver(void *ctx, unsigned from, unsigned to, struct slice bytes);
void sockets_on_process_gone(struct computer *c, bool kernel_lives);
void sockets_deinit(struct world *w);

/* --- machine.c */
bool computer_may_dial(const struct computer *from,
                       const struct computer *to); /* by their places */
/* Returns why the container cannot start on that computer, or NULL. */
const char *machine_obstacle(const struct computer *c, const struct container_spec *spec,
                             struct start_fault *out);
bool image_can_be_fetched(const struct computer *c, const char *image);

/* --- files.c */
void files_remove(struct computer *c, const char *prefix);

/* --- runtime.c, overlay.c */
struct runtime *runtime_begin(struct daemon *d);
void runtime_end(struct runtime *rt);
struct daemon *daemon_of_runtime(const struct runtime *rt);
struct sim_container *container_find(const struct computer *c, const char *id);
bool container_listens(const struct computer *c, const struct sim_container *k);
void container_exit(struct computer *c, struct sim_container *k, int exit_code);
void containers_deinit(struct computer *c);
struct overlay *overlay_begin(struct daemon *d);
void overlay_end(struct overlay *o);
void sandboxes_clear(struct computer *c); /* namespaces end with the power */

/* --- volumes.c, copier.c */
unsigned volume_number(const char *name);
const char *volume_of_mount(const struct container_mount *m); /* NULL: it mounts no such volume */
struct sim_volume *volume_on(struct computer *c, const char *name);
void volume_make(struct computer *c, const char *name);   /* unless it is there */
void volume_vacate(struct computer *c, const char *name); /* its data has gone elsewhere */
bool volume_is_written(const struct computer *c, const char *name); /* by a running container */
int volume_read(struct computer *c, const char *name, uint64_t *content); /* ERR_NOT_FOUND */
void volumes_on_store(struct world *w, const struct store *s);            /* of the leader */
const char *volumes_unsettled(const struct store *s);
int kept_add(struct computer *c, const char *name, uint64_t content); /* -ENOTEMPTY */
uint64_t volume_take(struct computer *c,
                     const char *name); /* also a kept one; returns its content */
bool volume_is_mounted(const struct computer *c, const char *name);
void copies_deinit(struct computer *c);
bool volumes_were_unbound(const struct world *w, const char *name, uint64_t epoch);
int volumes_attach(struct computer *c, struct container_spec *spec);   /* ERR_NOT_FOUND */
void volumes_unbound(struct world *w, const struct volume *v);         /* a user asks for it */
void check_volumes(struct computer *c, const struct sim_container *k); /* it starts */

/* --- last_copy.c: a content is the number of a write, and includes the writes that it has followed */
void lineage_init(struct world *w);
void lineage_deinit(struct world *w);
uint64_t lineage_write(struct world *w, uint64_t onto); /* returns the new content */
bool lineage_includes(const struct world *w, uint64_t later, uint64_t content);
void lineage_give_up(struct world *w, uint64_t content);
void lineage_lose_disk(struct computer *c);
void lineage_on_store(struct world *w, const struct store *s); /* of the leader */
void check_deleted(struct computer *c, const char *what, uint64_t content, mono_ns decided_at);

/* --- recovery.c: a user who protects data, loses machines and recovers */
void recovery_narrow(struct cluster_options *o);
void recovery_begin(struct world *w);
void recovery_deinit(struct world *w);

/* --- drill.c: one chosen fault at a time, after the cluster has healed */
void drill_narrow(struct cluster_options *o);
void drill_wait(struct world *w, mono_ns time);
/* Proposes at the leader what `admit` prepares. Returns whether it has succeeded, and else the reason in `why`. */
bool drill_try(struct world *w, int (*admit)(struct admit *a, const void *ctx), const void *ctx,
               struct errmsg *why);
/* The same, but demands that it succeeds. */
void drill_request(struct world *w, int (*admit)(struct admit *a, const void *ctx),
                   const void *ctx);
void drill_set_availability(struct computer *c, enum availability availability);
void drill_activate_all(struct world *w);
mono_ns drill_begin_fault(struct computer *c, const char *what); /* returns a time after its end */
void drill_switch_off(struct computer *c);
void drill_cut_off(struct computer *c);
void drill_heal(struct world *w); /* also waits until the cluster has settled */

/* --- story.c: the demo */
void story_narrow(struct cluster_options *o);
void story_run(struct world *w);

/* --- overload.c: all processors are slow for a while */
void overload_narrow(struct cluster_options *o);
void overload_drill(struct world *w);

/* --- takeover.c: one of two computers continues alone */
void takeover_narrow(struct cluster_options *o);
void takeover_run(struct world *w);

/* --- lan.c, addresses.c: a floating address */
bool lan_gets_answer(const struct computer *client, const struct computer *c); /* for the address */
void addresses_narrow(struct cluster_options *o);
void addresses_begin(struct world *w);
void addresses_drill(struct world *w);

/* --- mirrors.h has the rest: a mirrored volume */
struct mirror_status;
void mirrors_narrow(struct cluster_options *o);
void mirrors_begin(struct world *w);
void mirrors_drill(struct world *w);
void mirrors_deinit(struct world *w);
void mirrors_lose_power(struct computer *c);
void mirrors_release(struct computer *c, const struct copy_command_list *commands); /* the others */
void mirrors_open(struct world *w); /* without a user */
bool volume_is_mirrored_anywhere(const struct world *w, const char *name);
bool mirror_is_mounted(const struct computer *c, const char *name);
uint64_t mirrors_room(const struct computer *c); /* that they leave on its disk */
/* One round of a command COPY_MIRROR. It writes the status also after an error.  -EIO */
int mirror_round(struct computer *c, const struct copy_command *command, struct mirror_status *out);
/* Installs one file of a restore, or undoes that, and notes an obstacle in the report.  -EINPROGRESS */
int mirror_install(struct computer *c, struct copy_report *r);
bool mirror_job_hangs(const struct world *w,
                      const struct copy_command *job); /* a fetch or a backup */
void check_mirrored_start(struct computer *c, const struct sim_container *k, const char *name);

/* --- year.h has the rest: an owner's year, and whether "survives" is true */
void year_narrow(struct cluster_options *o);
void year_build(struct world *w); /* before the daemons start */
void year_run(struct world *w);
void year_deinit(struct world *w);

/* --- receiver.c: a receiver of notifications, and its rules */
struct notice;
void receiver_narrow(struct cluster_options *o);
void receiver_begin(struct world *w);
void receiver_drill(struct world *w);
void receiver_deinit(struct world *w);
bool receiver_is_up(const struct world *w);
/* `confirmed_to` is the sender, or NULL if the receiver's answer gets lost. */
void receiver_take(const struct daemon *from, const struct notice *n,
                   const struct daemon *confirmed_to);

/* --- services.c */
struct overlay_services *services_begin(struct daemon *d);
void services_end(struct overlay_services *s);
void routes_clear(struct computer *c);
const struct id *route_next(const struct computer *c, const struct id *service,
                            const struct omap_node **after);

/* --- disk.c: log and store */
bool disk_fails(const struct computer *c);
void disks_deinit(struct computer *c);
void store_wipe(struct computer *c);

/* --- check.c */
void checks_init(struct world *w);
void checks_deinit(struct world *w);
void check_changes(struct daemon *d, const struct store_changes *changes);
void check_reset(struct daemon *d, const struct store *s); /* it is written as a whole */
void check_container_started(struct computer *c, struct sim_container *k);
void check_container_stopping(struct computer *c, const struct sim_container *k);
void check_majority(const struct daemon *leader,
                    const struct id *demoted); /* it has accepted that */
void check_periodically(struct world *w);

/* --- assignment.c: which row a node lacks, or should not have; NULL: none */
const char *assignments_unsettled(struct world *w, const struct daemon *leader);

/* --- goal.c: why the cluster is not as its users want it; NULL: it is */
const char *check_unsettled(struct world *w);
bool request_is_served(const struct world *w, const struct computer *c, const struct id *service);
void check_requests(struct computer *c); /* its routes have changed: planned changes lose none */

/* --- one_writer.c */
void check_one_writer(struct computer *c, const struct sim_container *k); /* it has started */
void check_slot_writers(struct world *w);

/* --- guard.c */
bool container_works(const struct computer *c,
                     const struct sim_container *k); /* it runs, and is not frozen */

/* --- shares.c: the only writer of a share */
void shares_narrow(struct cluster_options *o);
void shares_drill(struct world *w);

/* --- members.c, budget.c: a service of three members, and the budget for planned stops */
void members_narrow(struct cluster_options *o);
void members_drill(struct world *w);
void check_budget(struct world *w, const struct store *store, const struct store_changes *changes,
                  const struct store_change *c);

/* --- change_rules.c */
void change_rules_init(struct world *w);
void change_rules_deinit(struct world *w);
void check_change_rules(struct world *w, const struct store *store,
                        const struct store_changes *changes);            /* once for each entry */
void check_runs_once(struct computer *c, const struct sim_container *k); /* it has started */
const char *outcomes_unsettled(struct daemon *leader);

/* --- working_tasks.c */
void check_new_task(struct world *w, const struct store *store, const struct store_changes *changes,
                    const struct task *next); /* of that entry */

/* --- mix.c: users who mix all kinds of change */
#define MIX_STACK        "k"
#define MIX_SERVICE      "app"
#define IMAGE_THAT_QUITS "bad0" /* its program exits with 0 at once */
enum { MIX_STACK_SERVICES = 3, MIX_PORT = 8080 };
extern const char *const mix_stack_services[MIX_STACK_SERVICES];
void mix_begin(struct world *w);
void mix_deinit(struct world *w);
bool mix_fits_nowhere(const struct task_spec *spec);
const char *mix_unsettled(const struct store *store);

/* --- operator.c: users */
struct daemon *any_manager(struct world *w, struct prng *p); /* NULL: none runs */
void operators_init(struct world *w);
void operators_begin(struct world *w);
void operators_stop(struct world *w);
void operators_deinit(struct world *w);
/* Compares a store that was read linearizably with what was acknowledged. */
void operators_verify(struct world *w, struct daemon *d);

/* --- join.c: users who join computers, and its rules */
void joins_init(struct world *w);
void joins_begin(struct computer *c, uint64_t within_ms);
void joins_as(struct computer *c, enum node_role role); /* from now on */
void joins_leave(struct computer *c); /* if it can be spared; it joins again later */
void joins_deinit(struct world *w);
void joins_tidy(struct world *w); /* one step in removing what failed commands have left */
void joins_on_store(struct world *w, const struct store *s);
void joins_on_restore(struct world *w, const struct store *s);
void joins_on_node(struct world *w, const struct store *s, const struct node *added);
void joins_on_grant(struct computer *c, const struct cert *cert);
const char *joins_unsettled(const struct world *w, const struct store *s);

/* --- adversary.c */
void adversary_strike(struct computer *victim,
                      mono_ns delay);                  /* one more act of this seed's kinds */
void adversary_restart(struct computer *c);            /* after a while */
sim_action adversary_on_restart, adversary_on_resumed; /* end a fault of the computer `ctx` */
void adversary_begin(struct world *w);
void adversary_end(struct world *w);  /* heals everything */
void adversary_heal(struct world *w); /* ends the faults of networks and power at once */

/* --- scenario.c: faults from a file */
void scenario_begin(struct world *w);
mono_ns scenario_length(const struct scenario *s, uint64_t seed);
NODISCARD int scenario_check_simulated(const struct scenario *s,
                                       struct errmsg *why); /* ERR_INVALID */

#endif /* SIM_CLUSTER_SIM_H */
