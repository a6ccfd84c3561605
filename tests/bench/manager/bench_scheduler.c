/* ./dev bench scheduler, or this program with NODES TASKS [network|one-service]:
 * the leader's work in large clusters. The real store, control and
 * dispatcher, with agents that report at once; no Raft, no network. Times are processor time. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include "base/check.h"
#include "node/manager/dispatcher/needs.h"
#include "node/manager/dispatcher/rows.h"
#include "tests/unit/node/manager/support_cluster.h"
#include "tests/unit/node/manager/support_dispatch.h"

#define REPLICAS_MAX   1000 /* of one service */
#define SERVICES_MAX   1000
#define ZONES          10
#define HELLOS_AT_ONCE 50 /* between two passes */

enum shape { SEPARATE, ONE_NETWORK, ONE_SERVICE };

static struct world w;
static struct id services[SERVICES_MAX];
static size_t service_count, replicas;
static struct id network; /* of all services; may be none */
static size_t sent;       /* bytes, since the last line */
static clock_t started, deciding, longest_pass, longest_dispatch;

/* The leader's link to a node, and what the node knows. */
static struct agent_end {
    struct {
        struct rope *items;
        size_t count;
    } queue;
    size_t queued;
    uint64_t version;
    bool owes_confirmation;
    struct buf hello; /* its next one */
} ends[WORLD_NODES_MAX];
static struct omap end_by_node;

/* One node decodes and keeps all its rows, and so verifies what a new leader takes it to have. Its
 * memory counts, its time does not. Above WITNESS_ROWS_MAX there is none: it would add 100 MB. */
#define WITNESS_ROWS_MAX 20000
static struct holder witness;
static clock_t witnessing; /* in this pass */

static void print_line(const char *what, size_t tasks)
{
    double seconds = (double)(clock() - started) / CLOCKS_PER_SEC;
    struct rusage usage;

    CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
    printf("  %-22s %8.3f s %7.1f us/task (deciding %6.1f) %8.1f MB sent, longest turn %4.0f ms "
           "(dispatch %3.0f), %4ld MB peak\n",
           what, seconds, seconds * 1e6 / (double)tasks,
           (double)deciding / CLOCKS_PER_SEC * 1e6 / (double)tasks, (double)sent / 1e6,
           (double)longest_pass / CLOCKS_PER_SEC * 1e3,
           (double)longest_dispatch / CLOCKS_PER_SEC * 1e3, usage.ru_maxrss / 1024);
    fflush(stdout);
    sent = 0;
    deciding = longest_pass = longest_dispatch = 0;
    started = clock();
}

static size_t queued(UNUSED void *ctx, const struct id *node)
{
    return ((const struct agent_end *)omap_get(&end_by_node, id_slice(node)))->queued;
}

static void open_dispatcher(void)
{
    CHECK(dispatcher_new(&w.dispatcher) == 0);
    dispatcher_set_queues(w.dispatcher, queued, NULL);
}

/* The queue takes the frame, as that of a link does. */
static void send_frame(struct dispatcher_message *m)
{
    struct agent_end *end = omap_get(&end_by_node, id_slice(&m->node));
    struct rope *taken = LIST_ADD(&end->queue);

    CHECK(taken != NULL);
    end->queued += m->frame.len;
    sent += m->frame.len;
    end->version = MAX(end->version, m->version);
    end->owes_confirmation = end->owes_confirmation || m->confirm;
    if (id_equal(&m->node, &witness.node)) {
        clock_t begin = clock();

        holder_take(&witness, w.dispatcher, m);
        witnessing += clock() - begin;
    }
    *taken = m->frame;
    m->frame = (struct rope){ 0 };
}

static void empty_queues(void)
{
    for (size_t i = 0; i < w.node_count; i++) {
        while (ends[i].queue.count > 0)
            rope_deinit(&ends[i].queue.items[--ends[i].queue.count]);
        free(ends[i].queue.items);
        ends[i].queue.items = NULL;
        ends[i].queued = 0;
        if (ends[i].owes_confirmation)
            (void)dispatcher_confirmed(w.dispatcher, &w.nodes[i], ends[i].version);
        ends[i].owes_confirmation = false;
    }
}

