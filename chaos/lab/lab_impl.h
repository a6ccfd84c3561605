/* chaos/lab/lab_impl.h - Declares the state of a running lab, for the files that make it up.
 * Private to chaos/lab.
 *
 * The main thread makes the cluster, starts the faults and waits. Threads watch the nodes, probe and
 * load; they write into the record under the lock, and end when `stopping` is set. */
#ifndef CHAOS_LAB_LAB_IMPL_H
#define CHAOS_LAB_LAB_IMPL_H

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>

#include "chaos/lab/keeper.h"
#include "chaos/lab/lab.h"
#include "chaos/scenario/check.h"
#include "chaos/scenario/ledger.h"
#include "chaos/scenario/plan.h"

enum { LAB_THREADS_MAX = 256, LAB_ORDERS_MAX = 4096, SOCKET_MAX = LAB_PATH_MAX };

struct lab_order {
    size_t fault, node; /* fault: in the record */
    bool open;          /* has not ended */
    bool has_begun;
    enum fault_kind kind;
    bool hurts; /* clients avoid the node meanwhile, as a load balancer does */
};

struct lab_command {
    pid_t pid; /* 0 = none */
    int output;
    mono_ns until;
    bool exited;
};

struct lab_step { /* a command of a phase, while it runs */
    struct lab_command command;
    size_t fault; /* in the record */
};

enum { HOST_CONTAINERS_MAX = 128, PLACED_MAX = 2048 };

struct host_container {
    pid_t pid;      /* of its first process; 0 = unused */
    uint64_t ticks; /* when that started */
    size_t run;     /* in the record */
    char id[72];
};

struct data_register {
    uint64_t ops, last_read;
};

struct lab_change { /* of a node's membership; a thread of its own carries it out */
    struct lab *lab;
    enum fault_kind kind;
    size_t node, fault; /* fault: in the record */
    bool is_manager;
    pthread_t thread;
    bool has_thread;
    _Atomic bool is_running;
};

struct lab_aims {                       /* main thread only */
    json_t *services, *tasks, *volumes; /* as managers last answered */
    struct placed placed[PLACED_MAX];
    size_t placed_count;
    struct cluster_view before;  /* the last fault */
    const struct placed *victim; /* of the last fault, if it has killed a task */
};

struct lab_node {
    char socket[SOCKET_MAX], id[SCENARIO_NAME_MAX];
    char address[48];    /* "" = none */
    bool leads, manages; /* as managers report it */
    bool is_down;        /* .. */
    bool is_drained;     /* .. */
    bool was_drained;    /* at some time in this run */
    struct lab_change change;
    struct {
        char task[SCENARIO_NAME_MAX]; /* "" = none */
        mono_ns since;
        bool is_reported;
    } assigned;                                            /* see assigned.c */
    struct host_container containers[HOST_CONTAINERS_MAX]; /* changed only by its watcher */
};

struct lab {
    const struct lab_options *options;
    const struct scenario *scenario;
    struct lab_dir dir;
    struct keeper *keeper;
    struct record *record;
    size_t node_count;
    _Atomic uint64_t askable; /* bit per manager whose API the lab may use; never 0 */
    _Atomic uint64_t spares;  /* bit per machine that is no member, or is just joining or leaving */
    unsigned manager_count;
    pthread_t threads[LAB_THREADS_MAX];
    size_t thread_count;
    _Atomic bool stopping;
    _Atomic bool wants_list;  /* of the values, before it is due */
    _Atomic bool is_cut_near; /* from data_before_power_cut() until the power is off */
    _Atomic mono_ns acknowledged_at[SCENARIO_PROBES_MAX]; /* of the last value */
    struct lab_step steps[SCENARIO_COMMANDS_MAX];         /* main thread only */
    struct arguments stack_services;                      /* as the compose file names them */
    uint64_t ports[SCENARIO_PROBES_MAX];                  /* that each probe asks */
    struct lab_aims aims;

    pthread_mutex_t lock; /* for all below, and the record */
    struct lab_node nodes[CLUSTER_NODES_MAX];
    mono_ns changed_at; /* when managers first reported a change in this phase; 0 = not yet */
    struct ledger ledgers[SCENARIO_PROBES_MAX];
    struct data_register registers[SCENARIO_PROBES_MAX];
    size_t addresses_compared; /* most tasks with an address at one time */
    size_t downs;              /* times that managers began to report a node as down */
    uint32_t register_ops, next_order;
    struct lab_order orders[LAB_ORDERS_MAX]; /* by id, modulo */
    bool is_ready;                           /* machines and daemons were started */
};

/* --- cluster.c: from daemons to a cluster with services */
NODISCARD int cluster_make(struct lab *lab, struct errmsg *why);
NODISCARD int services_make(struct lab *lab, struct errmsg *why);

/* Makes the node join through that manager, unless it has done so. */
NODISCARD int cluster_join(struct lab *lab, size_t node, size_t through, bool as_manager,
                           struct errmsg *why);

size_t manager_count(const struct lab *lab);           /* that can be asked */
size_t manager_at(const struct lab *lab, size_t turn); /* each of them in turn */
size_t sound_manager(struct lab *lab); /* the first without a fault, if there is one */

/* GET from the first manager that answers; NULL: none did. The caller owns the result. */
json_t *cluster_get(struct lab *lab, const char *path);
json_t *cluster_get_within(struct lab *lab, const char *path,
                           unsigned timeout_ms); /* for each node */
unsigned cluster_read_ms(const struct lab *lab); /* that of cluster_get() */

NODISCARD int cluster_post(struct lab *lab, const char *url, const json_t *body,
                           struct errmsg *why);

/* --- names.c: services by the names that the scenario uses */
NODISCARD int names_learn(struct lab *lab, struct errmsg *why); /* once the stack is deployed */
/* Checks what scenario_check_names() could not know, and finds the probes' ports.  ERR_INVALID */
NODISCARD int names_check(struct lab *lab, struct errmsg *why);
const char *service_prefix(const struct lab *lab, const char *name); /* "" = none */
json_t *lab_service_get(struct lab *lab, const char *name);          /* owned; NULL = none */
void names_translate(const struct lab *lab, const struct arguments *a,
                     struct arguments *out); /* appends */

/* --- aim.c: where replicas, primaries and volumes are. Main thread only. */
void aims_look(struct lab *lab); /* without an answer from a manager, the last one counts */
void aims_ask_for_primaries(struct lab *lab); /* after aims_look() */
struct cluster_view aims_view(struct lab *lab);
void aims_deinit(struct lab_aims *a);

/* Why a fault could not be aimed now: a service that needs a primary has none, or several. In a sweep, also
 * a replica that is not ready or a mirror that is behind.  false: it could */
bool aims_are_unsettled(struct lab *lab, char *why, size_t len);

/* --- members.c: nodes join, retire, and are removed */
/* Returns the nodes that the fault changes; 0: none, and `why` may say why not. */
uint64_t members_choose(struct lab *lab, const struct scenario_fault *s, struct prng *p, char *why,
                        size_t len);
void member_change(struct lab *lab, const struct scenario_fault *s, size_t node, size_t fault);
uint64_t members_changing(const struct lab *lab);
void members_end(struct lab *lab); /* waits for the threads */

/* --- phases.c */
/* Waits until nothing is missing for as long as `stays`: managers need a moment to notice a fault. Returns
 * when that began; 0: not within the limit, `why` says what is missing. */
mono_ns settle(struct lab *lab, mono_ns limit, mono_ns stays, char *why, size_t len);
void phase_begin(struct lab *lab);
bool phase_recover(struct lab *lab); /* once its faults have ended; false: it has not recovered */
NODISCARD int phases_run(struct lab *lab, struct errmsg *why);

/* --- sweep.c: in place of the scenario's phases */
NODISCARD int sweep_run(struct lab *lab, struct errmsg *why);
/* Whether a client has had no answer since the faults ended. */
bool clients_are_unserved(struct lab *lab, char *why, size_t len);

/* --- hosts.c: containers as the kernel has them. `answers`: the daemon can be asked for new ones. */
void host_look(struct lab *lab, size_t node, bool answers);
pid_t host_process_of(struct lab *lab, size_t node, const char *service); /* 0 = none */
/* What the specs say of the task's volumes. Under the lock. */
void run_take_specs(struct record_run *run, const json_t *service, const json_t *task);

/* --- assigned.c. The managers' answers; NULL: there was none. Under the lock. */
void assigned_check(struct lab *lab, const json_t *cluster, const json_t *nodes,
                    const json_t *tasks, mono_ns now);

/* --- opinion.c */
NODISCARD int opinions_start(struct lab *lab);

/* --- owner.c: notifications */
NODISCARD int owner_start(struct lab *lab, struct errmsg *why);
NODISCARD int owner_wait(struct lab *lab, struct errmsg *why); /* until the last one is due */

/* --- data.c: the user's own data */
NODISCARD int data_clients_make(struct lab *lab, struct errmsg *why);
NODISCARD int data_start(struct lab *lab, struct errmsg *why); /* returns once the commands work */
void data_turn(struct lab *lab, size_t probe, unsigned client, struct prng *p);
void data_before_power_cut(struct lab *lab); /* returns right after a write, or in a second */
NODISCARD int data_verify(struct lab *lab, struct errmsg *why); /* after the clients have ended */

/* --- container.c */
/* Runs a program beside that first process, with more variables ("NAME=value"); appends what it
 * prints, to standard error only if it fails. Without the container's network it has this thread's.
 *   ERR_UNAVAILABLE (it did not start), ERR_UNKNOWN_OUTCOME (it failed, or took too long) */