/* The nodes are slow: they read only when the dispatcher can do nothing else. */
static void dispatch(void)
{
    struct dispatcher_output out;
    clock_t begin = clock();

    witnessing = 0;
    CHECK(dispatcher_pass(w.dispatcher, w.store, &out) == 0);
    for (size_t i = 0; i < out.count; i++)
        send_frame(&out.items[i]);
    dispatcher_output_deinit(&out);
    (void)dispatcher_routed(w.dispatcher, w.store);
    longest_dispatch = MAX(longest_dispatch, clock() - begin - witnessing);
    started += witnessing;
    if (!dispatcher_is_due(w.dispatcher))
        empty_queues();
}

/* False: nothing was left to decide. */
static bool turn(void)
{
    struct control_output out;
    clock_t begin = clock();
    bool has_plan;

    CHECK(control_pass(w.control, w.store, w.now, &out) == 0);
    deciding += clock() - begin;
    has_plan = out.plan.changes.count > 0;
    if (has_plan)
        world_plan(&w, &out);
    else
        fields_deinit(&transaction_type, &out.plan);
    dispatch();
    longest_pass = MAX(longest_pass, clock() - begin - witnessing);
    return has_plan || out.deadline_ns <= w.now.mono || dispatcher_is_due(w.dispatcher) ||
           dispatcher_awaits_queues(w.dispatcher);
}

static void settle(void)
{
    while (turn())
        continue;
}

/* Tasks on nodes that are up reach their desired state. False: all had. */
static bool report(const struct id *service)
{
    struct store_iter it;
    bool any = false;

    STORE_EACH_OF_SERVICE (&it, w.store, service, t) {
        enum task_state to = MIN(t->desired_state, TASK_SHUTDOWN);

        if (t->status.state >= TASK_ASSIGNED && t->status.state < to &&
            store_node(w.store, &t->node_id)->status.state == NODE_READY) {
            world_report(&w, t, to, 0);
            any = true;
        }
    }
    return any;
}

static void converge(void)
{
    for (size_t i = 0; i < service_count; i++) {
        do
            settle();
        while (report(&services[i]));
        CHECK(world_live(&w, &services[i]) == replicas);
    }
}

static void label_nodes(void)
{
    for (size_t i = 0; i < w.node_count; i++) {
        const struct node *n = store_node(w.store, &w.nodes[i]);
        struct node_spec spec = { .role = n->spec.role };
        char zone[] = { (char)('a' + i % ZONES), '\0' };

        CHECK(str_map_set(&spec.labels, "zone", zone) == 0);
        CHECK(world_apply(
                  &w, admit_node_update(world_admit(&w), &n->id, n->version.index, &spec)) == 0);
        fields_deinit(&node_spec_type, &spec);
    }
}

static void hold_row(void *ctx, const struct assigned *row)
{
    struct holding *h = ctx;
    struct held_row *held;

    for (size_t i = 0; i < h->rows.count; i++)
        if (strcmp(h->rows.items[i].key, row->key) == 0)
            return;
    held = LIST_ADD(&h->rows);
    CHECK(held != NULL && str_set(&held->key, row->key) == 0);
    held->hash = assigned_hash(row);
}

static void ignore_prefix(UNUSED void *ctx, UNUSED const char *prefix)
{
}

/* What a node would say that has received all frames so far. The witness knows it. */
static void write_hello(size_t i)
{
    struct holding holding = { .session = 1, .version = ends[i].version };
    struct hello hello = { .description = store_node(w.store, &w.nodes[i])->description,
                           .holding = &holding };
    struct omap networks, unreachable;
    struct needs needs;

    omap_init(&networks);
    omap_init(&unreachable);
    needs_init(&needs);
    CHECK(needs_count(&needs, w.store, &w.nodes[i]) == 0);
    CHECK(needs_networks(&needs, w.store, &w.nodes[i], &networks) == 0);
    needs_deinit(&needs);
    if (id_equal(&w.nodes[i], &witness.node))
        rows_hold(&witness.rows, &witness.node, witness.rows.session + 1, &holding);
    else if (holding.version != 0)
        dispatcher_rows(&(struct derivation){ .store = w.store,
                                              .unreachable = &unreachable,
                                              .node = &w.nodes[i],
                                              .networks = &networks,
                                              .ctx = &holding,
                                              .on_row = hold_row,
                                              .on_complete = ignore_prefix });
    CHECK(fields_encode(&hello_type, &hello, &ends[i].hello, NULL) == 0);
    fields_deinit(&holding_type, &holding);
    omap_deinit(&networks);
}