NODISCARD int container_run(pid_t container, bool has_its_network, struct arguments *command,
                            const struct arguments *variables, unsigned timeout_ms,
                            struct buf *output);
struct arguments shell_command(const char *line);

/* The first process of a container, as this process sees it; 0: it does not run. */
pid_t container_process(const struct lab *lab, size_t node, const char *container);

/* --- command.c: `shoal` commands; `a` is what follows that word */
NODISCARD int lab_command_start(struct lab *lab, const struct arguments *a, struct lab_command *out,
                                struct errmsg *why);
NODISCARD int lab_command_poll(struct lab_command *c, struct errmsg *why); /* -EAGAIN: it runs */
void lab_command_deinit(struct lab_command *c);                            /* kills it if it runs */
NODISCARD int lab_command_run(struct lab *lab, const char *title, const struct arguments *a,
                              struct errmsg *why);

/* Whether a text that is expected after the current phase is not printed. */
bool output_is_missing(struct lab *lab, char *why, size_t len);

/* --- watch.c: what nodes are doing */
size_t node_by_id(const struct lab *lab, const char *id); /* node_count: there is none */
NODISCARD int watch_start(struct lab *lab);

/* Grows while services are on their way up; `is_starting`: a task waits for its first health check. */
uint64_t start_progress(struct lab *lab, bool *is_starting);

/* Why the cluster is not as it should be.  false: it is */
bool cluster_is_unsettled(struct lab *lab, char *why, size_t len);

/* --- probe.c, load.c: clients */
NODISCARD int probes_start(struct lab *lab);
/* Waits briefly until a new node accepts connections, as a load balancer would before it sends clients there.
 * Moves the thread into the clients' network. */
void probes_check_node(struct lab *lab, size_t node);
void loads_verify(struct lab *lab); /* after they have ended */
void load_write(struct lab *lab, size_t probe, unsigned client, uint32_t number);
void load_register(struct lab *lab, size_t probe, unsigned client, struct prng *p);

/* --- leftovers.c: sums over all nodes */
enum usage_item {
    USAGE_SOCKETS,
    USAGE_FILES,
    USAGE_MEMORY,
    USAGE_MOUNTS,
    USAGE_INTERFACES,
    USAGE_RULES,
    USAGE_GROUPS,
    USAGE_COUNT
};
struct usage {
    size_t items[USAGE_COUNT];
    size_t tasks, members, managers; /* without as many of them, sums cannot be compared */
    size_t routing;                  /* nodes that have the routing mesh */
};
void usage_begin(struct lab *lab, struct usage *out);
/* Measures again, and records a finding for each item that has grown and stays so. */
void usage_check(struct lab *lab, const struct usage *before);

/* --- wire.c: is anything readable between the nodes? */
NODISCARD int wire_start(struct lab *lab);

/* --- dns.c: does the name resolve, for the cluster's containers? */
bool ask_dns(struct lab *lab, const char *name, int timeout_ms);

/* Whether a node that runs one of the service's `tasks` does not know all of them by name. */
bool names_are_unsettled(const struct lab *lab, const char *service, const json_t *const *tasks,
                         size_t count, char *why, size_t len);

/* --- faults.c: orders from the plan */
void fault_start(struct lab *lab, const struct plan_event *e);
void fault_announce(struct lab *lab, const char *text); /* of the last one, with what it has hit */
void fault_order(struct lab *lab, const struct scenario_fault *s, uint64_t seed); /* no command */
bool faults_left(struct lab *lab);
bool has_open_order(struct lab *lab, size_t fault, size_t node);
void fault_end(struct lab *lab, size_t fault, int rc, const struct errmsg *why); /* of no keeper */
uint64_t faulted_nodes(struct lab *lab); /* bit per node, with the spare machines */
NODISCARD int events_take(struct lab *lab, int timeout_ms, struct errmsg *why);

/* --- attach.c: a running cluster */
NODISCARD int attach(struct lab *lab, struct errmsg *why);
/* Which of the nodes may be treated so; 0: none, `why` says why not. */
uint64_t attach_permit(struct lab *lab, enum fault_kind kind, uint64_t nodes, char *why,
                       size_t len);

/* --- lab.c */
enum { LAB_LOOK_MS = 50 }; /* between two looks at something that the lab waits for */
NODISCARD int lab_thread(struct lab *lab, void *(*run)(void *ctx), void *ctx);
void lab_progress(const struct lab *lab, const char *format, ...) PRINTF_LIKE(2, 3);
void lab_sleep(struct lab *lab, mono_ns time); /* shorter when the lab ends */
bool lab_is_interrupted(void);

#endif /* CHAOS_LAB_LAB_IMPL_H */