static void write_hellos(void)
{
    clock_t begin = clock();

    for (size_t i = 0; i < w.node_count; i++)
        write_hello(i);
    started += clock() - begin;
}

static void take_hello(size_t i)
{
    struct hello hello;

    CHECK(fields_decode(&hello_type, buf_slice(&ends[i].hello), &hello, NULL) == 0);
    CHECK(dispatcher_hello(w.dispatcher, &w.nodes[i], &hello) == 0);
    CHECK(control_reported(w.control, &w.nodes[i],
                           &(struct report){ .description = &hello.description }, w.now) == 0);
    control_heard(w.control, &w.nodes[i], CONTROL_ALIVE, w.now);
    dispatcher_reachable(w.dispatcher, &w.nodes[i], CONTROL_ALIVE);
    fields_deinit(&hello_type, &hello);
}

static void connect_nodes(void)
{
    for (size_t i = 0; i < w.node_count; i++) {
        if (store_node(w.store, &w.nodes[i])->status.state == NODE_READY)
            take_hello(i);
        buf_deinit(&ends[i].hello);
        if ((i + 1) % HELLOS_AT_ONCE == 0)
            (void)turn();
    }
    settle();
}

static void create_network(void)
{
    char name[] = "all", subnet[] = "10.64.0.0/13";
    struct ipam_options ipam = { .configs = { &(struct subnet_config){ .subnet = subnet }, 1 } };
    struct network_spec spec = { .name = name, .ipam = &ipam };

    CHECK(world_apply(&w, admit_network_create(world_admit(&w), &spec, &network)) == 0);
    settle();
}

static void create_services(void)
{
    struct network_target target = { .target = network.text };
    char constraint[] = "node.role==worker", zone[] = "node.labels.zone", *constraints = constraint;
    struct placement_preference preference = { .spread = &(struct spread){ .descriptor = zone } };
    struct placement placement = { .constraints = { .items = &constraints, .count = 1 },
                                   .preferences = { .items = &preference, .count = 1 } };

    for (size_t i = 0; i < service_count; i++) {
        char name[32], image[] = "web:1";
        uint64_t count = replicas;
        struct service_spec spec = {
            .name = name,
            .task = { .container = &(struct task_container){ .image = image },
                      .networks = { &target, !id_is_none(&network) },
                      .placement = &placement },
            .mode.replicated = &(struct replicated){ .replicas = &count },
            .update = &(struct update_config){ .parallelism = replicas / 2 }
        };

        snprintf(name, sizeof(name), "s%zu", i);
        CHECK(world_apply(&w, admit_service_create(world_admit(&w), &spec, &services[i])) == 0);
        settle();
    }
}

static void lose_nodes(size_t count)
{
    for (size_t i = 1; i <= count; i++) {
        control_heard(w.control, &w.nodes[i], CONTROL_LEFT, w.now);
        dispatcher_reachable(w.dispatcher, &w.nodes[i], CONTROL_LEFT);
        dispatcher_gone(w.dispatcher, &w.nodes[i]);
    }
    settle();
    world_advance(&w, 10 * SECOND); /* the restart delay */
    converge();
}

static void change_images(void)
{
    for (size_t i = 0; i < service_count; i++) {
        const struct service *s = store_service(w.store, &services[i]);
        struct service_spec spec;

        CHECK(fields_copy(&service_spec_type, &s->spec, &spec) == 0);
        CHECK(str_set(&spec.task.container->image, "web:2") == 0);
        CHECK(world_apply(
                  &w, admit_service_update(world_admit(&w), &s->id, s->version.index, &spec)) == 0);
        fields_deinit(&service_spec_type, &spec);
    }
    settle();
}

static void follow(void)
{
    for (int more = 1; more == 1;) {
        clock_t begin = clock();

        more = dispatcher_follow(w.dispatcher, w.store);
        longest_dispatch = MAX(longest_dispatch, clock() - begin);
    }
}

/* From here on the program is another manager, which knows nothing but the store. */
static void start_follower(void)
{
    clock_t begin = clock();

    dispatcher_free(w.dispatcher);
    started += clock() - begin;
    open_dispatcher();
    follow();
}

/* The former leader commits what the tasks of one service report, and tells no node of it. */
static void change_leader(void)
{
    CHECK(report(&services[0]));
    (void)world_settle(&w);
    follow();
    store_set_applied(w.store, ++w.index);
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    (void)control_routed(w.control, UINT64_MAX);
    connect_nodes();
    CHECK(id_is_none(&witness.node) || (witness.completes == 1 && witness.rows.version != 0));
}

static bool is_updated(const struct id *service)
{
    const struct update_status *status = store_service(w.store, service)->update_status;

    return status != NULL && status->state == UPDATE_COMPLETED;
}

static void finish_updates(void)
{
    for (size_t i = 0, rounds = 0; i < service_count; i++) {
        while (!is_updated(&services[i])) {
            CHECK(rounds++ < 10);
            world_advance(&w, 6 * SECOND); /* for which an update watches new tasks */
            converge();
        }
    }
}

static void open_ends(void)
{
    omap_init(&end_by_node);
    for (size_t i = 0; i < w.node_count; i++) {
        ends[i] = (struct agent_end){ 0 };
        buf_init(&ends[i].hello, 4 * MIB);
        CHECK(omap_set(&end_by_node, id_slice(&w.nodes[i]), &ends[i]) == 0);
    }
    holder_init(&witness, &w.nodes[w.node_count - 1]);
}

static void run(size_t nodes, size_t tasks, enum shape shape)
{
    bool has_network = shape == ONE_NETWORK;

    printf("%zu nodes, %zu tasks%s\n", nodes, tasks,
           has_network            ? " on one network"
           : shape == ONE_SERVICE ? " of one service"
                                  : "");
    replicas = shape == ONE_SERVICE ? tasks : MIN(tasks, (size_t)REPLICAS_MAX);
    service_count = tasks / replicas;
    CHECK(nodes <= WORLD_NODES_MAX && service_count <= SERVICES_MAX);
    world_init_with(&w, nodes, 0);
    open_ends();
    open_dispatcher();
    label_nodes();
    settle();
    network = (struct id){ "" };
    if (has_network && tasks > WITNESS_ROWS_MAX)
        witness.node = (struct id){ "" };
    if (has_network)
        create_network();
    deciding = longest_pass = longest_dispatch = 0;
    started = clock();
    create_services();
    print_line("create, place, store", tasks);
    write_hellos();
    connect_nodes();
    print_line("all nodes connect", tasks);
    converge();
    print_line("all tasks start", tasks);
    lose_nodes(nodes / 24);
    print_line("4 % of nodes are lost", tasks);
    change_images();
    print_line("all begin to update", tasks);
    write_hellos();
    start_follower();
    print_line("a manager starts", tasks);
    change_leader();
    print_line("the leader changes", tasks);
    finish_updates();
    print_line("the updates finish", tasks);
    dispatcher_free(w.dispatcher);
    holder_deinit(&witness);
    omap_deinit(&end_by_node);
    world_deinit(&w);
}

int main(int argc, char **argv)
{
    static const size_t sizes[][2] = {
        { 100, 100 }, { 100, 1000 }, { 100, 10000 }, { 1000, 10000 }, { 2400, 100000 }
    };

    if (argc >= 3) {
        run(strtoul(argv[1], NULL, 10), strtoul(argv[2], NULL, 10),
            argc == 3                         ? SEPARATE
            : strcmp(argv[3], "network") == 0 ? ONE_NETWORK
                                              : ONE_SERVICE);
        return 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++)
        run(sizes[i][0], sizes[i][1], SEPARATE);
    run(2400, 100000, ONE_NETWORK);
    run(1000, 20000, ONE_SERVICE);
    return 0;
}
